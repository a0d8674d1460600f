import { expect, test } from "vitest";
import { requireDatabase } from "../../src/config/load.js";
import { requirePlan, withOptions } from "../../src/config/plan.js";

test.each(["reference", "mysql"])("two nodes of %s are partitioned in the shapes that two nodes have", async (name) => {
  const { schedule } = requirePlan(withOptions(await requireDatabase(name), { nodes: "2", nemesis: "partition" }));
  expect(schedule.faults.length).toBeGreaterThan(0);
});
