import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import {
  keepSettled,
  listTrialRecords,
  type SearchRecord,
} from "../../src/search/record/records.js";
import { readResultsFile } from "../../src/search/record/results-file.js";
import { listRecords, type SweepLine } from "../../src/search/sweep/parts.js";
import { SHARES } from "../../src/search/sweep/plan.js";
import type { SweepReport } from "../../src/search/sweep/report.js";
import { freshDir, kvtest, kvtestHere, listProcesses, until } from "./kvtest.js";
import { askKvtest } from "./resident.js";
import { createQuirkyProject } from "./suite-project.js";

type SweepOutput = SweepReport & { readonly dir: string };

const listFolders = (dir: string): readonly string[] =>
  (existsSync(dir) ? readdirSync(dir, { withFileTypes: true }) : [])
    .filter((entry) => entry.isDirectory())
    .map(({ name }) => join(dir, name));

const listClusters = (out: string): readonly string[] =>
  listFolders(out).flatMap((sweep) => listFolders(join(sweep, "clusters")));

test("Ctrl-C prints the table and leaves no process, and the same command continues the sweep", async () => {
  const dir = freshDir();
  const words =
    "sweep --write-quorum 0..1 --nodes 3 --rate 100 --time-limit 4 --nemesis none --for 0 --runs 1".split(
      " ",
    );
  const running = kvtest(words, dir);
  const [measured] = await until(
    "the second setting has begun",
    () => listClusters(join(dir, "runs")),
    (clusters) => clusters.length === 2,
  ).finally(() => running.kill("SIGINT"));

  const ended = await running;
  expect(ended.exitCode).toBe(2);
  expect(ended.stdout).toMatch(/^W=0 .* ms ±\S+\nW=1 +\? /m);
  expect(ended.stdout.match(/^setting /gm)).toHaveLength(1);
  expect(ended.stdout).toMatch(/continue +npx --no-install kvtest sweep --write-quorum 0..1 /);
  expect(listProcesses(dir)).toEqual([]);

  const again = await askKvtest([...words, "--json"], dir);
  const { settings } = JSON.parse(again.stdout) as SweepOutput;
  expect([again.exitCode, listFolders(join(dir, "runs")).length]).toEqual([0, 1]);
  expect(join(dir, settings[0]!.dirs[0]!)).toBe(measured);
});

test("a sweep keeps the walks that had ended before SIGKILL", async () => {
  const dir = freshDir();
  const store = "--mode quorum --nodes 3 --read-quorum 2 --write-quorum 2 --nemesis kill";
  const words = `sweep ${store} --expect fresh --rate 100 --time-limit 1 --for 0 --runs 1 --jobs 1 --seed 1`;
  const readRecords = (): readonly SearchRecord[] =>
    listFolders(join(dir, "runs")).flatMap((sweep) => {
      // The folder is made a moment before its file.
      if (!existsSync(join(sweep, "results.jsonl"))) return [];
      return listRecords(readResultsFile<SweepLine>(sweep)?.lines ?? []);
    });
  const stopWhen = async (what: string, holds: (records: readonly SearchRecord[]) => boolean) => {
    const running = kvtest(words.split(" "), dir);
    await until(what, readRecords, holds).finally(() => running.kill("SIGKILL"));
    await running;
  };
  const listWalks = (records: readonly SearchRecord[]) =>
    listTrialRecords(records).filter(({ share }) => !share.endsWith(SHARES.figures));

  await stopWhen("a walk has ended", (records) => listWalks(records).length > 0);
  const [walk] = listWalks(readRecords());
  expect(listWalks(keepSettled(readRecords()))).toEqual([]);

  await stopWhen("a walk counts", (records) => listWalks(keepSettled(records)).length > 0);
  expect(listWalks(keepSettled(readRecords()))[0]).toMatchObject({
    folder: walk!.folder,
    endedMs: walk!.endedMs,
    group: 0,
  });
});

test("real settings are measured one at a time, and then share one search", async () => {
  const dir = freshDir();
  const store = "--mode quorum --nodes 3 --read-quorum 2 --write-quorum 2,3 --nemesis kill";
  const words = `sweep ${store} --expect fresh --rate 100 --time-limit 2 --for 0 --runs 1 --seed 1 --json`;
  const { stdout, exitCode } = await askKvtest(words.split(" "), dir);
  const report = JSON.parse(stdout) as SweepOutput;
  expect([exitCode, report.settings.map(({ survives }) => survives?.count)]).toEqual([0, [1, 0]]);

  const clusters = readFileSync(join(dir, report.dir, "results.jsonl"), "utf8")
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line) as SearchRecord)
    .filter((record) => record.kind === "cluster");
  expect(clusters.slice(0, 2)).toMatchObject([
    { whole: { share: "0: figures" }, neighbours: 0 },
    { whole: { share: "1: figures" }, neighbours: 0 },
  ]);
  expect(clusters.slice(2).filter(({ whole }) => whole)).toEqual([]);
});

