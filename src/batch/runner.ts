/**
 * Runs the tests of suites, sweeps and campaigns side by side, each in a worker process.
 * Simulations share workers, because a process for each would spend most of its time on loading
 * code. So do the many clusters of a search, unless they need code of the user. If a worker dies,
 * only its current runs are lost.
 */

import { availableParallelism } from "node:os";
import { explainNoDataDisk } from "../../nemesis/host/data-disk.js";
import { killChild } from "../../nemesis/host/run-program.js";
import { Guardian } from "../cluster/guardian.js";
import { hasOwnCode } from "../config/resolve-test.js";
import { completeObserver, type Learned, type RunObserver } from "../core/observer.js";
import type { ResolvedTest } from "../core/resolved-test.js";
import { UsageError } from "../core/usage-error.js";
import { keepProof } from "../harness/keep-proof.js";
import { chooseNetwork, requireResources } from "../harness/requirements.js";
import type { RunControls } from "../harness/run-controls.js";
import {
  type Controls,
  describeRunError,
  packTest,
  TestWorker,
  type WorkerJob,
} from "../harness/worker.js";
import { REFERENCE } from "../reference/reference.js";
import type { FinishedRun } from "../run/result.js";
import {
  type EndedRun,
  EVALUATIONS,
  type EvaluationName,
  type EvaluationResult,
  explainBreak,
  readRun,
  shortenError,
} from "./evaluations.js";

export interface RunRequest {
  readonly test: ResolvedTest;
  /** Where the run directory is written. With null, the test is simulated in memory. */
  readonly kept: WorkerJob["options"];
  /**
   * Whether the run may use the cluster of an earlier valid run, and leave that cluster to a later
   * run. Default: false.
   */
  readonly mayShareCluster?: boolean;
  /** A cluster that has had so many runs is replaced by a new one. Default: no limit. */
  readonly runsPerCluster?: number;
  /** Whether the run may share its worker, and needs a report only for a finding. Default: false. */
  readonly isOneOfMany?: boolean;
  /**
   * Whether the run builds on what earlier runs have learned about the same database. It then does
   * not repeat their findings about unusual keys and values. Default: false.
   */
  readonly usesLearned?: boolean;
  /** Called if the run only waits for its database, and a second cluster would not disturb it. */
  readonly onWaiting?: () => void;
  readonly giveWay?: RunControls["giveWay"];
  /** Receives the progress of this run. Default: the observer of the runner. */
  readonly observer?: Partial<RunObserver>;
  readonly onLateness?: RunObserver["lateness"];
  readonly onLearned?: RunObserver["learned"];
}

interface RunnerOptions {
  /** The name under which the workers appear in the list of processes. */
  readonly label: string;
  /** Stops the runs in progress. */
  readonly signal: AbortSignal;
  /** What becomes of the output of the user's code. Default: ignore. */
  readonly output?: "inherit" | "ignore";
  /** Receives the progress of the runs of `evaluate`. */
  readonly observer?: Partial<RunObserver>;
  /** Gets each note about the programs and settings once, if the command has not printed them. */
  readonly onNote?: (text: string) => void;
}

/** Calls `work` with a new runner. No worker process is left when the promise settles. */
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
  seats: number;
}

/** The room for one cluster in a worker. */
interface Seat {
  readonly number: number;
  readonly worker: TestWorker;
  /** Null if the worker has no other seats. */
  readonly shared: SharedWorker | null;
  /** The number of jobs since a new cluster was last asked for. */
  runs: number;
}

/** `keepsCluster` says whether a later job may take over the cluster of this one. */
type Job = Omit<WorkerJob, "test" | "seat"> &
  Pick<RunRequest, "runsPerCluster"> & { readonly keepsCluster?: boolean };

export class Runner {
  readonly #options: RunnerOptions;
  /** Kills the workers if this process is killed. Each run has its own guardian for its nodes. */
  readonly #guardian: Guardian;
  readonly #workers = new Set<TestWorker>();
  /** The seats without a job, each with the cluster that it keeps (see `identifyCluster`). */
  readonly #idle = new Map<Seat, string>();
  readonly #shared = new Set<SharedWorker>();
  readonly #notes = new Set<string>();
  #seats = 0;

  /** The failover that runs have measured for each database (see `identifyDatabase`). */
  readonly #failovers = new Map<string, Learned["failover"]>();
  /** The unusual data that has been reported for each database, whatever its settings. */
  readonly #failedEdgeCases = new Map<string, Learned["failedEdgeCases"]>();

  constructor(options: RunnerOptions) {
    this.#options = options;
    this.#guardian = new Guardian(options.label);
  }

