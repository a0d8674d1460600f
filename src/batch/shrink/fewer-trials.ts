/** Finds the shortest series of trials of a run that still shows its violation. */

import type { Trial } from "../../core/trial.js";

export interface SeriesSearch {
  /** The trials of the run, up to the trial in which the violation showed. */
  readonly trials: readonly Trial[];
  /** Whether a run of these trials shows the violation. */
  readonly reproduces: (series: readonly Trial[]) => Promise<boolean>;
  /** Whether to stop trying further series. The first series is always tried. */
  readonly isOver: () => boolean;
}

/** Longer series are not thinned out, because leaving out single trials takes a run for each. */
const THINNED_MAX = 8;

/**
 * Tries the last 1, 2, 4, ... trials, and then leaves out single trials. Returns null if none of
 * the series that were tried showed the violation.
 */
export async function findShortestSeries({
  trials: all,
  reproduces,
  isOver,
}: SeriesSearch): Promise<readonly Trial[] | null> {
  let series = all.slice(-1);
  while (!(await reproduces(series))) {
    if (series.length === all.length || isOver()) return null;
    series = all.slice(-2 * series.length);
  }

  if (series.length > THINNED_MAX) return series;

  for (const trial of series.toReversed()) {
    const fewer = series.filter((kept) => kept !== trial);
    // The last trial alone has been tried already, and an empty series shows nothing.
    const isUntried = fewer.some((kept) => kept !== all.at(-1));
    if (isUntried && !isOver() && (await reproduces(fewer))) series = fewer;
  }
  return series;
}
