/** Leader mode with failover: what it adds to Raft. `raft.test.ts` tests the rest. */

import { expect, test } from "vitest";
import type { Json } from "../../../../../src/store/reference/server/protocol/wire.js";
import { leaderConfig, OK, replies, SingleNode, sentTo } from "./single-node.js";

const fenced = leaderConfig({ failover: "fenced", quorumTimeoutMs: 200 });
const manual = leaderConfig({ failover: "manual", quorumTimeoutMs: 200 });

/** n1 leads term 1, in which its first entry is committed. */
function createLeader(config = fenced): SingleNode {
  const node = new SingleNode(config);
  node.receive("n2", { kind: "voted", term: 1, requestTerm: 1, pre: false, granted: true });
  for (const follower of ["n2", "n3"]) node.receive(follower, appended(1));
  return node;
}

const appended = (index: number, round = 1): Json => ({
  kind: "appended",
  term: 1,
  ok: true,
  index,
  round,
});
const requestVote = (term: number, lastIndex: number, more: object = {}): Json => ({
  kind: "vote",
  term,
  lastIndex,
  lastTerm: Math.min(lastIndex, 1),
  pre: false,
  ...more,
});
const append = (...entries: Json[]): Json => ({
  kind: "append",
  term: 1,
  prevIndex: 0,
  prevTerm: 0,
  entries,
  commit: 0,
  round: 1,
});

test("the configured leader starts the first election at once, and wins although the others have just started", () => {
  const [request] = sentTo("n2", new SingleNode(fenced).started);
  expect(request).toMatchObject({ kind: "vote", term: 1, pre: false });
  expect(sentTo("n1", new SingleNode(fenced, "n2").receive("n1", request!))).toMatchObject([
    { granted: true },
  ]);
});

test("a write waits for the write quorum, even if that is more than a majority", () => {
  const node = createLeader({ ...fenced, writeQuorum: 2 });
  expect(replies(node.write("x", 7))).toEqual([]);
  expect(replies(node.receive("n2", appended(2)))).toEqual([]);
  expect(replies(node.receive("n3", appended(2)))).toEqual([OK]);
});

test("a read returns the latest write, once that is committed and a majority has confirmed the leader", () => {
  const node = createLeader();
  node.write("x", 7);
  expect(replies(node.read("x"))).toEqual([]);
  expect(replies(node.receive("n2", appended(1, 2)))).toEqual([]);
  expect(replies(node.receive("n3", appended(2, 2)))).toEqual([OK, { ok: true, value: 7 }]);
});

test("a deleted value is not read again before the delete is committed", () => {
  const node = createLeader();
  node.write("x", 7);
  node.receive("n2", appended(2));
  node.write("x", null);
  node.read("x");
  expect(replies(node.receive("n2", appended(3, 2)))).toEqual([OK, OK]);
});

test("when a leader is deposed, pending writes are partial, and pending transactions have no effect", () => {
  const node = createLeader();
  node.write("x", 7);
  node.request({ op: "txn", ops: [["append", "l", 1]] });
  const answers = replies(node.receive("n2", { kind: "late", term: 2 }));
  expect(answers).toMatchObject([{ error: "partial" }, { error: "not-leader" }]);
});

test("with manual failover only a node that led last or is promoted starts an election", () => {
  const follower = new SingleNode(manual, "n2");
  follower.receive("n1", append());
  expect(sentTo("n1", follower.fireTimer("election", 700))).toEqual([]);
  const restarted = new SingleNode(manual, "n1", createLeader(manual).persisted);
  expect(sentTo("n2", restarted.fireTimer("election", 700))).toMatchObject([
    { kind: "vote", pre: true },
  ]);
});

test("with manual failover a node that refuses an outdated candidate starts an election itself", () => {
  const node = new SingleNode(manual, "n2");
  node.receive("n1", append({ index: 1, term: 1, command: { op: "noop" } }));
  expect(sentTo("n3", node.receive("n3", requestVote(2, 0, { force: true })))).toMatchObject([
    { granted: false },
  ]);
  expect(sentTo("n3", node.fireTimer("election", 700))).toMatchObject([
    { kind: "vote", pre: true },
  ]);
});
