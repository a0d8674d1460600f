import { expect, test } from "vitest";
import { WORKLOADS } from "../../src/core/workload/presets.js";
import { listMethods } from "../../src/core/workload/workload.js";
import { parseConfigFile } from "../../src/result/directory/config-file.js";
import { shortenLists } from "../support/wording.js";
import { listProblems, planReference } from "./plan-test.js";
import { addHeader, planStore } from "./store-of.js";

const configOf = (options: object) => planReference(options).test;

test("the defaults are leader mode with majority writes and no faults", () => {
  expect(planStore({}).protocol).toMatchObject({
    mode: "leader",
    leader: "n1",
    writeQuorum: 2,
    readFrom: "leader",
  });
  expect(configOf({})).toMatchObject({
    seed: 1,
    nodes: ["n1", "n2", "n3", "n4", "n5"],
    nemesis: { faults: [] },
    expectedChecks: ["linearizable", "converges"],
  });
});

test("a leader's write quorum counts followers, a leaderless one counts replicas", () => {
  expect(planStore({ writeQuorum: "all" }).protocol).toMatchObject({ writeQuorum: 4 });
  expect(planStore({ mode: "quorum", writeQuorum: "all" }).protocol).toMatchObject({
    writeQuorum: 5,
  });
  expect(planStore({ mode: "quorum", writeQuorum: "majority" }).protocol).toMatchObject({
    writeQuorum: 3,
  });
  expect(planStore({ writeQuorum: "0" }).protocol).toMatchObject({ writeQuorum: 0 });
});

test("an impossible quorum is reported with the accepted range", () => {
  expect(listProblems({ mode: "quorum", nodes: "3", writeQuorum: "4" })).toMatchInlineSnapshot(`
    [
      "invalid value for --write-quorum: "4" (expected 1..3 replicas, "majority" or "all")",
    ]
  `);
  expect(listProblems({ nodes: "3", writeQuorum: "3" })).toMatchInlineSnapshot(`
    [
      "invalid value for --write-quorum: "3" (expected 0..2 follower acknowledgements, "majority" or "all")",
    ]
  `);
  expect(listProblems({ mode: "quorum", readQuorum: "0" })).toHaveLength(1);
});

test("all problems are reported at once", () => {
  const problems = listProblems({
    nodes: "0",
    workload: "blank",
    nemesis: "partition,earthquake",
    rate: "fast",
    timeLimit: "soon",
  });
  expect(problems.map((problem) => problem.match(/--[\w-]+/)?.[0])).toEqual([
    "--nodes",
    "--time-limit",
    "--rate",
    "--workload",
    "--nemesis",
  ]);
});

test("every remote host runs one node", () => {
  expect(configOf({ hosts: "db-1, db-2,db-3" })).toMatchObject({
    network: "hosts",
    nodes: ["n1", "n2", "n3"],
  });
  expect(
    listProblems({
      hosts: "db-1,-o,db-1",
      via: "ssh",
      nodes: "2",
      network: "direct",
      simulate: true,
    }),
  ).toMatchInlineSnapshot(`
    [
      "invalid value for --hosts: "db-1,-o,db-1" (expected different names of hosts, such as db-1,db-2,db-3)",
      "invalid value for --via: "ssh" (expected a command with {} for the name of the host, such as ssh {})",
      "--nodes 2 does not match --hosts, which names 3 (each host runs one node)",
      "--network direct cannot be combined with --hosts",
      "--hosts cannot be combined with --simulate (a simulated cluster has no network)",
    ]
  `);
  expect(listProblems({ via: "ssh {}" })).toEqual(['--via "ssh {}" requires --hosts']);
});

test.each([
  ["is named twice", "db-1,db-2,db-1"],
  ["looks like an option of ssh", "db-1,-o,db-3"],
])("a host that %s is rejected", (_, hosts) => {
  expect(listProblems({ hosts })).toEqual([expect.stringContaining("invalid value for --hosts")]);
});

