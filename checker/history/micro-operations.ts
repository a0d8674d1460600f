/**
 * Reads transactions such as `[["append", "x", 1], ["r", "y", [2, 3]]]` directly into the
 * transaction columns.
 *
 * A value is a transaction if it is a list of lists that begin with the name of a step, whatever
 * the operation is called. Among Jepsen's independent keys, the value is `[key transaction]`. Each
 * independent key has registers or lists of its own, so the key of a step becomes `[key own]`.
 */

import { isArray } from "../base/json.js";
import { findPredicateProblem, parsePredicate, parseRows } from "../model/predicate.js";
import { ISOLATION_STEPS, isPredicateStep, isReadStep, isWriteStep } from "../model/signatures.js";
import type { Json } from "./event.js";
import { Ints } from "./growable.js";
import type { HistoryRecord } from "./history-record.js";
import { ABSENT } from "./record-constants.js";
import {
  CLOSE_LIST,
  COLON,
  COMMA,
  Incomplete,
  Malformed,
  OPEN_LIST,
  QUOTE,
  Scanner,
} from "./scanner.js";
import type { TransactionBuilder } from "./transaction-builder.js";
import type { TransactionWorkload } from "./transaction-columns.js";
import { ADD, APPEND, FAIL_WORD, INVOKE, NEMESIS, NULL, OK_WORD, R, TXN, W } from "./values.js";

const OPEN_ROUND = 0x28;
const CLOSE_ROUND = 0x29;
const ZERO = 0x30;
const NINE = 0x39;
/** Integers with at most this many digits are their own codes. */
const SHORT_INTEGER = 9;

export class MicroOperations {
  readonly #builder: TransactionBuilder;
  /** A second scanner, for transactions that were already read as plain values. */
  readonly #scanner: Scanner;
  /** Elements of the current list. */
  readonly #items = new Ints(256);
  /** Semantic problem of the transaction that was read last; null if there is none. */
  problem: string | null = null;
  /** Whether any transaction had the step `delete`, which is stored as a write of null. */
  hasDeletes = false;

  constructor(builder: TransactionBuilder) {
    this.#builder = builder;
    this.#scanner = new Scanner(builder.values);
  }

