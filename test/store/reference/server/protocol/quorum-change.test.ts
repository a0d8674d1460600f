/**
 * Nodes leave and join the ring while clients write. No acknowledged write is lost, even under
 * faults.
 */

import { describe, expect, test } from "vitest";
import { draw } from "../../../../../checker/base/random.js";
import type { Simulation } from "../../../../../src/store/reference/server/protocol/simulate.js";
import type {
  Json,
  QuorumConfig,
  Reply,
  Request,
} from "../../../../../src/store/reference/server/protocol/wire.js";
import { Ring } from "../../../../../src/store/reference/server/quorum/ring.js";
import { longTest } from "../../../../support/long-tests.js";
import { rounds } from "../../../../support/rounds.js";
import { simulateCluster } from "../hunt/simulate-cluster.js";
import {
  converges,
  DELETES,
  FIVE_NODES,
  healthsOf,
  type Property,
  type Simulated,
  seesAcknowledged,
} from "./simulated.js";
import { quorumConfig, replies, SingleNode, sentMessages, sentTo } from "./single-node.js";

const FIVE = ["n1", "n2", "n3", "n4", "n5"];
const ring = (settings: Partial<QuorumConfig> = {}): QuorumConfig =>
  quorumConfig({ replicas: 3, quorumTimeoutMs: 120, ...settings });
const hasConverged = converges(3);

/**
 * Adds and removes random nodes until the end of the run, one after the other. Any node gets the
 * requests.
 */
const changeRing =
  (seed: number, answers: Reply[] = []) =>
  (sim: Simulation): void => {
    let members = FIVE;
    let draws = 0;
    const pick = (from: readonly string[]): string =>
      from[Math.floor(from.length * draw(seed, draws++, "changes"))]!;
    const next = (): void => {
      if (sim.nowMs > 1400) return;
      const node = pick(FIVE);
      let change: "add" | "remove" | null = null;
      if (!members.includes(node)) change = "add";
      else if (members.length > 3) change = "remove";

      if (change === null) {
        sim.after(1, next);
        return;
      }
      send({ op: "voters", change, node });
    };
    const send = (request: Request): void => {
      let isPending = true;
      const end = (reply: Reply | null): void => {
        if (!isPending) return;
        isPending = false;
        if (reply !== null) answers.push(reply);
        if (reply?.ok === true) members = reply.value as unknown as string[];
        sim.after(50, reply?.ok === true ? next : () => sim.nowMs < 1400 && send(request));
      };
      const up = FIVE.filter((node) => sim.isUp(node));
      if (up.length > 0) sim.request(pick(up), request, end);
      sim.after(400, () => end(null));
    };
    sim.after(100, next);
  };

/** Twenty at least, because a change completes in only some of them. */
const SEEDS = Math.max(20, rounds(80));

/**
 * Returns the seeds whose runs lack the property, the number of runs that do not settle, and of
 * completed changes.
 */
async function runWithChanges(options: Simulated, holds: Property, seeds = SEEDS) {
  const answers: Reply[] = [];
  const failed: number[] = [];
  let unsettled = 0;
  for (let seed = 1; seed <= seeds; seed++) {
    const run = await simulateCluster({ ...options, seed, prepare: changeRing(seed, answers) });
    if (!holds(run)) failed.push(seed);
    const healths = healthsOf(run);
    const rings = new Set(
      healths.map((health) => JSON.stringify((health as { ring?: Json }).ring)),
    );
    if (rings.size !== 1 || JSON.stringify(healths).includes('"step"')) unsettled++;
  }
  return { failed, unsettled, done: answers.filter(({ ok }) => ok).length };
}

/** Kills, pauses and partitions, which are rare enough for changes to complete. */
const withFaults = { ...FIVE_NODES, faults: { everyMs: 250 } };

