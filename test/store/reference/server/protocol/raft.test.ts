import { expect, test } from "vitest";
import type { createCore } from "../../../../../src/store/reference/server/create-core.js";
import type { Effect } from "../../../../../src/store/reference/server/protocol/protocol.js";
import type { Json } from "../../../../../src/store/reference/server/protocol/wire.js";
import { RaftState } from "../../../../../src/store/reference/server/raft/raft-state.js";
import { loadCreateCore } from "../hunt/variants.js";
import { raftConfig, replies, SingleNode, sentTo } from "./single-node.js";

function createNode(
  config: ReturnType<typeof raftConfig>,
  {
    create,
    persisted = [],
  }: { readonly create?: typeof createCore; readonly persisted?: readonly Json[] },
): SingleNode {
  return new SingleNode(config, "n1", persisted, ["n1", "n2", "n3"], create);
}

/** Creates the leader of term 1, elected with the vote of n2. */
function createLeader(settings: Parameters<typeof raftConfig>[0] = {}): SingleNode {
  const node = new SingleNode(raftConfig(settings));
  node.fireTimer("election", 250);
  node.receive("n2", { kind: "voted", term: 0, requestTerm: 1, pre: true, granted: true });
  node.receive("n2", { kind: "voted", term: 1, requestTerm: 1, pre: false, granted: true });
  return node;
}

test("a follower rejects requests, and names the leader if it is known", () => {
  const node = new SingleNode(raftConfig());
  expect(replies(node.read("x"))).toMatchObject([{ error: "not-leader" }]);
  node.receive("n2", {
    kind: "append",
    term: 1,
    prevIndex: 0,
    prevTerm: 0,
    entries: [],
    commit: 0,
    round: 1,
  });
  expect(replies(node.write("x", 1))).toMatchObject([{ error: "not-leader", leader: "n2" }]);
});

test("a write is persisted before it is sent, and acknowledged when a majority has it", () => {
  const node = createLeader();
  const effects = node.write("x", 7);
  expect(replies(effects)).toEqual([]);
  expect(effects.filter(({ kind }) => kind !== "timer").map(({ kind }) => kind)).toEqual([
    "persist",
    "send",
    "send",
  ]);
  expect(sentTo("n2", effects)).toMatchObject([
    { kind: "append", prevIndex: 1, entries: [{ index: 2, term: 1 }] },
  ]);
  expect(
    replies(node.receive("n2", { kind: "appended", term: 1, ok: true, index: 2, round: 1 })),
  ).toEqual([{ ok: true, value: null }]);
});

test("a read waits until a majority has replied to a heartbeat that was sent after it", () => {
  const node = createLeader();
  node.receive("n2", { kind: "appended", term: 1, ok: true, index: 1, round: 1 });
  expect(replies(node.read("x"))).toEqual([]);
  expect(
    replies(node.receive("n3", { kind: "appended", term: 1, ok: true, index: 1, round: 1 })),
  ).toEqual([]);
  expect(
    replies(node.receive("n3", { kind: "appended", term: 1, ok: true, index: 1, round: 2 })),
  ).toEqual([{ ok: true, value: null }]);
});

/** The messages to n2, except for heartbeats. */
const entriesOf = (effects: readonly Effect[]): readonly Json[] =>
  sentTo("n2", effects).filter(
    (message) => (message as { entries?: Json[] }).entries?.length !== 0,
  );

test("entries held back by the injected delay are not sent again for every heartbeat", () => {
  const node = createLeader({ replicationDelayMs: [1000, 1000] });
  const rejection = { kind: "appended", term: 1, ok: false, index: 1, round: 1 } as const;
  node.receive("n2", rejection);
  node.write("x", 7);
  node.nowMs += 999;
  expect(entriesOf(node.receive("n2", rejection))).toEqual([]);
  node.nowMs += 1;
  expect(entriesOf(node.receive("n2", rejection))).toMatchObject([
    { entries: [{ index: 1 }, { index: 2 }] },
  ]);
});

