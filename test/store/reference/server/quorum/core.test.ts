import { describe, expect, test } from "vitest";
import type { Effect } from "../../../../../src/store/reference/server/protocol/protocol.js";
import type { Json } from "../../../../../src/store/reference/server/protocol/wire.js";
import {
  effectKinds,
  OK,
  quorumConfig,
  replies,
  SingleNode,
  sentMessages,
  sentTo,
} from "../protocol/single-node.js";

const lww = (clockMs: number, node: string, value: Json, sequence = 1): Json => ({
  clockMs,
  node,
  sequence,
  value,
});
const opOf = (effects: readonly Effect[]): number =>
  (sentMessages(effects)[0]!.message as { op: number }).op;
const fetched = (op: number, state: Json): Json => ({ kind: "fetched", op, state });
const fetch = (key: string): Json => ({ kind: "fetch", op: 3, key });
const stored = (op: number): Json => ({ kind: "stored", op });
const store = (key: string, state: Json, op: number | null = null): Json => ({
  kind: "store",
  op,
  key,
  state,
});

describe("a write", () => {
  test("is persisted locally before it is sent to the other replicas", () => {
    const n1 = new SingleNode(quorumConfig());
    const effects = n1.write("k", 7);
    expect(effectKinds(effects)).toEqual(["persist", "send", "send"]);
    const op = opOf(effects);
    expect(sentTo("n3", effects)).toEqual([store("k", lww(1000, "n1", 7), op)]);
    expect(n1.persisted.at(-1)).toEqual({ key: "k", state: lww(1000, "n1", 7) });
  });

  test("with W = 1 is answered by the coordinator alone", () => {
    const n1 = new SingleNode(quorumConfig({ writeQuorum: 1 }));
    expect(effectKinds(n1.write("k", 7))).toEqual(["persist", "send", "send", "reply"]);
  });

  test("with W = 3 waits for all replicas and counts each once", () => {
    const n1 = new SingleNode(quorumConfig({ writeQuorum: 3 }));
    const op = opOf(n1.write("k", 7));
    expect(replies(n1.receive("n2", stored(op)))).toEqual([]);
    expect(replies(n1.receive("n2", stored(op)))).toEqual([]);
    expect(replies(n1.receive("n3", stored(op)))).toEqual([OK]);
    expect(n1.receive("n3", stored(op))).toEqual([]);
  });

  test("fails as partial if it misses its quorum, and remains stored", () => {
    const n1 = new SingleNode(quorumConfig({ writeQuorum: 3, readQuorum: 1 }));
    n1.receive("n2", stored(opOf(n1.write("k", 7))));
    const answers = replies(n1.fireTimer("deadline", 100));
    expect(answers).toEqual([{ ok: false, error: "partial", message: expect.any(String) }]);
    expect(answers).toMatchInlineSnapshot(`
      [
        {
          "error": "partial",
          "message": "stored at 2 of 3 replicas in time",
          "ok": false,
        },
      ]
    `);
    expect(replies(n1.read("k"))).toEqual([{ ok: true, value: 7 }]);
  });
});

describe("a replica", () => {
  test("stores newer states only, and acknowledges every state", () => {
    const n2 = new SingleNode(quorumConfig(), "n2");
    const first = n2.receive("n1", store("k", lww(5, "n1", "a"), 9));
    expect(effectKinds(first)).toEqual(["persist", "send"]);
    expect(sentMessages(first)).toEqual([{ to: "n1", message: stored(9) }]);
    expect(effectKinds(n2.receive("n1", store("k", lww(5, "n1", "a"), 9)))).toEqual(["send"]);
    expect(effectKinds(n2.receive("n3", store("k", lww(4, "n3", "older"), 9)))).toEqual(["send"]);
    expect(replies(n2.request({ op: "dump" }))).toEqual([{ ok: true, value: { k: ["a"] } }]);
  });

  test("replies to a fetch with its state, or with null if the key is unknown", () => {
    const n2 = new SingleNode(quorumConfig(), "n2", [{ key: "k", state: lww(5, "n1", "a") }]);
    expect(sentMessages(n2.receive("n3", fetch("k")))).toEqual([
      { to: "n3", message: fetched(3, lww(5, "n1", "a")) },
    ]);
    expect(sentMessages(n2.receive("n3", fetch("x")))).toEqual([
      { to: "n3", message: fetched(3, null) },
    ]);
  });

  test("ignores an invalid message", () => {
    const n2 = new SingleNode(quorumConfig(), "n2");
    const invalidMessages: Json[] = [
      null,
      "x",
      { kind: "store", op: 1, key: "k", state: 7 },
      { kind: "stored" },
      fetched(-1, null),
    ];
    for (const message of invalidMessages) expect(n2.receive("n1", message)).toEqual([]);
  });
});

