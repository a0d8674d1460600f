import { execFileSync, spawn } from "node:child_process";
import { existsSync, mkdtempSync, readdirSync, rmSync, statSync } from "node:fs";
import { availableParallelism, tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { type Runner, withRunner } from "../../../src/search/pool/workers.js";
import { listProcesses, program, repoRoot, until } from "../../cli/kvtest.js";
import { planReference } from "../../config/plan-test.js";

let label: string;
beforeEach(() => {
  label = mkdtempSync(join(tmpdir(), "kvtest-pool-"));
});
afterEach(() => rmSync(label, { recursive: true }));

const WEAK = {
  simulate: true,
  readFrom: "any",
  writeQuorum: "0",
  nemesis: "partition",
  allowUntested: true,
};
const runWeak = (runner: Runner, seed: number, timeLimit = "1") =>
  runner.run(planReference({ ...WEAK, timeLimit }, seed), { out: label, reportsPass: false });

/** The process ids of the workers, without the guardian. */
const listWorkers = (): readonly number[] =>
  listProcesses(label)
    .filter((line) => line.includes("src/worker.js"))
    .map((line) => Number(line.trim().split(" ")[0]));

test("a seed gives the same result regardless of earlier runs of the worker", async () => {
  await withRunner({ label, signal: new AbortController().signal }, async (runner) => {
    const results = [];
    for (const seed of [1, 2, 1]) results.push((await runWeak(runner, seed, "4")).violations);
    const [first, other, again] = results;
    expect(first).toMatchObject([{ violation: { checker: "linearizable" } }]);
    expect(again).toEqual(first);
    expect(other).not.toEqual(first);
    expect(listWorkers()).toHaveLength(1);
  });
  expect(listProcesses(label)).toEqual([]);
});

test("if a worker dies, its run fails, and another worker continues with the next run", async () => {
  const stop = new AbortController();
  await withRunner({ label, signal: stop.signal }, async (runner) => {
    const lost = runner.run(planReference({ simulate: true, timeLimit: "10000" }), { out: label });
    const [pid = 0] = await until(
      "a worker has started",
      listWorkers,
      (found) => found.length === 1,
    );
    process.kill(pid, "SIGKILL");
    await expect(lost).rejects.toThrow("the process of the run ended without a result (SIGKILL)");
    expect(await runWeak(runner, 2)).toMatchObject({ interrupted: false });

    const running = runWeak(runner, 3, "10000");
    stop.abort();
    expect(await running).toMatchObject({ interrupted: true });
  });
  expect(listProcesses(label)).toEqual([]);
});

test("the runs of a search share a worker", async () => {
  const resolved = planReference({ nodes: "3", timeLimit: "4", rate: "20" });
  const workersMax = Math.ceil(availableParallelism() / 3);
  await withRunner({ label, signal: new AbortController().signal }, async (runner) => {
    const seen = new Set<number>();
    const eventLoopLag = () => listWorkers().forEach((pid) => seen.add(pid));
    const runs = [1, 2].map(() =>
      runner.run(resolved, { out: label, observer: { eventLoopLag } }, { mayShareWorker: true }),
    );

    expect((await Promise.all(runs)).map((run) => run.verdict.status)).toEqual(["valid", "valid"]);
    expect(seen.size).toBe(Math.min(2, workersMax));
  });
  expect(listProcesses(label)).toEqual([]);
});

test.each([
  ["gets the worker of the first", false, 1],
  ["gets a new worker if their latencies are compared", true, 2],
])("of two runs of a search in a row, the second %s", async (_, comparesLatencies, count) => {
  const resolved = planReference({ nodes: "1", timeLimit: "0.5", rate: "20" });
  const seen = new Set<number>();
  const observer = { phase: () => listWorkers().forEach((pid) => seen.add(pid)) };

  const options = { label, signal: new AbortController().signal, comparesLatencies };
  await withRunner(options, async (runner) => {
    await runner.run(resolved, { out: label, observer }, { mayShareWorker: true });
    await runner.run(resolved, { out: label, observer }, { mayShareWorker: true });
  });
  expect([seen.size, listProcesses(label)]).toEqual([count, []]);
});

test("two tests in a row share a worker, and two at once do not", async () => {
  const resolved = planReference({ nodes: "1", timeLimit: "0.5", rate: "20" });
  await withRunner({ label, signal: new AbortController().signal }, async (runner) => {
    const run = () => runner.run(resolved, { out: label });
    await run();
    const first = listWorkers();
    await run();
    expect([first.length, listWorkers()]).toEqual([1, first]);

    await Promise.all([run(), run()]);
    expect(listWorkers()).toHaveLength(2);
  });
  expect(listProcesses(label)).toEqual([]);
});

/** Enough of a history for a weak store to have returned a stale value. */
const awaitHistory = () =>
  until(
    "the history is long",
    () => readdirSync(label).map((name) => join(label, name, "history.jsonl")),
    (files) => files.some((file) => existsSync(file) && statSync(file).size > 100_000),
  );

const STALE = { readFrom: "any", writeQuorum: "0", replicationDelay: "200..300" };

test.each([
  ["killed", STALE, "invalid"],
  ["killed", {}, undefined],
  ["interrupted", STALE, "invalid"],
  ["interrupted", {}, "unknown"],
] as const)("a run that is %s has a verdict only with a proof: %j", async (how, store, status) => {
  const endless = planReference({
    ...store,
    expect: ["linearizable"],
    nodes: "3",
    timeLimit: "600",
  });
  const stop = new AbortController();

  await withRunner({ label, signal: stop.signal }, async (runner) => {
    const running = runner.run(endless, { out: label }).catch(() => null);
    await awaitHistory();
    if (how === "killed") process.kill(listWorkers()[0]!, "SIGKILL");
    else stop.abort();

    expect((await running)?.verdict.status).toBe(status);
  });
});

test("workers end when the harness is killed", async () => {
  const endless =
    "sweep --simulate --write-quorum 1,2 --nemesis none --time-limit 10000 --runs 1 --jobs 1 --out".split(
      " ",
    );
  const harness = spawn(process.execPath, [program, ...endless, label], { cwd: repoRoot });
  await until("a worker has started", listWorkers, (found) => found.length === 1);
  execFileSync("kill", ["-9", String(harness.pid)]);
  await until(
    "nothing is left",
    () => listProcesses(label),
    (left) => left.length === 0,
  );
});
