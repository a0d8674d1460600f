/**
 * Decides whether kvtest's own machine explains why the database missed a deadline or a node
 * failed.
 */

import type { TimeRange } from "./performance-details.js";
import type { RunRecord } from "./run-record.js";

/**
 * Explains why the event that ended a wait of `waitedMs` proves nothing against the database.
 * Either the nodes could not write, or kvtest's timers were overdue for more than half of the wait.
 * Returns null if neither is the case. A contradiction between operations never has such an excuse.
 */
export function blameMachine(
  { unwritable, late }: RunRecord,
  {
    index,
    time,
    waitedMs,
  }: { readonly index: number; readonly time: number; readonly waitedMs: number },
): string | null {
  if (unwritable !== null && unwritable.index < index) return unwritable.why;

  const lateMs = measureLag(late, { fromMs: time / 1e6 - waitedMs, toMs: time / 1e6 });
  if (2 * lateMs <= waitedMs) return null;
  return `the machine was too busy to run kvtest for ${(lateMs / 1000).toFixed(0)} s of that time`;
}

/** For how many milliseconds of this time kvtest's timers were overdue. */
export const measureLag = (late: RunRecord["late"], { fromMs, toMs }: TimeRange): number =>
  late.reduce((sum, { time, ms }) => {
    // A timer was overdue from `firedMs - ms` until it fired. Add the overlap with the range.
    const firedMs = time / 1e6;
    return sum + Math.max(0, Math.min(firedMs, toMs) - Math.max(firedMs - ms, fromMs));
  }, 0);

/** The interval of the timer that notices stalls. Their ends are known only to within this time. */
export const TICK_MS = 100;
