/** What must be back before the next trial begins. The store runs in virtual time. */

import { expect, test } from "vitest";
import type { Workload } from "../../src/core/workload/workload.js";
import { type DatabaseClient, gen } from "../../src/index.js";
import {
  type AilingStore,
  CALM,
  LIMIT_S,
  MISMATCH,
  OWN_WORKLOAD,
  type Request,
  runAilingStore,
  WALK,
} from "./ailing-store.js";
import { type Library, runService } from "./virtual-service.js";

test.each<[string, AilingStore]>([
  [
    "a node answers",
    { isResponding: (node, { isAfter }) => node !== "n3" || !isAfter("recover", 4) },
  ],
  ["the nodes form a cluster", { isFormed: ({ isAfter }) => !isAfter("recover", 4) }],
])("the read-back begins only when %s again", async (_, store) => {
  const { summary, requests } = await runAilingStore(store);
  const firstRead = requests.find(({ phase }) => phase === "read")!;

  expect(summary).toMatch(/^valid/);
  expect([firstRead.isAfter("recover", 4), firstRead.isAfter("recover", 5)]).toEqual([false, true]);
});

test("a store that serves everything is not accused because it never says that it is formed", async () => {
  const { summary, trials } = await runAilingStore({ isFormed: () => false });
  expect([summary, trials]).toEqual([expect.stringMatching(/^valid/), 2]);
});

test("no trial follows one after which a node does not start", async () => {
  const { summary, trials } = await runAilingStore({ staysDown: ["n2"] });
  expect([summary, trials]).toEqual([expect.not.stringMatching(/^invalid/), 1]);
});

test("a node that serves nothing after a trial is named, and no trial follows", async () => {
  const { summary, lost, trials } = await runAilingStore({
    fails: ({ node, isAfter }) => node === "n2" && isAfter("recover"),
  });
  expect(summary).toMatch(/^invalid/);
  expect([lost, trials]).toEqual([["operation at n2"], 1]);
});

const runWalks = (fails?: AilingStore["fails"]) =>
  runAilingStore({ fails, trials: [WALK, WALK], options: { workload: "unique-register" } });

/** The requests between the first trial and its read-back. */
const listRecovery = (requests: readonly Request[]): readonly Request[] =>
  requests.filter(({ phase, trials }) => phase === "recover" && trials === 1);

test("after a walk, one write at each node shows that a healthy store has recovered", async () => {
  const { summary, requests } = await runWalks();
  const sent = listRecovery(requests).map(({ kind, node }) => `${kind} ${node}`);

  expect(summary).toMatch(/^valid/);
  expect(sent.toSorted()).toEqual(["write n1", "write n2", "write n3"]);
});

test("after a walk, a write that fails is repeated, and no load begins for 3 s", async () => {
  const { summary, requests } = await runWalks(
    ({ node, isAfter }) => node === "n2" && isAfter("recover", 3),
  );
  const recovery = listRecovery(requests);

  expect(summary).toMatch(/^valid/);
  expect(recovery.filter(({ node }) => node !== "n2")).toHaveLength(2);
  // One write in 150 ms.
  expect(recovery.length).toBeGreaterThan(15);
  expect(recovery.length).toBeLessThan(25);
});

test.each([
  [LIMIT_S - 2, "valid", 2],
  [Infinity, "invalid", 1],
])(
  "if the writes at one node fail for %d s after a walk, the store is %s",
  async (seconds, status, trials) => {
    const result = await runWalks(
      ({ kind, node, isAfter }) => kind === "write" && node === "n2" && isAfter("recover", seconds),
    );
    expect([result.summary.split(":")[0], result.trials]).toEqual([status, trials]);
  },
);

test("if the reads of a walk have failed, a write does not show that the store has recovered", async () => {
  const { lost, trials, requests } = await runWalks(
    ({ kind, isAfter }) => kind === "read" && isAfter("run"),
  );
  expect([lost, trials]).toEqual([["read at n1", "read at n2", "read at n3"], 1]);
  expect(requests.filter(({ phase }) => phase === "read")).toEqual([]);
});

/** Every client writes at its own node, and never reads. */
const ONLY_WRITES: AilingStore = {
  fields: { writeNodes: ["n1", "n2", "n3"], smokeTest: false },
  options: { workload: "unique-register", set: { "workload.mix": "write:1" } },
};

test("if the clients only write, a node that never took writes is not waited for", async () => {
  const { lost, trials, notes } = await runAilingStore({
    ...ONLY_WRITES,
    fails: ({ kind, node }) => kind === "write" && node === "n3",
  });
  expect([lost, trials, notes]).toEqual([[], 2, []]);
});

test.each<[string, (request: Request) => boolean]>([
  ["from the start", () => false],
  ["only once the trial had begun", ({ isAfter }) => !isAfter("run")],
])(
  "if the clients only write, a node that took writes %s must take them again",
  async (_, wasJoining) => {
    const { summary, lost } = await runAilingStore({
      ...ONLY_WRITES,
      fails: (request) =>
        request.kind === "write" &&
        request.node === "n3" &&
        (wasJoining(request) || request.isAfter("recover")),
    });
    expect([summary, lost]).toEqual([expect.stringMatching(/^invalid/), ["operation at n3"]]);
  },
);

test("a node that lags, and so refuses each compare-and-set of a probe, has recovered", async () => {
  const { summary, notes } = await runAilingStore({
    offers: "cas",
    fails: ({ kind, isProbe, isAfter }) =>
      kind === "cas" && isProbe && isAfter("recover") && MISMATCH,
  });
  expect([summary, notes]).toEqual([expect.stringMatching(/^valid/), []]);
});

