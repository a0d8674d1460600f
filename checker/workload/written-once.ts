/**
 * Parses transactions that either write or read keys, each of which is written once. Used by long
 * fork and causal reverse.
 */

import { canonical } from "../history/canonical.js";
import type { Json } from "../history/event.js";
import { addTo } from "../base/lists.js";
import {
  clientOf,
  copyOperation,
  endOf,
  type History,
  type Operation,
} from "../history/operation.js";
import type { Verdict } from "../verdict.js";
import { isArray } from "../base/json.js";
import { formatCount } from "../base/text.js";
import {
  collectWitness,
  listInvocations,
  type Finding,
  type FindingDetails,
  summarizeFindings,
  unknownVerdict,
  unsupportedHistory,
} from "./evidence.js";

/** The one write of a key. */
export interface KeyWrite {
  readonly op: Operation;
  readonly key: Json;
  readonly value: Json;
}

/** A transaction that read several keys. */
export interface GroupRead {
  readonly op: Operation;
  /** The sorted canonical keys as one string; equal for reads of the same keys. */
  readonly group: string;
  /** By position in `keys`: the write that was seen; null if the key was still unwritten. */
  readonly seen: readonly (KeyWrite | null)[];
  readonly keys: readonly string[];
}

interface WriteOnceHistory {
  /** By canonical key, including failed writes. */
  readonly writes: ReadonlyMap<string, KeyWrite>;
  /** The successful reads, without those that returned a phantom value. */
  readonly reads: readonly GroupRead[];
  readonly phantoms: readonly Finding[];
  /** Why the history cannot be checked; null if it can. */
  readonly problem: { readonly op: Operation; readonly why: string } | null;
}

/**
 * Jepsen records a `write` of an id, and a `read` that lists the ids under its key. These are
 * transactions on one key for each id, in which a read covers all ids.
 */
function toTransactions(operations: readonly Operation[]): readonly Operation[] {
  const nameOf = (key: string | null, id: Json): Json =>
    key === null ? id : `${key}/${canonical(id)}`;
  const ids = new Map<string | null, Json[]>();
  for (const { f, key, value } of operations) if (f === "write") addTo(ids, key, value);

  return operations.map((op) => {
    if (op.f === "write") {
      return copyOperation(op, { value: [["w", nameOf(op.key, op.value), true]] });
    }
    if (op.f !== "read") return op;

    const listed = op.result ?? [];
    const read = (value: Json) => (id: Json) => ["r", nameOf(op.key, id), value];
    const all = (ids.get(op.key) ?? []).map(read(null));
    return copyOperation(op, {
      value: all,
      result: isArray(listed) ? [...all, ...listed.map(read(true))] : listed,
    });
  });
}

/**
 * Uses all operations whose value is a list of micro-operations [f, key, value], or else the writes
 * and reads of ids.
 */
const parseWriteOnceHistory = (history: History): WriteOnceHistory => {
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
    if (kinds.size > 1 || !kinds.has("w")) {
      return reject(op, `${JSON.stringify(op.value)}: expected writes only or reads only`);
    }

    for (const [, key, value] of mops) {
      const name = canonical(key);
      if (writes.has(name)) {
        return reject(op, `writes key ${name} again, expected one write per key`);
      }
      if (value === null) {
        return reject(op, `writes null to ${name}, which is also the initial value`);
      }
      writes.set(name, { op, key, value });
    }
  }

  const reads: GroupRead[] = [];
  const phantoms: Finding[] = [];
  for (const op of readers) {
    if (op.type !== "ok") continue;
    const mops = parseMicroOps(op.result);
    if (mops === null) {
      return reject(op, `read ${JSON.stringify(op.result)}, expected micro-operations`);
    }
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
): { readonly read: GroupRead; readonly phantoms: readonly Finding[] } => {
  const seen = new Map<string, KeyWrite | null>();
  const phantoms: Finding[] = [];
  for (const [, key, value] of mops) {
    const name = canonical(key);
    const write = writes.get(name) ?? null;
    if (value === null) {
      seen.set(name, seen.get(name) ?? null);
      continue;
    }

    const real =
      write !== null && write.op.type !== "fail" && canonical(write.value) === canonical(value);
    if (real && write.op.invoked < endOf(op)) seen.set(name, write);
    else phantoms.push(describePhantomRead(op, { key, value, write }));
  }

  const keys = [...seen.keys()].sort();
  return {
    read: { op, group: keys.join("\n"), keys, seen: keys.map((key) => seen.get(key) ?? null) },
    phantoms,
  };
};

/**
 * The verdict of a checker. `find` returns the contradictions between the reads, and `describe`
 * says what they are. Only reads that saw a part of their keys can show one.
 */
export function judgeWriteOnce(
  history: History,
  { checker, find, describe, confirm }: WriteOnceChecker,
): Verdict<FindingDetails> {
  const once = parseWriteOnceHistory(history);
  const { reads, phantoms, problem } = once;
  const found = find(once);
  const details = summarizeFindings([...found, ...phantoms]);

  if (problem !== null) return unsupportedHistory(checker, problem.op, problem.why, details);

  const parts = [
    ...found.slice(0, 1).map(({ because }) => `${describe(found.length)}: ${because}`),
    ...phantoms.slice(0, 1).map(({ because }) => because),
  ];
  const witness = collectWitness([...found, ...phantoms].flatMap(({ proof }) => proof));
  const example = listInvocations([found, phantoms].flatMap(([first]) => first?.proof ?? []));
  if (parts.length > 0) {
    return { status: "invalid", checker, because: parts.join("; "), witness, example, details };
  }

  const partial = reads.filter(
    ({ seen }) => seen.includes(null) && seen.some((write) => write !== null),
  ).length;
  if (partial === 0) {
    const because = `none of ${formatCount(reads.length, "read")} saw only a part of its keys`;
    return unknownVerdict(checker, because, details);
  }

  const because = confirm(formatCount(partial, "read"));
  return { status: "valid", checker, because, witness, details };
}

interface WriteOnceChecker {
  readonly checker: string;
  readonly find: (once: WriteOnceHistory) => readonly Finding[];
  readonly describe: (count: number) => string;
  /** Says what these reads show if there is no contradiction. */
  readonly confirm: (reads: string) => string;
}

/** `write` is the write of that key, if there is one. */
const describePhantomRead = (
  op: Operation,
  { key, value, write }: Omit<KeyWrite, "op"> & { write: KeyWrite | null },
): Finding => {
  const why =
    write === null
      ? "which was never written"
      : `but the write of that key (#${write.op.invoked}) failed, wrote another value or began later`;
  const because = `client ${clientOf(op)} read ${JSON.stringify(key)} = ${JSON.stringify(value)} (#${op.invoked}), ${why}`;
  return { kind: "phantom", because, proof: [op] };
};

export type MicroOp = readonly [f: string, key: Json, value: Json];

/** Returns null if the value is not a list of micro-operations. */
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
