/**
 * Converts a history of registers to programs: the operations of each process in order, with the
 * write that each read returned.
 *
 * Stored as arrays over *nodes*, one per operation. A cas is one node, because nothing can come
 * between its read and its write. Nodes are numbered process by process, so the first operations of
 * a process are a range.
 *
 * Leaves out failed operations, reads of unknown outcome, and writes and cas of unknown outcome
 * that nobody read, because they may not have happened.
 */

import { memoize } from "../base/memoize.js";
import { accessesByKey } from "../history/accesses.js";
import type { Json } from "../history/event.js";
import { groupRows, pickRows } from "../history/int-columns.js";
import type { History, Operation } from "../history/operation.js";
import { columnsFrom, columnsOf, type OperationColumns } from "../history/operation-columns.js";
import { INIT, markRelevant, NONE, registersIn } from "../linearizability/register-history.js";

export { NONE };

/** Value of `source` for reads of the initial value. */
export const INITIAL_VALUE = -1;
/** Value of `source` for reads of a value with several writes. */
export const SEVERAL_WRITERS = -2;
/** Value of `source` for reads of a phantom value. */
export const NO_WRITER = -3;
/** Value of `source` for writes, which read nothing. */
const PLAIN_WRITE = -4;

export interface Programs {
  /** The number of nodes. */
  readonly count: number;
  /** The operation of a node. */
  readonly operation: (node: number) => Operation;
  /** Per program: its process. */
  readonly processes: readonly number[];
  /** The nodes of program p are `start[p]` to `start[p + 1] - 1`. */
  readonly start: Int32Array;
  /** Per node: its program. */
  readonly program: Int32Array;
  /** Per node: its key. */
  readonly key: Int32Array;
  /** Per node: the number of the value that it read, or `NONE`. */
  readonly from: Int32Array;
  /** Per node: the number of the value that it wrote, or `NONE`. */
  readonly to: Int32Array;
  /** Per node: the node whose value it read, or one of the constants above. */
  readonly source: Int32Array;
  /** Per node: the event index of its invocation. */
  readonly begun: Int32Array;
  /** Per node: the event index of its completion; +Infinity if the outcome is unknown. */
  readonly ended: Float64Array;
  /** Per node: 1 if it certainly took effect and must be in the order, otherwise 0. */
  readonly required: Uint8Array;
  readonly keys: number;
  /** Per key: the number of its initial value. Value numbers are distinct over all keys. */
  readonly initial: Int32Array;
  /** Number of values. */
  readonly values: number;
  readonly initialValues: InitialValues;
}

/** Initial values by the name of the key. Other keys begin with null. */
export type InitialValues = ReadonlyMap<string | null, Json>;

export interface RegisterPrograms {
  readonly programs: Programs;
  /** Number of successful reads and cas that are not in the programs. */
  readonly leftOut: number;
}

/**
 * The programs of a history without reads that returned siblings, and without keys that other
 * operations than read, write and cas changed.
 */
export const programsOf = memoize((history: History): RegisterPrograms => {
  const columns = columnsOf(history);
  const accesses = accessesByKey(columns);
  const foreign = new Set<string | null>();
  for (const ofKey of accesses) {
    if (accesses.hasKeylessUpdate || ofKey.foreign.length > 0) foreign.add(ofKey.key);
  }
  if (foreign.size === 0 && columns.siblings.size === 0) {
    return { programs: programsIn(columns), leftOut: 0 };
  }

  let leftOut = 0;
  const kept = history.operations.filter(({ f, type, key, siblings }) => {
    const isKept = !foreign.has(key) && (f !== "read" || (siblings?.length ?? 0) < 2);
    if (!isKept && type === "ok" && (f === "read" || f === "cas")) leftOut++;
    return isKept;
  });
  return { programs: buildPrograms(kept, columns.initial), leftOut };
});

export const buildPrograms = (operations: readonly Operation[], initial: InitialValues): Programs =>
  programsIn({ ...columnsFrom(operations.toSorted((a, b) => a.invoked - b.invoked)), initial });

const programsIn = (columns: OperationColumns): Programs => {
  const { count, process, invoked } = columns;
  const registers = registersIn(columns);

  // Collect the keys and values by row, because each register has only the operations of its key.
  // Each register numbers its values from 0. Adding `values` makes the numbers distinct over keys.
  const key = new Int32Array(count).fill(NONE);
  const from = new Int32Array(count).fill(NONE);
  const to = new Int32Array(count).fill(NONE);
  const ended = new Float64Array(count);
  const initial = new Int32Array(registers.length);
  let values = 0;
  for (const [k, register] of registers.entries()) {
    initial[k] = values + INIT;
    const isRelevant = markRelevant(register);
    for (let i = 0; i < isRelevant.length; i++) {
      if (isRelevant[i] === 0) continue;
      const row = register.rows[i]!;
      key[row] = k;
      if (register.from[i] !== NONE) from[row] = values + register.from[i]!;
      if (register.to[i] !== NONE) to[row] = values + register.to[i]!;
      ended[row] = register.end[i]!;
    }
    values += register.valueCount;
  }

  // Number the nodes process by process.
  const programByProcess = new Map<number, number>();
  const programOfRow = key.map((ofRow, row) => {
    if (ofRow === NONE) return NONE;
    if (!programByProcess.has(process[row]!)) {
      programByProcess.set(process[row]!, programByProcess.size);
    }
    return programByProcess.get(process[row]!)!;
  });
  const { start, rows } = groupRows(programOfRow, programByProcess.size);

  const nodes = {
    from: pickRows(from, rows),
    to: pickRows(to, rows),
    ended: new Float64Array(rows.length).map((_, node) => ended[rows[node]!]!),
  };
  const writer = findWriters(nodes.to, initial, values);
  const source = nodes.from.map((value) => (value === NONE ? PLAIN_WRITE : writer[value]!));
  return {
    ...nodes,
    count: rows.length,
    operation: (node) => columns.operation(rows[node]!),
    processes: [...programByProcess.keys()],
    start,
    program: pickRows(programOfRow, rows),
    key: pickRows(key, rows),
    source,
    begun: pickRows(invoked, rows),
    required: requiredOf(nodes.ended, source),
    keys: registers.length,
    initial,
    values,
    initialValues: columns.initial,
  };
};

/**
 * A node certainly took effect if it completed, or if its value was read by a node that certainly
 * took effect.
 */
const requiredOf = (ended: Float64Array, source: Int32Array): Uint8Array => {
  const required = new Uint8Array(ended.length);
  for (let node = 0; node < ended.length; node++) {
    if (ended[node] === Number.POSITIVE_INFINITY) continue;
    // Follow the chain of writes that were read, up to a node that is already marked.
    for (let at = node; at >= 0 && required[at] === 0; at = source[at]!) required[at] = 1;
  }
  return required;
};

/** Per value: the node that wrote it, or `INITIAL_VALUE`, `SEVERAL_WRITERS` or `NO_WRITER`. */
const findWriters = (to: Int32Array, initial: Int32Array, values: number): Int32Array => {
  const writer = new Int32Array(values).fill(NO_WRITER);
  for (const value of initial) writer[value] = INITIAL_VALUE;
  for (let node = 0; node < to.length; node++) {
    const value = to[node]!;
    if (value !== NONE) writer[value] = writer[value] === NO_WRITER ? node : SEVERAL_WRITERS;
  }
  return writer;
};
