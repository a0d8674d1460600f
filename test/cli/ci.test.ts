import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, describe, expect, onTestFinished, test, vi } from "vitest";
import { listFaults, type Trial } from "../../src/core/trial.js";
import { longTest } from "../support/long-tests.js";
import { hideFolders, linesWith, shortenLists } from "../support/wording.js";
import { freshDir, kvtestHere } from "./kvtest.js";
import { project } from "./suite-project.js";

describe("a suite of simulated tests", () => {
  const dir = project(`
run: { simulate: true, nemesis: none, time-limit: 2s, rate: 300, nodes: 3, workload: unique-register }
tests:
  - { name: sequencer, run: { mode: sequencer, set: reads=eventual, seed: 1 }, expect: [sequential, read-your-writes] }
  - { name: followers, run: { read-from: any, write-quorum: 0, replication-delay: 50..100, seed: 1 }, expect: causal }
  - { name: leader, expect: linearizable }
`);
  const lastLine = async (...args: readonly string[]): Promise<string | undefined> =>
    (await kvtestHere(["ci", "--quiet", "--seed", "1", ...args], dir)).stdout
      .trim()
      .split("\n")
      .at(-1);

  /** What the suite prints if it stops after its first failure. */
  let stoppedEarly: string;
  beforeAll(async () => {
    const args = ["ci", "--quiet", "--seed", "1", "--fail-fast", "--junit", "j.xml"];
    stoppedEarly = (await kvtestHere(args, dir)).stdout;
  });

  longTest(
    "can require consistency models, and stops after the first failure with --fail-fast",
    async () => {
      expect(await lastLine()).toBe("2 passed, 1 failed (seed 1)");
      expect(stoppedEarly.trim().split("\n").at(-1)).toBe("1 passed, 1 failed, 1 skipped (seed 1)");
      expect(readFileSync(join(dir, "j.xml"), "utf8")).toMatch(
        /tests="3" failures="1" errors="0" skipped="1"[^]*tested .* 0 failed, 0 unknown[^]*"leader"><skipped/,
      );
    },
  );

  longTest("prints the scorecard and the load of a test that passes", async () => {
    const run = async (...args: readonly string[]): Promise<string> =>
      (await kvtestHere(["ci", "--quiet", "--seed", "1", "--only", "leader", ...args], dir)).stdout;
    const brief = await run();
    expect(brief).toMatch(/^pass +leader .*: linearizable\n +linearizable +yes /);
    expect(brief).toMatch(/stale reads +none .*\n +lost writes +none .*\n +converges +yes /);
    expect(brief).toMatch(/ 0 failed, 0 unknown\n +not tested faults .*--nemesis.*\n +page /);
    expect(brief).toMatch(/\n1 passed, 2 skipped \(seed 1\)$/);
    expect((await run("--verbose")).replaceAll(/\s+/g, " ")).toMatch(
      /Trials: no fault\. Read back: .* page runs/,
    );
  });

  test("has a page with the failures first, which links to the reports and is in the index", async () => {
    const [, file = "no page"] = /^ +page +(.+)$/m.exec(stoppedEarly) ?? [];
    const page = readFileSync(join(dir, file), "utf8");
    const names = [...page.matchAll(/<h2 id="test-\d">(\w+)/g)].map(([, name]) => name);
    expect(names).toEqual(["followers", "sequencer"]);
    expect(page).toContain("--only followers --seed 1");
    expect(page).toMatch(
      />followers <[^]*linearizable<\/dt><dd[^>]*>no<.*stale reads<\/dt><dd[^>]*>\d+</,
    );
    const reports = [...page.matchAll(/href="([^"#]+)[^"]*">Open the report/g)].map(([, link]) =>
      readFileSync(join(dir, file, "..", link!), "utf8"),
    );
    expect(page).toMatch(/<small>[\d,]+ operations succeeded, .*0 failed, 0 unknown/);
    expect(reports[1]).toMatch(/[\d,]+ operations succeeded, .*; there was no fault\./);
    expect(reports.map((report) => /<title>(\w+)/.exec(report)?.[1])).toEqual(["invalid", "valid"]);
    for (const text of [page, readFileSync(join(dir, "runs/index.html"), "utf8")]) {
      expect(text).toContain("1 failed, 1 passed, 1 not finished");
    }
  });

  longTest("can be spread over machines and repeated", async () => {
    expect(await lastLine("--shard", "3/3", "--runs", "2")).toBe("2 passed (seed 1)");
    const wrong = await kvtestHere(["ci", "--shard", "4/3"], dir);
    expect(wrong.exitCode).toBe(254);
    expect(linesWith(wrong.stderr, "--shard")).toMatchInlineSnapshot(
      `"invalid value for --shard: "4/3" (expected k/n, such as 3/16)"`,
    );
  });
});

longTest("the terminal, JUnit and the list of runs say the same of a defect", async () => {
  const dir = project(`
tests:
  - { name: followers, expect: linearizable, run: { simulate: true, nodes: 3, trials: [no fault, leader paused], rate: 100, read-from: any, write-quorum: 0, replication-delay: 50..100 } }
`);
  const { stdout, stderr } = await kvtestHere(["ci", "--seed", "1", "--junit", "junit.xml"], dir);
  const read = (file: string): string => readFileSync(join(dir, file), "utf8");
  const [step = "no step", node, answer] = /(n\d) returns (k\d+ = \w+)\. {2}</.exec(stdout) ?? [];
  const [failure] = /<failure .*?<\/failure>/s.exec(read("junit.xml"))!;
  expect(failure).toContain('message="Reads returned old values (wrong-answers, in ');
  expect(failure).toContain(step.replace("<", "&lt;"));
  expect(read("runs/latest/verdict.json")).toMatch(
    new RegExp(`Reads returned old values. Client \\d+ read ${answer} from ${node}`),
  );
  expect(read("runs/index.html")).toContain("followers: reads returned old values");
  expect(stderr).toMatch(/ s {2}violation: .*lient \d+ read .* The run goes on/);
});

longTest("a test passes if it fails as expected, also in the JSON report", async () => {
  const dir = project(`
run: { simulate: true, nemesis: none, nodes: 3, time-limit: 2s, rate: 150, workload: unique-register, read-from: any, write-quorum: 0, replication-delay: 50..100 }
tests:
  - { name: reads, expected: invalid, expect: stale reads < 1 % }
`);
  const { exitCode, stdout, stderr } = await kvtestHere(["ci", "--json", "--seed", "5"], dir);
  expect(exitCode, stdout + stderr).toBe(0);
  const report = JSON.parse(stdout) as {
    results: { because: string; attempts: { seed: number }[] }[];
  };
  expect(report).toMatchObject({ format: 1, passed: 1, failed: 0, flaky: 0, seed: 5 });
  expect(report.results[0]?.because).toContain("invalid, as expected");
  expect(report.results[0]?.attempts[0]?.seed).toBe(5);
});

test("each part has every search, and the parts divide the other tests", async () => {
  const dir = project(`
run: { mode: raft, nodes: 3 }
tests: [{ name: a }, { name: b, run: { nemesis: kill } }, { name: c, run: { nemesis: pause } }]`);
  const list = async (part: string) =>
    (await kvtestHere(["ci", "--list", "--shard", part], dir)).stdout.match(/^\w/gm)?.join();

  expect([await list("1/2"), await list("2/2")]).toEqual(["a,c", "a,b"]);
});

test("the job summary has the totals, and says what was not tested", async () => {
  const dir = project("run: { simulate: true, nodes: 3, nemesis: none, time-limit: 1s, rate: 50 }");
  vi.stubEnv("GITHUB_STEP_SUMMARY", "summary.md");
  onTestFinished(() => void vi.unstubAllEnvs());
  await kvtestHere(["ci", "--quiet", "--seed", "1", "--for", "0"], dir);

  expect(readFileSync(join(dir, "summary.md"), "utf8")).toMatch(
    /^## kvtest: 1 passed \(seed 1\)\n\n {4}pass [^]*\n +not tested faults \(none was injected/,
  );
});

test("a mistake in the suite is written to JUnit too", async () => {
  const dir = project("tests: [{ name: wrong, run: { nodes: three } }]");
  expect((await kvtestHere(["ci", "--junit", "junit.xml"], dir)).exitCode).toBe(254);
  expect(readFileSync(join(dir, "junit.xml"), "utf8")).toMatch(/errors="1"[^]*three/);
});

longTest("a suite can read faults from a file and set their parameters", async () => {
  const dir = project(`
run: { simulate: true, nodes: 2, time-limit: 2s, rate: 100, allow-untested: true }
tests:
  - { name: by hand, run: { faults: faults.yaml } }
  - { name: hard, run: { nemesis: delay, set: [delay.latency=7..7, delay.distributions=constant] } }
  - { name: one, run: { nemesis: delay, set: delay.latency=9..9 } }
`);
  writeFileSync(join(dir, "faults.yaml"), "- at 500ms pause n2 for 500ms\n");
  const { stdout, stderr } = await kvtestHere(["ci", "--json"], dir);
  const { results } = JSON.parse(stdout || stderr) as {
    results: { attempts: { dir: string }[] }[];
  };
  const faults = results.map(({ attempts }) => {
    const text = readFileSync(join(dir, attempts[0]?.dir ?? "", "faults.json"), "utf8");
    return (JSON.parse(text) as { trials: Trial[] }).trials;
  });
  expect(faults[0]![0]!.actions.slice(0, 2)).toMatchObject([
    { kind: "sleep", ms: 500 },
    { forMs: 500, fault: { f: "pause", who: ["n2"] } },
  ]);
  expect(listFaults(faults[1]!)[0]?.fault).toMatchObject({
    f: "delay",
    latencyMs: 7,
    distribution: "constant",
  });
  expect(listFaults(faults[2]!)?.[0]?.fault).toMatchObject({ f: "delay", latencyMs: 9 });
});

test("unsupported faults of all tests are reported before the first one starts", async () => {
  const dir = project(`
run: { nodes: 2, time-limit: 2s }
tests:
  - { name: sound }
  - { name: no such file, run: { faults: nowhere.yaml } }
  - { name: no members, run: { nemesis: remove } }
`);
  const { exitCode, stderr } = await kvtestHere(["ci"], dir);
  expect(exitCode).toBe(254);
  expect(hideFolders(linesWith(stderr, "line 5"))).toMatchInlineSnapshot(
    `"line 5: tests[1].run: --faults <dir>/nowhere.yaml: no such file"`,
  );
  expect(shortenLists(linesWith(stderr, "line 6"))).toMatchInlineSnapshot(
    `"line 6: tests[2].run: remove: the system cannot change its members; this cluster supports partition, kill, pause, …, wipe"`,
  );
  expect(existsSync(join(dir, "runs"))).toBe(false);
});

longTest(
  "a latency limit without operations to measure is unknown, and the suite can retry or accept it",
  async () => {
    const dir = project(`
run: { simulate: true, nodes: 2, time-limit: 0.5s, nemesis: none, rate: 0.01 }
retries: 1
tests:
  - { name: fails, expect: p99 < 5s during partition }
  - { name: retried, expect: p99 < 5s during partition, unknown: retry }
  - { name: passes, expect: p99 < 5s during partition, unknown: pass }
`);
    const { exitCode, stdout } = await kvtestHere(["ci", "--json"], dir);
    const { results } = JSON.parse(stdout) as {
      results: { outcome: string; attempts: { seed: number }[] }[];
    };
    expect(results.map(({ outcome, attempts }) => [outcome, attempts.length])).toEqual([
      ["unknown", 1],
      ["unknown", 2],
      ["pass", 1],
    ]);
    const [first, second] = results[1]?.attempts ?? [];
    expect(second?.seed).toBe((first?.seed ?? 0) + 1);
    expect(exitCode).toBe(2);
  },
);

test("missing and invalid suites exit with 254", async () => {
  const empty = await kvtestHere(["ci"], freshDir());
  expect(empty.exitCode).toBe(254);
  expect(empty.stderr).toContain("kvtest: no suite found:");
  const dir = project("tests:\n  - { name: a, run: { nodes: many } }\n");
  const wrong = await kvtestHere(["ci"], dir);
  expect(wrong.exitCode).toBe(254);
  expect(linesWith(wrong.stderr, "--nodes")).toMatchInlineSnapshot(
    `"line 2: tests[0].run: invalid value for --nodes: "many" (expected an integer from 1 to 50)"`,
  );
  expect(wrong.stderr).not.toContain("    at ");
  writeFileSync(join(dir, "kvtest.config.yaml"), "tests: [{ name: a, run: { nemesis: kill } }]\n");
  const none = await kvtestHere(["ci", "--only", "b"], dir);
  expect(none.exitCode).toBe(254);
  expect(linesWith(none.stderr, "--only")).toMatchInlineSnapshot(
    `"no test contains --only "b" (expected part of: a)"`,
  );
  const listed = await kvtestHere(["ci", "--list"], dir);
  expect([listed.exitCode, listed.stdout]).toEqual([0, "a"]);
  expect(existsSync(join(dir, "runs"))).toBe(false);
});

test("a definition in the place of a suite is refused with the fields that a suite has", async () => {
  const { exitCode, stderr } = await kvtestHere(["ci"], project("name: store\n"));

  expect(exitCode).toBe(254);
  expect(stderr).toContain('unknown field "name" (expected one of database, ');
});

test("--only takes a mix, or a trial about elections, although only a run can find the leader", async () => {
  const dir = project(`
database:
  name: store
  network: proxies
  start: { command: node, args: ["{port}", "{peers}"] }
  http: { read: { path: "/{key}" }, write: { path: "/{key}" } }`);

  const list = (only: string) => kvtestHere(["ci", "--list", "--only", only], dir);

  expect((await list("busy")).stdout).toBe("busy\n  busy");
  expect((await list("leader down")).stdout).toContain("n2 down");
});

test("--only takes the names that a gate lists for its upgrades, or a part of them", async () => {
  const dir = project(`
database:
  name: store
  network: proxies
  start: { command: node, args: ["{port}", "{peers}"] }
  previous: { start: { command: sh } }
  http: { read: { path: "/{key}" }, write: { path: "/{key}" } }`);

  expect((await kvtestHere(["ci", "--list"], dir)).stdout).toContain("  upgrade: operations");
  for (const only of ["upgrade: operations", "upgrade", "operations"]) {
    const { stdout } = await kvtestHere(["ci", "--list", "--only", only], dir);
    expect(stdout).toBe(`${only}\n  operations`);
  }
});

longTest("a failure is one story with one page, and a pass fits in twelve lines", async () => {
  const run = async (settings: string, time: string) => {
    const dir = project(`run: { simulate: true, nodes: 3, nemesis: partition, ${settings} }`);
    const { exitCode, stdout } = await kvtestHere(
      ["ci", "--quiet", "--fail-fast", "--seed", "1", "--for", time],
      dir,
    );
    const folders = readdirSync(join(dir, "runs")).filter((name) => /^\d/.test(name));
    expect([folders.length, stdout.match(/\.html$/gm)!.length], stdout).toEqual([1, 1]);
    return { dir, exitCode, stdout, lines: stdout.trimEnd().split("\n").length };
  };

  const failed = await run("mode: raft, trials: usual, set: bug=raft-no-read-index", "5m");
  expect(failed.stdout).toMatch(/^FAIL [^]*defect +wrong-answers[^]*reproduce /);
  expect([failed.exitCode, failed.lines <= 20], failed.stdout).toEqual([1, true]);

  const like = ["run", "--quiet", "--for", "5m", "--like", "runs/latest"];
  const measured = await kvtestHere(like, failed.dir);
  expect(measured.stdout).toMatch(/It shows in \d+ of \d+ reruns\. [^]*reproduce /);

  const passed = await run("mode: raft, trials: usual", "0");
  expect([passed.exitCode, passed.lines <= 12], passed.stdout).toEqual([0, true]);
});

longTest(
  "a test with several runs ends at its first failure, and the next test has all its runs",
  async () => {
    const dir = project(`
run: { simulate: true, nemesis: none, time-limit: 1s, nodes: 3 }
tests:
  - { name: followers, runs: 3, run: { read-from: any, write-quorum: 0, replication-delay: 50..100 }, expect: fresh }
  - { name: leader, runs: 2 }
`);
    const { stdout } = await kvtestHere(["ci", "--json", "--seed", "1"], dir);
    expect(JSON.parse(stdout)).toMatchObject({ failed: 1, passed: 2, skipped: 0 });
  },
);
