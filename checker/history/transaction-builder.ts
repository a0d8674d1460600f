/**
 * Builds the micro-operations of a `TxnHistory`, numbers its keys and values, and reports
 * violations of what the checker assumes.
 *
 * Callers describe the micro-operations of an event with `write` and `read...`, and then call `add`
 * or `complete`.
 */

import type { Predicate, Row } from "../model/predicate.js";
import { CodeNumbers, Elements } from "./elements.js";
import type { Json } from "./event.js";
import { Ints, widened } from "./growable.js";
import { Lists } from "./lists.js";
import { KeyNames } from "./notations.js";
import { type OperationColumns, rowsByCompletion } from "./operation-columns.js";
import {
  EMPTY_LIST,
  FAIL,
  NOT_INVOKED,
  NOTHING,
  OK,
  type Problem,
  READ,
  type TransactionWorkload,
  type TxnHistory,
  WRITE,
} from "./transaction-columns.js";
import { NULL, type Values } from "./values.js";

const PROBLEMS_MAX = 100;

export class TransactionBuilder {
  readonly values: Values;
  /** null until a micro-operation determines it. */
  workload: TransactionWorkload | null;
  /** The code of each key. */
  readonly #keyCodes = new Ints();
  /** The key of each code. */
  readonly #keys = new CodeNumbers();
  readonly #keysByName = new Map<string, number>();
  readonly keyNames: KeyNames;
  readonly #elements = new Elements();
  readonly #lists = new Lists(this.#elements);
  readonly #predicates = new Map<number, Predicate>();
  /** The request of each predicate. A scan with a limit has a predicate for each of its answers. */
  readonly #requests = new Map<number, string>();
  readonly #problems: Problem[] = [];
  #problemCount = 0;

  /** For each transaction, the position of its first micro-operation. */
  readonly #firstMop = new Ints();
  /** For each transaction, the number of its micro-operations. */
  readonly #mopCount = new Ints();

  // The columns of micro-operations, which become `mopKind`, `mopKey`, `mopTarget` and `mopLength`
  // of the history. Those of the stored transactions end at `#storedEnd`. Those that are being
  // described follow, and end at `#describedEnd`.
  #kinds = new Uint8Array(64);
  #keyOf = new Int32Array(64);
  /** The element that is written or read, or the list that is read. */
  #targets = new Int32Array(64);
  /** The length of the list that is read, or the number of rows that a predicate returned. */
  #lengths = new Int32Array(64);
  #storedEnd = 0;
  #describedEnd = 0;

  /** For each element, the transaction that writes it; -1 if there is none. */
  readonly #writer = new Ints();
  /** The transactions that write null or a value that was written before, each with its line. */
  readonly #repeats = new Map<number, number>();

  constructor(values: Values, workload: TransactionWorkload | null) {
    this.values = values;
    this.workload = workload;
    this.keyNames = new KeyNames(values);
  }

  get count(): number {
    return this.#firstMop.length;
  }

  /** Multiplies the capacity by `times`. */
  reserve(times: number): void {
    for (const column of [this.#firstMop, this.#mopCount]) {
      column.reserve(Math.ceil(times * column.length));
    }
    this.#grow(Math.max(this.#kinds.length, Math.ceil(times * this.#describedEnd)));
  }

  problem(line: number, kind: Problem["kind"], message: string): void {
    this.#problemCount++;
    if (this.#problems.length < PROBLEMS_MAX) this.#problems.push({ line, kind, message });
  }

  /** Discards the micro-operations described so far. */
  begin(): void {
    this.#describedEnd = this.#storedEnd;
  }

  /** The number of a key. */
  key(code: number): number {
    const known = this.#keys.get(code);
    return known === -1 ? this.#addKey(code) : known;
  }

  #addKey(code: number): number {
    const key = this.#numberKey(this.values.text(code), code);
    this.keyNames.add(code, key);
    this.#keys.set(code, key);
    return key;
  }

  /** Keys are numbered by name, because the rows of a scan call the key 1 by the text "1". */
  #numberKey(name: string, code: number): number {
    const known = this.#keysByName.get(name);
    if (known !== undefined) return known;

    this.#keysByName.set(name, this.#keyCodes.length);
    this.#keyCodes.push(code);
    return this.#keyCodes.length - 1;
  }

  write(key: number, code: number): void {
    this.#describe(WRITE, key, this.#elements.intern(key, code), 0);
  }

  readNothing(key: number): void {
    this.#describe(READ, key, NOTHING, 0);
  }

  readRegister(key: number, code: number): void {
    this.#describe(READ, key, this.#elements.intern(key, code), 0);
  }

  readList(key: number, codes: Int32Array, count: number): void {
    const list = count === 0 ? EMPTY_LIST : this.#lists.branch(key, codes, count);
    this.#describe(READ, key, list, count);
  }

