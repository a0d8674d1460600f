/** The table with which a result opens: a row for each trial, and a column for each property. */

import { sumBy } from "es-toolkit";
import type * as z from "zod";
import { type CheckerName, isAmong } from "../../../checker/checker-names.js";
import { findDetails } from "../../../checker/checks.js";
import { nameProperty } from "../../../checker/judge.js";
import type { Pattern } from "../../../checker/pattern.js";
import { READS_AGREE } from "../../../checker/run/convergence.js";
import { measurePerformance } from "../../../checker/run/performance.js";
import type { OperationKind } from "../../../checker/run/performance-details.js";
import { assessTrialService } from "../../../checker/run/performance-text.js";
import {
  listTrials,
  type RecordedTrial,
  readRunRecord,
  WALK,
} from "../../../checker/run/run-record.js";
import { summarizeFaults } from "../../../checker/run/tested.js";
import {
  type CheckResult,
  formatAnswer,
  type LostWrites,
  toValidity,
  type Validity,
  worstValidity,
} from "../../../checker/verdict.js";
import type { tableSchema } from "./result-schemas.js";
import { isIdle, LOST, STALE } from "./scorecard.js";
import type { Evidence, PlacedSymptom } from "./symptoms.js";

export type TrialTable = Readonly<z.output<typeof tableSchema>>;

/** The column is not named `converges`, which also says that the replicas have lost nothing. */
const AGREEMENT = "replicas agree";

const COLUMN_OF_CHECKER: { readonly [checker in CheckerName]?: string } = {
  fresh: STALE,
  durable: LOST,
  converges: AGREEMENT,
  survived: "nodes survive",
  logs: "clean logs",
  recovered: "recovers",
};

const COLUMN_OF_PATTERN: { readonly [pattern in Pattern]?: string } = {
  "stale read": STALE,
  "stale cas": STALE,
  "lost write": LOST,
};

interface Column {
  readonly name: string;
  /** The checker that decides the property for the whole run, if there is such a checker. */
  readonly verdict?: CheckResult;
  /** The answer for the whole run. The cells of lost writes do not need it. */
  readonly status?: Validity;
  readonly isRequired: boolean;
}

type Cell = TrialTable["rows"][number]["cells"][number];

const toCell = (status: Validity, count?: number): Cell => ({
  text: formatAnswer({ status, count }),
  status,
  count: count || undefined,
});

const UNDECIDED = toCell("unknown");

/** A count of 0 means "none" only if something was looked at. */
const toCount = (count: number, isChecked: boolean): Cell =>
  toCell(toValidity({ isViolated: count > 0, isUndecided: !isChecked }), count);

/** The number of trials in a table. Those with the same name, such as all walks, share a row. */
export const countTabulated = (table: TrialTable | null): number =>
  sumBy(table?.rows ?? [], ({ times = 1 }) => times);

/** Builds the table, or returns null if the history has no trials. */
export function tabulateTrials(
  symptoms: readonly PlacedSymptom[],
  evidence: Evidence,
): TrialTable | null {
  const {
    history,
    verdict: { verdicts, lostWrites },
  } = evidence;
  const trials = listTrials(history).filter(({ name }) => name !== "");
  if (trials.length === 0) return null;

  // The checker "intact" reports each edge case only once, so a column for it could not
  // say in which trials the data was intact.
  const located = symptoms.filter(
    ({ checker, occurrences }) =>
      checker !== "intact" && occurrences.some(({ trial }) => trial !== null),
  );
  const columns = listColumns(located, evidence);
  const isMeasured = verdicts.some(({ checker }) => checker === "statistics");
  const facts = summarizeFaults(history, []);
  const fresh = findDetails(verdicts, "fresh");
  const converges = findDetails(verdicts, "converges");
  const { hasRegisters, hasFinalReads } = readRunRecord(history)!;

  const rows = [...new Set(trials.map(({ name }) => name))].map((name) => {
    const runs = trials.filter((trial) => trial.name === name);
    const isWithin = (index: number): boolean =>
      runs.some(({ from, to }) => from < index && index < to);
    const compared = converges?.comparisons?.filter(({ at }) => isWithin(at)) ?? [];

    // A loss counts for the trial that acknowledged the write, if it is known which write that is.
    const countLosses = ({ count, possibly, total, invoked = [] }: LostWrites): Cell => {
      const isRead = hasRegisters
        ? total !== undefined || compared.some(({ lost }) => lost !== null)
        : hasFinalReads;
      const here = runs.length === trials.length ? count : invoked.filter(isWithin).length;
      return toCount(here, isRead && total !== 0 && possibly === 0 && invoked.length === count);
    };

    const judgeCell = ({ name: column, status, verdict }: Column): Cell => {
      if (column === LOST) return lostWrites ? countLosses(lostWrites) : UNDECIDED;
      if (column === STALE && fresh !== null) {
        const counts = runs.map((trial) => fresh.trials[trials.indexOf(trial)]!);
        return toCount(
          sumBy(counts, ({ stale }) => stale),
          status !== "unknown" && counts.some(({ reads }) => reads > 0),
        );
      }
      if (column === AGREEMENT) {
        const results = compared.map(({ agreement }) => ({ status: agreement }));
        return results.length === 0 ? UNDECIDED : toCell(worstValidity(results));
      }

      const ofColumn = located.filter(({ checker }) => nameColumn(checker, evidence) === column);
      const isViolated = ofColumn.some(({ occurrences }) =>
        occurrences.some(({ trial }) => trial?.name === name),
      );

      // The property held here if it held throughout, or until a later trial, or if all of its
      // violations are known to be elsewhere.
      const isEarlier = runs.every(
        (trial) => trials.indexOf(trial) < (verdict?.heldForTrials ?? 0),
      );
      const isOnlyElsewhere = ofColumn.length > 0 && ofColumn.every(({ isComplete }) => isComplete);
      const hasHeld = status === "valid" || isEarlier || isOnlyElsewhere;
      return toCell(toValidity({ isViolated, isUndecided: !hasHeld }));
    };

    const listServices = (kind: OperationKind) =>
      measurePerformance(history)[kind]?.trials.filter((trial) => trial.name === name) ?? [];
    const service = isMeasured
      ? assessTrialService(listServices("read"), listServices("write"))
      : null;
    const unmeasured = runs[0]!.isWalk ? "? (no load)" : "? (too few requests; raise --rate)";

    const own = facts.filter(({ index }) => isWithin(index));
    const hasNoEffect = own.length > 0 && own.every(({ effective }) => effective === false);
    const remarks = [...new Set(runs.flatMap(describeCast)), ...(hasNoEffect ? ["no effect"] : [])];
    return {
      name,
      times: runs.length > 1 ? runs.length : undefined,
      trial: remarks.length === 0 ? name : `${name} (${remarks.join(", ")})`,
      cells: columns
        .map(judgeCell)
        .map((cell) => (cell.status === "valid" && isIdle(evidence.verdict) ? UNDECIDED : cell)),
      ...service,
      available: service === null ? "" : service.available || unmeasured,
    };
  });

  // A node may pass a read on to another, so equal answers do not show that their own copies are
  // equal.
  const rename = (name: string): string =>
    name === AGREEMENT && converges?.source === "reads" ? READS_AGREE : name;
  return {
    columns: columns.map(({ name, isRequired }) => ({ name: rename(name), isRequired })),
    rows,
  };
}

