/**
 * The scorecard: the answer for each property of a history, whatever was expected of it. The
 * terminal, the pages, sweeps and JSON all show this one value.
 */

import { sumBy } from "es-toolkit";
import type * as z from "zod";
import { addTo } from "../../../checker/base/lists.js";
import { formatCount, formatNumber } from "../../../checker/base/text.js";
import { type CheckerName, isAmong } from "../../../checker/checker-names.js";
import { findDetails } from "../../../checker/checks.js";
import { isEvidence, nameProperty, type RunVerdict } from "../../../checker/judge.js";
import { scoreLostWrites } from "../../../checker/run/lost-writes.js";
import { type CheckResult, formatAnswer, type Row, SEVERITY } from "../../../checker/verdict.js";
import { WORKLOAD_CHECKERS } from "../../../checker/workload/workload.js";
import { truncate } from "./format.js";
import { explainProperty } from "./meanings.js";
import { explainPattern } from "./patterns.js";
import type { scoreSchema } from "./result-schemas.js";

export const STALE = "stale reads";
export const LOST = "lost writes";

/**
 * One row of the scorecard. `count` is the number of stale reads or lost writes, if it is known. Their
 * share is `among / total`, which leaves out the reads that follow the trials.
 */
export type Score = Readonly<z.output<typeof scoreSchema>>;

export type Scorecard = readonly Score[];

/** The checkers of the rows that every history of registers has, with the names of those rows. */
const STANDARD = new Map<CheckerName, string>([
  ["fresh", STALE],
  ["durable", LOST],
  ["converges", "converges"],
]);

/** Details are cut to this many characters. The report has the whole sentence of each checker. */
const DETAIL_LENGTH_MAX = 300;

/**
 * Registers always get the rows `linearizable`, `stale reads`, `lost writes` and `converges`. Other
 * workloads get the row of their own checker, and those of the four that apply to them. Whatever
 * else the test expects follows.
 */
export function scoreVerdict({
  status,
  verdicts,
  expectedChecks,
  lostWrites,
}: RunVerdict): Scorecard {
  const hasRegisters = Boolean(findDetails(verdicts, "fresh")?.reads);
  const isMeasured = new Map<CheckerName, boolean>([
    ["durable", lostWrites !== null],
    ["converges", Boolean(findDetails(verdicts, "converges")?.rounds)],
  ]);
  const isOwn = (checker: CheckerName): boolean =>
    checker === "linearizable" || isAmong(checker, WORKLOAD_CHECKERS);
  const ran = verdicts.filter((check) => !isEvidence(check)).map(({ checker }) => checker);
  const shown = [
    ...ran.filter(isOwn),
    ...[...STANDARD.keys()].filter(
      (checker) => hasRegisters || expectedChecks.includes(checker) || isMeasured.get(checker),
    ),
    ...ran.filter((checker) => expectedChecks.includes(checker)),
  ];

  const scores = shown.map((checker): Score => {
    const check = verdicts.find((one) => one.checker === checker);
    let row = check ? scoreCheck(check) : leaveOpen("it was not checked");
    if (checker === "durable" && !check?.isCustom && check?.status !== "unknown") {
      row = scoreLostWrites(lostWrites);
    }
    if (isIdle({ status, verdicts }) && row.status === "valid") {
      row = leaveOpen("that needs successful reads and writes");
    }
    return {
      name: check?.properties?.join(", ") ?? STANDARD.get(checker) ?? checker,
      checker,
      ...row,
      answer: formatAnswer(row),
      detail: truncate(row.detail.replace(/\.$/, ""), DETAIL_LENGTH_MAX),
      isExpected: expectedChecks.includes(checker),
    };
  });
  // Two checkers decide linearizability if the test expects it as a model.
  return [...new Map(scores.map((score) => [score.name, score])).values()];
}

/** Every property holds where nothing was read or written, which only a test can allow. */
export function isIdle({ status, verdicts }: Pick<RunVerdict, "status" | "verdicts">): boolean {
  const load = findDetails(verdicts, "tested");
  // A checker that met an unknown operation has no details, and reads and writes cannot be counted.
  const isUnread = verdicts.some(
    (one) =>
      isAmong(one.checker, WORKLOAD_CHECKERS) && one.status === "unknown" && one.details === null,
  );
  return status !== "valid" && (isUnread || load?.okReads === 0 || load?.okWrites === 0);
}

