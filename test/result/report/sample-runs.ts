/**
 * Synthetic histories and verdicts for tests of the report. They are not created by the checkers,
 * so that they cover everything that the types allow.
 */

import { type CheckerName, toCheckerName } from "../../../checker/checker-names.js";
import type { FaultEvent, Json } from "../../../checker/history/event.js";
import type { History, Operation } from "../../../checker/history/operation.js";
import type { LinearizabilityDetails } from "../../../checker/linearizability/details.js";
import { showCounterexample } from "../../../checker/linearizability/findings.js";
import type { Pattern } from "../../../checker/pattern.js";
import type { ConvergenceDetails } from "../../../checker/run/convergence-details.js";
import { measurePerformance } from "../../../checker/run/performance.js";
import type { StalenessDetails } from "../../../checker/staleness/details.js";
import type { CheckResult } from "../../../checker/verdict.js";
import type { RunConfig } from "../../../src/core/test-spec.js";
import { workloads } from "../../../src/core/workload/presets.js";
import type { ReportInput, RunVerdict } from "../../../src/result/report/report.js";
import { describeReferenceStore } from "../../../src/store/reference/reference.js";
import { configureStore } from "../../../src/store/reference/settings.js";

/** Creates a random number generator: mulberry32. */
const createRandom = (seed: number): (() => number) => {
  let state = seed >>> 0;
  return () => {
    state = (state + 0x6d2b79f5) >>> 0;
    let t = Math.imul(state ^ (state >>> 15), state | 1);
    t = (t + Math.imul(t ^ (t >>> 7), t | 61)) ^ t;
    return ((t ^ (t >>> 14)) >>> 0) / 2 ** 32;
  };
};

export interface HistoryOptions {
  readonly operations: number;
  readonly seconds: number;
  readonly clients?: number;
  readonly keys?: readonly string[];
  readonly nodes?: readonly string[];
  readonly faults?: readonly {
    readonly kind: string;
    readonly from: number;
    readonly to: number | null;
  }[];
  readonly seed?: number;
  /** Converts a number to a value of the history, such as a hostile text. */
  readonly toValue?: (value: number) => Json;
  readonly error?: string;
}

type Event = { time: number; finish: (index: number) => void };

/**
 * Clients that read, write and compare-and-set, with errors and higher latency while a fault is
 * active.
 */
