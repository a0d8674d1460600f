/** A violation costs about as much as a pass. Work is counted in calls of the model. */

import { expect, test } from "vitest";
import { minimize } from "../../../checker/base/minimize.js";
import { checkLinearizable } from "../../../checker/check-linearizable.js";
import { strongestConsistency } from "../../../checker/consistency/strongest.js";
import type { History, Operation } from "../../../checker/history/operation.js";
import { pairEvents } from "../../../checker/history/pair.js";
import { INCONSISTENT } from "../../../checker/model/model.js";
import { defineModel } from "../../../checker/model/user.js";
import { longTest } from "../../support/long-tests.js";

/**
 * One client writes 1, 2, ... to each key and reads it back. `stale`: the last read of each key is
 * one behind.
 */
const countUp = (writes: number, { keys = 1, stale = false }): History =>
  pairEvents(
    Array.from(
      { length: keys * writes },
      (_, i) => [`k${Math.floor(i / writes)}`, 1 + (i % writes)] as const,
    )
      .flatMap(([key, n]) => [
        { key, type: "invoke", f: "write", value: n } as const,
        { key, type: "ok", f: "write", value: n } as const,
        { key, type: "invoke", f: "read", value: null } as const,
        { key, type: "ok", f: "read", value: stale && n === writes ? n - 1 : n } as const,
      ])
      .map((event, index) => ({ ...event, index, time: index, process: 0 })),
  );

function countCalls(history: History): { readonly status: string; readonly calls: number } {
  let calls = 0;
  const model = defineModel<number>({
    name: "counter",
    init: 0,
    step: (count, { f, result }: Operation) => {
      calls++;
      if (f === "write") return count + 1;
      return result === count ? count : INCONSISTENT;
    },
    readonly: ({ f }) => (calls++, f === "read"),
    partition: ({ key }) => key,
  });
  return { status: checkLinearizable(history, { model }).status, calls };
}

longTest.each([1, 10])("explaining %i keys that cannot be shortened has one budget", (keys) => {
  const valid = countCalls(countUp(10_000 / keys, { keys }));
  const invalid = countCalls(countUp(10_000 / keys, { keys, stale: true }));
  expect([valid.status, invalid.status]).toEqual(["valid", "invalid"]);
  // Each stage of an explanation asks the model about every operation a few times.
  expect(invalid.calls).toBeLessThan(15 * valid.calls);
});

test("shrinking stops with its budget", () => {
  const budget = { left: 3 };
  const items = Array.from({ length: 100 }, (_, i) => i);
  expect(
    minimize(items, (rest) => (budget.left--, rest.includes(99) ? rest : null), budget).length,
  ).toBeGreaterThan(1);
  expect(budget.left).toBe(0);
});

test("models that nobody expects are left undecided if one pass exceeds the budget", () => {
  const history = countUp(100, { stale: true });
  const options = { stepsMax: 10_000, linearizable: checkLinearizable(history) };
  expect(strongestConsistency(history, options).violated).toContain("causal");
  expect(strongestConsistency(history, { ...options, isInformational: true })).toMatchObject({
    holds: [],
    violated: ["linearizable"],
  });
});

test("a violation in a long history is announced before it is explained", () => {
  const countAnnouncements = (history: History): number => {
    let count = 0;
    checkLinearizable(history, { onViolation: () => count++ });
    return count;
  };
  expect(countAnnouncements(countUp(5000, { stale: true }))).toBe(1);
  expect(countAnnouncements(countUp(10, { stale: true }))).toBe(0);
});
