/**
 * Random transactions at each isolation level under faults, verified by the checkers of their
 * workloads.
 */

import { describe, expect, test } from "vitest";
import { checkIsolation } from "../../../../../checker/check-isolation.js";
import type { TransactionWorkload } from "../../../../../checker/history/transaction-columns.js";
import { fromOperations } from "../../../../../checker/history/transactions.js";
import { pairEvents } from "../../../../../checker/index.js";
import { checkWorkload } from "../../../../../checker/workload/workload.js";
import { workloads } from "../../../../../src/core/workload/presets.js";
import type { Workload } from "../../../../../src/core/workload/workload.js";
import { createCore } from "../../../../../src/store/reference/server/create-core.js";
import type { Core, Members } from "../../../../../src/store/reference/server/protocol/protocol.js";
import type { Simulation } from "../../../../../src/store/reference/server/protocol/simulate.js";
import type {
  Isolation,
  Json,
  LeaderConfig,
  Reply,
} from "../../../../../src/store/reference/server/protocol/wire.js";
import { longTest } from "../../../../support/long-tests.js";
import { rounds } from "../../../../support/rounds.js";
import { type ClusterSimulationResult, simulateCluster } from "../hunt/simulate-cluster.js";
import { agree, type Dump, firstWithout, isAtomic, type Simulated } from "./simulated.js";
import { leaderConfig } from "./single-node.js";

const SEEDS = rounds(50);
/** Maximum number of seeds to find an anomaly that a level allows. */
const SEEDS_MAX = 200;

const protocolOf = (isolation: Isolation, settings: Partial<LeaderConfig> = {}): LeaderConfig =>
  leaderConfig({ isolation, quorumTimeoutMs: 150, compactAfter: 30, ...settings });
const LEVELS = [
  "serializable",
  "snapshot-isolation",
  "read-committed",
  "read-uncommitted",
] as const;

const cycles = (name: TransactionWorkload, keyCount = 3): Workload =>
  (name === "list-append" ? workloads.listAppend : workloads.rwRegister)({
    keyCount,
    keyDist: "uniform",
    maxWritesPerKey: 1000,
  });
const transactions = (
  protocol: LeaderConfig,
  name: TransactionWorkload,
  more: Partial<Simulated> = {},
): Simulated => ({
  protocol,
  workload: cycles(name),
  clients: 6,
  durationMs: 800,
  rate: 800,
  ...more,
});

/** The anomalies of a run, and the models that they refute. */
function anomaliesIn(
  { events }: ClusterSimulationResult,
  { workload }: Simulated,
): ReadonlySet<string> {
  const name = workload?.name as TransactionWorkload;
  const { details } = checkIsolation(fromOperations(pairEvents(events).operations, name), {
    workload: name,
  });
  expect(details.problems).toEqual([]);
  return new Set([...details.anomalyTypes, ...details.not, ...details.alsoNot]);
}

/**
 * The anomalies and refuted models of this many seeds, or of as many as it takes to see the
 * expected ones.
 */
async function search(simulated: Simulated, seeds: number, expected: readonly string[] = []) {
  const seen = new Set<string>();
  const counts: { [what: string]: number } = {};
  for (let seed = 1; seed <= seeds; seed++) {
    const run = await simulateCluster({ ...simulated, seed });
    for (const what of anomaliesIn(run, simulated)) seen.add(what);
    for (const [what, n] of Object.entries(run.counts)) counts[what] = (counts[what] ?? 0) + n;
    if (expected.length > 0 && expected.every((what) => seen.has(what))) break;
  }
  return { seen, counts };
}

