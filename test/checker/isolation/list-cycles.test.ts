/**
 * Hand-written histories for every cycle of list-append: its name, the violated levels and its
 * edges.
 */

import { describe, expect, test } from "vitest";
import { lists, registers, summary } from "./txns.js";

const staleRead = (reader: number): string => `
      0 invoke append x 1
      0 ok     append x 1
      ${reader} invoke r x
      ${reader} ok     r x
      2 invoke r x
      2 ok     r x [1]`;

describe("list-append: cycles", () => {
  test("G0: two transactions append in opposite orders", () => {
    expect(
      summary(
        lists(
          `
      0 invoke append x 1, append y 1
      1 invoke append x 2, append y 2
      2 invoke r x, r y
      0 ok     append x 1, append y 1
      1 ok     append x 2, append y 2
      2 ok     r x [1 2], r y [2 1]`,
          { consistency: ["read-uncommitted"] },
        ),
      ),
    ).toEqual({
      status: "invalid",
      types: ["G0"],
      not: ["read-uncommitted"],
      edges: ["T1 ww T2", "T2 ww T1"],
    });
  });

  test("G1c: each of two transactions read the other's append", () => {
    expect(
      summary(
        lists(`
      0 invoke append x 1, r y
      1 invoke append y 1, r x
      0 ok     append x 1, r y [1]
      1 ok     append y 1, r x [1]`),
      ),
    ).toEqual({
      status: "invalid",
      types: ["G1c"],
      not: ["read-committed"],
      edges: ["T1 wr T2", "T2 wr T1"],
    });
  });

  test("G-single-item: a fractured read", () => {
    expect(
      summary(
        lists(`
      0 invoke append x 1, append y 1
      1 invoke r y, r x
      0 ok     append x 1, append y 1
      1 ok     r y [1], r x`),
      ),
    ).toEqual({
      status: "invalid",
      types: ["G-single-item"],
      not: ["monotonic-atomic-view"],
      edges: ["T1 rw T2", "T2 wr T1"],
    });
  });

  test("G-nonadjacent-item: a long fork", () => {
    expect(
      summary(
        lists(`
      0 invoke append x 1
      1 invoke append y 1
      2 invoke r x, r y
      3 invoke r x, r y
      0 ok     append x 1
      1 ok     append y 1
      2 ok     r x [1], r y
      3 ok     r x, r y [1]`),
      ),
    ).toEqual({
      status: "invalid",
      types: ["G-nonadjacent-item"],
      not: ["prefix"],
      edges: ["T1 wr T2", "T2 rw T3", "T3 wr T4", "T4 rw T1"],
    });
  });

  const writeSkew = `
      0 invoke r x, append y 1
      1 invoke r y, append x 1
      0 ok     r x, append y 1
      1 ok     r y, append x 1`;

  test("G2-item: a write skew, which snapshot isolation allows", () => {
    expect(summary(lists(writeSkew))).toEqual({
      status: "invalid",
      types: ["G2-item"],
      not: ["serializable"],
      edges: ["T1 rw T2", "T2 rw T1"],
    });
    const tolerant = lists(writeSkew, { consistency: ["snapshot-isolation"] });
    expect(tolerant.status).toBe("valid");
    expect(tolerant.details.tolerated).toEqual({ "G2-item": 1 });
    expect(tolerant.details.strongest).toContain("strong-snapshot-isolation");
  });

  test("G-single-item-realtime: a stale read in another process violates only the strong models", () => {
    expect(summary(lists(staleRead(1)))).toEqual({
      status: "invalid",
      types: ["G-single-item-realtime"],
      not: ["strong-read-atomic"],
      edges: ["T1 rw T2", "T2 realtime T1"],
    });
    expect(lists(staleRead(1), { consistency: ["strong-session-serializable"] }).status).toBe(
      "valid",
    );
    expect(lists(staleRead(1), { consistency: ["serializable"] }).details.strongest).toEqual([
      "strong-monotonic-atomic-view",
      "strong-session-serializable",
    ]);
  });

  test("G-single-item-process: a stale read in the same process", () => {
    expect(
      summary(lists(staleRead(0), { consistency: ["strong-session-snapshot-isolation"] })),
    ).toEqual({
      status: "invalid",
      types: ["G-single-item-process"],
      not: ["strong-session-read-atomic"],
      edges: ["T1 rw T2", "T2 process T1"],
    });
  });

  test("G0-realtime and G1c-realtime: an append or a read in the wrong order of real time", () => {
    const g0 = lists(`
      0 invoke append x 1
      0 ok     append x 1
      1 invoke append x 2
      1 ok     append x 2
      2 invoke r x
      2 ok     r x [2 1]`);
    expect(summary(g0)).toMatchObject({ types: ["G0-realtime"], not: ["strong-read-uncommitted"] });
    const g1c = lists(`
      0 invoke r x
      0 ok     r x [1]
      1 invoke append x 1
      1 ok     append x 1`);
    expect(summary(g1c)).toMatchObject({ types: ["G1c-realtime"], not: ["strong-read-committed"] });
    expect(g1c.details.anomalies[0]?.edges.map(({ because }) => because)).toMatchInlineSnapshot(`
      [
        "T2 read x with 1 as its last element, which T1 appended",
        "T2 completed (event 1) 1.000 ms before T1 was invoked (event 2)",
      ]
    `);
  });

  test("an edge of real time can skip other transactions", () => {
    const verdict = lists(`
      0 invoke append x 1
      0 ok     append x 1
      0 invoke r x
      0 ok     r x [1]
      0 invoke r x
      0 ok     r x [1]
      1 invoke r x
      1 ok     r x`);
    expect(verdict.details.anomalies[0]?.edges).toHaveLength(2);
  });

  test("an unread transaction of unknown outcome proves nothing", () => {
    expect(
      lists(`
      0 invoke append x 1, append y 1
      0 info   append x 1, append y 1
      1 invoke r x
      1 ok     r x
      1 invoke r y
      1 ok     r y`).status,
    ).toBe("valid");
  });
});

test("without invocations, the order of a process can violate a level with real time", () => {
  const completions = `
    0 ok append x 1
    0 ok r x
    1 ok r x [1]`;
  for (const consistency of ["strong-session-serializable", "strict-serializable"]) {
    expect(lists(completions, { consistency: [consistency] }).status).toBe("invalid");
  }
  const tolerant = lists(completions, { consistency: ["serializable"] });
  expect(tolerant.status).toBe("valid");
  expect(tolerant.details.strongest).not.toContain("strong-session-serializable");
  expect(registers(completions.replaceAll("append", "w").replace("[1]", "1")).status).toBe(
    "invalid",
  );
});

test("without invocations, a transaction follows everything before the previous completion of its process", () => {
  const anomaly = lists(`
    0 ok append x 1
    1 ok append y 1
    1 ok r x
    2 ok r x [1]`).details.anomalies[0]!;
  expect(anomaly.edges.map(({ because }) => because)).toMatchInlineSnapshot(`
    [
      "T1 read x as empty, without 1, which T2 appended to it",
      "T2 completed (event 0) before client 1 completed its transaction before T1 (event 1)",
    ]
  `);
});
