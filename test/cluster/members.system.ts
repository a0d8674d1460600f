/** Membership changes and promotions in real clusters. */

import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { afterEach, expect, test } from "vitest";
import type { Fault } from "../../nemesis/fault.js";
import { listOwnFiles } from "../../nemesis/host/files.js";
import { createInjector } from "../../nemesis/inject/injector.js";
import type { InjectionResult } from "../../nemesis/system.js";
import { Cluster } from "../../src/cluster/cluster.js";
import type { NodeSpec } from "../../src/cluster/launch.js";
import { startExternalCluster } from "../../src/store/database/start-cluster.js";
import type { Json, ProtocolConfig } from "../../src/store/reference/server/protocol/wire.js";
import { startReferenceCluster } from "../../src/store/reference/start-cluster.js";
import { until } from "../cli/kvtest.js";
import { planReference } from "../config/plan-test.js";
import {
  leaderConfig,
  quorumConfig,
  raftConfig,
} from "../store/reference/server/protocol/single-node.js";

const started: { cluster: Cluster; dir: string }[] = [];
afterEach(async () => {
  for (const { cluster, dir } of started.splice(0)) {
    await cluster.stop();
    rmSync(dir, { recursive: true });
  }
});

async function start(protocol: ProtocolConfig, count: number): Promise<Cluster> {
  const dir = mkdtempSync(join(tmpdir(), "kvtest-members-"));
  const nodes = Array.from({ length: count }, (_, i) => `n${i + 1}`);
  const cluster = await startReferenceCluster({
    nodes,
    protocol,
    fsync: true,
    seed: 1,
    dir,
  });
  started.push({ cluster, dir });
  return cluster;
}

async function ask(
  cluster: Cluster,
  name: string,
  path: string,
  body?: object,
): Promise<{ value?: Json }> {
  const port = cluster.nodes.find((node) => node.name === name)!.ready!.httpPort;
  const options = body === undefined ? {} : { method: "POST", body: JSON.stringify(body) };
  // A connection that is kept may be closed by the node just when it is used again.
  const headers = { connection: "close" };
  return (await (
    await fetch(`http://127.0.0.1:${port}${path}`, { ...options, headers })
  ).json()) as { value?: Json };
}

async function inject(cluster: Cluster, fault: Fault) {
  // On a busy machine, an election can begin at any time and take longer than the default second.
  const injector = createInjector(cluster.system, { leaderTimeoutMs: 20_000 });
  const injected = await injector.inject(fault);
  if (injected.kind !== "done") throw new Error(injected.why);
  return injected;
}

const slow = { quorumTimeoutMs: 20_000 } as const;

test("a node hands over its keys when it leaves the ring, and receives them when it joins again", async () => {
  const cluster = await start(quorumConfig({ replicas: 3, readRepair: false, ...slow }), 5);
  const keys = Array.from({ length: 200 }, (_, i) => `k${i}`);
  await Promise.all(
    keys.map((key, i) => ask(cluster, `n${(i % 5) + 1}`, "/write", { key, value: i })),
  );
  const held = async (name: string): Promise<number> =>
    Object.keys((await ask(cluster, name, "/dump")).value as object).length;
  const total = async (): Promise<number> =>
    (await Promise.all(cluster.nodes.map(({ name }) => held(name)))).reduce((sum, n) => sum + n, 0);
  const readAll = (): Promise<readonly (Json | undefined)[]> =>
    Promise.all(
      keys.map(async (key, i) => (await ask(cluster, `n${(i % 5) + 1}`, `/read?key=${key}`)).value),
    );
  // Two of three replicas have acknowledged each write. The third receives it soon.
  await expect.poll(total).toBe(600);
  const before = await held("n2");
  expect(before).toBeGreaterThan(50);
  const injected = await inject(cluster, { f: "remove", who: ["n2"] });
  expect([await held("n2"), await total()]).toEqual([0, 600]);
  expect(await readAll()).toEqual(keys.map((_, i) => i));
  await injected.undo();
  expect([await held("n2"), await total()]).toEqual([before, 600]);
  expect(await readAll()).toEqual(keys.map((_, i) => i));
  expect(await injected.evidence()).toEqual({
    effective: true,
    evidence: "members were n1, n3, n4, n5, then n1, n2, n3, n4, n5",
  });
});