/** Nodes that receive transactions of a single read or write as plain requests. */
const withSingles =
  (protocol: LeaderConfig) =>
  (members: Members): Core => {
    const core = createCore(protocol, members);
    const singles = new Map<number, "r" | "w">();
    return {
      step: (input) => {
        if (
          input.kind === "request" &&
          input.request.op === "txn" &&
          input.request.ops.length === 1
        ) {
          const [[f, key, value]] = input.request.ops as readonly [
            readonly ["r" | "w", string, Json],
          ];
          if (f === "r" || f === "w") {
            singles.set(input.id, f);
            const request =
              f === "r" ? ({ op: "read", key } as const) : ({ op: "write", key, value } as const);
            return core.step({ ...input, request }).map((effect) => {
              if (effect.kind !== "reply" || effect.id !== input.id || !effect.reply.ok) {
                return effect;
              }
              return { ...effect, reply: asTransaction(f, key, value, effect.reply) };
            });
          }
        }
        return core.step(input);
      },
    };
  };

const asTransaction = (
  f: "r" | "w",
  key: string,
  value: Json,
  reply: Reply & { readonly ok: true },
): Reply => ({
  ok: true,
  value: [[f, key, f === "r" ? reply.value : value]],
});

describe("serializable", () => {
  for (const name of ["list-append", "rw-register"] as const) {
    test(`${name}: no anomaly under kill, pause, partition, lost and duplicated messages`, async () => {
      const { seen, counts } = await search(transactions(protocolOf("serializable"), name), SEEDS);
      expect([...seen]).toEqual([]);
      const { kill = 0, pause = 0, isolate = 0 } = counts;
      expect(kill + pause + isolate).toBeGreaterThan(SEEDS);
      for (const what of ["txn ok", "txn conflict"]) {
        expect(counts[what], what).toBeGreaterThan(SEEDS);
      }
    });
  }

  test("no anomaly with delayed replication and slow transactions", async () => {
    const protocol = protocolOf("serializable", {
      replicationDelayMs: [0.1, 80],
      txnStepDelayMs: [0, 20],
    });
    expect([...(await search(transactions(protocol, "list-append"), SEEDS)).seen]).toEqual([]);
  });

  test("no anomaly with plain reads and writes among the transactions", async () => {
    // Asynchronous, so that a plain write is answered in the step that receives it.
    const protocol = protocolOf("serializable", { writeQuorum: 0 });
    const network = { createCore: withSingles(protocol) };
    expect([
      ...(await search(transactions(protocol, "rw-register", { network }), SEEDS)).seen,
    ]).toEqual([]);
  });
});

describe("weaker levels have the anomalies that they allow, and no others", () => {
  const cases = [
    // Write skew is a G2-item whose transactions read what the other writes.
    [
      "snapshot-isolation",
      "list-append",
      ["G2-item"],
      ["strong-snapshot-isolation", "lost-update"],
    ],
    [
      "read-committed",
      "list-append",
      ["lost-update", "G-single-item", "internal"],
      ["strong-read-committed"],
    ],
    ["read-uncommitted", "list-append", ["G1a", "G1c", "lost-update"], ["strong-read-uncommitted"]],
    ["read-uncommitted", "rw-register", ["G1b"], ["strong-read-uncommitted"]],
  ] as const;
  test.each(cases)(
    "%s, %s: shows %j, never refutes %j",
    async (isolation, name, shown, neverRefuted) => {
      const { seen } = await search(transactions(protocolOf(isolation), name), SEEDS_MAX, shown);
      expect([...seen]).toEqual(expect.arrayContaining([...shown]));
      for (const model of neverRefuted) expect(seen).not.toContain(model);
    },
  );
});

const BANK = workloads.bank({ accounts: 3, total: 30, maxTransfer: 5 });
const load = { clients: 6, durationMs: 800, rate: 800 } as const;

/** The kinds of errors that the checker of the bank finds in this history. */
const bankErrors = ({ events }: ClusterSimulationResult): readonly string[] => {
  const { details } = checkWorkload(pairEvents(events), BANK.check!);
  return Object.keys((details as { readonly counts: object }).counts);
};
const hasNoDuplicates = ({ events }: ClusterSimulationResult): boolean =>
  (
    checkWorkload(pairEvents(events), { name: "total-queue" }).details as {
      duplicatedCount: number;
    }
  ).duplicatedCount === 0;

