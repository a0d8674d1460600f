/** Concurrent transactions at the leader, executed step by step. */

import { describe, expect, test } from "vitest";
import type { Effect } from "../../../../../src/store/reference/server/protocol/protocol.js";
import type {
  Isolation,
  Json,
  LeaderConfig,
  MicroOp,
  Reply,
} from "../../../../../src/store/reference/server/protocol/wire.js";
import {
  effectKinds,
  leaderConfig,
  OK,
  replies,
  SingleNode,
  sentMessages,
  sentTo,
} from "./single-node.js";

/** Each micro-operation takes one millisecond. `step` executes one of every pending transaction. */
class Leader extends SingleNode {
  constructor(isolation: Isolation, settings: Partial<LeaderConfig> = {}) {
    super(leaderConfig({ writeQuorum: 0, isolation, txnStepDelayMs: [1, 1], ...settings }));
  }

  begin(...ops: readonly MicroOp[]): readonly Effect[] {
    return this.request({ op: "txn", ops });
  }

  step(): readonly Effect[] {
    return this.fireTimer("txn-step", this.nowMs + 1);
  }

  /** Completes all pending transactions, and returns the replies. */
  finish(): Reply[] {
    return Array.from({ length: 30 }, () => replies(this.step())).flat();
  }

  txn(...ops: readonly MicroOp[]): Reply | undefined {
    return [...replies(this.begin(...ops)), ...this.finish()][0];
  }
}

const ok = (...value: readonly Json[]): Reply => ({ ok: true, value });
const conflict = (message: string): Reply => ({ ok: false, error: "conflict", message });
const mismatch = (message: string): Reply => ({ ok: false, error: "mismatch", message });
const r = (key: string): MicroOp => ["r", key, null];
const w = (key: string, value: Json): MicroOp => ["w", key, value];
const append = (key: string, value: Json): MicroOp => ["append", key, value];
const LEVELS = [
  "serializable",
  "repeatable-read",
  "snapshot-isolation",
  "read-committed",
  "read-uncommitted",
] as const;

describe("micro-operations, at every level", () => {
  for (const isolation of LEVELS) {
    test(`${isolation}: each one sees the effects of the previous ones`, () => {
      const leader = new Leader(isolation);
      const done = leader.txn(
        r("n"),
        w("n", 1),
        ["add", "n", 4],
        r("n"),
        append("l", "a"),
        append("l", "b"),
        ["pop", "l"],
        r("l"),
      );
      expect(done).toEqual(
        ok(
          ["r", "n", null],
          w("n", 1),
          ["add", "n", 4],
          ["r", "n", 5],
          append("l", "a"),
          append("l", "b"),
          ["pop", "l", "a"],
          ["r", "l", ["b"]],
        ),
      );
      expect(replies(leader.read("n"))).toEqual([{ ok: true, value: 5 }]);
      expect(leader.txn(["pop", "l"], ["pop", "l"], ["add", "new", -3], r("l"), r("new"))).toEqual(
        ok(
          ["pop", "l", "b"],
          ["pop", "l", null],
          ["add", "new", -3],
          ["r", "l", []],
          ["r", "new", -3],
        ),
      );
      expect(leader.txn()).toEqual(ok());
    });
  }

  test("an impossible one rejects the whole transaction", () => {
    const leader = new Leader("serializable");
    leader.txn(w("n", 5), w("l", [1]));
    const before = leader.persisted.length;
    expect(leader.txn(w("x", 1), append("n", 1))).toEqual(mismatch("n is 5, not a list"));
    expect(leader.txn(w("x", 1), ["pop", "n"])).toEqual(mismatch("n is 5, not a list"));
    expect(leader.txn(w("x", 1), ["add", "l", 1])).toEqual(mismatch("l is [1], not a number"));
    expect(leader.txn(w("x", 1), ["add", "n", -6, 0])).toEqual(
      mismatch("n would become -1, less than 0"),
    );
    expect(leader.txn(["add", "n", -5, 0])).toEqual(ok(["add", "n", -5, 0]));
    expect(replies(leader.read("x"))).toEqual([{ ok: true, value: null }]);
    expect(leader.persisted).toHaveLength(before + 1);
  });
});

