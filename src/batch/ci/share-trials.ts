/**
 * Runs the trials of one test on several clusters at once. A trial mostly waits, and is complete in
 * itself, so this costs no coverage. Each cluster is a run of its own, with its baseline and its
 * verdict.
 *
 * The first cluster begins alone, with the scripts about races. Then most clusters walk until the
 * time is over, and a few work through the scripts that mostly wait. Scripts with many writes come
 * last, because they would hold up each step of the walks.
 */

import { rmSync } from "node:fs";
import { describeMissed, LONG_MS, listMissed } from "../../../checker/run/situations.js";
import { completeObserver, type Learned } from "../../core/observer.js";
import {
  dropRepeated,
  estimateDuration,
  hasLoad,
  hasUpgrades,
  listSharedTrials,
  type Measured,
  NO_FAULT,
  type PickTrial,
  type Plan,
  type Trial,
} from "../../core/trial.js";
import { findReached } from "../../diagnosis/outline.js";
import type { RunControls } from "../../harness/run-controls.js";
import { describeRunError } from "../../harness/worker.js";
import { isQuiet } from "../../plan/gate.js";
import { LARGE } from "../../plan/scripts.js";
import type { FinishedRun } from "../../run/result.js";
import { followMachine } from "../machine.js";
import { Scheduler } from "../scheduler.js";
import { type TrialProgress, TrialQueue } from "./trial-queue.js";

export interface SharedProgress extends TrialProgress {
  /** The number of clusters that run now. */
  readonly clusters: number;
  /** The names of their trials. */
  readonly running: readonly string[];
  /** The number of walks that have ended. */
  readonly walks: number;
  /** For how much longer the clusters walk. */
  readonly walkingMs: number;
}

export interface Sharing extends Pick<RunControls, "signal" | "failFast" | "observer"> {
  readonly arrange: NonNullable<Plan["arrange"]>;
  /** For so long the clusters draw further walks. The trials of the plan run in any case. */
  readonly forMs: number;
  /** The folder of the clusters. */
  readonly out: string;
  /** The number of clusters, or null for as many as the machine has room for. */
  readonly jobs: number | null;
  /** Whether a new cluster is a fresh one. A database that was already running stays as it is. */
  readonly canRestart: boolean;
  /** Whether a trial belongs to this part. */
  readonly isWanted: (trial: Trial) => boolean;
  readonly onProgress: (progress: SharedProgress) => void;
  /** With this, no further walks are drawn once one has failed. It gets the time that they had left. */
  readonly onFailedWalk?: (leftMs: number) => void;
}

/** Runs the test on a new cluster, with these options in place of the usual ones. */
type RunOnCluster = (options: RunControls) => Promise<FinishedRun>;

/**
 * Resolves with the runs that together decide the test; there is at least one. Clusters may disturb
 * each other, so the trials of those that end without a verdict run once more on a cluster that has
 * the machine to itself. That also covers a store that cannot run twice.
 *
 * @throws what `runResolvedTest` throws, unless another cluster has found a violation or has made up for
 * the one that failed
 */
export async function shareTrials(
  run: RunOnCluster,
  options: Sharing,
): Promise<readonly FinishedRun[]> {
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
  /** A cluster is "waiting" for its nodes to recover, and "ending" once it gets no more trials. */
  state: "starting" | "working" | "waiting" | "ending" | "ended";
  /** The trials that it has got. */
  readonly trials: Trial[];
  /** Whether the latest trial that it has begun is a walk. It gets the next one before a read-back. */
  isWalking: boolean;
  readonly stop: AbortController;
  /** How late the timers of its process of kvtest have lately been. */
  lateMs: number;
  /** Whether it was stopped, because there was no trial for it or the test was over. */
  wasStopped: boolean;
  /** Whether another cluster goes on in its place. */
  isReplaced: boolean;
  /** Null while the cluster runs, and if it has failed with `error`. */
  result: FinishedRun | null;
  error: unknown;
}

const isValid = ({ result }: Cluster): boolean => result?.verdict.status === "valid";
const isInvalid = ({ result }: Cluster): boolean => result?.verdict.status === "invalid";

const isActive = ({ state }: Cluster): boolean => state === "starting" || state === "working";
const isScript = (trial?: Trial): boolean =>
  trial !== undefined && !trial.isWalk && !trial.measuresFailover;
const leavesNodeBehind = ({ aims }: Trial): boolean => aims?.includes("far-behind") === true;
/** The trial that fills the database is the last of its cluster, so that its keys are read once. */
const fills = (trial: Trial): boolean => hasLoad(trial, "fill");

