/**
 * `broken-store.mjs` in virtual time: three nodes, of which every operation needs two. It has those of
 * its defects that are wrong answers or hangs.
 */

import type { Json } from "../../checker/base/json.js";
import type { Target } from "../../nemesis/system.js";
import { PROBE_PREFIX } from "../../src/core/encoding.js";
import { MIXES } from "../../src/core/plan/mixes.js";
import type { DatabaseClient } from "../../src/store/database/database-client.js";
import { type Library, runService } from "./virtual-service.js";

export const VIRTUAL_DEFECTS = [
  "one-hangs",
  "only-one-serves",
  "turns-read-only",
  "caches-reads",
  "confuses-keys",
  "expires-keys",
  "evicts-keys",
  "never-joins",
  "drops-one-write-in-100",
  "never-catches-up",
  "deadlocks-without-quorum",
  "read-only-after-partition",
  "read-only-after-restart",
  "unreadable-after-restart",
  "loses-last-writes",
  "corrupts-at-restart",
] as const;
type Defect = (typeof VIRTUAL_DEFECTS)[number];

interface Entry {
  readonly value: Json;
  readonly clock: number;
}

class Node {
  readonly name: string;
  /** What the node has stored, in that order. It survives a restart. */
  log: [key: string, entry: Entry][] = [];
  entries = new Map<string, Entry>();
  readonly cache = new Map<string, { readonly value: Json; readonly atMs: number }>();
  readonly usedAtMs = new Map<string, number>();
  isUp = true;
  isRestarted = false;
  hasLostQuorum = false;
  /** The requests and the writes of the workload, without those of probes. */
  requests = 0;
  writes = 0;

  constructor(name: string) {
    this.name = name;
  }
}

class QuorumStore {
  readonly nodes = ["n1", "n2", "n3"].map((name) => new Node(name));
  readonly #defect: Defect | null;
  #clock = 0;

  constructor(defect: Defect | null) {
    this.#defect = defect;
  }

