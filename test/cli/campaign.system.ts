import { appendFileSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { freshDir, kvtest, kvtestHere, listProcesses, until } from "./kvtest.js";
import { askKvtest } from "./resident.js";
import { project } from "./suite-project.js";
import { listDrawnClusters, parseResults, readResultFiles } from "./suite-results.js";

/** Asynchronous replication, with reads from any node. */
const WEAK = `--simulate --nodes 3 --time-limit 1 --nemesis partition --rate 200 --mode leader
  --write-quorum 0 --read-from any --workload register`.split(/\s+/);

test("a killed part continues from its file, and the merged campaign contains every seed once", async () => {
  const dir = freshDir();
  const out = join(dir, "results");
  const listWords = (part: number) => [
    ...`campaign --shard ${part}/2 --out results --runs 24 --jobs 1`.split(" "),
    ...WEAK,
  ];
  const merge = (...args: readonly string[]) =>
    kvtestHere(["campaign", "--merge", "results", "--json", ...args], dir);

  const killed = kvtest(listWords(1), dir);
  await until(
    "a drawn test has a violation",
    () => listDrawnClusters(out),
    (clusters) => clusters.some(({ status }) => status === "invalid"),
  );
  killed.kill("SIGKILL");
  await killed;
  await until(
    "no process is left",
    () => listProcesses(dir),
    (left) => left.length === 0,
  );
  const half = await merge();
  expect([half.exitCode, parseResults(half.stdout).at(-1)!.because]).toEqual([
    1,
    "of 2 parts, these have not finished: 1 and 2",
  ]);

  // As if it had been killed in the middle of a line.
  appendFileSync(join(readResultFiles(out)[0]!.dir, "results.jsonl"), '{"kind":"tri');
  for (const k of [1, 2]) expect((await askKvtest(listWords(k), dir)).exitCode).toBe(1);
  const seeds = listDrawnClusters(out).map(
    ({ summary }) => /--seed (\d+)$/.exec(summary!.command)![1],
  );
  expect(seeds.map(Number).sort((a, b) => a - b)).toEqual([...Array(24).keys()].map((i) => i + 1));

  const { exitCode, stdout } = await merge("--html", "campaign.html");
  const [result, ...gaps] = parseResults(stdout);
  expect([exitCode, gaps]).toEqual([1, []]);
  const { command, outline } = result!.attempts[0]!;
  expect(outline!.outcomes).toMatch(/^24 random tests/);

  const page = readFileSync(join(dir, "campaign.html"), "utf8");
  expect(page).toContain(command);
  expect(page).not.toMatch(/<script|src="http|href="http/);
  const words = [...command.split(" ").slice(3), "--fail-fast"];
  expect((await askKvtest(words, dir)).exitCode).toBe(1);
});

test("a database that does not start ends the campaign early, and never passes", async () => {
  const dir = project(`database:
  name: dead
  network: direct
  run: { nodes: 1 }
  start: { command: "false", args: ["{port}"] }
  http: { read: { path: "/{key}" }, write: { path: "/{key}" } }`);
  const { exitCode, stdout } = await askKvtest(["campaign", "--jobs", "1"], dir);

  expect([exitCode, stdout]).toEqual([2, expect.stringContaining("n1 ended before it was ready")]);
});

test("a campaign repeats a written test with many seeds, and keeps the report of a failure", async () => {
  const dir = freshDir();
  const stale =
    "nodes: 2, time-limit: 2, read-from: any, write-quorum: 0, replication-delay: 300..400";
  const calm = "simulate: true, nodes: 3, time-limit: 1";
  writeFileSync(
    join(dir, "kvtest.config.yaml"),
    `run: { nemesis: none }\ntests: [{ name: calm, run: { ${calm} } }, { name: stale, run: { ${stale} } }]`,
  );
  const { exitCode, stdout } = await askKvtest(["campaign", "--runs", "2", "--json"], dir);

  const results = parseResults(stdout);
  expect([exitCode, ...results.map(({ outcome }) => outcome)]).toEqual([1, "pass", "fail"]);
  expect(listDrawnClusters(join(dir, "runs"))).toHaveLength(4);
  expect(readFileSync(join(dir, results[1]!.attempts[0]!.dir!, "report.html"), "utf8")).not.toBe(
    "",
  );
  expect(listProcesses(dir)).toEqual([]);
});
