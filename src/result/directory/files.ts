/**
 * The names of the files in a run directory. This module has few imports, so that it loads quickly.
 */

import { existsSync, readdirSync, statSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { recordInput } from "../../core/inputs.js";

export const RUN_FILES = {
  config: "config.json",
  faults: "faults.json",
  history: "history.jsonl",
  verdict: "verdict.json",
  report: "report.html",
  messages: "messages.jsonl",
  traces: "traces.json",
  requests: "requests.json",
  logTimes: "log-times.json",
  programs: "programs.json",
  tests: "tests.json",
  log: "kvtest.log",
} as const;

/** The files that a sweep writes into its folder. */
export const SWEEP_FILES = {
  summary: "sweep.json",
  page: "sweep.html",
  /** The first chart of the page, with a title. */
  chart: "chart.svg",
} as const;

/** The directory of all runs, unless `--out` names another. */
export const DEFAULT_OUT = "runs";

/** The directory of all runs has this file for the history of the results that were removed. */
export const REMOVED_FILE = "removed.jsonl";

/** The folder of a suite has this one for the runs of its tests. */
export const CLUSTERS_DIR = "clusters";

export const isCluster = (dir: string): boolean => basename(dirname(dir)) === CLUSTERS_DIR;

export function isDirectory(path: string): boolean {
  return existsSync(path) && statSync(path).isDirectory();
}

/**
 * Protects the files of a run from being overwritten by an output, however few of them a command
 * reads. The report is left out, because it can be made again.
 */
export function recordRunAsInput(dir: string): void {
  recordInput(() => {
    const names = Object.values(RUN_FILES).filter((name) => name !== RUN_FILES.report);
    const logs = isDirectory(join(dir, "logs")) ? readdirSync(join(dir, "logs")) : [];
    return [
      dir,
      ...names.map((name) => join(dir, name)),
      ...logs.map((name) => join(dir, "logs", name)),
    ];
  });
}

/** The names of the bug report on a defect, and of the script that goes with it. */
export const nameBugReport = (signature: string): string => `bug-report-${signature}.md`;
export const nameScript = (signature: string): string => `reproduce-${signature}.mjs`;
