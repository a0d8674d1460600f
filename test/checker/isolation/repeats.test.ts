/** Transactions that delete and repeat values, and the completeness of explanations. */

import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { checkIsolation } from "../../../checker/check-isolation.js";
import { checkLinearizable } from "../../../checker/check-linearizable.js";
import type { Json } from "../../../checker/history/event.js";
import { withInitial } from "../../../checker/history/initial.js";
import { transactionsOf } from "../../../checker/history/transactions.js";
import { decide } from "../../../checker/isolation/decide.js";
import type { ExplainedAnomaly } from "../../../checker/isolation/details.js";
import { LEVELS } from "../../../checker/isolation/levels.js";
import { observe } from "../../../checker/isolation/observed.js";
import { separateWrites } from "../../../checker/isolation/repeats.js";
import { createSerialSearch } from "../../../checker/isolation/serial-search.js";
import { drawn, forAll, oneOf } from "../../support/drawn.js";
import { longTest } from "../../support/long-tests.js";
import { rounds } from "../../support/rounds.js";
import { drawsOf } from "../linearizability/random.js";
import { holdsByAxioms } from "./axioms.js";
import { Draws } from "./random.js";
import { smallEvents } from "./random-history.js";
import { check, events, fromEvents, lists, readEvents, registers, type TxnEvent } from "./txns.js";

const SEED = Number(process.env["SEED"] ?? 3);
const workload = "rw-register";

type Mop = [f: string, key: string, value: Json];
const mopsOf = (event: TxnEvent): Mop[] => event.value as Mop[];

/** All histories with distinct values that become this one when the values are made equal again. */
function listReadings(all: readonly TxnEvent[]): TxnEvent[][] {
  const open = new Map<number | string, number>();
  const writes: { key: string; value: Json; id: number }[] = [];
  const numbered = all.map((event, i) => {
    if (event.type === "invoke") open.set(event.process, i);
    const value = mopsOf(event).map(([f, key, value], at): Mop => {
      const id = 100 + 10 * open.get(event.process)! + at;
      if (f === "w" && event.type === "invoke") writes.push({ key, value, id });
      return [f, key, f === "w" ? id : value];
    });
    return { ...event, value };
  });
  const product = <Item>(choices: readonly (readonly Item[])[]): Item[][] =>
    choices.reduce<Item[][]>(
      (some, next) => some.flatMap((one) => next.map((item) => [...one, item])),
      [[]],
    );
  const readings = ([f, key, value]: Mop): Mop[] => {
    const ids =
      f === "r"
        ? writes.filter((write) => write.key === key && write.value === value).map(({ id }) => id)
        : [];
    return [...ids, ...(value === null || ids.length === 0 ? [value] : [])].map((id) => [
      f,
      key,
      id,
    ]);
  };
  return product(
    numbered.map((event) =>
      event.type === "ok"
        ? product(event.value.map(readings)).map((value) => ({ ...event, value }))
        : [event],
    ),
  );
}

longTest("a level holds exactly if the axioms hold for some choice of writers", () => {
  const counts = { holds: 0, violated: 0, ambiguous: 0 };
  forAll(smallEvents(workload, 3), rounds(1000), (all) => {
    const readings = all.length > 10 ? [] : listReadings(all);
    const { status, details } = checkIsolation(fromEvents(all, workload), { workload });
    if (readings.length < 2 || readings.length > 24 || status === "unknown") return;
    counts.ambiguous++;
    const distinct = readings.map((reading) => fromEvents(reading, workload));
    const violated = new Set([...details.not, ...details.alsoNot]);
    for (const level of LEVELS) {
      const holds = distinct.some((one) => holdsByAxioms(one, level));
      counts[holds ? "holds" : "violated"]++;
      expect(!violated.has(level.name), level.name).toBe(holds);
    }
  });
  expect(Math.min(counts.holds, counts.violated, counts.ambiguous)).toBeGreaterThan(rounds(150));
});

/**
 * The transactions of an anomaly alone. So that it is not invalid merely for reading unknown
 * values, the missing writes are there too, each in a transaction of its own that may have
 * committed at any time.
 */
function isolate(all: readonly TxnEvent[], { transactions }: ExplainedAnomaly): TxnEvent[] {
  const indexes = new Set(transactions.flatMap(({ invoked, completed }) => [invoked, completed]));
  const shown = all.filter(({ index }) => indexes.has(index!));
  const missing = all
    .filter(({ index, type }) => !indexes.has(index!) && type === "invoke")
    .flatMap((event) => mopsOf(event).filter(([f, , value]) => f !== "r" && value !== null))
    .filter(
      (mop) =>
        !shown.flatMap(mopsOf).some((other) => JSON.stringify(other) === JSON.stringify(mop)),
    )
    .map((mop, i) => ({ process: 100 + i, type: "invoke", f: "txn", value: [mop] }));
  return [...missing, ...shown].map((event, index) => ({ ...event, index, time: index }));
}

