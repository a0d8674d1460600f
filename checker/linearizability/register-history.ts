/**
 * The operations of one register in columns, for the register checks.
 *
 * Every operation is a pair (from, to) of value numbers: a read has only `from` (the result), a
 * write only `to`, a cas both. A cas from a value to itself counts as a read. The columns are in
 * order of invocation. Failed operations and reads with an unknown outcome are left out.
 */

import { addTo } from "../base/lists.js";
import { accessesByKey, INITIAL_ID, type KeyAccesses, NONE } from "../history/accesses.js";
import type { Json } from "../history/event.js";
import type { Operation } from "../history/operation.js";
import type { OperationColumns } from "../history/operation-columns.js";

export { NONE };
/** The number of the initial value. */
export const INIT = INITIAL_ID;

export interface RegisterHistory extends Omit<KeyAccesses, "codes" | "failed" | "foreign"> {
  /** Number of values. Value 0 is the initial one. */
  readonly valueCount: number;
  /**
   * Values by number. Like the operations, they are created on demand, because only explanations
   * need them.
   */
  readonly values: readonly Json[];
  readonly operations: readonly Operation[];
  /** Writes and cas that failed. Nobody may read their values. */
  readonly failed: readonly Operation[];
}

/**
 * The register of each key, in order of their first operations. Ignores operations other than read,
 * write and cas.
 */
export const registersIn = (columns: OperationColumns, initial?: Json): RegisterHistory[] =>
  listRegisterLoaders(columns, initial).map((load) => load());

/** Like `registersIn`, for a caller that need not keep all registers. Each call creates one anew. */
export function listRegisterLoaders(
  columns: OperationColumns,
  initial?: Json,
): (() => RegisterHistory)[] {
  const keys = accessesByKey(columns, initial);
  return Array.from(
    { length: keys.count },
    (_, index) => () => new ColumnRegister(columns, removeEmptyChanges(keys.at(index))),
  );
}

/**
 * A cas from a value to itself changes nothing, so it becomes a read. With an unknown outcome, it
 * is removed.
 */
function removeEmptyChanges(accesses: KeyAccesses): KeyAccesses {
  const { from, to, end } = accesses;
  const isEmpty = (i: number): boolean => from[i] === to[i];

  // Most registers have no such cas, and are not copied.
  let first = 0;
  while (first < to.length && from[first] !== to[first]) first++;
  if (first === to.length) return accesses;

  const kept = Int32Array.from(to.keys()).filter(
    (i) => !isEmpty(i) || end[i] !== Number.POSITIVE_INFINITY,
  );
  return {
    ...accesses,
    rows: kept.map((i) => accesses.rows[i]!),
    from: kept.map((i) => from[i]!),
    to: kept.map((i) => (isEmpty(i) ? NONE : to[i]!)),
    start: Float64Array.from(kept, (i) => accesses.start[i]!),
    end: Float64Array.from(kept, (i) => end[i]!),
  };
}

/** The part of a register's history that decides the verdict. Only explanations need the rest. */
export type RegisterNumbers = Pick<RegisterHistory, "from" | "to" | "start" | "end" | "valueCount">;

class ColumnRegister implements RegisterHistory {
  readonly key: string | null;
  readonly rows: Int32Array;
  readonly from: Int32Array;
  readonly to: Int32Array;
  readonly start: Float64Array;
  readonly end: Float64Array;
  readonly valueCount: number;
  readonly #columns: OperationColumns;
  readonly #accesses: KeyAccesses;
  #values: readonly Json[] | null = null;
  #operations: readonly Operation[] | null = null;

  constructor(columns: OperationColumns, accesses: KeyAccesses) {
    this.key = accesses.key;
    this.rows = accesses.rows;
    this.from = accesses.from;
    this.to = accesses.to;
    this.start = accesses.start;
    this.end = accesses.end;
    this.valueCount = accesses.codes.length;
    this.#columns = columns;
    this.#accesses = accesses;
  }

  get values(): readonly Json[] {
    return (this.#values ??= Array.from(this.#accesses.codes, (code) =>
      this.#columns.values.value(code),
    ));
  }

  get operations(): readonly Operation[] {
    return (this.#operations ??= Array.from(this.rows, (row) => this.#columns.operation(row)));
  }

  get failed(): readonly Operation[] {
    return this.#accesses.failed.map((row) => this.#columns.operation(row));
  }
}

/**
 * Marks the operations that can matter, as 0 or 1. An operation with an unknown outcome can be
 * ignored if nobody observed its value, directly or through other such operations. Two crashed cas,
 * from 1 to 3 and from 3 to 1, observe only each other, so both can be ignored.
 */
export function markRelevant(history: RegisterNumbers): Uint8Array {
  const { from, to, end, valueCount } = history;
  const keep = new Uint8Array(from.length).fill(1);

  // `observed` is indexed by value + 1, so that NONE needs no test.
  const observed = new Uint8Array(valueCount + 1);
  const uncertainWriters = new Map<number, number[]>();
  for (let i = 0; i < from.length; i++) {
    if (end[i] !== Number.POSITIVE_INFINITY) {
      observed[from[i]! + 1] = 1;
    } else {
      keep[i] = 0;
      if (to[i] !== NONE) addTo(uncertainWriters, to[i]!, i);
    }
  }

  if (uncertainWriters.size > 0) keepObserved(from, uncertainWriters, { observed, keep });
  return keep;
}

/**
 * Marks the operations with an unknown outcome whose values were observed, directly or through
 * other such operations. `uncertainWriters` lists them by the value that they write.
 */
function keepObserved(
  from: Int32Array,
  uncertainWriters: ReadonlyMap<number, readonly number[]>,
  { observed, keep }: { readonly observed: Uint8Array; readonly keep: Uint8Array },
): void {
  const values = new Set([...uncertainWriters.keys()].filter((value) => observed[value + 1] === 1));
  // Iteration over a set includes values that are added meanwhile.
  for (const value of values) {
    for (const i of uncertainWriters.get(value) ?? []) {
      keep[i] = 1;
      values.add(from[i]!);
    }
  }
}
