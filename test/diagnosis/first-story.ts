/** The story that the terminal tells about the most harmful violation. */

import { joinShortText, shortenFinding } from "../../src/diagnosis/diagnosis-text.js";
import type { IllustratedViolation } from "../../src/diagnosis/violations.js";

export const tellFirst = (
  [first]: readonly IllustratedViolation[],
  columns: number,
): readonly string[] => (first === undefined ? [] : joinShortText(shortenFinding(first, columns)));
