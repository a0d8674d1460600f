/**
 * A search: a pool of clusters, each of which runs one job after the other.
 *
 * This file only keeps the records and the time. A policy decides what runs, and what that proves.
 */

import { rmSync } from "node:fs";
import { basename } from "node:path";
import { partition } from "es-toolkit";
import { findDetails } from "../../checker/checks.js";
import { completeObserver, type RunObserver } from "../core/observer.js";
import type { ResolvedTest } from "../core/resolved-test.js";
import type { PickedTrial, PickTrial, TrialReport } from "../core/trial.js";
import { readSuspicion, type Suspicion, UsageError } from "../core/usage-error.js";
import { describeExample } from "../diagnosis/diagnosis-text.js";
import { nameSignature } from "../diagnosis/signature.js";
import { listLogForms } from "../directory/log-contrast.js";
import type { RunControls } from "../harness/run-controls.js";
import { describeRunError } from "../harness/worker.js";
import type { FinishedRun } from "../run/result.js";
import type { ClusterState, Job, Scheduler, SearchState } from "./policy.js";
import { type PoolOptions, runPool, type Slot } from "./pool.js";
import {
  keepSettled,
  listClusterRecords,
  type RunSummary,
  type SearchRecord,
  type TrialRecord,
} from "../record/records.js";
import { measureStory } from "../record/stories.js";
import { summarizeRun } from "../record/summary.js";

export interface SearchOptions extends Pick<PoolOptions<Job>, "jobs" | "out" | "signal"> {
  readonly policy: Scheduler;
  /** Whether the first violation stops all clusters. */
  readonly failFast: boolean;
  /** The records of an earlier process, from which this search goes on. */
  readonly earlier: readonly SearchRecord[];
  /** Default: `summarizeRun`. */
  readonly summarize?: (run: FinishedRun) => RunSummary;
  /** Runs a test on a new cluster, which starts for this job. */
  readonly runCluster: (
    test: ResolvedTest,
    controls: RunControls,
    job: Job,
  ) => Promise<FinishedRun>;
  readonly observer: Partial<RunObserver>;
  /** Gets each new record, and the state that has it. */
  readonly onRecord: (record: SearchRecord, state: SearchState) => void;
  /** Called every second. */
  readonly onTick?: (state: SearchState) => void;
}

export interface EndedSearch {
  readonly records: readonly SearchRecord[];
  /** The first error that says what the user has got wrong. */
  readonly mistake: UsageError | null;
}

