/**
 * Repeats the trials in which a run found a violation, with the code as it is now. This is the work
 * behind `kvtest run --like`, which a gate begins in the time that it has left.
 * reruns.ts decides how many reruns are made.
 */

import { join } from "node:path";
import { errorMessage, formatCount, formatDuration } from "../../../checker/base/text.js";
import type { CheckerName } from "../../../checker/checker-names.js";
import { judgeHistory } from "../../../checker/judge.js";
import { type Failover, readRunRecord } from "../../../checker/run/run-record.js";
import { createJudgeOptions } from "../../check/judge-options.js";
import { withOptions } from "../../config/options.js";
import type { RunObserver } from "../../core/observer.js";
import type { ResolvedTest } from "../../core/resolved-test.js";
import type { TestSpec } from "../../core/test-spec.js";
import { estimateDuration, hasLoad, listFaults, type Trial } from "../../core/trial.js";
import { UsageError } from "../../core/usage-error.js";
import { writeJson } from "../../directory/create-run.js";
import { RUN_FILES } from "../../directory/files.js";
import { type MeasuredRate, readRate, readTrials } from "../../directory/run-directory.js";
import { updateIndex } from "../../directory/update-index.js";
import { USUAL_LOAD } from "../../plan/cast.js";
import { readWalk } from "../../plan/walk.js";
import type { JudgedHistory } from "../../run/result.js";
import { readRun } from "../evaluations.js";
import { limitJobs, type Runner, withRunner } from "../runner.js";
import { arrangeCircumstances } from "./circumstances.js";
import { measureSeries } from "./fewer-trials.js";
import { createRerunLoop, isAlike, type Rerun, removeFolders } from "./repeat-test.js";
import { makeReruns, type RerunsInput, type RerunsResult, type Shortest } from "./reruns.js";
import { type FoundViolation, formatFound, summarizeOutcome } from "./run-outcome.js";
import { planMeasurement, stretchWalks } from "./stretch-walks.js";

export interface RepetitionOptions
  extends Pick<RerunsInput, "onProgress" | "earlier" | "onRecord"> {
  /** The folder of the invalid run. The measured rate is saved there. */
  readonly dir: string;
  /** The test of that run, with its trials. */
  readonly resolved: ResolvedTest;
  /** The folder for the reruns that are kept. */
  readonly out: string;
  /** The command line that starts this repetition again. */
  readonly command: string;
  readonly failFast: boolean;
  readonly signal: AbortSignal;
  /** The number of clusters. Default: as many as the machine has room for. */
  readonly jobs?: number | null;
  /** The seed of the first rerun of each series. Default: that of the test. */
  readonly seed?: number;
  readonly onRerun?: (rerun: Rerun, series: readonly Trial[]) => void;
  /** Receives the progress of each rerun, and the warnings. */
  readonly observer: Partial<RunObserver> & Pick<RunObserver, "warning">;
}

export interface Repetition extends RerunsResult {
  /** The title of the violation of the run. */
  readonly title: string;
  /** The test of that run, without the expectations that its definition can no longer decide. */
  readonly resolved: ResolvedTest;
  readonly before: MeasuredRate | null;
  /** The first rerun with each kind of result, except for reruns that passed. */
  readonly kept: readonly Rerun[];
  /** The story of the shortest walk, as lines. Empty if no walk was shrunk. */
  readonly story: readonly string[];
  /** Set if a walk passed, but it is not known whether its waits are still long enough. */
  readonly lacksFailover: boolean;
}

