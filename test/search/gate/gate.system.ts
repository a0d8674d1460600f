/** `kvtest ci` as a search, on clusters of real processes. */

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
import { findFreePorts } from "../../../src/cluster/free-ports.js";
import type { TestResult } from "../../../src/search/gate/test-result.js";
import type { SearchRecord } from "../../../src/search/record/records.js";
import { kvtest, listProcesses, repoRoot, until } from "../../cli/kvtest.js";
import { askKvtest } from "../../cli/resident.js";
import { createQuirkyProject, project } from "../../cli/suite-project.js";

const RAFT = "run: { mode: raft, nodes: 3, trials: [takeovers, quick, usual] }";

async function runSuite(dir: string, ...args: readonly string[]) {
  const { exitCode, stdout, stderr } = await askKvtest(
    ["ci", "--json", "--seed", "1", ...args],
    dir,
  );
  const { results, page } = JSON.parse(stdout) as { results: TestResult[]; page: string };
  const attempt = results[0]!.attempts[0]!;
  const records = readFileSync(join(dir, page, "../results.jsonl"), "utf8")
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line) as SearchRecord);

  expect(listProcesses(dir)).toEqual([]);
  expect(realpathSync(join(dir, "runs/latest"))).toBe(realpathSync(join(dir, attempt.dir!)));
  return { exitCode, stderr, attempt, trials: records.filter((one) => one.kind === "trial") };
}

test("two clusters share the mixes, measure nothing before them, and leave one folder", async () => {
  const dir = project(RAFT);
  const { exitCode, stderr, attempt, trials } = await runSuite(dir, "--for", "0", "--jobs", "2");

  expect(exitCode, attempt.because + stderr).toBe(0);
  expect(new Set(trials.map(({ share }) => share))).toEqual(
    new Set(["takeovers", "quick", "usual"]),
  );
  expect(attempt.otherDirs).not.toEqual([]);
  expect(attempt.outline!.reached!.totals!.holds).toBeGreaterThan(0);
  expect(readFileSync(join(dir, attempt.dir!, "history.jsonl"), "utf8")).toMatch(
    /"f":"baseline".*"rate":null,"leader":null/,
  );
  expect(existsSync(join(dir, attempt.dir!, "report.html"))).toBe(true);
  expect(readdirSync(join(dir, "runs")).filter((name) => /^\d/.test(name))).toHaveLength(1);
  expect((await askKvtest(["report", "--list"], dir)).stdout).toMatch(/^valid +[\d-]+-suite .*$/);
});

test("a primary that acknowledges alone is caught, although no other walk outlasts its takeover", async () => {
  const dir = project(`
database:
  name: takeover
  edgeCases: []
  start:
    command: node
    args: [store.mjs, "{name}", "{port}", "{peers}"]
    env: { TAKEOVER_MS: "8000" }
  http: { read: { path: "/kv/{key}" }, write: { path: "/kv/{key}", body: "{value}" } }
  promises: { registers: linearizable }
run: { nodes: 3, nemesis: [partition, pause], trials: [takeovers] }`);
  copyFileSync(join(repoRoot, "test/run/split-brain-store.mjs"), join(dir, "store.mjs"));

  const { exitCode, attempt } = await runSuite(dir, "--for", "0", "--fail-fast");
  expect(exitCode, attempt.because).toBe(1);
});

const STALE =
  "nodes: 3, read-from: any, write-quorum: 0, replication-delay: 300..400, nemesis: partition";
const createStale = (trials: string): string =>
  project(`tests: [{ name: stale, expect: linearizable, run: { trials: ${trials}, ${STALE} } }]`);

test("a defect fails the test, and is described once although both clusters find it", async () => {
  const { exitCode, attempt } = await runSuite(
    createStale("[usual, busy]"),
    "--for",
    "0",
    "--jobs",
    "2",
  );

  expect([exitCode, attempt.otherDirs.length]).toEqual([1, 1]);
  expect(attempt.details.filter((line) => line.includes("Reads returned old values"))).toHaveLength(
    1,
  );
});

