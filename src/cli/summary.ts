/** Summarizes a verdict in a few lines: the cause, the counterexample and the strongest consistency found. */

import type { StrongestConsistency } from "../../checker/consistency/strongest.js";
import type { IsolationDetails } from "../../checker/isolation/details.js";
import { describeVerdict, isEvidence, nameProperty, type RunVerdict } from "../../checker/judge.js";
import { type Coverage, findTrial } from "../../checker/run/completion.js";
import { describeLostWrites } from "../../checker/run/lost-writes.js";
import { OPERATION_KINDS, type PerformanceDetails } from "../../checker/run/performance-details.js";
import { describeAvailability, describeFigures } from "../../checker/run/performance-text.js";
import { hasAllowedExits } from "../../checker/run/survival.js";
import { findDetails, type Verdict } from "../../checker/verdict.js";
import { WORKLOAD_CHECKERS } from "../../checker/workload/workload.js";
import { escapeInvisible } from "../report/chart/html.js";
import { capitalize, truncate } from "../report/chart/format.js";
import type { IllustratedViolation } from "../report/violations.js";
import { describeFinding, type Finding } from "../report/finding.js";
import { paint, type Style, wrap } from "./verdict-text.js";

/** Limit for the cause and the counterexample together, so that the output fits into 15 lines. */
const LINES_MAX = 8;
const NAMES_MAX = 3;

/** `violations`: those of the report, so that both show the same one first. */
export function formatSummary(verdict: RunVerdict, violations: readonly IllustratedViolation[], style: Style): string {
  const { status, verdicts, lostWrites } = verdict;
  const columns = Math.max(40, Math.min(100, style.columns));
  const { title, cause, picture } = describeOutcome(verdict, violations, columns);
  // Keys and values come from the database, and may contain control characters.
  const lines = cause === "" ? [] : wrapSentences(escapeInvisible(cause), columns, LINES_MAX - picture.length);
  // A test that proves nothing does not show what the database provides.
  const strongest = status === "unknown" ? null : describeStrongest(verdicts);
  const trial = findTrial(verdicts, violations[0]?.violation.operations ?? []);
  const violated = verdicts.filter((each) => each.status === "invalid" && !verdict.claims.includes(each.checker));
  return [
    `${paint(style, status, status.toUpperCase())}  ${escapeInvisible(title)}`,
    ...lines,
    ...(picture.length === 0 ? [] : ["", ...picture]),
    "",
    ...(picture.length === 0 ? formatMeasurements(verdict, columns) : []),
    ...(trial === null ? [] : formatField("seen in", `the trial "${trial}"`, columns)),
    ...formatCoverage(verdict, columns),
    ...describeConvergence(verdict, violations[0]).flatMap((text) => formatField("also", text, columns)),
    ...(strongest === null
      ? describeChecked(verdict).flatMap((text) => formatField("checked", text, columns))
      : [`  observed   ${strongest}`]),
    ...(lostWrites === null || lostWrites.count === 0 ? [] : [`  lost       ${describeLostWrites(lostWrites)}`]),
    ...verdicts.filter(hasAllowedExits).flatMap(({ because }) => formatField("exits", because, columns)),
    ...(status === "valid" && strongest === null && violated.length > 0
      ? [`  violated   ${violated.map(({ checker }) => checker).join(", ")} (not required; see --verbose)`]
      : []),
  ].join("\n");
}

/** What a pass rests on, and what it does not cover. */
function formatCoverage({ status, verdicts }: RunVerdict, columns: number): readonly string[] {
  const coverage = findDetails(verdicts, "completed") as Coverage | null;
  if (status !== "valid" || coverage === null) return [];
  const fields = { trials: coverage.trials, "read back": coverage.readBack, "not tested": coverage.untested };
  return Object.entries(fields).flatMap(([name, text]) => (text === "" ? [] : formatField(name, text, columns)));
}

/** Workloads with a checker of their own have no level of consistency. It says what it saw, and what it could not check. */
const describeChecked = ({ status, verdicts, claims }: RunVerdict): readonly string[] =>
  verdicts
    .filter(
      ({ checker }) =>
        status === "valid" && claims.includes(checker) && WORKLOAD_CHECKERS.some((one) => one === checker),
    )
    .map(({ because }) => because);

