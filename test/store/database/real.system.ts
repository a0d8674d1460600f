/**
 * Real databases, once each, and under partitions and kills as an ordinary user.
 * `test/soak/databases.soak.ts` tests all settings and known violations.
 */

import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, test } from "vitest";
import { findDetails } from "../../../checker/checks.js";
import { findProgram } from "../../../src/cluster/installed-program.js";
import { repeatIfBusy } from "../../support/repeat-if-busy.js";
import { missingFor } from "./installed.js";
import { runDatabase, runDatabaseAsUser, runDatabaseWithoutNamespaces } from "./run-database.js";

/** For a claim that does not need requests to overlap often. */
const LIGHT = ["--rate", "100"];

test.skipIf(missingFor("etcd"))(
  "etcd stays linearizable while its network is partitioned and nodes are killed",
  async () => {
    const flags = ["--db", "etcd", "--nemesis", "partition,kill", "--time-limit", "8"];
    const { dir, expectedChecks, status, because, version } = await repeatIfBusy((seed) =>
      runDatabaseAsUser(seed, ...flags),
    );
    expect([status, expectedChecks], because).toEqual([
      "valid",
      ["linearizable", "converges", "survived", "completed", "tested"],
    ]);
    expect(version).toMatch(/^3\./);
    expect(existsSync(join(dir, "data"))).toBe(false);
  },
);

test.skipIf(missingFor("etcd"))(
  "a full disk reaches etcd, which is written in Go, without root",
  async () => {
    const flags = [
      "--db",
      "etcd",
      "--time-limit",
      "8",
      "--faults",
      "at 1s disk n2 full for 3s",
      ...LIGHT,
    ];
    const { dir, status, because } = await repeatIfBusy((seed) =>
      runDatabaseAsUser(seed, ...flags),
    );
    expect(status, because).toBe("valid");
    expect(readFileSync(join(dir, "history.jsonl"), "utf8")).toMatch(
      /n2 had [1-9]\d* disk calls affected/,
    );
    expect(readFileSync(join(dir, "logs/n2.log"), "utf8")).toContain("no space left on device");
  },
);

test.skipIf(missingFor("redis"))(
  "Redis loses acknowledged writes when its primary is partitioned",
  async () => {
    const flags = [
      "--db",
      "redis",
      "--expect",
      "linearizable",
      "--faults",
      "at 2s isolate leader for 8s; at 14s kill n1 for 1s",
      ...LIGHT,
    ];
    const { status, because, dir } = await repeatIfBusy((seed) =>
      runDatabaseAsUser(seed, ...flags),
    );
    expect([status, because]).toEqual(["invalid", expect.stringContaining("not linearizable")]);
    // Kept, because it may show the cause.
    expect(existsSync(join(dir, "data"))).toBe(true);
  },
);

