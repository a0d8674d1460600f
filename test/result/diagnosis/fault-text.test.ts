import { expect, test } from "vitest";
import type { Json } from "../../../checker/history/event.js";
import { FAULT_KINDS, type Fault } from "../../../nemesis/fault.js";
import { describeFault, describeRecordedFault } from "../../../src/result/diagnosis/fault-text.js";

const who = ["n1", "n2"];
const links = [
  { from: "n1", to: "n2" },
  { from: "n2", to: "n1" },
];
const flap = { onMs: 50, offMs: 1_500 };

/** Planned faults with their descriptions. */
const DESCRIPTIONS: readonly (readonly [Fault, string])[] = [
  [
    { f: "partition", pattern: "halves", grudge: { n1: ["n2"], n2: ["n1"] }, mode: "reset", flap },
    "halves: n1 cut off from n2, both ways (by reset), flapping: 50 ms on, 1,500 ms off",
  ],
  [{ f: "kill", who }, "SIGKILL n1 and n2"],
  [{ f: "kill", who, signal: "SIGTERM" }, "SIGTERM n1 and n2"],
  [{ f: "pause", who, flap }, "SIGSTOP n1 and n2, flapping: 50 ms on, 1,500 ms off"],
  [
    { f: "delay", links, latencyMs: 50, jitterMs: 10, distribution: "pareto" },
    "2 links delayed by 50 ± 10 ms (pareto)",
  ],
  [{ f: "bandwidth", links, bytesPerSecond: 10_000 }, "2 links limited to 10,000 bytes per second"],
  [
    { f: "packet", links, effects: { loss: 0.1, reorder: 0.05 } },
    "2 links: 10 % of the messages lost, 5 % reordered",
  ],
  [
    { f: "crash-loop", who, upMs: 300, downMs: 160 },
    "SIGKILL n1 and n2 repeatedly: 300 ms up, 160 ms down",
  ],
  [
    { f: "rolling", who, downMs: 200, gapMs: 100 },
    "SIGTERM n1 and n2 one by one: 200 ms down, 100 ms in between",
  ],
  [{ f: "starve", who, cpuShare: 0.2 }, "n1 and n2 limited to 20 % of a CPU"],
  [
    { f: "clock", who, skew: { kind: "bump", offsetMs: -5_000 } },
    "clock of n1 and n2 set 5,000 ms back",
  ],
  [
    { f: "clock", who, skew: { kind: "strobe", offsetMs: 40, periodMs: 10 } },
    "clock of n1 and n2 jumps 40 ms ahead and back every 10 ms",
  ],
  [
    { f: "clock", who, skew: { kind: "rate", rate: 1.05 } },
    "clock of n1 and n2 runs 1.05 times as fast",
  ],
  [{ f: "disk", who, failure: { kind: "full" } }, "disk of n1 and n2 full"],
  [{ f: "disk", who, failure: { kind: "read-only" } }, "disk of n1 and n2 read-only"],
  [
    { f: "disk", who, failure: { kind: "errors", on: "fsync", probability: 0.5 } },
    "disk of n1 and n2 fails 50 % of its fsyncs",
  ],
  [
    { f: "disk", who, failure: { kind: "slow", on: "write", delayMs: 40 } },
    "disk of n1 and n2 takes 40 ms longer for every write",
  ],
  [{ f: "damage", who, damage: { kind: "torn" } }, "SIGKILL n1 and n2, last write torn"],
  [{ f: "damage", who, damage: { kind: "flip", bits: 3 } }, "SIGKILL n1 and n2, 3 bits flipped"],
  [{ f: "wipe", who }, "SIGKILL n1 and n2, data deleted"],
  [{ f: "remove", who }, "n1 and n2 removed from the cluster"],
  [{ f: "add", who }, "n1 and n2 added to the cluster"],
  [{ f: "promote", who }, "n1 and n2 promoted to leader"],
  [{ f: "upgrade", who }, "n1 and n2 restarted with the new version"],
  [{ f: "kill", who, silent: true }, "SIGKILL n1 and n2 in silence"],
  [{ f: "new-address", who }, "SIGKILL n1 and n2, restart at a new address"],
  [{ f: "action", name: "compact", who }, "compact on n1 and n2"],
];

test("every kind of fault is described, with the same text for the plan and the record", () => {
  expect([...new Set(DESCRIPTIONS.map(([{ f }]) => f))].sort()).toEqual([...FAULT_KINDS].sort());
  for (const [fault, description] of DESCRIPTIONS) {
    expect(describeFault(fault)).toBe(description);
    const { f, ...rest } = fault;
    const record = { ...rest, ...("who" in fault ? { nodes: who, who: undefined } : {}) };
    expect(describeRecordedFault(f, JSON.parse(JSON.stringify(record)) as Json)).toBe(description);
  }
});

test("the description includes skipped nodes, the leader and the event that it followed", () => {
  const record = {
    nodes: ["n1"],
    leader: "n1",
    skipped: ["n2 is gone already"],
    damage: { kind: "torn" },
  };
  expect(describeRecordedFault("damage", { ...record, after: "write" })).toMatchInlineSnapshot(
    `"SIGKILL n1, last write torn; right after an acknowledged write; n1 was the leader; skipped: n2 is gone already"`,
  );
  expect(
    describeRecordedFault("wipe", { nothing: "unsupported: n1 is gone" }),
  ).toMatchInlineSnapshot(`"not injected: unsupported: n1 is gone"`);
});

test("an unknown kind is described by its fields", () => {
  expect(describeRecordedFault("melt", { nodes: ["n1"], celsius: 90 })).toBe(
    "nodes: n1; celsius: 90",
  );
  expect(describeRecordedFault("clock", { nodes: ["n1"], skew: { kind: "sideways" } })).toMatch(
    /^nodes: n1; skew: .*sideways/,
  );
});
