/**
 * The search of a gate, a campaign or a sweep: a pool of clusters, each of which runs one trial after the other.
 *
 * This file only keeps the records and the time. `next-job.ts` decides what runs, and `evidence.ts`
 * what that proves.
 */

import { rmSync } from "node:fs";
import { completeObserver, type RunObserver } from "../core/observer.js";
import type { ResolvedTest } from "../core/resolved-test.js";
import type { PickTrial, TrialReport } from "../core/trial.js";
import { UsageError } from "../core/usage-error.js";
import { excuse, listLacks, nameLack } from "../gate/evidence.js";
import { chooseJob, isNeeded, type SearchState } from "../gate/next-job.js";
import type { SubjectShare } from "../gate/shares.js";
import type { RunControls } from "../harness/run-controls.js";
import { describeRunError } from "../harness/worker.js";
import { drawTrial } from "../plan/shares.js";
import type { FinishedRun } from "../run/result.js";
import { type PoolOptions, runPool, type Slot } from "./pool.js";
import {
  type Job,
  keepSettled,
  listClusterRecords,
  listTrialRecords,
  type SearchRecord,
} from "./records.js";
import { summarizeRun } from "./summary.js";

export interface SearchProgress {
  readonly trials: number;
  readonly clusters: number;
  /** How many of those only wait for the database. */
  readonly parked: number;
  /** For how much longer the clusters draw trials. */
  readonly leftMs: number;
  /** What a pass still lacks. */
  readonly missing: readonly string[];
  /** In a sweep, the indexes of the settings whose clusters have a job and are not parked. */
  readonly settings: readonly number[];
}

export interface SearchOptions extends Pick<PoolOptions<Job>, "jobs" | "out" | "signal"> {
  readonly shares: readonly SubjectShare[];
  /** For so long the clusters draw trials. Afterwards only what a pass lacks goes on. */
  readonly forMs: number;
  /** Whether the first violation stops all clusters. */
  readonly failFast: boolean;
  /** Whether each cluster is the only one that the database can have. */
  readonly isAttached: boolean;
  /** The records of an earlier process, from which this search goes on. */
  readonly earlier: readonly SearchRecord[];
  /** Whether the search uses its time after a violation too. */
  readonly isCampaign?: boolean;
  /** Default: `chooseJob`. */
  readonly choose?: (state: SearchState) => Job | null;
  /** Default: `summarizeRun`. */
  readonly summarize?: typeof summarizeRun;
  /** Runs a test of this share on a new cluster. */
  readonly runCluster: (
    test: ResolvedTest,
    controls: RunControls,
    share: SubjectShare,
  ) => Promise<FinishedRun>;
  readonly observer: Partial<RunObserver>;
  readonly onRecord: (record: SearchRecord) => void;
  readonly onProgress?: (progress: SearchProgress) => void;
}

/**
 * Runs a search until its time is over and nothing that a pass lacks can be tried any more. Resolves
 * with its records, for `judgeSearch`, and with the first error that says what the user has got wrong.
 */
export async function runSearch(options: SearchOptions) {
  const search = new Search(options);
  const ticks = setInterval(() => search.tick(), TICK_MS);
  await runPool({
    ...options,
    onWarning: completeObserver(options.observer).warning,
    take: () => search.choose(null),
    run: (job, slot) => search.runCluster(job, slot),
  }).finally(() => clearInterval(ticks));
  return { records: search.records, mistake: search.mistake };
}

const TICK_MS = 1000;
/**
 * With `failFast`, a cluster has this long after its proof to read back, which shows whether a write
 * is lost for good. The test then ends within five seconds, with its report.
 */
const AFTER_PROOF_MS = 3000;
/**
 * A cluster is replaced at this age. No trial deletes its data, so an older one could fill its disk,
 * and the database would be blamed for the outage.
 */
const AGE_MAX_MS = 5 * 60_000;
/** Of the clusters that have ended in the same way, so many keep their folders. */
const FOLDERS_MAX = 4;

interface Cluster {
  readonly number: number;
  readonly share: SubjectShare;
  readonly startedMs: number;
  readonly stop: AbortController;
  readonly slot: Slot;
  /** The job that it runs, or starts for. Null if it is about to end. */
  job: Job | null;
  /** When that job began. Null while the cluster starts. */
  jobBeganMs: number | null;
  neighbours: number;
  /** Set if it was stopped for being one too many. Another cluster then gets its job. */
  isDropped?: true;
  /** Set while its trial only waits for the database. */
  isParked?: boolean;
  /** Set if another cluster has taken its place meanwhile. It then ends after that trial. */
  hasNoPlace?: boolean;
}

