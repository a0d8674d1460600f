/** What a Maelstrom client makes of errors before and after sending. */

import { afterEach, beforeEach, expect, test, vi } from "vitest";
import type { JsonObject } from "../../../checker/base/json.js";
import { MaelstromClient } from "../../../src/store/maelstrom/client.js";
import { createMessage } from "../../../src/store/maelstrom/message.js";
import { MaelstromMessageLog } from "../../../src/store/maelstrom/message-log.js";
import { SimulatedNetwork } from "../../../src/store/maelstrom/network.js";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** What happens to the node or the client, or the body of the reply. */
type Reaction = "down" | "silence" | "dies" | "closed" | JsonObject;

async function run(f: "read" | "write", reaction: Reaction): Promise<string> {
  const latency = { meanMs: 0, distribution: "constant" } as const;
  const network = new SimulatedNetwork({
    seed: 1,
    latency,
    log: new MaelstromMessageLog(),
    onUndeliverable() {},
  });
  const client = new MaelstromClient({
    network,
    number: 0,
    node: "n1",
    isNodeUp: () => reaction !== "down",
    timeoutMs: 1000,
    execute: (_, request) => request({ type: f }, { type: "done", fields: {} }),
    isRead: () => f === "read",
    onMalformedReply() {},
    onWarning() {},
  });
  const receive = (): void => {
    if (reaction === "dies") client.nodeDied("n1");
    else if (reaction === "closed") client.close();
    else if (typeof reaction === "object") {
      network.send(createMessage("n1", "c0", { in_reply_to: 1, ...reaction }));
    }
  };
  network.attach("n1", { kind: "node", connection: 0, receive });
  const completion = client.invoke({ process: 0, f, key: "k", value: 1, time: 0 });
  await vi.runAllTimersAsync();
  return (await completion).type;
}

const errors = (type: string, ...codes: readonly (number | null)[]) =>
  codes.map((code): [Reaction, string] => [{ type: "error", code }, type]);

test.each<[Reaction, string]>([
  [{ type: "done" }, "ok"],
  ["down", "fail"],
  ["silence", "info"],
  ["dies", "info"],
  ["closed", "info"],
  [{ type: "other" }, "info"],
  [{ type: "error", code: 11, in_reply_to: 0 }, "info"],
  [{ type: "error", code: 11, in_reply_to: 2 }, "info"],
  ...errors("fail", 1, 10, 11, 12, 14, 20, 21, 22, 30),
  ...errors("info", 0, 13, 1000, null),
])("after %j a write ends with %s, and a read is never unknown", async (reaction, type) => {
  expect(await run("write", reaction)).toBe(type);
  expect(await run("read", reaction)).toBe(type === "ok" ? "ok" : "fail");
});
