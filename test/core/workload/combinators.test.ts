import { expect, test } from "vitest";
import type { OpEvent } from "../../../checker/history/event.js";
import { limit, timeLimit, untilOk } from "../../../src/core/workload/bounds.js";
import {
  generateObservingOps,
  generateOps,
  once,
  repeatOp,
} from "../../../src/core/workload/generate-ops.js";
import type { Generator, GeneratorContext } from "../../../src/core/workload/generator.js";
import { concurrentKeys } from "../../../src/core/workload/keys.js";
import { mix } from "../../../src/core/workload/mix.js";
import { pace } from "../../../src/core/workload/pacing.js";
import { andThen, phases } from "../../../src/core/workload/sequence.js";
import { keySlots } from "../../../src/core/workload/slots.js";
import { PENDING_STEP } from "../../../src/core/workload/step.js";
import { eachThread } from "../../../src/core/workload/threads.js";
import { simulateGenerator, simulateHistory } from "./simulate-generator.js";
import {
  atomicRegisters,
  instantStore,
  reliableStore,
  unreliableStore,
} from "./simulated-stores.js";

const MS = 1e6;
const named = (f: string): Generator => repeatOp({ f, key: null, value: null });
const never: Generator = { next: () => PENDING_STEP, update: () => never };
const invoked = (events: readonly OpEvent[]) => events.filter(({ type }) => type === "invoke");
const names = (generator: Generator, concurrency = 1, opsMax = 20) =>
  invoked(simulateHistory(generator, instantStore(), { concurrency, opsMax }))
    .map(({ f }) => f)
    .join("");
const count = (events: readonly OpEvent[], f: string) =>
  invoked(events).filter((event) => event.f === f).length;
const at = (time: number, free = [0, 1], processes = [0, 1]): GeneratorContext => ({
  time,
  free,
  processes,
});

test("generateOps: operation n depends on n only, not on results", () => {
  const events = simulateHistory(
    generateOps(1, (n) => ({ f: "write", key: "x", value: n })),
    unreliableStore(),
    { concurrency: 3, opsMax: 50 },
  );
  expect(invoked(events).map(({ value }) => value)).toEqual(
    Array.from({ length: 50 }, (_, n) => n),
  );
});

test("generateOps: all free processes are used", () => {
  const free = [0, 1, 2, 3];
  let generator = named("a");
  const turns = [0, 0, 0, 0];
  for (let i = 0; i < 4000; i++) {
    const step = generator.next(at(0, free, free));
    if (step.kind !== "op") throw new Error(step.kind);
    turns[step.op.process]!++;
    generator = step.next;
  }
  for (const n of turns) expect(Math.abs(n - 1000)).toBeLessThan(120);
});

test("generateObservingOps: an operation can depend on earlier events", () => {
  const counter = generateObservingOps<number>({
    seed: 1,
    state: 0,
    op: (_n, _pick, _thread, last) => ({ f: "write", key: null, value: last + 1 }),
    observe: (last, event) => (event.type === "ok" ? Number(event.value) : last),
  });
  const events = simulateHistory(counter, reliableStore(), { concurrency: 1, opsMax: 5 });
  expect(invoked(events).map(({ value }) => value)).toEqual([1, 2, 3, 4, 5]);
});

test("once issues one operation, limit n issues n, and limit 0 none", () => {
  expect(names(once({ f: "a", key: null, value: null }), 3)).toBe("a");
  expect(names(limit(3, named("a")), 2)).toBe("aaa");
  expect(names(limit(0, named("a")))).toBe("");
});

test("timeLimit: the time starts at the first call of next, even without an operation", () => {
  const limited = timeLimit(10 * MS, never);
  const first = limited.next(at(100 * MS));
  expect(first).toMatchObject({ kind: "pending", until: 110 * MS });
  if (first.kind !== "pending") throw new Error(first.kind);
  expect(first.next?.next(at(109 * MS)).kind).toBe("pending");
  expect(first.next?.next(at(110 * MS)).kind).toBe("done");
});

