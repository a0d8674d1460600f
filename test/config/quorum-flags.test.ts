import { expect, test } from "vitest";
import { parseConfigFile } from "../../src/result/directory/config-file.js";
import { describeProtocol } from "../../src/store/reference/reference.js";
import { configureStore } from "../../src/store/reference/settings.js";
import { listProblems, planReference } from "./plan-test.js";
import { addHeader, planStore } from "./store-of.js";

const quorum = (set: object) => planStore({ mode: "quorum", set });
const problemsOf = (set: object, mode = "quorum") => listProblems({ mode, set });

const ALL = {
  replicas: "3",
  virtualNodes: "8",
  versioning: "vector-clock",
  siblings: "merge",
  sloppyQuorum: true,
  hintedHandoff: "100",
  antiEntropy: "200",
  membership: "50",
  tombstoneGc: "3000",
  tombstoneConfirm: false,
  versionsMax: "10",
};

test("the optional parts are off by default", () => {
  const parsed = quorum({});
  expect(parsed.protocol).toEqual({
    mode: "quorum",
    readQuorum: 3,
    writeQuorum: 3,
    versioning: "lww",
    readRepair: true,
    replicationDelayMs: null,
    quorumTimeoutMs: 500,
  });
});

test("every optional part has a flag, and quorums refer to the N replicas of a key", () => {
  const parsed = quorum(ALL);
  expect(parsed.protocol).toEqual({
    mode: "quorum",
    readQuorum: 2,
    writeQuorum: 2,
    versioning: "vector-clock",
    readRepair: true,
    replicationDelayMs: null,
    quorumTimeoutMs: 500,
    replicas: 3,
    virtualNodes: 8,
    siblings: "merge",
    sloppyQuorum: true,
    hintedHandoffMs: 100,
    antiEntropyMs: 200,
    membershipMs: 50,
    tombstoneGcMs: 3000,
    tombstoneConfirm: false,
    versionsMax: 10,
  });
});

test("config.json and the report accept the parsed configuration", () => {
  const set = { ...ALL, "workload.delete-rate": 0.3 };
  const { protocol } = quorum(set);
  const read = parseConfigFile(
    JSON.stringify(addHeader(planReference({ mode: "quorum", set }).test)),
  );
  expect(read.ok && configureStore(read.value.database.settings, read.value, []).protocol).toEqual(
    protocol,
  );
  expect(describeProtocol(protocol, 5).join("; ").replaceAll(/\s/g, " ")).toMatchInlineSnapshot(
    `"leaderless, N = 3 of 5, R = 2, W = 2; vector clocks with siblings; siblings are merged; read repair on; sloppy quorum; hinted handoff every 100 ms; anti-entropy every 200 ms; gossip every 50 ms; tombstones collected after 3.00 s; whatever others hold; version vectors of at most 10"`,
  );
});

test("invalid values are reported with the accepted ones", () => {
  expect(problemsOf({ replicas: "6" })).toMatchInlineSnapshot(`
    [
      "invalid value for --set replicas: "6" (expected an integer from 1 to 5)",
    ]
  `);
  expect(problemsOf({ replicas: "3", writeQuorum: "4" })).toMatchInlineSnapshot(`
    [
      "invalid value for --write-quorum: "4" (expected 1..3 replicas, "majority" or "all")",
    ]
  `);
  for (const flag of ["hintedHandoff", "antiEntropy", "membership", "tombstoneGc"] as const) {
    expect(problemsOf({ [flag]: "soon" }), flag).toHaveLength(1);
    expect(problemsOf({ [flag]: "off" }), flag).toEqual([]);
  }
  expect(
    problemsOf({ versioning: "vector-clock", siblings: "all", versionsMax: "0" }),
  ).toHaveLength(2);
  expect(problemsOf({ "workload.delete-rate": "2" })).toHaveLength(1);
});

test("flags without an effect in this combination or mode are rejected", () => {
  expect(problemsOf({ sloppyQuorum: "on" })).toMatchInlineSnapshot(`
    [
      "--set sloppy-quorum=on requires --set replicas below 5 (otherwise every node holds every key)",
    ]
  `);
  expect(problemsOf({ virtualNodes: "4" })).toHaveLength(1);
  expect(problemsOf({ siblings: "lww", versionsMax: "3" })).toHaveLength(2);
  expect(problemsOf({ tombstones: false, tombstoneGc: "100" })).toHaveLength(1);
  expect(problemsOf({ tombstoneConfirm: false })).toHaveLength(1);
  expect(problemsOf(ALL, "abd")).toHaveLength(11);
});

test("a quorum larger than the number of replicas is reported together with other problems", () => {
  expect(
    problemsOf({ replicas: "3", writeQuorum: "4", versioning: "vector-clock", siblings: "x" }),
  ).toHaveLength(2);
});
