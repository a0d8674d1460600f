/** How the parts of a run write to kvtest's own log. */

import { shortenFiller } from "../../checker/edge-cases.js";
import type { Time } from "../../nemesis/time.js";
import { shorten } from "./exchange-text.js";

/**
 * Writes one line, and never throws. `facts` is plain data, in which secrets are hidden later.
 * Operations belong into the history, and not here.
 */
export type Log = (message: string, facts?: object, level?: "info" | "warn" | "error") => void;

/** How far a wait has come. */
export interface WaitState {
  /** The number of nodes, writes or other things that are there. */
  readonly done: number;
  /** How many are needed, if that is known in advance. */
  readonly of?: number;
  /** The nodes or services that keep the wait from ending, with their errors. */
  readonly missing: readonly string[];
}

/** The state of a wait for so many things, of which these are missing. */
export const countMissing = (of: number, missing: readonly string[]): WaitState => ({
  done: of - missing.length,
  of,
  missing,
});

export interface LoggedWait {
  /** What is waited for. In the log it follows the words "waiting for". */
  readonly what: string;
  readonly describe: () => WaitState;
  /** How long the wait may go on without progress. */
  readonly timeoutMs: () => number;
}

/** Shows to the user what a run waits for. */
export interface WaitObserver {
  /**
   * Called each second while the run waits for `what`, such as "a leader". It gives up after
   * `timeoutMs` without progress.
   */
  waitContinues(what: string, timeoutMs: number): void;
  /** Called at the end of a wait for which `waitContinues` was called. */
  waitEnded(what: string): void;
}

interface WaitContext {
  readonly time: Time;
  readonly log?: Log;
  readonly observer?: WaitObserver;
}

export type WaitEnding = "finished" | "stopped" | "gave up";

/**
 * How often the state of a wait is logged. Most waits end sooner. A run that is killed during a
 * longer wait has the state of that wait among its last lines.
 */
const REMINDER_MS = 10_000;
/** At most this many missing things are logged, because more would only repeat the same errors. */
const MISSING_MAX = 10;

/** How often the observer hears of a wait. Nobody could read about a shorter one. */
const NOTIFY_MS = 1000;

/**
 * Reports a wait to the log and to the observer. Returns the function that reports its end.
 * "stopped": the wait is no longer needed, or the run was interrupted.
 */
export function logWait(context: WaitContext, wait: LoggedWait): (ending: WaitEnding) => void {
  const { time, observer } = context;
  const logEnd = logStates(context, wait);
  if (observer === undefined) return logEnd;

  let hasNotified = false;
  const notify = (): void => {
    hasNotified = true;
    observer.waitContinues(wait.what, wait.timeoutMs());
    cancel = time.after(NOTIFY_MS, notify);
  };
  let cancel = time.after(NOTIFY_MS, notify);

  return (ending) => {
    cancel();
    if (hasNotified) observer.waitEnded(wait.what);
    logEnd(ending);
  };
}

/** Logs that a wait begins, and its state at intervals. Returns the function that logs its end. */
function logStates(
  { log, time }: WaitContext,
  { what, describe }: LoggedWait,
): (ending: WaitEnding) => void {
  if (log === undefined) return () => undefined;
  const startMs = time.nowMs();
  const measure = () => ({ tookMs: Math.round(time.nowMs() - startMs) });
  const readState = (): WaitState => {
    const { missing, ...counts } = describe();
    const shown = missing.slice(0, MISSING_MAX).map((text) => shorten(shortenFiller(text)));
    return { ...counts, missing: shown };
  };

  let state = readState();
  log(`waiting for ${what}`, state);

  const remind = (): void => {
    const doneBefore = state.done;
    state = readState();
    const level = state.done > doneBefore ? "info" : "warn";
    log(`still waiting for ${what}`, { ...measure(), ...state }, level);
    cancel = time.after(REMINDER_MS, remind);
  };
  let cancel = time.after(REMINDER_MS, remind);

  return (ending) => {
    cancel();
    const facts = ending === "finished" ? measure() : { ...measure(), ...readState() };
    log(`${ending} waiting for ${what}`, facts, ending === "gave up" ? "warn" : "info");
  };
}
