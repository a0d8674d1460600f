import { expect, test } from "vitest";
import { SCENARIOS } from "../../../../src/store/reference/shell/scenarios.js";
import { kvtestHere } from "../../../cli/kvtest.js";

test("without a name the scenarios are listed, and an unknown name is rejected", async () => {
  const { stdout } = await kvtestHere(["demo"]);
  for (const { name, title } of SCENARIOS) expect(stdout).toContain(`${name.padEnd(20)}${title}`);
  const wrong = await kvtestHere(["demo", "no-such-scenario"]);
  expect(wrong.exitCode).toBe(254);
  expect(wrong.stderr).toMatchInlineSnapshot(`
    "kvtest: unknown demonstration:
      no-such-scenario: expected one of strong, eventual, concurrent-updates, basic-quorum, conflict, partition, read-repair, hinted-handoff, split-brain"
  `);
});
