import { expect, test } from "vitest";
import type { OpEvent } from "../../../checker/history/event.js";
import { limit } from "../../../src/core/workload/bounds.js";
import { finalReads } from "../../../src/core/workload/final-reads.js";
import { pace } from "../../../src/core/workload/pacing.js";
import { workloads } from "../../../src/core/workload/presets.js";
import { isLinearizable } from "./linearizable.js";
import { type SimulatedStore, simulateGenerator, simulateHistory } from "./simulate-generator.js";
import {
  atomicRegisters,
  instantStore,
  staleRegisters,
  unreliableStore,
} from "./simulated-stores.js";

type RegisterName = "register" | "unique-register";
type RegisterOptions = NonNullable<Parameters<typeof workloads.uniqueRegister>[0]>;

function create(name: RegisterName, options: RegisterOptions = {}, seed = 1, concurrency = 10) {
  const { generator, readBack: final } = (
    name === "register" ? workloads.register : workloads.uniqueRegister
  )(options);
  const parameters = { seed, concurrency };
  return {
    main: generator!(parameters),
    final: (keys: readonly string[]) => final!(keys, parameters),
  };
}
const run = (
  name: RegisterName,
  store: SimulatedStore,
  options: RegisterOptions = {},
  opsMax = 4_000,
) => simulateHistory(create(name, options).main, store, { concurrency: 10, opsMax });
const lossy = (seed = 1) => atomicRegisters({ seed, lost: 0.05 });

const invoked = (events: readonly OpEvent[]) => events.filter(({ type }) => type === "invoke");
const share = (part: readonly unknown[], whole: readonly unknown[]) => part.length / whole.length;
/** [key, value] of every write and cas. */
const written = (events: readonly OpEvent[]) =>
  invoked(events)
    .filter(({ f }) => f !== "read")
    .map(({ f, key, value }) => [key, f === "cas" ? (value as readonly number[])[1] : value]);

test("unique-register never writes a value to a key twice, even from replacement processes", () => {
  for (const opsPerKey of [undefined, 50]) {
    const events = run("unique-register", unreliableStore(), { opsPerKey });
    const retired = Math.max(...events.map(({ process }) => process));
    expect(retired).toBeGreaterThan(500);
    const writes = written(events).map((pair) => JSON.stringify(pair));
    expect(writes.length).toBeGreaterThan(1_000);
    expect(new Set(writes).size).toBe(writes.length);
  }
});

test("register writes the values 0 .. values-1 with equal frequency", () => {
  const values = written(run("register", lossy())).map(([, value]) => value);
  expect(new Set(values)).toEqual(new Set([0, 1, 2, 3, 4]));
  for (const value of [0, 1, 2, 3, 4]) {
    const times = values.filter((other) => other === value);
    expect(share(times, values)).toBeCloseTo(0.2, 1);
  }
});

test("about 60 % of the operations are reads, 25 % writes and 15 % cas, and the upper half of the threads only reads", () => {
  for (const name of ["register", "unique-register"] as const) {
    const ops = invoked(run(name, lossy()));
    const of = (f: string) => ops.filter((op) => op.f === f);
    expect(share(of("read"), ops)).toBeCloseTo(0.6, 1);
    expect(share(of("write"), ops)).toBeCloseTo(0.25, 1);
    expect(share(of("cas"), ops)).toBeCloseTo(0.15, 1);
    const byReaders = ops.filter(({ process }) => process % 10 >= 5);
    expect(byReaders.length).toBeGreaterThan(ops.length / 3);
    expect(new Set(byReaders.map(({ f }) => f))).toEqual(new Set(["read"]));
  }
});

test("a single client issues all kinds of operations", () => {
  const events = simulateHistory(create("register", {}, 1, 1).main, lossy(), {
    concurrency: 1,
    opsMax: 500,
  });
  expect(new Set(events.map(({ f }) => f))).toEqual(new Set(["read", "write", "cas"]));
});

test("at least a tenth of the cas operations succeed and a tenth fail, even with five writers on one key", () => {
  for (const name of ["register", "unique-register"] as const) {
    for (const keys of [1, 20]) {
      const ends = run(name, lossy(), { keys, opsPerKey: 1000 }).filter(
        ({ f, type }) => f === "cas" && type !== "invoke",
      );
      expect(ends.length).toBeGreaterThan(400);
      for (const type of ["ok", "fail"]) {
        expect(
          share(
            ends.filter((end) => end.type === type),
            ends,
          ),
        ).toBeGreaterThan(0.1);
      }
    }
  }
});

