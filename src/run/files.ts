/** Names of the files in a run directory. Has no other imports, so that it loads quickly. */

import { existsSync, statSync } from "node:fs";

export const RUN_FILES = {
  config: "config.json",
  faults: "faults.json",
  history: "history.jsonl",
  verdict: "verdict.json",
  report: "report.html",
  messages: "messages.jsonl",
  traces: "traces.json",
} as const;

export function isDirectory(path: string): boolean {
  return existsSync(path) && statSync(path).isDirectory();
}
