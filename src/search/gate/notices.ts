/**
 * Arranges the sections that say why an attempt at a test has not passed. The annotations of GitHub, the failures of JUnit and the
 * message of `toBeValid` all show these notices. Pure.
 */

import { join, relative } from "node:path";
import { wrap } from "../../../checker/base/text.js";
import { ADVICE } from "../../result/diagnosis/advice.js";
import { describeKnown, nameDefect, type ShownDefect } from "../../result/diagnosis/defects.js";
import { escapeInvisible, truncate } from "../../result/diagnosis/format.js";
import { listSections, type Section } from "../../result/diagnosis/sections.js";
import { PLAIN_COLUMNS } from "../../result/diagnosis/story-text.js";
import { RUN_FILES } from "../../result/directory/files.js";
import { describeTest } from "./describe-test.js";
import { type Attempt, describeSingleAttempt } from "./test-result.js";

/** One defect, or the reason why an attempt without a defect has not passed. */
export interface Notice {
  /** The signature of its defect with its trigger, or null if it has none. */
  readonly defect: string | null;
  /** What has happened, in one short line. */
  readonly title: string;
  /** The whole text. Its last line has the command that reproduces it. */
  readonly lines: readonly string[];
}

const listOwnSections = (attempt: Attempt): readonly Section[] =>
  listSections(describeTest(describeSingleAttempt("", attempt)), "full");

/** Lists a notice for each defect of a failure, and otherwise a single one. A pass has none. */
export function listNotices(attempt: Attempt): readonly Notice[] {
  if (attempt.outcome === "pass") return [];
  const sections = listOwnSections(attempt);
  const defects = sections.find((section) => section.kind === "defects")?.defects;
  return defects?.map(describeDefect) ?? [describeReason(sections)];
}

/** The known defects that have shown. They fail nothing. */
export const listKnownNotices = (attempt: Attempt): readonly Notice[] =>
  listOwnSections(attempt)
    .filter((section) => section.kind === "known")
    .filter(({ known }) => known.count > 0)
    .map(({ known }) => {
      const title = escapeInvisible(`Known: ${describeKnown(known)}`);
      return { defect: `known ${nameDefect(known.defect, known.trigger)}`, title, lines: [title] };
    });

function describeDefect(defect: ShownDefect): Notice {
  const { name, heading, tally, story, measured, dir, command } = defect;
  const title = `${heading} (${tally})`;
  const lines = [
    title,
    "",
    ...story,
    ...measured,
    ...(dir === null ? [] : [`report: ${relative(".", join(dir, RUN_FILES.report))}`]),
    `reproduce: ${command}`,
  ];
  return {
    defect: (defect.isNew ? "new " : "") + nameDefect(name, defect.trigger?.trait),
    title: escapeInvisible(title),
    lines: lines.map(escapeInvisible),
  };
}

function describeReason(sections: readonly Section[]): Notice {
  const read = (label: string): readonly string[] =>
    sections.flatMap((one) =>
      "texts" in one && one.label === label ? one.texts.map(escapeInvisible) : [],
    );
  const reasons = read("why");
  const advice = sections
    .filter((section) => section.kind === "advice")
    .map(({ step }) => `what now: ${ADVICE[step]}`);
  const lines = [...reasons, ...advice].flatMap((text) => wrap(text, PLAIN_COLUMNS));
  return {
    defect: null,
    title: truncate(reasons[0] ?? "", PLAIN_COLUMNS),
    lines: [...lines, ...read("reproduce").map((command) => `reproduce: ${command}`)],
  };
}