describe("a read", () => {
  test("with R = 1 and no read repair sends no messages", () => {
    const n1 = new SingleNode(quorumConfig({ readQuorum: 1, readRepair: false }));
    expect(effectKinds(n1.read("k"))).toEqual(["reply"]);
  });

  test("with R = 1 and read repair replies at once, but still asks the other replicas", () => {
    const n1 = new SingleNode(quorumConfig({ readQuorum: 1, readRepair: true }));
    expect(effectKinds(n1.read("k"))).toEqual(["send", "send", "reply"]);
  });

  test("with R = 2 is answered by the newest of two states", () => {
    const n1 = new SingleNode(quorumConfig(), "n1", [{ key: "k", state: lww(5, "n1", "mine") }]);
    const op = opOf(n1.read("k"));
    expect(replies(n1.receive("n3", fetched(op, lww(6, "n3", "theirs"))))).toEqual([
      { ok: true, value: "theirs" },
    ]);
  });

  test("with R = 3 counts the same replica once", () => {
    const n1 = new SingleNode(quorumConfig({ readQuorum: 3 }));
    const op = opOf(n1.read("k"));
    expect(replies(n1.receive("n3", fetched(op, null)))).toEqual([]);
    expect(replies(n1.receive("n3", fetched(op, null)))).toEqual([]);
    expect(replies(n1.receive("n2", fetched(op, null)))).toEqual([{ ok: true, value: null }]);
  });

  test("fails with no-quorum if too few replicas reply in time", () => {
    const n1 = new SingleNode(quorumConfig());
    n1.read("k");
    expect(replies(n1.fireTimer("deadline", 100))[0]).toMatchObject({ error: "no-quorum" });
  });

  test("ignores replies to requests from before a restart", () => {
    const before = new SingleNode(quorumConfig());
    const op = opOf(before.read("k"));
    const after = new SingleNode(quorumConfig(), "n1", before.persisted);
    expect(opOf(after.read("k"))).not.toBe(op);
    expect(replies(after.receive("n2", fetched(op, null)))).toEqual([]);
  });
});

describe("read repair", () => {
  const newer = lww(6, "n2", "newer");
  const older = lww(5, "n1", "older");

  test("replies, and then stores the newest state locally and sends it to outdated replicas", () => {
    const n1 = new SingleNode(quorumConfig(), "n1", [{ key: "k", state: older }]);
    const op = opOf(n1.read("k"));
    const effects = n1.receive("n2", fetched(op, newer));
    expect(effectKinds(effects)).toEqual(["reply", "persist"]);
    expect(sentMessages(n1.receive("n3", fetched(op, null)))).toEqual([
      { to: "n3", message: store("k", newer) },
    ]);
  });

  test("updates a replica that replied earlier if a later reply has a newer state", () => {
    const n1 = new SingleNode(quorumConfig(), "n1", [{ key: "k", state: older }]);
    const op = opOf(n1.read("k"));
    expect(sentMessages(n1.receive("n3", fetched(op, older)))).toEqual([]);
    expect(sentMessages(n1.receive("n2", fetched(op, newer)))).toEqual([
      { to: "n3", message: store("k", newer) },
    ]);
  });

  test("sends nothing to replicas that are up to date", () => {
    const n1 = new SingleNode(quorumConfig(), "n1", [{ key: "k", state: newer }]);
    const op = opOf(n1.read("k"));
    expect(sentMessages(n1.receive("n3", fetched(op, newer)))).toEqual([]);
    expect(sentMessages(n1.receive("n2", fetched(op, newer)))).toEqual([]);
  });

  test("does nothing if it is disabled, even if a read finds different states", () => {
    const n1 = new SingleNode(quorumConfig({ readRepair: false }), "n1", [
      { key: "k", state: older },
    ]);
    const op = opOf(n1.read("k"));
    expect(effectKinds(n1.receive("n2", fetched(op, newer)))).toEqual(["reply"]);
    expect(n1.receive("n3", fetched(op, null))).toEqual([]);
    expect(replies(n1.request({ op: "dump" }))).toEqual([{ ok: true, value: { k: ["older"] } }]);
  });
});

