/**
 * The operations of a history in columns, which are typed arrays with one *row* for each operation.
 * A row takes about fifty bytes. Objects would take three times as much memory, and creating them
 * would take as long as reading the file.
 *
 * Fast checkers read the columns directly. For the others, `History.operations` creates objects.
 */

import { isArray } from "../base/json.js";
import { isReadStep } from "../model/signatures.js";
import type { Json } from "./event.js";
import { Ints, widened } from "./growable.js";
import { findLargest, groupRows } from "./int-columns.js";
import { KeyNames } from "./notations.js";
import { clientOf, copyOperation, type History, type Operation } from "./operation.js";
import * as txn from "./transaction-columns.js";
import { NULL, Values } from "./values.js";

/** Codes in `type`. */
export { FAIL, INFO, OK, TYPE_NAMES as TYPES } from "./transaction-columns.js";

/** The value of `completed` for an operation that did not complete. */
export const NEVER = -1;
/** The value of `key` for an operation without a key. */
export const NO_KEY = -1;
/** The value of `node` if the node is unknown. */
const NO_NODE = -1;

export interface OperationColumns {
  /** Number of operations, and length of all columns. Rows are in the order of invocation. */
  readonly count: number;
  /** Decodes the codes in `value`, `result` and `siblings`. */
  readonly values: Values;
  readonly process: Int32Array;
  /** See `clientOf`. */
  readonly client: Int32Array;
  /** `OK`, `FAIL` or `INFO`. */
  readonly type: Uint8Array;
  /** Index into `names`. */
  readonly f: Uint8Array;
  readonly names: readonly string[];
  /** Index into `keys`. */
  readonly key: Int32Array;
  readonly keys: readonly string[];
  /** Code of the argument. */
  readonly value: Int32Array;
  /** Code of the result. */
  readonly result: Int32Array;
  /** Index of the invocation. */
  readonly invoked: Int32Array;
  /** Index of the completion, or `NEVER`. */
  readonly completed: Int32Array;
  /** Times are in nanoseconds, and NaN if they are unknown. */
  readonly invokedTime: Float64Array;
  readonly completedTime: Float64Array;
  /** Index into `nodes`. Empty if no operation has a node. */
  readonly node: Int32Array;
  readonly nodes: readonly string[];
  /** The nodes that answered after a redirect, by row. */
  readonly redirects: ReadonlyMap<number, string>;
  /** Errors by row. */
  readonly errors: ReadonlyMap<number, string>;
  /** Codes of the lists of siblings, by row. */
  readonly siblings: ReadonlyMap<number, number>;
  /** Initial values of registers by key; null for other keys. */
  readonly initial: ReadonlyMap<string | null, Json>;
  /**
   * The invocations of the reads that are marked as final: all faults had ended, and the nodes had
   * time to recover.
   */
  readonly finalReads: ReadonlySet<number>;
  /**
   * The invocations of each `assign` that goes back to the beginning of its logs. Null if the
   * format of the file cannot say that.
   */
  readonly seeks: ReadonlySet<number> | null;
  /** Set in a reading that assumes further operations from this event on (`missing-events.ts`). */
  readonly missingFrom?: number;
  /**
   * Whether the file has only the completions of operations other than transactions. `invoked` is
   * then the same as `completed`, and only the order within each client is known.
   */
  readonly lacksInvocations?: boolean;
  /** Returns a row as an object. */
  operation(row: number): Operation;
  /** The line of each event. Empty if the history was not read from a file. */
  readonly lines: Int32Array;
  /** For each operation, its number in `transactions`, or -1. Null if there are no transactions. */
  readonly transaction: Int32Array | null;
  /** The transactions as the reader found them. See `transactionsOf` for other histories. */
  readonly transactions: txn.TxnHistory | null;
}

/** What a file says beyond its operations. It also holds for any selection or change of them. */
type FileFacts = Pick<
  OperationColumns,
  "initial" | "finalReads" | "seeks" | "missingFrom" | "lacksInvocations" | "lines"
