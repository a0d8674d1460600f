/**
 * Values that a client chooses when it executes an operation, so that only the answer shows them:
 * `add nil` returns 7.
 */

import { addTo } from "../base/lists.js";
import { answerOf, returnsValue, signatureOf } from "../model/signatures.js";
import { INFO, OK, type OperationTable, rowsByCompletion } from "./operation-columns.js";
import { ABSENT } from "./record-constants.js";
import { ADD, NULL } from "./values.js";

/**
 * If an operation that stores its argument was invoked without one, takes its answer as the
 * argument. `answer` is a code.
 */
export function takeChosenValue(table: OperationTable, row: number, answer: number): void {
  // Words such as ok and true have the codes from -1 down to ADD.
  const isWord = answer < 0 && answer >= ADD;
  if (table.value[row] !== NULL || isWord || answer === ABSENT) return;
  if (signatureOf(table.names.names[table.f[row]!]!)?.argument !== "value") return;

  table.value[row] = answer;
  table.choosing.add(table.f[row]!);
}

/**
 * Guesses the arguments of operations that choose their value and have an unknown outcome. Such an
 * operation may have stored any value. Returns how many operations got a value.
 *
 * For each key, the earliest such operation gets the first value that was read although no other
 * operation stored it, the second gets the next such value, and so on. An operation with an unknown
 * outcome can take effect at any later time, so no other assignment explains more reads.
 */
export function assignUnknownValues(table: OperationTable): number {
  const { count, f, key, type, value, result, values, choosing, completed } = table;
  if (choosing.size === 0) return 0;

  const { names } = table.names;
  /** By key, the rows that still need a value. The earliest row is last, so `pop` takes it. */
  const waiting = new Map<number, number[]>();
  /** The values whose origin is known, each as its key and its code. */
  const stored = new Set<string>();
  for (let row = count - 1; row >= 0; row--) {
    if (type[row] === INFO && value[row] === NULL && choosing.has(f[row]!)) {
      addTo(waiting, key[row]!, row);
    }
    if (returnsValue(names[f[row]!]!)) continue;
    for (const code of [value[row]!, ...values.itemsOf(value[row]!)]) {
      stored.add(`${key[row]} ${code}`);
    }
  }

  // Hand out the unexplained values in the order in which reads returned them.
  let assigned = 0;
  for (const row of rowsByCompletion(completed.subarray(0, count))) {
    const rows = waiting.get(key[row]!) ?? [];
    const answer = result[row]!;
    if (rows.length === 0 || type[row] !== OK || !returnsValue(names[f[row]!]!)) continue;
    if (stored.has(`${key[row]} ${answer}`)) continue;

    // A count is no value that somebody stored.
    const isList = values.lengthOf(answer) !== -1;
    const mayBeCount = !isList && answerOf(names[f[rows[0]!]!]!) !== "none";
    if (mayBeCount) continue;

    for (const code of isList ? values.itemsOf(answer) : [answer]) {
      if (code === NULL || rows.length === 0 || stored.has(`${key[row]} ${code}`)) continue;
      stored.add(`${key[row]} ${code}`);
      value[rows.pop()!] = code;
      assigned++;
    }
  }
  return assigned;
}
