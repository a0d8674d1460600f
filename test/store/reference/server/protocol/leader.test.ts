import { describe, expect, test } from "vitest";
import type { Json } from "../../../../../src/store/reference/server/protocol/wire.js";
import {
  effectKinds,
  leaderConfig,
  OK,
  replies,
  SingleNode,
  sentMessages,
  sentTo,
} from "./single-node.js";

const ack = (key: string, version: number): Json => ({ kind: "ack", acks: [[key, version]] });
const replicate = (key: string, version: number, value: Json): Json => ({
  kind: "replicate",
  entries: [{ key, version, value }],
});

describe("a write at the leader", () => {
  test("is persisted, then sent to all followers, and then acknowledged", () => {
    const leader = new SingleNode(leaderConfig({ writeQuorum: 0 }));
    const effects = leader.write("k", 7);
    expect(effectKinds(effects)).toEqual(["persist", "send", "send", "reply"]);
    expect(leader.persisted.at(-1)).toEqual({ key: "k", version: 1, value: 7 });
    expect(sentMessages(effects)).toEqual([
      { to: "n2", message: replicate("k", 1, 7) },
      { to: "n3", message: replicate("k", 1, 7) },
    ]);
    expect(replies(effects)).toEqual([OK]);
  });

  test("with a quorum of one is acknowledged once, when the first follower has it", () => {
    const leader = new SingleNode(leaderConfig({ writeQuorum: 1 }));
    expect(replies(leader.write("k", 7))).toEqual([]);
    expect(replies(leader.receive("n3", ack("k", 1)))).toEqual([OK]);
    expect(replies(leader.receive("n2", ack("k", 1)))).toEqual([]);
  });

  test("with a quorum of all waits for all followers and counts each once", () => {
    const leader = new SingleNode(leaderConfig({ writeQuorum: 2 }));
    leader.write("k", 7);
    expect(replies(leader.receive("n2", ack("k", 1)))).toEqual([]);
    expect(replies(leader.receive("n2", ack("k", 1)))).toEqual([]);
    expect(replies(leader.receive("n3", ack("k", 1)))).toEqual([OK]);
  });

  test("counts followers that have acknowledged a later version of the key", () => {
    const leader = new SingleNode(leaderConfig({ writeQuorum: 1 }));
    leader.write("k", 7);
    leader.write("k", 8);
    leader.write("other", 9);
    expect(replies(leader.receive("n2", ack("k", 2)))).toEqual([OK, OK]);
    expect(replies(leader.receive("n2", ack("other", 2)))).toEqual([]);
  });

  test("fails as partial if it misses its quorum, and remains stored", () => {
    const leader = new SingleNode(leaderConfig({ writeQuorum: 2, quorumTimeoutMs: 100 }));
    leader.write("k", 7);
    leader.receive("n2", ack("k", 1));
    const answers = replies(leader.fireTimer("write-deadline", 100));
    expect(answers).toEqual([{ ok: false, error: "partial", message: expect.any(String) }]);
    expect(answers).toMatchInlineSnapshot(`
      [
        {
          "error": "partial",
          "message": "stored at the leader and at 1 of 2 followers in time",
          "ok": false,
        },
      ]
    `);
    expect(replies(leader.read("k"))).toEqual([{ ok: true, value: 7 }]);
    expect(replies(leader.receive("n3", ack("k", 1)))).toEqual([]);
  });

  test("has its own deadline, although all writes share one timer", () => {
    const leader = new SingleNode(leaderConfig({ writeQuorum: 2, quorumTimeoutMs: 100 }));
    expect(leader.write("a", 1)).toContainEqual({
      kind: "timer",
      name: "write-deadline",
      afterMs: 100,
    });
    leader.nowMs = 30;
    leader.write("b", 1);
    const first = leader.fireTimer("write-deadline", 100);
    expect(replies(first)).toHaveLength(1);
    expect(first).toContainEqual({ kind: "timer", name: "write-deadline", afterMs: 30 });
    expect(replies(leader.fireTimer("write-deadline", 130))).toHaveLength(1);
  });
});