  /** Describes a read by predicate. `request` holds the codes of its name and its argument. */
  readRows(request: readonly number[], predicate: Predicate, rows: readonly Row[]): void {
    const codes =
      predicate.returned === undefined
        ? request
        : [...request, this.values.code(predicate.returned)];
    const step = this.key(this.values.ofList(codes, 0, codes.length));
    this.#predicates.set(step, predicate);
    this.#requests.set(step, request.join());

    this.#describe(READ, step, NOTHING, rows.length);
    for (const [key, value] of rows) {
      this.readRegister(this.#numberKey(key, this.values.code(key)), this.values.code(value));
    }
  }

  #describe(kind: number, key: number, target: number, length: number): void {
    if (this.#describedEnd === this.#kinds.length) this.#grow(2 * this.#describedEnd);
    const at = this.#describedEnd++;
    this.#kinds[at] = kind;
    this.#keyOf[at] = key;
    this.#targets[at] = target;
    this.#lengths[at] = length;
  }

  #grow(size: number): void {
    this.#kinds = widened(this.#kinds, new Uint8Array(size));
    this.#keyOf = widened(this.#keyOf, new Int32Array(size));
    this.#targets = widened(this.#targets, new Int32Array(size));
    this.#lengths = widened(this.#lengths, new Int32Array(size));
  }

  /**
   * Adds a transaction with the described micro-operations. `line` is used for problems. Returns
   * its number.
   */
  add(line: number): number {
    const txn = this.#firstMop.length;
    this.#firstMop.push(0);
    this.#mopCount.push(0);
    this.#keep(txn, line);
    return txn;
  }

