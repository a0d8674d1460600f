/** The files that a sweep writes into its folder. */

export const SWEEP_FILES = {
  summary: "sweep.json",
  page: "sweep.html",
  /** The first chart of the page, with a title. */
  chart: "chart.svg",
} as const;

/** The name of a sweep's `results.jsonl`, which is in its header and in the name of its folder. */
export const SWEEP_RESULTS = "sweep";
