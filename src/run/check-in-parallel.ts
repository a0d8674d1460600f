/**
 * Checks linearizability on all cores when that is worthwhile.
 *
 * Most histories are decided quickly, and sending operations to another thread costs more than checking them. So a first
 * pass on this thread uses a small budget. The undecided keys then go to worker threads, each with the full budget. The
 * number of threads affects the time but not the verdict.
 */

import { availableParallelism } from "node:os";
import { Worker } from "node:worker_threads";
import type { History } from "../../checker/history/operation.js";
import { columnsOf } from "../../checker/history/operation-columns.js";
import { checkAllKeys, checkLinearizable, type LinearizableOptions } from "../../checker/check-linearizable.js";
import type { LinearizabilityDetails } from "../../checker/linearizability/details.js";
import type { KeyResult } from "../../checker/linearizability/key-check.js";
import { type KeyTask, splitHistory } from "../../checker/check-keys.js";
import { mergeResults, STEPS_MAX } from "../../checker/linearizability/merge.js";
import type { Verdict } from "../../checker/verdict.js";
import { packageFile } from "../../nemesis/host/package-file.js";

export interface ParallelCheckOptions extends Pick<LinearizableOptions, "model" | "order"> {
  /** Budget in steps of each key that the first pass does not decide. */
  readonly stepsMax?: number;
  /** Budget of the first pass, for all keys together. Default: 2 million steps, about a second. */
  readonly firstSteps?: number;
  /** Default: the number of cores. */
  readonly threadsMax?: number;
}

const FIRST_PASS_STEPS = 2_000_000;

export async function checkLinearizableInParallel(
  history: History,
  options: ParallelCheckOptions = {},
): Promise<Verdict<LinearizabilityDetails>> {
  const { model = "auto", stepsMax = STEPS_MAX, firstSteps = FIRST_PASS_STEPS } = options;
  // A function cannot be sent to another thread, and a single key would only start again there.
  if (typeof model === "object" || options.order === true || columnsOf(history).keys.length <= 1) {
    return checkLinearizable(history, options);
  }
  const first = checkAllKeys(history, { model, stepsMax: Math.min(firstSteps, stepsMax) });
  const undecided = new Set(first.results.filter(({ answer }) => answer === "unknown").map(({ key }) => key));
  const isDecided = undecided.size === 0 || first.results.some(({ answer }) => answer === "invalid");
  if (isDecided || stepsMax <= firstSteps) return mergeResults(first);
  const split = splitHistory(history, { model });
  if (split.kind === "verdict") return split.verdict;
  const tasks = split.tasks.filter(({ key }) => undecided.has(key));
  const decided = await checkKeysInThreads(tasks, stepsMax, options.threadsMax ?? availableParallelism());
  const results = [...first.results.filter(({ key }) => !undecided.has(key)), ...decided];
  return mergeResults({ ...first, results, stepsMax });
}

export interface KeyCheckRequest {
  readonly task: KeyTask;
  readonly stepsMax: number;
}

/** Returns the results in the order of the tasks. Rejects when a worker thread fails. */
async function checkKeysInThreads(
  tasks: readonly KeyTask[],
  stepsMax: number,
  threadsMax: number,
): Promise<KeyResult[]> {
  const results: KeyResult[] = [];
  let next = 0;
  const work = async (): Promise<void> => {
    const worker = startWorker();
    try {
      for (let i = next++; i < tasks.length; i = next++) {
        const task = tasks[i];
        if (task !== undefined) results[i] = await requestCheck(worker, { task, stepsMax });
      }
    } finally {
      await worker.terminate();
    }
  };
  await Promise.all(Array.from({ length: Math.min(threadsMax, tasks.length) }, work));
  return results;
}

const startWorker = (): Worker => new Worker(packageFile("dist/src/run/key-worker.js"), { execArgv: [] });

function requestCheck(worker: Worker, call: KeyCheckRequest): Promise<KeyResult> {
  return new Promise((resolve, reject) => {
    const onError = (error: Error): void => reject(error);
    worker.once("error", onError);
    worker.once("message", (result: KeyResult) => {
      worker.off("error", onError);
      resolve(result);
    });
    // oxlint-disable-next-line unicorn/require-post-message-target-origin -- worker threads have no origin
    worker.postMessage(call);
  });
}