describe("while nodes leave and join the ring, under kills, pauses and partitions", () => {
  test("last write wins: reads see all acknowledged writes, none of them is lost, and replicas agree", async () => {
    const options = { ...withFaults, protocol: ring() };
    const { failed, unsettled, done } = await runWithChanges(
      options,
      (run) => hasConverged(run) && seesAcknowledged(run),
      2 * SEEDS,
    );
    expect(failed).toEqual([]);
    expect(unsettled).toBe(0);
    expect(done).toBeGreaterThan(SEEDS / 2);
  });

  longTest("vector clocks: no acknowledged write is lost, and replicas agree", async () => {
    const options = { ...withFaults, protocol: ring({ versioning: "vector-clock" }) };
    const { failed, unsettled, done } = await runWithChanges(options, hasConverged);
    expect(failed).toEqual([]);
    expect(unsettled).toBe(0);
    expect(done).toBeGreaterThan(SEEDS / 5);
  });

  longTest(
    "sloppy quorum with hints: no acknowledged write is lost, and replicas agree",
    async () => {
      const protocol = ring({
        sloppyQuorum: true,
        hintedHandoffMs: 50,
        antiEntropyMs: 50,
        membershipMs: 50,
      });
      const { failed, unsettled, done } = await runWithChanges(
        { ...withFaults, protocol },
        hasConverged,
      );
      expect(failed).toEqual([]);
      expect(unsettled).toBe(0);
      expect(done).toBeGreaterThan(SEEDS / 5);
    },
  );

  longTest("tombstones: deleted keys stay deleted", async () => {
    const protocol = ring({ versioning: "vector-clock", antiEntropyMs: 50, tombstoneGcMs: 2000 });
    const options = { ...withFaults, ...DELETES, protocol };
    const { failed, unsettled, done } = await runWithChanges(options, hasConverged);
    expect(failed).toEqual([]);
    expect(unsettled).toBe(0);
    expect(done).toBeGreaterThan(SEEDS / 5);
  });

  longTest("no repair: reads see all acknowledged writes", async () => {
    const protocol = ring({ readRepair: false });
    const workload = { keys: 24, mix: { read: 0.7, write: 0.3, cas: 0 } };
    const lossy = { ...FIVE_NODES, protocol, network: { lossShare: 0.3 }, workload };
    expect((await runWithChanges(lossy, seesAcknowledged)).failed).toEqual([]);
  });
});

/** A key that has n3 as a replica, and the node that replaces n3 when it leaves. */
const leaver = "n3";
const [key, newReplica] = ((): [string, string] => {
  for (let i = 0; ; i++) {
    const walk = new Ring(FIVE).walk(`k${i}`);
    if (walk.slice(0, 3).includes(leaver)) return [`k${i}`, walk[3]!];
  }
})();
const createNode = (self: string, log: readonly Json[] = []): SingleNode =>
  new SingleNode(ring(), self, log, FIVE);
const remaining = FIVE.filter((node) => node !== leaver);
const view = (number: number, step: string): Json =>
  step === "stable"
    ? { at: number, step, nodes: remaining, next: null }
    : { at: number, step, nodes: FIVE, next: remaining };
const sendView = (node: SingleNode, number: number, step: string) =>
  node.receive("n1", { kind: "view", view: view(number, step) });
const typeOf = (json: Json): string => (json as { kind: string }).kind;
const dumpOf = (node: SingleNode): Json => {
  const [reply] = replies(node.request({ op: "dump" }));
  return reply?.ok === true ? reply.value : null;
};

describe("a node that leaves", () => {
  const state = { clockMs: 5, node: leaver, sequence: 1, value: 7 };

  test("reports the transfer of its keys when their new replicas have them, and deletes them when the change is complete", () => {
    const node = createNode(leaver, [{ key, state }]);
    expect(sentMessages(sendView(node, 1, "spread"))).toEqual([
      { to: "n1", message: { kind: "viewed", at: 1 } },
    ]);
    sendView(node, 2, "move");
    const sent = sentMessages(node.fireTimer("ring", 40));
    expect(sent).toMatchObject([{ to: newReplica, message: { kind: "handoff", key, state } }]);
    const { op } = sent[0]!.message as { op: number };
    expect(sentMessages(node.receive(newReplica, { kind: "stored", op }))).toEqual([
      { to: "n1", message: { kind: "viewed", at: 2 } },
    ]);
    sendView(node, 3, "turn");
    expect(dumpOf(node)).toEqual({ [key]: [7] });
    sendView(node, 4, "stable");
    node.fireTimer("ring", 80);
    expect(dumpOf(node)).toEqual({});
    expect(dumpOf(createNode(leaver, node.persisted))).toEqual({});
  });

  test("transfers its remaining keys again after a restart, and then deletes them", () => {
    const before = createNode(leaver, [{ key, state }]);
    sendView(before, 4, "stable");
    const node = createNode(leaver, before.persisted);
    expect(dumpOf(node)).toEqual({ [key]: [7] });
    const sent = sentMessages(node.fireTimer("ring", 40)).filter(
      ({ message }) => typeOf(message) === "handoff",
    );
    expect(sent).toHaveLength(3);
    for (const { to, message } of sent) {
      node.receive(to, { kind: "stored", op: (message as { op: number }).op });
    }
    expect(dumpOf(node)).toEqual({});
  });

  test("waits for writes that began before the change, because they do not include the new replica", () => {
    const node = createNode(leaver);
    const writing = node.write(key, 1);
    expect(sentMessages(sendView(node, 1, "spread"))).toEqual([]);
    const { op } = sentMessages(writing)[0]!.message as { op: number };
    const others = sentMessages(writing).map(({ to }) => to);
    expect(sentMessages(node.receive(others[0]!, { kind: "stored", op }))).toEqual([
      { to: "n1", message: { kind: "viewed", at: 1 } },
    ]);
    const during = sentMessages(node.write(key, 2)).map(({ to }) => to);
    expect(during.toSorted()).toEqual([...others, newReplica].toSorted());
  });

  test("does not count its own copy if it has left between the read and the write of a compare-and-set", () => {
    const node = createNode(leaver);
    sendView(node, 3, "turn");
    const [first, second] = sentMessages(node.cas(key, null, 1));
    const { op } = first!.message as { op: number };
    sendView(node, 4, "stable");
    for (const { to } of [first!, second!]) node.receive(to, { kind: "fetched", op, state: null });

    // The write quorum is two, whichever replicas answer.
    expect(replies(node.receive(newReplica, { kind: "stored", op }))).toEqual([]);
    expect(replies(node.receive(second!.to, { kind: "stored", op }))).toMatchObject([{ ok: true }]);
  });
});

