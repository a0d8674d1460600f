import { expect, test } from "vitest";
import { validateSchedule } from "../../../nemesis/schedule/validate-schedule.js";
import { FIVE_NODES as nodes } from "../draw-schedule.js";

test("a hand-written schedule needs no ids and no order", () => {
  const read = validateSchedule([
    { atMs: 900, forMs: 10, fault: { f: "kill", who: "leader" } },
    { atMs: 100, forMs: 10, fault: { f: "pause", who: ["a"] } },
  ]);
  expect(read.ok ? read.faults.map(({ id, fault }) => [id, fault.f]) : read.problems).toEqual([
    ["f1", "pause"],
    ["f2", "kill"],
  ]);
});

test("every problem of a file is reported with its location", () => {
  const read = validateSchedule(
    [
      7,
      { atMs: -1, forMs: "x", fault: { f: "flood" } },
      { id: "a", atMs: 0, forMs: 1, fault: { f: "kill", who: [] } },
      { id: "a", atMs: 0, forMs: 1, fault: { f: "pause", who: ["n9"] } },
      { atMs: 0, forMs: 1, fault: { f: "partition", pattern: "star", grudge: { n1: ["n1"] } } },
      {
        atMs: 0,
        forMs: 1,
        fault: { f: "delay", links: [{ from: "n1", to: "n1" }], latencyMs: 1, jitterMs: 0 },
      },
    ],
    nodes,
  );
  expect(read.ok ? [] : read.problems).toMatchInlineSnapshot(`
    [
      "faults[0]: 7 is not an object",
      "faults[1].atMs: -1 is not a number of at least 0 ms",
      "faults[1].forMs: "x" is not a number of at least 0 ms",
      "faults[1].fault.f: "flood" is not one of partition, kill, pause, delay, bandwidth, packet, crash-loop, rolling, starve, clock, disk, damage, wipe, remove, add, promote, upgrade, new-address, action",
      "faults[2].fault.who: [] is not a non-empty list",
      "faults[3].fault.who[0]: "n9" is not one of n1, n2, n3, n4, n5",
      "faults[4].fault.pattern: "star" is not one of one, halves, majority, minority, majorities-ring, bridge, one-way, leader, minority-third, clients, by-hand",
      "faults[4].fault.grudge.n1: a node always hears itself",
      "faults[5].fault.links[0]: "n1" has no link to itself",
    ]
  `);
  expect(validateSchedule("faults").ok).toBe(false);
  const twice = { id: "a", atMs: 0, forMs: 1, fault: { f: "kill", who: ["n1"] } };
  const result = validateSchedule([twice, twice]);
  expect(result).toEqual({ ok: false, problems: expect.any(Array) });
  expect(result.ok ? [] : result.problems).toMatchInlineSnapshot(`
    [
      "id: duplicate id "a"",
    ]
  `);
});

test("each kind of problem is reported with its location, unknown fields included", () => {
  const bad = [
    { f: "bandwidth", links: [{ from: "n1", to: "n2" }], bytesPerSecond: 0 },
    { f: "packet", links: [{ from: "n1", to: "n2" }], effects: { loss: 2 } },
    { f: "clock", who: ["n1"], skew: { kind: "bump" } },
    { f: "disk", who: ["n1"], failure: { kind: "slow", on: "read", delayMs: 1 } },
    { f: "damage", who: ["n1"], damage: { kind: "burn" } },
    { f: "starve", who: ["n1"], cpuShare: 1 },
    { f: "kill", who: ["n1"], for: 3 },
    {
      f: "partition",
      pattern: "one",
      grudge: { n1: ["n2"] },
      mode: "bend",
      flap: { onMs: 0, offMs: 1 },
    },
  ];
  const read = validateSchedule(
    bad.map((fault) => ({ atMs: 0, forMs: 1, fault })),
    nodes,
  );
  expect(read.ok ? [] : read.problems).toMatchInlineSnapshot(`
    [
      "faults[0].fault.bytesPerSecond: 0 is not a number of at least 1 bytes a second",
      "faults[1].fault.effects.loss: 2 is not a number from 0 to 1",
      "faults[2].fault.skew.offsetMs: missing (expected a number of ms)",
      "faults[3].fault.failure.on: "read" is not one of write, fsync",
      "faults[4].fault.damage.kind: "burn" is not one of lose-unsynced, torn, flip, truncate",
      "faults[5].fault.cpuShare: 1 is not a number from 0.001 to 0.999",
      "faults[6].fault.for: unknown field",
      "faults[7].fault.mode: "bend" is not one of drop, reset, hold",
      "faults[7].fault.flap.onMs: 0 is not a number of at least 1 ms",
    ]
  `);
});
