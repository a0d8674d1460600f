import { expect, test } from "vitest";
import { divideScripts } from "../../../src/batch/ci/divide-scripts.js";
import { createPlan } from "../../../src/config/choose-plan.js";
import { dropRepeated, estimateDuration, listSharedTrials } from "../../../src/core/trial.js";
import { planStore } from "../../plan/plan-store.js";
import { longTest } from "../../support/long-tests.js";

const PARTS = [0, 1, 2];

/** The scripts of each part. */
async function divide(seed: number) {
  const { arrange } = createPlan(await planStore({}, undefined, seed));
  const scripts = dropRepeated(listSharedTrials(arrange!({ leader: "n1" }).trials)).filter(
    ({ isWalk, measuresFailover }) => !isWalk && !measuresFailover,
  );
  const { partOf } = divideScripts(arrange, PARTS);
  return PARTS.map((part) => scripts.filter((script) => partOf(script) === part));
}

test("the parts get scripts of about the same length", async () => {
  const lengths = (await divide(1)).map((scripts) => estimateDuration(scripts));
  expect(Math.max(...lengths)).toBeLessThan(1.5 * Math.min(...lengths));
});

longTest(
  "machines with different seeds divide the scripts alike, so that none is left out",
  async () => {
    const listNames = async (seed: number) =>
      (await divide(seed)).map((scripts) => scripts.map(({ name }) => name).sort());
    for (const seed of [2, 3, 4]) expect(await listNames(seed)).toEqual(await listNames(1));
  },
);
