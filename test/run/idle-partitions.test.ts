/**
 * Partitions of a store in which only links with n1 have traffic. The schedule is drawn without
 * this information.
 */

import { expect, test } from "vitest";
import { createPlan } from "../../src/config/choose-plan.js";
import { planReference } from "../config/plan-test.js";
import { runInMemory } from "./in-memory.js";

/** `npm run soak` runs more seeds. */
const SEEDS = Number(process.env["IDLE_PARTITION_SEEDS"] ?? 25);

test("a partition of idle links is moved to links with traffic, so that it takes effect in every run", async () => {
  let redrawn = 0;
  for (let seed = 1; seed <= SEEDS; seed++) {
    const flags = {
      mode: "leader",
      nodes: "3",
      nemesis: "partition",
      set: "partition.patterns=bridge,one",
      timeLimit: "5",
      rate: "100",
      simulate: true,
    };
    const resolved = planReference(flags, seed);
    // Drawn as for an external database, whose topology is unknown.
    const database = {
      ...resolved.database,
      support: { ...resolved.database.support, hub: undefined },
    };
    const written = createPlan({ ...resolved, database }).known;
    const { verdict, history } = await runInMemory({ ...resolved, written });
    expect([seed, verdict.status, verdict.because]).toEqual([seed, "valid", expect.any(String)]);
    redrawn += history.faults.filter(({ value }) =>
      JSON.stringify(value).includes('"redrawn"'),
    ).length;
  }
  expect(redrawn).toBeGreaterThan(0);
});
