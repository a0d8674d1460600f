/** Which checker counts the lost writes, and when that count is an answer. */

import { expect, test } from "vitest";
import { countLostWrites, scoreLostWrites } from "../../../checker/run/lost-writes.js";
import { formatAnswer, type LostWrites, type Result } from "../../../checker/verdict.js";

const found = (checker: string, count?: number): Result => ({
  checker,
  status: "valid",
  because: "",
  witness: [],
  lostWrites: count === undefined ? undefined : { count, possibly: 0 },
});

test("the checker of the workload counts the losses rather than the comparison of replicas", () => {
  expect(
    countLostWrites([found("converges", 5), found("logs"), found("set", 0)], true)?.count,
  ).toBe(0);
  expect(countLostWrites([found("counter"), found("converges", 5)], true)?.count).toBe(5);
});

test("without the final reads, the workload can prove a loss, but not that there is none", () => {
  expect(countLostWrites([found("set", 2)], false)?.count).toBe(2);
  expect(countLostWrites([found("set", 0)], false)).toBeNull();
});

test.each<[string, string, LostWrites | null]>([
  ["? the final state is not known", "unknown", null],
  ["? no acknowledged write was read back", "unknown", { count: 0, possibly: 0, total: 0 }],
  ["? the last reads lack 2 writes, but may have been stale", "unknown", { count: 0, possibly: 2 }],
  ["none of 9 writes that nothing overwrote", "valid", { count: 0, possibly: 0, total: 9 }],
  [
    "2 of 9 writes that no surviving write overwrote",
    "invalid",
    { count: 2, possibly: 0, total: 9 },
  ],
  [
    "2 or more; the final values do not show each write",
    "invalid",
    { count: 2, possibly: 0, invoked: [] },
  ],
  ["2 of the acknowledged writes", "invalid", { count: 2, possibly: 0, invoked: [4, 6] }],
  ["1,204 of the acknowledged writes", "invalid", { count: 1204, possibly: 0 }],
  [
    "1 of the acknowledged writes; the last reads lack 2 more writes, but may have been stale",
    "invalid",
    { count: 1, possibly: 2 },
  ],
])("the row of lost writes says: %s", (text, status, lost) => {
  const row = scoreLostWrites(lost);

  expect([`${formatAnswer(row)} ${row.detail}`, row.status]).toEqual([text, status]);
});