describe("cas at the leader", () => {
  test("compares and writes in one step, and an unwritten key is null", () => {
    const leader = new SingleNode(leaderConfig({ writeQuorum: 0 }));
    expect(replies(leader.cas("k", null, 1))).toEqual([OK]);
    expect(replies(leader.cas("k", null, 2))).toEqual([
      { ok: false, error: "mismatch", message: "found 1" },
    ]);
    expect(replies(leader.read("k"))).toEqual([{ ok: true, value: 1 }]);
  });

  test("compares objects regardless of the order of their fields", () => {
    const leader = new SingleNode(leaderConfig({ writeQuorum: 0 }));
    leader.write("k", { a: 1, b: [2, { c: null }] });
    expect(replies(leader.cas("k", { b: [2, { c: null }], a: 1 }, "x"))).toEqual([OK]);
    leader.write("k", { a: 1 });
    expect(replies(leader.cas("k", { a: 1, b: null }, "x"))[0]?.ok).toBe(false);
  });

  test("compares with the leader's latest write, even if no follower has it yet", () => {
    const leader = new SingleNode(leaderConfig({ writeQuorum: 2 }));
    leader.write("k", 7);
    expect(replies(leader.cas("k", 6, 8))[0]).toMatchObject({ error: "mismatch" });
    expect(effectKinds(leader.cas("k", 7, 8))).toEqual(["persist", "send", "send"]);
  });
});

const follower = (): SingleNode => new SingleNode(leaderConfig(), "n2");

describe("a follower", () => {
  test("persists a write before it acknowledges it", () => {
    const effects = follower().receive("n1", replicate("k", 3, 7));
    expect(effectKinds(effects)).toEqual(["persist", "send"]);
    expect(sentMessages(effects)).toEqual([{ to: "n1", message: ack("k", 3) }]);
  });

  test("does not store older or known versions, but acknowledges them", () => {
    const n2 = follower();
    n2.receive("n1", replicate("k", 3, "new"));
    for (const version of [2, 3]) {
      const effects = n2.receive("n1", replicate("k", version, "old"));
      expect(effectKinds(effects)).toEqual(["send"]);
      expect(sentMessages(effects)).toEqual([{ to: "n1", message: ack("k", version) }]);
    }
    expect(replies(n2.request({ op: "dump" }))).toEqual([{ ok: true, value: { k: ["new"] } }]);
  });

  test("rejects requests and names the leader", () => {
    const refusal = { ok: false, error: "not-leader", message: "n2 follows n1", leader: "n1" };
    const n2 = follower();
    const persisted = n2.persisted.length;
    for (const effects of [n2.read("k"), n2.write("k", 1), n2.cas("k", null, 1)]) {
      expect(replies(effects)).toEqual([refusal]);
      expect(effectKinds(effects)).toEqual(["reply"]);
    }
    expect(n2.persisted).toHaveLength(persisted);
  });

  test("replies to reads from its own state if readFrom is any, so they may be stale", () => {
    const n2 = new SingleNode(leaderConfig({ readFrom: "any", writeQuorum: 0 }), "n2");
    expect(replies(n2.read("k"))).toEqual([{ ok: true, value: null }]);
    n2.receive("n1", replicate("k", 1, 7));
    expect(replies(n2.read("k"))).toEqual([{ ok: true, value: 7 }]);
    expect(replies(n2.write("k", 1))[0]).toMatchObject({ error: "not-leader" });
  });
});

/** The number of entries in each message. */
const entryCounts = (messages: Json[]): number[] =>
  messages.map((message) => (message as { entries: readonly Json[] }).entries.length);

describe("catching up", () => {
  test("unacknowledged keys are sent again with their latest version", () => {
    const leader = new SingleNode(leaderConfig({ writeQuorum: 0 }));
    leader.write("k", 1);
    leader.write("k", 2);
    leader.receive("n2", ack("k", 2));
    expect(sentMessages(leader.fireTimer("resend", 50))).toEqual([]);
    expect(sentMessages(leader.fireTimer("resend", 250))).toEqual([
      { to: "n3", message: replicate("k", 2, 2) },
    ]);
  });

  test("an acknowledgement of an older version does not stop the resending", () => {
    const leader = new SingleNode(leaderConfig({ writeQuorum: 0 }));
    leader.write("k", 1);
    leader.write("k", 2);
    leader.receive("n2", ack("k", 1));
    expect(sentTo("n2", leader.fireTimer("resend", 250))).toEqual([replicate("k", 2, 2)]);
  });

  test("ends when everything is acknowledged, without a remaining timer", () => {
    const leader = new SingleNode(leaderConfig({ writeQuorum: 0 }));
    expect(leader.write("k", 1).some((effect) => effect.kind === "timer")).toBe(true);
    leader.receive("n2", ack("k", 1));
    leader.receive("n3", ack("k", 1));
    expect(leader.fireTimer("resend", 50)).toEqual([]);
  });

  test("starts immediately when a follower connects again", () => {
    const leader = new SingleNode(leaderConfig({ writeQuorum: 0 }));
    leader.write("k", 1);
    leader.nowMs = 1;
    expect(sentMessages(leader.connected("n2"))).toEqual([
      { to: "n2", message: replicate("k", 1, 1) },
    ]);
    expect(sentMessages(leader.connected("n2"))).toHaveLength(1);
  });

  test("resends to an unresponsive follower less and less often, but never stops", () => {
    const leader = new SingleNode(leaderConfig({ writeQuorum: 0 }), "n1", [], ["n1", "n2"]);
    leader.write("k", 1);
    const sentAtMs: number[] = [];
    for (let ms = 50; ms <= 5000; ms += 50) {
      if (sentMessages(leader.fireTimer("resend", ms)).length > 0) sentAtMs.push(ms);
    }
    expect(sentAtMs.slice(0, 5)).toEqual([200, 600, 1400, 2200, 3000]);
  });

  test("sends at most 16 entries per message, and at most 1024 entries at once", () => {
    const leader = new SingleNode(leaderConfig({ writeQuorum: 0 }), "n1", [], ["n1", "n2"]);
    for (let i = 0; i < 1500; i++) leader.write(`k${i}`, i);
    const first = entryCounts(sentTo("n2", leader.fireTimer("resend", 250)));
    expect(first).toEqual(Array(64).fill(16));
    const second = entryCounts(sentTo("n2", leader.fireTimer("resend", 600)));
    expect(second.reduce((a, b) => a + b)).toBeGreaterThanOrEqual(1500 - 1024);
  });
});

