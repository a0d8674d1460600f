import { existsSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import type { SweepReport } from "../../src/batch/sweep/recommendation.js";
import { longTest } from "../support/long-tests.js";
import { hideNumbers, lastLine } from "../support/wording.js";
import { freshDir, kvtestHere } from "./kvtest.js";

type SweepOutput = SweepReport & { readonly dir: string };

longTest("the cluster grows with the largest write quorum, unless --nodes is given", async () => {
  const flags = ["sweep", "--mode", "leader", "--write-quorum", "1..5", "--list"];
  const larger = await kvtestHere(flags);
  expect([larger.exitCode, larger.stdout.trim().split("\n").length]).toEqual([0, 5]);
  const given = await kvtestHere([...flags, "--nodes", "5"]);
  expect(given.exitCode).toBe(254);
  expect(lastLine(given.stderr)).toMatchInlineSnapshot(
    `"invalid value for --write-quorum: "5" (expected 0..4 follower acknowledgements, "majority" or "all") (write-quorum 5)"`,
  );
});

longTest(
  "a write waits for the k-th fastest of five followers, and the first chart shows it",
  async () => {
    const dir = freshDir();
    // A write shares the reply of a later one to the same key, so there are far more keys than open
    // writes.
    const words =
      "sweep --simulate --nodes 6 --write-quorum 1..5 --read-from any --replication-delay 0..1000 --set workload.keys=200 --time-limit 10 --nemesis none --seed 1 --runs 1 --jobs 1";
    await kvtestHere(words.split(" "), dir);
    const folder = join(dir, "runs", readdirSync(join(dir, "runs"))[0]!);
    const page = readFileSync(join(folder, "sweep.html"), "utf8");
    expect(readFileSync(join(dir, "runs/index.html"), "utf8")).toMatch(
      /\/sweep\.html".*No setting is valid/,
    );
    const [, chart = ""] = /role="img" aria-label="([^"]+)"/.exec(page) ?? [];
    expect(chart).toMatch(/^Median latency of writes\. W=1: /);
    const drawn = [...chart.matchAll(/: (\d+) ms/g)].map(([, ms]) => Number(ms));
    // The medians of the order statistics of five uniform delays: those of Beta(k, 6 - k).
    for (const [i, ms] of [129, 314, 500, 686, 871].entries()) {
      expect(Math.abs(drawn[i]! / ms - 1), chart).toBeLessThan(0.1);
    }

    const { settings, recommendation } = JSON.parse(
      readFileSync(join(folder, "sweep.json"), "utf8"),
    ) as SweepReport;
    expect(settings.map(({ properties }) => properties[1]?.state)).toEqual([
      ...Array(4).fill("violated"),
      "guaranteed",
    ]);
    expect(hideNumbers(recommendation.sentences.join(" "))).toMatchInlineSnapshot(
      `"W=# (# followers and the leader) comes closest: its runs had fresh reads and durable writes, but broke another promise. A run was INVALID with W=#, W=#, W=#, W=# and W=#: it violated "linearizable". The settings did not get the same load: even without faults, the clients could send only # % of it with W=#, but # % with W=#. Lower --rate, or raise --concurrency. No fault was injected, so availability and lost writes were not put to the test: add --nemesis partition,kill. If you do not need that promise, say what you need, such as --expect fresh,durable."`,
    );
    // Its reads are fresh, but a follower may show a write before the others have it.
    expect(recommendation.title).toMatchInlineSnapshot(`"No setting is valid"`);
    expect(recommendation.sentences[0]).toMatchInlineSnapshot(
      `"W=5 (5 followers and the leader) comes closest: its runs had fresh reads and durable writes, but broke another promise."`,
    );
    expect(recommendation.sentences[1]).toMatch(/INVALID with .*W=5.*: it violated "linearizable"/);
    const links = [...page.matchAll(/<a href="(runs\/[^"]+)"><span class="verdict invalid"/g)];
    expect(links.length).toBeGreaterThanOrEqual(4);
    for (const [, link] of links) {
      expect(readFileSync(join(folder, link!), "utf8")).toContain("Invalid:");
    }
  },
);

longTest("the table of three replicas fits a terminal, and says what theory says", async () => {
  const store =
    "--mode quorum --nodes 3 --read-quorum 2 --write-quorum 2,3 --nemesis partition+kill";
  const words = `sweep --simulate ${store} --trials down,isolated,majority --rate 100 --runs 1 --jobs 1 --seed 1`;
  const lines = (await kvtestHere(words.split(" "), freshDir())).stdout.trim().split("\n");
  expect(lines[0]).toMatch(/ 2 settings .*quorum.* kill and partition/);
  expect(
    lines.slice(2, 6).map((line) => line.split(/ {2,}/).filter((cell) => !cell.endsWith(" ms"))),
  ).toEqual([
    ["", "stale", "lost"],
    [
      "setting",
      "linearizable",
      "reads",
      "writes",
      "converges",
      "guarantees",
      "write",
      "read",
      "survives",
    ],
    ["W=2", "yes", "none", "none", "yes", "fresh, durable", "one node down"],
    ["W=3", "yes", "none", "none", "yes", "fresh, durable", "none: writes stop"],
  ]);
  expect(lines).toContain("Use W=2");
  expect(lines.filter((line) => line.length > 100)).toEqual([]);
});