/** A stale read may be intended, and must not hide that replicas never caught up. */
const describeConvergence = (
  { status, verdicts, claims }: RunVerdict,
  first: IllustratedViolation | undefined,
): readonly string[] =>
  status !== "invalid" ||
  !claims.includes("converges") ||
  first === undefined ||
  first.violation.checker === "converges"
    ? []
    : verdicts
        .filter((verdict) => verdict.checker === "converges" && verdict.status !== "valid")
        .map(({ because }) => truncate(because, 260));

/** Beside a counterexample they would only distract. */
function formatMeasurements(verdict: RunVerdict, columns: number): readonly string[] {
  const statistics = findDetails(verdict.verdicts, "statistics") as PerformanceDetails | null;
  if (statistics === null || statistics.span === null) return [];
  const field = (name: string, text: string) =>
    text === "" ? [] : formatField(name, text, columns).map((line) => line.replaceAll("\u00a0", " "));
  return [
    ...field("service", describeAvailability(statistics)),
    ...OPERATION_KINDS.flatMap((kind) => {
      const figures = statistics[kind];
      return figures === null ? [] : field(`${kind}s`, describeFigures(figures));
    }),
  ];
}

/** Leaves out the last sentences if there is no room for all of them. */
function wrapSentences(text: string, columns: number, linesMax: number): readonly string[] {
  const sentences = text.trim().split(/(?<=\.) /);
  while (true) {
    const lines = wrap(sentences.join(" "), columns);
    if (lines.length <= linesMax) return lines;
    if (sentences.length === 1)
      return [...lines.slice(0, linesMax - 1), truncate(lines.slice(linesMax - 1).join(" "), columns)];
    sentences.pop();
  }
}

function describeOutcome(
  { status, verdicts, claims }: RunVerdict,
  [first]: readonly IllustratedViolation[],
  columns: number,
): Finding {
  const worst = verdicts.filter((verdict) => verdict.status === status && claims.includes(verdict.checker));
  if (status === "valid") {
    const coverage = worst.find(({ checker }) => checker === "not-vacuous");
    // The measurements below count only the trials.
    const scope = coverage !== undefined && claims.includes("completed") ? "With the final reads: " : "";
    const held = worst.filter((verdict) => !isEvidence(verdict)).map(nameProperty);
    return { title: held.join(", "), cause: `${scope}${coverage?.because ?? ""}`, picture: [] };
  }
  const missing = worst.filter(isEvidence);
  if (status === "unknown" && missing.length > 0) {
    const thrown = worst.filter(({ because }) => because.startsWith("the checker failed"));
    const reasons = [
      ...missing.map(({ because }) => capitalize(because.replace(/^Inconclusive: /, ""))),
      ...thrown.map(({ checker, because }) => `${checker}: ${because}`),
    ];
    // After an interruption, the faults that did not begin are no news.
    const isInterrupted = reasons[0]?.includes("was interrupted") === true;
    return { title: "inconclusive", cause: reasons.slice(0, isInterrupted ? 1 : undefined).join(" "), picture: [] };
  }
  if (first === undefined)
    return {
      title: worst.map(describeVerdict).join(", "),
      cause: capitalize(worst[0]?.because ?? ""),
      picture: [],
    };
  return describeFinding(first, worst, columns);
}

/** A line below the verdict, such as `  tested     etcd 3.4.23`. */
export const formatField = (name: string, text: string, columns: number): readonly string[] =>
  wrap(escapeInvisible(text), columns - 13).map((line, i) => `  ${(i === 0 ? name : "").padEnd(11)}${line}`);

/** The strongest consistency that this history allows; null if no checker determined it. */
function describeStrongest(verdicts: readonly Verdict<unknown>[]): string | null {
  const registers: Partial<StrongestConsistency> | null = findDetails(verdicts, "consistency");
  const transactions: Partial<IsolationDetails> | null = findDetails(verdicts, "isolation");
  if (transactions?.strongest !== undefined && transactions.strongest.length > 0)
    return transactions.undecided === undefined || transactions.undecided.length === 0
      ? `at most ${listed(transactions.strongest)}`
      : `${listed(transactions.strongest)}; not decided: ${listed(transactions.undecided)}`;
  if (registers?.holds !== undefined && registers.holds.length > 0) return listed(registers.holds);
  // For other objects than registers, only linearizability is decided.
  const possible = registers?.possible?.filter((model) => model !== "linearizable") ?? [];
  return possible.length > 0 ? `at most ${listed(possible)}` : null;
}

const listed = (models: readonly string[]): string =>
  models.slice(0, NAMES_MAX).join(", ") + (models.length > NAMES_MAX ? ` and ${models.length - NAMES_MAX} more` : "");