describe("a commit", () => {
  test("is one log entry and one message for all keys, and is acknowledged last", () => {
    const leader = new Leader("serializable");
    leader.txn(w("x", 1));
    leader.begin(w("x", 2), append("y", 3), r("z"));
    leader.step();
    leader.step();
    const effects = leader.step();
    expect(effectKinds(effects)).toEqual(["persist", "send", "send", "reply"]);
    const written = [
      { key: "x", version: 2, value: 2 },
      { key: "y", version: 2, value: [3] },
    ];
    expect(leader.persisted.at(-1)).toEqual({ together: written });
    const [x, y] = written;
    expect(sentMessages(effects)).toEqual(
      ["n2", "n3"].map((to) => ({
        to,
        message: {
          kind: "together",
          entries: [
            { ...x, after: 1 },
            { ...y, after: 0 },
          ],
        },
      })),
    );
    expect(replies(effects)).toEqual([ok(w("x", 2), append("y", 3), ["r", "z", null])]);
  });

  test("of one key is replicated like a write", () => {
    const leader = new Leader("serializable");
    leader.begin(w("x", 1));
    const effects = leader.step();
    expect(leader.persisted.at(-1)).toEqual({ key: "x", version: 1, value: 1 });
    expect(sentTo("n2", effects)).toEqual([
      { kind: "replicate", entries: [{ key: "x", version: 1, value: 1 }] },
    ]);
  });

  test("of a read-only transaction replies immediately and has no other effect", () => {
    const leader = new Leader("serializable", { writeQuorum: 2 });
    leader.begin(r("x"), ["pop", "y"]);
    leader.step();
    leader.step();
    expect(leader.step()).toEqual([
      { kind: "reply", id: 0, reply: ok(["r", "x", null], ["pop", "y", null]) },
    ]);
  });

  test("waits for its quorum, and is partial without it", () => {
    const leader = new Leader("serializable", { writeQuorum: 1 });
    leader.begin(w("x", 1), w("y", 1));
    expect(leader.finish()).toEqual([]);
    const acks = [
      ["x", 1],
      ["y", 1],
    ];
    expect(replies(leader.receive("n3", { kind: "ack", acks }))).toEqual([
      ok(w("x", 1), w("y", 1)),
    ]);
    leader.begin(w("x", 2));
    leader.finish();
    const answers = replies(leader.fireTimer("write-deadline", leader.nowMs + 100));
    expect(answers).toEqual([{ ok: false, error: "partial", message: expect.any(String) }]);
    expect(answers).toMatchInlineSnapshot(`
      [
        {
          "error": "partial",
          "message": "stored at the leader and at 0 of 1 followers in time",
          "ok": false,
        },
      ]
    `);
    expect(replies(leader.read("x"))).toEqual([{ ok: true, value: 2 }]);
  });

  test("requires the leader, except for read-only transactions if readFrom is any", () => {
    const n2 = new SingleNode(leaderConfig({ readFrom: "any" }), "n2");
    expect(replies(n2.request({ op: "txn", ops: [r("x")] }))).toEqual([ok(["r", "x", null])]);
    expect(replies(n2.request({ op: "txn", ops: [r("x"), w("x", 1)] }))[0]).toMatchObject({
      error: "not-leader",
    });
  });
});

