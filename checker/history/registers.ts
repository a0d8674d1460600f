/**
 * Views a history as registers: the reads and writes of each key, with values as small integers.
 *
 * An ok `cas` counts both as a read of its first argument and as a write of its second. A `write`
 * or `cas` with an unknown outcome counts as a write only. Failed operations are left out.
 */

import { memoize } from "../base/memoize.js";
import { accessesByKey, INITIAL_ID, type KeyAccesses, NONE } from "./accesses.js";
import type { Json } from "./event.js";
import { pickRows } from "./int-columns.js";
import type { History, Operation } from "./operation.js";
import { columnsOf, type OperationColumns } from "./operation-columns.js";

export { INITIAL_ID };

/** Operations as numbers, in order of invocation. */
interface Spans {
  /** Indexes into `history.operations`. */
  readonly rows: Int32Array;
  /** Index of the invocation. */
  readonly start: Float64Array;
  /** Index of the last event at which the operation can take effect (see `endOf`). */
  readonly end: Float64Array;
}

/** The reads and writes of one key. Objects for operations and values are created on demand. */
export interface Register {
  readonly key: string | null;
  /** ok and info writes in order of invocation. `written[i]` is the value of `writes[i]`. */
  readonly writes: readonly Operation[];
  readonly writeSpans: Spans;
  readonly written: Int32Array;
  /** ok reads in order of invocation. `returned[i]` is the result of `reads[i]`. */
  readonly reads: readonly Operation[];
  readonly readSpans: Spans;
  readonly returned: Int32Array;
  /** Values by number. */
  readonly values: readonly Json[];
  readonly valueCount: number;
  /** Further siblings that a read returned, by position in `reads`. */
  readonly siblings: ReadonlyMap<number, readonly number[]>;
  /**
   * Whether operations other than read, write and cas may have changed the register. In that case,
   * its value is unknown.
   */
  readonly isForeign: boolean;
  /** The operation of a row. */
  operation(row: number): Operation;
}

/** Registers in order of the first operation on their key. */
export const registersOf = memoize((history: History): readonly Register[] => [
  ...createRegisters(history, () => true),
]);

/** The registers that were read, one at a time, so that those of many keys need not all be kept. */
export const createReadRegisters = (history: History): Generator<Register> =>
  createRegisters(history, (accesses) => accesses.from.some((_, i) => isRead(accesses, i)));

/** A cas with an unknown outcome has no result. */
const isRead = ({ from, end }: KeyAccesses, i: number): boolean =>
  from[i] !== NONE && end[i] !== Number.POSITIVE_INFINITY;

function* createRegisters(
  history: History,
  isWanted: (accesses: KeyAccesses) => boolean,
): Generator<Register> {
  const columns = columnsOf(history);
  const keys = accessesByKey(columns);
  for (const accesses of keys) {
    if (!isWanted(accesses)) continue;
    const isForeign = keys.hasKeylessUpdate || accesses.foreign.length > 0;
    yield new ColumnRegister(history, columns, accesses, isForeign);
  }
}

class ColumnRegister implements Register {
  readonly key: string | null;
  readonly isForeign: boolean;
  readonly writeSpans: Spans;
  readonly written: Int32Array;
  readonly readSpans: Spans;
  readonly returned: Int32Array;
  readonly siblings: ReadonlyMap<number, readonly number[]>;
  readonly #history: History;
  readonly #columns: OperationColumns;
  /** Codes of the values, by number. */
  readonly #codes: Int32Array;
  #writes: readonly Operation[] | null = null;
  #reads: readonly Operation[] | null = null;
  #values: readonly Json[] | null = null;

  constructor(
    history: History,
    columns: OperationColumns,
    accesses: KeyAccesses,
    isForeign: boolean,
  ) {
    const { from, to } = accesses;
    this.#history = history;
    this.#columns = columns;
    this.isForeign = isForeign;
    this.key = accesses.key;

    const writes = positionsOf(to, (i) => to[i] !== NONE);
    const reads = positionsOf(from, (i) => isRead(accesses, i));
    this.writeSpans = spansAt(accesses, writes);
    this.written = pickRows(to, writes, writes);
    this.readSpans = spansAt(accesses, reads);
    this.returned = pickRows(from, reads, reads);

    const { siblings, codes } = siblingsOf(columns, this.readSpans.rows, accesses.codes);
    this.siblings = siblings;
    this.#codes = codes;
  }

  get valueCount(): number {
    return this.#codes.length;
  }

  get writes(): readonly Operation[] {
    this.#writes ??= Array.from(this.writeSpans.rows, (row) => this.operation(row));
    return this.#writes;
  }

  get reads(): readonly Operation[] {
    this.#reads ??= Array.from(this.readSpans.rows, (row) => this.operation(row));
    return this.#reads;
  }

  get values(): readonly Json[] {
    this.#values ??= Array.from(this.#codes, (code) => this.#columns.values.value(code));
    return this.#values;
  }

  operation(row: number): Operation {
    return this.#history.operations[row]!;
  }
}

function positionsOf(column: Int32Array, isWanted: (i: number) => boolean): Int32Array {
  let count = 0;
  for (let i = 0; i < column.length; i++) if (isWanted(i)) count++;

  // A view of a short array would be slow, because it moves the array out of the heap.
  const positions = new Int32Array(count);
  for (let i = 0, at = 0; at < count; i++) if (isWanted(i)) positions[at++] = i;
  return positions;
}

const spansAt = ({ rows, start, end }: KeyAccesses, positions: Int32Array): Spans => {
  const spans = {
    rows: new Int32Array(positions.length),
    start: new Float64Array(positions.length),
    end: new Float64Array(positions.length),
  };
  for (let i = 0; i < positions.length; i++) {
    const at = positions[i]!;
    spans.rows[i] = rows[at]!;
    spans.start[i] = start[at]!;
    spans.end[i] = end[at]!;
  }
  return spans;
};

const NO_SIBLINGS: Register["siblings"] = new Map();

/**
 * Finds the siblings that the reads in `rows` returned, as numbers of values, by the position of
 * the read. A sibling may occur in no other operation, so the result also has `codes` with such
 * values appended.
 */
function siblingsOf(
  { siblings, values }: OperationColumns,
  rows: Int32Array,
  codes: Int32Array,
): { readonly siblings: ReadonlyMap<number, readonly number[]>; readonly codes: Int32Array } {
  if (siblings.size === 0) return { siblings: NO_SIBLINGS, codes };

  const found = new Map<number, readonly number[]>();
  const numbers = new Map(Array.from(codes, (code, number) => [code, number]));
  const numberOf = (code: number): number => {
    const number = numbers.get(code) ?? numbers.size;
    numbers.set(code, number);
    return number;
  };

  for (const [i, row] of rows.entries()) {
    const list = siblings.get(row);
    const count = list === undefined ? 0 : values.lengthOf(list);
    if (list === undefined || count < 2) continue;
    found.set(
      i,
      Array.from({ length: count }, (_, member) => numberOf(values.member(list, member))),
    );
  }
  return { siblings: found, codes: Int32Array.from(numbers.keys()) };
}
