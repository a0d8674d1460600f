/** Runs one test of a suite, as a search or on a single cluster, and decides its outcome. */

import { mkdirSync } from "node:fs";
import { basename, join, relative } from "node:path";
import { listSubjects } from "../../config/further-tests.js";
import { withSeed } from "../../config/resolve-test.js";
import type { SuiteTest } from "../../config/suite.js";
import { needsLoad } from "../../core/expectation.js";
import { completeObserver, type RunObserver } from "../../core/observer.js";
import { addSlowWalks } from "../../core/plan/repeat-walk.js";
import type { ResolvedTest } from "../../core/resolved-test.js";
import { hideInCommand } from "../../core/secrets.js";
import { type TrialReport } from "../../core/trial.js";
import { UsageError } from "../../core/usage-error.js";
import { updateLatestLink } from "../../result/directory/create-run.js";
import { CLUSTERS_DIR } from "../../result/directory/files.js";
import type { RunControls } from "../../run/placement/run-controls.js";
import { describeRunError } from "../../run/placement/worker.js";
import type { FinishedRun } from "../../run/result.js";
import { findSign } from "../pool/cluster.js";
import { ENDED_BY_KNOWN } from "../pool/evidence.js";
import type { SearchProgress } from "../pool/policy.js";
import { recoverRecords } from "../pool/resume.js";
import { runSearch, type SearchOptions } from "../pool/search.js";
import { joinShares } from "../pool/shares.js";
import { limitJobs, type Runner } from "../pool/workers.js";
import { isAbandonedWait } from "../record/cluster.js";
import { hasOnlyKnown } from "../record/known.js";
import {
  keepSettled,
  listClusterRecords,
  listTrialRecords,
  type SearchRecord,
} from "../record/records.js";
import { type Conclusion, joinClusters, summarizeRun } from "../record/summary.js";
import { isWhollyTested } from "../record/weigh.js";
import { isOfReruns, NO_TAKEOVER } from "../rerun/policy.js";
import {
  addUntried,
  canConclude,
  concludeSearch,
  concludeSoFar,
  describeScope,
  judgeScope,
  leaveUnknown,
} from "./conclusion.js";
import { FoundDefects } from "./found-defects.js";
import { addKeptShares } from "./kept-shares.js";
import { addKnownDefects, offerToKeep } from "./known-defects.js";
import { createGatePolicy, describeProgress, type GatePlan } from "./policy.js";
import type { SelectedSuite, SelectedTest } from "./select-tests.js";
import type { SuiteFile, SuiteLine } from "./suite-file.js";
import {
  type Attempt,
  countsIfInterrupted,
  decideOutcome,
  describeFailedAttempt,
  leaveUnfinished,
  shouldRetry,
  type TestResult,
} from "./test-result.js";
import { ShortTimeError } from "./time-limit.js";
import { arrangeTurns } from "./turns.js";
import { addReruns, leaveOutReruns } from "./with-reruns.js";

export interface TestControls extends Pick<SearchOptions, "out" | "failFast" | "observer"> {
  readonly signal: AbortSignal;
  /** An attempt begins. They count from 1. */
  readonly onAttempt?: (selected: SelectedTest, attempt: number) => void;
  readonly onProgress?: (progress: SearchProgress) => void;
}

interface TestContext extends TestControls {
  readonly selected: SelectedSuite;
  readonly runner: Runner;
  /** The results of the tests before this one. */
  readonly results: readonly TestResult[];
  /** The folder of the suite in `out`, which gets those of all its runs. */
  readonly dir: string;
  /** What an earlier process has recorded, if it has begun this test. */
  readonly earlier: SuiteFile | null;
  /** Adds a line to the file of results. */
  readonly append: (line: SuiteLine) => void;
  /** The command line that repeats the test. */
  readonly formatCommand: (test: SuiteTest, seed: number) => string;
}

const isSearch = ({ test, drawn, kept = [] }: SelectedTest): boolean =>
  test.resolved.test.nemesis.search === true || drawn !== undefined || kept.length > 0;

