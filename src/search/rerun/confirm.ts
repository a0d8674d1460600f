/**
 * What it takes to confirm that a version of the store no longer has a defect. Pure.
 *
 * A symptom is gone only in reruns that could have shown it. So a rerun passes only if it has run to its
 * end, and one that ends in a way that the baseline's code never did may have hidden the defect.
 */

import { meanBy, sumBy } from "es-toolkit";
import { isReadBack } from "../../core/trial.js";
import type { Baseline } from "../../result/diagnosis/defects.js";
import {
  computeLuck,
  countPassesAgainstHalfFix,
  countPassesAgainstLuck,
  RISK,
} from "../record/fisher.js";
import {
  ENOUGH_HITS,
  hasFaultsOfStory,
  hasReached,
  type MeasuredBaseline,
  showsLate,
} from "./baseline.js";
import {
  type DefectShape,
  isSameParts,
  isSameVariant,
  listOwnReruns,
  looksAlike,
  type Rerun,
  type RerunLog,
  shows,
  showsNamesake,
  type Variant,
  type Version,
} from "./reruns.js";

/** Reruns are given up when those that do not count outnumber the others by so many. */
export const UNCOUNTED_MAX = 10;

/** So many reruns of a variant must pass. */
export interface Requirement extends Variant {
  readonly needed: number;
}

/**
 * The reruns that a confirmation needs.
 *
 * The test walk must pass so often that even half a fix would have shown. Its slow copy catches a change
 * that only delays the defect. The walk as it was found catches a fix of just the shorter story.
 *
 * @param countDoubts the number of reruns of a variant that may have hidden the defect
 */
export function listRequirements(
  shape: DefectShape,
  baseline: MeasuredBaseline,
  countDoubts: (variant: Variant) => number = () => 0,
): readonly Requirement[] {
  const { parts } = baseline;
  const require = (variant: Variant, count: (doubts: number) => number): Requirement => ({
    ...variant,
    needed: count(countDoubts(variant)),
  });
  const oncePerTurn = (doubts: number): number => shape.turns * (1 + doubts);
  const isShorter = !shape.found.every((part) => parts.includes(part));

  const all = [
    isShorter && require({ kind: "found", parts: shape.found }, oncePerTurn),
    shape.hasPowerWalk && require({ kind: "power", parts: [] }, oncePerTurn),
    shape.hasSlowCopy(parts) &&
      require({ kind: "slow", parts }, (doubts) => countPassesAgainstLuck(baseline, doubts)),
    require({ kind: "count", parts }, (doubts) => countPassesAgainstHalfFix(baseline, doubts)),
  ];
  return all.filter((requirement) => requirement !== false);
}

/** Why a version cannot be confirmed, however many more reruns pass. */
export type Obstacle =
  | { readonly kind: "shown" }
  /** The baseline or an earlier attempt has shown the defect, and kvtest sees no change since. */
  | { readonly kind: "unchanged" }
  /** Too many reruns had no verdict, or ended early. This is the first of them. */
  | { readonly kind: "uncounted"; readonly example: Rerun }
  /** The reruns hardly go through this any more, although it takes that to show the defect. */
  | { readonly kind: "unreached"; readonly need: string };

export interface Confirmation {
  /** For each variant, how many more reruns must pass, and how many in all. */
  readonly requirements: readonly (Requirement & { readonly missing: number })[];
  readonly obstacle: Obstacle | null;
  readonly isConfirmed: boolean;
}

/** Compares the reruns of a version with the baseline of another. */
export function reviewConfirmation(
  shape: DefectShape,
  log: RerunLog,
  { version, baseline }: { readonly version: Version; readonly baseline: MeasuredBaseline },
): Confirmation {
  const own = listOwnReruns(log, version);
  const needsFinalCheck = showsLate(shape, log);
  const select = (variant: Variant, wanted: Outcome): readonly Rerun[] =>
    own.filter(
      (rerun) =>
        isSameVariant(rerun, variant) &&
        classify(rerun, { shape, baseline, needsFinalCheck }) === wanted,
    );

  const passes = select({ kind: "count", parts: baseline.parts }, "passed");
  const reached = passes.filter((rerun) => hasReached(rerun, baseline.needs)).length;
  const lackOfReached =
    countPassesAgainstLuck({ hits: baseline.hits, reruns: baseline.reached }) - reached;

  const countDoubts = (variant: Variant): number => select(variant, "doubtful").length;
  const requirements = listRequirements(shape, baseline, countDoubts).map((requirement) => {
    // The walk of a power failure has a story of its own.
    const counted = select(requirement, "passed").filter(
      (rerun) => requirement.kind === "power" || hasFaultsOfStory(rerun, baseline),
    );
    const lack = requirement.needed - counted.length;
    const missing = Math.max(0, lack, requirement.kind === "count" ? lackOfReached : 0);
    return { ...requirement, missing };
  });

  function findObstacle(): Obstacle | null {
    if (own.some((rerun) => shows(shape, rerun))) return { kind: "shown" };

    for (const requirement of requirements) {
      const doubtful = select(requirement, "doubtful");
      const uncounted = [...doubtful, ...select(requirement, "cut short")];
      const isHopeless =
        doubtful.length >= ENOUGH_HITS ||
        uncounted.length >= select(requirement, "passed").length + UNCOUNTED_MAX;
      if (isHopeless) return { kind: "uncounted", example: uncounted[0]! };
    }

    // A store may no longer get where it went wrong. That shows when it gets there more rarely than it failed.
    const isRarelyReached =
      passes.length >= requirements.at(-1)!.needed &&
      computeLuck(baseline, { hits: reached, reruns: passes.length }) <= RISK;
    if (isRarelyReached) return { kind: "unreached", need: findRarest(baseline.needs, passes) };

    const isDone = requirements.every(({ missing }) => missing === 0);
    const hasFailedBefore = log.versions
      .filter((other) => looksAlike(other, version))
      .some((other) => listOwnReruns(log, other).some((rerun) => shows(shape, rerun)));
    return isDone && hasFailedBefore ? { kind: "unchanged" } : null;
  }

  const obstacle = findObstacle();
  const isConfirmed = obstacle === null && requirements.every(({ missing }) => missing === 0);
  return { requirements, obstacle, isConfirmed };
}

