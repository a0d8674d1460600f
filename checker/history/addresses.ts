/**
 * Finds values that print the address of an object in place of its contents, such as a byte array
 * of the JVM. Equal contents may then look different, and different contents equal.
 */

import type { Json } from "../base/json.js";
import { answerOf, returnsValue } from "../model/signatures.js";
import { formatValue } from "./canonical.js";
import type { History } from "./operation.js";
import { columnsOf } from "./operation-columns.js";
import type { Problem } from "./problems.js";

/** How Java turns an array into a text, and how JavaScript does so for an object. */
const ADDRESS_TEXT = /^(?:\[+(?:[BCDFIJSZ]|L[\w.$]+;)@[0-9a-f]+|\[object \w+\])$/;

/**
 * Reports the first operation whose data has such a value, or returns null. `objects` are the codes
 * of the values that the file writes as `#object[...]`.
 */
export function findAddress(history: History, objects: readonly number[]): Problem | null {
  const { values, lines } = columnsOf(history);
  const texts = values.listTextsFrom("[").filter((code) => ADDRESS_TEXT.test(values.text(code)));
  const addresses = new Set([...objects, ...texts]);
  if (addresses.size === 0) return null;

  const search = (value: Json): Json | undefined => {
    if (addresses.has(values.code(value))) return value;
    if (value === null || typeof value !== "object") return undefined;
    return Object.values<Json>(value)
      .map(search)
      .find((found) => found !== undefined);
  };

  // The key of an operation is the text of its value.
  const keys = new Set<Json>([...addresses].map((code) => values.text(code)));

  for (const { f, type, key, value, result, invoked, completed } of history.operations) {
    if (type === "fail") continue;

    const inArgument = returnsValue(f) ? undefined : search(value);
    const inRequest = keys.has(key) ? key : inArgument;
    const inAnswer = type === "ok" && answerOf(f) !== "none" ? search(result) : undefined;
    const found = inRequest ?? inAnswer;
    if (found === undefined) continue;
    return {
      line: lines[inRequest === undefined ? completed! : invoked]!,
      message: `${formatValue(found)} names an object without its contents, so it cannot be compared (expected data, such as a text or a list of bytes)`,
    };
  }
  return null;
}
