/**
 * The optional parts of quorum mode: each one provides a property that does not hold without it.
 */

import { describe, expect, test } from "vitest";
import { createCore } from "../../../../../src/store/reference/server/create-core.js";
import type { Effect } from "../../../../../src/store/reference/server/protocol/protocol.js";
import { Simulation } from "../../../../../src/store/reference/server/protocol/simulate.js";
import type {
  Json,
  QuorumConfig,
} from "../../../../../src/store/reference/server/protocol/wire.js";
import { MerkleTree } from "../../../../../src/store/reference/server/quorum/merkle.js";
import { Ring } from "../../../../../src/store/reference/server/quorum/ring.js";
import { longTest } from "../../../../support/long-tests.js";
import { rounds } from "../../../../support/rounds.js";
import { type ClusterSimulationResult, simulateCluster } from "../hunt/simulate-cluster.js";
import { converges, FIVE_NODES, healthsOf, seedsWhere, WITHOUT_KILLS } from "./simulated.js";
import { OK, quorumConfig, replies, SingleNode, sentMessages, sentTo } from "./single-node.js";

const FIVE = ["n1", "n2", "n3", "n4", "n5"];
const lww = quorumConfig({ quorumTimeoutMs: 120, replicas: 3 });
const clocks = { ...lww, versioning: "vector-clock" } as const;
const hasConverged = converges(3);
const opOf = (effects: readonly Effect[]): number =>
  (sentMessages(effects)[0]!.message as { op: number }).op;
const typeOf = (message: Json): string => (message as { kind: string }).kind;
/** The three replicas of "k", and then the nodes that stand in for them, in order of preference. */
const [first, second, third, fourth, fifth] = new Ring(FIVE).walk("k") as [
  string,
  string,
  string,
  string,
  string,
];
const createNode = (
  self: string,
  settings: Partial<QuorumConfig>,
  log: readonly Json[] = [],
): SingleNode => new SingleNode({ ...lww, ...settings }, self, log, FIVE);
const SEEDS = rounds(40);

describe("sloppy quorum", () => {
  const sloppy = { ...lww, sloppyQuorum: true, hintedHandoffMs: 50, readRepair: false } as const;

  test("if a replica does not reply within a quarter of the timeout, a stand-in gets the write, and its reply counts", () => {
    const node = createNode(first, { sloppyQuorum: true, hintedHandoffMs: 50 });
    const op = opOf(node.write("k", 1));
    const later = node.fireTimer("stand-in", 30);
    expect(sentMessages(later)).toMatchObject([
      { to: fourth, message: { kind: "store", for: second } },
      { to: fifth, message: { kind: "store", for: third } },
    ]);
    expect(replies(node.receive(fourth, { kind: "stored", op }))).toEqual([OK]);
  });

  test("a suspected replica is replaced immediately, until it replies again", () => {
    const node = createNode(first, { sloppyQuorum: true });
    node.write("k", 1);
    node.fireTimer("stand-in", 30);
    expect(sentMessages(node.write("k", 2)).map(({ to }) => to)).toEqual([
      second,
      third,
      fourth,
      fifth,
    ]);
    node.receive(second, { kind: "stored", op: 0 });
    expect(sentMessages(node.write("k", 3)).map(({ to }) => to)).toEqual([second, third, fourth]);
  });

  test("a stand-in replies to reads with its hints, and does not count them as its own keys", () => {
    const node = createNode(fourth, { sloppyQuorum: true });
    const state = { clockMs: 5, node: first, sequence: 1, value: 7 };
    node.receive(first, { kind: "store", op: 1, key: "k", state, for: second });
    expect(sentTo(third, node.receive(third, { kind: "fetch", op: 2, key: "k" }))).toEqual([
      { kind: "fetched", op: 2, state },
    ]);
    expect(replies(node.request({ op: "dump" }))).toEqual([{ ok: true, value: {} }]);
    expect(replies(node.request({ op: "health" }))).toMatchObject([
      { value: { hints: { [second]: 1 } } },
    ]);
  });

  test("with W = N and one node partitioned, writes of its keys are acknowledged, but not by a strict quorum", async () => {
    // No client uses n5.
    const prepare = (sim: Simulation): void => {
      for (const far of FIVE.slice(0, 4)) {
        sim.cut("n5", far);
        sim.cut(far, "n5");
      }
    };
    const countsOf = async (protocol: QuorumConfig) => {
      const simulated = {
        ...FIVE_NODES,
        protocol: { ...protocol, writeQuorum: 3 },
        prepare,
        durationMs: 400,
      };
      return (await seedsWhere(SEEDS, simulated, () => true)).counts;
    };
    const [strictCounts, sloppyCounts] = [
      await countsOf({ ...lww, readRepair: false }),
      await countsOf(sloppy),
    ];
    expect(strictCounts["write partial"]).toBeGreaterThan(SEEDS);
    expect(sloppyCounts["write partial"] ?? 0).toBeLessThan(strictCounts["write partial"]! / 5);
    expect(sloppyCounts["write ok"]).toBeGreaterThan(strictCounts["write ok"]!);
  });
});

