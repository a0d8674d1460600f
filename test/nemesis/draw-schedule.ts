import type { TimedFault } from "../../nemesis/fault.js";
import { type DrawOptions, drawFaults } from "../../nemesis/schedule/draw-faults.js";
import { PARTITION_PATTERNS } from "../../nemesis/schedule/grudge.js";

export const FIVE_NODES = ["n1", "n2", "n3", "n4", "n5"];

/**
 * The faults of these kinds in turn `turn`, by default for five nodes with a leader, in two data
 * centres.
 */
export function drawTurn(kinds: readonly string[], options: Partial<DrawOptions> = {}) {
  const { nodes = FIVE_NODES } = options;
  const usual = {
    nodes,
    patterns: PARTITION_PATTERNS,
    params: {},
    hasLeader: true,
    forMs: 400,
    seed: 7,
    turn: 0,
  };
  return drawFaults(kinds, { ...usual, ...options });
}

/** The kinds take turns. Each fault lasts 400 ms, and the next one begins 100 ms later. */
export const drawSchedule = (
  kinds: readonly string[],
  turns: number,
  options: Partial<DrawOptions> = {},
): readonly TimedFault[] =>
  Array.from({ length: turns }, (_, turn) =>
    kinds.flatMap((kind) => drawTurn([kind], { ...options, turn })),
  )
    .flat()
    .map((fault, i) => ({ id: `f${i + 1}`, atMs: 100 + 500 * i, forMs: 400, fault }));