/**
 * A race shows only if the clients react within milliseconds. Beside many clusters they are late, so
 * that operations seem to overlap and nearly any order is allowed. A long script would keep the
 * walks waiting for minutes, so it runs after them.
 */
const isAboutRaces = (trial: Trial): boolean =>
  isScript(trial) &&
  !isQuiet(trial) &&
  !leavesNodeBehind(trial) &&
  !fills(trial) &&
  estimateDuration([trial]) < LONG_MS;

/** In less time, a walk would hardly get beyond its first step. */
const WALK_MIN_MS = 2000;

/**
 * With `failFast`, a cluster has this long after its proof to read back, which shows whether a write
 * is lost for good. The test then ends within five seconds, with its report.
 */
const AFTER_PROOF_MS = 3000;

type Arranged = ReturnType<Sharing["arrange"]>;

/** The clusters of one test, and what they share: the open trials, findings and measurements. */
class SharedTest {
  readonly clusters: Cluster[] = [];
  readonly #run: RunOnCluster;
  readonly #options: Sharing;
  readonly #queue = new TrialQueue<Cluster>();
  /** The patterns of the violations found so far. */
  readonly #findings = new Set<string>();
  #learned: Learned = {};
  /** Its jobs are the clusters, which then take their trials from the queue. */
  readonly #scheduler: Scheduler;
  /** The leader of the first cluster, which decides whether the scripts name roles, and its start. */
  #first: { readonly leader: string | null; readonly startMs: number } | null = null;
  /** The plan for each failover. Drawing its walks takes too long to do it for every trial. */
  readonly #plans = new Map<string, Arranged>();
  #hasWalks = false;
  /** The numbers of walks that were drawn besides those of the plan, and of all that have ended. */
  readonly #walks = { further: 0, done: 0 };
  /** Further walks whose cluster has no verdict, so that a pass needs them too. */
  #undecidedWalks: readonly Trial[] = [];
  /** When the first cluster no longer needed the machine to itself, so that the walks began. */
  #openedMs: number | null = null;
  #hasAnnounced = false;
  #hasFailedWalk = false;

  constructor(run: RunOnCluster, options: Sharing) {
    this.#run = run;
    this.#options = options;
    this.#scheduler = new Scheduler(1, options.signal);
  }

  get #walkingMs(): number {
    const nowMs = performance.now();
    const leftMs = (this.#openedMs ?? nowMs) + this.#options.forMs - nowMs;
    return this.#hasWalks && !this.#hasFailedWalk ? Math.max(0, Math.floor(leftMs)) : 0;
  }

