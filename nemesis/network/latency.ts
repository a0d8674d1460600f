/** Samples link delays from the supported distributions. Pure. */

import type { LinkDelay } from "../system.js";

/** The smallest integer shape for which a Pareto distribution has a finite variance. */
const PARETO_SHAPE = 3;

/** Cuts off the long tail at this many times its mean. */
const TAIL_MAX = 100;

/**
 * Delay in ms, never below 0. `draw` returns random numbers in [0, 1). See DISTRIBUTIONS for the
 * parameters.
 */
export function sampleDelayMs(
  { latencyMs, jitterMs, distribution = "uniform" }: LinkDelay,
  draw: () => number,
): number {
  if (distribution === "constant") return latencyMs;
  if (distribution === "uniform") return Math.max(0, latencyMs + jitterMs * (2 * draw() - 1));
  if (distribution === "normal") return Math.max(0, latencyMs + jitterMs * standardNormal(draw));
  // A Lomax distribution is a Pareto distribution shifted to 0. Its mean is scale / (shape - 1), so
  // this scale gives mean 1.
  const tail =
    distribution === "exponential"
      ? -Math.log(1 - draw())
      : (PARETO_SHAPE - 1) * ((1 - draw()) ** (-1 / PARETO_SHAPE) - 1);
  return latencyMs + jitterMs * Math.min(TAIL_MAX, tail);
}

/** Box-Muller transform. */
function standardNormal(draw: () => number): number {
  const radius = Math.sqrt(-2 * Math.log(1 - draw()));
  return radius * Math.cos(2 * Math.PI * draw());
}
