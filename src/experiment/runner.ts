/**
 * Executes the runs of sweeps and campaigns. Simulated runs share worker processes; a real run has a process of its
 * own.
 */

import { packageFile } from "../../nemesis/host/package-file.js";
import type { EvaluationName, EvaluationResult } from "./evaluations.js";
import { RealRuns } from "./real-runs.js";
import { SimulationPool } from "./simulation-pool.js";
import type { SimulationJob } from "./simulation-worker.js";

/** A simulation, or the arguments of a `kvtest run` or of a `kvtest ci` with a single test. */
export type RunRequest = Omit<SimulationJob, "evaluation"> | { readonly args: readonly string[] };

export interface EndedRun<Result> {
  /** Null if the run failed, for the reason in `error`. */
  readonly result: Result | null;
  readonly error: string | null;
  /** Null for simulated runs, and for failed ones. */
  readonly dir: string | null;
  /** Processor time of a simulated run, duration of a real one. */
  readonly costMs: number;
}

/** Never rejects. Resolves to null if the run was interrupted; nothing is left of it then. */
export type Runner = <Name extends EvaluationName>(
  request: RunRequest,
  evaluation: Name,
) => Promise<EndedRun<EvaluationResult<Name>> | null>;

interface RunnerOptions {
  /** Appears in the process list. */
  readonly label: string;
  /** Number of simulations at a time. */
  readonly jobs: number;
  /** Stops the runs in progress. Further runs do not start. */
  readonly signal: AbortSignal;
}

/** No process is left when the promise settles. */
export async function withRunner<T>(
  { label, jobs, signal }: RunnerOptions,
  work: (run: Runner) => Promise<T>,
): Promise<T> {
  const started: { pool?: SimulationPool; real?: RealRuns } = {};
  const stop = (): void => {
    void started.pool?.close();
    started.real?.stop();
  };
  const run: Runner = async (request, evaluation) => {
    if (signal.aborted) return null;
    const began = performance.now();
    const ended =
      "args" in request
        ? await (started.real ??= new RealRuns(packageFile("dist/src/cli/main.js"), label)).run(
            request.args,
            evaluation,
          )
        : await (started.pool ??= new SimulationPool(jobs, label)).simulate({ ...request, evaluation });
    if (ended.kind === "stopped") return null;
    const costMs = "cpuMs" in ended ? ended.cpuMs : performance.now() - began;
    if (ended.kind === "failed") return { result: null, error: ended.error, dir: null, costMs };
    return { result: ended.result, error: null, dir: "dir" in ended ? ended.dir : null, costMs };
  };
  signal.addEventListener("abort", stop, { once: true });
  try {
    return await work(run);
  } finally {
    signal.removeEventListener("abort", stop);
    await started.pool?.close();
    await started.real?.close();
  }
}