/** `hasEnded` is false if the test was interrupted before it had proven a violation. */
export async function runSuiteTest(
  selected: SelectedTest,
  context: TestContext,
): Promise<{ readonly result: TestResult; readonly hasEnded: boolean }> {
  const { index, test } = selected;
  const { signal } = context;
  const attempts: Attempt[] = [];
  do {
    context.onAttempt?.(selected, attempts.length + 1);
    // A retry uses another seed unless the suite sets one, since the same operations would likely be
    // inconclusive again.
    const seed = (selected.seed + (test.isSeeded ? 0 : attempts.length)) % 2 ** 32;
    attempts.push(await runAttempt({ ...selected, seed, attempt: attempts.length + 1 }, context));
  } while (shouldRetry(test, attempts) && !signal.aborted);

  const hasEnded = !signal.aborted || countsIfInterrupted(attempts.at(-1)!);
  if (!hasEnded) attempts.push(leaveUnfinished(attempts.pop()!));

  // An interrupted search has its violation in its records, and can still use the rest of its time.
  const isOpen = isSearch(selected) && signal.aborted;
  const { outcome, because } = attempts.at(-1)!;
  const flaky = outcome === "pass" && attempts.length > 1;
  const { name, expected, expect } = test;
  const result: TestResult = { name, index, expected, expect, outcome, because, flaky, attempts };
  const isSoFar = !hasEnded || isOpen;
  context.append({ kind: "result", result, ...(isSoFar && { isSoFar }) });
  return { result, hasEnded };
}

/** A test with the seed of one of its attempts. They count from 1. */
type AttemptPlan = SelectedTest & { readonly attempt: number };

async function runAttempt(selected: AttemptPlan, context: TestContext): Promise<Attempt> {
  const { test, seed } = selected;
  const { out, signal, failFast, observer } = context;
  const began = performance.now();
  const took = (): number => Math.round(performance.now() - began);
  const command = hideInCommand(context.formatCommand(test, seed));

  try {
    const resolved = withSeed(test.resolved, seed);
    const { campaign } = context.selected;
    const suite = campaign ? undefined : { file: context.selected.suite.file, test: test.name };
    const common = {
      out: join(context.dir, CLUSTERS_DIR),
      command,
      suite,
      signal,
      failFast,
      observer,
      known: test.known,
    };
    const run: RunCluster = (variant, own) =>
      context.runner.run(variant, { ...common, ...own }, { mayShareWorker: isSearch(selected) });

    const { status, because, ...joined } = isSearch(selected)
      ? await search({ ...selected, test: { ...test, resolved } }, run, context)
      : await runAlone({ ...test, resolved }, run, context);
    if (joined.dir !== null) updateLatestLink(out, relative(out, joined.dir));
    // Only a violation is repeated by the run of one cluster.
    const own = joined.verdict === "invalid" ? joined.command : command;
    return {
      ...joined,
      outline: campaign ? joined.outline : offerToKeep(joined.outline, context.selected),
      ...decideOutcome(test, { status, because }),
      command: own,
      seed,
      tookMs: took(),
    };
  } catch (error) {
    if (error instanceof ShortTimeError) {
      const attempt = describeFailedAttempt(error.message, command, "the-time-was-too-short");
      return { ...attempt, seed, tookMs: took() };
    }

    // A mistake of the user, such as a definition that does not fit its store, ends the suite,
    // unless that would discard its results.
    const { results } = context;
    if (error instanceof UsageError && results.length === 0 && selected.attempt === 1) throw error;

    const hasWorked = results.some(
      ({ index, attempts }) => index === selected.index && attempts.some(({ dir }) => dir !== null),
    );
    const seen = error instanceof UsageError && hasWorked ? (error.observation ?? error) : error;

    // Another error, such as a database that did not start, refutes no expectation, but no policy
    // accepts it either. The remaining tests still run.
    const because = `the run failed: ${describeRunError(seen)}`;
    return { ...describeFailedAttempt(because, command), seed, tookMs: took() };
  }
}

type RunCluster = (test: ResolvedTest, controls?: RunControls) => Promise<FinishedRun>;

/**
 * Runs a search, and tells its clusters as one run.
 * @throws Error if it is undecided because a cluster has failed; UsageError if a mistake is the reason
 */
