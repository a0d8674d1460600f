/** Runs the tests of a suite one after another and decides their outcomes. */

import { mkdirSync, readdirSync } from "node:fs";
import { basename, join, relative, resolve } from "node:path";
import { ifKnown, type Remark, readRunRecord } from "../../../checker/run/run-record.js";
import { worstValidity } from "../../../checker/verdict.js";
import { listSubjects } from "../../config/further-tests.js";
import { readRecordedTest, restoreRecorded } from "../../config/recorded.js";
import { withSeed } from "../../config/resolve-test.js";
import type { SuiteTest } from "../../config/suite.js";
import { needsLoad } from "../../core/expectation.js";
import { completeObserver, type RunObserver, SILENT_OBSERVER } from "../../core/observer.js";
import type { ResolvedTest } from "../../core/resolved-test.js";
import { hideInCommand } from "../../core/secrets.js";
import { UNCOUNTED_MESSAGES } from "../../core/trial.js";
import { requireValue, UsageError } from "../../core/usage-error.js";
import { updateLatestLink } from "../../directory/create-run.js";
import { CLUSTERS_DIR } from "../../directory/files.js";
import type { RunControls } from "../../harness/run-controls.js";
import { describeRunError } from "../../harness/worker.js";
import type { FinishedRun } from "../../run/result.js";
import { judgeSearch, type SearchVerdict } from "../../search/evidence.js";
import {
  type ClusterRecord,
  listClusterRecords,
  listTrialRecords,
  type SearchRecord,
} from "../../search/records.js";
import { runSearch, type SearchOptions, SHRINKING_SHARE } from "../../search/search.js";
import { type DrawnTests, joinShares } from "../../search/subjects.js";
import { joinClusters, joinReasons, joinRuns, summarizeRun } from "../../search/summary.js";
import { readRun } from "../evaluations.js";
import { limitJobs, type Runner, withRunner } from "../runner.js";
import { repeatViolation } from "../shrink/repeat-violation.js";
import type { RerunProgress } from "../shrink/reruns.js";
import { planMeasurement, stretchWalks } from "../shrink/stretch-walks.js";
import {
  type Attempt,
  countsIfInterrupted,
  decideOutcome,
  describeFailure,
  shouldRetry,
  type TestResult,
} from "./policy.js";
import type { SuiteFile } from "./suite-results.js";

interface SuiteObserver {
  begin(test: SuiteTest, index: number, attempt: number): void;
  end(result: TestResult): void;
  /** These two follow `end` if a walk of that test has failed and there is time to shrink it. */
  shrinking?(progress: RerunProgress): void;
  shrunk?(shrunk: NonNullable<Attempt["shrunk"]>): void;
}

export interface SelectedTest {
  /** The index of the test in the suite. */
  readonly index: number;
  readonly test: SuiteTest;
  /** The seed of the first attempt. */
  readonly seed: number;
  /** In a campaign, the tests that are drawn besides. */
  readonly drawn?: DrawnTests;
}

export interface RunTestsOptions extends Pick<SearchOptions, "jobs" | "forMs" | "onProgress"> {
  /** Tests that have not begun may be taken out of this list meanwhile. */
  readonly tests: readonly SelectedTest[];
  /** The suite file as the user named it. */
  readonly file: string;
  readonly isCampaign: boolean;
  /** What an earlier process has recorded of these tests. */
  readonly earlier: Pick<SuiteFile, "results" | "records" | "open"> | null;
  /** Adds a line to the file of results. */
  readonly append: (line: object) => void;
  /** Whether a run ends at its first violation, and the suite at its first failed test. */
  readonly failFast: boolean;
  readonly out: string;
  /** The folder of the suite in `out`, for the records and the clusters of its searches. */
  readonly dir: string;
  readonly signal: AbortSignal;
  readonly observer: SuiteObserver;
  readonly runObserver: Partial<RunObserver>;
  /** The command line that repeats the test. */
  readonly command: (test: SuiteTest, seed: number) => string;
}

/** Returns the completed results when the signal is aborted, or after a failure with `failFast`. */
export const runTests = (options: RunTestsOptions): Promise<readonly TestResult[]> =>
  withRunner(
    { label: resolve(options.file), signal: options.signal, output: "inherit" },
    (runner) => runInTurn(runner, options),
  );

