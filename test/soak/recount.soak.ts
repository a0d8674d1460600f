import { expect, test } from "vitest";
import { recountRun, recountSimulatedRuns } from "../result/report/recount-runs.js";
import { chooseSeed, rounds } from "../support/rounds.js";

test("a recount agrees with the figures and explanations of simulated runs", async () => {
  const counts = await recountSimulatedRuns(rounds(200), chooseSeed("recount"));
  console.log(counts);
  expect(Object.keys(counts).length).toBeGreaterThan(20);
});

// Only real runs record messages, so only their reports draw the path of a value.
test.each([
  { set: { failover: "naive" }, seed: 19 },
  { readFrom: "any" },
  { mode: "gossip", expect: ["linearizable"] },
] as const)("a recount agrees with the explanations of a real run with %j", async (settings) => {
  expect(await recountRun({ nemesis: ["partition"], timeLimit: "10s", ...settings })).not.toEqual(
    [],
  );
});
