/**
 * How a run waits, and for how long. `serving.ts` adds what a wait for the database to serve needs.
 *
 * A wait polls. Its timeout is how long it goes on without progress.
 */

import { ifKnown } from "../../checker/run/run-record.js";
import { sleepUntil } from "../../nemesis/timeout.js";
import { FAILOVER_MS, REPAIR_MS } from "../core/database.js";
import { findConvergenceLimit, findLongestLimit } from "../core/expectation.js";
import { type LoggedWait, logWait, type WaitEnding, type WaitObserver } from "../core/log.js";
import type { Run } from "./run-context.js";

/**
 * What a poll has found. It is true if what was awaited has happened. It is "progress" if that has
 * not happened but something has changed, so that the timeout begins anew.
 */
type PollResult = boolean | "progress";

const DEFAULT_PAUSE_MS = 20;

export interface Waited {
  readonly isDone: boolean;
  /** The time since the last progress, or since the beginning if there was none. */
  readonly waitedMs: number;
}

export interface Wait extends LoggedWait {
  /** How long the wait may go on without progress. It is asked again after each poll. */
  readonly timeoutMs: () => number;
  readonly poll: () => PollResult | Promise<PollResult>;
  /** The time between two polls. Default: `DEFAULT_PAUSE_MS`. */
  readonly pauseMs?: () => number;
}

/**
 * Calls `poll` until it returns true, the signal is aborted, or nothing has progressed for
 * `timeoutMs`. The last call begins after that time, so a pause of kvtest itself cannot end the
 * wait without one more poll.
 */
export async function waitFor(
  run: Pick<Run, "time" | "signal" | "log"> & { readonly observer?: WaitObserver },
  wait: Wait,
): Promise<Waited> {
  const { time, signal } = run;
  const { timeoutMs, poll, pauseMs = () => DEFAULT_PAUSE_MS } = wait;
  const logEnd = logWait(run, wait);
  let ending: WaitEnding = "stopped";

  try {
    let progressMs = time.nowMs();
    for (;;) {
      const polledMs = time.nowMs();
      const seen = !signal.aborted && (await poll());
      if (seen === "progress") progressMs = time.nowMs();

      const isDone = seen === true;
      if (isDone || signal.aborted || polledMs - progressMs >= timeoutMs()) {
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

/** The timeout of a wait whose result cannot change the verdict. */
export const SHORT_TIMEOUT_MS = 1500;
/** The least time for which a working database may show no progress. */
const PROGRESS_TIMEOUT_MS = 8000;
/** On a busy machine, a correct Consul with a failover of 3 s has needed 33 s to serve again. */
const START_MIN_MS = 30_000;
/** An election may end in a tie twice. */
export const ELECTIONS = 3;
/**
 * How long a working database may show no progress. After a partition, TCP may wait as long again
 * before it retransmits.
 *
 * @param faultMs the longest fault from which the database may still be recovering
 */
export function chooseProgressTimeout(
  { test: { timeoutMs, limits = [] }, database, tracker }: Run,
  faultMs = tracker.longestFaultMs,
): number {
  if (tracker.hasFailed) return SHORT_TIMEOUT_MS;
  const { delayMs = 0 } = database.support;
  const usualMs = PROGRESS_TIMEOUT_MS + 2 * (faultMs + delayMs);
  return Math.max(usualMs, 2 * timeoutMs, findConvergenceLimit(limits) ?? 0);
}

/** How long nodes that serve may differ, while that decides the verdict. */
export function findAgreementLimit(run: Run): number {
  const isExpected = findConvergenceLimit(run.test.limits ?? []) !== null;
  return Math.max(chooseProgressTimeout(run), isExpected ? 0 : REPAIR_MS);
}

/** How long the requests of a slow walk wait for their answers, while its faults last. */
export const choosePatience = ({ timeoutMs }: Run["test"]): number =>
  Math.max(PROGRESS_TIMEOUT_MS, 2 * timeoutMs);

/** How long a wait for the database to serve again goes on. It is short once the run has failed. */
export const chooseRecoveryTimeout = (run: Run): number =>
  run.tracker.hasFailed ? SHORT_TIMEOUT_MS : findRecoveryLimit(run);

/** The time of a failover: as it was measured, or else as it was stated or is common. */
export const findFailoverMs = ({ baseline, database }: Run): number =>
  ifKnown(baseline.failover)?.ms ?? database.tolerance.failoverMs ?? FAILOVER_MS;

/** What the time of a recovery follows from. All times are in ms, and 0 if there is none. */
export interface RecoveryFacts {
  /** What `readyWithin` of the definition allows. */
  readonly readyWithinMs: number;
  /** How long this cluster took from its first start until it served. */
  readonly firstStartMs: number;
  readonly failoverMs: number;
  readonly longestCutMs: number;
  /** The longest time that the test allows for two requests, an outage or the convergence. */
  readonly allowedMs: number;
}

/** The time for a node to start. A restart has more to load than the first start. */
const computeStartLimit = (facts: Pick<RecoveryFacts, "readyWithinMs" | "firstStartMs">): number =>
  Math.max(START_MIN_MS, facts.readyWithinMs, 2 * facts.firstStartMs);

/**
 * The one rule for how long a store may take to serve again, in whole seconds. Its nodes may have to
 * start, and then to hold elections. TCP doubles the pause between its retransmissions, so after a
 * partition it may stay silent for as long again (RFC 6298, section 5.5).
 *
 * The times are added. With a large factor, one slow election would turn the limit into minutes.
 */
export function computeRecoveryLimit(facts: RecoveryFacts): number {
  const usualMs = computeStartLimit(facts) + ELECTIONS * facts.failoverMs;
  return 1000 * Math.ceil((Math.max(usualMs, facts.allowedMs) + facts.longestCutMs) / 1000);
}

function listRecoveryFacts(run: Run): RecoveryFacts {
  const { test, tracker, database, firstStartMs = 0 } = run;
  const expectedMs = findLongestLimit(test.limits ?? [], [
    "recovery",
    "outage",
    "converges within",
  ]);
  return {
    readyWithinMs: database.tolerance.readyWithinMs ?? 0,
    firstStartMs,
    failoverMs: findFailoverMs(run),
    longestCutMs: tracker.longestCutMs,
    allowedMs: Math.max(2 * test.timeoutMs, expectedMs ?? 0),
  };
}

/** How long a node may take to start again. */
export const findStartLimit = (run: Run): number => computeStartLimit(listRecoveryFacts(run));

/** How long the database may take to serve again. It does not change while no fault is in effect. */
export const findRecoveryLimit = (run: Run): number =>
  run.test.recoveryTimeoutMs ?? computeRecoveryLimit(listRecoveryFacts(run));
