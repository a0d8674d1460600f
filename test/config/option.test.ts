import { expect, test } from "vitest";
import { parseRunFlags } from "../../src/config/flags.js";
import { duration, type OptionType, parseValue, PERCENT, TIME_RANGE } from "../../src/config/option.js";
import { MODES } from "../../src/config/modes.js";
import { readRunOptions, RUN_OPTIONS } from "../../src/config/run-options.js";

function parse(type: OptionType, text: string): unknown {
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
  expect(["5", "0.1..20", "200ms..2s", "1..2s", "2..1", "1..2..3"].map((text) => parse(TIME_RANGE, text))).toEqual([
    [5, 5],
    [0.1, 20],
    [200, 2000],
    [1000, 2000],
    "invalid",
    "invalid",
  ]);
  expect(["5", "5 %", "%", "101"].map((text) => parse(PERCENT, text))).toEqual([0.05, 0.05, "invalid", "invalid"]);
});

test("every default is a valid value", () => {
  for (const specs of [RUN_OPTIONS, ...Object.values(MODES).map(({ settings }) => settings)])
    for (const [name, spec] of Object.entries(specs))
      if (spec.default !== undefined) expect(parse(spec.type, spec.default), name).not.toBe("invalid");
});

test("--set configures the reference store, also where a setting has a flag", () => {
  expect(
    parseRunFlags({ set: ["mode=raft,pre-vote=off", "election-timeout=1..2s", "fsync=off"], timeout: "2s" }, 1),
  ).toMatchObject({
    value: {
      protocol: { mode: "raft", preVote: false, electionTimeoutMs: [1000, 2000] },
      fsync: false,
      timeoutMs: 2000,
    },
  });
  expect(parseRunFlags({ mode: "abd", set: ["mode=raft", "wait=1", "replicas=3"] }, 1)).toMatchObject({
    problems: [
      "--set mode=raft contradicts --mode abd (expected one of them)",
      expect.stringMatching(/^invalid value for --set: "wait=1" .*other databases need --db/),
      "--set replicas=3 requires --mode quorum",
    ],
  });
});

test("options from a program or a suite become those of the command line, or problems", () => {
  const problems: string[] = [];
  const given = {
    nodes: 3,
    "time-limit": "2s",
    clients: 4,
    nemesis: ["kill", "pause"],
    set: { fsync: false },
    simulate: "yes",
    nodez: 1,
  };
  expect(readRunOptions(given, (name, problem) => problems.push(`${name}: ${problem}`))).toEqual({
    nodes: "3",
    timeLimit: "2s",
    concurrency: "4",
    nemesis: "kill,pause",
    set: ["fsync=false"],
  });
  expect(problems).toEqual([
    "simulate: expected true or false",
    expect.stringMatching(/^nodez: unknown option \(expected one of workload, /),
  ]);
});
