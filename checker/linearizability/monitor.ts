/**
 * Monitors decide objects with distinct elements by comparing intervals, without a search.
 *
 * A monitor declines histories that it does not support, for example if an element is added twice.
 */

import type { Operation } from "../history/operation.js";
import { isLess } from "../model/containers.js";
import { checkGrowingSet, checkList } from "./list-monitor.js";
import type { MonitorAnswer } from "./monitor-answer.js";
import { checkPriorityQueue } from "./priority-monitor.js";
import { checkQueue } from "./queue-monitor.js";
import { checkSetElement } from "./set-monitor.js";
import { checkStack } from "./stack-monitor.js";

/** Takes the operations of one object in order of invocation, without failed ones. */
export type Monitor = (operations: readonly Operation[]) => MonitorAnswer;

const MONITORS: ReadonlyMap<string, Monitor> = new Map<string, Monitor>([
  ["queue", checkQueue],
  ["stack", checkStack],
  ["priority-queue", checkPriorityQueue(isLess)],
  ["max-priority-queue", checkPriorityQueue((a, b) => isLess(b, a))],
  [
    "set",
    (operations) =>
      (operations.some(({ f }) => f === "read") ? checkGrowingSet : checkSetElement)(operations),
  ],
  ["list", checkList],
]);

export const monitorOf = (model: string | null): Monitor | null =>
  MONITORS.get(model ?? "") ?? null;
