/** The latest states of the replicas, and the probes that were sent to them. */

import { sumBy } from "es-toolkit";
import type { Json } from "../../checker/base/json.js";
import { canonical } from "../../checker/history/canonical.js";
import type { ReplicaWait } from "../../checker/run/run-record.js";
import { PROBE_PREFIX } from "../core/encoding.js";
import type { WaitState } from "../core/log.js";
import { DumpCheck } from "./partial-dump.js";
import { type Change, CLIENTS_PER_NODE, identify, type Replicas } from "./replicas.js";
import type { Run } from "./run-context.js";

/** Without a dump, only the probes of this many latest attempts are looked for. */
const PROBES_READ = 10;
/** The process of the first replica's dumps. No client ever gets such a high number. */
const DUMP_PROCESS = 1e9;
/** The record of lost writes (the shortfall) names at most this many keys as examples. */
const EXAMPLE_KEYS = 10;

export class Comparison {
  readonly dumps: DumpCheck;
  /** The keys on which the replicas differ. All keys do while a replica cannot be read. */
  differing: readonly string[] = [];
  /** Whether every replica has answered in the latest attempt. */
  isRead = false;
  /** Whether the probes of some attempt have reached every replica. */
  isReplicating = false;
  /** Whether some replica has gone back to an earlier state since then. */
  #isAlternating = false;
  /** Whether the latest probes were all refused. */
  #refusesWrites = false;
  readonly #run: Run;
  readonly #replicas: Replicas;
  readonly #keys: readonly string[];
  /** The number of nodes that must hold each key. */
  readonly #holders: number;
  /** The keys of the acknowledged probes of each attempt. */
  readonly #probes: (readonly string[])[] = [];

  constructor(run: Run, replicas: Replicas, keys: readonly string[]) {
    this.#run = run;
    this.#replicas = replicas;
    this.#keys = keys;
    this.dumps = new DumpCheck(run);
    this.#holders = run.clients.replicas ?? replicas.readers.length;
  }

  /** Whether new writes arrive and the replicas are equal, so that what they lack is lost. */
  get isLoss(): boolean {
    return this.isReplicating && this.differing.length === 0 && !this.#isAlternating;
  }

  /** Whether every replica answers, and no attempt to write has just failed. */
  get isServing(): boolean {
    return this.isRead && !this.#refusesWrites;
  }

  get hasProbed(): boolean {
    return this.#probes.length > 0;
  }

