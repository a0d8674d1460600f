import { expect, test } from "vitest";
import type { Json } from "../../../checker/history/event.js";
import { endOf, type History, type Operation } from "../../../checker/history/operation.js";
import { checkCausalReverse } from "../../../checker/workload/causal-reverse.js";
import { checkLongFork } from "../../../checker/workload/long-fork.js";
import { checkMonotonic } from "../../../checker/workload/monotonic.js";
import { drawn, forAll } from "../../support/drawn.js";
import { rounds } from "../../support/rounds.js";
import { okRows } from "./ok-rows.js";
import { permutations } from "./permutations.js";
import { generateHistory, historyOf, isLinearizable, VerdictCounts } from "./random-history.js";
import { expectCompleteProof } from "./shown-proofs.js";

type Mop = readonly [f: string, key: Json, value: Json];
const mopsOf = (value: Json): readonly Mop[] => value as readonly Mop[];
const isRead = (op: Operation): boolean =>
  op.type === "ok" && mopsOf(op.value).every(([f]) => f === "r");
const seenIn = (op: Operation): readonly Json[] =>
  mopsOf(op.result).flatMap(([, key, value]) => (value === null ? [] : [key]));

/**
 * Four keys, each written once, and reads of all. Some reads mix older states, and some return
 * phantom values.
 */
const histories = (maxErrorRate: number) =>
  drawn((draws, shorten) => {
    const errorRate = draws() < 0.4 ? 0 : maxErrorRate;
    const keys = ["p", "q", "r", "s"];
    let left = [...keys];
    const past: ReadonlySet<Json>[] = [new Set()];
    return generateHistory({
      draws,
      operations: shorten(9),
      request: () => {
        const [key] = left;
        if (key === undefined || draws() < 0.5) {
          return { f: "txn", value: keys.map((each) => ["r", each, null]) };
        }
        left = left.slice(1);
        return { f: "txn", value: [["w", key, 1]] };
      },
      apply: ({ value }) => {
        const [first] = mopsOf(value);
        const now = past.at(-1) ?? new Set<Json>();
        if (first?.[0] === "w") {
          past.push(new Set([...now, first[1]]));
          return value;
        }
        const odd = draws() < errorRate;
        if (odd && draws() < 0.1) return mopsOf(value).map(([f, key]) => [f, key, 2]);
        return mopsOf(value).map(([f, key]) => {
          const at = odd ? past[Math.floor(draws() * past.length)] : now;
          return [f, key, at?.has(key) === true ? 1 : null];
        });
      },
    });
  });

const writesOf = ({ operations }: History): readonly Operation[] =>
  operations.filter(({ type, value }) => type !== "fail" && mopsOf(value)[0]?.[0] === "w");
const keyOf = (op: Operation): Json => mopsOf(op.value)[0]?.[1] ?? null;

const isPrefix = (order: readonly Operation[], seen: readonly Json[]): boolean =>
  order.slice(0, seen.length).every((op) => seen.includes(keyOf(op)));

const phantomIn = (history: History, read: Operation): boolean =>
  mopsOf(read.result).some(([, key, value]) => {
    const write = writesOf(history).find((op) => keyOf(op) === key);
    return value !== null && (value !== 1 || write === undefined || write.invoked > endOf(read));
  });

function hasNoFork(history: History): boolean {
  const reads = history.operations.filter(isRead);
  return (
    !reads.some((read) => phantomIn(history, read)) &&
    permutations(writesOf(history)).some((order) =>
      reads.every((read) => isPrefix(order, seenIn(read))),
    )
  );
}

function hasNoReversal(history: History): boolean {
  const orders = permutations(writesOf(history)).filter((order) =>
    order.every((op, i) => order.slice(i + 1).every((later) => endOf(later) > op.invoked)),
  );
  return history.operations.filter(isRead).every((read) => {
    const seen = seenIn(read);
    // A write of unknown outcome that was not read may not have taken effect.
    const explained = orders.some((order) =>
      isPrefix(
        order.filter((op) => op.type === "ok" || seen.includes(keyOf(op))),
        seen,
      ),
    );
    return !phantomIn(history, read) && explained;
  });
}

