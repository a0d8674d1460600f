/** Summarizes a verdict for the terminal: the table of its trials, and each defect or what the pass rests on. */

import { describeVerdict, isEvidence, nameProperty, type RunVerdict } from "../../checker/judge.js";
import type { CompletionDetails, Coverage } from "../../checker/run/completion.js";
import { describeLostWrites } from "../../checker/run/lost-writes.js";
import { OPERATION_KINDS, type PerformanceDetails } from "../../checker/run/performance-details.js";
import { describeAvailability, describeFigures, describeUnsent } from "../../checker/run/performance-text.js";
import { hasAllowedExits } from "../../checker/run/survival.js";
import { findDetails, hasThrown } from "../../checker/verdict.js";
import { WORKLOAD_CHECKERS } from "../../checker/workload/workload.js";
import { capitalize } from "../report/chart/format.js";
import { escapeInvisible } from "../report/chart/html.js";
import { formatFindings, formatTrialTable, listUndecided, wrap } from "../report/diagnosis-text.js";
import type { Diagnosis } from "../report/violations.js";
import { locateUnknown } from "./pages.js";
import { paint, type Style } from "./verdict-text.js";

export function formatSummary(verdict: RunVerdict, { violations, table }: Diagnosis, style: Style): string {
  const { status, verdicts, lostWrites } = verdict;
  const columns = Math.max(40, Math.min(100, style.columns));
  const isInvalid = violations.length > 0;
  const { title, cause } = isInvalid
    ? { title: violations.map(({ violation }) => violation.title).join("; "), cause: "" }
    : describeOutcome(verdict);
  const hasOtherLoss =
    (lostWrites?.count ?? 0) > 0 && violations.every(({ violation }) => violation.pattern !== "lost write");
  const allowed = verdicts.filter(
    ({ status: own, checker }) =>
      status === "valid" && own === "invalid" && WORKLOAD_CHECKERS.some((one) => one === checker),
  );
  return [
    `${paint(style, status, status.toUpperCase())}  ${escapeInvisible(title)}`,
    ...(cause === "" ? [] : wrap(escapeInvisible(cause), columns)),
    ...(table === null && isInvalid ? [] : [""]),
    ...formatTrialTable(table),
    ...(isInvalid ? formatFindings(violations, columns) : formatMeasurements(verdict, columns)),
    ...formatCoverage(verdict, columns),
    ...(isInvalid ? listUndecided(verdict) : []).flatMap((text) => formatField("undecided", text, columns)),
    ...describeChecked(verdict).flatMap((text) => formatField("checked", text, columns)),
    ...(hasOtherLoss ? [`  lost       ${describeLostWrites(lostWrites)}`] : []),
    ...verdicts.filter(hasAllowedExits).flatMap(({ because }) => formatField("exits", because, columns)),
    ...allowed.map(({ checker }) => `  violated   ${checker} (not required; see --verbose)`),
    ...(status === "unknown" ? [`  what now   ${locateUnknown(findOpenCheck(verdict))}`] : []),
  ].join("\n");
}

/** Missing evidence explains why other checks could not decide. */
function findOpenCheck({ verdicts, claims }: RunVerdict): string | undefined {
  const open = verdicts.filter(({ status, checker }) => status === "unknown" && claims.includes(checker));
  return (open.find(isEvidence) ?? open[0])?.checker;
}

/** What a pass rests on, and what it does not cover. */
function formatCoverage({ status, verdicts }: RunVerdict, columns: number): readonly string[] {
  const coverage = findDetails(verdicts, "completed") as Coverage | null;
  if (status !== "valid" || coverage === null) return [];
  const fields = { "served by": coverage.served, "read back": coverage.readBack, "not tested": coverage.untested };
  return Object.entries(fields).flatMap(([name, text]) => (text === "" ? [] : formatField(name, text, columns)));
}

/** Workloads with a checker of their own have no level of consistency. It says what it saw, and what it could not check. */
const describeChecked = ({ status, verdicts, claims }: RunVerdict): readonly string[] =>
  verdicts
    .filter(
      ({ checker }) =>
        status === "valid" &&
        claims.includes(checker) &&
        checker !== "isolation" &&
        WORKLOAD_CHECKERS.some((one) => one === checker),
    )
    .map(({ because }) => because);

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
    ...field("not sent", describeUnsent(statistics)),
  ];
}

/** Of a verdict without a violation. */
function describeOutcome({ status, verdicts, claims }: RunVerdict): { readonly title: string; readonly cause: string } {
  const worst = verdicts.filter((verdict) => verdict.status === status && claims.includes(verdict.checker));
  if (status === "valid") {
    const coverage = worst.find(({ checker }) => checker === "not-vacuous");
    // The measurements below count only the trials.
    const scope = coverage !== undefined && claims.includes("completed") ? "With the final reads: " : "";
    const held = worst.filter((verdict) => !isEvidence(verdict)).map(nameProperty);
    return { title: held.join(", "), cause: `${scope}${coverage?.because ?? ""}` };
  }
  const missing = worst.filter(isEvidence);
  if (status === "unknown" && missing.length > 0) {
    const thrown = worst.filter(hasThrown);
    const reasons = [
      ...missing.map(({ because }) => capitalize(because)),
      ...thrown.map(({ checker, because }) => `${checker}: ${because}`),
    ];
    // After an interruption, the faults that did not begin are no news.
    const isInterrupted = (findDetails(verdicts, "completed") as CompletionDetails | null)?.interrupted === true;
    return { title: "inconclusive", cause: reasons.slice(0, isInterrupted ? 1 : undefined).join(" ") };
  }
  return { title: worst.map(describeVerdict).join(", "), cause: capitalize(worst[0]?.because ?? "") };
}

/** A line below the verdict, such as `  tested     etcd 3.4.23`. */
export const formatField = (name: string, text: string, columns: number): readonly string[] =>
  wrap(escapeInvisible(text), columns - 13).map((line, i) => `  ${(i === 0 ? name : "").padEnd(11)}${line}`);
