import { once } from "node:events";
import { createServer, type Socket } from "node:net";
import { afterEach, expect, test } from "vitest";
import type { Json } from "../../../checker/history/event.js";
import { microOpMapping } from "../../../src/core/workload/micro-ops.js";
import { ReplicaConnection } from "../../../src/store/reference/connection.js";
import { TxnClient } from "../../../src/store/reference/txn-client.js";

const open: { close(): void }[] = [];
afterEach(() => {
  for (const each of open.splice(0)) each.close();
});

/**
 * Connects to a minimal node that replies to every transaction with `answer`, or not at all if it
 * is null.
 */
async function clientOf(answer: Json): Promise<TxnClient> {
  const sockets = new Set<Socket>();
  const server = createServer((socket) => {
    sockets.add(socket);
    socket.setEncoding("utf8").on("data", (text) => {
      for (const line of String(text).trim().split("\n")) {
        const { id, op } = JSON.parse(line) as { id: number; op: string };
        const reply = op === "health" ? { ok: true, value: null } : answer;
        if (reply !== null) socket.write(`${JSON.stringify({ id, ...(reply as object) })}\n`);
      }
    });
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  const address = server.address();
  if (address === null || typeof address === "string") throw new Error("no port");
  const client = new TxnClient({
    leader: "n1",
    dial: () => ReplicaConnection.open({ host: "127.0.0.1", port: address.port }, 60_000),
    // Expires only in tests without a reply.
    timeoutMs: answer === null ? 100 : 60_000,
    mapping: microOpMapping,
  });
  open.push({
    close() {
      client.close();
      for (const socket of sockets) socket.destroy();
      server.close();
    },
  });
  return client;
}

const op = (value: Json) => ({ process: 0, f: "txn", key: null, value, time: 0 });
const write = op([["append", "x", 1]]);
const read = op([["r", "x", null]]);

test("a successful transaction returns the micro-operations from the leader's reply", async () => {
  const client = await clientOf({ ok: true, value: [["r", "x", [1, 2]]] });
  expect(await client.invoke(read)).toEqual({
    type: "ok",
    value: [["r", "x", [1, 2]]],
    node: "n1",
  });
});

test("an aborted or rejected transaction fails", async () => {
  for (const error of ["conflict", "mismatch", "not-leader"]) {
    const client = await clientOf({ ok: false, error, message: "no" });
    expect(await client.invoke(write)).toMatchObject({
      type: "fail",
      error: `${error}: no`,
      value: write.value,
    });
  }
});

test("a transaction without a reply is indefinite, unless it is read-only", async () => {
  const client = await clientOf(null);
  expect(await client.invoke(write)).toMatchObject({
    type: "info",
    error: expect.stringContaining("timeout"),
  });
  expect(await client.invoke(read)).toMatchObject({
    type: "fail",
    error: expect.stringContaining("timeout"),
  });
});

test("an invalid reply leaves the transaction indefinite", async () => {
  const client = await clientOf({ ok: true, value: 7 });
  const result = await client.invoke(write);
  expect(result.type).toBe("info");
  expect(result.error).toMatchInlineSnapshot(
    `"crash: invalid reply 7 (expected a list of micro-operations)"`,
  );
});
