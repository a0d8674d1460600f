/** What the results of a suite keep of a defect, as plain data. */

import { joinShortText, type ShortText, STORED_COLUMNS, shortenFinding } from "./diagnosis-text.js";
import { capitalize, escapeInvisible } from "./format.js";
import type { IllustratedViolation, Violation } from "./violations.js";

/** A defect that a run has shown. */
export interface DefectSummary {
  /** Those of the same name are taken for one defect. */
  readonly name: string;
  /** As in `IllustratedViolation`. Reruns are compared by them. */
  readonly kinds: readonly string[];
  readonly violation: Violation;
  readonly text: ShortText;
}

export const summarizeDefect = (defect: IllustratedViolation): DefectSummary => ({
  name: [defect.symptom ?? defect.violation.pattern, defect.variant].filter(Boolean).join(": "),
  kinds: defect.kinds ?? [],
  violation: defect.violation,
  text: shortenFinding(defect, STORED_COLUMNS),
});

/** The story of a defect with its log lines. Without a defect, there are no lines. */
export const formatDefect = (defect?: Pick<DefectSummary, "text">): readonly string[] =>
  defect === undefined ? [] : joinShortText(defect.text, STORED_COLUMNS);

/** A defect that a test of a suite has found. */
export interface SuiteViolation extends Violation {
  /** The run directory whose history has its operations, or null if that was not kept. */
  readonly dir: string | null;
}

interface DefectOfRun extends DefectSummary {
  readonly run: { readonly dir: string | null; readonly command: string };
}

export interface DescribedDefects {
  readonly violations: readonly SuiteViolation[];
  /** The stories of all defects, as lines. */
  readonly details: readonly string[];
  /** The story of the first. */
  readonly story: readonly string[];
}

/** Describes the defects of a test, the first of which `command` repeats. */
export function describeDefects(
  defects: readonly DefectOfRun[],
  command: string,
): DescribedDefects {
  const violations: readonly SuiteViolation[] = defects.map(({ violation, run }) => ({
    ...violation,
    dir: run.dir,
  }));
  const details = defects.flatMap((one, i) => [
    `${i + 1}. ${escapeInvisible(capitalize(one.violation.title))}`,
    ...formatDefect(one).map((line) => line && `   ${line}`),
    ...(one.run.command === command ? [] : [`   reproduce this one: ${one.run.command}`, ""]),
  ]);
  return { violations, details, story: formatDefect(defects[0]) };
}
