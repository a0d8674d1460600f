import { expect, test } from "vitest";
import type { Json } from "../../../checker/history/event.js";
import {
  describeFault,
  describeRecord,
  describeRecordedFault,
} from "../../../src/result/diagnosis/fault-text.js";
import {
  formatDuration,
  formatList,
  formatOperation,
  formatPercent,
  truncate,
} from "../../../src/result/diagnosis/format.js";
import { describeProtocol } from "../../../src/store/reference/reference.js";

/** Replaces the no-break spaces between numbers and units. */
const withPlainSpaces = (text: string): string => text.replaceAll("\u00a0", " ");

test("a duration is rounded to two or three digits, depending on its unit", () => {
  expect(
    [0, 0.004, 0.42, 4.2, 9.97, 412, 999.7, 4512, 30_000, 125_000, Number.POSITIVE_INFINITY]
      .map(formatDuration)
      .map(withPlainSpaces),
  ).toEqual([
    "0 ms",
    "< 0.01 ms",
    "0.42 ms",
    "4.2 ms",
    "10 ms",
    "412 ms",
    "1.00 s",
    "4.51 s",
    "30 s",
    "2 min 05 s",
    "for ever",
  ]);
});

test("a share is never rounded to 0 % or 100 %", () => {
  expect(
    [0, 0.00001, 0.0003, 0.124, 0.9995, 0.99999, 1].map(formatPercent).map(withPlainSpaces),
  ).toEqual(["0 %", "< 0.01 %", "0.03 %", "12.4 %", "99.95 %", "> 99.99 %", "100 %"]);
});

test("an operation is formatted with its value, and a read without a reply with a question mark", () => {
  expect(formatOperation({ f: "read", type: "ok", value: 3 })).toBe("read → 3");
  expect(formatOperation({ f: "read", type: "ok", value: null })).toBe("read → nil");
  expect(formatOperation({ f: "read", type: "fail", value: null })).toBe("read → ?");
  expect(formatOperation({ f: "write", type: "info", value: "a" })).toBe('write "a"');
  expect(formatOperation({ f: "cas", type: "fail", value: [1, 2] })).toBe("cas 1 → 2");
  expect(formatOperation({ f: "dump", type: "ok", value: null })).toBe("dump");
});

const transaction = (value: Json, max?: number): string =>
  formatOperation({ f: "txn", type: "ok", value }, max);

test("a transaction is formatted as its micro-operations, and truncated if it is long", () => {
  expect(
    transaction([
      ["r", "x", null],
      ["append", "y", 3],
    ]),
  ).toBe("txn r x, append y 3");
  expect(
    transaction(
      [
        ["r", "x", [1, 2]],
        ["w", 5, "a"],
      ],
      40,
    ),
  ).toBe('txn r x [1,2], w key 5 "a"');
  expect(transaction([["r", "x", [1, 2, 3, 4, 5, 6, 7, 8]]], 40)).toBe("txn r x […,4,5,6,7,8]");
  expect(
    transaction(
      [
        ["r", "x", [1, 2]],
        ["append", "y", 3],
        ["r", "z", null],
      ],
      20,
    ),
  ).toBe("r x [1,2], append y…");
  expect(formatOperation({ f: "txn", type: "info", value: null })).toBe("txn");
  expect(formatOperation({ f: "add", type: "ok", value: [["x", 1]] })).toBe('add [["x",1]]');
});

test("an operation that returns a value is formatted with its result", () => {
  expect(formatOperation({ f: "dequeue", type: "ok", value: 3 })).toBe("dequeue → 3");
  expect(formatOperation({ f: "dequeue", type: "ok", value: null })).toBe("dequeue → nil");
  expect(formatOperation({ f: "drain", type: "info", value: null })).toBe("drain → ?");
});

test("truncating a text does not split a character", () => {
  expect(truncate("🙂".repeat(30), 10)).toBe(`${"🙂".repeat(9)}…`);
  expect(truncate("short", 10)).toBe("short");
});

