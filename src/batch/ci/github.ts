/**
 * Formats the results for GitHub Actions: annotations of the suite file, and a job summary in
 * Markdown.
 */

import { sumBy } from "es-toolkit";
import type { SuiteTest } from "../../config/suite.js";
import type { TestResult } from "./policy.js";

/**
 * Returns workflow commands, one per line: errors for tests that did not pass, warnings for flaky
 * ones.
 */
export function formatAnnotations(
  results: readonly TestResult[],
  { file, tests }: { readonly file: string; readonly tests: readonly Pick<SuiteTest, "line">[] },
): readonly string[] {
  return results.flatMap((result) => {
    const { name, index, outcome, because, flaky, attempts } = result;
    if (outcome === "pass" && !flaky) return [];

    const line = tests[index]?.line ?? null;
    const place = `file=${escapeProperty(file)}${line === null ? "" : `,line=${line}`}`;

    const level = outcome === "pass" ? "warning" : "error";
    const first = attempts[0]?.because ?? "";
    const reason = flaky
      ? `flaky: passed at attempt ${attempts.length}; before: ${first}`
      : because;
    const text = `${reason}\nreproduce: ${attempts.at(flaky ? 0 : -1)?.command}`;
    return [
      `::${level} ${place},title=${escapeProperty(`kvtest: ${name}`)}::${escapeMessage(text)}`,
    ];
  });
}

/** A command ends at a line break, and a property also at a comma or colon. */
const escapeMessage = (text: string): string =>
  text.replaceAll("%", "%25").replaceAll("\r", "%0D").replaceAll("\n", "%0A");
const escapeProperty = (text: string): string =>
  escapeMessage(text).replaceAll(":", "%3A").replaceAll(",", "%2C");

const OUTCOME_LABELS = { pass: "passed", fail: "failed", unknown: "unknown" } as const;
/** A longer reason is cut off, so that the table stays readable. */
const CELL_MAX = 400;

/** Formats the job summary: a table of the tests, and then the details of each. */
export function formatSummary(suite: string, results: readonly TestResult[]): string {
  const rows = results.map(({ name, outcome, flaky, attempts, because }) => {
    const seconds = sumBy(attempts, ({ tookMs }) => tookMs) / 1000;
    const text = flaky ? `flaky: passed at attempt ${attempts.length}. ${because}` : because;
    const truncated = text.length > CELL_MAX ? `${text.slice(0, CELL_MAX)}...` : text;
    return `| ${escapeCell(name)} | ${flaky ? "flaky" : OUTCOME_LABELS[outcome]} | ${seconds.toFixed(1)} s | ${escapeCell(truncated)} |`;
  });

  const details = results.flatMap(({ name, outcome, attempts }) => {
    const { details: lines = [], command = "" } = attempts.at(-1) ?? {};
    const all = [...lines, ...(outcome === "pass" ? [] : [`reproduce: ${command}`])];
    if (all.length === 0) return [];

    // Unlike a fence, indentation cannot be ended by output of the database.
    const indented = all.flatMap((line) => line.split(/[\r\n]/)).map((line) => `    ${line}`);
    return [`### ${escapeCell(name)}`, "", ...indented, ""];
  });

  return [
    `## kvtest: ${escapeCell(suite)}`,
    "",
    "| test | outcome | time | because |",
    "| --- | --- | --: | --- |",
    ...rows,
    "",
    ...details,
  ].join("\n");
}

// The text may contain output of the database. It must not end the table cell or an HTML tag.
const escapeCell = (text: string): string =>
  text
    .replaceAll("\\", "\\\\")
    .replaceAll("|", "\\|")
    .replaceAll("&", "&amp;")
    .replaceAll("<", "&lt;")
    .replaceAll(">", "&gt;")
    .replaceAll("`", "&#96;")
    .replace(/[\r\n]+/g, " ");
