/** The results of a Maelstrom test can be used like those of any other run. */

import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { readNodeLogs } from "../../../src/result/directory/node-logs.js";
import { freshDir } from "../../cli/kvtest.js";

test("the report contains the last part of each node's standard error", () => {
  const dir = freshDir();
  mkdirSync(join(dir, "logs"));
  writeFileSync(join(dir, "logs/n0.log"), "starting\nready\n");
  writeFileSync(join(dir, "logs/n1.log"), "");
  writeFileSync(join(dir, "logs/n2.log"), "a line\n".repeat(2000));
  const database = {
    name: "echo",
    version: null,
    isBuiltIn: false,
    settings: {},
    description: [],
    logs: "end",
  } as const;
  const logs = readNodeLogs(dir, { nodes: ["n0", "n1", "n2"], database });
  expect(logs[0]).toEqual({ node: "n0", text: "starting\nready", isComplete: true });
  expect(logs[1]).toMatchObject({ node: "n2", isComplete: false });
  expect(logs[1]?.text).toMatch(/^a line\n(a line\n)*a line$/);
  expect(logs).toHaveLength(2);
});
