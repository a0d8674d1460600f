import { describe, expect, test } from "vitest";
import type { Json } from "../../../../../src/store/reference/server/protocol/wire.js";
import {
  effectKinds,
  OK,
  replies,
  SingleNode,
  sentMessages,
  sentTo,
  sequencerConfig,
} from "./single-node.js";

const change = (key: string, value: Json): Json => ({ f: "write", key, value });
const ordered = (from: number, ...values: readonly Json[]): Json => ({
  kind: "ordered",
  from,
  entries: values.map((value, i) => ({ origin: "n3", op: from + i, change: change("k", value) })),
});

describe("the sequencer", () => {
  test("persists a write before it sends it, and replies to its own client", () => {
    const n1 = new SingleNode(sequencerConfig());
    const effects = n1.write("k", 7);
    expect(effectKinds(effects)).toEqual(["persist", "reply", "send", "send"]);
    expect(replies(effects)).toEqual([OK]);
    expect(replies(n1.read("k"))).toEqual([{ ok: true, value: 7 }]);
  });

  test("waits for the write quorum", () => {
    const n1 = new SingleNode(sequencerConfig({ writeQuorum: 2 }));
    const effects = n1.write("k", 7);
    expect(replies(effects)).toEqual([]);
    const { entries } = sentTo("n2", effects)[0] as unknown as { entries: { op: number }[] };
    expect(replies(n1.receive("n2", { kind: "stored", op: entries[0]!.op }))).toEqual([OK]);
  });

  test("assigns a duplicate write one position, also after a restart", () => {
    const order: Json = { kind: "order", op: 5, change: change("k", 1) };
    const n1 = new SingleNode(sequencerConfig());
    expect(effectKinds(n1.receive("n2", order))).toEqual(["persist", "send", "send", "send"]);
    expect(n1.receive("n2", order)).toEqual([]);
    const restarted = new SingleNode(sequencerConfig(), "n1", n1.persisted);
    expect(restarted.receive("n2", order)).toEqual([]);
    expect(replies(restarted.read("k"))).toEqual([{ ok: true, value: 1 }]);
  });

  test("accepts only one of two cas operations that expect the same value", () => {
    const n1 = new SingleNode(sequencerConfig());
    expect(replies(n1.cas("k", null, 1))).toEqual([OK]);
    expect(replies(n1.cas("k", null, 2))).toEqual([
      { ok: false, error: "mismatch", message: "found 1" },
    ]);
  });

  test("sends missing entries to a replica that was disconnected", () => {
    const n1 = new SingleNode(sequencerConfig());
    n1.write("k", 1);
    n1.write("k", 2);
    const sent = sentTo("n2", n1.receive("n2", { kind: "have", applied: 1 }));
    expect(sent).toHaveLength(1);
    expect(sent[0]).toMatchObject({
      kind: "ordered",
      from: 1,
      entries: [{ change: change("k", 2) }],
    });
    expect(n1.receive("n2", { kind: "have", applied: 2 })).toEqual([]);
  });
});

describe("a replica", () => {
  test("forwards a write, and replies after it has applied it", () => {
    const n2 = new SingleNode(sequencerConfig(), "n2");
    const [forwarded] = sentMessages(n2.write("k", 7));
    expect(forwarded).toMatchObject({
      to: "n1",
      message: { kind: "order", change: change("k", 7) },
    });
    const { op } = forwarded!.message as { op: number };
    const entry = { origin: "n2", op, change: change("k", 7) };
    expect(replies(n2.receive("n1", { kind: "ordered", from: 0, entries: [entry] }))).toEqual([OK]);
  });

  test("applies entries in order and requests missing ones", () => {
    const n2 = new SingleNode(sequencerConfig(), "n2");
    expect(sentMessages(n2.receive("n1", ordered(1, "b")))).toEqual([
      { to: "n1", message: { kind: "have", applied: 0 } },
    ]);
    n2.receive("n1", ordered(0, "a", "b"));
    expect(effectKinds(n2.receive("n1", ordered(0, "a")))).toEqual([]);
    expect(replies(n2.request({ op: "dump" }))).toEqual([{ ok: true, value: { k: ["b"] } }]);
  });

  test("accepts entries only from the sequencer", () => {
    const n2 = new SingleNode(sequencerConfig(), "n2");
    expect(n2.receive("n3", ordered(0, "a"))).toEqual([]);
  });

  test("replies to a linearizable read when it has reached the position of the sequencer", () => {
    const n2 = new SingleNode(sequencerConfig(), "n2");
    const { op } = sentTo("n1", n2.read("k"))[0] as { op: number };
    expect(replies(n2.receive("n1", { kind: "so-far", op, position: 1 }))).toEqual([]);
    expect(replies(n2.receive("n1", ordered(0, "a")))).toEqual([{ ok: true, value: "a" }]);
  });

  test("replies to a linearizable read with R = 2 only when another replica has answered too", () => {
    const n2 = new SingleNode(sequencerConfig({ readQuorum: 2 }), "n2");
    const { op } = sentTo("n3", n2.read("k"))[0] as { op: number };
    n2.receive("n1", { kind: "so-far", op, position: 1 });
    expect(replies(n2.receive("n1", ordered(0, "a")))).toEqual([]);
    expect(replies(n2.receive("n3", { kind: "fetched", op, position: 0, value: null }))).toEqual([
      { ok: true, value: "a" },
    ]);
  });

  test("replies to an eventual read with the newest value of the read quorum", () => {
    const n2 = new SingleNode(sequencerConfig({ consistency: "eventual", readQuorum: 2 }), "n2");
    n2.receive("n1", ordered(0, "a"));
    const { op } = sentTo("n3", n2.read("k"))[0] as { op: number };
    const fetched: Json = { kind: "fetched", op, position: 2, value: "b" };
    expect(replies(n2.receive("n3", fetched))).toEqual([{ ok: true, value: "b" }]);
    expect(
      replies(new SingleNode(sequencerConfig({ consistency: "eventual" }), "n2").read("k")),
    ).toHaveLength(1);
  });

  test("reports unknown outcomes when the sequencer does not respond", () => {
    const n2 = new SingleNode(sequencerConfig(), "n2");
    n2.write("k", 1);
    n2.read("k");
    const errors = replies(n2.fireTimer("deadline", 100)).map((reply) =>
      reply.ok ? "ok" : reply.error,
    );
    expect(errors).toEqual(["partial", "no-quorum"]);
  });

  test("ignores an invalid message", () => {
    const n2 = new SingleNode(sequencerConfig(), "n2");
    const invalidMessages: Json[] = [
      null,
      1,
      { kind: "ordered", from: 0, entries: [7] },
      { kind: "so-far", op: 1 },
      { kind: "have" },
    ];
    for (const message of invalidMessages) expect(n2.receive("n1", message)).toEqual([]);
  });
});
