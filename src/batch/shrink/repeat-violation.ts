/**
 * Repeats the trials in which a run found a violation, with the code as it is now. This is the work
 * behind `kvtest run --like`. reruns.ts decides how many reruns are made.
 */

import { join } from "node:path";
import { errorMessage } from "../../../checker/base/text.js";
import { readRunRecord } from "../../../checker/run/run-record.js";
import { type PlannedTest, withOptions } from "../../config/loaded-test.js";
import type { RunObserver } from "../../core/observer.js";
import type { TestSpec } from "../../core/test-spec.js";
import { type Trial, estimateDuration, listFaults } from "../../core/trial.js";
import { UsageError } from "../../core/usage-error.js";
import { DATA_CHECKERS } from "../../diagnosis/outline.js";
import { writeJson } from "../../directory/create-run.js";
import { RUN_FILES } from "../../directory/files.js";
import { type MeasuredRate, readRate } from "../../directory/run-directory.js";
import { updateIndex } from "../../directory/update-index.js";
import type { JudgedHistory } from "../../run/result.js";
import { type FoundViolation, summarizeOutcome } from "../campaign/run-outcome.js";
import { readRun } from "../evaluations.js";
import { withRunner } from "../runner.js";
import { type RerunsInput, type RerunsResult, makeReruns } from "./reruns.js";
import { type Rerun, isAlike, repeatTest } from "./repeat-test.js";
import { USUAL_LOAD } from "../../plan/cast.js";
import { createJudgeOptions } from "../../check/judge-options.js";
import { judgeHistory } from "../../../checker/judge.js";
import { arrangeCircumstances } from "./circumstances.js";

export interface RepetitionOptions {
  /** The folder of the invalid run. The measured rate is saved there. */
  readonly dir: string;
  /** The test of that run, with its trials. */
  readonly planned: PlannedTest;
  /** The folder for the reruns that are kept. */
  readonly out: string;
  /** The command line that starts this repetition again. */
  readonly command: string;
  readonly failFast: boolean;
  readonly signal: AbortSignal;
  readonly onRerun: (rerun: Rerun, series: readonly Trial[]) => void;
  /** Receives the progress of each rerun, and the warnings. */
  readonly observer: Partial<RunObserver> & Pick<RunObserver, "warning">;
}

export interface Repetition extends RerunsResult {
  /** The title of the violation of the run. */
  readonly title: string;
  /** The test of that run, without the expectations that its definition can no longer decide. */
  readonly planned: PlannedTest;
  readonly before: MeasuredRate | null;
  /** The first rerun with each kind of result, except for reruns that passed. */
  readonly kept: readonly Rerun[];
}

/** Repeats the violation of a run. If it has several, the most harmful violation is chosen. */
export async function repeatViolation(options: RepetitionOptions): Promise<Repetition> {
  const { dir, out, command, failFast, signal, observer } = options;
  const run = await readFailedRun(dir, options.planned);
  const [violation] = summarizeOutcome(run).violations;
  if (violation === undefined) {
    throw new UsageError("cannot repeat this run:", ["its history shows no violation any more"]);
  }

  const planned = dropUnreadableChecks(options.planned, run, violation);
  if (planned !== options.planned) {
    observer.warning(
      "the definition no longer sends clients to every node, so the reruns do not compare the replicas",
    );
  }

  const before = readRate(dir, planned.test);
  const trials = planned
    .written!.slice(0, violation.trial + 1)
    .map((trial) => addWaitingClients(trial, planned.test));
  const failed = { history: run.history, failing: violation.trial };
  const series = arrangeCircumstances(trials, failed, planned);

  // Limits are about the whole run, so a rerun, which is only a part of the run, has no limits.
  // A store that serves nobody has no violation either, so a rerun must not pass without
  // evidence, whatever the test allows.
  const test = { ...planned.test, limits: undefined };
  const loaded = withOptions(planned.loaded, { allowUntested: false });
  // Some defects show only on a new cluster, so no cluster runs more trials than it took to show
  // the violation. A violation about unusual data needs a new cluster for each rerun, because
  // such data is tried only when a cluster starts.
  const trialsPerCluster = DATA_CHECKERS.includes(violation.checker) ? 1 : trials.length;

  const kept: Rerun[] = [];
  const result = await withRunner({ label: dir, signal, observer }, (runner) => {
    const repeat: RerunsInput["repeat"] = (written, until) =>
      repeatTest(
        { ...planned, test, loaded, written },
        {
          ...until,
          runner,
          violation,
          kept: { out, command },
          rerunsPerCluster: Math.max(1, Math.floor(trialsPerCluster / written.length)),
          onRerun(rerun) {
            if (rerun.result !== "passed" && !kept.some((earlier) => isAlike(earlier, rerun))) {
              kept.push(rerun);
            }
            options.onRerun(rerun, written);
          },
        },
      );
    return makeReruns({ ...series, before, repeat, failFast });
  });
  updateIndex(out, observer);

  try {
    if (result.measured !== null) writeJson(join(dir, RUN_FILES.rate), result.measured);
  } catch (error) {
    observer.warning(`cannot save the rate, so no fix can be confirmed: ${errorMessage(error)}`);
  }
  return { ...result, title: violation.title, planned, before, kept };
}

/**
 * Reads and judges the history of the run that is to be repeated.
 * @throws UsageError if the run cannot be read
 */
async function readFailedRun(dir: string, { loaded }: PlannedTest): Promise<JudgedHistory> {
  const { config, history } = await readRun(dir).catch((error: unknown) => {
    throw new UsageError("cannot repeat this run:", [errorMessage(error)]);
  });
  const options = createJudgeOptions(config, { allowUntested: false, checkers: loaded.checkers });
  return { config, history, verdict: judgeHistory(history, options) };
}

/** The expectations that are decided by reading every node. */
const REPLICA_CHECKS: readonly string[] = ["converges", "durable"];

/**
 * Drops the expectations about replicas that can no longer be read. A common fix for stale reads is
 * that followers refuse to read. Their state is then out of reach, and an expectation about it
 * would leave every rerun without a verdict. Such expectations stay if the violation is about them,
 * because hiding a replica does not repair it.
 */
function dropUnreadableChecks(
  planned: PlannedTest,
  { history }: JudgedHistory,
  { checker }: FoundViolation,
): PlannedTest {
  const { test, database } = planned;
  const { clientNodes, operations } = database.support;
  const wasReadable = readRunRecord(history)?.serving.length === test.nodes.length;
  const isReadable = clientNodes === "all" || operations.includes("dump");
  if (!wasReadable || isReadable || REPLICA_CHECKS.includes(checker)) return planned;

  const expectedChecks = test.expectedChecks.filter(
    (checkName) => !REPLICA_CHECKS.includes(checkName),
  );
  return expectedChecks.length < test.expectedChecks.length
    ? { ...planned, test: { ...test, expectedChecks } }
    : planned;
}

/**
 * A change may only delay the wrong answer until the clients have given up. So one client of each
 * node waits for as long as the faults last, provided that the node has another client that does
 * not wait.
 */
function addWaitingClients(trial: Trial, { concurrency, nodes, timeoutMs }: TestSpec): Trial {
  const clients = [...Array(concurrency).keys()].slice(
    Math.max(nodes.length, concurrency - nodes.length),
  );
  const timeout = { ms: estimateDuration([trial]) + timeoutMs, clients };
  const actions = [USUAL_LOAD, ...trial.actions].map((action) =>
    "load" in action ? { load: { timeout, ...action.load } } : action,
  );
  return listFaults([trial]).length === 0 ? trial : { ...trial, actions };
}
