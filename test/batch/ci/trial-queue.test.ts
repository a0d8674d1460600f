import * as fc from "fast-check";
import { expect, test } from "vitest";
import { TrialQueue } from "../../../src/batch/ci/trial-queue.js";
import { describeTrials } from "../../../src/cli/progress-text.js";
import type { Trial } from "../../../src/core/trial.js";
import { wait } from "../../../src/plan/cast.js";

const plan = (...names: readonly string[]): readonly Trial[] =>
  names.map((name) => ({ name, actions: [] }));
const TRIALS = plan("no fault", "killed", "isolated", "killed", "paused", "many writes");

/** `pick` gives a cluster the first open trial, and returns its position. */
function createQueue(trials = TRIALS) {
  const queue = new TrialQueue<string | number>();
  queue.plan(trials);
  const pick = (cluster: string | number, nowMs = 0): number | null => {
    queue.finish(cluster, nowMs);
    const [trial] = queue.open;
    if (trial === undefined) return null;
    queue.take(cluster, trial, nowMs);
    return trials.indexOf(trial);
  };
  return { queue, pick };
}

test("every trial is handed out once and in order, in whichever order the clusters ask", () => {
  fc.assert(
    fc.property(fc.array(fc.nat(3), { minLength: TRIALS.length }), (asking) => {
      const { pick } = createQueue();
      const picked = asking.flatMap((cluster) => pick(cluster, 0) ?? []);
      expect(picked).toEqual([0, 1, 2, 3, 4, 5]);
    }),
  );
});

test("a trial that was taken stays so when a measurement changes the plan", () => {
  const { queue, pick } = createQueue(plan("no fault", "leader paused"));
  pick("a");
  queue.plan(plan("no fault", "n1 paused", "n2 paused"));
  expect(queue.open).toEqual(plan("n1 paused", "n2 paused"));
});

test("the trials of a cluster that is released are handed out again, and no others", () => {
  const { queue, pick } = createQueue();
  expect(["a", "b", "b", "a", "a", "a"].map((cluster) => pick(cluster, 0))).toEqual([
    0, 1, 2, 3, 4, 5,
  ]);
  queue.release(({ cluster }) => cluster === "b");
  expect([1, 2, 3].map(() => pick("c", 0))).toEqual([1, 2, null]);
});

test("a trial is done when its cluster asks for the next one", () => {
  const { queue, pick } = createQueue();
  pick("a", 0);
  pick("b", 1000);
  expect(queue.progress).toMatchObject({ done: 0, all: 6, open: 4, meanMs: null });
  pick("a", 4000);
  pick("b", 7000);
  expect(queue.progress).toEqual({
    done: 2,
    all: 6,
    open: 2,
    meanMs: 5000,
    leftMs: 20_000,
    remaining: TRIALS.slice(2).map(({ name }) => name),
  });
  const running = [TRIALS[2]!.name, TRIALS[3]!.name];
  expect(describeTrials({ ...queue.progress, running, clusters: 2, walks: 0, walkingMs: 0 })).toBe(
    `2 of 6 trials done, 2 clusters, about 10 s left; running: ${TRIALS[2]!.name}, ${TRIALS[3]!.name}`,
  );
});

test("the time that is left follows from the lengths of the open trials", () => {
  const trials = [1000, 10_000, 20_000].map((ms) => ({ name: `${ms}`, actions: [wait(ms)] }));
  const { queue, pick } = createQueue(trials);
  pick("cluster", 0);
  pick("cluster", 1500);

  expect(queue.progress.leftMs).toBe(31_000);
});
