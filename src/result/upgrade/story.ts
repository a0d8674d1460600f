/** Upgrades a story. Formats 1 and 2 have it as lines that are wrapped for a terminal. */

import type { Json } from "../../../checker/base/json.js";
import type { StoryText } from "../diagnosis/story-text.js";
import { readFields, readTexts } from "./formats.js";

/** The first line of a step: its number or "…", its faults, and after a gap what happened. */
const STEP = /^ ?(?:(\d+)\.|…) (.*?)(?: {2,}(\S.*))?$/;

/** Upgrades the `text` of a failure. */
export function upgradeStoryText(text: Json | undefined): StoryText {
  const { steps, conclusion, hasExcerpt } = readFields(text);
  return join(readTexts(steps), readTexts(conclusion), hasExcerpt === true);
}

/** Upgrades the `story` of a defect, in which an empty line follows the steps. */
export function upgradeStoryLines(story: Json | undefined): StoryText {
  const lines = readTexts(story);
  const stepsEnd = STEP.test(lines[0] ?? "") ? [...lines, ""].indexOf("") : 0;
  const rest = lines.slice(stepsEnd).filter((line) => line !== "");
  return join(lines.slice(0, stepsEnd), rest, false);
}

function join(stepLines: readonly string[], rest: readonly string[], isLog: boolean): StoryText {
  const steps: { number: number | null; faults: string; texts: string[] }[] = [];
  for (const line of stepLines) {
    const [, number, faults, beside] = STEP.exec(line) ?? [];
    if (faults === undefined) steps.at(-1)?.texts.push(line.trim());
    else {
      steps.push({ number: number ? Number(number) : null, faults, texts: beside ? [beside] : [] });
    }
  }

  // The lines of a log are indented.
  const quoted = rest.filter((line) => line.startsWith("  ")).map((line) => line.slice(2));
  const conclusion = rest.filter((line) => !line.startsWith("  ")).join(" ");
  return { steps, conclusion, excerpt: isLog || quoted.length > 0 ? quoted : null };
}
