/** Timeouts and polling. One operation that hangs must not block the repair of the others. */

import { REAL_TIME, type Time } from "./time.js";

/** The work has not ended in time, and may still take effect. */
export class TimeoutError extends Error {}

/** Rejects if `work` takes longer than `boundMs`. The work itself is not cancelled. */
export async function withTimeout<T>(boundMs: number, what: string, work: Promise<T>): Promise<T> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<never>((_, reject) => {
    timer = setTimeout(
      () => reject(new TimeoutError(`${what} took longer than ${boundMs} ms`)),
      boundMs,
    );
  });
  try {
    return await Promise.race([work, late]);
  } finally {
    clearTimeout(timer);
  }
}

export const sleep = (ms: number, time: Time): Promise<void> =>
  new Promise((resolve) => void time.after(ms, resolve));

/**
 * Calls `question` every `everyMs` until it returns something other than null; returns null after
 * `boundMs`.
 */
export async function poll<T>(
  boundMs: number,
  question: () => Promise<T | null>,
  time: Time = REAL_TIME,
  everyMs = 5,
): Promise<T | null> {
  const endMs = time.nowMs() + boundMs;
  for (;;) {
    const answer = await question();
    if (answer !== null || time.nowMs() >= endMs) return answer;
    await sleep(everyMs, time);
  }
}

/**
 * Resolves to true at `timeMs`, which may be infinite, or to false as soon as the signal aborts.
 */
export const sleepUntil = (
  timeMs: number,
  signal: AbortSignal,
  time: Time = REAL_TIME,
): Promise<boolean> => startTimer(timeMs, signal, time).ended;

/** Like `sleepUntil`, with a function that ends the wait as the signal would. */
export function startTimer(
  timeMs: number,
  signal: AbortSignal,
  time: Time,
): { readonly ended: Promise<boolean>; readonly end: () => void } {
  if (signal.aborted) return { ended: Promise.resolve(false), end: () => undefined };

  let finish: (isOver: boolean) => void;
  const end = (): void => finish(false);
  const cancel = timeMs === Infinity ? null : time.after(timeMs - time.nowMs(), () => finish(true));
  const ended = new Promise<boolean>((resolve) => {
    finish = (isOver) => {
      cancel?.();
      signal.removeEventListener("abort", end);
      resolve(isOver);
    };
  });
  signal.addEventListener("abort", end);
  return { ended, end };
}
