/** Hashes of JSON values. Different values have the same hash with a probability of 2^-64. */

import type { Json } from "./wire.js";
import { draw } from "../../../../checker/base/random.js";
import { isArray, isObject } from "../../../../checker/base/json.js";

/** 64 bits in hexadecimal. The order of an object's fields does not matter. */
export function hashJson(json: Json): string {
  const text = canonical(json);
  return [1, 2]
    .map((seed) =>
      Math.floor(draw(seed, 0, text) * 2 ** 32)
        .toString(16)
        .padStart(8, "0"),
    )
    .join("");
}

function canonical(json: Json): string {
  if (isArray(json)) return `[${json.map(canonical).join(",")}]`;
  if (!isObject(json)) return JSON.stringify(json);
  const names = Object.keys(json).sort();
  return `{${names.map((name) => `${JSON.stringify(name)}:${canonical(json[name]!)}`).join(",")}}`;
}
