/** The defects of `broken-store.mjs`, and the suite of `kvtest init` for it. */

import { copyFileSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { freshDir, kvtest, program, repoRoot } from "../cli/kvtest.js";

const [CALM, PARTITIONS, KILLS, POWER] = [
  "no faults",
  "network partitions",
  "killed nodes",
  "all nodes are killed at once",
];

/** Defect -> the test of the suite that must not pass (null: some test), and what kvtest says about it. */
export const DEFECTS: { readonly [defect: string]: readonly [test: string | null, says: RegExp] } = {
  "all-panic": [CALM, /exited by itself \(exit code 2\).*panic: index out of range/],
  "one-panics": [CALM, /n2 exited by itself/],
  "exits-quietly": [CALM, /n1 exited by itself \(exit code 0\)/],
  "all-hang": [CALM, /n1, n2, n3 served no operation at the end/],
  "one-hangs": [CALM, /n3 served no operation at the end/],
  "only-one-serves": [CALM, /n2, n3 served no operation at the end.*HTTP 500/],
  "turns-read-only": [CALM, /no write succeeded at the end|but none at the end/],
  "reads-nothing": [CALM, /no read returned \d+, which was written/],
  "caches-reads": [CALM, /not linearizable/],
  "confuses-keys": [CALM, /not linearizable/],
  "expires-keys": [CALM, /not linearizable/],
  "evicts-keys": [CALM, /not linearizable/],
  "never-joins": [CALM, /not linearizable/],
  "drops-one-write-in-100": [null, /not linearizable/],
  "never-catches-up": [PARTITIONS, /replicas disagree/],
  "splits-its-brain": [PARTITIONS, /not linearizable/],
  "panics-without-quorum": [PARTITIONS, /exited by itself/],
  "deadlocks-without-quorum": [PARTITIONS, /served no operation after the last fault/],
  "read-only-after-partition": [PARTITIONS, /but none after the last fault|no write succeeded after the last fault/],
  "panics-at-restart": [KILLS, /did not start again \(exit code 2\)/],
  "panics-at-first-restart": [KILLS, /did not start again \(exit code 2\)/],
  "hangs-at-restart": [KILLS, /did not start again \(not ready within 15 s\)/],
  "read-only-after-restart": [KILLS, /but none after the last fault|no write succeeded after the last fault/],
  "unreadable-after-restart": [KILLS, /served no operation after the last fault/],
  forgets: [POWER, /not linearizable/],
  "loses-last-writes": [POWER, /not linearizable/],
  "corrupts-at-restart": [POWER, /not linearizable/],
};

/** A store that never returns a value looks like a wrong definition. */
export const listExitCodes = (defect: string): readonly (number | undefined)[] =>
  defect === "reads-nothing" ? [254] : [1, 2];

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
  const { exitCode, stderr } = await kvtest(["init", "--start", start, ...requests], dir);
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
export const runInProject = (dir: string, args: readonly string[], env: { readonly [name: string]: string } = {}) =>
  execa(process.execPath, [program, ...args], { cwd: dir, env, reject: false, all: true }).then(
    ({ exitCode, all }) => ({
      exitCode,
      output: all.replaceAll(/\s+/g, " "),
    }),
  );

/** Runs the suite until a test does not pass. */
export async function testDefect(defect: string, seed: number): ReturnType<typeof runInProject> {
  const only = DEFECTS[defect]?.[0] ?? null;
  const args = ["ci", "--bail", "--quiet", "--seed", String(seed), ...(only === null ? [] : ["--only", only])];
  return runInProject(await createProject(), args, { DEFECT: defect });
}
