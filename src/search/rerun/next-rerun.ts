/**
 * Chooses the next rerun of a defect, and says what its reruns prove. Pure.
 *
 * The reruns of the code that has the defect go through three stages. They *shrink* the trials to the
 * fewest parts that show it, *compare* those that have shown it, and *count* how often the winner does.
 * Those of `--like` first count the trials as they were *found*, so that even a minute leaves a baseline.
 * The reruns of any later version try to confirm a fix.
 */

import { minBy, uniqWith } from "es-toolkit";
import { toValidity, type Validity } from "../../../checker/verdict.js";
import {
  ENOUGH_HITS,
  findBaseline,
  findOldest,
  type MeasuredBaseline,
  mayMeasure,
  showsLate,
} from "./baseline.js";
import {
  type Confirmation,
  listRequirements,
  reviewConfirmation,
  UNCOUNTED_MAX,
} from "./confirm.js";
import {
  type DefectShape,
  hasSameCode,
  isSameParts,
  isSameVariant,
  listOwnReruns,
  looksAlike,
  type Parts,
  type RerunKind,
  type RerunLog,
  shows,
  type Variant,
  type Version,
} from "./reruns.js";

/** A defect, and all that is known about it. */
export interface DefectState {
  readonly shape: DefectShape;
  readonly log: RerunLog;
  /** The version that is being tested. The log has it. */
  readonly version: Version;
  /** Whether the trials are counted as they were found, before any is shortened. Default: no. */
  readonly countsFirst?: boolean;
}

/** What the clusters are doing. */
export interface Activity {
  /** The reruns that have begun, and have no result yet. */
  readonly running: readonly Variant[];
  /**
   * Those of them that only wait for the store, and show the defect if that is in vain. Its proof takes
   * the whole limit, so they guide the choice of further reruns meanwhile. They prove nothing.
   */
  readonly suspects: readonly Variant[];
  /** The reruns that the cluster which asks has made. A new cluster has made none. */
  readonly made: readonly Variant[];
}

const IDLE: Activity = { running: [], suspects: [], made: [] };

/** Once the defect has shown again, a smaller proposal is given up after so many reruns. */
const TRIES = 3;

export interface RerunVerdict {
  /** Invalid if a rerun of this version has any violation, and valid if none has and the fix is confirmed. */
  readonly status: Validity;
  readonly stage: "shrinking" | "measuring" | "confirming";
  /** Whether a rerun of this version has shown the defect. */
  readonly isShown: boolean;
  readonly baseline: MeasuredBaseline | null;
  /** Null unless the stage is "confirming". */
  readonly confirmation: Confirmation | null;
  /** The fewest parts that have shown the defect in any rerun, or null if none has. */
  readonly smallest: Parts | null;
  /** Whether no further rerun of this version is wanted. */
  readonly isFinished: boolean;
}

export function judgeReruns(state: DefectState): RerunVerdict {
  const { shape, log, version } = state;
  const own = listOwnReruns(log, version);
  const baseline = findBaseline(shape, log);
  const confirmation =
    baseline !== null && isConfirming(state, baseline)
      ? reviewConfirmation(shape, log, { version, baseline })
      : null;
  const has = (wanted: RerunKind): boolean => own.some(({ kind }) => kind === wanted);
  const isShrinking = (has("shrink") || !state.countsFirst) && !has("compare") && !has("count");
  const stage = isShrinking ? "shrinking" : "measuring";
  return {
    status: toValidity({
      isViolated: own.some(({ result }) => result === "failed"),
      isUndecided: confirmation?.isConfirmed !== true,
    }),
    stage: confirmation === null ? stage : "confirming",
    isShown: own.some((rerun) => shows(shape, rerun)),
    baseline,
    confirmation,
    smallest: listShown(state)[0] ?? null,
    isFinished: chooseRerun(state, IDLE) === null,
  };
}

/**
 * The version whose reruns go on for the store as it is now, or null if they begin anew. `now` has an
 * id of its own.
 */
export const findOpenVersion = (shape: DefectShape, log: RerunLog, now: Version): Version | null =>
  log.versions.findLast(
    (version) => looksAlike(version, now) && chooseRerun({ shape, log, version }, IDLE) !== null,
  ) ?? null;

/**
 * A version with the code of an incomplete baseline may differ in its machine, or in a variable that
 * is the fix. So it is taken for a fix until it shows the defect, and is measured from then on.
 */
function isConfirming({ shape, log, version }: DefectState, baseline: MeasuredBaseline): boolean {
  const isShown = listOwnReruns(log, version).some((rerun) => shows(shape, rerun));
  return !(isShown && mayMeasure(version, baseline));
}

