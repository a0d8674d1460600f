/**
 * The standard plan: the named trials and a few walks, of the kinds that a test names. Pure.
 *
 * With `--trials`, a run has the trials that it selects, in an order that the seed varies.
 * Otherwise it has the most informative first, and begins no further one after its time limit.
 * With `--trials random`, walks take turns with drawn faults until the time limit.
 */

import { sumBy } from "es-toolkit";
import { majorityOf } from "../../../checker/base/quorum.js";
import { invalidValue } from "../../../checker/base/text.js";
import { findFailoverMs, hasFailedOver } from "../../../checker/run/outages.js";
import { ifKnown, mayFailOver, type Remark, WALK } from "../../../checker/run/run-record.js";
import { nameFault } from "../../../nemesis/fault.js";
import { explainUnsupported } from "../../../nemesis/inject/capabilities.js";
import { createDraw, interpolate, shuffle } from "../../../nemesis/schedule/draw.js";
import { nameOption, spell } from "../option.js";
import {
  estimateDuration,
  findNeeds,
  isWalk,
  listFaults,
  type Measured,
  measuresFailover,
  NO_FAULT,
  needsSyncs,
  type Plan,
  type Trial,
  type TrialResult,
  UNCOUNTED_MESSAGES,
} from "../trial.js";
import {
  assumeLeader,
  awaitWrites,
  type Cast,
  createCast,
  hasPowerFailures,
  type PlanInput,
  REVERT_ALL,
  wait,
} from "./cast.js";
import {
  drawOverlappingFaults,
  drawSingleFault,
  findDrawnNeeds,
  hasSettings,
} from "./drawn-faults.js";
import { drawWalk, listMixes } from "./mixes.js";
import {
  actOnEachNode,
  CLIENT_TRIALS,
  cutAllPower,
  measureFailover,
  NAMED_TRIALS,
  PLANNED_KINDS,
  upgradeEachNode,
} from "./named-trials.js";
import { LOAD, listShares, listVariants, type Share } from "./shares.js";
import { createNumbering } from "./written-plan.js";

/** The calm time around the faults of a trial. About half of it comes before them. */
const MARGIN_MS = 500;
/** The writes and the time of the trial without faults. Rare defects need many operations. */
const CALM_WRITES = 500;
const CALM_MS = 3500;
const CALM: Trial = {
  name: NO_FAULT,
  purpose: "named",
  actions: [{ kind: "load", load: { requests: "max" } }, awaitWrites(CALM_WRITES), wait(CALM_MS)],
};
/** The share of its time limit for which a run without `--trials` has no fault at first. */
const USUAL_SHARE = 0.1;
/** So many walks does `--trials walk` run, which lets each kind of fault have one. */
const WALKS = 4;
/** A run with random trials tries a kind of fault this often before it counts as without effect. */
const TRIES_MAX = 2;

/** Random trials have plain data, no time for the long walk of `partial`, and faults under load of their own. */
const ONLY_IN_SEARCHES = ["data", "partial", LOAD];

/** The value of `--trials` that draws the trials, so that a run of a campaign can be repeated. */
export const RANDOM_TRIALS = "random";

/** A trial that the plan knows, with the reason why it does not run, if there is one. */
type Candidate = Trial & { readonly obstacle?: string };

/** Stands for a walk until the trials are chosen, because drawing one takes long. */
const UNDRAWN_WALK: Trial = { name: WALK, purpose: "walk", actions: [] };

/** Creates the plan, and adds to `problems` whatever is wrong with `--trials`. */
export function createStandardPlan({ test, database }: PlanInput, problems: string[]): Plan {
  const { selectedFrom: kinds = test.nemesis.faults, trials: names } = test.nemesis;
  const input = { test: { ...test, nemesis: { ...test.nemesis, faults: kinds } }, database };

  if (test.nemesis.random) {
    return {
      known: [],
      drawsFaults: true,
      needs: {
        ...findNeeds([], { ...findDrawnNeeds(input, kinds), isRelayed: hasWalks(input) }),
        isPlain: true,
      },
      trials: (run) => new PlanProgress(input, run).drawTrials(),
    };
  }

  // Before the baseline, the plan is known only as it would be without a measured leader.
  const { trials } = arrangeTrials(input, { leader: null }, problems);
  const known: Trial[] = [];
  for (const trial of trials) {
    if (mayBegin(input, trial, known, estimateDuration(known))) known.push(trial);
  }

  // The baseline decides which faults are drawn, unless there are only named trials.
  const hasDrawnFaults = names === undefined || trials.some(isWalk);
  return {
    known: known.map(createNumbering()),
    needs: {
      ...findNeeds(trials, hasDrawnFaults ? findDrawnNeeds(input, kinds) : undefined),
      // strace would distort the latencies of the other trials.
      ...(trials.length > 0 && trials.every(needsSyncs) && { followsSyncs: true }),
    },
    trials: (run) => new PlanProgress(input, run).trials(),
  };
}

