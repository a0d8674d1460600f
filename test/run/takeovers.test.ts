/** Outages are measured key by key, on a sharded store whose owners and times are known. */

import { expect, test } from "vitest";
import type { Json } from "../../checker/history/event.js";
import { pairEvents } from "../../checker/history/pair.js";
import { judgeHistory } from "../../checker/judge.js";
import { findFailoverMs, hasFailedOver, listOutages } from "../../checker/run/outages.js";
import { listTrials } from "../../checker/run/run-record.js";
import { countSituations } from "../../checker/run/situations.js";
import { sleep } from "../../nemesis/timeout.js";
import { createJudgeOptions } from "../../src/result/check/judge-options.js";
import { diagnose } from "../../src/result/diagnosis/violations.js";
import { PROBE_KEYS } from "../../src/run/prober.js";
import { planReference } from "../config/plan-test.js";
import { type SimulationSettings, simulateEvents } from "../store/reference/simulate.js";
import { longTest } from "../support/long-tests.js";
import { runInMemory } from "./in-memory.js";

const NODES = ["n1", "n2", "n3"];
const findOwner = (key: string): string => NODES[key.charCodeAt(key.length - 1) % NODES.length]!;

interface Shards {
  /** How long an owner must be away until the next node serves its keys, in the n-th outage. */
  readonly takeoverMs: (outage: number) => number;
  /** Whether the other nodes redirect to the owner, instead of passing requests on. */
  readonly redirects?: boolean;
  /** Whether the client follows redirects without saying so. */
  readonly hidesRedirects?: boolean;
  /** How long each write takes while a node is away. */
  readonly slowWriteMs?: number;
  /** Whether an owner that is cut off goes on serving its own copy after the takeover. */
  readonly splits?: boolean;
}

const createShards =
  ({
    takeoverMs,
    redirects = false,
    splits = false,
    hidesRedirects,
    slowWriteMs,
  }: Shards): SimulationSettings["wrap"] =>
  (clients, history, time) => {
    const values = new Map<string, Json>();
    let away: { node: string; replacedMs: number; copy?: typeof values } | null = null;
    let outages = 0;
    let isSilent = false;
    history.listen(({ f, value }) => {
      const [node = ""] = f === "away" ? (value as { nodes: string[] }).nodes : [];
      if (f === "away") away = { node, replacedMs: time.nowMs() + takeoverMs(outages++) };
      if (f === "away") isSilent = (value as { how: string }).how !== "cut off";
      if (f === "back") away = null;
    });

    const serve = (node: string, f: string, key: string, value: Json) => {
      const isReplaced = away?.node === findOwner(key) && time.nowMs() >= away.replacedMs;
      if (isReplaced) away!.copy ??= new Map(values);
      const isDeposed = isReplaced && node === away!.node;
      const owner =
        isReplaced && !isDeposed ? NODES.find((one) => one !== away!.node)! : findOwner(key);

      const isCut = owner !== node && [owner, node].includes(away?.node ?? "") && !redirects;
      if (isCut || (isSilent && owner === away?.node) || (isDeposed && !splits)) {
        return { type: "fail", error: "unreachable: no owner" } as const;
      }

      const data = isDeposed ? away!.copy! : values;
      if (f === "write") data.set(key, value);
      const redirectedTo = redirects && !hidesRedirects && owner !== node ? owner : undefined;
      return { type: "ok", value: data.get(key) ?? null, redirectedTo } as const;
    };

    return {
      homes: NODES,
      serving: "each",
      replicas: null,
      open: (node, mapping) => ({
        nodeFor: () => node,
        close() {},
        async invoke(op) {
          // A request to the simulated cluster takes time, and gives the partition traffic to stop.
          const client = clients.open(node, mapping);
          await client.invoke({ ...op, f: "read", key: "k", timeoutMs: 5 });
          client.close();
          if (slowWriteMs !== undefined && away !== null && op.f === "write") {
            const { timeoutMs = Infinity } = op;
            await sleep(Math.min(slowWriteMs, timeoutMs), time);
            if (timeoutMs < slowWriteMs) {
              return { node, value: op.value, type: "info", error: "timeout" };
            }
          }
          return { node, value: op.value, ...serve(node, op.f, op.key!, op.value) };
        },
      }),
    };
  };

