import { expect, test } from "vitest";
import { parseNodeConfig } from "../../../src/reference/server/config.js";
import type { NodeConfig } from "../../../src/reference/server/protocol/wire.js";
import { abdConfig, leaderConfig, quorumConfig, raftConfig } from "./protocol/single-node.js";

const valid: NodeConfig = {
  name: "n1",
  host: "127.0.0.1",
  port: 0,
  httpPort: 0,
  dataDir: "/tmp/x",
  peers: [
    { name: "n2", host: "127.0.0.1", port: 20_001 },
    { name: "n3", host: "127.0.0.1", port: 20_002 },
  ],
  fsync: true,
  seed: 1,
  protocol: leaderConfig(),
};

const problemsOf = (config: unknown): readonly string[] => {
  const parsed = parseNodeConfig(JSON.stringify(config));
  return parsed.ok ? [] : parsed.problems;
};

test("a valid configuration is accepted unchanged", () => {
  expect(parseNodeConfig(JSON.stringify(valid))).toEqual({ ok: true, config: valid });
  expect(problemsOf({ ...valid, protocol: quorumConfig({ replicationDelayMs: [0.1, 1000] }) })).toEqual([]);
  expect(
    problemsOf({ ...valid, protocol: leaderConfig({ isolation: "snapshot-isolation", txnStepDelayMs: [0, 3] }) }),
  ).toEqual([]);
  expect(problemsOf({ ...valid, peers: [], protocol: leaderConfig({ writeQuorum: 0, readQuorum: 1 }) })).toEqual([]);
});

test("all problems are reported at once, with the field, the value and the accepted values", () => {
  const invalid = { ...valid, name: "", port: -1, fsync: "yes", seed: 0.5, protocol: leaderConfig({ writeQuorum: 3 }) };
  expect(problemsOf(invalid)).toEqual([
    'name is "", expected a name',
    "port is -1, expected 0 (any) .. 65535",
    'fsync is "yes", expected true or false',
    "seed is 0.5, expected a whole number",
    'protocol.leader is "n1", expected the name of a node',
    "protocol.writeQuorum is 3, expected a whole number 0 .. 2",
  ]);
});

test("previousStarts, unixSocket and the paths of peers are validated", () => {
  const [first, ...rest] = valid.peers;
  const config = { ...valid, previousStarts: 2, unixSocket: true, peers: [{ ...first!, path: "\0n2" }, ...rest] };
  expect(problemsOf(config)).toEqual([]);
  expect(
    problemsOf({ ...config, previousStarts: -1, unixSocket: "yes", peers: [{ ...first!, path: "" }, ...rest] }),
  ).toEqual([
    "previousStarts is -1, expected a whole number, 0 or more",
    'unixSocket is "yes", expected true or false',
    'peers[0].path is "", expected a Unix socket',
  ]);
});

test("every setting of the protocols is validated", () => {
  const invalid = [
    leaderConfig({ leader: "n9" }),
    leaderConfig({ readQuorum: 0 }),
    leaderConfig({ readFrom: "follower" as "any" }),
    leaderConfig({ quorumTimeoutMs: 0 }),
    leaderConfig({ replicationDelayMs: [5, 1] }),
    leaderConfig({ isolation: "chaos" as "snapshot-isolation" }),
    leaderConfig({ txnStepDelayMs: [-1, 1] }),
    quorumConfig({ readQuorum: 4 }),
    quorumConfig({ writeQuorum: 0 }),
    quorumConfig({ versioning: "none" as "lww" }),
    quorumConfig({ readRepair: "on" as unknown as boolean }),
    { ...quorumConfig(), mode: "chain" },
    raftConfig({ electionTimeoutMs: [0, 5] }),
    raftConfig({ heartbeatMs: 0 }),
    raftConfig({ read: "stale" as "index" }),
    raftConfig({ leaseClockBound: 1 }),
    raftConfig({ snapshotEvery: 0 }),
    raftConfig({ voters: ["n1", "n9"] }),
  ];
  expect(invalid.map((protocol) => problemsOf({ ...valid, protocol }).length)).toEqual(invalid.map(() => 1));
});

test("a planted bug must belong to the mode", () => {
  expect(problemsOf({ ...valid, protocol: abdConfig(), bug: "abd-no-query" })).toEqual([]);
  expect(problemsOf({ ...valid, bug: "abd-no-query" })).toEqual([
    'bug is "abd-no-query", expected a planted bug of mode "leader"',
  ]);
  expect(problemsOf({ ...valid, protocol: abdConfig(), bug: "abd-no-rest" })).toHaveLength(1);
  expect(problemsOf({ ...valid, protocol: { ...abdConfig(), quorumTimeoutMs: 0 } })).toHaveLength(1);
});

test("peers must be other nodes with a port", () => {
  const peers = [{ name: "n1", host: "127.0.0.1", port: 20_000 }, { name: "n2", host: "", port: 0 }, 7];
  expect(problemsOf({ ...valid, peers, protocol: leaderConfig({ readQuorum: 1 }) })).toEqual([
    'peers[0].name is "n1", expected a name that no other node has',
    'peers[1].host is "", expected an address',
    "peers[1].port is 0, expected 1 .. 65535",
    "peers[2] is 7, expected an object",
  ]);
});

const problem = (text: string | undefined): string => {
  const parsed = parseNodeConfig(text);
  return parsed.ok ? "" : (parsed.problems[0] ?? "");
};

test("a missing argument, invalid JSON and a value that is not an object have different messages", () => {
  expect(problem(undefined)).toMatch(/^no argument/);
  expect(problem("{")).toMatch(/^the argument is not JSON/);
  expect(problem("[]")).toBe("the argument is not a JSON object");
});
