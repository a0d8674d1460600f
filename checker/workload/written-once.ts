/** Parses transactions that either write or read keys, each of which is written once. Used by long fork and causal reverse. */

import { canonical } from "../history/canonical.js";
import type { Json } from "../history/event.js";
import { addTo } from "../base/lists.js";
import { copyOperation, endOf, type History, type Operation } from "../history/operation.js";
import type { Verdict } from "../verdict.js";
import { isArray } from "../base/json.js";
import { collectWitness } from "./evidence.js";

export interface KeyWrite {
  readonly op: Operation;
  readonly key: Json;
  readonly value: Json;
}

export interface GroupRead {
  readonly op: Operation;
  /** The sorted canonical keys as one string; equal for reads of the same keys. */
  readonly group: string;
  /** By position in `keys`: the write that was seen; null if the key was still unwritten. */
  readonly seen: readonly (KeyWrite | null)[];
  readonly keys: readonly string[];
}

/** A read of a value that no write can explain. */
interface PhantomRead {
  readonly op: Operation;
  readonly key: Json;
  readonly value: Json;
  /** The write of that key, if any: it failed, wrote another value, or began after the read. */
  readonly write: Operation | null;
}

export interface WriteOnceHistory {
  /** By canonical key, including failed writes. */
  readonly writes: ReadonlyMap<string, KeyWrite>;
  /** ok reads without phantom values. */
  readonly reads: readonly GroupRead[];
  readonly phantoms: readonly PhantomRead[];
  /** Why the history cannot be checked; null if it can. */
  readonly problem: { readonly op: Operation; readonly why: string } | null;
}

/**
 * Jepsen records a `write` of an id, and a `read` that lists the ids under its key. These are transactions on one key for
 * each id, in which a read covers all ids.
 */
function toTransactions(operations: readonly Operation[]): readonly Operation[] {
  const nameOf = (key: string | null, id: Json): Json => (key === null ? id : `${key}/${canonical(id)}`);
  const ids = new Map<string | null, Json[]>();
  for (const { f, key, value } of operations) if (f === "write") addTo(ids, key, value);
  return operations.map((op) => {
    if (op.f === "write") return copyOperation(op, { value: [["w", nameOf(op.key, op.value), true]] });
    if (op.f !== "read") return op;
    const listed = op.result ?? [];
    const read = (value: Json) => (id: Json) => ["r", nameOf(op.key, id), value];
    const all = (ids.get(op.key) ?? []).map(read(null));
    return copyOperation(op, { value: all, result: isArray(listed) ? [...all, ...listed.map(read(true))] : listed });
  });
}

/** Uses all operations whose value is a list of micro-operations [f, key, value], or else the writes and reads of ids. */
export const parseWriteOnceHistory = (history: History): WriteOnceHistory => {
  const { operations } = history;
  const hasSteps = operations.some(({ value }) => parseMicroOps(value) !== null);
  const writes = new Map<string, KeyWrite>();
  const readers: Operation[] = [];
  const reject = (op: Operation, why: string): WriteOnceHistory => ({
    writes,
    reads: [],
    phantoms: [],
    problem: { op, why },
  });
  for (const op of hasSteps ? operations : toTransactions(operations)) {
    const mops = parseMicroOps(op.value);
    if (mops === null) continue;
    const kinds = new Set(mops.map(([f]) => f));
    if (kinds.size === 1 && kinds.has("r")) {
      readers.push(op);
      continue;
    }
    if (kinds.size > 1 || !kinds.has("w"))
      return reject(op, `${JSON.stringify(op.value)}: expected writes only or reads only`);
    for (const [, key, value] of mops) {
      const name = canonical(key);
      if (writes.has(name)) return reject(op, `writes key ${name} again, expected one write per key`);
      if (value === null) return reject(op, `writes null to ${name}, which is also the initial value`);
      writes.set(name, { op, key, value });
    }
  }
  const reads: GroupRead[] = [];
  const phantoms: PhantomRead[] = [];
  for (const op of readers) {
    if (op.type !== "ok") continue;
    const mops = parseMicroOps(op.result);
    if (mops === null) return reject(op, `read ${JSON.stringify(op.result)}, expected micro-operations`);
    const found = readOf(op, mops, writes);
    phantoms.push(...found.phantoms);
    if (found.phantoms.length === 0) reads.push(found.read);
  }
  return { writes, reads, phantoms, problem: null };
};

const readOf = (
  op: Operation,
  mops: readonly MicroOp[],
  writes: ReadonlyMap<string, KeyWrite>,
): { readonly read: GroupRead; readonly phantoms: readonly PhantomRead[] } => {
  const seen = new Map<string, KeyWrite | null>();
  const phantoms: PhantomRead[] = [];
  for (const [, key, value] of mops) {
    const name = canonical(key);
    const write = writes.get(name) ?? null;
    if (value === null) {
      seen.set(name, seen.get(name) ?? null);
      continue;
    }
    const real = write !== null && write.op.type !== "fail" && canonical(write.value) === canonical(value);
    if (real && write.op.invoked < endOf(op)) seen.set(name, write);
    else phantoms.push({ op, key, value, write: write?.op ?? null });
  }
  const keys = [...seen.keys()].sort();
  return { read: { op, group: keys.join("\n"), keys, seen: keys.map((key) => seen.get(key) ?? null) }, phantoms };
};

/** Several operations that contradict each other. */
export interface Contradiction<Shown> {
  readonly shown: Shown & { readonly because: string };
  readonly proof: readonly Operation[];
}

/** The verdict for contradictions and phantom values; null if there are none. `what` describes the contradictions. */
export const refute = <Details>(
  checker: string,
  what: string,
  found: readonly Contradiction<unknown>[],
  { phantoms }: WriteOnceHistory,
  details: Details,
): Verdict<Details> | null => {
  if (found.length + phantoms.length === 0) return null;
  const parts = [
    ...found.slice(0, 1).map(({ shown }) => `${what}: ${shown.because}`),
    ...phantoms.slice(0, 1).map(describePhantomRead),
  ];
  const proof = [...found.flatMap((each) => each.proof), ...phantoms.map(({ op }) => op)];
  return { status: "invalid", checker, because: parts.join("; "), witness: collectWitness(proof), details };
};

const describePhantomRead = ({ op, key, value, write }: PhantomRead): string => {
  const why =
    write === null
      ? "which was never written"
      : `but the write of that key (#${write.invoked}) failed, wrote another value or began later`;
  return `client ${op.process} read ${JSON.stringify(key)} = ${JSON.stringify(value)} (#${op.invoked}), ${why}`;
};

export type MicroOp = readonly [f: string, key: Json, value: Json];

/** null if the value is not a list of micro-operations. */
export const parseMicroOps = (value: Json): readonly MicroOp[] | null => {
  if (value === null || !isArray(value) || value.length === 0) return null;
  const mops: MicroOp[] = [];
  for (const mop of value) {
    if (mop === null || !isArray(mop)) return null;
    const [f, key = null, argument = null] = mop;
    if (typeof f !== "string") return null;
    mops.push([f, key, argument]);
  }
  return mops;
};