async function search(
  { test, seed, drawn, kept = [], attempt }: AttemptPlan,
  run: RunCluster,
  context: TestContext,
): Promise<Conclusion> {
  const { earlier, selected } = context;
  const { resolved, expected, known } = test;
  const { subjects, untested } = resolved.test.nemesis.search
    ? listSubjects(resolved)
    : { subjects: [], untested: [] };
  // A test that is meant to fail does so by itself, and one proof of that is enough.
  const own = subjects.filter(({ prefix }) => expected === "valid" || prefix === "");
  const { forMs, isLimited = false } = selected;
  const limitMs = isLimited ? forMs : undefined;
  const shares = arrangeTurns(addKeptShares(joinShares(own, drawn), kept, seed), { limitMs, seed });
  const out = join(context.dir, CLUSTERS_DIR);
  mkdirSync(out, { recursive: true });

  const scope = {
    ...describeScope(resolved, shares, untested),
    known,
    limitMs,
  };
  context.append({ kind: "search", test: test.name, seed, attempt, scope });

  const onRecord = (record: SearchRecord): void => {
    context.append({ test: test.name, seed, ...record });
    if (record.kind === "cluster" && isAbandonedWait(record) && context.signal.aborted) {
      context.observer.warning?.(
        `a cluster had stopped serving, so this test can no longer pass: ${record.because}`,
      );
    }
  };
  const stopped = earlier?.open.filter((record) => record.seed === seed) ?? [];
  const recovered = earlier
    ? await recoverRecords({ out, judged: listJudgedFolders(earlier), records: stopped, shares })
    : [];
  recovered.forEach(onRecord);

  const plan: GatePlan = {
    shares,
    forMs,
    isLimited,
    failFast: context.failFast || expected === "invalid",
    isAttached: resolved.test.database.isAttached,
    isCampaign: selected.campaign !== undefined,
    known,
  };
  // Limits on latency would be missed beside other clusters.
  const hasLoadLimits = resolved.test.limits?.some(needsLoad) === true;
  const policy = createGatePolicy(plan);
  const settled = [...stopped, ...recovered];

  // Reruns need a cluster of their own, and a time of which they can have a share.
  const makesReruns = !plan.failFast && !plan.isAttached && plan.forMs < Infinity;
  const defects = new FoundDefects({
    resolved,
    known,
    out: context.out,
    searchId: `${basename(context.dir)} ${seed}`,
    forMs: plan.forMs,
    warning: completeObserver(context.observer).warning,
  });
  if (makesReruns) defects.update(keepSettled(settled), []);

  const { records, mistake } = await runSearch({
    policy: addReruns(policy, () => defects.listPlans()),
    out,
    signal: context.signal,
    observer: context.observer,
    earlier: settled,
    jobs: await limitJobs(resolved, selected.jobs ?? (hasLoadLimits ? 1 : null)),
    failFast: plan.failFast === true,
    known,
    runCluster: (subject, controls) => run(subject, controls),
    onRecord(record, state) {
      onRecord(record);
      if (makesReruns) defects.update(state.records, state.others);
    },
    onTick: (state) => context.onProgress?.(describeProgress(plan, leaveOutReruns(state))),
  });
  if (makesReruns) defects.update(records, []);

  const searched = records.filter((record) => !isOfReruns(record));
  const verdict = judgeScope(scope, searched);
  const hasResults = listTrialRecords(records).length > 0 && canConclude(scope, records);
  if (mistake !== null && verdict.status === "unknown" && !hasResults) throw mistake;
  if (context.signal.aborted && verdict.status !== "invalid") return concludeSoFar(scope, searched);
  if (verdict.missing?.nextStep === "the-time-was-too-short" && !canConclude(scope, searched)) {
    return concludeSoFar(scope, searched, verdict.missing);
  }

  const conclusion = concludeSearch(scope, records, defects.listBaselines(records));
  return makesReruns ? addUntried(conclusion, scope, searched) : conclusion;
}

/** The folders that the records of clusters and the results of tests name. */
const listJudgedFolders = ({ records, results }: SuiteFile) => [
  ...listClusterRecords(records).map(({ summary }) => summary?.dir),
  ...results.flatMap(({ attempts }) => attempts.map(({ dir }) => dir)),
];

/**
 * Runs a test on one cluster. A written walk is a regression test, so a slow copy follows it.
 * @throws Error if that passes without a takeover
 */
async function runAlone(
  { resolved, known }: SuiteTest,
  run: RunCluster,
  context: TestContext,
): Promise<Conclusion> {
  const written = resolved.written && addSlowWalks(resolved.written, resolved);
  const reports: TrialReport[] = [];
  const given = completeObserver(context.observer);
  const observer: RunObserver = {
    ...given,
    trialEnded: (report) => reports.push(report),
    phase(name, detail) {
      if (name === "start") updateLatestLink(context.out, relative(context.out, detail));
      given.phase(name, detail);
    },
  };

  const ended = await run(
    { ...resolved, written },
    { observer, ...(known.length > 0 && { failFast: false }) },
  );
  const { status, because } = ended.verdict;
  const ofSlowCopies = reports.slice(resolved.written?.length ?? Infinity);
  if (status === "valid" && ofSlowCopies.some(({ end }) => end === "stalled")) {
    throw new Error(NO_TAKEOVER);
  }

  const summary = summarizeRun(ended);
  const only = { status, because, summary };
  const joined = { ...joinClusters([only], [only], { known }), status, because };
  const accepted = isWhollyTested(reports, findSign(ended))
    ? { ...joined, status: "valid" as const }
    : leaveUnknown(joined, ENDED_BY_KNOWN);
  return addKnownDefects(hasOnlyKnown(known, only) ? accepted : joined, known, [summary], reports);
}
