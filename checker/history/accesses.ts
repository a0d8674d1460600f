/**
 * Reads and writes by key, in columns. All checkers of registers start from them.
 *
 * An *access* is a read, a write or a cas, reduced to two value numbers: `from` is the value that
 * it saw, and `to` the value that it stored. A read has only `from`, a write only `to`, and a cas
 * has both. Values are numbered for each key separately.
 *
 * Failed operations and reads with an unknown outcome are left out. The accesses of a key are
 * adjacent, because following one key through the whole history is slow.
 */

import { addTo } from "../base/lists.js";
import { memoize } from "../base/memoize.js";
import { ValueIds } from "./elements.js";
import type { Json } from "./event.js";
import { Ints } from "./growable.js";
import { accumulate } from "./int-columns.js";
import { FAIL, INFO, NEVER, NO_KEY, OK, type OperationColumns } from "./operation-columns.js";
import { FALSE } from "./values.js";

/** No value: the `from` of a write and the `to` of a read. */
export const NONE = -1;
/** Number of a key's value before the first write. */
export const INITIAL_ID = 0;

export interface KeyAccesses {
  readonly key: string | null;
  /** The row of each access in the history, in order of invocation. */
  readonly rows: Int32Array;
  /** The number of the value that each access saw, or `NONE`. */
  readonly from: Int32Array;
  /** The number of the value that each access stored, or `NONE`. */
  readonly to: Int32Array;
  /** Index of the invocation. */
  readonly start: Float64Array;
  /** Index of the last event at which the operation can take effect (see `endOf`). */
  readonly end: Float64Array;
  /** Codes of the values, by number. */
  readonly codes: Int32Array;
  /** Rows of writes and cas that failed. */
  readonly failed: readonly number[];
  /** Rows of other operations than read, write and cas that did not fail. */
  readonly foreign: readonly number[];
}

/**
 * The accesses of all keys, in the order of their first operations. Those of one key are put together
 * on demand, because to keep them for many short keys costs more than to check them.
 */
export interface AccessesByKey extends Iterable<KeyAccesses> {
  readonly count: number;
  /** Whether an operation without a key is among the foreign ones. It may have written any key. */
  readonly hasKeylessUpdate: boolean;
  at(index: number): KeyAccesses;
}

const rememberAccesses = memoize((columns: OperationColumns) => accessesIn(columns));

export function accessesByKey(columns: OperationColumns, initial?: Json): AccessesByKey {
  return initial === undefined ? rememberAccesses(columns) : accessesIn(columns, initial);
}

const READ = 0;
const WRITE = 1;
const CAS = 2;
const FOREIGN = 3;
const KINDS: { readonly [f: string]: number } = { read: READ, write: WRITE, cas: CAS };

const NO_ROWS: readonly number[] = [];

/** Stands for a missing code. Codes of values are larger. */
const ABSENT = -0x80000000;

// While the accesses are sorted, each takes `WIDTH` consecutive numbers, with these offsets.
const ROW = 0;
const FROM_CODE = 1;
const TO_CODE = 2;
const INVOKED = 3;
const COMPLETED = 4;
const WIDTH = 5;

function accessesIn(columns: OperationColumns, initial?: Json): AccessesByKey {
  const { names, keys, values } = columns;
  const kinds = Uint8Array.from(names, (name) =>
    Object.hasOwn(KINDS, name) ? KINDS[name]! : FOREIGN,
  );
  const { order, starts, isAccess, failed, foreign } = classifyRows(columns, kinds);
  const sorted = sortByKey(columns, kinds, isAccess, starts.slice());

  const total = starts.at(-1)!;
  const all = {
    rows: new Int32Array(total),
    from: new Int32Array(total),
    to: new Int32Array(total),
    start: new Float64Array(total),
    end: new Float64Array(total),
  };

  // Moves the sorted accesses of one key into the columns, and replaces codes by value numbers.
  const ids = new ValueIds();
  const unpack = (first: number, last: number): void => {
    const { rows, from, to, start, end } = all;
    for (let at = first, i = WIDTH * first; at < last; at++, i += WIDTH) {
      const fromCode = sorted[i + FROM_CODE]!;
      const toCode = sorted[i + TO_CODE]!;
      const completed = sorted[i + COMPLETED]!;
      rows[at] = sorted[i + ROW]!;
      from[at] = fromCode === ABSENT ? NONE : ids.number(fromCode);
      to[at] = toCode === ABSENT ? NONE : ids.number(toCode);
      start[at] = sorted[i + INVOKED]!;
      end[at] = completed === NEVER ? Number.POSITIVE_INFINITY : completed;
    }
  };

  const nameOf = (place: number): string | null => keys[place + NO_KEY] ?? null;
  const codes = new Ints();
  const codeStarts = new Int32Array(order.length + 1);
  for (let index = 0; index < order.length; index++) {
    const place = order[index]!;
    ids.restart(values.code(initial ?? columns.initial.get(nameOf(place)) ?? null));
    unpack(starts[place]!, starts[place + 1]!);
    ids.appendCodes(codes);
    codeStarts[index + 1] = codes.length;
  }

  const table = { ...all, starts, codes: codes.buffer, codeStarts, order, failed, foreign, nameOf };
  const at = (index: number): KeyAccesses => new ViewOfKey(table, index);

  return {
    count: order.length,
    hasKeylessUpdate: foreign.has(0),
    at,
    *[Symbol.iterator]() {
      for (let index = 0; index < order.length; index++) yield at(index);
    },
  };
}