export const makeHistory = (options: HistoryOptions): History => {
  const {
    clients = 10,
    keys = ["k0", "k1", "k2", "k3", "k4"],
    nodes = ["n1", "n2", "n3", "n4", "n5"],
  } = options;
  const draw = createRandom(options.seed ?? 7);
  const toValue = options.toValue ?? ((n: number): Json => n);
  const events: Event[] = [];
  const operations: { -readonly [k in keyof Operation]: Operation[k] }[] = [];
  const faults: { -readonly [k in keyof FaultEvent]: FaultEvent[k] }[] = [];
  const end = options.seconds * 1e9;
  for (const [i, fault] of (options.faults ?? []).entries()) {
    const base = {
      process: "nemesis" as const,
      type: "info" as const,
      f: fault.kind,
      fault: `f${i + 1}`,
    };
    const begin = {
      ...base,
      index: 0,
      time: fault.from * 1e9,
      phase: "begin" as const,
      value: createFaultValue(fault.kind, nodes),
    };
    faults.push(begin);
    events.push({ time: begin.time, finish: (index) => (begin.index = index) });
    if (fault.to === null) continue;
    const done = {
      ...base,
      index: 0,
      time: fault.to * 1e9,
      phase: "end" as const,
      value: { effective: i !== 3, heldBytes: 4120, heldConnections: 3 },
    };
    faults.push(done);
    events.push({ time: done.time, finish: (index) => (done.index = index) });
  }
  const isFaultActive = (time: number): boolean =>
    (options.faults ?? []).some(
      (fault) => time >= fault.from * 1e9 && time <= (fault.to ?? options.seconds) * 1e9,
    );
  const mean = end / (options.operations / clients);
  for (let client = 0; client < clients; client++) {
    let process = client;
    let time = draw() * mean;
    while (time < end) {
      const isAffected = isFaultActive(time) && draw() < 0.12;
      let latency: number;
      if (isAffected) latency = draw() < 0.5 ? 1e9 : 4e7 * draw();
      else latency = 6e5 * Math.exp(2.2 * draw() * draw());

      let f: "read" | "write" | "cas" = "cas";
      if (draw() < 0.5) f = "read";
      else if (draw() < 0.75) f = "write";

      let type: "ok" | "fail" | "info" = "ok";
      if (isAffected) {
        if (f === "read") type = "fail";
        else if (latency === 1e9) type = "info";
        else type = "fail";
      } else if (f === "cas" && draw() < 0.5) type = "fail";

      const number = Math.floor(draw() * 5);
      let argument: Json;
      if (f === "read") argument = null;
      else if (f === "cas") argument = [toValue(number), toValue(number + 1)];
      else argument = toValue(number);

      const okResult = f === "read" ? toValue(number) : argument;
      let usualError:
        | "mismatch: found another value"
        | "timeout: no answer in 1000 ms"
        | "no-quorum: 1 of 2 replicas answered" = "no-quorum: 1 of 2 replicas answered";
      if (f === "cas" && !isAffected) usualError = "mismatch: found another value";
      else if (latency === 1e9) usualError = "timeout: no answer in 1000 ms";

      const op = {
        process,
        client,
        f,
        type,
        key: keys[Math.floor(draw() * keys.length)] ?? "k0",
        value: argument,
        result: type === "ok" ? okResult : null,
        invoked: 0,
        completed: 0 as number | null,
        invokedTime: Math.round(time),
        completedTime: Math.round(time + latency) as number | null,
        node: nodes[Math.floor(draw() * nodes.length)] ?? "n1",
        error: type === "ok" ? null : (options.error ?? usualError),
        siblings: null,
      } as const;
      const mutable = { ...op } as (typeof operations)[number];
      operations.push(mutable);
      events.push({ time: op.invokedTime, finish: (index) => (mutable.invoked = index) });
      if (time + latency <= end + 5e8) {
        events.push({ time: time + latency, finish: (index) => (mutable.completed = index) });
      } else {
        mutable.completed = null;
        mutable.completedTime = null;
        mutable.type = "info";
        mutable.result = null;
      }
      if (type === "info") process += clients;
      time += latency + mean * (0.4 + 1.1 * draw());
    }
  }
  events.sort((a, b) => a.time - b.time);
  for (const [index, event] of events.entries()) event.finish(index);
  operations.sort((a, b) => a.invoked - b.invoked);
  faults.sort((a, b) => a.index - b.index);
  return { operations, faults, events: events.length };
};

const createFaultValue = (kind: string, nodes: readonly string[]): Json =>
  kind === "partition"
    ? {
        grudge: {
          [nodes[0] ?? "n1"]: nodes.slice(1),
          ...Object.fromEntries(nodes.slice(1).map((node) => [node, [nodes[0] ?? "n1"]])),
        },
      }
    : { nodes: nodes.slice(0, 1) };

export const FAULTS = [
  { kind: "partition", from: 4, to: 7.5 },
  { kind: "kill", from: 10, to: 12 },
  { kind: "partition", from: 11, to: 15 },
  { kind: "pause", from: 18, to: 19.5 },
  { kind: "partition", from: 22, to: 25.5 },
] as const;

const describeStore = (settings: { readonly [name: string]: unknown }) =>
  describeReferenceStore(configureStore(settings, {}, []));
const { options = {}, description = [] } = workloads.register();

export const CONFIG: RunConfig = {
  format: 3,
  id: "20261121T091405-register-quorum-7",
  version: "0.1.0",
  startedAt: "2026-11-21T09:14:05.120Z",
  seed: 7,
  nodes: ["n1", "n2", "n3", "n4", "n5"],
  database: describeStore({
    mode: "quorum",
    readQuorum: 1,
    writeQuorum: 1,
    readRepair: false,
    fsync: false,
  }),
  workload: {
    name: "register",
    isBuiltIn: true,
    options,
    description,
    check: { name: "register" },
  },
  concurrency: 10,
  timeLimitMs: 30_000,
  rate: null,
  timeoutMs: 1000,
  nemesis: {
    faults: ["partition", "kill", "pause"],
    partitions: ["one", "halves", "bridge"],
  },
  expectedChecks: ["linearizable"],
  command:
    "kvtest run --workload register --mode quorum --read-quorum 1 --write-quorum 1 --nemesis partition,kill,pause --seed 7 --time-limit 30",
};

