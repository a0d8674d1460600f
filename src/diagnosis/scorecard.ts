/**
 * The scorecard: the answer for each property of a history, whatever was expected of it. The
 * terminal, the pages, sweeps and JSON all show this one value.
 */

import {
  formatCount,
  formatDuration,
  formatList,
  formatNumber,
  formatPercent,
} from "../../checker/base/text.js";
import { isEvidence, listProperties, nameProperty, type RunVerdict } from "../../checker/judge.js";
import { SEVERITY, type Validity, type Verdict } from "../../checker/verdict.js";
import { WORKLOAD_CHECKERS } from "../../checker/workload/workload.js";
import { truncate } from "./format.js";
import { explainProperty } from "./meanings.js";
import { explainPattern } from "./patterns.js";

export const STALE = "stale reads";
export const LOST = "lost writes";

/** One row of the scorecard. */
export interface Score {
  /** Such as `linearizable`, `stale reads`, `converges`, `serializable` or `p99 < 50ms`. */
  readonly name: string;
  /** Valid is the good answer, whether that is `yes` or `none`. */
  readonly status: Validity;
  /** `yes`, `no`, `none`, a number such as `1,204`, `not decided` or `not measured`. */
  readonly answer: string;
  /** Continues the answer, such as `of 5,754 reads`. May be empty. */
  readonly detail: string;
  /** Whether the test expects it by name, so that it decides the exit code. */
  readonly isExpected: boolean;
  /**
   * The number of stale reads or lost writes. Absent for other rows, and if it was not measured.
   */
  readonly count?: number;
  /** The number of operations among which they were counted, if that is known. */
  readonly total?: number;
}

export type Scorecard = readonly Score[];

const NOT_DECIDED = "not decided";
/** No write is missing at the end, but later writes may have covered a loss. */
export const NONE_PROVEN = "none proven";
const NOT_MEASURED = "not measured";
const ANSWERS = { valid: "yes", invalid: "no", unknown: NOT_DECIDED } as const;

/** The checkers of the four rows that every history of registers has. */
const STANDARD_CHECKERS = ["linearizable", "fresh", "durable", "converges"];

/** Details are cut to this many characters. The report has the whole sentence of each checker. */
const DETAIL_LENGTH_MAX = 300;

/**
 * Registers always get the rows `linearizable`, `stale reads`, `lost writes` and `converges`. Other
 * workloads get the row of their own checker, and those of the four that apply to them. Whatever
 * else the test expects follows.
 */
export function scoreVerdict(verdict: RunVerdict): Scorecard {
  const { verdicts, claims } = verdict;
  const isOwn = ({ checker }: Verdict<unknown>): boolean =>
    checker === "linearizable" || WORKLOAD_CHECKERS.some((name) => name === checker);
  const isAdded = (check: Verdict<unknown>): boolean =>
    claims.includes(check.checker) &&
    !isEvidence(check) &&
    !isOwn(check) &&
    !STANDARD_CHECKERS.includes(check.checker);

  const hasRegisters = (readNumber(verdict, "fresh", "reads") ?? 0) > 0;
  const standard = [
    scoreStaleReads(verdict),
    scoreLostWrites(verdict, hasRegisters),
    scoreConvergence(verdict),
  ].filter(({ answer, isExpected }) => hasRegisters || isExpected || answer !== NOT_MEASURED);

  const rows = [
    ...verdicts.filter(isOwn).map((check) => scoreCheck(check, verdict)),
    ...standard,
    ...verdicts.filter(isAdded).map((check) => scoreCheck(check, verdict)),
  ];

  // Two checkers decide linearizability if the test expects it as a model.
  const byName = new Map(rows.map((row) => [row.name, qualify(row, verdict)]));
  return [...byName.values()];
}

const ROW_OF_PATTERN: { readonly [pattern: string]: string } = {
  "stale read": STALE,
  "stale cas": STALE,
  "lost write": LOST,
};

/** The row that counts the defects of this kind, if there is such a row. */
export const findCountingRow = (pattern: string): string | undefined => ROW_OF_PATTERN[pattern];

/**
 * Whether a defect of this kind would contradict the scorecard. A diagnosis may infer a kind from
 * the circumstances, such as a loss from a crash, while the scorecard counts only what is proven.
 */
