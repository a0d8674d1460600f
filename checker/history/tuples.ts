/**
 * Splits Jepsen's independent keys: values `[key value]` for operations on one of many objects.
 *
 * A history has such tuples if no event has a key, and if some value can be nothing but a tuple: a
 * read that is invoked as `[key nil]`, or a compare-and-set as `[key [from to]]` or `[key from
 * to]`. In that case, every operation that succeeded or may have written must have a tuple.
 */

import { returnsValue, signatureOf } from "../model/signatures.js";
import { takeChosenValue } from "./chosen-values.js";
import { findInitialRows } from "./initial.js";
import { FAIL, OK, type OperationTable } from "./operation-columns.js";
import type { Problems } from "./problems.js";
import { NULL } from "./values.js";

/** Moves the keys of tuples to the key column. With `hasCalls`, records are whole operations. */
export function splitTuples(table: OperationTable, problems: Problems, hasCalls: boolean): void {
  const { count, values, value, result, key, f, type, names, lines, invoked } = table;
  if (table.keys.names.length > 0 || table.transaction.length > 0) return;

  const takesPair = names.names.map((name) => signatureOf(name)?.argument === "pair");
  const isRead = names.names.map(returnsValue);
  const takesRange = names.names.map((name) => signatureOf(name)?.argument === "range");
  const isTuple = (code: number, row: number): boolean => {
    const length = values.lengthOf(code);
    if (length < 2 || values.member(code, 0) === NULL) return false;
    return takesPair[f[row]!] === true
      ? length === 3 || (length === 2 && values.lengthOf(values.member(code, 1)) === 2)
      : length === 2;
  };

  // Find a value that can only be a tuple. A cas from one list to another looks like a tuple with a
  // list as its key, so it does not count.
  const suggestsTuples = (code: number, row: number): boolean => {
    if (takesRange[f[row]!] === true || !isTuple(code, row)) return false;
    // A history with scans must have keys, so there any pair counts as a tuple.
    if (takesRange.includes(true)) return true;
    return takesPair[f[row]!] === true
      ? values.lengthOf(values.member(code, 0)) === -1
      : isRead[f[row]!]! && values.member(code, 1) === NULL;
  };
  const suggestingRow = value.subarray(0, count).findIndex(suggestsTuples);
  if (suggestingRow === -1) return;

  // The value of a whole read may be what it returned, and any register can hold a pair with null.
  const mayBeResult = (row: number): boolean =>
    hasCalls && isRead[f[row]!]! && type[row] === OK && value[row] === result[row];
  const evidenceRow = value
    .subarray(0, count)
    .findIndex((code, row) => suggestsTuples(code, row) && !mayBeResult(row));
  const lineOf = (row: number): number => lines.buffer[invoked[row]!] ?? 0;
  if (evidenceRow === -1) {
    problems.add(
      lineOf(suggestingRow),
      `${values.text(value[suggestingRow]!)} is either one value, or a key and its value (expected a "key" in each operation)`,
    );
    return;
  }

  // Where reads return values without their keys, a pair may be such a value.
  const isAnsweredRead = (row: number): boolean => type[row] === OK && isRead[f[row]!]!;
  const hasBareAnswers = result
    .subarray(0, count)
    .some((code, row) => isAnsweredRead(row) && code !== NULL && values.lengthOf(code) !== 2);

  const firstRow = findInitialRows(table.columns()) === null ? 0 : 1;
  for (let row = firstRow; row < count; row++) {
    if (takesRange[f[row]!] === true) continue;
    const argument = value[row]!;
    const answer = result[row]!;
    // Some clients choose the key of a read when they execute it.
    const tuple = argument === NULL && isRead[f[row]!] === true ? answer : argument;
    if (!isTuple(tuple, row)) {
      const matters = type[row] === OK || (type[row] !== FAIL && isRead[f[row]!] === false);
      if (matters) {
        problems.add(
          lineOf(row),
          `this ${names.names[f[row]!]} has no key, but line ${lineOf(evidenceRow)} has [key value]`,
        );
      }
      continue;
    }

    // Split the argument. `[key from to]` leaves the pair `[from to]`.
    const keyCode = values.member(tuple, 0);
    key[row] = table.numberKey(keyCode);
    if (tuple === argument) {
      value[row] =
        values.lengthOf(tuple) === 3
          ? values.ofList(values.itemsOf(tuple), 1, 3)
          : values.member(tuple, 1);
    }

    // Split the result only if it repeats the key. An error may leave the key out.
    if (values.lengthOf(answer) !== 2) continue;
    if (values.member(answer, 0) !== keyCode) {
      if (isAnsweredRead(row) && !hasBareAnswers) {
        problems.add(
          lines.buffer[table.completed[row]!]!,
          `the answer ${values.text(answer)} has another key than the ${names.names[f[row]!]} of line ${lineOf(row)} (expected ${values.text(keyCode)})`,
        );
      }
      continue;
    }
    result[row] = values.member(answer, 1);
    if (type[row] === OK) takeChosenValue(table, row, result[row]!);
  }
}