>;

const columnsByHistory = new WeakMap<History, OperationColumns>();
const inheritedFacts = new WeakMap<History, FileFacts>();

/** Unlike `columnsOf`, this creates no columns for the result of `withOperations`. */
export function factsOf(history: History): FileFacts {
  const inherited = inheritedFacts.get(history);
  if (inherited !== undefined) return inherited;
  const { initial, finalReads, seeks, missingFrom, lacksInvocations, lines } = columnsOf(history);
  return { initial, finalReads, seeks, missingFrom, lacksInvocations, lines };
}

/** The columns of a history. Creates them if the history consists of objects. */
export function columnsOf(history: History): OperationColumns {
  let columns = columnsByHistory.get(history);
  if (columns === undefined) {
    columns = { ...columnsFrom(history.operations), ...inheritedFacts.get(history) };
    columnsByHistory.set(history, columns);
  }
  return columns;
}

/** A history that creates objects for its operations on demand. */
export function historyOf(columns: OperationColumns, rest: Omit<History, "operations">): History {
  let operations: readonly Operation[] | null = null;
  const history: History = {
    get operations() {
      operations ??= Array.from({ length: columns.count }, (_, row) => columns.operation(row));
      return operations;
    },
    ...omitOperations(rest),
  };
  columnsByHistory.set(history, columns);
  return history;
}

/** A spread of the whole history would create the objects of its operations. */
const omitOperations = ({
  faults,
  dumps,
  probes,
  run,
  events,
}: Omit<History, "operations">): Omit<History, "operations"> => ({
  faults,
  ...(dumps === undefined ? {} : { dumps }),
  ...(probes === undefined ? {} : { probes }),
  ...(run === undefined ? {} : { run }),
  events,
});

/**
 * The same history, with some fields of its operations changed. `change` returns null to remove an
 * operation.
 */
export function withChanges(
  history: History,
  change: (operation: Operation, row: number) => Partial<Operation> | null,
): History {
  const operations = history.operations.flatMap((operation, row) => {
    const changes = change(operation, row);
    return changes === null ? [] : copyOperation(operation, changes);
  });
  operations.sort((a, b) => a.invoked - b.invoked);
  return withOperations(history, operations);
}

/**
 * The same history with other operations, which are in the order of their invocations. Its columns
 * are created on demand, because for one key they take longer than most checks.
 */
export function withOperations(history: History, operations: readonly Operation[]): History {
  const changed: History = { operations, ...omitOperations(history) };
  inheritedFacts.set(changed, factsOf(history));
  return changed;
}

/** The same history, with an unknown outcome for the operations in `rows`. */
export function withUnknownOutcome(history: History, rows: readonly number[]): History {
  const columns = columnsOf(history);
  const { transaction, transactions } = columns;
  const changed = new Set(rows);
  const type = columns.type.slice();
  const txnType = transactions?.txnType.slice();
  for (const row of rows) {
    type[row] = txn.INFO;
    if (txnType !== undefined) txnType[transaction?.[row] ?? -1] = txn.INFO;
  }

  const changedColumns: OperationColumns = {
    ...columns,
    type,
    transactions:
      transactions === null || txnType === undefined ? null : { ...transactions, txnType },
    operation: (row) => {
      const operation = columns.operation(row);
      return changed.has(row) ? copyOperation(operation, { type: "info" }) : operation;
    },
  };
  return historyOf(changedColumns, history);
}

/** The rows of the completed operations, in the order of their completions. */
export const rowsByCompletion = (completed: Int32Array): Int32Array =>
  groupRows(completed, findLargest(completed) + 1).rows;

/** A list whose members may be decoded only when they are asked for. */
export interface ListView {
  readonly length: number;
  /** `index` is from 0 to `length - 1`. */
  at(index: number): Json | undefined;
}

/**
 * The result of an operation if it is a list, or else null. `op.result` would keep a decoded copy
 * of it, and the reads of a large set are most of its history.
 */
