/**
 * Repeats the trials in which a run found a violation, with the code as it is now. This is the work
 * behind `kvtest run --like`, which a gate begins in the time that it has left.
 */

import { rmSync } from "node:fs";
import { join } from "node:path";
import { minBy } from "es-toolkit";
import { errorMessage } from "../../checker/base/text.js";
import type { CheckerName } from "../../checker/checker-names.js";
import type { History } from "../../checker/history/operation.js";
import { listTrials, readRunRecord } from "../../checker/run/run-record.js";
import { listSituationsByTrial, SITUATION_IDS } from "../../checker/run/situations.js";
import { listFaultNames } from "../config/choose-plan.js";
import { withOptions } from "../config/options.js";
import type { Measurements, RunObserver } from "../core/observer.js";
import type { ResolvedTest } from "../core/resolved-test.js";
import type { TestSpec } from "../core/test-spec.js";
import {
  estimateDuration,
  hasLoad,
  isWalk,
  listFaults,
  type PickTrial,
  type Trial,
  type TrialReport,
} from "../core/trial.js";
import { UsageError } from "../core/usage-error.js";
import { formatReruns } from "../diagnosis/diagnosis-text.js";
import { writeJson } from "../directory/create-run.js";
import { RUN_FILES } from "../directory/files.js";
import { readHistoryFile } from "../directory/history-file.js";
import { LogContrast } from "../directory/log-contrast.js";
import {
  findHistory,
  readFailures,
  readTrials,
  readViolation,
} from "../directory/run-directory.js";
import { describeRunError } from "../harness/worker.js";
import { USUAL_LOAD } from "../plan/cast.js";
import { addSlowWalks, listTurns } from "../plan/walk.js";
import type { FinishedRun } from "../run/result.js";
import { type PoolOptions, runPool, type Slot } from "../search/pool.js";
import { summarizeRun } from "../search/summary.js";
import { limitJobs, type Runner, withRunner } from "../search/workers.js";
import { makeReruns, type Rerun, type RerunQueue, type RerunsInput } from "./reruns.js";
import type { Series } from "./shrink.js";

interface RepetitionOptions
  extends Pick<RerunsInput, "onProgress" | "earlier" | "onRecord" | "failFast">,
    Pick<RepeatOptions, "out" | "jobs" | "observer"> {
  /** The folder of the invalid run. The smallest series and its frequency are saved there. */
  readonly dir: string;
  /** The test of that run, with its trials. */
  readonly resolved: ResolvedTest;
  readonly signal: AbortSignal;
  readonly warning: (text: string) => void;
}

export type Repetition = Awaited<ReturnType<typeof repeatViolation>>;

/**
 * Repeats the first violation of a run. In the result, `shown` is the rerun that tells the story, or
 * else the first that does not count, and `story` has its lines if it has failed.
 *
 * @throws UsageError if the run cannot be read
 */