test("keys are used uniformly without skew, and by Zipf's law with it", () => {
  for (const [skew, expected] of [
    [0, [0.25, 0.25, 0.25, 0.25]],
    [1, [0.48, 0.24, 0.16, 0.12]],
    [2, [0.702, 0.176, 0.078, 0.044]],
  ] as const) {
    const ops = invoked(run("register", instantStore(), { keys: 4, skew }));
    for (const [i, part] of expected.entries()) {
      const mine = ops.filter(({ key }) => Number(key?.slice(1)) % 4 === i);
      expect(Math.abs(share(mine, ops) - part)).toBeLessThan(0.02);
    }
  }
});

test("a fresh key replaces a key after opsPerKey operations, and the number of keys in use is constant", () => {
  const ops = invoked(run("unique-register", lossy(), { keys: 5, skew: 1, opsPerKey: 100 }));
  const counts = new Map<string | null, number>();
  for (const { key } of ops) counts.set(key, (counts.get(key) ?? 0) + 1);
  const inUse = [...counts.values()].filter((count) => count < 100);
  expect(Math.max(...counts.values())).toBe(100);
  expect(inUse.length).toBeLessThanOrEqual(5);
  expect(counts.size).toBeGreaterThanOrEqual(ops.length / 100);
  expect(counts.size).toBeLessThanOrEqual(ops.length / 100 + 5);
});

const stream = (seed: number) =>
  simulateHistory(create("unique-register", { opsPerKey: 30 }, seed).main, lossy(), {
    concurrency: 10,
    opsMax: 500,
  });

test("the same seed gives the same operations, another seed gives others", () => {
  expect(stream(1)).toEqual(stream(1));
  expect(stream(1)).not.toEqual(stream(2));
});

const keysOf = (events: readonly { readonly key: string | null }[]) => [
  ...new Set(events.flatMap(({ key }) => key ?? [])),
];

test("with atomic registers every key is linearizable, and with stale reads many keys are not", () => {
  for (const name of ["register", "unique-register"] as const) {
    const options = { keys: 8, opsPerKey: 20 };
    const keysOk = (store: SimulatedStore) => {
      const events = run(name, store, options, 2_000);
      return keysOf(events).map((key) =>
        isLinearizable(events.filter((event) => event.key === key)),
      );
    };
    expect(keysOk(lossy())).not.toContain(false);
    const stale = keysOk(staleRegisters({ seed: 1, stale: 0.3 }));
    expect(stale.length).toBeGreaterThan(90);
    expect(stale.filter((ok) => !ok).length).toBeGreaterThan(stale.length / 2);
  }
});

test("an open loop with a low rate uses every thread", () => {
  const { main } = create("register");
  const events = simulateHistory(pace(100, main), atomicRegisters({ seed: 3 }), {
    concurrency: 10,
    opsMax: 300,
  });
  expect(new Set(events.map(({ process }) => process % 10)).size).toBe(10);
});

test("in the final phase, every thread reads every used key once", () => {
  const store = lossy();
  const workload = create("unique-register", { opsPerKey: 100 });
  const main = simulateHistory(limit(2_000, workload.main), store, { concurrency: 10 });
  const keys = keysOf(main);
  expect(keys.length).toBeGreaterThan(20);
  const { events, exhausted } = simulateGenerator(workload.final(keys), instantStore(), {
    concurrency: 10,
  });
  expect(exhausted).toBe(true);
  const reads = invoked(events).map(({ process, f, key, value }) =>
    JSON.stringify([process, f, key, value]),
  );
  const expected = keys.flatMap((key) =>
    Array.from({ length: 10 }, (_, p) => JSON.stringify([p, "read", key, null])),
  );
  expect(reads.toSorted()).toEqual(expected.toSorted());
});

test("a failed final read is repeated until it succeeds", () => {
  const keys = ["a", "b", "c"];
  const ends = simulateHistory(finalReads(keys, 2), atomicRegisters({ seed: 5, lost: 0.8 }), {
    concurrency: 2,
  });
  expect(
    ends
      .filter(({ type }) => type === "ok")
      .map(({ key }) => String(key))
      .sort(),
  ).toEqual(["a", "a", "b", "b", "c", "c"]);
});

test("the threads of a node share the final reads, so that each key is read once on each node", () => {
  const keys = Array.from({ length: 700 }, (_, i) => `k${i}`);
  for (const [concurrency, nodes] of [
    [10, 5],
    [10, 3],
    [4, 1],
    [2, 5],
  ] as const) {
    const reads = invoked(
      simulateHistory(finalReads(keys, concurrency, nodes), instantStore(), {
        concurrency,
        opsMax: 50_000,
      }),
    );
    const expected = keys.flatMap((key) =>
      Array.from({ length: Math.min(nodes, concurrency) }, (_, node) => `${key} ${node}`),
    );
    expect(reads.map(({ key, process }) => `${key} ${process % nodes}`).sort()).toEqual(
      expected.sort(),
    );
  }
});
