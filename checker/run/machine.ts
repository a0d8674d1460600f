/** Decides whether kvtest's own machine explains why the database missed a deadline or a node failed. */

import type { RunRecord } from "./run-record.js";

export const DISK_FULL = "the disk of the run was full; free some space, or choose another disk with --out";

/**
 * Why the event that ended a wait of `waitedMs` proves nothing against the database: the disk was full, or kvtest's timers were
 * overdue for more than half of that time. Null: neither is the case. A contradiction between operations never has such an excuse.
 */
export function blameMachine(
  { diskFullAt, late }: RunRecord,
  { index, time, waitedMs }: { readonly index: number; readonly time: number; readonly waitedMs: number },
): string | null {
  if (diskFullAt !== null && diskFullAt < index) return DISK_FULL;
  const endMs = time / 1e6;
  const overlaps = late.map(({ time: firedNs, ms }) => {
    const firedMs = firedNs / 1e6;
    return Math.max(0, Math.min(firedMs, endMs) - Math.max(firedMs - ms, endMs - waitedMs));
  });
  const lateMs = overlaps.reduce((sum, ms) => sum + ms, 0);
  if (2 * lateMs <= waitedMs) return null;
  return `the machine was too busy to run kvtest for ${(lateMs / 1000).toFixed(0)} s of that time`;
}
