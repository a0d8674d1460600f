/**
 * The one way in which a run waits for the database, and how long it does so.
 *
 * A wait polls: each poll is a look. Its patience is how long it goes on without progress. To
 * accuse the database is to report that it did not recover, which needs the longest patience.
 */

import { ifKnown, type Service } from "../../checker/run/run-record.js";
import { describeFailure } from "../../checker/run/services.js";
import { sleepUntil } from "../../nemesis/timeout.js";
import { FAILOVER_MS } from "../core/database.js";
import { shorten } from "../core/exchange-text.js";
import { findConvergenceLimit } from "../core/expectation.js";
import { type LoggedWait, logWait, type WaitEnding, type WaitObserver } from "../core/log.js";
import type { Run } from "./run-context.js";

/**
 * What a look has found. It is true if what was awaited has happened. It is "progress" if that has
 * not happened but something has changed, so that the timeout begins anew.
 */
type Sighting = boolean | "progress";

const DEFAULT_PAUSE_MS = 20;

export interface Waited {
  readonly isDone: boolean;
  /** The time since the last progress, or since the beginning if there was none. */
  readonly waitedMs: number;
}

interface Wait extends LoggedWait {
  /** How long the wait may go on without progress. It is asked again after each look. */
  readonly patienceMs: () => number;
  readonly look: () => Sighting | Promise<Sighting>;
  /** The time between two looks. Default: `DEFAULT_PAUSE_MS`. */
  readonly pauseMs?: () => number;
}

/**
 * Calls `look` until it returns true, the signal is aborted, or nothing has progressed for
 * `patienceMs`. The last call begins after that time, so a pause of kvtest itself cannot end the
 * wait without one more look.
 */
export async function waitFor(
  run: Pick<Run, "time" | "signal" | "log"> & { readonly observer?: WaitObserver },
  wait: Wait,
): Promise<Waited> {
  const { time, signal } = run;
  const { patienceMs, look, pauseMs = () => DEFAULT_PAUSE_MS } = wait;
  const logEnd = logWait(run, wait);
  let ending: WaitEnding = "stopped";

  try {
    let progressMs = time.nowMs();
    for (;;) {
      const lookedMs = time.nowMs();
      const seen = !signal.aborted && (await look());
      if (seen === "progress") progressMs = time.nowMs();

      const isDone = seen === true;
      if (isDone || signal.aborted || lookedMs - progressMs >= patienceMs()) {
        if (isDone) ending = "finished";
        else if (!signal.aborted) ending = "gave up";
        return { isDone, waitedMs: Math.round(time.nowMs() - progressMs) };
      }
      await sleepUntil(time.nowMs() + pauseMs(), signal, time);
    }
  } finally {
    logEnd(ending);
  }
}

/** Describes each service that no client has got since the faults were reverted, with its error. */
export const listUnserved = ({ tracker }: Run, services: readonly Service[]): readonly string[] =>
  services
    .filter((service) => !tracker.sinceReverted.serves(service))
    .map((service) => {
      const failure = tracker.sinceReverted.findFailure(service);
      if (failure !== null) return describeFailure({ ...service, error: failure.error });
      return `the first ${service.kind} at ${service.node ?? "any node"}`;
    });

/** The timeout of a wait whose result cannot change the verdict. */
export const SHORT_PATIENCE_MS = 1500;
/** The least time for which a working database may show no progress. */
const PROGRESS_PATIENCE_MS = 8000;
/** Most databases serve again within this time after a fault. */
const USUAL_RECOVERY_MS = 30_000;
/** Healthy databases have needed a minute, so an accusation waits for three times as long. */
const SLOWEST_RECOVERY_MS = 180_000;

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

/**
 * How long the database may take to serve again after its faults. `mayAccuse` says whether it
 * counts as broken if it takes longer.
 */
export const chooseRecoveryPatience = (run: Run, mayAccuse = false): number =>
  run.tracker.hasFailed ? SHORT_PATIENCE_MS : findRecoveryLimit(run, mayAccuse);

/**
 * How long the database may take to serve again, even if the run has failed already. A wait that
 * can end in an accusation is never shorter.
 */
export function findRecoveryLimit(run: Run, mayAccuse = true): number {
  const { test, database, tracker, baseline } = run;
  const usualMs = Math.max(
    mayAccuse ? SLOWEST_RECOVERY_MS : USUAL_RECOVERY_MS,
    10 * (ifKnown(baseline.failover)?.ms ?? database.tolerance.failoverMs ?? FAILOVER_MS),
  );
  // The requests that timed out may wait in a queue. New requests use less than half of the
  // database's rate meanwhile, so the queue takes at most twice as long as at the full rate.
  const backlogMs = (2 * 1000 * tracker.timeouts) / (baseline.rate ?? Infinity);
  return (
    test.recoveryTimeoutMs ??
    Math.max(usualMs + 2 * tracker.longestFaultMs + backlogMs, chooseProgressPatience(run))
  );
}

/**
 * Says at intervals what a long wait is for, until the returned function is called. `describeLack`
 * returns "" while nothing is lacking. If the history proves a violation already, the run gives up
 * instead, because minutes of waiting could not change its verdict.
 */
export function announceWait(
  run: Run,
  describeLack: () => string,
  limitMs?: () => number,
): () => void {
  const { time, observer } = run;
  const startMs = time.nowMs();

  const announce = (): void => {
    const lack = describeLack();
    const waited = Math.round((time.nowMs() - startMs) / 1000);
    const limit = Math.round((limitMs?.() ?? findRecoveryLimit(run)) / 1000);
    if (lack !== "" && run.hasViolation?.() === true) {
      run.refuted?.abort();
    } else if (lack !== "") {
      observer.waiting();
      observer.note(
        `kvtest: still waiting after ${waited} s (${limitMs ? "the limit" : "--recovery-timeout"} is ${limit} s): ${shorten(lack)}`,
      );
    }
    cancel = time.after(USUAL_RECOVERY_MS, announce);
  };
  let cancel = time.after(USUAL_RECOVERY_MS, announce);
  return () => cancel();
}
