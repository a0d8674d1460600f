import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { loadSuite } from "../../src/config/suite.js";
import type { RunConfig } from "../../src/core/test-spec.js";
import { planReference } from "../config/plan-test.js";
import { longTest } from "../support/long-tests.js";
import { hideFolders, lastLine, linesWith, shortenLists } from "../support/wording.js";
import { freshDir, kvtestHere } from "./kvtest.js";

let dir: string;
beforeEach(() => {
  dir = freshDir();
});
afterEach(() => rmSync(dir, { recursive: true }));

const here = (line: string) => kvtestHere(line.split(" "), dir);
const readLatest = (file: string): string => readFileSync(join(dir, "runs/latest", file), "utf8");
const writeSuite = (text: string): void => writeFileSync(join(dir, "kvtest.config.yaml"), text);
const SHORT = "--simulate --nodes 3 --time-limit 1 --rate 50 --quiet";

test("a repeated list is joined", async () => {
  await here(`run ${SHORT} --nemesis kill --nemesis partition --nodes 3`);
  expect((JSON.parse(readLatest("config.json")) as RunConfig).nemesis.faults).toEqual([
    "kill",
    "partition",
  ]);
  expect(lastLine((await here("run --like runs/latest --db etcd")).stderr)).toMatchInlineSnapshot(
    `"--db etcd defines etcd, but the run tests reference"`,
  );
  expect(lastLine((await here("run --like runs/latest --nodes 5")).stderr)).toMatchInlineSnapshot(
    `"--nodes has no effect with --like"`,
  );
});

longTest("leader-follower is the leader mode", async () => {
  const run = async (mode: string) => {
    await here(`run ${SHORT} --mode ${mode} --seed 1`);
    return [
      (JSON.parse(readLatest("config.json")) as RunConfig).database.title,
      readLatest("history.jsonl"),
    ];
  };
  const [, history] = await run("leader");
  expect(await run("leader-follower")).toEqual([expect.stringContaining("leader mode"), history]);
  expect((await run("quorum"))[0]).toContain("quorum mode");

  for (const words of ["sweep --list", "sweep --write-quorum 1..5 --list", "run --help"]) {
    const { stdout } = await here(`${words} --mode leader`);
    expect((await here(`${words} --mode leader-follower`)).stdout).toBe(stdout);
  }
});

test.each([
  "run --nodes 3 --nodes 5",
  "run --time-limit 3 --time-limit 5",
  "run --set workload.cas=on --set workload.cas=off",
  "check a.jsonl --model queue --model lock",
  "compare --mode quorum",
  "ci no-such-folder",
  "run --mode strong",
  "shell --mode eventual",
  "shell --mode raft --mode abd",
  "run --db redis --set wait=0 --set wait=1",
  "run --set workload.mix=read:1,write:1,read:5",
  "run --mode abd --set workload.cas=on",
  "sweep --simulate --db-bin /opt",
  "sweep --list --json",
  "campaign --merge x --runs 3",
  "ci --merge x --shard 1/2",
  "run --simulate --shard 1/2",
  "ci --list --junit x.xml",
  "doctor --via {}",
  "report --json",
])("kvtest %s is refused", async (line) => {
  const { exitCode, stderr } = await here(line);
  expect(exitCode).toBe(254);
  expect(hideFolders(shortenLists(stderr))).toMatchSnapshot();
});

test.each(["time-limit: 1, timeLimit: 2", "db-bin: /opt", "messages: all"])(
  "a suite with %s is refused",
  async (run) => {
    writeSuite(`tests: [{ name: a, run: { ${run} } }]`);
    expect(lastLine((await here("ci")).stderr)).toMatchSnapshot();
  },
);

test("the database of a suite keeps its settings, and several databases are not guessed between", async () => {
  writeSuite("database: redis\nrun: { set: [wait=7] }\ntests: [{ name: a }]");
  expect(lastLine((await here("run")).stderr)).toMatchInlineSnapshot(
    `"invalid value for --set wait: "7" (expected one of 0, 1, 2)"`,
  );
  expect((await here("sweep --set wait=0,1 --list")).stdout).toBe("wait=0\nwait=1");
  writeSuite("tests: [{ name: a, database: redis }, { name: b, database: etcd }]");
  expect(lastLine((await here("run")).stderr)).toMatchInlineSnapshot(
    `"kvtest.config.yaml: its tests use different databases (choose one with --db NAME, --db FILE or --db reference)"`,
  );
});

