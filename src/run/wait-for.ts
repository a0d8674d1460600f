/** The one way in which a run waits for the database, and how long it does so. */

import type { Time } from "../../nemesis/time.js";
import { sleepUntil } from "../../nemesis/timeout.js";
import { FAILOVER_MS } from "../core/database.js";
import { findConvergenceLimit } from "../core/expectation.js";
import type { Run } from "./run-context.js";

/**
 * True: what was awaited has happened. "progress": it has not, but something changed, so the
 * patience begins anew.
 */
type Sighting = boolean | "progress";

export interface Waited {
  readonly isDone: boolean;
  /** The time since the last progress, or since the beginning if there was none. */
  readonly waitedMs: number;
}

/**
 * Calls `look` until it returns true, the signal is aborted, or nothing has progressed for
 * `patienceMs`. The last call begins after that time, so a pause of kvtest itself cannot end the
 * wait without one more look.
 */
export async function waitFor(
  { time, signal }: { readonly time: Time; readonly signal: AbortSignal },
  patienceMs: () => number,
  look: () => Sighting | Promise<Sighting>,
  pauseMs = (): number => 20,
): Promise<Waited> {
  for (let progressMs = time.nowMs(); ; ) {
    const lookedMs = time.nowMs();
    const seen = !signal.aborted && (await look());
    if (seen === "progress") progressMs = time.nowMs();
    const isOver = seen === true || signal.aborted || lookedMs - progressMs >= patienceMs();
    if (isOver) return { isDone: seen === true, waitedMs: Math.round(time.nowMs() - progressMs) };
    await sleepUntil(time.nowMs() + pauseMs(), signal, time);
  }
}

/** For a wait whose result cannot change the verdict. */
export const SHORT_PATIENCE_MS = 1500;
const PROGRESS_PATIENCE_MS = 8000;
const RECOVERY_PATIENCE_MS = 30_000;

/**
 * How long a working database may show no progress. After a partition, TCP may wait as long again
 * before it retransmits.
 */
export function chooseProgressPatience({
  test: { timeoutMs, limits = [] },
  database,
  tracker,
}: Run): number {
  if (tracker.hasFailed) return SHORT_PATIENCE_MS;
  const { delayMs = 0 } = database.support;
  const usualMs = PROGRESS_PATIENCE_MS + 2 * (tracker.longestFaultMs + delayMs);
  return Math.max(usualMs, 2 * timeoutMs, findConvergenceLimit(limits) ?? 0);
}

/** How long the database may take to serve again after its faults. */
export const chooseRecoveryPatience = (run: Run): number =>
  run.tracker.hasFailed ? SHORT_PATIENCE_MS : findRecoveryLimit(run);

/**
 * The same, whatever has happened in the run. A wait that can end in an accusation is never
 * shorter.
 */
export function findRecoveryLimit(run: Run): number {
  const { test, database, tracker, baseline } = run;
  const usualMs = Math.max(
    RECOVERY_PATIENCE_MS,
    10 * (database.campaign.failoverMs ?? FAILOVER_MS),
  );
  // The requests that timed out may wait in a queue. New ones take less than half of the rate
  // meanwhile.
  const backlogMs = (2 * 1000 * tracker.timeouts) / (baseline.rate ?? Infinity);
  return (
    test.recoveryTimeoutMs ??
    Math.max(usualMs + 2 * tracker.longestFaultMs + backlogMs, chooseProgressPatience(run))
  );
}