async function runShards(
  shards: Shards,
  {
    rate = 30,
    nemesis = "partition",
    ...stated
  }: { rate?: number; nemesis?: string; failoverMs?: number | null } = {},
) {
  const options = { simulate: true, mode: "abd", nodes: 3, nemesis, timeLimit: 1 };
  const resolved = planReference({
    ...options,
    rate,
    workload: "unique-register",
    expect: "linearizable",
  });
  const database = { ...resolved.database, tolerance: { failoverMs: 2000, ...stated } };
  const history = pairEvents(
    await simulateEvents({ ...resolved, database }, { wrap: createShards(shards) }),
  );

  const verdict = judgeHistory(
    history,
    createJudgeOptions(resolved.test, { allowUntested: false }),
  );
  const titles = diagnose({ history, verdict }).violations.map(({ violation }) => violation.title);
  return { history, titles, verdict: `${verdict.status}: ${verdict.because}` };
}

longTest.each([false, true])(
  "exactly the keys of the absent owner are taken over, at the true time (redirects: %s)",
  async (redirects) => {
    const { history, verdict } = await runShards({ takeoverMs: () => 6000, redirects });
    expect(verdict).toMatch(/^valid/);
    expect(listOutages(history)).not.toEqual([]);

    for (const { nodes, keys } of listOutages(history)) {
      const owned = PROBE_KEYS.filter((key) => findOwner(key) === nodes[0]);
      const refused = keys.served.filter(({ refusedMs }) => refusedMs !== undefined);
      expect(refused.map(({ key }) => key).sort()).toEqual(owned.sort());
      expect(keys.served.filter(({ ms }) => ms < 200)).toHaveLength(
        PROBE_KEYS.length - owned.length,
      );
      expect(findFailoverMs(keys)).toBeGreaterThanOrEqual(6000);
      expect(findFailoverMs(keys)).toBeLessThan(6200);
    }
  },
);

longTest.each([
  [false, 60],
  [true, 60],
  [false, 5],
  [true, 5],
])("two owners of a key are caught (redirects: %s, rate: %i)", async (redirects, rate) => {
  const { verdict } = await runShards(
    { takeoverMs: () => 6000, redirects, splits: true },
    { rate },
  );
  expect(verdict).toMatch(/^invalid/);
});

longTest(
  "keys that stay blocked twice are no pass, unless the definition says that they do",
  async () => {
    const never = { takeoverMs: () => Infinity, redirects: true };
    const { history, verdict } = await runShards(never);
    expect(verdict).toMatch(
      /^unknown: .*[56] of 16 keys that kvtest tried were still blocked after n1 had been cut off for 1[89]/,
    );
    expect(listTrials(history).map(({ name }) => name)).toEqual([
      "no fault",
      "leader isolated",
      "leader isolated",
    ]);

    // Both sides were asked, but only the owner has ever acknowledged a key.
    expect(countSituations(history)!.situations.find(({ id }) => id === "conflict")!.count).toBe(0);
    expect((await runShards(never, { failoverMs: null })).verdict).toMatch(/^valid/);
  },
);

longTest(
  "an overdue first takeover is given up early, and a slow one succeeds at the second try",
  async () => {
    const { history, verdict } = await runShards({ takeoverMs: () => 15_000 });
    const [first, second] = listOutages(history);

    expect(verdict).toMatch(/^valid/);
    expect(first!.toMs - first!.fromMs).toBeLessThan(10_000);
    expect(findFailoverMs(second!.keys)).toBeGreaterThanOrEqual(15_000);
  },
);