/** Returns null if no rerun is wanted before a running one has ended, or if it needs another cluster. */
export function chooseRerun(state: DefectState, activity: Activity): Variant | null {
  const { shape, log, version } = state;
  const { made } = activity;

  const baseline = findBaseline(shape, log);
  const isOfTestWalk = baseline?.version.id === version.id && !baseline.isAsFound;
  const wanted =
    baseline !== null && isConfirming(state, baseline)
      ? listForConfirmation(state, baseline, activity)
      : listForBaseline(state, isOfTestWalk ? baseline : null, activity);

  // A rerun that is counted must not be blamed for what another walk has left behind.
  const fits = (variant: Variant): boolean =>
    variant.kind === "shrink" || made.every((earlier) => hasSameTrials(earlier, variant));
  return wanted.find(fits) ?? null;
}

/** These kinds differ only in what becomes of their results. */
const PLAIN_KINDS: readonly RerunKind[] = ["shrink", "compare", "count"];

const hasSameTrials = (a: Variant, b: Variant): boolean =>
  isSameParts(a.parts, b.parts) &&
  (a.kind === b.kind || [a, b].every(({ kind }) => PLAIN_KINDS.includes(kind)));

/** Whether a rerun that is running can be stopped, because its result would change nothing. */
export function isObsoleteRerun(state: DefectState, { kind, parts }: Variant): boolean {
  const { shape, log, version } = state;
  if (kind === "shrink") return parts.length >= (listShown(state)[0]?.length ?? Infinity);

  const isShown = listOwnReruns(log, version).some((rerun) => shows(shape, rerun));
  const baseline = findBaseline(shape, log);
  return isShown && baseline !== null && isConfirming(state, baseline);
}

/** The variants that are wanted, first the one that has the largest share of its passes to go. */
function listForConfirmation(
  { shape, log, version }: DefectState,
  baseline: MeasuredBaseline,
  { running, made }: Activity,
): readonly Variant[] {
  const { requirements, obstacle } = reviewConfirmation(shape, log, { version, baseline });
  if (obstacle !== null || made.length >= baseline.rerunsPerCluster) return [];

  return requirements
    .map(({ kind, parts, needed, missing }) => {
      const variant = { kind, parts };
      return { variant, share: (missing - countAlike(running, variant)) / needed };
    })
    .filter(({ share }) => share > 0)
    .toSorted((a, b) => b.share - a.share)
    .map(({ variant }) => variant);
}

/** @param own the baseline, if this version has it and has chosen its test walk */
function listForBaseline(
  state: DefectState,
  own: MeasuredBaseline | null,
  activity: Activity,
): readonly Variant[] {
  const { shape, log, version } = state;
  const { running, suspects, made } = activity;
  if (made.length >= countRerunsPerCluster(state)) return [];

  const reruns = listOwnReruns(log, version);
  const undecided = reruns.filter(({ result }) => result === "unknown").length;
  if (undecided >= reruns.length - undecided + UNCOUNTED_MAX) return [];

  const begun = [...reruns.filter(({ result }) => result !== "stopped"), ...running];
  const wanted: readonly Variant[] =
    own === null
      ? (listAsFound(state, begun, activity) ?? listForTestWalk(state, begun, activity))
      : [{ kind: "count", parts: own.parts }];

  // Each other variant of a confirmation runs once, so that its time is known.
  const untimed = (own === null ? [] : listRequirements(shape, own))
    .map(({ kind, parts }) => ({ kind, parts }))
    .filter((variant) => countAlike(begun, variant) === 0);
  const hasEnoughHits = (variant: Variant): boolean =>
    variant.kind === "count" && (own?.hits ?? 0) + countAlike(suspects, variant) >= ENOUGH_HITS;
  return [...untimed, ...wanted.filter((variant) => !hasEnoughHits(variant))];
}

/** The trials are counted as they were found until they have failed so often, or have run so often. */
const AS_FOUND = { hits: 3, reruns: 12 };

/**
 * The reruns of the trials as they were found. Returns null once shorter ones may be tried, which is only on
 * the code that has shown the defect first. Other code may have a fix, and a short story would pass on it anyway.
 */
