import { expect, test } from "vitest";
import type { OpEvent } from "../../../checker/history/event.js";
import { limit } from "../../../src/core/workload/bounds.js";
import { generateOps, repeatOp } from "../../../src/core/workload/generate-ops.js";
import type { Generator } from "../../../src/core/workload/generator.js";
import { PENDING_STEP } from "../../../src/core/workload/step.js";
import { rounds } from "../../support/rounds.js";
import { isLinearizable } from "./linearizable.js";
import { simulateGenerator, simulateHistory, validateInvocation } from "./simulate-generator.js";
import {
  atomicRegisters,
  instantStore,
  reliableStore,
  staleRegisters,
  unreliableStore,
} from "./simulated-stores.js";

const reads = repeatOp({ f: "read", key: "x", value: null });
const ends = (events: readonly OpEvent[]) => events.filter(({ type }) => type !== "invoke");

test("instantStore: every operation succeeds immediately", () => {
  const events = simulateHistory(limit(5, reads), instantStore(), { concurrency: 2 });
  expect(events.every(({ time }) => time === 0)).toBe(true);
  expect(ends(events).map(({ type }) => type)).toEqual(["ok", "ok", "ok", "ok", "ok"]);
});

test("reliableStore: every operation succeeds after the same time, with all processes in use", () => {
  const { events, time } = simulateGenerator(limit(6, reads), reliableStore(10), {
    concurrency: 2,
    startNs: 100,
  });
  expect(time).toBe(130);
  expect(ends(events).map((event) => event.time)).toEqual([110, 110, 120, 120, 130, 130]);
});

test("unreliableStore: returns ok, fail and info in rotation, and info replaces the process", () => {
  const events = simulateHistory(limit(7, reads), unreliableStore(10), { concurrency: 1 });
  expect(ends(events).map(({ process, type }) => `${process} ${type}`)).toEqual([
    "0 ok",
    "0 fail",
    "0 info",
    "1 ok",
    "1 fail",
    "1 info",
    "2 ok",
  ]);
});

test("each process has one open operation at a time and none after info, and indexes are consecutive", () => {
  const { events } = simulateGenerator(reads, atomicRegisters({ seed: 4, lost: 0.3 }), {
    concurrency: 7,
    opsMax: 2000,
  });
  const open = new Set<number>();
  const retired = new Set<number>();
  expect(events.map(({ index }) => index)).toEqual(events.map((_, i) => i));
  for (const { index, process, type } of events) {
    if (retired.has(process) || open.has(process) !== (type !== "invoke")) {
      throw new Error(`invalid event #${index}`);
    }
    if (type === "invoke") open.add(process);
    else open.delete(process);
    if (type === "info") retired.add(process);
  }
  expect(open.size).toBe(0);
});

test("the simulation rejects an operation of a busy process, and a generator that waits without an open operation", () => {
  const ignoresBusy: Generator = {
    next: ({ time }) => ({
      kind: "op",
      op: { process: 0, f: "read", key: "x", value: null, time },
      next: ignoresBusy,
    }),
    update: () => ignoresBusy,
  };
  expect(() =>
    simulateHistory(ignoresBusy, reliableStore(), { concurrency: 2 }),
  ).toThrowErrorMatchingInlineSnapshot(
    `[Error: invalid operation: {"process":0,"f":"read","key":"x","value":null,"time":0}: process 0 is not free]`,
  );
  const idle: Generator = { next: () => PENDING_STEP, update: () => idle };
  expect(() =>
    simulateHistory(idle, reliableStore(), { concurrency: 2 }),
  ).toThrowErrorMatchingInlineSnapshot(
    `[Error: the generator waits at 0 ns although no operation is open]`,
  );
  const dueNow: Generator = { next: () => ({ kind: "pending", until: 0 }), update: () => dueNow };
  expect(() =>
    simulateHistory(dueNow, reliableStore(), { concurrency: 2 }),
  ).toThrowErrorMatchingInlineSnapshot(
    `[Error: the generator is pending until 0 ns, but it is 0 ns]`,
  );
});

test("all problems of an operation are reported", () => {
  const context = { time: 0, free: [0], processes: [0, 1] };
  expect(
    validateInvocation({ process: 0, f: "read", key: null, value: null, time: 0 }, context),
  ).toEqual([]);
  expect(
    validateInvocation({ process: 7, f: "", key: null, value: null, time: Number.NaN }, context),
  ).toMatchInlineSnapshot(`
    [
      "process 7 does not exist",
      "f is empty",
      "time is NaN, expected ns >= 0",
    ]
  `);
});

/** Eighteen operations of three clients on one register, with values 0 .. 2 or unique values. */
const short = (seed: number, unique: boolean): Generator =>
  limit(
    18,
    generateOps(seed, (n, pick) => {
      const value = () => (unique ? n : Math.floor(pick("value") * 3));
      if (pick("f") < 0.5) return { f: "read", key: "x", value: null };
      if (pick("f") < 0.8) return { f: "write", key: "x", value: value() };
      return { f: "cas", key: "x", value: [Math.floor(pick("from") * 3), value()] };
    }),
  );

for (const unique of [false, true]) {
  test(`atomic registers are linearizable, and stale ones are detected (values ${unique ? "unique" : "repeating"})`, () => {
    let caught = 0;
    let withReads = 0;
    for (let seed = 0; seed < rounds(600); seed++) {
      const atomic = simulateHistory(short(seed, unique), atomicRegisters({ seed, lost: 0.1 }), {
        concurrency: 3,
      });
      expect(isLinearizable(atomic), `seed ${seed}`).toBe(true);
      if (
        ends(atomic).some(({ f, value, type }) => f === "read" && type === "ok" && value !== null)
      ) {
        withReads++;
      }
      const stale = simulateHistory(short(seed, unique), staleRegisters({ seed, stale: 0.5 }), {
        concurrency: 3,
      });
      if (!isLinearizable(stale)) caught++;
    }
    expect(withReads).toBeGreaterThan(rounds(400));
    expect(caught).toBeGreaterThan(rounds(150));
  });
}

test("a write without a reply takes effect in some cases, but not always", () => {
  const writes = generateOps(1, (n) =>
    n % 2 === 0 ? { f: "write", key: "x", value: n } : { f: "read", key: "x", value: null },
  );
  const events = simulateHistory(writes, atomicRegisters({ seed: 1, lost: 0.5 }), {
    concurrency: 1,
    opsMax: 400,
  });
  const counts = { effective: 0, ineffective: 0 };
  for (const [i, event] of events.entries()) {
    const after = events[i + 2];
    if (event.type !== "info" || after?.type !== "ok") continue;
    counts[after.value === event.value ? "effective" : "ineffective"]++;
  }
  expect(Math.min(counts.effective, counts.ineffective)).toBeGreaterThan(10);
});
