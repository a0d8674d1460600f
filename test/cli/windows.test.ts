/** What the reference store does when kvtest takes the machine for Windows without an engine. */

import { execa } from "execa";
import { expect, test } from "vitest";
import { longTest } from "../support/long-tests.js";
import { dropProgress, freshDir, program } from "./kvtest.js";

const WINDOWS =
  'data:text/javascript,Object.defineProperty(process, "platform", { value: "win32" })';

const runOnWindows = (...flags: readonly string[]) =>
  execa(process.execPath, ["--import", WINDOWS, program, "run", ...flags], {
    cwd: freshDir(),
    env: { PATH: freshDir() },
    reject: false,
  });

longTest("the simulated reference store needs no container, and no other program", async () => {
  const { stdout, stderr } = await runOnWindows("--simulate", "--operations=20", "--seed=1");
  expect(stdout, stderr).toMatch(/^VALID /);
});

test("real nodes are refused with the reason, and with both ways to go on", async () => {
  const { exitCode, stderr } = await runOnWindows();
  expect(dropProgress(stderr)).toMatchInlineSnapshot(`
    "kvtest: this machine cannot run the test:
      Windows lacks the signals with which this test controls its nodes (with --simulate it needs none)
      install and start Docker Desktop or podman, and kvtest can run in a container"
  `);
  expect(exitCode).toBe(254);
});