  #isStep(name: number): boolean {
    if (name === R || name === W || name === APPEND) return true;
    const { values } = this.#builder;
    return values.isScalar(name) && ISOLATION_STEPS.includes(values.text(name));
  }

  /** Whether a transaction begins at the scanner's position. Does not move the scanner. */
  begins(scanner: Scanner): boolean {
    const { at } = scanner;
    if (!isOpening(scanner.bytes[at]!)) return false;

    // A list of numbers, such as the argument of a cas, is rejected without scanning.
    const second = scanner.bytes[at + 1]!;
    if (second >= ZERO && second <= NINE) return false;

    // Look for a second opening bracket, followed by the name of a step.
    scanner.at++;
    let name = 0;
    if (isOpening(scanner.next())) {
      scanner.at++;
      const first = scanner.next();
      if (first === QUOTE || first === COLON) name = scanner.word();
    }
    scanner.at = at;
    return this.#isStep(name);
  }

  /**
   * Reads a transaction. `type` is the code of the event's type: results count only if the
   * transaction may have happened. Returns false for other micro-operations, such as `add` for
   * counters; then the value must be read in the normal way.
   */
  read(scanner: Scanner, type: number): boolean {
    const builder = this.#builder;
    builder.begin();
    this.problem = null;

    const close = closing(scanner.bytes[scanner.at]!);
    scanner.at++;
    scanner.next();
    do {
      if (!this.#microOperation(scanner, type)) return false;
    } while (scanner.hasMore(close));
    return true;
  }

  /** Reads the micro-operations of a value. Returns what is wrong with it; null if nothing is. */
  readValue(value: Json, type: number): string | null {
    this.#builder.begin();
    this.problem = null;
    const scanner = this.#scanner;
    try {
      const isRead =
        isArray(value) &&
        (value.length === 0 ||
          scanner.within(JSON.stringify(value), () => this.read(scanner, type)));
      return isRead ? null : "expected a list of [r, w or append, key, value]";
    } catch (error) {
      if (!(error instanceof Malformed || error instanceof Incomplete)) throw error;
      return error.message;
    }
  }

  /** Whether a value is a transaction on counters, which `read` does not support. */
  isOfCounters(code: number): boolean {
    const { values } = this.#builder;
    for (let i = 0; i < values.lengthOf(code); i++) {
      const micro = values.member(code, i);
      if (values.lengthOf(micro) > 0 && values.member(micro, 0) === ADD) return true;
    }
    return false;
  }

  /** Whether a value is `[key transaction]`. Most values are rejected by their code alone. */
  isKeyed(code: number): boolean {
    if (code >= NULL || code === ABSENT) return false;
    const { values } = this.#builder;
    if (values.lengthOf(code) !== 2) return false;

    const steps = values.member(code, 1);
    if (values.lengthOf(steps) < 1 || values.lengthOf(values.member(steps, 0)) < 2) return false;
    const name = values.value(values.member(values.member(steps, 0), 0));
    return name === "append" || isReadStep(name) || isWriteStep(name);
  }

  /** Returns the steps of `[key transaction]`, each with the independent key in its own key. */
  #moveKeyIntoSteps(code: number): number {
    const { values } = this.#builder;
    const key = values.member(code, 0);
    // New lists may move the members of all others, so these are copied first.
    const steps = [...values.itemsOf(values.member(code, 1))].map((step) => {
      const members = [...values.itemsOf(step)];
      if (members.length < 2) return step;
      members[1] = values.ofList([key, members[1]!], 0, 2);
      return values.ofList(members, 0, members.length);
    });
    return values.ofList(steps, 0, steps.length);
  }

  /**
   * Interprets the value of a record as a transaction, if it is one. An empty list is a transaction
   * only if f says so.
   */
  describe(record: HistoryRecord): void {
    if (record.process !== NEMESIS && this.isKeyed(record.value)) {
      record.value = this.#moveKeyIntoSteps(record.value);
      record.f = TXN;
    }

    const { value, type, f } = record;
    if (value === ABSENT) return;
    const { values } = this.#builder;
    const first = values.lengthOf(value) > 0 ? values.member(value, 0) : NULL;
    const name = values.lengthOf(first) > 0 ? values.member(first, 0) : NULL;
    if (this.#isStep(name)) {
      const scanner = this.#scanner;
      record.isTransaction = scanner.within(JSON.stringify(values.value(value)), () =>
        this.read(scanner, type),
      );
    } else if (f === TXN && values.lengthOf(value) === 0) {
      this.#builder.begin();
      this.problem = null;
      record.isTransaction = true;
    }
    if (record.isTransaction) record.value = ABSENT;
  }

  #microOperation(scanner: Scanner, type: number): boolean {
    const builder = this.#builder;
    if (!isOpening(scanner.bytes[scanner.at]!)) {
      scanner.fail("expected a micro-operation [f, key, value]");
    }
    const close = closing(scanner.bytes[scanner.at]!);
    scanner.at++;
    scanner.next();

    const name = scanner.word();
    if (name === ADD) return false;
    if (!scanner.hasMore(close)) scanner.fail("a micro-operation has no key");
    const subject = scanner.code();
    const hasValue = scanner.hasMore(close);
    if (name === R && !hasValue && type === OK_WORD) {
      this.problem ??= "a step r has no value: what did it read? (null for nothing)";
    }

    if (name === R || name === W || name === APPEND) {
      this.#access(scanner, name, builder.key(subject), hasValue, hasResults(type));
    } else {
      this.#otherStep(name, subject, hasValue ? scanner.code() : NULL, type);
    }
    if (hasValue && scanner.hasMore(close)) {
      scanner.fail("a micro-operation has more than three members");
    }
    return true;
  }

  /** Reads the value of a step r, w or append. `withReads` says whether reads have results. */
  #access(
    scanner: Scanner,
    name: number,
    key: number,
    hasValue: boolean,
    withReads: boolean,
  ): void {
    const builder = this.#builder;
    if (name !== R) {
      if (!hasValue) scanner.fail("a write has no value");
      this.#expect(name === W ? "rw-register" : "list-append");
      builder.write(key, scanner.code());
    } else if (hasValue && withReads) {
      this.#readValue(scanner, key);
    } else {
      // A value that is no result is skipped.
      if (hasValue) scanner.code();
      builder.readNothing(key);
    }
  }

  /**
   * Reads a step other than r, w and append. An insert is a write, and a delete is a write of null.
   * `subject` is the key, or the argument of a predicate.
   */
  #otherStep(code: number, subject: number, value: number, type: number): void {
    const builder = this.#builder;
    const { values } = builder;
    const name = values.text(code);
    if (!this.#isStep(code)) {
      this.problem ??= `unknown micro-operation ${JSON.stringify(name)} (expected ${ISOLATION_STEPS.join(", ")})`;
      return;
    }

    this.#expect("rw-register");
    if (!isPredicateStep(name)) {
      this.hasDeletes ||= name === "delete";
      if (name === "delete" && value !== NULL) {
        this.problem ??= `a delete has the value ${values.text(value)} (expected none)`;
      }
      builder.write(builder.key(subject), value);
      return;
    }

    const isAnswered = type === OK_WORD || (hasResults(type) && value !== NULL);
    const argument = values.value(subject);
    const answer = isAnswered ? values.value(value) : [];
    const problem = findPredicateProblem(name, argument, answer);
    this.problem ??= problem;
    if (problem !== null) return;

    const rows = parseRows(answer)!;
    builder.readRows([code, subject], parsePredicate(name, argument, rows)!, rows);
  }

  #readValue(scanner: Scanner, key: number): void {
    const builder = this.#builder;
    const first = scanner.bytes[scanner.at]!;
    if (isOpening(first) && builder.workload !== "rw-register") {
      this.#expect("list-append");
      this.#readItems(scanner, closing(first));
      builder.readList(key, this.#items.buffer, this.#items.length);
      return;
    }

    const code = scanner.code();
    if (code === NULL) {
      builder.readNothing(key);
    } else {
      this.#expect("rw-register");
      builder.readRegister(key, code);
    }
  }

  /** The first micro-operation that belongs to only one workload determines the workload. */
  #expect(workload: TransactionWorkload): void {
    const builder = this.#builder;
    builder.workload ??= workload;
    if (builder.workload === workload) return;
    const kind =
      workload === "list-append"
        ? "an append, or a read of a list,"
        : "a write w, or a read of a single value,";
    this.problem ??= `${kind} in a history of ${builder.workload}: one history cannot have both`;
  }

  /**
   * Reads the codes of a list into `#items`. This is the hottest loop of the reader, so the inner
   * loop parses runs of short integers itself, and the outer loop passes any other item to the
   * scanner.
   */
  #readItems(scanner: Scanner, close: number): void {
    const items = this.#items;
    const { bytes } = scanner;
    items.length = 0;
    scanner.at++;
    if (scanner.next() === close) {
      scanner.at++;
      return;
    }

    do {
      let { at } = scanner;
      for (;;) {
        const start = at;
        let code = 0;
        let digit = bytes[at]! - ZERO;
        for (; digit >= 0 && digit <= 9; digit = bytes[++at]! - ZERO) {
          code = (code * 10 + digit) | 0;
        }

        // Anything other than a short integer, even white space, is left to the scanner. `digit`
        // now holds the byte after the integer, minus ZERO.
        const digits = at - start;
        const isLast = digit === close - ZERO;
        if (
          (digit !== COMMA - ZERO && !isLast) ||
          digits === 0 ||
          digits > SHORT_INTEGER ||
          (bytes[start] === ZERO && digits > 1)
        ) {
          scanner.at = start;
          break;
        }

        items.push(code);
        if (isLast) {
          scanner.at = at + 1;
          return;
        }
        at++;
      }

      scanner.next();
      items.push(scanner.code());
    } while (scanner.hasMore(close));
  }
}

const hasResults = (type: number): boolean => type !== INVOKE && type !== FAIL_WORD;
const isOpening = (byte: number): boolean => byte === OPEN_LIST || byte === OPEN_ROUND;
const closing = (byte: number): number => (byte === OPEN_LIST ? CLOSE_LIST : CLOSE_ROUND);
