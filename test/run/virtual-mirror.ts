/**
 * A store in virtual time whose three nodes each hold every key. A write reaches all running nodes
 * at once, and a node copies what it lacks some time after its start.
 */

import type { Json, JsonObject } from "../../checker/base/json.js";
import { nodeReturn } from "../../checker/run/run-record.js";
import type { System, Target, Version } from "../../nemesis/system.js";
import type { Time } from "../../nemesis/time.js";
import type { GivenOptions } from "../../src/core/option.js";
import type { Trial } from "../../src/core/trial.js";
import { readRecordedHistory } from "../result/directory/recorded-history.js";
import { type Circumstances, runService } from "./virtual-service.js";

export interface Mirror {
  /** The only node that answers reads. Default: all do. */
  readonly onlyReader: string;
  /** How long after its start a node copies the data of the others. Null: never. Default: at once. */
  readonly repairMs: number | null;
  /** Default: true. */
  readonly hasDump: boolean;
  /** Whether a node loses its data when it stops. */
  readonly isInMemory: boolean;
  /** Whether a wipe finds nothing to delete. Default: it deletes a byte. */
  readonly hasNoFiles: boolean;
  /** Whether a message from this version to the other one is dropped. */
  readonly dropsMixed: (from: Version) => boolean;
  /** After so many nodes were emptied, the next read of a value finds nothing. */
  readonly readsStaleAfter: number;
  /** Whether all writes fail once a node was emptied. */
  readonly stopsWriting: boolean;
  /** Whether a node refuses this kind of request, given its state. Default: none does. */
  readonly refuses: (kind: "read" | "write" | "dump", node: Readonly<Node>, key: string) => boolean;
  /** Whether a write that was acknowledged reaches the nodes other than its own. Default: each does. */
  readonly spreads: (key: string, from: Readonly<Node>) => boolean;
  /** Whether a read gives the latest value of its key to all nodes. */
  readonly repairsOnRead: boolean;
  /** What the dump of a node has, given its own data and that of all nodes. Default: its own. */
  readonly dumps: (node: Readonly<Node>, own: JsonObject, all: JsonObject) => JsonObject;
  /** If set, a node copies one key after the other at this interval, and not all after `repairMs`. */
  readonly keyRepairMs: number;
  /** If set, all nodes copy what they lack at this interval. */
  readonly exchangeMs: number;
  /** Whether a node says that it is up. Default: always. */
  readonly isResponding: (node: string) => boolean;
  /** How long a write takes. Default: no time. */
  readonly writeMs: number;
  /** Gets each call of the action `replace`, which fails if this throws. */
  readonly onRemove: (node: string, time: Time, asked?: string) => Promise<void> | void;
}

interface Node {
  readonly name: string;
  readonly entries: Map<string, { readonly value: Json; readonly clock: number }>;
  isUp: boolean;
  isRepaired: boolean;
  version: Version;
}

const listData = (nodes: readonly Node[]): JsonObject =>
  Object.fromEntries(
    nodes.flatMap(({ entries }) => [...entries].map(([key, { value }]) => [key, value])),
  );

/**
 * The result also lists the nodes that were emptied and upgraded, in the order of the first time, and
 * kvtest's waits for them.
 */
