/**
 * Limits how deeply the values that nodes send are nested, because writing and checking them is
 * recursive.
 */

import type { Json } from "../../checker/history/event.js";

export const NESTING_MAX = 100;

export function isNestedTooDeeply(value: Json, depth = 0): boolean {
  if (typeof value !== "object" || value === null) return false;
  return (
    depth === NESTING_MAX || Object.values(value).some((item) => isNestedTooDeeply(item, depth + 1))
  );
}
