import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { Fault, FaultKind, TimedFault } from "../../nemesis/fault.js";
import { PARTITION_SHAPES, DEFAULT_SHAPES } from "../../nemesis/schedule/grudge.js";
import { TIMINGS, type ScheduleOptions } from "../../nemesis/schedule/schedule-options.js";
import { DRAWN_KINDS, drawSchedule, type Schedule } from "../../nemesis/schedule/schedule.js";
import { validateSchedule } from "../../nemesis/schedule/validate-schedule.js";
import { CUT_MODES, DISTRIBUTIONS } from "../../nemesis/system.js";
import { chooseSeed } from "../rounds.js";

const seed = chooseSeed("timings");
const laws = { seed, numRuns: 150 };

const nodes = ["n1", "n2", "n3", "n4", "n5"];
const defaults: ScheduleOptions = {
  kinds: ["partition", "kill", "pause", "delay"],
  partitions: DEFAULT_SHAPES,
  nodes,
  seed: 7,
  durationMs: 60_000,
  intervalMs: 5_000,
  hasLeader: true,
};

const draw = (options: Partial<ScheduleOptions>): Schedule => drawSchedule({ ...defaults, ...options });
function drawFaults(options: Partial<ScheduleOptions>): readonly TimedFault[] {
  const schedule = draw(options);
  if (!schedule.ok) throw new Error(schedule.problems.join("; "));
  return schedule.faults;
}

const endOf = ({ atMs, forMs }: TimedFault): number => atMs + forMs;
const overlap = (a: TimedFault, b: TimedFault): boolean => a.atMs < endOf(b) && b.atMs < endOf(a);
const kindsOf = (faults: readonly TimedFault[]): FaultKind[] => faults.map(({ fault }) => fault.f);
const links = ["partition", "delay", "bandwidth", "packet"] as const;

const anyOptions = fc.record({
  kinds: fc.subarray([...DRAWN_KINDS], { minLength: 1, maxLength: 5 }),
  timing: fc.constantFrom(...TIMINGS),
  seed: fc.integer(),
  durationMs: fc.integer({ min: 5_000, max: 120_000 }),
  intervalMs: fc.integer({ min: 500, max: 10_000 }),
  hasLeader: fc.boolean(),
  partitions: fc.constant(PARTITION_SHAPES),
});

test("every drawn schedule can be saved and read again, and ends before the run does", () => {
  const seen = new Set<FaultKind>();
  let rejected = 0;
  fc.assert(
    fc.property(anyOptions, (options) => {
      const schedule = draw(options);
      if (!schedule.ok) {
        rejected += 1;
        for (const problem of schedule.problems) expect(problem).toMatch(/no time is left/);
        return;
      }
      const { faults } = schedule;
      expect(validateSchedule(JSON.parse(JSON.stringify({ faults })), nodes)).toEqual({ ok: true, faults });
      expect(drawSchedule({ ...defaults, ...options })).toEqual(schedule);
      for (const fault of faults) {
        seen.add(fault.fault.f);
        expect(fault.forMs).toBeGreaterThan(0);
        expect(endOf(fault)).toBeLessThanOrEqual(options.durationMs);
      }
      expect(new Set(kindsOf(faults))).toEqual(new Set(options.kinds));
    }),
    laws,
  );
  expect([...seen].sort()).toEqual([...DRAWN_KINDS].sort());
  expect(rejected).toBeLessThan(laws.numRuns / 4);
});

/** The nodes that a fault affects; null for the leader, which may be any node. */
const affectedNodes = (fault: Fault): readonly string[] | null =>
  "who" in fault ? (fault.who === "leader" ? null : fault.who) : [];

const HALTING = ["kill", "crash-loop", "rolling", "damage", "pause"] as const;

