/** The defects of `broken-store.mjs`, and the suite of `kvtest init` for it. */

import { appendFileSync, copyFileSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect } from "vitest";
import { freshDir, repoRoot } from "../cli/kvtest.js";
import { askKvtest } from "../cli/resident.js";
import { repeatIfBusy } from "../support/repeat-if-busy.js";
import { isSoakRun } from "../support/rounds.js";

const [CALM, PARTITIONS, KILLS, POWER] = ["no fault", "n3 isolated", "n2 down", "busy"];

/** Defect -> the trial or the mix that must not pass, and what kvtest says about it. */
export const DEFECTS: { readonly [defect: string]: readonly [trial: string, says: RegExp] } = {
  "all-panic": [CALM, /exit(s|ed) by itself \(exit code 2\).*panic: index out of range/],
  "one-panics": [CALM, /n2 exit(s|ed) by itself/],
  "exits-quietly": [CALM, /n1 exit(s|ed) by itself \(exit code 0\)/],
  "dies-of-large-values": [
    CALM,
    /broke a node.*large values: after the value .* was sent, n\d exited.*out of range/,
  ],
  "all-hang": [CALM, /did not recover.*n1.* serves? no operation/],
  "one-hangs": [CALM, /did not recover.*n3 serves no operation/],
  "only-one-serves": [
    CALM,
    /n2, n3 served no operation even without faults .*HTTP 500.*clientNodes: \[n1\]" to the definition\./,
  ],
  "turns-read-only": [CALM, /did not recover.*(no write succeeds|serves? no write)/],
  "reads-nothing": [CALM, /no read returned \d+, which was written/],
  "caches-reads": [CALM, /linearizable +no\b/],
  "confuses-keys": [CALM, /linearizable +no\b/],
  "expires-keys": [CALM, /linearizable +no\b/],
  "evicts-keys": [CALM, /linearizable +no\b/],
  "never-joins": [CALM, /linearizable +no\b/],
  "drops-one-write-in-100": ["bulk", /linearizable +no\b/],
  "never-catches-up": [PARTITIONS, /still disagree/],
  "splits-its-brain": [PARTITIONS, /linearizable +no\b/],
  "panics-without-quorum": [PARTITIONS, /exit(s|ed) by itself/],
  "deadlocks-without-quorum": [PARTITIONS, /did not recover.*serves? no operation/],
  "read-only-after-partition": [
    PARTITIONS,
    /did not recover.*(no write succeeds|serves? no write)/,
  ],
  "panics-at-restart": [KILLS, /(does|did) not start again \(exit code 2\)/],
  "panics-at-first-restart": [KILLS, /(does|did) not start again \(exit code 2\)/],
  "hangs-at-restart": [KILLS, /(does|did) not start again \(not ready within 15 s\)/],
  "read-only-after-restart": [KILLS, /did not recover.*(no write succeeds|serves? no write)/],
  "unreadable-after-restart": [KILLS, /did not recover.*serves? no operation/],
  forgets: [POWER, /linearizable +no\b/],
  "loses-last-writes": [POWER, /linearizable +no\b/],
  "corrupts-at-restart": [POWER, /linearizable +no\b/],
};

/**
 * A store that never returns a value, or has nodes that never serve, looks like a wrong definition.
 */
export const listExitCodes = (defect: string): readonly (number | undefined)[] => {
  if (defect === "reads-nothing") return [254];
  return defect === "only-one-serves" ? [2] : [1];
};

const copyStore = (): string => {
  const dir = join(freshDir(), "my-store");
  mkdirSync(dir);
  copyFileSync(join(repoRoot, "test/run/broken-store.mjs"), join(dir, "my-store"));
  return dir;
};

/** Written once, for the store without a defect. */
let suite: Promise<string> | null = null;

async function createSuite(): Promise<string> {
  const dir = copyStore();
  const start = "./my-store --name {name} --port {port} --data {data} --peers {peers}";
  const requests = ["--write", "curl -X PUT localhost/kv/a -d 1", "--read", "curl localhost/kv/a"];
  const { exitCode, stderr } = await askKvtest(["init", "--start", start, ...requests], dir);
  if (exitCode !== 0) throw new Error(stderr);
  return join(dir, "kvtest.config.yaml");
}

/** A folder with the store and the unchanged suite. */
export async function createProject(): Promise<string> {
  const dir = copyStore();
  copyFileSync(await (suite ??= createSuite()), join(dir, "kvtest.config.yaml"));
  return dir;
}

/** `env`: for the store. */
export async function runInProject(
  dir: string,
  args: readonly string[],
  env: { readonly [name: string]: string } = {},
) {
  const { exitCode, stdout, stderr } = await askKvtest(args, dir, env);
  return { exitCode, stdout, output: `${stderr} ${stdout}`.replaceAll(/\s+/g, " ") };
}

export async function testDefect(defect: string, seed: number): ReturnType<typeof runInProject> {
  const [trial] = DEFECTS[defect]!;
  const args = [...`ci --quiet --for 0 --jobs 1 --seed ${seed}`.split(" "), "--only", trial];
  // After its first failure, that mix would go on for thousands of writes.
  if (trial === "bulk") args.push("--fail-fast");

  // No defect ends by itself, so the tests need not wait as long as a user would.
  const file = join(await createProject(), "kvtest.config.yaml");
  const text = readFileSync(file, "utf8").replace("\nrun: { ", "\nrun: { recovery-timeout: 12s, ");
  // Fewer requests give a defect fewer chances to show, and cost less. The soak keeps the suite's rate.
  writeFileSync(file, isSoakRun ? text : text.replace("rate: 200", "rate: 50"));
  return runInProject(dirname(file), args, { DEFECT: defect });
}

/** Expects the suite of `kvtest init` to find this defect on real processes, and to say what it is. */
export async function expectFound(defect: string): Promise<void> {
  const { exitCode, output } = await repeatIfBusy((seed) => testDefect(defect, seed));
  expect(listExitCodes(defect), output).toContain(exitCode);
  expect(output).toMatch(DEFECTS[defect]![1]);
}

/** Runs one test of the store. `definition`: further lines of its definition. */
export async function runTest(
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

export const ISOLATE = "run: { time-limit: 4s, faults: at 1s isolate n3 for 2s }";