test("missing entries are sent once per heartbeat, however many messages the follower rejects", () => {
  const node = createLeader();
  const rejection = { kind: "appended", term: 1, ok: false, index: 1 } as const;
  expect(entriesOf(node.receive("n2", { ...rejection, round: 1 }))).toMatchObject([
    { entries: [{ index: 1 }] },
  ]);
  expect(entriesOf(node.receive("n2", { ...rejection, round: 1 }))).toEqual([]);
  node.fireTimer("heartbeat", 300);
  expect(entriesOf(node.receive("n2", { ...rejection, round: 2 }))).toMatchObject([
    { entries: [{ index: 1 }] },
  ]);
});

test("a reply to a heartbeat of an earlier term confirms no read", () => {
  const follower = new SingleNode(raftConfig(), "n2");
  const append = {
    kind: "append",
    term: 2,
    prevIndex: 0,
    prevTerm: 0,
    entries: [],
    commit: 0,
    round: 1,
  } as const;
  follower.receive("n1", append);
  const [late] = sentTo("n1", follower.receive("n1", { ...append, term: 1, round: 300 }));
  const node = createNode(raftConfig({ preVote: false }), { persisted: [{ term: 1, vote: "n1" }] });
  node.fireTimer("election", 250);
  node.receive("n2", { kind: "voted", term: 2, requestTerm: 2, pre: false, granted: true });
  node.receive("n2", { kind: "appended", term: 2, ok: true, index: 1, round: 1 });
  node.read("x");
  expect(replies(node.receive("n2", late!))).toEqual([]);
  expect(
    replies(node.receive("n3", { kind: "appended", term: 2, ok: true, index: 1, round: 2 })),
  ).toHaveLength(1);
});

test("a repeated request is applied once and gets the same reply", () => {
  const node = createLeader();
  const session = { client: "c", seq: 1 };
  const cas = { op: "cas", key: "x", from: null, to: 1, session } as const;
  node.request(cas);
  node.request(cas);
  const answers = replies(
    node.receive("n2", { kind: "appended", term: 1, ok: true, index: 3, round: 1 }),
  );
  expect(answers).toEqual([
    { ok: true, value: null },
    { ok: true, value: null },
  ]);
  expect(replies(node.request(cas))).toEqual([{ ok: true, value: null }]);
});

test("a vote is persisted before it is sent, and survives a restart", () => {
  const node = new SingleNode(raftConfig({ preVote: false }));
  const request = { kind: "vote", term: 3, lastIndex: 0, lastTerm: 0, pre: false };
  node.nowMs = 500;
  expect(sentTo("n2", node.receive("n2", request))).toMatchObject([
    { kind: "voted", granted: true },
  ]);
  const restarted = createNode(raftConfig({ preVote: false }), { persisted: node.persisted });
  restarted.nowMs = 500;
  expect(sentTo("n3", restarted.receive("n3", request))).toMatchObject([
    { kind: "voted", granted: false },
  ]);
  expect(sentTo("n2", restarted.receive("n2", request))).toMatchObject([
    { kind: "voted", granted: true },
  ]);
});

/** Whether a node that voted in term 3 votes for another candidate after a restart. */
function votesAgain(term: number, create?: typeof createCore): boolean {
  const config = raftConfig({ preVote: false });
  const request = { kind: "vote", lastIndex: 0, lastTerm: 0, pre: false };
  const node = createNode(config, { create });
  node.nowMs = 500;
  expect(sentTo("n2", node.receive("n2", { ...request, term: 3 }))).toMatchObject([
    { granted: true },
  ]);
  const restarted = createNode(config, { create, persisted: node.persisted });
  restarted.nowMs = 500;
  const [answer] = sentTo("n3", restarted.receive("n3", { ...request, term }));
  return (answer as { granted: boolean }).granted;
}

test("without a durable vote or term a node votes twice", async () => {
  expect([votesAgain(3), votesAgain(2)]).toEqual([false, false]);
  const forgetsVote = await loadCreateCore("raft-vote-not-durable");
  expect([votesAgain(3, forgetsVote), votesAgain(2, forgetsVote)]).toEqual([true, false]);
  const forgetsTerm = await loadCreateCore("raft-term-not-durable");
  expect([votesAgain(3, forgetsTerm), votesAgain(2, forgetsTerm)]).toEqual([true, true]);
});

const OLD_ENTRY = { index: 1, term: 1, command: { op: "write", key: "x", value: 1 } };

