/**
 * Checks the history while the run goes on, to announce the first violation and for `--fail-fast`.
 */

import { readFileSync } from "node:fs";
import type { History } from "../../checker/history/operation.js";
import { readHistory } from "../../checker/history/reader.js";
import { findEarlyViolation, type JudgeOptions } from "../../checker/judge.js";
import type { CheckResult } from "../../checker/verdict.js";
import type { HistoryWriter } from "../directory/history-writer.js";

export interface EarlyCheckOptions {
  readonly file: string;
  readonly history: HistoryWriter;
  readonly judging: JudgeOptions;
  /** Called at most once. */
  readonly onViolation: (verdict: CheckResult) => void;
}

/**
 * Returns a function that checks the history so far, if it is `growth` times as long as at the
 * previous check. Each check reads the history from its start, so `growth` bounds the total cost of
 * the checks. `isSettled` is passed on to `findEarlyViolation`. The function returns whether any
 * check so far has found a violation.
 */
export function createEarlyCheck({
  file,
  history,
  judging,
  onViolation,
}: EarlyCheckOptions): (growth: number, isSettled: boolean) => boolean {
  let checkedEvents = 0;
  let isFound = false;
  return (growth: number, isSettled: boolean): boolean => {
    if (isFound || history.events <= growth * checkedEvents) return isFound;

    checkedEvents = history.events;
    const soFar = readSoFar(file, history);
    const violation = soFar && findEarlyViolation(soFar, judging, isSettled);
    isFound = violation !== null;
    if (violation !== null) onViolation(violation);
    return isFound;
  };
}

/** Reads the history of a run that goes on. Returns null if the file is not complete. */
export function readSoFar(file: string, writer: HistoryWriter): History | null {
  writer.flush();
  const read = readHistory(readFileSync(file));
  return read.ok ? read.history : null;
}