export function viewResultList(op: Operation): ListView | null {
  const stored = op instanceof StoredOperation ? op.viewStoredList() : undecodedLists.get(op);
  if (stored !== null && stored !== undefined) return stored;
  const { result } = op;
  return isArray(result) ? result : null;
}

/** A getter makes an operation slower to use, which pays only for a list of about this length. */
const LONG_LIST = 1000;
const undecodedLists = new WeakMap<Operation, ListView>();

/** Like `copyOperation`, but a long list stays undecoded until somebody asks for `result`. */
export function copyWithLazyResult(op: Operation): Operation {
  const list = op instanceof StoredOperation ? op.viewStoredList() : null;
  if (list === null || list.length < LONG_LIST) return copyOperation(op);

  const copy: Operation = {
    ...copyOperation(op, { result: null }),
    get result() {
      return op.result;
    },
  };
  undecodedLists.set(copy, list);
  return copy;
}

class StoredList implements ListView {
  readonly length: number;
  readonly #values: Values;
  readonly #codes: Int32Array;

  constructor(values: Values, code: number) {
    this.#values = values;
    this.#codes = values.itemsOf(code);
    this.length = this.#codes.length;
  }

  at(index: number): Json {
    return this.#values.value(this.#codes[index]!);
  }
}

/** An operation that reads its fields from the columns. */
class StoredOperation implements Operation {
  readonly #columns: OperationColumns;
  readonly #row: number;

  constructor(columns: OperationColumns, row: number) {
    this.#columns = columns;
    this.#row = row;
  }

  get process(): number {
    return this.#columns.process[this.#row]!;
  }