test("no node is taken down by two faults at once, or down and paused at once", () => {
  let met = 0;
  fc.assert(
    fc.property(anyOptions, (options) => {
      const schedule = draw({
        ...options,
        kinds: HALTING,
        durationMs: 90_000,
      });
      const faults = schedule.ok ? schedule.faults : [];
      for (const [i, a] of faults.entries())
        for (const b of faults.slice(i + 1)) {
          if (!overlap(a, b)) continue;
          met += 1;
          const [left, right] = [affectedNodes(a.fault), affectedNodes(b.fault)];
          const both = left === null || right === null ? ["?"] : left.filter((node) => right.includes(node));
          expect(both, `${JSON.stringify(a)} ${JSON.stringify(b)}`).toEqual([]);
          expect(a.fault.f === "pause" || b.fault.f === "pause").toBe(true);
        }
    }),
    laws,
  );
  expect(met).toBeGreaterThan(100);
});

test("clock and CPU faults prefer nodes that are neither paused nor stopped by a disk fault", () => {
  let [met, others] = [0, 0];
  for (let s = 0; s < 100; s++) {
    const faults = drawFaults({
      kinds: ["pause", "disk", "clock", "starve"],
      seed: s,
      hasLeader: false,
      intervalMs: 12_000,
    });
    for (const a of faults.filter(({ fault }) => fault.f === "clock" || fault.f === "starve"))
      for (const b of faults.filter(({ fault }) => fault.f === "disk" || fault.f === "pause")) {
        if (!overlap(a, b) || (b.fault.f === "disk" && b.fault.failure.kind === "slow")) continue;
        others += 1;
        if ((affectedNodes(a.fault) ?? []).some((node) => affectedNodes(b.fault)?.includes(node))) met += 1;
      }
  }
  expect(others).toBeGreaterThan(100);
  // Occasionally all five nodes are affected.
  expect(met).toBeLessThan(0.02 * others);
});

test("a kind that does not fit between the others is reported before the run", () => {
  const rejected = draw({
    kinds: ["kill", "rolling", "wipe", "damage", "crash-loop"],
    durationMs: 600,
    intervalMs: 200,
  });
  expect(rejected.ok).toBe(false);
  expect(rejected.ok ? [] : rejected.problems).toContainEqual(expect.stringMatching(/^\w.*: no time is left in which/));
});

test("all damage of a run stays within one minority of the nodes", () => {
  for (let s = 0; s < 100; s++) {
    const faults = drawFaults({ kinds: ["damage", "wipe"], seed: s, durationMs: 120_000 });
    const damaged = new Set(faults.flatMap(({ fault }) => affectedNodes(fault) ?? []));
    expect(damaged.size).toBeLessThanOrEqual(2);
  }
});

test("cycle: one fault at a time, and every kind once before any repeats", () => {
  for (let s = 0; s < 50; s++) {
    const faults = drawFaults({ timing: "cycle", kinds: links, seed: s });
    for (const [i, fault] of faults.slice(1).entries()) expect(overlap(fault, faults[i]!)).toBe(false);
    const kinds = kindsOf(faults);
    expect(new Set(kinds.slice(0, links.length)).size).toBe(links.length);
    for (const [i, kind] of kinds.entries()) expect(kind).toBe(kinds[i % links.length]);
  }
  expect(
    new Set(Array.from({ length: 50 }, (_, s) => kindsOf(drawFaults({ timing: "cycle", kinds: links, seed: s }))[0]))
      .size,
  ).toBe(4);
});

test("phases: each kind has its own part of the run", () => {
  for (let s = 0; s < 50; s++) {
    const kinds = kindsOf(drawFaults({ timing: "phases", kinds: links, seed: s }));
    const changes = kinds.slice(1).filter((kind, i) => kind !== kinds[i]).length;
    expect(changes).toBe(links.length - 1);
    expect(kinds.length).toBeGreaterThan(links.length);
  }
});

