import { describe, expect, test } from "vitest";
import type { Json } from "../../../../../src/store/reference/server/protocol/wire.js";
import {
  effectKinds,
  gossipConfig,
  OK,
  replies,
  SingleNode,
  sentMessages,
  sentTo,
} from "./single-node.js";

const versioned = (version: number, value: Json): Json => ({ version, value });
const update = (key: string, state: Json, op: number | null = null): Json => ({
  kind: "update",
  op,
  key,
  state,
});
const opOf = (message: Json | undefined): number => (message as { op: number }).op;

const countTimers = (node: SingleNode, name: string): number =>
  node.fireTimer(name, 50).filter((effect) => effect.kind === "timer" && effect.name === name)
    .length;

describe("a write", () => {
  test("with eventual propagation is acknowledged when it is stored locally and sent to all", () => {
    const n1 = new SingleNode(gossipConfig({ versioning: "counter" }));
    const effects = n1.write("k", 7);
    expect(effectKinds(effects)).toEqual(["persist", "send", "send", "reply"]);
    expect(sentTo("n3", effects)).toEqual([update("k", versioned(1, 7))]);
  });

  test("with strong propagation waits for every replica and counts each once", () => {
    const n1 = new SingleNode(gossipConfig({ propagation: "strong" }));
    const op = opOf(sentTo("n2", n1.write("k", 7))[0]);
    expect(replies(n1.receive("n2", { kind: "updated", op }))).toEqual([]);
    expect(replies(n1.receive("n2", { kind: "updated", op }))).toEqual([]);
    expect(replies(n1.receive("n3", { kind: "updated", op }))).toEqual([OK]);
  });

  test("with strong propagation is partial if not all replicas confirm it, and remains stored", () => {
    const n1 = new SingleNode(gossipConfig({ propagation: "strong" }));
    n1.write("k", 7);
    const answers = replies(n1.fireTimer("deadline", 100));
    expect(answers).toEqual([{ ok: false, error: "partial", message: expect.any(String) }]);
    expect(answers).toMatchInlineSnapshot(`
      [
        {
          "error": "partial",
          "message": "held by 1 of 3 replicas in time",
          "ok": false,
        },
      ]
    `);
    expect(replies(n1.read("k"))).toEqual([{ ok: true, value: 7 }]);
  });

  test("with strong propagation is acknowledged immediately in a cluster of one node", () => {
    const n1 = new SingleNode(gossipConfig({ propagation: "strong" }), "n1", [], ["n1"]);
    expect(replies(n1.write("k", 7))).toEqual([OK]);
  });
});

describe("counters", () => {
  test("concurrent writes at two replicas get the same number, so each replica keeps its own value permanently", () => {
    const [n1, n2] = [
      new SingleNode(gossipConfig({ versioning: "counter" }), "n1"),
      new SingleNode(gossipConfig({ versioning: "counter" }), "n2"),
    ];
    const mine = sentTo("n2", n1.write("k", "a"))[0]!;
    const yours = sentTo("n1", n2.write("k", "b"))[0]!;
    n1.receive("n2", yours);
    n2.receive("n1", mine);
    expect(replies(n1.read("k"))).toEqual([{ ok: true, value: "a" }]);
    expect(replies(n2.read("k"))).toEqual([{ ok: true, value: "b" }]);
  });

  test("a late update with a smaller number is ignored", () => {
    const n2 = new SingleNode(gossipConfig({ versioning: "counter" }), "n2");
    n2.receive("n1", update("k", versioned(2, "new")));
    expect(effectKinds(n2.receive("n1", update("k", versioned(1, "old"))))).toEqual([]);
    expect(replies(n2.read("k"))).toEqual([{ ok: true, value: "new" }]);
  });

  test("the number continues after a restart", () => {
    const before = new SingleNode(gossipConfig({ versioning: "counter" }));
    before.write("k", 1);
    const after = new SingleNode(gossipConfig({ versioning: "counter" }), "n1", before.persisted);
    expect(sentTo("n2", after.write("k", 2))).toEqual([update("k", versioned(2, 2))]);
  });
});

test("without versions, the update that arrives last wins, even if it is older", () => {
  const n2 = new SingleNode(gossipConfig({ versioning: "none" }), "n2");
  n2.receive("n1", update("k", { value: "new" }));
  n2.receive("n1", update("k", { value: "old" }));
  expect(replies(n2.read("k"))).toEqual([{ ok: true, value: "old" }]);
});

describe("anti-entropy", () => {
  const config = gossipConfig({ antiEntropyMs: 50 });

  test("two replicas compare digests, and send each other the missing keys", () => {
    const [n1, n2] = [
      new SingleNode(config, "n1", [], ["n1", "n2"]),
      new SingleNode(config, "n2", [], ["n1", "n2"]),
    ];
    n1.write("mine", 1);
    n2.write("yours", 2);
    const digests = sentTo("n2", n1.fireTimer("anti-entropy", 50))[0]!;
    const [want, ...shown] = sentTo("n1", n2.receive("n1", digests));
    expect(want).toEqual({ kind: "want", keys: ["mine"] });
    for (const message of shown) n1.receive("n2", message);
    for (const message of sentTo("n2", n1.receive("n2", want!))) n2.receive("n1", message);
    for (const node of [n1, n2]) {
      expect(replies(node.request({ op: "dump" }))).toEqual([
        { ok: true, value: expect.objectContaining({ mine: [1], yours: [2] }) },
      ]);
    }
  });

  test("replicas with the same data exchange only digests", () => {
    const [n1, n2] = [
      new SingleNode(config, "n1", [], ["n1", "n2"]),
      new SingleNode(config, "n2", [], ["n1", "n2"]),
    ];
    n2.receive("n1", sentTo("n2", n1.write("k", 1))[0]!);
    expect(n2.receive("n1", sentTo("n2", n1.fireTimer("anti-entropy", 50))[0]!)).toEqual([]);
  });

  test("repeats periodically, and has no timer if it is disabled", () => {
    expect(countTimers(new SingleNode(config), "anti-entropy")).toBe(1);
    expect(new SingleNode(gossipConfig()).started.filter(({ kind }) => kind === "timer")).toEqual(
      [],
    );
  });
});

test("an invalid message is ignored", () => {
  const n2 = new SingleNode(gossipConfig(), "n2");
  const invalidMessages: Json[] = [
    null,
    "x",
    { kind: "update", op: 1, key: "k", state: 7 },
    { kind: "digests" },
    { kind: "want" },
  ];
  for (const message of invalidMessages) {
    expect(sentMessages(n2.receive("n1", message))).toEqual([]);
  }
});
