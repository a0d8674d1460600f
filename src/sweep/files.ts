/** The files that a sweep writes into its folder, besides the results of its search. */

export const SWEEP_FILES = {
  summary: "sweep.json",
  page: "sweep.html",
  /** The first chart of the page: write latency, or throughput with `--rate max`. */
  chart: "chart.svg",
} as const;
