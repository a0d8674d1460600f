/**
 * Converts the files of research checkers of isolation levels to JSON lines, so that their
 * benchmarks can be checked with kvtest. All of them hold transactions on registers, by session and
 * without times.
 */

import type { Json } from "../../checker/history/event.js";

export interface SessionTransaction {
  readonly process: number;
  type: "ok" | "fail" | "info";
  /**
   * Each operation is `["r" | "w", key, value]`. A read of the initial state has the value null.
   */
  readonly value: Json[][];
}

/**
 * Writes the transactions as completions without invocations, because it is unknown when they
 * began. The sessions advance at the same pace, which proves nothing but is a better start for a
 * search than one session after the other.
 */
export function formatJsonLines(transactions: readonly SessionTransaction[]): string {
  const sessions = [...new Set(transactions.map(({ process }) => process))];
  return sessions
    .map((session) => transactions.filter(({ process }) => process === session))
    .flatMap((own) => own.map((transaction, i) => ({ transaction, progress: i / own.length })))
    .sort((a, b) => a.progress - b.progress)
    .map(({ transaction }) => `${JSON.stringify({ ...transaction, f: "txn" })}\n`)
    .join("");
}

/** Numbers beyond 2^53 become strings. */
const toExactNumber = (text: string): Json =>
  Number.isSafeInteger(Number(text)) ? Number(text) : text;

/**
 * Reads the text of Plume and PolySI. A line such as `w(0,1,2,5)` has a key, a value, a session and
 * a transaction. The transaction -1 was aborted, and a read of 0 returned the initial state.
 *
 * @throws SyntaxError for any other line
 */
export function readPlume(text: string): readonly SessionTransaction[] {
  const transactions = new Map<string, SessionTransaction>();
  for (const [i, line] of text.trim().split("\n").entries()) {
    const [, f, key = "", value = "", session, id] =
      /^([rw])\((\d+),(\d+),(\d+),(-?\d+)\)$/.exec(line.trim()) ?? [];
    if (f === undefined) {
      throw new SyntaxError(`line ${i + 1} is not a read or write such as r(0,1,2,5): ${line}`);
    }
    const isAborted = id === "-1";
    const name = isAborted ? `line ${i}` : `${session}/${id}`;
    const transaction = transactions.get(name) ?? {
      process: Number(session),
      type: isAborted ? "fail" : "ok",
      value: [],
    };
    transactions.set(name, transaction);
    transaction.value.push([
      f,
      toExactNumber(key),
      f === "r" && value === "0" ? null : toExactNumber(value),
    ]);
  }
  return [...transactions.values()];
}

/** Reads a binary file from its start. Every method throws a RangeError at the end of the file. */
class Cursor {
  readonly #view: DataView;
  readonly #isLittleEndian: boolean;
  #at = 0;

  constructor(bytes: Uint8Array, order: "little-endian" | "big-endian") {
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    this.#isLittleEndian = order === "little-endian";
  }

  get isAtEnd(): boolean {
    return this.#at === this.#view.byteLength;
  }

  readByte(): number {
    return this.#view.getUint8(this.#at++);
  }

  /** All numbers have 64 bits. */
  readNumber(): Json {
    const number = this.#view.getBigUint64(this.#at, this.#isLittleEndian);
    this.#at += 8;
    return toExactNumber(`${number}`);
  }

  /** Reads the length of a list, and then its items. */
  readList<T>(readItem: (index: number) => T): T[] {
    const items: T[] = [];
    for (let left = Number(this.readNumber()); left > 0; left--) items.push(readItem(items.length));
    return items;
  }
}

/** The numbers with which Cobra marks the initial state, and the reads of its garbage collector. */
const COBRA_INITIAL: readonly Json[] = [0xbebeebee, 0xdeadbeef];
const COBRA_COLLECTOR: readonly Json[] = [0x23332333, 0x66666666];

/**
 * Reads the logs of Cobra, one for each client. The id of a write stands for its value. The records
 * are:
 *
 *     S transaction [time]      W write key value      R transaction write key value      C transaction [time]
 *
 * @throws RangeError if a log is cut off, SyntaxError for an unknown record
 */
export function readCobra(logs: readonly Uint8Array[]): readonly SessionTransaction[] {
  return logs.flatMap((log, process) => {
    // The number of the first transaction is followed by a record, or by a time, whose first byte
    // is no letter.
    const hasTimes = !"CRW".includes(String.fromCharCode(log[9] ?? 0));
    const cursor = new Cursor(log, "big-endian");
    const transactions: SessionTransaction[] = [];
    while (!cursor.isAtEnd) {
      const record = String.fromCharCode(cursor.readByte());
      if (record === "S") transactions.push({ process, type: "info", value: [] });
      const transaction = transactions.at(-1);
      if (transaction === undefined || !"SRWC".includes(record)) {
        throw new SyntaxError(`unknown record ${record} (expected S, R, W or C)`);
      }
      if (record === "S" || record === "C") {
        cursor.readNumber();
        if (hasTimes) cursor.readNumber();
        if (record === "C") transaction.type = "ok";
        continue;
      }
      const writer = record === "R" ? cursor.readNumber() : null;
      const write = cursor.readNumber();
      const key = cursor.readNumber();
      cursor.readNumber();
      const isInitial = COBRA_INITIAL.includes(writer) && COBRA_INITIAL.includes(write);
      if (record === "W") transaction.value.push(["w", key, write]);
      else if (!COBRA_COLLECTOR.includes(write)) {
        transaction.value.push(["r", key, isInitial ? null : write]);
      }
    }
    return transactions;
  });
}

/**
 * Reads a file of dbcop (bincode): five counts, three texts, and the sessions. A read or write is
 * (is a write, key, value, succeeded), and a transaction ends with whether it was committed.
 * Registers are 0 initially.
 *
 * @throws RangeError if the file is cut off
 */
export function readDbcop(bytes: Uint8Array): readonly SessionTransaction[] {
  const cursor = new Cursor(bytes, "little-endian");
  for (let count = 0; count < 5; count++) cursor.readNumber();
  for (let text = 0; text < 3; text++) cursor.readList(() => cursor.readByte());
  const readOperation = (): Json[][] => {
    const isWrite = cursor.readByte() !== 0;
    const key = cursor.readNumber();
    const value = cursor.readNumber();
    const hasSucceeded = cursor.readByte() !== 0;
    return hasSucceeded ? [[isWrite ? "w" : "r", key, !isWrite && value === 0 ? null : value]] : [];
  };
  const readTransaction = (process: number): SessionTransaction => {
    const value = cursor.readList(readOperation).flat();
    return { process, type: cursor.readByte() === 0 ? "fail" : "ok", value };
  };
  return cursor.readList((session) => cursor.readList(() => readTransaction(session))).flat();
}
