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
import { countCores, Scheduler } from "../scheduler.js";
import { type TrialProgress, TrialQueue } from "./trial-queue.js";

export interface Sharing extends Pick<RunTestOptions, "signal" | "failFast" | "observer"> {
  /** The number of clusters, or null for as many as the machine has room for. */
  readonly jobs: number | null;
  /** Whether a new cluster is a fresh one. A database that was already running stays as it is. */
  readonly canRestart: boolean;
  /** Whether a trial belongs to this part. */
  readonly isWanted: (trial: Trial) => boolean;
  readonly onProgress: (progress: TrialProgress, clusters: number) => void;
}

/** Runs the test on a new cluster, with these options in place of the usual ones. */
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
  options: Sharing,
): Promise<readonly RunResult[]> {
  options.signal?.throwIfAborted();
  const shared = new SharedTest(run, options);
  await shared.runClusters();

  const isInterrupted = (): boolean => options.signal?.aborted === true;
  const counted =
    shared.clusters.length === 1 || isInterrupted() ? [...shared.clusters] : await shared.settle();
  if (counted.every(isValid) && !isInterrupted()) {
    counted.push(...(await shared.repeatMissed(counted)));
  }

  // A cluster that was interrupted while it started must not hide what the others have recorded.
  const isExplained =
    isInterrupted() && counted.some((one) => one.result !== null && !isValid(one));
  const failed = counted.find(({ result }) => result === null);
  if (failed !== undefined && !isExplained && !counted.some(isInvalid)) throw failed.error;
  return counted.flatMap(({ result }) => result ?? []);
}

interface Cluster {
  readonly startedMs: number;
  /** The free memory of the machine before it started. */
  readonly freeBytes: number;
  endedMs: number | null;
  /** Whether it was stopped, because there was no trial for it or the test was over. */
  wasStopped: boolean;
  /** Whether another cluster goes on in its place. */
  isReplaced: boolean;
  /** Null while the cluster runs, and if it has failed with `error`. */
  result: RunResult | null;
  error: unknown;
}

const isValid = ({ result }: Cluster): boolean => result?.verdict.status === "valid";
const isInvalid = ({ result }: Cluster): boolean => result?.verdict.status === "invalid";

/** Clusters are added one at a time, so that each shows its cost before the next one starts. */
const GROWTH_INTERVAL_MS = 1000;

/** The clusters of one test, and what they share: the open trials, findings and measurements. */
class SharedTest {
  readonly clusters: Cluster[] = [];
  readonly #run: RunOnCluster;
  readonly #options: Sharing;
  readonly #queue: TrialQueue<Cluster>;
  /** The patterns of the violations found so far. */
  readonly #findings = new Set<string>();
  #learned: Learned = {};
  /** Its jobs are the clusters, which then take their trials from the queue. */
  readonly #scheduler: Scheduler;
  /** Says how many clusters should run at once. Null while the first one must stay alone. */
  #countWanted: (() => number) | null = null;

  constructor(run: RunOnCluster, options: Sharing) {
    this.#run = run;
    this.#options = options;
    this.#queue = new TrialQueue(options.isWanted);
    this.#scheduler = new Scheduler(1, options.signal);
  }

