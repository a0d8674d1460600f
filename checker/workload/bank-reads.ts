/**
 * The reads of a bank, taken from the codes of their results. An object with many thousand members
 * takes several times as long to build and to go through.
 */

import type { Json } from "../base/json.js";
import { memoize } from "../base/memoize.js";
import type { History, Operation } from "../history/operation.js";
import { columnsOf, OK } from "../history/operation-columns.js";

export interface BankRead {
  readonly op: Operation;
  /**
   * The accounts that it returned, or null if its result is neither a map nor a list. In a list,
   * they are numbered from 0. Reads share this list for as long as it stays the same.
   */
  readonly accounts: readonly string[] | null;
  /** What it returned for each of them. */
  readonly balances: readonly Json[];
}

/** The successful reads, in the order of their invocations. */
export const listBankReads = memoize((history: History): readonly BankRead[] => {
  const { count, names, f, type, result, values } = columnsOf(history);
  const reads: BankRead[] = [];
  // The codes of the names that the latest read has returned, and those names.
  let codes: readonly number[] = [];
  let accounts: readonly string[] = [];

  for (let row = 0; row < count; row++) {
    if (type[row] !== OK || names[f[row]!] !== "read") continue;
    const op = history.operations[row]!;
    const code = result[row]!;
    if (values.isScalar(code)) {
      reads.push({ op, accounts: null, balances: [] });
      continue;
    }

    // A small integer is its own code.
    const entries = values.entriesOf(code) ?? [...values.itemsOf(code).entries()];
    if (entries.length !== codes.length || entries.some((entry, i) => entry[0] !== codes[i])) {
      codes = entries.map(([name]) => name);
      accounts = codes.map((name) => values.text(name));
    }
    reads.push({ op, accounts, balances: entries.map((entry) => values.value(entry[1])) });
  }
  return reads;
});
