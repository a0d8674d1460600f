/** Which failures accuse a store of not serving, and which do not. The store runs in virtual time. */

import { expect, test } from "vitest";
import { inject, wait } from "../../src/core/plan/cast.js";
import type { Trial } from "../../src/core/trial.js";
import { longTest } from "../support/long-tests.js";
import {
  type AilingStore,
  CALM,
  LIMIT_S,
  type Request,
  runAilingStore,
  SILENCE,
} from "./ailing-store.js";

const failsAfterTrial = ({ isAfter }: Request): boolean => isAfter("recover");

test("a store that always serves is neither parked nor restarted", async () => {
  const { summary, record, notes, misroutings, restarts } = await runAilingStore({});
  expect(summary).toMatch(/^valid/);
  expect([record.slowRecoveriesMs, notes, misroutings, restarts]).toEqual([[], [], [], 0]);
});

const FIXED_WRITER = { writeNodes: ["n1"] };

test("a store is not accused if its definition sends the writes to a node that no longer leads", async () => {
  const { summary, lost, misroutings } = await runAilingStore({
    fields: FIXED_WRITER,
    fails: ({ kind, node, isAfter }) =>
      kind === "write" && node !== (isAfter("recover") ? "n2" : "n1"),
  });
  expect([summary, lost]).toEqual([expect.stringMatching(/^unknown/), []]);
  expect(misroutings).toEqual([expect.stringContaining("but n2 accepts them")]);
});

test("clients that only write, and at a node that no longer leads, do not make their own nodes lost", async () => {
  const { summary, lost } = await runAilingStore({
    fields: FIXED_WRITER,
    options: { workload: "unique-register", set: { "workload.mix": "write:1" } },
    fails: ({ kind, node, isAfter }) =>
      kind === "write" && node !== (isAfter("recover") ? "n2" : "n1"),
  });
  expect([summary, lost]).toEqual([expect.stringMatching(/^unknown/), []]);
});

test.each<[string, (request: Request) => boolean]>([
  ["no node accepts writes", ({ kind }) => kind === "write"],
  ["a node serves no reads", ({ kind, node }) => kind === "read" && node === "n3"],
])("a fixed node for the writes is no excuse if %s", async (_, fails) => {
  const { summary, misroutings } = await runAilingStore({
    fields: FIXED_WRITER,
    fails: (request) => failsAfterTrial(request) && fails(request),
  });
  expect([summary, misroutings]).toEqual([expect.stringMatching(/^invalid/), []]);
});

test("clients that follow the leader are not said to be misrouted if it serves only probes", async () => {
  const { summary } = await runAilingStore({
    fields: { clientNodes: "leader" },
    fails: ({ kind, node, isProbe, isAfter }) =>
      node !== "n1" || (kind === "write" && !isProbe && isAfter("recover")),
  });
  expect(summary).toMatch(/^invalid: .*no write succeeds/);
});

test("if one node took all writes, another may take them after a trial", async () => {
  const { summary, trials } = await runAilingStore({
    fails: ({ kind, node, isAfter }) =>
      kind === "write" && node !== (isAfter("recover") ? "n2" : "n1"),
  });
  expect([summary, trials]).toEqual([expect.stringMatching(/^valid/), 2]);
});

test("if each node took writes, each must take them again", async () => {
  const { summary, lost } = await runAilingStore({
    fails: ({ kind, node, isAfter }) => kind === "write" && node === "n2" && isAfter("recover"),
  });
  expect([summary, lost]).toEqual([expect.stringMatching(/^invalid/), ["write at n2"]]);
});

test("the error of a lost service is that of the node that gave it, cut to 120 characters", async () => {
  const { summary, record } = await runAilingStore({
    fails({ kind, node, isAfter }) {
      if (kind !== "write") return false;
      if (node !== "n2") return "not the leader";
      return isAfter("recover") && `the log is closed${", and stays so".repeat(20)}`;
    },
  });
  expect(summary).toMatch(/^invalid: .*the log is closed/);
  expect(record.unrecovered?.lost.map(({ error }) => error.length)).toEqual([120]);
});

test("a wait that a trial has limited accuses nobody", async () => {
  const impatient: Trial = {
    name: "impatient",
    purpose: "named",
    actions: [wait(1000), { kind: "await-writes", count: 1000, limitMs: 7000 }],
  };
  const { lost, notes } = await runAilingStore({
    trials: [impatient],
    fails: ({ kind, isAfter }) => kind === "write" && !isAfter("run", 0.9) && isAfter("run", 9),
  });
  expect(lost).toEqual([]);
  expect(notes).toEqual([
    expect.stringMatching(/although reads succeed\. The limit is 7\.00\ss\.$/),
  ]);
});

test.each([
  ["refused", true],
  ["not answered", SILENCE],
])(
  "reads that are %s for 8 s of a read-back are not said to wait for a write",
  async (_, error) => {
    const { summary, notes, record } = await runAilingStore({
      fails: ({ kind, isAfter }) => kind === "read" && isAfter("read", 8) && error,
    });
    expect(summary).toMatch(/^valid/);
    expect(notes[0]).toMatch(/n1, n2 and n3 serve no read .*, although writes succeed/);
    expect(record.slowRecoveriesMs).toHaveLength(1);
  },
);

