/** Formats the results of a suite for GitHub Actions: as annotations, and as a job summary. */

import { relative } from "node:path";
import type { SuiteTest } from "../../config/suite.js";
import { escapeInvisible } from "../../result/diagnosis/format.js";
import { findRepository } from "../../result/directory/git.js";
import { listKnownNotices, listNotices, type Notice } from "./notices.js";
import type { TestResult } from "./test-result.js";

/**
 * Returns workflow commands, one per line: an error for each notice of a test that did not pass, a
 * warning for each flaky test, and a notice for each known defect that has shown.
 */
export function formatAnnotations(
  results: readonly TestResult[],
  { file, tests }: { readonly file: string; readonly tests: readonly Pick<SuiteTest, "line">[] },
): readonly string[] {
  // GitHub expects a path from the top of the repository, whichever folder the step works in.
  const top = findRepository(".") ?? process.env["GITHUB_WORKSPACE"] ?? ".";
  const path = relative(top, file);

  return results.flatMap(({ name, index, flaky, attempts }) => {
    const line = tests[index]?.line ?? null;
    const place = `file=${escapeProperty(path)}${line === null ? "" : `,line=${line}`}`;
    const annotate = (level: string, title: string, lines: readonly string[]): string =>
      `::${level} ${place},title=${escapeProperty(`kvtest: ${title}`)}::${escapeMessage(lines.join("\n"))}`;

    if (flaky) {
      const before = listNotices(attempts[0]!).flatMap(({ lines }) => lines);
      const heading = `flaky: passed at attempt ${attempts.length}; before:`;
      return annotate("warning", name, [heading, ...before]);
    }
    const annotateAll = (level: string, notices: readonly Notice[]): readonly string[] =>
      notices.map(({ defect, lines }) =>
        annotate(level, defect === null ? name : `${name}: ${defect}`, lines),
      );
    const last = attempts.at(-1)!;
    return [
      ...annotateAll("error", listNotices(last)),
      ...annotateAll("notice", listKnownNotices(last)),
    ];
  });
}

/** A command ends at a line break, and a property also at a comma or colon. */
const escapeMessage = (text: string): string =>
  escapeInvisible(text).replaceAll("%", "%25").replaceAll("\n", "%0A");
const escapeProperty = (text: string): string =>
  escapeMessage(text).replaceAll(":", "%3A").replaceAll(",", "%2C");

/** Formats the job summary, from the totals of the suite and the texts that the terminal has. */
export function formatSummary(totals: string, texts: readonly string[]): string {
  // Unlike a fence, indentation cannot be ended by output of the database.
  const lines = texts.flatMap((text) => [...text.split(/[\r\n]/), ""]);
  return [`## kvtest: ${totals}`, "", ...lines.map((line) => `    ${line}`), ""].join("\n");
}
