/** The results of a Maelstrom test can be used like those of any other run. */

import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import type { RunVerdict } from "../../checker/judge.js";
import { readNodeLogs } from "../../src/directory/node-logs.js";
import { freshDir, kvtest, repoRoot, kvtestHere } from "../cli/kvtest.js";

test("kvtest check returns the same verdict as the test", async () => {
  const out = freshDir();
  const bin = join(repoRoot, "test/maelstrom/nodes/g-set.mjs");
  const options = [
    "-w",
    "g-set",
    "--node-count",
    "3",
    "--rate",
    "50",
    "--time-limit",
    "1",
    "--seed",
    "1",
  ];
  const ran = await kvtest([
    "maelstrom",
    "test",
    "--bin",
    bin,
    ...options,
    "--out",
    out,
    "--json",
    "--",
    "--bug",
  ]);
  expect(ran.exitCode, ran.stderr).toBe(1);
  const dir = join(out, "latest");
  const checked = await kvtestHere(["check", dir, "--json"]);
  expect(checked.exitCode, checked.stderr).toBe(1);
  const { status, because, claims, verdicts } = JSON.parse(
    readFileSync(join(dir, "verdict.json"), "utf8"),
  ) as RunVerdict;
  expect(JSON.parse(checked.stdout)).toMatchObject({ status, because, claims, verdicts });
});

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
