/** Executes single micro-operations of transactions. */

import { isArray, type Json, type JsonObject, sameJson } from "./json.js";

/**
 * One operation of a transaction. A key that was never written is null, which counts as an empty
 * list for `append`, `include` and `pop`, and as 0 for `add`. An operation on a value of the wrong
 * type (appending to a number) makes the whole transaction fail with `mismatch`.
 */
export type MicroOp =
  /** Reads the key. */
  | readonly ["r", key: string, value: null]
  | readonly ["w", key: string, value: Json]
  /** Appends an element to a list. */
  | readonly ["append", key: string, element: Json]
  /**
   * Appends an element to a list unless the list already contains it: a read followed by a write.
   */
  | readonly ["include", key: string, element: Json]
  /** Adds to a number. If the sum is below `min`, the whole transaction fails with `mismatch`. */
  | readonly ["add", key: string, delta: number]
  | readonly ["add", key: string, delta: number, min: number]
  /** Removes the first element of a list. */
  | readonly ["pop", key: string]
  /** If the key does not exist, the whole transaction fails with `mismatch`. */
  | readonly ["delete", key: string]
  /** Reads the keys that exist from `from` up to, but without, `to`. */
  | readonly ["scan", from: string, to: string];

/**
 * In the reply, `r` has the value read, `pop` the element removed (null: none), and `scan` the
 * values by key.
 */
export type DoneMicroOp = MicroOp | readonly ["r" | "pop" | "scan", key: string, found: Json];

type MicroOpResult =
  | {
      readonly ok: true;
      readonly done: DoneMicroOp;
      readonly write: { readonly value: Json } | null;
    }
  /** Why the operation cannot be applied. */
  | { readonly ok: false; readonly why: string };

type Op<F extends MicroOp[0]> = Extract<MicroOp, readonly [F, ...Json[]]>;

/**
 * Runs one micro-operation. `seen` is the value of its key, or for a scan the rows in its range.
 */
export function runMicroOp(op: MicroOp, seen: Json): MicroOpResult {
  switch (op[0]) {
    case "r":
    case "scan":
      return { ok: true, done: [op[0], op[1], seen], write: null };
    case "delete":
      return seen === null
        ? { ok: false, why: `${op[1]} does not exist` }
        : { ok: true, done: op, write: { value: null } };
    case "w":
      return { ok: true, done: op, write: { value: op[2] } };
    case "append":
    case "include":
      return append(op, seen);
    case "add":
      return add(op, seen);
    case "pop":
    default:
      return pop(op, seen);
  }
}

/**
 * Runs a whole transaction on a state that does not change meanwhile. Returns why it fails, if it
 * does.
 */
export function runMicroOps(
  ops: readonly MicroOp[],
  state: { keys(): Iterable<string>; valueOf(key: string): Json },
):
  | { readonly results: readonly DoneMicroOp[]; readonly writes: ReadonlyMap<string, Json> }
  | string {
  const results: DoneMicroOp[] = [];
  const writes = new Map<string, Json>();
  const read = (key: string): Json => (writes.has(key) ? writes.get(key)! : state.valueOf(key));

  for (const op of ops) {
    const seen = op[0] === "scan" ? scanRows(op, [state.keys(), writes.keys()], read) : read(op[1]);
    const ran = runMicroOp(op, seen);
    if (!ran.ok) return ran.why;
    if (ran.write !== null) writes.set(op[1], ran.write.value);
    results.push(ran.done);
  }
  return { results, writes };
}

/** The rows that a scan finds. `keys` are lists that together have every key that may exist. */
export function scanRows(
  op: Op<"scan">,
  keys: readonly Iterable<string>[],
  read: (key: string) => Json,
): JsonObject {
  const found: string[] = [];
  for (const keyList of keys) {
    for (const key of keyList) if (isInRange(op, key) && read(key) !== null) found.push(key);
  }
  return Object.fromEntries(found.sort().map((key) => [key, read(key)]));
}

export const isInRange = ([, from, to]: Op<"scan">, key: string): boolean =>
  from <= key && key < to;

export const isWrite = ([f]: MicroOp): boolean => f !== "r" && f !== "scan";

export const isReadOnlyTxn = (ops: readonly MicroOp[]): boolean => !ops.some(isWrite);

/**
 * Whether the result depends on the current value. Such an operation takes two steps: a read, then
 * a write.
 */
export function isReadThenWrite([f]: MicroOp): boolean {
  return f === "add" || f === "pop" || f === "include" || f === "delete";
}

function append(op: Op<"append" | "include">, seen: Json): MicroOpResult {
  const [f, key, element] = op;
  const list = listOf(seen);
  if (list === null) return { ok: false, why: describeWrongType("a list", key, seen) };

  const isIncluded = f === "include" && list.some((member) => sameJson(member, element));
  return { ok: true, done: op, write: isIncluded ? null : { value: [...list, element] } };
}

function add(op: Op<"add">, seen: Json): MicroOpResult {
  const [, key, delta, min] = op;
  if (seen !== null && typeof seen !== "number") {
    return { ok: false, why: describeWrongType("a number", key, seen) };
  }

  const sum = (seen ?? 0) + delta;
  if (min !== undefined && sum < min) {
    return { ok: false, why: `${key} would become ${sum}, less than ${min}` };
  }
  return { ok: true, done: op, write: { value: sum } };
}

/** Taking from an empty list returns null and writes nothing. */
function pop([, key]: Op<"pop">, seen: Json): MicroOpResult {
  const list = listOf(seen);
  if (list === null) return { ok: false, why: describeWrongType("a list", key, seen) };

  const [first, ...rest] = list;
  if (first === undefined) return { ok: true, done: ["pop", key, null], write: null };
  return { ok: true, done: ["pop", key, first], write: { value: rest } };
}

function listOf(json: Json): readonly Json[] | null {
  if (json === null) return [];
  return isArray(json) ? json : null;
}

/** A value may be megabytes long, and an error message should fit into a line. */
const VALUE_LENGTH_MAX = 80;

function describeWrongType(expected: string, key: string, found: Json): string {
  const text = JSON.stringify(found);
  const shown = text.length <= VALUE_LENGTH_MAX ? text : `${text.slice(0, VALUE_LENGTH_MAX)}...`;
  return `${key} is ${shown}, not ${expected}`;
}
