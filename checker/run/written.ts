/**
 * Compares replica states with the writes of the history, to find lost writes and phantom values.
 */

import { type Json, sameJson } from "../base/json.js";
import { canonical } from "../history/canonical.js";
import type { History, Operation } from "../history/operation.js";
import { endOf } from "../history/operation.js";
import { type Register, registersOf } from "../history/registers.js";
import { valueWritten } from "../model/register.js";
import type { LostWrite, Phantom } from "./convergence-details.js";
import type { Dump } from "./rounds.js";

/** Values are identified by their canonical text. This is that of the initial value. */
const INITIAL = "null";

/**
 * The interval in which a value may have been written to a key, over all its writes that did not
 * fail.
 */
interface Writers {
  /** Event index of the first invocation. */
  readonly first: number;
  /**
   * Last event index at which one of the writes may take effect; infinite if one has an unknown
   * outcome.
   */
  readonly last: number;
}

/** The values that were written to the registers of a history. */
export interface WrittenValues {
  /** By key, then by canonical value. */
  readonly byKey: ReadonlyMap<string, ReadonlyMap<string, Writers>>;
  readonly registers: readonly Register[];
  /**
   * False for keys changed by operations other than read, write and cas, whose values are not
   * known.
   */
  readonly isKnown: (key: string) => boolean;
}

export const collectWrittenValues = (history: History): WrittenValues => {
  const registers = registersOf(history);
  const byKey = new Map<string, ReadonlyMap<string, Writers>>();
  const foreign = new Set<string | null>();
  for (const register of registers) {
    if (register.isForeign) foreign.add(register.key);
    if (register.key !== null) byKey.set(register.key, writersOf(register));
  }
  return { byKey, registers, isKnown: (key) => !foreign.has(key) && !foreign.has(null) };
};

const writersOf = ({ values, writes, written }: Register): ReadonlyMap<string, Writers> => {
  const ids = values.map(canonical);
  const writers = new Map<string, Writers>();
  for (const [i, write] of writes.entries()) {
    const id = ids[written[i]!] ?? INITIAL;
    const known = writers.get(id);
    writers.set(id, {
      first: Math.min(known?.first ?? Number.POSITIVE_INFINITY, write.invoked),
      last: Math.max(known?.last ?? -1, endOf(write)),
    });
  }
  return writers;
};

export interface PhantomValue extends Phantom {
  readonly dump: Operation;
}

/**
 * Finds values in dumps that no write invoked before the end of the dump can explain. Each is
 * listed once for each key and node.
 */
export const findPhantomValues = (
  dumps: readonly Dump[],
  written: WrittenValues,
): PhantomValue[] => {
  const phantoms = new Map<string, PhantomValue>();
  for (const { node, op, state } of dumps) {
    for (const [key, { ids, values }] of state) {
      if (!written.isKnown(key)) continue;
      for (const [i, id] of ids.entries()) {
        const writers = written.byKey.get(key)?.get(id);
        if (id === INITIAL || (writers !== undefined && writers.first < endOf(op))) continue;

        const name = JSON.stringify([node, key, id]);
        const value = values[i] ?? null;
        if (!phantoms.has(name)) phantoms.set(name, { key, value, node, dump: op });
      }
    }
  }
  return [...phantoms.values()];
};

/** The first write of this value to this key that failed. */
export const findFailedWrite = (
  key: string | null,
  value: Json,
  { operations }: History,
): Operation | undefined =>
  operations.find(
    (op) =>
      op.type === "fail" && op.f !== "read" && op.key === key && sameJson(valueWritten(op), value),
  );

export interface LostWriteOperation extends LostWrite {
  readonly op: Operation;
}

/**
 * Finds acknowledged writes that are on no replica and were not overwritten, sorted by key and then
 * by invocation.
 *
 * A write is lost if every value that a replica holds for its key (the initial value if absent) was
 * written only by writes that completed before it was invoked. A later, overlapping or indefinite
 * write of a held value may have replaced it. So repeated values can hide a loss, but never cause a
 * false one.
 *
 * `replicas` is the number of nodes that should hold each key. `isWeak` is for stores that resolve
 * conflicts by a rule such as Lamport clocks, which may prefer an older value. A write is then lost
 * only if its node is known to have seen all held values before it.
 */
export const findLostWrites = (
  states: readonly Dump[],
  written: WrittenValues,
  {
    replicas = states.length,
    isWeak = false,
  }: { readonly replicas?: number; readonly isWeak?: boolean } = {},
): LostWriteOperation[] => {
  const lost: LostWriteOperation[] = [];
  for (const register of written.registers) {
    const { key, values, writes } = register;
    if (key === null || !written.isKnown(key)) continue;

    const held = new Set(
      replicasOf(key, states, replicas).flatMap(({ state }) => state.get(key)?.ids ?? INITIAL),
    );
    const writers = written.byKey.get(key);
    const explainedUntil = Math.max(-1, ...[...held].map((id) => writers?.get(id)?.last ?? -1));

    // Whether the node of a write had seen a value before it. A value that was written several
    // times may remain from any of these writes, so the node must have accepted each. For a value
    // that was written once, it is enough that the node has returned it.
    const hasSeen = ({ node, invoked }: Operation, id: string): boolean => {
      const writesOfValue = writes.filter(
        (_, i) => canonical(values[register.written[i]!] ?? null) === id,
      );
      const isEarlierAtNode = (other: Operation): boolean =>
        other.node === node && endOf(other) < invoked;
      if (writesOfValue.every(isEarlierAtNode)) return true;

      const wasRead = register.reads.some(
        (read) => read.f === "read" && isEarlierAtNode(read) && canonical(read.result) === id,
      );
      return writesOfValue.length === 1 && id !== INITIAL && wasRead;
    };

    for (const [i, op] of writes.entries()) {
      if (op.type !== "ok" || op.invoked <= explainedUntil) continue;
      if (isWeak && ![...held].every((id) => hasSeen(op, id))) continue;
      lost.push({ key, value: values[register.written[i]!] ?? null, invoked: op.invoked, op });
    }
  }

  return lost.sort((a, b) => {
    if (a.key === b.key) return a.invoked - b.invoked;
    return a.key < b.key ? -1 : 1;
  });
};

/**
 * With partial replication only the nodes that hold the key are its replicas, unless there are too
 * few of them.
 */
const replicasOf = (key: string, states: readonly Dump[], replicas: number): readonly Dump[] => {
  const holders = states.filter(({ state }) => state.has(key));
  return holders.length < replicas ? states : holders;
};

/** Counts the keys that have lost no write, and hold the value of an acknowledged one. */
export function countKeptWrites(
  states: readonly Dump[],
  { registers }: WrittenValues,
  lost: readonly LostWrite[],
): number {
  const damaged = new Set(lost.map(({ key }) => key));
  return registers.filter(({ key, writes }) => {
    if (key === null || damaged.has(key)) return false;
    const held = states.flatMap(({ state }) => state.get(key)?.ids ?? INITIAL);
    return writes.some((op) => op.type === "ok" && held.includes(canonical(valueWritten(op))));
  }).length;
}
