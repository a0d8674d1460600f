import { expect, test } from "vitest";
import type * as z from "zod";
import { normalizeOptions, TEST_OPTIONS } from "../../src/config/options.js";
import { duration, type Options, parseValue, readMeta, timeRange } from "../../src/core/option.js";
import { WORKLOADS } from "../../src/core/workload/presets.js";
import { MODES } from "../../src/store/reference/modes/modes.js";
import { shortenLists } from "../support/wording.js";
import { listProblems, planReference } from "./plan-test.js";
import { planStore } from "./store-of.js";

function parse(type: z.ZodType, text: string): unknown {
  const problems: string[] = [];
  const value = parseValue("--x", text, type, problems);
  return problems.length === 0 ? value : "invalid";
}

test("every duration accepts units", () => {
  const texts = ["2", "2ms", "1.5s", "2m", "1h", "", "2d", "-1", "s"];
  const invalid = Array(4).fill("invalid");
  expect(texts.map((text) => parse(duration({ min: 0, max: 3600 }, "s"), text))).toEqual([
    2000,
    2,
    1500,
    120_000,
    3_600_000,
    ...invalid,
  ]);
  expect(texts.map((text) => parse(duration({ min: 0, max: 2000 }, "ms"), text))).toEqual([
    2,
    2,
    1500,
    "invalid",
    "invalid",
    ...invalid,
  ]);
  expect(
    ["5", "0.1..20", "200ms..2s", "1..2s", "2..1", "1..2..3"].map((text) =>
      parse(timeRange({ min: 0, max: 60_000 }), text),
    ),
  ).toEqual([[5, 5], [0.1, 20], [200, 2000], [1000, 2000], "invalid", "invalid"]);
});

test("every default is a valid value", () => {
  const all: readonly Options[] = [
    TEST_OPTIONS,
    ...Object.values(MODES).map(({ settings }) => settings),
    ...[...WORKLOADS.values()].map(({ options }) => options),
  ];
  for (const [name, schema] of all.flatMap((options) => Object.entries(options))) {
    expect(schema.safeParse(readMeta(schema).default).success, name).toBe(true);
  }
});

test("--set configures the reference store, also where a setting has a flag", () => {
  const options = {
    set: ["mode=raft,pre-vote=off", "election-timeout=1..2s", "fsync=off"],
    timeout: "2s",
  };
  expect(planStore(options)).toMatchObject({
    protocol: { mode: "raft", preVote: false, electionTimeoutMs: [1000, 2000] },
    fsync: false,
  });
  expect(planReference(options).test.timeoutMs).toBe(2000);
  expect(
    listProblems({ mode: "abd", set: ["mode=raft", "wait=1", "replicas=3"] }).map(shortenLists),
  ).toMatchInlineSnapshot(`
    [
      "--set mode=raft contradicts --mode abd (expected one of them)",
      "invalid value for --set: "wait=1" (the reference store has quorum-timeout, fsync, bug, …, other databases need --db)",
      "--set replicas=3 requires --mode quorum",
    ]
  `);
});

test("options from a program or a suite get their names in camel case, or are problems", () => {
  const problems: string[] = [];
  const given = {
    nodes: 3,
    "time-limit": "2s",
    concurrency: 4,
    nemesis: ["kill", "pause"],
    set: { fsync: false },
    simulate: "yes",
    nodez: 1,
  };
  expect(normalizeOptions(given, (problem) => problems.push(problem))).toEqual({
    nodes: 3,
    timeLimit: "2s",
    concurrency: 4,
    nemesis: ["kill", "pause"],
    set: { fsync: false },
    simulate: "yes",
  });
  expect(problems.map(shortenLists)).toMatchInlineSnapshot(`
    [
      "nodez: unknown option (expected one of workload, time-limit, operations, …, via)",
    ]
  `);
  expect(listProblems({ simulate: "yes" })).toMatchInlineSnapshot(`
    [
      "invalid value for --simulate: "yes" (expected true or false)",
    ]
  `);
});