  get client(): number | undefined {
    // If the history has no client threads, both columns are the same array.
    const { client, process } = this.#columns;
    return client === process ? undefined : client[this.#row];
  }

  get f(): string {
    return this.#columns.names[this.#columns.f[this.#row]!]!;
  }

  get key(): string | null {
    return this.#columns.keys[this.#columns.key[this.#row]!] ?? null;
  }

  get type(): Operation["type"] {
    return txn.TYPE_NAMES[this.#columns.type[this.#row]!]!;
  }

  get value(): Json {
    const transaction = this.#transaction();
    if (transaction === null) return this.#columns.values.value(this.#columns.value[this.#row]!);
    return transaction.map(([name, key, value]) => [name, key, isReadStep(name) ? null : value]);
  }

  get result(): Json {
    if (this.completed === null) return null;
    return this.#transaction() ?? this.#columns.values.value(this.#columns.result[this.#row]!);
  }

  get invoked(): number {
    return this.#columns.invoked[this.#row]!;
  }

  get completed(): number | null {
    const completed = this.#columns.completed[this.#row]!;
    return completed === NEVER ? null : completed;
  }

  get invokedTime(): number {
    return this.#columns.invokedTime[this.#row]!;
  }

  get completedTime(): number | null {
    return this.completed === null ? null : this.#columns.completedTime[this.#row]!;
  }

  get node(): string | null {
    return this.#columns.nodes[this.#columns.node[this.#row] ?? NO_NODE] ?? null;
  }

  get redirectedTo(): string | undefined {
    return this.#columns.redirects.get(this.#row);
  }

  get error(): string | null {
    return this.#columns.errors.get(this.#row) ?? null;
  }

  get siblings(): readonly Json[] | null {
    const code = this.#columns.siblings.get(this.#row);
    // Only lists are stored as siblings.
    return code === undefined ? null : (this.#columns.values.value(code) as readonly Json[]);
  }

  /** Null unless the column `result` holds the result, and that is a list. */
  viewStoredList(): ListView | null {
    const { values, result } = this.#columns;
    const code = result[this.#row]!;
    const isStored = this.completed !== null && this.#transaction() === null;
    return isStored && values.lengthOf(code) !== -1 ? new StoredList(values, code) : null;
  }

  toJSON(): Operation {
    return copyOperation(this);
  }

  #transaction(): ReturnType<typeof txn.txnValue> | null {
    const { transaction, transactions } = this.#columns;
    const number = transaction?.[this.#row] ?? -1;
    return number === -1 || transactions === null ? null : txn.txnValue(transactions, number);
  }
}

/** Numbers distinct values in the order in which they occur. */
class Names {
  readonly names: string[] = [];
  readonly #numbers = new Map<string, number>();

  number(name: string): number {
    let number = this.#numbers.get(name);
    if (number === undefined) {
      number = this.names.length;
      this.names.push(name);
      this.#numbers.set(name, number);
    }
    return number;
  }
}

/** Creates columns from objects. */
export function columnsFrom(operations: readonly Operation[]): OperationColumns {
  const builder = new OperationTable(new Values());
  for (const op of operations) {
    const { values, names, keys } = builder;
    const key = op.key === null ? NO_KEY : keys.number(op.key);
    const row = builder.add(
      op.process,
      names.number(op.f),
      key,
      values.code(op.value),
      op.invoked,
      op.invokedTime,
    );

    builder.type[row] = txn.TYPE_NAMES.indexOf(op.type);
    builder.result[row] = values.code(op.result);
    builder.completed[row] = op.completed ?? NEVER;
    builder.completedTime[row] = op.completedTime ?? 0;
    if (op.node !== null) builder.setNode(row, builder.nodes.number(op.node));
    if (op.redirectedTo !== undefined) builder.redirects.set(row, op.redirectedTo);
    if (op.error !== null) builder.errors.set(row, op.error);
    if (op.siblings !== null) builder.siblings.set(row, values.code(op.siblings));
  }

  return {
    ...builder.columns(),
    client: Int32Array.from(operations, clientOf),
    operation: (row) => operations[row]!,
  };
}

/** Columns that are still growing. They are public, because a call per value would be slow. */
export class OperationTable {
  readonly values: Values;
  readonly names = new Names();
  readonly keys = new Names();
  readonly keyNames: KeyNames;
  readonly nodes = new Names();
  count = 0;
  process = new Int32Array(ROWS_MIN);
  type = new Uint8Array(ROWS_MIN);
  f = new Uint8Array(ROWS_MIN);
  key = new Int32Array(ROWS_MIN);
  value = new Int32Array(ROWS_MIN);
  result = new Int32Array(ROWS_MIN);
  invoked = new Int32Array(ROWS_MIN);
  completed = new Int32Array(ROWS_MIN);
  invokedTime = new Float64Array(ROWS_MIN);
  completedTime = new Float64Array(ROWS_MIN);
  /** Shorter than the other columns if the last operations have no node. */
  readonly node = new Ints();
  readonly transaction = new Ints();
  readonly redirects = new Map<number, string>();
  readonly errors = new Map<number, string>();
  readonly siblings = new Map<number, number>();
  readonly lines = new Ints();
  readonly finalReads = new Set<number>();
  seeks: Set<number> | null = new Set();
  lacksInvocations = false;
  /** The names, as numbers in `f`, of the operations that choose their value at execution. */
  readonly choosing = new Set<number>();

  constructor(values: Values) {
    this.values = values;
    this.keyNames = new KeyNames(values);
  }

  /** The number of the key with this code. */
  numberKey(code: number): number {
    const number = this.keys.number(this.values.text(code));
    this.keyNames.add(code, number);
    return number;
  }

  /** Adds a row for an open operation. */
  add(
    process: number,
    f: number,
    key: number,
    value: number,
    invoked: number,
    time: number,
  ): number {
    if (this.count === this.process.length) this.#grow(2 * this.count);
    const row = this.count++;
    this.set(row, process, f, key, value, invoked, time);
    return row;
  }

  /** Overwrites an existing row with an open operation. */
  set(
    row: number,
    process: number,
    f: number,
    key: number,
    value: number,
    invoked: number,
    time: number,
  ): void {
    this.process[row] = process;
    this.type[row] = txn.INFO;
    this.f[row] = f;
    this.key[row] = key;
    this.value[row] = value;
    this.result[row] = NULL;
    this.invoked[row] = invoked;
    this.completed[row] = NEVER;
    this.invokedTime[row] = time;
  }

  /** Removes the rows from `count` on. None of them may be a transaction. */
  truncate(count: number): void {
    for (let row = count; row < this.count; row++) {
      for (const byRow of [this.redirects, this.errors, this.siblings]) byRow.delete(row);
      this.finalReads.delete(this.invoked[row]!);
    }
    this.node.buffer.fill(NO_NODE, count);
    this.count = count;
  }

  /** Returns a row as an object that changes with the row. */
  operation(row: number): Operation {
    return this.columns().operation(row);
  }

  setNode(row: number, node: number): void {
    while (this.node.length <= row) this.node.push(NO_NODE);
    this.node.buffer[row] = node;
  }

  setTransaction(row: number, transaction: number): void {
    while (this.transaction.length <= row) this.transaction.push(-1);
    this.transaction.buffer[row] = transaction;
  }

  /**
   * A copy whose keys, arguments and results can be rewritten, and which later events do not change.
   * This table can grow on.
   */
  copy(): OperationTable {
    const copy = Object.assign(new OperationTable(this.values), this, {
      keys: new Names(),
      keyNames: new KeyNames(this.values),
      choosing: new Set(this.choosing),
    });
    for (const name of this.keys.names) copy.keys.number(name);
    for (const column of ["key", "value", "result", "completed"] as const) {
      copy[column] = this[column].slice(0, this.count);
    }
    copy.type = this.type.slice(0, this.count);
    return copy;
  }

  /** The rows so far. `clients` is the number of client threads, see `countClients`. */
  columns(
    transactions: txn.TxnHistory | null = null,
    clients: number | null = null,
  ): OperationColumns {
    const { count } = this;
    const process = this.process.subarray(0, count);
    const columns: OperationColumns = {
      count,
      initial: new Map(),
      finalReads: this.finalReads,
      seeks: this.seeks,
      lacksInvocations: this.lacksInvocations,
      operation: (row) => new StoredOperation(columns, row),
      values: this.values,
      process,
      client: clients === null ? process : process.map((number) => number % clients),
      type: this.type.subarray(0, count),
      f: this.f.subarray(0, count),
      names: this.names.names,
      key: this.key.subarray(0, count),
      keys: this.keys.names,
      value: this.value.subarray(0, count),
      result: this.result.subarray(0, count),
      invoked: this.invoked.subarray(0, count),
      completed: this.completed.subarray(0, count),
      invokedTime: this.invokedTime.subarray(0, count),
      completedTime: this.completedTime.subarray(0, count),
      node: this.node.view(),
      nodes: this.nodes.names,
      redirects: this.redirects,
      errors: this.errors,
      siblings: this.siblings,
      lines: this.lines.view(),
      transaction: this.transaction.length === 0 ? null : this.transaction.view(),
      transactions,
    };
    return columns;
  }

  /** Multiplies the capacity by `times`. */
  reserve(times: number): void {
    this.#grow(Math.max(this.process.length, Math.ceil(times * this.count)));
    this.lines.reserve(Math.ceil(times * this.lines.length));
    this.transaction.reserve(Math.ceil(times * this.transaction.length));
  }

  #grow(size: number): void {
    this.process = widened(this.process, new Int32Array(size));
    this.type = widened(this.type, new Uint8Array(size));
    this.f = widened(this.f, new Uint8Array(size));
    this.key = widened(this.key, new Int32Array(size));
    this.value = widened(this.value, new Int32Array(size));
    this.result = widened(this.result, new Int32Array(size));
    this.invoked = widened(this.invoked, new Int32Array(size));
    this.completed = widened(this.completed, new Int32Array(size));
    this.invokedTime = widened(this.invokedTime, new Float64Array(size));
    this.completedTime = widened(this.completedTime, new Float64Array(size));
  }
}

const ROWS_MIN = 64;
