/**
 * Simulates many runs in long-lived worker processes. A process for each run would spend most of its time on loading and
 * compiling code. A worker that dies, for example for lack of memory, costs only the run that it was working on.
 */

import { type ChildProcess, fork } from "node:child_process";
import { Guardian } from "../cluster/guardian.js";
import type { EvaluationName, EvaluationResult } from "./evaluations.js";
import type { SimulationJob, SimulationReply } from "./simulation-worker.js";
import { packageFile } from "../../nemesis/host/package-file.js";

/** `stopped`: the pool was closed before the run had finished. */
export type Simulated<Result> =
  | { readonly kind: "done"; readonly result: Result; readonly cpuMs: number }
  | { readonly kind: "failed"; readonly error: string }
  | { readonly kind: "stopped" };

interface WaitingJob {
  readonly job: SimulationJob;
  readonly resolve: (reply: Simulated<unknown>) => void;
}

export class SimulationPool {
  readonly #size: number;
  readonly #label: string;
  readonly #guardian: Guardian;
  readonly #idle: ChildProcess[] = [];
  readonly #busy = new Map<ChildProcess, WaitingJob>();
  readonly #queue: WaitingJob[] = [];
  readonly #exits = new Set<Promise<void>>();
  #isClosed = false;

  /** `size`: the number of runs at a time. `label` appears in the process list. */
  constructor(size: number, label: string) {
    this.#size = size;
    this.#label = label;
    this.#guardian = new Guardian(label);
  }

  /** Never rejects. */
  simulate<Name extends EvaluationName>(
    job: SimulationJob & { readonly evaluation: Name },
  ): Promise<Simulated<EvaluationResult<Name>>> {
    return new Promise((resolve) => {
      // A worker answers with the result of the evaluation that the job names.
      this.#queue.push({ job, resolve: resolve as WaitingJob["resolve"] });
      this.#assign();
    });
  }

  /** Ends all workers. Runs in progress are lost. */
  async close(): Promise<void> {
    this.#isClosed = true;
    for (const worker of [...this.#idle, ...this.#busy.keys()]) worker.kill("SIGKILL");
    this.#assign();
    await Promise.all(this.#exits);
    await this.#guardian.close();
  }

  #assign(): void {
    while (this.#queue.length > 0 && (this.#isClosed || this.#busy.size < this.#size)) {
      const waiting = this.#queue.shift();
      if (waiting === undefined) return;
      if (this.#isClosed) {
        waiting.resolve({ kind: "stopped" });
        continue;
      }
      const worker = this.#idle.pop() ?? this.#start();
      this.#busy.set(worker, waiting);
      worker.send(waiting.job);
    }
  }

  #start(): ChildProcess {
    // In its own process group, so that Ctrl-C reaches only this process.
    const worker = fork(packageFile("dist/src/experiment/simulation-worker.js"), [this.#label], {
      detached: true,
      serialization: "advanced",
      stdio: ["ignore", "ignore", "ignore", "ipc"],
      execArgv: [],
    });
    const { pid } = worker;
    if (pid !== undefined) this.#guardian.watch(pid, { group: pid });
    worker.on("message", (reply: SimulationReply) => {
      const done = this.#busy.get(worker);
      this.#busy.delete(worker);
      this.#idle.push(worker);
      done?.resolve(reply);
      this.#assign();
    });
    this.#exits.add(
      new Promise((resolve) => {
        worker.on("error", (error) => {
          // A worker that was not started has no exit. Sending to one that has just died also fails.
          if (pid !== undefined) return;
          this.#retire(worker, `cannot start a worker process: ${error.message}`);
          resolve();
        });
        worker.once("exit", (code, signal) => {
          if (pid !== undefined) this.#guardian.forget(pid);
          this.#retire(worker, `the worker process ended: ${signal ?? `exit code ${code}`}`);
          resolve();
        });
      }),
    );
    return worker;
  }

  /** A new worker takes the next job. */
  #retire(worker: ChildProcess, error: string): void {
    const lost = this.#busy.get(worker);
    this.#busy.delete(worker);
    if (this.#idle.includes(worker)) this.#idle.splice(this.#idle.indexOf(worker), 1);
    lost?.resolve(this.#isClosed ? { kind: "stopped" } : { kind: "failed", error });
    this.#assign();
  }
}