export async function runMirror(
  mirror: Partial<Mirror>,
  fields: object,
  options: GivenOptions,
  trials?: readonly Trial[],
  circumstances: Pick<
    Circumstances,
    "sought" | "known" | "workload" | "observer" | "pickTrial"
  > = {},
) {
  const { repairMs = 0, hasDump = true, isInMemory, dropsMixed, onRemove } = mirror;
  const nodes = ["n1", "n2", "n3"].map(
    (name): Node => ({
      name,
      entries: new Map(),
      isUp: true,
      isRepaired: true,
      version: "previous",
    }),
  );
  const find = (name: string): Node => nodes.find((node) => node.name === name)!;
  const emptied = new Set<string>();
  const upgraded = new Set<string>();
  let { readsStaleAfter = Infinity } = mirror;
  let clock = 0;

  const reaches = (from: Node, to: Node): boolean =>
    from.isUp && to.isUp && (from.version === to.version || dropsMixed?.(from.version) !== true);
  const repair = (node: Node): void => {
    for (const peer of nodes.filter((other) => reaches(other, node))) {
      for (const [key, entry] of peer.entries) {
        if (entry.clock > (node.entries.get(key)?.clock ?? 0)) node.entries.set(key, entry);
      }
    }
    node.isRepaired = true;
  };
  let isExchanging = false;
  const exchangeLater = (time: Time, intervalMs: number): void => {
    isExchanging = true;
    time.after(intervalMs, () => {
      nodes.forEach(repair);
      exchangeLater(time, intervalMs);
    });
  };
  const repairKey = (key: string): void => {
    const held = nodes.flatMap(({ entries }) => entries.get(key) ?? []);
    const [latest] = held.toSorted((a, b) => b.clock - a.clock);
    for (const node of nodes) if (node.isUp && latest !== undefined) node.entries.set(key, latest);
  };
  const empty = (node: Node): number => {
    node.entries.clear();
    emptied.add(node.name);
    return 1;
  };

  const createTarget = (node: Node, time: Time): Target => {
    let nextVersion = node.version;
    let cancelRepair = (): void => undefined;
    const stop = async (): Promise<void> => {
      node.isUp = false;
      node.isRepaired = false;
      cancelRepair();
      if (isInMemory) empty(node);
    };
    const repairNextKey = (intervalMs: number): void => {
      const lacking = Object.keys(listData(nodes)).find(
        (key) => !node.entries.has(key) && !key.includes("probe"),
      );
      if (lacking === undefined) return repair(node);
      repairKey(lacking);
      cancelRepair = time.after(intervalMs, () => repairNextKey(intervalMs));
    };
    return {
      name: node.name,
      pause: async () => void (node.isUp = false),
      resume: async () => void (node.isUp = true),
      kill: stop,
      terminate: stop,
      async start() {
        node.isUp = true;
        node.version = nextVersion;
        if (nextVersion === "new") upgraded.add(node.name);
        if (mirror.keyRepairMs !== undefined) repairNextKey(mirror.keyRepairMs);
        else if (repairMs === 0) repair(node);
        else if (repairMs !== null) cancelRepair = time.after(repairMs, () => repair(node));
      },
      state: async () => (node.isUp ? "running" : "gone"),
      deleteData: async () => empty(node),
      wipe: async () => (mirror.hasNoFiles ? 0 : empty(node)),
      setVersion: (version) => void (nextVersion = version),
      startedVersion: () => node.version,
    };
  };
  const system = (time: Time): Partial<System> => ({
    targets: nodes.map((node) => createTarget(node, time)),
    remove: async (name) => void empty(find(name)),
    async add(name) {
      if (repairMs !== null) time.after(repairMs, () => repair(find(name)));
    },
    actions: {
      compact: { run: async () => "compacted", undo: async () => "resumed" },
      replace: {
        isAddressable: true,
        async run(name, asked) {
          await onRemove?.(name, time, asked);
          return "removed";
        },
        undo: async () => "added",
        wipes: true,
      },
    },
    ...("repair" in fields &&
      typeof fields.repair === "object" && {
        async checkRepair(name) {
          if (!find(name).isRepaired) throw new Error("not yet");
        },
      }),
  });

  const result = await runService(
    ({ node: name, call, time }) => {
      const node = find(name);
      if (!isExchanging && mirror.exchangeMs !== undefined) exchangeLater(time, mirror.exchangeMs);
      const serve = <T>(work: () => T): Promise<T> =>
        call(() => {
          if (!node.isUp) throw new Error("down");
          return work();
        });
      const read = (key: string): Json => {
        if (name !== (mirror.onlyReader ?? name)) throw new Error("ask another node");
        if (mirror.refuses?.("read", node, key)) throw new Error("not ready");
        if (mirror.repairsOnRead) repairKey(key);
        const value = node.entries.get(key)?.value ?? null;
        if (value === null || emptied.size < readsStaleAfter || key.includes("probe")) return value;
        readsStaleAfter = Infinity;
        return null;
      };
      const write = (key: string, value: Json): void => {
        if (mirror.stopsWriting && emptied.size > 0) throw new Error("no leader");
        if (mirror.refuses?.("write", node, key)) throw new Error("not ready");
        const entry = { value, clock: ++clock };
        const receivers = mirror.spreads?.(key, node) === false ? [node] : nodes;
        for (const peer of receivers) if (reaches(node, peer)) peer.entries.set(key, entry);
      };
      const dump = () => {
        if (mirror.refuses?.("dump", node, "")) throw new Error("not ready");
        return mirror.dumps?.(node, listData([node]), listData(nodes)) ?? listData([node]);
      };
      return {
        read: (key) => serve(() => read(key)),
        async write(key, value) {
          const { writeMs } = mirror;
          if (writeMs) await new Promise<void>((resolve) => time.after(writeMs, resolve));
          return serve(() => write(key, value));
        },
        ...(hasDump && { dump: () => serve(dump) }),
      };
    },
    { nodes: "3", rate: "50", expect: "converges,durable", ...options },
    {
      ...circumstances,
      fields: { failover: "100ms", edgeCases: [], scans: false, ...fields },
      system,
      trials,
      health: { isResponding: async (node) => mirror.isResponding?.(node) ?? true },
    },
  );
  const { run = [] } = await readRecordedHistory(result.dir);
  const returns = run.flatMap(({ f, value }) => (f === "returned" ? nodeReturn.parse(value) : []));
  return { ...result, run, returns, emptied: [...emptied], upgraded: [...upgraded] };
}