/** Creates the leader of term 2, with an entry of term 1 that may not be committed. */
function createSuccessor(create?: typeof createCore): SingleNode {
  const node = createNode(raftConfig({ preVote: false }), {
    create,
    persisted: [{ term: 1, vote: null }, OLD_ENTRY],
  });
  node.fireTimer("election", 250);
  node.receive("n2", { kind: "voted", term: 2, requestTerm: 2, pre: false, granted: true });
  return node;
}

/** The data of the leader when a majority has the old entry, but no entry of the current term. */
function dumpAfterOldEntry(create?: typeof createCore): unknown {
  const node = createSuccessor(create);
  node.receive("n2", { kind: "appended", term: 2, ok: true, index: 1, round: 1 });
  return (replies(node.request({ op: "dump" }))[0] as { value: unknown }).value;
}

test("an entry of an earlier term is not committed before one of the current term, even if a majority has it", async () => {
  expect(dumpAfterOldEntry()).toEqual({});
  expect(dumpAfterOldEntry(await loadCreateCore("raft-commits-earlier-term"))).toEqual({ x: [1] });
});

/** The number of messages to n2 after a request to change the voters. */
function countChangeMessages(node: SingleNode): number {
  return sentTo("n2", node.request({ op: "voters", change: "remove", node: "n3" })).length;
}

test("the voters do not change before an entry of the current term is committed", async () => {
  expect(countChangeMessages(createSuccessor())).toBe(0);
  expect(
    countChangeMessages(createSuccessor(await loadCreateCore("raft-config-before-own-term"))),
  ).toBe(1);
  const committed = createSuccessor();
  committed.receive("n2", { kind: "appended", term: 2, ok: true, index: 2, round: 1 });
  expect(countChangeMessages(committed)).toBe(1);
});

function votersAt(index: number, ...voters: string[]): Json {
  return { index, term: 1, command: { op: "voters", voters } };
}

test("a removed node can start an election while its removal is not known to be committed", () => {
  const persisted = [
    { term: 1, vote: null },
    votersAt(1, "n1", "n2", "n3"),
    votersAt(2, "n2", "n3"),
  ];
  const node = createNode(raftConfig({ voters: ["n2", "n3"] }), { persisted });
  expect(sentTo("n2", node.fireTimer("election", 250))).toMatchObject([
    { kind: "vote", pre: true, lastIndex: 2 },
  ]);
});

const FOUR = ["n1", "n2", "n3", "n4"];
const VOTED = { kind: "voted", term: 1, requestTerm: 1, pre: false, granted: true } as const;
const healthOf = (node: SingleNode): Json =>
  (replies(node.request({ op: "health" }))[0] as { value: Json }).value;
const entry = (index: number, term: number) => ({
  index,
  term,
  command: { op: "write", key: "x", value: index },
});
const append = (fields: object) => ({
  kind: "append",
  term: 1,
  prevIndex: 0,
  prevTerm: 0,
  entries: [],
  commit: 0,
  round: 1,
  ...fields,
});

/** A candidate of term 1 among four nodes. */
function createCandidate(): SingleNode {
  const node = new SingleNode(raftConfig({ preVote: false }), "n1", [], FOUR);
  node.fireTimer("election", 250);
  return node;
}

test("two of four nodes neither elect a leader, nor commit a write, nor confirm a read", () => {
  const node = createCandidate();
  for (const from of ["n2", "n2"]) node.receive(from, VOTED);
  expect(healthOf(node)).toMatchObject({ role: "candidate" });
  node.receive("n3", VOTED);
  expect(healthOf(node)).toMatchObject({ role: "leader" });
  for (const [round, request] of [
    [1, () => node.write("x", 7)],
    [2, () => node.read("x")],
  ] as const) {
    request();
    const stored = { kind: "appended", term: 1, ok: true, index: 2, round };
    expect(replies(node.receive("n2", stored))).toEqual([]);
    expect(replies(node.receive("n3", stored))).toMatchObject([{ ok: true }]);
  }
});

test("refused votes, pre-votes and votes of an earlier term elect nobody", () => {
  const node = createCandidate();
  node.fireTimer("election", 500);
  const current = { ...VOTED, term: 2, requestTerm: 2 };
  for (const vote of [VOTED, { ...current, pre: true }, { ...current, granted: false }]) {
    for (const from of ["n2", "n3"]) node.receive(from, vote);
  }
  expect(healthOf(node)).toMatchObject({ role: "candidate", term: 2 });
});