test("raft voters can be removed and added again, including the leader", async () => {
  const cluster = await start(
    raftConfig({ electionTimeoutMs: [300, 600], heartbeatMs: 60, ...slow }),
    3,
  );
  for (const who of [["n2"], "leader"] as const) {
    const injected = await inject(cluster, { f: "remove", who });
    await injected.undo();
    expect(await injected.evidence()).toMatchObject({ effective: true });
  }
});

test("a follower can be promoted in leader mode with failover", async () => {
  const cluster = await start(leaderConfig({ failover: "manual", writeQuorum: 1, ...slow }), 3);
  await until(
    "n1 leads",
    async () => cluster.system.leader?.(),
    (leader) => leader === "n1",
  );
  const injected = await inject(cluster, { f: "promote", who: ["n1", "n3"] });
  expect(await injected.evidence()).toEqual({
    effective: true,
    evidence: "leader was n1, then n3",
  });
  // A single query misses a leader that takes more than 300 ms to answer.
  await expect.poll(() => cluster.system.leader?.()).toBe("n3");
});

test("a mode supports only the membership faults that it can execute", () => {
  const listAdminFaults = (set: object): string[] =>
    planReference({ nodes: 4, set }).database.support.faults.kinds.filter((kind) =>
      ["remove", "add", "promote"].includes(kind),
    );
  expect(listAdminFaults({ mode: "quorum", replicas: 3 })).toEqual(["remove", "add"]);
  expect(listAdminFaults({ mode: "quorum", replicas: 4 })).toEqual([]);
  expect(listAdminFaults({ mode: "quorum" })).toEqual([]);
  expect(listAdminFaults({ mode: "raft" })).toEqual(["remove", "add"]);
  expect(listAdminFaults({})).toEqual([]);
  expect(listAdminFaults({ failover: "manual" })).toEqual(["promote"]);
});

/** Nodes that only listen. `onAdd` is called while one joins. */
async function startExternal(onAdd: () => Promise<void> = async () => undefined) {
  const members = new Set(["n1", "n2", "n3"]);
  const starts: Pick<NodeSpec, "name" | "peers" | "isJoining">[] = [];
  const dir = mkdtempSync(join(tmpdir(), "kvtest-members-"));
  const server = "require('node:net').createServer().listen(process.argv[1], '127.0.0.1')";
  const database = {
    name: "x",
    start: (node: NodeSpec) => {
      starts.push(node);
      writeFileSync(join(node.dataDir, "log"), "data");
      return { command: process.execPath, args: ["-e", server, String(node.port)] };
    },
    membership: {
      list: async () => [...members],
      remove: async ({ name }: { readonly name: string }) => void members.delete(name),
      add: async ({ name }: { readonly name: string }) => {
        expect(readdirSync(join(dir, "data", name))).toEqual([]);
        await onAdd();
        members.add(name);
      },
    },
  };
  const cluster = await startExternalCluster({
    nodes: [...members],
    database,
    cwd: dir,
    dir,
    seed: 1,
  });
  started.push({ cluster, dir });
  return { cluster, dir, starts };
}

test("a node of an external database leaves, and joins the remaining members without data", async () => {
  const { cluster, starts } = await startExternal();
  const removal = await inject(cluster, { f: "remove", who: ["n3"] });
  expect(await cluster.system.targets[2]?.state?.()).toBe("gone");
  await inject(cluster, { f: "wipe", who: ["n2"] });
  expect(starts.at(-1)).toMatchObject({ name: "n2", isJoining: true, peers: [{ name: "n1" }] });
  await removal.undo();
  expect(await removal.evidence()).toEqual({
    effective: true,
    evidence: "members were n1, n2, then n1, n2, n3",
  });
  expect(starts).toHaveLength(5);
});

test("a second attempt to add a node leaves the data of the member alone", async () => {
  const { cluster, dir } = await startExternal();
  await (await inject(cluster, { f: "remove", who: ["n3"] })).undo();
  await cluster.system.add?.("n3");
  expect(listOwnFiles(join(dir, "data", "n3")).map((file) => basename(file))).toEqual(["log"]);
});

test("a kill waits until its node has joined", async () => {
  let kill: Promise<InjectionResult> | undefined;
  const { cluster } = await startExternal(
    async () => void (kill = injector.inject({ f: "kill", who: ["n3"] })),
  );
  const injector: ReturnType<typeof createInjector> = createInjector(cluster.system);
  const removal = await injector.inject({ f: "remove", who: ["n3"] });
  if (removal.kind !== "done") throw new Error(removal.why);
  await removal.undo();
  expect(await kill).toMatchObject({ kind: "done" });
  expect(await injector.revertAll()).toEqual([]);
});
