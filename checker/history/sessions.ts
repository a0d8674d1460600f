/** Collects transactions by session, without times, as used by checkers of isolation levels. */

import type { Json } from "./event.js";
import type { Input } from "./input.js";
import { HistoryRecord } from "./record.js";
import { type FAIL_WORD, type INFO_WORD, type OK_WORD, TXN } from "./values.js";

type Outcome = typeof OK_WORD | typeof FAIL_WORD | typeof INFO_WORD;

interface Transaction {
  /** `["r" | "w", key, value]` */
  readonly operations: Json[][];
  outcome: Outcome;
  readonly line: number;
}

export class Sessions {
  readonly #sessions = new Map<number, Map<number, Transaction>>();

  /** The transaction with this number. Creates it if necessary. */
  at(session: number, number: number, outcome: Outcome, line: number): Transaction {
    const transactions = this.#sessions.get(session) ?? new Map<number, Transaction>();
    this.#sessions.set(session, transactions);
    const known = transactions.get(number) ?? { operations: [], outcome, line };
    transactions.set(number, known);
    return known;
  }

  /**
   * Passes on the transactions as completions without invocations, because it is unknown when they began. The sessions
   * advance at the same pace, which proves nothing but is a better start for a search than one session after the other.
   */
  finish({ operations, micro }: Input): void {
    const record = new HistoryRecord();
    const all = [...this.#sessions].flatMap(([session, transactions]) =>
      Array.from(transactions.values(), (transaction, i) => ({
        session,
        transaction,
        progress: i / transactions.size,
      })),
    );
    for (const { session, transaction } of all.sort((a, b) => a.progress - b.progress)) {
      record.clear();
      [record.line, record.process, record.type, record.f] = [transaction.line, session, transaction.outcome, TXN];
      micro.readValue(transaction.operations, transaction.outcome);
      record.isTransaction = true;
      operations.take(record);
    }
  }
}

/** Numbers beyond 2^53 are returned as strings. */
export const exactNumber = (text: string): Json =>
  /^\d+$/.test(text) && Number.isSafeInteger(Number(text)) ? Number(text) : text;
