/** The story that the terminal tells about the most harmful violation. */

import { formatStory, tellStory } from "../../src/diagnosis/story-text.js";
import type { IllustratedViolation } from "../../src/diagnosis/violations.js";

export const tellFirst = (
  [first]: readonly IllustratedViolation[],
  columns: number,
): readonly string[] => (first === undefined ? [] : formatStory(tellStory(first), columns));
