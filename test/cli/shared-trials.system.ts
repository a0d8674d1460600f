/** `kvtest ci` with several clusters for the trials of one test. */

import {
  copyFileSync,
  existsSync,
  readdirSync,
  readFileSync,
  realpathSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import type { TestResult } from "../../src/batch/ci/run-tests.js";
import { findFreePorts } from "../../src/cluster/free-ports.js";
import type { Trial } from "../../src/core/trial.js";
import { hideNumbers } from "../support/wording.js";
import { kvtest, listProcesses, repoRoot, until } from "./kvtest.js";
import { project } from "./suite-project.js";

const TRIALS = ["leader paused", "no fault", "one follower isolated", "one follower paused"];
const createSuite = (more = ""): string =>
  project(`run: { nodes: 3, rate: 50, concurrency: 6, trials: [${TRIALS.join()}], ${more} }`);

async function runSuite(dir: string, ...args: readonly string[]) {
  const { exitCode, stdout, stderr } = await kvtest(["ci", "--json", "--seed", "1", ...args], dir);
  const [attempt] = (JSON.parse(stdout) as { results: TestResult[] }).results[0]!.attempts;
  const dirs = [attempt!.dir!, ...attempt!.otherDirs].map((run) => join(dir, run));
  const trials = dirs.flatMap(
    (run) =>
      (JSON.parse(readFileSync(join(run, "faults.json"), "utf8")) as { trials: Trial[] }).trials,
  );
  expect(listProcesses(dir)).toEqual([]);
  expect(realpathSync(join(dir, "runs/latest"))).toBe(realpathSync(dirs[0]!));
  return { exitCode, stderr, attempt: attempt!, trials: trials.map(({ name }) => name).toSorted() };
}

test("two clusters together run every trial once, and have one table", async () => {
  const { exitCode, stderr, attempt, trials } = await runSuite(createSuite(), "--jobs", "2");
  expect([exitCode, trials], attempt.because + stderr).toEqual([0, TRIALS]);
  expect(attempt.otherDirs).toHaveLength(1);
  for (const name of TRIALS) {
    expect(attempt.details.filter((line) => line.startsWith(name))).toHaveLength(1);
  }
});

test("a gate of walks has one folder, and says what the store went through", async () => {
  const dir = project("run: { mode: raft, nodes: 3, rate: 50, trials: walk }");
  const { exitCode, stdout, stderr } = await kvtest(["ci", "--for", "0", "--seed", "1"], dir);

  expect(exitCode, stdout + stderr).toBe(0);
  expect(stdout).toMatch(/\d+ outages, \d+ restarts?, \d+ cuts? between two messages/);
  expect(readdirSync(join(dir, "runs")).filter((name) => /^\d/.test(name))).toHaveLength(1);
  expect((await kvtest(["report", "--list"], dir)).stdout).toMatch(/^valid +\w+-suite .*$/);
  expect(listProcesses(dir)).toEqual([]);
});

test("a defect fails the test, and is described once although both clusters find it", async () => {
  const stale = "read-from: any, write-quorum: 0, replication-delay: 300..400";
  const dir = project(
    `tests: [{ name: stale, expect: linearizable, run: { nodes: 3, trials: [paused], ${stale} } }]`,
  );
  const { exitCode, attempt } = await runSuite(dir, "--jobs", "2");
  expect([exitCode, attempt.because]).toEqual([
    1,
    expect.stringContaining("Reads returned old values"),
  ]);
  expect(attempt.details.filter((line) => line.includes("Reads returned old values"))).toHaveLength(
    1,
  );
});

test("a test that ends at its first violation says how many of its trials have run", async () => {
  const stale = "read-from: any, write-quorum: 0, replication-delay: 300..400";
  const dir = project(
    `tests: [{ name: stale, expect: linearizable, run: { nodes: 3, trials: all, ${stale} } }]`,
  );
  const { exitCode, attempt } = await runSuite(dir, "--jobs", "1", "--fail-fast");
  expect(exitCode).toBe(1);
  expect(hideNumbers(attempt.details.at(-1)!)).toMatchInlineSnapshot(
    `"The test ended after # of # trials."`,
  );
});

test("a store that cannot run twice runs once", async () => {
  const [port] = await findFreePorts(1);
  const dir = project(`
database:
  name: single
  network: proxies
  edgeCases: []
  start: { command: node, args: [store.cjs, "{port}"] }
  http: { read: { path: "/{key}" }, write: { path: "/{key}" } }
run: { nodes: 1, rate: 50, concurrency: 2, nemesis: pause, trials: all }`);
  writeFileSync(
    join(dir, "store.cjs"),
    `const data = {};
    const serve = async (request, response) => {
      const body = await require("node:stream/consumers").text(request).catch(() => null);
      if (request.method === "PUT" && body !== null) data[request.url] = body;
      response.end(data[request.url] ?? "null");
    };
    require("node:net").createServer().listen(${port}, "127.0.0.1", () => require("node:http").createServer(serve).listen(process.argv[2]));`,
  );
  const { exitCode, stderr, attempt, trials } = await runSuite(dir, "--jobs", "2");
  expect([exitCode, trials], attempt.because + stderr).toEqual([0, ["n1 paused", "no fault"]]);
  expect(stderr).toMatch(
    /A cluster that ran beside others has no verdict: .*ended before it was ready/,
  );
});

test("SIGKILL leaves no process of any cluster", async () => {
  const dir = createSuite();
  const running = kvtest(["ci", "--jobs", "2"], dir);
  const runs = join(dir, "runs");
  const listBegun = () =>
    (existsSync(runs) ? readdirSync(runs) : [])
      .map((suite) => join(runs, suite, "clusters"))
      .flatMap((all) => (existsSync(all) ? readdirSync(all).map((run) => join(all, run)) : []))
      .filter((run) => !run.endsWith("latest") && existsSync(join(run, "history.jsonl")));
  await until("both clusters run", listBegun, (begun) => begun.length === 2);
  running.kill("SIGKILL");
  await until(
    "nothing is left",
    () => listProcesses(dir),
    (left) => left.length === 0,
  );
});

test.each([
  ["failover: 100ms", 2, /16 of 16 keys that kvtest tried were still blocked after n1/],
  [
    "run: { recovery-timeout: 5s }",
    2,
    /16 of 16 keys that kvtest tried were still blocked after n1/,
  ],
  ["failover: never", 0, /the database states that it has\s+no\s+failover/],
])(
  "a leader that is never replaced, with %s: the suite exits with %i",
  async (field, code, says) => {
    const dir = project(`
database:
  name: fixed
  edgeCases: []
  start:
    command: node
    args: [store.mjs, "{host}", "{port}", "{data}", "{name}", "{n1.host}:{n1.port}"]
    env: { READS: primary }
  http: { read: { path: "/kv/{key}" }, write: { path: "/kv/{key}" } }
  ${field}
retries: 0
run: { nodes: 3, rate: 50, trials: leader paused }`);
    copyFileSync(join(repoRoot, "src/docs/examples/store/store.mjs"), join(dir, "store.mjs"));

    const { exitCode, stdout, stderr } = await kvtest(["ci", "--verbose"], dir);

    expect([exitCode, stdout], stderr).toEqual([code, expect.stringMatching(says)]);
  },
);
