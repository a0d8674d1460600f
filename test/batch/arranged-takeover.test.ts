/** The takeover that reruns arrange, on a simulated Raft cluster. */

import { expect, test } from "vitest";
import { listLeaderChanges } from "../../checker/run/leaders.js";
import { listSituationsByTrial } from "../../checker/run/situations.js";
import { arrangeCircumstances } from "../../src/batch/shrink/circumstances.js";
import { parseTrials } from "../../src/directory/config-file.js";
import { runResolvedTest } from "../../src/harness/run-test.js";
import { wait } from "../../src/plan/cast.js";
import { recordStory } from "../checker/run/story.js";
import { planReference } from "../config/plan-test.js";

test("the arranged trial replaces the leader, also when it is read from a saved rate", async () => {
  const resolved = planReference({ simulate: true, mode: "raft", nodes: 3 });
  const failed = { history: recordStory("leader n1, leader n2"), failing: 0 };
  const calm = { name: "no fault", actions: [wait(300)] };
  const { prelude } = arrangeCircumstances([calm], failed, resolved);

  const text = JSON.stringify({ trials: [...prelude!, calm] });
  const saved = parseTrials(JSON.parse(text), resolved.test.nodes);
  if (!saved.ok) throw new Error(saved.problems.join("; "));
  const { history, verdict } = await runResolvedTest(
    { ...resolved, written: saved.value },
    { out: null },
  );

  expect(verdict.status).toBe("valid");
  expect(listSituationsByTrial(history)).toEqual([expect.arrayContaining(["failover"]), []]);
  expect(listLeaderChanges(history)).toHaveLength(1);
});
