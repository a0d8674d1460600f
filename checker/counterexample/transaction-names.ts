/**
 * Names the transactions of an anomaly T1, T2, ... in the order in which its explanation mentions
 * them.
 */

import { isArray } from "../base/json.js";
import { formatList } from "../base/text.js";
import type { Json } from "../history/event.js";
import {
  findStep,
  NEVER,
  NOT_INVOKED,
  type TxnHistory,
  TYPE_NAMES,
  txnValue,
} from "../history/transaction-columns.js";
import type { ShownTransaction } from "../isolation/details.js";
import { markKey } from "../sentence.js";

export class TransactionNames {
  readonly #history: TxnHistory;
  readonly #names = new Map<number, string>();

  constructor(history: TxnHistory) {
    this.#history = history;
  }

  /** The name of a transaction. The first call for a transaction gives it the next free name. */
  name(txn: number): string {
    const known = this.#names.get(txn);
    if (known !== undefined) return known;
    const name = `T${this.#names.size + 1}`;
    this.#names.set(txn, name);
    return name;
  }

  has(txn: number): boolean {
    return this.#names.has(txn);
  }

  /** Names several transactions, as in "T1, T2 and T3". */
  names(txns: readonly number[]): string {
    return formatList(txns.map((txn) => this.name(txn)));
  }

  /** All transactions that have a name so far, in the order of their names. */
  shown(): readonly ShownTransaction[] {
    return [...this.#names].map(([txn, name]) => toShownTransaction(this.#history, txn, name));
  }
}

const toShownTransaction = (history: TxnHistory, txn: number, name: string): ShownTransaction => {
  const invoked = history.txnInvoked[txn] ?? NOT_INVOKED;
  const completed = history.txnCompleted[txn] ?? NEVER;

  return {
    name,
    invoked: invoked === NOT_INVOKED ? null : invoked,
    completed: completed === NEVER ? null : completed,
    invokedTime: invoked === NOT_INVOKED ? null : timeOrNull(history.txnInvokedTime[txn]),
    completedTime: completed === NEVER ? null : timeOrNull(history.txnCompletedTime[txn]),
    process: history.txnClient[txn]!,
    type: TYPE_NAMES[history.txnType[txn]!] ?? "info",
    value: txnValue(history, txn),
  };
};

const timeOrNull = (value: number | undefined): number | null =>
  value === undefined || Number.isNaN(value) ? null : value;

/** Formats the read by predicate that a row belongs to, such as `scan ["a", "d"]`. */
export function formatPredicate(history: TxnHistory, txn: number, row: number): string {
  const [name, argument] = txnValue(history, txn)[findStep(history, txn, row)]!;
  return `${name} ${formatElement(argument)}`;
}

/** Of a longer list, only the head and the tail are shown. */
const SHOWN_MAX = 12;
const HEAD_SHOWN = 3;
const TAIL_SHOWN = 6;

/** Formats a value for a sentence. Long lists are shortened in the middle. */
export const formatElement = (value: Json): string => {
  if (!isArray(value) || value.length <= SHOWN_MAX) {
    return JSON.stringify(value).replaceAll(",", ", ");
  }
  const head = value.slice(0, HEAD_SHOWN).map(formatElement).join(", ");
  const tail = value.slice(-TAIL_SHOWN).map(formatElement).join(", ");
  return `[${head}, ... (${value.length - HEAD_SHOWN - TAIL_SHOWN} more), ${tail}]`;
};

/** Formats a key for a sentence, so that it cannot be taken for a value. */
export const formatKey = (key: Json): string =>
  markKey(typeof key === "string" ? key : formatElement(key));