describe("operations that read and then write", () => {
  for (const isolation of LEVELS) {
    const isStrong = isolation === "serializable" || isolation === "snapshot-isolation";
    const seeds = isStrong ? SEEDS : SEEDS_MAX;
    test(`${isolation}: ${isStrong ? "the total of all accounts is constant" : "the total changes"}, none is negative`, async () => {
      const simulated = { protocol: protocolOf(isolation), workload: BANK, ...load };
      const changed = await firstWithout(seeds, simulated, (run) => {
        expect(bankErrors(run)).not.toContain("negative-balance");
        return !bankErrors(run).includes("wrong-total");
      });
      expect(changed === null).toBe(isStrong);
    });

    test(`${isolation}: ${isStrong ? "no element is dequeued twice" : "an element is dequeued twice"}`, async () => {
      const simulated = {
        protocol: protocolOf(isolation),
        workload: workloads.totalQueue(),
        ...load,
      };
      expect((await firstWithout(seeds, simulated, hasNoDuplicates)) === null).toBe(isStrong);
    });
  }
});

describe("P7 whole-transactions", () => {
  const delayed = protocolOf("serializable", { replicationDelayMs: [0.1, 80] });

  /**
   * The first seed with a node that holds a part of a transaction at some time, or with nodes that
   * differ in the end.
   */
  async function firstPartial(
    protocol: LeaderConfig,
    seeds: number,
    create?: (members: Members) => Core,
  ) {
    let dumps: Json[] = [];
    const prepare = (simulation: Simulation): void => {
      dumps = [];
      for (let atMs = 50; atMs < 800; atMs += 8) {
        const node = `n${1 + (atMs % 3)}`;
        const keep = (reply: Reply): void => void (reply.ok && dumps.push(reply.value));
        simulation.after(
          atMs,
          () => simulation.isUp(node) && simulation.request(node, { op: "dump" }, keep),
        );
      }
    };
    const network = create === undefined ? {} : { createCore: create };
    const simulated = transactions(protocol, "list-append", {
      workload: cycles("list-append", 6),
      prepare,
      network,
    });
    return firstWithout(seeds, simulated, (run) => {
      expect(dumps.length).toBeGreaterThan(20);
      return agree(run) && dumps.every((dump) => isAtomic(run.events, dump as Dump));
    });
  }

  longTest(
    "no node ever has a part of a transaction, and all nodes have the same data in the end",
    async () => {
      const weak = protocolOf("read-uncommitted");
      const asynchronous = protocolOf("serializable", { writeQuorum: 0 });
      for (const protocol of [protocolOf("serializable"), delayed, weak, asynchronous]) {
        expect(await firstPartial(protocol, SEEDS)).toBeNull();
      }
    },
  );

  test("a follower that stores the keys of a transaction one by one is detected", async () => {
    const splitTransactions = (members: Members): Core => {
      const core = createCore(delayed, members);
      return {
        step: (input) => {
          const message =
            input.kind === "message" ? (input.message as { kind: string; entries: Json[] }) : null;
          if (input.kind !== "message" || message?.kind !== "together") return core.step(input);
          return message.entries.flatMap((entry) =>
            core.step({ ...input, message: { kind: "replicate", entries: [entry] } }),
          );
        },
      };
    };
    expect(await firstPartial(delayed, SEEDS_MAX, splitTransactions)).not.toBeNull();
  });

  test("a follower that stores a transaction before the one that it depends on is detected", async () => {
    const ignoreDependencies = (members: Members): Core => {
      const core = createCore(delayed, members);
      return {
        step: (input) => {
          if (input.kind !== "message") return core.step(input);
          const text = JSON.stringify(input.message).replaceAll(/,"after":\d+/g, "");
          return core.step({ ...input, message: JSON.parse(text) as Json });
        },
      };
    };
    expect(await firstPartial(delayed, SEEDS_MAX, ignoreDependencies)).not.toBeNull();
  });
});
