/** Shrinks walks whose reruns fail only now and then, on many clusters at once. */

import { expect, test } from "vitest";
import { draw } from "../../checker/base/random.js";
import { listFaults, type Trial } from "../../src/core/trial.js";
import { addSlowWalks } from "../../src/plan/walk.js";
import { formatStep, formatWalk } from "../../src/plan/walk-text.js";
import type { RerunProgress } from "../../src/rerun/reruns.js";
import { proposeLikely, type Series } from "../../src/rerun/shrink.js";
import { planReference } from "../config/plan-test.js";
import { longTest } from "../support/long-tests.js";
import { PLANNED, play } from "./play-reruns.js";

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
const listSteps = (series: Series) => series[0]!.walk!.steps.map(formatStep);
const hasDefect = (series: Series): boolean =>
  /n1 cut off[^;]*to it.*n2 killed/.test(listSteps(series).join(";"));

const WALK = { trials: planWalk(STEPS), clusters: 8 };

/** A walk with the defect fails in every second of its reruns. */
function failSometimes(isBroken = hasDefect) {
  const counts = new Map<string, number>();
  return (series: Series): string => {
    const key = listSteps(series).join();
    counts.set(key, (counts.get(key) ?? 0) + 1);
    return counts.get(key)! % 2 === 0 && isBroken(series) ? "l" : "p";
  };
}

test("a walk keeps only the steps and requests that it needs, although half of its reruns pass", async () => {
  const { series } = await play("", { ...WALK, rerun: failSometimes() });

  expect(listSteps(series)).toEqual([
    "n1 cut off, 1 write to it, until write at n2 n3",
    "n2 killed, until read at n1 n3",
  ]);
});

test("a walk whose violation needs no fault is shrunk to none", async () => {
  const { series } = await play("", { ...WALK, rerun: failSometimes(() => true) });

  expect([listSteps(series).length, listFaults(series)]).toEqual([1, []]);
});

test("if the shortest walk is rare, the whole one confirms the fix, with no more reruns than it needs", async () => {
  let count = 0;
  const rerun = (series: Series): string =>
    count++ === 0 || listSteps(series).join() === STEPS.join() ? "l" : "p";
  const { measured: before } = await play("", { ...WALK, clusters: 1, rerun });
  expect(formatWalk(before!.trials[0]!.walk!).slice(1)).toEqual([...STEPS, "again for each node"]);

  const shown: RerunProgress[] = [];
  const { status } = await play("p", { ...WALK, before, onProgress: (one) => shown.push(one) });
  expect(status).toBe("valid");
  expect(shown.at(-1)).toMatchObject({ confirming: { needed: 10 }, tally: { all: 10 } });
});

test("an interrupted search saves no rate, and has the walk that has failed", async () => {
  const { status, measured, series } = await play("l!", WALK);

  expect([status, measured, listSteps(series)]).toEqual(["invalid", null, STEPS.slice(0, 1)]);
});

test("a slow copy of a walk waits for the takeover, and then for its answers, before its faults end", () => {
  const trials = planWalk(["n1 cut off, until write at n2 n3", "n2 paused, until write at n1 n3"]);
  const [plain, slow] = addSlowWalks(trials, PLANNED);
  const listKinds = ({ actions }: Trial) =>
    actions.map(({ kind }) => kind).filter((kind) => /await|inject|revert/.test(kind));

  expect(plain).toBe(trials[0]);
  expect(listKinds(slow!).join(" ")).toBe(
    "inject await-recovery await-answers inject revert await-recovery revert await-answers",
  );
  expect(slow!.walk!.isSlow).toBe(true);
});

test("a slow copy does not wait for a minority to take over, since a correct one never does", () => {
  const [, slow] = addSlowWalks(planWalk(["n1 n3 killed, until a moment at n2"]), PLANNED);
  const waits = slow!.actions.map(({ kind }) => kind).filter((kind) => kind.startsWith("await"));
  expect(waits).toEqual(["await-answers"]);
});

test("the steps around the counterexample are tried first", () => {
  expect(proposeLikely(WALK.trials, PLANNED, ["f2"]).map(listSteps).slice(0, 2)).toEqual([
    STEPS.slice(0, 4),
    STEPS.slice(0, 2),
  ]);
});

test("a rare failure is looked for around its counterexample, until it has shown again", async () => {
  const tried: string[] = [];
  const rerun = (series: Series): string =>
    tried.push(listSteps(series).join()) === 15 ? "l" : "p";
  await play("", { ...WALK, clusters: 1, lastFaults: ["f2"], rerun });

  const likely = [STEPS.slice(0, 2), STEPS.slice(0, 4), STEPS].map((steps) => steps.join());
  expect(new Set(tried.slice(0, 15))).toEqual(new Set(likely));
});

longTest(
  "the choice of the luckiest walk does not make an unchanged store look fixed",
  async () => {
    let count = 0;
    const rerun = (): string => (draw(1, count++, "rerun") < 0.15 ? "l" : "p");
    const scenario = { ...WALK, trials: planWalk(STEPS.slice(0, 1)), rerun };

    const statuses: string[] = [];
    for (let i = 0; i < 300; i++) {
      const { measured: before } = await play("", scenario);
      statuses.push((await play("", { ...scenario, before })).status);
    }
    expect(statuses.filter((status) => status === "valid").length).toBeLessThanOrEqual(3);
  },
);
