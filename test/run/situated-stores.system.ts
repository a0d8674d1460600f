/** Defects that only one mix, or only certain data, brings out. */

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { freshDir } from "../cli/kvtest.js";
import { createProject, runInProject } from "./broken-stores.js";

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