test("an acknowledgement of an earlier term commits nothing, and one of a later term ends the leadership", () => {
  const node = createLeader();
  node.write("x", 7);
  expect(
    replies(node.receive("n2", { kind: "appended", term: 0, ok: true, index: 2, round: 1 })),
  ).toEqual([]);
  expect(
    replies(node.receive("n2", { kind: "appended", term: 2, ok: true, index: 2, round: 1 })),
  ).toMatchObject([{ error: "partial" }]);
  expect(healthOf(node)).toMatchObject({ role: "follower", term: 2, commit: 0 });
});

test("a follower commits only entries that the message has shown to match, and ignores earlier terms", () => {
  const node = new SingleNode(raftConfig());
  node.receive("n2", append({ entries: [entry(1, 1), entry(2, 1)] }));
  // The new leader has another entry 2, and has committed it.
  node.receive("n3", append({ term: 2, prevIndex: 1, prevTerm: 1, commit: 2 }));
  expect(healthOf(node)).toMatchObject({ commit: 1, last: 2 });
  const late = node.receive(
    "n2",
    append({ prevIndex: 2, prevTerm: 1, entries: [entry(3, 1)], commit: 3 }),
  );
  expect(sentTo("n2", late)).toEqual([{ kind: "late", term: 2 }]);
  expect(healthOf(node)).toMatchObject({ commit: 1, last: 2, leader: "n3" });
});

test.each([
  [2, 2, true],
  [1, 3, true],
  [1, 2, false],
  [9, 1, false],
])(
  "a node with two entries of term 2 grants a candidate with %i entries up to term %i its vote: %s",
  (lastIndex, lastTerm, granted) => {
    const node = createNode(raftConfig({ preVote: false }), {
      persisted: [entry(1, 2), entry(2, 2)],
    });
    expect(
      sentTo("n2", node.receive("n2", { kind: "vote", term: 4, lastIndex, lastTerm, pre: false })),
    ).toMatchObject([{ granted }]);
  },
);

test.each([
  [{ preVote: true }, false],
  [{ preVote: false, read: "lease" }, false],
  [{ preVote: false }, true],
] as const)(
  "with %j, a node that has just heard its leader answers a candidate: %s",
  (settings, answers) => {
    const node = new SingleNode(raftConfig(settings));
    const ask = (atMs: number): boolean => {
      node.nowMs = atMs;
      return (
        sentTo(
          "n3",
          node.receive("n3", { kind: "vote", term: 2, lastIndex: 0, lastTerm: 0, pre: true }),
        ).length > 0
      );
    };
    node.nowMs = 1000;
    node.receive("n2", append({}));
    // The shortest election timeout is 100 ms.
    expect([ask(1099), ask(1100)]).toEqual([answers, true]);
  },
);

test("a leader ignores candidates, however long ago it last heard another leader", () => {
  const node = createLeader();
  node.nowMs = 10_000;
  expect(
    sentTo(
      "n3",
      node.receive("n3", { kind: "vote", term: 2, lastIndex: 9, lastTerm: 1, pre: false }),
    ),
  ).toEqual([]);
});

test.each([
  [false, false, 5],
  [false, true, 5],
  [true, false, 5],
  [true, true, 1],
])(
  "after a reply of term 5 (pre-vote: %s, granted: %s), a candidate has term %i",
  (pre, granted, term) => {
    const node = createCandidate();
    node.receive("n2", { ...VOTED, term: 5, pre, granted });
    expect(healthOf(node)).toMatchObject({ term });
  },
);

test("a snapshot that contradicts the log replaces all of it", () => {
  const state = new RaftState({ voters: ["n1", "n2", "n3"], snapshotEvery: 100 });
  state.setTermAndVote(1, null, []);
  for (let i = 0; i < 3; i++) state.append({ op: "noop" }, []);
  state.install({ ...state.snapshot, index: 2, term: 2 }, []);
  expect([state.entries.lastIndex, state.entries.lastTerm]).toEqual([2, 2]);
});
