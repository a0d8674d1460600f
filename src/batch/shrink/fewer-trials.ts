/** Finds the shortest series of trials of a run that still shows its violation. */

import type { PlannedTest } from "../../config/loaded-test.js";
import type { Trial } from "../../core/trial.js";

export interface SeriesSearch {
  readonly planned: PlannedTest;
  /** The trials of the run, up to the one in which the violation showed. */
  readonly trials: readonly Trial[];
  /** Whether this test shows it. */
  readonly reproduces: (planned: PlannedTest) => Promise<boolean>;
  /** No further series is tried then. The first always is. */
  readonly isOver: () => boolean;
}

/** Leaving out single trials takes a run for each. */
const THINNED_MAX = 8;

/**
 * Tries the last 1, 2, 4, ... trials, and then leaves out single ones. Null: none of the series
 * that were tried showed it.
 */
export async function findShortestSeries({
  planned,
  trials: all,
  reproduces,
  isOver,
}: SeriesSearch): Promise<PlannedTest | null> {
  const toTest = (written: readonly Trial[]): PlannedTest => ({ ...planned, written });
  let series = all.slice(-1);
  while (!(await reproduces(toTest(series)))) {
    if (series.length === all.length || isOver()) return null;
    series = all.slice(-2 * series.length);
  }
  // The last one alone has been tried.
  for (const trial of series.length > THINNED_MAX ? [] : series.toReversed()) {
    const fewer = series.filter((one) => one !== trial);
    if (fewer.some((one) => one !== all.at(-1)) && !isOver() && (await reproduces(toTest(fewer)))) {
      series = fewer;
    }
  }
  return toTest(series);
}