test("timeLimit: one client with 1 ms per operation issues 10 operations in 10 ms", () => {
  expect(
    simulateHistory(timeLimit(10 * MS, named("a")), reliableStore(MS), { concurrency: 1 }),
  ).toHaveLength(20);
});

test("timeLimit: an overdue operation is not issued after the end", () => {
  const { events, exhausted } = simulateGenerator(
    timeLimit(10 * MS, pace(1000, named("a"))),
    reliableStore(7 * MS),
    {
      concurrency: 1,
    },
  );
  expect(invoked(events).map(({ time }) => time)).toEqual([0, 7 * MS]);
  expect(exhausted).toBe(true);
});

test("untilOk: ends only after a success of one of its own operations", () => {
  // With unreliableStore, operations return ok, fail and info in rotation.
  const both = (own: Generator) =>
    simulateHistory(phases(limit(2, named("a")), untilOk(own)), unreliableStore(), {
      concurrency: 1,
    });
  expect(count(both(named("b")), "b")).toBe(2);
  const foreign = untilOk(named("b")).update({
    index: 0,
    time: 0,
    process: 0,
    type: "ok",
    f: "b",
    key: null,
    value: null,
  });
  expect(foreign.next(at(0)).kind).toBe("op");
});

test("pace: operation n is due at n / rate, even if the store is slow", () => {
  const times = (latency: number) => {
    let generator = pace(100, limit(5, named("a")));
    const due: number[] = [];
    const recordDueTimes = (child: Generator): Generator => ({
      next(context) {
        const step = child.next(context);
        if (step.kind === "op") due.push(step.op.time / MS);
        return step.kind === "done" ? step : { ...step, next: recordDueTimes(step.next ?? child) };
      },
      update: (event) => recordDueTimes(child.update(event)),
    });
    generator = recordDueTimes(generator);
    const events = simulateHistory(generator, reliableStore(latency), { concurrency: 1 });
    return { due, issued: invoked(events).map(({ time }) => time / MS) };
  };
  expect(times(MS)).toEqual({ due: [0, 10, 20, 30, 40], issued: [0, 10, 20, 30, 40] });
  // One client at 25 ms each: issued late, but still stamped with the time at which they were due.
  expect(times(25 * MS)).toEqual({ due: [0, 10, 20, 30, 40], issued: [0, 25, 50, 75, 100] });
});

test("pace: after a stall, all overdue operations are issued immediately, and the schedule continues", () => {
  const stall = {
    ...reliableStore(MS),
    timing: (n: number) => ({ effectNs: n < 2 ? 35 * MS : 0, replyNs: 0 }),
  };
  const events = simulateHistory(pace(100, limit(6, named("a"))), stall, { concurrency: 2 });
  expect(invoked(events).map(({ time }) => time / MS)).toEqual([0, 10, 35, 35, 40, 50]);
});

test("pace rejects invalid rates", () => {
  expect(() => pace(0, never)).toThrowErrorMatchingInlineSnapshot(
    `[RangeError: pace: 0 operations per second, expected more than 0]`,
  );
});

test("mix: shares follow the weights", () => {
  const mixed = mix(1, [
    [5, named("a")],
    [3, named("b")],
    [2, named("c")],
  ]);
  const events = simulateHistory(mixed, instantStore(), { concurrency: 2, opsMax: 5000 });
  expect(count(events, "a") / 5000).toBeCloseTo(0.5, 1);
  expect(count(events, "b") / 5000).toBeCloseTo(0.3, 1);
  expect(count(events, "c") / 5000).toBeCloseTo(0.2, 1);
});

