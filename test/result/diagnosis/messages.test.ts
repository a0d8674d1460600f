import { expect, test } from "vitest";
import type { ShownOperation } from "../../../checker/linearizability/details.js";
import type { RecordedMessage } from "../../../src/core/message.js";
import {
  findDelivery,
  labelMessage,
  listMessages,
  selectMessages,
} from "../../../src/result/diagnosis/messages.js";
import { HOSTILE } from "../report/sample-runs.js";

const MS = 1e6;

const message = (
  from: string,
  to: string,
  at: number,
  body: unknown,
  more: Partial<RecordedMessage> = {},
): RecordedMessage => {
  const text = typeof body === "string" ? body : JSON.stringify(body);
  return {
    from,
    to,
    sent: at * MS,
    arrived: at * MS,
    connection: 0,
    operation: null,
    bytes: text.length,
    text,
    ...more,
  };
};

const op = (
  process: number,
  f: string,
  value: ShownOperation["value"],
  from: number,
  to: number | null,
) =>
  ({
    invoked: process * 10,
    completed: to === null ? null : process * 10 + 1,
    start: from * MS,
    end: to === null ? null : to * MS,
    process,
    node: "n1",
    type: to === null ? "info" : "ok",
    f,
    key: "x",
    value,
  }) as const satisfies ShownOperation;

/** Client 1 writes 7 to n1, whose message to n2 is delayed, and client 2 reads null from n2. */
const WRITE = op(1, "write", 7, 10, 12);
const READ = op(2, "read", null, 20, 22);
const COUNTEREXAMPLE = { key: "x", operations: [WRITE, READ] };
const request = (operation: number, at: number, more: object, node = "n1"): RecordedMessage =>
  message("clients", node, at, { id: 1, operation, ...more }, { operation });
const reply = (operation: number, at: number, value: unknown, node = "n1"): RecordedMessage =>
  message(node, "clients", at, { id: 1, ok: true, value }, { operation });
const MESSAGES: readonly RecordedMessage[] = [
  message("n1", "n2", 1, { peer: "n1" }),
  request(10, 10, { op: "write", key: "x", value: 7 }),
  message(
    "n1",
    "n2",
    11,
    { kind: "store", op: 5, key: "x", state: { value: 7 } },
    { arrived: 500 * MS },
  ),
  message(
    "n1",
    "n3",
    11,
    { kind: "store", op: 5, key: "x", state: { value: 7 } },
    { arrived: null },
  ),
  message("n1", "n3", 11, { kind: "store", op: 6, key: "y", state: { value: 7 } }),
  reply(10, 11.5, null),
  // The same request at the same time, by another client.
  request(12, 10, { op: "write", key: "x", value: 7 }),
  reply(12, 11.7, null),
  request(20, 20, { op: "read", key: "x" }, "n2"),
  reply(20, 21, null, "n2"),
  message("n2", "n1", 21.5, { kind: "stored", op: 5 }),
  message("n3", "n1", 21.5, { kind: "stored", op: 6 }),
  message("n1", "n2", 900, { kind: "store", op: 9, key: "x", state: { value: 8 } }),
];

test("the list contains the requests and replies of the operations, and messages between nodes about their key", () => {
  const exchange = listMessages(COUNTEREXAMPLE, MESSAGES);
  expect(
    exchange?.messages.map(
      ({ message: { from, to }, of, label }) => `${from} ${to} ${of?.f ?? "-"}: ${label}`,
    ),
  ).toEqual([
    "clients n1 write: write 7",
    "n1 n2 -: store 7",
    "n1 n3 -: store 7",
    "n1 clients write: ok",
    "clients n2 read: read",
    "n2 clients read: ok nothing",
    "n2 n1 -: stored",
  ]);
  expect(exchange?.omitted).toBe(0);
});

test("there is no list if no request of the operations was recorded", () => {
  expect(listMessages(COUNTEREXAMPLE, [])).toBeNull();
  expect(
    listMessages(
      COUNTEREXAMPLE,
      MESSAGES.filter(({ from, to }) => from !== "clients" && to !== "clients"),
    ),
  ).toBeNull();
});

test("a long list is reduced to messages with values of the operations, and the latest others", () => {
  const noise = Array.from({ length: 200 }, (_, i) =>
    message("n1", "n2", 12 + i / 100, {
      kind: "store",
      op: 100 + i,
      key: "x",
      state: { value: 1000 + i },
    }),
  );
  const exchange = listMessages(COUNTEREXAMPLE, [
    ...MESSAGES.slice(0, 7),
    ...noise,
    ...MESSAGES.slice(7),
  ]);
  const labels = exchange?.messages.map(({ label }) => label) ?? [];
  expect(labels.length).toBeLessThanOrEqual(36);
  expect(labels.filter((label) => label === "store 7")).toHaveLength(2);
  expect(labels).toContain("store 1199");
  expect(labels).not.toContain("store 1000");
  expect((exchange?.omitted ?? 0) + labels.length).toBe(MESSAGES.length - 6 + noise.length);
});

test("only messages from the time of a counterexample are selected", () => {
  const selected = selectMessages([COUNTEREXAMPLE], MESSAGES);
  expect(selected).not.toContain(MESSAGES.at(-1));
  expect(selected).toContain(MESSAGES[2]);
  expect(selectMessages([], MESSAGES)).toEqual([]);
});

const label = (body: unknown, key: string | null = "x"): string =>
  labelMessage(message("n1", "n2", 0, body), key);

test("a message is labelled with its type and value, a truncated one with its type, and an invalid one with its size", () => {
  expect(label({ id: 1, op: "cas", key: "x", from: 1, to: 2 })).toBe("cas 1 → 2");
  expect(label({ id: 1, ok: false, error: "no-quorum", message: "" })).toBe("no-quorum");
  expect(label({ kind: "ack", acks: [["x", 3]] })).toBe("ack");
  const entries = [
    { key: "y", version: 1, value: 5 },
    { key: "x", version: 2, value: 6 },
  ];
  expect(label({ kind: "replicate", entries })).toBe("replicate 6");
  expect(label({ kind: "fetched", op: 1, held: { version: [1, "n1"], value: null } })).toBe(
    "fetched nothing",
  );
  expect(label({ kind: "replicate", entries: [{ key: "x", value: [1, 2, 3, 4, 5, 6] }] })).toBe(
    "replicate […,6]",
  );
  expect(label(`{"kind":"replicate","entries":[{"key":"x","val`)).toBe("replicate");
  expect(label("HTTP/1.1 200 OK")).toBe("15 bytes");
  expect(label({ kind: HOSTILE })).toHaveLength(22);
});

const query = {
  operation: 10,
  key: "x",
  value: 7,
  from: "n1",
  to: "n2",
  before: 0,
  isUnique: () => true,
};

test("the replication message of a write is found by its operation, key and value", () => {
  expect(findDelivery(MESSAGES, query)).toBe(MESSAGES[2]);
  expect(findDelivery(MESSAGES, { ...query, to: "n3" })?.arrived).toBeNull();
  expect(findDelivery(MESSAGES, { ...query, value: 9 })).toBeNull();
});

test("no message is found if the request was not recorded, or if another write may have caused it", () => {
  expect(findDelivery(MESSAGES, { ...query, operation: 11 })).toBeNull();
  expect(findDelivery(MESSAGES, { ...query, isUnique: () => false })).toBeNull();
});