async function runInTurn(runner: Runner, options: RunTestsOptions): Promise<readonly TestResult[]> {
  const results: TestResult[] = [];
  const failoversMs = new Map<number, number>();
  for (const selected of options.tests) {
    const { index, test } = selected;
    const recorded = options.earlier?.results[results.length];
    if (recorded !== undefined) {
      results.push(recorded);
      options.observer.end(recorded);
      if (options.failFast && recorded.outcome === "fail") break;
      continue;
    }

    // Only the first test that has not ended can have records.
    const isContinued = results.length === options.earlier?.results.length;
    const attempts: Attempt[] = [];
    while (!options.signal.aborted) {
      options.observer.begin(test, index, attempts.length + 1);
      const input = { ...selected, runner, failoversMs, isContinued, earlier: attempts.length };
      attempts.push(await runAttempt(input, options));
      if (!shouldRetry(test, attempts)) break;
    }

    const last = attempts.at(-1);
    if (last === undefined || (options.signal.aborted && !countsIfInterrupted(last))) break;

    const { outcome, because } = last;
    const flaky = outcome === "pass" && attempts.length > 1;
    const { name, expected, expect } = test;
    const result: TestResult = { name, index, expected, expect, outcome, because, flaky, attempts };
    results.push(result);
    options.observer.end(result);

    // A search that has failed early uses the rest of its time to shrink the walk.
    const { nemesis, database } = test.resolved.test;
    const reservedMs = options.isCampaign ? SHRINKING_SHARE * last.tookMs : Infinity;
    const leftMs = Math.min(options.forMs - last.tookMs, reservedMs / (1 - SHRINKING_SHARE));
    const isSearch = nemesis.search === true || selected.drawn !== undefined;
    const isWanted = isSearch && expected === "valid" && !options.failFast && leftMs > 0;
    const canShrink = last.hasStory && !database.isAttached && !options.signal.aborted;
    const shrunk =
      isWanted && canShrink ? await shrinkWalk(test, { ...last, leftMs }, options) : null;
    if (shrunk !== null) {
      attempts.splice(-1, 1, { ...last, shrunk });
      options.observer.shrunk?.(shrunk);
    }
    // An interrupted search has its violation in its records, and can still use the rest of its time.
    if (!(isSearch && options.signal.aborted)) options.append({ kind: "result", result });
    if (options.failFast && outcome === "fail") break;
  }
  return results;
}

/** Returns null if no walk has failed again in time. Whatever happens here, the test stays failed. */
async function shrinkWalk(
  { name, resolved }: SuiteTest,
  { dir, command, leftMs }: Attempt & { readonly leftMs: number },
  options: RunTestsOptions,
): Promise<NonNullable<Attempt["shrunk"]> | null> {
  const { warning, note } = completeObserver(options.runObserver);
  const overdue = new AbortController();
  const timer = setTimeout(() => overdue.abort(), leftMs);
  try {
    const recorded = requireValue(readRecordedTest(dir!), "cannot read the run:");
    const { story, shortest } = await repeatViolation({
      dir: dir!,
      resolved: requireValue(restoreRecorded(resolved.loaded, recorded), "cannot repeat the run:"),
      out: join(options.dir, "reruns"),
      command,
      failFast: false,
      jobs: options.jobs,
      signal: AbortSignal.any([options.signal, overdue.signal]),
      onProgress: (progress) => options.observer.shrinking?.(progress),
      onRecord: (record) => options.append({ kind: "rerun", test: name, ...record }),
      observer: { warning },
    });
    if (story.length > 0) return { story, dir: shortest!.hit.dir };

    note(
      "No shorter walk failed in the time that was left. The line to reproduce it tries for longer.",
    );
    return null;
  } catch (error) {
    warning(`the walk was not shrunk: ${describeRunError(error)}`);
    return null;
  } finally {
    clearTimeout(timer);
  }
}

interface AttemptInput extends SelectedTest {
  readonly runner: Runner;
  /** Whether an earlier process may have begun this test. */
  readonly isContinued: boolean;
  /** The number of previous attempts. */
  readonly earlier: number;
  /** The failovers that tests with a written walk have measured, by the index of the test. */
  readonly failoversMs: Map<number, number>;
}

