/**
 * A search: a pool of clusters, each of which runs one job after the other.
 *
 * This file only keeps the records and the time. A policy decides what runs, and what that proves.
 */

import { basename } from "node:path";
import { partition } from "es-toolkit";
import { completeObserver, type RunObserver } from "../../core/observer.js";
import type { ResolvedTest } from "../../core/resolved-test.js";
import type { KnownDefect } from "../../core/traits.js";
import type { PickedTrial, PickTrial, TrialReport } from "../../core/trial.js";
import { readSuspicion, type Suspicion, UsageError } from "../../core/usage-error.js";
import { outlinePass } from "../../result/diagnosis/outline.js";
import { nameSignature } from "../../result/diagnosis/signature.js";
import { describeExample } from "../../result/diagnosis/story-text.js";
import type { RunControls } from "../../run/placement/run-controls.js";
import { IN_BACKGROUND } from "../../run/placement/run-controls.js";
import { describeRunError } from "../../run/placement/worker.js";
import type { FinishedRun } from "../../run/result.js";
import {
  blamesDefinition,
  type ClusterEnd,
  type ClusterRecord,
  type ClusterSummary,
} from "../record/cluster.js";
import { acceptKnown, hasOnlyKnown, isKnown } from "../record/known.js";
import {
  keepSettled,
  listClusterRecords,
  listEndedClusters,
  type SearchRecord,
} from "../record/records.js";
import { summarizeRun } from "../record/summary.js";
import type { TrialRecord } from "../record/trial.js";
import { hasViolation } from "../record/weigh.js";
import {
  AGE_MAX_MS,
  type Cluster,
  describeCluster,
  measureJob,
  nameClusterEnd,
  nameTrialEnd,
  type RunOutcome,
  readStopReason,
  stopCluster,
} from "./cluster.js";
import { isWorthKeeping, removeFolder } from "./folders.js";
import type { Job, Policy, SearchState } from "./policy.js";
import { type PoolOptions, runPool, type Slot } from "./pool.js";

export interface SearchOptions extends Pick<PoolOptions<Job>, "jobs" | "out" | "signal"> {
  readonly policy: Policy;
  /** Whether the first violation stops all clusters. */
  readonly failFast: boolean;
  /** The defects that are no violation to this search. Default: none. */
  readonly known?: readonly KnownDefect[];
  /** The records of an earlier process, from which this search goes on. */
  readonly earlier: readonly SearchRecord[];
  /** Default: `summarizeRun`. */
  readonly summarize?: (run: FinishedRun) => ClusterSummary;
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
    take: () => search.takeJob(),
    run: (job, slot) => search.runCluster(job, slot),
  }).finally(() => clearInterval(ticks));
  const [mistake = null] = search.mistakes.values();
  return { records: search.records, mistake };
}

/**
 * A cluster that gets its trials from the search takes none before it is ready, so its start can be
 * cancelled without losing a verdict. And other clusters make up for what it cannot show.
 */
const PICKED_TRIALS = {
  cancelsStart: true,
  recallsCommit: true,
  allowsLag: true,
  mayLackEffects: true,
} as const satisfies RunControls;

const TICK_MS = 1000;
/**
 * With `failFast`, a cluster has this long after its proof to read back, which shows whether a write
 * is lost for good. The test then ends within five seconds, with its report.
 */
const AFTER_PROOF_MS = 3000;

/** A cluster that has failed before its first trial, for which the store or the definition is to blame. */
interface FailedStart {
  readonly cluster: Cluster;
  readonly suspicion?: Suspicion;
  /** As in `UsageError`. */
  readonly observation?: string;
}

class Search {
  readonly records: SearchRecord[];
  /** The errors that say what the user has got wrong, by their clusters. */
  readonly mistakes = new Map<Cluster, UsageError>();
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
  /** The jobs for which clusters have ended. */
  readonly #handedOn: Job[] = [];
  /** The clusters that have asked for the machine, each with what gives it to them. They get it in turn. */
  readonly #needingRoom = new Map<Cluster, () => void>();

