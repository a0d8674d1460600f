/** Anomalies of list-append without a cycle. */

import { describe, expect, test } from "vitest";
import { checkIsolation } from "../../../checker/check-isolation.js";
import type { Json } from "../../../checker/history/event.js";
import type { TxnHistory } from "../../../checker/history/transaction-columns.js";
import { longTest } from "../../support/long-tests.js";
import { fromEvents, lists, summary } from "./txns.js";

describe("list-append: anomalies of single reads", () => {
  test("a read of an aborted append is G1a and refutes read committed", () => {
    const verdict = lists(`
      0 invoke append x 1
      0 fail   append x 1
      1 invoke r x
      1 ok     r x [1]`);
    expect(summary(verdict)).toMatchObject({ status: "invalid", not: ["read-committed"] });
    expect(verdict.details.anomalyTypes).toContain("G1a");
    expect(verdict.because).toMatchInlineSnapshot(
      `"not strict-serializable: G1a. T1 read 1 from x, which T2 wrote and aborted"`,
    );
    expect(verdict.witness).toEqual([0, 1, 2, 3]);
  });

  test("a read of a list that its writer was still appending to is G1b", () => {
    const verdict = lists(`
      0 invoke append x 1, append x 2
      1 invoke r x
      0 ok     append x 1, append x 2
      1 ok     r x [1]`);
    expect(verdict.details.anomalyTypes).toContain("G1b");
    expect(verdict.details.not).toEqual(["read-committed"]);
  });

  test("a transaction may read its own unfinished appends", () => {
    expect(
      lists(`
      0 invoke append x 1, r x, append x 2
      0 ok     append x 1, r x [1], append x 2
      1 invoke r x
      1 ok     r x [1 2]`).status,
    ).toBe("valid");
  });

  test("an element read twice in one list is a duplicate and refutes read committed", () => {
    const verdict = lists(`
      0 invoke append x 1
      0 ok     append x 1
      1 invoke r x
      1 ok     r x [1 1]`);
    expect(verdict.details.anomalyTypes).toContain("duplicate-elements");
    expect(verdict.details.not).toEqual(["read-committed"]);
  });

  test("two reads that disagree on the order are incompatible", () => {
    const verdict = lists(`
      0 invoke append x 1
      1 invoke append x 2
      2 invoke r x
      3 invoke r x
      0 ok     append x 1
      1 ok     append x 2
      2 ok     r x [1 2]
      3 ok     r x [2 1]`);
    expect(verdict.details.anomalyTypes).toContain("incompatible-order");
    expect(verdict.details.anomalies[0]?.because).toMatch(
      /T2 read x = \[., .\] but T3 read x = \[., .\]/,
    );
  });

  test("an element that was never appended is a garbage read", () => {
    const picture = `
      0 invoke append x 1
      0 ok     append x 1
      1 invoke r x
      1 ok     r x [1 99]`;
    expect(summary(lists(picture))).toMatchObject({
      status: "invalid",
      types: ["garbage-read"],
      not: ["read-committed"],
    });
    expect(lists(picture).because).toMatchInlineSnapshot(
      `"not strict-serializable: garbage-read. T1 read x = [1, 99], but no transaction ever wrote 99 to it"`,
    );
  });

  test("an append without a completion may have taken effect", () => {
    expect(
      lists(`
      0 invoke append x 1
      1 invoke r x
      1 ok     r x [1]`).status,
    ).toBe("valid");
  });
});

describe("list-append: transactions that contradict themselves", () => {
  test("two different reads of one key are internal", () => {
    const verdict = lists(`
      0 invoke r x, r x
      1 invoke append x 1
      0 ok     r x, r x [1]
      1 ok     append x 1`);
    expect(verdict.details.anomalyTypes).toContain("internal");
  });

  test("a read that misses the transaction's own append is internal", () => {
    expect(
      lists(`
      0 invoke append x 1, r x
      0 ok     append x 1, r x`).details.anomalyTypes,
    ).toContain("internal");
  });

  test("null and the empty list are the same observation", () => {
    const picture = `
      0 invoke r x, r x
      0 ok     r x, r x []
      1 invoke append x 1
      1 ok     append x 1`;
    expect(lists(picture).status).toBe("valid");
  });

  test("reading a later append of the same transaction is a future read", () => {
    const verdict = lists(`
      0 invoke r x, append x 1
      0 ok     r x [1], append x 1`);
    expect(verdict.details.anomalyTypes).toContain("future-read");
    expect(verdict.details.not).toEqual(["read-committed"]);
  });
});

describe("list-append: updates", () => {
  test("a commit on top of an aborted append is a dirty update", () => {
    const verdict = lists(`
      0 invoke append x 1
      1 invoke append x 2
      0 fail   append x 1
      1 ok     append x 2
      2 invoke r x
      2 ok     r x [1 2]`);
    expect(verdict.details.anomalyTypes).toEqual(["G1a", "dirty-update"]);
  });

  test("two updates of the same version are lost updates", () => {
    const verdict = lists(`
      0 invoke r x, append x 1
      1 invoke r x, append x 2
      0 ok     r x, append x 1
      1 ok     r x, append x 2`);
    expect(verdict.details.anomalyTypes).toContain("lost-update");
    expect(verdict.details.not).toEqual(["parallel-snapshot-isolation"]);
  });
});

longTest("an incompatible order is counted for each key, and reads that agree are valid", () => {
  const keys = 2_500;
  const build = (other: readonly number[]): TxnHistory => {
    const values = Array.from({ length: keys }, (_, key): readonly Json[] => [
      [["append", key, 1]],
      [["append", key, 2]],
      [["r", key, [1, 2]]],
      [["r", key, other]],
    ]).flat();
    return fromEvents(
      values.map((value, process) => ({ process, type: "ok", value })),
      "list-append",
    );
  };
  const expectation = { workload: "list-append", consistency: ["read-committed"] } as const;
  const [agreed, disagreed] = [build([1]), build([2, 1])];
  expect(checkIsolation(disagreed, expectation).details.counts["incompatible-order"]).toBe(keys);
  expect(checkIsolation(agreed, expectation).status).toBe("valid");
});

test("a transaction that reads its own append twice has a duplicate", () => {
  const { details } = lists("0 invoke append y 1, r y\n0 ok append y 1, r y [1 1]");
  expect(details.anomalyTypes).toEqual(["duplicate-elements"]);
});

test.each(["[2 1 3]", "[1 3]", "[3]"])(
  "the appends of a transaction are all there, in their order: not %s",
  (read) => {
    const appends = "append x 1, append x 2, append x 3";
    const picture = `0 invoke ${appends}\n0 ok ${appends}\n1 invoke r x\n1 ok r x ${read}`;
    expect(lists(picture, { consistency: ["read-committed"] }).details.anomalyTypes).toEqual([
      "skipped-append",
    ]);
  },
);

test("a list that ends with a repeated element is not said to lack those before it", () => {
  const { details } = lists(`
    0 invoke append k 1
    1 invoke append k 2
    0 ok     append k 1
    1 ok     append k 2
    2 invoke append k 3, r k
    2 ok     append k 3, r k [1 2 1 3]`);
  expect(details.anomalyTypes).toEqual(["duplicate-elements"]);
});
