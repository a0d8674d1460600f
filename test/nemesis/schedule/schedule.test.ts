import * as fc from "fast-check";
import { expect, test } from "vitest";
import { FAULT_KINDS, type FaultKind, type TimedFault } from "../../../nemesis/fault.js";
import { PARTITION_SHAPES, NODES_MIN } from "../../../nemesis/schedule/grudge.js";
import type { ScheduleOptions } from "../../../nemesis/schedule/schedule-options.js";
import { drawSchedule } from "../../../nemesis/schedule/schedule.js";
import { validateSchedule } from "../../../nemesis/schedule/validate-schedule.js";
import { CLIENTS } from "../../../nemesis/system.js";
import { chooseSeed, rounds } from "../../rounds.js";

const seed = chooseSeed("schedule laws");
const laws = { seed, numRuns: rounds(800) };

/** Kinds that every system supports. More kinds that take nodes down would leave each other little time. */
const PLAIN_KINDS = ["partition", "kill", "pause", "delay"] as const;

const nodes = ["n1", "n2", "n3", "n4", "n5"];
const defaults: ScheduleOptions = {
  kinds: PLAIN_KINDS,
  partitions: PARTITION_SHAPES,
  nodes,
  seed: 7,
  durationMs: 15_000,
  intervalMs: 5_000,
  hasLeader: true,
};

function drawFaults(options: Partial<ScheduleOptions>): readonly TimedFault[] {
  const { nodes } = { ...defaults, ...options };
  const datacenters = [nodes.slice(0, 1), nodes.slice(1)].filter((group) => group.length > 0);
  const schedule = drawSchedule({ ...defaults, datacenters, ...options });
  if (!schedule.ok) throw new Error(schedule.problems.join("; "));
  return schedule.faults;
}

const optionsArbitrary: fc.Arbitrary<ScheduleOptions> = fc
  .record({
    kinds: fc.subarray([...PLAIN_KINDS], { minLength: 1 }),
    partitions: fc.shuffledSubarray([...PARTITION_SHAPES], { minLength: 1 }),
    size: fc.integer({ min: 1, max: 9 }),
    seed: fc.integer(),
    durationMs: fc.oneof(fc.integer({ min: 1_500, max: 8_000 }), fc.integer({ min: 8_000, max: 120_000 })),
    intervals: fc.double({ min: 0.5, max: 30, noNaN: true }),
    hasLeader: fc.boolean(),
  })
  .map(({ size, intervals, ...options }) => ({
    ...options,
    intervalMs: options.durationMs / intervals,
    nodes: Array.from({ length: size }, (_, i) => `n${i + 1}`),
  }))
  .filter(({ partitions, hasLeader, nodes, kinds }) => {
    if (kinds.includes("delay") && nodes.length < 2) return false;
    if (!kinds.includes("partition")) return true;
    return (
      partitions.every((s) => nodes.length >= NODES_MIN[s]) && (hasLeader || partitions.some((s) => s !== "leader"))
    );
  });

const endOf = ({ atMs, forMs }: TimedFault): number => atMs + forMs;
const overlap = (a: TimedFault, b: TimedFault): boolean => a.atMs < endOf(b) && b.atMs < endOf(a);

test("the same options give the same schedule, and another seed gives another one", () => {
  expect(drawFaults({})).toEqual(drawFaults({}));
  expect(drawFaults({ seed: 8 })).not.toEqual(drawFaults({}));
});

test("every kind happens at least once, early, and ends before the run does", () => {
  fc.assert(
    fc.property(optionsArbitrary, (options) => {
      const faults = drawFaults(options);
      for (const kind of options.kinds) {
        const own = faults.filter(({ fault }) => fault.f === kind);
        expect(own.length, kind).toBeGreaterThan(0);
        if (kind !== "pause" || !options.kinds.includes("kill"))
          expect(own[0]!.atMs, kind).toBeLessThanOrEqual(0.13 * options.durationMs);
      }
      expect(new Set(faults.map(({ fault }) => fault.f))).toEqual(new Set(options.kinds));
      const lastEndMs = options.durationMs - Math.min(0.15 * options.durationMs, 5_000) + 1;
      const isWellTimed = (timed: TimedFault): boolean =>
        Number.isInteger(timed.atMs) &&
        Number.isInteger(timed.forMs) &&
        timed.forMs > 0 &&
        timed.forMs <= 5_000 &&
        endOf(timed) <= lastEndMs;
      expect(faults.filter((timed) => !isWellTimed(timed))).toEqual([]);
      expect(faults.map(({ id }) => id)).toEqual(faults.map((_, i) => `f${i + 1}`));
      expect(faults.map(({ atMs }) => atMs)).toEqual(faults.map(({ atMs }) => atMs).sort((a, b) => a - b));
    }),
    laws,
  );
});

