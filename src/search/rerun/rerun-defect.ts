/** Reruns one defect of a run, with the code as it is now. This is the work behind `kvtest run --like`. */

import { randomUUID } from "node:crypto";
import { mkdirSync } from "node:fs";
import { relative } from "node:path";
import { sumBy, uniq } from "es-toolkit";
import { formatList } from "../../../checker/base/text.js";
import type { CheckerName } from "../../../checker/checker-names.js";
import type { History } from "../../../checker/history/operation.js";
import { judgeHistory } from "../../../checker/judge.js";
import type { Excuse } from "../../../checker/run/excuses.js";
import { readRunRecord } from "../../../checker/run/run-record.js";
import type { Measurements, RunObserver } from "../../core/observer.js";
import type { StoreOptions } from "../../core/own-command.js";
import type { ResolvedTest } from "../../core/resolved-test.js";
import type { KnownDefect } from "../../core/traits.js";
import { isReadBack } from "../../core/trial.js";
import { requireValue, UsageError } from "../../core/usage-error.js";
import { createJudgeOptions } from "../../result/check/judge-options.js";
import {
  type Baseline,
  countTrials,
  createDefect,
  type Defect,
  listDistinct,
} from "../../result/diagnosis/defects.js";
import { escapeInvisible } from "../../result/diagnosis/format.js";
import { leaveOutExplained } from "../../result/diagnosis/kinds.js";
import { selectUnaccepted } from "../../result/diagnosis/known-entries.js";
import type { Observation } from "../../result/diagnosis/observations.js";
import { abbreviateList } from "../../result/diagnosis/outline.js";
import { MISSED_LIMIT, sortByHarm } from "../../result/diagnosis/signature.js";
import { selectSought } from "../../result/diagnosis/sought.js";
import { diagnose } from "../../result/diagnosis/violations.js";
import { describeRerun } from "../../result/directory/create-run.js";
import { readHistoryFile } from "../../result/directory/history-file.js";
import {
  findHistory,
  readConfig,
  readEarlierBaseline,
  readMessages,
} from "../../result/directory/run-directory.js";
import { IN_BACKGROUND } from "../../run/placement/run-controls.js";
import { locateStore } from "../../run/placement/run-test.js";
import { findTimeLeft } from "../pool/policy.js";
import { runSearch } from "../pool/search.js";
import { limitJobs, withRunner } from "../pool/workers.js";
import type { ClusterSummary } from "../record/cluster.js";
import { listObservations } from "../record/known.js";
import { listClusterRecords, type SearchRecord } from "../record/records.js";
import { explainDefect, type JudgedCluster } from "../record/stories.js";
import { sumExcuses, summarizeRun, toJudgedCluster } from "../record/summary.js";
import { acceptKnownInReruns } from "./accept-known.js";
import { hasFaultsOfStory } from "./baseline.js";
import { describeMeasured, estimateRest } from "./confirm.js";
import { openRerunFile } from "./log-file.js";
import { type DefectState, judgeReruns, type RerunVerdict } from "./next-rerun.js";
import { createRerunPolicy, describeDefect } from "./policy.js";
import { listChangedVariables, listOwnReruns, type Rerun, shows, showsNamesake } from "./reruns.js";
import { createTarget, type RerunTarget } from "./target.js";

export interface RerunOptions {
  /** The directory of the invalid run. The reruns are saved there. */
  readonly dir: string;
  /** The signature of the defect. Default: that of the most harmful one. */
  readonly signature?: string;
  /** The test of that run, with its trials. */
  readonly resolved: ResolvedTest;
  /** The folder that gets the results of all commands, and the one in it for these clusters. */
  readonly out: { readonly all: string; readonly clusters: string };
  readonly forMs: number;
  /** The defects that the suite of the run accepts. Default: none. */
  readonly known?: readonly KnownDefect[];
  /** Whether the first violation is enough. */
  readonly failFast: boolean;
  /** Null for as many clusters as the machine has room for. */
  readonly jobs: number | null;
  /** As in `RerunFileOptions`. */
  readonly part?: number;
  readonly signal: AbortSignal;
  /** Gets the progress of each cluster. */
  readonly observer?: Partial<RunObserver>;
  readonly warning: (text: string) => void;
  /** Called before the first rerun. */
  readonly onStart?: (progress: RerunProgress) => void;
  /** Called every second. */
  readonly onProgress?: (progress: RerunProgress) => void;
}

/** The reruns of one version, by their results. */
interface Tally {
  /** Those that have shown the defect. */
  readonly failed: number;
  /** Those that could have shown it, and did not. */
  readonly passed: number;
  /** Both of these together. */
  readonly counted: number;
  /** With those that ended early or have no verdict. */
  readonly all: number;
}

