/** Every trial has its own result, whatever the workload. The stores are simulated. */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import type { Json } from "../../checker/history/event.js";
import { readRunRecord } from "../../checker/run/run-record.js";
import { wait } from "../../src/core/plan/cast.js";
import type { Trial } from "../../src/core/trial.js";
import { listTableCells } from "../../src/result/diagnosis/trial-table.js";
import { runResolvedTest } from "../../src/run/placement/run-test.js";
import { freshDir } from "../cli/kvtest.js";
import { planReference } from "../config/plan-test.js";
import { longTest, oneIn } from "../support/long-tests.js";
import { runInMemory } from "./in-memory.js";
import { runService, sleep } from "./virtual-service.js";

const CALM: Trial = { name: "calm", purpose: "named", actions: [wait(1000)] };
const KILL: Trial = {
  name: "leader killed",
  purpose: "named",
  actions: [
    wait(500),
    { kind: "inject", fault: { f: "kill", who: "leader" }, id: "f1", forMs: 2000 },
    wait(2500),
  ],
};
const TRIALS = [{ ...CALM, name: "before" }, KILL, { ...CALM, name: "after" }];

/** The follower that takes over lacks the latest writes. */
const LOSSY = { writeQuorum: 0, replicationDelay: "200..300", set: { failover: "naive" } };

async function run(options: object, failFast = false) {
  const resolved = planReference({ simulate: true, nodes: 3, rate: 100, ...options });
  const { table, verdict, dir } = await runResolvedTest(
    { ...resolved, written: TRIALS },
    { out: freshDir(), failFast },
  );
  const [heading = [], ...rows] = listTableCells(table!);
  const column = (name: string) =>
    rows.map((row) => row[heading.findIndex((text) => text.startsWith(name))]);
  return { column, verdict, history: readFileSync(join(dir, "history.jsonl"), "utf8") };
}

const WORKLOADS = ["set", "counter", "list-append", "total-queue", "bank", "register"];

longTest.each(WORKLOADS)(
  "a correct store keeps the writes of %s in every trial",
  async (workload) => {
    const { column, verdict } = await run({ mode: "raft", workload });
    expect([verdict.status, verdict.lostWrites], verdict.because).toMatchObject([
      "valid",
      { count: 0, possibly: 0 },
    ]);
    expect([column("lost writes"), column("replicas agree")]).toEqual([
      Array(3).fill("none"),
      Array(3).fill("yes"),
    ]);
  },
);

longTest.each(["set", "set-full", "list-append", "total-queue"])(
  "lost writes of %s are in the row of their trial, and the total is the same",
  async (workload) => {
    const { verdict, column } = await run({ ...LOSSY, workload });
    const [, killed, after] = column("lost writes").map((cell) => Number(cell) || 0);
    const byReplicas = verdict.verdicts.find(({ checker }) => checker === "converges")!.lostWrites!;

    expect(column("lost writes").slice(0, 2)).toEqual(["none", expect.stringMatching(/^\d+$/)]);
    expect(verdict.lostWrites!.count).toBe(killed! + after!);
    expect(verdict.lostWrites!.count).toBeGreaterThanOrEqual(byReplicas.count);
  },
);

test("writes that no replica shows yet are waited for, and not counted as lost", async () => {
  const lists = new Map<string, (readonly [visibleMs: number, element: Json])[]>();
  const { verdict } = await runService(
    ({ time, call }) => ({
      appendToLog: (name, message) =>
        call(
          () =>
            lists
              .set(name, lists.get(name) ?? [])
              .get(name)!
              .push([time.nowMs() + 400, message]) - 1,
        ),
      readLog: (name, from) =>
        call(() =>
          (lists.get(name) ?? []).flatMap(([ms, message], i) =>
            i >= from && ms <= time.nowMs() ? [[i, message] as const] : [],
          ),
        ),
    }),
    { workload: "log", rate: "50" },
    { trials: [CALM, CALM] },
  );
  expect([verdict.status, verdict.lostWrites?.count], verdict.because).toEqual(["valid", 0]);
});

longTest("the checker of a workload says up to which trial its property held", async () => {
  const { column, verdict } = await run({ ...LOSSY, workload: "set", expect: "set" });
  expect([verdict.status, ...column("set").slice(0, 2)]).toEqual(["invalid", "yes", "no"]);
});

longTest.each(["set", "register"])(
  "--fail-fast begins no trial after the one that proves a violation of %s",
  async (workload) => {
    const options = { ...LOSSY, workload, expect: workload === "set" ? "set" : "linearizable" };
    const [fast, whole] = [await run(options, true), await run(options)];
    expect([
      fast.verdict.status,
      fast.history.includes('"name":"after"'),
      whole.history.includes('"name":"after"'),
    ]).toEqual(["invalid", false, true]);
  },
);