/** Repeats the violation of a run. If it has several, the most harmful violation is chosen. */
export async function repeatViolation(options: RepetitionOptions): Promise<Repetition> {
  const { dir, out, command, failFast, signal, observer } = options;
  const run = await readFailedRun(dir, options.resolved);
  const [violation] = summarizeOutcome(run).violations;
  if (violation === undefined) {
    throw new UsageError("cannot repeat this run:", ["its history shows no violation any more"]);
  }

  const resolved = dropUnreadableChecks(options.resolved, run, violation);
  if (resolved !== options.resolved) {
    observer.warning(
      "the definition no longer sends clients to every node, so the reruns do not compare the replicas",
    );
  }

  const before = readRate(dir, resolved.test);
  const trials = resolved
    .written!.slice(0, violation.trial + 1)
    .map((trial) => addWaitingClients(trial, resolved.test));
  const failed = { history: run.history, failing: violation.trial };
  const circumstances = arrangeCircumstances(trials, failed, resolved);
  const shrunk = readTrials(dir, resolved.test, "shrunk");

  // Limits are about the whole run, so a rerun, which is only a part of the run, has no limits.
  // A store that serves nobody has no violation either, so a rerun must not pass without
  // evidence, whatever the test allows.
  const test = { ...resolved.test, seed: options.seed ?? resolved.test.seed, limits: undefined };
  const loaded = withOptions(resolved.loaded, { allowUntested: false });
  const rerunnable = { ...resolved, test, loaded };
  // Beside other clusters, clients at full speed would be too late to see a race.
  const failing = trials.at(-1)!;
  const isBusy = hasLoad(failing, "max") || hasLoad(failing, "fill");
  const jobs = isBusy ? 1 : await limitJobs(resolved, options.jobs ?? null);

  const kept: Rerun[] = [];
  const result = await withRunner({ label: dir, signal, observer }, async (runner) => {
    const adapted =
      before && (await adaptWalks(before, rerunnable, { runner, observer, out, command }));
    const repeat = createRerunLoop(rerunnable, {
      runner,
      violation,
      jobs,
      kept: { out, command },
      onRerun(rerun, series) {
        if (rerun.result !== "passed" && !kept.some((earlier) => isAlike(earlier, rerun))) {
          kept.push(rerun);
        }
        options.onRerun?.(rerun, series);
      },
    });

    const made = await makeReruns({
      ...circumstances,
      resolved,
      shrunk: shrunk.ok && shrunk.value.length > 0 ? shrunk.value : undefined,
      lastFaults: violation.lastFaults,
      before: adapted?.rate ?? before,
      repeat,
      failFast,
      onProgress: options.onProgress,
      earlier: options.earlier,
      onRecord: options.onRecord,
    });

    // A violation counts wherever it shows.
    if (made.status !== "invalid" && adapted?.violated) {
      kept.push(adapted.violated);
      return {
        ...made,
        status: "invalid" as const,
        tally: { ...made.tally, other: 1 },
        lacksFailover: false,
      };
    }
    const lacksFailover = made.status === "valid" && adapted?.rate === null;
    return { ...made, lacksFailover, status: lacksFailover ? ("unknown" as const) : made.status };
  });
  updateIndex(out, observer);

  const shortest = failing.lines === undefined ? null : result.shortest;
  try {
    if (shortest !== null) writeJson(join(dir, RUN_FILES.shrunk), { trials: shortest.series });
    if (result.measured !== null) writeJson(join(dir, RUN_FILES.rate), result.measured);
  } catch (error) {
    observer.warning(`cannot save the rate, so no fix can be confirmed: ${errorMessage(error)}`);
  }
  const story = shortest === null ? [] : formatShortest(shortest, { ...resolved, written: trials });
  return { ...result, title: violation.title, resolved, before, kept, story };
}

function formatShortest(
  { series, tally, hit }: Shortest,
  resolved: ResolvedTest,
): readonly string[] {
  const describe = (trials: readonly Trial[]): string => {
    const { steps, requests } = measureSeries(trials, resolved);
    return `${formatCount(steps, "outage")} and ${formatCount(requests, "planned request")}`;
  };
  const turns = readWalk(series[0]!, resolved)?.isForEachNode
    ? ["Each rerun tried it once for each node, so the names of the nodes vary."]
    : [];
  return [
    `With ${describe(series)}, it showed in ${tally.same} of ${formatCount(tally.counted, "rerun")}.`,
    ...turns,
    `The whole walk that failed first had ${describe(resolved.written!.slice(-1))}.`,
    "",
    ...formatFound(hit.finding!),
  ];
}

/**
 * Measures the failover again, and stretches the walks that it would outlast.
 * In the result, `rate` is null if that measurement fails, and `violated` is its run if that is invalid.
 */