test("mix: some faults are active alone, others two or three at a time", () => {
  const together = new Map<number, number>();
  for (let s = 0; s < 50; s++) {
    const faults = drawFaults({ timing: "mix", kinds: links, seed: s });
    for (const fault of faults) {
      const count = faults.filter((other) => overlap(fault, other)).length;
      together.set(count, (together.get(count) ?? 0) + 1);
    }
  }
  for (const count of [1, 2, 3]) expect(together.get(count) ?? 0, `${count} at once`).toBeGreaterThan(50);
});

test("faults last as long as requested, from milliseconds to longer than their interval, and never overlap their own kind", () => {
  const faults = drawFaults({ kinds: ["pause"], lengthMs: [2, 20_000], intervalMs: 1000, durationMs: 600_000 });
  const lengths = faults.map(({ forMs }) => forMs);
  expect(Math.min(...lengths)).toBeGreaterThanOrEqual(2);
  expect(Math.min(...lengths)).toBeLessThan(5);
  expect(Math.max(...lengths)).toBeGreaterThan(10_000);
  expect(Math.max(...lengths)).toBeLessThanOrEqual(20_000);
  for (const [i, fault] of faults.slice(1).entries()) expect(fault.atMs).toBeGreaterThan(endOf(faults[i]!));
});

test("the power may fail on all nodes at once, but other damage stays within a minority", () => {
  const listHit = (kinds: readonly string[]) =>
    new Set(
      drawFaults({ kinds: ["damage"], target: "all", params: { "damage.kinds": kinds } }).flatMap(({ fault }) =>
        "who" in fault ? fault.who : [],
      ),
    );
  expect(listHit(["lose-unsynced"]).size).toBe(nodes.length);
  expect(listHit(["lose-unsynced", "torn"]).size).toBeLessThan(nodes.length / 2);
});

test("with target leader, every fault that supports it targets the leader, and a system without a leader is rejected", () => {
  const faults = drawFaults({ target: "leader", kinds: ["partition", "kill", "crash-loop"], durationMs: 90_000 });
  for (const { fault } of faults)
    expect(fault.f === "partition" ? fault.grudge : "who" in fault ? fault.who : "").toMatch(/leader/);
  const leaderless = draw({ target: "leader", after: "election", hasLeader: false, kinds: ["kill"] });
  expect(leaderless.ok ? [] : leaderless.problems).toEqual([
    "after: elections need a system that reports its leader",
    "target: the leader needs a system that reports its leader",
  ]);
});

test("with after: election, every fault waits for an election", () => {
  const faults = drawFaults({ after: "election" });
  expect(faults.length).toBeGreaterThan(4);
  for (const { after } of faults) expect(after).toBe("election");
  expect(validateSchedule(JSON.parse(JSON.stringify(faults)), nodes)).toEqual({ ok: true, faults });
});

test("half of the kills wait for a write, for a part of their time, if the system reports writes", () => {
  const options = { kinds: ["kill", "pause"], durationMs: 1_000_000 } as const;
  const faults = drawFaults({ ...options, hasWrites: true });
  const waiting = faults.filter(({ after }) => after === "write");
  expect(new Set(kindsOf(waiting))).toEqual(new Set(["kill"]));
  expect(waiting.length / kindsOf(faults).filter((kind) => kind === "kill").length).toBeCloseTo(0.5, 0.6);
  for (const { withinMs, forMs } of waiting) expect(withinMs).toBeLessThanOrEqual(0.75 * forMs);
  expect(validateSchedule(JSON.parse(JSON.stringify(faults)), nodes)).toEqual({ ok: true, faults });
  expect(drawFaults(options).filter(({ after }) => after !== undefined)).toEqual([]);
  expect(drawFaults({ ...options, hasWrites: true, after: "write" }).filter(({ after }) => !after)).toEqual([]);
  expect(draw({ after: "write" })).toEqual({ ok: false, problems: ["after: writes need a system that reports them"] });
});

