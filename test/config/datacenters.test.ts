import { expect, test } from "vitest";
import { datacenterOf, distanceBetween, isRemote } from "../../src/core/datacenters.js";
import { listProblems } from "./plan-test.js";
import { planStore } from "./store-of.js";

const PLACED = { datacenters: "eu=3,us=3,asia=1", wanDelay: "eu-us=80,eu-asia=160" } as const;

test("nodes are assigned to data centres, and half of the round-trip time is added in each direction", () => {
  const { nodes, datacenters, protocol } = planStore({
    ...PLACED,
    wanJitter: "20 %",
    mode: "quorum",
    set: { consistencyLevel: "LOCAL_QUORUM" },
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
  expect(listProblems({ ...PLACED, mode: "raft", nemesis: "partition,kill" })).toEqual([]);
  for (const [flags, problem] of [
    [{ wanDelay: "eu-us=80" }, "--wan-delay eu-us=80 requires --datacenters"],
    [
      { datacenters: "eu,us" },
      'invalid value for --datacenters: "eu,us" (expected names with numbers of nodes',
    ],
    [
      { ...PLACED, wanDelay: "eu-mars=80" },
      'invalid value for --wan-delay: "eu-mars=80" (expected two data centres',
    ],
    [
      { ...PLACED, nodes: "3" },
      "--nodes 3 does not match --datacenters eu=3,us=3,asia=1, which has 7 nodes",
    ],
    [{ ...PLACED, nemesis: "delay" }, "--nemesis delay cannot be combined with --datacenters"],
    [
      { ...PLACED, nemesis: "partition", set: { "partition.between": "eu,mars" } },
      'invalid value for --set partition.between: "eu,mars"',
    ],
    [{ ...PLACED, network: "direct" }, "--network direct cannot be combined with --datacenters"],
    [
      { mode: "quorum", set: { consistencyLevel: "EACH_QUORUM" } },
      "--set consistency-level=EACH_QUORUM requires --datacenters",
    ],
    [
      { mode: "quorum", set: { consistencyLevel: "ONE" }, readQuorum: "2" },
      "--read-quorum 2 cannot be combined with",
    ],
  ] as const) {
    expect(listProblems(flags).join("\n"), JSON.stringify(flags)).toContain(problem);
  }
});