function listAsFound(
  { shape, log, version, countsFirst }: DefectState,
  begun: readonly Variant[],
  { suspects }: Activity,
): readonly Variant[] | null {
  if (!countsFirst) return null;

  const hits = listOwnReruns(log, version).filter((rerun) => shows(shape, rerun));
  const ofFound = [...hits, ...suspects].filter(({ kind }) => kind === "found");
  const { parts } = ofFound[0] ?? {};
  const isCounted =
    (parts !== undefined && countAlike(ofFound, { kind: "found", parts }) >= AS_FOUND.hits) ||
    begun.filter(({ kind }) => kind === "found").length >= AS_FOUND.reruns;

  const firstHit = log.reruns.find((rerun) => shows(shape, rerun));
  const original = log.versions.find(({ id }) => id === firstHit?.version);
  if (isCounted && original !== undefined && hasSameCode(original, version)) return null;
  if (parts !== undefined) return [{ kind: isCounted && original ? "count" : "found", parts }];

  // The defect may need the earlier trials of its cluster too. Those take longer, and get fewer reruns.
  const candidates = [shape.found, shape.likely.at(-1)!].map(
    (some): Variant => ({ kind: "found", parts: some }),
  );
  return [minBy(candidates, (one) => (countAlike(begun, one) + 1) * (one.parts.length + 1))!];
}

/** The reruns that a cluster makes before anything is known about older ones. */
const RERUNS_PER_NEW_CLUSTER = 4;

/**
 * A start costs more than most reruns, but some defects show only in a new cluster. So clusters may get
 * twice as old as the oldest on which the defect has shown.
 */
function countRerunsPerCluster({ shape, log }: DefectState): number {
  if (showsLate(shape, log)) return 1;

  const hits = log.reruns.filter((rerun) => shows(shape, rerun));
  return Math.max(RERUNS_PER_NEW_CLUSTER, 2 * (1 + findOldest(hits)));
}

/**
 * Shrinks the trials, and then chooses the test walk. The shortest walk that has failed may have been
 * lucky, or an earlier walk on its cluster may have been to blame. So those that have failed compete,
 * and the first that fails again wins. None of these reruns is counted, since the winner was lucky too.
 * The choice is final once a counted rerun has shown the defect.
 */
function listForTestWalk(
  state: DefectState,
  begun: readonly Variant[],
  { running, suspects }: Activity,
): readonly Variant[] {
  const { shape, log, version } = state;
  const suspected = suspects.filter(({ kind }) => kind === "shrink").map(({ parts }) => parts);
  const shown = sortBySize([...listShown(state), ...suspected]);
  const choose = (kind: "shrink" | "compare", all: readonly Parts[]): readonly Variant[] => {
    // A long walk costs more in each rerun, and again in each confirmation, so it gets far fewer.
    const weigh = (parts: Parts): number =>
      (countAlike(begun, { kind, parts }) + 1) * (parts.length + 1) ** (kind === "shrink" ? 1 : 2);
    const parts = minBy(all, weigh);
    return parts === undefined ? [] : [{ kind, parts }];
  };
  if (shown[0] === undefined) return choose("shrink", shape.likely);

  const hits = listOwnReruns(log, version).filter((rerun) => shows(shape, rerun));
  const findHit = (wanted: RerunKind): Variant | undefined =>
    [...hits, ...suspects].find(({ kind }) => kind === wanted);
  const winner = findHit("count") ?? findHit("compare");
  if (winner !== undefined) return [{ kind: "count", parts: winner.parts }];

  const open = shape
    .proposeSmaller(shown[0])
    .filter((parts) => countAlike(begun, { kind: "shrink", parts }) < TRIES);
  if (open.length > 0) return choose("shrink", open);

  const candidates = uniqWith([...shown, shape.found, shape.likely.at(-1)!], isSameParts);
  const hasFailedTwice = shown.filter((parts) => isSameParts(parts, shown[0]!)).length > 1;
  if (candidates.length > 1 && !hasFailedTwice) return choose("compare", candidates);

  // A smaller proposal may still fail.
  const isShrinking = running.some(
    ({ kind, parts }) => kind === "shrink" && parts.length < shown[0]!.length,
  );
  return [{ kind: isShrinking ? "compare" : "count", parts: shown[0] }];
}

/** The proposals that have shown the defect, the smallest first. */
const listShown = ({ shape, log }: DefectState): readonly Parts[] =>
  sortBySize(
    log.reruns
      .filter((rerun) => rerun.kind === "shrink" && shows(shape, rerun))
      .filter(({ isLate, age }) => !isLate || age === 0)
      .map(({ parts }) => parts),
  );

const sortBySize = (all: readonly Parts[]): readonly Parts[] =>
  all.toSorted((a, b) => a.length - b.length);

const countAlike = (all: readonly Variant[], variant: Variant): number =>
  all.filter((other) => isSameVariant(other, variant)).length;
