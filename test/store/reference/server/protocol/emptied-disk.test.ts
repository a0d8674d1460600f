/** Writes of a node whose disk was wiped. */

import { expect, test } from "vitest";
import { createCore } from "../../../../../src/store/reference/server/create-core.js";
import type { Members } from "../../../../../src/store/reference/server/protocol/protocol.js";
import { Simulation } from "../../../../../src/store/reference/server/protocol/simulate.js";
import type {
  Json,
  ProtocolConfig,
  Reply,
} from "../../../../../src/store/reference/server/protocol/wire.js";
import { gossipConfig, quorumConfig } from "./single-node.js";

const SEEDS = Array.from({ length: 10 }, (_, seed) => seed);

/**
 * Without the number of previous starts, a node with an empty disk assumes that this is its first
 * start.
 */
const hidePreviousStarts = (members: Members): Members => ({ ...members, previousStarts: 0 });

interface Options {
  readonly protocol: ProtocolConfig;
  readonly nodes: readonly string[];
  readonly seed: number;
  readonly knowsStarts: boolean;
}

function simulate({ protocol, nodes, seed, knowsStarts }: Options): Simulation {
  return new Simulation({
    seed,
    nodes,
    createCore: (members) =>
      createCore(protocol, knowsStarts ? members : hidePreviousStarts(members)),
    latencyMs: [0.1, 3],
    lossShare: 0,
    duplicateShare: 0,
    diskMs: [0.1, 1],
    clockSkewMs: 0,
  });
}

function wipeAndRestart(sim: Simulation, node: string): void {
  sim.crash(node);
  expect(sim.wipe(node)).toBeGreaterThan(0);
  sim.start(node);
}

function execute(
  sim: Simulation,
  node: string,
  request: Parameters<Simulation["request"]>[1],
  untilMs: number,
): Reply {
  let reply: Reply | null = null;
  sim.request(node, request, (answer) => {
    reply = answer;
  });
  sim.runUntil(untilMs);
  if (reply === null) throw new Error(`${node} did not answer`);
  return reply;
}

/** Whether n2 sees a write of n1 after the disk of n1 was wiped. */
function isSeen(protocol: ProtocolConfig, seed: number, knowsStarts = true): boolean {
  const sim = simulate({ protocol, nodes: ["n1", "n2", "n3"], seed, knowsStarts });
  for (let value = 1; value <= 5; value++) {
    expect(execute(sim, "n1", { op: "write", key: "k", value }, 100 * value).ok).toBe(true);
  }
  wipeAndRestart(sim, "n1");
  expect(execute(sim, "n1", { op: "write", key: "k", value: "after" }, 700).ok).toBe(true);
  const read = execute(sim, "n2", { op: "read", key: "k" }, 900);
  if (!read.ok) throw new Error(read.message);
  return [read.value, ...(read.siblings ?? [])].some((value: Json) => value === "after");
}

const PROTOCOLS = {
  "quorum, one other acknowledges": quorumConfig({ versioning: "vector-clock", readRepair: false }),
  "gossip, all acknowledge": gossipConfig({ versioning: "vector-clock", propagation: "strong" }),
};

for (const [name, protocol] of Object.entries(PROTOCOLS)) {
  test(`${name}: writes after the disk was wiped are not mistaken for old ones`, () => {
    expect(SEEDS.filter((seed) => !isSeen(protocol, seed))).toEqual([]);
    expect(SEEDS.filter((seed) => !isSeen(protocol, seed, false)).length).toBeGreaterThan(
      SEEDS.length / 2,
    );
  });
}

const RING = ["n1", "n2", "n3", "n4", "n5"];

/**
 * Forwards 30 writes before and after the disk of n1 is wiped, and returns how many of the latter
 * succeed.
 */
function countForwardedWrites(seed: number, knowsStarts = true): number {
  const protocol = quorumConfig({ replicas: 1, readQuorum: 1, writeQuorum: 1, virtualNodes: 8 });
  const sim = simulate({ protocol, nodes: RING, seed, knowsStarts });
  const keys = Array.from({ length: 30 }, (_, i) => `key ${i}`);
  const countWrites = (value: string, fromMs: number): number =>
    keys.filter(
      (key, i) => execute(sim, "n1", { op: "write", key, value }, fromMs + 200 * (i + 1)).ok,
    ).length;
  expect(countWrites("before", 0)).toBe(keys.length);
  wipeAndRestart(sim, "n1");
  return countWrites("after", 10_000);
}

test("requests forwarded after the disk was wiped are not mistaken for old ones", () => {
  for (const seed of SEEDS.slice(0, 5)) {
    expect(countForwardedWrites(seed)).toBe(30);
    expect(countForwardedWrites(seed, false)).toBeLessThan(20);
  }
});

/** The nodes that report n1 as away, half a second after it restarted with a wiped disk. */
function findAwayReports(seed: number, knowsStarts = true): readonly string[] {
  const protocol = quorumConfig({ membershipMs: 10, sloppyQuorum: true });
  const sim = simulate({ protocol, nodes: ["n1", "n2", "n3"], seed, knowsStarts });
  sim.runUntil(5_000);
  sim.crash("n1");
  sim.runUntil(5_500);
  sim.wipe("n1");
  sim.start("n1");
  sim.runUntil(6_000);
  return ["n2", "n3"].filter((node) => JSON.stringify(sim.health(node)).includes('"away":["n1"]'));
}

test("gossip reports a node as up soon after a restart with a wiped disk", () => {
  expect(SEEDS.filter((seed) => findAwayReports(seed).length > 0)).toEqual([]);
  expect(SEEDS.filter((seed) => findAwayReports(seed, false).length > 0).length).toBeGreaterThan(
    SEEDS.length / 2,
  );
});

test("the writer name changes whenever the disk was wiped, and not at other restarts", () => {
  const protocol = quorumConfig({ versioning: "vector-clock" });
  const sim = simulate({ protocol, nodes: ["n1", "n2", "n3"], seed: 1, knowsStarts: true });
  const context = (untilMs: number): Json => {
    expect(execute(sim, "n1", { op: "write", key: "k", value: untilMs }, untilMs).ok).toBe(true);
    const read = execute(sim, "n1", { op: "read", key: "k" }, untilMs + 100);
    return read.ok ? (read.context ?? null) : read.message;
  };
  expect(context(100)).toEqual({ n1: 1 });
  wipeAndRestart(sim, "n1");
  expect(context(500)).toMatchObject({ "n1+2": 1 });
  sim.crash("n1");
  sim.start("n1");
  expect(context(900)).toMatchObject({ "n1+2": 2 });
  wipeAndRestart(sim, "n1");
  expect(context(1300)).toMatchObject({ "n1+4": 1 });
});
