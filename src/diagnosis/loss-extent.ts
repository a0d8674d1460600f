/**
 * Measures how large a loss of writes is. The number of all lost writes would grow with the length of a
 * walk: a store that loses two at each restart would look like one that loses twenty at a single one. Pure.
 */

import { countWhile } from "../../checker/base/lists.js";
import type { History, Operation } from "../../checker/history/operation.js";
import { valueWritten } from "../../checker/model/register.js";
import type { LostWrites } from "../../checker/verdict.js";
import { isAcknowledgedWrite } from "./earlier-traits.js";

/** The most writes that were lost at once: in a row, or of those between two faults. */
export function countLostAtOnce(history: History, { count, invoked = [] }: LostWrites): number {
  // A counter does not show which of its additions are lost.
  if (invoked.length < count) return count;

  const lost = new Set(invoked);
  return Math.max(countInRow(history, lost), countBetweenFaults(history, lost));
}

/** A store that loses the last few of its writes loses most of them too, if it has had only a few. */
const TOTAL = { share: 0.8, writes: 50 };

/** Whether so many writes that were lost at once are nearly all that the store had. */
export const isTotalLoss = (lost: number, { total = Infinity }: LostWrites): boolean =>
  lost >= Math.max(TOTAL.writes, TOTAL.share * total);

function countBetweenFaults({ faults }: History, lost: ReadonlySet<number>): number {
  const begins = faults.filter(({ phase }) => phase === "begin");
  const counts = new Uint32Array(begins.length + 1);
  for (const event of lost) counts[countWhile(begins.length, (i) => begins[i]!.index < event)]!++;
  return counts.reduce((most, count) => Math.max(most, count), 0);
}

/** Only a write whose loss would have shown ends a row. */
function countInRow(history: History, lost: ReadonlySet<number>): number {
  const { operations } = history;
  const names = new Set(operations.filter(({ invoked }) => lost.has(invoked)).map(({ f }) => f));
  const lastOfKey = new Map(operations.filter(mayOverwrite).map((op) => [op.key, op]));
  const isHidden = (op: Operation): boolean =>
    mayOverwrite(op) && (lastOfKey.get(op.key) !== op || valueWritten(op) === null);

  let most = 0;
  let row = 0;
  for (const op of operations) {
    if (lost.has(op.invoked)) most = Math.max(most, ++row);
    else if (names.has(op.f) && isAcknowledgedWrite(op, history) && !isHidden(op)) row = 0;
  }
  return most;
}

const mayOverwrite = ({ f, type }: Operation): boolean =>
  (f === "write" || f === "cas") && type !== "fail";