export async function repeatViolation(options: RepetitionOptions) {
  const { dir, signal, warning } = options;
  const file = findHistory(dir);
  const read = file.ok && (await readHistoryFile(file.value, { allowTruncatedTail: true }));
  const violation = readViolation(dir);
  if (!read || !read.ok || violation === null) {
    throw new UsageError("cannot repeat this run:", [`${dir}: cannot read its violation`]);
  }

  const { history } = read;
  const resolved = dropUnreadableChecks(options.resolved, history, violation.checker);
  if (resolved !== options.resolved) {
    warning(
      "the definition no longer sends clients to every node, so the reruns do not compare the replicas",
    );
  }

  // A violation without a time is about the whole run, and so shows in the last trial.
  const begun = listTrials(history).filter(
    ({ fromMs }) => fromMs <= (violation.time / 1e6 || Infinity),
  );
  const count = Math.max(1, begun.length);
  const shrunk = readTrials(dir, resolved.test, "shrunk");
  // What counts is what the trials went through, and not what they aimed at.
  const trials = resolved
    .written!.slice(0, count)
    .map((trial) => addWaitingClients(dropAims(trial), resolved.test));
  const findLastFault = (operation: number) =>
    history.faults.findLast(({ phase, index }) => phase === "begin" && index < operation)?.fault;

  // Limits are about the whole run, of which a rerun is only a part. A store that serves nobody has
  // no violation either, so a rerun must not pass without evidence, whatever the test allows.
  const test = { ...resolved.test, limits: undefined };
  const loaded = withOptions(resolved.loaded, { allowUntested: false });
  // Beside other clusters, clients at full speed would be too late to see a race.
  const isBusy = hasLoad(trials.at(-1)!, "max") || hasLoad(trials.at(-1)!, "fill");
  const jobs = isBusy ? 1 : await limitJobs(resolved, options.jobs);
  const before = readFailures(dir, test);
  const logs = new LogContrast();
  const folders: Rerun[] = [];

  const result = await withRunner({ label: dir, signal }, (runner) =>
    makeReruns({
      ...options,
      resolved,
      before,
      trials: shrunk.ok && shrunk.value.length > 0 ? shrunk.value : trials,
      lastFaults: violation.operations.flatMap((operation) => findLastFault(operation) ?? []),
      listNeeds: (failed) => listNeeds(failed, listSituationsByTrial(history).flat(), test),
      onRecord(record) {
        folders.push(record);
        options.onRecord?.(record);
      },
      repeat: (queue) =>
        repeatTest({ ...resolved, test, loaded }, queue, {
          ...options,
          runner,
          jobs,
          before,
          logs,
        }),
    }),
  );

  const { reruns, tally, series, measured } = result;
  const shown = chooseShown(reruns);
  const kept = shown?.summary?.dir;
  for (const { summary } of folders) {
    if (summary?.dir && summary.dir !== kept) rmSync(summary.dir, { recursive: true, force: true });
  }

  try {
    if (tally.failed > 0) writeJson(join(dir, RUN_FILES.shrunk), { trials: series });
    if (measured !== null) writeJson(join(dir, RUN_FILES.failures), measured);
  } catch (error) {
    warning(`cannot save the frequency, so no fix can be confirmed: ${errorMessage(error)}`);
  }
  const [finding] = shown?.summary?.findings ?? [];
  const story = finding && formatReruns(finding.text, tally, logs.listLines(kept!));
  return { ...result, resolved, before, shown, story };
}

/** Without its aim, the walk of the takeovers only asks whether the other nodes go on. */
const dropAims = (trial: Trial): Trial => ({
  ...trial,
  purpose: trial.purpose === "takeovers" ? "survival" : trial.purpose,
  aims: undefined,
});

/** The failed rerun with the shortest story, or else the first that does not count. */
export function chooseShown(reruns: readonly Rerun[]): Rerun | undefined {
  const select = (wanted: Rerun["result"]) => reruns.filter(({ result }) => result === wanted);
  const shortest = minBy(select("failed"), ({ summary }) => {
    const text = summary?.findings[0]?.text;
    return text ? text.steps.length + text.conclusion.length : Infinity;
  });
  return shortest ?? select("unknown")[0] ?? select("missed")[0];
}

/**
 * What all these failed reruns went through, except for what a fix may rightly prevent: it may refuse
 * requests during a takeover, and where linearizability is expected, a conflict is the defect itself.
 * `first` has the situations of the run that failed first, and no other is needed.
 */
export function listNeeds(
  failed: readonly Pick<Rerun, "seen">[],
  first: readonly string[],
  { expectedChecks }: Pick<TestSpec, "expectedChecks">,
): readonly string[] {
  const conflicts = expectedChecks.includes("linearizable") ? ["conflict", "delete-conflict"] : [];
  const unseen = SITUATION_IDS.filter((id) => !first.includes(id));
  const optional = ["early-read", "open-write", ...conflicts, ...unseen];
  const common = failed[0]!.seen.filter(
    (id) => !optional.includes(id) && failed.every(({ seen }) => seen.includes(id)),
  );

  // A takeover may be too quick for the probes. If both sides wrote where they must not, there was one.
  const isSplit = conflicts.length > 0 && failed.some(({ seen }) => seen.includes("conflict"));
  return isSplit && first.includes("failover") ? [...new Set([...common, "failover"])] : common;
}