test("a list is formatted like a, b and c", () => {
  expect([
    formatList([]),
    formatList(["a"]),
    formatList(["a", "b"]),
    formatList(["a", "b", "c"]),
  ]).toEqual(["", "a", "a and b", "a, b and c"]);
});

const partition = (grudge: { readonly [receiver: string]: readonly string[] }): string =>
  describeFault({ f: "partition", pattern: "halves", grudge });

test("a partition is described by the nodes that are cut off, and mutual cuts are listed once", () => {
  expect(partition({ n3: ["n2", "n1"], n1: ["n3"], n2: ["n3"], n4: [] })).toMatchInlineSnapshot(
    `"halves: n3 cut off from n1 and n2, both ways"`,
  );
  expect(
    partition({ n1: ["n3", "n4"], n2: ["n4", "n3"], n3: ["n1", "n2"], n4: ["n1", "n2"] }),
  ).toMatchInlineSnapshot(`"halves: n1 and n2 cut off from n3 and n4, both ways"`);
  expect(partition({ n1: ["n3"], n2: ["n3"] })).toMatchInlineSnapshot(
    `"halves: n1 and n2 do not hear n3"`,
  );
  expect(partition({ n1: ["n10", "n9"], n9: ["n1"] })).toMatchInlineSnapshot(
    `"halves: n1 does not hear n9 and n10; n9 does not hear n1"`,
  );
});

test("the record of a fault is described like its plan", () => {
  expect(describeFault({ f: "pause", who: "leader" })).toBe("SIGSTOP the leader");
  expect(describeRecordedFault("pause", { nodes: ["n2"], leader: "n2" })).toMatchInlineSnapshot(
    `"SIGSTOP n2; n2 was the leader"`,
  );
  expect(
    describeRecordedFault("partition", { pattern: "one", grudge: { n1: ["n2"], n2: ["n1"] } }),
  ).toMatchInlineSnapshot(`"one: n1 cut off from n2, both ways"`);
  expect(
    describeRecordedFault("delay", {
      links: [{ from: "n1", to: "n2" }],
      latencyMs: 20,
      jitterMs: 5,
    }),
  ).toMatchInlineSnapshot(`"1 link delayed by 20 ± 5 ms"`);
  expect(
    describeRecordedFault("kill", { nothing: "unsupported: n3 cannot be killed" }),
  ).toMatchInlineSnapshot(`"not injected: unsupported: n3 cannot be killed"`);
  expect(describeRecordedFault("clock", { skewMs: 250 })).toBe("skewMs: 250");
});

test("a record with any fields is described", () => {
  expect(describeRecord({ effective: true, evidence: "4120 bytes held on 2 of 4 cut links" })).toBe(
    "4120 bytes held on 2 of 4 cut links",
  );
  expect(describeRecord({ nodes: ["n1", "n2"], heldBytes: 4120, deep: { a: [null] } })).toBe(
    'nodes: n1, n2; heldBytes: 4,120; deep: {"a":[null]}',
  );
  expect([null, "words", 3, ["a", 1]].map(describeRecord)).toEqual(["", "words", "3", "a, 1"]);
});

test("a quorum of all followers is called synchronous, of none asynchronous", () => {
  const leader = {
    mode: "leader",
    leader: "n1",
    readFrom: "any",
    readQuorum: 1,
    replicationDelayMs: null,
    quorumTimeoutMs: 9,
  } as const;
  const descriptions = [0, 2, 4].map((writeQuorum) =>
    describeProtocol({ ...leader, writeQuorum }, 5),
  );
  expect(descriptions.map((description) => description[1])).toMatchInlineSnapshot(`
    [
      "a write waits for no follower (asynchronous)",
      "a write waits for 2 of 4 followers",
      "a write waits for all 4 followers (synchronous)",
    ]
  `);
});
