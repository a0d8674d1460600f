/** Formats the results of a suite for GitHub Actions: as annotations, and as a job summary. */

import type { SuiteTest } from "../config/suite.js";
import type { TestResult } from "./test-result.js";

/**
 * Returns workflow commands, one per line: errors for tests that did not pass, warnings for flaky
 * ones.
 */
export function formatAnnotations(
  results: readonly TestResult[],
  { file, tests }: { readonly file: string; readonly tests: readonly Pick<SuiteTest, "line">[] },
): readonly string[] {
  return results.flatMap(({ name, index, outcome, because, flaky, attempts }) => {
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

/** Formats the job summary, from what the terminal says about each test. */
export function formatSummary(texts: readonly string[]): string {
  // Unlike a fence, indentation cannot be ended by output of the database.
  const lines = texts.flatMap((text) => [...text.split(/[\r\n]/), ""]);
  return ["## kvtest", "", ...lines.map((line) => `    ${line}`), ""].join("\n");
}