describe("serializable", () => {
  test("a younger transaction waits for an older one", () => {
    const leader = new Leader("serializable");
    leader.begin(r("x"), w("x", 1));
    leader.begin(w("x", 2), r("x"));
    expect(leader.finish()).toEqual([
      ok(["r", "x", null], w("x", 1)),
      ok(w("x", 2), ["r", "x", 2]),
    ]);
  });

  test("an older transaction does not wait, but aborts the younger one", () => {
    const leader = new Leader("serializable");
    leader.begin(r("y"), w("x", 1));
    leader.begin(w("x", 2), r("z"));
    expect(replies(leader.step())).toEqual([conflict("an older transaction needed x")]);
    expect(leader.finish()).toEqual([ok(["r", "y", null], w("x", 1))]);
    expect(replies(leader.read("x"))).toEqual([{ ok: true, value: 1 }]);
  });

  test("several transactions can read the same keys concurrently", () => {
    const leader = new Leader("serializable");
    leader.begin(r("x"), r("y"));
    leader.begin(r("x"), r("y"));
    leader.step();
    expect(replies(leader.step())).toHaveLength(2);
  });

  test("write skew is impossible", () => {
    const leader = new Leader("serializable");
    leader.begin(r("x"), w("y", 1));
    leader.begin(r("y"), w("x", 1));
    const ends = leader.finish();
    expect(
      ends.filter((reply) => reply.ok && JSON.stringify(reply.value).includes("null")),
    ).toHaveLength(1);
  });

  test("a single write or cas does not wait, but aborts transactions that have locked its key", () => {
    const leader = new Leader("serializable");
    leader.begin(r("x"), r("y"));
    leader.begin(r("y"));
    expect(replies(leader.write("x", 7))).toEqual([conflict("a single write needed x"), OK]);
    expect(leader.finish()).toEqual([ok(["r", "y", null])]);
    leader.begin(w("x", 8), r("y"));
    expect(replies(leader.read("x"))).toEqual([{ ok: true, value: 7 }]);
    expect(replies(leader.cas("x", 7, 9))).toEqual([conflict("a single write needed x"), OK]);
    leader.begin(w("x", 8));
    expect(replies(leader.cas("x", 7, 9))).toEqual([mismatch("found 9")]);
    expect(leader.finish()).toEqual([ok(w("x", 8))]);
  });
});

describe("snapshot-isolation", () => {
  test("a transaction sees the data from when it began, and its own writes", () => {
    const leader = new Leader("snapshot-isolation");
    leader.write("x", 1);
    leader.begin(r("y"), r("x"), w("z", 0), r("z"), r("new"));
    leader.write("x", 2);
    leader.begin(w("x", 3), w("new", 3));
    expect(leader.finish()).toEqual([
      ok(w("x", 3), w("new", 3)),
      ok(["r", "y", null], ["r", "x", 1], w("z", 0), ["r", "z", 0], ["r", "new", null]),
    ]);
  });

  test("if two transactions write the same key, the first to commit wins", () => {
    const leader = new Leader("snapshot-isolation");
    leader.begin(r("x"), append("x", 1));
    leader.begin(append("x", 2));
    expect(leader.finish()).toMatchInlineSnapshot(`
      [
        {
          "ok": true,
          "value": [
            [
              "append",
              "x",
              2,
            ],
          ],
        },
        {
          "error": "conflict",
          "message": "x was written since the transaction began",
          "ok": false,
        },
      ]
    `);
    expect(replies(leader.read("x"))).toEqual([{ ok: true, value: [2] }]);
  });

  test("write skew is possible", () => {
    const leader = new Leader("snapshot-isolation");
    leader.begin(r("x"), w("y", 1));
    leader.begin(r("y"), w("x", 1));
    expect(leader.finish()).toEqual([
      ok(["r", "x", null], w("y", 1)),
      ok(["r", "y", null], w("x", 1)),
    ]);
  });
});

describe("read-committed", () => {
  test("a read sees the latest committed value, so two reads can differ", () => {
    const leader = new Leader("read-committed");
    leader.begin(r("x"), r("y"), r("x"));
    leader.write("x", 1);
    expect(leader.finish()).toEqual([ok(["r", "x", null], ["r", "y", null], ["r", "x", 1])]);
  });

  test("uncommitted writes are not visible", () => {
    const leader = new Leader("read-committed");
    leader.begin(w("x", 1), r("y"), w("x", 2), r("y"));
    for (let i = 0; i < 3; i++) leader.begin(r("x"));
    expect(leader.finish().slice(0, 3)).toEqual(Array(3).fill(ok(["r", "x", null])));
  });

  test("concurrent additions can be lost, but not appends", () => {
    const leader = new Leader("read-committed");
    leader.begin(["add", "n", 1]);
    leader.begin(["add", "n", 1]);
    expect(leader.finish()).toHaveLength(2);
    expect(replies(leader.read("n"))).toEqual([{ ok: true, value: 1 }]);
    leader.begin(append("l", 1));
    leader.begin(append("l", 2));
    expect(leader.finish()).toHaveLength(2);
    expect(replies(leader.read("l"))).toEqual([{ ok: true, value: [1, 2] }]);
  });

  test("an element can be popped twice", () => {
    const leader = new Leader("read-committed");
    leader.write("l", ["a", "b"]);
    leader.begin(["pop", "l"]);
    leader.begin(["pop", "l"]);
    expect(leader.finish()).toEqual([ok(["pop", "l", "a"]), ok(["pop", "l", "a"])]);
  });
});