/**
 * Creates a counterexample from operations of the history: a read returns a value that was
 * overwritten before.
 */
const counterexampleIn = (history: History, fromSeconds: number): LinearizabilityDetails => {
  const after = history.operations.filter(
    (op) => op.invokedTime > fromSeconds * 1e9 && op.type === "ok",
  );
  const write = after.find((op) => op.f === "write");
  const key = write?.key ?? null;
  const ofKey = after.filter(
    (op) => op.key === key && write !== undefined && op.invoked > (write.completed ?? 0),
  );
  const second = ofKey.find(
    (op) => op.f === "write" && JSON.stringify(op.value) !== JSON.stringify(write?.value),
  );
  const read = ofKey.find((op) => op.f === "read" && op.invoked > (second?.completed ?? 0) + 10);
  const indefinite = history.operations.find(
    (op) =>
      op.key === key &&
      op.type === "info" &&
      op.invokedTime > fromSeconds * 1e9 &&
      op.invoked < (read?.invoked ?? Number.POSITIVE_INFINITY),
  );
  const operations = [write, second, indefinite, read]
    .filter((op) => op !== undefined)
    .sort((a, b) => a.invoked - b.invoked)
    .map((op) => ({
      invoked: op.invoked,
      completed: op.completed,
      start: op.invokedTime,
      end: op.completedTime,
      process: op.client ?? op.process,
      node: op.node,
      type: op.type,
      f: op.f,
      key: op.key,
      value: op.f === "read" ? (write?.value ?? null) : op.value,
    }));
  return {
    model: "cas-register",
    keys: 5,
    operations: history.operations.length,
    invalidKeys: [key ?? ""],
    unknownKeys: [],
    invalidKeyCount: 3,
    unknownKeyCount: 0,
    counterexamples: [
      {
        key,
        pattern: "stale read",
        because: `Read #${read?.invoked} returned ${JSON.stringify(write?.value)}, although write #${second?.invoked} had replaced it before the read began.`,
        operations,
      },
      {
        key,
        pattern: "no order",
        because: `no order explains these ${operations.length} operations: write #${write?.invoked} comes before read #${read?.invoked}`,
        operations,
      },
    ],
    steps: 81_204,
    stepsMax: 10_000_000,
  };
};

const stalenessOf = (history: History): StalenessDetails => {
  const reads = history.operations.filter((op) => op.f === "read" && op.type === "ok");
  const stale = reads.filter(
    (op, i) =>
      i % 17 === 0 &&
      history.faults.some(
        (fault) =>
          fault.phase === "begin" &&
          op.invokedTime > fault.time &&
          op.invokedTime < fault.time + 3e9,
      ),
  );
  const draw = createRandom(3);
  const worst = stale
    .map((op) => ({
      invoked: op.invoked,
      key: op.key,
      time: op.invokedTime,
      node: op.node,
      staleForMs: 3000 * draw() ** 3 + 0.3,
      versionsBehind: 1 + Math.floor(draw() * 9),
      overwrittenBy: Math.max(0, op.invoked - 40),
    }))
    .sort((a, b) => b.staleForMs - a.staleForMs);
  return {
    reads: reads.length,
    stale: stale.length,
    compares: 0,
    readBacks: 0,
    trials: [],
    share: stale.length / Math.max(1, reads.length),
    interval: [0.01, 0.03],
    ambiguous: 12,
    inversions: 0,
    staleForMs:
      worst.length === 0 ? null : { p50: 40, p95: 900, p99: 2100, max: worst[0]?.staleForMs ?? 0 },
    versionsBehindMax: 9,
    worst: worst.slice(0, 1000),
    // Fields of newer versions.
    ...({ unwritten: 0, severalWriters: 0 } as object),
  };
};

