/** Turns the run in which a defect was found into the tests and trials of its reruns. Pure. */

import { isEqual, memoize, range, uniqWith } from "es-toolkit";
import { mayFailOver } from "../../../checker/run/run-record.js";
import { SITUATION_IDS } from "../../../checker/run/situations.js";
import { listFaultNames } from "../../config/choose-plan.js";
import { withOptions } from "../../config/options.js";
import { findStatedFailover } from "../../core/database.js";
import { createCast, USUAL_LOAD } from "../../core/plan/cast.js";
import { drawWalk } from "../../core/plan/mixes.js";
import { hasSlowCopy, repeatWalk } from "../../core/plan/repeat-walk.js";
import type { ResolvedTest } from "../../core/resolved-test.js";
import type { TestSpec } from "../../core/test-spec.js";
import type { KnownDefect } from "../../core/traits.js";
import {
  estimateDuration,
  hasLoad,
  isWalk,
  listEffects,
  listFaults,
  POWER_FAILURE,
  type Trial,
} from "../../core/trial.js";
import type { Failure } from "../../result/diagnosis/defects.js";
import { leaveOutExplained } from "../../result/diagnosis/kinds.js";
import type { Observation } from "../../result/diagnosis/observations.js";
import { describeSought, selectSought } from "../../result/diagnosis/sought.js";
import type { ClusterTest } from "../pool/policy.js";
import type { ClusterSummary } from "../record/cluster.js";
import { isKnown, listObservations } from "../record/known.js";
import { findBaseline } from "./baseline.js";
import {
  type DefectShape,
  listObserved,
  looksAlike,
  type Parts,
  type Rerun,
  type RerunKind,
  type RerunLog,
  shows,
  type Variant,
  type Version,
} from "./reruns.js";
import {
  findLastTrial,
  keepParts,
  listParts,
  proposeLikely,
  proposeSmaller,
  type Series,
} from "./shrink.js";

/** A defect, with all that it takes to rerun it. */
export interface RerunTarget {
  readonly shape: DefectShape;
  /** What the defect has shown in the run that has found it. */
  readonly observations: readonly Observation[];
  /** The test of the run that has found it. */
  readonly resolved: ResolvedTest;
  /** Whether its clients go at full speed. Beside other clusters, they would be too late to see a race. */
  readonly needsMachine: boolean;
  /** The trials of a rerun, with the nodes in the places that `turn` gives them. */
  readonly buildTrials: (variant: Variant, turn: number) => Series;
  /** The test of a cluster for reruns of this kind. The number is added to its seed. */
  readonly buildTest: (kind: RerunKind, number: number) => ClusterTest;
}

/** A defect of a run, and the entries under `known` that tell it from others with its name. */
interface NamedDefect {
  readonly signature: string;
  /** Those that the suite had during the run. Default: none. */
  readonly knownThen?: readonly KnownDefect[];
  /** Those that it has now. Default: none. */
  readonly knownNow?: readonly KnownDefect[];
}

/** The failure of a run that stands for a signature. A new one comes before one that was known. */
export function findFailure(
  { findings }: Pick<ClusterSummary, "findings">,
  { signature, knownThen = [] }: NamedDefect,
): Failure {
  const named = findings.filter(({ violation }) => violation.signature === signature);
  return named.find((failure) => !isKnown(knownThen, failure)) ?? named[0]!;
}

/**
 * @param resolved the test of the run, with the trials that it has recorded
 * @param run that run, which has a failure with this signature
 */
export function createTarget(
  resolved: ResolvedTest,
  run: Pick<ClusterSummary, "findings" | "outline">,
  defect: NamedDefect,
): RerunTarget {
  const { test, database } = resolved;
  const { signature, knownThen = [], knownNow = [] } = defect;
  // The saved reruns name the parts of this failure, so a later entry must not choose another.
  const failure = findFailure(run, defect);
  const observed = run.findings.flatMap(listObservations);
  const sought = describeSought(signature, observed, [knownThen, knownNow]);

  // A violation outside of the trials is about the whole run. What counts is what the trials went
  // through, and not what they aimed at.
  const series = resolved
    .written!.slice(0, (failure.trials[0] ?? Infinity) + 1)
    .map((trial) => addWaitingClients({ ...trial, aims: undefined }, test));
  const parts = listParts(series);
  const last = series.at(-1)!;
  const powerWalk = planPowerWalk(resolved, last);
  const situations = (run.outline.reached?.situations ?? []).filter(({ count }) => count > 0);

  const smaller = memoize((some: Parts) => proposeSmaller(series, some), { getCacheKey: String });
  const shape: DefectShape = {
    ...sought,
    foundWith: run.findings.flatMap(({ signatures }) => signatures),
    partCount: parts.length,
    found: findLastTrial(series),
    likely: proposeLikely(series, failure.proofFaults),
    proposeSmaller: smaller,
    hasSlowCopy: (some) => hasSlowCopy(parts[some.at(-1) ?? parts.length - 1]!.trial),
    hasPowerWalk: powerWalk !== null,
    // Which node leads is mostly chance. If it is not, the nodes must keep their places.
    turns: last.walk && mayFailOver(findStatedFailover(database)) ? test.nodes.length : 1,
    listNeeds: (hits) =>
      listNeeds(
        hits,
        situations.map(({ id }) => id),
        test,
      ),
  };

  const buildTrials = ({ kind, parts: kept }: Variant, turn: number): Series => {
    if (kind === "power") return [powerWalk!(turn)];

    const trials = keepParts(series, kept, resolved, turn);
    if (kind !== "slow") return trials;
    return [...trials.slice(0, -1), repeatWalk(trials.at(-1)!, resolved, { isSlow: true })];
  };
  return {
    shape,
    observations: selectSought(sought, observed),
    resolved,
    needsMachine: hasLoad(last, "max") || hasLoad(last, "fill"),
    buildTrials,
    buildTest(kind, number) {
      const trials = kind === "power" ? range(shape.turns).map(powerWalk!) : series;
      return buildWrittenTest(resolved, trials, number);
    },
  };
}

