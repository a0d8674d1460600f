import { expect, test } from "vitest";
import {
  abdConfig,
  effectKinds,
  OK,
  replies,
  SingleNode,
  sentMessages,
  sentTo,
} from "./single-node.js";

const held = (count: number, node: string, value: number) => ({ version: [count, node], value });
const opOf = (message: unknown): number => (message as { op: number }).op;

test("a write first reads the version from a majority, and is acknowledged when a majority has the next one", () => {
  const node = new SingleNode(abdConfig());
  const effects = node.write("x", 7);
  expect(sentTo("n2", effects)).toMatchObject([{ kind: "fetch", key: "x" }]);
  const op = opOf(sentTo("n2", effects)[0]);
  const stored = node.receive("n2", { kind: "fetched", op, held: held(4, "n3", 1) });
  expect(effectKinds(stored)).toEqual(["persist", "send", "send"]);
  expect(sentTo("n3", stored)).toEqual([{ kind: "store", op, key: "x", held: held(5, "n1", 7) }]);
  expect(replies(node.receive("n3", { kind: "stored", op }))).toEqual([OK]);
});

test("a read whose majority disagrees stores the latest version on a majority before it replies", () => {
  const node = new SingleNode(abdConfig());
  const op = opOf(sentTo("n2", node.read("x"))[0]);
  const found = node.receive("n2", { kind: "fetched", op, held: held(1, "n2", 9) });
  expect(replies(found)).toEqual([]);
  expect(sentMessages(found).map(({ to }) => to)).toEqual(["n2", "n3"]);
  expect(replies(node.receive("n3", { kind: "stored", op }))).toEqual([{ ok: true, value: 9 }]);
});

test("a read whose majority agrees replies after one phase, and repairs replicas that lag", () => {
  const node = new SingleNode(abdConfig(), "n1", [{ key: "x", held: held(3, "n2", 9) }]);
  const op = opOf(sentTo("n2", node.read("x"))[0]);
  const found = node.receive("n2", { kind: "fetched", op, held: held(3, "n2", 9) });
  expect(replies(found)).toEqual([{ ok: true, value: 9 }]);
  expect(sentMessages(found)).toEqual([]);
  expect(sentTo("n3", node.receive("n3", { kind: "fetched", op, held: null }))).toMatchObject([
    { kind: "store", op: null },
  ]);
});

test("two concurrent writes at one node get different versions", () => {
  const node = new SingleNode(abdConfig());
  const first = opOf(sentTo("n2", node.write("x", 1))[0]);
  const second = opOf(sentTo("n2", node.write("x", 2))[0]);
  const stored = [first, second].map((op) =>
    sentTo("n2", node.receive("n3", { kind: "fetched", op, held: null })),
  );
  expect(stored).toMatchObject([[{ held: held(1, "n1", 1) }], [{ held: held(2, "n1", 2) }]]);
});

test("without a majority, a write is partial and a read fails with no-quorum", () => {
  const node = new SingleNode(abdConfig({ quorumTimeoutMs: 100 }));
  node.read("x");
  const op = opOf(sentTo("n2", node.write("x", 1))[0]);
  node.receive("n2", { kind: "fetched", op, held: null });
  expect(replies(node.fireTimer("deadline", 200))).toMatchObject([
    { error: "no-quorum" },
    { error: "partial" },
  ]);
});

test("cas and transactions are unsupported", () => {
  const node = new SingleNode(abdConfig());
  expect(replies(node.cas("x", 1, 2))).toMatchObject([{ error: "unsupported" }]);
  expect(replies(node.request({ op: "txn", ops: [] }))).toMatchObject([{ error: "unsupported" }]);
});
