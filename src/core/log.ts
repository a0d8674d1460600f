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
}

export type WaitEnding = "finished" | "stopped" | "gave up";

/**
 * How often the state of a wait is logged. Most waits end sooner. A run that is killed during a
 * longer wait has the state of that wait among its last lines.
 */
const REMINDER_MS = 10_000;
/** At most this many missing things are logged, because more would only repeat the same errors. */
const MISSING_MAX = 10;

/**
 * Logs that a wait begins, and its state at intervals. Returns the function that logs its end.
 * "stopped": the wait is no longer needed, or the run was interrupted.
 */
export function logWait(
  { log, time }: { readonly log?: Log; readonly time: Time },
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
