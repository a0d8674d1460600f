/**
 * The standard plan: the scripts and the churn of the kinds that a test names. Pure.
 *
 * With `--trials`, a run has the trials that it selects, in an order that the seed varies.
 * Otherwise it has the most informative first, and begins no further one after its time limit.
 */

import { invalidValue } from "../../checker/base/text.js";
import { explainUnsupported } from "../../nemesis/inject/capabilities.js";
import { createDraw, interpolate, shuffle } from "../../nemesis/schedule/draw.js";
import {
  findNeeds,
  listSharedTrials,
  type Measured,
  NO_FAULT,
  type PickTrial,
  type Plan,
  type Trial,
  type TrialResult,
  type Action,
  estimateDuration,
  hasLoad,
  listFaults,
  type PlanRun,
} from "../core/trial.js";
import {
  assumeLeader,
  type Cast,
  createCast,
  hasElections,
  type PlanInput,
  awaitWrites,
  REVERT_ALL,
  USUAL_LOAD,
  wait,
} from "./cast.js";
import { drawChurn } from "./churn.js";
import { findDrawnNeeds, hasSettings, drawSingleFault } from "./drawn-faults.js";
import {
  CLIENT_SCRIPTS,
  killAll,
  listSlowDiskCrashes,
  measureFailover,
  PLANNED_KINDS,
  SCRIPTS,
} from "./scripts.js";
import { createNumbering } from "./written-plan.js";
import { findFailoverMs, hasFailedOver } from "../../checker/run/outages.js";
import { majorityOf } from "../../checker/base/quorum.js";
import { nameFault } from "../../nemesis/fault.js";
import { CHURN } from "../../checker/run/run-record.js";

/** The calm time around the faults of a trial. About half of it comes before them. */
const MARGIN_MS = 500;
/** The writes and the time of the trial without faults. Rare defects need many operations. */
const CALM_WRITES = 500;
const CALM_MS = 3500;
/**
 * The writes that fill the database before its last restart. They are enough for most stores to
 * take two snapshots.
 */
const MANY_WRITES = 2500;
/**
 * Churn is divided into trials, so that clusters can share it and each part is read back. Without
 * elections, there are fewer orders of events to try.
 */
const CHURN_TRIALS = { withElections: 4, without: 2 };
/** The episodes in each trial of churn. */
const EPISODES = 6;

/** A trial that the plan knows, with the reason why it does not run, if there is one. */
type Candidate = Trial & { readonly obstacle?: string };

/** Creates the plan, and adds to `problems` whatever is wrong with `--trials`. */
export function createStandardPlan({ test, database }: PlanInput, problems: string[]): Plan {
  const { selectedFrom: kinds = test.nemesis.faults, trials: names } = test.nemesis;
  const input = { test: { ...test, nemesis: { ...test.nemesis, faults: kinds } }, database };

  // Before the baseline, the plan is known only as it would be without a measured leader.
  const { trials } = arrangeTrials(input, { leader: null }, problems);
  const known: Trial[] = [];
  for (const trial of trials) {
    if (mayBegin(input, trial, known, estimateDuration(known))) known.push(trial);
  }

  // The baseline decides which faults are drawn, unless there are only scripts.
  const hasDrawnFaults = names === undefined || trials.some(({ name }) => name === CHURN);
  return {
    known: known.map(createNumbering()),
    needs: findNeeds(trials, hasDrawnFaults ? findDrawnNeeds(input, kinds) : undefined),
    arrange: (measured) => arrangeTrials(input, measured),
    trials: (run) => new PlanProgress(input, run).trials(),
  };
}

/** After the time limit, a trial begins only if it is the first of its kind of fault. */
function mayBegin({ test }: PlanInput, trial: Trial, done: readonly Trial[], elapsedMs: number) {
  if (test.nemesis.trials !== undefined || elapsedMs < test.timeLimitMs) return true;

  const earlier = listFaults(done.filter(({ measuresFailover }) => !measuresFailover));
  const kinds = earlier.map(({ fault }) => nameFault(fault));
  return listFaults([trial]).every(({ fault }) => !kinds.includes(nameFault(fault)));
}

/** Takes one cluster through the plan. */
class PlanProgress {
  readonly #input: PlanInput;
  readonly #number = createNumbering();
  readonly #done: Trial[] = [];
  #run: PlanRun;
  #elapsedMs = 0;
  /** Whether the run has found keys that depend on one node, or has tried every node. */
  #hasFoundOwner = false;

  constructor(input: PlanInput, run: PlanRun) {
    this.#input = input;
    this.#run = run;
  }