longTest.each([
  ["list-append", undefined],
  ["rw-register", undefined],
  ["rw-register", 3],
] as const)("every explanation is invalid by itself: %s, values %s", (name, values) => {
  let explained = 0;
  const cases = fc.tuple(
    smallEvents(name, values),
    drawn((draw) => oneOf(draw, LEVELS).name),
  );
  forAll(cases, rounds(4000), ([all, level]) => {
    const consistency = [level];
    const { status, details, witness } = check(fromEvents(all, name), { consistency });
    expect(details.anomalies.length > 0).toBe(status === "invalid");
    for (const anomaly of details.anomalies) {
      explained++;
      const alone = isolate(all, anomaly);
      expect(check(fromEvents(alone, name), { consistency }).status, anomaly.because).toBe(
        "invalid",
      );
      if (anomaly.type.startsWith("G") && !anomaly.type.startsWith("G1")) {
        expect(witness).toEqual(
          expect.arrayContaining(anomaly.transactions.map(({ invoked }) => invoked)),
        );
      }
    }
  });
  expect(explained).toBeGreaterThan(rounds(400));
});

const serially = (...txns: readonly string[]): string =>
  txns
    .map((txn, i) => `${i} invoke ${txn.replaceAll(/(r \w) [^,]+/g, "$1")}\n${i} ok ${txn}`)
    .join("\n");

describe("everyday transactions:", () => {
  test("two that read 100 and write 101 lose an update", () => {
    const picture = serially("w n 100", "r n 100, w n 101", "r n 100, w n 101", "r n 101");
    expect(
      registers(picture, { consistency: ["snapshot-isolation"] }).details.anomalyTypes,
    ).toContain("lost-update");
  });

  test("a lost update names the writer of a value that was also written in vain", () => {
    const picture = `9 invoke w x 1\n9 fail w x 1\n${serially("w x 1", "r x 1, w x 2", "r x 1, w x 3")}`;
    const [anomaly] = registers(picture, { consistency: ["snapshot-isolation"] }).details.anomalies;
    expect(anomaly!.because).toMatchInlineSnapshot(
      `"T1 and T2 both read x as 1 from T3 and then each overwrote it without seeing the other's write"`,
    );
    expect(anomaly!.transactions[2]).toMatchObject({ type: "ok", value: [["w", "x", 1]] });
  });

  test("a read that contradicts the order of a list is not said to contain what it lacks", () => {
    const picture = `9 invoke append x 3\n${serially("r x [3]", "append x 5, append x 6", "r x [5 6 3]")}`;
    const sentences = lists(picture).details.anomalies.map(({ because }) => because);
    expect(sentences[0]).toMatchInlineSnapshot(
      `"T2 read x = [3] but T3 read x = [5, 6, 3], and neither is a prefix of the other"`,
    );
    expect(sentences.join()).not.toContain("as [3], with 6");
  });

  test("where reads contradict each other, a cycle of appends has the read that orders them", () => {
    const picture = serially(
      "append x 4",
      "append x 3",
      "r x [4 3]",
      "append x 5, append x 6",
      "r x [3 5 6]",
    );
    const [cycle] = lists(picture, { consistency: ["strong-read-uncommitted"] }).details.anomalies;
    expect(cycle!.transactions.map(({ value }) => value)).toContainEqual([["r", "x", [3, 5, 6]]]);
  });

  test("a deleted key reads as missing, and not as its old value", () => {
    expect(registers(serially("w x 1", "w x", "r x")).status).toBe("valid");
    expect(registers(serially("w x 1", "w x", "r x 1")).status).toBe("invalid");
  });

  test("an initial value can be written again, and is gone after a delete", () => {
    const checkFrom5 = (picture: string) => {
      const read = readEvents(events(picture), workload);
      if (!read.ok) throw new Error(picture);
      return check(transactionsOf(withInitial(read.history, { kind: "value", value: 5 }))!).status;
    };
    expect(checkFrom5(serially("r x 5", "w x 1", "w x 5", "r x 5"))).toBe("valid");
    expect(checkFrom5(serially("r x 5", "w x", "r x"))).toBe("valid");
    expect(checkFrom5(serially("w x", "r x 5"))).toBe("invalid");
  });

  test("a transaction that failed can be retried", () => {
    expect(registers(`9 invoke w x 1\n9 fail w x 1\n${serially("w x 1", "r x 1")}`).status).toBe(
      "valid",
    );
    expect(
      lists(`9 invoke append x 1\n9 fail append x 1\n${serially("append x 1", "r x [1]")}`).status,
    ).toBe("valid");
    expect(
      lists(`9 invoke append x 1\n9 fail append x 1\n${serially("append x 1", "r x [1 1]")}`)
        .status,
    ).toBe("invalid");
  });

  test("one that does not read its own write violates read committed", () => {
    const { status, because } = registers(serially("w x 1", "w x 2, r x 1"), {
      consistency: ["read-committed"],
    });
    expect(status).toBe("invalid");
    expect(because).toMatchInlineSnapshot(
      `"not read-committed: internal. T1 read x = 1, but its own earlier operations imply 2"`,
    );
  });
});