describe("hinted handoff", () => {
  for (const [name, settings] of [
    ["sloppy quorum", { sloppyQuorum: true }],
    ["strict quorum, where the coordinator keeps the hints", {}],
  ] as const) {
    const protocol = { ...lww, readRepair: false, ...settings } as const;
    longTest(
      `${name}: replicas receive missed writes without reads, but not if handoff is disabled`,
      async () => {
        // With few keys, a later write would mostly replace the missed one.
        const workload = { ...FIVE_NODES.workload, keys: 30 };
        const options = { ...FIVE_NODES, workload, faults: WITHOUT_KILLS };
        const withHandoff = await seedsWhere(
          SEEDS,
          { ...options, protocol: { ...protocol, hintedHandoffMs: 50 } },
          hasConverged,
        );
        expect(withHandoff.failed).toEqual([]);
        expect(withHandoff.counts["isolate"]).toBeGreaterThan(SEEDS);
        // A share of only a few seeds says nothing.
        expect(
          (await seedsWhere(40, { ...options, protocol }, hasConverged)).failed.length,
        ).toBeGreaterThan(10);
      },
    );
  }

  test("a hint survives a restart, is sent until it is acknowledged, and is then deleted", () => {
    const settings = { sloppyQuorum: true, hintedHandoffMs: 50 } as const;
    const state = { clockMs: 5, node: first, sequence: 1, value: 7 };
    const before = createNode(fourth, settings);
    before.receive(first, { kind: "store", op: 1, key: "k", state, for: second });
    const after = createNode(fourth, settings, before.persisted);
    const [offer] = sentTo(second, after.fireTimer("handoff", 50));
    expect(offer).toMatchObject({ kind: "handoff", key: "k", state });
    const [again] = sentTo(second, after.fireTimer("handoff", 100));
    after.receive(second, { kind: "stored", op: (again as { op: number }).op });
    expect(sentTo(second, after.fireTimer("handoff", 150))).toEqual([]);
    expect(
      sentTo(second, createNode(fourth, settings, after.persisted).fireTimer("handoff", 50)),
    ).toEqual([]);
  });
});

const countHealths = (run: ClusterSimulationResult, what: string): number =>
  healthsOf(run).filter((health) => JSON.stringify(health).includes(what)).length;

describe("if a reply takes longer than the interval of handoff and anti-entropy", () => {
  const slow = { latencyMs: [30, 45] } as const;

  test("hints are still acknowledged and removed", async () => {
    const protocol = {
      ...lww,
      quorumTimeoutMs: 400,
      readRepair: false,
      hintedHandoffMs: 50,
    } as const;
    let [isolated, remaining] = [0, 0];
    for (let seed = 1; seed <= 10; seed++) {
      const run = await simulateCluster({
        ...FIVE_NODES,
        protocol,
        seed,
        network: slow,
        faults: WITHOUT_KILLS,
      });
      isolated += run.counts["isolate"] ?? 0;
      remaining += countHealths(run, '"hints":{"');
    }
    expect(isolated).toBeGreaterThan(10);
    expect(remaining).toBe(0);
  });

  longTest("tombstones are still collected", async () => {
    const protocol = {
      ...clocks,
      quorumTimeoutMs: 400,
      antiEntropyMs: 50,
      tombstoneGcMs: 300,
    } as const;
    let [deleted, remaining] = [0, 0];
    for (let seed = 1; seed <= 10; seed++) {
      const run = await simulateCluster({
        ...FIVE_NODES,
        protocol,
        seed,
        network: slow,
        workload: { keys: 6, mix: { read: 0.1, write: 0.9, cas: 0 }, deleteRate: 0.45 },
      });
      deleted += run.events.filter(
        (event) => event.f === "write" && event.type === "ok" && event.value === null,
      ).length;
      remaining += countHealths(run, '"tombstones"');
    }
    expect(deleted).toBeGreaterThan(10);
    expect(remaining).toBe(0);
  });
});

/** The number of other nodes that report n1 as away: while it is partitioned, and afterwards. */
const countAwayReports = (
  settings: Partial<QuorumConfig>,
  seed: number,
): readonly [number, number] => {
  const sim = new Simulation({
    seed,
    nodes: FIVE,
    createCore: (members) => createCore({ ...lww, ...settings }, members),
    latencyMs: [0.1, 10],
    lossShare: 0.1,
    duplicateShare: 0.1,
    diskMs: [0.1, 3],
    clockSkewMs: 0,
  });
  const others = FIVE.slice(1);
  const count = (): number => {
    let away = 0;
    for (const node of others) {
      sim.request(node, { op: "health" }, (reply) => {
        if (reply.ok && /"away":\[[^\]]*"n1"/.test(JSON.stringify(reply.value))) away++;
      });
    }
    sim.runUntil(sim.nowMs + 30);
    return away;
  };
  sim.runUntil(200);
  for (const far of others) {
    sim.cut("n1", far);
    sim.cut(far, "n1");
  }
  sim.runUntil(2200);
  const duringPartition = count();
  sim.heal();
  sim.runUntil(3500);
  return [duringPartition, count()];
};

