/**
 * Chooses the failure of a defect that is rerun. Its failures differ in how often they show again, which only
 * reruns can tell, so they take turns. Pure.
 */

import { sortBy, sumBy } from "es-toolkit";
import { findBaseline } from "./baseline.js";
import { type DefectShape, type RerunLog, shows } from "./reruns.js";

/** A turn has as many steps as so many reruns of the whole walk. Each hit earns another. */
const WALKS_PER_TURN = 3;

/** The reruns of one failure. */
export interface RerunsSoFar {
  readonly shape: DefectShape;
  readonly log: RerunLog;
}

/**
 * Returns the failure whose turn it is: one with a complete baseline, or else one that has had the
 * fewest turns for its hits. `findReruns` returns null for a failure that has had no rerun.
 */
export function chooseFailureToRerun<Failure extends object>(
  failures: readonly Failure[],
  findReruns: (failure: Failure) => RerunsSoFar | null,
): Failure | undefined {
  const weighed = failures.map((failure) => ({ failure, ...weigh(findReruns(failure)) }));
  return sortBy(weighed, [({ turns }) => turns, ({ hits }) => -hits])[0]?.failure;
}

function weigh(reruns: RerunsSoFar | null): { readonly turns: number; readonly hits: number } {
  if (reruns === null) return { turns: 0, hits: 0 };

  const { shape, log } = reruns;
  const ended = log.reruns.filter(({ result }) => result !== "stopped");
  const hits = ended.filter((rerun) => shows(shape, rerun)).length;
  if (findBaseline(shape, log)?.isComplete === true) return { turns: -1, hits };

  // The read-back of a rerun counts as a step.
  const walks = sumBy(ended, ({ parts }) => parts.length + 1) / (shape.found.length + 1);
  return { turns: Math.floor(walks / (WALKS_PER_TURN * (hits + 1))), hits };
}
