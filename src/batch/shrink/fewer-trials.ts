/** Proposes series of trials that are smaller than one which has shown a violation. Pure. */

import { sum } from "es-toolkit";
import { subarray } from "fast-check";
import { mayFailOver } from "../../../checker/run/run-record.js";
import { findStatedFailover } from "../../core/database.js";
import type { Action, Trial } from "../../core/trial.js";
import type { PlanInput } from "../../plan/cast.js";
import { buildWalk, changesVersion, findStep, readWalk } from "../../plan/walk.js";
import type { Step, Walk } from "../../plan/walk-text.js";
import { createNumbering } from "../../plan/written-plan.js";

/** The trials of one rerun. */
export type Series = readonly Trial[];

/** A step of a walk, or actions of a script that need none of its other actions. */
interface Episode {
  readonly trial: Trial;
  /** The position of the step in the walk, or those of the actions in the script. */
  readonly positions: readonly number[];
}

/** Each proposal takes several reruns, so a list has at most so many. */
const PROPOSALS_MAX = 12;

const SIMPLIFICATIONS: readonly ((step: Step) => Step)[] = [
  (step) => ({ ...step, restarts: [] }),
  (step) => ({ ...step, action: undefined }),
  (step) => ({ ...step, latency: 0 }),
  (step) => ({ ...step, reads: 0 }),
  (step) => ({ ...step, absentWrites: Math.min(1, step.absentWrites) }),
];

/** Changes each walk of a series, and leaves its scripts as they are. */
export const changeWalks = (
  series: Series,
  input: PlanInput,
  change: (walk: Walk, trial: Trial) => Partial<Walk>,
): Series =>
  series.map((trial, i) => {
    const walk = readWalk(trial, input);
    if (walk === null) return trial;

    const changed = buildWalk(input, { ...walk, ...change(walk, trial) });
    return createNumbering(`w${i + 1}f`)({ ...trial, ...changed });
  });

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

/** Splits walks into steps, and scripts wherever they wait for a recovery from their faults. */
export const listEpisodes = (series: Series, input: PlanInput): readonly Episode[] =>
  series.flatMap((trial) => {
    const steps = readWalk(trial, input)?.steps.map((_, i) => [i]);
    return (steps ?? splitAtRecoveries(trial.actions)).map((positions) => ({ trial, positions }));
  });

function splitAtRecoveries(actions: readonly Action[]): readonly (readonly number[])[] {
  const parts: number[][] = [[]];
  for (const [i, action] of actions.entries()) {
    const isRecovery = action.kind === "await-recovery";
    if (isRecovery && parts.at(-1)!.some((k) => actions[k]!.kind === "inject")) parts.push([]);
    parts.at(-1)!.push(i);
  }
  return parts;
}

function joinEpisodes(episodes: readonly Episode[], input: PlanInput): Series {
  const keep = <Part>(parts: readonly Part[], trial: Trial): readonly Part[] =>
    parts.filter((_, i) =>
      episodes.some((one) => one.trial === trial && one.positions.includes(i)),
    );

  const series = [...new Set(episodes.map(({ trial }) => trial))].map((trial) =>
    readWalk(trial, input) ? trial : { ...trial, actions: keep(trial.actions, trial) },
  );
  return changeWalks(series, input, ({ steps }, trial) => ({ steps: keep(steps, trial) }));
}

/** How large a series is. A request that is repeated until it succeeds counts once. */
export function measureSeries(series: Series, input: PlanInput) {
  const actions = series.flatMap((trial) => trial.actions);
  const requests = actions.map((one) =>
    one.kind === "send" || one.kind === "repeat" ? (one.count ?? 1) : 0,
  );
  return {
    steps: listEpisodes(series, input).length,
    requests: sum(requests),
    actions: actions.length,
  };
}

/**
 * The parts of a series that are the likeliest to be enough: the steps around the counterexample,
 * or else the last episode and the halves of the last walk. That walk alone is among them too.
 * `lastFaults` are those of a `FoundViolation`.
 */
export function proposeLikely(
  series: Series,
  input: PlanInput,
  lastFaults: readonly string[] = [],
): readonly Series[] {
  const episodes = listEpisodes(series, input);
  const inProof = lastFaults.flatMap((idWithTurn) => {
    const id = idWithTurn.split("/").at(-1);
    const index = episodes.findIndex(({ trial, positions }) => {
      const position = trial.actions.findIndex((one) => one.kind === "inject" && one.id === id);
      return trial.isWalk && position >= 0 && findStep(trial, position) === positions[0];
    });
    return index < 0 ? [] : index;
  });
  const lastWalk = episodes.filter(({ trial }) => trial === series.at(-1) && trial.isWalk);
  const half = Math.ceil(lastWalk.length / 2);
  const guesses = [episodes.slice(-1), lastWalk.slice(0, half), lastWalk.slice(half)];

  // A write is mostly lost soon after it was made, and a read mostly goes wrong for a recent cause.
  const windows = [...new Set([Math.min(...inProof), Math.max(...inProof)])].flatMap((index) => [
    episodes.slice(Math.max(0, index - 1), index + 3),
    episodes.slice(Math.max(0, index - 2), index + 1),
  ]);
  return [...(inProof.length > 0 ? windows : guesses), lastWalk]
    .filter(({ length }) => length > 0 && length < episodes.length)
    .map((part) => joinEpisodes(part, input));
}

/** What fast-check shrinks a series to: one group with fewer steps, and one with simpler steps. */
export function proposeSmaller(series: Series, input: PlanInput): readonly (readonly Series[])[] {
  const shorter = shrinkList(listEpisodes(series, input))
    .filter((episodes) => episodes.length > 0)
    .map((episodes) => joinEpisodes(episodes, input));

  const simpler = shrinkList(SIMPLIFICATIONS).map((unused) => {
    const used = SIMPLIFICATIONS.filter((one) => !unused.includes(one));
    return changeWalks(series, input, ({ steps }) => ({
      steps: steps.map((step) => used.reduce((simple, simplify) => simplify(simple), step)),
    }));
  });

  // Often one step needs its writes to the absent nodes, and the others do not.
  const quieter = listEpisodes(series.slice(-1), input).map((_, quiet) =>
    changeWalks(series, input, ({ steps }) => ({
      steps: steps.map((step, i) => (i === quiet ? { ...step, absentWrites: 0 } : step)),
    })),
  );
  return [shorter, [...simpler, ...quieter]];
}

/** Of a long list, the result has an even sample of the shorter ones. */
function shrinkList<Item>(items: readonly Item[]): readonly (readonly Item[])[] {
  const shrunk = [...subarray([...items]).shrink([...items], undefined)];
  const distance = Math.ceil(shrunk.length / PROPOSALS_MAX);
  return shrunk.filter((_, i) => i % distance === 0).map(({ value }) => value);
}