describe("a change of the ring", () => {
  test("is forwarded to the ring coordinator, which replies", () => {
    const [node, coordinator] = [createNode("n4"), createNode("n1")];
    const [change] = sentTo("n1", node.request({ op: "voters", change: "remove", node: leaver }));
    const views = sentMessages(coordinator.receive("n4", change!));
    expect(views.map(({ to }) => to)).toEqual(["n2", "n3", "n4", "n5"]);
    expect(views[0]!.message).toEqual({ kind: "view", view: view(1, "spread") });
    const { op } = change as { op: number };
    const reply: Reply = { ok: true, value: remaining };
    expect(replies(node.receive("n1", { kind: "changed", op, reply }))).toEqual([reply]);
  });

  test("is executed once if the message is duplicated", () => {
    const coordinator = createNode("n1");
    const change = { kind: "change", op: 7, change: { change: "remove", node: leaver } };
    expect(sentMessages(coordinator.receive("n4", change))).toHaveLength(4);
    expect(sentMessages(coordinator.receive("n4", change))).toEqual([]);
  });

  test("advances when every node has completed the step, also after a restart of the ring coordinator", () => {
    const coordinator = createNode("n1");
    coordinator.request({ op: "voters", change: "remove", node: leaver });
    const restarted = createNode("n1", coordinator.persisted);
    expect(
      sentMessages(restarted.fireTimer("ring", 40)).map(({ message }) => message),
    ).toContainEqual({
      kind: "view",
      view: view(1, "spread"),
    });
    for (const node of ["n2", "n3", "n4"]) {
      expect(sentMessages(restarted.receive(node, { kind: "viewed", at: 1 }))).toEqual([]);
    }
    const next = sentMessages(restarted.receive("n5", { kind: "viewed", at: 1 }));
    expect(next[0]!.message).toEqual({ kind: "view", view: view(2, "move") });
  });

  test("is sent to a node that lost its disk, including the ring coordinator", () => {
    const old = createNode("n4", [{ view: view(4, "stable") }]);
    const [message] = sentTo("n1", old.connected("n1"));
    const coordinator = createNode("n1");
    coordinator.receive("n4", message!);
    expect(replies(coordinator.request({ op: "health" }))).toMatchObject([
      { value: { ring: remaining } },
    ]);
    const empty = createNode("n2");
    expect(empty.connected("n1")).toEqual([]);
    expect(
      sentTo("n2", old.receive("n2", { kind: "view", view: view(1, "spread") })),
    ).toContainEqual(message);
  });

  test("is rejected if it is impossible or another one is in progress", () => {
    const coordinator = createNode("n1");
    const requestChange = (change: "add" | "remove", node: string) =>
      replies(coordinator.request({ op: "voters", change, node }))[0];
    const result = requestChange("remove", "n9");
    expect(result).toMatchObject({ error: "bad-request" });
    expect(result).toMatchInlineSnapshot(`
      {
        "error": "bad-request",
        "message": "n9 is not a node of this cluster",
        "ok": false,
      }
    `);
    expect(requestChange("add", "n2")).toEqual({ ok: true, value: FIVE });
    expect(requestChange("remove", leaver)).toBeUndefined();
    expect(requestChange("remove", "n4")).toMatchObject({ error: "conflict" });
    const narrow = new SingleNode(ring({ replicas: 4 }), "n1", [{ view: view(4, "stable") }], FIVE);
    for (const node of FIVE.slice(1)) narrow.receive(node, { kind: "viewed", at: 4 });
    const refused = replies(narrow.request({ op: "voters", change: "remove", node: "n4" }))[0];
    expect(refused).toMatchObject({ error: "bad-request" });
    const full = new SingleNode(quorumConfig(), "n1");
    expect(replies(full.request({ op: "voters", change: "remove", node: "n2" }))[0]).toMatchObject({
      error: "unsupported",
    });
  });
});
