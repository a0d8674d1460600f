/** Formats the defects of a failure, in the same way for `run`, `ci`, `campaign` and `--like`. */

import { join, relative, resolve } from "node:path";
import { type Defect, describeBaseline, labelDefect } from "../diagnosis/defects.js";
import { capitalize, escapeInvisible } from "../diagnosis/format.js";
import type { Section } from "../diagnosis/sections.js";
import { RUN_FILES } from "../directory/files.js";

/** So many defects get their stories. Each further one gets a line. */
const STORIES_MAX = 3;

/**
 * Formats each defect with its story and the line that reruns it. A single one needs no heading,
 * because the headline has its title.
 *
 * @param shared lines about all of them, such as the answers of the test. They follow the stories.
 */
export function formatDefects(
  { defects, names }: Extract<Section, { kind: "defects" }>,
  shared: readonly string[],
): readonly string[] {
  const [only] = defects;
  if (only && defects.length === 1) {
    return ["", ...indent(formatStory(only)), ...shared, ...formatFields(only, names[0]!)];
  }

  const stories = defects
    .slice(0, STORIES_MAX)
    .flatMap((defect, place) => [
      "",
      formatHeading(defect, place),
      ...indent(formatStory(defect).filter((line) => line !== "")),
      ...formatFields(defect, names[place]!),
    ]);
  const listed = defects
    .map(
      (defect, place) =>
        `${formatHeading(defect, place)} (${names[place]}): ${escapeInvisible(defect.command)}`,
    )
    .slice(STORIES_MAX);
  return [...stories, ...(listed.length > 0 ? ["", ...listed] : []), "", ...shared];
}

const formatHeading = ({ title }: Defect, place: number): string =>
  `${labelDefect(place)}. ${escapeInvisible(capitalize(title))}`;

/** A story may come from a file that anyone could have written. */
const formatStory = ({ story, baseline }: Defect): readonly string[] => [
  ...story.map((line) => line.replaceAll(/\p{Cc}/gu, "")),
  ...(baseline ? [describeBaseline(baseline), ""] : []),
];

/** Paths and commands are not wrapped, so that they can be copied. */
function formatFields(defect: Defect, label: string): readonly string[] {
  const { dir, command, rerun, name } = defect;
  const report = dir === null ? null : relative(".", join(dir, RUN_FILES.report));
  const isOwn = [dir, `${dir}/${name}`].some(
    (own) => resolve(own ?? "") === resolve(rerun?.like ?? own ?? ""),
  );
  return [
    `  defect     ${label}`,
    ...(report === null
      ? []
      : [`  report     ${escapeInvisible(report)}${isOwn ? "" : " (a rerun of the line below)"}`]),
    `  reproduce  ${escapeInvisible(command)}`,
  ];
}

export const indent = (lines: readonly string[]): readonly string[] =>
  lines.map((line) => line && `  ${line}`);
