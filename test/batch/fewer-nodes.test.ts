import { describe, expect, test } from "vitest";
import { type Fault, validateSchedule } from "../../nemesis/index.js";
import { DRAWN_KINDS } from "../../nemesis/schedule/draw-faults.js";
import { restrictFault } from "../../nemesis/schedule/restrict-fault.js";
import { restrictToNodes } from "../../src/batch/shrink/fewer-nodes.js";
import { scaleQuorum } from "../../src/reference/modes/mode.js";
import { parseConfigFile } from "../../src/directory/config-file.js";
import { planReference } from "../config/plan-test.js";
import { drawSchedule } from "../nemesis/draw-schedule.js";
import { storeOf } from "../reference/simulate.js";
import { chooseSeed } from "../rounds.js";

const seed = chooseSeed("fewer-nodes");

const restrictTest = (flags: object, kept: readonly number[]) =>
  restrictToNodes(planReference(flags), kept)?.test ?? null;
function restrict(flags: object, kept: readonly number[]) {
  const test = restrictTest(flags, kept);
  return test && storeOf(test);
}

describe("a protocol with fewer nodes", () => {
  test("keeps a majority, all nodes, or a fixed number as quorum", () => {
    expect(restrict({ mode: "quorum", nodes: "5" }, [1, 3, 4])).toMatchObject({
      nodes: ["n1", "n2", "n3"],
      protocol: { readQuorum: 2, writeQuorum: 2 },
    });
    const one = { mode: "quorum", nodes: "5", readQuorum: "1", writeQuorum: "all" };
    expect(restrict(one, [0, 1])?.protocol).toMatchObject({ readQuorum: 1, writeQuorum: 2 });
    // The quorum counts followers: two of them and the leader are a majority of five.
    expect(restrict({ nodes: "5" }, [0, 1, 2])?.protocol).toMatchObject({
      leader: "n1",
      writeQuorum: 1,
    });
    expect(restrict({ nodes: "5", writeQuorum: "0" }, [0, 4])?.protocol).toMatchObject({
      writeQuorum: 0,
    });
    expect(restrict({ nodes: "5", writeQuorum: "all" }, [0, 4])?.protocol).toMatchObject({
      writeQuorum: 1,
    });
  });

  test("overlapping quorums still overlap, and no pair of quorums becomes weaker", () => {
    for (let before = 1; before <= 9; before++) {
      for (let now = 1; now <= before; now++) {
        for (let read = 1; read <= before; read++) {
          for (let write = 1; write <= before; write++) {
            const sum = scaleQuorum(read, before, now) + scaleQuorum(write, before, now);
            if (read + write > before) {
              expect({ before, now, read, write, meets: sum > now }).toMatchObject({ meets: true });
            }
            expect(
              Math.max(scaleQuorum(read, before, now), scaleQuorum(write, before, now)),
            ).toBeLessThanOrEqual(now);
          }
        }
      }
    }
  });

  test("keeps its leader, and voters remain voters", () => {
    expect(restrict({ nodes: "3" }, [2])).toMatchObject({
      nodes: ["n1", "n2"],
      protocol: { leader: "n1" },
    });
    expect(restrict({ mode: "sequencer", nodes: "4" }, [3])).toMatchObject({ nodes: ["n1", "n2"] });
    expect(
      restrict({ mode: "raft", nodes: "5", set: { voters: "3" } }, [1, 2, 4])?.protocol,
    ).toMatchObject({
      voters: ["n1", "n2"],
    });
    expect(restrict({ mode: "raft", nodes: "5", set: { voters: "3" } }, [3, 4])).toBeNull();
  });

  test("is rejected if its options need more nodes than remain", () => {
    const sloppy = { mode: "quorum", nodes: "5", set: { replicas: 3, sloppyQuorum: true } };
    expect(restrict(sloppy, [0, 1, 2, 3])?.protocol).toMatchObject({ replicas: 3 });
    expect(restrict(sloppy, [0, 1, 2])).toBeNull();
  });
});

const names = new Map([
  ["n2", "n1"],
  ["n4", "n2"],
]);

test("a fault is restricted to the remaining nodes and renamed, or dropped if it has no effect", () => {
  const cases: readonly (readonly [Fault, Fault | null])[] = [
    [
      { f: "kill", who: ["n1", "n4"] },
      { f: "kill", who: ["n2"] },
    ],
    [{ f: "pause", who: ["n3"] }, null],
    [
      { f: "pause", who: "leader" },
      { f: "pause", who: "leader" },
    ],
    [
      {
        f: "partition",
        shape: "halves",
        grudge: { n1: ["n2"], n2: ["n1", "n4"], n4: ["n2", "clients"] },
      },
      { f: "partition", shape: "halves", grudge: { n1: ["n2"], n2: ["n1", "clients"] } },
    ],
    [{ f: "partition", shape: "one", grudge: { n1: ["n2", "n4"], n2: ["n1"] } }, null],
    [
      {
        f: "delay",
        links: [
          { from: "n2", to: "n4" },
          { from: "n2", to: "n5" },
        ],
        latencyMs: 5,
        jitterMs: 0,
      },
      { f: "delay", links: [{ from: "n1", to: "n2" }], latencyMs: 5, jitterMs: 0 },
    ],
  ];
  for (const [fault, remaining] of cases) expect(restrictFault(fault, names)).toEqual(remaining);
});

test("a restricted schedule is a valid schedule for the remaining nodes", () => {
  let remaining = 0;
  let dropped = 0;
  for (let n = 0; n < 40; n++) {
    const nodes = ["n1", "n2", "n3", "n4", "n5"];
    const kinds = DRAWN_KINDS.filter(
      (_, i) => (seed + n + i) % 3 > 0 || i === n % DRAWN_KINDS.length,
    );
    const drawn = drawSchedule(kinds, 3, { nodes, seed: seed + n });
    const kept = [[0, 1, 2], [1, 4], [3], [0, 2, 3, 4]][n % 4]!;
    // No cluster supports all these kinds, so the faults are restricted one by one.
    const renamed = new Map(kept.map((index, i) => [nodes[index]!, `n${i + 1}`]));
    const faults = drawn.flatMap((timed) => {
      const fault = restrictFault(timed.fault, renamed);
      return fault === null ? [] : { ...timed, fault };
    });
    remaining += faults.length;
    dropped += drawn.length - faults.length;
    const read = validateSchedule(faults, [...renamed.values()]);
    expect(read.ok ? [] : read.problems).toEqual([]);
  }
  expect(remaining).toBeGreaterThan(100);
  expect(dropped).toBeGreaterThan(20);
});

test("the configuration of a shrunk test can be read again, in every mode", () => {
  const modes: readonly object[] = [
    { nodes: "5" },
    { nodes: "5", writeQuorum: "all", readFrom: "quorum", readQuorum: "1" },
    { mode: "quorum", nodes: "5", set: { replicas: "3" }, rate: "max" },
    { mode: "sequencer", set: { reads: "eventual" } },
    { mode: "gossip", nodes: "4" },
    { mode: "abd" },
    { mode: "raft", set: { voters: "3" }, workload: "list-append" },
  ];
  for (const flags of modes) {
    for (const kept of [[0, 1, 2, 3], [0, 2, 3], [1]]) {
      const test = restrictTest(flags, kept);
      if (test === null) continue;
      const config = {
        format: 2,
        id: "a",
        version: "0",
        startedAt: "",
        command: "npx kvtest run --like runs/a",
        ...test,
      };
      expect(parseConfigFile(JSON.stringify(config))).toEqual({ ok: true, value: config });
    }
  }
});