describe("gossip", () => {
  const seeds = Array.from({ length: SEEDS }, (_, seed) => seed);

  test("with gossip, all nodes detect that a node is unreachable, and that it is back", () => {
    for (const seed of seeds) expect(countAwayReports({ membershipMs: 50 }, seed)).toEqual([4, 0]);
    for (const seed of seeds) expect(countAwayReports({}, seed)).toEqual([0, 0]);
  });

  test("heartbeats of an earlier incarnation are ignored", () => {
    const config = { ...lww, membershipMs: 10 };
    const n1 = new SingleNode(config, "n1", [], FIVE);
    n1.receive("n2", { kind: "gossip", beats: { n3: [2, 1] } });
    n1.nowMs = 115;
    n1.receive("n2", { kind: "gossip", beats: { n3: [1, 99] } });
    n1.fireTimer("gossip", 125);
    expect(replies(n1.request({ op: "health" }))).toMatchObject([
      { value: { away: ["n2", "n3", "n4", "n5"] } },
    ]);
    n1.receive("n2", { kind: "gossip", beats: { n3: [2, 2] } });
    n1.fireTimer("gossip", 126);
    expect(replies(n1.request({ op: "health" }))).toMatchObject([
      { value: { away: ["n2", "n4", "n5"] } },
    ]);
  });
});

describe("anti-entropy by Merkle trees", () => {
  for (const protocol of [lww, clocks]) {
    const without = { ...protocol, readRepair: false } as const;
    longTest(
      `${protocol.versioning}: replicas agree without reads and hints, but not if anti-entropy is disabled`,
      async () => {
        // With few keys, later writes often cover all that a replica has missed.
        const options = {
          ...FIVE_NODES,
          workload: { ...FIVE_NODES.workload, keys: 40 },
          faults: {},
        };
        const compared = await seedsWhere(
          SEEDS,
          { ...options, protocol: { ...without, antiEntropyMs: 50 } },
          hasConverged,
        );
        expect(compared.failed).toEqual([]);
        // The share of the seeds that diverge says little if there are only two.
        const seeds = Math.max(8, SEEDS);
        const { failed } = await seedsWhere(seeds, { ...options, protocol: without }, hasConverged);
        expect(failed.length).toBeGreaterThan(seeds / 2);
      },
    );
  }

  test("trees with the same keys have the same hashes regardless of the order of insertion, and a missing key changes one leaf", () => {
    const digests = Array.from(
      { length: 500 },
      (_, i) => [`k${i}`, i.toString(16).padStart(16, "0")] as const,
    );
    const [a, b] = [new MerkleTree(), new MerkleTree()];
    for (const [key, digest] of digests) a.set(key, digest);
    for (const [key, digest] of [...digests].reverse()) {
      b.set(key, "f".repeat(16));
      b.set(key, digest);
    }
    expect(a.hashesBelow("")).toEqual(b.hashesBelow(""));
    b.set("k7", null);
    expect(a.hashesBelow("").filter((hash, i) => hash !== b.hashesBelow("")[i])).toHaveLength(1);
  });

  test("replicas that agree exchange one message, and a difference in one of 1000 keys takes few bytes", () => {
    const config = quorumConfig({
      antiEntropyMs: 50,
      readQuorum: 1,
      writeQuorum: 1,
      readRepair: false,
    });
    const [n1, n2] = ["n1", "n2"].map((name) => new SingleNode(config, name, [], ["n1", "n2"])) as [
      SingleNode,
      SingleNode,
    ];
    for (let i = 0; i < 1000; i++) {
      for (const message of sentTo("n2", n1.write(`k${i}`, i))) n2.receive("n1", message);
    }
    const synchronize = (): Json[] => {
      const messages: (readonly [string, Json])[] = sentTo(
        "n2",
        n1.fireTimer("anti-entropy", 50),
      ).map((sent) => ["n2", sent]);
      for (const [to, message] of messages) {
        const [node, from] = to === "n2" ? [n2, "n1"] : [n1, "n2"];
        messages.push(
          ...sentMessages(node.receive(from, message)).map(
            (sent) => [sent.to, sent.message] as const,
          ),
        );
      }
      return messages.map(([, message]) => message);
    };
    expect(synchronize().map(typeOf)).toEqual(["tree"]);
    n2.write("k500", "other");
    expect(JSON.stringify(synchronize()).length).toBeLessThan(4000);
    expect(replies(n1.read("k500"))).toEqual([{ ok: true, value: "other" }]);
    expect(synchronize().map(typeOf)).toEqual(["tree"]);
  });
});
