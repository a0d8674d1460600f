/** `kvtest run --like` after a change to the store. */

import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { isolate } from "../../nemesis/schedule/grudge.js";
import { runInProject } from "../run/broken-stores.js";
import { freshDir } from "./kvtest.js";

const STORE = join(import.meta.dirname, "../run/suite-store.mjs");
const LIKE = ["run", "--db", "kvtest.config.yaml", "--like", "runs/latest"];

function writeSuite(dir: string, run: object, fields: object = {}): void {
  const database = {
    name: "store",
    start: { command: "node", args: [STORE, "{name}", "{port}", "{data}", "{peers}"] },
    http: { read: { path: "/kv/{key}" }, write: { path: "/kv/{key}", body: "{value}" } },
    promises: { registers: "linearizable" },
    ...fields,
  };
  const suite = { database, run: { rate: 200, timeout: "1s", ...run } };
  writeFileSync(join(dir, "kvtest.config.yaml"), JSON.stringify(suite));
}

/** Writes down that the trials which have failed again do so in each of ten reruns. */
function writeFailures(dir: string, fields: object = {}): void {
  const { trials } = JSON.parse(readFileSync(join(dir, "runs/latest/shrunk.json"), "utf8"));
  const frequency = { trials, hits: 10, reruns: 10, ...fields };
  writeFileSync(join(dir, "runs/latest/failures.json"), JSON.stringify(frequency));
}

test.concurrent("a change that only delays the stale answer past the timeout is no fix", async () => {
  const dir = freshDir();
  writeSuite(dir, { timeLimit: "5s", faults: "at 0.5s isolate n3 for 4s" });
  const broken = { BUGS: "local-read-on-timeout" };
  const ci = await runInProject(dir, ["ci", "--quiet"], broken);
  expect(ci.exitCode, ci.output).toBe(1);

  const delayed = await runInProject(dir, [...LIKE, "--fail-fast"], {
    ...broken,
    INDEX_MS: "2000",
  });
  expect(delayed.exitCode, delayed.output).toBe(1);
  expect(delayed.output).toMatch(/A violation shows in [1-9]/);
});

test.concurrent("a fix is confirmed although it makes the followers refuse reads", async () => {
  const dir = freshDir();
  // The partition lasts for a number of writes, so that n3 is asked for some on any machine.
  const fault = { f: "partition", pattern: "by-hand", grudge: isolate("n3", ["n1", "n2", "n3"]) };
  const actions = [
    { kind: "inject", fault, id: "f1" },
    { kind: "await-writes", count: 60 },
  ];
  writeFileSync(
    join(dir, "trials.json"),
    JSON.stringify({ trials: [{ name: "n3 isolated", actions }] }),
  );
  const run = { faults: "trials.json" };
  writeSuite(dir, run);
  const ci = await runInProject(dir, ["ci", "--quiet"], { READS: "local" });
  expect(ci.exitCode, ci.output).toBe(1);

  // One rerun saves its trials. The counts are then raised, since measuring them takes nine more.
  await runInProject(dir, [...LIKE, "--fail-fast"], { READS: "local" });
  writeFailures(dir, { needs: ["isolated-read", "isolated-write"] });

  writeSuite(dir, run, { clientNodes: ["n1"] });
  const fixed = await runInProject(dir, LIKE, { READS: "leader" });
  expect(fixed.exitCode, fixed.output).toBe(0);
  expect(fixed.output).toContain("the reruns do not compare the replicas");
});

test("a gate shrinks its story in the time that it has left", async () => {
  const dir = freshDir();
  writeSuite(dir, { trials: "usual", nemesis: "partition" }, { failover: "never" });
  const args = ["ci", "--quiet", "--seed", "1", "--jobs", "2", "--for", "5m"];
  const ci = await runInProject(dir, args, { READS: "local" });

  expect(ci.exitCode, ci.output).toBe(1);
  expect(ci.output).toMatch(/FAIL .* A violation shows in \d+ of \d+ reruns.* reproduce /);
  expect(ci.output).not.toContain("not shrunk");
  expect(existsSync(join(dir, "runs/latest/shrunk.json"))).toBe(true);
});

test("an election or a stale answer that outlasts the steps of a walk is no fix", async () => {
  const dir = freshDir();
  const raft = join(import.meta.dirname, "../run/raft-store.mjs");
  const start = { command: "node", args: [raft, "{name}", "{port}", "{data}", "{peers}"] };
  const faults =
    "walk with waits of 2000ms; n1 cut off, until write at n2 n3, 6 reads; again for each node";
  writeSuite(dir, { faults }, { start });
  const broken = { BUGS: "reads-without-quorum", ELECT_MS: "500" };
  const ci = await runInProject(dir, ["ci", "--quiet", "--fail-fast", "--runs", "5"], broken);
  expect(ci.exitCode, ci.output).toBe(1);

  // As above, the counts are written down instead of being measured.
  await runInProject(dir, [...LIKE, "--fail-fast"], broken);
  writeFailures(dir);

  const slower = await runInProject(dir, [...LIKE, "--fail-fast"], { ...broken, ELECT_MS: "4500" });
  expect(slower.exitCode, slower.output).toBe(1);

  const late = await runInProject(dir, [...LIKE, "--fail-fast"], { ...broken, ASK_MS: "600" });
  expect(late.exitCode, late.output).toBe(1);

  const regression = await runInProject(dir, ["ci", "--quiet", "--fail-fast", "--runs", "5"], {
    ...broken,
    ELECT_MS: "4500",
  });
  expect(regression.exitCode, regression.output).toBe(1);

  const fixed = await runInProject(dir, ["ci", "--quiet"], { ELECT_MS: "500" });
  expect(fixed.exitCode, fixed.output).toBe(0);
});
