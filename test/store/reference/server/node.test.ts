import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { Log } from "../../../../src/store/reference/server/log.js";
import { ReplicaNode } from "../../../../src/store/reference/server/node.js";
import type {
  Core,
  Effect,
  Input,
} from "../../../../src/store/reference/server/protocol/protocol.js";
import type { Json } from "../../../../src/store/reference/server/protocol/wire.js";

/** Persists every write, then notifies a peer and the client. Replies to reads immediately. */
class PlainCore implements Core {
  step(input: Input): readonly Effect[] {
    if (input.kind === "timer") {
      return [{ kind: "send", to: "peer", message: `timer ${input.name}` }];
    }
    if (input.kind !== "request") return [];
    const { id, request } = input;
    const reply: Effect = { kind: "reply", id, reply: { ok: true, value: id } };
    if (request.op === "read") return [reply];
    if (request.op !== "write") return [{ kind: "timer", name: "t", afterMs: 5 }];
    const entry = request.value;
    return [{ kind: "persist", entry }, { kind: "send", to: "peer", message: entry }, reply];
  }
}

let folder: string;
let file: string;
beforeEach(() => {
  folder = fs.mkdtempSync(path.join(os.tmpdir(), "kvtest-node-"));
  file = path.join(folder, "log");
});
afterEach(() => fs.rmSync(folder, { recursive: true }));

/** Starts a node, and records its messages with the number of entries on disk at that moment. */
function startNode(fsync: boolean): {
  readonly node: ReplicaNode;
  readonly events: { event: Json; durable: number }[];
} {
  const events: { event: Json; durable: number }[] = [];
  const log = new Log(file, { format: "test", fsync });
  const node = new ReplicaNode({
    core: new PlainCore(),
    log,
    send: (_to, message) => events.push({ event: message, durable: linesOf(file) }),
    onDiskFailure: (error) => {
      throw error;
    },
  });
  return { node, events };
}

/** The number of records, without the header. */
const linesOf = (name: string): number => fs.readFileSync(name, "utf8").split("\n").length - 2;

for (const fsync of [true, false]) {
  test(`effects after an entry are applied in order once the entry is durable (fsync ${fsync})`, async () => {
    const { node, events } = startNode(fsync);
    const write = (value: string): Promise<void> =>
      new Promise((resolve) => {
        node.request({ op: "write", key: "k", value }, () => {
          events.push({ event: `answer ${value}`, durable: linesOf(file) });
          resolve();
        });
      });
    const read = (): Promise<void> =>
      new Promise((resolve) => {
        node.request({ op: "read", key: "k" }, () => {
          events.push({ event: "read", durable: linesOf(file) });
          resolve();
        });
      });
    const early = read();
    expect(events).toEqual([{ event: "read", durable: 0 }]);
    // In the same tick, so there is one write and one sync. The read waits for the writes that it
    // may have seen.
    const all = [early, write("a"), write("b"), read(), write("c")];
    expect(linesOf(file)).toBe(0);
    expect(events).toHaveLength(1);
    await Promise.all(all);
    expect(events.slice(1)).toEqual(
      ["a", "answer a", "b", "answer b", "read", "c", "answer c"].map((event) => ({
        event,
        durable: 3,
      })),
    );
  });
}

test("entries that arrive during a sync, and the effects after them, wait for the next sync", async () => {
  const { node, events } = startNode(true);
  await new Promise<void>((resolve) => {
    node.request({ op: "write", key: "k", value: "first" }, () =>
      events.push({ event: "answer", durable: linesOf(file) }),
    );
    // The first entry has been written, and the sync is in progress.
    setImmediate(() => {
      expect(linesOf(file)).toBe(1);
      node.request({ op: "read", key: "k" }, () =>
        events.push({ event: "read", durable: linesOf(file) }),
      );
      node.request({ op: "write", key: "k", value: "second" }, () => resolve());
      expect(events).toEqual([]);
    });
  });
  expect(events).toEqual([
    { event: "first", durable: 1 },
    { event: "answer", durable: 1 },
    { event: "read", durable: 1 },
    { event: "second", durable: 2 },
  ]);
});

test("requesting a timer again moves it, and it fires once", async () => {
  const { node, events } = startNode(false);
  node.request({ op: "health" }, () => undefined);
  node.request({ op: "health" }, () => undefined);
  await expect.poll(() => events.length).toBe(1);
  await new Promise((resolve) => setTimeout(resolve, 30));
  expect(events.map(({ event }) => event)).toEqual(["timer t"]);
});
