import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, onTestFinished, test, vi } from "vitest";
import { ReplicaConnection } from "../../src/store/reference/connection.js";
import type { LeaderConfig } from "../../src/store/reference/server/protocol/wire.js";
import {
  type ReferenceCluster,
  startReferenceCluster,
} from "../../src/store/reference/start-cluster.js";
import { freshDir, listProcesses, until } from "../cli/kvtest.js";

const clusters: ReferenceCluster[] = [];
afterEach(async () => {
  await Promise.all(clusters.splice(0).map((cluster) => cluster.stop()));
});

const protocol: LeaderConfig = {
  mode: "leader",
  leader: "n1",
  writeQuorum: 1,
  readFrom: "any",
  readQuorum: 2,
  replicationDelayMs: null,
  // Generous, for busy machines.
  quorumTimeoutMs: 20_000,
};

async function start(dir: string, nodes = ["n1", "n2", "n3"]): Promise<ReferenceCluster> {
  const cluster = await startReferenceCluster({
    nodes,
    protocol,
    fsync: true,
    seed: 1,
    dir,
  });
  clusters.push(cluster);
  return cluster;
}

async function ask(
  cluster: ReferenceCluster,
  node: string,
  request: Parameters<ReplicaConnection["request"]>[0],
) {
  const opened = await ReplicaConnection.open(cluster.addressOf(node), 20_000);
  if (opened.kind !== "open") throw new Error(opened.why);
  const answer = await opened.connection.request(request, 20_000);
  opened.connection.close();
  return answer;
}

test("two clusters can run at the same time and leave no processes", async () => {
  const dirs = [freshDir(), freshDir()];
  const [one, two] = await Promise.all(dirs.map((dir) => start(dir)));
  expect(await ask(one!, "n1", { op: "write", key: "a", value: 1 })).toMatchObject({ ok: true });
  expect(await ask(two!, "n1", { op: "read", key: "a" })).toMatchObject({ ok: true, value: null });
  await Promise.all([one?.stop(), two?.stop()]);
  expect(dirs.flatMap(listProcesses)).toEqual([]);
});

test("a killed node restarts with all acknowledged writes", async () => {
  const cluster = await start(freshDir());
  expect(await ask(cluster, "n1", { op: "write", key: "a", value: "kept" })).toMatchObject({
    ok: true,
  });
  const leader = cluster.nodes[0]!;
  const before = leader.pid;
  await leader.kill();
  expect(await leader.state()).toBe("gone");
  await leader.start();
  expect(leader.pid).not.toBe(before);
  expect(await ask(cluster, "n1", { op: "read", key: "a" })).toMatchObject({
    ok: true,
    value: "kept",
  });
});

test("a stopped node can be killed, and stopping the cluster ends stopped nodes too", async () => {
  const dir = freshDir();
  const cluster = await start(dir);
  const [first, second] = cluster.nodes;
  await first?.pause();
  // The signal stops the threads one after the other.
  await until(
    "it is stopped",
    () => first!.state(),
    (state) => state === "stopped",
  );
  await second?.pause();
  await second?.resume();
  await until(
    "it runs again",
    () => second!.state(),
    (state) => state === "running",
  );
  await first?.kill();
  await second?.pause();
  await cluster.stop();
  expect(listProcesses(dir)).toEqual([]);
});

test("when one node cannot start, all are stopped and the error names its log", async () => {
  const dir = freshDir();
  // With this, Node.js refuses to start.
  vi.stubEnv("NODE_OPTIONS", "--no-such-option");
  onTestFinished(() => void vi.unstubAllEnvs());
  await expect(start(dir, ["n1", "n2"])).rejects.toThrow(/its log: .*\.log/);
  expect(listProcesses(dir)).toEqual([]);
});

test("when the data directory of a node cannot be created, no process is left", async () => {
  const dir = freshDir();
  writeFileSync(join(dir, "data"), "a file is in the way");

  await expect(start(dir, ["n1", "n2"])).rejects.toThrow(/ENOTDIR/);
  expect(listProcesses(dir)).toEqual([]);
});