/** The expectations that are decided by reading every node. */
const REPLICA_CHECKS: readonly CheckerName[] = ["converges", "durable"];

/**
 * Drops the expectations about replicas that can no longer be read. A common fix for stale reads is
 * that followers refuse to read. Their state is then out of reach, and an expectation about it
 * would leave every rerun without a verdict. Such expectations stay if the violation is about them,
 * because hiding a replica does not repair it.
 */
function dropUnreadableChecks(resolved: ResolvedTest, history: History, violated: CheckerName) {
  const { test, database } = resolved;
  const { clientNodes, operations } = database.support;
  const wasReadable = readRunRecord(history)?.serving.length === test.nodes.length;
  const isReadable = clientNodes === "all" || operations.includes("dump");
  if (!wasReadable || isReadable || REPLICA_CHECKS.includes(violated)) return resolved;

  const expectedChecks = test.expectedChecks.filter((name) => !REPLICA_CHECKS.includes(name));
  return expectedChecks.length < test.expectedChecks.length
    ? { ...resolved, test: { ...test, expectedChecks } }
    : resolved;
}

/**
 * A change may only delay the wrong answer until the clients have given up. So one client of each
 * node waits for as long as the faults last, provided that the node has another client that does
 * not wait. For a walk, `addSlowWalks` does that.
 */
function addWaitingClients(trial: Trial, { concurrency, nodes, timeoutMs }: TestSpec): Trial {
  const clients = [...Array(concurrency).keys()].slice(
    Math.max(nodes.length, concurrency - nodes.length),
  );
  const timeout = { ms: estimateDuration([trial]) + timeoutMs, clients };
  const actions = [USUAL_LOAD, ...trial.actions].map((instruction) =>
    instruction.kind === "load"
      ? { ...instruction, load: { timeout, ...instruction.load } }
      : instruction,
  );
  return listFaults([trial]).length === 0 || isWalk(trial) ? trial : { ...trial, actions };
}

interface RepeatOptions
  extends Pick<PoolOptions<Series>, "jobs" | "out" | "signal">,
    Pick<RerunsInput, "before"> {
  readonly runner: Runner;
  /** Gets the progress of each cluster. */
  readonly observer?: Partial<RunObserver>;
  /** Gets the logs of each cluster that has a verdict. */
  readonly logs: LogContrast;
}

/** Some defects show only in a new cluster, so none makes more reruns than this. */
const RERUNS_PER_CLUSTER = 4;

/**
 * Resolves with false if the reruns were stopped while the queue had more. The first cluster has the
 * seed of the test, and each further one the next seed. Only clusters that did not pass keep their folders.
 *
 * A healthy cluster repeats its series. It never gets another one, which could be blamed for what the
 * first has left behind.
 */