test("reads that return with a probe's write, while the clients write too, did not wait for it", async () => {
  let hasFailedProbe = false;
  let isCured = false;
  const { summary } = await runAilingStore({
    fails({ kind, isProbe, isAfter }) {
      if (!isAfter("recover") || isCured) return false;
      hasFailedProbe ||= kind === "read" && isProbe;
      isCured = kind === "write" && isProbe && hasFailedProbe;
      return !isCured;
    },
  });
  expect(summary).toMatch(/^valid/);
});

test.each<[string, AilingStore, number]>([
  ["may lose all nodes", {}, 1],
  ["need not survive pauses", { fields: { withoutFaults: ["pause"] } }, 1],
  ["need not survive pauses or kills", { fields: { withoutFaults: ["pause", "kill"] } }, 0],
  ["cannot be started by kvtest", { staysDown: null }, 0],
])(
  "a store that hangs is restarted only if it can survive that: it %s",
  async (_, store, restarts) => {
    const result = await runAilingStore({ ...store, fails: failsAfterTrial });
    expect([result.summary, result.restarts]).toEqual([
      expect.stringMatching(/^invalid/),
      restarts,
    ]);
  },
);

test.each(["read", "write"])("a restart has helped if a %s succeeds 3 s after it", async (lost) => {
  const { summary } = await runAilingStore({
    fails: ({ kind, isAfter, sinceKillS }) => kind === lost && isAfter("recover") && sinceKillS < 3,
  });
  expect(summary).toMatch(/^invalid: .*After a restart of all nodes, reads and writes succeeded/);
});

test("no restart is said to have helped a store whose reads and writes never failed", async () => {
  const { summary, restarts } = await runAilingStore({
    offers: "cas",
    fails: ({ kind, isAfter }) => kind === "cas" && isAfter("recover"),
  });
  expect([summary, restarts]).toEqual([expect.stringMatching(/^invalid: .* no cas /), 0]);
});

test("the error for an absent key is not taken for a lost read", async () => {
  const { summary, notes } = await runAilingStore({
    fields: { smokeTest: false },
    fails: ({ kind, node, exists, isAfter }) =>
      kind === "read" ? node === "n3" && !exists && "no such key" : isAfter("recover", 8),
  });
  expect(summary).toMatch(/^valid/);
  expect(notes[0]).toMatch(/but n1, n2 and n3 serve no write \([^)]*\)\. The limit/);
});

test.each([
  [["n2"], /n2 serves no write/],
  [["n1", "n3"], /n1 and n3 serve no write/],
])("if the writes at %j fail, the user hears of those nodes", async (nodes, says) => {
  const { notes } = await runAilingStore({
    fails: ({ kind, node, isAfter }) =>
      kind === "write" && nodes.includes(node) && isAfter("recover", 8),
  });
  expect(notes[0]).toMatch(says);
});

test("a store that serves again just after the limit of the user has still missed it", async () => {
  const { summary } = await runAilingStore({
    staysDown: null,
    fails: ({ kind, node, isAfter }) =>
      kind === "read" && node === "n2" && isAfter("recover", LIMIT_S + 0.5),
  });
  expect(summary).toMatch(/^invalid: .*That was the time that --recovery-timeout allows/);
});

test("a wait for writes that is in vain blames no node while some writes succeed", async () => {
  const greedy: Trial = {
    name: "greedy",
    purpose: "named",
    actions: [wait(1000), { kind: "await-writes", count: 1000 }],
  };
  const { summary, lost } = await runAilingStore({
    trials: [greedy],
    fails: ({ node, phase, isAfter }) => node === "n2" && phase === "run" && !isAfter("run", 0.9),
  });
  expect([summary, lost]).toEqual([expect.stringMatching(/^valid/), []]);
});

longTest("a store that serves again just after kvtest's own limit is not accused", async () => {
  const { summary, lost } = await runAilingStore({
    staysDown: null,
    trials: [CALM],
    options: { recoveryTimeout: undefined },
    fails: ({ kind, node, isAfter }) =>
      kind === "read" && node === "n2" && isAfter("recover", 36.5),
  });
  expect([summary, lost]).toEqual([expect.not.stringMatching(/^invalid/), ["read at n2"]]);
});

longTest.each([
  ["the user's", "10s", 20, "invalid"],
  ["kvtest's own", undefined, 45, "valid"],
])("a search that goes on extends %s limit or not", async (_, recoveryTimeout, seconds, status) => {
  const { summary } = await runAilingStore({
    searchMs: 60_000,
    staysDown: null,
    options: { recoveryTimeout },
    fails: ({ isAfter }) => isAfter("recover", seconds),
  });
  expect(summary.split(":")[0], summary).toBe(status);
});

longTest(
  "if clients write at their own nodes and only one took those writes, another may take them",
  async () => {
    const { lost, trials } = await runAilingStore({
      fields: { writeNodes: ["n1", "n2", "n3"], smokeTest: false },
      // Only what a node has served before the first fault is due afterwards.
      trials: [{ ...CALM, actions: [wait(1000), inject({ f: "kill", who: ["n1"] })] }, CALM],
      fails: ({ kind, node, isAfter }) =>
        kind === "write" && node !== (isAfter("recover") ? "n2" : "n1"),
    });
    expect([lost, trials]).toEqual([[], 2]);
  },
);
