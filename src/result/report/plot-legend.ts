/**
 * What the plots, the timeline and their legends share. Colours are names of the page's CSS
 * variables.
 */

/** The outcomes of operations, from the bottom of a bar to its top. */
export const OUTCOMES = [
  { name: "ok", colour: "write", shape: "circle", symbol: "●" },
  { name: "rejected", colour: "quiet", shape: "square", symbol: "■" },
  { name: "failed", colour: "bad", shape: "triangle-down", symbol: "▼" },
  { name: "unknown", colour: "unsure", shape: "diamond", symbol: "◆" },
  { name: "not sent", colour: "unsent", shape: "square", symbol: "█" },
] as const;

/** The percentiles that are drawn. Each needs `perWindow` operations in a window of time. */
export const PERCENTILES = [
  { name: "p50", colour: "ink", perWindow: 20 },
  { name: "p95", colour: "good", perWindow: 50 },
  { name: "p99", colour: "tail", perWindow: 160 },
] as const;

/** How each state of a node is drawn. A period is labelled too, if it has room. */
export const NODE_STATES = {
  leader: { colour: "good", isFilled: true },
  down: { colour: "ink", isFilled: true },
  restarting: { colour: "ink", isFilled: false },
  paused: { colour: "dim", isFilled: true },
  "cut off": { colour: "fault", isFilled: true },
  "links cut": { colour: "fault", isFilled: false },
  exited: { colour: "tail", isFilled: true },
} as const;
export type NodeState = keyof typeof NODE_STATES;

/** The heights of the plots without their axes, in pixels. */
export const PLOT_HEIGHTS = { latency: 116, throughput: 34 } as const;