/** Runs the jobs of the policy until it has no more, or the signal is aborted. */
export async function runSearch(options: SearchOptions): Promise<EndedSearch> {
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
export const AGE_MAX_MS = 5 * 60_000;
/** Of the clusters that have ended in the same way, so many keep their folders. */
const FOLDERS_MAX = 4;

interface Cluster {
  readonly number: number;
  /** The job that it has started for. Its later jobs have the same subject and group. */
  readonly first: Job;
  /** A simulated cluster gets its only job before it starts. */
  readonly isSimulated: boolean;
  readonly startedMs: number;
  readonly stop: AbortController;
  readonly slot: Slot;
  /** The job that it runs, or starts for. Null if it is about to end. */
  job: Job | null;
  /** When that job began. Null while the cluster starts. */
  jobBeganMs: number | null;
  neighbours: number;
  /** Its successful operations, when their number last grew, and how long after that it was last seen. */
  served: { readonly count: number; readonly atMs: number; readonly silentMs: number };
  /** Set if it was stopped for being one too many. Another cluster then gets its job. */
  isDropped: boolean;
  /** Set while its trial only waits for the database. */
  isParked: boolean;
  /** As in `ClusterState`. */
  suspected?: string;
  /** When the limit of that wait is over, if it is known. */
  waitEndsMs?: number;
  /** Set if another cluster has taken its place meanwhile. It then ends after that trial. */
  hasNoPlace: boolean;
  /** Set if it was stopped during its wait, so that another suspect gets the processors. */
  isEvicted?: boolean;
  /** Its run directory, once it has one. */
  dir?: string;
}

/** A cluster that has failed before its first trial, for which the store or the definition is to blame. */
interface FailedStart {
  readonly cluster: Cluster;
  readonly suspicion: Suspicion;
}

/** Whether the cluster runs the trials of its own test, and gets none from the search. */
const hasOwnTrials = ({ first }: Cluster): boolean => first.drawTrial === undefined;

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
  /** The subjects of the clusters that have got as far as their first trial. */
  readonly #startedSubjects = new Set<string>();
  /** The failed starts of the other subjects. */
  #failedStarts: readonly FailedStart[] = [];
  /** The clusters that have asked for the machine, each with what gives it to them. They get it in turn. */
  readonly #needingRoom = new Map<Cluster, () => void>();

  constructor(options: SearchOptions) {
    this.#options = options;
    this.records = [...keepSettled(options.earlier)];
    const clusters = listClusterRecords(this.records);
    this.#beganMs = performance.now() - (clusters.at(-1)?.endedMs ?? 0);
    this.#started = options.earlier.reduce((count, one) => Math.max(count, one.cluster + 1), 0);
    this.#hasViolation = clusters.some(({ status }) => status === "invalid");
  }

  /** The next job of a cluster, or for a new one. */
  choose(cluster: Cluster | null): Job | null {
    const { policy, failFast } = this.#options;
    const isHalted = (failFast && this.#hasViolation) || this.#needingRoom.size > 0;
    return isHalted ? null : policy.next(this.#describe(cluster));
  }

  /** As in `MakeRoom`. */
  #makeRoom(cluster: Cluster, stopped: AbortSignal, stopsParked = false): Promise<void> {
    // The pool looks for work again only when a cluster ends.
    cluster.hasNoPlace = true;
    const others = [...this.#clusters].filter((one) => one !== cluster);
    for (const other of stopsParked ? others : []) {
      other.isEvicted = true;
      other.stop.abort();
    }
    return new Promise((resolve) => {
      this.#needingRoom.set(cluster, resolve);
      stopped.addEventListener("abort", () => resolve());
      if (stopped.aborted) resolve();
      this.#giveRoom();
    });
  }

  /** Parked clusters may wait until the end of the search, and mostly need no processor, so they stay. */
  #giveRoom(): void {
    const [giveToFirst] = this.#needingRoom.values();
    const isIdle = (one: Cluster): boolean =>
      !one.isEvicted && (one.isParked || this.#needingRoom.has(one));
    if ([...this.#clusters].every(isIdle)) giveToFirst?.();
  }

  /** The state of the search, as this cluster sees it. */
  #describe(asking: Cluster | null): SearchState {
    const nowMs = performance.now();
    // A cluster that is still starting has no claim to its job, if one that is ready can do it.
    const hasClaim = (other: Cluster): boolean =>
      other.jobBeganMs !== null ||
      other.isSimulated ||
      other.first.subject !== asking?.first.subject;
    const others = [...this.#clusters]
      .filter((other) => other !== asking)
      .map((other) => describeCluster(hasClaim(other) ? other : { ...other, job: null }, nowMs));
    return {
      records: this.records,
      asking: asking && describeCluster(asking, nowMs),
      others,
      elapsedMs: nowMs - this.#beganMs,
      startMs: this.#startMs,
      hasViolation: this.#hasViolation,
    };
  }

  /** Stops the clusters that start in vain, are obsolete or are too many, and reports the state. */
  tick(): void {
    const { policy, onTick } = this.#options;
    const state = this.#describe(null);
    for (const cluster of this.#clusters) {
      const startsInVain =
        cluster.jobBeganMs === null && !cluster.isParked && this.choose(cluster) === null;
      if (startsInVain || policy.isObsolete(describeCluster(cluster, performance.now()), state)) {
        cluster.stop.abort();
      }
    }

    // On an overloaded machine a trial takes minutes, so the pool cannot wait for one to end. The
    // youngest cluster has the least to lose, unless a trial of it counts already. One that has stopped
    // serving may itself be the cause of the load, so the others make room for it.
    const surplus = [...this.#clusters].findLast(
      ({ number, slot, served, isParked }) =>
        !isParked &&
        !this.records.some((one) => one.cluster === number) &&
        served.silentMs < TICK_MS / 2 &&
        slot.isSurplus(),
    );
    if (surplus !== undefined) {
      surplus.isDropped = true;
      surplus.stop.abort();
    }
    onTick?.(state);
  }

  async runCluster(job: Job, slot: Slot): Promise<void> {
    const { runCluster, failFast } = this.#options;
    const number = this.#started++;
    const { resolved, controls: own } = job.drawTest(number);
    const cluster: Cluster = {
      number,
      first: job,
      isSimulated: resolved.test.simulated === true,
      startedMs: performance.now(),
      stop: new AbortController(),
      slot,
      job,
      jobBeganMs: job.drawTrial === undefined ? performance.now() : null,
      neighbours: 0,
      served: { count: 0, atMs: 0, silentMs: 0 },
      isDropped: false,
      isParked: false,
      hasNoPlace: false,
    };
    this.#clusters.add(cluster);
    for (const one of this.#clusters) {
      one.neighbours = Math.max(one.neighbours, this.#clusters.size - 1);
    }
    this.#reporter ??= cluster;

    const signal = AbortSignal.any([cluster.stop.signal, slot.signal]);
    const pickTrial: PickTrial = async (ended) => {
      // A simulated cluster asks before it starts.
      if (ended === null && !cluster.isSimulated) {
        this.#startedSubjects.add(job.subject);
        await this.#judgeFailedStarts();
      }
      return this.#pick(cluster, ended);
    };
    const controls: RunControls = {
      id: String(number + 1),
      signal,
      observer: this.#observe(cluster),
      isAdditional: this.#reporter !== cluster,
      pickTrial: hasOwnTrials(cluster) ? undefined : pickTrial,
      makeRoom: hasOwnTrials(cluster)
        ? undefined
        : (stopsParked) => this.#makeRoom(cluster, signal, stopsParked),
      ...own,
      failFast: failFast || own?.failFast === true,
    };
    const outcome = await runCluster(resolved, controls, job).catch((error: unknown) => ({
      error,
    }));

    this.#clusters.delete(cluster);
    this.#needingRoom.delete(cluster);
    this.#giveRoom();
    if (this.#speaker === cluster) this.#speaker = null;
    const suspicion = "error" in outcome ? readSuspicion(outcome.error) : undefined;
    const isDiscarded = signal.aborted && suspicion === undefined && !cluster.isEvicted;
    this.#endCluster(cluster, outcome, isDiscarded);
    if (suspicion === undefined) return;

    this.#failedStarts = [...this.#failedStarts, { cluster, suspicion }];
    await this.#judgeFailedStarts();
  }

  /** Once the same test has started on another cluster, a failed start is judged like any other run. */
  async #judgeFailedStarts(): Promise<void> {
    const [due, others] = partition(this.#failedStarts, ({ cluster }) =>
      this.#startedSubjects.has(cluster.first.subject),
    );
    this.#failedStarts = others;

    const observer = completeObserver(this.#options.observer);
    for (const { cluster, suspicion } of due) {
      const { dir } = cluster;
      const { judgeFailedStart } = await import("../check/judge-run.js");
      const judged = dir === undefined ? null : await judgeFailedStart(dir, suspicion, observer);
      if (dir === undefined || judged === null) continue;

      if (!this.#hasViolation) observer.violation(describeExample(judged.violations[0]!.violation));
      this.#endCluster(cluster, { ...judged, dir, interrupted: false, warnings: [] }, false);
    }
  }

  #observe(cluster: Cluster): RunObserver {
    const { slot } = cluster;
    const given = completeObserver(this.#options.observer);
    return {
      ...given,
      phase(name, detail) {
        // With remote hosts, notes about them come first.
        if (name === "start") cluster.dir = detail;
        given.phase(name, detail);
      },
      waiting: (pattern, leftMs) => {
        cluster.isParked = true;
        cluster.waitEndsMs = leftMs && performance.now() + leftMs;
        cluster.suspected = pattern && nameSignature({ pattern });
        // Most waits for a first write end at once, and the cluster can then run many trials.
        if (pattern !== "missed first write") cluster.hasNoPlace ||= slot.park();
        this.#giveRoom();
      },
      note: (text) => {
        if (cluster.isParked && (this.#speaker ??= cluster) !== cluster) return;
        given.note(text);
      },
      progress(counts) {
        const { count, atMs } = cluster.served;
        const nowMs = performance.now();
        if (counts.ok > count) cluster.served = { count: counts.ok, atMs: nowMs, silentMs: 0 };
        else if (count > 0) cluster.served = { count, atMs, silentMs: nowMs - atMs };
        given.progress(counts);
      },
      eventLoopLag: slot.reportLag,
      violation: (text) => this.#announce(cluster, text),
      trialEnded: (report) => this.#endTrial(cluster, report),
    };
  }

  /** Records the trial that a cluster has ended, and gives it the next one. */
  #pick(cluster: Cluster, ended: TrialReport | null): PickedTrial | null {
    const nowMs = performance.now();
    if (ended === null) {
      this.#startMs = nowMs - cluster.startedMs;
      cluster.isParked = false;
      if (!cluster.isSimulated) cluster.job = this.choose(cluster);
      if (cluster.job === null) cluster.stop.abort();
    } else {
      this.#endTrial(cluster, ended);
      const mustEnd =
        ended.isLast ||
        cluster.isDropped ||
        cluster.hasNoPlace ||
        nowMs - cluster.startedMs > AGE_MAX_MS ||
        cluster.slot.isSurplus();
      cluster.isParked &&= ended.isLast;
      const next = mustEnd ? null : this.choose(cluster);
      cluster.job = next?.subject === cluster.first.subject ? next : null;
    }

    if (cluster.job?.drawTrial === undefined) return null;
    cluster.jobBeganMs = nowMs;
    return cluster.job.drawTrial();
  }

  #endTrial(cluster: Cluster, ended: TrialReport): void {
    if (cluster.isDropped) return;

    const nowMs = performance.now();
    const { label, group } = cluster.job!;
    const record: TrialRecord = {
      kind: "trial",
      cluster: cluster.number,
      group,
      ...label,
      ...ended,
      tookMs: Math.round(nowMs - cluster.jobBeganMs!),
      endedMs: Math.round(nowMs - this.#beganMs),
      folder: cluster.dir && basename(cluster.dir),
      wasParked: cluster.isParked,
      clusters: Math.max(1, [...this.#clusters].filter(({ hasNoPlace }) => !hasNoPlace).length),
    };
    cluster.jobBeganMs = nowMs;
    this.#record(record);
  }

  #endCluster(
    cluster: Cluster,
    outcome: FinishedRun | { error: unknown },
    wasStopped: boolean,
  ): void {
    const { number, first, neighbours, job, jobBeganMs } = cluster;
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
    if (job !== null && jobBeganMs !== null && !hasOwnTrials(cluster)) {
      this.#endTrial(cluster, { effects: [], isWhole: false, isLast: true });
    }

    const record = {
      kind: "cluster",
      cluster: number,
      group: first.group,
      neighbours,
      status,
      tookMs: Math.round(performance.now() - cluster.startedMs),
      first: first.label,
      whole: hasOwnTrials(cluster) ? first.label : undefined,
      endedMs: Math.round(performance.now() - this.#beganMs),
      wasInterrupted: isInterrupted && status === "unknown",
      wasParked: cluster.isParked,
    } as const;
    if ("error" in outcome) {
      const { error } = outcome;
      if (error instanceof UsageError) this.mistake ??= error;
      this.#record({
        ...record,
        because: describeRunError(error),
        isMistake: error instanceof UsageError,
        isSuspect: readSuspicion(error) !== undefined || cluster.isEvicted === true,
      });
      return;
    }

    const summary = this.#summarize(cluster, outcome);
    const { because, verdicts } = outcome.verdict;
    const hasHung = verdicts.some(({ checker }) => checker === "recovered");
    const hasDiffered = findDetails(verdicts, "converges")?.isExcused === true;
    const isSuspect =
      status === "unknown" && (hasHung || hasDiffered || cluster.isEvicted === true);
    this.#record({ ...record, because, summary, isSuspect });
    if (status === "invalid") this.#stopAfterViolation(null);
  }

  /** Sums up the run of a cluster, and removes its folder if enough clusters have ended in the same way. */
  #summarize(cluster: Cluster, run: FinishedRun): RunSummary {
    const { summarize = summarizeRun } = this.#options;
    const summary = summarize(run);
    const alike = listClusterRecords(this.records)
      .filter(({ group }) => group === cluster.first.group)
      .flatMap(({ summary: other }) => (other?.dir && hasEndedAlike(other, summary) ? other : []));
    const isKept =
      alike.length < FOLDERS_MAX ||
      hasShorterStory(summary, alike) ||
      this.#reporter === cluster ||
      // The process that goes on with the search checks the walks in that history.
      this.#options.signal?.aborted === true ||
      summary.logged !== null;
    if (isKept) return summary;

    const logForms = listLogForms(run.dir);
    rmSync(run.dir, { recursive: true, force: true });
    return { ...summary, dir: null, logForms };
  }

  #record(record: SearchRecord): void {
    this.records.push(record);
    this.#options.onRecord(record, this.#describe(null));
    if (record.kind === "trial" || record.status !== "unknown" || record.neighbours === 0) return;

    const { isMistake, isSuspect, wasInterrupted, whole, because } = record;
    const note = `A cluster that ran beside others has no verdict: ${because}`;
    if (!isMistake && !isSuspect && !wasInterrupted && !whole) this.#options.observer.note?.(note);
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

const describeCluster = (cluster: Cluster, nowMs: number): ClusterState => ({
  number: cluster.number,
  subject: cluster.first.subject,
  group: cluster.first.group,
  job: cluster.job?.label ?? null,
  tookMs: nowMs - (cluster.jobBeganMs ?? cluster.startedMs),
  isStarting: cluster.jobBeganMs === null,
  isParked: cluster.isParked,
  suspected: cluster.isParked ? cluster.suspected : undefined,
  waitLeftMs: cluster.isParked ? Math.max(0, (cluster.waitEndsMs ?? 0) - nowMs) : undefined,
  hasNoPlace: cluster.hasNoPlace,
});

const listSignatures = ({ findings }: RunSummary): string =>
  findings.map(({ violation }) => violation.signature).join();

const hasEndedAlike = (a: RunSummary, b: RunSummary): boolean =>
  a.outline.title === b.outline.title && listSignatures(a) === listSignatures(b);

/** Whether one of the stories of a run is shorter than that of each run which has ended alike. */
const hasShorterStory = ({ findings }: RunSummary, alike: readonly RunSummary[]): boolean =>
  findings.some(({ text }, i) =>
    alike.every((other) => measureStory(text) < measureStory(other.findings[i]!.text)),
  );