export function isUncounted(pattern: string, verdict: RunVerdict): boolean {
  const name = findCountingRow(pattern);
  const row = scoreVerdict(verdict).find((score) => score.name === name);

  // Transactions have no row for stale reads, because the check of their isolation proves those.
  return row === undefined ? name === LOST : row.status !== "invalid";
}

/**
 * Turns a good answer into "not measured" if no read or no write succeeded, unless the test allows
 * such a run. Also shortens the detail.
 */
function qualify(row: Score, verdict: RunVerdict): Score {
  const isIdle = ["okReads", "okWrites"].some(
    (field) => readNumber(verdict, "not-vacuous", field) === 0,
  );
  if (row.status === "valid" && isIdle && verdict.status !== "valid") {
    return markUnmeasured(row.name, row.isExpected, "that needs successful reads and writes");
  }
  return { ...row, detail: truncate(row.detail.replace(/\.$/, ""), DETAIL_LENGTH_MAX) };
}

const markUnmeasured = (name: string, isExpected: boolean, detail = ""): Score => ({
  name,
  status: "unknown",
  answer: NOT_MEASURED,
  detail,
  isExpected,
});

/** The row of a checker that answers with yes or no. */
function scoreCheck(check: Verdict<unknown>, verdict: RunVerdict): Score {
  const { checker, status, because } = check;
  let detail: string | null = null;
  if (status === "valid" && listProperties(check).length === 1) {
    detail = explainProperty(checker, nameProperty(check));
  } else if (status === "invalid") {
    const pattern = readField(verdict, checker, "counterexamples", "0", "pattern");
    const definition = typeof pattern === "string" ? explainPattern(pattern).definition : null;
    detail = definition ?? because.split(". ")[0]!;
  }

  return {
    name: nameProperty(check),
    status,
    answer: ANSWERS[status],
    detail: detail ?? because,
    isExpected: verdict.claims.includes(checker),
  };
}

function scoreStaleReads(verdict: RunVerdict): Score {
  const check = verdict.verdicts.find(({ checker }) => checker === "fresh");
  const isExpected = verdict.claims.includes("fresh");
  const read = (...path: string[]): number => readNumber(verdict, "fresh", ...path) ?? 0;
  const total = read("reads");
  if (check === undefined || total === 0) return markUnmeasured(STALE, isExpected, check?.because);
  if (check.status === "unknown") return { ...scoreCheck(check, verdict), name: STALE };

  // The reads of the clients are named apart, because the figures of latency count only those.
  const compares = read("compares");
  const readBacks = read("readBacks");
  const checked = formatList([
    formatCount(total - compares - readBacks, "read"),
    ...(compares === 0 ? [] : [formatCount(compares, "compare-and-set")]),
    ...(readBacks === 0 ? [] : [formatCount(readBacks, "read-back")]),
  ]);

  const count = read("stale");
  // In a history without times, every age is 0.
  const ageMs = read("staleForMs", "max");
  const age = ageMs === 0 ? "" : `, up to ${formatDuration(ageMs)} out of date`;
  const extent = count === 0 ? "" : ` (${formatPercent(count / total)})${age}`;
  return {
    name: STALE,
    status: check.status,
    answer: formatFound(count),
    detail: `of ${checked}${extent}`,
    isExpected,
    count,
    total,
  };
}

function scoreLostWrites(verdict: RunVerdict, hasRegisters: boolean): Score {
  const check = verdict.verdicts.find(({ checker }) => checker === "durable");
  const isExpected = verdict.claims.includes("durable");
  if (verdict.lostWrites === null) return markUnmeasured(LOST, isExpected, check?.because);

  const { count, possibly } = verdict.lostWrites;
  // Other workloads lose elements, of which one operation may write several.
  const total = hasRegisters ? readNumber(verdict, "not-vacuous", "okWrites") : undefined;
  const row = { name: LOST, isExpected, count, total };
  const suspects = formatCount(possibly, count === 0 ? "write" : "more write");
  const missed = `reads missed ${suspects} that may have been lost`;

  if (count === 0 && check?.status === "unknown") {
    return { ...row, status: "unknown", answer: NOT_DECIDED, detail: check.because };
  }
  if (count === 0 && possibly > 0) {
    // A test that expects `durable` asks only what is missing at the end.
    const status = check === undefined ? "unknown" : "valid";
    const detail = hasRegisters ? `none is missing at the end, but ${missed}` : missed;
    return { ...row, status, answer: NONE_PROVEN, detail };
  }

  const checked = describeWrites(total, readNumber(verdict, "statistics", "write", "ok"));
  return {
    ...row,
    status: count === 0 ? "valid" : "invalid",
    answer: formatFound(count),
    detail: possibly === 0 ? checked : `${checked}; ${missed}`,
  };
}

