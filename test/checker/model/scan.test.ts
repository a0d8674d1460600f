/** Range scans of a key-value store. */

import { expect, test } from "vitest";
import { checkHistory } from "../../../checker/check-history.js";
import { checkLinearizable } from "../../../checker/check-linearizable.js";
import type { Json } from "../../../checker/history/event.js";
import { endOf, type Operation } from "../../../checker/history/operation.js";
import { chooseSeed, rounds } from "../../rounds.js";
import { inTurn } from "../history/in-turn.js";
import { draws } from "../staleness/draws.js";

const judge = (...operations: string[]) => checkHistory(inTurn(...operations)).verdict;

test("a scan returns the rows from its lower bound up to its upper bound", () => {
  const puts = ["put [:a 1]", "put [:c 2]", "put [:d 3]"];
  expect(judge(...puts, "scan [:a :d] -> {:a 1 :c 2}").status).toBe("valid");
  expect(judge(...puts, "scan [:b nil] -> [[:d 3] [:c 2]]").status).toBe("valid");
  expect(judge(...puts, "scan [:b nil] -> [[:c 2] [:c 2]]").status).toBe("invalid");
  expect(judge(...puts, "scan [:b :d] -> {:a 1 :c 2}").status).toBe("invalid");
  expect(judge(...puts, "scan [:b :d] -> {:c 2 :d 3}").because).toContain("returned its upper bound");
  expect(judge("put [9 1]", "put [10 2]", "put [100 3]", "scan [9 11] -> {9 1 10 2}").status).toBe("valid");
});

test("a row that a scan misses is a phantom", () => {
  const { details } = checkLinearizable(
    checkHistory(inTurn("put [:a 1]", "put [:c 2]", "scan [:a :d] -> {:c 2}")).history,
  );
  expect(details.counterexamples).toMatchObject([
    { pattern: "phantom", operations: [{ f: "put", key: "a" }, { f: "scan" }] },
  ]);
});

type Store = { readonly [key: string]: Json };

function execute(store: Store, { f, key, value }: Operation): readonly [Store, Json] {
  if (f === "get") return [store, store[key!] ?? null];
  if (f !== "scan") return [{ ...store, [key!]: value }, null];
  const [from, to] = value as string[];
  const rows = Object.entries(store).filter(([name, held]) => held !== null && name >= from! && name < to!);
  return [store, Object.fromEntries(rows.sort(([a], [b]) => a.localeCompare(b)))];
}

/** Tries every order. */
const hasOrder = (store: Store, left: readonly Operation[]): boolean =>
  left.every(({ type }) => type === "info") ||
  left.some((op) => {
    const [after, answer] = execute(store, op);
    if (left.some((other) => endOf(other) < op.invoked)) return false;
    return (
      (op.type === "info" || JSON.stringify(answer) === JSON.stringify(op.result)) &&
      hasOrder(
        after,
        left.filter((other) => other !== op),
      )
    );
  });

test("histories with scans are linearizable exactly if some order explains them", () => {
  const seed = chooseSeed("scans");
  const draw = draws(seed);
  const pick = <Item>(...items: Item[]): Item => items[Math.floor(draw() * items.length)]!;
  const counts = { valid: 0, invalid: 0, unknown: 0 };
  for (let round = 0; round < rounds(3000); round++) {
    const stores: Store[] = [{}];
    const operations = Array.from({ length: 7 }, (_, i): Operation => {
      const f = pick("put", "put", "delete", "get", "scan", "scan");
      const value = f === "scan" ? [pick("a", "b"), pick("c", "d")] : f === "put" ? pick(1, 2) : null;
      const events = {
        invoked: 10 * i,
        completed: 10 * (i + pick(0, 0, 1, 2)) + i + 1,
        invokedTime: 0,
        completedTime: 0,
      };
      const type = draw() < 0.1 ? "info" : "ok";
      const op = {
        process: i,
        f,
        key: f === "scan" ? null : pick("a", "b", "c"),
        type,
        value,
        result: null,
        ...events,
        node: null,
        error: null,
        siblings: null,
      } as const;
      stores.push(execute(stores.at(-1)!, op)[0]);
      return { ...op, result: type === "ok" ? execute(draw() < 0.4 ? pick(...stores) : stores.at(-1)!, op)[1] : null };
    });
    const { status } = checkLinearizable({ operations, faults: [], events: 100 }, { model: "kv" });
    counts[status]++;
    expect(status, `seed ${seed}, round ${round}`).toBe(hasOrder({}, operations) ? "valid" : "invalid");
  }
  expect(Math.min(counts.valid, counts.invalid)).toBeGreaterThan(rounds(200));
});
