/** Shrinks walks whose reruns fail only now and then, on many clusters at once. */

import { expect, test } from "vitest";
import { draw } from "../../checker/base/random.js";
import { proposeLikely, type Series } from "../../src/batch/shrink/fewer-trials.js";
import type { RerunProgress } from "../../src/batch/shrink/reruns.js";
import { planReference } from "../config/plan-test.js";
import { longTest } from "../support/long-tests.js";
import { PLANNED, play, type RerunResult } from "./play-reruns.js";

const STEPS = [
  "n3 paused, until read at n1 n2",
  "n2 cannot send, until write at n1 n3, 6 reads",
  "n1 cut off, restart n2, slow links, 8 writes to it, until write at n2 n3, 6 reads",
  "n3 cannot receive, until read at n1 n2",
  "n2 killed, 3 writes to it, until read at n1 n3",
  "n1 paused, until write at n2 n3",
];

const planWalk = (steps: readonly string[]): Series =>
  planReference({
    simulate: true,
    nodes: 3,
    faults: ["walk with waits of 1000ms", ...steps].join(";"),
  }).written!;
const listSteps = (series: Series) => series[0]!.lines!.filter((line) => line.includes("until"));
const hasDefect = (series: Series): boolean =>
  /n1 cut off[^;]*to it.*n2 killed/.test(listSteps(series).join(";"));

const WALK = { trials: planWalk(STEPS), clusters: 8 };

/** A walk with the defect fails in every second of its reruns. */
function failSometimes(otherwise: RerunResult = "passed") {
  const counts = new Map<Series, number>();
  return async (series: Series): Promise<RerunResult> => {
    counts.set(series, (counts.get(series) ?? 0) + 1);
    const isDue = counts.get(series)! % 2 === 0;
    return isDue && hasDefect(series) ? "same" : otherwise;
  };
}

test.each(["passed", "other"] as const)(
  "a walk keeps only the steps and requests that it needs, although most reruns end as %s",
  async (otherwise) => {
    const { shortest } = await play("", { ...WALK, rerun: failSometimes(otherwise) });

    expect(listSteps(shortest!.series)).toEqual([
      "n1 cut off, 1 write to it, until write at n2 n3",
      "n2 killed, until read at n1 n3",
    ]);
  },
);

test("if the shortest walk is rare, the whole one confirms the fix, with no more reruns than it needs", async () => {
  let count = 0;
  const rerun = async (series: Series): Promise<RerunResult> =>
    count++ === 0 || listSteps(series).join() === STEPS.join() ? "same" : "passed";
  const { measured: before, shortest } = await play("", { ...WALK, rerun });
  expect(listSteps(shortest!.series)).toEqual([STEPS[5]]);
  expect(before!.trials[0]!.lines!.slice(1)).toEqual([...STEPS, "again for each node"]);

  const shown: RerunProgress[] = [];
  const { status } = await play("p", { ...WALK, before, onProgress: (one) => shown.push(one) });
  expect(status).toBe("valid");
  expect(Math.max(...shown.map(({ running }) => running))).toBe(8);
  expect(shown.at(-1)).toMatchObject({ phase: "confirming", tally: { all: 10 }, needed: 10 });
});

test("an interrupted search saves no rate, and the next one goes on from its walk", async () => {
  const { status, measured, shortest } = await play("s!", WALK);
  expect([status, measured]).toEqual(["invalid", null]);

  const next = await play("s!", { ...WALK, shrunk: planWalk(STEPS.slice(0, 2)) });
  expect([shortest, next.shortest].map((one) => listSteps(one!.series))).toEqual([
    [STEPS[5]],
    [STEPS[1]],
  ]);
});

test("the steps around the counterexample are tried first", () => {
  expect(proposeLikely(WALK.trials, PLANNED, ["f2"]).map(listSteps)).toEqual([
    STEPS.slice(0, 4),
    STEPS.slice(0, 2),
  ]);
});

test("a rare failure is looked for around its counterexample, until it has shown again", async () => {
  const tried: string[] = [];
  const rerun = async (series: Series): Promise<RerunResult> =>
    tried.push(listSteps(series).join()) === 15 ? "same" : "passed";
  await play("", { ...WALK, clusters: 1, lastFaults: ["f2"], rerun });

  const likely = [STEPS.slice(0, 2), STEPS.slice(0, 4), STEPS].map((steps) => steps.join());
  expect(new Set(tried.slice(0, 15))).toEqual(new Set(likely));
});

longTest(
  "the choice of the luckiest walk does not make an unchanged store look fixed",
  async () => {
    let count = 0;
    const rerun = async (): Promise<RerunResult> =>
      draw(1, count++, "rerun") < 0.15 ? "same" : "passed";
    const script = { ...WALK, trials: planWalk(STEPS.slice(0, 1)), rerun };

    const statuses: string[] = [];
    for (let i = 0; i < 300; i++) {
      const { measured: before } = await play("", script);
      statuses.push((await play("", { ...script, before })).status);
    }
    expect(statuses.filter((status) => status === "valid").length).toBeLessThanOrEqual(3);
  },
);
