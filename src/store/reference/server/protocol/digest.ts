/** Hashes of JSON values. Different values have the same hash with a probability of 2^-64. */

import { isArray, isObject } from "../../../../../checker/base/json.js";
import { draw } from "../../../../../checker/base/random.js";
import type { Json } from "./wire.js";

/** Returns 64 bits in hexadecimal. The order of an object's fields does not matter. */
export function hashJson(json: Json): string {
  const text = canonical(json);
  const hash32 = (seed: number): string =>
    Math.floor(draw(seed, 0, text) * 2 ** 32)
      .toString(16)
      .padStart(8, "0");
  return hash32(1) + hash32(2);
}

function canonical(json: Json): string {
  if (isArray(json)) return `[${json.map(canonical).join(",")}]`;
  if (!isObject(json)) return JSON.stringify(json);
  const names = Object.keys(json).sort();
  const fields = names.map((name) => `${JSON.stringify(name)}:${canonical(json[name]!)}`);
  return `{${fields.join(",")}}`;
}
