/** Delays and bandwidth limits of every kind, by name. */

import {
  NETEM_DISTRIBUTIONS,
  NO_SHAPE,
  type TrafficShape,
} from "../../../nemesis/network/traffic-control.js";

const delay = { latencyMs: 50, jitterMs: 10 };
export const SHAPES: { readonly [name: string]: TrafficShape } = {
  ...Object.fromEntries(
    NETEM_DISTRIBUTIONS.map((distribution) => [
      distribution,
      { ...NO_SHAPE, delay: { ...delay, distribution } },
    ]),
  ),
  "no jitter": { ...NO_SHAPE, delay: { latencyMs: 0.25, jitterMs: 0 } },
  narrow: { ...NO_SHAPE, bytesPerSecond: 1_000 },
  "very narrow": { ...NO_SHAPE, bytesPerSecond: 0.2 },
  both: { delay, bytesPerSecond: 1e6 },
};
