/** Names of the files in a run directory. Has few imports, so that it loads quickly. */

import { existsSync, readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { recordInput } from "../core/inputs.js";

export const RUN_FILES = {
  config: "config.json",
  faults: "faults.json",
  history: "history.jsonl",
  verdict: "verdict.json",
  report: "report.html",
  messages: "messages.jsonl",
  rate: "rate.json",
  traces: "traces.json",
  log: "kvtest.log",
} as const;

export function isDirectory(path: string): boolean {
  return existsSync(path) && statSync(path).isDirectory();
}

/** A run is one input, however little a command reads of it. Only its page can be made again. */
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
