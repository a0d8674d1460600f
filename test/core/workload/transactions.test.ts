import { expect, test } from "vitest";
import type { OpEvent } from "../../../checker/history/event.js";
import { pairEvents } from "../../../checker/history/pair.js";
import { judgeHistory } from "../../../checker/judge.js";
import { checkWorkload } from "../../../checker/workload/workload.js";
import { isRegister } from "../../../src/core/test-spec.js";
import { limit } from "../../../src/core/workload/bounds.js";
import type { Generator } from "../../../src/core/workload/generator.js";
import { WORKLOADS } from "../../../src/core/workload/presets.js";
import { phases } from "../../../src/core/workload/sequence.js";
import { emptyGenerator } from "../../../src/core/workload/step.js";
import type { Workload, WorkloadParameters } from "../../../src/core/workload/workload.js";
import { planReference } from "../../config/plan-test.js";
import { rounds } from "../../support/rounds.js";
import { type SimulatedStore, simulateGenerator, simulateHistory } from "./simulate-generator.js";
import { type TxnAnomaly, transactionalStore } from "./transactional-store.js";

const configOf = ({
  workload,
  ...options
}: {
  readonly workload: string;
  readonly [option: string]: string;
}): Workload => WORKLOADS.get(workload)!(options);

/** With the defaults of a run. */
const startWorkload = (
  { generator, readBack, final = readBack, mapping, keysOf }: Workload,
  parameters: WorkloadParameters,
) => ({
  main: generator!(parameters),
  final: (keys: readonly string[]) => final?.(keys, parameters) ?? emptyGenerator,
  mapping: mapping ?? null,
  keysOf: keysOf ?? (({ key }: OpEvent) => (key === null ? [] : [key])),
});

const CONCURRENCY = 10;

/** Runs the main and the final phase against a simulated store. */
function events(
  config: Workload,
  seed: number,
  anomaly?: { kind: TxnAnomaly; share: number },
  operations = 400,
): readonly OpEvent[] {
  const { main, final, mapping, keysOf } = startWorkload(config, {
    seed,
    concurrency: CONCURRENCY,
  });
  if (mapping === null) throw new Error(`${config.name} has no transactions`);
  const store = transactionalStore({
    seed,
    mapping,
    lost: 0.03,
    ...(anomaly === undefined ? {} : { anomaly }),
  });
  const keys = new Set<string>();
  const apply: SimulatedStore["apply"] = (op, n) => {
    for (const key of keysOf(op)) keys.add(key);
    return store.apply(op, n);
  };
  // The final phase depends on the keys of the main phase, so it is created when that has ended.
  const finalPhase: Generator = {
    next: (context) => final([...keys]).next(context),
    update: () => finalPhase,
  };
  return simulateHistory(
    phases(limit(operations, main), finalPhase),
    { ...store, apply },
    { concurrency: CONCURRENCY },
  );
}

const checkEvents = (config: Workload, history: readonly OpEvent[]) =>
  checkWorkload(pairEvents(history), config.check!);

const invoked = (history: readonly OpEvent[]) => history.filter(({ type }) => type === "invoke");
const transactional = [...WORKLOADS].flatMap(([name, preset]) =>
  isRegister(preset()) || preset().methods ? [] : name,
);

for (const name of transactional) {
  test(`${name}: an atomic store is valid, even if replies are lost`, () => {
    let indefinite = 0;
    for (let seed = 0; seed < rounds(10); seed++) {
      const history = events(configOf({ workload: name }), seed);
      indefinite += history.filter(({ type }) => type === "info").length;
      const { status, because } = checkEvents(configOf({ workload: name }), history);
      expect([seed, status, because]).toEqual([seed, "valid", because]);
    }
    expect(indefinite).toBeGreaterThan(rounds(20));
  });
}

