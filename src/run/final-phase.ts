/** The reads after a trial, which show what the database has kept. */

import type { Json, OpEvent } from "../../checker/history/event.js";
import { sleepUntil } from "../../nemesis/timeout.js";
import type { TestCluster } from "../core/test-cluster.js";
import type { Generator } from "../workload/generator.js";
import type { Workload } from "../workload/workload.js";
import { type InterpretOptions, interpret } from "./interpreter.js";
import type { RunTracker } from "./run-tracker.js";

export interface FinalPhase extends Required<Omit<InterpretOptions, "generator" | "startNs">> {
  readonly tracker: RunTracker;
  /** How long to keep trying without any progress, ms. */
  readonly timeoutMs: () => number;
}

/** Resolves with the reads that still failed when the time was up; null if all reads have succeeded. */
export async function runReads(phase: FinalPhase, reads: Generator): Promise<readonly OpEvent[] | null> {
  const threadCount = phase.threads.processes.length;
  const failing = new Map<number, OpEvent>();
  const isComplete = await runWhileProgressing(phase, reads, (event) => {
    const { type, process } = event;
    if (type === "ok") failing.delete(process % threadCount);
    else failing.set(process % threadCount, event);
    return type === "ok";
  });
  return isComplete && failing.size === 0 ? null : [...failing.values()];
}

const READ_INTERVAL_MS = 200;
/** A converged result must still be the same after this time, since messages may be in flight. */
const CONVERGED_FOR_MS = 1000;

/** Repeats the final reads, one on each thread, until their results have converged or the time is up. */
export async function readUntilConverged(
  phase: FinalPhase,
  reads: Generator,
  hasConverged: NonNullable<Workload["hasConverged"]>,
  cluster: Pick<TestCluster, "awaitIdle">,
): Promise<void> {
  const { time, signal, tracker, threads, history } = phase;
  const deadlineMs = time.nowMs() + phase.timeoutMs();
  const readsOnce = (await cluster.awaitIdle?.(signal)) === true;
  let convergedMs: number | null = null;
  while (!signal.aborted) {
    const isLast = readsOnce || time.nowMs() >= deadlineMs;
    const results: Json[] = [];
    await runWhileProgressing(phase, reads, ({ type, value }) => type === "ok" && results.push(value) > 0);
    const isComplete = results.length === threads.processes.length;
    convergedMs = isComplete && hasConverged(results, tracker.writes) ? (convergedMs ?? time.nowMs()) : null;
    if (isLast || (convergedMs !== null && time.nowMs() - convergedMs >= CONVERGED_FOR_MS)) {
      if (isComplete) history.record("final-reads", null);
      return;
    }
    await sleepUntil(time.nowMs() + READ_INTERVAL_MS, signal, time);
  }
}

/** `isProgress` sees each completion. Resolves with whether the generator came to its end. */
async function runWhileProgressing(
  phase: FinalPhase,
  generator: Generator,
  isProgress: (completion: OpEvent) => boolean,
): Promise<boolean> {
  const { time, tracker, timeoutMs } = phase;
  const stalled = new AbortController();
  const signal = AbortSignal.any([phase.signal, stalled.signal]);
  let progressMs = time.nowMs();
  const watch = (): void => {
    const leftMs = progressMs + timeoutMs() - time.nowMs();
    if (leftMs <= 0) stalled.abort();
    else cancel = time.after(Math.min(leftMs + 1, 500), watch);
  };
  let cancel = time.after(500, watch);
  tracker.onCompletion = (event) => {
    if (isProgress(event)) progressMs = time.nowMs();
  };
  try {
    await interpret({ threads: phase.threads, history: phase.history, time, generator, signal });
    return !signal.aborted;
  } finally {
    cancel();
    tracker.onCompletion = null;
  }
}