test("mix: a pending or exhausted child does not block the others, and it ends with the last child", () => {
  const mixed = mix(1, [
    [100, never],
    [1, limit(3, named("a"))],
  ]);
  expect(() => names(mixed)).toThrowErrorMatchingInlineSnapshot(
    `[Error: the generator waits at 0 ns although no operation is open]`,
  );
  expect(names(timeLimit(1, mixed))).toBe("aaa");
  expect(
    names(
      mix(1, [
        [9, limit(2, named("a"))],
        [1, limit(3, named("b"))],
      ]),
    )
      .split("")
      .sort((x, y) => (x < y ? -1 : 1))
      .join(""),
  ).toBe("aabbb");
  expect(names(mix(1, []))).toBe("");
  expect(() => mix(1, [[0, never]])).toThrowErrorMatchingInlineSnapshot(
    `[RangeError: mix: a weight of 0, expected more than 0]`,
  );
});

test("andThen: runs generators in sequence, and their operations can overlap", () => {
  const both = andThen(limit(2, named("a")), limit(0, named("x")), limit(2, named("b")));
  expect(names(both)).toBe("aabb");
  const events = simulateHistory(both, reliableStore(MS), { concurrency: 3 });
  expect(events.map(({ type, f }) => `${type} ${f}`).slice(0, 4)).toEqual([
    "invoke a",
    "invoke a",
    "invoke b",
    "ok a",
  ]);
});

test("andThen: ten thousand empty parts do not overflow the stack", () => {
  expect(
    names(andThen(...Array.from({ length: 10_000 }, () => limit(0, never)), limit(1, named("a")))),
  ).toBe("a");
});

test("phases: a phase starts when all processes are free, and operations of different phases never overlap", () => {
  const three = phases(limit(5, named("a")), limit(5, named("b")), limit(5, named("c")));
  const events = simulateHistory(three, atomicRegisters({ seed: 1, latencyNs: MS, lost: 0.3 }), {
    concurrency: 4,
  });
  let open = 0;
  let phase = "a";
  for (const { type, f } of events) {
    if (f !== phase) {
      expect(open).toBe(0);
      expect(f > phase).toBe(true);
      phase = f;
    }
    open += type === "invoke" ? 1 : -1;
  }
  expect(phase).toBe("c");
  expect(invoked(events)).toHaveLength(15);
});

test("phases: time limits of a phase start with the phase", () => {
  const two = phases(limit(1, named("a")), timeLimit(10 * MS, pace(1000, named("b"))));
  expect(count(simulateHistory(two, reliableStore(50 * MS), { concurrency: 20 }), "b")).toBe(10);
});

test("eachThread: runs a copy of the generator, or a separate one, on every thread", () => {
  const copies = simulateHistory(eachThread(limit(3, named("a"))), unreliableStore(), {
    concurrency: 4,
  });
  const own = simulateHistory(
    eachThread((thread) => limit(thread, named("a"))),
    reliableStore(),
    { concurrency: 4 },
  );
  for (const thread of [0, 1, 2, 3]) {
    const mine = (events: readonly OpEvent[]) =>
      invoked(events).filter(({ process }) => process % 4 === thread).length;
    expect(mine(copies)).toBe(3);
    expect(mine(own)).toBe(thread);
  }
});

test("eachThread: a success ends only the copy of its thread", () => {
  const tries = simulateHistory(eachThread(untilOk(named("a"))), unreliableStore(), {
    concurrency: 3,
  });
  const ends = tries.filter(({ type }) => type !== "invoke");
  for (const thread of [0, 1, 2]) {
    expect(ends.findLast(({ process }) => process % 3 === thread)?.type).toBe("ok");
  }
  expect(ends.filter(({ type }) => type === "ok")).toHaveLength(3);
});

test("concurrentKeys: each key belongs to one group of threads and is replaced by a fresh one", () => {
  const keys = concurrentKeys(
    2,
    (i) => (i < 20 ? `k${i}` : null),
    () => limit(10, named("w")),
  );
  const { events, exhausted } = simulateGenerator(keys, atomicRegisters({ seed: 1, lost: 0.2 }), {
    concurrency: 7,
  });
  expect(exhausted).toBe(true);
  for (let i = 0; i < 20; i++) {
    const mine = invoked(events).filter(({ key }) => key === `k${i}`);
    expect(mine).toHaveLength(10);
    // Groups of 7 threads: 0 1, 2 3, 4 5 6.
    expect(new Set(mine.map(({ process }) => Math.min(2, (process % 7) >> 1))).size).toBe(1);
  }
});

