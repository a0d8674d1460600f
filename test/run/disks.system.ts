/** Faults of disks, and the assertions of a store, on a real process of an ordinary user. */

import { copyFileSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { freshDir } from "../cli/kvtest.js";
import { askKvtestAsUser } from "../cli/resident.js";

function copyStore(): string {
  const dir = freshDir();
  copyFileSync(join(import.meta.dirname, "log-store.mjs"), join(dir, "store.mjs"));
  return dir;
}

function walk(steps: readonly string[], bug = "", recoveryTimeout = "3s") {
  const dir = copyStore();
  const database = {
    name: "store",
    start: { command: "node", args: ["store.mjs", "{port}", "{data}"], env: { BUG: bug } },
    http: { read: { path: "/kv/{key}" }, write: { path: "/kv/{key}" } },
    failover: "never",
    edgeCases: [],
    smokeTest: false,
  };
  // A node that ends in its start is not waited for.
  const run = { nodes: 1, rate: 100, timeout: "1s", ...(bug !== "" && { recoveryTimeout }) };
  writeFileSync(join(dir, "kvtest.config.yaml"), JSON.stringify({ database, run }));
  const faults = ["walk with waits of 1500ms", ...steps].join("\n");
  return askKvtestAsUser(["run", "--quiet", "--faults", faults], dir);
}

const POWER_FAILURE = "n1 up, power failure n1, until write at n1";
const TORN_WRITE = "n1 up, after slow syncs, torn write n1, until write at n1";
const RESTART = "n1 up, restart n1, until write at n1";
const FAILED_SYNCS = "n1 with some failing syncs, 12 writes to it, until a moment at n1";

test("a correct store passes all of these faults, and the result counts its assertions", async () => {
  const { exitCode, stdout } = await walk([
    POWER_FAILURE,
    TORN_WRITE,
    FAILED_SYNCS,
    RESTART,
    POWER_FAILURE,
  ]);
  expect(exitCode, stdout).toBe(0);
  expect(stdout).toContain("the nodes reached 2 of the 3 assertions");
});

test("a store that ends long after its sync has failed is excused, and started again", async () => {
  const { exitCode, stdout } = await walk([FAILED_SYNCS], "ends-slowly", "1m");
  expect(exitCode, stdout).toBe(0);
  expect(stdout).toMatch(/excused +1 exit, because a fault/);
});

test.each([
  ["first-file-unsynced", [POWER_FAILURE], ["unknown version"]],
  ["half-record", [TORN_WRITE], ["ower failure during a write at n1", "the log is corrupt"]],
  ["repeats-sync", [FAILED_SYNCS, RESTART], ["ailing syncs at n1", "lost-writes"]],
  ["miscounts", [RESTART], ["a record for each key", "in recover", '{"records":0}', "assertion-"]],
])("the store with the bug %s fails, and the story says why", async (bug, steps, texts) => {
  const { exitCode, stdout } = await walk(steps, bug);
  expect(exitCode, stdout).toBe(1);
  for (const text of texts) expect(stdout).toContain(text);
});

test("init writes the commands of operators that work, and leaves the others as comments", async () => {
  const dir = copyStore();
  const flags = {
    start: "node store.mjs {port} {data}",
    nodes: "1",
    write: "curl -X PUT localhost/kv/foo -d bar",
    read: "curl localhost/kv/foo",
    snapshot: "curl -X POST localhost/snapshot",
    transfer: "curl -X POST localhost/lead/{name}",
  };
  const args = Object.entries(flags).map(([name, value]) => `--${name}=${value}`);
  const { exitCode, stdout } = await askKvtestAsUser(["init", "--no-workflow", ...args], dir);

  expect(exitCode, stdout).toBe(2);
  expect(stdout).toMatch(/transfer: left as a comment.*404/);
  const suite = readFileSync(join(dir, "kvtest.config.yaml"), "utf8");
  expect(suite).toContain("\n  actions:\n    snapshot: { path: /snapshot }\n");
  expect(suite).toContain('#   transfer: { path: "/lead/{name}", to: any }');
});