longTest(
  "overlapping quorums are shown not to be linearizable, and still recommended",
  async () => {
    const store = "--mode quorum --nodes 3 --read-quorum 2,3 --write-quorum 2";
    const words = `sweep --simulate ${store} --rate 50 --time-limit 2 --runs 1 --jobs 1 --seed 1 --json`;
    const { stdout, exitCode } = await kvtestHere(words.split(" "), freshDir());
    const { settings, recommendation } = JSON.parse(stdout) as SweepOutput;

    expect(settings.map(({ properties }) => properties[0]!.state)).toEqual([
      "violated",
      "not seen",
    ]);
    expect([exitCode, recommendation.setting]).toEqual([0, 0]);
  },
);

longTest("a mode alone is compared in its sensible settings, and given options stay", async () => {
  const list = async (words: string) =>
    (await kvtestHere(`sweep --list ${words}`.split(" "))).stdout.split("\n");
  expect(await list("--mode quorum")).toHaveLength(3 * 3);
  expect(await list("--mode leader")).toHaveLength(5 * 2);
  expect(await list("--mode quorum --nodes 5 --nemesis kill")).toHaveLength(5 * 5);
  expect(await list("--mode quorum --write-quorum 2")).toEqual(["as given"]);
  expect(await list("--mode raft,quorum --simulate --nemesis kill --time-limit 6")).toEqual([
    "mode raft",
    "mode quorum",
  ]);
  expect(await list("--db redis --set wait=0..2")).toEqual([
    "set wait=0",
    "set wait=1",
    "set wait=2",
  ]);
});

longTest.each([
  ["--mode quorum", "partition+kill"],
  ["--mode quorum --nodes 3 --read-quorum 1..3 --write-quorum 1..3", "partition+kill"],
  ["--db redis --set wait=0..2", "partition+kill"],
  ["--nodes 1 --rate 50,100", "kill"],
  ["--mode quorum --nemesis none", undefined],
  ["--mode quorum --trials all", undefined],
])("sweep %s adds the faults %s, and never a simulation", async (words, faults) => {
  const { stderr } = await kvtestHere(`sweep --list ${words}`.split(" "));
  expect(/--nemesis (\S+)/.exec(stderr)?.[1]).toBe(faults);
  expect(stderr).not.toContain("--simulate");
});

longTest("with --rate max, throughput is plotted on the page and in a separate file", async () => {
  const dir = freshDir();
  const words = [
    "sweep",
    "--simulate",
    "--mode",
    "abd,raft",
    "--nodes",
    "3",
    "--nemesis",
    "none",
    "--rate",
    "max",
    "--time-limit",
    "1",
    "--runs",
    "1",
  ];
  const { exitCode, stdout } = await kvtestHere(
    [...words, "--jobs", "1", "--concurrency", "2", "--seed", "1", "--json"],
    dir,
  );
  expect(exitCode).toBe(0);
  const report = JSON.parse(stdout) as SweepOutput;
  expect(readFileSync(join(dir, report.dir, "sweep.html"), "utf8")).toContain(
    "<h3>Throughput</h3>",
  );
  const svg = readFileSync(join(dir, report.dir, "chart.svg"), "utf8");
  expect(svg).toMatch(/<title>Throughput\. abd: [\d,]+\/s; raft: [\d,]+\/s<\/title>/);
  rmSync(join(dir, report.dir, "chart.svg"));
  expect((await kvtestHere(["sweep", "--resume", report.dir], dir)).exitCode).toBe(0);
  expect(readFileSync(join(dir, report.dir, "chart.svg"), "utf8")).toBe(svg);
});

test("all invalid settings are reported before anything runs", async () => {
  const dir = freshDir();
  const wrong = await kvtestHere(
    ["sweep", "--nodes", "3", "--write-quorum", "1..4", "--nemesis", "none,floods"],
    dir,
  );
  expect(wrong.exitCode).toBe(254);
  expect(wrong.stderr).toMatch(
    /--write-quorum: "3" \(expected 0\.\.2 .*\(nemesis none, write-quorum 3\)/,
  );
  expect(wrong.stderr.match(/invalid value for --nemesis: "floods"/g)).toHaveLength(1);
  const range = await kvtestHere(["sweep", "--write-quorum", "4..1", "--rate", "x..y"], dir);
  expect([range.exitCode, range.stderr.match(/whole numbers|ascending numbers/g)]).toEqual([
    254,
    ["whole numbers", "ascending numbers"],
  ]);
  expect((await kvtestHere(["sweep", "--resume", "nowhere"], dir)).exitCode).toBe(254);
  expect((await kvtestHere(["sweep", "--runs", "0"], dir)).exitCode).toBe(254);
  const listed = await kvtestHere(
    ["sweep", "--write-quorum", "0..1", "--nemesis", "none,partition+kill", "--list"],
    dir,
  );
  expect(listed.stdout.split("\n")).toEqual([
    "nemesis none, write-quorum 0",
    "nemesis none, write-quorum 1",
    "nemesis partition,kill, write-quorum 0",
    "nemesis partition,kill, write-quorum 1",
  ]);
  expect(existsSync(join(dir, "runs"))).toBe(false);
});

test("a sweep with a single setting says how to compare several", async () => {
  const { stderr } = await kvtestHere("sweep --list --mode quorum --write-quorum 2".split(" "));
  expect(stderr).toContain("only one setting");
});

longTest.each([
  ["", true],
  ["--rate 500", false],
  ["--rate 50,500", false],
  ["--simulate", false],
])("a sweep with the flags '%s' says that it chooses a light load: %s", async (flags, isLight) => {
  const { stderr, exitCode } = await kvtestHere(`sweep --list ${flags}`.trim().split(" "));
  expect([exitCode, stderr.includes("--rate 100")]).toEqual([0, isLight]);
});