test("a flag without an effect is rejected", () => {
  expect(listProblems({ mode: "quorum", readFrom: "any" })).toHaveLength(1);
  expect(listProblems({ mode: "leader", set: { versioning: "lww" } })).toHaveLength(1);
  expect(listProblems({ readQuorum: "2" })).toHaveLength(1);
  expect(
    listProblems({ workload: "unique-register", set: { "workload.values": "9" } }),
  ).toHaveLength(1);
  expect(listProblems({ set: { "partition.patterns": "one" } })).toHaveLength(1);
  expect(listProblems({ nodes: "1", nemesis: "partition" })[0]).toMatchInlineSnapshot(
    `"--nemesis partition requires --nodes 2 or more, or --set partition.patterns=clients (a single node has no peers)"`,
  );
  expect(
    listProblems({
      nodes: "1",
      nemesis: "partition",
      set: { "partition.patterns": "clients,one" },
    }),
  ).toHaveLength(1);
  expect(
    listProblems({ nodes: "1", nemesis: "partition", set: { "partition.patterns": "clients" } }),
  ).toEqual([]);
  expect(
    listProblems({
      nodes: "1",
      nemesis: "partition,delay",
      set: { "partition.patterns": "clients" },
    }),
  ).toHaveLength(1);
});

test("the register workload has no cas in abd mode", () => {
  expect(configOf({ mode: "abd" })).toMatchObject({
    database: { settings: { mode: "abd" } },
    workload: { options: { cas: false } },
  });
  expect(configOf({}).workload.options["cas"]).toBeUndefined();
  expect(listProblems({ mode: "abd", writeQuorum: "2", workload: "bank" })).toHaveLength(2);
});

test("a planted bug requires its mode", () => {
  expect(planStore({ mode: "abd", set: { bug: "abd-no-query" } }).bug).toBe("abd-no-query");
  expect(planStore({}).bug).toBeUndefined();
  expect(listProblems({ set: { bug: "abd-no-query" } })).toMatchInlineSnapshot(`
    [
      "--set bug=abd-no-query requires --mode abd",
    ]
  `);
  expect(listProblems({ set: { bug: "none-such" } })).toMatchInlineSnapshot(`
    [
      "invalid value for --set bug: "none-such" (expected one of leader-no-version-check, raft-no-election-restriction, raft-ack-before-quorum, raft-conflict-not-truncated, raft-no-read-index, quorum-read-ignores-replies, quorum-read-repair-overwrites, gossip-last-arrival-wins, sequencer-read-without-waiting, abd-majority-off-by-one, abd-no-query, abd-no-write-back)",
    ]
  `);
});

test("times without a unit are seconds", () => {
  expect(
    ["10", "10s", "1500ms", "2m"].map((timeLimit) => configOf({ timeLimit }).timeLimitMs),
  ).toEqual([10_000, 10_000, 1500, 120_000]);
  expect(listProblems({ timeLimit: "-1" })).toHaveLength(1);
  expect(listProblems({ timeLimit: "" })).toHaveLength(1);
});

test("a replication delay is a range in milliseconds", () => {
  expect(planStore({ replicationDelay: "0.1..1000" }).protocol.replicationDelayMs).toEqual([
    0.1, 1000,
  ]);
  expect(planStore({ replicationDelay: "5" }).protocol.replicationDelayMs).toEqual([5, 5]);
  expect(listProblems({ replicationDelay: "9..1" })).toHaveLength(1);
});

test("config.json can be read back, and every invalid field is reported", () => {
  const config = addHeader(configOf({ nemesis: "kill", mode: "quorum" }));
  expect(parseConfigFile(JSON.stringify(config))).toEqual({ ok: true, value: config });
  const planted = addHeader(configOf({ mode: "abd", set: { bug: "abd-no-query" } }));
  expect(parseConfigFile(JSON.stringify(planted))).toEqual({ ok: true, value: planted });
  const damaged = parseConfigFile(JSON.stringify({ ...config, seed: -1, nodes: [] }));
  expect(damaged.ok ? [] : damaged.problems.map((problem) => problem.split(":")[0])).toEqual([
    "seed",
    "nodes",
  ]);
  expect(parseConfigFile("{").ok).toBe(false);
});

