/** Every output shows the same scorecard, and its counts are those of the history. */

import { readFileSync, rmSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import { split } from "shlex";
import { afterAll, expect, test } from "vitest";
import { formatNumber } from "../../checker/base/text.js";
import { formatScorecard } from "../../src/cli/result-text.js";
import type { Scorecard } from "../../src/result/diagnosis/scorecard.js";
import { readPageSummary } from "../../src/result/report/page-summary.js";
import type { SearchRecord } from "../../src/search/record/records.js";
import type { SweepReport } from "../../src/search/sweep/report.js";
import { recountScores } from "../result/report/recount-figures.js";
import { longTest } from "../support/long-tests.js";
import { expectStatus } from "../support/wording.js";
import { freshDir, kvtestHere } from "./kvtest.js";

const dir = freshDir();
afterAll(() => rmSync(dir, { recursive: true, force: true }));

const STANDARD = ["linearizable", "stale reads", "lost writes", "converges"];
const SHORT =
  "--simulate --seed 1 --nodes 3 --nemesis partition --time-limit 2 --rate 100 --replication-delay 5..40 --set workload.cas=off --set workload.keys=3 --recovery-timeout 10";

const kvtest = async (words: string): Promise<string> =>
  (await kvtestHere(split(words), dir)).stdout;
const read = (...path: readonly string[]): string => readFileSync(join(dir, ...path), "utf8");
const squeeze = (text: string): string => text.replaceAll(/\s+/g, " ");
const stripTags = (page: string): string => squeeze(page.replaceAll(/<[^>]*>/g, " "));

/** Runs a test, compares all its outputs with each other and with a recount, and returns one. */
async function compareOutputs(command: string): Promise<Scorecard> {
  const ran = JSON.parse(await kvtest(`${command} --json`)) as {
    dir: string;
    scorecard: Scorecard;
  };
  const { scorecard } = ran;
  const folder = join("runs", basename(ran.dir));
  expect(scorecard.slice(0, 4).map(({ name }) => name)).toEqual(STANDARD);

  for (const json of [read(folder, "verdict.json"), await kvtest(`check ${folder} --json`)]) {
    expect(JSON.parse(json), command).toMatchObject({ scorecard });
  }

  const terminal = squeeze(await kvtest(`check ${folder}`));
  const rows = read("runs/index.html").split("<tr>");
  const indexRow = stripTags(
    rows.find((row) => row.includes(`/${encodeURIComponent(basename(folder))}/`))!,
  );
  const page = stripTags(
    /<section id="scorecard".*?<\/section>/s.exec(read(folder, "report.html"))![0],
  );
  for (const { name, answer } of scorecard) {
    expect(page, command).toContain(` ${name} ${answer} `);
    expect(terminal, command).toContain(` ${name} ${answer} `);
    expect(indexRow, command).toContain(` ${name}: ${answer} `);
  }
  expect(readPageSummary(read(folder, "report.html"))!.scorecard).toEqual(
    scorecard.map(({ name, answer }) => ({ name, answer })),
  );

  const { stale, lost } = recountScores(read(folder, "history.jsonl"));
  // A run that measures the figures of a sweep does not read the final state.
  const { onlyMeasures } = JSON.parse(read(folder, "config.json")).nemesis;
  expect(scorecard.slice(1, 3), command).toMatchObject([
    { count: stale.count, total: stale.total },
    onlyMeasures ? { answer: "?" } : { count: lost.count, total: lost.total },
  ]);

  // The summary of a failure has only the answers. Their details are in the verbose one.
  const isBrief = terminal.startsWith("INVALID");
  const details = isBrief
    ? (await kvtest(`check ${folder} --verbose`)).replaceAll(/\s+/g, " ")
    : terminal;
  expect(details, command).toContain(` of ${formatNumber(stale.ofClients)} reads`);
  if (scorecard[2]!.status !== "unknown") {
    expect(details, command).toContain(` of ${formatNumber(lost.total)} writes`);
  }
  return scorecard;
}

longTest.each([
  ["--mode quorum --read-quorum 1 --write-quorum 1,3", ["linearizable", "stale reads"]],
  ["--mode quorum --read-quorum 2 --write-quorum 1..3", ["linearizable", "stale reads"]],
  ["--mode sequencer --set reads=eventual --read-quorum 1,3 --write-quorum 1,3", ["stale reads"]],
  ["--mode leader --read-from leader,any --write-quorum 0..2", ["stale reads"]],
  ["--mode quorum --set read-repair=off --write-quorum 1 --expect fresh", ["converges"]],
  ["--mode abd,raft,gossip", []],
])("with %s, a sweep and its single runs agree, and find violations of %j", async (words, some) => {
  const terminal = await kvtest(`sweep ${SHORT} --trials isolated --jobs 1 ${words}`);
  const folder = /runs\/[^/]+(?=\/sweep\.html)/.exec(terminal)![0];
  const { settings } = JSON.parse(read(folder, "sweep.json")) as SweepReport;
  const page = stripTags(read(folder, "sweep.html"));
  const clusters = read(folder, "results.jsonl")
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line) as SearchRecord)
    .filter((record) => record.kind === "cluster");

  const violated: string[] = [];
  for (const [setting, { name: title, properties, staleShare }] of settings.entries()) {
    // The first run has no faults.
    const runs: Scorecard[] = [];
    for (const { summary } of clusters.filter((cluster) => cluster.group === setting)) {
      // Without its verdict, --like repeats a run as it was, and does not shrink its violation.
      if (summary!.dir !== null) rmSync(resolve(dir, summary!.dir, "verdict.json"));
      runs.push(await compareOutputs(summary!.command.replace("npx --no-install kvtest ", "")));
    }
    expect(staleShare, title).toBe(runs[0]![1]!.among! / runs[0]![1]!.total!);

    const row = terminal.split("\n").find((line) => line.startsWith(`${title}  `))!;
    // A table that is too wide has the answers that all settings share in a note.
    const own = row.split(/ {2,}/).map(squeeze).slice(1);
    const findShared = (name: string) =>
      new RegExp(`^with every setting, (?:.*; )?${name}: ([^;\n]+)`, "m").exec(terminal)?.[1];
    const cells = STANDARD.map((name) => findShared(name) ?? own.shift()!);
    expect(page).toContain(` ${cells.join(" ")} `);

    for (const [i, name] of STANDARD.entries()) {
      const isViolated = runs.some((scorecard) => scorecard[i]!.status === "invalid");
      const status = isViolated ? "invalid" : runs[1]![i]!.status;
      expect(properties[i], title).toMatchObject({ name, status });
      if (name === "stale reads" && staleShare! > 0) {
        expect(Number.parseFloat(cells[i]!), title).toBeCloseTo(100 * staleShare!, 0);
      } else {
        const answer = name === "stale reads" && isViolated ? "some" : properties[i]!.answer;
        const isUnproven = name === "linearizable" && !isViolated && !properties[i]!.guarantee;
        expect(cells[i], title).toBe(isUnproven ? answer.replace("yes", "not refuted") : answer);
      }
      if (isViolated) violated.push(name);
    }
  }
  expect(violated).toEqual(expect.arrayContaining(some));
});