describe("a restart", () => {
  test("the leader continues its version numbers, and sends everything to followers that do not report their version", () => {
    const before = new SingleNode(leaderConfig({ writeQuorum: 0 }));
    before.write("a", 1);
    before.write("b", 2);
    before.write("a", 3);
    const leader = new SingleNode(leaderConfig({ writeQuorum: 0 }), "n1", before.persisted);
    expect(replies(leader.read("a"))).toEqual([{ ok: true, value: 3 }]);
    expect(sentTo("n3", leader.started)).toEqual([{ kind: "get-synced" }]);
    expect(sentTo("n3", leader.fireTimer("resend", 50))).toEqual([]);
    const again = sentTo("n3", leader.fireTimer("resend", 200));
    expect(again).toEqual([
      {
        kind: "replicate",
        entries: [
          { key: "a", version: 3, value: 3 },
          { key: "b", version: 2, value: 2 },
        ],
      },
    ]);
    leader.write("c", 4);
    expect(leader.persisted.at(-1)).toEqual({ key: "c", version: 4, value: 4 });
  });

  test("the leader sends a follower only what has changed since the version that it reports", () => {
    const before = new SingleNode(leaderConfig({ writeQuorum: 0 }));
    for (let i = 0; i < 10; i++) before.write(`k${i}`, i);
    before.write("k3", "later");
    const leader = new SingleNode(leaderConfig({ writeQuorum: 0 }), "n1", before.persisted);
    expect(sentTo("n2", leader.connected("n2"))).toEqual([{ kind: "get-synced" }]);
    expect(sentTo("n2", leader.receive("n2", { kind: "synced", upTo: 9 }))).toEqual([
      {
        kind: "replicate",
        entries: [
          { key: "k3", version: 11, value: "later" },
          { key: "k9", version: 10, value: 9 },
        ],
      },
    ]);
    expect(sentTo("n2", leader.receive("n2", { kind: "synced", upTo: 0 }))).toEqual([]);
  });

  test("the leader sends each follower its synced version from time to time, and the follower persists it", () => {
    const leader = new SingleNode(leaderConfig({ writeQuorum: 0 }));
    for (let i = 1; i <= 200; i++) {
      leader.write("x", i);
      if (i !== 150) leader.receive("n2", ack("x", i));
      if (i < 190) leader.receive("n3", ack("x", i));
    }
    leader.write("y", 1);
    const effects = leader.fireTimer("resend", 50);
    expect(sentTo("n2", effects)).toEqual([{ kind: "set-synced", upTo: 200 }]);
    expect(sentTo("n3", effects)).toEqual([{ kind: "set-synced", upTo: 199 }]);
    const n2 = new SingleNode(leaderConfig(), "n2");
    n2.receive("n1", { kind: "set-synced", upTo: 200 });
    n2.receive("n1", { kind: "set-synced", upTo: 100 });
    const again = new SingleNode(leaderConfig(), "n2", n2.persisted);
    expect(sentTo("n1", again.receive("n1", { kind: "get-synced" }))).toEqual([
      { kind: "synced", upTo: 200 },
    ]);
  });

  test("a follower does not resend anything", () => {
    const n2 = new SingleNode(leaderConfig(), "n2", [{ key: "a", version: 1, value: 1 }]);
    expect(effectKinds(n2.started)).toEqual(["persist"]);
    expect(n2.started.some((effect) => effect.kind === "timer")).toBe(false);
  });

  test("replies to requests from before a restart are ignored", () => {
    const config = leaderConfig({ readFrom: "quorum", readQuorum: 2 });
    const before = new SingleNode(config, "n2");
    const [oldRequest] = sentTo("n3", before.read("k")) as { op: number }[];
    const after = new SingleNode(config, "n2", before.persisted);
    const [newRequest] = sentTo("n3", after.read("k")) as { op: number }[];
    expect(newRequest!.op).not.toBe(oldRequest!.op);
    expect(
      replies(after.receive("n3", { kind: "answer", op: oldRequest!.op, version: 0, value: null })),
    ).toEqual([]);
    expect(
      replies(after.receive("n3", { kind: "answer", op: newRequest!.op, version: 5, value: "x" })),
    ).toEqual([{ ok: true, value: "x" }]);
  });
});

