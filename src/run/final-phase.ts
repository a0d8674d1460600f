/** The operations after the last fault, which show that the database still works and what it has kept. */

import type { Json, OpEvent } from "../../checker/history/event.js";
import { sleepUntil } from "../../nemesis/timeout.js";
import type { TestCluster } from "../core/test-cluster.js";
import type { Generator } from "../workload/generator.js";
import { pace } from "../workload/pacing.js";
import type { Workload } from "../workload/workload.js";
import { type InterpretOptions, interpret } from "./interpreter.js";
import type { RunTracker } from "./run-tracker.js";

export interface FinalPhase extends Required<Omit<InterpretOptions, "generator">> {
  readonly tracker: RunTracker;
  /** How long to keep trying without any progress, ms. */
  readonly timeoutMs: () => number;
}

/** Operations per second. High, because a healthy database needs only a few operations. */
const SERVICE_RATE = 200;

/** Continues the workload until a write has succeeded and every node has served its clients. */
export async function awaitService(phase: FinalPhase, workload: Generator): Promise<void> {
  const { tracker } = phase;
  const served = new AbortController();
  let missing = tracker.countMissingService();
  await runWhileProgressing(
    { ...phase, signal: AbortSignal.any([phase.signal, served.signal]) },
    pace(SERVICE_RATE, workload),
    () => {
      const before = missing;
      missing = tracker.countMissingService();
      if (missing === 0) served.abort();
      return missing < before;
    },
  );
}

/** Runs the final reads, and records it if all of them have succeeded. */
export async function runFinalReads(phase: FinalPhase, reads: Generator): Promise<void> {
  const threadCount = phase.threads.processes.length;
  const failing = new Set<number>();
  const isComplete = await runWhileProgressing(phase, reads, ({ type, process }) => {
    if (type === "ok") failing.delete(process % threadCount);
    else failing.add(process % threadCount);
    return type === "ok";
  });
  if (isComplete && failing.size === 0) phase.history.record("final-reads", null);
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
    await interpret({ ...phase, generator, signal });
    return !signal.aborted;
  } finally {
    cancel();
    tracker.onCompletion = null;
  }
}
