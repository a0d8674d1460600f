/**
 * Measures how large a loss of writes is. The number of all lost writes would grow with the length of a
 * walk: a store that loses two at each restart would look like one that loses twenty at a single one. Pure.
 */

import { countWhile } from "../../checker/base/lists.js";
import type { History, Operation } from "../../checker/history/operation.js";
import { valueWritten } from "../../checker/model/register.js";
import type { LostWrites } from "../../checker/verdict.js";
import { isAcknowledgedWrite } from "./earlier-traits.js";

export interface Extent {
  /** The most writes that were lost at once: in a row, or of those between two faults. */
  readonly lost: number;
  /** Set if no older write has survived. The bug may then have lost more, had there been more. */
  readonly isTotal?: boolean;
}

export function measureLoss(history: History, { count, invoked = [] }: LostWrites): Extent {
  // A counter does not show which of its additions are lost.
  if (invoked.length < count) return { lost: count };

  const events = new Set(invoked);
  const [first = 0, ...later] = countRows(history, events);
  const others = later.reduce((most, row) => Math.max(most, row), 0);
  const lost = Math.max(first, others, countBetweenFaults(history, events));
  return first === lost && first > others ? { lost, isTotal: true } : { lost };
}

function countBetweenFaults({ faults }: History, lost: ReadonlySet<number>): number {
  const begins = faults.filter(({ phase }) => phase === "begin");
  const counts = new Uint32Array(begins.length + 1);
  for (const event of lost) counts[countWhile(begins.length, (i) => begins[i]!.index < event)]!++;
  return counts.reduce((most, count) => Math.max(most, count), 0);
}

/** The numbers of lost writes before, between and after those that have survived, and whose loss would have shown. */
function countRows(history: History, lost: ReadonlySet<number>): readonly number[] {
  const { operations } = history;
  const names = new Set(operations.filter(({ invoked }) => lost.has(invoked)).map(({ f }) => f));
  const lastOfKey = new Map(operations.filter(mayOverwrite).map((op) => [op.key, op]));
  const isHidden = (op: Operation): boolean =>
    mayOverwrite(op) && (lastOfKey.get(op.key) !== op || valueWritten(op) === null);

  const rows = [0];
  for (const op of operations) {
    if (lost.has(op.invoked)) rows[rows.length - 1]!++;
    else if (names.has(op.f) && isAcknowledgedWrite(op, history) && !isHidden(op)) rows.push(0);
  }
  return rows;
}

const mayOverwrite = ({ f, type }: Operation): boolean =>
  (f === "write" || f === "cas") && type !== "fail";