test("with --fail-fast, no trial follows the first violation", async () => {
  const { exitCode, trials } = await runSuite(createStale("all"), "--jobs", "1", "--fail-fast");
  expect([exitCode, trials.length]).toEqual([1, 1]);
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
run: { nodes: 1, rate: 50, concurrency: 2, nemesis: pause, trials: [busy, load] }`);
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
  const { exitCode, stderr, attempt, trials } = await runSuite(dir, "--for", "0", "--jobs", "2");
  expect(exitCode, attempt.because + stderr).toBe(0);
  expect(trials.map(({ share }) => share).sort()).toEqual(["busy", "load"]);
  expect(stderr).toMatch(
    /A cluster that ran beside others has no verdict: .*ended before it was ready/,
  );
});

test("a pass does not wait for a cluster that never gets ready", async () => {
  const [port] = await findFreePorts(1);
  const dir = createQuirkyProject(`lock=${port}`, {
    fields: "readyWithin: 3000s",
    rest: "run: { nemesis: pause, trials: [busy, load] }",
  });
  const { exitCode, attempt } = await runSuite(dir, "--for", "0", "--jobs", "2");
  expect([exitCode, attempt.otherDirs], attempt.because).toEqual([0, []]);
});

const SHORT_GATE = { fields: "readyWithin: 4s", rest: "run: { nemesis: pause, trials: [busy] }" };

test.each([
  ["rarely-crashes", /^crash-/, "a message came before the log was open"],
  ["rarely-forgets", /^missed-first-write$/, "no read returned 731901, which was written"],
])("a store that %s before its first trial has a defect", async (quirk, name, says) => {
  const dir = createQuirkyProject(quirk, SHORT_GATE);
  const { exitCode, attempt } = await runSuite(dir, "--for", "20s", "--jobs", "2");

  expect(exitCode, attempt.because).toBe(1);
  expect(attempt.defects).toMatchObject([
    { name: expect.stringMatching(name), command: expect.stringMatching(/ ci .*--seed 1$/) },
  ]);
  expect(attempt.defects[0]!.trials, "it showed in no trial").toBe(0);
  expect(attempt.details.join("\n")).toContain(says);
  expect(attempt.outline!.notes).toEqual([]);
  expect(existsSync(join(dir, attempt.dir!, "report.html"))).toBe(true);
});

test("a store that crashes in every cluster is not accused, because its definition may be wrong", async () => {
  const dir = createQuirkyProject("never-starts", SHORT_GATE);
  const { exitCode, stdout } = await askKvtest(["ci", "--for", "0", "--jobs", "2"], dir);
  expect([exitCode, stdout]).toEqual([2, expect.stringContaining("ended before it was ready")]);
});

test("SIGKILL leaves no process of any cluster", async () => {
  const dir = project(RAFT);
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
  [
    "failover: 100ms",
    "leader paused",
    2,
    /16 of 16 keys that kvtest tried were still blocked after n1/,
  ],
  [
    "run: { recovery-timeout: 5s }",
    "takeovers",
    2,
    /16 of 16 keys that kvtest tried were still blocked after n1/,
  ],
  ["failover: never", "usual", 0, /the database states that it has\s+no\s+failover/],
])(
  "a leader that is never replaced, with %s: the trials %s exit with %i",
  async (field, trials, code, says) => {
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
run: { nodes: 3, rate: 50, trials: ${trials} }`);
    copyFileSync(join(repoRoot, "src/docs/examples/store/store.mjs"), join(dir, "store.mjs"));

    const { exitCode, stdout, stderr } = await askKvtest(["ci", "--verbose", "--for", "0"], dir);

    expect([exitCode, stdout], stderr).toEqual([code, expect.stringMatching(says)]);
  },
);
