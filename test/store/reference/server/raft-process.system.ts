/** Raft with real processes, and a client that finds the leader. */

import fs from "node:fs";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterEach, expect, test } from "vitest";
import { REAL_TIME } from "../../../../nemesis/index.js";
import { ReplicaConnection } from "../../../../src/store/reference/connection.js";
import { LeaderRouter } from "../../../../src/store/reference/leader-router.js";
import { killAll } from "./kill-all.js";
import { raftConfig } from "./protocol/single-node.js";
import { RealCluster, type RealNode } from "./real-node.js";

let cluster = new RealCluster();
const routers: LeaderRouter[] = [];
afterEach(async () => {
  for (const router of routers.splice(0)) router.close();
  await cluster.end();
  cluster = new RealCluster();
});

const PROTOCOL = raftConfig({
  electionTimeoutMs: [200, 400],
  heartbeatMs: 40,
  quorumTimeoutMs: 1000,
});
const TIMEOUT_MS = 60_000;

function createRouter(nodes: readonly RealNode[]): LeaderRouter {
  const addressOf = (name: string) => {
    const node = nodes.find(({ config }) => config.name === name)!;
    return { host: node.config.host, port: node.config.port };
  };
  const names = nodes.map(({ config }) => config.name);
  const dial = (name: string, timeoutMs: number) =>
    ReplicaConnection.open(addressOf(name), timeoutMs);
  const router = new LeaderRouter({ home: names[0]!, nodes: names, dial, time: REAL_TIME });
  routers.push(router);
  return router;
}

test("a client finds the leader, and the next one after the leader is killed", async () => {
  const nodes = await cluster.start(PROTOCOL);
  const router = createRouter(nodes);
  const first = await router.request(
    { op: "write", key: "x", value: 1, session: { client: "c", seq: 0 } },
    TIMEOUT_MS,
  );
  expect(first.answer).toMatchObject({ ok: true });
  const leader = nodes.find(({ config }) => config.name === first.node)!;
  await leader.kill();
  const second = await router.request({ op: "read", key: "x" }, TIMEOUT_MS);
  expect(second.answer).toMatchObject({ ok: true, value: 1 });
  expect(second.node).not.toBe(first.node);
});

test("a request that is repeated at the next leader is executed once", async () => {
  const nodes = await cluster.start(PROTOCOL);
  const router = createRouter(nodes);
  const add = { op: "txn", ops: [["add", "n", 1]], session: { client: "c", seq: 0 } } as const;
  const first = await router.request(add, TIMEOUT_MS);
  await nodes.find(({ config }) => config.name === first.node)!.kill();
  expect((await router.request(add, TIMEOUT_MS)).answer).toMatchObject({
    ok: true,
    value: [["add", "n", 1]],
  });
  expect((await router.request({ op: "read", key: "n" }, TIMEOUT_MS)).answer).toMatchObject({
    value: 1,
  });
});

test("acknowledged writes survive SIGKILL of all nodes at once, and the log is compacted", async () => {
  const nodes = await cluster.start(PROTOCOL);
  const router = createRouter(nodes);
  for (let i = 0; i < 200; i++) {
    const session = { client: "c", seq: i };
    const { answer } = await router.request(
      { op: "write", key: `k${i % 7}`, value: i, session },
      TIMEOUT_MS,
    );
    expect(answer).toMatchObject({ ok: true });
  }
  await Promise.all(nodes.map((node) => node.kill()));
  for (const { config } of nodes) {
    const lines = fs.readFileSync(path.join(config.dataDir, "log"), "utf8").split("\n");
    expect(lines.length).toBeLessThan(60);
  }
  await Promise.all(nodes.map((node) => node.start()));
  for (let key = 0; key < 7; key++) {
    const value = Math.max(...Array.from({ length: 200 }, (_, i) => (i % 7 === key ? i : 0)));
    expect((await router.request({ op: "read", key: `k${key}` }, TIMEOUT_MS)).answer).toMatchObject(
      {
        ok: true,
        value,
      },
    );
  }
});

test("acknowledged writes survive SIGKILL of all nodes while clients write", async () => {
  const { lost, acknowledged } = await killAll(await cluster.start(PROTOCOL), 2);
  expect(lost).toEqual([]);
  expect(acknowledged).toBeGreaterThan(20);
});

test("a node can be removed from the voters and added again over HTTP, and always follows the leader", async () => {
  const nodes = await cluster.start(PROTOCOL);
  const router = createRouter(nodes);
  const { node } = await router.request({ op: "read", key: "x" }, TIMEOUT_MS);
  const other = nodes.find(({ config }) => config.name !== node)!;
  /** Tries all nodes, because the leader may have changed. */
  const change = async (action: string) => {
    const body = JSON.stringify({ change: action, node: other.config.name });
    for (let tries = 0; ; tries++) {
      for (const one of nodes) {
        const answer = await one.http("POST", "/voters", body);
        if (answer.status === 200 || tries === 100) return answer;
      }
      await sleep(20);
    }
  };
  expect(await change("remove")).toMatchObject({ status: 200 });
  await router.request(
    { op: "write", key: "x", value: 5, session: { client: "c", seq: 0 } },
    TIMEOUT_MS,
  );
  for (let waits = 0; ; waits++) {
    const { json } = await other.http("GET", "/dump");
    if (JSON.stringify(json).includes("[5]")) break;
    expect(waits).toBeLessThan(1000);
    await sleep(20);
  }
  expect(await other.http("GET", "/health")).toMatchObject({
    json: { value: { role: "learner" } },
  });
  expect(await change("add")).toMatchObject({ status: 200, json: { value: ["n1", "n2", "n3"] } });
  const unsupported = { status: 501, json: { message: "this mode cannot change its leader" } };
  expect(await nodes[0]!.http("POST", "/promote", "{}")).toMatchObject(unsupported);
});

test("without a majority, a write has an unknown outcome and a read fails", async () => {
  const nodes = await cluster.start(PROTOCOL);
  const router = createRouter(nodes);
  const { node } = await router.request({ op: "read", key: "x" }, TIMEOUT_MS);
  // The write must not wait for the exits, because the leader steps down after 400 ms alone.
  for (const other of nodes) if (other.config.name !== node) other.signal("SIGKILL");
  const write = await router.request(
    { op: "write", key: "x", value: 1, session: { client: "c", seq: 0 } },
    1500,
  );
  expect(write.answer).toMatchObject({ error: expect.stringMatching(/timeout|partial|reset/) });
  const read = await router.request({ op: "read", key: "x" }, 1500);
  expect(read.answer.ok).not.toBe(true);
});