test.each([1, 3])("most kills hit a node whose writes are slow, with %i nodes", (count) => {
  const params = { "disk.failures": ["slow"] };
  const options = { kinds: ["kill", "disk"], nodes: nodes.slice(0, count), durationMs: 1_000_000, params } as const;
  const faults = drawFaults({ ...options, hasWrites: true });
  const [kills, disks] = [
    faults.filter(({ fault }) => fault.f === "kill"),
    faults.filter(({ fault }) => fault.f === "disk"),
  ];
  const isSlowAt = (kill: TimedFault) => (disk: TimedFault) =>
    disk.fault.f === "disk" &&
    disk.fault.failure.kind === "slow" &&
    disk.fault.failure.on === "write" &&
    kill.fault.f === "kill" &&
    String(disk.fault.who) === String(kill.fault.who) &&
    disk.atMs < kill.atMs &&
    kill.atMs + (kill.withinMs ?? 0) < endOf(disk);
  expect(kills.filter((kill) => disks.some(isSlowAt(kill))).length / kills.length).toBeGreaterThan(0.5);
  expect(disks.filter((disk, i) => i > 0 && overlap(disk, disks[i - 1]!))).toEqual([]);
  const inTurn = drawFaults({ ...options, timing: "cycle" });
  expect(inTurn.filter((fault, i) => i > 0 && overlap(fault, inTurn[i - 1]!))).toEqual([]);
});

test("parameters are drawn from the requested ranges", () => {
  const faults = drawFaults({
    kinds: ["partition", "kill", "pause", "delay", "bandwidth"],
    durationMs: 120_000,
    params: {
      "partition.modes": CUT_MODES,
      "flap.rate": [1, 1],
      "flap.time": [20, 40],
      "kill.signals": ["SIGTERM"],
      "delay.latency": [30, 31],
      "delay.distributions": ["pareto"],
      "bandwidth.bytes": [4_000, 4_000],
    },
  });
  const modes = new Set<string>();
  for (const { fault } of faults) {
    if (fault.f === "partition") modes.add(fault.mode ?? "drop");
    if (fault.f === "partition" || fault.f === "pause") {
      expect(fault.flap?.onMs).toBeGreaterThanOrEqual(20);
      expect(fault.flap?.offMs).toBeLessThanOrEqual(40);
    }
    if (fault.f === "kill") expect(fault.signal).toBe("SIGTERM");
    if (fault.f === "delay")
      expect([fault.distribution, fault.latencyMs >= 30 && fault.latencyMs <= 31]).toEqual(["pareto", true]);
    if (fault.f === "bandwidth") expect(fault.bytesPerSecond).toBe(4_000);
  }
  expect(modes).toEqual(new Set(CUT_MODES));
  expect(DISTRIBUTIONS).toContain("pareto");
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
    { f: "partition", shape: "one", grudge: { n1: ["n2"] }, mode: "bend", flap: { onMs: 0, offMs: 1 } },
  ];
  const read = validateSchedule(
    bad.map((fault) => ({ atMs: 0, forMs: 1, fault })),
    nodes,
  );
  expect(read.ok ? [] : read.problems).toEqual([
    "faults[0].fault.bytesPerSecond: 0 is not a number of at least 1 bytes a second",
    "faults[1].fault.effects.loss: 2 is not a number from 0 to 1",
    "faults[2].fault.skew.offsetMs: missing (expected a number of ms)",
    'faults[3].fault.failure.on: "read" is not one of write, fsync',
    'faults[4].fault.damage.kind: "burn" is not one of lose-unsynced, torn, flip, truncate',
    "faults[5].fault.cpuShare: 1 is not a number from 0.001 to 0.999",
    "faults[6].fault.for: unknown field",
    'faults[7].fault.mode: "bend" is not one of drop, reset',
    "faults[7].fault.flap.onMs: 0 is not a number of at least 1 ms",
  ]);
});
