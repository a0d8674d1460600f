/** Names the results of a sweep. */

/** The name of a sweep's `results.jsonl`, which is in its header and in the name of its folder. */
export const SWEEP_RESULTS = "sweep";
