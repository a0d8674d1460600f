/**
 * Runs the trials of one test on several clusters at once. A trial mostly waits, and is complete in
 * itself, so this costs no coverage. Each cluster is a run of its own, with its baseline, its
 * verdict and its report.
 */

import { rmSync } from "node:fs";
import { cpus } from "node:os";
import { listMissed, describeMissed } from "../../../checker/run/situations.js";
import type { RunTestOptions } from "../../config/run-test-options.js";
import { describeRunError } from "../../config/worker.js";
import { type Learned, completeObserver } from "../../core/observer.js";
import { estimateDuration, type Trial } from "../../core/trial.js";
import { findReached } from "../../diagnosis/outline.js";
import type { RunResult } from "../../run/result.js";
import { runSideBySide, countCores } from "../side-by-side.js";
import { type TrialProgress, TrialQueue } from "./trial-queue.js";

export interface Sharing {
  /** The number of clusters, or null for as many as the machine has room for. */
  readonly jobs: number | null;
  /** Whether a new cluster is a fresh one. A database that was already running stays as it is. */
  readonly canRestart: boolean;
  /** Whether a trial belongs to this shard. */
  readonly isWanted: (trial: Trial) => boolean;
  readonly onProgress: (progress: TrialProgress, clusters: number) => void;
  /** Receives the run of each cluster, even if its trials are repeated later. */
  readonly onRun: (run: RunResult) => void;
}

/** Raises the number of clusters that run at once to `count`. */
type Grow = (count: number) => void;

/** Runs the test on a new cluster. */
type RunOnCluster = (options: RunTestOptions) => Promise<RunResult>;

/**
 * Resolves with the runs that together decide the test; there is at least one. Clusters may disturb
 * each other, so the trials of those that end without a verdict run once more on a cluster that has
 * the machine to itself. That also covers a store that cannot run twice.
 *
 * @throws what `runTest` throws, unless another cluster has found a violation or has made up for
 * the one that failed
 */
export async function shareTrials(
  run: RunOnCluster,
  options: RunTestOptions & Sharing,
): Promise<readonly RunResult[]> {
  const shared = new SharedTest(run, options);
  await runSideBySide(1, (grow) => shared.runClusters(grow));

  const isInterrupted = (): boolean => options.signal?.aborted === true;
  const counted =
    shared.clusters.length === 1 || isInterrupted() ? [...shared.clusters] : await shared.settle();
  if (counted.every(isValid) && !isInterrupted()) {
    counted.push(...(await shared.repeatMissed(counted)));
  }

  const failed = counted.some(isInvalid)
    ? undefined
    : counted.find(({ result }) => result === null);
  if (failed !== undefined) throw failed.error;
  return counted.flatMap(({ result }) => result ?? []);
}

interface Cluster {
  /** Aborted if the cluster is not needed. */
  readonly stop: AbortController;
  readonly startedMs: number;
  /** The free memory of the machine before it started. */
  readonly freeBytes: number;
  endedMs: number | null;
  /** Null while the cluster runs, and if it has failed with `error`. */
  result: RunResult | null;
  error: unknown;
}

const isValid = ({ result }: Cluster): boolean => result?.verdict.status === "valid";
const isInvalid = ({ result }: Cluster): boolean => result?.verdict.status === "invalid";

const GROWTH_INTERVAL_MS = 1000;

class SharedTest {
  readonly clusters: Cluster[] = [];
  readonly #run: RunOnCluster;
  readonly #options: RunTestOptions & Sharing;
  readonly #queue: TrialQueue<Cluster>;
  /** The patterns of the violations found so far. */
  readonly #findings = new Set<string>();
  #learned: Learned = {};
  #growing: NodeJS.Timeout | undefined;

  constructor(run: RunOnCluster, options: RunTestOptions & Sharing) {
    this.#run = run;
    this.#options = options;
    this.#queue = new TrialQueue(options.isWanted);
  }

  /**
   * Runs trials until none is left. If a new finding has ended a cluster early, another one goes
   * on, so that one defect does not hide the next. `grow` raises the number of clusters that run at
   * once.
   */
  async runClusters(grow: Grow): Promise<void> {
    for (;;) {
      const cluster = await this.#runCluster(grow);

      const known = this.#findings.size;
      for (const { violation } of cluster.result?.violations ?? []) {
        this.#findings.add(violation.pattern);
      }
      if (this.#findings.size === known || this.#isOver || !this.#options.canRestart) return;

      this.#queue.release((taken) => taken.cluster === cluster && taken.tookMs === null);
      if (this.#queue.progress.open === 0) return;
    }
  }

  get #isOver(): boolean {
    const { signal, failFast } = this.#options;
    return signal?.aborted === true || (failFast === true && this.clusters.some(isInvalid));
  }

  /**
   * Starts a cluster, which takes trials for as long as it can. `grow` is null if it must stay
   * alone.
   */
  async #runCluster(grow: Grow | null): Promise<Cluster> {
    const {
      jobs: _jobs,
      isWanted: _isWanted,
      canRestart: _canRestart,
      onProgress,
      onRun,
      ...options
    } = this.#options;
    const stop = new AbortController();
    const cluster: Cluster = {
      stop,
      startedMs: performance.now(),
      freeBytes: process.availableMemory(),
      endedMs: null,
      result: null,
      error: null,
    };
    this.clusters.push(cluster);

    let growing: NodeJS.Timeout | undefined;
    let startMs: number | undefined;
    const pickTrial = async (trials: readonly Trial[]): Promise<number | null> => {
      startMs ??= performance.now() - cluster.startedMs;
      const index = this.#queue.pick(cluster, trials, performance.now());
      const { progress } = this.#queue;

      // The other clusters start when the first has measured the failover, which they all need.
      const needsFailover = trials.some((one) => one.measuresFailover);
      if (grow !== null && this.#growing === undefined && !needsFailover) {
        growing = this.#keepGrowing(grow, trials, startMs);
        this.#growing = growing;
      }

      if (!this.#queue.hasTaken(cluster)) stop.abort();
      onProgress(progress, this.clusters.filter(isRunning).length);
      return index;
    };

    try {
      cluster.result = await this.#run({
        ...options,
        signal: stop.signal,
        pickTrial,
        learned: this.#learned,
        observer: {
          ...completeObserver(options.observer),
          learned: (facts) => {
            this.#learned = { ...this.#learned, ...facts };
          },
        },
      });
      onRun(cluster.result);
    } catch (error) {
      cluster.error = error;
      // What this cluster found about unusual data is in no verdict, so the next one must find it
      // again.
      this.#learned = { failover: this.#learned.failover };
    }

