/** The monotonic and the wall clock time that every input of a core carries. */

import { emulatedClockSkew } from "./hardware.js";
import type { Now } from "./protocol/protocol.js";

/** The wall clock minus the monotonic clock, as last corrected by `wallClock`. */
let offsetMs = 0;

export function now(): Now {
  const nowMs = performance.now();
  return { nowMs, clockMs: skewed(wallClock(nowMs, Date.now())) };
}

/** Applies the emulated offset and rate of the wall clock. */
function skewed(trueMs: number): number {
  const clock = emulatedClockSkew();
  if (clock === null) return trueMs;
  return trueMs + clock.offsetMs + (clock.rate - 1) * (trueMs - clock.sinceMs);
}

/**
 * `Date.now()` has a resolution of 1 ms, but a node performs several writes within one. The
 * fraction therefore comes from the monotonic clock. It is corrected whenever the two disagree
 * about the millisecond, so that it follows every jump of the wall clock.
 */
function wallClock(nowMs: number, dateMs: number): number {
  const estimateMs = nowMs + offsetMs;
  if (estimateMs >= dateMs && estimateMs < dateMs + 1) return estimateMs;

  const correctedMs = estimateMs < dateMs ? dateMs : dateMs + 0.999;
  offsetMs = correctedMs - nowMs;
  return correctedMs;
}
