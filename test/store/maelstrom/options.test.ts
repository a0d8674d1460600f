import { expect, test } from "vitest";
import { resolveTest } from "../../../src/config/resolve-test.js";
import type { Given } from "../../../src/core/option.js";
import { createMaelstromDatabase } from "../../../src/store/maelstrom/create-database.js";
import { translateMaelstromOptions } from "../../../src/store/maelstrom/options.js";
import { createTopology } from "../../../src/store/maelstrom/topology.js";
import { shortenLists } from "../../support/wording.js";

function plan(flags: Given) {
  const problems: string[] = [];
  const { options } = translateMaelstromOptions(flags, problems);
  const database = createMaelstromDatabase({ file: "./node", args: [] });
  const resolved = resolveTest({ database, checkers: [], options, origin: null }, 7);
  return resolved.ok
    ? { problems, test: resolved.value.test }
    : { problems: [...problems, ...resolved.problems] };
}

function parse(flags: Given) {
  const { problems, test: planned } = plan({ bin: "./node", ...flags });
  expect(problems).toEqual([]);
  return planned!;
}

test("the defaults are lin-kv on five nodes with one client each for a minute", () => {
  expect(parse({})).toMatchObject({
    workload: { name: "lin-kv" },
    nodes: ["n1", "n2", "n3", "n4", "n5"],
    concurrency: 5,
    rate: 5,
    timeLimitMs: 60_000,
    database: { description: ["written for Maelstrom", "no latency"] },
    nemesis: { faults: [] },
    seed: 7,
  });
  expect(parse({ latency: "5" }).database.description[1]).toContain("(constant)");
  expect(parse({}).database.availability).toBeUndefined();
});

test("--node-count creates nodes n0, n1, ..., and --concurrency 2n creates two clients per node", () => {
  expect(parse({ nodeCount: "3", concurrency: "2n" })).toMatchObject({
    nodes: ["n0", "n1", "n2"],
    concurrency: 6,
  });
});

test("--nemesis partition is ignored for a single node", () => {
  expect(parse({ nodeCount: "1", nemesis: "partition,kill" }).nemesis.faults).toEqual(["kill"]);
});

test("all invalid options are reported together", () => {
  const { problems } = plan({
    workload: "echoes",
    nodeCount: "0",
    concurrency: "n2",
    nemesis: "earthquake",
    consistencyModels: "strong",
    availability: "2",
  });
  expect(
    problems.map((problem) => problem.replace(/(: "[^"]*").*/, "$1")).map(shortenLists),
  ).toMatchInlineSnapshot(`
    [
      "invalid value for --node-count: "0"",
      "--bin is missing (expected the program of a node, such as --bin ./echo.py)",
      "invalid value for --availability: "2"",
      "--consistency-models: strong: unknown isolation level (expected one of read-uncommitted, strong-session-read-uncommitted, strong-read-uncommitted, …, strict-serializable)",
      "invalid value for --concurrency: "n2"",
      "invalid value for --workload: "echoes"",
      "invalid value for --nemesis: "earthquake"",
    ]
  `);
});

test.each([
  ["grid", { a: ["d", "b"], b: ["e", "c", "a"], c: ["b"], d: ["a", "e"], e: ["b", "d"] }],
  ["line", { a: ["b"], b: ["a", "c"], c: ["b", "d"], d: ["c", "e"], e: ["d"] }],
  ["tree", { a: ["b", "c"], b: ["a", "d", "e"], c: ["a"], d: ["b"], e: ["b"] }],
  ["tree4", { a: ["b", "c", "d", "e"], b: ["a"], c: ["a"], d: ["a"], e: ["a"] }],
] as const)("topology %s", (topology, neighbours) => {
  expect(createTopology(topology, ["a", "b", "c", "d", "e"])).toEqual(neighbours);
});