async function runAttempt(input: AttemptInput, options: RunTestsOptions): Promise<Attempt> {
  const { runner, test, earlier } = input;
  const began = performance.now();
  // A retry uses another seed unless the suite sets one, since the same operations would likely be
  // inconclusive again.
  const seed = (input.seed + (test.isSeeded ? 0 : earlier)) % 2 ** 32;
  const took = (): number => Math.round(performance.now() - began);
  const command = hideInCommand(options.command(test, seed));

  try {
    const resolved = withSeed(test.resolved, seed);
    const { file, out, signal, failFast, runObserver: observer } = options;
    const suite = options.isCampaign ? undefined : { file, test: test.name };
    const common = { out, command, suite, signal, failFast, observer };
    const run: RunCluster = (variant, own) =>
      runner.run(variant, { ...common, ...own }, own !== undefined);

    const { status, because, ...joined } =
      resolved.test.nemesis.search || input.drawn
        ? await search({ ...input, seed, test: { ...test, resolved } }, run, options)
        : joinWorst(await runUndivided(resolved, run, input));
    if (joined.dir !== null) updateLatestLink(out, relative(out, joined.dir));
    // Only a violation is repeated by the run of one cluster.
    const own = joined.verdict === "invalid" ? joined.command : command;
    return {
      ...joined,
      ...decideOutcome(test, { status, because }),
      command: own,
      seed,
      tookMs: took(),
    };
  } catch (error) {
    // A mistake of the user, such as a definition that does not fit its store, ends the suite.
    if (error instanceof UsageError) throw error;

    // Another error, such as a database that did not start, refutes no expectation, but no policy
    // accepts it either. The remaining tests still run.
    const because = `the run failed: ${describeRunError(error)}`;
    return { ...describeFailure(because).attempts[0]!, seed, command, tookMs: took() };
  }
}

type RunCluster = (test: ResolvedTest, controls?: RunControls) => Promise<FinishedRun>;

/**
 * Runs a search, and tells its clusters as one run.
 * @throws Error if it is undecided because a cluster has failed; UsageError if a mistake is the reason
 */
async function search(input: AttemptInput, run: RunCluster, options: RunTestsOptions) {
  const { test, seed, drawn, isContinued } = input;
  const { resolved, expected } = test;
  const { subjects, untested } = resolved.test.nemesis.search
    ? listSubjects(resolved)
    : { subjects: [], untested: [] };
  // A known bug is one of the test itself, and one proof of it is enough.
  const own = subjects.filter(({ prefix }) => expected === "valid" || prefix === "");
  const shares = joinShares(own, drawn);
  const out = join(options.dir, CLUSTERS_DIR);
  mkdirSync(out, { recursive: true });

  const onRecord = (record: SearchRecord): void =>
    options.append({ test: test.name, seed, ...record });
  const { open = [], records: recorded = [] } = (isContinued && options.earlier) || {};
  const proofs = isContinued ? await findLostProofs(out, recorded) : [];
  proofs.forEach(onRecord);

  // Limits on latency would be missed beside other clusters.
  const hasLoadLimits = resolved.test.limits?.some(needsLoad) === true;
  const { records, mistake } = await runSearch({
    ...options,
    shares,
    out,
    earlier: [...open.filter((record) => record.seed === seed), ...proofs],
    jobs: await limitJobs(resolved, options.jobs ?? (hasLoadLimits ? 1 : null)),
    isAttached: resolved.test.database.isAttached === true,
    failFast: options.failFast || expected === "invalid",
    observer: options.runObserver,
    runCluster: (subject, controls) => run(subject, { ...controls, out }),
    onRecord,
  });

  const verdict = judgeSearch(shares, records);
  const isToBlame =
    verdict.deciding.some(({ isMistake }) => isMistake) || listTrialRecords(records).length === 0;
  if (mistake !== null && verdict.status === "unknown" && isToBlame) throw mistake;

  const clusters = listClusterRecords(records).toSorted((a, b) => a.cluster - b.cluster);
  const deciding = clusters.filter((one) =>
    verdict.missing ? one.status !== "unknown" : verdict.deciding.includes(one),
  );
  const because = joinReasons(deciding);
  if (!deciding.some(({ summary }) => summary)) {
    throw new Error(because || (clusters.at(-1)?.because ?? verdict.missing?.because));
  }

  const joined = joinClusters(clusters, deciding);
  const missing = verdict.status === "valid" ? findUntestedPromise(resolved) : verdict.missing;
  if (missing !== undefined) {
    const { nextStep, because: reason } = missing;
    const outline = { ...joined.outline, title: "neither passed nor failed", reason, nextStep };
    const unknown = { status: "unknown", verdict: "unknown", because: reason } as const;
    return { ...joined, ...unknown, outline: { ...outline, untested: [] } };
  }

  const remarks = verdict.status === "valid" ? [...untested, ...verdict.untested] : [];
  const uncounted: readonly Remark[] =
    verdict.status === "valid" && needsRelay(resolved) ? [UNCOUNTED_MESSAGES] : [];
  const more = [...remarks, ...uncounted].map((one) => ({ ...one, what: [one.what] }));
  const outline = { ...joined.outline, untested: [...joined.outline.untested, ...more] };
  return { ...joined, status: verdict.status, because, outline };
}

