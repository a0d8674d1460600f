/**
 * Runs tests in another process, whose program is `src/worker.ts`. A run needs such a worker for a
 * private network, or to run beside others.
 */

import type { Subprocess } from "execa";
import { errorMessage } from "../../checker/base/text.js";
import { packageFile } from "../../nemesis/host/package-file.js";
import { describeEnd, killChild, startDetached } from "../../nemesis/host/run-program.js";
import { NodeStartError } from "../cluster/node.js";
import { startInPrivateNetwork } from "../cluster/private-network.js";
import type { PreparedPrograms } from "../core/database.js";
import { completeObserver, type RunObserver } from "../core/observer.js";
import type { Measured, Trial } from "../core/trial.js";
import { isUsageError, requireValue, UsageError } from "../core/usage-error.js";
import { hideInSavedMessage, hideSecrets } from "../core/secrets.js";
import { restoreTest } from "../config/resolve-test.js";
import type { RunControls } from "./run-controls.js";
import { loadOrigin } from "../config/suite.js";
import type { PlannedTest } from "../core/resolved-test.js";

/** The options of a run that stay with the caller, because another process cannot receive them. */
export type Controls = Pick<RunControls, "signal" | "observer" | "pickTrial" | "giveWay">;

export interface WorkerJob {
  readonly test: ReturnType<typeof packTest>;
  /** The options of the run, or null if it is simulated in memory. */
  readonly options: Omit<RunControls, keyof Controls> | null;
  /** What is computed from the run and returned. Default: the result of `runTest`. */
  readonly evaluation?: string;
  /**
   * The run takes over the cluster of the last job with this number, and leaves it running unless it
   * finds something. Default: it has a cluster of its own.
   */
  readonly seat?: number;
  /**
   * Whether the kept cluster is replaced first. The worker stays, because it is slow to start. By
   * default the cluster stays too.
   */
  readonly needsNewCluster?: boolean;
  /** Whether the worker has other jobs at the same time, and stays until it is closed. Default: no. */
  readonly sharesWorker?: boolean;
}

/** Each message has the number of the job that it is about. */
export type Numbered<Message> = Message & { readonly id: number };

/** The number in a message that is about all jobs. */
export const ALL_JOBS = 0;

export type MessageToWorker =
  | {
      readonly kind: "job";
      readonly job: WorkerJob;
      readonly picksTrials: boolean;
      readonly givesWay: boolean;
    }
  | { readonly kind: "picked"; readonly picked: Trial | null }
  | { readonly kind: "release"; readonly seat: number }
  | { readonly kind: "go-on" | "abort" | "close" };

export type MessageFromWorker =
  | {
      readonly kind: "event";
      readonly name: Exclude<keyof RunObserver, "cluster">;
      readonly args: readonly unknown[];
    }
  | { readonly kind: "pick"; readonly measured: Measured }
  | { readonly kind: "give-way"; readonly ms: number }
  | LastMessage;

type LastMessage =
  | { readonly kind: "done"; readonly result: unknown; readonly takesMore: boolean }
  | {
      readonly kind: "failed";
      readonly type: "usage" | "start" | "defect";
      readonly message: string;
      readonly stack?: string;
      readonly takesMore: boolean;
    };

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
 * A process that runs tests. It takes another job after a simulation, if it keeps a cluster, or if
 * it is shared. Otherwise it ends, and with it whatever a client has left open.
 */
export class TestWorker {
  readonly child: Subprocess;
  /** Resolves with the reason why the process has ended. */
  readonly ended: Promise<string>;
  #lastJob = ALL_JOBS;

  constructor({ privateNetwork, output, label = "" }: WorkerOptions) {
    const args = [packageFile("dist/src/worker.js"), label];
    const child =
      privateNetwork === null
        ? startDetached(process.execPath, args, { stdio: output, ipc: true })
        : startInPrivateNetwork(args, privateNetwork, output);
    // Each job adds a listener.
    child.setMaxListeners(0);
    this.child = child;
    this.ended = child.then(describeEnd);
  }

  /** @throws what the run throws, or an Error if the process ends without a result */
  async run(job: WorkerJob, controls: Controls): Promise<unknown> {
    const { signal, pickTrial, giveWay } = controls;
    const id = ++this.#lastJob;
    // A run in memory has nothing to revert, and does not read its messages.
    const abort = (): void =>
      job.options === null ? killChild(this.child) : this.#send({ id, kind: "abort" });
    this.#send({
      id,
      kind: "job",
      job,
      picksTrials: pickTrial !== undefined,
      givesWay: giveWay !== undefined,
    });
    if (signal?.aborted === true) abort();
    signal?.addEventListener("abort", abort);

    return this.#awaitResult(id, controls).finally(() =>
      signal?.removeEventListener("abort", abort),
    );
  }

  /** Stops the cluster of a seat, if it has one. */
  async release(seat: number): Promise<void> {
    const id = ++this.#lastJob;
    this.#send({ id, kind: "release", seat });
    await this.#awaitResult(id, {});
  }

  async #awaitResult(
    id: number,
    { observer: given, pickTrial, giveWay }: Controls,
  ): Promise<unknown> {
    const observer = completeObserver(given);
    const last = await new Promise<LastMessage | string>((resolve) => {
      const onMessage = (message: Numbered<MessageFromWorker>): void => {
        if (message.id !== id && message.id !== ALL_JOBS) return;

        if (message.kind === "event") {
          Reflect.apply(observer[message.name], observer, message.args);
        } else if (message.kind === "pick") {
          void pickTrial?.(message.measured).then((picked) =>
            this.#send({ id, kind: "picked", picked }),
          );
        } else if (message.kind === "give-way") {
          void giveWay?.(message.ms).then(() => this.#send({ id, kind: "go-on" }));
        } else {
          this.child.off("message", onMessage);
          resolve(message);
        }
      };
      this.child.on("message", onMessage);
      void this.ended.then(resolve);
    });

    if (typeof last === "string") {
      throw new Error(`the process of the run ended without a result (${last})`);
    }
    if (!last.takesMore) await this.ended;
    if (last.kind === "done") return last.result;
    const { type, message, stack } = last;
    if (type === "defect") throw Object.assign(new Error(message), { stack });
    throw type === "start" ? new NodeStartError(message) : new UsageError(message, []);
  }

  /** Ends a worker that has no job, and its clusters. */
  async close(): Promise<void> {
    this.#send({ id: ALL_JOBS, kind: "close" });
    await this.ended;
  }

  /** Ignores errors of sending, because `ended` reports a process that has ended. */
  #send(message: Numbered<MessageToWorker>): void {
    if (this.child.connected) this.child.send(message, () => undefined);
  }
}

export const HAS_FUNCTIONS = "the test has functions, which another process cannot receive";

/** Leaves out the code of a test, which another process loads again from its origin. */
export function packTest({ test, written, loaded: { origin, options } }: PlannedTest) {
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
}: WorkerJob["test"]): Promise<PlannedTest> {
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