test.skipIf(missingFor("redis"))(
  "clients of a healthy Redis with Sentinel go to the primary",
  async () => {
    const { dir } = await runDatabase(1, "--db", "redis", "--time-limit", "4", ...LIGHT);
    const events = readFileSync(join(dir, "history.jsonl"), "utf8").trim().split("\n");
    const refused = events.filter((line) => /"process":\d.*"not-leader/.test(line));
    // Two of three operations would be, if clients stayed on their own nodes.
    expect(refused.length).toBeLessThan(events.filter((line) => line.includes('"ok"')).length / 10);
  },
);

for (const [expected, run] of [
  ["namespaces", runDatabaseAsUser],
  ["proxies", runDatabaseWithoutNamespaces],
] as const) {
  test.skipIf(missingFor("postgres"))(
    `PostgreSQL with ${expected} stays serializable under partitions and kills`,
    async () => {
      const flags = [
        "--db",
        "postgres",
        "--nodes",
        "2",
        "--workload",
        "list-append",
        "--time-limit",
        "8",
        ...LIGHT,
      ];
      const faults = ["--faults", "at 1s isolate n1 for 2s; at 5s kill n1 for 1s"];
      const { status, because, network } = await repeatIfBusy((seed) =>
        run(seed, ...flags, ...faults),
      );
      expect([status, network], because).toEqual(["valid", expected]);
    },
  );
}

test.skipIf(missingFor("postgres"))(
  "PostgreSQL has predicate write skew at repeatable read, and none at serializable",
  async () => {
    const flags = [
      "--db",
      "postgres",
      "--nodes",
      "1",
      "--workload",
      "scan",
      "--expect",
      "serializable",
    ];
    const runAt = (isolation: string) => (seed: number) =>
      runDatabase(
        seed,
        ...flags,
        "--set",
        `isolation=${isolation}`,
        "--rate",
        "500",
        "--operations",
        "1500",
      );
    const weak = await repeatIfBusy(runAt("repeatable-read"));
    // Write skew on rows that were returned is called G2-item.
    expect(
      [weak.status, findDetails(weak.verdicts, "isolation")?.anomalyTypes],
      weak.because,
    ).toEqual(["invalid", expect.arrayContaining(["G2"])]);
    const strong = await repeatIfBusy(runAt("serializable"));
    expect(strong.status, strong.because).toBe("valid");
  },
);

test.skipIf(missingFor("etcd"))(
  "transactions with scans are strictly serializable on etcd",
  async () => {
    const flags = ["--db", "etcd", "--nodes", "1", "--workload", "scan", "--time-limit", "3"];
    const { status, because } = await repeatIfBusy((seed) => runDatabase(seed, ...flags));
    expect(status, because).toBe("valid");
  },
);

test.skipIf(missingFor("redis"))(
  "a Redis server stays linearizable while it rewrites its log",
  async () => {
    const flags = [
      "--db",
      "redis",
      "--set",
      "failover=none",
      "--nodes",
      "1",
      "--nemesis",
      "rewrite-log",
    ];
    const { status, expectedChecks, because } = await repeatIfBusy((seed) =>
      runDatabase(seed, ...flags, "--time-limit", "3"),
    );
    expect([status, expectedChecks], because).toEqual([
      "valid",
      ["linearizable", "converges", "survived", "completed", "tested"],
    ]);
  },
);

/** An ordinary user's PATH does not lead to the programs from conda-forge. */
const binOf = (command: string): readonly string[] => [
  "--db-bin",
  dirname(findProgram(command) ?? ""),
];

test.skipIf(missingFor("mongodb"))(
  "MongoDB with w=1 loses acknowledged writes when its primary is isolated",
  async () => {
    const flags = [
      "--db",
      "mongodb",
      ...binOf("mongod"),
      "--set",
      "w=1",
      "--expect",
      "linearizable",
      "--rate",
      "50",
    ];
    const faults = ["--faults", "at 2s isolate leader for 7s", "--time-limit", "10"];
    const { status, because } = await repeatIfBusy((seed) =>
      runDatabaseAsUser(seed, ...flags, ...faults),
    );
    expect([status, because]).toEqual(["invalid", expect.stringContaining("not linearizable")]);
  },
);

test.skipIf(missingFor("mysql"))(
  "MySQL's repeatable read is not repeatable read, and its replica converges",
  async () => {
    const flags = [
      "--db",
      "mysql",
      ...binOf("mysqld"),
      "--nodes",
      "2",
      "--set",
      "replication=semi-sync",
    ];
    const workload = [
      "--workload",
      "list-append",
      "--set",
      "isolation=repeatable-read",
      "--time-limit",
      "4",
    ];
    const { status, verdicts } = await repeatIfBusy((seed) =>
      runDatabaseAsUser(seed, ...flags, ...workload, "--expect", "repeatable-read,converges"),
    );
    const statusOf = (name: string) => verdicts.find(({ checker }) => checker === name)?.status;
    expect([status, statusOf("isolation"), statusOf("converges")]).toEqual([
      "invalid",
      "invalid",
      "valid",
    ]);
  },
);

test.skipIf(missingFor("redis")).each(["queue", "total-queue"])(
  "replicas that only read need not serve the updates of %s after a trial",
  async (workload) => {
    const flags = `--db redis --set failover=none,reads=any --workload ${workload} --time-limit 2`;
    const { status, because } = await repeatIfBusy((seed) =>
      runDatabase(seed, ...flags.split(" "), "--recovery-timeout", "8", ...LIGHT),
    );
    expect(status, because).toBe("valid");
  },
);
