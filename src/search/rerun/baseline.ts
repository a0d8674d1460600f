/**
 * The baseline of a defect: how often its test walk fails before a change. Pure.
 *
 * A baseline belongs to the code on which the defect was first counted. No result of other code replaces
 * it, and once it is complete, nothing does. Otherwise an attempt that makes things worse would lower
 * the bar for the next one.
 */

import { SITUATION_IDS } from "../../../checker/run/situations.js";
import { isReadBack } from "../../core/trial.js";
import type { Frequency } from "../record/fisher.js";
import {
  type DefectShape,
  hasSameCode,
  isSameVariant,
  listOwnReruns,
  type Parts,
  type Rerun,
  type RerunLog,
  shows,
  showsNamesake,
  type Version,
} from "./reruns.js";

/**
 * The hits after which a baseline is complete. To measure a frequency p until h hits takes h / p reruns,
 * and to confirm a fix about 2 (100^(1/h) - 1) times as many. Their sum is least for this h.
 */
export const ENOUGH_HITS = 6;

export interface MeasuredBaseline extends Frequency {
  readonly version: Version;
  /** The test walk. */
  readonly parts: Parts;
  /** Whether it rests on the trials as they were found, because no test walk has as many hits yet. */
  readonly isAsFound: boolean;
  readonly isComplete: boolean;
  /** What all hits went through, as far as it takes that to show the defect. */
  readonly needs: readonly string[];
  /** The number of reruns that went through all of that. */
  readonly reached: number;
  /**
   * A confirmation makes at most so many reruns on a cluster. Some defects show only in a new one, so no
   * cluster gets older than the oldest on which this one has shown.
   */
  readonly rerunsPerCluster: number;
  /** The signatures that this code is known to have. */
  readonly known: readonly string[];
  /** Whether it is known to have another defect with the same name. */
  readonly hasNamesake: boolean;
}

/** Returns null if no counted rerun has shown the defect. */
export function findBaseline(shape: DefectShape, log: RerunLog): MeasuredBaseline | null {
  let best: MeasuredBaseline | null = null;
  for (const version of log.versions) {
    if (!mayMeasure(version, best)) continue;

    // Two machines have different frequencies, so their reruns are not added up.
    const ofTestWalk = measureVersion(shape, log, { version, kind: "count" });
    const asFound = measureVersion(shape, log, { version, kind: "found" });
    const hitsToReplace = Math.min(ENOUGH_HITS, asFound?.hits ?? 0);
    const own = (ofTestWalk?.hits ?? 0) >= hitsToReplace ? ofTestWalk : asFound;
    if (own !== null && (own.isComplete || own.hits > (best?.hits ?? 0))) best = own;
  }
  return best;
}

/** Whether the reruns of this version may become the baseline, or add to it. */
export const mayMeasure = (version: Version, baseline: MeasuredBaseline | null): boolean =>
  baseline === null ||
  baseline.version.id === version.id ||
  (!baseline.isComplete && hasSameCode(version, baseline.version));

function measureVersion(
  shape: DefectShape,
  log: RerunLog,
  { version, kind }: { readonly version: Version; readonly kind: "count" | "found" },
): MeasuredBaseline | null {
  const own = listOwnReruns(log, version);
  const first = own.find((rerun) => rerun.kind === kind && shows(shape, rerun));
  if (first === undefined) return null;

  // A rerun that another defect has cut short says nothing about this one. One that was stopped or has
  // no verdict counts as a pass, because failures may end sooner, and a frequency must not be too high.
  const counted = own
    .filter((rerun) => isSameVariant(rerun, first))
    .filter((rerun) => shows(shape, rerun) || rerun.result !== "failed" || isReadBack(rerun.end));
  const hits = counted.filter((rerun) => shows(shape, rerun));

  const needs = shape.listNeeds(hits);
  return {
    version,
    parts: first.parts,
    hits: hits.length,
    reruns: counted.length,
    isAsFound: kind === "found",
    isComplete: kind === "count" && hits.length >= ENOUGH_HITS,
    needs,
    reached: counted.filter((rerun) => shows(shape, rerun) || hasReached(rerun, needs)).length,
    rerunsPerCluster: showsLate(shape, log) ? 1 : 1 + findOldest(hits),
    known: [...new Set([...shape.foundWith, ...own.flatMap(({ signatures }) => signatures)])],
    hasNamesake: own.some((rerun) => showsNamesake(shape, rerun)),
  };
}

/** The age of the oldest cluster on which one of these reruns was made. */
export const findOldest = (reruns: readonly Rerun[]): number =>
  Math.max(0, ...reruns.map(({ age }) => age));

export const hasReached = ({ seen }: Rerun, needs: readonly string[]): boolean =>
  needs.every((need) => seen.includes(need));

/** Whether the faults have taken effect that every hit has had. Without them, a rerun has not tried the story. */
export const hasFaultsOfStory = (rerun: Rerun, { needs }: MeasuredBaseline): boolean =>
  hasReached(
    rerun,
    needs.filter((need) => !SITUATION_IDS.some((id) => id === need)),
  );

/**
 * Whether the defect may show only in the final check of a cluster. Each rerun then needs a cluster of
 * its own, and has not passed before that check.
 */
export const showsLate = (shape: DefectShape, { reruns }: RerunLog): boolean =>
  reruns.some((rerun) => rerun.isLate && shows(shape, rerun));
