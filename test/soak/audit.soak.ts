import { expect, test } from "vitest";
import { auditRuns } from "../audit/audit.js";
import { chooseSeed, rounds } from "../support/rounds.js";

test("kvtest says nothing false about thousands of simulated runs", async () => {
  const tallies = await auditRuns({
    runs: rounds(2000),
    twins: rounds(20),
    seed: chooseSeed("audit"),
  });
  console.table(tallies, ["kind", "checked", "wrong"]);

  expect(tallies.filter(({ wrong }) => wrong > 0)).toEqual([]);
  expect(tallies.length).toBeGreaterThan(30);
});