/** Whether steps can take nodes away. A single node has only the walks of a search. */
const hasWalks = (input: PlanInput): boolean =>
  input.test.nodes.length > 1 && listMixes(input).some(({ name }) => name === "usual");

/** After the time limit, a trial begins only if it is the first of its kind of fault. */
function mayBegin(
  { test }: PlanInput,
  trial: Trial,
  done: readonly Trial[],
  elapsedMs: number,
): boolean {
  if (test.nemesis.trials !== undefined || elapsedMs < test.timeLimitMs) return true;

  const earlier = listFaults(done.filter((one) => !measuresFailover(one)));
  const kinds = earlier.map(({ fault }) => nameFault(fault));
  return listFaults([trial]).every(({ fault }) => !kinds.includes(nameFault(fault)));
}

/** Takes one cluster through the plan. */
class PlanProgress {
  readonly #input: PlanInput;
  readonly #number = createNumbering();
  readonly #done: Trial[] = [];
  #run: Measured;
  /** The plan, until another failover is measured. */
  #arranged: Arrangement | null = null;
  #elapsedMs = 0;
  /** Whether the run has found keys that depend on one node, or has tried every node. */
  #hasFoundOwner = false;
  /** The kinds of faults that have taken effect. */
  readonly #effective = new Set<string>();

  constructor(input: PlanInput, run: Measured) {
    this.#input = input;
    this.#run = run;
  }

  async *trials(): ReturnType<Plan["trials"]> {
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

    const { trials, untested } = this.#arrange();
    const late = trials
      .filter(({ name }) => !this.#done.some((done) => done.name === name))
      .map(({ name }) => ({ what: name, why: "no time; add --trials all", isOptIn: true }));
    return [...late, ...untested];
  }

  #arrange(): Arrangement {
    this.#arranged ??= arrangeTrials(this.#input, this.#run);
    return this.#arranged;
  }

  /** Each measurement may change the plan, so the trials that are done are known by their names. */
  #findNext(): Trial | undefined {
    const count = (trials: readonly Trial[], { name }: Trial): number =>
      trials.filter((trial) => trial.name === name).length;
    return this.#arrange().trials.find(
      (trial, i, all) =>
        count(this.#done, trial) <= count(all.slice(0, i), trial) &&
        mayBegin(this.#input, trial, this.#done, this.#elapsedMs),
    );
  }

