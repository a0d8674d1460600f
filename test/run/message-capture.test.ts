import { expect, test } from "vitest";
import type { LinkMessage } from "../../nemesis/network/message-log.js";
import { MessageCapture } from "../../src/run/message-capture.js";

const clockMs = (): number => Number(process.hrtime.bigint()) / 1e6;

test("message times are relative to the start of the history, even if reading the clock was interrupted", async () => {
  const beganMs = clockMs();
  let reads = 0;
  /** The first read is interrupted. */
  const now = (): number => {
    for (const endMs = clockMs() + (reads++ === 0 ? 50 : 0); clockMs() < endMs; );
    return (clockMs() - beganMs) * 1e6;
  };
  const sentMs = beganMs + 1000;
  const message = {
    from: "n1",
    to: "n2",
    sentMs,
    arrivedMs: null,
    connection: 0,
    bytes: 1,
    text: "x",
  };
  const [captured] = await new MessageCapture({ messages: async () => [message] }).all(now);
  expect(reads).toBeGreaterThan(1);
  expect(Math.abs((captured?.sent ?? 0) / 1e6 - 1000)).toBeLessThan(5);
});

const link = (from: string, to: string, connection: number, text: string): LinkMessage => {
  return { from, to, sentMs: 1, arrivedMs: 1, connection, bytes: text.length, text };
};

test("a request names its operation, and its reply belongs to the same one", async () => {
  const messages = [
    link("clients", "n1", 1, '{"id":2,"operation":40,"op":"txn","ops":[["r","x"'),
    link("clients", "n1", 2, '{"id":2,"operation":41,"op":"txn","ops":[["r","x"'),
    link("n1", "n2", 3, '{"kind":"replicate","entries":[]}'),
    link("n1", "clients", 2, '{"id":2,"ok":true,"value":[["r","x"'),
    link("n1", "clients", 1, '{"id":2,"ok":false,"error":"conflict"}'),
    link("n1", "clients", 1, '{"id":1,"ok":true,"value":null}'),
  ];
  const captured = await new MessageCapture({ messages: async () => messages }).all(() => 0);
  expect(captured.map(({ operation }) => operation)).toEqual([40, 41, null, 41, 40, null]);
});
