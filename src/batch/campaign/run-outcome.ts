/**
 * What a campaign keeps of a run: whether it refuted an expectation, and the violation in words and
 * as a drawing.
 */

import { sumBy } from "es-toolkit";
import * as z from "zod";
import { isObject, type Json } from "../../../checker/base/json.js";
import { countEach } from "../../../checker/base/lists.js";
import { wrap } from "../../../checker/base/text.js";
import type { CheckerName } from "../../../checker/checker-names.js";
import { findDetails } from "../../../checker/checks.js";
import type { History } from "../../../checker/history/operation.js";
import { columnsOf, OK } from "../../../checker/history/operation-columns.js";
import { isEvidence, type RunVerdict } from "../../../checker/judge.js";
import { findFailoverMs, hasFailedOver, listOutages } from "../../../checker/run/outages.js";
import { listTrials, markLoad } from "../../../checker/run/run-record.js";
import { reachedSchema } from "../../../checker/run/situation-count.js";
import { sumReached } from "../../../checker/run/situations.js";
import { describeExample, describeRest, drawFinding } from "../../diagnosis/diagnosis-text.js";
import { escapeInvisible } from "../../diagnosis/format.js";
import { findReached } from "../../diagnosis/outline.js";
import { explainPattern } from "../../diagnosis/patterns.js";
import { checkerName } from "../../diagnosis/result-schemas.js";
import { diagnose, type Violation } from "../../diagnosis/violations.js";
import type { JudgedHistory } from "../../run/result.js";

export const violation = z.object({
  /** The checker that found it. */
  checker: checkerName,
  /** The kind of the violation, such as "not serializable: write skew". */
  title: z.string(),
  /** Its kind, such as "lost write", and then those that followed from it in this history. */
  symptoms: z.array(z.string()),
  cause: z.string(),
  picture: z.array(z.string()),
  /** Index of the trial in which it showed. */
  trial: z.int().nonnegative(),
  /** For each operation of the counterexample, the id of the last fault that began before it. */
  lastFaults: z.array(z.string()).optional(),
});
export type FoundViolation = Readonly<z.output<typeof violation>>;

const counts = z.record(z.string(), z.int().nonnegative());

/** What runs did to the database. */
export const exercised = z.object({
  /** The number of runs with each workload. */
  workloads: counts,
  /** The number of runs with each number of nodes. */
  nodes: counts,
  /** Faults that took effect, by kind. */
  faults: counts,
  /** Faults that had no effect, by kind. */
  idle: counts,
  /** Null if there were no faults. */
  reached: z.nullable(reachedSchema),
  trials: z.int().nonnegative(),
  /** Trials in which the cluster went on without a node that it had lost. */
  failovers: z.int().nonnegative(),
  /** The total duration of those failovers. */
  failoversMs: z.number(),
  /** Trials that waited for a failover in vain. */
  missedFailovers: z.int().nonnegative(),
  /** The operations of the trials. */
  operations: z.int().nonnegative(),
  /** How many of the operations succeeded. */
  succeeded: z.int().nonnegative(),
});
export type Exercised = Readonly<z.output<typeof exercised>>;

export function sumExercised(all: readonly Exercised[]): Exercised {
  const sum = (
    field: Exclude<keyof Exercised, "reached" | "workloads" | "nodes" | "faults" | "idle">,
  ): number => sumBy(all, (one) => one[field]);
  const merge = (field: "workloads" | "nodes" | "faults" | "idle"): Exercised["faults"] => {
    const merged = new Map<string, number>();
    for (const [name, count] of all.flatMap((one) => Object.entries(one[field]))) {
      merged.set(name, (merged.get(name) ?? 0) + count);
    }
    return Object.fromEntries(merged);
  };

  return {
    workloads: merge("workloads"),
    nodes: merge("nodes"),
    faults: merge("faults"),
    idle: merge("idle"),
    reached: sumReached(all.map(({ reached }) => reached)),
    trials: sum("trials"),
    failovers: sum("failovers"),
    failoversMs: sum("failoversMs"),
    missedFailovers: sum("missedFailovers"),
    operations: sum("operations"),
    succeeded: sum("succeeded"),
  };
}

/**
 * The checker that finds a database which did not recover. That is reported like a violation, but
 * proves nothing unless it recurs.
 */
export const NO_RECOVERY = "completed";

/** Whether a finding refutes an expectation. */
export const isViolation = ({ checker }: { readonly checker: CheckerName }): boolean =>
  checker !== NO_RECOVERY;