  /** Gives half of the time to walks of any mix, and the rest to faults of any kind under load. */
  async *drawTrials(): ReturnType<Plan["trials"]> {
    const input = this.#input;
    const { nemesis, seed, timeLimitMs, recoveryTimeoutMs, simulated, rate } = input.test;
    const findCast = (): Cast => createCast(input, assumeLeader(input, this.#run));

    // Races need many requests, and the drawn trials may have few. So a test at full speed begins
    // without faults. The other tests stay cheap, and have more outages.
    if (!simulated && rate === null) yield* this.#runTrial(CALM);

    const measurement = measureFailover(findCast(), nemesis.faults, recoveryTimeoutMs);
    if (findCast().failover === undefined && measurement) yield* this.#runTrial(measurement);

    const cast = simulated ? shortenForSimulation(findCast(), input) : findCast();
    const shares = (hasWalks(input) ? listShares(input) : []).filter(
      ({ name, share }) => share > 0 && !ONLY_IN_SEARCHES.includes(name),
    );

    let walkedMs = 0;
    let turn = 0;
    for (; this.#elapsedMs < timeLimitMs || (turn === 0 && !simulated); turn++) {
      const pick = createDraw(seed, turn, "random trial");
      const beganMs = this.#elapsedMs;
      const isWalkDue = turn === 0 ? pick("walk") < 0.5 : 2 * walkedMs <= beganMs;
      if (isWalkDue && shares.length > 0) {
        // With a slow failover, a whole walk could outlast the campaign, and would then not count.
        const walk = pickShare(shares, pick("mix")).draw(cast, { number: turn });
        const limitMs = Math.max(timeLimitMs, cast.limitMs);
        yield* this.#runTrial(simulated ? walk : { ...walk, limitMs });
        walkedMs += this.#elapsedMs - beganMs;
      } else {
        yield* this.#runTrial(drawOverlappingFaults(input, cast, turn));
      }
    }

    // A pass needs an effect of each kind that was asked for. The command that repeats a simulation
    // names all its kinds, so there they all count as asked for.
    for (const kind of nemesis.faults.filter(
      (one) => simulated === true || !nemesis.optional?.includes(one),
    )) {
      for (let tries = 0; tries < TRIES_MAX && !this.#effective.has(kind); tries++) {
        yield* this.#runTrial(drawSingleFault(input, kind, { forMs: cast.holdMs, turn: turn++ }));
      }
    }
    return [];
  }

  *#runTrial(trial: Trial): Generator<Trial, void, TrialResult> {
    const { failover, outages, effective, elapsedMs } = yield this.#number(trial);
    for (const fault of effective) this.#effective.add(nameFault(fault));
    if (failover !== this.#run.failover) this.#arranged = null;
    this.#run = { ...this.#run, failover };
    this.#elapsedMs = elapsedMs;
    this.#done.push(trial);

    // The leader is only a hint. If no key depended on it, each node is taken away in turn.
    this.#hasFoundOwner ||= outages.some(hasFailedOver);
    const wasServed = outages.some(({ keys }) => findFailoverMs(keys) !== null);
    if (this.#hasFoundOwner || !wasServed || !trial.hasRoles || !mayFailOver(failover)) return;

    this.#hasFoundOwner = true;
    const cast = createCast(this.#input, { leader: null });
    const { recoveryTimeoutMs } = this.#input.test;
    const { kinds } = findNeeds([trial, ...this.#arrange().trials]);
    yield* this.#runTrial(measureFailover(cast, kinds, recoveryTimeoutMs)!);
  }
}

/**
 * The times of a real cluster have margins for timeouts that kvtest does not know. A simulation has
 * none of those, so its faults last for one failover, and a trial waits only as long as a real fault
 * would last.
 */
const shortenForSimulation = (cast: Cast, { database }: PlanInput): Cast => ({
  ...cast,
  holdMs: database.tolerance.failoverMs ?? cast.holdMs,
  limitMs: cast.holdMs,
});

/**
 * Whether a kind runs its named trials. If the test has settings for the kind, its faults are
 * drawn from those settings instead.
 */
const isPlanned = (input: PlanInput, kind: string): boolean =>
  PLANNED_KINDS.includes(kind) && !hasSettings(input, kind);

/** Whether named trials may use this kind. */
const isWanted = (input: PlanInput, kind: string): boolean =>
  input.test.nemesis.faults.includes(kind) &&
  (isPlanned(input, kind) || !PLANNED_KINDS.includes(kind));

/** The trials of a run in their order, and what it leaves out. */
export interface Arrangement {
  readonly trials: readonly Trial[];
  readonly untested: readonly Remark[];
}

/** Chooses the trials for what has been measured, and puts them in order. */
export function arrangeTrials(
  input: PlanInput,
  measured: Measured,
  problems: string[] = [],
): Arrangement {
  const { nemesis, seed } = input.test;
  const cast = createCast(input, assumeLeader(input, measured));

  const plan = listWholePlan(input, cast);
  let chosen: readonly Candidate[] = plan.filter(({ name }) => name !== NO_FAULT);
  if (nemesis.trials !== undefined) {
    const otherCast = createCast(input, { leader: cast.hasRoles ? null : "leader" });
    chosen = select(nemesis.trials, { plan, other: listWholePlan(input, otherCast) }, problems);
  }

  let walks = 0;
  const drawn = chosen
    .filter(({ obstacle }) => obstacle === undefined)
    .map((trial) => (isWalk(trial) ? drawPlannedWalk(input, cast, walks++) : trial));
  const possible = addMeasurement(input, cast, drawn);
  // The plots of a run must show what is normal, so it begins under the usual load without a fault.
  const usual: Trial = {
    name: NO_FAULT,
    purpose: "named",
    actions: [wait(USUAL_SHARE * input.test.timeLimitMs)],
  };
  const ordered = nemesis.trials === undefined ? [usual, ...possible] : order(possible, seed);
  const untested = chosen.flatMap(({ name, obstacle }) =>
    obstacle ? { what: name, why: obstacle } : [],
  );
  if (possible.some(isWalk) && !input.database.support.faults.countsMessages) {
    untested.push(UNCOUNTED_MESSAGES);
  }
  return {
    trials: ordered.map((trial, i) => (isWalk(trial) ? trial : addMargins(input, trial, i))),
    untested,
  };
}

/** Each kind of fault gets a walk that has it. The last ones have an operator's too, if there are any. */
function drawPlannedWalk(input: PlanInput, cast: Cast, number: number): Trial {
  const mixes = listMixes(input);
  const hasOperations = number >= WALKS / 2 && mixes.some(({ name }) => name === "operations");
  const effect = mixes.find(({ name }) => name === "usual")!.effects[number];
  return drawWalk(input, cast, { mix: hasOperations ? "operations" : "usual", number, effect });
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
  const isKnown =
    !mayFailOver(failover) || (hasRoles ? failover : ifKnown(failover)?.nodes) !== undefined;
  const isNeeded = trials.some((one) => isWalk(one) || one.aims?.includes("all-served"));
  const others = trials.filter((one) => !measuresFailover(one));
  if (isKnown || !isNeeded) return others;

  const { kinds } = findNeeds(others.length > 0 ? others : trials);
  // A measurement that is the only trial must use a fault of the test, or none would be tested.
  const canPause = cast.canPause && others.length > 0;
  const measurement = measureFailover({ ...cast, canPause }, kinds, test.recoveryTimeoutMs);
  return measurement === null ? others : [measurement, ...others];
}

/** Adds the calm times. `place` is that of the trial in the plan. */
function addMargins({ test }: PlanInput, trial: Trial, place: number): Trial {
  // A lease must also be renewed, or run out, while no fault excuses its loss.
  const marginMs = Math.max(MARGIN_MS, test.nemesis.leaseMs ?? 0);
  const leadShare = interpolate(0.3, 0.6, createDraw(test.seed, place, "trial")("begin"));
  const leadMs = Math.ceil(leadShare * marginMs);

  // A fault can only lose data that exists, so a write comes before it.
  const lead = [awaitWrites(1), wait(leadMs)];
  return { ...trial, actions: [...lead, ...trial.actions, REVERT_ALL, wait(marginMs - leadMs)] };
}

/**
 * The named trials of all kinds of the test. The kinds take turns, so that a short run has the most
 * informative ones of each.
 */
function listNamedTrials(input: PlanInput, cast: Cast): readonly Candidate[] {
  const { nemesis, nodes } = input.test;
  const { faults: supported } = input.database.support;

  const findUnsupported = (trial: Trial): string | undefined =>
    listFaults([trial]).flatMap((fault) => explainUnsupported(supported, fault) ?? [])[0];

  const listKind = (kind: string): readonly Candidate[] => {
    const mayKill = nemesis.trials !== undefined && isWanted(input, "kill");
    if (supported.actions?.includes(kind)) {
      return [actOnEachNode(cast, kind, { nodes, mayKill })];
    }
    if (kind === "upgrade") return [upgradeEachNode(cast, input, mayKill)];

    const draw = (from: PlanInput) => drawSingleFault(from, kind, { forMs: cast.holdMs, turn: 0 });
    if (kind === "damage" && hasPowerFailures(input) && !cast.againstKillingAll) {
      const ofFiles = listVariants(input).get(kind);
      return [cutAllPower(cast), ...(ofFiles ? [draw(ofFiles)] : [])];
    }
    if (!isPlanned(input, kind)) return [draw(input)];

    const hitsClients =
      nemesis.leaseMs !== undefined &&
      supported.clientKinds?.some((clientKind) => clientKind === kind);
    // A single node has no links to others.
    const hitsNodes = !hitsClients || nodes.length > 1 || kind === "pause";
    const ofClients = hitsClients ? CLIENT_TRIALS[kind]!(cast) : [];
    const ofNodes = NAMED_TRIALS.flatMap(([own, list]) =>
      hitsNodes && own === kind ? list(cast) : [],
    );

    return [...ofClients, ...ofNodes]
      .filter((trial) => listFaults([trial]).every(({ fault }) => isWanted(input, fault.f)))
      .map((trial, i) => ({
        ...trial,
        hasRoles: cast.hasRoles || undefined,
        // The first trial gets no obstacle, so that a kind that is not supported at all is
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
  const { nemesis } = input.test;

  // Walks and the measurement choose their faults themselves, whatever the settings of a kind are.
  const hasNamedTrials = nemesis.faults.some((kind) => isPlanned(input, kind));
  const count = nemesis.trials !== undefined && hasWalks(input) ? WALKS : 0;
  const walks = Array.from({ length: count }, () => UNDRAWN_WALK);

  const measurement = measureFailover({ ...cast, canPause: false }, nemesis.faults);
  const unmeasured =
    measurement && mayFailOver(cast.failover)
      ? [
          {
            ...measurement,
            name: "takeovers",
            obstacle: "faults with settings do not wait for one",
          },
        ]
      : [];

  return [
    CALM,
    ...listNamedTrials(input, cast),
    ...(hasNamedTrials ? [measurement, ...walks] : unmeasured),
  ].filter((trial) => trial !== null);
}

/**
 * Applies `--trials`: the trials that it does not name get an obstacle.
 *
 * `plan` has the trials of this cluster. `other` has those that it would have with a leader if it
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
    const borrowed = match(text, other).flatMap((trial) => {
      const ofNodes =
        trial.hasRoles === true
          ? plan.filter(({ family }) => family && family === trial.family)
          : [];
      if (ofNodes.length === 0) return trial;

      // The measurement shows which of them must be waited for.
      const isAimed = trial.aims?.includes("all-served");
      return [...ofNodes, ...plan.filter((one) => measuresFailover(one) && isAimed)];
    });
    const known = [...new Set(plan.map(({ name }) => name))].join(", ");
    if (own.length + borrowed.length === 0) {
      problems.push(
        invalidValue(nameOption("trials"), text, `expected all, or a part of: ${known}`),
      );
    }
    return own.length > 0 ? own : borrowed;
  };

  const excluding = names.filter((text) => text.startsWith("not "));
  const unwanted = excluding.flatMap((text) => find(text.slice("not ".length)));
  const including =
    excluding.length === names.length ? ["all"] : names.filter((text) => !excluding.includes(text));
  const wanted = including.flatMap(find);

  const wantsAll = including.includes("all");
  const added = new Set(wanted.filter((trial) => !plan.includes(trial)));
  const chosen = [...plan, ...added].map((trial): Candidate => {
    if (wanted.includes(trial) && !unwanted.includes(trial)) return trial;

    const name = wantsAll ? trial.name : "the other trials";
    return { ...trial, name, obstacle: "not selected" };
  });

  if (problems.length === 0 && chosen.every(({ obstacle }) => obstacle !== undefined)) {
    const why = wanted[0]?.obstacle ? ` (${wanted[0].obstacle})` : "";
    problems.push(`${spell("trials")} ${names.join()} leaves no trial${why}`);
  }
  return chosen;
}

/** The seed shuffles the trials, but that without faults and the measurement come first. */
function order(trials: readonly Trial[], seed: number): readonly Trial[] {
  const rank = (trial: Trial): number => {
    if (trial.name === NO_FAULT) return 0;
    return measuresFailover(trial) ? 1 : 2;
  };
  return shuffle(trials, createDraw(seed, 0, "trials"), "order").toSorted(
    (a, b) => rank(a) - rank(b),
  );
}

/** Picks a share as often as its part says. `drawn` is at least 0 and below 1. */
function pickShare(shares: readonly Share[], drawn: number): Share {
  let rest = drawn * sumBy(shares, ({ share }) => share);
  return shares.find(({ share }) => (rest -= share) < 0) ?? shares.at(-1)!;
}