/**
 * Ten clients of a strictly serializable store with four values. `staleAt`: that transaction reads
 * an old state.
 */
function recordLong(count: number, staleAt: number, keys = 20): TxnEvent[] {
  const draws = new Draws(drawsOf(SEED));
  const all: TxnEvent[] = [];
  const store = new Map<string, Json>();
  const open = new Map<number, { mops: Mop[]; isDone: boolean }>();
  const push = (process: number, type: string, value: Mop[]) =>
    all.push({ index: all.length, time: all.length, process, type, f: "txn", value });
  for (let begun = 0; begun < count || open.size > 0; ) {
    const process = draws.below(10);
    const txn = open.get(process);
    if (txn?.isDone === true) {
      push(process, "ok", txn.mops);
      open.delete(process);
    } else if (txn !== undefined) {
      const mops = txn.mops.map(
        ([f, key, value]): Mop => [
          f,
          key,
          (f === "w" ? store.set(key, value) : store).get(key) ?? null,
        ],
      );
      open.set(process, { mops, isDone: true });
    } else if (begun < count) {
      const mops = Array.from(
        { length: 1 + draws.below(3) },
        (): Mop =>
          draws.chance(0.5)
            ? ["r", `k${draws.below(keys)}`, null]
            : ["w", `k${draws.below(keys)}`, draws.below(4) || null],
      );
      push(process, "invoke", mops);
      open.set(process, { mops, isDone: false });
      if (++begun !== staleAt) continue;
      for (const mop of [
        ["w", "z", 1],
        ["w", "z", 2],
        ["w", "z", 1],
        ["w", "z", 3],
        ["r", "z", 1],
      ] as Mop[]) {
        push(10, "invoke", [mop]);
        push(10, "ok", [mop]);
      }
    }
  }
  return all;
}

longTest.each([
  [-1, "valid"],
  [700, "invalid"],
])("a long history with few values is decided: stale read at %i", (staleAt, status) => {
  const history = fromEvents(recordLong(1000, staleAt), workload);
  expect(check(history).status).toBe(status);
});

test.each([
  [3, -1, "valid"],
  [3, 1500, "invalid"],
  [40, -1, "valid"],
  [40, 1500, "invalid"],
])("both ways to ask need few steps: %i keys, stale read at %i", (keys, staleAt, status) => {
  const all = recordLong(2000, staleAt, keys);
  const read = readEvents(all, workload);
  if (!read.ok) throw new Error("the history was refused");
  const asModel = checkLinearizable(read.history, { model: "multi-register", stepsMax: 1e5 });
  const asLevel = checkIsolation(fromEvents(all, workload), {
    workload,
    stepsMax: 1e7,
    isBrief: true,
  });
  expect([asModel.status, asLevel.status]).toEqual([status, status]);
});

test("the serial search agrees with the search for writers", () => {
  const counts = { valid: 0, invalid: 0, unknown: 0 };
  forAll(smallEvents(workload, 3), rounds(2000), (all) => {
    const { committed } = observe(separateWrites(fromEvents(all, workload)));
    const answer = createSerialSearch(committed).search.run(1e6);
    const { kind } = decide(committed, LEVELS.at(-1)!, 1e9);
    counts[answer]++;
    expect(answer).toBe(kind === "holds" ? "valid" : "invalid");
  });
  expect(Math.min(counts.valid, counts.invalid)).toBeGreaterThan(rounds(100));
});

test("a violation that only the serial search can afford is explained with a cycle", () => {
  const writes = Array.from({ length: 60 }, (_, i) => `w x ${i % 2}`);
  const history = fromEvents(events(serially(...writes, "r x 0")), workload);
  const { status, because } = checkIsolation(history, { workload, stepsMax: 10_000 });
  expect(status).toBe("invalid");
  expect(because).toMatch(/read x = 0.*overwrote with 1/);
});