  /** Does what `runResolvedTest` does, in a worker. */
  run(
    test: ResolvedTest,
    { signal, observer, pickTrial, ...options }: RunControls,
  ): Promise<FinishedRun> {
    // A job without an evaluation returns the result of `runResolvedTest`.
    const send = (watching: RunObserver) =>
      this.#send(
        test,
        { options, sharesWorker: pickTrial !== undefined && canShareWorker(test) },
        { signal, observer: watching, pickTrial },
      ) as Promise<FinishedRun>;
    return keepProof(test, { observer }, send);
  }

  /**
   * Runs a test in a worker and evaluates it. Never rejects. Resolves with null if the run was
   * interrupted or stopped; nothing is left of it then.
   */
  async evaluate<Name extends EvaluationName>(
    {
      test,
      kept,
      mayShareCluster = false,
      runsPerCluster,
      isOneOfMany = false,
      onLearned,
      usesLearned = false,
      onWaiting,
      onLateness,
      giveWay,
      observer: given = this.#options.observer,
    }: RunRequest,
    evaluation: Name,
    stop?: AbortSignal,
  ): Promise<EndedRun<EvaluationResult<Name>> | null> {
    const signal =
      stop === undefined ? this.#options.signal : AbortSignal.any([this.#options.signal, stop]);
    const began = performance.now();
    const { name } = test.test.database;
    try {
      signal.throwIfAborted();
      // A test with code of the user never shares a cluster, because that code may leave state in
      // the database that belongs to no key of the run.
      const keepsCluster =
        mayShareCluster && test.database.canReconnect === true && !hasOwnCode(test.test);

      const database = identifyDatabase(test);
      const known = {
        failover: this.#failovers.get(database),
        failedEdgeCases: this.#failedEdgeCases.get(name),
      };
      const isAdditional = isOneOfMany && test.test.simulated !== true;
      const sharesWorker = isAdditional && canShareWorker(test);
      const options = kept && {
        ...kept,
        isAdditional,
        learned: { ...kept.learned, ...(usesLearned && known) },
      };
      const learned = (facts: Learned): void => {
        const { failover, failedEdgeCases } = facts;
        onLearned?.(facts);
        if (failover !== undefined) this.#failovers.set(database, failover);
        if (failedEdgeCases !== undefined) this.#failedEdgeCases.set(name, failedEdgeCases);
      };

      // A job with an evaluation returns the result of `evaluateTest`.
      const send = (watching: RunObserver) =>
        this.#send(
          test,
          { options, evaluation, keepsCluster, runsPerCluster, sharesWorker },
          { signal: stop, observer: watching, giveWay },
        ) as Promise<EndedRun<EvaluationResult<Name>> | null>;
      const waiting = onWaiting && (await isPrivate(test)) ? onWaiting : () => undefined;
      const observer = {
        ...completeObserver(given),
        learned,
        waiting,
        lateness: onLateness,
      };
      const ended = await keepProof(test, { observer }, send);
      if (ended === null || "result" in ended) return ended;

      // The worker has died after its history had proven a violation.
      const { dir, verdict } = ended;
      const run = { ...(await readRun(dir)), verdict };
      const result = EVALUATIONS[evaluation].evaluate(run) as EvaluationResult<Name>;
      return {
        result,
        error: null,
        dir,
        costMs: performance.now() - began,
        brokeOff: explainBreak(ended),
      };
    } catch (error) {
      // The failed run may have learned of a finding about unusual data that no verdict reports. So
      // what was learned is forgotten, and the next run makes the finding again.
      this.#failedEdgeCases.delete(name);
      if (signal.aborted) return null;
      return {
        result: null,
        error: shortenError(describeRunError(error)),
        mistake: error instanceof UsageError ? error : undefined,
        dir: null,
        costMs: performance.now() - began,
      };
    }
  }

  /** Ends the clusters without a job, and the workers that have no others. */
  async closeIdle(): Promise<void> {
    const idle = [...this.#idle.keys()];
    this.#idle.clear();
    await Promise.all(idle.map((seat) => this.#leave(seat)));
  }

  async close(): Promise<void> {
    await this.closeIdle();
    for (const { child } of this.#workers) killChild(child);
    await Promise.all([...this.#workers].map(({ ended }) => ended));
    await this.#guardian.close();
  }

  async #send(test: ResolvedTest, job: Job, controls: Controls): Promise<unknown> {
    const packed = { ...job, test: packTest(test) };
    const signal =
      controls.signal === undefined
        ? this.#options.signal
        : AbortSignal.any([this.#options.signal, controls.signal]);

    const cluster = identifyCluster(test, job);
    const seat = (await this.#takeIdle(cluster)) ?? (await this.#addSeat(test, job));
    const needsNewCluster = seat.runs >= (job.runsPerCluster ?? Infinity);
    seat.runs = needsNewCluster ? 1 : seat.runs + 1;
    try {
      const result = await seat.worker.run(
        {
          ...packed,
          needsNewCluster,
          seat: job.keepsCluster ? seat.number : undefined,
          sharesWorker: seat.shared !== null,
        },
        { ...controls, signal },
      );
      if (cluster !== null) this.#idle.set(seat, cluster);
      return result;
    } finally {
      if (!this.#idle.has(seat)) await this.#leave(seat);
    }
  }

  /**
   * Takes an idle seat that has this cluster, or returns null. In that case another idle seat is
   * given up, so that there are never more clusters than jobs.
   */
  async #takeIdle(cluster: string | null): Promise<Seat | null> {
    const idle = [...this.#idle.keys()];
    const matching = idle.find(
      (seat) => this.#idle.get(seat) === cluster && this.#workers.has(seat.worker),
    );
    const taken = matching ?? idle[0];
    if (taken === undefined) return null;

    this.#idle.delete(taken);
    if (matching === undefined) await this.#leave(taken);
    return matching ?? null;
  }

  async #addSeat(test: ResolvedTest, { sharesWorker }: Job): Promise<Seat> {
    const number = this.#seats++;
    if (sharesWorker !== true) {
      return { number, worker: await this.#start(test), shared: null, runs: 0 };
    }

    const programs = identifyPrograms(test);
    const running = [...this.#shared].filter((one) => one.programs === programs);
    const shared =
      running.length < SHARED_WORKERS_MAX
        ? this.#startShared(test, programs)
        : running.toSorted((a, b) => a.seats - b.seats)[0]!;
    shared.seats++;
    return { number, worker: await shared.worker, shared, runs: 0 };
  }

  /** Stops the cluster of a seat. A worker ends with its last seat. */
  async #leave({ number, worker, shared }: Seat): Promise<void> {
    if (shared !== null) {
      // If this fails, the cluster ends with its worker.
      await worker.release(number).catch(() => undefined);
      if (--shared.seats > 0) return;
      this.#shared.delete(shared);
    }
    await worker.close();
  }

  #startShared(test: ResolvedTest, programs: string): SharedWorker {
    const shared = { programs, seats: 0, worker: this.#start(test) };
    const forget = (): void => void this.#shared.delete(shared);
    this.#shared.add(shared);
    shared.worker.then(({ ended }) => ended).then(forget, forget);
    return shared;
  }

  async #start(test: ResolvedTest): Promise<TestWorker> {
    const { label, output = "ignore", onNote } = this.#options;
    const programs = await requireResources(test, (note) => {
      if (!this.#notes.has(note)) onNote?.(note);
      this.#notes.add(note);
    });
    const worker = new TestWorker({
      privateNetwork: (await isPrivate(test)) ? (programs?.env ?? {}) : null,
      output,
      label,
    });

    const { pid } = worker.child;
    this.#workers.add(worker);
    if (pid !== undefined) this.#guardian.watch(pid, { group: pid });
    void worker.ended.finally(() => {
      if (pid !== undefined) this.#guardian.forget(pid);
      this.#workers.delete(worker);
    });
    return worker;
  }
}

/**
 * Code of the user may keep state in its module, which the clusters would then share. Disks for power
 * failures are mounted in the namespace of the worker, where they would disturb other sandboxes.
 */
function canShareWorker({ test, database }: ResolvedTest): boolean {
  const mountsDisks = test.nemesis.faults.includes("damage") && explainNoDataDisk() === null;
  return database.canShareProcess === true && !hasOwnCode(test) && !mountsDisks;
}

/**
 * Whether any number of clusters can run side by side. Without namespaces, two clusters of an unknown
 * store might find each other, or use the same files.
 */
export const isContained = async (resolved: ResolvedTest): Promise<boolean> =>
  resolved.test.database.name === REFERENCE || isPrivate(resolved);

/** Returns how many clusters may run at once, or null for as many as the machine has room for. */
export async function limitJobs(
  resolved: ResolvedTest,
  jobs: number | null,
): Promise<number | null> {
  const { test } = resolved;
  if (test.database.isAttached === true || test.network === "hosts") return 1;
  return jobs ?? ((await isContained(resolved)) ? null : 1);
}

/** Whether each cluster of the test has a network of its own. */
const isPrivate = async ({ test }: ResolvedTest): Promise<boolean> =>
  (await chooseNetwork(test, null, () => undefined)) === "outside";

/**
 * Returns the same text for jobs that one seat can take in turn, and null for a job that needs a
 * seat of its own.
 */
function identifyCluster(resolved: ResolvedTest, { keepsCluster }: Job): string | null {
  if (resolved.test.simulated === true) return "simulated";
  return keepsCluster === true ? identifyDatabase(resolved) : null;
}

/** Returns the same text for tests with the same programs and kind of network. */
const identifyPrograms = ({ test, loaded: { origin, options } }: ResolvedTest): string =>
  JSON.stringify([origin, options["dbBin"], options["dbImage"], test.network]);

/** Returns the same text for tests that also have the same settings and nodes. */
const identifyDatabase = (resolved: ResolvedTest): string =>
  JSON.stringify([identifyPrograms(resolved), resolved.test.database, resolved.test.nodes]);
