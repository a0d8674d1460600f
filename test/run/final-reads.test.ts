/** What a read-back reads, and which of its failures accuse the store. It runs in virtual time. */

import { expect, test } from "vitest";
import type { Json } from "../../checker/base/json.js";
import type { History } from "../../checker/history/operation.js";
import type { Workload } from "../../src/core/workload/workload.js";
import { type DatabaseClient, gen } from "../../src/index.js";
import { readRecordedHistory } from "../result/directory/recorded-history.js";
import {
  CALM,
  LIMIT_S,
  MISMATCH,
  OWN_WORKLOAD,
  type Request,
  runAilingStore,
  SILENCE,
  WALK,
} from "./ailing-store.js";
import { runMirror } from "./virtual-mirror.js";
import { type Library, runService } from "./virtual-service.js";

const isWorkloadRead = ({ kind, isProbe }: Request): boolean => kind === "read" && !isProbe;

test.each(["read", "final"] as const)(
  "a node that can no longer read written keys in the phase %s is accused, although it serves probes",
  async (phase) => {
    const { summary, lost, record, trials, notes } = await runAilingStore({
      fails: (request) =>
        isWorkloadRead(request) &&
        request.exists &&
        request.node === "n2" &&
        request.isAfter(phase),
    });
    expect(summary).toMatch(/^invalid: .*n2 serves no read of k/);
    expect([lost, record.hasFinalReads]).toEqual([["read at n2"], false]);
    expect(notes[0]).toMatch(/no fault is in effect, but n2 serves no read of k\w+ \(.*no quorum/);
    expect(trials).toBe(phase === "read" ? 1 : 2);
  },
);

test("a store whose reads return within the limit passes its read-back", async () => {
  const { summary, trials } = await runAilingStore({
    fails: (request) => isWorkloadRead(request) && request.isAfter("read", LIMIT_S - 1),
  });
  expect([summary, trials]).toEqual([expect.stringMatching(/^valid/), 2]);
});

test.each([
  ["only those of the workload", isWorkloadRead, "unknown", []],
  ["probes too", ({ kind }: Request) => kind === "read", "invalid", ["read at n2"]],
])(
  "if a node fails reads of a whole set, %s, the run is judged by the probes",
  async (_, fails, status, lost) => {
    const result = await runAilingStore({
      offers: "transact",
      options: { workload: "set", expect: "set" },
      fails: (request) => request.node === "n2" && request.isAfter("final") && fails(request),
    });
    expect([result.summary.split(":")[0], result.lost]).toEqual([status, lost]);
    expect(result.record.hasFinalReads).toBe(false);
  },
);

test("a queue that cannot be drained has lost its writes, and not its reads", async () => {
  const { summary, lost } = await runAilingStore({
    offers: "transact",
    options: { workload: "total-queue", expect: "total-queue", recoveryTimeout: "2s" },
    fails: ({ kind, isAfter }) => kind === "write" && isAfter("final") && SILENCE,
  });
  expect(summary).toMatch(/^invalid/);
  expect(lost.toSorted()).toEqual(["write at n1", "write at n2", "write at n3"]);
});

test("a queue is not accused if one node cannot drain it, but the others can write", async () => {
  const { summary, lost } = await runAilingStore({
    offers: "transact",
    options: { workload: "total-queue", expect: "total-queue", recoveryTimeout: "2s" },
    fails: ({ kind, node, isAfter }) =>
      kind === "write" && node === "n2" && isAfter("final") && SILENCE,
  });
  expect([summary, lost]).toEqual([expect.stringMatching(/^unknown/), []]);
});

test("clients that follow the leader find a new one in a read-back", async () => {
  const { summary, trials } = await runAilingStore({
    fields: { clientNodes: "leader" },
    fails: ({ node, isAfter }) => node !== (isAfter("read") ? "n3" : "n1"),
  });
  expect([summary, trials]).toEqual([expect.stringMatching(/^valid/), 2]);
});

const WALKS = { trials: [WALK, WALK, WALK], options: { workload: "unique-register" } };

/** The keys of the workload that were written in a trial, or read in a phase that followed it. */
function listKeys(requests: readonly Request[], trial: number, phase: string): readonly string[] {
  const kind = phase === "run" ? "write" : "read";
  const chosen = requests.filter(
    (one) => one.trials === trial && one.phase === phase && one.kind === kind && !one.isProbe,
  );
  return [...new Set(chosen.map(({ key }) => key))];
}

test("a walk reads back only its own keys, and the end of the run reads one of them again", async () => {
  const { summary, requests } = await runAilingStore(WALKS);
  const ofFirst = listKeys(requests, 1, "run");
  const listOfFirst = (keys: readonly string[]) => ofFirst.filter((key) => keys.includes(key));

  expect(summary).toMatch(/^valid/);
  expect(listOfFirst(listKeys(requests, 1, "read"))).toEqual(ofFirst);
  expect(listOfFirst(listKeys(requests, 2, "read"))).toEqual([]);
  expect(listOfFirst(listKeys(requests, 3, "final"))).toEqual([ofFirst[0]]);
});

test("once a walk has lost a key, all its keys are read again in the end", async () => {
  let lostKey: string | undefined;
  const { summary, requests } = await runAilingStore({
    ...WALKS,
    misses({ phase, key, isProbe, exists }) {
      if (phase === "read" && !isProbe && exists) lostKey ??= key;
      return key === lostKey;
    },
  });
  expect(summary).toMatch(/^invalid/);
  expect(listKeys(requests, 3, "final")).toEqual(
    expect.arrayContaining([...listKeys(requests, 1, "run")]),
  );
});

/** Each trial writes about 40 keys of its own. */
const MANY_KEYS = {
  trials: [CALM, CALM, CALM],
  options: {
    workload: "unique-register",
    rate: "40",
    set: { "workload.ops-per-key": "1", "workload.mix": "write:1" },
  },
};

test("after trials under load, a read-back samples 20 old keys, and the last one reads all", async () => {
  const { requests } = await runAilingStore(MANY_KEYS);
  const readFirst = listKeys(requests, 1, "read");
  const countAgain = (keys: readonly string[]) =>
    keys.filter((key) => readFirst.includes(key)).length;

  expect(readFirst.length).toBeGreaterThan(30);
  expect(countAgain(listKeys(requests, 2, "read"))).toBe(20);
  expect(countAgain(listKeys(requests, 3, "final"))).toBe(readFirst.length);
});

/**
 * Tests a service whose nodes must come to the same answer. `answer` gets the time since the final
 * reads began, and fails if it returns undefined. Resolves with the last answers, and when they came.
 */
async function readUntilEqual(answer: (node: string, ms: number) => Json | undefined) {
  const workload: Workload = {
    ...OWN_WORKLOAD,
    final: () => gen.eachThread(gen.once({ f: "ask" })),
    hasConverged: (results) => new Set(results).size === 1,
  };
  const last = new Map<string, Json | undefined>();
  let isFinal = false;
  let beganMs: number | undefined;
  let lastMs = 0;

  const client = ({ node, time, call }: Library) => ({
    spread: () => call(() => null),
    ask: () =>
      call(() => {
        if (!isFinal) return 0;
        beganMs ??= time.nowMs();
        lastMs = time.nowMs() - beganMs;
        last.set(node, answer(node, lastMs));
        if (last.get(node) === undefined) throw new Error("down");
        return last.get(node);
      }),
  });
  const { dir } = await runService(
    // The type of a client has only the methods of the built-in workloads.
    (library) => client(library) as DatabaseClient,
    { nodes: "2", concurrency: "2", rate: "20" },
    { workload, trials: [CALM], observer: { phase: (name) => (isFinal = name === "final") } },
  );
  const { run = [] } = await readRecordedHistory(dir);
  return {
    answers: [last.get("n1"), last.get("n2")],
    seconds: Math.floor(lastMs / 1000),
    hasFinalReads: run.some(({ f }) => f === "final-reads"),
  };
}

test.each<[string, (ms: number) => Json | undefined, object]>([
  ["agrees at once", () => 1, { answers: [1, 1], seconds: 1, hasFinalReads: true }],
  ["agrees after 3 s", (ms) => (ms < 3000 ? 0 : 1), { answers: [1, 1], seconds: 4 }],
  ["agrees after 40 s", (ms) => (ms < 40_000 ? 0 : 1), { answers: [1, 1], seconds: 41 }],
  ["answers after 3 s", (ms) => (ms < 3000 ? undefined : 1), { answers: [1, 1], seconds: 4 }],
  [
    "agrees only for 0.5 s",
    (ms) => (ms < 500 ? 1 : 2),
    { answers: [1, 2], seconds: 60, hasFinalReads: true },
  ],
  ["never answers", () => undefined, { hasFinalReads: false }],
])(
  "final reads go on until they have agreed for a second, if a node %s",
  async (_, ofSecond, expected) => {
    const result = await readUntilEqual((node, ms) => (node === "n1" ? 1 : ofSecond(ms)));
    expect(result).toMatchObject(expected);
  },
);

test("the read-back waits for the dumps to agree, so it does not accuse a node that is being repaired", async () => {
  const { verdict } = await runMirror(
    { isInMemory: true, repairMs: 800 },
    { withoutFaults: ["kill-all"] },
    {
      rate: "10",
      faults: "at 1s kill n1 for 100ms",
      timeLimit: "1.1",
      workload: "unique-register",
      set: { "workload.mix": "write:1" },
      expect: "linearizable",
    },
  );
  expect(verdict.status, verdict.because).toBe("valid");
});

test("a store that repairs a key only when it is read gets that chance before its dumps must agree", async () => {
  const { verdict } = await runMirror(
    { isInMemory: true, repairMs: null, repairsOnRead: true },
    { withoutFaults: ["kill-all"] },
    { rate: "20", faults: "at 1s kill n1 for 100ms", timeLimit: "1.1" },
  );
  expect(verdict.status, verdict.because).toBe("valid");
});

test("a store that answers the read of an absent key with an error cannot hide a loss behind that", async () => {
  const { failed } = await runAilingStore({
    fields: { smokeTest: false },
    fails: ({ kind, node, exists }) => kind === "read" && node === "n3" && !exists && "no such key",
    misses: ({ isProbe, isAfter }) => !isProbe && isAfter("final"),
  });
  expect(failed).toContain("linearizable");
});

test("if the sample shows that a trial has destroyed old data, all old keys are read at once", async () => {
  const { requests } = await runAilingStore({
    ...MANY_KEYS,
    misses: ({ isProbe, trials }) => !isProbe && trials >= 2,
  });
  expect(listKeys(requests, 2, "read")).toEqual(
    expect.arrayContaining([...listKeys(requests, 1, "read")]),
  );
});

test("readers that follow the leader are sessions of their own, which no client continues", async () => {
  const { history } = await runAilingStore({
    fields: { clientNodes: "leader" },
    fails: ({ node }) => node !== "n1",
  });
  const begins = history.run!.filter(({ f }) => ["trial", "read-back", "final"].includes(f));
  const listProcesses = (wanted: readonly string[]): readonly number[] =>
    history.operations
      .filter(({ invoked }) => wanted.includes(begins.findLast(({ index }) => index < invoked)!.f))
      .map(({ process }) => process);
  const ofReaders = listProcesses(["read-back", "final"]);

  expect(ofReaders).not.toEqual([]);
  expect(listProcesses(["trial"]).filter((process) => ofReaders.includes(process))).toEqual([]);
});

test.each([
  [true, "unknown"],
  [false, "valid"],
])("if a workload's only final read fails (%s), the run is %s", async (fails, status) => {
  const workload: Workload = {
    ...OWN_WORKLOAD,
    final: () => gen.eachThread(gen.once({ f: "ask" })),
  };
  let isFinal = false;
  const client = ({ node, call }: Library) => ({
    spread: () => call(() => null),
    ask: () =>
      call(() => {
        if (fails && isFinal && node === "n2") throw new Error("down");
        return 0;
      }),
  });

  const { verdict } = await runService(
    (library) => client(library) as DatabaseClient,
    { nodes: "2", concurrency: "2", rate: "20" },
    { workload, trials: [CALM], observer: { phase: (name) => (isFinal = name === "final") } },
  );
  expect(verdict.status, verdict.because).toBe(status);
});

// With 8 s, the time of a recovery is also the time for which any read-back may stall.
test.each(["8s", "2s"])(
  "a node that answers a final read with a mismatch has not lost its reads (limit: %s)",
  async (recoveryTimeout) => {
    const { lost, notes } = await runAilingStore({
      trials: [CALM],
      options: { recoveryTimeout },
      fails: (request) =>
        isWorkloadRead(request) && request.node === "n2" && request.isAfter("final") && MISMATCH,
    });
    expect([lost, notes]).toEqual([[], []]);
  },
);

test("a store that has never answered a read of the workload is not accused of having stopped", async () => {
  const { summary, lost } = await runAilingStore({ trials: [CALM], fails: isWorkloadRead });
  expect([summary, lost]).toEqual([expect.stringMatching(/^unknown/), []]);
});

/** The processes of each trial and of each read-back, in their order. */
function listProcessesByPhase({ run, operations }: History): readonly (readonly number[])[] {
  const begins = run!.filter(({ f }) => ["trial", "read-back", "final"].includes(f));
  return begins.map((begin) => {
    const own = operations.filter(
      ({ invoked }) => begins.findLast(({ index }) => index < invoked) === begin,
    );
    return [...new Set(own.map(({ process }) => process))];
  });
}

test("the clients keep their sessions through a read-back, so that those are checked across trials", async () => {
  const { history } = await runAilingStore({});
  const [first, , second] = listProcessesByPhase(history);

  expect(new Set(second)).toEqual(new Set(first));
});

test.each(["1", "3"])(
  "readers that follow the leader continue no earlier session of %s clients",
  async (concurrency) => {
    const { history, summary } = await runAilingStore({
      fields: { clientNodes: "leader" },
      options: { timeout: "100ms", concurrency },
      fails: ({ kind, node, phase, isProbe, isAfter }) =>
        node !== "n1" ||
        (kind === "write" && !isProbe && phase === "run" && !isAfter("run", 0.5) && SILENCE),
    });
    const phases = listProcessesByPhase(history);

    expect(summary).not.toMatch(/^invalid/);
    expect(phases.map(({ length }) => length)).not.toContain(0);
    // Each phase has higher numbers than all before it.
    const sorted = phases.flatMap((processes) => processes.toSorted((a, b) => a - b));
    expect(sorted).toEqual([...new Set(sorted)].toSorted((a, b) => a - b));
  },
);

/** A single trial in which each request has a key of its own. */
const SINGLE_USE = {
  trials: [CALM],
  options: {
    workload: "unique-register",
    recoveryTimeout: "2s",
    set: { "workload.ops-per-key": "1" },
  },
};

test("a read-back may take longer than the limit, as long as its reads are answered", async () => {
  const { summary, requests } = await runAilingStore({
    ...SINGLE_USE,
    delays: (request) => (isWorkloadRead(request) && request.phase === "final" ? 700 : 0),
  });
  expect(summary).toMatch(/^valid/);
  expect(requests.findLast(isWorkloadRead)!.isAfter("final", 3)).toBe(false);
});

test("a node that fails only the final reads of keys that were never written is not accused", async () => {
  const { summary, lost } = await runAilingStore({
    ...SINGLE_USE,
    fails: (request) => isWorkloadRead(request) && !request.exists && request.isAfter("final"),
  });
  expect([summary, lost]).toEqual([expect.stringMatching(/^unknown/), []]);
});

test("a queue is drained although one of those requests gets no answer", async () => {
  let count = 0;
  const { record } = await runAilingStore({
    offers: "transact",
    trials: [CALM],
    options: { workload: "total-queue", expect: "total-queue" },
    fails: ({ kind, isProbe, isAfter }) =>
      kind === "write" && !isProbe && isAfter("final") && count++ === 0 && SILENCE,
  });
  expect([record.hasFinalReads, count > 1]).toEqual([true, true]);
});

test("the keys of a walk that could not be read back are all read in the end", async () => {
  const { requests } = await runAilingStore({
    ...WALKS,
    // The clients give up after 8 s. The replicas are compared only then, and agree.
    fails: (request) => isWorkloadRead(request) && request.isAfter("read", 8.01) && MISMATCH,
  });
  expect(listKeys(requests, 1, "final")).toEqual(
    expect.arrayContaining([...listKeys(requests, 1, "run")]),
  );
});