test("two faults of one kind never overlap", () => {
  fc.assert(
    fc.property(optionsArbitrary, (options) => {
      const faults = drawFaults(options);
      const overlapping = faults.flatMap((a) =>
        faults.filter((b) => a !== b && a.fault.f === b.fault.f && overlap(a, b)).map((b) => `${a.id} and ${b.id}`),
      );
      expect(overlapping).toEqual([]);
    }),
    laws,
  );
});

test("no node is killed and paused at once, even if one of them is the leader", () => {
  let met = 0;
  fc.assert(
    fc.property(optionsArbitrary, (options) => {
      const faults = drawFaults({ ...options, kinds: ["kill", "pause"] });
      for (const a of faults)
        for (const b of faults) {
          if (a.fault.f !== "kill" || b.fault.f !== "pause" || !overlap(a, b)) continue;
          met += 1;
          if (a.fault.who === "leader" || b.fault.who === "leader") throw new Error(`${a.id} and ${b.id} may overlap`);
          if (a.fault.who.some((node) => b.fault.f === "pause" && b.fault.who.includes(node)))
            throw new Error(`${a.id} and ${b.id} hit the same node`);
        }
    }),
    laws,
  );
  expect(met, "kills and pauses do overlap in time").toBeGreaterThan(100);
});

const listFaults = (faults: readonly TimedFault[], kind: FaultKind): unknown[] =>
  faults.filter(({ fault }) => fault.f === kind).map(({ atMs, forMs, fault }) => ({ atMs, forMs, fault }));

/** Time and shape of partitions. The affected nodes depend on which ones are up. */
const shapes = (faults: readonly TimedFault[]): unknown[] =>
  faults.flatMap(({ atMs, forMs, fault }) => (fault.f === "partition" ? [{ atMs, forMs, shape: fault.shape }] : []));

test("adding a kind does not change the draws of the others, except that pauses avoid kills and partitions avoid dead nodes", () => {
  fc.assert(
    fc.property(optionsArbitrary, fc.constantFrom(...PLAIN_KINDS), (options, kind) => {
      const all = drawFaults({ ...options, nodes, partitions: ["one", "halves"], kinds: PLAIN_KINDS });
      const alone = drawFaults({ ...options, nodes, partitions: ["one", "halves"], kinds: [kind] });
      if (kind === "partition") expect(shapes(all)).toEqual(shapes(alone));
      else if (kind !== "pause") expect(listFaults(all, kind)).toEqual(listFaults(alone, kind));
      else {
        const noKill = drawFaults({
          ...options,
          nodes,
          partitions: ["one", "halves"],
          kinds: ["partition", "pause", "delay"],
        });
        expect(listFaults(noKill, kind)).toEqual(listFaults(alone, kind));
      }
    }),
    laws,
  );
});

test("with a hub every partition cuts one of its links while it runs", () => {
  let bridges = 0;
  fc.assert(
    fc.property(optionsArbitrary, (options) => {
      const partitions = ["bridge", "one", "one-way", "halves", "majorities-ring"] as const;
      const faults = drawFaults({ ...options, nodes, partitions, kinds: ["partition", "pause"], hub: "n1" });
      for (const cut of faults) {
        if (cut.fault.f !== "partition" || cut.fault.grudge === "isolate-leader") continue;
        if (cut.fault.shape === "bridge") bridges += 1;
        const links = Object.entries(cut.fault.grudge).flatMap(([to, from]) => from.map((sender) => [sender, to]));
        if (!links.some((ends) => ends.includes("n1"))) throw new Error(`no link of n1: ${JSON.stringify(cut)}`);
        for (const stop of faults) {
          if (stop.fault.f !== "pause" || !stop.fault.who.includes("n1")) continue;
          const running = Math.max(0, stop.atMs - cut.atMs) + Math.max(0, endOf(cut) - endOf(stop));
          if (running < 0.3 * cut.forMs - 1)
            throw new Error(`n1 runs for ${running} ms only: ${JSON.stringify([cut, stop])}`);
        }
      }
    }),
    laws,
  );
  expect(bridges).toBeGreaterThan(10);
});

