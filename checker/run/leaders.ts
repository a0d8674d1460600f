/** Who led a cluster when, as the database reported it or as accepted writes show it. */

import { memoize } from "../base/memoize.js";
import type { History } from "../history/operation.js";
import { columnsOf, OK } from "../history/operation-columns.js";
import { readRunRecord } from "./run-record.js";
import { classifyOperations } from "./samples.js";

/**
 * A period in which a node led. `from` and `to` are event indexes, and the times are in ns since
 * the start of the run. The end is infinite if no later report ended the period.
 */
export interface Leadership {
  readonly node: string;
  readonly from: number;
  readonly to: number;
  readonly fromTime: number;
  readonly toTime: number;
}

/**
 * The periods in which each node led, in order of their beginnings. Empty if the history does not
 * show who led.
 *
 * The database's own reports are up to half a second late. Without reports, a period lasts from the
 * first write that a node accepted to the last write that it accepted before a write failed there.
 * Such periods overlap if two nodes led at once.
 */
export const listLeaderships = memoize((history: History): readonly Leadership[] => {
  const reports = (history.run ?? []).filter(({ f }) => f === "leader");
  if (reports.length === 0) {
    return readRunRecord(history)?.writesShowLeader === true ? inferFromWrites(history) : [];
  }

  return reports.flatMap(({ value: node, index: from, time: fromTime }, i) => {
    const { index: to = Infinity, time: toTime = Infinity } = reports[i + 1] ?? {};
    return typeof node === "string" ? { node, from, to, fromTime, toTime } : [];
  });
});

function inferFromWrites(history: History): readonly Leadership[] {
  const columns = columnsOf(history);
  const { isWrite, isRejected } = classifyOperations(history);
  const periods: Leadership[] = [];

  // For each node whose latest write succeeded, the position of its current period in `periods`.
  const current = new Map<string, number>();
  for (let row = 0; row < columns.count; row++) {
    if (isWrite[row] === 0 || isRejected[row] === 1) continue;
    const { node, invoked, completed, invokedTime, completedTime } = columns.operation(row);
    if (node === null) continue;
    if (columns.type[row] !== OK) {
      current.delete(node);
      continue;
    }

    const at = current.get(node) ?? periods.length;
    const { from = invoked, fromTime = invokedTime } = periods[at] ?? {};
    periods[at] = { node, from, fromTime, to: completed!, toTime: completedTime! };
    current.set(node, at);
  }
  return periods;
}

/** The nodes that led at some time between two events. */
export const findLeaders = (history: History, from: number, to: number): readonly string[] => [
  ...new Set(
    listLeaderships(history).flatMap((one) => (one.from <= to && one.to >= from ? one.node : [])),
  ),
];