  /** Runs clusters side by side until none can take another trial. */
  async runClusters(): Promise<void> {
    const scheduler = this.#scheduler;
    // The place of a cluster that has ended stays empty, unless that cluster is to be replaced.
    const hasVacancy = () =>
      this.clusters.filter(({ isReplaced }) => !isReplaced).length < scheduler.places;

    const growth = setInterval(() => {
      scheduler.growTo(Math.min(scheduler.places + 1, this.#countWanted?.() ?? 1));
    }, GROWTH_INTERVAL_MS);
    await scheduler
      .run(
        () => (hasVacancy() ? this.#addCluster() : undefined),
        async (cluster, stepAside) => {
          // A cluster that waits for its nodes must not hold up the trials that are still open.
          const waiting = (): void => {
            if (this.#options.jobs === 1 || this.#queue.progress.open === 0) return;
            cluster.isReplaced = true;
            stepAside();
          };
          this.#decideWhatFollows(await this.#runCluster(cluster, waiting));
        },
      )
      .finally(() => clearInterval(growth));
  }

  /**
   * If a new finding has ended a cluster early, another one goes on, so that one defect does not
   * hide the next. With `failFast`, a violation stops all clusters instead.
   */
  #decideWhatFollows(cluster: Cluster): void {
    const { failFast, canRestart } = this.#options;
    if (failFast === true && isInvalid(cluster)) this.#scheduler.stop();

    const known = this.#findings.size;
    for (const { violation } of cluster.result?.violations ?? []) {
      this.#findings.add(violation.pattern);
    }
    if (this.#findings.size === known || !canRestart) return;

    this.#queue.release((taken) => taken.cluster === cluster && taken.tookMs === null);
    cluster.isReplaced ||= this.#queue.progress.open > 0;
  }

  #addCluster(): Cluster {
    const cluster: Cluster = {
      startedMs: performance.now(),
      freeBytes: process.availableMemory(),
      endedMs: null,
      wasStopped: false,
      isReplaced: false,
      result: null,
      error: null,
    };
    this.clusters.push(cluster);
    return cluster;
  }

  /** Starts a cluster, which takes trials for as long as it can. */
  async #runCluster(cluster: Cluster, waiting?: () => void): Promise<Cluster> {
    const { jobs, observer, onProgress } = this.#options;
    const unneeded = new AbortController();
    const signal = AbortSignal.any([unneeded.signal, this.#scheduler.signal]);

    let startMs: number | undefined;
    const pickTrial = async (trials: readonly Trial[]): Promise<number | null> => {
      startMs ??= performance.now() - cluster.startedMs;
      const index = this.#queue.pick(cluster, trials, performance.now());

      // All clusters need the time of a failover, so the others start only when the first has
      // measured it. The plan then no longer has the trial that measures it.
      const isFailoverKnown = !trials.some((trial) => trial.measuresFailover);
      if (isFailoverKnown) {
        if (jobs === null) this.#countWanted ??= this.#watchDemand(trials, startMs);
        else this.#scheduler.growTo(jobs);
      }

      if (!this.#queue.hasTaken(cluster)) unneeded.abort();
      onProgress(this.#queue.progress, this.clusters.filter(isRunning).length);
      return index;
    };

    try {
      cluster.result = await this.#run({
        signal,
        pickTrial,
        learned: this.#learned,
        observer: {
          ...completeObserver(observer),
          waiting,
          learned: (facts) => {
            this.#learned = { ...this.#learned, ...facts };
          },
        },
      });
    } catch (error) {
      cluster.error = error;
      // Clusters skip the unusual keys and values that an earlier one has failed on. This cluster
      // has no verdict that reports such a failure, so the next one must try them again.
      this.#learned = { failover: this.#learned.failover };
    }

    cluster.endedMs = performance.now();
    cluster.wasStopped = signal.aborted;
    return cluster;
  }

  /**
   * Returns a function that says how many clusters are both useful and affordable. `startMs` is how
   * long the first one took to start.
   */
  #watchDemand(trials: readonly Trial[], startMs: number): () => number {
    const countAffordable = watchMachine(this.clusters);
    return () => {
      const { open, meanMs } = this.#queue.progress;
      // A cluster is worth starting only if there is at least as much work for it as its start
      // takes.
      const trialMs = meanMs ?? estimateDuration(trials) / trials.length;
      const useful = open * Math.min(1, trialMs / startMs);
      return Math.round(Math.min(useful, countAffordable()));
    };
  }

  /**
   * Returns the clusters that count, after several have ended. The trials of those without a
   * verdict run again on a single cluster.
   */
  async settle(): Promise<Cluster[]> {
    // A cluster that was stopped proves nothing, unless it has found a violation.
    const needed = this.clusters.filter((one) => isInvalid(one) || !one.wasStopped);
    for (const { result } of this.clusters.filter((one) => !needed.includes(one))) {
      if (result !== null) rmSync(result.dir, { recursive: true, force: true });
    }
    // Keys that stayed blocked in the measurement did so while their cluster ran alone.
    if (needed.some(isInvalid) || this.#learned.failover?.blocked) return needed;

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
    return [...valid, await this.#runCluster(this.#addCluster())];
  }

  /**
   * Runs the trials again whose situations did not come about. Returns the cluster, if one was
   * needed.
   */
  async repeatMissed(counted: readonly Cluster[]): Promise<readonly Cluster[]> {
    const missed = listMissed(findReached(counted.map(({ result }) => result!.verdict)));
    if (missed.length === 0) return [];

    this.#options.observer?.note?.(`${describeMissed(missed)} These trials run once more.`);
    this.#queue.release(({ trial }) =>
      missed.some(({ id }) => trial.aims?.some((aim) => aim === id)),
    );
    // A trial that every cluster runs is not in the queue.
    return this.#queue.progress.open === 0 ? [] : [await this.#runCluster(this.#addCluster())];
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

    // A trial at full speed takes all that the machine has, but most others wait. So one whole core
    // always has room for two clusters. In a container, `cores` may be a fraction.
    const alwaysFitting = Math.min(2, 2 * cores);
    const measuredFitting = (cores * clusterMs) / Math.max(1, busyMs);
    const byCpu = Math.max(alwaysFitting, measuredFitting);
    const byMemory = (MEMORY_SHARE * clusters[0]!.freeBytes) / Math.max(1, bytesEach);
    return Math.min(byCpu, byMemory);
  };
}