  openClient(library: Library): DatabaseClient {
    const node = this.nodes.find(({ name }) => name === library.node)!;
    const serve = <T>(key: string, answer: (stored: string) => T): Promise<T> =>
      library
        .call((): T | Promise<never> => {
          if (!node.isUp) throw new Error("connection refused");
          if (!key.includes(PROBE_PREFIX)) node.requests++;
          if (this.#hangs(node)) return new Promise(() => undefined);
          if (this.#refuses(node)) throw new Error("HTTP 500");
          return answer(this.#has("confuses-keys") ? key.slice(-1) : key);
        })
        .then((answered) => answered);
    return {
      read: (key) => serve(key, (stored) => this.#read(node, stored, library)),
      write: (key, value) => serve(key, (stored) => this.#write(node, [stored, value], library)),
    };
  }

  createTarget(node: Node): Target {
    const stop = async (): Promise<void> => void (node.isUp = false);
    return {
      name: node.name,
      kill: stop,
      terminate: stop,
      start: async () => this.#restart(node),
      state: async () => (node.isUp ? "running" : "gone"),
    };
  }

  #has(defect: Defect): boolean {
    return this.#defect === defect;
  }

  #hangs({ name, requests, hasLostQuorum }: Node): boolean {
    if (this.#has("one-hangs")) return name === "n3" && requests > 20;
    return this.#has("deadlocks-without-quorum") && hasLostQuorum;
  }

  #refuses({ name, isRestarted }: Node): boolean {
    if (this.#has("only-one-serves")) return name !== "n1";
    return this.#has("unreadable-after-restart") && isRestarted;
  }

  #isReadOnly({ writes, isRestarted, hasLostQuorum }: Node): boolean {
    return (
      (this.#has("turns-read-only") && writes > 30) ||
      (this.#has("read-only-after-restart") && isRestarted) ||
      (this.#has("read-only-after-partition") && hasLostQuorum)
    );
  }

  /** The node and those that it reaches. Throws unless they are a majority. */
  #gather(node: Node, { reaches }: Library): readonly Node[] {
    const isAlone = ({ name }: Node): boolean => this.#has("never-joins") && name === "n3";
    if (isAlone(node)) return [node];

    const peers = this.nodes.filter(
      (peer) => peer !== node && reaches(peer.name) && peer.isUp && !isAlone(peer),
    );
    if (peers.length > 0) return [node, ...peers];
    node.hasLostQuorum = true;
    throw new Error("no quorum");
  }

  #read(node: Node, key: string, library: Library): Json {
    const nowMs = library.time.nowMs();
    if (this.#has("never-catches-up")) return node.entries.get(key)?.value ?? null;
    const cached = node.cache.get(key);
    if (this.#has("caches-reads") && cached && nowMs - cached.atMs < 300) return cached.value;

    const quorum = this.#gather(node, library);
    const held = quorum.flatMap((member) => this.#load(member, key, nowMs) ?? []);
    const [newest] = held.toSorted((a, b) => b.clock - a.clock);
    if (newest !== undefined) for (const member of quorum) this.#store(member, key, newest);

    const value = newest?.value ?? null;
    node.cache.set(key, { value, atMs: nowMs });
    return value;
  }

  #write(node: Node, [key, value]: readonly [string, Json], library: Library): void {
    const isOfWorkload = !key.includes(PROBE_PREFIX);
    if (isOfWorkload) node.writes++;
    if (this.#isReadOnly(node)) throw new Error("read-only");
    if (this.#has("drops-one-write-in-100") && isOfWorkload && node.writes % 100 === 20) return;

    const entry = { value, clock: ++this.#clock };
    for (const member of this.#gather(node, library)) {
      this.#load(member, key, library.time.nowMs());
      this.#store(member, key, entry);
    }
  }

  #load({ entries, usedAtMs }: Node, key: string, nowMs: number): Entry | undefined {
    const unusedMs = nowMs - (usedAtMs.get(key) ?? nowMs);
    if (this.#has("expires-keys") && unusedMs > 3000) entries.delete(key);
    usedAtMs.set(key, nowMs);
    return entries.get(key);
  }

  #store({ entries, log }: Node, key: string, entry: Entry): void {
    if (entry.clock <= (entries.get(key)?.clock ?? 0)) return;

    log.push([key, entry]);
    entries.delete(key);
    entries.set(key, entry);
    if (this.#has("evicts-keys") && entries.size > 20) entries.delete([...entries.keys()][0]!);
  }

  #restart(node: Node): void {
    if (this.#has("loses-last-writes")) node.log = node.log.slice(0, -30);
    const recover = ({ value, clock }: Entry): Entry => ({
      value: this.#has("corrupts-at-restart") && typeof value === "number" ? value + 1 : value,
      clock,
    });
    node.entries = new Map(node.log.map(([key, entry]) => [key, recover(entry)]));
    node.isUp = true;
    node.isRestarted = true;
  }
}

/** Runs one trial or mix on the store, with the workload and the promise that `kvtest init` gives it. */
export function runQuorumStore(defect: Defect | null, trial: string) {
  const store = new QuorumStore(defect);
  const targets = store.nodes.map((node) => store.createTarget(node));
  const options = {
    nodes: "3",
    workload: "unique-register",
    nemesis: "partition,kill",
    rate: "50",
    timeLimit: "5s",
    recoveryTimeout: "12s",
  };
  const fields = {
    promises: { registers: "linearizable" },
    failover: "100ms",
    writesUntilSnapshot: 150,
    edgeCases: [],
    scans: false,
  };

  const isMix = trial in MIXES;
  return runService(
    (library) => store.openClient(library),
    isMix ? options : { ...options, trials: trial },
    {
      mix: isMix ? trial : undefined,
      fields,
      system: () => ({ targets }),
      restartNodes: async () => [],
    },
  );
}