test("concurrentKeys: uses as many keys at a time as there are groups", () => {
  const keys = concurrentKeys(
    2,
    (i) => `k${i}`,
    () => limit(10, named("w")),
  );
  const recent = invoked(
    simulateHistory(keys, reliableStore(MS), { concurrency: 6, opsMax: 300 }),
  ).slice(0, 6);
  expect(new Set(recent.map(({ key }) => key))).toEqual(new Set(["k0", "k1", "k2"]));
});

test.each([
  ["eachThread", (child: Generator) => eachThread(child)],
  ["concurrentKeys", (child: Generator) => concurrentKeys(1, ["a"], () => child)],
])("%s: the child learns the epoch, and whether the run waits for writes", (_, combine) => {
  const child = generateObservingOps({
    seed: 1,
    state: null,
    op: (_n, _random, _thread, _state, { epoch = null, wantsWrites = null }) => ({
      f: "a",
      value: [epoch, wantsWrites],
    }),
    observe: () => null,
  });
  const context = { time: 0, free: [0], processes: [0], epoch: 7, wantsWrites: true };
  expect(combine(child).next(context)).toMatchObject({ op: { value: [7, true] } });
});

/** The value of each operation is the number of events received from other threads. */
const countForeignEvents = (isOwn: (thread: number) => boolean) =>
  generateObservingOps<number>({
    seed: 1,
    state: 0,
    op: (_n, _pick, _thread, foreign) => ({ f: "a", key: null, value: foreign }),
    observe: (foreign, { process }) => foreign + (isOwn(process % 4) ? 0 : 1),
  });

test("eachThread: each copy receives events of its own thread only", () => {
  const counters = eachThread((thread) => countForeignEvents((other) => other === thread));
  const events = invoked(
    simulateHistory(counters, unreliableStore(), { concurrency: 4, opsMax: 200 }),
  );
  expect(new Set(events.map(({ process }) => process % 4)).size).toBe(4);
  expect(events.filter(({ value }) => value !== 0)).toEqual([]);
});

/** The value of each operation is the list of other keys in the events received. */
const listForeignKeys = (key: string) =>
  generateObservingOps<readonly string[]>({
    seed: 1,
    state: [],
    op: (_n, _pick, _thread, foreign) => ({ f: "w", key: null, value: foreign }),
    observe: (foreign, event) => (event.key === key ? foreign : [...foreign, String(event.key)]),
  });

test("the generator of a key receives events of that key only", () => {
  for (const generator of [
    concurrentKeys(1, ["a", "b", "c"], (key) => limit(5, listForeignKeys(key))),
    keySlots({
      seed: 1,
      slots: 3,
      skew: 0,
      child: (number) => limit(5, listForeignKeys(`k${number}`)),
    }),
  ]) {
    for (const { value } of invoked(
      simulateHistory(generator, reliableStore(), { concurrency: 2, opsMax: 100 }),
    )) {
      expect(value).toEqual([]);
    }
  }
});

test("keySlots: a child without operations causes an error instead of an endless loop", () => {
  expect(() =>
    names(keySlots({ seed: 1, slots: 2, skew: 0, child: () => limit(0, never) })),
  ).toThrowErrorMatchingInlineSnapshot(`[RangeError: keySlots: key k2 has no operation]`);
  expect(() =>
    names(
      concurrentKeys(
        1,
        (i) => `k${i}`,
        () => limit(0, never),
      ),
    ),
  ).toThrowErrorMatchingInlineSnapshot(
    `[RangeError: concurrentKeys: 1001 keys in a row had no operation]`,
  );
});
