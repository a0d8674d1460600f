/**
 * A store in virtual time whose three nodes each hold every key. A write reaches all running nodes
 * at once, and a node copies what it lacks some time after its start.
 */

import type { Json } from "../../checker/base/json.js";
import type { System, Target, Version } from "../../nemesis/system.js";
import type { Time } from "../../nemesis/time.js";
import type { GivenOptions } from "../../src/option.js";
import { runService } from "./virtual-service.js";

export interface Mirror {
  /** The only node that answers reads. Default: all do. */
  readonly onlyReader: string;
  /** How long after its start a node copies the data of the others. Null: never. Default: at once. */
  readonly repairMs: number | null;
  /** Default: true. */
  readonly hasDump: boolean;
  /** Whether a node loses its data when it stops. */
  readonly isInMemory: boolean;
  /** Whether a message from this version to the other one is dropped. */
  readonly dropsMixed: (from: Version) => boolean;
  /** After so many nodes were emptied, the next read of a value finds nothing. */
  readonly readsStaleAfter: number;
  /** Whether all writes fail once a node was emptied. */
  readonly stopsWriting: boolean;
  /** How long a write takes. Default: no time. */
  readonly writeMs: number;
  /** Gets each call of the action `replace`, which fails if this throws. */
  readonly onRemove: (node: string, time: Time) => Promise<void> | void;
}

interface Node {
  readonly name: string;
  readonly entries: Map<string, { readonly value: Json; readonly clock: number }>;
  isUp: boolean;
  isRepaired: boolean;
  version: Version;
}

/** The result also lists the nodes that were emptied and upgraded, in the order of the first time. */
export async function runMirror(mirror: Partial<Mirror>, fields: object, options: GivenOptions) {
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
    return {
      name: node.name,
      kill: stop,
      terminate: stop,
      async start() {
        node.isUp = true;
        node.version = nextVersion;
        if (nextVersion === "new") upgraded.add(node.name);
        if (repairMs === 0) repair(node);
        else if (repairMs !== null) cancelRepair = time.after(repairMs, () => repair(node));
      },
      state: async () => (node.isUp ? "running" : "gone"),
      deleteData: async () => empty(node),
      setVersion: (version) => void (nextVersion = version),
      startedVersion: () => node.version,
    };
  };
  const system = (time: Time): Partial<System> => ({
    targets: nodes.map((node) => createTarget(node, time)),
    actions: {
      replace: {
        async run(name) {
          await onRemove?.(name, time);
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
      const serve = <T>(work: () => T): Promise<T> =>
        call(() => {
          if (!node.isUp) throw new Error("down");
          return work();
        });
      const read = (key: string): Json => {
        if (name !== (mirror.onlyReader ?? name)) throw new Error("ask another node");
        const value = node.entries.get(key)?.value ?? null;
        if (value === null || emptied.size < readsStaleAfter || key.includes("probe")) return value;
        readsStaleAfter = Infinity;
        return null;
      };
      const write = (key: string, value: Json): void => {
        if (mirror.stopsWriting && emptied.size > 0) throw new Error("no leader");
        const entry = { value, clock: ++clock };
        for (const peer of nodes) if (reaches(node, peer)) peer.entries.set(key, entry);
      };
      const dump = () =>
        Object.fromEntries([...node.entries].map(([key, { value }]) => [key, value]));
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
    { fields: { failover: "100ms", edgeCases: [], scans: false, ...fields }, system },
  );
  return { ...result, emptied: [...emptied], upgraded: [...upgraded] };
}
