/** `kvtest run --like` after a change to the store. */

import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { execa } from "execa";
import { expect, test } from "vitest";
import { isolate } from "../../nemesis/schedule/grudge.js";
import { runInProject } from "../run/broken-stores.js";
import { freshDir, repoRoot } from "./kvtest.js";
import { askKvtest } from "./resident.js";
import { parseResults } from "./suite-results.js";

const STORE = join(import.meta.dirname, "../run/suite-store.mjs");
const TWO_DEFECTS = join(import.meta.dirname, "../run/two-defects-store.mjs");
const KVTEST = join(repoRoot, "dist/src/cli/main.js");
const LIKE = ["run", "--db", "kvtest.config.yaml", "--for", "9m", "--like", "runs/latest"];

function writeSuite(dir: string, run: object, fields: object = {}): void {
  const database = {
    name: "store",
    start: { command: "node", args: [STORE, "{name}", "{port}", "{data}", "{peers}"] },
    http: { read: { path: "/kv/{key}" }, write: { path: "/kv/{key}", body: "{value}" } },
    promises: { registers: "linearizable" },
    edgeCases: [],
    ...fields,
  };
  const suite = { database, run: { rate: 100, timeout: "1s", ...run } };
  writeFileSync(join(dir, "kvtest.config.yaml"), JSON.stringify(suite));
}

/** Measures the baseline of the latest run, however long that takes on this machine. */
async function measure(dir: string, env: Record<string, string>): Promise<void> {
  const { output } = await runInProject(dir, LIKE, env);
  expect(output).toContain("what now Fix it, and run the same line. defect");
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

test("a gate lists all defects with their baselines, and each line confirms the fix of its own", async () => {
  const dir = freshDir();
  const start = { command: "node", args: [TWO_DEFECTS, "{host}", "{port}", "{data}"] };
  const fields = { start, failover: "never" };
  // A forgotten write may also show as a stale read, which would be a third defect to measure.
  const onlyDurable = { workload: "unique-register", expect: "durable" };
  writeSuite(dir, { nodes: 1, trials: "usual", nemesis: "kill", ...onlyDurable }, fields);

  // The gate is stopped as soon as it has measured both.
  const stop = new AbortController();
  const gate = execa("node", [KVTEST, "ci", "--json", "--for", "9m"], {
    cwd: dir,
    env: { BUGS: "forgets,crashes" },
    reject: false,
    cancelSignal: stop.signal,
    killSignal: "SIGINT",
    forceKillAfterDelay: false,
  });
  const both = expect.arrayContaining(["lost-writes", expect.stringMatching(/^crash-/)]);
  await expect.poll(() => listMeasured(dir), { timeout: 500_000, interval: 2000 }).toEqual(both);
  stop.abort();

  const { defects } = parseResults((await gate).stdout)[0]!.attempts[0]!;
  expect(defects).toMatchObject([
    { name: "lost-writes", baseline: { isComplete: true } },
    { name: expect.stringMatching(/^crash-/), baseline: { isComplete: true } },
  ]);
  expect(defects[1]!.story.join("\n")).toContain("the index is broken");

  const like = async (place: number, BUGS: string) => {
    const path = defects[place]!.command.split(" ").at(-1)!;
    const { stdout } = await askKvtest([...LIKE.slice(0, -1), path, "--json"], dir, { BUGS });
    const { status, gone } = JSON.parse(stdout);
    return [status, ...gone].join(" ");
  };
  expect(await like(0, "forgets")).toBe("invalid");
  expect(await like(1, "")).toBe(`valid ${defects[1]!.name}`);
});

/** The names of the defects whose test walk has failed six times. */
function listMeasured(dir: string): readonly string[] {
  const files = readdirSync(dir, { recursive: true, encoding: "utf8" });
  return files
    .filter((file) => basename(file) === "reruns.jsonl")
    .filter((file) => {
      const hit = new RegExp(
        `"kind":"count".*"signatures":[^\\]]*"${basename(dirname(file))}"`,
        "g",
      );
      return (readFileSync(join(dir, file), "utf8").match(hit)?.length ?? 0) >= 6;
    })
    .map((file) => basename(dirname(file)));
}

test("an election or a stale answer that outlasts the steps of a walk is no fix", async () => {
  const dir = freshDir();
  const raft = join(import.meta.dirname, "../run/raft-store.mjs");
  const start = { command: "node", args: [raft, "{name}", "{port}", "{data}", "{peers}"] };
  const faults = [
    "walk with waits of 2000ms",
    "n1 cut off, until write at n2 n3, 6 reads",
    "n2 cut off, until write at n1 n3, 6 reads",
    "n3 cut off, until write at n1 n2, 6 reads",
  ].join(";");
  writeSuite(dir, { faults }, { start });
  const broken = { BUGS: "reads-without-quorum", ELECT_MS: "500" };
  const ci = await runInProject(dir, ["ci", "--quiet", "--fail-fast", "--runs", "5"], broken);
  expect(ci.exitCode, ci.output).toBe(1);

  await measure(dir, broken);

  const slower = await runInProject(dir, [...LIKE, "--fail-fast"], { ...broken, ELECT_MS: "4500" });
  expect(slower.exitCode, slower.output).toBe(1);

  // This answer comes after the timeout of the clients, too.
  const late = await runInProject(dir, [...LIKE, "--fail-fast"], { ...broken, ASK_MS: "3000" });
  expect(late.exitCode, late.output).toBe(1);

  const regression = await runInProject(dir, ["ci", "--quiet", "--fail-fast", "--runs", "5"], {
    ...broken,
    ELECT_MS: "4500",
  });
  expect(regression.exitCode, regression.output).toBe(1);

  const fixed = await runInProject(dir, ["ci", "--quiet"], { ELECT_MS: "500" });
  expect(fixed.exitCode, fixed.output).toBe(0);
});