describe("a quorum read", () => {
  const config = leaderConfig({ readFrom: "quorum", readQuorum: 3 });

  test("asks all replicas, and returns the highest version among the first replies and its own state", () => {
    const n2 = new SingleNode(config, "n2", [{ key: "k", version: 2, value: "mine" }]);
    const requests = sentMessages(n2.read("k"));
    expect(requests.map(({ to }) => to)).toEqual(["n1", "n3"]);
    const { op } = requests[0]!.message as { op: number };
    expect(replies(n2.receive("n3", { kind: "answer", op, version: 1, value: "older" }))).toEqual(
      [],
    );
    expect(replies(n2.receive("n3", { kind: "answer", op, version: 1, value: "older" }))).toEqual(
      [],
    );
    expect(replies(n2.receive("n1", { kind: "answer", op, version: 3, value: "newest" }))).toEqual([
      { ok: true, value: "newest" },
    ]);
  });

  test("fails with no-quorum if too few replicas reply in time", () => {
    const n2 = new SingleNode(config, "n2");
    n2.read("k");
    const answers = replies(n2.fireTimer("read-deadline", 100));
    expect(answers).toEqual([{ ok: false, error: "no-quorum", message: expect.any(String) }]);
    expect(answers).toMatchInlineSnapshot(`
      [
        {
          "error": "no-quorum",
          "message": "1 of 3 replicas answered in time",
          "ok": false,
        },
      ]
    `);
  });

  test("with R = 1 returns the node's own state", () => {
    const n2 = new SingleNode({ ...config, readQuorum: 1 }, "n2", [
      { key: "k", version: 2, value: "mine" },
    ]);
    expect(n2.read("k")).toEqual([{ kind: "reply", id: 0, reply: { ok: true, value: "mine" } }]);
  });
});

/** The delays of 50 writes to two followers. */
const listDelays = (): (number | undefined)[] => {
  const leader = new SingleNode(leaderConfig({ writeQuorum: 0, replicationDelayMs: [10, 20] }));
  return Array.from({ length: 50 }, (_, i) => leader.write("k", i)).flatMap((effects) =>
    effects.flatMap((effect) => (effect.kind === "send" ? [effect.delayMs] : [])),
  );
};

test("the injected delay lies between its bounds, varies, and is the same for the same seed", () => {
  const drawn = listDelays();
  expect(drawn).toEqual(listDelays());
  expect(new Set(drawn).size).toBeGreaterThan(90);
  for (const delayMs of drawn) expect(delayMs).toBeGreaterThanOrEqual(10);
  for (const delayMs of drawn) expect(delayMs).toBeLessThan(20);
});

test("an invalid message is ignored", () => {
  const leader = new SingleNode(leaderConfig());
  leader.write("k", 1);
  const invalidMessages: Json[] = [
    null,
    7,
    [],
    { kind: "vote" },
    { kind: "replicate", entries: [{ key: 1, version: 2, value: 3 }] },
    { kind: "replicate", entries: [{ key: "k", version: -1, value: 3 }] },
    { kind: "ack", acks: [["k"]] },
    { kind: "ack", acks: "k" },
    { kind: "answer", op: 1.5, version: 1, value: 1 },
    { kind: "read", op: 1 },
  ];
  for (const message of invalidMessages) expect(leader.receive("n2", message)).toEqual([]);
});

test("dump and health describe the node itself, also on a follower", () => {
  const n2 = new SingleNode(leaderConfig(), "n2", [{ key: "__proto__", version: 4, value: 1 }]);
  expect(JSON.stringify(replies(n2.request({ op: "dump" }))[0])).toBe(
    '{"ok":true,"value":{"__proto__":[1]}}',
  );
  expect(replies(n2.request({ op: "health" }))).toEqual([
    {
      ok: true,
      value: { name: "n2", mode: "leader", role: "follower", leader: "n1", keys: 1, version: 4 },
    },
  ]);
});