test("long fork: invalid exactly if no order of the writes explains all reads", () => {
  const answers = new VerdictCounts();
  forAll(histories(0.3), rounds(4000), (history) => {
    const { status } = checkLongFork(history);
    answers.add(status);
    expect(status === "invalid").toBe(!hasNoFork(history));
    if (status === "invalid") expectCompleteProof(history, { name: "long-fork" }, hasNoFork);
  });
  expect(answers.least("valid", "invalid")).toBeGreaterThan(rounds(300));
});

test("causal reverse: invalid exactly if some read is not a prefix of any order of the writes that respects real time", () => {
  const answers = new VerdictCounts();
  forAll(histories(0.3), rounds(4000), (history) => {
    const { status } = checkCausalReverse(history);
    answers.add(status);
    expect(status === "invalid").toBe(!hasNoReversal(history));
    if (status !== "invalid") return;
    expectCompleteProof(history, { name: "causal-reverse" }, hasNoReversal);
  });
  expect(answers.least("valid", "invalid")).toBeGreaterThan(rounds(400));
});

const ok = (process: number, value: Json, result: Json) => okRows(process, "txn", value, result);
const wrote = (process: number, key: string) => ok(process, [["w", key, 1]], [["w", key, 1]]);
const read = (process: number, x: Json, y: Json) =>
  ok(
    process,
    [
      ["r", "x", null],
      ["r", "y", null],
    ],
    [
      ["r", "x", x],
      ["r", "y", y],
    ],
  );

test("a long fork names both reads and both writes", () => {
  const verdict = checkLongFork(
    historyOf([...wrote(0, "x"), ...wrote(1, "y"), ...read(2, 1, null), ...read(3, null, 1)]),
  );
  expect(verdict).toMatchObject({ status: "invalid", witness: [0, 1, 2, 3, 4, 5, 6, 7] });
  expect(verdict.because).toMatchInlineSnapshot(
    `"1 long fork: client 2 saw the write of key "x" but not that of key "y" (#4), client 3 the reverse (#6)"`,
  );
});

test("a causal reversal names the read and both writes, and is not a long fork", () => {
  const history = historyOf([...wrote(0, "x"), ...wrote(1, "y"), ...read(2, null, 1)]);
  expect(checkCausalReverse(history).because).toMatchInlineSnapshot(
    `"1 read saw a later write but missed an earlier one: client 2 saw the write of key "y" (#2) but not that of key "x" (#0), which had completed before the other began"`,
  );
  expect(checkLongFork(history).status).toBe("valid");
});

test("reads that saw none or all of their keys prove nothing", () => {
  const history = historyOf([
    ...read(2, null, null),
    ...wrote(0, "x"),
    ...wrote(1, "y"),
    ...read(2, 1, 1),
  ]);
  const verdict = checkLongFork(history);
  expect(verdict.status).toBe("unknown");
  expect(verdict.because).toMatchInlineSnapshot(`"none of 2 reads saw only a part of its keys"`);
  expect(checkCausalReverse(history).status).toBe("unknown");
});

test("a key written twice, or read and written in one transaction, is not supported", () => {
  for (const check of [checkLongFork, checkCausalReverse]) {
    expect(check(historyOf([...wrote(0, "x"), ...wrote(0, "x")])).because).toContain("again");
    const mixed: Json = [
      ["w", "x", 1],
      ["r", "y", null],
    ];
    expect(check(historyOf([...ok(0, mixed, mixed)])).because).toMatchInlineSnapshot(
      `"not a history that can be judged: event 0: [["w","x",1],["r","y",null]]: expected writes only or reads only"`,
    );
  }
});

