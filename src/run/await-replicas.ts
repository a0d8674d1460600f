/**
 * Reads the state of every replica until they agree.
 *
 * A timeout alone proves nothing: TCP retransmits late after a long partition, and a replica may have much to catch up on. So
 * kvtest writes new keys (probes). A replica has diverged if it gets them and still lacks old writes, or if it stays without
 * them for as long as a recovery may take.
 */

import { isArray, type Json, type JsonObject } from "../../checker/base/json.js";
import { canonical } from "../../checker/history/canonical.js";
import type { ReplicaWait } from "../../checker/run/run-record.js";
import type { Time } from "../../nemesis/index.js";
import { sleepUntil } from "../../nemesis/timeout.js";
import type { Client, Completion } from "../core/client.js";
import type { Invocation } from "../workload/generator.js";
import type { HistoryWriter } from "./history-writer.js";
import type { RunTracker } from "./run-tracker.js";

export interface AwaitReplicasOptions {
  readonly nodes: readonly string[];
  /** The number of nodes that hold each key; null: all. */
  readonly replicas: number | null;
  /** Opens a client for reads and dumps of this node. */
  readonly open: (node: string) => Client;
  /** false: a dump is made by reading every key. */
  readonly hasDump: boolean;
  /** Writes a value to a key that the workload does not use. Resolves with whether that was acknowledged. */
  readonly writeProbe: (node: string, key: string) => Promise<boolean>;
  /** Called once if the replicas rest without agreeing. Some databases repair a key only when it is read. */
  readonly repair: () => Promise<void>;
  /** The first of as many unused process numbers as there are nodes. */
  readonly firstProcess: number;
  /** How long to wait without any progress, ms. */
  readonly timeoutMs: () => number;
  /** The same while new writes do not reach every replica. */
  readonly recoveryMs: () => number;
  readonly history: HistoryWriter;
  readonly tracker: RunTracker;
  readonly time: Time;
  readonly signal: AbortSignal;
}

/** Replicas that change for this many timeouts never come to rest. */
const TIMEOUTS_MAX = 6;
/** Replicas that have not changed for this long get the repair, and then a probe at this interval. */
const REST_MS = 500;
/** A write that every replica lacks is not on its way between them, so it is not waited for as long. */
const LOST_AFTER_MS = 3000;
/** Keys that begin with it are not part of the state of a replica. */
export const PROBE_PREFIX = "probe";

/** Key -> its values; several if they are concurrent. */
type State = ReadonlyMap<string, readonly Json[]>;

/** Records each dump in the history. Null if the signal was aborted. */
export async function awaitReplicas(options: AwaitReplicasOptions): Promise<Omit<ReplicaWait, "skipped"> | null> {
  const { nodes, replicas, timeoutMs, tracker, time, signal } = options;
  const holders = replicas ?? nodes.length;
  const readers = nodes.map((node, i) => new StateReader(options, node, options.firstProcess + i));
  const startMs = time.nowMs();
  let progressMs = startMs;
  let probedMs = startMs;
  let isRepaired = false;
  let isReplicating = false;
  /** The acknowledged probes of each attempt. */
  const probes: (readonly string[])[] = [];
  const end = (outcome: ReplicaWait["outcome"], behind: readonly string[] = []) => {
    const waitedMs = Math.round(time.nowMs() - (outcome === "stalled" ? progressMs : startMs));
    return { outcome, waitedMs, nodes, behind, replicas };
  };
  try {
    for (let pauseMs = 50; !signal.aborted; pauseMs = Math.min(1000, pauseMs * 1.6)) {
      const roundMs = time.nowMs();
      const recent = probes.slice(-PROBES_READ).flat();
      const changes = await Promise.all(readers.map((reader) => reader.read(isReplicating ? [] : recent)));
      if (signal.aborted) break;
      const states = readers.map(({ state }) => state);
      const areEqual = allAgree(states, holders);
      const valuesOf = (key: string) => states.find((state) => state?.has(key))?.get(key) ?? [null];
      if (areEqual && tracker.containsLatestWrites(valuesOf)) return end("agreed");
      const hasArrived = (key: string): boolean => readers.filter((reader) => reader.probes.has(key)).length >= holders;
      const hasResumed: boolean = !isReplicating && probes.some((keys) => keys.every(hasArrived));
      isReplicating ||= hasResumed;
      if (hasResumed || changes.includes(true)) progressMs = time.nowMs();
      const waitMs = isReplicating ? Math.min(timeoutMs(), areEqual ? LOST_AFTER_MS : Infinity) : options.recoveryMs();
      if (roundMs - progressMs >= waitMs) {
        if (tracker.isDecided) return end("abandoned");
        if (probes.length === 0) return end("not-replicating");
        // The latest probes have not been looked for yet.
        const missed = isReplicating ? [] : (probes.at(-2) ?? probes[0]!).filter((key) => !hasArrived(key));
        const behind = readers.filter((reader) => missed.some((key) => !reader.probes.has(key)));
        return end(
          "stalled",
          behind.map(({ node }) => node),
        );
      }
      if (roundMs - startMs > TIMEOUTS_MAX * timeoutMs() + options.recoveryMs()) return end("changing");
      if (!isRepaired && roundMs - progressMs >= REST_MS) {
        isRepaired = true;
        await options.repair();
        progressMs = time.nowMs();
        continue;
      }
      if (isRepaired && !isReplicating && roundMs - probedMs >= REST_MS) {
        probedMs = roundMs;
        const keys = nodes.map((_, i) => `${PROBE_PREFIX}${Math.round(roundMs - startMs)}x${i}`);
        const written = await Promise.all(nodes.map((node, i) => options.writeProbe(node, keys[i]!)));
        if (written.includes(true)) probes.push(keys.filter((_, i) => written[i] === true));
      }
      await sleepUntil(time.nowMs() + pauseMs, signal, time);
    }
    return null;
  } finally {
    for (const reader of readers) reader.close();
  }
}

