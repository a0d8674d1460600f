/** Who led a cluster when, as the database reported it. */

import { memoize } from "../base/memoize.js";
import type { History } from "../history/operation.js";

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
 * show who led. The database's reports are up to half a second late.
 */
export const listLeaderships = memoize((history: History): readonly Leadership[] => {
  const reports = (history.run ?? []).filter(({ f }) => f === "leader");
  return reports.flatMap(({ value: node, index: from, time: fromTime }, i) => {
    const { index: to = Infinity, time: toTime = Infinity } = reports[i + 1] ?? {};
    return typeof node === "string" ? { node, from, to, fromTime, toTime } : [];
  });
});

/** The periods that began when the database reported another leader than before. */
export const listLeaderChanges = (history: History): readonly Leadership[] =>
  listLeaderships(history).filter(({ node }, i, all) => i > 0 && node !== all[i - 1]!.node);