  /**
   * Adds the results of a transaction. Returns false if the described micro-operations are not
   * those of its invocation, which may only leave out the values that it writes, or be empty.
   */
  complete(txn: number, line: number): boolean {
    const answerStart = this.#storedEnd;
    const answerEnd = this.#describedEnd;
    const requestStart = this.#firstMop.buffer[txn]!;
    const requestEnd = requestStart + this.#mopCount.buffer[txn]!;

    // Walk through the steps of the request and of the answer side by side.
    let fitsInPlace = requestEnd - requestStart === answerEnd - answerStart;
    let answered = answerStart;
    for (let asked = requestStart; asked < requestEnd; asked++) {
      if (answered >= answerEnd || this.#kinds[answered] !== this.#kinds[asked]) return false;

      // The keys may differ only for a scan with a limit, whose predicate depends on its answer.
      const key = this.#keyOf[answered]!;
      if (key !== this.#keyOf[asked]) {
        const request = this.#requests.get(key);
        if (request === undefined || request !== this.#requests.get(this.#keyOf[asked]!)) {
          return false;
        }
        fitsInPlace = false;
      }

      const isWrite = this.#kinds[answered] !== READ;
      if (this.#predicates.size > 0 && this.#predicates.has(key)) {
        // The rows that a predicate returned follow it as reads, which the request does not have.
        answered += this.#lengths[answered]!;
      } else if (isWrite && this.#targets[answered] !== this.#targets[asked]) {
        // The written values may differ only if the request left its value out.
        if (this.#elements.codes.buffer[this.#targets[asked]!] !== NULL) return false;
        fitsInPlace = false;
      }
      answered++;
    }
    if (requestEnd > requestStart && answered < answerEnd) return false;

    if (!fitsInPlace) {
      this.#forget(txn);
      this.#keep(txn, line);
      return true;
    }

    // The answer differs only in what the reads returned, so these are updated in place.
    for (let i = 0; i < answerEnd - answerStart; i++) {
      this.#targets[requestStart + i] = this.#targets[answerStart + i]!;
      this.#lengths[requestStart + i] = this.#lengths[answerStart + i]!;
    }
    return true;
  }

  /** Stores the described micro-operations as those of the transaction. */
  #keep(txn: number, line: number): void {
    this.#firstMop.buffer[txn] = this.#storedEnd;
    this.#mopCount.buffer[txn] = this.#describedEnd - this.#storedEnd;
    for (let at = this.#storedEnd; at < this.#describedEnd; at++) {
      if (this.#kinds[at] === WRITE) this.#written(txn, this.#targets[at]!, line);
    }
    this.#storedEnd = this.#describedEnd;
  }

  /** The completion replaces the invocation, whose writes are removed. */
  #forget(txn: number): void {
    const start = this.#firstMop.buffer[txn]!;
    for (let at = start; at < start + this.#mopCount.buffer[txn]!; at++) {
      if (this.#kinds[at] === WRITE) this.#writer.buffer[this.#targets[at]!] = -1;
    }
  }

  /** Notes that a transaction writes an element, and whether that repeats a value. */
  #written(txn: number, element: number, line: number): void {
    while (this.#writer.length <= element) this.#writer.push(-1);
    const earlier = this.#writer.buffer[element]!;
    this.#writer.buffer[element] = txn;
    if (earlier >= 0 || this.#elements.codes.buffer[element] === NULL) this.#repeats.set(txn, line);
  }

  /**
   * Reports elements that are appended twice. The order of a list is known from its elements, so
   * one may be appended again only as a retry after a failure or a timeout.
   */
  #reportRepeatedAppends(txnType: Uint8Array): void {
    const appender = new Int32Array(this.#writer.length).fill(-1);
    for (let txn = 0; txn < this.count; txn++) {
      if (txnType[txn] === FAIL) continue;
      const start = this.#firstMop.buffer[txn]!;
      for (let at = start; at < start + this.#mopCount.buffer[txn]!; at++) {
        const element = this.#targets[at]!;
        if (this.#kinds[at] === READ) continue;
        const other = appender[element]!;
        if (other === txn || (other >= 0 && txnType[other] === OK && txnType[txn] === OK)) {
          const value = JSON.stringify(this.values.value(this.#elements.codes.buffer[element]!));
          const key = JSON.stringify(this.values.value(this.#keyCodes.buffer[this.#keyOf[at]!]!));
          const message = `${value} is appended to key ${key} a second time: elements must be unique per key, unless the other append failed or timed out`;
          this.problem(this.#repeats.get(txn) ?? 0, "duplicate-write", message);
        }
        if (other < 0 || txnType[other] !== OK) appender[element] = txn;
      }
    }
  }

  /**
   * `operations` are all operations of the history. Those that are transactions have a number in
   * `transaction`.
   */
  finish(operations: OperationColumns): TxnHistory {
    const { values } = this;
    const names = this.#keyCodes.view();
    const codes = this.#elements.codes.view();
    const { transaction } = operations;
    const isTransaction = (_: number, row: number): boolean => (transaction?.[row] ?? -1) !== -1;
    const ofTransactions = <Column extends Int32Array | Uint8Array | Float64Array>(
      column: Column,
    ): Column =>
      operations.count === this.count ? column : (column.filter(isTransaction) as Column);
    const process = ofTransactions(operations.process);
    const invoked = ofTransactions(operations.invoked);
    const completed = ofTransactions(operations.completed);
    const txnType = ofTransactions(operations.type);

    if (this.workload === "list-append" && this.#repeats.size > 0) {
      this.#reportRepeatedAppends(txnType);
    }

    if (this.keyNames.problem !== null) this.problem(0, "malformed", this.keyNames.problem);

    let byCompletion: Int32Array | undefined;
    return {
      workload: this.workload ?? "rw-register",
      problems: this.#problems,
      problemCount: this.#problemCount,
      predicates: this.#predicates,
      hasRepeats: this.#repeats.size > 0,
      txns: this.count,
      txnProcess: process,
      txnClient: ofTransactions(operations.client),
      txnType,
      ...invocationsOf(process, invoked, completed),
      txnCompleted: completed,
      txnInvokedTime: ofTransactions(operations.invokedTime),
      txnCompletedTime: ofTransactions(operations.completedTime),
      mopStart: this.#firstMop.view(),
      mopCount: this.#mopCount.view(),
      mopKind: this.#kinds.subarray(0, this.#storedEnd),
      mopKey: this.#keyOf.subarray(0, this.#storedEnd),
      mopTarget: this.#targets.subarray(0, this.#storedEnd),
      mopLength: this.#lengths.subarray(0, this.#storedEnd),
      keys: names.length,
      keyName: (key: number): Json => values.value(names[key]!),
      elements: codes.length,
      elementKey: this.#elements.keys.view(),
      elementValue: (element: number): Json => values.value(codes[element]!),
      lists: this.#lists.elements,
      listKey: this.#lists.key,
      byCompletion: () => (byCompletion ??= rowsByCompletion(completed)),
    };
  }
}

/**
 * If only the completion of a transaction is known, it counts as its invocation in the columns of
 * the operations.
 */
function invocationsOf(
  process: Int32Array,
  invoked: Int32Array,
  completed: Int32Array,
): Pick<TxnHistory, "txnInvoked" | "txnBegun"> {
  if (!invoked.some((event, txn) => event === completed[txn])) {
    return { txnInvoked: invoked, txnBegun: invoked };
  }

  const txnInvoked = invoked.map((event, txn) => (event === completed[txn] ? NOT_INVOKED : event));
  const txnBegun = txnInvoked.slice();
  const last = new Map<number, number>();
  for (const txn of rowsByCompletion(completed)) {
    if (txnBegun[txn] === NOT_INVOKED) txnBegun[txn] = last.get(process[txn]!) ?? NOT_INVOKED;
    last.set(process[txn]!, completed[txn]! + 1);
  }
  return { txnInvoked, txnBegun };
}
