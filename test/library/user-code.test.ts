/** Tests in code: what happens when the code of a user fails. */

import { expect, test } from "vitest";
import { runTest, type Test } from "../../src/index.js";
import "../../src/vitest.js";
import { freshDir } from "../cli/kvtest.js";

const SIMULATED = { database: "reference", simulate: true, timeLimit: 1, seed: 1 } as const;

test("a checker that throws makes the run unknown, and its stack trace is kept", async () => {
  const check = (): never => {
    throw new Error("oops");
  };
  expect(await runTest(SIMULATED, { out: freshDir() })).toBeValid();
  const { verdict } = await runTest({ ...SIMULATED, checkers: [{ name: "mine", check }] }, { out: freshDir() });
  expect(verdict.status).toBe("unknown");
  expect(JSON.stringify(verdict)).toContain("user-code.test.ts");
});

test("a fault of a user that has no effect makes the run unknown", async () => {
  const nemesis = [{ name: "nothing", inject: () => Promise.resolve({ effective: false }) }];
  const { verdict } = await runTest({ ...SIMULATED, nemesis }, { out: freshDir() });
  expect([verdict.status, verdict.because]).toEqual(["unknown", expect.stringContaining("had no effect")]);
});

test("a fault of a user that cannot be undone makes the run unknown", async () => {
  const undo = () => Promise.reject(new Error("oops"));
  const nemesis = [{ name: "stuck", inject: () => Promise.resolve({ effective: true, undo }) }];
  const { verdict } = await runTest({ ...SIMULATED, nemesis }, { out: freshDir() });
  expect([verdict.status, verdict.because]).toEqual(["unknown", expect.stringContaining("its undo failed: oops")]);
});

test("all problems of a test are reported before anything starts", async () => {
  await expect(runTest({ database: "etdc", timeLimt: 1 } as unknown as Test)).rejects.toThrow(/timeLimt[^]*etdc/);
});
