/**
 * A store that serves only after it has been told its primary, and forgets that at every restart.
 */

import { cpSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { stringify } from "yaml";
import { freshDir, listProcesses } from "../cli/kvtest.js";
import { askKvtest } from "../cli/resident.js";
import { repeatIfBusy } from "../support/repeat-if-busy.js";

async function runStore(more: object) {
  const dir = freshDir();
  cpSync(join(import.meta.dirname, "fixture/needs-view"), dir, { recursive: true });
  const start = { command: "node", args: ["store.mjs", "{host}:{port}", "{data}"] };
  const http = { read: { path: "/kv/{key}" }, write: { path: "/kv/{key}" } };
  writeFileSync(
    join(dir, "db.yaml"),
    stringify({ name: "view", start, nodes: { a: {}, b: {} }, http, edgeCases: [], ...more }),
  );
  const args = [
    "run",
    "--db",
    "db.yaml",
    "--faults",
    "at 1s kill b for 300ms",
    "--time-limit",
    "2",
    "--rate",
    "50",
  ];
  const result = await repeatIfBusy(async (seed) =>
    askKvtest([...args, "--seed", String(seed)], dir),
  );
  expect(listProcesses(dir)).toEqual([]);
  return result;
}

test.each([
  ["request", { method: "PUT", path: "/view", body: "{a.host}:{a.port}" }],
  ["command", { command: "node", args: ["view.mjs", "{a.host}:{a.port}", "{host}:{port}"] }],
])("a %s that follows every start brings a restarted node back", async (_, afterStart) => {
  const { exitCode, stdout, stderr } = await runStore({ afterStart });
  expect(exitCode, stdout + stderr).toBe(0);
});

test("a request that never succeeds after the first start is the user's mistake", async () => {
  const { exitCode, stderr } = await runStore({
    afterStart: { path: "/wrong" },
    readyWithin: "5s",
  });
  expect([exitCode, stderr]).toEqual([
    254,
    expect.stringMatching(/afterStart of \w .*POST \/wrong: 503 no view/),
  ]);
});
