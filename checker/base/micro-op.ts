/** Executes single micro-operations of transactions. */

import { isArray, type Json, sameJson } from "./json.js";

/**
 * One operation of a transaction. A key that was never written is null, which counts as an empty list for `append`,
 * `include` and `pop`, and as 0 for `add`. An operation on a value of the wrong type (appending to a number) makes the
 * whole transaction fail with `mismatch`.
 */
export type MicroOp =
  /** Reads the key. */
  | readonly ["r", key: string, value: null]
  | readonly ["w", key: string, value: Json]
  /** Appends an element to a list. */
  | readonly ["append", key: string, element: Json]
  /** Appends an element to a list unless the list already contains it: a read followed by a write. */
  | readonly ["include", key: string, element: Json]
  /** Adds to a number. If the sum is below `min`, the whole transaction fails with `mismatch`. */
  | readonly ["add", key: string, delta: number]
  | readonly ["add", key: string, delta: number, min: number]
  /** Removes the first element of a list. */
  | readonly ["pop", key: string];

/**
 * A micro-operation in the reply: `r` with the value read, `pop` with the element removed (null: none), others
 * unchanged.
 */
export type DoneMicroOp =
  | readonly ["r" | "w" | "append" | "include" | "pop", key: string, value: Json]
  | readonly ["add", key: string, delta: number]
  | readonly ["add", key: string, delta: number, min: number];

export type MicroOpResult =
  | { readonly ok: true; readonly done: DoneMicroOp; readonly write: { readonly value: Json } | null }
  /** Why the operation cannot be applied. */
  | { readonly ok: false; readonly why: string };

type Op<F extends MicroOp[0]> = Extract<MicroOp, readonly [F, ...Json[]]>;

export function runMicroOp(op: MicroOp, seen: Json): MicroOpResult {
  switch (op[0]) {
    case "r":
      return { ok: true, done: ["r", op[1], seen], write: null };
    case "w":
      return { ok: true, done: op, write: { value: op[2] } };
    case "append":
      return append(op, seen);
    case "include":
      return include(op, seen);
    case "add":
      return add(op, seen);
    case "pop":
    default:
      return pop(op, seen);
  }
}

export function isWrite([f]: MicroOp): boolean {
  return f !== "r";
}

/** Whether the result depends on the current value. Such an operation takes two steps: a read, then a write. */
export function isReadThenWrite([f]: MicroOp): boolean {
  return f === "add" || f === "pop" || f === "include";
}

function append(op: Op<"append">, seen: Json): MicroOpResult {
  const [, key, element] = op;
  const list = listOf(seen);
  if (list === null) return { ok: false, why: notA("a list", key, seen) };
  return { ok: true, done: op, write: { value: [...list, element] } };
}

function include(op: Op<"include">, seen: Json): MicroOpResult {
  const [, key, element] = op;
  const list = listOf(seen);
  if (list === null) return { ok: false, why: notA("a list", key, seen) };
  const there = list.some((each) => sameJson(each, element));
  return { ok: true, done: op, write: there ? null : { value: [...list, element] } };
}

function add(op: Op<"add">, seen: Json): MicroOpResult {
  const [, key, delta, min] = op;
  if (seen !== null && typeof seen !== "number") return { ok: false, why: notA("a number", key, seen) };
  const sum = (seen ?? 0) + delta;
  if (min !== undefined && sum < min) return { ok: false, why: `${key} would become ${sum}, less than ${min}` };
  return { ok: true, done: op, write: { value: sum } };
}

/** Taking from an empty list returns null and writes nothing. */
function pop([, key]: Op<"pop">, seen: Json): MicroOpResult {
  const list = listOf(seen);
  if (list === null) return { ok: false, why: notA("a list", key, seen) };
  const [first, ...rest] = list;
  if (first === undefined) return { ok: true, done: ["pop", key, null], write: null };
  return { ok: true, done: ["pop", key, first], write: { value: rest } };
}

function listOf(json: Json): readonly Json[] | null {
  if (json === null) return [];
  return isArray(json) ? json : null;
}

function notA(what: string, key: string, found: Json): string {
  const text = JSON.stringify(found);
  return `${key} is ${text.length <= 80 ? text : `${text.slice(0, 80)}...`}, not ${what}`;
}
