/** `kvtest run --like` after a change to the store. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { isolate } from "../../nemesis/schedule/grudge.js";
import { runInProject } from "../run/broken-stores.js";
import { freshDir } from "./kvtest.js";
import { LIKE, measure, writeSuite } from "./repeat.js";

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
  expect(delayed.output).toMatch(/INVALID .*reads returned old values/);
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

  await measure(dir, { READS: "local" });

  writeSuite(dir, run, { clientNodes: ["n1"] });
  const fixed = await runInProject(dir, LIKE, { READS: "leader" });
  expect(fixed.exitCode, fixed.output).toBe(0);
  expect(fixed.output).toContain("the reruns do not compare the replicas");
});