export interface RerunProgress {
  readonly verdict: RerunVerdict;
  readonly tally: Tally;
  /** The number of parts of the trial in which the defect was found. */
  readonly foundParts: number;
  /** The passes that a confirmation still lacks, and the time that they should take. Null before it. */
  readonly lacking: { readonly passes: number; readonly ms: number } | null;
  readonly leftMs: number;
}

export interface EndedReruns extends Omit<RerunProgress, "leftMs"> {
  readonly target: RerunTarget;
  readonly state: DefectState;
  /** The folder of the defect. */
  readonly dir: string;
  /** The defect that was rerun. */
  readonly defect: Defect;
  /** The other defects that the reruns of this version have shown, the most harmful first. */
  readonly further: readonly Defect[];
  /** The names of the known defects that they have shown. Those are not among `further`. */
  readonly accepted: readonly string[];
  /** Why the first rerun that does not count has no result, or why no cluster has started. */
  readonly leftOut: string | null;
  /** What an earlier release has measured, if that cannot be compared and this one has no complete baseline. */
  readonly earlierBaseline: string | null;
  /** What the reruns of this command have seen and not counted. Absent if there is nothing. */
  readonly excuses?: readonly Excuse[];
  /** The first rerun of this version that has shown the defect, if one has. */
  readonly firstHit: Rerun | null;
}

/**
 * Makes reruns until the defect has a baseline, a fix is confirmed or refuted, or the time is over.
 * It goes on from the reruns that are saved.
 *
 * @throws UsageError if the run cannot be read, or does not have this defect
 */
export async function rerunDefect(options: RerunOptions): Promise<EndedReruns> {
  const { dir, out, forMs, signal, warning } = options;
  const { history, found, knownThen } = await readFoundRun(dir, options.resolved);
  const failure = chooseFailure(found, options);
  const { signature, checker } = failure.violation;

  // A common fix for stale reads is that followers refuse to read. But hiding a replica does not repair it.
  const isHidden = hidesReplicas(options.resolved, history);
  const needsReplicas = REPLICA_CHECKS.includes(checker);
  const resolved =
    isHidden && !needsReplicas ? dropReplicaChecks(options.resolved) : options.resolved;
  if (resolved !== options.resolved) {
    warning(`${HIDDEN_REPLICAS}, so the reruns do not compare the replicas`);
  }
  if (isHidden && needsReplicas) {
    warning(
      `${HIDDEN_REPLICAS}, but this defect is about the replicas. If they refuse reads, a fix can be confirmed only with a dump request in the definition`,
    );
  }

  const { known = [] } = options;
  const file = openRerunFile({
    ...options,
    target: createTarget(resolved, found, { signature, knownThen, knownNow: known }),
    out: out.all,
    searchId: randomUUID(),
  });
  const { plan } = file;
  const { target } = plan;
  const policy = createRerunPolicy(plan);
  const changed = listChangedVariables(plan.earlier, plan.version);
  if (changed !== null && options.part === undefined) warning(describeOtherSetup(changed));
  options.onStart?.({ ...describeProgress(describeDefect(plan, [], [])), leftMs: forMs });

  // Later clusters need not measure again which rate the store bears.
  let measured: Measurements = {};
  const observer: Partial<RunObserver> = {
    ...options.observer,
    measured: ({ baseline = measured.baseline }) => (measured = { baseline }),
  };

  mkdirSync(out.clusters, { recursive: true });
  const jobs = target.needsMachine ? 1 : await limitJobs(resolved, options.jobs);
  const { records } = await withRunner({ label: dir, signal }, (runner) =>
    runSearch({
      policy,
      jobs,
      out: out.clusters,
      signal,
      failFast: options.failFast,
      earlier: [],
      observer,
      runCluster: (test, controls) =>
        runner.run(
          test,
          {
            ...controls,
            out: out.clusters,
            ...IN_BACKGROUND,
            measured: controls.measured ?? measured,
          },
          { mayShareWorker: true },
        ),
      onRecord: (_, state) => file.save(state.records, state.others),
      onTick(state) {
        const progress = describeProgress(describeDefect(plan, state.records, state.others));
        options.onProgress?.({ ...progress, leftMs: findTimeLeft(state, forMs) });
      },
    }),
  );
  file.save(records, []);

  const state = describeDefect(plan, records, []);
  const own = listOwnReruns(state.log, state.version);
  const progress = describeProgress(state);
  const { status, accepted } = acceptKnownInReruns(known, {
    sought: target.shape,
    reruns: own,
    isConfirmed: progress.verdict.confirmation?.isConfirmed === true,
  });
  const { defect, further } = explainDefects(state, found, { store: locateStore(resolved), known });
  return {
    ...progress,
    verdict: { ...progress.verdict, status },
    defect,
    further: further.filter(({ name }) => !accepted.includes(name)),
    accepted,
    target,
    state,
    dir: file.dir,
    earlierBaseline: judgeReruns(state).baseline?.isComplete ? null : readEarlierBaseline(dir),
    excuses: sumExcuses(records),
    leftOut: explainLeftOut(state, records),
    firstHit: own.find((rerun) => shows(state.shape, rerun)) ?? null,
  };
}

