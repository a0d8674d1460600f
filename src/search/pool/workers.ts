/**
 * Runs the tests of suites, sweeps and campaigns side by side, each in a worker process.
 * A process for each would spend most of its time on loading code. So a worker takes one test after
 * the other, and several clusters of a search at once, unless they need code of the user. If a worker
 * dies, only its current runs are lost.
 */

import { availableParallelism } from "node:os";
import { minBy } from "es-toolkit";
import { explainNoDataDisk } from "../../../nemesis/host/data-disk.js";
import { killChild } from "../../../nemesis/host/run-program.js";
import { Guardian } from "../../cluster/guardian.js";
import { hasOwnCode } from "../../config/resolve-test.js";
import type { ResolvedTest } from "../../core/resolved-test.js";
import { keepProof } from "../../run/placement/keep-proof.js";
import { chooseNetwork, requireResources } from "../../run/placement/requirements.js";
import type { RunControls } from "../../run/placement/run-controls.js";
import { packTest, TestWorker } from "../../run/placement/worker.js";
import type { FinishedRun } from "../../run/result.js";
import { REFERENCE } from "../../store/reference/reference.js";
import { countCores } from "./processors.js";

interface RunnerOptions {
  /** The name under which the workers appear in the list of processes. */
  readonly label: string;
  /** Stops the runs in progress. */
  readonly signal: AbortSignal;
  /** What becomes of the output of the user's code. Default: ignore. */
  readonly output?: "inherit" | "ignore";
  /**
   * Whether the latencies of runs are compared. A worker gets faster as it warms up, so it then ends
   * as soon as it has no run. Default: it waits for the next one.
   */
  readonly comparesLatencies?: boolean;
}

/** Calls `work` with a new runner. When the promise settles, no worker is left. */
export async function withRunner<T>(
  options: RunnerOptions,
  work: (runner: Runner) => Promise<T>,
): Promise<T> {
  const runner = new Runner(options);
  try {
    return await work(runner);
  } finally {
    await runner.close();
  }
}

/** The nodes of a cluster need about twice as much processor time as the worker that drives them. */
const SHARED_WORKERS_MAX = Math.ceil(availableParallelism() / 3);

/** A worker that runs several clusters at once. */
interface SharedWorker {
  readonly worker: Promise<TestWorker>;
  /** The programs that it has (see `identifyPrograms`). */
  readonly programs: string;
  /** The number of its runs. */
  runs: number;
}

interface IdleWorker {
  readonly worker: TestWorker;
  /** Equal for workers that can do the same jobs. */
  readonly kind: string;
}

type RunJob = (worker: TestWorker) => Promise<FinishedRun>;

export class Runner {
  readonly #options: RunnerOptions;
  /** Kills the workers if this process is killed. The workers have other guardians for their nodes. */
  readonly #guardian: Guardian;
  /** Each worker that has not ended, with its kind. */
  readonly #workers = new Map<TestWorker, string>();
  /** The workers that have no run, and can take another one. */
  readonly #idle: IdleWorker[] = [];
  readonly #shared = new Set<SharedWorker>();

  constructor(options: RunnerOptions) {
    this.#options = options;
    this.#guardian = new Guardian(options.label);
  }