/** A killed process may have recorded a violation in a history, and not yet in its results. */
async function findLostProofs(out: string, records: readonly SearchRecord[]) {
  const { judgeFailedRun } = await import("../../check/judge-run.js");
  const known = listClusterRecords(records).map(({ summary }) => basename(summary?.dir ?? ""));
  const folders = readdirSync(out, { withFileTypes: true }).filter(
    (entry) => entry.isDirectory() && !known.includes(entry.name),
  );
  const last = records.findLast((record) => record.kind === "cluster");
  let cluster = records.reduce((count, one) => Math.max(count, one.cluster + 1), 0);

  const proofs: ClusterRecord[] = [];
  for (const dir of folders.map(({ name }) => join(out, name))) {
    const judged = await judgeFailedRun(dir, { allowUntested: false, observer: SILENT_OBSERVER });
    if (judged === null) continue;

    proofs.push({
      kind: "cluster",
      cluster: cluster++,
      status: "invalid",
      because: judged.verdict.because,
      neighbours: 0,
      endedMs: last?.endedMs,
      summary: summarizeRun({ ...judged, dir, interrupted: true, warnings: [] }),
    });
  }
  return proofs;
}

/** Whether walks would cut between two messages, if the network could count them. */
const needsRelay = ({ test, database }: ResolvedTest): boolean =>
  test.nodes.length > 1 && !database.support.faults.countsMessages;

/**
 * Runs a test on one cluster. A written walk passes only with steps that outlast the failover, which
 * is measured once for all runs of the test.
 *
 * @throws Error if such a walk passes, and no failover can be measured
 */
async function runUndivided(
  resolved: ResolvedTest,
  run: RunCluster,
  { index, failoversMs }: AttemptInput,
): Promise<readonly FinishedRun[]> {
  const trials = resolved.written ?? [];
  const measurement = planMeasurement(trials, resolved);
  if (measurement === null) return [await run(resolved)];

  const stretch = () => stretchWalks(trials, resolved, failoversMs.get(index) ?? 0);
  const walked = await run({ ...resolved, written: stretch() });
  if (walked.verdict.status !== "valid" || failoversMs.has(index)) return [walked];

  const measured = await run(measurement);
  if (measured.verdict.status !== "valid") return [walked, measured];

  const failoverMs =
    ifKnown(readRunRecord((await readRun(measured.dir)).history)?.failover)?.ms ?? null;
  if (failoverMs === null) {
    throw new Error("no failover could be measured, so the steps of the walk may be too short");
  }
  failoversMs.set(index, failoverMs);
  const written = stretch();
  return [written === trials ? walked : await run({ ...resolved, written }), measured];
}

/** The runs with the worst verdict decide. */
function joinWorst(runs: readonly FinishedRun[]) {
  const status = worstValidity(runs.map(({ verdict }) => verdict));
  const worst = runs.filter(({ verdict }) => verdict.status === status);
  const because = joinReasons(worst.map(({ verdict }) => verdict));
  return { ...joinRuns(runs.map(summarizeRun), worst.map(summarizeRun)), status, because };
}

/** A whole search must have each fault that the user's definition says the database survives. */
export function findUntestedPromise({ test, database }: ResolvedTest): SearchVerdict["missing"] {
  const { omitted = [], trials = [] } = test.nemesis;
  const untested = omitted.find(({ what }) =>
    database.tolerance.survives?.some((one) => one === what),
  );
  if (untested === undefined || test.database.isBuiltIn || !trials.includes("all")) {
    return undefined;
  }

  const because = `The definition lists ${untested.what} under \`survives\`, but that was not tested: ${untested.why}.`;
  return { because, nextStep: "a-fault-had-no-effect" };
}
