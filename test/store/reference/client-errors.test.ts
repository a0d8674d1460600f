/** What the clients of the reference store make of errors before and after sending. */

import { Duplex } from "node:stream";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { REAL_TIME } from "../../../nemesis/time.js";
import type { Client } from "../../../src/core/client.js";
import type { Invocation } from "../../../src/core/workload/generator.js";
import { microOpMapping } from "../../../src/core/workload/micro-ops.js";
import { type Dial, ReplicaConnection } from "../../../src/store/reference/connection.js";
import { ElectedLeaderClient } from "../../../src/store/reference/elected-leader-client.js";
import { RegisterClient } from "../../../src/store/reference/register-client.js";
import { TxnClient } from "../../../src/store/reference/txn-client.js";

beforeEach(() => void vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] }));
afterEach(() => void vi.useRealTimers());

const NODES = { home: "n1", nodes: ["n1", "n2"], timeoutMs: 900 };
const elect = (dial: Dial, more = {}) =>
  new ElectedLeaderClient({ ...NODES, dial, time: REAL_TIME, mapping: null, ...more });

const invocation = (f: string, value: Invocation["value"]) => ({
  process: 0,
  f,
  key: "k",
  value,
  time: 0,
});
const REGISTER = { write: invocation("write", 1), read: invocation("read", null) };
const TXN = {
  write: invocation("txn", [["w", "k", 1]]),
  read: invocation("txn", [["r", "k", null]]),
};

/**
 * Runs an operation. The nodes react to the n-th attempt with the n-th reaction, and to further
 * ones with the last. A reaction is ok, reset, silence or an error; with "early", it comes before
 * the operation is sent.
 */
async function run(open: (dial: Dial) => Client, op: Invocation, ...reactions: readonly string[]) {
  let [attempts, sent] = [0, 0];
  const dial: Dial = (_, timeoutMs) => {
    const stream = new Duplex({
      read: () => undefined,
      write(line, _encoding, done) {
        const request = JSON.parse(String(line)) as { id: number; op: string };
        const next = reactions[attempts] ?? reactions.at(-1)!;
        const isGreeting = request.op === "health";
        const reaction =
          isGreeting && !next.startsWith("early") ? "ok" : next.replace("early ", "");
        if (!isGreeting) sent++;
        if (!isGreeting || reaction !== "ok") attempts++;
        const reply = {
          id: request.id,
          ok: reaction === "ok",
          value: [],
          error: reaction,
          message: "",
        };
        if (reaction === "reset") stream.destroy();
        else if (reaction !== "silence") stream.push(`${JSON.stringify(reply)}\n`);
        done();
      },
    });
    return ReplicaConnection.over(stream, timeoutMs);
  };
  const completion = open(dial).invoke(op);
  await vi.runAllTimersAsync();
  return { type: (await completion).type, sent };
}

describe.each([
  { name: "registers", open: (dial: Dial) => new RegisterClient({ ...NODES, dial }), ...REGISTER },
  {
    name: "transactions",
    open: (dial: Dial) => new TxnClient({ ...NODES, leader: "n1", dial, mapping: microOpMapping }),
    ...TXN,
  },
  { name: "registers with elections", open: elect, ...REGISTER },
  {
    name: "transactions with elections",
    open: (dial: Dial) => elect(dial, { mapping: microOpMapping }),
    ...TXN,
  },
])("the client for $name", ({ open, write, read }) => {
  test.each([
    ["early reset", "fail"],
    ["early silence", "fail"],
    ["not-leader", "fail"],
    ["mismatch", "fail"],
    ["conflict", "fail"],
    ["bad-request", "fail"],
    ["unsupported", "fail"],
    ["no-quorum", "info"],
  ])("after %s, a write ends with %s and a read fails", async (reaction, type) => {
    expect((await run(open, write, reaction)).type).toBe(type);
    expect((await run(open, read, reaction)).type).toBe("fail");
  });

  test.each(["reset", "silence", "partial"])(
    "after %s, a write is unknown and not sent again, and a read fails",
    async (reaction) => {
      expect(await run(open, write, reaction, "ok")).toEqual({ type: "info", sent: 1 });
      expect((await run(open, read, reaction)).type).toBe("fail");
    },
  );
});

test.each([
  ["not-leader", "ok", "ok"],
  ["reset", "ok", "ok"],
  ["reset", "not-leader", "info"],
  ["silence", "early reset", "info"],
  ["partial", "not-leader", "info"],
  ["early reset", "not-leader", "fail"],
])("with sessions, a write that meets %s and then %s ends with %s", async (first, later, type) => {
  expect(
    (await run((dial) => elect(dial, { sessions: true }), REGISTER.write, first, later)).type,
  ).toBe(type);
});