  /** Does what `runResolvedTest` does, in a worker. With `mayShareWorker`, other clusters may run there too. */
  run(
    test: ResolvedTest,
    controls: RunControls,
    { mayShareWorker = false } = {},
  ): Promise<FinishedRun> {
    const { signal: own, observer: _, pickTrial, makeRoom, ...options } = controls;
    const signal = AbortSignal.any([this.#options.signal, own ?? this.#options.signal]);
    const sharesWorker = canShareWorker(test);
    return keepProof(test, controls, (observer) => {
      const job = { test: packTest(test), options, sharesWorker };
      const run = (worker: TestWorker) =>
        worker.run(job, { signal, observer, pickTrial, makeRoom });
      return mayShareWorker && sharesWorker
        ? this.#runShared(test, run)
        : this.#runAlone(test, run);
    });
  }

  async close(): Promise<void> {
    const idle = this.#idle.filter(({ worker }) => this.#workers.has(worker));
    await Promise.all(idle.map(({ worker }) => worker.close()));

    for (const { child } of this.#workers.keys()) killChild(child);
    await Promise.all([...this.#workers.keys()].map(({ ended }) => ended));
    await this.#guardian.close();
  }

  async #runShared(test: ResolvedTest, run: RunJob): Promise<FinishedRun> {
    const shared = this.#findShared(test);
    shared.runs++;
    const worker = await shared.worker;
    try {
      return await run(worker);
    } finally {
      if (--shared.runs === 0) {
        this.#shared.delete(shared);
        await this.#release(test, worker);
      }
    }
  }

  async #runAlone(test: ResolvedTest, run: RunJob): Promise<FinishedRun> {
    const worker = await this.#obtain(test);
    const result = await run(worker).catch(async (error: unknown) => {
      await worker.close();
      throw error;
    });
    await this.#release(test, worker);
    return result;
  }

  #findShared(test: ResolvedTest): SharedWorker {
    const programs = identifyPrograms(test);
    const running = [...this.#shared].filter((one) => one.programs === programs);
    if (running.length >= SHARED_WORKERS_MAX) return minBy(running, ({ runs }) => runs)!;

    const shared = { programs, runs: 0, worker: this.#obtain(test) };
    const forget = (): void => void this.#shared.delete(shared);
    this.#shared.add(shared);
    shared.worker.then(({ ended }) => ended).then(forget, forget);
    return shared;
  }

  /** Whether the test may have a worker that has run others, and leave it to further ones. */
  #reusesWorkers(test: ResolvedTest): boolean {
    const { comparesLatencies = false } = this.#options;
    return test.test.simulated === true || (canShareWorker(test) && !comparesLatencies);
  }

  /** Returns an idle worker that fits the test, or else a new one. */
  async #obtain(test: ResolvedTest): Promise<TestWorker> {
    const { label, output = "ignore" } = this.#options;
    // The command has printed the notes.
    const programs = await requireResources(test, () => undefined);
    const privateNetwork = (await isPrivate(test)) ? (programs?.env ?? {}) : null;
    const kind = JSON.stringify([privateNetwork, output, test.test.simulated]);

    const idle = this.#reusesWorkers(test) ? takeWorker(this.#idle, kind) : undefined;
    if (idle !== undefined) return idle;

    const worker = new TestWorker({ privateNetwork, output, label });
    const { pid } = worker.child;
    this.#workers.set(worker, kind);
    if (pid !== undefined) this.#guardian.watch(pid, { group: pid });
    void worker.ended.finally(() => this.#forget(worker));
    return worker;
  }

  /** Takes back a worker that has no run any more. */
  async #release(test: ResolvedTest, worker: TestWorker): Promise<void> {
    const kind = this.#workers.get(worker);
    if (kind === undefined) return;

    if (this.#reusesWorkers(test)) this.#idle.push({ worker, kind });
    else await worker.close();
  }

  #forget(worker: TestWorker): void {
    const { pid } = worker.child;
    if (this.#workers.delete(worker) && pid !== undefined) this.#guardian.forget(pid);
  }
}

/** Removes a living worker of this kind from the list, and returns it. */
function takeWorker(idle: IdleWorker[], kind: string): TestWorker | undefined {
  const index = idle.findLastIndex((one) => one.kind === kind && one.worker.child.connected);
  return index === -1 ? undefined : idle.splice(index, 1)[0]!.worker;
}

/**
 * Code of the user may keep state in its module, which the clusters would then share. Disks for power
 * failures are mounted in the namespace of the worker, where they would disturb other sandboxes.
 */
function canShareWorker({ test, database }: ResolvedTest): boolean {
  const mountsDisks = test.nemesis.faults.includes("damage") && explainNoDataDisk() === null;
  return database.canShareProcess === true && !test.simulated && !hasOwnCode(test) && !mountsDisks;
}

/** Returns how many clusters may run at once, or null for as many as the machine has room for. */
export async function limitJobs(
  resolved: ResolvedTest,
  jobs: number | null,
): Promise<number | null> {
  const { test } = resolved;
  if (test.database.isAttached === true || test.network === "hosts") return 1;
  // A simulation never waits, so it uses a whole core.
  if (test.simulated === true) return jobs ?? Math.ceil(countCores());
  // Without namespaces, two clusters of an unknown store might find each other, or use the same files.
  return jobs ?? (test.database.name === REFERENCE || (await isPrivate(resolved)) ? null : 1);
}

/** Whether each cluster of the test has a network of its own. */
const isPrivate = async ({ test }: ResolvedTest): Promise<boolean> =>
  (await chooseNetwork(test, null, () => undefined)) === "outside";

/** Returns the same text for tests with the same programs and kind of network. */
const identifyPrograms = ({ test, loaded: { origin, options } }: ResolvedTest): string =>
  JSON.stringify([origin, options["dbBin"], options["dbImage"], test.network]);
