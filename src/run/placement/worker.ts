/**
 * Runs tests in another process, whose program is `src/worker.ts`. A run needs such a worker for a
 * private network, or to run beside others.
 */

import { type BirpcReturn, createBirpc } from "birpc";
import type { Subprocess } from "execa";
import { errorMessage } from "../../../checker/base/text.js";
import { packageFile } from "../../../nemesis/host/package-file.js";
import { describeEnd, startDetached } from "../../../nemesis/host/run-program.js";
import { NodeStartError } from "../../cluster/node.js";
import { startInPrivateNetwork } from "../../cluster/private-network.js";
import { restoreTest } from "../../config/resolve-test.js";
import { loadOrigin } from "../../config/suite.js";
import type { PreparedPrograms } from "../../core/database.js";
import type { Attend } from "../../core/hold.js";
import { completeObserver, type RunObserver } from "../../core/observer.js";
import type { ResolvedTest, TestSource } from "../../core/resolved-test.js";
import { hideInSavedMessage, hideSecrets } from "../../core/secrets.js";
import type { PickTrial, TrialReport } from "../../core/trial.js";
import { isUsageError, requireValue, type Suspicion, UsageError } from "../../core/usage-error.js";
import type { FinishedRun } from "../result.js";
import type { RunControls } from "./run-controls.js";

/** The options of a run that stay with the caller, because another process cannot receive them. */
type Controls = Pick<RunControls, "signal" | "observer" | "pickTrial" | "makeRoom" | "attend">;

/** A test without its code, which another process loads again from its origin. */
interface PackedTest extends Pick<ResolvedTest, "test" | "written"> {
  readonly origin: NonNullable<TestSource["origin"]>;
  readonly options: TestSource["options"];
}

export interface WorkerJob {
  readonly test: PackedTest;
  readonly options: Omit<RunControls, keyof Controls>;
  /** Whether the worker may have other jobs, and stays until it is closed. Default: no. */
  readonly sharesWorker?: boolean;
  /** Whether the caller has `attend`. Default: no. */
  readonly isAttended?: boolean;
}

/** What a worker can be asked to do. `id` is the number of a job. */
export interface WorkerFunctions {
  run(id: number, job: WorkerJob, picksTrials: boolean): Promise<JobOutcome>;
  abort(id: number): void;
  close(): void;
}

/** What a worker can ask of the process that has started it. */
export interface CallerFunctions {
  notify(id: number, name: Exclude<keyof RunObserver, "cluster">, args: readonly unknown[]): void;
  pickTrial(id: number, ended: TrialReport | null): ReturnType<PickTrial>;
  makeRoom(id: number, stopsParked?: boolean): Promise<void>;
  attend(id: number, event: Parameters<Attend>[0]): ReturnType<Attend>;
  /** The worker is about to exit, and this is the outcome of all jobs that it still has. */
  announceExit(outcome: JobOutcome): void;
}

/** A failure is data, because an error loses its class on the way to another process. */
export type JobOutcome =
  | { readonly kind: "done"; readonly result: FinishedRun }
  | {
      readonly kind: "usage" | "start" | "defect";
      readonly message: string;
      readonly problems?: readonly string[];
      readonly observation?: string;
      readonly stack?: string;
      readonly suspicion?: Suspicion;
    };

interface RunningJob extends Controls {
  readonly observer: RunObserver;
  /** What the worker has announced before its exit. It counts once the process is gone. */
  outcomeAtExit?: JobOutcome;
}

interface WorkerOptions {
  /**
   * The environment that finds the programs of the database in the worker's private network. If it
   * is null, the worker stays in the network of this process.
   */
  readonly privateNetwork: PreparedPrograms["env"] | null;
  /** What becomes of the output of the user's code. */
  readonly output: "inherit" | "ignore";
  /** Appears in the list of processes. */
  readonly label?: string;
}

/**
 * A process that runs tests. It takes another job after a simulation, or if it is shared.
 * Otherwise it ends, and with it whatever a client has left open.
 */
export class TestWorker {
  readonly child: Subprocess;
  /** Resolves with the reason why the process has ended. */
  readonly ended: Promise<string>;
  readonly #rpc: BirpcReturn<WorkerFunctions, CallerFunctions>;
  readonly #jobs = new Map<number, RunningJob>();
  #lastJob = 0;

