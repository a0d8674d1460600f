/** Anomalies drawn for a terminal. */

import { expect, test } from "vitest";
import { drawAnomalyText } from "../../../checker/counterexample/anomaly-text.js";
import type { ExplainedAnomaly } from "../../../checker/isolation/details.js";
import { lists, registers, summary } from "../isolation/txns.js";

const staleRead = lists(`
  0 invoke append x 1
  0 ok     append x 1
  1 invoke r x
  1 ok     r x`);

test("the text of a cycle has its edges with reasons and all transactions in full", () => {
  expect(drawAnomalyText(staleRead.details.anomalies[0]!)).toBe(
    `G-single-item-realtime

  T1 ─rw→ T2 ─realtime→ T1

  T1  client 1, ok, events 2 to 3: r x nil
  T2  client 0, ok, events 0 to 1: append x 1

  T1 < T2  T1 read x as empty, without 1, which T2 appended to it
  T2 < T1  T2 completed (event 1) 1.000 ms before T1 was invoked (event 2): a contradiction`,
  );
});

test("the text of an anomaly without a cycle fits into forty columns", () => {
  const aborted = lists(`
    0 invoke append x 1
    0 fail   append x 1
    1 invoke r x
    1 ok     r x [1]`);
  const text = drawAnomalyText(aborted.details.anomalies[0]!, 40);
  expect(text).toContain("T1 read 1 from x, which T2 wrote and");
  for (const line of text.split("\n")) expect(line.length).toBeLessThanOrEqual(40);
});

test("an aborted read has an edge from its writer, a lost update one in each direction", () => {
  const aborted = lists(`
    0 invoke append x 1
    0 fail   append x 1
    1 invoke r x
    1 ok     r x [1]`);
  expect(summary(aborted).edges).toEqual(["T2 wr T1"]);
  const lost = registers(`
    0 invoke r x, w x 1
    1 invoke r x, w x 2
    0 ok     r x, w x 1
    1 ok     r x, w x 2`);
  const anomaly = lost.details.anomalies.find(({ type }) => type === "lost-update")!;
  expect(drawAnomalyText(anomaly)).toBe(
    `lost-update

  T1 ─rw→ T2 ─rw→ T1

  T1  client 0, ok, events 0 to 2: r x nil · w x 1
  T2  client 1, ok, events 1 to 3: r x nil · w x 2

  T1 and T2 both read x in its initial state and then each overwrote it without seeing the other's
  write

  T1 < T2  T1 read the initial state of x, which T2 had also read before it wrote x = 2
  T2 < T1  T2 read the initial state of x, which T1 had also read before it wrote x = 1: a
           contradiction`,
  );
});

const describeEdges = (anomaly: ExplainedAnomaly): readonly string[] =>
  anomaly.edges.map(({ from, kind, to, because }) => `${from} ${kind} ${to}: ${because}`);

const findAnomaly = (type: string, picture: string): ExplainedAnomaly => {
  const { anomalies } = lists(picture).details;
  const anomaly = anomalies.find((each) => each.type === type);
  if (anomaly === undefined) {
    throw new Error(`no ${type} among ${anomalies.map((each) => each.type).join(", ")}`);
  }
  return anomaly;
};

test("an internal anomaly has edges from an earlier operation of the transaction and from the writer of the value", () => {
  const twice = findAnomaly(
    "internal",
    `
    0 invoke append x 1
    0 ok     append x 1
    1 invoke r x, r y, r x
    1 ok     r x, r y, r x [1]`,
  );
  expect(describeEdges(twice)).toEqual([
    "T1 own T1: T1 read x = null, and afterwards read x = [1]",
    "T2 wr T1: T2 appended 1 to x, which T1 read",
  ]);
  expect(twice.edges.map(({ fromMop, toMop }) => [fromMop, toMop])).toEqual([
    [0, 2],
    [0, 2],
  ]);
  expect(drawAnomalyText(twice)).toContain("  T1 ─own→ T1\n  T2 ─wr→ T1\n");
  expect(drawAnomalyText(twice)).not.toContain("contradiction");
  const register = registers(`
    0 invoke w x 1, r x
    0 ok     w x 1, r x 2
    1 invoke w x 2
    1 ok     w x 2`).details.anomalies.find(({ type }) => type === "internal")!;
  expect(describeEdges(register)).toEqual([
    "T1 own T1: T1 wrote x = 1, and afterwards read x = 2",
    "T2 wr T1: T2 wrote x = 2, which T1 read",
  ]);
});

