/** Shrinks the trials of a planted bug. They are simulated, so that the result is deterministic. */

import { afterAll, expect, test } from "vitest";
import { Runner } from "../../src/batch/runner.js";
import { listEpisodes } from "../../src/batch/shrink/fewer-trials.js";
import { createRerunLoop } from "../../src/batch/shrink/repeat-test.js";
import { makeReruns } from "../../src/batch/shrink/reruns.js";
import { summarizeOutcome } from "../../src/batch/shrink/run-outcome.js";
import { createPlan } from "../../src/config/choose-plan.js";
import { diagnose } from "../../src/diagnosis/violations.js";
import { runResolvedTest } from "../../src/harness/run-test.js";
import { freshDir } from "../cli/kvtest.js";
import { planReference } from "../config/plan-test.js";

const neverAborted = new AbortController().signal;
const runner = new Runner({ label: "planted bugs", signal: neverAborted });
afterAll(() => runner.close());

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
  const trials = createPlan(broken).known.filter(({ isWalk }) => isWalk);
  const run = await runResolvedTest({ ...broken, written: trials }, { out: null });
  const violation = summarizeOutcome(run).violations[0]!;

  const finding = diagnose({ ...run, config: null }).violations[0]!;
  const events = finding.story!.steps.flatMap((step) => step.events);
  const proof = events.filter(({ kind }) => kind === "proof").map(({ operation }) => operation);
  expect(new Set(proof)).toEqual(new Set(finding.violation.operations));

  const { shortest } = await makeReruns({
    resolved: broken,
    trials: trials.slice(0, violation.trial + 1),
    lastFaults: violation.lastFaults,
    before: null,
    failFast: false,
    repeat: createRerunLoop(broken, { runner, violation, kept: { out: freshDir() }, jobs: 1 }),
  });
  const { series, hit } = shortest!;
  expect(listEpisodes(series, broken).length).toBeLessThanOrEqual(2);

  const correct = { ...planReference(options, hit.seed), written: series };
  expect(summarizeOutcome(await runResolvedTest(correct, { out: null })).violations).toEqual([]);
});
