/** The story that the terminal tells about the most harmful violation. */

import { formatStory, tellStory } from "../../../src/result/diagnosis/story-text.js";
import type { IllustratedViolation } from "../../../src/result/diagnosis/violations.js";

export const tellFirst = (
  [first]: readonly IllustratedViolation[],
  columns: number,
): readonly string[] => (first === undefined ? [] : formatStory(tellStory(first), columns));