longTest("run takes the options of a suite, and names those that it ignores", async () => {
  const load = "simulate: true, mode: abd, nodes: 3, rate: 20, time-limit: 0.5, concurrency: 7";
  writeSuite(`run: { ${load}, nemesis: delay, set: [delay.latency=1..2, workload.keys=2] }`);
  const ignored = "ignores run.nemesis and run.set.delay.latency in kvtest.config.yaml";

  expect((await here("run --db kvtest.config.yaml --concurrency 4")).stderr).toContain(ignored);
  expect(JSON.parse(readLatest("config.json"))).toMatchObject({
    rate: 20,
    concurrency: 4,
    database: { settings: { mode: "abd" } },
    workload: { options: { keys: 2 } },
    nemesis: { faults: [] },
  });
  expect((await here("sweep --db kvtest.config.yaml --list")).stderr).toContain(ignored);
  expect(
    linesWith((await here("sweep --rate 5 --list")).stderr, "kvtest.config.yaml"),
  ).toMatchInlineSnapshot(
    `"kvtest: kvtest.config.yaml is not used, because it has no database of its own (--db kvtest.config.yaml uses it)"`,
  );

  writeSuite("database: redis\nrun: { rat: 20 }");
  expect((await here("run")).stderr).toContain("run: rat: unknown option");
  writeSuite("tests: [{ name: a }]");
});

test("the tests of a suite expect what its options do, unless they say otherwise", async () => {
  writeSuite("run: { expect: fresh }\ntests: [{ name: a }, { name: b, expect: durable }]");
  const { tests } = await loadSuite(dir, 1);
  expect(tests.map(({ resolved }) => resolved.test.expectedChecks)).toEqual([
    ["fresh"],
    ["durable"],
  ]);

  writeSuite("tests: [{ name: a, run: { expect: fresh }, expect: durable }]");
  await expect(loadSuite(dir, 1)).rejects.toThrow("tests[0].run.expect: is set twice");
});

longTest("a failure in ci prints the command that repeats its last attempt", async () => {
  const run = `simulate: true, nodes: 3, time-limit: 2, rate: 50, faults: "at 0.5s pause one for 0.5s"`;
  writeSuite(`retries: 3\ntests: [{ name: a, run: { ${run} }, expect: [throughput > 9000/s] }]`);
  const failed = await here("ci --quiet --seed 5");
  const recorded = ["faults.json", "history.jsonl"].map(readLatest);
  const [, command = ""] = /reproduce {2}npx --no-install kvtest (.*)/.exec(failed.stdout) ?? [];
  expect(command).toBe("ci kvtest.config.yaml --only a --seed 8");
  expect((await here(command)).exitCode).toBe(1);
  expect(["faults.json", "history.jsonl"].map(readLatest)).toEqual(recorded);
  expect(lastLine((await here("ci --shard 2/2")).stderr)).toMatchInlineSnapshot(
    `"--shard 2/2: no test is left for this part (use fewer parts)"`,
  );
});

longTest.each([
  ["--read-from any --write-quorum 0 --replication-delay 200,300", 1],
  ["--write-quorum 0,1", 0],
  ["--read-from leader,any --write-quorum 0 --replication-delay 200", 0],
  // No write is ever acknowledged.
  ["--write-quorum 1,2 --replication-delay 60000 --timeout 1000", expect.toBeOneOf([1, 2])],
])("a sweep exits with 0 only if it can recommend a setting: %s", async (flags, exitCode) => {
  const once = "--nemesis none --runs 1 --jobs 1 --recovery-timeout 5 --seed 1";
  expect((await here(`sweep ${SHORT} ${once} ${flags}`)).exitCode).toEqual(exitCode);
});

longTest("a suite and the command line expect the same things", async () => {
  const run =
    "simulate: true, nemesis: none, nodes: 3, time-limit: 1, rate: 200, workload: list-append, set: isolation=read-committed";
  writeSuite(
    `run: { ${run} }\ntests: [{ name: weak, expect: [read-committed] }, { name: strong, expect: [serializable, converges] }]`,
  );
  const { results } = JSON.parse((await here("ci --seed 1 --jobs 1 --json")).stdout) as {
    results: readonly object[];
  };
  expect(results).toMatchObject([{ outcome: "pass" }, { outcome: "fail" }]);
  const { workload, expectedChecks } = JSON.parse(readLatest("config.json")) as RunConfig;
  const same = planReference({
    workload: "list-append",
    set: { isolation: "read-committed" },
    expect: "serializable,converges",
  });
  expect(same.test).toMatchObject({ workload, expectedChecks });
  expect(
    lastLine((await here("run --workload bank --expect serializable")).stderr),
  ).toMatchInlineSnapshot(
    `"--expect serializable cannot be checked with --workload bank (expected some of bank, converges)"`,
  );
  expect((await here("run --expect serializable")).exitCode).toBe(254);
});
