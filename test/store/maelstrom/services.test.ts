import { expect, test } from "vitest";
import type { Json } from "../../../checker/history/event.js";
import { createMessage } from "../../../src/store/maelstrom/message.js";
import { createServices, replyTo, type Service } from "../../../src/store/maelstrom/services.js";

const service = (name: string, seed = 1): Service => createServices(seed)[name]!;
const write = (key: Json, value: Json) => ({ type: "write", key, value });
const read = (key: Json) => ({ type: "read", key });

test("lin-kv returns the latest value, and rejects a cas with another one", () => {
  const kv = service("lin-kv");
  expect(kv(read("a"), "n1")).toEqual({ type: "error", code: 20, text: "key does not exist" });
  expect(kv({ type: "cas", key: "a", from: 1, to: 2 }, "n1")).toMatchObject({ code: 20 });
  expect(kv({ type: "cas", key: "a", from: 1, to: [2], create_if_not_exists: true }, "n1")).toEqual(
    { type: "cas_ok" },
  );
  expect(kv({ type: "cas", key: "a", from: [2], to: 3 }, "n2")).toEqual({ type: "cas_ok" });
  expect(kv({ type: "cas", key: "a", from: 2, to: 4 }, "n1")).toMatchObject({
    code: 22,
    text: "current value 3 is not 2",
  });
  expect(kv(read("a"), "n1")).toEqual({ type: "read_ok", value: 3 });
  expect(kv({ type: "delete", key: "a" }, "n1")).toMatchObject({ type: "error", code: 10 });
});

test("seq-kv returns old values to other clients, in order, until they write themselves", () => {
  const kv = service("seq-kv");
  for (let value = 1; value <= 20; value++) kv(write("a", value), "n1");
  expect(kv(read("a"), "n1")).toEqual({ type: "read_ok", value: 20 });
  const seen = Array.from({ length: 10 }, () => Number(kv(read("a"), "n2")["value"] ?? 0));
  expect(seen[0]).toBeLessThan(20);
  expect(seen).toEqual(seen.toSorted((a, b) => a - b));
  kv(write("b", 1), "n2");
  expect(kv(read("a"), "n2")).toEqual({ type: "read_ok", value: 20 });
});

test("lww-kv loses some acknowledged writes", () => {
  const kv = service("lww-kv");
  const lost = Array.from({ length: 200 }, (_, i) => {
    kv(write("a", i), "n1");
    return kv(read("a"), "n1")["value"] !== i;
  });
  expect(new Set(lost)).toEqual(new Set([true, false]));
});

test("lin-tso counts up, and replies refer to their request, even to msg_id 0", () => {
  const tso = service("lin-tso");
  const ask = () => replyTo(createMessage("n1", "lin-tso", { type: "ts", msg_id: 0 }), tso).body;
  expect([ask(), ask()]).toEqual([
    { type: "ts_ok", ts: 0, in_reply_to: 0 },
    { type: "ts_ok", ts: 1, in_reply_to: 0 },
  ]);
});
