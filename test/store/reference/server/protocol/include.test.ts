/**
 * The micro-operation `include`, which appends an element to a list unless the list contains it.
 */

import { describe, expect, test } from "vitest";
import type {
  Isolation,
  Json,
  MicroOp,
  Reply,
} from "../../../../../src/store/reference/server/protocol/wire.js";
import { leaderConfig, replies, SingleNode } from "./single-node.js";

const leaderAt = (isolation: Isolation): SingleNode =>
  new SingleNode(leaderConfig({ writeQuorum: 0, isolation, txnStepDelayMs: [1, 1] }));
/** Completes all pending transactions, and returns the replies. */
const finish = (leader: SingleNode): Reply[] =>
  Array.from({ length: 30 }, () => replies(leader.fireTimer("txn-step", leader.nowMs + 1))).flat();
const ok = (...value: readonly Json[]): Reply => ({ ok: true, value });
const include = (element: Json): MicroOp => ["include", "l", element];

describe("an included element", () => {
  test("is in the list once, even if it is included several times", () => {
    const leader = leaderAt("serializable");
    leader.request({ op: "txn", ops: [include(1), include(2), include(1), ["r", "l", null]] });
    expect(finish(leader)).toEqual([ok(include(1), include(2), include(1), ["r", "l", [1, 2]])]);
    leader.request({ op: "txn", ops: [["w", "l", 5], include(1)] });
    const result = finish(leader);
    expect(result).toEqual([{ ok: false, error: "mismatch", message: expect.any(String) }]);
    expect(result).toMatchInlineSnapshot(`
      [
        {
          "error": "mismatch",
          "message": "l is 5, not a list",
          "ok": false,
        },
      ]
    `);
  });

  test("can be lost at read-committed and below if another one is included concurrently", () => {
    for (const isolation of [
      "serializable",
      "snapshot-isolation",
      "read-committed",
      "read-uncommitted",
    ] as const) {
      const leader = leaderAt(isolation);
      leader.request({ op: "txn", ops: [include(1)] });
      leader.request({ op: "txn", ops: [include(2)] });
      const done = finish(leader).filter((reply) => reply.ok).length;
      const [held] = replies(leader.read("l"));
      const weakerResult = isolation === "snapshot-isolation" ? [1] : [2];
      expect([isolation, done, held]).toEqual([
        isolation,
        isolation === "snapshot-isolation" ? 1 : 2,
        ok(...(isolation === "serializable" ? [1, 2] : weakerResult)),
      ]);
    }
  });
});

test("a read-only transaction requires the leader if reads do", () => {
  const n3 = new SingleNode(leaderConfig({ readFrom: "leader" }), "n3");
  const [reply] = replies(n3.request({ op: "txn", ops: [["r", "x", null]] }));
  expect(reply).toMatchObject({ error: "not-leader", leader: "n1" });
});