type Decided = Row & Pick<Score, "status">;

const leaveOpen = (detail: string): Decided => ({ status: "unknown", detail });

function scoreCheck(check: CheckResult): Decided {
  const { checker, status, because, row } = check;
  if (status === "unknown") return leaveOpen(because);

  const pattern = findDetails([check], "linearizable")?.counterexamples[0]?.pattern;
  const meaning =
    status === "valid"
      ? explainProperty(checker, nameProperty(check))
      : pattern && explainPattern(pattern).definition;
  return { status, detail: meaning ?? because, ...row };
}

/** One scorecard for several runs of a test. */
export function joinScorecards(scorecards: readonly Scorecard[]): Scorecard {
  const names = new Set(scorecards.flat().map(({ name }) => name));
  return [...names].map((name) => joinScores(name, scorecards));
}

/** The worst answer of these runs for one property, with the sums of their counts. */
export function joinScores(name: string, scorecards: readonly Scorecard[]): Score {
  const unmeasured = {
    name,
    checker: scorecards.flat().find((row) => row.name === name)?.checker,
    ...leaveOpen("a run did not check it"),
    answer: "?",
    isExpected: false,
  };
  const rows = scorecards.map(
    (scorecard) => scorecard.find((row) => row.name === name) ?? unmeasured,
  );
  const [worst = unmeasured] = rows.toSorted(
    (a, b) => SEVERITY[b.status] - SEVERITY[a.status] || (b.ms ?? 0) - (a.ms ?? 0),
  );
  const joined = { ...worst, isExpected: rows.some(({ isExpected }) => isExpected) };
  if (rows.length === 1 || worst.count === undefined) return joined;

  const counted = rows.filter(({ count }) => count !== undefined);
  const sum = (field: "count" | "among" | "total"): number | undefined =>
    counted.every((row) => row[field] !== undefined)
      ? sumBy(counted, (row) => row[field]!)
      : undefined;
  const sums = { ...joined, count: sum("count"), among: sum("among"), total: sum("total") };

  // Stale reads outside the trials are not among the total.
  const { count, among, total } = sums;
  const checked = total === undefined || among !== count ? "" : `of ${formatNumber(total)} `;
  return {
    ...sums,
    answer: formatAnswer(sums),
    detail: `${checked}on ${formatCount(counted.length, "cluster")}`,
  };
}

/** The detail of a row. A violation in a valid test says why it does not contradict the verdict. */
export function explainScore(
  { status, detail, isExpected }: Score,
  verdict: string,
  scorecard: Scorecard,
): string {
  if (status !== "invalid" || verdict !== "valid") return detail;
  if (isExpected) return `known: ${detail}`;

  // Beside a known defect, it may well be a part of the promise that this has broken.
  const hasKnown = scorecard.some((one) => one.isExpected && one.status === "invalid");
  return `${hasKnown ? "fails nothing" : "not required"}: ${detail}`;
}

/**
 * Each workload has its own rows. Those of all but the first begin with its name. Workloads of
 * registers answer the same questions, so they share the rows of the first of them.
 */
export function joinWorkloads(
  runs: readonly {
    readonly workload: string;
    readonly outline: { readonly scorecard: Scorecard };
  }[],
): Scorecard {
  const byWorkload = new Map<string, Scorecard[]>();
  const ofRegisters = runs.filter(
    ({ outline: { scorecard } }) =>
      scorecard[0]?.checker === "linearizable" && scorecard[1]?.checker === "fresh",
  );
  for (const run of runs) {
    const { workload } = ofRegisters.includes(run) ? ofRegisters[0]! : run;
    addTo(byWorkload, workload, run.outline.scorecard);
  }

  return [...byWorkload].flatMap(([workload, scorecards], i) =>
    joinScorecards(scorecards).flatMap((row) => {
      if (i === 0) return row;
      return row.isExpected ? { ...row, name: `${workload}: ${row.name}` } : [];
    }),
  );
}
