/** Converts a key of the history, such as `k3`, to the integer that Maelstrom nodes expect. */

import type { Json } from "../../../checker/history/event.js";

export const toWireKey = (key: Json): number => {
  const number = typeof key === "string" && key.startsWith("k") ? Number(key.slice(1)) : Number.NaN;
  if (!Number.isInteger(number)) throw new Error(`unexpected key ${JSON.stringify(key)}`);
  return number;
};