test("a transactional workload has its own flags, and expects what its isolation level promises", () => {
  expect(configOf({ workload: "list-append" })).toMatchObject({
    workload: {
      name: "list-append",
      options: { keyDist: "exponential", minTxnLength: 1, maxWritesPerKey: 256 },
      check: { consistency: ["strict-serializable"] },
    },
    expectedChecks: ["isolation", "converges"],
  });
  for (const [isolation, consistency] of [
    ["serializable", "strict-serializable"],
    ["snapshot-isolation", "strong-snapshot-isolation"],
    ["read-committed", "read-committed"],
    ["read-uncommitted", "read-uncommitted"],
  ] as const) {
    expect(configOf({ workload: "list-append", set: { isolation } }).workload.check).toMatchObject({
      consistency: [consistency],
    });
  }
  expect(
    configOf({ workload: "rw-register", set: { "workload.key-dist": "uniform" } }).workload.options,
  ).toMatchObject({ keyDist: "uniform" });
  expect(
    configOf({ workload: "list-append", expect: "snapshot-isolation, PL-2" }).workload.check,
  ).toMatchObject({
    consistency: ["snapshot-isolation", "PL-2"],
  });
  expect(
    configOf({
      workload: "bank",
      set: { "workload.accounts": 3, "workload.negative-balances": true },
    }),
  ).toMatchObject({
    workload: {
      name: "bank",
      options: { accounts: 3, total: 100, maxTransfer: 5, negativeBalances: true },
    },
    expectedChecks: ["bank", "converges"],
  });
  expect(configOf({ workload: "long-fork" }).workload).toMatchObject({
    name: "long-fork",
    options: { groupSize: 4 },
  });
  expect(configOf({ workload: "set-full", expect: "set-full" }).expectedChecks).toEqual([
    "set-full",
  ]);
});

test("register workloads accept a mix of operations and a consistency model", () => {
  expect(
    configOf({ set: { "workload.mix": "read:50,write:25,cas:25" }, expect: "causal,converges" }),
  ).toMatchObject({
    workload: {
      options: { mix: { read: 50, write: 25, cas: 25 } },
      check: { consistency: ["causal"] },
    },
    expectedChecks: ["consistency", "converges"],
  });
  expect(listProblems({ set: { "workload.mix": "read:50,delete:50" } })).toMatchInlineSnapshot(`
    [
      "invalid value for --set workload.mix: "read:50,delete:50" (expected shares, such as read:10,write:10,cas:10)",
    ]
  `);
  expect(listProblems({ workload: "bank", set: { "workload.mix": "read:1" } })).toHaveLength(1);
});

test("the check of a workload is expected also at isolation levels that do not promise it", () => {
  expect(
    configOf({ workload: "bank", set: { isolation: "read-committed" } }).expectedChecks,
  ).toEqual(["bank", "converges"]);
  expect(
    configOf({ workload: "bank", set: { isolation: "read-committed" }, expect: "bank" })
      .expectedChecks,
  ).toEqual(["bank"]);
  expect(
    configOf({ workload: "bank", set: { isolation: "snapshot-isolation" } }).expectedChecks,
  ).toEqual(["bank", "converges"]);
  expect(
    configOf({ workload: "list-append", set: { isolation: "read-committed" } }).expectedChecks,
  ).toEqual(["isolation", "converges"]);
});

test("the configuration has an isolation level only if one was given", () => {
  expect(planStore({ workload: "bank" }).protocol).not.toHaveProperty("isolation");
  expect(
    planStore({ workload: "bank", set: { isolation: "read-committed" } }).protocol,
  ).toMatchObject({
    isolation: "read-committed",
  });
});

