/** What all calls of the library that start clusters have in common. */

import type { RunObserver } from "../core/observer.js";
import { speakToProgram } from "../core/option.js";
import { type CallOptions, collectWarnings } from "./options.js";

/** A call that has not ended. */
export interface OpenCall {
  /** Interrupts it like its signal, and resolves when its clusters have ended. */
  readonly stop: () => Promise<void>;
}

const openCalls = new Set<OpenCall>();

/** The calls of this process that have not ended, so that a test framework can stop them. */
export const listOpenCalls = (): readonly OpenCall[] => [...openCalls];

export interface CallContext {
  readonly observer: RunObserver;
  /** The warnings and notes that the observer has got. */
  readonly warnings: ReadonlySet<string>;
  /** Gives the signal that stops the work. The options must have been validated by then. */
  readonly createSignal: () => AbortSignal;
}

/**
 * Does the work of a call, which is among the open ones meanwhile.
 * @param caller decides whether the errors name flags or options
 */
export async function makeCall<Result>(
  options: CallOptions,
  caller: "command line" | "program",
  work: (context: CallContext) => Promise<Result>,
): Promise<Result> {
  const { observer, warnings } = collectWarnings(options.observer);

  const stopped = new AbortController();
  const createSignal = (): AbortSignal =>
    options.signal ? AbortSignal.any([stopped.signal, options.signal]) : stopped.signal;
  const begin = (): Promise<Result> => work({ observer, warnings, createSignal });
  const working = caller === "program" ? speakToProgram(begin) : begin();
  const call: OpenCall = {
    async stop() {
      stopped.abort();
      await Promise.allSettled([working]);
    },
  };

  openCalls.add(call);
  try {
    return await working;
  } finally {
    openCalls.delete(call);
  }
}
