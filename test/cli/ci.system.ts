import { spawnSync } from "node:child_process";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { describe, expect, test } from "vitest";
import { keepSettled, listTrialRecords } from "../../src/search/record/records.js";
import { repeatIfBusy } from "../support/repeat-if-busy.js";
import { type CommandResult, kvtest, kvtestHere, listProcesses, program, until } from "./kvtest.js";
import { askKvtest } from "./resident.js";
import { project } from "./suite-project.js";
import { readResultFiles } from "./suite-results.js";

const hasPython = spawnSync("python3", ["--version"]).status === 0;

const http = `http: { read: { path: "/kv/{key}" }, write: { path: "/kv/{key}" }, cas: { path: "/kv/{key}" }, dump: { path: /dump }, greet: /health }`;
const database = (more: string) => `
  name: notes
  start:
    command: python3
    args: [store.py, ${more} --name, "{name}", --port, "{port}", --data, "{data}", --peers, "{peers}"]
  ready: { http: /health }
  failover: never
  ${http}
`;
const suite = (more: string, tests: string) => `database:${database(more)}
run: { nodes: 3, time-limit: 2s, rate: 150, nemesis: none }
tests:
${tests}
`;

describe.skipIf(!hasPython)("an HTTP store written in Python", () => {
  const tests = `
  - { name: partition, run: { nemesis: partition, allow-untested: true }, expect: [linearizable, converges within 5s, "lost writes = 0"] }
  - { name: killed, run: { nemesis: kill, allow-untested: true }, expect: linearizable }`;

  test("passes with partitions and killed nodes", async () => {
    const dir = project(suite("", tests));
    // On a busy machine, too few operations may succeed in these two seconds.
    const { exitCode, stdout, stderr } = await repeatIfBusy<CommandResult>(async (seed) =>
      askKvtest(["ci", "--junit", "out/junit.xml", "--seed", String(seed)], dir),
    );
    expect(exitCode, stdout.slice(stdout.indexOf(" killed")) + stderr).toBe(0);
    expect(stdout).toContain("2 passed (seed");
    expect(readFileSync(join(dir, "out/junit.xml"), "utf8")).toContain(
      'tests="2" failures="0" errors="0"',
    );
    const histories = readdirSync(join(dir, "runs"), { recursive: true, encoding: "utf8" })
      .filter((name) => name.endsWith("history.jsonl"))
      .map((name) => readFileSync(join(dir, "runs", name), "utf8"));
    expect(histories.some((text) => text.includes('"f":"partition"'))).toBe(true);
    expect(histories.some((text) => text.includes('"f":"kill"'))).toBe(true);
    expect(listProcesses(dir)).toEqual([]);
  });

  test("fails if it serves stale reads", async () => {
    const dir = project(
      suite("--local-reads,", "  - { name: reads, expect: [linearizable, stale reads < 1 %] }"),
    );
    const summary = join(dir, "summary.md");
    const github = { GITHUB_ACTIONS: "true", GITHUB_STEP_SUMMARY: summary };
    const ended = await repeatIfBusy((seed) => {
      const words = [program, "ci", "--junit", "junit.xml", "--seed", String(seed)];
      return execa(process.execPath, words, { cwd: dir, env: github, reject: false });
    });
    expect(ended.exitCode).toBe(1);
    expect(ended.stdout).toContain("FAIL     reads");
    expect(ended.stdout).toMatch(
      /^::error file=kvtest\.config\.yaml,line=12,title=kvtest%3A reads%3A wrong-answers::Reads returned old values .*%0Areproduce: /m,
    );
    expect(readFileSync(summary, "utf8")).toContain("    FAIL     reads");
    expect(readFileSync(join(dir, "junit.xml"), "utf8")).toMatch(
      /<failure type="failed" message="Reads returned old values \(wrong-answers/,
    );
    // The run directory can be checked again.
    const again = await kvtestHere(["check", "runs/latest"], dir);
    expect(again.exitCode).toBe(1);
    expect(readFileSync(join(dir, "runs/latest/report.html"), "utf8")).toMatch(/[">]notes["<]/);
  });

  test("is stopped by Ctrl-C", async () => {
    const dir = project(suite("", "  - { name: long, run: { time-limit: 60s } }"));
    const running = kvtest(["ci", "--junit", "junit.xml"], dir);
    const log = join(dir, "runs/latest/history.jsonl");
    await until(
      "the run has begun",
      () => existsSync(log) && readFileSync(log, "utf8").length > 0,
      Boolean,
    );
    expect(listProcesses(dir).length).toBeGreaterThanOrEqual(3);
    // This is what SIGKILL would leave.
    expect(readFileSync(join(dir, "junit.xml"), "utf8")).toMatch(
      /errors="1"[^]*reproduce .* --only long --seed \d+/,
    );
    running.kill("SIGINT");
    const { exitCode, stdout } = await running;
    expect(exitCode).toBe(2);
    expect(stdout).toContain("interrupted: 0 passed");
    expect(readFileSync(join(dir, "junit.xml"), "utf8")).toMatch(
      /tests="1" failures="0" errors="1"[^]*name="long"[^]*was interrupted/,
    );
    expect(listProcesses(dir)).toEqual([]);
  });
});

