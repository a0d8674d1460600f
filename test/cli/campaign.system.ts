import {
  appendFileSync,
  existsSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import type { CampaignReport } from "../../src/batch/campaign/campaign-report.js";
import { freshDir, kvtest, kvtestHere, listProcesses, until } from "./kvtest.js";

let dir: string;
beforeEach(() => {
  dir = freshDir();
});
afterEach(() => rmSync(dir, { recursive: true }));

/** Asynchronous replication with reads from any node, and Raft. */
const TESTS = [
  "--simulate",
  "--nodes",
  "3",
  "--time-limit",
  "1",
  "--nemesis",
  "partition",
  "--allow-untested",
  "--rate",
  "200",
];
const WEAK = [
  "--mode",
  "leader",
  "--write-quorum",
  "0",
  "--read-from",
  "any",
  "--workload",
  "register",
];

const campaign = (...args: readonly string[]) => kvtest(["campaign", ...args], dir);
const merge = async (...args: readonly string[]) => {
  const { exitCode, stdout } = await kvtestHere(["campaign", "--merge", ...args, "--json"], dir);
  return { exitCode, report: JSON.parse(stdout) as CampaignReport };
};

test("a killed part continues from its file, and the merged campaign contains every seed once", async () => {
  const part = (k: number) => [
    "--shard",
    `${k}/2`,
    "--out",
    "results",
    "--runs",
    "30",
    ...TESTS,
    ...WEAK,
  ];
  const file = join(dir, "results/results-1-of-2.jsonl");
  const killed = campaign(...part(1));
  const read = (): string => (existsSync(file) ? readFileSync(file, "utf8") : "");
  await until("a block with a violation is finished", read, (text) =>
    /"invalid":[1-9].*\n/.test(text),
  );
  killed.kill("SIGKILL");
  await killed;
  await until(
    "no process is left",
    () => listProcesses("results/results-1-of-2"),
    (left) => left.length === 0,
  );
  const half = await merge("results");
  expect(half.exitCode).toBe(1);
  expect(half.report.problems).toContainEqual(
    expect.stringMatching(/^part 2 of 2.* did not report$/),
  );

  // As if it had been killed in the middle of a line.
  appendFileSync(file, '{"kind":"blo');
  for (const k of [1, 2]) expect((await campaign(...part(k))).exitCode).toBe(1);
  const { exitCode, report } = await merge("results", "--html", "campaign.html");
  expect(exitCode).toBe(1);
  expect(report.problems).toEqual([]);
  expect(report.tests).toMatchObject([
    { runs: 30, failed: 0, exercised: { workloads: { register: 30 } } },
  ]);
  const stale = report.tests[0]?.violations.find(
    ({ title }) => title === "reads returned old values",
  );
  expect(stale?.repeated).toMatchObject({ runs: 10, seed: stale?.failures[0]?.seed });
  expect(stale?.repeated?.recurred).toBeGreaterThan(5);
  const page = readFileSync(join(dir, "campaign.html"), "utf8");
  expect(page).toContain("Violations found");
  expect(page).not.toMatch(/<script|src="http|href="http/);

  // The command on the page shows the violation, and the known failures are found again.
  const { command = "" } = stale?.failures[0] ?? {};
  expect(page).toContain(command);
  expect((await kvtestHere([...command.split(" ").slice(2), "--out", "runs"], dir)).exitCode).toBe(
    1,
  );
  const { shortest } = stale!.repeated!;
  expect(shortest?.trials).toHaveLength(1);
  expect(
    (await kvtestHere([...shortest!.command.split(" ").slice(2), "--out", "runs"], dir)).exitCode,
  ).toBe(1);
  const again = await campaign(
    "--known",
    "failures.jsonl",
    "--runs",
    "1",
    "--json",
    ...TESTS,
    ...WEAK,
  );
  const { known } = JSON.parse(again.stdout) as CampaignReport;
  expect(new Set(known.map(({ status }) => status))).toEqual(new Set(["invalid"]));
  const other = await kvtestHere(
    ["campaign", "--known", "failures.jsonl", ...TESTS, "--mode", "raft,abd"],
    dir,
  );
  expect([other.exitCode, other.stderr]).toEqual([
    254,
    expect.stringContaining("this campaign has no test"),
  ]);
});

test("a database that does not start ends the campaign early, and never passes", async () => {
  const definition =
    "name: dead\nnetwork: direct\nrun: { nodes: '1' }\nstart: { command: 'false', args: ['{port}'] }\n";
  writeFileSync(
    join(dir, "dead.yaml"),
    `${definition}http: { read: { path: '/{key}' }, write: { path: '/{key}' } }\n`,
  );
  const { exitCode, stdout } = await campaign("--db", "dead.yaml", "--jobs", "1");
  expect(exitCode).toBe(2);
  expect(stdout).toMatch(
    /No run proved anything for dead[^]*failed: n1 ended before it was ready; its log/,
  );
});

/**
 * The options of a campaign on one node. Its store loses all data of the third run that it serves.
 */
function defineAgingStore(): readonly string[] {
  const store = `const data = new Map(), runs = new Set();
    require("node:http").createServer(async (request, response) => {
      const body = await require("node:stream/consumers").text(request).catch(() => null);
      runs.add(/kvtest\\w{8}/.exec(request.url)[0]);
      if (request.method === "PUT" && body !== null && (runs.size < 3 || request.url.includes("probe"))) data.set(request.url, body);
      response.end(data.get(request.url) ?? "null");
    }).listen(process.argv[2], () => console.log("started"));`;
  const start = { command: "node", args: [join(dir, "store.cjs"), "{port}"] };
  const http = { read: { path: "/{key}" }, write: { path: "/{key}" } };
  writeFileSync(join(dir, "store.cjs"), store);
  writeFileSync(
    join(dir, "db.yaml"),
    JSON.stringify({ name: "aging", start, http, edgeCases: [] }),
  );
  return "--db db.yaml --nodes 1 --nemesis none --operations 200 --workload unique-register --jobs 1 --out results".split(
    " ",
  );
}

test("a cluster stays up until a run finds something, whose folder then gets its logs and data", async () => {
  const { stdout } = await campaign(...defineAgingStore(), "--runs", "4", "--json");
  const [found] = (JSON.parse(stdout) as CampaignReport).tests;
  expect(found).toMatchObject({ valid: 3, invalid: 1 });
  const kept = join(dir, "results", found!.violations[0]!.failures[0]!.dir!);
  expect(readFileSync(join(kept, "logs/n1.log"), "utf8")).toBe("started\n");
  expect(readdirSync(kept)).toContain("data");
  const log = readFileSync(join(kept, "kvtest.log"), "utf8");
  expect(log).toMatch(/the run before is still running[^]*n1 was stopped by kvtest/);
  expect(log).not.toContain("starting n1");
  expect(
    readdirSync(join(dir, "results/runs")).filter((name) => name.startsWith("cluster")),
  ).toEqual([]);
  expect(listProcesses(dir)).toEqual([]);
});

test("SIGKILL leaves no process of a cluster that has served an earlier run", async () => {
  const running = campaign(...defineAgingStore(), "--runs", "100");
  const file = join(dir, "results/results-1-of-1.jsonl");
  await until(
    "a run has ended",
    () => existsSync(file) && readFileSync(file, "utf8").includes('"block"'),
    Boolean,
  );
  running.kill("SIGKILL");
  await until(
    "no process is left",
    () => listProcesses(dir),
    (left) => left.length === 0,
  );
});

test("--fail-fast stops the runs in progress", async () => {
  const stale = "read-from: any, write-quorum: 0, replication-delay: 300..400";
  const tests = `[{ name: endless, run: { nodes: 1, time-limit: 1000, rate: 10 } }, { name: stale, run: { nodes: 2, time-limit: 2, ${stale} } }]`;
  writeFileSync(join(dir, "kvtest.config.yaml"), `run: { nemesis: none }\ntests: ${tests}`);
  const { exitCode, stdout } = await campaign(
    "--runs",
    "1",
    "--jobs",
    "2",
    "--fail-fast",
    "--json",
  );
  expect([exitCode, JSON.parse(stdout).tests]).toMatchObject([
    1,
    [{ runs: 0 }, { runs: 1, invalid: 1 }],
  ]);
});