test("what is expected changes the verdict of a history, and no answer about it", async () => {
  const quorums = "--mode quorum --read-quorum 1 --write-quorum 3 --workload unique-register";
  const pass = await kvtest(`run ${SHORT} ${quorums}`);
  const failure = await kvtest("check runs/latest --expect linearizable --verbose");

  expect(pass).toMatch(/^VALID .*, simulated: regular, .*\n {2}linearizable +no +not required: /);
  expect(expectStatus("INVALID", failure).split("\n")[0]).toMatchInlineSnapshot(
    `"kvtest's own reference store, quorum mode, 3 nodes, simulated: reads went back in time"`,
  );
  expect(failure).toMatch(/^.*\n {2}linearizable +no +a read /);
  expect(failure.split("\n").slice(2, 5)).toEqual(pass.split("\n").slice(2, 5));
  expect(failure).toMatch(/stale reads +none/);
});

longTest(
  "stale reads leave no doubt about lost writes, whether or not durability is expected",
  async () => {
    const weak = `run ${SHORT} --write-quorum 0 --read-from any --expect`;
    const pass = await kvtest(`${weak} durable`);
    const failure = await kvtest(`${weak} linearizable --verbose`);

    for (const output of [pass, failure]) {
      expect(output).toMatch(/lost writes +none +of \d+ writes/);
    }
    expect(pass).toMatch(/^VALID [^]*\n {2}seen in +\w/);
  },
);

longTest("the stale reads of the trials add up to those of the scorecard", async () => {
  const weak = "--mode quorum --read-quorum 1 --write-quorum 1 --expect fresh --verbose";
  const output = await kvtest(`run ${SHORT} ${weak}`.replace("--time-limit 2", "--time-limit 8"));
  const [scorecard = "", table = ""] = output.split("\n\n");
  const cells = table.split("\n").flatMap((row) => /^\S.*? {2,}(\d+) /.exec(row)?.[1] ?? []);

  expect(cells.length).toBeGreaterThan(1);
  const total = cells.reduce((sum, cell) => sum + Number(cell), 0);
  expect(scorecard).toMatch(new RegExp(`stale reads +${formatNumber(total)} `));
});

test("the answers of several workloads and of a long limit stand in one column", () => {
  const names = [
    "converges",
    "list-append: strict-serializable",
    "p99 of writes < 50ms during partition or kill",
  ];
  const scorecard = names.map(
    (name) => ({ name, status: "valid", answer: "yes", detail: "why", isExpected: true }) as const,
  );
  expect(formatScorecard(scorecard, "valid", 98)).toEqual([
    "converges                         yes  why",
    "list-append: strict-serializable  yes  why",
    "p99 of writes < 50ms during partition or kill",
    "                                  yes  why",
  ]);
});