/** Without a dump, only the probes of so many attempts are looked for. */
const PROBES_READ = 10;
/** Without a dump: clients per node, and attempts per key. */
const CLIENTS = 4;
const ATTEMPTS = 3;

/** Reads the state of one node. */
class StateReader {
  readonly node: string;
  /** Without the probes; null: the latest attempt failed. */
  state: State | null = null;
  /** The probes that the node has shown. */
  readonly probes = new Set<string>();
  readonly #options: AwaitReplicasOptions;
  readonly #process: number;
  readonly #clients: readonly Client[];
  #fingerprint: string | null = null;

  constructor(options: AwaitReplicasOptions, node: string, process: number) {
    this.node = node;
    this.#options = options;
    this.#process = process;
    this.#clients = Array.from({ length: options.hasDump ? 1 : CLIENTS }, () => options.open(node));
  }

  /** Resolves with whether the state differs from the one that was last read. */
  async read(probes: readonly string[]): Promise<boolean> {
    const { history, hasDump, tracker } = this.#options;
    const op: Invocation = { process: this.#process, f: "dump", key: null, value: null, time: 0 };
    const { index } = history.invoke(op, this.node);
    const done = await (hasDump ? this.#clients[0]!.invoke(op, index) : this.#readKeys([...tracker.keys, ...probes]));
    if (done.type !== "ok") {
      history.complete(op, done);
      this.state = null;
      return false;
    }
    // Clients return an object for a dump.
    const all = Object.entries((done.value ?? {}) as JsonObject);
    for (const [key] of all) if (key.startsWith(PROBE_PREFIX)) this.probes.add(key);
    const entries = all.filter(([key]) => !key.startsWith(PROBE_PREFIX));
    history.complete(op, { ...done, value: Object.fromEntries(entries) });
    const lists = entries.map(([key, held]) => [key, isArray(held) ? held : [held]] as const);
    this.state = new Map(lists.filter(([, values]) => values.some((value) => value !== null)));
    const before = this.#fingerprint;
    this.#fingerprint = [...this.state]
      .map(([key, values]) => `${key} ${identify(values)}`)
      .sort()
      .join("\n");
    return before !== this.#fingerprint;
  }

  async #readKeys(keys: readonly string[]): Promise<Completion> {
    const state: [string, Json][] = [];
    const failures: Completion[] = [];
    const pending = keys.values();
    await Promise.all(
      this.#clients.map(async (client) => {
        for (const key of pending) {
          const read = () => client.invoke({ process: this.#process, f: "read", key, value: null, time: 0 });
          let done = await read();
          for (let n = 1; n < ATTEMPTS && done.type !== "ok" && state.length > 0; n++) done = await read();
          if (done.type !== "ok") failures.push(done);
          else if (done.value !== null) state.push([key, done.siblings ?? [done.value]]);
          if (failures.length > 0 || this.#options.signal.aborted) return;
        }
      }),
    );
    const { node } = this;
    if (this.#options.signal.aborted) return { type: "fail", value: null, node, error: "interrupted" };
    return failures[0] ?? { type: "ok", value: Object.fromEntries(state), node };
  }

  close(): void {
    for (const client of this.#clients) client.close();
  }
}

/** The order of concurrent values does not matter. */
const identify = (values: readonly Json[]): string => values.map(canonical).sort().join();

/** Whether every key is on enough replicas, with the same values on all of them. */
function allAgree(states: readonly (State | null)[], holders: number): boolean {
  if (states.includes(null)) return false;
  const keys = new Set(states.flatMap((state) => [...state!.keys()]));
  return [...keys].every((key) => {
    const held = states.flatMap((state) => (state!.has(key) ? [identify(state!.get(key)!)] : []));
    return held.length >= holders && new Set(held).size === 1;
  });
}
