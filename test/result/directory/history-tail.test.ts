/** A history that is read piece by piece is the one that its whole file gives. */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { Json } from "../../../checker/base/json.js";
import { copyOperation, type History } from "../../../checker/history/operation.js";
import { readHistory } from "../../../checker/history/reader.js";
import type { Invocation } from "../../../src/core/workload/generator.js";
import { HistoryTail } from "../../../src/result/directory/history-tail.js";
import { HistoryWriter } from "../../../src/result/directory/history-writer.js";
import { freshDir } from "../../cli/kvtest.js";
import { rounds } from "../../support/rounds.js";

interface Call {
  readonly f: string;
  readonly key: string | null;
  readonly value: Json;
  readonly result: Json;
}

/** The n-th call of each workload. The reader rewrites the last two, which a later piece must not notice. */
const WORKLOADS: { readonly [name: string]: (n: number) => Call } = {
  registers: (n) =>
    n % 2 === 0
      ? { f: "write", key: `k${n % 3}`, value: n, result: n }
      : { f: "read", key: `k${n % 3}`, value: null, result: n - 1 },
  transactions: (n) => ({
    f: "txn",
    key: null,
    value: [
      ["append", "a", n],
      ["r", "b", null],
    ],
    result: [
      ["append", "a", n],
      ["r", "b", []],
    ],
  }),
  "keys within values": (n) =>
    n % 2 === 0
      ? { f: "read", key: null, value: [n % 3, null], result: [n % 3, n - 1] }
      : { f: "write", key: null, value: [n % 3, n], result: [n % 3, n] },
  "values that the client chooses": (n) =>
    n % 3 === 2
      ? { f: "read", key: null, value: null, result: [n - 1, n + 100] }
      : { f: "add", key: null, value: null, result: n },
};

/** A client invokes its next call, or completes its open one. The history may be read after that. */
const steps = fc.array(
  fc.record({
    client: fc.nat(2),
    type: fc.constantFrom("ok", "ok", "fail", "info"),
    isRead: fc.boolean(),
  }),
  { minLength: 10, maxLength: 60 },
);

const describe = (history: History | null) =>
  history && { ...history, operations: history.operations.map((op) => copyOperation(op)) };

test.each(Object.keys(WORKLOADS))("each reading of %s equals that of the whole file", (name) => {
  let readings = 0;
  const property = fc.property(steps, (drawn) => {
    const file = join(freshDir(), "history.jsonl");
    const writer = new HistoryWriter(file);
    const tail = new HistoryTail(file, writer);
    const processes = [0, 1, 2];
    const open = new Map<number, Invocation & Call>();
    writer.record("stopping", null);

    for (const [n, { client, type, isRead }] of drawn.entries()) {
      const op = open.get(client);
      if (op === undefined) {
        open.set(client, { ...WORKLOADS[name]!(n), process: processes[client]!, time: 0 });
        writer.invoke(open.get(client)!, "n1");
      } else {
        writer.complete(op, { type, value: type === "ok" ? op.result : op.value, node: "n1" });
        open.delete(client);
        if (type === "info") processes[client]! += processes.length;
      }
      if (!isRead) continue;

      const soFar = tail.read();
      const whole = readHistory(readFileSync(file));
      expect(describe(soFar)).toEqual(describe(whole.ok ? whole.history : null));
      readings += Number(soFar !== null);
    }
    tail.close();
    writer.close();
  });

  fc.assert(property, { numRuns: rounds(400) });
  expect(readings).toBeGreaterThan(20);
});
