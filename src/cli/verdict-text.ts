/** Formats a verdict for the terminal. */

import { styleText } from "node:util";
import { wrap } from "../../checker/base/text.js";
import { findDetails } from "../../checker/checks.js";
import { drawAnomalyText } from "../../checker/counterexample/anomaly-text.js";
import { nameAnomaly } from "../../checker/counterexample/describe-anomaly.js";
import { drawCounterexample } from "../../checker/counterexample/picture.js";
import { listOrderLines, listSteps } from "../../checker/counterexample/steps.js";
import type { RunVerdict } from "../../checker/judge.js";
import type { Counterexample } from "../../checker/linearizability/details.js";
import type { CheckResult, Validity } from "../../checker/verdict.js";
import { escapeInvisible } from "../result/diagnosis/format.js";
import { explainPattern } from "../result/diagnosis/patterns.js";

const COLOUR = { valid: "green", unknown: "yellow", invalid: "red" } as const;

/** A counterexample with more operations is not drawn, because it does not fit into a terminal. */
const DRAWN_MAX = 24;

/**
 * Longer anomalies are shortened to their first and last lines, which show the transactions and the
 * contradiction.
 */
const ANOMALY_LINES_MAX = 30;
const ANOMALY_LAST_LINES = 9;
const NAMES_MAX = 8;
const CHECKER_COLUMNS = 15;
const STEP_LINES_MAX = 30;

export interface Style {
  /** Whether to use colours and cursor movement. False in a pipe. */
  readonly colour: boolean;
  readonly columns: number;
}

/** The style for stdout. */
export const readTerminalStyle = (): Style => ({
  colour: process.stdout.isTTY && process.env["NO_COLOR"] === undefined,
  columns: process.stdout.columns ?? 100,
});

export function paint(style: Style, status: Validity, text: string): string {
  return style.colour ? styleText(COLOUR[status], text, { validateStream: false }) : text;
}

/** One line per checker, the smallest counterexample, and the first anomaly. */
export function formatChecks(verdict: RunVerdict, style: Style): string {
  const isExpected = ({ checker }: CheckResult): boolean =>
    verdict.expectedChecks.includes(checker);
  const lines = verdict.verdicts.filter(isExpected).map((check) => formatCheck(check, style));
  const informational = verdict.verdicts.filter((check) => !isExpected(check));
  if (informational.length > 0) {
    lines.push("", "Not required:", ...informational.map((check) => formatCheck(check, style)));
  }

  const picture = formatCounterexample(verdict, style);
  if (picture !== null) lines.push("", picture);
  const explanation = formatAnomaly(verdict, style);
  if (explanation !== null) lines.push("", explanation);
  return lines.join("\n");
}

function formatCheck(verdict: CheckResult, style: Style): string {
  const { status, checker, because } = verdict;
  const name = `${checker} `.padEnd(CHECKER_COLUMNS);
  const head = `  ${paint(style, status, status.padEnd(8))} ${name}`;
  const indent = 2 + 8 + 1 + CHECKER_COLUMNS;
  // Keys and values come from the database, and may contain control characters.
  const lines = wrap(escapeInvisible(because), Math.max(30, style.columns - indent));
  return head + lines.join(`\n${" ".repeat(indent)}`);
}

/** Draws the first counterexample to linearizability. Returns null if there is none. */
function formatCounterexample(verdict: RunVerdict, style: Style): string | null {
  const first = findDetails(verdict.verdicts, "linearizable")?.counterexamples[0];
  if (first === undefined) return null;
  if (first.longestOrder !== undefined) {
    return listOrderLines(first.longestOrder, style.columns - 2)
      .map((line) => `  ${escapeInvisible(line)}`)
      .join("\n");
  }
  if (first.operations.length <= DRAWN_MAX) {
    const columns = Math.min(100, style.columns);
    return [drawCounterexample(first, columns), ...formatSteps(first, columns)].join("\n");
  }
  return `  (the smallest counterexample found has ${first.operations.length} operations, too many to draw here: see the HTML report)`;
}

/** Explains step by step why the operations are not linearizable, if one sentence is not enough. */
function formatSteps(example: Counterexample, columns: number): readonly string[] {
  const lines = listSteps(example).flatMap(({ title, steps }) => [
    "",
    ...indented(title, "  ", columns),
    ...steps.flatMap((step, i) => indented(step, `  ${i + 1}. `, columns)),
  ]);
  if (lines.length <= STEP_LINES_MAX) return lines;
  return [
    ...lines.slice(0, STEP_LINES_MAX),
    `  ... ${lines.length - STEP_LINES_MAX} more lines: see the HTML report`,
  ];
}

const indented = (text: string, first: string, columns: number): readonly string[] =>
  wrap(escapeInvisible(text), Math.max(20, columns - first.length)).map((line, i) =>
    i === 0 ? first + line : " ".repeat(first.length) + line,
  );

/** The clearest anomaly in full, the number of others, and the models that remain possible. */
function formatAnomaly(verdict: RunVerdict, style: Style): string | null {
  const refuted = verdict.verdicts.find(
    ({ checker, status }) => checker === "isolation" && status === "invalid",
  );
  const details = findDetails([refuted ?? null], "isolation");
  const first = details?.anomalies[0];
  if (details === null || first === undefined) return null;

  const width = Math.max(40, Math.min(100, style.columns));
  const wrapDetail = (text: string): readonly string[] =>
    wrap(escapeInvisible(text), width - 2).map((line) => `  ${line}`);
  const [name = "", ...lines] = escapeInvisible(drawAnomalyText(first, width)).split("\n");
  const pattern = nameAnomaly(first);
  const { definition: meaning } = explainPattern(pattern);
  const output = [`  ${name}`];
  if (meaning !== null) output.push(...wrapDetail(`${pattern}: ${meaning}`));
  output.push(...shorten(lines), "");

  const others = Object.entries(details.counts)
    .filter(([type]) => type !== first.type)
    .map(([type, times]) => `${type} ${times}`);
  if (others.length > 0) output.push(...wrapDetail(`also found: ${formatNames(others)}`));
  if (details.not.length > 0) {
    const also = details.alsoNot.length === 0 ? "" : ` (and ${details.alsoNot.length} stronger)`;
    output.push(...wrapDetail(`rules out: ${formatNames(details.not)}${also}`));
  }
  if (details.strongest.length > 0) {
    output.push(...wrapDetail(`strongest that holds: ${formatNames(details.strongest)}`));
  }
  return output.join("\n");
}

const formatNames = (names: readonly string[]): string =>
  names.slice(0, NAMES_MAX).join(", ") +
  (names.length > NAMES_MAX ? ` and ${names.length - NAMES_MAX} more` : "");

/** Replaces the middle of a long anomaly by a line that says how much is left out. */
function shorten(lines: readonly string[]): readonly string[] {
  if (lines.length <= ANOMALY_LINES_MAX) return lines;
  const first = ANOMALY_LINES_MAX - ANOMALY_LAST_LINES - 1;
  return [
    ...lines.slice(0, first),
    `  ... ${lines.length - ANOMALY_LINES_MAX + 1} more lines: see the HTML report`,
    ...lines.slice(-ANOMALY_LAST_LINES),
  ];
}
