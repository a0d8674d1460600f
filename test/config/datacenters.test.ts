import { expect, test } from "vitest";
import { datacenterOf, distanceBetween, isRemote } from "../../src/core/datacenters.js";
import { listProblems } from "./plan-test.js";
import { planStore } from "./store-of.js";

const PLACED = { datacenters: "eu=3,us=3,asia=1", wanDelay: "eu-us=80,eu-asia=160" } as const;

test("nodes are assigned to data centres, and half of the round-trip time is added in each direction", () => {
  const { nodes, datacenters, protocol } = planStore({
    mode: "quorum",
    set: { ...PLACED, wanJitter: "20 %", consistencyLevel: "LOCAL_QUORUM" },
  });
  if (datacenters === undefined) throw new Error("no data centres");
  expect(nodes).toHaveLength(7);
  expect(nodes.map((node) => datacenterOf(datacenters, node))).toEqual([
    "eu",
    "eu",
    "eu",
    "us",
    "us",
    "us",
    "asia",
  ]);
  expect(distanceBetween(datacenters, "n4", "n1")).toEqual({ latencyMs: 40, jitterMs: 8 });
  expect(distanceBetween(datacenters, "n1", "n2")).toBeNull();
  // A pair without a configured delay has none, but partitions between data centres still separate
  // it.
  expect([distanceBetween(datacenters, "n4", "n7"), isRemote(datacenters, "n4", "n7")]).toEqual([
    null,
    true,
  ]);
  expect(protocol).toMatchObject({ quorumScope: "local", datacenters: datacenters.nodes });
});

test("invalid and incompatible options are reported", () => {
  expect(listProblems({ set: PLACED, mode: "raft", nemesis: "partition,kill" })).toEqual([]);
  for (const [flags, problem] of [
    [{ set: { wanDelay: "eu-us=80" } }, "--set wan-delay=eu-us=80 requires --set datacenters"],
    [
      { set: { datacenters: "eu,us" } },
      'invalid value for --set datacenters: "eu,us" (expected names with numbers of nodes',
    ],
    [
      { set: { ...PLACED, wanDelay: "eu-mars=80" } },
      'invalid value for --set wan-delay: "eu-mars=80" (expected two data centres',
    ],
    [
      { set: PLACED, nodes: "3" },
      "--nodes 3 does not match --set datacenters=eu=3,us=3,asia=1, which has 7 nodes",
    ],
    [
      { set: PLACED, nemesis: "delay" },
      "--nemesis delay cannot be combined with --set datacenters",
    ],
    [
      { nemesis: "partition", set: { ...PLACED, "partition.between": "eu,mars" } },
      'invalid value for --set partition.between: "eu,mars"',
    ],
    [
      { set: PLACED, network: "direct" },
      "--network direct cannot be combined with --set datacenters",
    ],
    [
      { mode: "quorum", set: { consistencyLevel: "EACH_QUORUM" } },
      "--set consistency-level=EACH_QUORUM requires --set datacenters",
    ],
    [
      { mode: "quorum", set: { consistencyLevel: "ONE" }, readQuorum: "2" },
      "--read-quorum 2 cannot be combined with",
    ],
  ] as const) {
    expect(listProblems(flags).join("\n"), JSON.stringify(flags)).toContain(problem);
  }
});

test("the commas between data centres do not begin another setting", () => {
  const { datacenters, fsync } = planStore({ set: "fsync=off,datacenters=eu=2,us=1" });
  expect([datacenters?.nodes, fsync]).toEqual([{ eu: ["n1", "n2"], us: ["n3"] }, false]);
});