    clearInterval(growing);
    cluster.endedMs = performance.now();
    if (options.failFast === true && isInvalid(cluster)) {
      for (const other of this.clusters.filter(isRunning)) other.stop.abort();
    }
    return cluster;
  }

  /**
   * Adds one cluster at a time, so that each shows its cost before the next one starts. `startMs`
   * is how long the first one took to start.
   */
  #keepGrowing(grow: Grow, trials: readonly Trial[], startMs: number): NodeJS.Timeout {
    const { jobs } = this.#options;
    if (jobs !== null) grow(jobs);

    const countAffordable = watchMachine(this.clusters);
    return setInterval(() => {
      // A cluster that started after the others were stopped would run all remaining trials.
      if (jobs !== null || this.#isOver) return;

      const { open, meanMs } = this.#queue.progress;
      // A cluster is worth starting only if there is at least as much work for it as its start
      // takes.
      const trialMs = meanMs ?? estimateDuration(trials) / trials.length;
      const useful = open * Math.min(1, trialMs / startMs);
      const wanted = Math.round(Math.min(useful, countAffordable()));
      grow(Math.min(this.clusters.length + 1, wanted));
    }, GROWTH_INTERVAL_MS);
  }

  /**
   * Returns the clusters that count, after several have ended. The trials of those without a
   * verdict run again on a single cluster.
   */
  async settle(): Promise<Cluster[]> {
    const needed = this.clusters.filter((one) => isInvalid(one) || !one.stop.signal.aborted);
    for (const { result } of this.clusters.filter((one) => !needed.includes(one))) {
      if (result !== null) rmSync(result.dir, { recursive: true, force: true });
    }
    if (needed.some(isInvalid)) return needed;

    const valid = needed.filter(isValid);
    const undecided = needed.filter((one) => !isValid(one));
    const { observer } = this.#options;
    for (const { result, error } of undecided) {
      observer?.note?.(
        `A cluster that ran beside others has no verdict: ${result?.verdict.because ?? describeRunError(error)}`,
      );
    }
    if (valid.length > 0 && !undecided.some((one) => this.#queue.hasTaken(one))) return valid;

    observer?.note?.(
      "The trials without a verdict run again on a single cluster. --jobs 1 does that from the start.",
    );
    this.#queue.release(({ cluster }) => undecided.includes(cluster));
    return [...valid, await this.#runCluster(null)];
  }

  /**
   * Runs the trials again whose situations did not come about. Returns the cluster, if one was
   * needed.
   */
  async repeatMissed(counted: readonly Cluster[]): Promise<readonly Cluster[]> {
    const missed = listMissed(findReached(counted.map(({ result }) => result!.verdict)));
    if (missed.length === 0) return [];

    this.#options.observer?.note?.(`${describeMissed(missed)} These trials run once more.`);
    this.#queue.release(({ trial }) => missed.some(({ id }) => trial.aims?.includes(id)));
    // A trial that every cluster runs is not in the queue.
    return this.#queue.progress.open === 0 ? [] : [await this.#runCluster(null)];
  }
}

const isRunning = ({ endedMs }: Cluster): boolean => endedMs === null;

/** The share of the free memory to plan with. A cluster's data still grows after it is measured. */
const MEMORY_SHARE = 0.5;

/**
 * Returns a function that says how many clusters fit on this machine, by the processor time and the
 * memory that were used since now. Other programs count as part of the clusters, so a machine that
 * is busy anyway gets few.
 */
function watchMachine(clusters: readonly Cluster[]): () => number {
  const cores = countCores();
  const sumIdleMs = (): number => cpus().reduce((ms, { times }) => ms + times.idle, 0);
  const since = { ms: performance.now(), idleMs: sumIdleMs() };

  return () => {
    const nowMs = performance.now();
    const busyMs = cpus().length * (nowMs - since.ms) - (sumIdleMs() - since.idleMs);
    const clusterMs = clusters.reduce(
      (ms, one) => ms + (one.endedMs ?? nowMs) - Math.max(one.startedMs, since.ms),
      0,
    );
    const bytesEach =
      (clusters[0]!.freeBytes - process.availableMemory()) / clusters.filter(isRunning).length;

    // A trial at full speed takes all that the machine has. Most others wait, so a whole core has
    // room for a second cluster.
    const byCpu = Math.max(Math.min(2, 2 * cores), (cores * clusterMs) / Math.max(1, busyMs));
    const byMemory = (MEMORY_SHARE * clusters[0]!.freeBytes) / Math.max(1, bytesEach);
    return Math.min(byCpu, byMemory);
  };
}
