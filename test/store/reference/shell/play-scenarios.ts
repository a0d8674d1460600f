/** Plays scenarios, which compare every reply and state with what they describe. */

import { expect, test } from "vitest";
import type { Scenario } from "../../../../src/store/reference/shell/scenario.js";
import { kvtest } from "../../../cli/kvtest.js";

export const testScenarios = (scenarios: readonly Scenario[]): void =>
  test.each(scenarios)("$name has the expected result", async ({ name, title }) => {
    const { exitCode, stdout } = await kvtest(["demo", name]);
    expect(exitCode, stdout).toBe(0);
    expect(stdout).toContain(title);
  });
