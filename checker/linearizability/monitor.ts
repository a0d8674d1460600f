/**
 * Monitors decide objects with distinct elements by comparing intervals, without a search.
 *
 * A monitor declines histories that it does not support, for example if an element is added twice
 * or a result is unknown.
 */

import type { Operation } from "../history/operation.js";
import { checkGrowingSet, checkList } from "./list-monitor.js";
import type { MonitorAnswer } from "./monitor-answer.js";
import { checkQueue } from "./queue-monitor.js";
import { checkSetElement } from "./set-monitor.js";
import { checkStack } from "./stack-monitor.js";

/** Takes the operations of one object in order of invocation, without failed ones. */
export type Monitor = (operations: readonly Operation[]) => MonitorAnswer;

const MONITORS: ReadonlyMap<string, Monitor> = new Map<string, Monitor>([
  ["queue", checkQueue],
  ["stack", checkStack],
  [
    "set",
    (operations) =>
      (operations.some(({ f }) => f === "read") ? checkGrowingSet : checkSetElement)(operations),
  ],
  ["list", checkList],
]);

export const monitorOf = (model: string | null): Monitor | null =>
  MONITORS.get(model ?? "") ?? null;