longTest(
  "--fail-fast does not take a queue that was not drained yet for one that lost its elements",
  async () => {
    const { verdict, column } = await run({ mode: "raft", workload: "total-queue" }, true);
    expect([verdict.status, column("trial")]).toEqual(["valid", TRIALS.map(({ name }) => name)]);
  },
);

oneIn(4).each([
  "bank",
  "counter",
  "pn-counter",
  "monotonic",
  "long-fork",
  "causal-reverse",
  "unique-ids",
])("--fail-fast finds nothing in an unfinished run of %s on a correct store", async (workload) => {
  const { verdict } = await run({ mode: "raft", workload, rate: 30 }, true);
  expect(verdict.status, verdict.because).toBe("valid");
});

longTest("old data that one trial destroys is counted for the trials that wrote it", async () => {
  const data = new Map<string, Json>();
  let writes = 0;
  const write = (key: string, value: Json): void => {
    if (!key.includes("probe") && ++writes === 150) data.clear();
    data.set(key, value);
  };
  const { table } = await runService(
    ({ call }) => ({
      read: (key) => call(() => data.get(key) ?? null),
      write: (key, value) => call(() => write(key, value)),
    }),
    {
      workload: "unique-register",
      rate: "100",
      set: { "workload.ops-per-key": "1", "workload.mix": "write:1" },
    },
    { trials: ["before", "loss", "after"].map((name) => ({ ...CALM, name })) },
  );
  const column = table!.columns.findIndex(({ name }) => name === "lost writes");
  expect(table!.rows.map(({ cells }) => cells[column]!.text)).toEqual(["105", "44", "none"]);
});

test("the lost additions of a counter are counted, but no trial is said to have none", async () => {
  const { verdict, column } = await run({ ...LOSSY, workload: "counter" });
  expect(verdict.lostWrites!.count).toBeGreaterThan(0);
  expect(new Set(column("lost writes"))).toEqual(new Set(["?"]));
});

longTest(
  "replicas that have diverged are waited for only once, and lost writes are still counted",
  async () => {
    const store = { mode: "quorum", set: { "read-repair": "off" }, expect: "converges" };
    const resolved = planReference({
      ...store,
      simulate: true,
      nodes: 3,
      rate: 50,
      trials: "one node down",
    });
    const { history, verdict } = await runInMemory(resolved);
    const [first, ...later] = readRunRecord(history)!.waits.filter(
      ({ outcome }) => outcome !== "agreed",
    );

    expect([verdict.status, verdict.lostWrites?.count]).toEqual(["invalid", 0]);
    expect(first!.waitedMs).toBeGreaterThanOrEqual(60_000);
    expect(later.length).toBeGreaterThan(1);
    expect(later.reduce((ms, { waitedMs }) => ms + waitedMs, 0)).toBeLessThan(5000);
  },
);

longTest(
  "lost writes are counted even if reading the diverged nodes takes over half a minute",
  async () => {
    // For the first 900 ms, n2 gets no writes, and nothing repairs that.
    const data = new Map<string, Json>();
    let isTrial = false;
    let isFinal = false;
    let firstMs = Infinity;
    const { verdict } = await runService(
      ({ time, node, call }) => ({
        async read(key) {
          if (isFinal) await sleep(time, 800);
          return call(() => data.get(node + key) ?? null);
        },
        write: (key, value) =>
          call(() => {
            if (isTrial) firstMs = Math.min(firstMs, time.nowMs());
            data.set(`n1${key}`, value);
            const sinceMs = time.nowMs() - firstMs;
            if (sinceMs < 0 || sinceMs > 900) data.set(`n2${key}`, value);
          }),
      }),
      {
        nodes: 2,
        rate: 500,
        workload: "unique-register",
        expect: "converges",
        set: { "workload.keys": 1000 },
      },
      {
        trials: [CALM, CALM],
        observer: {
          phase(name) {
            isTrial = name === "run";
            isFinal = name === "final";
          },
        },
      },
    );

    expect([verdict.status, verdict.lostWrites?.count]).toEqual(["invalid", 0]);
  },
);

longTest(
  "a set is not accused between two trials of what is still on its way to a replica",
  async () => {
    const slow = { writeQuorum: 0, readFrom: "any", replicationDelay: "4000", expect: "set" };
    const resolved = planReference({
      simulate: true,
      nodes: 3,
      rate: 20,
      workload: "set",
      ...slow,
    });
    const violations: string[] = [];
    const { verdict } = await runResolvedTest(
      { ...resolved, written: [CALM, CALM] },
      { out: freshDir(), failFast: true, observer: { violation: (text) => violations.push(text) } },
    );
    expect([verdict.status, violations], verdict.because).toEqual(["valid", []]);
  },
);