test("no partition happens while the hub is down", () => {
  let [cuts, covered, moved] = [0, 0, 0];
  fc.assert(
    fc.property(optionsArbitrary, (options) => {
      const five = { ...options, nodes, hasLeader: true, hub: "n1", durationMs: Math.max(4_000, options.durationMs) };
      const fewer = { ...five, intervalMs: Math.max(five.intervalMs, 1_500), partitions: ["leader", "one"] as const };
      const faults = drawFaults({ ...fewer, kinds: ["partition", "kill"] });
      const alone = drawFaults({ ...fewer, kinds: ["partition"] });
      if (JSON.stringify(shapes(faults)) !== JSON.stringify(shapes(alone))) moved += 1;
      const down = faults.filter(
        ({ fault }) => fault.f === "kill" && (fault.who === "leader" || fault.who.includes("n1")),
      );
      for (const cut of faults.filter(({ fault }) => fault.f === "partition")) {
        const hidden = down.map((kill) => Math.min(endOf(kill), endOf(cut)) - Math.max(kill.atMs, cut.atMs));
        const silent = hidden.filter((ms) => ms > 0).reduce((sum, ms) => sum + ms, 0);
        cuts += 1;
        if (silent > 0.7 * cut.forMs) covered += 1;
      }
    }),
    laws,
  );
  expect(moved, "some partitions were moved").toBeGreaterThan(20);
  expect(covered, `of ${cuts}`).toBe(0);
});

test("a one-way cut of a single sender chooses a running node", () => {
  let moved = 0;
  fc.assert(
    fc.property(optionsArbitrary, (options) => {
      const one = { ...options, nodes: ["n1", "n2", "n3", "n4", "n5"], partitions: ["one-way"] as const, hub: "n1" };
      const faults = drawFaults({ ...one, kinds: ["partition", "kill"] });
      const alone = drawFaults({ ...one, kinds: ["partition"] });
      if (JSON.stringify(listFaults(faults, "partition")) !== JSON.stringify(listFaults(alone, "partition")))
        moved += 1;
      for (const cut of faults) {
        if (cut.fault.f !== "partition" || cut.fault.grudge === "isolate-leader") continue;
        const senders = new Set(Object.values(cut.fault.grudge).flat());
        const down = faults.filter(
          ({ fault, atMs, forMs }) =>
            fault.f === "kill" && atMs <= cut.atMs && atMs + forMs >= endOf(cut) && fault.who !== "leader",
        );
        const dead = new Set(down.flatMap(({ fault }) => (fault.f === "kill" ? fault.who : [])));
        if (!dead.has("n1") && [...senders].every((node) => dead.has(node)))
          throw new Error(`no sender runs: ${JSON.stringify({ cut, down })}`);
      }
    }),
    laws,
  );
  expect(moved, "some cuts were moved").toBeGreaterThan(0);
});

test("kills and pauses target one node, a minority or the leader, and only pauses target a majority", () => {
  const seen = { kill: new Set<number | string>(), pause: new Set<number | string>() };
  for (let s = 0; s < 200; s++)
    for (const { fault } of drawFaults({ seed: s, kinds: ["kill", "pause"], durationMs: 60_000 }))
      if (fault.f === "kill" || fault.f === "pause")
        seen[fault.f].add(fault.who === "leader" ? "leader" : fault.who.length);
  expect(seen.kill).toEqual(new Set([1, 2, "leader"]));
  expect(seen.pause).toEqual(new Set([1, 2, 3, "leader"]));
});

test("with target all, kills and pauses hit every node at once", () => {
  const faults = drawFaults({ kinds: ["kill", "pause"], target: "all", durationMs: 60_000 }).map(({ fault }) => fault);
  expect(faults.length).toBeGreaterThan(4);
  for (const fault of faults)
    expect(fault).toMatchObject({ who: expect.toSatisfy((who) => who.length === 5) as never });
});

test("without a known leader no fault targets it", () => {
  const schedules = Array.from({ length: 50 }, (_, s) => drawFaults({ seed: s, hasLeader: false, durationMs: 60_000 }));
  expect(JSON.stringify(schedules)).not.toContain("leader");
});

test("a run uses each shape once before any repeats", () => {
  const shapes = drawFaults({ kinds: ["partition"], durationMs: 120_000 })
    .map(({ fault }) => (fault.f === "partition" ? fault.shape : ""))
    .slice(0, PARTITION_SHAPES.length);
  expect(new Set(shapes)).toEqual(new Set(PARTITION_SHAPES));
});

