import * as fc from "fast-check";
import { expect, test } from "vitest";
import { TrialQueue } from "../../../src/batch/ci/trial-queue.js";
import type { Trial } from "../../../src/core/trial.js";
import { wait } from "../../../src/plan/cast.js";
import { describeTrials } from "../../../src/cli/progress-text.js";

const plan = (...names: readonly string[]): readonly Trial[] =>
  names.map((name) => ({ name, actions: [] }));
const TRIALS = plan("no fault", "killed", "isolated", "killed", "paused", "many writes");

test("every trial is handed out once, in whichever order the clusters ask", () => {
  fc.assert(
    fc.property(fc.array(fc.nat(3), { minLength: TRIALS.length }), (asking) => {
      const queue = new TrialQueue<number>(() => true);
      const picked = asking.flatMap((cluster) => queue.pick(cluster, TRIALS, 0) ?? []);
      expect(picked.toSorted((a, b) => a - b)).toEqual([0, 1, 2, 3, 4, 5]);
    }),
  );
});

test("the trials are handed out in the order of the plan", () => {
  const queue = new TrialQueue<string>(() => true);
  expect(["a", "a", "b", "b", "a"].map((cluster) => queue.pick(cluster, TRIALS, 0))).toEqual([
    0, 1, 2, 3, 4,
  ]);
});

test("if only one cluster has found the leader, the trials of both plans are run", () => {
  const queue = new TrialQueue<string>(() => true);
  const byRole = plan("no fault", "leader paused");
  const byName = plan("no fault", "n1 paused", "n2 paused");
  expect([1, 2, 3].map(() => queue.pick("a", byRole, 0))).toEqual([0, 1, null]);
  expect([1, 2, 3].map(() => queue.pick("b", byName, 0))).toEqual([1, 2, null]);
});

test("the trials of a cluster that is released are handed out again, and no others", () => {
  const queue = new TrialQueue<string>(({ name }) => name !== "paused");
  expect(["a", "b", "b", "a", "a", "a"].map((cluster) => queue.pick(cluster, TRIALS, 0))).toEqual([
    0,
    1,
    2,
    3,
    5,
    null,
  ]);
  queue.release(({ cluster }) => cluster === "b");
  expect([1, 2, 3].map(() => queue.pick("c", TRIALS, 0))).toEqual([1, 2, null]);
});

test("a trial is done when its cluster asks for the next one", () => {
  const queue = new TrialQueue<string>(() => true);
  queue.pick("a", TRIALS, 0);
  queue.pick("b", TRIALS, 1000);
  expect(queue.progress).toMatchObject({ done: 0, all: 6, open: 4, meanMs: null });
  queue.pick("a", TRIALS, 4000);
  queue.pick("b", TRIALS, 7000);
  expect(queue.progress).toEqual({
    done: 2,
    all: 6,
    open: 2,
    meanMs: 5000,
    leftMs: 20_000,
    remaining: TRIALS.slice(2).map(({ name }) => name),
    running: [TRIALS[2]!.name, TRIALS[3]!.name],
  });
  expect(describeTrials(queue.progress, 2)).toBe(
    `2 of 6 trials done, about 10 s left; running: ${TRIALS[2]!.name}, ${TRIALS[3]!.name}`,
  );
});

test("a trial is skipped only if the one that repeats its outage runs in the same part", () => {
  const trials: readonly Trial[] = [
    { name: "leader down", repeatedIn: "churn", actions: [] },
    ...plan("churn"),
  ];
  const pickTwice = (isWanted: (trial: Trial) => boolean) => {
    const queue = new TrialQueue<string>(isWanted);
    return [1, 2].map(() => queue.pick("a", trials, 0));
  };

  expect(pickTwice(() => true)).toEqual([1, null]);
  expect(pickTwice(({ name }) => name !== "churn")).toEqual([0, null]);
});

test("the time that is left follows from the lengths of the open trials", () => {
  const trials = [1000, 10_000, 20_000].map((ms) => ({ name: `${ms}`, actions: [wait(ms)] }));
  const queue = new TrialQueue<string>(() => true);
  queue.pick("cluster", trials, 0);
  queue.pick("cluster", trials, 1500);

  expect(queue.progress.leftMs).toBe(31_000);
});