const divergence = (
  nodes: readonly string[],
  keys: readonly string[],
  toValue: (n: number) => Json,
): ConvergenceDetails => {
  const row = (key: string, i: number): ConvergenceDetails["disagreements"][number] => ({
    key,
    values: Object.fromEntries(
      nodes.map((node, n) => {
        let versions: Json[] | null;
        if (i === 0 && n === 2) versions = [toValue(9)];
        else if (i === 0 && n === 4) versions = null;
        else if (i === 1 && n < 2) versions = [toValue(3), toValue(4)];
        else versions = [toValue(i)];

        return [node, versions];
      }),
    ),
  });
  return {
    agreed: false,
    keptCount: null,
    timeToAgreeMs: null,
    rounds: 8,
    keys: keys.length,
    replicas: nodes.map((node, i) => ({ node, dump: 9000 + i, keys: keys.length })),
    missingReplicas: [],
    disagreementCount: 2,
    disagreements: keys.slice(0, 2).map(row),
    lost: [{ key: keys[0] ?? "", value: toValue(2), invoked: 812 }],
    phantoms: [{ key: keys[1] ?? "", value: toValue(77), node: nodes[1] ?? "" }],
  };
};

const agreement = (nodes: readonly string[], keys: readonly string[]): ConvergenceDetails => ({
  ...divergence(nodes, keys, (n) => n),
  agreed: true,
  timeToAgreeMs: 412,
  rounds: 2,
  disagreementCount: 0,
  disagreements: [],
  lost: [],
  phantoms: [],
});

export const verdict = (
  status: CheckResult["status"],
  checker: CheckerName,
  because: string,
  details: unknown = null,
  witness: readonly number[] = [],
): CheckResult => ({
  status,
  checker,
  because,
  witness,
  // Converted like in verdict.json.
  details: JSON.parse(JSON.stringify(details)) as Json,
});

/** The verdict that these counterexamples refute linearizability. */
const refute = (because: string, details: LinearizabilityDetails, history: History) => ({
  ...verdict("invalid", "linearizable", because, details, [1, 2]),
  findings: details.counterexamples.map((example) => showCounterexample(example, history)),
});

export const runVerdict = (
  status: CheckResult["status"],
  because: string,
  verdicts: readonly CheckResult[],
  expectedChecks: readonly CheckerName[] = ["linearizable"],
): RunVerdict => ({ format: 1, status, because, expectedChecks, verdicts, lostWrites: null });

/** A run of 30 s with 15,000 operations, five faults and a stale read. */
export const invalidRun = (operations = 15_000): ReportInput => {
  const history = makeHistory({ operations, seconds: 30, faults: FAULTS });
  const linearizable = counterexampleIn(history, 11.4);
  const because = linearizable.counterexamples[0]?.because ?? "";
  return {
    config: CONFIG,
    history,
    title: "history.jsonl",
    verdict: runVerdict("invalid", `Not linearizable on 3 of 5 keys. ${because}`, [
      refute(because, linearizable, history),
      verdict(
        "invalid",
        "fresh",
        "98 of 7,412 reads were stale, the worst by 2.1 s and 9 versions.",
        stalenessOf(history),
        [3],
      ),
      verdict(
        "invalid",
        "converges",
        "Replicas differ on 2 keys after healing; write #812 is lost.",
        divergence(CONFIG.nodes, ["k0", "k1", "k2", "k3", "k4"], (n) => n),
        [4],
      ),
      verdict("valid", "statistics", "14,120 ok, 733 fail, 147 info.", measurePerformance(history)),
      verdict("valid", "tested", "There were ok reads and ok writes; 4 of 5 faults took effect."),
    ]),
  };
};