test("two incompatible reads are drawn side by side, each next to its writer", () => {
  const anomaly = findAnomaly(
    "incompatible-order",
    `
    0 invoke append x 1
    0 ok     append x 1
    1 invoke append x 2
    1 ok     append x 2
    2 invoke append x 3
    2 ok     append x 3
    3 invoke r x
    3 ok     r x [1 2]
    4 invoke r x
    4 ok     r x [1 3 2]`,
  );
  expect(anomaly.because).toBe(
    "T2 read x = [1, 2] but T3 read x = [1, 3, 2], and neither is a prefix of the other",
  );
  expect(describeEdges(anomaly)).toEqual([
    "T1 wr T2: T1 appended 2 to x, which T2 read",
    "T2 differs T3: T2 read 2, and T3 read 3 as item 2 of x, although lists grow only at their end",
    "T4 wr T3: T4 appended 3 to x, which T3 read",
  ]);
  expect(drawAnomalyText(anomaly)).toContain("  T1 ─wr→ T2 ─differs─ T3\n  T4 ─wr→ T3\n");
  expect(drawAnomalyText(anomaly)).toContain("  T2 ≠ T3  T2 read 2");
});

test("a dirty update has an edge from the aborted write, and one to a read that shows both", () => {
  const anomaly = findAnomaly(
    "dirty-update",
    `
    0 invoke append x 1
    0 fail   append x 1
    1 invoke append x 2
    1 ok     append x 2
    2 invoke r x
    2 ok     r x [1 2]`,
  );
  expect(describeEdges(anomaly)).toEqual([
    "T1 ww T2: T1 appended 1 to x and aborted, and T2 appended 2 next",
    "T2 wr T3: T3 read x = [1, 2], which shows that order",
  ]);
  expect(anomaly.edges[0]).toMatchObject({
    key: "x",
    value: 1,
    nextValue: 2,
    fromMop: 0,
    toMop: 0,
  });
});

test("a long dirty update shows its first and last writes and counts the others", () => {
  const n = 9;
  const writes = Array.from({ length: n }, (_, i) =>
    [`${i} invoke append x ${i}`, `${i} ${i < n - 1 ? "fail" : "ok"} append x ${i}`].join("\n"),
  );
  const read = `20 invoke r x\n20 ok r x [${writes.map((_, i) => i).join(" ")}]`;
  const anomaly = findAnomaly("dirty-update", [...writes, read].join("\n"));
  expect([anomaly.transactions.length, anomaly.edges.length, anomaly.omitted]).toEqual([7, 6, 3]);
  expect(anomaly.edges[2]?.because).toBe(
    "T3 appended 2 to x and aborted, and T4 appended 6 later on",
  );
});

test("a duplicate element has two edges from its only append", () => {
  const repeated = `
    0 invoke append x 1
    0 ok     append x 1
    1 invoke r x
    1 ok     r x [1 1]`;
  const anomaly = findAnomaly("duplicate-elements", repeated);
  expect(describeEdges(anomaly)).toEqual([
    "T1 wr T2: T1 appended 1 to x, which T2 read as item 1",
    "T1 wr T2: T2 read it again as item 2, though T1 appended it once",
  ]);
  const phantom = findAnomaly(
    "duplicate-elements",
    repeated.replaceAll("append x 1", "append y 1"),
  );
  expect(phantom.edges).toEqual([]);
});

test("a future read has an edge back from the append", () => {
  const anomaly = findAnomaly(
    "future-read",
    `
    0 invoke r x, append x 1
    0 ok     r x [1], append x 1`,
  );
  expect(describeEdges(anomaly)).toEqual(["T1 wr T1: T1 appended 1 to x only afterwards"]);
  expect(anomaly.edges.map(({ fromMop, toMop }) => [fromMop, toMop])).toEqual([[1, 0]]);
  expect(drawAnomalyText(anomaly)).toContain("  in T1  T1 appended 1 to x only afterwards");
});

test("a very long cycle is cut after its first edges", () => {
  const n = 150;
  const ring = (type: string): string =>
    Array.from({ length: n }, (_, t) => `${t} ${type} r k${t}, append k${(t + 1) % n} 1`).join(
      "\n",
    );
  const anomaly = lists(`${ring("invoke")}\n${ring("ok")}`, { consistency: ["serializable"] })
    .details.anomalies[0]!;
  expect(anomaly.type).toBe("G2-item");
  expect([anomaly.edges.length, anomaly.transactions.length, anomaly.omitted]).toEqual([
    100, 101, 49,
  ]);
  expect(anomaly.because).toContain("and so on for 142 more steps, back to T1");
  expect(drawAnomalyText(anomaly)).toContain("(49 more transactions)");
});
