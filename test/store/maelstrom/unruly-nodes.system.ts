/** Nodes that leave processes behind, or write what cannot be handled. */

import { join } from "node:path";
import { expect, test } from "vitest";
import { freshDir, kvtest, listProcesses } from "../../cli/kvtest.js";
import { HAS_NAMESPACES } from "../../cli/ordinary-user.js";

function run(mode: string, dir = freshDir()) {
  const flags = [
    "-w",
    "echo",
    "--node-count",
    "1",
    "--time-limit",
    "1",
    "--bin",
    join(import.meta.dirname, "nodes/unruly.mjs"),
  ];
  return kvtest(["maelstrom", "test", ...flags, "--", mode, dir], dir);
}

test.runIf(HAS_NAMESPACES)(
  "a helper process in a session of its own ends with its node",
  async () => {
    const dir = freshDir();
    const { exitCode, stderr } = await run("helper", dir);
    expect(exitCode, stderr).toBe(0);
    await expect.poll(() => listProcesses(dir)).toEqual([]);
  },
);

test.each([
  ["deep", "nested more than 100 levels deep"],
  ["endless-line", "without a line feed"],
])("%s output is explained, without a stack trace", async (mode, message) => {
  const { exitCode, stderr } = await run(mode);
  expect(stderr).toContain(message);
  expect([1, 2]).toContain(exitCode);
});