/** Names the node that a trial hit, as in `n2` or `leader n2`. */
function describeCast({ name, cast }: RecordedTrial): readonly string[] {
  if (cast === undefined) return [];

  const { node, role, isConfirmed } = cast;
  if (!isConfirmed) return ["no leader was found"];
  if (role !== undefined && role !== node) return [`${role} ${node}`];

  // A node may be named after its role, and "leader down (leader)" would say nothing more.
  return name.split(" ").includes(node) ? [] : [node];
}

function nameColumn(checker: CheckerName, { verdict: { verdicts } }: Evidence): string {
  return (
    COLUMN_OF_CHECKER[checker] ?? nameProperty(verdicts.find((check) => check.checker === checker)!)
  );
}

const nameColumnOf = ({ pattern, checker }: PlacedSymptom, evidence: Evidence): string =>
  (checker === "isolation" ? undefined : COLUMN_OF_PATTERN[pattern]) ??
  nameColumn(checker, evidence);

/** The required properties, those that were measured anyway, and those that some trial violated. */
function listColumns(located: readonly PlacedSymptom[], evidence: Evidence): readonly Column[] {
  const { verdicts, expectedChecks, lostWrites } = evidence.verdict;
  const isLinear =
    expectedChecks.includes("linearizable") && verdicts.some(({ checker }) => checker === "fresh");
  const columns = new Map<string, Column>();
  const add = (column: Column): void =>
    void columns.set(column.name, { ...columns.get(column.name), ...column });

  for (const verdict of verdicts) {
    const { checker, status, role } = verdict;
    const isRequired = expectedChecks.includes(checker) || (checker === "fresh" && isLinear);
    const isShown = isAmong(checker, ["fresh", "converges"]) && status !== "unknown";
    const isOwn = isRequired && role === undefined && checker !== "intact" && checker !== "robust";

    // The column of stale reads stands for linearizability, unless that is undecided.
    if (checker === "linearizable" && isLinear && status !== "unknown") continue;
    if (checker === "converges" && lostWrites !== null) {
      const isKeptRequired = isLinear || expectedChecks.includes("durable");
      add({ name: LOST, isRequired: isKeptRequired });
    }
    if (isShown || isOwn) add({ name: nameColumn(checker, evidence), verdict, status, isRequired });
  }

  for (const symptom of located) {
    const name = nameColumnOf(symptom, evidence);
    add({
      name,
      status: "invalid",
      isRequired: symptom.isRequired || columns.get(name)?.isRequired === true,
    });
  }
  return [...columns.values()];
}

/** The heading and the rows as text. */
export function listTableCells({ columns, rows }: TrialTable): readonly (readonly string[])[] {
  const isMeasured = rows.some(({ available }) => available !== "");
  return [
    [
      "trial",
      ...columns.map(({ name, isRequired }) => (isRequired ? name : `${name}*`)),
      ...(isMeasured ? ["available"] : []),
    ],
    ...rows.map(({ trial, cells, available }) => [
      trial,
      ...cells.map(({ text }) => text),
      ...(isMeasured ? [available] : []),
    ]),
  ];
}

/**
 * Explains the marks that the table has, if it has any. The page shows availability in columns of
 * its own, and passes false for `showsAvailable`.
 */
export function explainTable({ columns, rows }: TrialTable, showsAvailable = true): string {
  const notes: string[] = [];
  if (columns.some(({ isRequired }) => !isRequired)) notes.push("* not required");
  if (rows.some(({ cells }) => cells.some(({ status }) => status === "unknown"))) {
    notes.push("? the history proves neither yes nor no for this trial");
  }
  if (showsAvailable && rows.some(({ hasPause }) => hasPause)) {
    notes.push('"after" gives the longest downtime');
  }
  if (showsAvailable && rows.some(({ hasStop }) => hasStop)) {
    notes.push('"stop" is a downtime that lasted until the fault ended');
  }
  if (rows.some(({ name }) => name === WALK)) {
    notes.push("walk: many outages in a row, with few requests");
  }
  return notes.join("; ");
}