/**
 * The target for a version of the store. Until that differs from the one on which reruns have first shown
 * the defect, they learn in which ways it shows. Afterwards, any other way is a further defect.
 */
export function fitToVersion(target: RerunTarget, log: RerunLog, version: Version): RerunTarget {
  const { shape } = target;
  const hits = log.reruns.filter((rerun) => shows(shape, rerun));
  const original = log.versions.find(({ id }) => id === hits[0]?.version);
  if (original === undefined || looksAlike(original, version)) return target;

  // A baseline must count only what a confirmation looks for. It may be of a later version.
  const measured = findBaseline(shape, log)?.version ?? original;
  if (looksAlike(measured, version)) return target;

  const unchanged = log.versions.filter((one) => looksAlike(one, original) || one === measured);
  const observed = hits
    .filter((rerun) => unchanged.some(({ id }) => id === rerun.version))
    .map(listObserved);
  // The reruns of earlier releases have not kept what they have shown.
  if (observed.some(({ length }) => length === 0)) return target;

  const all = [...target.observations, ...observed.flatMap((some) => selectSought(shape, some))];
  const before = uniqWith(
    leaveOutExplained(all).map(({ kind, mayBe, place }) => ({ kind, mayBe, place })),
    isEqual,
  );
  return { ...target, shape: { ...shape, before } };
}

/** The test of a cluster that can run any part of these trials. The number is added to its seed. */
export function buildWrittenTest(
  resolved: ResolvedTest,
  trials: Series,
  number: number,
): ClusterTest {
  const { nemesis, seed } = resolved.test;
  // The policy decides what a fault without an effect means.
  const faults = listFaultNames(trials);
  const test: TestSpec = {
    ...resolved.test,
    seed: (seed + number) % 2 ** 32,
    nemesis: { ...nemesis, faults, optional: faults },
    // Limits are about the whole run, of which a rerun is only a part.
    limits: undefined,
  };
  // A store that serves nobody has no violation either, so a rerun must not pass without evidence.
  const loaded = withOptions(resolved.loaded, { allowUntested: false });

  // Walks need no rate, and no leader.
  const isQuick = nemesis.search === true || trials.every(isWalk);
  const measured = isQuick ? { baseline: { rate: null, leader: null } } : undefined;
  return { resolved: { ...resolved, test, loaded, written: trials }, controls: { measured } };
}

/**
 * A sync that nobody waits for mostly ends before the power fails, and would look like a fix. So a gate
 * holds the syncs until then, and a confirmation must too. Returns a function that draws such a walk,
 * or null if the trial has no power failure or the syncs cannot be held.
 */
function planPowerWalk(resolved: ResolvedTest, trial: Trial): ((turn: number) => Trial) | null {
  const effects = listEffects(listFaults([trial]).map(({ fault }) => fault));
  if (!effects.includes(POWER_FAILURE)) return null;

  const { nemesis } = resolved.test;
  const faults = [...nemesis.faults, "kill", "damage", "disk"];
  const params = { "damage.kinds": ["lose-unsynced", "torn"], "disk.failures": ["slow"] } as const;
  const input = {
    ...resolved,
    test: { ...resolved.test, nemesis: { ...nemesis, faults, params } },
  };
  const cast = createCast(input, { leader: null });
  const drawPowerWalk = (number: number): Trial => drawWalk(input, cast, { mix: "power", number });
  return drawPowerWalk(0).walk!.steps.some(({ hasSlowSyncs }) => hasSlowSyncs)
    ? drawPowerWalk
    : null;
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

/**
 * A change may only delay the wrong answer until the clients have given up. So one client of each
 * node waits for as long as the faults last, provided that the node has another client that does
 * not wait. A walk has its slow copy for that.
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