  constructor({ privateNetwork, output, label = "" }: WorkerOptions) {
    const args = [packageFile("dist/src/worker.js"), label];
    const child =
      privateNetwork === null
        ? startDetached(process.execPath, args, { stdio: output, ipc: true })
        : startInPrivateNetwork(args, privateNetwork, output);
    this.child = child;
    this.ended = child.then(describeEnd);

    const functions: CallerFunctions = {
      notify: (id, name, args) => {
        const observer = this.#jobs.get(id)?.observer;
        // Within this call, birpc would swallow what the observer throws.
        if (observer) queueMicrotask(() => void Reflect.apply(observer[name], observer, args));
      },
      pickTrial: async (id, ended) => this.#jobs.get(id)?.pickTrial?.(ended) ?? null,
      makeRoom: async (id, stopsParked) => this.#jobs.get(id)?.makeRoom?.(stopsParked),
      attend: (id, event) => this.#jobs.get(id)!.attend!(event),
      announceExit: (outcome) => {
        for (const job of this.#jobs.values()) job.outcomeAtExit ??= outcome;
      },
    };
    this.#rpc = createBirpc<WorkerFunctions, CallerFunctions>(functions, {
      // Errors of sending are ignored, because `ended` reports a process that has ended.
      post: (message: object) => child.connected && child.send(message, () => undefined),
      on: (receive) => void child.on("message", receive),
      eventNames: ["abort", "close"],
      timeout: -1,
    });
  }

  /** @throws what the run throws, or an Error if the process ends without a result */
  async run(job: WorkerJob, controls: Controls): Promise<FinishedRun> {
    const { signal, observer, pickTrial } = controls;
    const id = ++this.#lastJob;
    const running: RunningJob = { ...controls, observer: completeObserver(observer) };
    this.#jobs.set(id, running);
    const answer = this.#rpc.run(id, job, pickTrial !== undefined);

    const abort = (): void => void this.#rpc.abort(id);
    if (signal?.aborted === true) abort();
    signal?.addEventListener("abort", abort);

    try {
      const first = await Promise.race([answer, this.ended]);
      if (typeof first !== "string") return readOutcome(first);
      if (running.outcomeAtExit !== undefined) return readOutcome(running.outcomeAtExit);
      throw new Error(`the process of the run ended without a result (${first})`);
    } finally {
      signal?.removeEventListener("abort", abort);
      this.#jobs.delete(id);
    }
  }

  /** Ends a worker that has no job. */
  async close(): Promise<void> {
    await this.#rpc.close();
    await this.ended;
  }
}

/** Returns the result of a job, or throws its error. */
function readOutcome(outcome: JobOutcome): FinishedRun {
  if (outcome.kind === "done") return outcome.result;

  const { kind, message, problems = [], observation, stack, suspicion } = outcome;
  if (kind === "defect") throw Object.assign(new Error(message), { stack });
  if (kind === "start") throw Object.assign(new NodeStartError(message), { suspicion });
  throw Object.assign(new UsageError(message, []), { problems, observation, suspicion });
}

export const HAS_FUNCTIONS = "the test has functions, which another process cannot receive";

/** Leaves out the code of a test, which another process loads again from its origin. */
export function packTest({ test, written, loaded: { origin, options } }: ResolvedTest): PackedTest {
  if (origin === null) throw new Error(HAS_FUNCTIONS);
  return { test, written, origin, options };
}

/**
 * Loads the code of a test that `packTest` has packed in another process.
 * @throws UsageError if the file of the test has changed
 */
export async function unpackTest({
  origin,
  options,
  ...scheduled
}: WorkerJob["test"]): Promise<ResolvedTest> {
  const restored = restoreTest({ ...(await loadOrigin(origin)), options }, scheduled);
  return requireValue(restored, "invalid test:");
}

/**
 * Why a run failed, without secrets. The errors of kvtest quote only text that is hidden already.
 * Any other error may come from the code of the user or of a library.
 */
export function describeRunError(error: unknown): string {
  const isOwn = error instanceof NodeStartError || isUsageError(error);
  return (isOwn ? hideInSavedMessage : hideSecrets)(errorMessage(error));
}
