/** What the result of a history says beside its verdict. */

import { type CheckOptions, checkHistory } from "../../../checker/check-history.js";
import { outlineVerdict } from "../../../src/result/diagnosis/outline.js";
import { diagnose } from "../../../src/result/diagnosis/violations.js";

interface Said {
  readonly notes: readonly string[];
  /** The things under `not tested`. */
  readonly untested: readonly string[];
}

export function resultOf(text: string, options?: CheckOptions): Said {
  const checked = checkHistory(text, options);
  const outline = outlineVerdict({ ...diagnose(checked), verdict: checked.verdict, config: null });
  return {
    notes: [...(outline.notes ?? []), ...checked.notes],
    untested: outline.untested.flatMap(({ what }) => what),
  };
}
