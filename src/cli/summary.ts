/**
 * Summarizes a verdict for the terminal: what was tested, and then each defect, the missing
 * evidence, or what a pass rests on.
 */

import { formatList } from "../../checker/base/text.js";
import { describeLostWrites } from "../../checker/run/lost-writes.js";
import type { PerformanceDetails } from "../../checker/run/performance-details.js";
import { describeAvailability, describeUnsent } from "../../checker/run/performance-text.js";
import { listSituationLines } from "../../checker/run/situations.js";
import { findDetails } from "../../checker/verdict.js";
import { escapeInvisible } from "../diagnosis/format.js";
import {
  formatFindings,
  formatTrialTable,
  listUndecided,
  wrap,
} from "../diagnosis/diagnosis-text.js";
import {
  abbreviateList,
  abbreviateUntested,
  describeLogged,
  type Diagnosed,
  outlineVerdict,
} from "../diagnosis/outline.js";
import { describeNextStep } from "./pages.js";
import { formatChecks, paint, type Style } from "./verdict-text.js";

/** `isVerbose`: with the table of trials and every check, whatever the verdict is. */
export function formatSummary(run: Diagnosed, style: Style, isVerbose = false): string {
  const { verdict, violations, table, config } = run;
  const { status, verdicts, lostWrites } = verdict;
  const { subject, title, reason, nextStep, expected, allowed, untested, outcomes, reached } =
    outlineVerdict(run);
  const field = (name: string, ...texts: readonly string[]) => formatField(name, texts, style);
  const columns = limitColumns(style);
  const isValid = status === "valid";
  const isInvalid = status === "invalid";
  const hasOtherLoss =
    !isValid &&
    (lostWrites?.count ?? 0) > 0 &&
    violations.every(({ violation }) => violation.pattern !== "lost write");
  const isLogShown = violations.some(({ violation }) => violation.checker === "logs");
  const statistics = findDetails(verdicts, "statistics") as PerformanceDetails | null;
  const counts = verdicts.find(({ checker }) => checker === "not-vacuous")?.because ?? "";
  // A short run waits for no situation, so the list would mostly be zeros.
  const [headline = "", ...situations] = listSituationLines(reached);
  const showsEach = !isInvalid && (isVerbose || config?.nemesis.trials !== undefined);
  const describeExpected = ({ name, meaning, found }: (typeof expected)[number]): string =>
    meaning === null && !isValid ? name : `${name} (${meaning ?? found})`;
  return [
    `${paint(style, status, status.toUpperCase())}  ${escapeInvisible(subject === null ? title : `${subject}: ${title}`)}`,
    ...(reason === "" ? [] : wrap(escapeInvisible(reason), columns)),
    ...(isInvalid && table === null && !isVerbose ? [] : [""]),
    ...(isInvalid || isVerbose ? formatTrialTable(table) : []),
    ...(isVerbose ? [formatChecks(verdict, style), ""] : formatFindings(violations, columns)),
    ...field("what now", ...describeNextStep(nextStep)),
    ...field("undecided", ...(isInvalid ? listUndecided(verdict) : [])),
    ...field("lost", hasOtherLoss ? describeLostWrites(lostWrites) : ""),
    ...field(isValid ? "held" : "expected", ...expected.map(describeExpected)),
    ...field(
      "allowed",
      allowed.length === 0 ? "" : `${formatList(allowed)}: seen, but not forbidden by this test`,
    ),
    ...field("logs", isLogShown ? "" : (describeLogged(verdict) ?? "")),
    ...field("settings", config?.database.description.join("; ") ?? ""),
    ...field("trials", isValid ? abbreviateList(table?.rows.map(({ trial }) => trial) ?? []) : ""),
    ...field("situations", isInvalid ? "" : headline),
    ...(showsEach ? situations.map((line) => `  ${escapeInvisible(line)}`) : []),
    ...field("load", isValid ? counts : outcomes),
    // Beside a counterexample it would only distract.
    ...field("service", statistics === null || isInvalid ? "" : describeAvailability(statistics)),
    ...field(
      "not sent",
      statistics !== null && (isVerbose || statistics.lateMs > 0) ? describeUnsent(statistics) : "",
    ),
    ...field("not tested", ...abbreviateUntested(untested)),
  ].join("\n");
}

const limitColumns = ({ columns }: Style): number => Math.max(40, Math.min(100, columns));

/**
 * Such as `  settings   reads=linearizable`. Each text begins a line, and without any there is no line.
 */
export const formatField = (
  name: string,
  texts: readonly string[],
  style: Style,
): readonly string[] =>
  texts
    .flatMap((text) => (text === "" ? [] : wrap(escapeInvisible(text), limitColumns(style) - 13)))
    .map((line, i) => `  ${(i === 0 ? name : "").padEnd(11)}${line.replaceAll("\u00a0", " ")}`);
