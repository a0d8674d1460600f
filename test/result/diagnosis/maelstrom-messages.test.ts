import { expect, test } from "vitest";
import type { ShownOperation } from "../../../checker/linearizability/details.js";
import type { RecordedMessage } from "../../../src/core/message.js";
import { MAELSTROM_MESSAGES } from "../../../src/result/diagnosis/maelstrom-messages.js";
import { listMessages } from "../../../src/result/diagnosis/messages.js";

const message = (
  from: string,
  to: string,
  sent: number,
  body: object,
  connection = 0,
): RecordedMessage => {
  const text = JSON.stringify({ src: from, dest: to, body });
  return {
    from,
    to,
    sent,
    arrived: sent + 10,
    connection,
    operation: null,
    bytes: text.length,
    text,
  };
};

const operation = (
  invoked: number,
  f: string,
  value: ShownOperation["value"],
  start: number,
  end: number | null,
) =>
  ({
    invoked,
    completed: invoked + 1,
    start,
    end,
    process: 0,
    node: "n1",
    type: "ok",
    f,
    key: null,
    value,
  }) as const;

const label = (text: string): string =>
  MAELSTROM_MESSAGES.label({ ...message("n1", "n2", 0, {}), text, bytes: text.length }, null, null);

test("the list contains the requests of the operations, and messages between nodes with their values", () => {
  const messages = [
    message("clients", "n1", 100, { type: "broadcast", message: 7, msg_id: 1 }, 4),
    message("n1", "n2", 110, { type: "gossip", messages: [6, 7] }),
    // Not listed: 7 is only the message id.
    message("n1", "n2", 120, { type: "gossip", messages: [5], msg_id: 7 }),
    message("n1", "clients", 130, { type: "broadcast_ok", in_reply_to: 1 }, 4),
    // The next request of the same client.
    message("clients", "n1", 200, { type: "read", msg_id: 2 }, 6),
    message("clients", "n2", 300, { type: "read", msg_id: 9 }, 1),
    message(
      "n2",
      "clients",
      310,
      { type: "read_ok", messages: [1, 2, 3, 4, 6], in_reply_to: 9 },
      1,
    ),
  ];
  const operations = [
    operation(3, "broadcast", 7, 100, 140),
    operation(0, "read", [1, 2, 3, 4, 6], 300, 320),
  ];
  const diagram = listMessages({ key: null, operations }, messages, MAELSTROM_MESSAGES);
  expect(diagram?.messages.map(({ of, label }) => [of?.f ?? null, label])).toEqual([
    ["broadcast", "broadcast 7"],
    [null, "gossip [6,7]"],
    ["broadcast", "broadcast_ok"],
    ["read", "read"],
    ["read", "read_ok […,6]"],
  ]);
});

test("truncated and invalid messages have a label", () => {
  expect(label('{"src":"n1","dest":"n2","body":{"type":"gossip","messages":[1,2,')).toBe("gossip");
  expect(label("hello")).toBe("5 bytes");
});
