/**
 * The shares of a search: the kinds of trials among which it divides the time of its clusters. Pure.
 *
 * Nearly all are the mixes of walks. Two more need takeovers, and one has the faults and
 * workloads that no step can have.
 */

import { partition } from "es-toolkit";
import { invalidValue } from "../../../checker/base/text.js";
import { WALK } from "../../../checker/run/run-record.js";
import type { SituationId } from "../../../checker/run/situations.js";
import { POWER_FAILURES } from "../../../nemesis/faults/damage.js";
import { nameOption, spell } from "../option.js";
import { isRegister } from "../test-spec.js";
import {
  findNeeds,
  type Instruction,
  type Measured,
  type Plan,
  POWER_FAILURE,
  SLOW_DISK,
  type Trial,
} from "../trial.js";
import { awaitWrites, type Cast, createCast, type PlanInput } from "./cast.js";
import {
  describeDraws,
  drawOverlappingFaults,
  drawSingleFault,
  findDrawnNeeds,
  hasSettings,
} from "./drawn-faults.js";
import {
  type AllowedMix,
  buildLosses,
  buildTakeovers,
  drawWalk,
  listMixes,
  MIXES,
  type WalkRequest,
} from "./mixes.js";
import { upgradeEachNode } from "./named-trials.js";
import { createNumbering } from "./written-plan.js";

/**
 * Why a trial is drawn.
 *
 * - situation: a pass needs the situation of its share, so it begins with the steps for that.
 * - effect: a pass needs only the effect of a fault from it.
 * - candidate: it is drawn freely, but counts for a pass if it reaches the situation that its share lacks.
 * - search: it only looks for defects.
 */
export const TRIAL_PURPOSES = ["situation", "effect", "candidate", "search"] as const;

/** Which trial of a share is drawn. */
export interface TrialRequest extends Omit<WalkRequest, "mix" | "isAimed"> {
  /** Default: search. */
  readonly purpose?: (typeof TRIAL_PURPOSES)[number];
  /** Whether this trial has run before, and left its cluster without a verdict. */
  readonly isRepeated?: boolean;
}

type DrawRequest = Omit<TrialRequest, "purpose"> & Pick<WalkRequest, "isAimed">;

export interface Share
  extends Partial<Pick<AllowedMix, "hasShortWalk" | "isSearch" | "isEssential" | "onlyMeasures">> {
  readonly name: string;
  /** Its part of the clusters' time, compared with the others. With 0 it runs only what a pass needs. */
  readonly share: number;
  /** The situation that a pass needs from it. */
  readonly situation?: SituationId;
  /** The faults whose effect a pass needs, as `listEffects` names them. Its trials can have them. */
  readonly effects: readonly string[];
  readonly draw: (cast: Cast, request: DrawRequest) => Trial;
}

const TAKEOVERS = "takeovers";
export const LOAD = "load";
const LOSSES = "losses";
export const SHARE_NAMES = [TAKEOVERS, ...Object.keys(MIXES), LOSSES, LOAD];
const EXCLUSION = "not ";

/** Whether these values of `trials` ask for a search, and not for named trials. */
export const namesSearch = (names: readonly string[]): boolean =>
  names.every((name) => name.startsWith(EXCLUSION) || ["all", WALK, ...SHARE_NAMES].includes(name));

/** Lists the shares that the definition allows, and that `trials` of the test selects. */
export function listShares(input: PlanInput): readonly Share[] {
  const mixes = listMixes(input).map(
    (mix): Share => ({
      ...mix,
      draw: (cast, request) => drawWalk(input, cast, { ...request, mix: mix.name }),
    }),
  );
  const shareWalk = (name: string, build: typeof buildTakeovers): readonly Share[] => {
    if (build(input, createCast(input, { leader: null })) === null) return [];
    const draw: Share["draw"] = (cast, { isRepeated }) => build(input, cast, isRepeated)!;
    const isEssential = name === TAKEOVERS;
    return [{ name, share: 0, situation: "all-served", effects: [], isEssential, draw }];
  };
  const ofSteps = mixes.flatMap(({ effects }) => effects);
  const all = [
    ...shareWalk(TAKEOVERS, buildTakeovers),
    ...mixes,
    ...shareWalk(LOSSES, buildLosses),
    ...shareLoad(input, ofSteps),
  ];

  const { trials: names = [] } = input.test.nemesis;
  const wanted = names.filter((name) => !name.startsWith(EXCLUSION));
  const isWanted = ({ name }: Share): boolean =>
    wanted.length === 0 ||
    wanted.some((one) => one === name || one === "all" || (one === WALK && name !== LOAD));
  const chosen = all.filter((share) => isWanted(share) && !names.includes(EXCLUSION + share.name));
  // A measurement that is all that the test asks for is needed like any other walk.
  return chosen.length === 1 ? [{ ...chosen[0]!, onlyMeasures: false }] : chosen;
}

/** The faults of a kind that have a name of their own, with the words of a setting that draw them. */
const VARIANTS: {
  readonly [kind: string]: readonly [name: string, param: string, words: readonly string[]];
} = {
  damage: [POWER_FAILURE, "damage.kinds", POWER_FAILURES],
  disk: [SLOW_DISK, "disk.failures", ["slow"]],
};