test("a node that can no longer change an old key has not recovered, although the others can", async () => {
  const { summary, lost } = await runAilingStore({
    fails: ({ kind, node, isProbe, isAfter }) =>
      kind === "write" && node === "n2" && isProbe && isAfter("recover"),
  });
  expect(summary).toMatch(/^invalid: .*n2 serves no write of an existing key/);
  expect(lost).toEqual(["write at n2"]);
});

test("a store that refuses every compare-and-set is not waited for once that is a proven violation", async () => {
  const { summary, notes, lost } = await runAilingStore({
    offers: "cas",
    fails: ({ kind, isAfter }) => kind === "cas" && isAfter("recover") && MISMATCH,
  });
  expect([summary, notes, lost]).toEqual([expect.stringMatching(/^invalid/), [], []]);
});

test("a violation in a trial does not hide that a service is lost afterwards", async () => {
  const { failed, lost, notes } = await runAilingStore({
    options: { rate: "100" },
    misses: ({ phase, node, isProbe }) => phase === "run" && node === "n3" && !isProbe,
    fails: ({ kind, node, isAfter }) => kind === "write" && node === "n2" && isAfter("recover"),
  });
  expect(failed).toContain("linearizable");
  expect(lost).toEqual(["write at n2"]);
  expect(notes[0]).toContain("n2 serves no write");
});

test("a healthy store is asked once at each node to change an old key", async () => {
  const { requests } = await runAilingStore({});
  const probes = listRecovery(requests).filter(({ isProbe, kind }) => isProbe && kind === "write");

  expect(probes.map(({ node, exists }) => [node, exists])).toEqual(
    ["n1", "n2", "n3"].map((node) => [node, true]),
  );
});

test("a kind of operation that failed throughout a trial gets its chance before the next one", async () => {
  const { requests } = await runAilingStore({
    offers: "cas",
    fails: ({ kind, isAfter }) =>
      kind === "cas" && (!isAfter("recover") ? isAfter("run") : isAfter("recover", 3)),
  });
  expect(requests.find(({ phase }) => phase === "read")!.isAfter("recover", 3)).toBe(false);
});

test("a store that takes only the writes of probes after a trial has not recovered", async () => {
  const { summary, lost } = await runAilingStore({
    fails: ({ kind, isProbe, isAfter }) => kind === "write" && !isProbe && isAfter("recover"),
  });
  expect([summary, lost]).toEqual([expect.stringMatching(/^invalid/), ["update at any"]]);
});

test("a kind of operation that fails once, and that the workload then stops sending, is not lost", async () => {
  let isRecovering = false;
  let hasFailed = false;
  const workload: Workload = {
    ...OWN_WORKLOAD,
    operations: { ...OWN_WORKLOAD.operations, rare: "write" },
    generator: ({ seed }) =>
      gen.generateOps(seed, (n) => ({ f: ["spread", "ask", hasFailed ? "ask" : "rare"][n % 3]! })),
  };
  const client = ({ call }: Library) => ({
    spread: () => call(() => null),
    ask: () => call(() => 0),
    rare: () =>
      call(() => {
        hasFailed ||= isRecovering;
        if (isRecovering) throw new Error("busy");
        return null;
      }),
  });

  const { verdict } = await runService(
    // The type of a client has only the methods of the built-in workloads.
    (library) => client(library) as DatabaseClient,
    { nodes: "2", concurrency: "2", rate: "20" },
    {
      workload,
      trials: [CALM],
      observer: { phase: (name) => (isRecovering = name === "recover") },
    },
  );
  expect([verdict.status, hasFailed], verdict.because).toEqual(["valid", true]);
});

test("a store that refuses every compare-and-set has not recovered if no check calls that a violation", async () => {
  const { summary, lost } = await runAilingStore({
    offers: "cas",
    options: { expect: "converges" },
    fails: ({ kind, isAfter }) => kind === "cas" && isAfter("recover") && MISMATCH,
  });
  expect([summary, lost]).toEqual([
    expect.stringMatching(/^invalid/),
    ["cas at n1", "cas at n2", "cas at n3"],
  ]);
});

test("a store that takes no write after a walk is accused, even if the limit is over before any load", async () => {
  const { summary, lost } = await runAilingStore({
    trials: [WALK],
    options: { workload: "unique-register", recoveryTimeout: "2s" },
    fails: ({ kind, isAfter }) => kind === "write" && isAfter("recover"),
  });
  expect([summary, lost]).toEqual([expect.stringMatching(/^invalid/), ["update at any"]]);
});

test("a rare kind of operation that has only failed so far is waited for, although no probe can send it", async () => {
  let isRecovering = false;
  const workload: Workload = {
    ...OWN_WORKLOAD,
    operations: { ...OWN_WORKLOAD.operations, rare: "write" },
    generator: ({ seed }) =>
      gen.generateOps(seed, (n) => ({ f: n % 25 === 10 ? "rare" : ["spread", "ask"][n % 2]! })),
  };
  const client = ({ call }: Library) => ({
    spread: () => call(() => null),
    ask: () => call(() => 0),
    rare: () =>
      call(() => {
        if (!isRecovering) throw new Error("busy");
        return null;
      }),
  });

  const { verdict } = await runService(
    (library) => client(library) as DatabaseClient,
    { nodes: "2", concurrency: "2", rate: "20" },
    {
      workload,
      trials: [CALM],
      observer: { phase: (name) => (isRecovering = name === "recover") },
    },
  );
  expect(verdict.status, verdict.because).toBe("valid");
});