describe("scans", () => {
  const scan: MicroOp = ["scan", "b", "d"];

  test.each(LEVELS)(
    "%s: a scan has the rows of its range, with the changes of its own transaction",
    (isolation) => {
      const leader = new Leader(isolation);
      leader.txn(w("a", 1), w("b", 2), w("d", 3));
      expect(leader.txn(scan, ["delete", "b"], w("c", 4), scan)).toEqual(
        ok(["scan", "b", { b: 2 }], ["delete", "b"], w("c", 4), ["scan", "b", { c: 4 }]),
      );
      expect(leader.txn(["delete", "b"])).toEqual(mismatch("b does not exist"));
    },
  );

  test.each([
    ["serializable", [true, false], [true, false]],
    ["repeatable-read", [true, true], [true, false]],
    ["snapshot-isolation", [true, true], [true, true]],
  ] as const)(
    "%s: of two that scan, and then insert, %j commit; if they update, %j",
    (isolation, ...expected) => {
      const leader = new Leader(isolation);
      const race = (): boolean[] => {
        for (const key of ["b", "c"]) leader.begin(scan, w(key, 1));
        return leader.finish().map((reply) => reply.ok);
      };
      const inserts = race();
      leader.txn(w("b", 0), w("c", 0));
      expect([inserts, race()].map((oks) => oks.toSorted((a, b) => Number(b) - Number(a)))).toEqual(
        expected,
      );
    },
  );

  test("a single write aborts a serializable transaction that has scanned its key", () => {
    const leader = new Leader("serializable");
    leader.begin(scan, scan);
    expect(replies(leader.request({ op: "write", key: "c", value: 1 }))).toMatchInlineSnapshot(`
      [
        {
          "error": "conflict",
          "message": "c was written after a scan",
          "ok": false,
        },
        {
          "ok": true,
          "value": null,
        },
      ]
    `);
  });
});

describe("read-uncommitted", () => {
  test("a read can see a value that the writing transaction overwrites later", () => {
    const leader = new Leader("read-uncommitted");
    leader.begin(w("x", 1), w("x", 2));
    leader.begin(r("x"));
    expect(leader.finish()).toEqual([ok(["r", "x", 1]), ok(w("x", 1), w("x", 2))]);
  });

  test("a read can see a write that is aborted later", () => {
    const leader = new Leader("read-uncommitted");
    leader.begin(r("a"), w("x", 5));
    leader.begin(w("x", 3), r("y"));
    leader.begin(r("x"));
    expect(replies(leader.step())).toEqual([
      conflict("an older transaction needed x"),
      ok(["r", "x", 3]),
    ]);
  });

  test("two transactions can see each other's writes", () => {
    const leader = new Leader("read-uncommitted");
    leader.begin(w("x", 1), r("y"));
    leader.begin(w("y", 1), r("x"));
    expect(leader.finish()).toEqual([ok(w("x", 1), ["r", "y", 1]), ok(w("y", 1), ["r", "x", 1])]);
  });

  test("uncommitted writes are not overwritten, and single reads do not see them", () => {
    const leader = new Leader("read-uncommitted");
    leader.begin(w("x", 1), r("y"), w("z", 1));
    leader.begin(w("x", 2), r("z"), w("z", 2));
    expect(replies(leader.read("x"))).toEqual([{ ok: true, value: null }]);
    expect(leader.finish()).toHaveLength(2);
    expect(replies(leader.read("x"))).toEqual([{ ok: true, value: 2 }]);
    expect(replies(leader.read("z"))).toEqual([{ ok: true, value: 2 }]);
  });
});

const entry = (
  key: string,
  version: number,
  value: Json,
): { key: string; version: number; value: Json } => ({
  key,
  version,
  value,
});
const together = (...entries: readonly Json[]): Json => ({ kind: "together", entries });
const dump = (n2: SingleNode): Json => {
  const [reply] = replies(n2.request({ op: "dump" }));
  return reply?.ok ? reply.value : null;
};

