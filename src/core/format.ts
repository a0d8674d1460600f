/**
 * The format of what this release stores: a run directory, the results of a search, and the reruns of a
 * defect. `src/result/upgrade` reads the earlier ones.
 */
export const FORMAT = 3;
