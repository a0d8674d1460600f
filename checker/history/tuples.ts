/**
 * Splits Jepsen's independent keys: values `[key value]` for operations on one of many objects.
 *
 * A history has such tuples if no event has a key, every argument is a pair, and some pair can be nothing else: reads
 * are invoked as `[key nil]`, compare-and-set as `[key [from to]]` or `[key from to]`.
 */

import type { OperationTable } from "./operation-columns.js";
import { CAS, NULL } from "./values.js";

/** Moves the keys of tuples to the key column. */
export function splitTuples(table: OperationTable): void {
  if (table.keys.names.length > 0 || !hasTuples(table)) return;
  const { values, value, result, key } = table;
  for (let row = 0; row < table.count; row++) {
    const tuple = value[row]!;
    const on = values.member(tuple, 0);
    key[row] = table.keys.number(values.text(on));
    const isFlat = values.lengthOf(tuple) === 3;
    value[row] = isFlat
      ? values.ofList([values.member(tuple, 1), values.member(tuple, 2)], 0, 2)
      : values.member(tuple, 1);
    // An error may not repeat the key. Other results stay as they are.
    const answer = result[row]!;
    if (values.lengthOf(answer) === 2 && values.member(answer, 0) === on) result[row] = values.member(answer, 1);
  }
}

function hasTuples({ count, values, value, f, names, transaction }: OperationTable): boolean {
  if (transaction.length > 0) return false;
  const cas = names.names.indexOf(values.text(CAS));
  let isCertain = false;
  for (let row = 0; row < count; row++) {
    const tuple = value[row]!;
    const length = values.lengthOf(tuple);
    const isFlat = length === 3 && f[row] === cas;
    if (length !== 2 && !isFlat) return false;
    const [key, inner] = [values.member(tuple, 0), values.member(tuple, 1)];
    if (key === NULL) return false;
    const isPair = isFlat || values.lengthOf(inner) === 2;
    if (f[row] === cas && !isPair) return false;
    // A cas from one list to another looks like one with a list as its key.
    isCertain ||= inner === NULL || (f[row] === cas && values.lengthOf(key) === -1);
  }
  return isCertain;
}