describe("a follower", () => {
  test("stores a transaction in one entry, and acknowledges each of its keys", () => {
    const n2 = new SingleNode(leaderConfig(), "n2");
    const effects = n2.receive(
      "n1",
      together({ ...entry("x", 1, "a"), after: 0 }, { ...entry("y", 1, "b"), after: 0 }),
    );
    expect(effectKinds(effects)).toEqual(["persist", "send"]);
    expect(n2.persisted.at(-1)).toEqual({ together: [entry("x", 1, "a"), entry("y", 1, "b")] });
    const acks = [
      ["x", 1],
      ["y", 1],
    ];
    expect(sentMessages(effects)).toEqual([{ to: "n1", message: { kind: "ack", acks } }]);
    expect(dump(new SingleNode(leaderConfig(), "n2", n2.persisted))).toEqual({
      x: ["a"],
      y: ["b"],
    });
  });

  test("holds back early versions until the ones before them have arrived", () => {
    const n2 = new SingleNode(leaderConfig(), "n2");
    expect(n2.receive("n1", together({ ...entry("y", 3, "d"), after: 2 }))).toEqual([]);
    expect(
      n2.receive(
        "n1",
        together({ ...entry("y", 2, "c"), after: 1 }, { ...entry("z", 2, "c"), after: 0 }),
      ),
    ).toEqual([]);
    expect(dump(n2)).toEqual({});
    const effects = n2.receive(
      "n1",
      together({ ...entry("x", 1, "a"), after: 0 }, { ...entry("y", 1, "b"), after: 0 }),
    );
    expect(dump(n2)).toEqual({ x: ["a"], y: ["d"], z: ["c"] });
    expect(sentMessages(effects)).toHaveLength(3);
  });

  test("applies a resent group immediately, except for keys that have a newer version", () => {
    const n2 = new SingleNode(leaderConfig(), "n2", [entry("y", 9, "new")]);
    n2.receive("n1", together(entry("x", 7, "a"), entry("y", 5, "old")));
    expect(dump(n2)).toEqual({ x: ["a"], y: ["new"] });
    expect(n2.persisted.at(-1)).toEqual(entry("x", 7, "a"));
  });
});

describe("catching up", () => {
  test("keys of unacknowledged transactions are resent as a group with their latest versions, and other keys separately", () => {
    const leader = new Leader("serializable");
    leader.txn(w("x", 1), w("y", 1));
    leader.txn(w("y", 2), w("z", 2));
    leader.write("z", 3);
    leader.write("other", 4);
    const again = sentTo("n2", leader.fireTimer("resend", leader.nowMs + 300));
    expect(again).toEqual([
      { kind: "replicate", entries: [{ key: "other", version: 4, value: 4 }] },
      {
        kind: "together",
        entries: [
          { key: "y", version: 2, value: 2 },
          { key: "z", version: 3, value: 3 },
          { key: "x", version: 1, value: 1 },
        ],
      },
    ]);
  });

  test("a single write follows an unacknowledged transaction of the same key", () => {
    const leader = new Leader("serializable");
    leader.txn(w("x", 1), w("y", 1));
    expect(sentTo("n2", leader.write("x", 2))).toEqual([
      { kind: "together", entries: [{ key: "x", version: 2, value: 2, after: 1 }] },
    ]);
    const acks = [
      ["x", 2],
      ["y", 1],
    ];
    leader.receive("n2", { kind: "ack", acks });
    const effects = leader.write("x", 3);
    expect(sentTo("n2", effects)).toEqual([
      { kind: "replicate", entries: [{ key: "x", version: 3, value: 3 }] },
    ]);
    expect(sentTo("n3", effects)).toEqual([
      { kind: "together", entries: [{ key: "x", version: 3, value: 3, after: 2 }] },
    ]);
  });

  test("groups are restored from the log after a restart", () => {
    const before = new Leader("serializable");
    before.txn(w("x", 1), w("y", 1));
    before.write("y", 2);
    before.write("z", 3);
    const leader = new SingleNode(leaderConfig(), "n1", before.persisted);
    const sizes = sentTo("n2", leader.fireTimer("resend", 200)).map(
      (message) => (message as { entries: Json[] }).entries.length,
    );
    expect(sizes).toEqual([1, 2]);
  });
});
