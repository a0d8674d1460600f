/** Failover in leader mode, with real processes. */

import fs from "node:fs";
import path from "node:path";
import { afterEach, expect, test } from "vitest";
import { REAL_TIME } from "../../../../nemesis/index.js";
import { ReplicaConnection } from "../../../../src/store/reference/connection.js";
import { LeaderRouter } from "../../../../src/store/reference/leader-router.js";
import type { Json } from "../../../../src/store/reference/server/protocol/wire.js";
import { leaderConfig } from "./protocol/single-node.js";
import { RealCluster, type RealNode } from "./real-node.js";

let cluster = new RealCluster();
const routers: LeaderRouter[] = [];
afterEach(async () => {
  for (const router of routers.splice(0)) router.close();
  await cluster.end();
  cluster = new RealCluster();
});

const TIMEOUT_MS = 60_000;
const protocolOf = (failover: "manual" | "fenced" | "naive") =>
  leaderConfig({ failover, quorumTimeoutMs: 2000 });

function createRouter(nodes: readonly RealNode[]): LeaderRouter {
  const byName = new Map(nodes.map((node) => [node.config.name, node]));
  const dial = (name: string, timeoutMs: number) =>
    ReplicaConnection.open({ host: "127.0.0.1", port: byName.get(name)!.config.port }, timeoutMs);
  const router = new LeaderRouter({ home: "n1", nodes: [...byName.keys()], dial, time: REAL_TIME });
  routers.push(router);
  return router;
}

async function write(router: LeaderRouter, key: string, value: Json): Promise<string> {
  for (let tries = 0; ; tries++) {
    const { node, answer } = await router.request({ op: "write", key, value }, TIMEOUT_MS);
    if (answer.ok === true) return node;
    // The outcome may be unknown, but repeating the write has no further effect.
    expect(tries, JSON.stringify(answer)).toBeLessThan(10);
  }
}

test("fenced: after the leader is killed, another node takes over with all acknowledged writes, and the old leader follows it", async () => {
  const nodes = await cluster.start(protocolOf("fenced"));
  const router = createRouter(nodes);
  let leader = "";
  for (let i = 0; i < 20; i++) leader = await write(router, `k${i % 4}`, i);
  const oldLeader = nodes.find(({ config }) => config.name === leader)!;
  await oldLeader.kill();
  const newLeader = await write(router, "after", 1);
  expect(newLeader).not.toBe(leader);
  expect((await router.request({ op: "read", key: "k3" }, TIMEOUT_MS)).answer).toMatchObject({
    ok: true,
    value: 19,
  });
  await oldLeader.start();
  const dump = { k0: [16], k1: [17], k2: [18], k3: [19], after: [1] };
  await expect.poll(() => cluster.client(oldLeader).dump()).toEqual(dump);
});

test("manual: a node that is promoted becomes the leader", async () => {
  const nodes = await cluster.start(protocolOf("manual"));
  const [n1, n2] = nodes as [RealNode, RealNode, RealNode];
  const router = createRouter(nodes);
  expect(await write(router, "x", 1)).toBe("n1");
  // A node without the latest write cannot become the leader.
  await expect.poll(() => cluster.client(n2).dump()).toEqual({ x: [1] });
  await n1.kill();
  expect(await n2.http("POST", "/promote", "{}")).toMatchObject({
    status: 200,
    json: { value: { leader: "n2" } },
  });
  expect(await write(router, "x", 2)).toBe("n2");
});

test("without failover, a promotion is rejected as unsupported", async () => {
  const [, n2] = await cluster.start(leaderConfig());
  expect(await n2!.http("POST", "/promote", "{}")).toMatchObject({
    status: 501,
    json: { error: "unsupported" },
  });
});

test("the delay request delays replies until it is set back to 0", async () => {
  const [n1] = await cluster.start(leaderConfig({ writeQuorum: 0, readQuorum: 1 }), ["n1"]);
  const client = cluster.client(n1!);
  expect(await n1!.http("POST", "/delay", '{"ms":400}')).toMatchObject({ status: 200 });
  const before = performance.now();
  await client.write("x", 1);
  expect(performance.now() - before).toBeGreaterThan(390);
  await n1!.http("POST", "/delay", '{"ms":0}');
  expect(await client.read("x")).toEqual({ ok: true, value: 1 });
  expect(await n1!.http("POST", "/delay", '{"ms":-1}')).toMatchObject({ status: 400 });
});

test("the log is compacted, and contains all acknowledged writes after a restart", async () => {
  const nodes = await cluster.start({ ...protocolOf("fenced"), compactAfter: 30 });
  const router = createRouter(nodes);
  for (let i = 0; i < 150; i++) await write(router, `k${i % 5}`, i);
  await Promise.all(nodes.map((node) => node.kill()));
  for (const { config } of nodes) {
    const lines = fs.readFileSync(path.join(config.dataDir, "log"), "utf8").split("\n");
    expect(lines.length).toBeLessThan(120);
  }
  await Promise.all(nodes.map((node) => node.start()));
  for (let key = 0; key < 5; key++) {
    const { answer } = await router.request({ op: "read", key: `k${key}` }, TIMEOUT_MS);
    expect(answer).toMatchObject({ ok: true, value: 145 + key });
  }
});
