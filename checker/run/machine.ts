/**
 * Decides whether kvtest's own machine explains why the database missed a deadline or a node
 * failed.
 */

import type { ExcuseReason } from "./excuses.js";
import type { TimeRange } from "./performance-details.js";
import type { RunRecord, WaitLoad } from "./run-record.js";

/** The event that has ended a wait: its index, and its time in ns. */
interface EndedWait extends WaitLoad {
  readonly index: number;
  readonly time: number;
  readonly waitedMs: number;
}

/** The excuse for one event, and what was measured, in words. */
export interface Blame {
  readonly reason: ExcuseReason;
  readonly why: string;
}

/**
 * Explains why the event that ended a wait of `waitedMs` proves nothing against the database.
 * The nodes could not write, or for more than half of the wait, kvtest's timers were overdue or a node
 * got no processor. Returns null if none of that is the case. A contradiction between operations
 * never has such an excuse.
 */
export function blameMachine(
  { unwritable, late }: Pick<RunRecord, "unwritable" | "late">,
  { index, time, starvedShare = 0, ...wait }: EndedWait,
): Blame | null {
  if (unwritable !== null && unwritable.index < index) return unwritable;
  if (isStarved(starvedShare)) {
    const why = `the machine was so busy that a node waited for a processor for ${(100 * starvedShare).toFixed(0)} % of that time`;
    return { reason: "busy-machine", why };
  }

  const waitedMs = wait.aloneMs ?? wait.waitedMs;
  const lateMs = measureLag(late, { fromMs: time / 1e6 - waitedMs, toMs: time / 1e6 });
  if (2 * lateMs <= waitedMs) return null;
  const why = `the machine was too busy to run kvtest for ${(lateMs / 1000).toFixed(0)} s of that time`;
  return { reason: "busy-machine", why };
}

/** Whether a node that waited for a processor for this share of the time had no fair chance. */
export const isStarved = (share: number): boolean => 2 * share > 1;

/** For how many milliseconds of this time kvtest's timers were overdue. */
export const measureLag = (late: RunRecord["late"], { fromMs, toMs }: TimeRange): number =>
  late.reduce((sum, { time, ms }) => {
    // A timer was overdue from `firedMs - ms` until it fired. Add the overlap with the range.
    const firedMs = time / 1e6;
    return sum + Math.max(0, Math.min(firedMs, toMs) - Math.max(firedMs - ms, fromMs));
  }, 0);

/** The interval of the timer that notices stalls. Their ends are known only to within this time. */
export const TICK_MS = 100;