export interface RunOutcome {
  readonly status: RunVerdict["status"];
  /**
   * Why the run proves nothing although no expectation is refuted: a fault had no effect, or no
   * operation succeeded.
   */
  readonly inconclusive: string | null;
  readonly because: string;
  /** There is one violation for each distinct defect. */
  readonly violations: readonly FoundViolation[];
  /**
   * Set if the database did not serve its clients again after the faults, and the verdict is
   * therefore unknown.
   */
  readonly stall: FoundViolation | null;
  readonly exercised: Exercised;
}

const PICTURE_COLUMNS = 80;

/** Formats a violation for the terminal, followed by an empty line. */
export const formatFound = ({ cause, picture }: FoundViolation): readonly string[] =>
  [wrap(cause, PICTURE_COLUMNS), picture]
    .filter((lines) => lines.length > 0)
    .flatMap((lines) => [...lines.map(escapeInvisible), ""]);

export function summarizeOutcome(run: JudgedHistory): RunOutcome {
  const { history, verdict } = run;
  const isUnknown = verdict.status === "unknown";
  const expected = verdict.verdicts.filter(({ checker }) =>
    verdict.expectedChecks.includes(checker),
  );
  const missingEvidence = expected.find((one) => isEvidence(one) && one.status === "unknown");
  const notRecovered = expected.find((one) => findDetails([one], NO_RECOVERY)?.recovered === false);
  const violations = describeViolations(run);

  return {
    stall:
      notRecovered === undefined || !isUnknown
        ? null
        : {
            checker: NO_RECOVERY,
            title: "no recovery after the faults",
            symptoms: [NO_RECOVERY],
            cause: notRecovered.because,
            picture: [],
            trial: listTrials(history).length - 1,
          },
    exercised: measureExercised(run),
    status: verdict.status,
    inconclusive: isUnknown ? (missingEvidence?.because ?? null) : null,
    because: verdict.because,
    violations,
  };
}

function describeViolations({
  history,
  verdict,
  config,
}: JudgedHistory): readonly FoundViolation[] {
  if (verdict.status !== "invalid") return [];

  // A violation without a time is about the whole run, and so shows in the last trial.
  const findTrial = ({ time }: Violation): number =>
    Math.max(
      0,
      listTrials(history).findLastIndex(({ fromMs }) => time === 0 || fromMs <= time / 1e6),
    );

  const findLastFault = (operation: number): string | undefined =>
    history.faults.findLast(({ phase, index }) => phase === "begin" && index < operation)?.fault;

  const { violations, symptoms } = diagnose({ history, verdict, config });
  return violations.map(({ violation, picture, story }, i) => ({
    checker: violation.checker,
    // Findings are grouped by title, so the title must not depend on the counts of one run.
    title: explainPattern(violation.pattern).title,
    symptoms: [...symptoms[i]!],
    cause: `${describeExample({ ...violation, why: (story ?? violation).why })} ${describeRest(violation)}`,
    picture: [...drawFinding({ violation, picture, story }, PICTURE_COLUMNS)],
    trial: findTrial(violation),
    lastFaults: [...new Set(violation.operations.flatMap((one) => findLastFault(one) ?? []))],
  }));
}

const fieldOf = (value: Json | undefined, name: string): Json | undefined =>
  isObject(value) ? value[name] : undefined;

/** Lists the ends of the faults that took effect, or of those that did not. */
const listEnded = (history: History, isEffective: boolean) =>
  history.faults.filter(
    ({ phase, value }) => phase === "end" && fieldOf(value, "effective") === isEffective,
  );

function measureExercised({ config, history, verdict }: JudgedHistory): Exercised {
  const effective = listEnded(history, true);
  const outages = listOutages(history);
  const failovers = outages.filter(hasFailedOver).map(({ keys }) => findFailoverMs(keys)!);

  const outcomes = columnsOf(history).type.filter((_, row) => markLoad(history)[row] === 1);
  return {
    workloads: { [config.workload.name]: 1 },
    nodes: { [config.nodes.length]: 1 },
    faults: Object.fromEntries(countEach(effective.map(({ f }) => f))),
    idle: Object.fromEntries(countEach(listEnded(history, false).map(({ f }) => f))),
    reached: findReached([verdict]),
    trials: listTrials(history).length,
    failovers: failovers.length,
    failoversMs: failovers.reduce((sum, ms) => sum + ms, 0),
    missedFailovers: outages.filter(({ keys }) => keys.blocked.length > 0).length,
    operations: outcomes.length,
    succeeded: outcomes.filter((type) => type === OK).length,
  };
}