const isSimulated = ({ share }: Cluster): boolean =>
  "resolved" in share && share.resolved.test.simulated === true;

class Search {
  readonly records: SearchRecord[];
  /** The first error that says what the user has got wrong. */
  mistake: UsageError | null = null;
  readonly #options: SearchOptions;
  readonly #beganMs: number;
  readonly #clusters = new Set<Cluster>();
  #started: number;
  /** How long the latest cluster took until its first trial. */
  #startMs = 0;
  /** The cluster that writes a report even if it finds nothing. */
  #reporter: Cluster | null = null;
  /** Many clusters may hang in the same way, so only one that is parked at a time says so. */
  #speaker: Cluster | null = null;
  #hasViolation: boolean;

  constructor(options: SearchOptions) {
    this.#options = options;
    this.records = [...keepSettled(options.earlier)];
    const clusters = listClusterRecords(this.records);
    this.#beganMs = performance.now() - (clusters.at(-1)?.endedMs ?? 0);
    this.#started = options.earlier.reduce((count, one) => Math.max(count, one.cluster + 1), 0);
    this.#hasViolation = clusters.some(({ status }) => status === "invalid");
  }

  get #leftMs(): number {
    return Math.max(0, Math.floor(this.#beganMs + this.#options.forMs - performance.now()));
  }

  /** The next job of a cluster, or for a new one. */
  choose(cluster: Cluster | null): Job | null {
    const { shares, failFast, isAttached, isCampaign, choose = chooseJob } = this.#options;
    // A database that was already running stays as broken as it is.
    if (this.#hasViolation && (failFast || isAttached)) return null;

    const nowMs = performance.now();
    const others = [...this.#clusters].filter((one) => one !== cluster);
    // A cluster that is still starting has no claim to its job, if one that is ready can do it.
    const working = others.filter(
      (one) =>
        one.jobBeganMs !== null || isSimulated(one) || one.share.subject !== cluster?.share.subject,
    );
    return choose({
      shares,
      records: this.records,
      running: working.flatMap(({ job, jobBeganMs, startedMs, hasNoPlace }) =>
        job === null
          ? []
          : { job, tookMs: nowMs - (jobBeganMs ?? startedMs), isParked: hasNoPlace },
      ),
      others: others.length,
      // A new cluster must have time to start, and as much again to be worth that.
      leftMs: this.#leftMs - (cluster === null ? 2 * this.#startMs : 0),
      subject: cluster?.share.subject ?? null,
      isFirst: cluster?.jobBeganMs === null,
      goesOn: isCampaign,
    });
  }

  /** Stops the clusters that start in vain, are too many or outlast a failed campaign, and reports the progress. */
  tick(): void {
    const { shares, isCampaign, onProgress } = this.#options;
    const ended = listClusterRecords(this.records);
    const hasFailed = ended.some(({ status }) => status === "invalid");
    const isDecided = isCampaign && hasFailed && this.#leftMs === 0;
    for (const cluster of this.#clusters) {
      // Once a setting of a sweep has crashed or hung, nobody waits for its other clusters.
      const isUnwanted = cluster.isParked
        ? ended.some(
            ({ setting, summary }) =>
              setting === cluster.share.setting && summary?.problem?.status === "invalid",
          )
        : cluster.jobBeganMs === null && this.choose(cluster) === null;
      if (isUnwanted || isDecided) cluster.stop.abort();
    }

    // On an overloaded machine a trial takes minutes, so the pool cannot wait for one to end. The
    // youngest cluster has the least to lose, unless a trial of it counts already.
    const surplus = [...this.#clusters].findLast(
      ({ number, slot }) => !this.records.some((one) => one.cluster === number) && slot.isSurplus(),
    );
    if (surplus !== undefined) {
      surplus.isDropped = true;
      surplus.stop.abort();
    }

    // What a pass could do without is still missing while a cluster tries it once more.
    const clusters = [...this.#clusters];
    const jobs = clusters.flatMap(({ job }) => (job && isNeeded(job) ? job.share : []));
    const lacks = listLacks(shares, this.records).filter(
      (lack) => excuse(lack) === null || jobs.includes(lack.share),
    );
    const working = clusters.filter(({ job, isParked }) => job && !isParked);
    onProgress?.({
      trials: listTrialRecords(this.records).length,
      clusters: clusters.length,
      parked: clusters.filter(({ isParked }) => isParked).length,
      settings: [...new Set(working.flatMap(({ share }) => share.setting ?? []))],
      leftMs: this.#leftMs,
      missing: [...new Set(lacks.map(nameLack))],
    });
  }

  async runCluster(job: Job, slot: Slot): Promise<void> {
    const { runCluster, failFast } = this.#options;
    const cluster: Cluster = {
      number: this.#started++,
      share: this.#findShare(job),
      startedMs: performance.now(),
      stop: new AbortController(),
      slot,
      job,
      jobBeganMs: null,
      neighbours: 0,
    };
    this.#clusters.add(cluster);
    for (const one of this.#clusters) {
      one.neighbours = Math.max(one.neighbours, this.#clusters.size - 1);
    }
    this.#reporter ??= cluster;

    const signal = AbortSignal.any([cluster.stop.signal, slot.signal]);
    const observer: RunObserver = {
      ...completeObserver(this.#options.observer),
      waiting() {
        cluster.isParked = true;
        cluster.hasNoPlace ||= slot.park();
      },
      note: (text) => {
        if (cluster.isParked && (this.#speaker ??= cluster) !== cluster) return;
        this.#options.observer.note?.(text);
      },
      eventLoopLag: slot.reportLag,
      violation: (text) => this.#announce(cluster, text),
    };
    const controls = {
      id: String(cluster.number + 1),
      signal,
      failFast,
      observer,
      isAdditional: this.#reporter !== cluster,
    };

    const { share } = cluster;
    let running: Promise<FinishedRun>;
    if ("draw" in share) {
      const { resolved, command } = share.draw(job.number, this.#leftMs);
      cluster.jobBeganMs = performance.now();
      observer.trialEnded = (report) => this.#endTrial(cluster, report);
      // After a violation a real cluster may be broken, so a new one is more useful.
      const endsEarly = failFast || !resolved.test.simulated;
      running = runCluster(resolved, { ...controls, command, failFast: endsEarly }, share);
    } else {
      // The seed of a cluster draws its requests. A simulated one has a single job, and what that shows
      // must not depend on the order in which the clusters start.
      const { resolved } = share;
      const number = resolved.test.simulated ? job.number : cluster.number;
      const test = { ...resolved.test, seed: (resolved.test.seed + number) % 2 ** 32 };
      const pickTrial: PickTrial = async (ended) => this.#pick(cluster, ended);
      running = runCluster({ ...resolved, test }, { ...controls, pickTrial }, share);
    }
    const outcome = await running.catch((error: unknown) => ({ error }));

    this.#clusters.delete(cluster);
    if (this.#speaker === cluster) this.#speaker = null;
    this.#endCluster(cluster, outcome, signal.aborted);
  }

  #findShare(job: Job): SubjectShare {
    return this.#options.shares.find(({ name }) => name === job.share)!;
  }

  /** Records the trial that a cluster has ended, and gives it the next one. */
  #pick(cluster: Cluster, ended: TrialReport | null): Awaited<ReturnType<PickTrial>> {
    const { slot } = cluster;
    const nowMs = performance.now();
    if (ended === null) {
      this.#startMs = nowMs - cluster.startedMs;
      if (!isSimulated(cluster)) cluster.job = this.choose(cluster);
      if (cluster.job === null) cluster.stop.abort();
    } else {
      this.#endTrial(cluster, ended);
      const mustEnd =
        ended.isLast ||
        cluster.isDropped ||
        cluster.hasNoPlace ||
        nowMs - cluster.startedMs > AGE_MAX_MS ||
        slot.isSurplus();
      cluster.isParked &&= ended.isLast;
      const next = mustEnd ? null : this.choose(cluster);
      cluster.job = next && this.#findShare(next).subject === cluster.share.subject ? next : null;
    }

    const { job } = cluster;
    const share = job && this.#findShare(job);
    if (job === null || share === null || "draw" in share) return null;

    cluster.jobBeganMs = nowMs;
    const { resolved, own } = share;
    const measured = listTrialRecords(this.records).findLast(
      (one) => one.failover?.state === "known" && one.setting === share.setting,
    );
    const failover = isSimulated(cluster) ? undefined : measured?.failover;
    const trial = drawTrial(resolved, own, { ...job, failover });
    // The limit of a simulated trial would be in virtual time.
    const isWhole = (isNeeded(job) && !job.endsInTime) || isSimulated(cluster);
    const limitMs = Math.min(AGE_MAX_MS, Math.max(TICK_MS, this.#leftMs));
    // With `failFast`, the command is to end as soon as a limit is over.
    const leftMs = this.#options.failFast || isSimulated(cluster) ? 0 : limitMs;
    return { trial: isWhole ? trial : { ...trial, limitMs }, failover, leftMs };
  }

  #endTrial(cluster: Cluster, ended: TrialReport): void {
    if (cluster.isDropped) return;

    const { isLast: _isLast, ...report } = ended;
    const nowMs = performance.now();
    const tookMs = Math.round(nowMs - cluster.jobBeganMs!);
    // A whole test aims at no situation, so each of its trials is all that its share asks for.
    const job = { ...cluster.job!, ...("draw" in cluster.share && { isAimed: true }) };
    cluster.jobBeganMs = nowMs;
    const { setting } = cluster.share;
    this.#record({ kind: "trial", cluster: cluster.number, setting, ...job, ...report, tookMs });
  }

  #endCluster(
    cluster: Cluster,
    outcome: FinishedRun | { error: unknown },
    wasStopped: boolean,
  ): void {
    const { number, neighbours, job, jobBeganMs } = cluster;
    const run = "error" in outcome ? null : outcome;
    const status = run?.verdict.status ?? "unknown";
    if (status !== "valid" && this.#reporter === cluster) this.#reporter = null;

    // A cluster that the search has stopped proves nothing, unless it has found a violation. What an
    // interrupted one has recorded stays for the user.
    const isInterrupted = this.#options.signal?.aborted === true;
    if (wasStopped && status !== "invalid" && !(isInterrupted && run !== null)) {
      if (run !== null) rmSync(run.dir, { recursive: true, force: true });
      return;
    }
    const whole = "draw" in cluster.share ? job! : undefined;
    if (job !== null && jobBeganMs !== null && whole === undefined) {
      this.#endTrial(cluster, { effects: [], isWhole: false, isLast: true });
    }

    const record = {
      kind: "cluster",
      cluster: number,
      setting: cluster.share.setting,
      neighbours,
      status,
      whole,
      endedMs: Math.round(performance.now() - this.#beganMs),
      wasInterrupted: isInterrupted && status === "unknown",
    } as const;
    if ("error" in outcome) {
      const { error } = outcome;
      if (error instanceof UsageError) this.mistake ??= error;
      this.#record({
        ...record,
        because: describeRunError(error),
        isMistake: error instanceof UsageError,
      });
      return;
    }

    const summary = (this.#options.summarize ?? summarizeRun)(outcome);
    const alike = listClusterRecords(this.records).filter(
      ({ setting, summary: other }) =>
        setting === record.setting &&
        other?.outline.title === summary.outline.title &&
        other.findings[0]?.name === summary.findings[0]?.name &&
        other.dir !== null,
    );
    const isKept = alike.length < FOLDERS_MAX || this.#reporter === cluster || summary.logged;
    if (!isKept) rmSync(outcome.dir, { recursive: true, force: true });
    const { because } = outcome.verdict;
    this.#record({ ...record, because, summary: isKept ? summary : { ...summary, dir: null } });
    if (status === "invalid") this.#stopAfterViolation(null);
    // A sweep has said so at once, with the name of the setting.
    if (record.wasInterrupted && cluster.isParked && record.setting === undefined) {
      this.#options.observer.warning?.(`a cluster was parked: ${because}`);
    }
  }

  #record(record: SearchRecord): void {
    this.records.push(record);
    this.#options.onRecord(record);
    if (record.kind === "trial" || record.status !== "unknown" || record.neighbours === 0) return;

    const { isMistake, wasInterrupted, whole, because } = record;
    const note = `A cluster that ran beside others has no verdict: ${because}`;
    if (!isMistake && !wasInterrupted && !whole) this.#options.observer.note?.(note);
  }

  /** Passes on the first violation. */
  #announce(finder: Cluster, text: string): void {
    if (!this.#hasViolation) this.#options.observer.violation?.(text);
    this.#stopAfterViolation(finder);
  }

  /** With `failFast`, the other clusters make room for the one that has found the first violation. */
  #stopAfterViolation(finder: Cluster | null): void {
    if (this.#hasViolation) return;

    this.#hasViolation = true;
    if (!this.#options.failFast) return;
    for (const other of this.#clusters) if (other !== finder) other.stop.abort();
    setTimeout(() => finder?.stop.abort(), AFTER_PROOF_MS).unref();
  }
}
