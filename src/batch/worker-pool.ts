/**
 * Runs the tests of sweeps and campaigns in worker processes. Simulations share workers, because a process for each would spend
 * most of its time on loading code. A real cluster gets a new one. A worker that dies costs only the run that it was working on.
 */

import { type ChildProcess, fork } from "node:child_process";
import { packageFile } from "../../nemesis/host/package-file.js";
import { Guardian } from "../cluster/guardian.js";
import type { PlannedTest } from "../config/plan.js";
import { packTest } from "../config/run-test.js";
import type { EvaluationName, EvaluationResult } from "./evaluations.js";
import type { BatchJob, EndedRun } from "./worker.js";

export type RunRequest = Pick<BatchJob, "kept"> & { readonly test: PlannedTest };

/** Never rejects. Resolves to null if the run was interrupted; nothing is left of it then. The caller limits the runs at a time. */
export type Runner = <Name extends EvaluationName>(
  request: RunRequest,
  evaluation: Name,
) => Promise<EndedRun<EvaluationResult<Name>> | null>;

/** Time for a stopped run to revert its faults before it is killed. */
const STOP_TIMEOUT_MS = 15_000;

/**
 * No process is left when the promise settles. `label` appears in the process list. `signal` stops the runs in progress, and further
 * ones do not start.
 */
export async function withWorkers<T>(
  { label, signal }: { readonly label: string; readonly signal: AbortSignal },
  work: (run: Runner) => Promise<T>,
): Promise<T> {
  // Kills the workers if this process is killed. Each run has its own guardian for its nodes.
  const guardian = new Guardian(label);
  const idle = new Set<ChildProcess>();
  /** Each resolves with why the worker ended. */
  const ends = new Map<ChildProcess, Promise<string>>();
  const start = (): ChildProcess => {
    // In its own process group, so that Ctrl-C reaches only this process.
    const worker = fork(packageFile("dist/src/batch/worker.js"), [label], {
      detached: true,
      serialization: "advanced",
      stdio: ["ignore", "ignore", "ignore", "ipc"],
      execArgv: [],
    });
    const { pid } = worker;
    if (pid !== undefined) guardian.watch(pid, { group: pid });
    const end = new Promise<string>((resolve) => {
      // A worker that was not started has no exit.
      worker.on("error", (error) => pid === undefined && resolve(`cannot start a worker process: ${error.message}`));
      worker.once("exit", (code, killedBy) => resolve(`the worker process ended: ${killedBy ?? `exit code ${code}`}`));
    }).finally(() => {
      if (pid !== undefined) guardian.forget(pid);
      idle.delete(worker);
      ends.delete(worker);
    });
    ends.set(worker, end);
    return worker;
  };
  const run: Runner = async ({ test, kept }, evaluation) => {
    if (signal.aborted) return null;
    const isReused = test.test.simulated === true;
    const [worker = start()] = isReused ? idle : [];
    idle.delete(worker);
    const began = performance.now();
    let timer: NodeJS.Timeout | undefined;
    const stop = (): void => {
      worker.send("abort", () => undefined);
      timer = setTimeout(() => worker.kill("SIGKILL"), kept === null ? 0 : STOP_TIMEOUT_MS);
    };
    signal.addEventListener("abort", stop);
    worker.send({ test: packTest(test), kept, evaluation } satisfies BatchJob, () => undefined);
    const reply = await new Promise<EndedRun<never> | string | null>((resolve) => {
      worker.once("message", resolve);
      void ends.get(worker)?.then(resolve);
    });
    signal.removeEventListener("abort", stop);
    clearTimeout(timer);
    if (typeof reply === "string")
      return signal.aborted ? null : { result: null, error: reply, dir: null, costMs: performance.now() - began };
    if (isReused) idle.add(worker);
    else worker.kill("SIGKILL");
    return reply;
  };
  try {
    return await work(run);
  } finally {
    for (const worker of ends.keys()) worker.kill("SIGKILL");
    await Promise.all(ends.values());
    await guardian.close();
  }
}
