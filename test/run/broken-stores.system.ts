/**
 * No broken store passes the suite that `kvtest init` writes. `npm run soak -- broken` tries ten
 * seeds of each.
 */

import { appendFileSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import type { TrialTable } from "../../src/diagnosis/trial-table.js";
import { freshDir } from "../cli/kvtest.js";
import {
  createProject,
  DEFECTS,
  listExitCodes,
  runInProject,
  testDefect,
} from "./broken-stores.js";

describe.concurrent("with the suite of kvtest init", () => {
  // The mixes take turns on one cluster, for minutes on a busy machine. The limit only catches a hang.
  test("the store without a defect passes", { timeout: 1_200_000 }, async () => {
    const { exitCode, output } = await runInProject(await createProject(), [
      "ci",
      "--quiet",
      "--for",
      "0",
      "--jobs",
      "1",
      "--seed",
      "1",
    ]);
    expect(exitCode, output).toBe(0);
    expect(output).toMatch(/\d+ outages, \d+ restarts.* not tested /);
  });

  test.each(Object.entries(DEFECTS))("a store that %s does not pass", async (defect, [, says]) => {
    const { exitCode, output } = await testDefect(defect, 1);
    expect(listExitCodes(defect), output).toContain(exitCode);
    expect(output).toMatch(says);
  });
});

/** Runs one test of the store. `definition`: further lines of its definition. */
async function runTest(
  test: string,
  env: { readonly [name: string]: string },
  definition = "",
  seed = "1",
) {
  const dir = await createProject();
  const file = join(dir, "kvtest.config.yaml");
  writeFileSync(
    file,
    readFileSync(file, "utf8")
      .replace("\ndatabase:\n", `\ndatabase:\n  edgeCases: []\n  ${definition}\n`)
      .replace("rate: 200", "rate: 50"),
  );
  appendFileSync(file, `tests: [{ name: this one, retries: 0, ${test} }]\n`);
  const args = ["ci", "--quiet", "--verbose", "--jobs", "1", "--seed", seed, "--only", "this one"];
  const { exitCode, output } = await runInProject(dir, args, env);
  return { exitCode, output, verdict: readFileSync(join(dir, "runs/latest/verdict.json"), "utf8") };
}

const ISOLATE = "run: { time-limit: 4s, faults: at 1s isolate n3 for 2s }";
const KILL_ALL = 'run: { time-limit: 4s, faults: "at 2s kill n1,n2,n3 for 0.5s" }';

describe.concurrent("without a dump, and although later writes use the same slots", () => {
  test("a follower that never gets what it missed has diverged", async () => {
    const { exitCode, output } = await runTest(`${ISOLATE}, expect: [converges]`, {
      DEFECT: "never-catches-up",
    });
    expect(exitCode, output).toBe(1);
    expect(output).toMatch(
      /They did not agree within [\d.]+ s \(.*\)\. New writes reached every node/,
    );
  });

  test("replicas that diverge in a partition fail in its row, although a later restart repairs them", async () => {
    const trials = "run: { trials: [n3 isolated, all nodes down] }, expect: [converges]";
    // With this seed, the trials run in this order.
    const env = { DEFECT: "repairs-only-at-restart" };
    const { exitCode, output, verdict } = await runTest(trials, env, "", "4");
    expect(exitCode, output).toBe(1);
    expect(output).toContain('after the trial "n3 isolated"');
    const { columns, rows } = JSON.parse(verdict).table as TrialTable;
    const column = columns.findIndex(({ name }) => name === "reads agree");
    expect(rows.map(({ cells }) => cells[column]?.text)).toEqual(["no", "yes"]);
  });

  test("a follower that catches up converges", async () => {
    const { exitCode, output } = await runTest(`${ISOLATE}, expect: [converges within 1m]`, {
      EVENTUAL: "1",
    });
    expect(exitCode, output).toBe(0);
  });

  test("a node that no write reaches has diverged", async () => {
    const env = { DEFECT: "never-joins" };
    const [open, limited] = await Promise.all([
      runTest(
        "run: { nemesis: none, time-limit: 2s, recovery-timeout: 30s }, expect: [converges]",
        env,
      ),
      runTest(
        "run: { nemesis: none, time-limit: 2s, recovery-timeout: 30s }, expect: [converges within 2s]",
        env,
      ),
    ]);
    expect([open.exitCode, limited.exitCode], open.output + limited.output).toEqual([1, 1]);
    expect(open.output).toContain("also missed new writes");
  });

  test("the writes that a restart loses are counted, and a durable store loses none", async () => {
    const test = `${KILL_ALL}, expect: [lost writes = 0]`;
    const [forgetful, durable] = await Promise.all([
      runTest(test, { DEFECT: "forgets" }),
      runTest(test, {}),
    ]);
    expect([forgetful.exitCode, durable.exitCode], forgetful.output + durable.output).toEqual([
      1, 0,
    ]);
    expect(JSON.parse(durable.verdict)).toMatchObject({
      lostWrites: { count: 0 },
      subject: { database: "my-store" },
    });
  });
});

test.concurrent("a node may take the time to recover for a restart, even if its first start must be quicker", async () => {
  const trial = "run: { trials: n2 down, rate: 30, recovery-timeout: 2m }";
  const { exitCode, output } = await runTest(
    trial,
    { DEFECT: "restarts-slowly" },
    "readyWithin: 10s",
  );
  expect(exitCode, output).toBe(0);
  expect(output).toContain("not ready within 10 s");
});

describe.concurrent("if clients use only one node", () => {
  const run = (defect: string) =>
    runTest(
      "run: { nemesis: none, time-limit: 2s, recovery-timeout: 30s }",
      { DEFECT: defect },
      "clientNodes: [n1]",
    );

  test("the others need not answer reads", async () => {
    const { exitCode, output } = await run("only-one-serves");
    expect(exitCode, output).toBe(0);
  });

  test("but if they do, they must converge", async () => {
    const { exitCode, output } = await run("never-joins");
    expect([exitCode, output]).toEqual([1, expect.stringContaining("also missed new writes")]);
  });
});

describe.concurrent("a node that stops itself when it has no quorum", () => {
  const env = { DEFECT: "panics-without-quorum" };

  test.each(["mayExit: { codes: [2], log: out of range }", "mayExit: {}\n  restart: true"])(
    "passes with %s",
    async (definition) => {
      const { exitCode, output, verdict } = await runTest(ISOLATE, env, definition);
      expect(exitCode, output).toBe(0);
      expect(verdict).toMatch(
        /exited by itself \(exit code 2\) at [\d.]+ s, which is no failure: its definition/,
      );
      expect(output).toMatch(/excused +\d+ exits?, because the definition lists it under mayExit/);
    },
  );

  test.each(["restart: true", "mayExit: { codes: [3] }\n  restart: true"])(
    "fails with %s",
    async (definition) => {
      const { exitCode, output } = await runTest(ISOLATE, env, definition);
      expect(exitCode, output).toBe(1);
    },
  );
});

/** Runs one trial or mix of a store with a fixed leader that its definition does not name. */
async function runSuite(
  trials: string,
  env: { readonly [name: string]: string },
  registers: string | null = "linearizable",
) {
  const dir = freshDir();
  const args = [
    join(import.meta.dirname, "suite-store.mjs"),
    "{name}",
    "{port}",
    "{data}",
    "{peers}",
  ];
  const http = {
    read: { path: "/kv/{key}" },
    write: { path: "/kv/{key}", body: "{value}" },
    delete: { path: "/kv/{key}" },
  };
  const database = {
    name: "store",
    start: { command: "node", args },
    http,
    promises: { registers },
    edgeCases: [],
    writesUntilSnapshot: 250,
    run: { timeout: "2s" },
  };
  writeFileSync(
    join(dir, "kvtest.config.yaml"),
    JSON.stringify({ database, run: { rate: 200, trials } }),
  );
  const result = await runInProject(dir, "ci --quiet --for 0 --seed 1 --fail-fast".split(" "), env);
  const again = await runInProject(dir, ["check", "runs/latest"]);
  expect(again.exitCode, again.output).toBe(result.exitCode);
  return result;
}

describe.concurrent("a defect that needs a certain situation", () => {
  test.each([
    ["snapshot-misses-last", "bulk", { COMPACT: "200" }],
    ["shutdown-clears-log", "busy", {}],
    ["local-read-after-5s", "long", {}],
  ])("%s is found by the mix %s, which the correct store passes", async (defect, trials, env) => {
    const [broken, correct] = await Promise.all([
      runSuite(trials, { ...env, BUGS: defect }),
      runSuite(trials, env),
    ]);
    expect([broken.exitCode, correct.exitCode], broken.output + correct.output).toEqual([1, 0]);
  });

  test("a store with Lamport clocks is not accused of losing the writes that its clocks order first", async () => {
    const { exitCode, output } = await runSuite(
      "n1 isolated",
      { MODE: "eventual", CLOCK: "logical" },
      null,
    );
    expect(exitCode, output).toBe(0);
  });
});

test("a campaign reports harmful data once, and goes on without it", async () => {
  const load =
    "--workload unique-register --nemesis pause --time-limit 2 --rate 50 --concurrency 6";
  const args = `campaign --db kvtest.config.yaml --runs 2 --jobs 1 ${load}`.split(" ");
  args.push("--quiet", "--verbose");

  // Most of the campaign would go to the writes of the mix bulk, and to waits for a takeover.
  const dir = await createProject();
  const file = join(dir, "kvtest.config.yaml");
  const fields = "  failover: never\n  writesUntilSnapshot: 101";
  writeFileSync(file, readFileSync(file, "utf8").replace(/^ {2}failover: .*/m, fields));

  const { exitCode, output } = await runInProject(dir, args, { DEFECT: "dies-of-large-values" });

  expect(exitCode, output).toBe(1);
  expect(output.match(/[A-Z]\. A key or value broke a node/g), output).toHaveLength(1);
  expect(output).toMatch(/2 random tests/);
});
