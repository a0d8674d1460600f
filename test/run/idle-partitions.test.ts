/** Partitions of a store in which only links with n1 have traffic. The schedule is drawn without this information. */

import { expect, test } from "vitest";
import { createSchedule } from "../../src/config/fault-schedule.js";
import { runTest } from "../../src/config/run-test.js";
import { planReference } from "../config/plan-test.js";

/** `npm run soak` runs more seeds. */
const SEEDS = Number(process.env["IDLE_PARTITION_SEEDS"] ?? 25);

test("a partition of idle links is moved to links with traffic, so that it takes effect in every run", async () => {
  let redrawn = 0;
  for (let seed = 1; seed <= SEEDS; seed++) {
    const flags = {
      mode: "leader",
      nodes: "3",
      nemesis: "partition",
      schedule: "intervals",
      timeLimit: "5",
      rate: "100",
      simulate: true,
    };
    const planned = planReference(flags, seed);
    // Drawn as for an external database, whose topology is unknown.
    const schedule = createSchedule(
      planned.test,
      { campaign: {}, support: { ...planned.database.support, hub: undefined } },
      ".",
    );
    if (!schedule.ok) throw new Error(schedule.problems.join("; "));
    const { verdict, history } = await runTest({ ...planned, schedule: schedule.value.schedule }, { out: null });
    expect([seed, verdict.status, verdict.because]).toEqual([seed, "valid", expect.any(String)]);
    redrawn += history.faults.filter(({ value }) => JSON.stringify(value).includes('"redrawn"')).length;
  }
  expect(redrawn).toBeGreaterThan(0);
});