  /** The place of a cluster that has ended stays empty, unless that cluster is to be replaced. */
  get #takenPlaces(): number {
    return this.clusters.filter(({ isReplaced }) => !isReplaced).length;
  }

  /** Whether a new cluster would walk for longer than it takes to start and to end. */
  get #hasTimeForAnother(): boolean {
    return this.#first === null || this.#walkingMs > 4 * this.#first.startMs;
  }

  /** Runs clusters side by side until none can take another trial. */
  async runClusters(): Promise<void> {
    const { jobs, out, observer } = this.#options;
    const scheduler = this.#scheduler;
    const hasVacancy = (): boolean =>
      this.#takenPlaces < scheduler.places &&
      (this.#queue.open.length > 0 || this.#hasTimeForAnother) &&
      !(this.#hasAnnounced && this.#options.failFast === true);

    const following = {
      dir: out,
      listLateness: () => this.#listLateness(),
      wantsMore: () => this.#hasWorkForMore(),
      onWarning: completeObserver(observer).warning,
    };
    const stopFollowing = jobs === null ? followMachine(scheduler, following) : null;
    await scheduler
      .run(
        () => (hasVacancy() ? this.#addCluster() : undefined),
        async (cluster, stepAside) => {
          // A cluster that waits for its nodes must not hold up the trials that are still open.
          const waiting = (): void => {
            if (jobs === 1 || this.#queue.open.length === 0) return;
            cluster.state = "waiting";
            cluster.isReplaced = true;
            stepAside();
          };
          this.#decideWhatFollows(await this.#runCluster(cluster, waiting));
        },
      )
      .finally(() => stopFollowing?.());
  }

  #listLateness(): readonly (number | null)[] | null {
    const active = this.clusters.filter(isActive);
    const isSteady = this.#openedMs !== null && this.#takenPlaces === this.#scheduler.places;
    if (!isSteady || active.length === 0) return null;
    return active.map(({ state, lateMs }) => (state === "starting" ? null : lateMs));
  }

  /** A cluster is worth starting only if there is at least as much work for it as its start takes. */
  #hasWorkForMore(): boolean {
    // If most clusters end without a verdict, more of them are unlikely to do better.
    const ended = this.clusters.filter(({ state }) => state === "ended");
    const undecided = ended.filter((one) => !one.wasStopped && !isValid(one) && !isInvalid(one));
    if (2 * undecided.length > ended.length) return false;

    const running = this.clusters.length - ended.length;
    const { open, progress } = this.#queue;
    const trialMs = progress.meanMs ?? estimateDuration(open) / open.length;
    return (
      this.#hasTimeForAnother || running < open.length * Math.min(1, trialMs / this.#first!.startMs)
    );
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
      state: "starting",
      trials: [],
      isWalking: false,
      lateMs: 0,
      stop: new AbortController(),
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
    const { observer } = this.#options;
    const signal = AbortSignal.any([cluster.stop.signal, this.#scheduler.signal]);
    const pickTrial: PickTrial = async (measured) => this.#pick(cluster, measured);

    try {
      cluster.result = await this.#run({
        signal,
        pickTrial,
        learned: this.#learned,
        isAdditional: this.clusters.some(
          (one) => one !== cluster && (one.state !== "ended" || isValid(one)),
        ),
        observer: {
          ...completeObserver(observer),
          waiting,
          phase: (name, detail) => {
            if (name === "run") cluster.isWalking = cluster.trials.at(-1)?.isWalk === true;
            observer?.phase?.(name, detail);
          },
          lateness: (ms) => (cluster.lateMs = ms),
          violation: (text) => this.#announce(cluster, text),
          learned: (facts) => {
            this.#learned = { ...this.#learned, ...facts };
          },
        },
      });
    } catch (error) {
      cluster.error = error;
    }

    // Clusters rely on what the first one has found out about unusual keys and values. If it has no
    // verdict that reports this, the next one must try them again.
    if (cluster === this.clusters[0] && !isValid(cluster) && !isInvalid(cluster)) {
      this.#learned = { failover: this.#learned.failover };
    }

    cluster.state = "ended";
    cluster.wasStopped = signal.aborted;
    return cluster;
  }

  /** Passes on the first violation. With `failFast`, the other clusters then make room. */
  #announce(finder: Cluster, text: string): void {
    if (this.#hasAnnounced) return;

    this.#hasAnnounced = true;
    this.#options.observer?.violation?.(text);
    const { onFailedWalk } = this.#options;
    if (onFailedWalk && finder.isWalking) {
      onFailedWalk(this.#walkingMs);
      this.#hasFailedWalk = true;
    }
    if (this.#options.failFast !== true) return;
    for (const other of this.clusters) if (other !== finder) other.stop.abort();
    setTimeout(() => finder.stop.abort(), AFTER_PROOF_MS).unref();
  }

  /** Ends the trial that a cluster has, and gives it the next one. */
  #pick(cluster: Cluster, measured: Measured): Trial | null {
    const { jobs, isWanted, arrange, onProgress } = this.#options;
    const nowMs = performance.now();
    cluster.state = "working";
    this.#first ??= { leader: measured.leader, startMs: nowMs - cluster.startedMs };
    this.#queue.finish(cluster, nowMs);
    if (cluster.trials.at(-1)?.isWalk) this.#walks.done++;

    const known = {
      leader: this.#first.leader,
      failover: this.#learned.failover ?? measured.failover,
    };
    const plan = this.#plans.get(JSON.stringify(known)) ?? arrange(known);
    this.#plans.set(JSON.stringify(known), plan);

    const shared = listSharedTrials(plan.trials).filter((trial) => !trial.measuresFailover);
    const wanted = dropRepeated(plan.trials).filter((one) => shared.includes(one) && isWanted(one));
    this.#hasWalks = wanted.some(({ isWalk }) => isWalk);
    this.#queue.plan([...wanted, ...this.#undecidedWalks]);

    if (this.#chooseAlone(plan) === undefined) this.#openedMs ??= nowMs;
    if (this.#openedMs !== null && jobs !== null) this.#scheduler.resize(jobs);

    const trial = this.#choose(cluster, plan);
    if (trial === undefined) {
      cluster.state = "ending";
      cluster.isReplaced ||= this.#options.canRestart && cluster.trials.length > 0;
      if (cluster.trials.length === 0) cluster.stop.abort();
    } else {
      this.#queue.take(cluster, trial, nowMs);
      cluster.trials.push(trial);
    }

    onProgress({
      ...this.#queue.progress,
      running: this.clusters.filter(isActive).flatMap(({ trials }) => trials.at(-1)?.name ?? []),
      clusters: this.clusters.filter(({ state }) => state !== "ended").length,
      walks: this.#walks.done,
      walkingMs: this.#walkingMs,
    });
    return trial ?? null;
  }

  /** Returns undefined if the cluster is to end. */
  #choose(cluster: Cluster, plan: Arranged): Trial | undefined {
    if (cluster.trials.some((trial) => fills(trial) || hasUpgrades(trial))) return undefined;

    const { open } = this.#queue;
    const others = this.clusters.filter((one) => one !== cluster && isActive(one));

    const alone = this.#chooseAlone(plan);
    if (alone !== undefined) return alone;

    // What scripts have left only in memory shows after a restart, with which they end. Walks have
    // many restarts too, but never one after a node has caught up from a snapshot.
    const restart = plan.trials.find((trial) => !listSharedTrials(plan.trials).includes(trial));
    const sinceRestart = cluster.trials.slice(
      cluster.trials.findLastIndex((trial) => trial.isOnEveryCluster) + 1,
    );
    const needsRestart = sinceRestart.some(this.#hasWalks ? leavesNodeBehind : isScript);
    const ending = needsRestart ? restart : undefined;
    if (others.length > 0 && this.#takenPlaces > this.#scheduler.places) return ending;

    // Large values would burden the later trials of their cluster.
    const large = open.find(({ name }) => name === LARGE);
    const scripts = open.filter((trial) => isScript(trial) && !fills(trial) && trial !== large);
    const fill = open.find(fills);
    if (others.length === 0) return scripts[0] ?? ending ?? this.#chooseWalk(plan) ?? large ?? fill;

    // The longest scripts begin first, so that the test does not wait for one of them in the end.
    const byLength = scripts.toSorted((a, b) => estimateDuration([b]) - estimateDuration([a]));
    if (ending !== undefined) return this.#hasWalks ? ending : (byLength[0] ?? ending);

    const scripted = others.filter(({ trials }) => isScript(trials.at(-1)));
    const quiet = 4 * scripted.length < others.length ? byLength.find(isQuiet) : undefined;
    return quiet ?? this.#chooseWalk(plan) ?? fill ?? byLength[0] ?? large;
  }

  /** The next trial for which the first cluster needs the machine to itself, if there is one. */
  #chooseAlone({ trials }: Arranged): Trial | undefined {
    const { open } = this.#queue;
    const measurement = trials.find((trial) => trial.measuresFailover);
    if (measurement === undefined) return this.#hasWalks ? open.find(isAboutRaces) : undefined;

    // The trial without faults comes first, since a new replica may not be able to take over yet.
    return open.find(({ name }) => name === NO_FAULT) ?? measurement;
  }

  /** A walk of the plan, or else a further one, which ends when the time is over. */
  #chooseWalk({ trials, drawWalk }: Arranged): Trial | undefined {
    const planned = this.#queue.open.find(({ isWalk }) => isWalk);
    if (planned !== undefined || this.#walkingMs < WALK_MIN_MS) return planned;

    const number = trials.filter(({ isWalk }) => isWalk).length + this.#walks.further++;
    return { ...drawWalk(number), limitMs: this.#walkingMs };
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
    if (needed.some(isInvalid) || this.#learned.failover?.state === "blocked") return needed;

    const valid = needed.filter(isValid);
    const undecided = needed.filter((one) => !isValid(one));
    const { observer } = this.#options;
    for (const { result, error } of undecided) {
      observer?.note?.(
        `A cluster that ran beside others has no verdict: ${result?.verdict.because ?? describeRunError(error)}`,
      );
    }

    // A cluster asks for its next trial before it reads the last one back, so either may be to blame.
    this.#undecidedWalks = undecided
      .flatMap(({ trials }) => trials.slice(-2))
      .filter(({ limitMs }) => limitMs !== undefined)
      .map((walk) => ({ ...walk, limitMs: undefined }));
    this.#queue.release(({ cluster }) => !valid.includes(cluster));
    const isComplete =
      this.#queue.open.length === 0 && undecided.every(({ trials }) => trials.length === 0);
    if (valid.length > 0 && isComplete) return valid;

    observer?.note?.(
      "The trials without a verdict run again on a single cluster. --jobs 1 does that from the start.",
    );

    // Each trial with upgrades takes a cluster of its own.
    const counted = [...valid];
    let last: Cluster;
    do {
      last = await this.#runCluster(this.#addCluster());
      counted.push(last);
    } while (isValid(last) && this.#queue.open.some(hasUpgrades));
    return counted;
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