  async *trials(): ReturnType<Plan["trials"]> {
    const { pickTrial } = this.#run;
    yield* pickTrial === undefined ? this.#runAll() : this.#runShare(pickTrial);

    const { trials, untested } = arrangeTrials(this.#input, this.#run);
    const late = (pickTrial === undefined ? trials : [])
      .filter(({ name }) => !this.#done.some((done) => done.name === name))
      .map(({ name }) => ({ what: name, why: "no time; add --trials all" }));
    return [...late, ...untested];
  }

  /** Runs the plan on a single cluster. */
  *#runAll(): Generator<Trial, void, TrialResult> {
    const input = this.#input;
    const { nemesis, timeLimitMs } = input.test;
    for (let trial = this.#findNext(); trial !== undefined; trial = this.#findNext()) {
      yield* this.#runTrial(trial);
    }

    // Time that is left gets drawn faults of each kind in turn.
    const { holdMs: forMs } = createCast(input, this.#run);
    for (let i = 0; nemesis.trials === undefined && this.#elapsedMs < timeLimitMs; i++) {
      const kind = nemesis.faults[i % nemesis.faults.length]!;
      const turn = 1 + Math.floor(i / nemesis.faults.length);
      const drawn = drawSingleFault(input, kind, { forMs, turn });
      yield* this.#runTrial(addMargins(input, drawn, this.#done.length));
    }
  }

  /** Each measurement may change the plan, so the trials that are done are known by their names. */
  #findNext(): Trial | undefined {
    const count = (trials: readonly Trial[], { name }: Trial): number =>
      trials.filter((trial) => trial.name === name).length;
    return arrangeTrials(this.#input, this.#run).trials.find(
      (trial, i, all) =>
        count(this.#done, trial) <= count(all.slice(0, i), trial) &&
        mayBegin(this.#input, trial, this.#done, this.#elapsedMs),
    );
  }

  /** Runs the part of the plan that this cluster gets, as one of several. */
  async *#runShare(pick: PickTrial): AsyncGenerator<Trial, void, TrialResult> {
    let needsRestart = false;
    for (;;) {
      const { trials } = arrangeTrials(this.#input, this.#run);
      const shared = listSharedTrials(trials);
      const trial = shared[(await pick(shared)) ?? -1];

      // The trial that fills the database restarts it too, and its many keys are to be read only
      // once.
      if (needsRestart && (trial === undefined || hasLoad(trial, "fill"))) {
        for (const last of trials) if (!shared.includes(last)) yield* this.#runTrial(last);
      }
      if (trial === undefined) return;

      yield* this.#runTrial(trial);
      needsRestart = !hasLoad(trial, "fill");
    }
  }

  *#runTrial(trial: Trial): Generator<Trial, void, TrialResult> {
    const { failover, outages, elapsedMs } = yield this.#number(trial);
    this.#run = { ...this.#run, failover };
    this.#elapsedMs = elapsedMs;
    this.#done.push(trial);

    // The leader is only a hint. If no key depended on it, each node gets the same outage.
    this.#hasFoundOwner ||= outages.some(hasFailedOver);
    const wasServed = outages.some(({ keys }) => findFailoverMs(keys) !== null);
    if (this.#hasFoundOwner || !wasServed || !trial.hasRoles || failover?.ms === null) return;

    this.#hasFoundOwner = true;
    const cast = createCast(this.#input, { leader: null });
    const { recoveryTimeoutMs } = this.#input.test;
    yield* this.#runTrial(measureFailover(cast, findNeeds([trial]).kinds, recoveryTimeoutMs)!);
  }
}

/**
 * Whether a kind runs its fixed scripts. If the test has settings for the kind, its faults are
 * drawn from those settings instead.
 */
const isPlanned = (input: PlanInput, kind: string): boolean =>
  PLANNED_KINDS.includes(kind) && !hasSettings(input, kind);

/** Whether fixed scripts may use this kind. */
const isWanted = (input: PlanInput, kind: string): boolean =>
  input.test.nemesis.faults.includes(kind) &&
  (isPlanned(input, kind) || !PLANNED_KINDS.includes(kind));

/** Chooses the trials for what has been measured, and puts them in order. */
function arrangeTrials(input: PlanInput, measured: Measured, problems: string[] = []) {
  const { nemesis, seed } = input.test;
  const cast = createCast(input, assumeLeader(input, measured));

  const plan = listWholePlan(input, cast);
  let chosen: readonly Candidate[] = plan.filter(({ name }) => name !== NO_FAULT);
  if (nemesis.trials !== undefined) {
    const otherCast = createCast(input, { leader: cast.hasRoles ? null : "leader" });
    chosen = select(nemesis.trials, { plan, other: listWholePlan(input, otherCast) }, problems);
  }

  const possible = addMeasurement(
    input,
    cast,
    chosen.filter(({ obstacle }) => obstacle === undefined),
  );
  const ordered = nemesis.trials === undefined ? possible : order(possible, seed);
  return {
    trials: ordered.map((trial, i) => addMargins(input, trial, i)),
    untested: chosen.flatMap(({ name, obstacle }) =>
      obstacle ? { what: name, why: obstacle } : [],
    ),
  };
}

/**
 * Puts the measurement of the failover first if the trials need it. They must know how long a
 * takeover takes and, without a leader, which nodes to aim at.
 */
function addMeasurement(
  { test }: PlanInput,
  cast: Cast,
  trials: readonly Trial[],
): readonly Trial[] {
  const { failover, hasRoles } = cast;
  const isKnown = failover?.ms === null || (hasRoles ? failover : failover?.nodes) !== undefined;
  const isNeeded = trials.some(({ name, aims }) => name === CHURN || aims?.includes("all-served"));
  const others = trials.filter(({ measuresFailover }) => !measuresFailover);
  if (isKnown || !isNeeded) return others;

  const { kinds } = findNeeds(others.length > 0 ? others : trials);
  const measurement = measureFailover(cast, kinds, test.recoveryTimeoutMs);
  return measurement === null ? others : [measurement, ...others];
}

/** Adds the calm times. `place` is that of the trial in the plan. */
function addMargins({ test }: PlanInput, trial: Trial, place: number): Trial {
  // A lease must also be renewed, or run out, while no fault excuses its loss.
  const marginMs = Math.max(MARGIN_MS, test.nemesis.leaseMs ?? 0);
  const leadMs = marginMs * interpolate(0.3, 0.6, createDraw(test.seed, place, "trial")("begin"));

  // A fault can only lose data that exists, so a write comes before it.
  const lead = [awaitWrites(1), wait(leadMs)];
  return { ...trial, actions: [...lead, ...trial.actions, REVERT_ALL, wait(marginMs - leadMs)] };
}

/**
 * The scripts of all kinds of the test. The kinds take turns, so that a short run has the most
 * informative ones of each.
 */
function listScripts(input: PlanInput, cast: Cast): readonly Candidate[] {
  const { nemesis, nodes } = input.test;
  const { faults: supported } = input.database.support;
  const hasSlowDisks = nemesis.params?.["disk.failures"]?.some((one) => one === "slow") !== false;

  const findUnsupported = (trial: Trial): string | undefined =>
    listFaults([trial]).flatMap((fault) => explainUnsupported(supported, fault) ?? [])[0];

  const listKind = (kind: string): readonly Candidate[] => {
    if (!isPlanned(input, kind)) {
      return [drawSingleFault(input, kind, { forMs: cast.holdMs, turn: 0 })];
    }

    const hitsClients =
      nemesis.leaseMs !== undefined &&
      supported.clientKinds?.some((clientKind) => clientKind === kind);
    // A single node has no links to others.
    const hitsNodes = !hitsClients || nodes.length > 1 || kind === "pause";
    const ofClients = hitsClients ? CLIENT_SCRIPTS[kind]!(cast) : [];
    const ofNodes = hitsNodes ? SCRIPTS[kind]!(cast) : [];
    const ofDisks = kind === "kill" && hasSlowDisks ? listSlowDiskCrashes(cast) : [];

    return [...ofClients, ...ofNodes, ...ofDisks]
      .filter((trial) => listFaults([trial]).every(({ fault }) => isWanted(input, fault.f)))
      .map((trial, i) => ({
        ...trial,
        hasRoles: cast.hasRoles || undefined,
        // The first script gets no obstacle, so that a kind that is not supported at all is
        // refused.
        obstacle: i === 0 ? undefined : (findDataLoss(cast, trial) ?? findUnsupported(trial)),
      }));
  };

  return nemesis.faults
    .flatMap((kind) => listKind(kind).map((trial, turn) => ({ trial, turn })))
    .toSorted((a, b) => a.turn - b.turn)
    .map(({ trial }) => trial);
}

/** Why the trial must not run, if it kills most nodes of a database that need not survive that. */
function findDataLoss({ nodes, againstKillingAll }: Cast, trial: Trial): string | undefined {
  const killsMost = listFaults([trial]).some(
    ({ fault }) => fault.f === "kill" && fault.who.length >= majorityOf(nodes.length),
  );
  return killsMost ? againstKillingAll : undefined;
}

/** Every trial that this cluster can have, as `--trials all` runs them. */
function listWholePlan(input: PlanInput, cast: Cast): readonly Candidate[] {
  const { nemesis, nodes } = input.test;
  const calm: Action[] = [{ load: { requests: "max" } }, awaitWrites(CALM_WRITES), wait(CALM_MS)];
  const fill: Action[] = [{ load: { requests: "fill" } }, awaitWrites(MANY_WRITES), USUAL_LOAD];
  const restart = killAll("restart after many writes", nodes, fill);

  // Churn and the measurement choose their faults themselves, whatever the settings of a kind are.
  const hasScripts = nemesis.faults.some((kind) => isPlanned(input, kind));
  const churn = Array.from(
    { length: hasElections(cast) ? CHURN_TRIALS.withElections : CHURN_TRIALS.without },
    (_, i) => drawChurn(input, cast, { first: i * EPISODES, count: EPISODES }),
  );

  const measurement = measureFailover(cast, nemesis.faults);
  const unmeasured =
    measurement && cast.failover?.ms !== null
      ? [
          {
            ...measurement,
            name: "takeovers",
            obstacle: "faults with settings do not wait for one",
          },
        ]
      : [];

  return [
    { name: NO_FAULT, actions: calm },
    ...listScripts(input, cast),
    ...(hasScripts ? [measurement, ...churn] : unmeasured),
    isWanted(input, "kill") ? { ...restart, obstacle: cast.againstKillingAll } : null,
  ].filter((trial) => trial !== null);
}

/**
 * Applies `--trials`: the scripts that it does not name get an obstacle.
 *
 * `plan` has the scripts of this cluster. `other` has those that it would have with a leader if it
 * has no leader, and the reverse. The names in `other` are accepted too, because only the baseline
 * shows which is the case.
 */
function select(
  names: readonly string[],
  { plan, other }: { readonly plan: readonly Candidate[]; readonly other: readonly Candidate[] },
  problems: string[],
): readonly Candidate[] {
  const match = (text: string, among: readonly Candidate[]): readonly Candidate[] => {
    const exact = among.filter(({ name, family }) => [name, family, "all"].includes(text));
    return exact.length > 0
      ? exact
      : among.filter(({ name }) => text !== "" && name.includes(text));
  };
  const find = (text: string): readonly Candidate[] => {
    const own = match(text, plan);
    // Without a leader, every node gets the trial of a role, if it exists for single nodes.
    const borrowed = match(text, other).flatMap((script) => {
      const ofNodes =
        script.hasRoles === true
          ? plan.filter(({ family }) => family && family === script.family)
          : [];
      if (ofNodes.length === 0) return script;

      // The measurement shows which of them must be waited for.
      const isAimed = script.aims?.includes("all-served");
      return [...ofNodes, ...plan.filter(({ measuresFailover }) => measuresFailover && isAimed)];
    });
    const known = [...new Set(plan.map(({ name }) => name))].join(", ");
    if (own.length + borrowed.length === 0) {
      problems.push(invalidValue("--trials", text, `expected all, or a part of: ${known}`));
    }
    return own.length > 0 ? own : borrowed;
  };

  const excluding = names.filter((text) => text.startsWith("not "));
  const unwanted = excluding.flatMap((text) => find(text.slice("not ".length)));
  const including =
    excluding.length === names.length ? ["all"] : names.filter((text) => !excluding.includes(text));
  const wanted = including.flatMap(find);

  const wantsAll = including.includes("all");
  const added = new Set(wanted.filter((script) => !plan.includes(script)));
  const chosen = [...plan, ...added].map((script): Candidate => {
    // A trial that is asked for by name runs even if another one repeats its outages.
    if (wanted.includes(script) && !unwanted.includes(script)) {
      return { ...script, repeatedIn: wantsAll ? script.repeatedIn : undefined };
    }
    const name = wantsAll ? script.name : "the other trials";
    return { ...script, name, obstacle: "not selected" };
  });

  if (problems.length === 0 && chosen.every(({ obstacle }) => obstacle !== undefined)) {
    const why = wanted[0]?.obstacle ? ` (${wanted[0].obstacle})` : "";
    problems.push(`--trials ${names.join()} leaves no trial${why}`);
  }
  return chosen;
}

/**
 * The seed shuffles the scripts, except that the trial without faults is the first, and the trial
 * that leaves many keys to read is the last. The measurement of the failover, and the trial that
 * every cluster runs, come next to these.
 */
function order(scripts: readonly Trial[], seed: number): readonly Trial[] {
  const rank = (trial: Trial): number => {
    if (trial.name === NO_FAULT) return 0;
    if (trial.measuresFailover) return 1;
    if (trial.isOnEveryCluster) return 3;
    return hasLoad(trial, "fill") ? 4 : 2;
  };
  return shuffle(scripts, createDraw(seed, 0, "trials"), "order").toSorted(
    (a, b) => rank(a) - rank(b),
  );
}
