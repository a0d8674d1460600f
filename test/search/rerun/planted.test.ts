/** Shrinks the trials of a planted bug. They are simulated, so that the result is deterministic. */

import { expect, test } from "vitest";
import { createPlan } from "../../../src/config/choose-plan.js";
import { isWalk } from "../../../src/core/trial.js";
import { requireValue } from "../../../src/core/usage-error.js";
import { readConfig } from "../../../src/result/directory/run-directory.js";
import { runResolvedTest } from "../../../src/run/placement/run-test.js";
import { rerunDefect } from "../../../src/search/rerun/rerun-defect.js";
import { freshDir } from "../../cli/kvtest.js";
import { planReference } from "../../config/plan-test.js";
import { runInMemory } from "../../run/in-memory.js";

test("walks shrink to a few steps, which show the bug and which the correct store passes", async () => {
  const options = {
    mode: "raft",
    nodes: 3,
    rate: 100,
    simulate: true,
    nemesis: "partition",
    trials: "walk",
  };
  const broken = planReference({ ...options, set: { bug: "raft-no-read-index" } });
  const resolved = { ...broken, written: createPlan(broken).known.filter(isWalk) };
  const { dir, violations } = await runResolvedTest(resolved, { out: freshDir() });

  const events = violations[0]!.story!.steps.flatMap((step) => step.events);
  const proof = events.filter(({ kind }) => kind === "proof").map(({ operation }) => operation);
  expect(new Set(proof)).toEqual(new Set(violations[0]!.violation.operations));

  const out = freshDir();
  const { verdict, defect, target, firstHit } = await rerunDefect({
    dir,
    resolved,
    out: { all: out, clusters: out },
    forMs: Infinity,
    jobs: 1,
    failFast: false,
    signal: new AbortController().signal,
    warning: expect.unreachable,
  });
  expect(verdict.smallest!.length).toBeLessThanOrEqual(2);
  expect(defect).toMatchObject({ name: "wrong-answers", baseline: { isComplete: true } });

  // Each cluster has a seed of its own.
  const shown = requireValue(readConfig(defect.dir!), "");
  expect(shown.seed).not.toBe(broken.test.seed);

  const written = target.buildTrials(firstHit!, firstHit!.turn);
  const correct = { ...planReference(options, shown.seed), written };
  expect((await runInMemory(correct)).verdict.status).toBe("valid");
});