test("flags that cannot be combined with a transactional workload are all rejected at once", () => {
  const problems = listProblems({
    workload: "list-append",
    expect: "PRAM,fresh",
    set: { "workload.keys": 4, "workload.min-txn-length": 5, "workload.max-txn-length": 2 },
    readFrom: "quorum",
  });
  expect(problems).toEqual(
    ["workload.keys", "workload.min-txn-length", "--read-from", "--expect", "--expect"].map(
      (name) => expect.stringContaining(name),
    ),
  );
  expect(listProblems({ workload: "bank", mode: "quorum" })).toHaveLength(1);
  expect(
    listProblems({ workload: "register", set: { isolation: "snapshot-isolation" } }),
  ).toHaveLength(1);
  expect(listProblems({ workload: "bank", set: { isolation: "chaos" } })).toHaveLength(1);
  expect(listProblems({ workload: "counter", set: { "workload.group-size": 3 } })).toHaveLength(1);
  expect(listProblems({ workload: "register", expect: "bank" })).toHaveLength(1);
  expect(listProblems({ mode: "quorum", set: { isolation: "snapshot-isolation" } })).toHaveLength(
    1,
  );
});

test("config.json of every workload can be read back, and an unknown field is reported", () => {
  for (const [workload, preset] of WORKLOADS) {
    const methods = listMethods(preset());
    // The reference store has no watches, locks and logs.
    if (!methods.every((method) => ["read", "write", "cas", "transact"].includes(method))) continue;
    const isolation = methods.includes("transact")
      ? { set: { isolation: "snapshot-isolation" } }
      : {};
    const config = addHeader(configOf({ workload, ...isolation }));
    expect(parseConfigFile(JSON.stringify(config))).toEqual({ ok: true, value: config });
    const odd = parseConfigFile(
      JSON.stringify({ ...config, workload: { ...config.workload, odd: 1 } }),
    );
    expect(odd.ok).toBe(false);
  }
});

test("parameters configure the faults, and are rejected without faults", () => {
  expect(
    configOf({
      nemesis: "partition,delay,pause",
      set: ["delay.latency=50..500", "partition.modes=drop,reset", "flap.rate=0.5"],
    }).nemesis,
  ).toMatchObject({
    params: {
      "delay.latency": [50, 500],
      "partition.modes": ["drop", "reset"],
      "flap.rate": [0.5, 0.5],
    },
  });
  expect(
    listProblems({
      nemesis: "kill",
      set: ["delay.latency=5", "clock.colour=red", "flap.rate=2"],
    }).map(shortenLists),
  ).toMatchInlineSnapshot(`
    [
      "invalid value for --set: "clock.colour=red" (the nemesis has partition.patterns, partition.modes, flap.time, …, damage.bytes)",
      "invalid value for --set flap.rate: "2" (expected LOW..HIGH or a number from 0 to 1)",
      "--set delay.latency=5 requires --nemesis delay",
      "--set flap.rate=2 requires --nemesis partition or pause",
    ]
  `);
  expect(listProblems({ set: ["flap.rate=0", "flap.rate=1", "flap.rate"] })).toMatchInlineSnapshot(`
    [
      "--set: flap.rate has several values: flap.rate=0, flap.rate=1 (expected one)",
      "invalid value for --set: "flap.rate" (expected NAME=VALUE)",
    ]
  `);
  expect(listProblems({ set: ["disk.time=5"] })).toHaveLength(1);
  expect(listProblems({ nemesis: "kill", faults: "x.yaml" })).toMatchInlineSnapshot(`
    [
      "--faults x.yaml cannot be combined with --nemesis kill (a schedule names all its faults, so leave these out of nemesis)",
    ]
  `);
});

test("the fault configuration can be read back from config.json", () => {
  const config = addHeader(
    configOf({
      nemesis: "delay,clock",
      set: ["clock.skews=bump", "clock.offset=5..10"],
    }),
  );
  expect(parseConfigFile(JSON.stringify(config))).toEqual({ ok: true, value: config });
});