/**
 * Says how many writes were checked. The writes in the trials are named apart, because the figures
 * of latency count only them.
 */
function describeWrites(total: number | undefined, inTrials = total): string {
  if (total === undefined || inTrials === undefined) return "of the acknowledged writes";

  const outside =
    total > inTrials ? ` and ${formatNumber(total - inTrials)} outside the trials` : "";
  return `of ${formatCount(inTrials, "write")}${outside}`;
}

function scoreConvergence(verdict: RunVerdict): Score {
  const check = verdict.verdicts.find(({ checker }) => checker === "converges");
  const isExpected = verdict.claims.includes("converges");
  const wasRead = readNumber(verdict, "converges", "rounds") !== 0;
  if (check === undefined || (check.status === "unknown" && !wasRead)) {
    return markUnmeasured("converges", isExpected, isExpected ? check?.because : "");
  }

  const row = scoreCheck(check, verdict);
  const timeMs = readNumber(verdict, "converges", "timeToAgreeMs");
  if (check.status !== "valid" || timeMs === undefined) return row;

  // A node may pass a read on, so equal answers do not show that the nodes store the same.
  const subject = readField(verdict, "converges", "source") === "reads" ? "reads" : "replicas";
  const detail = `${subject} agreed within ${formatDuration(timeMs)} of the last fault and write`;
  return { ...row, detail };
}

const formatFound = (count: number): string => (count === 0 ? "none" : formatNumber(count));

/** A field of a checker's details. The details may come from a file, so they can have any shape. */
const readField = ({ verdicts }: RunVerdict, checker: string, ...path: string[]): unknown =>
  path.reduce<unknown>(
    (value, field) => Reflect.get(Object(value), field),
    verdicts.find((check) => check.checker === checker)?.details,
  );

function readNumber(verdict: RunVerdict, checker: string, ...path: string[]): number | undefined {
  const value = readField(verdict, checker, ...path);
  return typeof value === "number" ? value : undefined;
}

/** One scorecard for several runs of a test. */
export function joinScorecards(scorecards: readonly Scorecard[]): Scorecard {
  const names = new Set(scorecards.flat().map(({ name }) => name));
  return [...names].map((name) => joinScores(name, scorecards));
}

/** The worst answer of these runs for one property, with the sums of their counts. */
export function joinScores(name: string, scorecards: readonly Scorecard[]): Score {
  const unmeasured = markUnmeasured(name, false);
  const rows = scorecards.map(
    (scorecard) => scorecard.find((row) => row.name === name) ?? unmeasured,
  );
  const [worst = unmeasured] = rows.toSorted((a, b) => SEVERITY[b.status] - SEVERITY[a.status]);
  const joined = { ...worst, isExpected: rows.some(({ isExpected }) => isExpected) };
  const counted = rows.filter(({ count }) => count !== undefined);
  if (rows.length === 1 || counted.length === 0) return joined;

  const count = counted.reduce((sum, row) => sum + row.count!, 0);
  const total = counted.reduce((sum, row) => sum + (row.total ?? 0), 0) || undefined;
  if (worst.status === "unknown") return { ...joined, count, total };

  const unproven = count === 0 && rows.find(({ answer }) => answer === NONE_PROVEN);
  if (unproven) return { ...joined, answer: NONE_PROVEN, detail: unproven.detail, count, total };

  const checked = total === undefined ? "" : `of ${formatNumber(total)} `;
  const detail = `${checked}in ${formatCount(counted.length, "run")}`;
  return { ...joined, answer: formatFound(count), detail, count, total };
}
