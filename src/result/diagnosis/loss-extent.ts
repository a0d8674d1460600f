/**
 * Measures how large a loss of writes is. The number of all lost writes would grow with the length of a
 * walk: a store that loses two at each restart would look like one that loses twenty at a single one. Pure.
 */

import { countWhile } from "../../../checker/base/lists.js";
import type { History, Operation } from "../../../checker/history/operation.js";
import { valueWritten } from "../../../checker/model/register.js";
import { listTrials } from "../../../checker/run/run-record.js";
import type { LostWrites } from "../../../checker/verdict.js";
import { isAcknowledgedWrite } from "./earlier-traits.js";

export interface Extent {
  /** The most writes that were lost at once: in a row, or of those between two faults. */
  readonly lost: number;
  /**
   * Whether no older write has survived, so that the bug may have lost more, had there been more. Absent if
   * the older ones were not all read again.
   */
  readonly isTotal?: boolean;
}

export function measureLoss(history: History, { count, total, invoked = [] }: LostWrites): Extent {
  // A counter does not show which of its additions are lost.
  if (invoked.length < count) return { lost: count };

  const events = new Set(invoked);
  const rows = countRows(history, events, 0);
  const lost = rows.reduce((most, row) => Math.max(most, row), countBetweenFaults(history, events));
  const hasLostAll = ([first, ...later]: readonly number[]): boolean =>
    first === lost && later.every((row) => row < lost);
  if (hasLostAll(rows)) return { lost, isTotal: true };

  // A trial reads back only its own keys for certain.
  const earliest = invoked.reduce((least, event) => Math.min(least, event), Infinity);
  const { from = 0 } = listTrials(history).findLast((trial) => trial.from <= earliest) ?? {};
  const hasSurvivor = total !== undefined && !hasLostAll(countRows(history, events, from));
  return hasSurvivor ? { lost, isTotal: false } : { lost };
}

function countBetweenFaults({ faults }: History, lost: ReadonlySet<number>): number {
  const begins = faults.filter(({ phase }) => phase === "begin");
  const counts = new Uint32Array(begins.length + 1);
  for (const event of lost) counts[countWhile(begins.length, (i) => begins[i]!.index < event)]!++;
  return counts.reduce((most, count) => Math.max(most, count), 0);
}

/** From an event on, the numbers of lost writes before, between and after those that have survived, and whose loss would have shown. */
function countRows(history: History, lost: ReadonlySet<number>, from: number): readonly number[] {
  const { operations } = history;
  const names = new Set(operations.filter(({ invoked }) => lost.has(invoked)).map(({ f }) => f));
  const lastOfKey = new Map(operations.filter(mayOverwrite).map((op) => [op.key, op]));
  const isHidden = (op: Operation): boolean =>
    mayOverwrite(op) && (lastOfKey.get(op.key) !== op || valueWritten(op) === null);

  const rows = [0];
  for (const op of operations.filter(({ invoked }) => invoked >= from)) {
    if (lost.has(op.invoked)) rows[rows.length - 1]!++;
    else if (names.has(op.f) && isAcknowledgedWrite(op, history) && !isHidden(op)) rows.push(0);
  }
  return rows;
}

const mayOverwrite = ({ f, type }: Operation): boolean =>
  (f === "write" || f === "cas") && type !== "fail";