/** The anomalies that each workload must detect. */
const ANOMALIES: readonly (readonly [(typeof transactional)[number], TxnAnomaly, number])[] = [
  ["list-append", "stale", 0.1],
  ["list-append", "fractured", 0.3],
  ["list-append", "aborted", 0.1],
  ["rw-register", "fractured", 0.3],
  ["rw-register", "aborted", 0.2],
  ["scan", "stale", 0.1],
  ["scan", "fractured", 0.3],
  ["bank", "stale", 0.1],
  ["bank", "fractured", 0.3],
  ["long-fork", "fractured", 0.3],
  ["causal-reverse", "fractured", 0.3],
  ["monotonic", "stale", 0.1],
  ["monotonic", "fractured", 0.3],
  ["unique-ids", "forgotten", 0.1],
  ["unique-ids", "stale", 0.2],
  ["counter", "forgotten", 0.2],
  ["counter", "repeated", 0.2],
  ["pn-counter", "forgotten", 0.2],
  ["pn-counter", "stale", 0.2],
  ["set", "forgotten", 0.05],
  ["set", "aborted", 0.05],
  ["set-full", "forgotten", 0.05],
  ["set-full", "stale", 0.2],
  ["queue", "stale", 0.1],
  ["queue", "repeated", 0.1],
  ["total-queue", "forgotten", 0.1],
  ["total-queue", "repeated", 0.1],
  ["eventual-set", "forgotten", 0.05],
  ["eventual-counter", "forgotten", 0.5],
  ["eventual-counter", "repeated", 0.2],
];

test.each(ANOMALIES)(
  "%s: a store with some %s transactions is invalid, with a witness",
  (name, kind, share) => {
    const seeds = rounds(10);
    let caught = 0;
    for (let seed = 0; seed < seeds; seed++) {
      const config = configOf({
        workload: name,
        ...(name === "total-queue" && { delivery: "exactly-once" }),
      });
      const history = events(config, seed, { kind, share });
      const { status, witness, because } = checkEvents(config, history);
      if (status !== "invalid") continue;
      caught++;
      expect(witness.length).toBeGreaterThan(0);
      expect(Math.max(...witness)).toBeLessThan(history.length);
      expect(because).not.toBe("");
    }
    expect(caught).toBeGreaterThan(seeds / 2);
  },
);

test("every workload with transactions is tested with an anomaly", () => {
  expect(new Set(ANOMALIES.map(([name]) => name))).toEqual(new Set(transactional));
});

test("the default expectations are checked, and the run has tested enough", () => {
  for (const workload of transactional) {
    const { workload: config, test: planned } = planReference({ workload });
    const verdict = judgeHistory(pairEvents(events(config, 1, undefined, 100)), {
      workload: config.check!,
      expectedChecks: planned.expectedChecks,
      allowUntested: false,
    });
    const [own] = planned.expectedChecks;
    expect([workload, verdict.verdicts.map(({ checker, status }) => [checker, status])]).toEqual([
      workload,
      [
        [own, "valid"],
        // The simulated store has no replicas to read.
        ["converges", "unknown"],
        ["tested", "valid"],
        ["statistics", "valid"],
      ],
    ]);
  }
});

test("an expectation without a checker is unknown", () => {
  const config = configOf({ workload: "bank" });
  const verdict = judgeHistory(pairEvents(events(config, 1)), {
    workload: config.check!,
    expectedChecks: ["linearizable"],
    allowUntested: true,
  });
  expect(verdict.status).toBe("unknown");
  expect(verdict.because).toMatchInlineSnapshot(
    `"undecided whether linearizable: no checker for bank decides this check"`,
  );
});

test("the same seed gives the same operations, another seed gives others", () => {
  for (const workload of transactional) {
    const config = configOf({ workload });
    const [first, again, other] = [1, 1, 2].map((seed) =>
      JSON.stringify(events(config, seed, undefined, 100)),
    );
    expect(again).toBe(first);
    if (workload !== "unique-ids") expect(other).not.toBe(first);
  }
});

type Mop = readonly [f: string, key: string, value: unknown];
const mopsOf = ({ value }: OpEvent): readonly Mop[] => value as unknown as readonly Mop[];