test("a cut of clients affects only clients, even with a hub", () => {
  for (let s = 0; s < 50; s++)
    for (const { fault } of drawFaults({ seed: s, kinds: ["partition"], partitions: ["clients"], hub: "n1" })) {
      const grudge = fault.f === "partition" && fault.grudge !== "isolate-leader" ? fault.grudge : {};
      const links = Object.entries(grudge).flatMap(([to, from]) => from.map((sender) => [sender, to]));
      expect(links.filter((ends) => !ends.includes(CLIENTS))).toEqual([]);
      expect(links.flat()).toContain("n1");
    }
});

test("faults of a kind start one interval apart on average", () => {
  let [gaps, count] = [0, 0];
  for (let s = 0; s < 100; s++) {
    const starts = drawFaults({ seed: s, kinds: ["delay"], durationMs: 100_000 }).map(({ atMs }) => atMs);
    for (const [i, at] of starts.slice(1).entries()) {
      gaps += at - starts[i]!;
      count += 1;
    }
  }
  expect(Math.abs(gaps / count - defaults.intervalMs)).toBeLessThan(200);
});

const lengths = (durationMs: number): number[] => drawFaults({ durationMs }).map(({ forMs }) => forMs);

test("faults last 1 to 5 s in a run that has time for it, and less in a short one", () => {
  for (const ms of lengths(15_000)) expect(ms >= 800 && ms <= 5_000, `${ms}`).toBe(true);
  for (const ms of lengths(2_000)) expect(ms >= 100 && ms <= 1_000, `${ms}`).toBe(true);
});

test("all invalid options are reported at once", () => {
  const bad = drawSchedule({
    ...defaults,
    nodes: ["n1", "n1"],
    seed: Number.NaN,
    durationMs: 5,
    intervalMs: 0,
    partitions: ["bridge"],
  });
  expect(bad.ok ? [] : bad.problems).toEqual([
    "nodes: duplicate name (n1, n1)",
    "seed: NaN is not a number",
    "durationMs: 5 is too short (expected at least 100)",
    "intervalMs: 0 is too short (expected more than 0)",
    'partitions: "bridge" needs at least 3 nodes, got 2',
  ]);
  const leader = drawSchedule({ ...defaults, partitions: ["leader"], hasLeader: false });
  expect(leader.ok ? [] : leader.problems).toEqual(['partitions: "leader" needs a system that reports its leader']);
  expect(drawSchedule({ ...defaults, kinds: [], nodes: [] })).toEqual({ ok: true, faults: [] });
});

test("a schedule can be saved to a file and read again", () => {
  fc.assert(
    fc.property(optionsArbitrary, (options) => {
      const faults = drawFaults(options);
      const read = validateSchedule(JSON.parse(JSON.stringify({ format: 1, faults })), options.nodes);
      expect(read).toEqual({ ok: true, faults });
    }),
    laws,
  );
});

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
      { atMs: 0, forMs: 1, fault: { f: "partition", shape: "star", grudge: { n1: ["n1"] } } },
      { atMs: 0, forMs: 1, fault: { f: "delay", links: [{ from: "n1", to: "n1" }], latencyMs: 1, jitterMs: 0 } },
    ],
    nodes,
  );
  expect(read.ok ? [] : read.problems).toEqual([
    "faults[0]: 7 is not an object",
    "faults[1].atMs: -1 is not a number of at least 0 ms",
    'faults[1].forMs: "x" is not a number of at least 0 ms',
    `faults[1].fault.f: "flood" is not one of ${FAULT_KINDS.join(", ")}`,
    "faults[2].fault.who: [] is not a non-empty list",
    'faults[3].fault.who[0]: "n9" is not one of n1, n2, n3, n4, n5',
    `faults[4].fault.shape: "star" is not one of ${PARTITION_SHAPES.join(", ")}, by-hand`,
    "faults[4].fault.grudge.n1: a node always hears itself",
    'faults[5].fault.links[0]: "n1" has no link to itself',
  ]);
  expect(validateSchedule("faults").ok).toBe(false);
  const twice = { id: "a", atMs: 0, forMs: 1, fault: { f: "kill", who: ["n1"] } };
  expect(validateSchedule([twice, twice])).toEqual({ ok: false, problems: ['id: duplicate id "a"'] });
});

test.each(["intervals", "phases", "cycle", "mix"] as const)("a user's faults are drawn without kinds: %s", (timing) => {
  const schedule = drawSchedule({ ...defaults, kinds: [], custom: ["compact"], timing });
  expect(schedule.ok && schedule.faults[0]?.fault).toMatchObject({ f: "custom", name: "compact" });
});
