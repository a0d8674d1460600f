/** Nodes that exit, or do not start again. Only real processes can do that. */

import { describe, expect, test } from "vitest";
import { expectFound, ISOLATE, runTest } from "./broken-stores.js";

describe.concurrent("with the suite of kvtest init", () => {
  test.each([
    "all-panic",
    "exits-quietly",
    "dies-of-large-values",
    "panics-without-quorum",
    "panics-at-restart",
    "panics-at-first-restart",
    "hangs-at-restart",
    "reads-nothing",
  ])("a store that %s does not pass", expectFound);
});

test.concurrent("a node may take the time to recover for a restart, even if its first start must be quicker", async () => {
  const trial = "run: { trials: n2 down, rate: 30, recovery-timeout: 2m }";
  const { exitCode, output } = await runTest(
    trial,
    { DEFECT: "restarts-slowly" },
    "readyWithin: 10s",
  );
  expect(exitCode, output).toBe(0);
  expect(output).toContain("not ready within 10 s");
});

describe.concurrent("a node that stops itself when it has no quorum", () => {
  const env = { DEFECT: "panics-without-quorum" };

  test.each(["mayExit: { codes: [2], log: out of range }", "mayExit: {}\n  restart: true"])(
    "passes with %s",
    async (definition) => {
      const { exitCode, output, verdict } = await runTest(ISOLATE, env, definition);
      expect(exitCode, output).toBe(0);
      expect(verdict).toMatch(
        /exited by itself \(exit code 2\) at [\d.]+ s, which is no failure: its definition/,
      );
      expect(output).toMatch(/excused +\d+ exits?, because the definition lists it under mayExit/);
    },
  );

  test.each(["restart: true", "mayExit: { codes: [3] }\n  restart: true"])(
    "fails with %s",
    async (definition) => {
      const { exitCode, output } = await runTest(ISOLATE, env, definition);
      expect(exitCode, output).toBe(1);
    },
  );
});
