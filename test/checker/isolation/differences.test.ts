/** Checks kvtest's verdict on small histories that Elle judges differently. */

import { describe, expect, test } from "vitest";
import type { TransactionWorkload } from "../../../checker/history/transaction-columns.js";
import { check, history } from "./txns.js";

/** The difference, the workload and expectation, the history, and the verdict of kvtest. */
const rows = [
  [
    "Elle looks only for orders of writes that it can infer",
    "rw-register, serializable",
    "0 invoke w x 1, w y 1; 1 invoke w x 2, w y 2; 2 invoke r x, r y; 0 ok w x 1, w y 1; 1 ok w x 2, w y 2; 2 ok r x 2, r y 1",
    "invalid: G-single-item",
  ],
  [
    "Elle has options for stale reads of registers, off by default",
    "rw-register",
    "0 invoke w x 1; 0 ok w x 1; 0 invoke w x 2; 0 ok w x 2; 1 invoke r x; 1 ok r x 1",
    "invalid: G-single-item-realtime",
  ],
  [
    "Elle has no anomaly that refutes causal consistency",
    "list-append, causal",
    "0 invoke append x 1; 0 ok append x 1; 1 invoke r x, append y 1; 1 ok r x [1], append y 1; 2 invoke r y, r x; 2 ok r y [1], r x",
    "invalid: G-single-item",
  ],
  [
    "Elle leaves out register writes with an unknown outcome",
    "rw-register",
    "0 invoke w x 1; 0 info w x 1; 1 invoke r x; 1 ok r x 1; 1 invoke r x; 1 ok r x",
    "invalid: G-single-item-process",
  ],
  [
    "Elle does not check that somebody wrote the value of a register",
    "rw-register",
    "0 invoke w x 1; 0 ok w x 1; 1 invoke r x; 1 ok r x 7",
    "invalid: garbage-read",
  ],
  [
    "Elle accepts a register read of a value that the transaction writes later",
    "rw-register",
    "0 invoke r x, w x 1; 0 ok r x 1, w x 1",
    "invalid: future-read",
  ],
  [
    "Elle fails on a list element that nobody appended",
    "list-append",
    "0 invoke append x 1; 0 ok append x 1; 1 invoke r x; 1 ok r x [1 99]",
    "invalid: garbage-read",
  ],
  [
    "Elle fails on an observed append without a completion",
    "list-append",
    "0 invoke append x 1; 1 invoke r x; 1 ok r x [1]",
    "valid",
  ],
  [
    "Elle distinguishes null from an empty list",
    "list-append",
    "0 invoke r x, r x; 0 ok r x, r x []; 1 invoke append x 1; 1 ok append x 1",
    "valid",
  ],
  [
    "Elle assumes that no value is written twice",
    "rw-register",
    "0 invoke w x 1; 0 fail w x 1; 0 invoke w x 1; 0 ok w x 1; 1 invoke r x; 1 ok r x 1",
    "valid",
  ],
  [
    "Without invocations, Elle ignores the order of a client's transactions for strict serializability",
    "list-append",
    "0 ok append x 1; 0 ok r x; 1 ok r x [1]",
    "invalid: G-single-item-process",
  ],
] as const;

const workloadOf = (name: string): TransactionWorkload =>
  name === "list-append" ? "list-append" : "rw-register";

describe("differences from Elle", () => {
  for (const [title, options, picture, kvtest] of rows) {
    test(title, () => {
      const [name = "", ...expectation] = options.split(", ");
      const workload = workloadOf(name);
      const parsed = history(picture.replaceAll(";", "\n"), workload);
      const consistency = expectation.length > 0 ? { consistency: expectation } : {};
      const { status, details } = check(parsed, consistency);
      expect([status, details.anomalyTypes.join(", ")].filter(Boolean).join(": ")).toBe(kvtest);
    });
  }
});