  /**
   * Reads the keys that are not settled yet. Resolves with the greatest change of a state. That
   * probes have begun to arrive is a new one.
   */
  async read(): Promise<Change> {
    const { readers, isLast } = this.#replicas;
    const probes = this.isReplicating ? [] : this.#probes.slice(-PROBES_READ).flat();

    // The workers share one iterator, so each replica is read once.
    const changes: Change[] = [];
    const pending = readers.entries();
    const work = async (): Promise<void> => {
      for (const [i, reader] of pending) {
        changes.push(await reader.read(this.#keys, probes, DUMP_PROCESS + i, isLast));
      }
    };
    const replicasAtOnce = Math.max(1, this.#run.rate.requestsAtOnce / CLIENTS_PER_NODE);
    await Promise.all(readers.slice(0, replicasAtOnce).map(work));

    this.isRead = readers.every(({ state }) => state !== null);
    const held = new Set(readers.flatMap(({ state }) => [...(state?.keys() ?? [])]));
    this.differing = this.isRead
      ? [...held].filter((key) => this.#differs(key))
      : [...this.#keys, ...held, ""];
    if (this.isRead) {
      for (const reader of readers) reader.forget([...this.differing, ...this.#listIncomplete()]);
    }

    if (this.isRead && this.#replicas.source === "dump") {
      const { ledger } = this.#run.tracker;
      const lacking = this.#keys.filter((key) => ledger.isPresent(key) && !held.has(key));
      const unseen = probes.filter((key) => readers.every((reader) => !reader.probes.has(key)));
      await this.dumps.inspect([...lacking, ...unseen]);
    }

    // If only some nodes hold each key, the probes so far may have avoided the node that is behind.
    const hasResumed =
      !this.isReplicating &&
      readers.every((reader) => reader.probes.size > 0 || reader.state?.size === 0) &&
      this.#probes.some((keys) => keys.every((key) => this.#hasArrived(key)));
    this.#isAlternating ||= this.isReplicating && changes.includes("repeated");
    this.isReplicating ||= hasResumed;
    if (hasResumed || changes.includes("new")) return "new";
    return changes.includes("repeated") ? "repeated" : "none";
  }

  isAgreed(): boolean {
    return this.differing.length === 0 && this.#listIncomplete().length === 0;
  }

  /** Counts the keys that are settled. */
  describe(): WaitState {
    const of = this.#keys.length;
    if (!this.isRead) {
      const unread = this.#replicas.readers.filter(({ state }) => state === null);
      const missing = unread.map(({ node, error }) => `${node}: ${error ?? "not read yet"}`);
      return { done: 0, of, missing };
    }

    const describeHolders = (key: string): string =>
      this.#replicas.readers
        .map(
          ({ node, state }) =>
            `${node} has ${state?.get(key)?.map(canonical).join(" and ") || "nil"}`,
        )
        .join(", ");
    const open = new Set([...this.differing, ...this.#listIncomplete()]);
    return {
      done: this.#keys.filter((key) => !open.has(key)).length,
      of,
      missing: [...open].map((key) => `${key}: ${describeHolders(key)}`),
    };
  }

  /** Whether every replica was read, and some acknowledged write is missing from all of them. */
  lacksWrites(): boolean {
    return this.isRead && this.#listIncomplete().length > 0;
  }

  /** Writes a new key through the node of each client, unless earlier probes have arrived. */
  async writeProbes(): Promise<void> {
    const { prober, clients, history } = this.#run;
    if (this.isReplicating || prober === null) return;
    const keys = clients.homes.map((_, i) => `${PROBE_PREFIX}${history.events}x${i}`);
    const answers = await Promise.all(
      clients.homes.map((node, i) => prober.send("write", node, "routed", keys[i])),
    );
    const written = keys.filter((_, i) => answers[i]!.type === "ok");
    this.#refusesWrites = written.length === 0;
    if (written.length > 0) this.#probes.push(written);
  }

  /**
   * The nodes that new writes did not reach. The latest probes may not have been looked for yet, so
   * they do not count.
   */
  listBehind(): readonly string[] {
    const missed = this.isReplicating
      ? []
      : (this.#probes.at(-2) ?? this.#probes[0]!).filter((key) => !this.#hasArrived(key));
    return this.#replicas.readers.flatMap(({ node, probes }) =>
      missed.some((key) => !probes.has(key)) ? node : [],
    );
  }

  /**
   * Counts the writes that no replica has, and does not expect them any more. Returns null if a
   * replica may still have or get them.
   */
  takeShortfall(outcome: ReplicaWait["outcome"]): NonNullable<ReplicaWait["shortfall"]> | null {
    const { ledger } = this.#run.tracker;
    const isAtRest =
      outcome === "stalled" || (outcome !== "changing" && this.differing.length === 0);
    if (!this.isRead || !isAtRest) return null;

    const shortfalls = this.#listIncomplete().map((key) => ({
      key,
      ...ledger.compare(key, this.#listValues(key))!,
    }));
    for (const { key } of shortfalls) ledger.accept(key, this.#listValues(key));
    return {
      lost: sumBy(shortfalls, ({ lost }) => lost),
      invoked: shortfalls.flatMap(({ invoked }) => invoked ?? []),
      older: shortfalls.filter(({ isOlder }) => isOlder).length,
      keys: shortfalls.slice(0, EXAMPLE_KEYS).map(({ key }) => key),
    };
  }

  /** The keys for which no replica shows all acknowledged writes. */
  #listIncomplete(): readonly string[] {
    return this.#keys.filter(
      (key) => this.#run.tracker.ledger.compare(key, this.#listValues(key)) !== null,
    );
  }

  /** The values that any replica holds for the key, and null if too few replicas hold the key. */
  #listValues(key: string): readonly Json[] {
    const held = this.#listHeld(key);
    const values = held.flat();
    return held.length < this.#holders ? [...values, null] : values;
  }

  /** The values of the key at each replica that has the key. */
  #listHeld(key: string): readonly (readonly Json[])[] {
    return this.#replicas.readers
      .map(({ state }) => state?.get(key))
      .filter((values) => values !== undefined);
  }

  #differs(key: string): boolean {
    const held = this.#listHeld(key);
    return held.length < this.#holders || new Set(held.map(identify)).size > 1;
  }

  #hasArrived(key: string): boolean {
    return this.#replicas.readers.filter(({ probes }) => probes.has(key)).length >= this.#holders;
  }
}
