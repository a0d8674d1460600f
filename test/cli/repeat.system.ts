/** `kvtest run --like` after a change to the store. */

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { runInProject } from "../run/broken-stores.js";
import { freshDir } from "./kvtest.js";
import { isolate } from "../../nemesis/schedule/grudge.js";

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
  expect(delayed.output).toContain("the same violation in 1 of");
});

test.concurrent("a fix is confirmed although it makes the followers refuse reads", async () => {
  const dir = freshDir();
  // The partition lasts for a number of writes, so that n3 is asked for some on any machine.
  const fault = { f: "partition", pattern: "by-hand", grudge: isolate("n3", ["n1", "n2", "n3"]) };
  const actions = [
    { inject: fault, as: "f1" },
    { until: "writes", count: 60 },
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
  const { trials } = JSON.parse(readFileSync(join(dir, "runs/latest/rate.json"), "utf8"));
  // That rerun may have ended before it sent a write to n3.
  trials[0].aims = ["isolated-read", "isolated-write"];
  const rate = { trials, hits: 10, reruns: 10, missed: 0 };
  writeFileSync(join(dir, "runs/latest/rate.json"), JSON.stringify(rate));

  writeSuite(dir, run, { clientNodes: ["n1"] });
  const fixed = await runInProject(dir, LIKE, { READS: "leader" });
  expect(fixed.exitCode, fixed.output).toBe(0);
  expect(fixed.output).toContain("the reruns do not compare the replicas");
});