/** The accesses of all keys, one key after another. `classifyRows` explains the places and the order. */
interface AccessTable
  extends Pick<KeyAccesses, "rows" | "from" | "to" | "start" | "end" | "codes"> {
  readonly order: readonly number[];
  readonly starts: Int32Array;
  /** Where the codes of each key begin, by its index in `order`. */
  readonly codeStarts: Int32Array;
  readonly failed: ReadonlyMap<number, readonly number[]>;
  readonly foreign: ReadonlyMap<number, readonly number[]>;
  readonly nameOf: (place: number) => string | null;
}

/** A class, because V8 may take the objects of a literal for long-lived, and then frees them late. */
class ViewOfKey implements KeyAccesses {
  readonly key: string | null;
  readonly rows: Int32Array;
  readonly from: Int32Array;
  readonly to: Int32Array;
  readonly start: Float64Array;
  readonly end: Float64Array;
  readonly codes: Int32Array;
  readonly failed: readonly number[];
  readonly foreign: readonly number[];

  constructor(table: AccessTable, index: number) {
    const place = table.order[index]!;
    const first = table.starts[place]!;
    const last = table.starts[place + 1]!;
    this.key = table.nameOf(place);
    this.rows = table.rows.subarray(first, last);
    this.from = table.from.subarray(first, last);
    this.to = table.to.subarray(first, last);
    this.start = table.start.subarray(first, last);
    this.end = table.end.subarray(first, last);
    this.codes = table.codes.subarray(table.codeStarts[index], table.codeStarts[index + 1]);
    this.failed = table.failed.get(place) ?? NO_ROWS;
    this.foreign = table.foreign.get(place) ?? NO_ROWS;
  }
}

/**
 * Counts the accesses of each key, and lists its failed and foreign rows. The results are indexed
 * by the *place* of a key, `key - NO_KEY`: 0 for operations without a key, then the keys by number.
 *
 * `order` lists the places in the order of their first operations. After sorting, the accesses of
 * place p will be at the positions from `starts[p]` up to, but excluding, `starts[p + 1]`.
 */
function classifyRows(
  { count, f, type, key, keys, value, result, values }: OperationColumns,
  kinds: Uint8Array,
) {
  const starts = new Int32Array(keys.length + 2);
  const order: number[] = [];
  const isKnown = new Uint8Array(keys.length + 1);
  const failed = new Map<number, number[]>();
  const foreign = new Map<number, number[]>();
  const isAccess = new Uint8Array(count);

  for (let row = 0; row < count; row++) {
    const kind = kinds[f[row]!];
    const place = key[row]! - NO_KEY;
    if (isKnown[place] === 0) {
      isKnown[place] = 1;
      order.push(place);
    }

    const isRefusedCas = kind === CAS && result[row] === FALSE && type[row] === OK;
    const outcome = isRefusedCas ? FAIL : type[row];
    if (outcome === FAIL) {
      if (kind === WRITE || kind === CAS) addTo(failed, place, row);
    } else if (kind === FOREIGN || (kind === CAS && values.lengthOf(value[row]!) !== 2)) {
      addTo(foreign, place, row);
    } else if (outcome === OK || kind !== READ) {
      isAccess[row] = 1;
      starts[place + 1]!++;
    }
  }

  accumulate(starts);
  return { order, starts, isAccess, failed, foreign };
}

/**
 * Sorts the accesses by key into one array: writing to one place per access instead of five takes
 * half the time. `next` holds the next free position of each key, and is advanced.
 */
function sortByKey(
  columns: OperationColumns,
  kinds: Uint8Array,
  isAccess: Uint8Array,
  next: Int32Array,
): Int32Array {
  const { count, f, type, key, value, result, values, invoked, completed } = columns;
  const sorted = new Int32Array(WIDTH * next.at(-1)!);
  for (let row = 0; row < count; row++) {
    if (isAccess[row] === 0) continue;
    const at = WIDTH * next[key[row]! - NO_KEY]!++;
    const kind = kinds[f[row]!];

    sorted[at + ROW] = row;
    if (kind === READ) sorted[at + FROM_CODE] = result[row]!;
    else if (kind === CAS) sorted[at + FROM_CODE] = values.member(value[row]!, 0);
    else sorted[at + FROM_CODE] = ABSENT;

    if (kind === WRITE) sorted[at + TO_CODE] = value[row]!;
    else if (kind === CAS) sorted[at + TO_CODE] = values.member(value[row]!, 1);
    else sorted[at + TO_CODE] = ABSENT;

    sorted[at + INVOKED] = invoked[row]!;
    sorted[at + COMPLETED] = type[row] === INFO ? NEVER : completed[row]!;
  }
  return sorted;
}
