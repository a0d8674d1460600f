import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { readPart } from "../../src/batch/campaign/campaign-part.js";
import type { CampaignReport } from "../../src/batch/campaign/campaign-report.js";
import { longTest } from "../support/long-tests.js";
import { freshDir, kvtest, kvtestHere } from "./kvtest.js";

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

const campaign = (...args: readonly string[]) => kvtest(["campaign", ...args], dir);
const merge = async (...args: readonly string[]) => {
  const { exitCode, stdout } = await kvtestHere(["campaign", "--merge", ...args, "--json"], dir);
  return { exitCode, report: JSON.parse(stdout) as CampaignReport };
};

longTest(
  "a planted bug is found without further options, and --fail-fast stops there",
  async () => {
    const options = [
      "--simulate",
      "--set",
      "bug=abd-majority-off-by-one",
      "--jobs",
      "1",
      "--runs",
      "500",
    ];
    const { exitCode, stdout } = await campaign(...options, "--fail-fast", "--json");
    const { tests, problems } = JSON.parse(stdout) as CampaignReport;
    expect([exitCode, problems]).toEqual([1, []]);
    expect(tests).toMatchObject([{ invalid: 1 }]);
    expect(tests[0]?.violations[0]).toMatchObject({ repeated: null });
    expect(tests[0]?.violations[0]?.foundAfterMs).toBeGreaterThan(0);
  },
);

longTest("duplicate parts and parts of different campaigns are reported when merged", async () => {
  const raft = [...TESTS, "--mode", "raft", "--runs", "2"];
  for (const out of ["a", "b"]) {
    expect((await campaign("--shard", "1/2", "--out", out, ...raft)).exitCode).toBe(0);
  }
  const duplicate = await merge("a", "b");
  expect(duplicate.exitCode).toBe(2);
  expect(duplicate.report.tests[0]?.runs).toBe(1);
  expect(duplicate.report.problems.join("\n")).toMatch(
    /part 2 of 2.* did not report\npart 1 of 2 was run 2 times/,
  );

  expect((await campaign("--shard", "2/2", "--out", "c", ...raft, "--seed", "9")).exitCode).toBe(0);
  const mixed = await merge("a", "c");
  expect(mixed.exitCode).toBe(2);
  expect(mixed.report.problems.join("\n")).toContain(
    "belong to different campaigns: seed 1, not 9",
  );
  const refused = await campaign("--shard", "1/2", "--out", "a", ...raft, "--seed", "7");
  expect(refused.exitCode).toBe(254);
  expect(refused.stderr).toContain(
    "results-1-of-2.jsonl belongs to another campaign: seed 1, not 7",
  );
});

longTest(
  "a campaign passes only if its file is complete and intact, and its suite is unchanged",
  async () => {
    const suite = join(dir, "kvtest.config.yaml");
    writeFileSync(
      suite,
      "tests: [{ name: calm, run: { simulate: true, nemesis: none, nodes: 3, time-limit: 1 } }]\n",
    );
    const start = (runs: string) => campaign("--runs", runs, "--jobs", "1", "--out", "results");
    expect((await start("3")).exitCode).toBe(0);
    const file = join(dir, "results/results-1-of-1.jsonl");
    const whole = readFileSync(file, "utf8");
    const lines = whole.split(/(?<=\n)/);
    const judge = async (text: string): Promise<string> => {
      writeFileSync(file, text);
      const { exitCode, report } = await merge("results");
      return `${exitCode} ${report.problems.join("; ")}`;
    };
    expect(await judge(lines.slice(0, -1).join(""))).toMatch(
      /^2 .*stopped after 3 runs, before the end of its budget$/,
    );
    expect(await judge(`${whole}{"kind":"beg`)).toMatch(/^2 .*before the end of its budget$/);
    expect(await judge(lines.toSpliced(2, 1).join(""))).toMatch(/^2 .*line 3 is damaged/);
    expect(await judge(whole.replace('"tookMs"', '"tookMz"'))).toMatch(/^2 .*line 3 is damaged/);
    expect(await judge(whole.replace('"valid":1', '"valid":2'))).toMatch(/^2 .*line 3 is damaged/);
    expect((await start("4")).stderr).toContain("line 3 is damaged");
    expect(await judge(whole)).toBe("0 ");

    writeFileSync(
      suite,
      readFileSync(suite, "utf8").replace("nodes: 3", "nodes: 3, read-from: any"),
    );
    expect(await judge(whole)).toBe(
      "2 the results are out of date: kvtest.config.yaml has changed",
    );
    const again = await start("3");
    expect([again.exitCode, again.stderr]).toEqual([
      254,
      expect.stringContaining("kvtest.config.yaml has changed"),
    ]);
  },
);

test("the part number comes from the flag or from the environment of a scheduler, and is never guessed", () => {
  const read = (flag: string | undefined, env: { readonly [name: string]: string }) => {
    const problems: string[] = [];
    const { index, count } = readPart(flag, env, problems);
    return problems[0] ?? `${index} of ${count}`;
  };
  expect(read(undefined, {})).toBe("0 of 1");
  expect(read("3/16", { CI_NODE_INDEX: "1", CI_NODE_TOTAL: "2" })).toBe("2 of 16");
  expect(read(undefined, { SLURM_ARRAY_TASK_ID: "4", SLURM_ARRAY_TASK_COUNT: "4" })).toBe("0 of 4");
  expect(read(undefined, { CI_NODE_TOTAL: "1" })).toBe("0 of 1");
  expect(read(undefined, { JOB_COMPLETION_INDEX: "2", KVTEST_SHARDS: "5" })).toBe("2 of 5");
  expect(read(undefined, { JOB_COMPLETION_INDEX: "2" })).toContain("KVTEST_SHARDS is not set");
  expect(read(undefined, { SLURM_ARRAY_TASK_ID: "4" })).toContain(
    "SLURM_ARRAY_TASK_COUNT is not set",
  );
  const single = { SLURM_ARRAY_TASK_ID: "7", SLURM_ARRAY_TASK_COUNT: "1" };
  expect(read(undefined, single)).toContain('SLURM_ARRAY_TASK_COUNT is "1" (set KVTEST_SHARDS');
  expect(read(undefined, { ...single, KVTEST_SHARDS: "16" })).toBe("7 of 16");
  expect(read("1/99999999999", {})).toContain("with at most 100000");
  expect(read("0/3", {})).toContain('invalid value for --shard: "0/3"');
});