/** A new terminal is enough to change a variable, and its user expects the reruns to go on. */
function describeOtherSetup(variables: readonly string[]): string {
  const what =
    variables.length > 0
      ? `the environment differs in ${abbreviateList(variables.map(escapeInvisible), NAMES_COLUMNS)}`
      : "the machine or a setting differs";
  return `the code is that of the earlier reruns, but ${what}. That may be a fix, so these reruns are counted apart`;
}

/** So many characters name the variables that differ. The others are counted. */
const NAMES_COLUMNS = 60;

interface FoundRun {
  readonly history: History;
  readonly found: ClusterSummary;
  /** The defects that its suite accepted when it ran. */
  readonly knownThen: readonly KnownDefect[];
}

/** Checks the history of the run again, which gives its stories and the signatures of its defects. */
export async function readFoundRun(dir: string, { checkers }: ResolvedTest): Promise<FoundRun> {
  const heading = "cannot repeat this run:";
  const config = requireValue(readConfig(dir), heading);
  const file = requireValue(findHistory(dir), heading);
  const read = await readHistoryFile(file, { allowTruncatedTail: true });
  if (!read.ok) throw new UsageError(heading, [`${dir}: cannot read its violation`]);

  const { history } = read;
  const verdict = judgeHistory(
    history,
    createJudgeOptions(config, { allowUntested: false, checkers }),
  );
  const diagnosis = diagnose({ history, verdict, config, messages: readMessages(dir) });
  const run = { dir, config, verdict, ...diagnosis, logs: [], interrupted: false, warnings: [] };
  return { history, found: summarizeRun(run), knownThen: config.known ?? [] };
}

/** One failure of each defect that can be rerun, the most harmful first. */
export const listFailures = ({ findings }: ClusterSummary): ClusterSummary["findings"] =>
  listDistinct(findings).filter(({ violation }) => violation.signature !== MISSED_LIMIT);

export function chooseFailure(
  found: ClusterSummary,
  { dir, signature }: Pick<RerunOptions, "dir" | "signature">,
): ClusterSummary["findings"][number] {
  const all = listFailures(found);
  const names = all.map(({ violation }) => violation.signature);
  const failure = all[signature === undefined ? 0 : names.indexOf(signature)];
  if (failure !== undefined) return failure;

  throw new UsageError("cannot repeat this run:", [
    all.length === 0
      ? `${dir}: cannot read its violation`
      : `${dir} has no defect "${signature}" (expected one of: ${names.join(", ")})`,
  ]);
}

function describeProgress(state: DefectState): Omit<RerunProgress, "leftMs"> {
  const { shape, log, version } = state;
  const verdict = judgeReruns(state);
  const { baseline, confirmation } = verdict;

  const ended = listOwnReruns(log, version).filter(({ result }) => result !== "stopped");
  const failed = ended.filter((rerun) => shows(shape, rerun)).length;
  const hasTriedStory = (rerun: Rerun): boolean =>
    baseline === null || rerun.kind === "power" || hasFaultsOfStory(rerun, baseline);
  const passed = ended
    .filter((rerun) => !shows(shape, rerun) && isReadBack(rerun.end) && rerun.result !== "unknown")
    .filter(hasTriedStory).length;
  const tally = { failed, passed, counted: failed + passed, all: ended.length };

  const lacking =
    confirmation && baseline
      ? {
          passes: sumBy(confirmation.requirements, ({ missing }) => missing),
          ms: estimateRest(confirmation, log, { version, baseline }),
        }
      : null;
  return { verdict, tally, foundParts: shape.found.length, lacking };
}