test("a sweep recommends by what its file expects, and says that the file simulates", async () => {
  const dir = freshDir();
  const load = "simulate: true, nodes: 3, rate: 100, time-limit: 1";
  const stale = "write-quorum: 0, read-from: any, replication-delay: 100";
  writeFileSync(join(dir, "db.yaml"), `run: { ${load}, ${stale}, expect: [converges, durable] }`);

  const words = "sweep --db db.yaml --concurrency 4,6 --nemesis none --runs 1 --seed 1 --json";
  const { exitCode, stdout, stderr } = await askKvtest(words.split(" "), dir);
  expect(exitCode, stdout + stderr).toBe(0);
  const page = join(dir, (JSON.parse(stdout) as SweepOutput).dir, "sweep.html");
  expect(readFileSync(page, "utf8")).toContain("a simulated network");
});

test("a run whose worker dies after a violation keeps that violation", async () => {
  const dir = createQuirkyProject("ignores-updates");
  const out = join(dir, "results");
  const words =
    "sweep --nemesis none --set workload.keys=2 --time-limit 10m --for 0 --runs 1 --json --out";
  const running = kvtest([...words.split(" "), out], dir);
  onTestFinished(() => void running.kill("SIGINT"));

  const check = async () => {
    const [cluster] = listClusters(out);
    return cluster && (await kvtestHere(["check", cluster])).exitCode;
  };
  await until("a violation is recorded", check, (exitCode) => exitCode === 1);
  const worker = listProcesses(out).findLast((line) => line.includes("src/worker.js"))!;
  process.kill(Number.parseInt(worker), "SIGKILL");

  const report = JSON.parse((await running).stdout) as SweepOutput;
  expect(report.settings[0]!.properties[0]!.status).toBe("invalid");
  expect(report.recommendation.status).toBe("invalid");
});

test("a sweep warns once that the nodes may not read the variable that it varies, and repeats that in its answer", async () => {
  const words = "sweep --nemesis none --set QUORUN=1,2 --time-limit 1 --for 0 --runs 1";
  const { stdout, stderr } = await askKvtest(words.split(" "), createQuirkyProject(""));
  expect(stderr.match(/QUORUN is not in the definition/g), stderr).toHaveLength(1);
  expect(stdout).toContain("The definition does not name QUORUN");
});

test("a setting that cannot start is reported at once, and tried only once", async () => {
  const dir = freshDir();
  const start = { command: "sh", args: ["-c", "echo bad quorum $1; exit 3", "-w", "2"] };
  const http = { read: { path: "/{key}" }, write: { path: "/{key}" } };
  writeFileSync(join(dir, "db.yaml"), JSON.stringify({ name: "store", start, http }));

  const { stderr, exitCode } = await askKvtest("sweep --db db.yaml --set w=4,5".split(" "), dir);
  expect(stderr.match(/w=\d cannot be tested|bad quorum \d/g)?.slice(0, 3), stderr).toEqual([
    "w=4 cannot be tested",
    "bad quorum 4",
    "w=5 cannot be tested",
  ]);
  expect([stderr.match(/cannot be tested/g)!.length, exitCode]).toEqual([2, 2]);
});

test("a setting that stops serving is named once, and the next is measured meanwhile", async () => {
  const dir = createQuirkyProject("fills-up");
  const words = "sweep --nemesis none --set SIZE=1,2 --for 0 --jobs 2 --recovery-timeout 10m";
  const running = kvtest(words.split(" "), dir);
  const isParked = (cluster: string): boolean => {
    const history = join(cluster, "history.jsonl");
    return existsSync(history) && readFileSync(history, "utf8").includes('"f":"parked"');
  };
  await until(
    "both clusters are parked",
    () => listClusters(join(dir, "runs")).filter(isParked),
    (parked) => parked.length === 2,
  ).finally(() => running.kill("SIGINT"));

  const { stderr } = await running;
  expect(stderr.match(/no fault is in effect, but .*/g)).toEqual([
    expect.stringMatching(/\(SIZE=1\)$/),
  ]);
  expect(stderr).not.toContain("a cluster was parked");
});
