/** Shrinks the trials of a planted bug. They are simulated, so that the result is deterministic. */

import { readdirSync } from "node:fs";
import { basename } from "node:path";
import { expect, test } from "vitest";
import { createPlan } from "../../src/config/choose-plan.js";
import { isWalk } from "../../src/core/trial.js";
import { readConfig } from "../../src/directory/run-directory.js";
import { runResolvedTest } from "../../src/harness/run-test.js";
import { repeatViolation } from "../../src/rerun/repeat-violation.js";
import { measureSeries } from "../../src/rerun/shrink.js";
import { freshDir } from "../cli/kvtest.js";
import { planReference } from "../config/plan-test.js";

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
  const { series, shown } = await repeatViolation({
    dir,
    resolved,
    out,
    jobs: 1,
    failFast: false,
    signal: new AbortController().signal,
    warning: expect.unreachable,
  });
  expect(measureSeries(series).steps).toBeLessThanOrEqual(2);

  // Only the rerun that tells the story keeps its folder. Each cluster has had the next seed.
  const id = basename(shown!.summary!.dir!);
  const seed = broken.test.seed + Number(id) - 1;
  expect(readdirSync(out).filter((name) => name !== "latest")).toEqual([id]);
  expect(readConfig(shown!.summary!.dir!)).toMatchObject({ value: { seed } });

  const correct = { ...planReference(options, seed), written: series };
  expect((await runResolvedTest(correct, { out: null })).verdict.status).toBe("valid");
});