async function adaptWalks(
  rate: MeasuredRate,
  resolved: ResolvedTest,
  {
    runner,
    observer,
    ...kept
  }: Pick<RepetitionOptions, "out" | "command" | "observer"> & { readonly runner: Runner },
): Promise<{ readonly rate: MeasuredRate | null; readonly violated?: Rerun }> {
  const test = planMeasurement(rate.trials, resolved);
  if (test === null) return { rate };

  let failover = undefined as Failover | undefined;
  const measured: RunObserver["measured"] = (facts) => (failover ??= facts.failover);
  const ended = await runner.evaluate({ test, kept, isOneOfMany: true, observer: { measured } });
  const text = ended?.result?.violations[0]?.title;
  const violated =
    text === undefined
      ? undefined
      : ({ result: "other", text, seed: test.test.seed, dir: ended!.dir } as const);
  if (failover?.state !== "known") {
    const why =
      failover?.state === "blocked" ? failover.blocked : (ended?.result?.because ?? ended?.error);
    if (why) {
      observer.warning(
        `no failover was measured, so these reruns can confirm no fix: ${why} (${ended?.dir ?? kept.out})`,
      );
    }
    return { rate: null, violated };
  }
  if (ended !== null && violated === undefined) removeFolders([ended]);

  const trials = stretchWalks(rate.trials, resolved, failover.ms);
  if (trials !== rate.trials) {
    observer.note?.(
      `A failover now takes ${formatDuration(failover.ms)}, so the walk gets longer steps.`,
    );
  }
  return { rate: { ...rate, trials }, violated };
}

/**
 * Reads and judges the history of the run that is to be repeated.
 * @throws UsageError if the run cannot be read
 */
async function readFailedRun(dir: string, { loaded }: ResolvedTest): Promise<JudgedHistory> {
  const { config, history } = await readRun(dir).catch((error: unknown) => {
    throw new UsageError("cannot repeat this run:", [errorMessage(error)]);
  });
  const options = createJudgeOptions(config, { allowUntested: false, checkers: loaded.checkers });
  return { config, history, verdict: judgeHistory(history, options) };
}

/** The expectations that are decided by reading every node. */
const REPLICA_CHECKS: readonly CheckerName[] = ["converges", "durable"];

/**
 * Drops the expectations about replicas that can no longer be read. A common fix for stale reads is
 * that followers refuse to read. Their state is then out of reach, and an expectation about it
 * would leave every rerun without a verdict. Such expectations stay if the violation is about them,
 * because hiding a replica does not repair it.
 */
function dropUnreadableChecks(
  resolved: ResolvedTest,
  { history }: JudgedHistory,
  { checker }: FoundViolation,
): ResolvedTest {
  const { test, database } = resolved;
  const { clientNodes, operations } = database.support;
  const wasReadable = readRunRecord(history)?.serving.length === test.nodes.length;
  const isReadable = clientNodes === "all" || operations.includes("dump");
  if (!wasReadable || isReadable || REPLICA_CHECKS.includes(checker)) return resolved;

  const expectedChecks = test.expectedChecks.filter(
    (checkName) => !REPLICA_CHECKS.includes(checkName),
  );
  return expectedChecks.length < test.expectedChecks.length
    ? { ...resolved, test: { ...test, expectedChecks } }
    : resolved;
}

/**
 * A change may only delay the wrong answer until the clients have given up. So one client of each
 * node waits for as long as the faults last, provided that the node has another client that does
 * not wait. A walk ends its faults right after its reads, so there the usual timeout does that.
 */
function addWaitingClients(trial: Trial, { concurrency, nodes, timeoutMs }: TestSpec): Trial {
  const clients = [...Array(concurrency).keys()].slice(
    Math.max(nodes.length, concurrency - nodes.length),
  );
  const timeout = { ms: estimateDuration([trial]) + timeoutMs, clients };
  const actions = [USUAL_LOAD, ...trial.actions].map((action) =>
    action.kind === "load" ? { ...action, load: { timeout, ...action.load } } : action,
  );
  return listFaults([trial]).length === 0 || trial.isWalk ? trial : { ...trial, actions };
}
