/**
 * The monotonic and the wall clock time that every input of a protocol core (see
 * protocol/protocol.ts) carries.
 */

import { emulatedClockSkew } from "./hardware.js";
import type { Now } from "./protocol/protocol.js";

/** The wall clock minus the monotonic clock, as last corrected by `wallClock`. */
let offsetMs = 0;

export function now(): Now {
  const nowMs = performance.now();
  return { nowMs, clockMs: skewed(wallClock(nowMs, Date.now())) };
}

/** Applies the emulated offset and speed of the wall clock. */
function skewed(trueMs: number): number {
  const clock = emulatedClockSkew();
  if (clock === null) return trueMs;
  return trueMs + clock.offsetMs + (clock.rate - 1) * (trueMs - clock.sinceMs);
}

/**
 * Returns the wall clock with a fraction. `Date.now()` has a resolution of 1 ms, but a node
 * performs several writes within a millisecond. The fraction therefore comes from the monotonic
 * clock. The offset between the two clocks is corrected whenever they disagree about the
 * millisecond, so that the result follows every jump of the wall clock.
 */
function wallClock(nowMs: number, dateMs: number): number {
  const estimateMs = nowMs + offsetMs;
  if (estimateMs >= dateMs && estimateMs < dateMs + 1) return estimateMs;

  const correctedMs = estimateMs < dateMs ? dateMs : dateMs + 0.999;
  offsetMs = correctedMs - nowMs;
  return correctedMs;
}