/**
 * What a rerun without the defect says about it.
 *
 * - passed: it could have shown the defect, whatever else it has shown.
 * - cut short: another defect has ended it, which the code of the baseline had too.
 * - doubtful: it has ended early in a new way, or has no verdict. That may be the defect in another form.
 * - open: it was stopped before anything was known.
 */
type Outcome = "passed" | "cut short" | "doubtful" | "open";

interface Comparison {
  readonly shape: DefectShape;
  readonly baseline: MeasuredBaseline;
  readonly needsFinalCheck: boolean;
}

function classify(rerun: Rerun, { shape, baseline, needsFinalCheck }: Comparison): Outcome {
  const { result, end, isChecked, signatures } = rerun;
  if (result === "stopped" || (needsFinalCheck && !isChecked)) return "open";
  if (result === "unknown") return "doubtful";
  if (isReadBack(end)) return "passed";

  const isKnown =
    result === "failed" &&
    signatures.every((one) => baseline.known.includes(one)) &&
    (baseline.hasNamesake || !showsNamesake(shape, rerun));
  return isKnown ? "cut short" : "doubtful";
}

function findRarest(needs: readonly string[], reruns: readonly Rerun[]): string {
  const count = (need: string): number => reruns.filter(({ seen }) => seen.includes(need)).length;
  return needs.toSorted((a, b) => count(a) - count(b))[0]!;
}

/** The baseline as users see it, with the time of a confirmation at the pace of its own reruns. */
export function describeMeasured(
  shape: DefectShape,
  log: RerunLog,
  baseline: MeasuredBaseline,
): Baseline {
  const { hits, reruns, isComplete } = baseline;
  const requirements = listRequirements(shape, baseline);
  return {
    hits,
    reruns,
    isComplete,
    passes: sumBy(requirements, ({ needed }) => needed),
    confirmMs: estimateTime(requirements, listOwnReruns(log, baseline.version), baseline),
  };
}

/**
 * How long the passes take that a confirmation still lacks. A fix may make the store slower, so the
 * reruns of the baseline give the pace only of the variants that this version has not made yet.
 */
export function estimateRest(
  { requirements }: Confirmation,
  log: RerunLog,
  { version, baseline }: { readonly version: Version; readonly baseline: MeasuredBaseline },
): number {
  const own = listOwnReruns(log, version).filter(({ result }) => result !== "stopped");
  const earlier = listOwnReruns(log, baseline.version).filter(
    (rerun) => !own.some((one) => isSameVariant(one, rerun)),
  );
  const rest = requirements.map((one) => ({ ...one, needed: one.missing }));
  return estimateTime(rest, [...earlier, ...own], baseline);
}

/** How long it takes to make the `needed` reruns of each variant, at the pace of the `measured` ones. */
function estimateTime(
  requirements: readonly Requirement[],
  measured: readonly Rerun[],
  { parts, rerunsPerCluster }: MeasuredBaseline,
): number {
  const ended = measured.filter(({ result }) => result !== "stopped");
  const ofTestWalk = ended.filter((rerun) => isSameParts(rerun.parts, parts));
  const overheads = ended.flatMap(({ overheadMs }) => overheadMs ?? []);
  const overheadMs = overheads.length === 0 ? 0 : meanBy(overheads, (ms) => ms);

  const findTookMs = (variant: Variant): number => {
    const own = ended.filter((rerun) => isSameVariant(rerun, variant));
    // A rerun that passes is as long as those that have passed. A hang is much longer, and a crash shorter.
    const whole = own.filter(({ end }) => isReadBack(end));
    const sample = [whole, own, ofTestWalk].find(({ length }) => length > 0);
    return sample === undefined ? 0 : meanBy(sample, ({ tookMs }) => tookMs);
  };
  const overheadEachMs = overheadMs / rerunsPerCluster;
  const totalMs = sumBy(requirements, (one) => one.needed * (findTookMs(one) + overheadEachMs));
  const clusters = ofTestWalk.length === 0 ? 1 : meanBy(ofTestWalk, (rerun) => rerun.clusters);

  // The first clusters must start before any rerun, and the last rerun runs alone.
  return Math.round(totalMs / clusters + overheadMs + findTookMs({ kind: "count", parts }));
}