describe("cas", () => {
  test("is a quorum read, a comparison, and a quorum write under one deadline", () => {
    const n1 = new SingleNode(quorumConfig());
    const op = opOf(n1.cas("k", null, 1));
    n1.nowMs = 60;
    const written = n1.receive("n2", fetched(op, null));
    expect(effectKinds(written)).toEqual(["persist", "send", "send"]);
    expect(replies(n1.fireTimer("deadline", 100))[0]).toMatchObject({ error: "partial" });
  });

  test("fails without an effect if the key has another value", () => {
    const n1 = new SingleNode(quorumConfig());
    const op = opOf(n1.cas("k", null, 1));
    const effects = n1.receive("n2", fetched(op, lww(6, "n2", 9)));
    expect(replies(effects)).toEqual([{ ok: false, error: "mismatch", message: "found 9" }]);
  });

  test("fails without an effect if there is no read quorum", () => {
    const n1 = new SingleNode(quorumConfig());
    n1.cas("k", null, 1);
    expect(replies(n1.fireTimer("deadline", 100))[0]).toMatchObject({ error: "no-quorum" });
    expect(replies(n1.request({ op: "dump" }))).toEqual([{ ok: true, value: {} }]);
  });

  test("is not atomic: two of them succeed from the same value", () => {
    const config = quorumConfig({ writeQuorum: 1 });
    const [n1, n2] = [new SingleNode(config, "n1"), new SingleNode(config, "n2")];
    const [first, second] = [opOf(n1.cas("k", null, 1)), opOf(n2.cas("k", null, 2))];
    expect(replies(n1.receive("n3", fetched(first, null)))).toEqual([OK]);
    expect(replies(n2.receive("n3", fetched(second, null)))).toEqual([OK]);
  });
});

describe("last write wins", () => {
  const config = quorumConfig({ readQuorum: 1, writeQuorum: 1, readRepair: false });

  test("a write with the timestamp of a slow clock is acknowledged and lost", () => {
    const n1 = new SingleNode(config, "n1", [
      { key: "k", state: lww(2000, "n2", "from the future") },
    ]);
    n1.clockMs = 1000;
    expect(replies(n1.write("k", "late"))).toEqual([OK]);
    expect(replies(n1.read("k"))).toEqual([{ ok: true, value: "from the future" }]);
  });

  test("if two timestamps are equal, the greater node name wins on every replica", () => {
    const n3 = new SingleNode(config, "n3");
    n3.receive("n2", store("k", lww(5, "n2", "b")));
    n3.receive("n1", store("k", lww(5, "n1", "a")));
    expect(replies(n3.read("k"))).toEqual([{ ok: true, value: "b" }]);
  });

  test("two writes of one node at the same clock time keep their order, also after a restart", () => {
    const n1 = new SingleNode(config);
    n1.write("k", 1);
    n1.write("k", 2);
    expect(replies(n1.read("k"))).toEqual([{ ok: true, value: 2 }]);
    const restarted = new SingleNode(config, "n1", n1.persisted);
    restarted.write("k", 3);
    expect(replies(restarted.read("k"))).toEqual([{ ok: true, value: 3 }]);
  });

  test("one of two concurrent writes is lost without an error", () => {
    const [n1, n2] = [new SingleNode(config, "n1"), new SingleNode(config, "n2")];
    n1.write("k", "mine");
    n2.clockMs = 1001;
    n2.write("k", "yours");
    n1.receive("n2", store("k", (n2.persisted.at(-1) as { state: Json }).state));
    expect(replies(n1.read("k"))).toEqual([{ ok: true, value: "yours" }]);
  });
});

