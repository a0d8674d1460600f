/**
 * Groups the dumps of a history into rounds. A *dump* is the state that one replica reported, and a
 * *round* has at most one dump of each replica.
 */

import { isArray, isObject } from "../base/json.js";
import { canonical } from "../history/canonical.js";
import type { FaultEvent, Json } from "../history/event.js";
import type { History, Operation } from "../history/operation.js";
import { columnsOf, FAIL, NEVER } from "../history/operation-columns.js";
import { listTrials, type RecordedWait, readRunRecord } from "./run-record.js";
import { effectsOfRow } from "./tested.js";

/** The values that one replica held for one key: never empty, sorted, distinct. */
interface KeyState {
  readonly values: readonly Json[];
  /** Canonical form of each value, in the same order. */
  readonly ids: readonly string[];
}

/**
 * The state of one replica. Keys whose only value is null are left out, because they read like keys
 * never written.
 */
export interface Dump {
  readonly node: string;
  readonly op: Operation;
  readonly state: ReadonlyMap<string, KeyState>;
  /** The whole state as a text. Two dumps have the same state if their fingerprints are equal. */
  readonly fingerprint: string;
}

/** The last event that can make replicas differ: a write that may have happened, or a fault. */
interface Disturbance {
  /** Event index; -1 if there was none. */
  readonly index: number;
  /** In ns since the start of the run. */
  readonly time: number;
  /**
   * Like `time`, without the writes after the last trial, which only show that the database works.
   */
  readonly mainTime: number;
  /** Faults that never ended. */
  readonly openFaults: readonly FaultEvent[];
}

/** The dumps of a history and the last disturbance before the final ones. */
export interface DumpRounds {
  readonly nodes: readonly string[];
  readonly disturbance: Disturbance;
  /** The successful dumps of each round that began after the disturbance. */
  readonly rounds: readonly (readonly Dump[])[];
  /** All successful dumps, including those before the disturbance. */
  readonly dumps: readonly Dump[];
}

/**
 * Collects the dumps and groups the final ones. `wait` is the comparison of the replicas that ends
 * the history, if kvtest recorded one.
 */
export const collectDumpRounds = (history: History, wait: RecordedWait | null): DumpRounds => {
  const disturbance = findLastDisturbance(history);
  const attempts = (history.dumps ?? []).filter((op) => op.node !== null);
  const dumps = new Map<Operation, Dump>();
  for (const op of attempts) {
    const dump = parseDump(op);
    if (dump !== null) dumps.set(op, dump);
  }

  return {
    nodes: wait?.nodes.toSorted() ?? nodesOf(history),
    disturbance,
    rounds: groupIntoRounds(
      attempts.filter((op) => op.invoked > Math.max(disturbance.index, wait?.from ?? -1)),
      dumps,
    ),
    dumps: [...dumps.values()],
  };
};

/**
 * A new round starts when a node is dumped again. Failed dumps count as attempts of their round.
 */
const groupIntoRounds = (
  attempts: readonly Operation[],
  dumps: ReadonlyMap<Operation, Dump>,
): Dump[][] => {
  const rounds: { readonly nodes: Set<string>; readonly dumps: Dump[] }[] = [];
  for (const op of attempts) {
    if (op.node === null) continue;
    let round = rounds.at(-1);
    if (round === undefined || round.nodes.has(op.node)) {
      round = { nodes: new Set(), dumps: [] };
      rounds.push(round);
    }

    round.nodes.add(op.node);
    const dump = dumps.get(op);
    if (dump !== undefined) round.dumps.push(dump);
  }
  return rounds.map((round) => round.dumps);
};

/** All nodes named by operations and dumps, sorted. */
const nodesOf = (history: History): string[] => {
  const { node, nodes } = columnsOf(history);
  const asked = [...new Set(node)].flatMap((position) => nodes[position] ?? []);
  const dumped = (history.dumps ?? []).flatMap((dump) => dump.node ?? []);
  return [...new Set([...asked, ...dumped])].sort();
};

/** Finds the latest fault event or operation that may have changed the state of a replica. */
const findLastDisturbance = (history: History): Disturbance => {
  const columns = columnsOf(history);
  const { count, f, names, type, invoked, completed, invokedTime, completedTime } = columns;
  const declared = readRunRecord(history)?.operations;
  const finalFrom = listTrials(history).at(-1)!.reverted;

  let index = -1;
  let time = 0;
  let mainTime = 0;
  const noteDisturbance = (eventIndex: number, eventTime: number): void => {
    if (eventIndex < finalFrom) mainTime = Math.max(mainTime, eventTime);
    if (eventIndex <= index) return;
    index = eventIndex;
    time = eventTime;
  };

  const isPlainRead = names.map((name) => name === "read");
  for (let row = 0; row < count; row++) {
    if (isPlainRead[f[row]!] === true || type[row] === FAIL) continue;

    // After the last trial, only writes count, because a workload's final reads may have any name.
    if (invoked[row]! > finalFrom && !effectsOfRow(columns, row, declared).writes) continue;

    if (completed[row] === NEVER) noteDisturbance(invoked[row]!, invokedTime[row]!);
    else noteDisturbance(completed[row]!, completedTime[row]!);
  }

  const openFaults = new Map<string, FaultEvent>();
  for (const event of history.faults) {
    noteDisturbance(event.index, event.time);
    if (event.phase === "begin") openFaults.set(event.fault, event);
    else openFaults.delete(event.fault);
  }
  return { index, time, mainTime, openFaults: [...openFaults.values()] };
};

/** Returns null if the dump failed or did not return an object with keys. */
export const parseDump = (op: Operation): Dump | null => {
  const { node, result } = op;
  if (op.type !== "ok" || node === null || !isObject(result)) return null;

  const state = new Map<string, KeyState>();
  const fingerprint: string[] = [];
  for (const [key, siblings] of Object.entries(result).sort(([a], [b]) => (a < b ? -1 : 1))) {
    const byId = new Map(
      (isArray(siblings) ? siblings : [siblings]).map((value) => [canonical(value), value]),
    );
    const ids = [...byId.keys()].sort();
    const isAbsent = ids.length === 0 || (ids.length === 1 && ids[0] === "null");
    if (isAbsent) continue;
    state.set(key, { ids, values: ids.map((id) => byId.get(id) ?? null) });
    fingerprint.push(`${JSON.stringify(key)}:${ids.join(",")}`);
  }
  return { node, op, state, fingerprint: fingerprint.join(";") };
};
