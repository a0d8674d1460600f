/**
 * The test matrix of a campaign pairs each workload with each trial of the standard plan. This
 * file divides it into runs, and says how much of it they have covered. Pure.
 */

import * as z from "zod";
import { addTo } from "../../../checker/base/lists.js";
import { createDraw, shuffle } from "../../../nemesis/schedule/draw.js";

/**
 * The options of `kvtest run` that a workload has besides those of the test matrix. They may name
 * its preset. Absent: none.
 */
const optionsSchema = z.record(z.string(), z.string()).optional();

export const testMatrixSchema = z.object({
  /** The options of `kvtest run` that choose the cluster on which it runs. */
  cluster: z.string(),
  workloads: z.array(
    z.object({
      name: z.string(),
      /** Workloads of one kind test the same part of a database. */
      kind: z.string(),
      options: optionsSchema,
      /**
       * The families of trials in its standard plan, each with the longest time that its trials may
       * take.
       */
      trials: z.array(z.object({ name: z.string(), forMs: z.number(), isFullSpeed: z.boolean() })),
    }),
  ),
});
export type TestMatrix = Readonly<z.output<typeof testMatrixSchema>>;
type Workload = TestMatrix["workloads"][number];

/** The share of the test matrix that one run has. */
export const testMatrixRunSchema = z.object({
  workload: z.string(),
  options: optionsSchema,
  trials: z.array(z.string()),
});
export type TestMatrixRun = Readonly<z.output<typeof testMatrixRunSchema>>;

/**
 * The time for the trials of one run. Its baseline and the check of its history should take a small
 * part of that, and no workload should wait long for its turn.
 */
const RUN_MS = 20_000;

/**
 * Orders the first runs of a campaign, which cover each pair once. A null stands for a run that is
 * drawn at random, as are all runs after the end of the list.
 *
 * At first the workloads of a kind share its trials, so that every workload has a turn and
 * every kind meets every trial. The other pairs can take hours, so they alternate with random
 * runs. The kinds always take turns, and begin with the trials at full speed, which give races
 * the most chances in the least time.
 */
export function orderTestMatrix(
  { workloads }: TestMatrix,
  seed: number,
): readonly (TestMatrixRun | null)[] {
  const pick = createDraw(seed, 0, "checklist");
  const kinds = new Map<string, Workload[]>();
  for (const workload of shuffle(workloads, pick, "workloads")) {
    addTo(kinds, workload.kind, workload);
  }

  // Each trial of a kind is assigned to one of its workloads. `isAssigned` selects either those
  // pairs or all the others.
  const listRuns = (isAssigned: boolean): readonly TestMatrixRun[] =>
    interleave(
      [...kinds].map(([kind, members]) => {
        const all = new Map(
          members.flatMap(({ trials }) => trials.map((one) => [one.name, one] as const)),
        );
        const order = shuffle([...all.values()], pick, kind).toSorted(
          (a, b) => Number(b.isFullSpeed) - Number(a.isFullSpeed),
        );

        return interleave(
          members.map(({ name: workload, options, trials }, member) => {
            const own = order
              .filter((_, i) => (i % members.length === member) === isAssigned)
              .flatMap(({ name }) => trials.filter((one) => one.name === name));
            return divideIntoRuns(own).map((names) => ({
              workload,
              ...(options && { options }),
              trials: names,
            }));
          }),
        );
      }),
    );

  return [...listRuns(true), ...listRuns(false).flatMap((run) => [null, run])];
}

/** Returns the first item of each list, then the second of each, and so on. */
const interleave = <T>(lists: readonly (readonly T[])[]): readonly T[] =>
  lists
    .flatMap((list) => list.map((item, turn) => ({ item, turn })))
    .toSorted((a, b) => a.turn - b.turn)
    .map(({ item }) => item);

/** Returns the names of the trials for each run. A run takes trials until its time is full. */
function divideIntoRuns(trials: Workload["trials"]): readonly string[][] {
  const runs: string[][] = [];
  let leftMs = 0;
  for (const { name, forMs } of trials) {
    if (leftMs <= 0) {
      runs.push([]);
      leftMs = RUN_MS;
    }
    runs.at(-1)!.push(name);
    leftMs -= forMs;
  }
  return runs;
}

/** The names of the trials of one workload. */
export interface WorkloadCoverage {
  readonly workload: string;
  readonly covered: readonly string[];
  readonly missing: readonly string[];
}

/** Finds the covered trials of each workload. `passed` has the trials that valid runs tested. */
export const measureCoverage = (
  { workloads }: TestMatrix,
  passed: readonly TestMatrixRun[],
): readonly WorkloadCoverage[] =>
  workloads.map(({ name: workload, trials }) => {
    const tested = new Set(passed.flatMap((run) => (run.workload === workload ? run.trials : [])));
    const names = trials.map(({ name }) => name);
    return {
      workload,
      covered: names.filter((name) => tested.has(name)),
      missing: names.filter((name) => !tested.has(name)),
    };
  });
