/** Proposes series of trials that are smaller than one which has shown a violation. Pure. */

import { sumBy } from "es-toolkit";
import { subarray } from "fast-check";
import { mayFailOver } from "../../checker/run/run-record.js";
import { findStatedFailover } from "../core/database.js";
import { listFaults, type Trial } from "../core/trial.js";
import type { WalkStep } from "../core/walk.js";
import type { PlanInput } from "../plan/cast.js";
import { changesVersion, changeWalks, findStep } from "../plan/walk.js";

/** The trials of one rerun. */
export type Series = readonly Trial[];

/** What can be left out of a series: a step of a walk, a fault of another trial, or a trial without any. */
interface Part {
  readonly trial: Trial;
  /** The position of the step, or the id of the fault. */
  readonly place?: number | string;
}

/** Each proposal takes several reruns, so a list has at most so many. */
const PROPOSALS_MAX = 12;

/** What a step can do without, apart from its fault. */
const SIMPLIFICATIONS: readonly Partial<WalkStep>[] = [
  { restarts: [], action: undefined },
  { latency: 0, reads: 0 },
  { absentWrites: 0 },
  { absentWrites: 1 },
  { way: "up", lagMs: undefined },
];

/**
 * A walk mostly needs a certain node to lead, and its steps cost little beside the start of a
 * cluster. So a single walk is repeated for each node, unless the leader is fixed or the walk
 * changes versions, which it can do only once.
 */
export function giveEachNodeTurn(series: Series, input: PlanInput): Series {
  const isForEachNode = series.length === 1 && mayFailOver(findStatedFailover(input.database));
  return changeWalks(series, input, ({ steps }) => ({
    isForEachNode: isForEachNode && !steps.some(changesVersion),
  }));
}

const listParts = (series: Series): Part[] =>
  series.flatMap((trial) => {
    const steps = trial.walk?.steps.keys();
    const places = steps ? [...steps] : listFaults([trial]).map(({ id }) => id);
    return places.length > 0 ? places.map((place) => ({ trial, place })) : { trial };
  });

/** The series that has only these parts. Without any, it is the last trial without its faults. */
function keepParts(parts: readonly Part[], series: Series, input: PlanInput): Series {
  const has = (trial: Trial, place: Part["place"]): boolean =>
    parts.some((part) => part.trial === trial && part.place === place);
  const trials =
    parts.length > 0 ? [...new Set(parts.map(({ trial }) => trial))] : series.slice(-1);

  const fewer = trials.map((trial) => {
    const actions = trial.actions.filter((one) => one.kind !== "inject" || has(trial, one.id));
    return trial.walk ? trial : { ...trial, actions };
  });
  return changeWalks(fewer, input, ({ steps }, trial) => ({
    steps: parts.length > 0 ? steps.filter((_, i) => has(trial, i)) : steps.slice(-1),
  }));
}

/** How large a series is, the most important figure first. A request that is repeated until it succeeds counts once. */
export const measureSeries = (series: Series) => ({
  steps: listParts(series).length,
  faults: listFaults(series).length,
  requests: sumBy(
    series.flatMap(({ actions }) => actions),
    (one) => (one.kind === "send" || one.kind === "repeat" ? (one.count ?? 1) : 0),
  ),
});

/**
 * The parts of a series that are the likeliest to be enough: the steps around the counterexample, and
 * the last trial. `lastFaults` has the id of the last fault before each operation of the counterexample.
 */
export function proposeLikely(
  series: Series,
  input: PlanInput,
  lastFaults: readonly string[] = [],
): readonly Series[] {
  const parts = listParts(series);
  const inProof = parts.flatMap(({ trial, place }, index) => {
    const isMeant = trial.actions.some(
      (one, i) =>
        one.kind === "inject" &&
        lastFaults.includes(one.id) &&
        place === (trial.walk ? findStep(trial, i) : one.id),
    );
    return isMeant ? index : [];
  });

  // A write is mostly lost soon after it was made, and a read mostly goes wrong for a recent cause.
  const from = inProof[0] ?? 0;
  const to = inProof.at(-1) ?? parts.length - 1;
  const windows = [from, to].flatMap((index) => [
    parts.slice(Math.max(0, index - 1), index + 3),
    parts.slice(Math.max(0, index - 2), index + 1),
  ]);
  const last = parts.filter(({ trial }) => trial === series.at(-1));
  return [...windows, parts.slice(Math.max(0, from - 1), to + 1), last].map((some) =>
    keepParts(some, series, input),
  );
}

/** One group with the fewer steps that fast-check shrinks a series to, and one with simpler steps. */
export function proposeSmaller(series: Series, input: PlanInput): readonly (readonly Series[])[] {
  const parts = listParts(series);
  const shrunk = [...subarray(parts).shrink(parts, undefined)];
  // Of a long list, an even sample is enough.
  const distance = Math.ceil(shrunk.length / PROPOSALS_MAX);
  const shorter = shrunk
    .filter((_, i) => i % distance === 0)
    .map(({ value }) => keepParts(value, series, input));

  const simpler = SIMPLIFICATIONS.flatMap((simple) =>
    parts.map(({ trial: own, place }) =>
      changeWalks(series, input, ({ steps }, trial) => ({
        steps: steps.map((step, i) =>
          trial === own && i === place ? { ...step, ...simple } : step,
        ),
      })),
    ),
  );
  return [shorter, simpler];
}