/** Sends the latest state of the key from one node to another. */
const replicate = (from: SingleNode, name: string, to: SingleNode): void =>
  void to.receive(name, store("k", (from.persisted.at(-1) as { state: Json }).state));

describe("vector clocks", () => {
  const config = quorumConfig({
    readQuorum: 1,
    writeQuorum: 1,
    readRepair: false,
    versioning: "vector-clock",
  });
  /** Two nodes with concurrent writes. */
  const writeConcurrently = (): [SingleNode, SingleNode] => {
    const [n1, n2] = [new SingleNode(config, "n1"), new SingleNode(config, "n2")];
    n1.write("k", "mine");
    n2.write("k", "yours");
    return [n1, n2];
  };

  test("two concurrent writes are both kept, and every replica returns the same one as the value", () => {
    const [n1, n2] = writeConcurrently();
    replicate(n1, "n1", n2);
    replicate(n2, "n2", n1);
    const both = {
      ok: true,
      value: "yours",
      siblings: ["yours", "mine"],
      context: { n1: 1, n2: 1 },
    };
    expect(replies(n1.read("k"))).toEqual([both]);
    expect(replies(n2.read("k"))).toEqual([both]);
    expect(replies(n1.request({ op: "dump" }))).toEqual([
      { ok: true, value: { k: ["yours", "mine"] } },
    ]);
  });

  test("a write with the context of a read replaces all values that were read", () => {
    const [n1, n2] = writeConcurrently();
    replicate(n2, "n2", n1);
    n1.write("k", "merged", { n1: 1, n2: 1 });
    replicate(n1, "n1", n2);
    for (const node of [n1, n2]) {
      expect(replies(node.read("k"))).toEqual([
        { ok: true, value: "merged", context: { n1: 2, n2: 1 } },
      ]);
    }
  });

  test("a write with an old context does not replace values that its client has not read, even from the same coordinator", () => {
    const n1 = new SingleNode(config);
    n1.write("k", "a");
    n1.write("k", "b", { n1: 1 });
    n1.write("k", "c", { n1: 1 });
    expect(replies(n1.read("k"))).toMatchObject([{ siblings: ["c", "b"], context: { n1: 3 } }]);
  });

  test("a write without a context replaces only the values that its coordinator holds", () => {
    const [n1, n2] = writeConcurrently();
    n1.write("k", "again");
    expect(replies(n1.read("k"))).toMatchObject([{ value: "again", context: { n1: 2 } }]);
    replicate(n2, "n2", n1);
    expect(replies(n1.read("k"))).toMatchObject([{ siblings: ["again", "yours"] }]);
  });

  test("a key that was never written has an empty context, and a write with this context replaces nothing", () => {
    const n1 = new SingleNode(config);
    expect(replies(n1.read("k"))).toEqual([{ ok: true, value: null, context: {} }]);
    n1.write("k", "a");
    n1.write("k", "b", {});
    expect(replies(n1.read("k"))).toMatchObject([{ siblings: ["b", "a"] }]);
  });

  test("an invalid context is rejected without effect", () => {
    const n1 = new SingleNode(config);
    for (const context of [7, "x", [], { n1: -1 }, { n1: "1" }]) {
      expect(replies(n1.write("k", 1, context))[0]).toMatchObject({ error: "bad-request" });
    }
    expect(replies(n1.request({ op: "dump" }))).toEqual([{ ok: true, value: {} }]);
  });

  test("a restarted coordinator does not use a counter twice", () => {
    const before = new SingleNode(config);
    before.write("k", "a");
    before.write("k", "b");
    const after = new SingleNode(config, "n1", before.persisted);
    after.write("k", "c");
    expect(replies(after.read("k"))).toEqual([{ ok: true, value: "c", context: { n1: 3 } }]);
  });
});