export const validRun = (): ReportInput => {
  const history = makeHistory({
    operations: 5000,
    seconds: 10,
    faults: [
      { kind: "partition", from: 2, to: 4 },
      { kind: "kill", from: 6, to: 7.4 },
    ],
  });
  return {
    config: {
      ...CONFIG,
      id: "20261121T091501-register-leader-8",
      seed: 8,
      timeLimitMs: 10_000,
      database: describeStore({ mode: "leader", writeQuorum: 2, replicationDelay: "0.1..1000" }),
      nemesis: { faults: ["partition", "kill"], partitions: ["halves"] },
      expectedChecks: ["linearizable", "converges"],
    },
    history,
    title: "",
    verdict: runVerdict(
      "valid",
      "All keys are linearizable, and all replicas agree.",
      [
        verdict("valid", "linearizable", "All 5 keys are linearizable.", {
          model: "cas-register",
          keys: 5,
          operations: 5000,
          invalidKeys: [],
          unknownKeys: [],
          invalidKeyCount: 0,
          unknownKeyCount: 0,
          counterexamples: [],
          steps: 9000,
          stepsMax: 1_000_000,
        }),
        verdict("valid", "fresh", "None of 2,403 reads is proven stale.", {
          ...stalenessOf(history),
          stale: 0,
          share: 0,
          staleForMs: null,
          worst: [],
        }),
        verdict(
          "valid",
          "converges",
          "All replicas agree after 412 ms.",
          agreement(CONFIG.nodes, ["k0", "k1", "k2"]),
        ),
        verdict("valid", "statistics", "4,812 ok.", measurePerformance(history)),
        verdict("valid", "tested", "There were ok reads and ok writes; both faults took effect."),
      ],
      ["linearizable", "converges"],
    ),
  };
};

export const unknownRun = (): ReportInput => ({
  ...validRun(),
  verdict: runVerdict("unknown", "The search ran out of its budget of 1,000,000 steps on key k3.", [
    verdict("unknown", "linearizable", "Undecided on key k3.", {
      keys: "a shape of another version",
    }),
  ]),
});

export const emptyRun = (): ReportInput => ({
  config: CONFIG,
  title: "",
  history: { operations: [], faults: [], events: 0 },
  verdict: runVerdict("unknown", "The history is empty.", []),
});

export const foreignRun = (): ReportInput => {
  const history = makeHistory({ operations: 400, seconds: 2, clients: 5 });
  return {
    config: null,
    history,
    title: "etcd-register.edn",
    verdict: runVerdict("valid", "All keys are linearizable.", [
      verdict("valid", "linearizable", "All 5 keys are linearizable."),
      verdict("valid", "statistics", "", measurePerformance(history)),
    ]),
  };
};

export const HOSTILE = `</script><img src=x onerror=alert(1)>`;

/** A run with the hostile text in every field that a database or a file can set. */
export const hostileRun = (): ReportInput => {
  const createHostileValue = (n: number): Json => `${HOSTILE}${n}`;
  const nodes = [1, 2, 3].map((n) => `${HOSTILE}${n}`);
  const keys = [0, 1].map((n) => `${HOSTILE}${n}`);
  const original = makeHistory({
    operations: 600,
    seconds: 3,
    clients: 4,
    keys,
    nodes,
    toValue: createHostileValue,
    error: `${HOSTILE}: ${HOSTILE}`,
    faults: [{ kind: HOSTILE, from: 1, to: 2 }],
  });
  const history = {
    ...original,
    operations: original.operations.map((op, i) => (i % 50 === 0 ? { ...op, f: HOSTILE } : op)),
    faults: original.faults.map((fault) => ({
      ...fault,
      fault: HOSTILE,
      value: { [HOSTILE]: HOSTILE },
    })),
  };
  const linearizable = counterexampleIn(history, 0.5);
  return {
    config: {
      ...CONFIG,
      id: HOSTILE,
      version: HOSTILE,
      startedAt: HOSTILE,
      nodes,
      command: `kvtest run ${HOSTILE}`,
    },
    history,
    title: HOSTILE,
    verdict: runVerdict(
      "invalid",
      `Because ${HOSTILE}`,
      [
        refute(
          HOSTILE,
          {
            ...linearizable,
            counterexamples: linearizable.counterexamples.map((each) => ({
              ...each,
              because: `${each.because} ${HOSTILE}`,
              pattern: HOSTILE as Pattern,
            })),
          },
          history,
        ),
        verdict("invalid", "fresh", HOSTILE, stalenessOf(history), [1]),
        verdict("invalid", "converges", HOSTILE, divergence(nodes, keys, createHostileValue), [1]),
        verdict("valid", "statistics", HOSTILE, measurePerformance(history)),
        verdict("valid", toCheckerName(HOSTILE), HOSTILE),
      ],
      ["linearizable", toCheckerName(HOSTILE)],
    ),
  };
};