test("the limits for transaction lengths and writes per key hold, and no value is written twice to a key", () => {
  for (const workload of ["list-append", "rw-register"] as const) {
    for (const keyDist of ["exponential", "uniform", "zipf"] as const) {
      const config = configOf({
        workload,
        keyDist,
        keyCount: "5",
        minTxnLength: "2",
        maxTxnLength: "6",
        maxWritesPerKey: "7",
      });
      const txns = invoked(events(config, 3, undefined, 500))
        .slice(0, 500)
        .map(mopsOf);
      expect(new Set(txns.map(({ length }) => length))).toEqual(new Set([2, 3, 4, 5, 6]));
      const writes = txns
        .flat()
        .filter(([f]) => f === (workload === "list-append" ? "append" : "w"));
      const reads = txns.flat().filter(([f]) => f === "r");
      expect(writes.length / (writes.length + reads.length)).toBeCloseTo(0.5, 1);
      expect(new Set(writes.map(([, key, value]) => `${key} ${String(value)}`)).size).toBe(
        writes.length,
      );
      expect(Math.max(...writes.map(([, , value]) => Number(value)))).toBe(7);
      expect(new Set(writes.map(([, key]) => key)).size).toBeGreaterThanOrEqual(writes.length / 7);
    }
  }
});

test("keys follow the selected distribution", () => {
  for (const [keyDist, expected] of [
    ["exponential", [8 / 15, 4 / 15, 2 / 15, 1 / 15]],
    ["uniform", [0.25, 0.25, 0.25, 0.25]],
    ["zipf", [0.48, 0.24, 0.16, 0.12]],
  ] as const) {
    const config = configOf({
      workload: "rw-register",
      keyDist,
      keyCount: "4",
      maxWritesPerKey: "100000",
    });
    const mops = invoked(events(config, 5, undefined, 1500))
      .slice(0, 1500)
      .flatMap(mopsOf);
    for (const [i, part] of expected.entries()) {
      const mine = mops.filter(([, key]) => key === `k${i}`);
      expect(Math.abs(mine.length / mops.length - part)).toBeLessThan(0.03);
    }
  }
});

test("the final phase reads every key that was used", () => {
  for (const workload of ["list-append", "rw-register", "monotonic"] as const) {
    for (const concurrency of [1, 3, 10]) {
      const config = configOf({ workload });
      const { final, mapping, keysOf } = startWorkload(config, { seed: 1, concurrency });
      for (const count of [0, 1, 7, 8, 9, 61]) {
        const keys = Array.from({ length: count }, (_, i) => `k${i}`);
        if (mapping === null) throw new Error("no transactions");
        const { events: reads, exhausted } = simulateGenerator(
          final(keys),
          transactionalStore({ seed: 1, mapping }),
          {
            concurrency,
          },
        );
        expect(exhausted).toBe(true);
        expect(invoked(reads).flatMap(keysOf).toSorted()).toEqual(keys.toSorted());
      }
    }
  }
});

test("the final phase empties a queue, even if replies are lost", () => {
  const history = events(configOf({ workload: "total-queue" }), 2);
  const { details } = checkEvents(configOf({ workload: "total-queue" }), history);
  expect(details).toMatchObject({ remaining: 0, lostCount: 0 });
});

test("total-queue keeps so many elements waiting that a few lost replies cannot explain an emptied queue", () => {
  for (let seed = 0; seed < rounds(10); seed++) {
    const ops = invoked(events(configOf({ workload: "total-queue" }), seed, undefined, 1000)).slice(
      0,
      1000,
    );
    const enqueues = ops.filter(({ f }) => f === "enqueue").length;
    expect(enqueues - (ops.length - enqueues)).toBeGreaterThan(5 * CONCURRENCY);
  }
});

test("all workloads need transactions, except for registers and those with methods of their own", () => {
  for (const workload of WORKLOADS.keys()) {
    const config = configOf({ workload });
    expect(startWorkload(config, { seed: 1, concurrency: 2 }).mapping === null).toBe(
      !transactional.includes(workload),
    );
  }
});
