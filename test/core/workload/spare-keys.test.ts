/**
 * A wrong reply to a client in trouble, and a change during a fault, stay visible until the
 * read-back, however long the workload goes on.
 */

import { expect, test } from "vitest";
import type { OpEvent } from "../../../checker/history/event.js";
import { generateOps } from "../../../src/core/workload/generate-ops.js";
import type { Generator } from "../../../src/core/workload/generator.js";
import { workloads } from "../../../src/core/workload/presets.js";
import { addSpareKeys } from "../../../src/core/workload/spare-keys.js";
import { wrapStep } from "../../../src/core/workload/step.js";
import { longTest } from "../../support/long-tests.js";
import { isLinearizable } from "./linearizable.js";
import { type SimulatedStore, type StoreReply, simulateHistory } from "./simulate-generator.js";
import { atomicRegisters } from "./simulated-stores.js";

const concurrency = 10;
/** The numbers of the operations during which the node of the first client has trouble. */
const [FROM, UNTIL] = [500, 1500];

/**
 * What that node does with its nth write. `later` takes writes that it carries out when the trouble
 * is over.
 */
type Trouble = (
  op: OpEvent,
  node: { nth: number; apply: () => StoreReply; later: OpEvent[] },
) => StoreReply;

const timeOut = ({ value }: OpEvent): StoreReply => ({ type: "info", value, error: "timeout" });
const beDown = ({ value }: OpEvent): StoreReply => ({ type: "fail", value, error: "unreachable" });

/** The history of each spare key, with a read at its end. */
function run(trouble: Trouble, seed: number, cas = true): readonly (readonly OpEvent[])[] {
  const registers = atomicRegisters({ seed });
  const later: OpEvent[] = [];
  let nth = 0;
  const store: SimulatedStore = {
    timing: (n) => registers.timing(n),
    apply(op, n) {
      if (n >= UNTIL) for (const late of later.splice(0)) registers.apply(late, n);
      const apply = () => registers.apply(op, n);
      if (n < FROM || n >= UNTIL || op.process % concurrency !== 0) return apply();
      return op.f === "read" ? beDown(op) : trouble(op, { nth: nth++, apply, later });
    },
  };
  const generator = workloads.uniqueRegister({ cas }).generator!({
    seed,
    concurrency,
    isThorough: true,
  });
  const events = simulateHistory(generator, store, { concurrency, opsMax: 2 * UNTIL });
  const keys = new Set(events.map(({ key }) => key).filter((key) => key?.startsWith("s")));
  return [...keys].map((key) => {
    const read: OpEvent = {
      index: events.length,
      time: 0,
      process: -1,
      type: "invoke",
      f: "read",
      key,
      value: null,
    };
    const answer = { ...read, ...registers.apply(read, 0), index: read.index + 1 };
    return [...events.filter((event) => event.key === key), read, answer];
  });
}

const CASES: readonly (readonly [string, (isBroken: boolean) => Trouble])[] = [
  [
    "acknowledges its first write after a restart and drops it",
    (isBroken) =>
      (op, { nth, apply }) => {
        if (nth < 30) return beDown(op);
        return nth === 30 && isBroken ? { type: "ok", value: op.value } : apply();
      },
  ],
  [
    "refuses a compare-and-set that it carries out later",
    (isBroken) =>
      (op, { later }) => {
        later.push(op);
        return isBroken && op.f === "cas"
          ? { type: "fail", value: op.value, error: "mismatch" }
          : timeOut(op);
      },
  ],
  [
    "repeats a write that has timed out",
    (isBroken) =>
      (op, { apply, later }) => {
        apply();
        if (isBroken) later.push(op);
        return timeOut(op);
      },
  ],
];

longTest.each(CASES)(
  "a spare key shows a node that %s, and none accuses its correct twin",
  (_, create) => {
    for (let seed = 1; seed <= 10; seed++) {
      expect(run(create(true), seed).every(isLinearizable), `seed ${seed}`).toBe(false);
      expect(run(create(false), seed).every(isLinearizable), `seed ${seed}`).toBe(true);
    }
  },
);

test("a long fault uses up one stock of spare keys and no more", () => {
  const reservedForFaults = 2;
  expect(run(timeOut, 1)).toHaveLength(2 * concurrency + reservedForFaults);
});

test("a database without compare-and-set gets none", () => {
  const sent = run(timeOut, 1, false).flatMap((events) => events.map(({ f }) => f));
  expect(new Set(sent)).toEqual(new Set(["read", "write"]));
});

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
function listWritten(fails: (write: OpEvent, since: number) => boolean) {
  const store: SimulatedStore = {
    timing: () => ({ effectNs: OPERATION_NS, replyNs: 0 }),
    apply: (op, n) =>
      op.f === "write" && n >= OPERATIONS_PER_FAULT && fails(op, n - OPERATIONS_PER_FAULT)
        ? { type: "info", value: op.value, error: "error: simulated" }
        : { type: "ok", value: op.value },
  };
  const ops = generateOps(1, (n) => ({ f: n % 2 === 0 ? "read" : "write", key: "k", value: n }));
  const options = { concurrency: 1, opsMax: 2 * OPERATIONS_PER_FAULT };
  const generator = addSpareKeys(ops, {
    concurrency: 1,
    forTroubled: 0,
    atFaults: ["delete", "overwrite"],
    hasReads: true,
    hasCas: false,
  });
  return simulateHistory(withFaults(generator), store, options).filter(
    ({ f, type, time }) =>
      f === "write" && type === "ok" && time > OPERATIONS_PER_FAULT * OPERATION_NS,
  );
}

test("a key that cannot be deleted a second time holds up neither the workload nor the other deletes", () => {
  const written = listWritten(({ key }) => key === "s0");
  expect(written.filter(({ key }) => key === "k").length).toBeGreaterThan(80);
  expect(written.filter(({ value }) => value === null)).toHaveLength(1);
});

test("an old key is deleted during a fault that begins with an outage", () => {
  const deleted = listWritten((_, since) => since < 100).filter(({ value }) => value === null);
  expect(deleted.map(({ key }) => key)).toEqual([expect.stringMatching(/^s[0-3]$/)]);
});

test("a database that fails every delete uses up one stock of keys in a fault, and no more", () => {
  const keys = new Set(listWritten(({ value }) => value === null).map(({ key }) => key));
  expect(keys).toEqual(new Set(["k", "s1", "s4", "s5", "s6", "s7"]));
});

test("a workload without reads gets spare keys too", () => {
  const registers = workloads.register({ mix: { write: 1 } });
  const generator = registers.generator!({ seed: 1, concurrency, isThorough: true });
  const events = simulateHistory(generator, atomicRegisters({ seed: 1 }), { concurrency });
  expect(new Set(events.map(({ f }) => f))).toEqual(new Set(["write"]));
  expect(events.map(({ key }) => key)).toContain("s0");
});
