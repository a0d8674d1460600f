/** Formats the defects of a failure, in the same way for `run`, `ci`, `campaign` and `--like`. */

import { join, relative, resolve } from "node:path";
import type { ShownDefect } from "../result/diagnosis/defects.js";
import { escapeInvisible } from "../result/diagnosis/format.js";
import { RUN_FILES } from "../result/directory/files.js";

/** So many defects get their stories. Each further one gets a line. */
const STORIES_MAX = 3;

/**
 * Formats each defect with its story and the line that reruns it. A single one needs no heading,
 * because the headline has its title.
 *
 * @param shared lines about all of them, such as the answers of the test. They follow the stories.
 */
export function formatDefects(
  defects: readonly ShownDefect[],
  shared: readonly string[],
): readonly string[] {
  const [only] = defects;
  if (only && defects.length === 1) {
    return ["", ...indent(formatStory(only)), ...shared, ...formatFields(only)];
  }

  const stories = defects
    .slice(0, STORIES_MAX)
    .flatMap((defect) => [
      "",
      formatHeading(defect),
      ...indent(formatStory(defect).filter((line) => line !== "")),
      ...formatFields(defect),
    ]);
  const listed = defects
    .map(
      (defect) => `${formatHeading(defect)} (${defect.tally}): ${escapeInvisible(defect.command)}`,
    )
    .slice(STORIES_MAX);
  return [...stories, ...(listed.length > 0 ? ["", ...listed] : []), "", ...shared];
}

const formatHeading = ({ label, heading }: ShownDefect): string =>
  `${label}. ${escapeInvisible(heading)}`;

/** A story may come from a file that anyone could have written. */
const formatStory = ({ story, measured }: ShownDefect): readonly string[] => [
  ...story.map((line) => line.replaceAll(/\p{Cc}/gu, "")),
  ...measured.flatMap((sentence) => [escapeInvisible(sentence), ""]),
];

/** Paths and commands are not wrapped, so that they can be copied. */
function formatFields(defect: ShownDefect): readonly string[] {
  const { dir, command, rerun, name, tally } = defect;
  const report = dir === null ? null : relative(".", join(dir, RUN_FILES.report));
  const isOwn = [dir, `${dir}/${name}`].some(
    (own) => resolve(own ?? "") === resolve(rerun?.like ?? own ?? ""),
  );
  return [
    `  defect     ${tally}`,
    ...(report === null
      ? []
      : [`  report     ${escapeInvisible(report)}${isOwn ? "" : " (a rerun of the line below)"}`]),
    `  reproduce  ${escapeInvisible(command)}`,
  ];
}

export const indent = (lines: readonly string[]): readonly string[] =>
  lines.map((line) => line && `  ${line}`);
