import { expect, test } from "vitest";
import type { Generator } from "../../src/workload/generator.js";
import { generateOps } from "../../src/workload/generate-ops.js";
import { addLifecycles } from "../../src/workload/lifecycles.js";
import { wrapStep } from "../../src/workload/step.js";
import { type SimulatedStore, simulateHistory } from "./simulate-generator.js";

const OPERATION_NS = 1e6;
const OPERATIONS_PER_FAULT = 200;

const withFaults = (child: Generator): Generator => ({
  next(context) {
    const epoch = Math.floor(context.time / OPERATION_NS / OPERATIONS_PER_FAULT);
    return wrapStep(child.next({ ...context, epoch }), withFaults);
  },
  update: (event) => withFaults(child.update(event)),
});

/**
 * The writes that succeed during one fault. `fails` gets the number of operations since it began.
 */
function listWritten(fails: (key: string | null, since: number) => boolean) {
  const store: SimulatedStore = {
    timing: () => ({ effectNs: OPERATION_NS, replyNs: 0 }),
    apply: ({ f, key, value }, n) =>
      f === "write" && n >= OPERATIONS_PER_FAULT && fails(key, n - OPERATIONS_PER_FAULT)
        ? { type: "info", value, error: "error: simulated" }
        : { type: "ok", value },
  };
  const ops = generateOps(1, (n) => ({ f: n % 2 === 0 ? "read" : "write", key: "k", value: n }));
  const options = { concurrency: 1, opsMax: 2 * OPERATIONS_PER_FAULT };
  return simulateHistory(withFaults(addLifecycles(ops, true)), store, options).filter(
    ({ f, type, time }) =>
      f === "write" && type === "ok" && time > OPERATIONS_PER_FAULT * OPERATION_NS,
  );
}

test("a key that cannot be deleted a second time holds up neither the workload nor the other deletes", () => {
  const written = listWritten((key) => key === "c0");
  expect(written.filter(({ key }) => key === "k").length).toBeGreaterThan(80);
  expect(written.filter(({ value }) => value === null)).toHaveLength(1);
});

test("an old key is deleted during a fault that begins with an outage", () => {
  const deleted = listWritten((_, since) => since < 100).filter(({ value }) => value === null);
  expect(deleted.map(({ key }) => key)).toEqual([expect.stringMatching(/^c[0-3]$/)]);
});