  constructor(options: SearchOptions) {
    this.#options = options;
    this.records = [...keepSettled(options.earlier)];
    const clusters = listClusterRecords(this.records);
    this.#beganMs = performance.now() - (clusters.at(-1)?.endedMs ?? 0);
    this.#started = options.earlier.reduce((count, one) => Math.max(count, one.cluster + 1), 0);
    this.#hasViolation = clusters.some((cluster) => this.#isViolation(cluster));
  }

  #isViolation(cluster: ClusterRecord): boolean {
    return hasViolation(cluster, acceptKnown(this.#options.known));
  }

  /** Only its record says whether the failure of a cluster is a known one. */
  get #awaitsRecords(): boolean {
    return (this.#options.known ?? []).length > 0;
  }

  /** The next job of a cluster, or for a new one. */
  choose(cluster: Cluster | null): Job | null {
    const { policy, failFast } = this.#options;
    const isHalted = (failFast && this.#hasViolation) || this.#needingRoom.size > 0;
    return isHalted ? null : policy.next(this.#describe(cluster));
  }

  /** The job of a new cluster. If one has ended for a job, the new one takes that, or others would end for it too. */
  takeJob(): Job | null {
    const handed = this.#handedOn.shift();
    const chosen = this.choose(null);
    return chosen?.drawTrial === undefined ? chosen : (handed ?? chosen);
  }

  /** As in `MakeRoom`. */
  #makeRoom(cluster: Cluster, stopped: AbortSignal, stopsParked = false): Promise<void> {
    // The pool looks for work again only when a cluster ends.
    cluster.place = "given up";
    const others = [...this.#clusters].filter((one) => one !== cluster);
    for (const other of stopsParked ? others : []) stopCluster(other, "room");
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
      readStopReason(one) !== "room" && (one.wait !== null || this.#needingRoom.has(one));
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
      .map((other) => {
        const job = hasClaim(other) ? (other.job ?? other.successor ?? null) : null;
        return describeCluster({ ...other, job }, nowMs);
      });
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
        cluster.jobBeganMs === null && cluster.wait === null && this.choose(cluster) === null;
      if (startsInVain || policy.isObsolete(describeCluster(cluster, performance.now()), state)) {
        stopCluster(cluster, "obsolete");
      }
    }

    // On an overloaded machine a trial takes minutes, so the pool cannot wait for one to end. The
    // youngest cluster has the least to lose, unless a trial of it counts already. One that has stopped
    // serving may itself be the cause of the load, so the others make room for it.
    // Without its read-back, a lost write looks like a stale read, and a known defect like a new one.
    const surplus = [...this.#clusters].findLast(
      ({ number, slot, served, wait, jobBeganMs }) =>
        (jobBeganMs === null || !this.#awaitsRecords) &&
        wait === null &&
        !this.records.some((one) => one.cluster === number) &&
        served.silentMs < TICK_MS / 2 &&
        slot.isSurplus(),
    );
    if (surplus !== undefined) stopCluster(surplus, "surplus");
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
      whole: job.drawTrial === undefined ? job.label : undefined,
      jobBeganMs: job.drawTrial === undefined ? performance.now() : null,
      neighbours: 0,
      served: { count: 0, atMs: 0, silentMs: 0 },
      wait: null,
      place: "held",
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
      ...(this.#reporter !== cluster && IN_BACKGROUND),
      ...(job.drawTrial && {
        ...PICKED_TRIALS,
        pickTrial,
        makeRoom: (stopsParked) => this.#makeRoom(cluster, signal, stopsParked),
      }),
      ...own,
      failFast: (failFast && !this.#awaitsRecords) || own?.failFast === true,
    };
    const outcome = await runCluster(resolved, controls, job).catch((error: unknown) => ({
      error,
    }));

    this.#clusters.delete(cluster);
    if (cluster.successor) this.#handedOn.push(cluster.successor);
    this.#needingRoom.delete(cluster);
    this.#giveRoom();
    if (this.#speaker === cluster) this.#speaker = null;
    const stopper = slot.signal.aborted ? "user" : readStopReason(cluster);
    this.#endCluster(cluster, outcome, nameClusterEnd(outcome, stopper));
    const suspicion = "error" in outcome ? readSuspicion(outcome.error) : undefined;
    const observation = this.mistakes.get(cluster)?.observation;
    if (suspicion === undefined && observation === undefined) return;

    this.#failedStarts = [...this.#failedStarts, { cluster, suspicion, observation }];
    await this.#judgeFailedStarts();
  }

  /**
   * Once the same test has started on another cluster, a failed start is judged like any other run, and
   * the definition is no longer blamed for it.
   */
  async #judgeFailedStarts(): Promise<void> {
    const [due, others] = partition(this.#failedStarts, ({ cluster }) =>
      this.#startedSubjects.has(cluster.first.subject),
    );
    this.#failedStarts = others;

    const observer = completeObserver(this.#options.observer);
    for (const { cluster, suspicion, observation } of due) {
      const { dir } = cluster;
      const { judgeFailedStart } = await import("../../result/check/judge-run.js");
      const judged = dir && suspicion ? await judgeFailedStart(dir, suspicion, observer) : null;
      if (observation !== undefined) this.mistakes.delete(cluster);
      if (dir !== undefined && judged !== null) {
        const run = { ...judged, dir, interrupted: false, warnings: [] };
        this.#endCluster(cluster, run, { kind: "judged" });
      } else if (observation !== undefined) {
        const error = Object.assign(new Error(observation), { suspicion });
        this.#endCluster(cluster, { error }, nameClusterEnd({ error }, undefined));
      }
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
        cluster.wait = {
          suspected: pattern && nameSignature({ pattern }),
          endsMs: leftMs && performance.now() + leftMs,
        };
        // Most waits for a first write end at once, and the cluster can then run many trials.
        const isSuspected = pattern !== "missed first write";
        cluster.wasSuspected ||= isSuspected;
        const mayLeave = isSuspected && cluster.place === "held";
        if (mayLeave && slot.park()) cluster.place = "given up";
        this.#giveRoom();
      },
      note: (text) => {
        if (cluster.wait !== null && (this.#speaker ??= cluster) !== cluster) return;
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
      processorTime(ms) {
        cluster.processor = { ms, atJobMs: cluster.processor?.atJobMs ?? 0 };
      },
      violation: (text) => void (this.#awaitsRecords || this.#announce(cluster, text)),
      trialEnded: (report) => this.#endTrial(cluster, report),
    };
  }

  /** Records the trial that a cluster has ended, and gives it the next one. */
  #pick(cluster: Cluster, ended: TrialReport | null): PickedTrial | null {
    const nowMs = performance.now();
    if (ended === null) {
      this.#startMs = nowMs - cluster.startedMs;
      cluster.wait = null;
      if (!cluster.isSimulated) cluster.job = this.choose(cluster);
      if (cluster.job === null) stopCluster(cluster, "obsolete");
    } else {
      this.#endTrial(cluster, ended);
      const mustEnd =
        ended.isLast ||
        readStopReason(cluster) === "surplus" ||
        cluster.place === "given up" ||
        nowMs - cluster.startedMs > AGE_MAX_MS ||
        cluster.slot.isSurplus();
      if (!ended.isLast) cluster.wait = null;
      const next = mustEnd ? null : this.choose(cluster);
      cluster.job = next?.subject === cluster.first.subject ? next : null;
      if (cluster.job === null && next?.drawTrial) cluster.successor = next;
    }

    if (cluster.job?.drawTrial === undefined) return null;
    cluster.jobBeganMs = nowMs;
    return cluster.job.drawTrial();
  }

  #endTrial(cluster: Cluster, ended: TrialReport): void {
    const nowMs = performance.now();
    const { label, group } = cluster.job!;
    const record: TrialRecord = {
      kind: "trial",
      cluster: cluster.number,
      group,
      ...label,
      ...ended,
      end: nameTrialEnd(ended.end, cluster),
      tookMs: Math.round(nowMs - cluster.jobBeganMs!),
      processorMs: measureJob(cluster),
      endedMs: Math.round(nowMs - this.#beganMs),
      folder: cluster.dir && basename(cluster.dir),
      clusters: Math.max(1, [...this.#clusters].filter(({ place }) => place === "held").length),
    };
    cluster.jobBeganMs = nowMs;
    cluster.processor &&= { ms: cluster.processor.ms, atJobMs: cluster.processor.ms };
    if (readStopReason(cluster) === "surplus") cluster.withheld = record;
    else this.#record(record);
  }

  #endCluster(cluster: Cluster, outcome: RunOutcome, end: ClusterEnd): void {
    const { number, first, neighbours, job, jobBeganMs, whole } = cluster;
    const run = "error" in outcome ? null : outcome;
    const status = end.kind === "judged" ? run!.verdict.status : "unknown";
    if (status !== "valid" && this.#reporter === cluster) this.#reporter = null;

    // A cluster that was stopped before its history began has shown nothing.
    if (end.kind === "stopped" && run === null) return;
    if (end.kind !== "stopped" && job !== null && jobBeganMs !== null && whole === undefined) {
      this.#endTrial(cluster, { effects: [], end: "cut", isLast: true });
    }
    if (end.kind !== "stopped" && cluster.withheld) this.#record(cluster.withheld);
    if ("error" in outcome && outcome.error instanceof UsageError) {
      this.mistakes.set(cluster, outcome.error);
    }

    const record: ClusterRecord = {
      kind: "cluster",
      cluster: number,
      group: first.group,
      neighbours,
      end,
      status,
      because: "error" in outcome ? describeRunError(outcome.error) : outcome.verdict.because,
      tookMs: Math.round(performance.now() - cluster.startedMs),
      first: first.label,
      whole,
      endedMs: Math.round(performance.now() - this.#beganMs),
      summary: run === null ? undefined : this.#summarize(cluster, run, end),
    };
    this.#record(record);
    if (this.#isViolation(record)) {
      const failure = record.summary!.findings.find(
        (one) => !isKnown(this.#options.known ?? [], one),
      );
      this.#announce(null, failure ? describeExample(failure.violation) : record.because);
    }

    const isUnexplained =
      end.kind === "judged" || (end.kind === "not-started" && !blamesDefinition(record));
    if (status === "unknown" && isUnexplained && neighbours > 0 && record.whole === undefined) {
      this.#options.observer.note?.(
        `A cluster that ran beside others has no verdict: ${record.because}`,
      );
    }
  }

  /** Sums up the run of a cluster, and removes its folder unless that is still of use. */
  #summarize(cluster: Cluster, run: FinishedRun, end: ClusterEnd): ClusterSummary {
    const { summarize = summarizeRun, signal, known = [] } = this.#options;
    const found = summarize(run);
    // Such a cluster is a part of a pass, and may be the only one that says what that has left out.
    const isAccepted = hasOnlyKnown(known, { status: run.verdict.status, summary: found });
    const summary = isAccepted
      ? { ...found, outline: { ...found.outline, ...outlinePass(run.verdict) } }
      : found;
    // The process that goes on with the search checks the walks in that history.
    if (signal?.aborted === true) return summary;

    const earlier = listEndedClusters(this.records)
      .filter(({ group }) => group === cluster.first.group)
      // The folders of a known defect must not take the room of a new one with its name.
      .filter((other) => hasOnlyKnown(known, other) === isAccepted)
      .flatMap((other) => other.summary ?? []);
    const { excuses, scorecard } = summary.outline;
    const hasShownNothing = !excuses && scorecard.every(({ status }) => status !== "invalid");
    const isIdle = end.kind === "stopped" && hasShownNothing;
    const isKept = !isIdle && (this.#reporter === cluster || isWorthKeeping(summary, earlier));
    return isKept ? summary : removeFolder(summary, run.dir);
  }

  #record(record: SearchRecord): void {
    this.records.push(record);
    this.#options.onRecord(record, this.#describe(null));
  }

  /** Passes on the first violation. With `failFast`, the other clusters make room for its finder. */
  #announce(finder: Cluster | null, text: string): void {
    if (this.#hasViolation) return;

    this.#hasViolation = true;
    this.#options.observer.violation?.(text);
    if (!this.#options.failFast) return;
    for (const other of this.#clusters) if (other !== finder) stopCluster(other, "obsolete");
    setTimeout(() => finder && stopCluster(finder, "obsolete"), AFTER_PROOF_MS).unref();
  }
}