function repeatTest(resolved: ResolvedTest, queue: RerunQueue, options: RepeatOptions) {
  const { runner, out, before, logs } = options;
  const { nemesis, seed, simulated } = resolved.test;
  const running = new Map<AbortController, Series>();
  let started = 0;
  let room = Infinity;
  let measured: Measurements = {};

  /** Resolves with the result of each rerun that it has begun, or with nulls if they did not take place. */
  async function runCluster(series: Series, slot: Slot, signal: AbortSignal) {
    const turns = listTurns(series, resolved);
    const trials = before ? addSlowWalks(turns, resolved) : turns;
    const reruns: TrialReport[][] = [[]];
    // Before a fix, any violation ends a rerun. After it, one symptom must not hide another.
    const failFast = before === null;

    const pickTrial: PickTrial = async (ended) => {
      const reports = reruns.at(-1)!;
      if (ended !== null) reports.push(ended);
      if (ended && (failFast ? ended.isLast : !ended.isWhole)) return null;
      if (reports.length < trials.length) return { trial: trials[reports.length]! };

      const isHealthy = !reports.some(({ isLast }) => isLast) && !slot.isSurplus();
      const mayReuse = before?.allowsReuse !== false && reruns.length < RERUNS_PER_CLUSTER;
      if (!isHealthy || !mayReuse || queue.take(series) === null) return null;
      reruns.push([]);
      return { trial: trials[0]! };
    };
    const observer: Partial<RunObserver> = {
      ...options.observer,
      eventLoopLag: slot.reportLag,
      waiting: slot.park,
      // A simulation cannot wait for `pickTrial`, so it runs its trials once and only reports them.
      ...(simulated && { trialEnded: (report) => reruns[0]!.push(report) }),
      measured: ({ baseline = measured.baseline }) => (measured = { baseline }),
    };

    // The queue decides what a fault without an effect means. Walks need no rate, and no leader.
    const faults = listFaultNames(trials);
    const own = {
      seed: (seed + started++) % 2 ** 32,
      nemesis: { ...nemesis, faults, optional: faults },
    };
    const isQuick = nemesis.search || trials.every(isWalk);
    const controls = {
      id: String(started),
      out,
      signal,
      failFast,
      observer,
      isAdditional: true,
      measured: isQuick ? { baseline: { rate: null, leader: null } } : measured,
      pickTrial: simulated ? undefined : pickTrial,
    };

    const neighbours = running.size - 1;
    const test = { ...resolved, test: { ...resolved.test, ...own }, written: trials };
    const run = await runner.run(test, controls, true).catch(describeRunError);
    if (typeof run === "string") {
      // The database may be unable to run twice, or the machine too busy for its start.
      if (neighbours > 0 && !signal.aborted) room = Math.min(room, Math.ceil(neighbours / 2));
      const failure: Rerun = { result: "unknown", because: `the run failed: ${run}`, seen: [] };
      return reruns.map(() => (neighbours > 0 || signal.aborted ? null : failure));
    }

    const { status, because } = run.verdict;
    if (status !== "unknown") logs.add(run.dir, status === "invalid");
    const isStopped = signal.aborted && status !== "invalid";
    if (status === "valid" || isStopped) rmSync(run.dir, { recursive: true, force: true });

    return reruns.map((reports, i): Rerun | null => {
      const seen = reports.flatMap(({ effects, situations = [] }) => [...effects, ...situations]);
      const rerun = { seen: [...new Set(seen)], isReused: i > 0 };
      if (isStopped) return null;
      if (status !== "valid" && i === reruns.length - 1) {
        const result = status === "invalid" ? "failed" : "unknown";
        const lastFaults = findLastFaults(run, series);
        return { ...rerun, result, because, lastFaults, summary: summarizeRun(run) };
      }
      // A slow copy that has waited in vain has not tested what it is for.
      const whole = reports.filter(({ hasStalled }) => !hasStalled || trials === turns);
      return before && whole.length < trials.length
        ? { ...rerun, result: "missed", because: NO_TAKEOVER }
        : { ...rerun, result: "passed" };
    });
  }

  return runPool({
    ...options,
    take: () => (running.size >= room ? null : queue.take()),
    async run(series, slot) {
      const obsolete = new AbortController();
      running.set(obsolete, series);
      const reruns = await runCluster(
        series,
        slot,
        AbortSignal.any([slot.signal, obsolete.signal]),
      );
      running.delete(obsolete);

      for (const rerun of reruns) if (!queue.finish(series, rerun)) slot.stopAll();
      for (const [other, itsSeries] of running) if (queue.isObsolete(itsSeries)) other.abort();
    },
  });
}

/**
 * The faults in the steps of a story that have a part of its proof. A cluster numbers its faults from
 * f1 on, through all turns and reruns, each of which has as many as the series.
 */
function findLastFaults({ violations }: FinishedRun, series: Series): readonly string[] {
  const own = listFaults(series);
  return (violations[0]?.story?.steps ?? [])
    .filter(({ events }) => events.some(({ kind }) => kind === "proof"))
    .flatMap(({ faults }) => faults.flatMap((one) => (typeof one === "string" ? [] : one.id)))
    .flatMap((id) => own[(Number(id.slice(1)) - 1) % own.length]?.id ?? []);
}

/** Why trials that have passed show no fix. */
export const NO_TAKEOVER =
  'A trial ended early, or no node took over in time. If none should, add "failover: never" to the definition.';