/** Two growing keys. Some reads return an older state, or a different one for each key. */
const growing = (maxErrorRate: number, same: number) =>
  drawn((draws, shorten) => {
    const errorRate = draws() < 0.4 ? 0 : maxErrorRate;
    const past: ReadonlyMap<Json, number>[] = [new Map()];
    return generateHistory({
      draws,
      operations: shorten(9),
      request: () => {
        const key = draws() < 0.5 ? "x" : "y";
        if (draws() < 0.4) {
          return {
            f: "txn",
            value: [
              ["add", key, 1],
              ["r", key, null],
            ],
          };
        }
        return {
          f: "txn",
          value:
            draws() < 0.2
              ? [["r", key, null]]
              : [
                  ["r", "x", null],
                  ["r", "y", null],
                ],
        };
      },
      apply: ({ value }) => {
        const odd = draws();
        const moment = (): ReadonlyMap<Json, number> | undefined =>
          odd < errorRate ? past[Math.floor(draws() * past.length)] : past.at(-1);
        const one = moment();
        return mopsOf(value).map(([f, key, amount]) => {
          if (f === "add") {
            const now = past.at(-1) ?? new Map<Json, number>();
            past.push(new Map(now).set(key, (now.get(key) ?? 0) + 1));
            return [f, key, amount];
          }
          const added = mopsOf(value).some(([other]) => other === "add");
          let at: ReadonlyMap<Json, number> | undefined;
          if (added) at = past.at(-1);
          else if (draws() < same) at = one;
          else at = moment();

          return [f, key, at?.get(key) ?? null];
        });
      },
    });
  });

for (const realTime of [false, true]) {
  test(`monotonic: invalid exactly if every order${realTime ? " that respects real time" : ""} decreases some key`, () => {
    const answers = new VerdictCounts();
    const neverDecreases = (history: History): boolean => {
      const operations = history.operations
        .filter(({ type }) => type === "ok")
        .map((op) => (realTime ? op : { ...op, invoked: op.invoked - history.events }));
      const start: Readonly<Record<string, number>> = {};
      return isLinearizable({ ...history, operations }, start, (levels, op) => {
        const after = { ...levels };
        for (const [f, name, value] of mopsOf(op.result)) {
          if (f !== "r") continue;
          const key = JSON.stringify(name);
          const level = typeof value === "number" ? value : -1;
          if (level < (after[key] ?? -1)) return [];
          after[key] = level;
        }
        return [after];
      });
    };
    forAll(realTime ? growing(0.3, 0.3) : growing(1, 0), rounds(3000), (history) => {
      const { status } = checkMonotonic(history, { realTime });
      answers.add(status);
      expect(status === "invalid").toBe(!neverDecreases(history));
      if (status !== "invalid") return;
      expectCompleteProof(history, { name: "monotonic", realTime }, neverDecreases);
    });
    expect(answers.least("valid", "invalid")).toBeGreaterThan(rounds(100));
  });
}

test("monotonic: a cycle is described step by step, and negative amounts are rejected", () => {
  const adds = (key: string, value: number) =>
    ok(
      0,
      [
        ["add", key, 1],
        ["r", key, null],
      ],
      [
        ["add", key, 1],
        ["r", key, value],
      ],
    );
  const verdict = checkMonotonic(
    historyOf([...adds("x", 1), ...adds("y", 1), ...read(1, 1, null), ...read(2, null, 1)]),
    { realTime: false },
  );
  expect(verdict.status).toBe("invalid");
  expect(verdict.details.cycle.map(({ because }) => because).toSorted()).toMatchInlineSnapshot(`
    [
      "client 1 read key "y" = nil (#4) before client 2 read 1 (#6)",
      "client 2 read key "x" = nil (#6) before client 1 read 1 (#4)",
    ]
  `);
  expect(checkMonotonic(historyOf([...ok(0, [["add", "x", -1]], [["add", "x", -1]])])).status).toBe(
    "unknown",
  );
  const torn = checkMonotonic(
    historyOf([
      ...adds("x", 1),
      ...ok(
        1,
        [
          ["r", "x", null],
          ["r", "x", null],
        ],
        [
          ["r", "x", null],
          ["r", "x", 1],
        ],
      ),
      ...adds("x", 2),
    ]),
  );
  expect(torn.because).toContain("two values");
});
