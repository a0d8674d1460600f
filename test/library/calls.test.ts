import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { runSuite, runSweep, runTest, type UsageError } from "../../src/index.js";
import { listOpenCalls } from "../../src/library/calls.js";
import { freshDir } from "../cli/kvtest.js";

const STORE = { database: "reference", simulate: true } as const;
const MISSPELLED = { ...STORE, timeLimt: "1s" };
const suite = join(freshDir(), "suite.yaml");
writeFileSync(suite, "run: { simulate: true }");

test.each<[string, () => Promise<unknown>]>([
  ["invalid value for timeLimit: ", () => runTest({ ...STORE, timeLimit: "-1s" })],
  ["requires `nodes` 2 or more", () => runTest({ ...STORE, nodes: 1, nemesis: "partition" })],
  ["one of workload, timeLimit, ", () => runTest(MISSPELLED)],
  ["invalid value for jobs: ", () => runSuite(suite, { jobs: 0 })],
  ['no test contains `only` "--seed"', () => runSuite(suite, { only: "--seed" })],
  ["`readQuorum` 2 requires `readFrom` quorum", () => runTest({ ...STORE, readQuorum: 2 })],
  ['"run --nodes"', () => runTest({ ...STORE, timeLimit: "run --nodes" as "1s" })],
  ["invalid value for nodes: ", () => runSweep({ ...STORE, compare: { nodes: [0, 3] } })],
])("an error names the option and not its flag: %s", async (text, call) => {
  const { message, problems } = (await call().catch((error: unknown) => error)) as UsageError;
  expect([message, problems.join()]).toEqual([
    expect.stringContaining(text),
    expect.stringContaining(text),
  ]);
});

test("a call that is stopped is unknown, and no longer open", async () => {
  const running = runTest({ ...STORE, nemesis: "none", timeLimit: "1h" }, { out: freshDir() });
  await Promise.all(listOpenCalls().map((call) => call.stop()));
  expect(await running).toMatchObject({ status: "unknown", interrupted: true });
  expect(listOpenCalls()).toEqual([]);
});
