import { expect, test } from "vitest";
import { learnReplies } from "../../src/setup/init/learn.js";
import type { DatabaseDefinition } from "../../src/store/database/definition.js";
import type { ReachableCluster } from "../../src/store/database/reachable-cluster.js";
import { inspectCluster } from "../../src/store/database/smoke-test/check-definition.js";
import { VirtualTime } from "../nemesis/virtual-time.js";
import { serveInMemory } from "../store/database/http-store.js";

/**
 * Only n2 stores writes. Both nodes answer them with status 200, and reads from the same data. If
 * n1 joins late, it fails until then, and stores writes afterwards.
 */
function learn(replies: Record<"n1" | "n2", object | string>, { n1JoinsAtMs = 0 } = {}) {
  const time = new VirtualTime();
  const data = new Map<string, string>();
  const nodes = (["n1", "n2"] as const).map((name) =>
    serveInMemory(({ method, path, body }) => {
      if (name === "n1" && time.nowMs() < n1JoinsAtMs) return [503, "joining"];
      if (method === "GET") return data.has(path) ? [200, data.get(path)] : [404];
      if (name === "n2" || n1JoinsAtMs > 0) data.set(path, body);
      return [200, replies[name]];
    }, name),
  );
  const cluster: ReachableCluster = {
    nodes,
    time,
    system: { targets: [] },
    endpointOf: (node) => nodes.find(({ name }) => name === node)!,
    isResponding: async () => true,
    killNow: () => undefined,
    stop: async () => undefined,
  };

  let count = 0;
  const { signal } = new AbortController();
  const smokeTest = (definition: DatabaseDefinition) =>
    time.advanceUntil(
      inspectCluster(cluster, { definition, cwd: ".", keyPrefix: `kvtest${count++}`, signal }),
    );
  const http = { read: { path: "/{key}" }, write: { path: "/{key}" } };
  return learnReplies(smokeTest, { name: "notes", http }, { http });
}

test("init lists the reply of the writes that took effect, and shows the one that it leaves out", async () => {
  const { learned, facts, open } = await learn({ n1: { code: "moved" }, n2: { code: "done" } });
  expect([learned.http?.write.ok, learned.writeNodes, open]).toEqual([
    [{ "/code": "done" }],
    "leader",
    null,
  ]);
  expect(facts.join("\n")).toMatch(/http.write.ok was added[^]*n1 > 200 \{"code":"moved"\}/);
});

test("init does not excuse a node that drops writes with the reply of the others", async () => {
  const { learned } = await learn({ n1: { code: "success" }, n2: { code: "success" } });
  expect([learned.http?.write.ok, learned.writeNodes]).toEqual([
    [{ "/code": "success" }],
    undefined,
  ]);
});

test("init asks about a reply without an effect that calls itself a success", async () => {
  const { learned, open } = await learn({
    n1: { ok: true, role: "follower" },
    n2: { ok: true, role: "leader" },
  });
  expect([learned.http?.write.ok, open?.field]).toEqual([undefined, ["http", "write", "ok"]]);
});

test("init does not ask about a node whose writes fail only while it joins", async () => {
  const { open, facts } = await learn({ n1: {}, n2: {} }, { n1JoinsAtMs: 1500 });
  expect(open).toBeNull();
  expect(facts.join("\n")).not.toContain("FINDING");
});

test.each([
  ["ERR 17: not the leader, try n2:80", "ERR {number}: not the leader, try {leader}"],
  [{ error: "not the leader", leader: "n2" }, "/leader"],
  [{ error: "not the leader", node: "n1" }, undefined],
])("for the refusal %j, init writes the redirect %s", async (n1, redirect) => {
  const { learned, facts, open } = await learn({ n1, n2: "done" });
  const { read, write } = learned.http!;

  expect([read.redirect, write.redirect, open]).toEqual([redirect, redirect, null]);
  expect(learned.writeNodes).toBe(redirect === undefined ? "leader" : undefined);
  expect(facts.join("\n").includes("remove redirect")).toBe(redirect !== undefined);
});
