/** Upgrades what earlier releases have stored about the reruns of a defect. */

import { omit } from "es-toolkit";
import { isObject } from "../../../checker/base/json.js";
import { formatCount } from "../../../checker/base/text.js";
import { FORMAT } from "../../core/format.js";
import { readFields, readItems, readTexts } from "./formats.js";
import { upgradeTrialEnd } from "./results.js";
import { upgradeStoryText } from "./story.js";

/** Upgrades a line of `reruns.jsonl`. Those of format 2 have no number. */
export function upgradeRerunLine(line: unknown): unknown {
  if (!isObject(line) || line["format"] !== undefined) return line;
  if (line["rerun"] === undefined) return { ...line, format: FORMAT };

  const { run, ...rerun } = readFields(line["rerun"]);
  const failures = readItems(readFields(run)["failures"])
    .map(readFields)
    .map((failure) => ({ ...failure, text: upgradeStoryText(failure["text"]) }));
  const upgraded = {
    ...omit(rerun, ["isWhole"]),
    end: upgradeTrialEnd(rerun),
    run: run && { ...readFields(run), failures },
  };
  return { format: FORMAT, rerun: upgraded };
}

/** Format 1 has the baseline of a run in this file of its directory. */
export const EARLIER_BASELINE_FILE = "failures.json";

/** In format 1, this file beside a run has its shortened walk. */
export const EARLIER_SHRUNK_FILE = "shrunk.json";

/** Says what that file has measured, and why no rerun of today is compared with it. Null if it is not valid. */
export function describeEarlierBaseline(content: unknown): string | null {
  const { hits, reruns, trials } = readFields(content);
  if (typeof hits !== "number" || typeof reruns !== "number") return null;

  const steps = readItems(trials).flatMap((trial) => readTexts(readFields(trial)["lines"]));
  const walk = steps.length === 0 ? "" : ` of "${steps.join("; ")}"`;
  return `An earlier kvtest saw a violation in ${hits} of ${formatCount(reruns, "rerun")}${walk}. That cannot be compared with these reruns, because it does not say which code it has tested.`;
}
