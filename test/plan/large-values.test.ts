import { expect, test } from "vitest";
import { createPlan } from "../../src/config/choose-plan.js";
import { requireDatabase } from "../../src/config/load.js";
import { withOptions } from "../../src/config/options.js";
import { requireResolved } from "../../src/config/resolve-test.js";

const etcd = await requireDatabase("etcd");
const plan = (trials: string) =>
  requireResolved(withOptions(etcd, { trials, nemesis: "partition,kill" }), 1);

test("large values precede only the trial that fills the database", () => {
  const names = createPlan(plan("all")).known.map(({ name }) => name);
  expect(names.slice(-2)).toEqual(["large values", "restart after many writes"]);
});

test("a test with only that trial has its kinds of faults", () => {
  expect(plan("large values").test.nemesis.faults).toEqual(["partition", "kill"]);
});
