/** The wrong answers and hangs of `broken-stores.ts`, in virtual time. */

import { expect } from "vitest";
import { kvtestHere } from "../cli/kvtest.js";
import { longTest } from "../support/long-tests.js";
import { DEFECTS, listExitCodes } from "./broken-stores.js";
import { runQuorumStore, VIRTUAL_DEFECTS } from "./virtual-quorum.js";

const TRIALS = [...new Set(VIRTUAL_DEFECTS.map((defect) => DEFECTS[defect]![0]))];

longTest.each(TRIALS)("the store without a defect passes the trial %s", async (trial) => {
  const { verdict } = await runQuorumStore(null, trial);
  expect(verdict.status, verdict.because).toBe("valid");
});

longTest.each(VIRTUAL_DEFECTS)("a store that %s does not pass", async (defect) => {
  const [trial, says] = DEFECTS[defect]!;
  const { dir } = await runQuorumStore(defect, trial);
  const { exitCode, stdout } = await kvtestHere(["check", dir]);

  expect(listExitCodes(defect), stdout).toContain(exitCode);
  expect(stdout.replaceAll(/\s+/g, " ")).toMatch(says);
});
