/**
 * Says why an attempt at a test has not passed. The annotations of GitHub, the failures of JUnit and the
 * message of `toBeValid` all show these notices. Pure.
 */

import { join, relative } from "node:path";
import { wrap } from "../../checker/base/text.js";
import { ADVICE } from "../diagnosis/advice.js";
import {
  type Defect,
  describeBaseline,
  describeCount,
  describeKnown,
  nameDefect,
} from "../diagnosis/defects.js";
import { capitalize, escapeInvisible, truncate } from "../diagnosis/format.js";
import { PLAIN_COLUMNS } from "../diagnosis/story-text.js";
import { RUN_FILES } from "../directory/files.js";
import type { Attempt } from "./test-result.js";

/** One defect, or the reason why an attempt without a defect has not passed. */
export interface Notice {
  /** The signature of its defect with its trigger, or null if it has none. */
  readonly defect: string | null;
  /** What has happened, in one short line. */
  readonly title: string;
  /** The whole text. Its last line has the command that reproduces it. */
  readonly lines: readonly string[];
}

type EndedAttempt = Pick<
  Attempt,
  "outcome" | "because" | "defects" | "command" | "outline" | "nextStep"
>;

/** Lists a notice for each defect of a failure, and otherwise a single one. A pass has none. */
export function listNotices(attempt: EndedAttempt): readonly Notice[] {
  const { outcome, defects } = attempt;
  if (outcome === "pass") return [];
  return defects.length > 0 ? defects.map(describeDefect) : [describeReason(attempt)];
}

/** The known defects that have shown. They fail nothing. */
export const listKnownNotices = ({ outline }: EndedAttempt): readonly Notice[] =>
  (outline?.known ?? [])
    .filter(({ count }) => count > 0)
    .map((known) => {
      const title = escapeInvisible(`Known: ${describeKnown(known)}`);
      return { defect: `known ${nameDefect(known.defect, known.trigger)}`, title, lines: [title] };
    });

function describeDefect(defect: Defect): Notice {
  const { name, story, baseline, dir, command } = defect;
  const title = `${capitalize(defect.title)} (${describeCount(defect)})`;
  const lines = [
    title,
    "",
    ...story,
    ...(baseline ? [describeBaseline(baseline)] : []),
    ...(dir === null ? [] : [`report: ${relative(".", join(dir, RUN_FILES.report))}`]),
    `reproduce: ${command}`,
  ];
  return {
    defect: nameDefect(name, defect.trigger?.trait),
    title: escapeInvisible(title),
    lines: lines.map(escapeInvisible),
  };
}

function describeReason(attempt: EndedAttempt): Notice {
  const { because, outline, command } = attempt;
  const reasons = escapeInvisible(outline?.reason || because).split("\n");
  const { nextStep } = outline ?? attempt;
  const advice = nextStep ? [`what now: ${ADVICE[nextStep]}`] : [];
  const lines = [...reasons, ...advice].flatMap((text) => wrap(text, PLAIN_COLUMNS));
  return {
    defect: null,
    title: truncate(reasons[0]!, PLAIN_COLUMNS),
    lines: [...lines, `reproduce: ${escapeInvisible(command)}`],
  };
}