test("an interrupted suite says what it has seen, and JUnit lists the trials that have not ended", async () => {
  const dir = project(`
run: { mode: raft, nodes: 3, rate: 50 }
tests:
  - { name: first, run: { trials: all } }
  - { name: second, run: { trials: all nodes down } }
`);
  const junit = join(dir, "junit.xml");
  const listSkipped = (): readonly string[] => {
    const text = existsSync(junit) ? readFileSync(junit, "utf8") : "";
    return [...text.matchAll(/ name="([^"]+)"><skipped/g)].map(([, name]) => name!);
  };
  const running = kvtest(["ci", "--junit", "junit.xml", "--jobs", "1", "--seed", "1"], dir);
  await until(
    "the first walk has ended",
    listSkipped,
    (names) => names.length > 0 && !names.includes("first: takeovers"),
  );

  running.kill("SIGINT");
  const { exitCode, stdout } = await running;
  expect(exitCode).toBe(2);
  // The terminal, JUnit and the page agree on what the test has seen so far.
  const [succeeded = "none"] = /[\d,]+\s+operations\s+succeeded/.exec(stdout) ?? [];
  const [, page = ""] = /page +(\S+)/.exec(stdout) ?? [];
  for (const text of [stdout, readFileSync(junit, "utf8"), readFileSync(join(dir, page), "utf8")]) {
    const words = text.replaceAll(/\s+/g, " ");
    expect(words).toContain(succeeded.replaceAll(/\s+/g, " "));
    expect(words).toMatch(/not finished.*stale reads/);
  }
  expect(listSkipped()).toEqual(expect.arrayContaining(["first: long", "second: all nodes down"]));
  expect(listSkipped()).not.toContain("first: takeovers");
  expect(readFileSync(junit, "utf8")).toContain('failures="0" errors="2"');
});

test("a part keeps the walks that had ended before SIGKILL and before Ctrl-C, and their time", async () => {
  const dir = project("run: { mode: raft, nodes: 3 }");
  const readRecords = () => readResultFiles(join(dir, "runs"))[0]?.records ?? [];
  const listWalks = () => listTrialRecords(readRecords()).filter(({ isLast }) => !isLast);
  const stopWhen = async (isDue: () => boolean, signal: NodeJS.Signals): Promise<void> => {
    const running = kvtest("ci --shard 1/2 --only quick --for 1h --jobs 1".split(" "), dir);
    await until("the part is to be stopped", isDue, Boolean);
    running.kill(signal);
    await running;
    await until("no process is left", () => listProcesses(dir).length === 0, Boolean);
  };
  const listEnds = () => [...new Set(listWalks().map(({ endedMs }) => endedMs!))];
  const listKeptEnds = () => listTrialRecords(keepSettled(readRecords())).map((one) => one.endedMs);

  await stopWhen(() => listEnds().length > 0, "SIGKILL");
  const beforeKill = listEnds();
  await stopWhen(() => listEnds().length > beforeKill.length, "SIGINT");
  expect(listKeptEnds()).toEqual(beforeKill);
  const { endedMs, tookMs } = listWalks().at(-1)!;
  expect(endedMs! - tookMs).toBeGreaterThan(beforeKill.at(-1)!);

  const beforeCtrlC = listEnds();
  await stopWhen(() => listKeptEnds().length > beforeKill.length, "SIGINT");
  expect(listKeptEnds()).toEqual(beforeCtrlC);
});

test("a database that does not start makes its test unknown, and the other tests still run", async () => {
  const dir = project(`
run: { nodes: 2, time-limit: 1s, nemesis: none }
tests:
  - name: broken
    database: { name: broken, start: { command: "false" }, ${http} }
  - { name: the reference store, run: { rate: 100 } }
`);
  const { exitCode, stdout } = await askKvtest(["ci", "--quiet"], dir);
  expect(stdout).toMatch(
    /UNKNOWN +broken\n +why +the run failed: n\d ended before it was ready; its log:\n +runs/,
  );
  expect(stdout).toContain("1 passed, 1 unknown");
  expect(exitCode).toBe(2);
});
