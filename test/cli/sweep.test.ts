import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { listLateViolations } from "../../src/cli/sweep-command.js";
import type { SweepReport } from "../../src/search/sweep/report.js";
import { plan, play, report as reportPlayed } from "../search/sweep/play-sweep.js";
import { longTest } from "../support/long-tests.js";
import { lastLine } from "../support/wording.js";
import { freshDir, kvtestHere } from "./kvtest.js";

type SweepOutput = SweepReport & { readonly dir: string };

longTest("the cluster grows with the largest write quorum, unless --nodes is given", async () => {
  const flags = ["sweep", "--mode", "leader", "--write-quorum", "1..5", "--list"];
  const larger = await kvtestHere(flags);
  expect([larger.exitCode, larger.stdout.trim().split("\n").length]).toEqual([0, 5]);
  const given = await kvtestHere([...flags, "--nodes", "5"]);
  expect(given.exitCode).toBe(254);
  expect(lastLine(given.stderr)).toMatchInlineSnapshot(
    `"invalid value for --write-quorum: "5" (expected 0..4 follower acknowledgements, "majority" or "all") (W=5)"`,
  );
});

longTest(
  "a write waits for the k-th fastest of five followers, and the first chart shows it",
  async () => {
    const dir = freshDir();
    // A write shares the reply of a later one to the same key, so there are far more keys than open
    // writes.
    const words =
      "sweep --simulate --nodes 6 --write-quorum 1..5 --read-from any --replication-delay 0..1000 --set workload.keys=200 --time-limit 10 --nemesis none --seed 1 --jobs 1";
    await kvtestHere(words.split(" "), dir);
    const name = readdirSync(join(dir, "runs")).find((one) => /^\d/.test(one))!;
    const folder = join(dir, "runs", name);
    const page = readFileSync(join(folder, "sweep.html"), "utf8");
    expect(readFileSync(join(dir, "runs/index.html"), "utf8")).toMatch(
      /\/sweep\.html"[^>]*><svg.*<\/svg>Invalid: No setting is valid/,
    );
    const [, chart = ""] = /role="img" aria-label="([^"]+)"/.exec(page) ?? [];
    expect(chart).toMatch(/^Writes\. W=1: .* Stale reads\. W=1: /);
    const drawn = [...chart.matchAll(/: (\d+) ms/g)].map(([, ms]) => Number(ms));
    // The medians of the order statistics of five uniform delays: those of Beta(k, 6 - k).
    for (const [i, ms] of [129, 314, 500, 686, 871].entries()) {
      expect(Math.abs(drawn[i]! / ms - 1), chart).toBeLessThan(0.1);
    }

    const { settings, recommendation } = JSON.parse(
      readFileSync(join(folder, "sweep.json"), "utf8"),
    ) as SweepReport;
    expect(settings.map(({ properties }) => properties[1]?.status)).toEqual([
      ...Array(4).fill("invalid"),
      "valid",
    ]);
    // The reads of the last are fresh, but a follower may show a write before the others have it.
    expect([recommendation.title, ...recommendation.sentences]).toMatchInlineSnapshot(`
      [
        "No setting is valid",
        "Invalid with W=1, W=2, W=3 and W=4: A run violated "stale reads".",
        "Invalid with W=5: A run violated "linearizable".",
        "W=5 comes closest, by the kinds of its violations and by how often they showed.",
        "To ask only for what no run with W=5 has violated, use --expect fresh,durable,converges.",
      ]
    `);
    const links = [...page.matchAll(/<a href="(clusters\/[^"]+)"><span class="verdict invalid"/g)];
    expect(links.length).toBeGreaterThanOrEqual(4);
    for (const [, link] of links) {
      expect(readFileSync(join(folder, link!.split("#")[0]!), "utf8")).toContain("Invalid:");
    }
  },
);

longTest("the table of three replicas fits a terminal, and says what theory says", async () => {
  const words = "sweep --simulate --mode quorum --nodes 3 --read-quorum 2 --write-quorum 2,3";
  const { stdout, stderr, exitCode } = await kvtestHere(`${words} --seed 1`.split(" "), freshDir());
  const lines = stdout.trim().split("\n");
  const rows = lines
    .filter((line) => /^(setting|W=\d) {2}/.test(line))
    .map((line) => line.split(/ {2,}/).filter((cell) => !cell.includes(" ms ±")));

  // Overlapping quorums are not linearizable, and are still recommended.
  expect(rows.slice(1)).toEqual([
    ["W=2", "none", "fresh, durable", "1 down"],
    ["W=3", "none", "fresh, durable", "none: writes stop"],
  ]);
  expect(lines).toContain(
    "with every setting, linearizable: no; lost writes: none; converges: yes",
  );
  expect([exitCode, lines.includes("Use W=2")]).toEqual([0, true]);
  expect(lines.filter((line) => line.length > 100)).toEqual([]);
  expect(stderr).toMatch(
    /Under load without faults:\n.*\nsetting +reads +write +read\nW=2 +0 % +\d/,
  );
});

