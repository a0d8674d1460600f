/**
 * The trials that combine faults or change the load find the defects that need them, and do not
 * accuse the correct store.
 */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { freshDir } from "../cli/kvtest.js";
import { runInProject } from "../run/broken-stores.js";

const defineDatabase = (store: string) => ({
  name: "raft",
  start: {
    command: "node",
    args: [
      join(import.meta.dirname, `../run/${store}-store.mjs`),
      "{name}",
      "{port}",
      "{data}",
      "{peers}",
    ],
  },
  http: {
    read: { path: "/kv/{key}" },
    write: { path: "/kv/{key}", body: "{value}" },
    delete: { path: "/kv/{key}" },
    cas: { path: "/cas/{key}", body: '{"from":{from},"to":{to}}' },
  },
  promises: { registers: "linearizable" },
  run: { timeout: "2s" },
});

function runSuite({ store = "raft", bug = "", seed = 1 }, ...args: readonly string[]) {
  const database = defineDatabase(store);
  const dir = freshDir();
  writeFileSync(join(dir, "kvtest.config.yaml"), JSON.stringify({ database, run: { rate: 200 } }));
  return runInProject(dir, ["ci", "--quiet", "--fail-fast", "--seed", String(seed), ...args], {
    BUGS: bug,
  });
}

test.each(["raft", "pre-vote"])(
  "the store %s without a defect passes the whole plan",
  async (store) => {
    const { exitCode, output } = await runSuite({ store });
    expect(exitCode, output).toBe(0);
  },
);

/** These defects are races, which a trial wins in most runs. */
const SEEDS = 6;

test.each([
  ["no-op-unconfirmed", "walk"],
  ["slots-leak", "busy"],
  ["empty-log-has-no-term", "long"],
  ["read-joins-old-round", "busy"],
  ["read-before-noop", "walk"],
  ["retry-at-new-leader", "busy"],
])("%s is found by %s", async (bug, trial) => {
  const codes: (number | undefined)[] = [];
  while (codes.length < SEEDS && !codes.includes(1)) {
    codes.push((await runSuite({ bug, seed: codes.length + 1 }, "--only", trial)).exitCode);
  }
  console.log(`${bug}: exit codes ${codes.join(", ")}`);
  expect(codes).toContain(1);
});

// The defect forgets-vote is missing, because it needs a fault between two particular messages.
test.each([
  "commits-stale-tail",
  "skips-timed-out-write",
  "snapshot-in-memory",
  "ids-repeat",
  "transfer-resumes",
  "stale-entry-cache",
  "unknown-is-refused",
])("%s is found by the whole plan", async (bug) => {
  const codes: (number | undefined)[] = [];
  while (codes.length < SEEDS && !codes.includes(1)) {
    codes.push((await runSuite({ store: "pre-vote", bug, seed: codes.length + 1 })).exitCode);
  }
  console.log(`${bug}: exit codes ${codes.join(", ")}`);
  expect(codes).toContain(1);
});