longTest("a replica that was not ready at first gets a second chance", async () => {
  const takeoverMs = (outage: number) => (outage === 0 ? Infinity : 1000);
  expect((await runShards({ takeoverMs })).verdict).toMatch(/^valid/);
  expect((await runShards({ takeoverMs, splits: true })).verdict).toMatch(/^invalid/);
});

longTest("if no key depends on the supposed leader, each node is taken away", async () => {
  const { history } = await runShards({
    takeoverMs: (outage) => (outage === 0 ? 0 : 1000),
    redirects: true,
  });
  const [first, ...others] = listOutages(history);

  expect(hasFailedOver(first!)).toBe(false);
  expect(others.map(({ nodes }) => nodes.join())).toEqual(NODES);
});

longTest.each([1, 2, 5])(
  "two leaders of the reference store are both asked at a low rate, seed %i",
  async (seed) => {
    const store = { set: "failover=naive", writeQuorum: 0, expect: "linearizable" };
    const resolved = planReference(
      {
        ...store,
        simulate: true,
        nemesis: "partition",
        rate: 10,
        timeLimit: 1,
        recoveryTimeout: 5,
      },
      seed,
    );
    const history = pairEvents(await simulateEvents(resolved));

    expect(
      judgeHistory(history, createJudgeOptions(resolved.test, { allowUntested: false })).status,
    ).toBe("invalid");
  },
);

test("a trial from a file that misses its aim runs once more, and is then no pass", async () => {
  const resolved = planReference({ mode: "raft", nodes: 3, simulate: true, rate: 100 });
  const pause = { kind: "inject", fault: { f: "pause", who: ["n1"] }, id: "f1" } as const;
  const actions = [{ kind: "await-writes", count: 20 }, pause, { kind: "sleep", ms: 50 }] as const;
  const written = [{ name: "short pause", purpose: "named", aims: ["failover"], actions }] as const;

  const { history, verdict } = await runInMemory({ ...resolved, written });

  expect(listTrials(history).map(({ name }) => name)).toEqual(["short pause", "short pause"]);
  expect(verdict.status).toBe("unknown");
  expect(verdict.because).toContain("it never happened that other nodes took over");
});

longTest(
  "two sides that acknowledge writes of one key are headed split brain, and one side is not",
  async () => {
    const { titles } = await runShards({ takeoverMs: () => 1000, splits: true }, { rate: 200 });
    expect(titles[0]).toMatch(/^split brain: /);

    const options = { simulate: true, nodes: 3, nemesis: "partition", timeLimit: 1, rate: 100 };
    const lagging = planReference({
      ...options,
      writeQuorum: 0,
      readFrom: "any",
      expect: "linearizable",
    });
    const { violations } = diagnose({
      ...(await runInMemory(lagging)),
      config: null,
    });
    expect(violations.map(({ violation }) => violation.title)).toEqual([
      "reads returned old values",
    ]);
  },
);

longTest.each(["partition,kill", "partition"])(
  "a redirect that the client hides does not shorten a partition (%s)",
  async (nemesis) => {
    const { history, verdict } = await runShards(
      { takeoverMs: () => 4000, redirects: true, hidesRedirects: true, splits: true },
      { nemesis, failoverMs: undefined },
    );
    const outages = listOutages(history);
    const partition = outages.find(({ how }) => how === "cut off")!;

    expect(findFailoverMs(outages[0]!.keys)).toBeGreaterThanOrEqual(4000);
    expect(partition.toMs - partition.fromMs).toBeGreaterThan(6000);
    expect(verdict).toMatch(/^invalid/);
  },
);

test("a slow write is neither a takeover nor a blocked key, and its wait is recorded", async () => {
  const { history, verdict } = await runShards({ takeoverMs: () => 0, slowWriteMs: 800 });
  const probed = listOutages(history).filter(({ keys }) => keys.served.length > 0);

  expect(verdict).toMatch(/^valid/);
  expect(probed.filter(hasFailedOver)).toEqual([]);
  expect(findFailoverMs(probed[0]!.keys)).toBeCloseTo(800, -2);
});