function explainDefects(
  state: DefectState,
  found: ClusterSummary,
  { store, known }: { readonly store: StoreOptions; readonly known: readonly KnownDefect[] },
): Pick<EndedReruns, "defect" | "further"> {
  const { shape, log, version } = state;
  const { signature } = shape;
  const { baseline: measured, isShown } = judgeReruns(state);
  const baseline: Baseline | null = measured && describeMeasured(shape, log, measured);
  const locate = ({ dir, failures }: JudgedCluster, name: string) => ({
    run: { command: found.command, rerun: describeRerun(store, relative(".", dir!) || ".") },
    place: failures.findIndex((failure) => failure.signature === name),
  });

  // The story of a version that still has the defect is its own. Logs are compared within one version.
  const listClusters = (id: string | undefined): readonly JudgedCluster[] =>
    log.reruns
      .filter((rerun) => rerun.version === id && !showsNamesake(shape, rerun))
      .flatMap(({ run }) => run ?? []);
  const own = listClusters(version.id);
  const first = toJudgedCluster(
    found,
    (failure) => selectSought(shape, listObservations(failure)).length > 0,
  );
  const hasOwnStory = own.some(({ failures }) =>
    failures.some((one) => one.signature === signature),
  );
  const isChanged = measured !== null && measured.version.id !== version.id;
  const lastHit = log.reruns.findLast((rerun) => shows(shape, rerun));
  const earlier = [first, ...listClusters(measured?.version.id ?? lastHit?.version)];
  const defect = createDefect({
    name: signature,
    ...explainDefect(signature, isShown && isChanged && hasOwnStory ? own : earlier),
    count: countTrials(found.findings, signature),
    trials: found.trials,
    ...locate(first, signature),
    baseline,
  });

  const namesakes = listOwnReruns(log, version)
    .filter((rerun) => showsNamesake(shape, rerun))
    .flatMap(({ run }) => run ?? []);
  const all = [...own, ...namesakes];
  const kept = all.filter(({ dir }) => dir !== null);
  const names = new Set(kept.flatMap(({ failures }) => failures.map((one) => one.signature)));
  const others = sortByHarm([...names].filter((name) => name !== signature));
  const further = others.map((name): Defect => {
    const isOf = ({ failures }: JudgedCluster): boolean =>
      failures.some((failure) => failure.signature === name);
    return createDefect({
      name,
      ...explainDefect(name, all),
      count: countTrials(found.findings, name),
      trials: found.trials,
      ...locate(isOf(first) ? first : kept.find(isOf)!, name),
    });
  });

  const listNew = ({ failures }: JudgedCluster): readonly Observation[] =>
    failures
      .filter((one) => one.signature === signature)
      .flatMap(({ observations = [] }) => selectUnaccepted(known, observations));
  const unaccepted = namesakes.filter((one) => listNew(one).length > 0);
  const telling = unaccepted.find(({ dir }) => dir !== null);
  if (telling === undefined) return { defect, further };

  const ways = leaveOutExplained(unaccepted.flatMap(listNew))
    .filter(({ isImplied }) => !isImplied)
    .map(({ kind, place }) => (place === undefined ? `as ${kind}` : `in ${place}`));
  const namesake = createDefect({
    name: signature,
    ...explainDefect(signature, unaccepted),
    count: 0,
    trials: found.trials,
    novelty: `Unlike the ${signature} that was rerun, it has shown ${formatList(uniq(ways))}.`,
    ...locate(telling, signature),
  });
  return { defect, further: [namesake, ...further] };
}

function explainLeftOut(state: DefectState, records: readonly SearchRecord[]): string | null {
  const { shape, log, version } = state;
  const uncounted = listOwnReruns(log, version).find(
    (rerun) => rerun.because !== undefined && !shows(shape, rerun),
  );
  const unstarted = listClusterRecords(records).find(({ summary }) => summary === undefined);
  return uncounted?.because ?? unstarted?.because ?? null;
}

/** The expectations that are decided by reading every node. */
const REPLICA_CHECKS: readonly CheckerName[] = ["converges", "durable"];

const HIDDEN_REPLICAS = "the definition no longer sends clients to every node";

/** Whether every node could be read in this history, and the definition no longer says so. */
function hidesReplicas({ test, database }: ResolvedTest, history: History): boolean {
  const { clientNodes, operations } = database.support;
  const wasReadable = readRunRecord(history)?.serving.length === test.nodes.length;
  return wasReadable && clientNodes !== "all" && !operations.includes("dump");
}

/** An expectation about replicas that cannot be read would leave every rerun without a verdict. */
function dropReplicaChecks(resolved: ResolvedTest): ResolvedTest {
  const { test } = resolved;
  const expectedChecks = test.expectedChecks.filter((name) => !REPLICA_CHECKS.includes(name));
  return expectedChecks.length < test.expectedChecks.length
    ? { ...resolved, test: { ...test, expectedChecks } }
    : resolved;
}