longTest.each([
  ["--nodes 5 --set replicas=3 --read-quorum 1 --write-quorum 1..3", [2, 1, 0]],
  ["--nodes 5 --set replicas=3 --read-quorum 2,3 --write-quorum 1", [1, 0]],
  ["--nodes 5 --read-quorum 2 --write-quorum 1,3", [3, 2]],
])("with %s, as many nodes may be down as the larger quorum can spare", async (store, counts) => {
  const words = `sweep --simulate --mode quorum ${store} --nemesis kill --time-limit 1 --seed 1 --json`;
  const { stdout } = await kvtestHere(words.split(" "), freshDir());
  const { settings } = JSON.parse(stdout) as SweepOutput;
  expect(settings.map(({ survives }) => survives?.count)).toEqual(counts);
});

longTest("a mode alone is compared in its sensible settings, and given options stay", async () => {
  const list = async (words: string) =>
    (await kvtestHere(`sweep --list ${words}`.split(" "))).stdout.split("\n");
  expect(await list("--mode quorum")).toHaveLength(3 * 3);
  expect(await list("--mode leader")).toHaveLength(5 * 2);
  expect(await list("--mode quorum --nodes 5 --nemesis kill")).toHaveLength(5 * 5);
  expect(await list("--mode quorum --write-quorum 2")).toEqual(["this setting"]);
  expect(await list("--mode raft,quorum --simulate --nemesis kill --time-limit 6")).toEqual([
    "raft",
    "quorum",
  ]);
  expect(await list("--db redis --set wait=0..2")).toEqual(["wait=0", "wait=1", "wait=2"]);
});

longTest("with --rate max, throughput is plotted on the page and in a separate file", async () => {
  const dir = freshDir();
  const load = "--rate max --concurrency 2 --time-limit 1 --nemesis none";
  const words = `sweep --simulate --mode abd,raft --nodes 3 ${load} --jobs 1 --seed 1 --json`;
  const { exitCode, stdout } = await kvtestHere(words.split(" "), dir);
  expect(exitCode).toBe(0);
  const report = JSON.parse(stdout) as SweepOutput;
  expect(readFileSync(join(dir, report.dir, "sweep.html"), "utf8")).toContain(
    "<h3>Throughput by setting</h3>",
  );
  const svg = readFileSync(join(dir, report.dir, "chart.svg"), "utf8");
  expect(svg).toMatch(/<title>Reads and writes\. abd: [\d,]+\/s; raft: [\d,]+\/s\.<\/title>/);
});

test("all invalid settings are reported before anything runs", async () => {
  const dir = freshDir();
  const wrong = await kvtestHere(
    ["sweep", "--nodes", "3", "--write-quorum", "1..4", "--nemesis", "floods"],
    dir,
  );
  expect(wrong.exitCode).toBe(254);
  expect(wrong.stderr).toMatch(/--write-quorum: "3" \(expected 0\.\.2 .*\(W=3\)/);
  expect(wrong.stderr.match(/invalid value for --nemesis: "floods"/g)).toHaveLength(1);
  const range = await kvtestHere(["sweep", "--write-quorum", "4..1", "--rate", "x..y"], dir);
  expect([range.exitCode, range.stderr.match(/whole numbers|ascending numbers/g)]).toEqual([
    254,
    ["whole numbers", "ascending numbers"],
  ]);
  expect((await kvtestHere(["sweep", "--runs", "0"], dir)).exitCode).toBe(254);
  const listed = await kvtestHere(
    ["sweep", "--write-quorum", "0..1", "--nemesis", "partition,kill", "--list"],
    dir,
  );
  // Every setting is measured without faults anyway, so the faults make no settings of their own.
  expect(listed.stdout.split("\n")).toEqual(["W=0", "W=1"]);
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

test("what the clusters find after Ctrl-C is said in a sentence, in place of a second table", async () => {
  const planned = await plan({ writeQuorum: "1,2" });
  const records = play(planned, [{ stale: 1 }, { violates: ["durable"] }]);
  const first = reportPlayed(planned, records.slice(0, 4), true);
  expect(listLateViolations(first, reportPlayed(planned, records, true))).toEqual([
    'The last checks showed that W=2 also violated "lost writes".',
  ]);
});
