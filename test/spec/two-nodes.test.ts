import { expect, test } from "vitest";
import { requireSource } from "../../src/spec/database.js";
import { resolveTest } from "../../src/spec/run-test.js";

test.each(["reference", "mysql"])("two nodes of %s are partitioned in the shapes that two nodes have", async (name) => {
  const { schedule } = resolveTest(await requireSource(name), { nodes: "2", nemesis: "partition" });
  expect(schedule.faults.length).toBeGreaterThan(0);
});
