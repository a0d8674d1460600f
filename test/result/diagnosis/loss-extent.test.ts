/** How large a loss is. In the pictures, x is a lost write, o one that has survived, and | a fault. */

import { expect, test } from "vitest";
import { measureLoss } from "../../../src/result/diagnosis/loss-extent.js";
import { begin, recordRun, write } from "../report/failed-walk.js";

test.each([
  ["the last two writes before each restart", "ooxx|ooxx|ooxx|o", 2, false],
  ["the last two writes, which at first are all", "xx|ooxx|o", 2, false],
  ["all writes before the last restart", "xx|xx|xx|o", 6, true],
  ["every other write before a restart", "xoxoxox|o", 4, false],
  ["all writes, one of which (w) was overwritten", "xw|xx|o", 3, true],
])(
  "a store that loses %s (%s) has lost %i at once, and all that it had: %s",
  (_, picture, count, isTotal) => {
    const marks = picture.split("");
    const nameKey = (i: number): string => `k${marks[i] === "w" ? marks.length - 1 : i}`;
    const { history } = recordRun(
      marks.map((mark, i) => (mark === "|" ? begin(`kill ${i}`, {}) : write("n1", nameKey(i), i))),
    );
    const invoked = history.operations
      .filter(({ value }) => marks[Number(value)] === "x")
      .map((op) => op.invoked);

    const unsettled = { count: invoked.length, possibly: 0, invoked };

    expect(measureLoss(history, { ...unsettled, total: marks.length })).toEqual({
      lost: count,
      isTotal,
    });
    // Without a read-back, the other writes may be lost too.
    expect(measureLoss(history, unsettled).isTotal).toBe(isTotal || undefined);
  },
);
