import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { runFigures } from "../../src/batch/sweep/figures.js";
import type { SweepReport } from "../../src/batch/sweep/recommendation.js";
import { readFinished, remainingTasks } from "../../src/batch/sweep/sweep-plan.js";
import { freshDir, kvtest, kvtestHere, listProcesses, until } from "./kvtest.js";
import { createQuirkyProject } from "./suite-project.js";

type SweepOutput = SweepReport & { readonly dir: string };

test("Ctrl-C leaves no process behind, and --resume continues the sweep", async () => {
  const dir = freshDir();
  const words = [
    "sweep",
    "--write-quorum",
    "0..1",
    "--nodes",
    "3",
    "--time-limit",
    "2",
    "--rate",
    "100",
    "--nemesis",
    "none",
  ];
  const running = kvtest([...words, "--seed", "1"], dir);
  const sweeps = (): readonly string[] =>
    existsSync(join(dir, "runs"))
      ? readdirSync(join(dir, "runs")).filter((name) => name.includes("-sweep-"))
      : [];
  const doneIn = (name: string): number => {
    const file = join(dir, "runs", name, "done.jsonl");
    return existsSync(file) ? readFileSync(file, "utf8").trim().split("\n").length : 0;
  };
  await until(
    "one run is done",
    () => sweeps().map(doneIn),
    ([done = 0]) => done >= 1,
  );
  const folder = join("runs", sweeps()[0] ?? "");
  const listRuns = (): string[] =>
    readdirSync(join(dir, folder, "runs")).filter(
      (name) => !["latest", "index.html"].includes(name),
    );
  await until("the next run has begun", listRuns, (runs) => runs.length === 2);
  running.kill("SIGINT");
  const ended = await running;
  expect(ended.exitCode).toBe(2);
  expect(ended.stdout).toContain(`continue  npx kvtest sweep --resume ${folder}`);
  expect(ended.stderr).toMatch(/^1\/2 +W=0: linearizable yes, /m);
  expect(ended.stdout).toMatch(/^W=0 +yes .*\nW=1 +\? /m);
  expect(listProcesses(dir)).toEqual([]);
  // The directory of the interrupted run is removed. Only the link "latest" still points to it.
  const finished = listRuns();
  expect(finished).toHaveLength(1);

  const again = await kvtest(["sweep", "--resume", folder, "--json"], dir);
  expect(again.exitCode).toBe(0);
  const report = JSON.parse(again.stdout) as SweepOutput;
  expect([report.finished, report.planned]).toEqual([2, 2]);
  expect(readdirSync(join(dir, folder, "runs"))).toEqual(expect.arrayContaining(finished));
  expect(doneIn(sweeps()[0] ?? "")).toBe(2);
});

test("a setting runs while another waits for its replicas, but their trials never overlap", async () => {
  const dir = freshDir();
  const store = "--mode quorum --nodes 3 --write-quorum 1,2 --set read-repair=off --rate 50";
  const words = `sweep ${store} --expect fresh --seed 1 --json --trials`.split(" ");
  const { stdout } = await kvtest([...words, "n2 down"], dir);
  const report = JSON.parse(stdout) as SweepOutput;

  const phases = report.settings.flatMap(({ name, folders }) =>
    readFileSync(join(dir, report.dir, "runs", folders[0]!, "kvtest.log"), "utf8")
      .trim()
      .split("\n")
      .map((line) => JSON.parse(line) as { time: string; msg: string })
      .flatMap(({ time, msg }) => {
        const [, phase] = /"(start|final|check)"/.exec(msg) ?? [];
        return phase === undefined ? [] : { time, event: `${name} ${phase}` };
      }),
  );
  const events = phases.toSorted((a, b) => a.time.localeCompare(b.time)).map(({ event }) => event);
  expect(events.slice(0, 4)).toEqual(["W=1 start", "W=1 final", "W=2 start", "W=2 final"]);
});

test("a sweep recommends by what its file expects, and says that the file simulates", async () => {
  const dir = freshDir();
  const load = "simulate: true, nodes: 3, rate: 100, time-limit: 1";
  const stale = "write-quorum: 0, read-from: any, replication-delay: 100";
  writeFileSync(join(dir, "db.yaml"), `run: { ${load}, ${stale}, expect: [converges, durable] }`);

  const words = "sweep --db db.yaml --concurrency 4,6 --nemesis none --runs 1 --seed 1 --json";
  const { exitCode, stdout, stderr } = await kvtest(words.split(" "), dir);
  expect(exitCode, stdout + stderr).toBe(0);
  const page = join(dir, (JSON.parse(stdout) as SweepOutput).dir, "sweep.html");
  expect(readFileSync(page, "utf8")).toContain("a simulated network");
});

test("a run whose worker dies after a violation keeps that violation, and is still to do", async () => {
  const dir = createQuirkyProject("ignores-updates");
  const out = join(dir, "results");
  const words = "sweep --nemesis none --set workload.keys=2 --time-limit 10m --json --out";
  const running = kvtest([...words.split(" "), out], dir);
  onTestFinished(() => void running.kill("SIGINT"));

  const check = async () => {
    const [sweep = ""] = existsSync(out) ? readdirSync(out) : [];
    return (await kvtestHere(["check", join(out, sweep, "runs/latest")])).exitCode;
  };
  await until("a violation is recorded", check, (exitCode) => exitCode === 1);
  const worker = listProcesses(out).findLast((line) => line.includes("src/worker.js"))!;
  process.kill(Number.parseInt(worker), "SIGKILL");

  const report = JSON.parse((await running).stdout) as SweepOutput;
  expect([report.finished, report.settings[0]!.properties[0]!.state]).toEqual([0, "violated"]);
  expect(remainingTasks(report.plan, readFinished(report.dir, runFigures))).toHaveLength(1);
});

test("a sweep says once that the nodes may not read the variable that it varies", async () => {
  const words = "sweep --nemesis none --set QUORUN=1,2 --time-limit 1";
  const { stderr } = await kvtest(words.split(" "), createQuirkyProject(""));
  expect(stderr.match(/QUORUN is not in the definition/g), stderr).toHaveLength(1);
});