/** For each name that `listEffects` gives to the faults of the test: a test that draws only those. */
export function listVariants(input: PlanInput): ReadonlyMap<string, PlanInput> {
  const { nemesis } = input.test;
  const narrow = (kind: string, own = {}): PlanInput => {
    const params = { ...nemesis.params, ...own };
    return { ...input, test: { ...input.test, nemesis: { ...nemesis, faults: [kind], params } } };
  };

  const entries = nemesis.faults.flatMap((kind): (readonly [string, PlanInput])[] => {
    if (VARIANTS[kind] === undefined) return [[kind, narrow(kind)]];

    const [name, param, ofVariant] = VARIANTS[kind];
    const words = describeDraws(input).params?.[param]?.map(String) ?? ofVariant;
    const [own, others] = partition(words, (one) => ofVariant.includes(one));
    return [
      ...(own.length > 0 ? [[name, narrow(kind, { [param]: own })] as const] : []),
      ...(others.length > 0 ? [[kind, narrow(kind, { [param]: others })] as const] : []),
    ];
  });
  return new Map(entries);
}

/**
 * Single faults under a steady load, each followed by a recovery. A database must recover from a wipe
 * before it can survive the next outage, so no step of a walk has one. And only
 * registers have single requests that are made for walks, so other workloads get all faults here too.
 */
function shareLoad(input: PlanInput, ofSteps: readonly string[]): readonly Share[] {
  const { workload = {}, nemesis } = input.test;
  const hasRegisters = workload.isBuiltIn === true && isRegister(workload);
  const variants = listVariants(input);
  const effects = [...variants.keys()].filter((name) => !ofSteps.includes(name));
  const kinds = [...variants]
    .filter(([name]) => effects.includes(name) || !hasRegisters || hasSettings(input, name))
    .flatMap(([, variant]) => variant.test.nemesis.faults);
  if (hasRegisters && kinds.length === 0) return [];

  // No rate has been measured, so the clients send few requests, or each waits for its answer. Only
  // leases need the rate of the test.
  const requests = hasRegisters ? "few" : "max";
  const load: Instruction = {
    kind: "load",
    load: nemesis.leaseMs === undefined ? { requests } : {},
  };

  const drawFaults = (cast: Cast, { number: turn, effect }: TrialRequest): Trial => {
    if (kinds.includes("upgrade")) return upgradeEachNode(cast, input, false);
    if (effect === undefined) {
      const own = { ...nemesis, faults: [...new Set(kinds)] };
      return drawOverlappingFaults({ ...input, test: { ...input.test, nemesis: own } }, cast, turn);
    }
    const variant = variants.get(effect)!;
    const trial = drawSingleFault(variant, variant.test.nemesis.faults[0]!, {
      forMs: cast.holdMs,
      turn,
    });
    return { ...trial, actions: [awaitWrites(1), ...trial.actions] };
  };
  const draw: Share["draw"] = (cast, request) => {
    const trial = drawFaults(cast, request);
    return { ...trial, actions: [load, ...trial.actions] };
  };
  return [
    {
      name: LOAD,
      share: hasRegisters ? 1 : 4,
      effects,
      isSearch: !hasRegisters || undefined,
      draw,
    },
  ];
}

/** Draws a trial of a share. Only one that can count for a pass is checked for the situation of the share. */
export function drawTrial(
  input: PlanInput,
  share: Share,
  { failover, purpose, ...request }: TrialRequest & Pick<Measured, "failover">,
): Trial {
  const isAimed = purpose === "situation";
  const trial = share.draw(createCast(input, { leader: null, failover }), { ...request, isAimed });
  const isChecked = isAimed || purpose === "candidate";
  return isChecked && share.situation ? { ...trial, aims: [share.situation] } : trial;
}

/**
 * The plan of one cluster of a search, which gets its trials from the pool. Without a pool, it has one
 * trial of each share. What is wrong with `trials` is added to `problems`.
 */
export function createSearchPlan(input: PlanInput, problems: string[]): Plan {
  const { trials: names = [], faults } = input.test.nemesis;
  const shares = listShares(input);

  const expected = `expected "not" and one of ${SHARE_NAMES.join(", ")}; to leave out a fault, list it under withoutFaults in the definition`;
  for (const name of names.filter((one) => one.startsWith(EXCLUSION))) {
    const isKnown = SHARE_NAMES.includes(name.slice(EXCLUSION.length));
    if (!isKnown) problems.push(invalidValue(nameOption("trials"), name, expected));
  }
  if (shares.length === 0) {
    problems.push(
      `${spell("trials")} ${names.join()} leaves no trial that this database and test allow`,
    );
  }

  const hasSlowDisks = shares.some(({ effects }) => effects.includes(SLOW_DISK));
  const drawn = findDrawnNeeds(input, hasSlowDisks ? [...faults, "disk"] : faults);
  return {
    known: [],
    drawsFaults: true,
    choosesLoad: true,
    // Nobody has asked for the slow disks of a search.
    optionalFaults: ["disk"],
    needs: {
      ...findNeeds([], { ...drawn, isRelayed: input.test.nodes.length > 1 }),
      isPlain: !shares.some(({ name }) => name === "data"),
      followsSyncs: shares.length > 0 && shares.every(({ name }) => name === "power"),
    },
    async *trials() {
      const number = createNumbering();
      for (const share of shares) {
        yield number(drawTrial(input, share, { number: 0, purpose: "situation" }));
      }
      return [];
    },
  };
}
