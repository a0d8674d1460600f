/** The steps that a trial keeps: how they are found, changed and read from a file. */

import { assert, expect, test } from "vitest";
import { createCast, wait } from "../../../src/core/plan/cast.js";
import { buildFailures, buildTakeovers } from "../../../src/core/plan/mixes.js";
import { measureFailover } from "../../../src/core/plan/named-trials.js";
import { repeatWalk } from "../../../src/core/plan/repeat-walk.js";
import { buildWalk, findStep, findStepOfFault, renameNodes } from "../../../src/core/plan/walk.js";
import { formatStep, parseWalk } from "../../../src/core/plan/walk-text.js";
import { createNumbering } from "../../../src/core/plan/written-plan.js";
import {
  insertInstruction,
  isWalk,
  listFaults,
  measuresFailover,
  type Trial,
} from "../../../src/core/trial.js";
import type { WalkStep } from "../../../src/core/walk.js";
import { parseTrials } from "../../../src/result/directory/config-file.js";
import { planStore } from "./plan-store.js";

const PLANNED = await planStore({ actions: { compact: "true" } }, { nodes: 3, trials: "all" });
const CAST = createCast(PLANNED, { leader: null });

function build(...steps: readonly string[]): Trial {
  const walk = parseWalk(["walk with waits of 1000ms", ...steps], PLANNED.test.nodes);
  assert(walk.ok);
  return buildWalk(PLANNED, walk.value);
}

const STEPS = [
  "n1 cut off, restart n2, compact on n3 after that, until write at n2 n3",
  "n2 paused, until read at n1 n3",
  "n3 killed, 3 writes to it, until write at n1 n2",
] as const;
const TRIAL = createNumbering()(build(...STEPS));
const WALK = TRIAL.walk!;

test("each kind of trial states its purpose", () => {
  const trials = [
    measureFailover(CAST, ["kill"])!,
    TRIAL,
    buildTakeovers(PLANNED, CAST)!,
    buildFailures(PLANNED, CAST, [["n1"]])!,
  ];
  expect(trials.map((one) => [one.purpose, isWalk(one), measuresFailover(one)])).toEqual([
    ["failover", false, true],
    ["walk", true, false],
    ["takeovers", true, true],
    ["survival", true, true],
  ]);
});

test("a fault belongs to the step that injects it, even after the reads of that step", () => {
  const steps = listFaults([TRIAL]).map(({ id, fault }) => [fault.f, findStepOfFault(TRIAL, id)]);

  expect(steps).toEqual([
    ["partition", 0],
    ["kill", 0],
    ["action", 0],
    ["pause", 1],
    ["kill", 2],
  ]);
  expect(findStepOfFault(TRIAL, "f9")).toBeNull();
  expect(findStepOfFault({ ...TRIAL, stepStarts: undefined }, "f1")).toBeNull();
});

test("an instruction that is put in anywhere leaves the others in their steps", () => {
  const listSteps = (trial: Trial) => trial.actions.map((_, i) => findStep(trial, i));

  for (const position of TRIAL.actions.keys()) {
    const longer = insertInstruction(TRIAL, position, wait(5));
    expect(longer.actions[position]).toEqual(wait(5));
    expect(listSteps(longer).toSpliced(position, 1)).toEqual(listSteps(TRIAL));
  }
});

test("a walk with some of the steps is like a new one, but keeps its purpose", () => {
  const own = { purpose: "takeovers", aims: ["all-served"] } as const;
  const shorter = repeatWalk({ ...TRIAL, ...own }, PLANNED, { places: [1, 2] });

  expect(shorter).toEqual(
    createNumbering()({ ...build(STEPS[1], STEPS[2]), purpose: "takeovers" }),
  );
});

test("renaming changes each node that a step names", () => {
  const renamed = renameNodes(WALK.steps[0]!, (node) => node.replace("n", "db"));

  expect(formatStep(renamed)).toBe(
    "db1 cut off, restart db2, compact on db3 after that, until write at db2 db3",
  );
});

test("two walks that do the same have the same JSON", () => {
  const idle: Partial<WalkStep> = { restartAs: "power failure", isBusy: false, lagMs: 5 };
  const padded = buildWalk(PLANNED, {
    holdMs: 1000,
    steps: [{ ...idle, ...WALK.steps[1]!, messages: 2 }],
    isSlow: false,
  });

  expect(JSON.stringify(padded)).toBe(JSON.stringify(build(STEPS[1])));
});

function listProblems(fields: object): readonly string[] {
  const file: unknown = JSON.parse(JSON.stringify({ trials: [{ ...TRIAL, ...fields }] }));
  const read = parseTrials(file, PLANNED.test.nodes);
  return read.ok ? [] : read.problems;
}

test.each([
  [{ restarts: ["../n1"] }, '.restarts[0]: "../n1" is not one of n1, n2, n3'],
  [
    { action: { name: "a; b", nodes: ["n1"], when: "after" } },
    '.action.name: "a; b" is not a name',
  ],
  [{ absentWrites: 1e6 }, ".absentWrites: 1000000 is not at most 999"],
  [{ latency: 9 }, ".latency: 9 is not one of 0, 0.005, 0.02"],
  [{ away: ["n2"] }, ': expected each of n1, n2, n3 either in "away" or in "present"'],
  [{ way: "lagging" }, ': expected "lagMs" if the way is "lagging", and only then'],
  [
    { until: "messages after a write" },
    ': expected "messages" of 1 or more in a step that counts them',
  ],
])("a file whose step has %j is refused", (forged, problem) => {
  const walk = { ...WALK, steps: [{ ...WALK.steps[0], ...forged }] };

  expect(listProblems({ walk })).toEqual([`trials[0].walk.steps[0]${problem}`]);
});

test("a file is refused if its purpose is unknown, or does not suit its steps", () => {
  expect([{}, { purpose: "stroll" }, { purpose: "named" }].map(listProblems)).toEqual([
    [],
    [
      'trials[0].purpose: "stroll" is not one of named, failover, walk, takeovers, losses, survival',
    ],
    ['trials[0]: expected "walk" only in a trial whose purpose is a walk, and which has no roles'],
  ]);
});
