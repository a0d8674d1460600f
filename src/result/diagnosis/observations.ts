/**
 * What exactly a failure has shown. Its signature is coarse, because one bug has many symptoms. But many
 * bugs also have one signature, so a suite accepts observations, and not names. Pure.
 */

import { isEqual, uniq, uniqWith } from "es-toolkit";
import type { Pattern } from "../../../checker/pattern.js";
import { locateCrash, NO_PLACE } from "../../../checker/run/crash-place.js";
import { readRunRecord } from "../../../checker/run/run-record.js";
import { findEventMs, listEarlierTraits } from "./earlier-traits.js";
import { findKind, isAmongKinds, type Kind, OLD_VALUES } from "./kinds.js";
import { type Extent, measureLoss } from "./loss-extent.js";
import { findSignature, LOST_WRITES } from "./signature.js";
import type { Evidence, Occurrence, Symptom } from "./symptoms.js";

/** One way in which a failure has shown. Only a loss that was counted has an extent. */
export interface Observation extends Kind, Partial<Extent> {
  /** The signature of its kind. */
  readonly signature: string;
  /** For a crash: the first frames of the store's own code. */
  readonly place?: string;
  /** What the cluster had gone through when it first showed. */
  readonly traits: readonly string[];
  /** Set if it is no more than the first observation of its failure, as another checker sees that. */
  readonly isImplied?: boolean;
}

export interface Observed {
  /** The first is that of the symptom after which the failure is named. */
  readonly observations: readonly Observation[];
  /** When that first showed, in ms since the start of the run. */
  readonly seenMs: number;
}

type Judged = Pick<Evidence, "history" | "verdict">;

/** @param effects the less harmful symptoms that the diagnosis ascribes to this one */
export const observe = (
  symptom: Symptom,
  effects: readonly Symptom[],
  judged: Judged,
): Observed => ({
  observations: [
    ...observeSymptom(symptom, judged),
    ...observeEffects(symptom, effects, judged).flat(),
  ],
  seenMs: findEventMs(judged.history, findFirstEvent(symptom.occurrences)),
});

/** The observations of each effect. One may also be another bug, whose violations only happen to follow. */
export function observeEffects(
  symptom: Symptom,
  effects: readonly Symptom[],
  judged: Judged,
): readonly (readonly Observation[])[] {
  const impliedKinds = IMPLIED[symptom.pattern] ?? [];
  const damaged = [symptom, ...effects.filter(({ pattern }) => impliedKinds.includes(pattern))];
  const keys = new Set(damaged.flatMap(({ occurrences }) => occurrences.map(({ key }) => key)));

  return effects.map((effect) => {
    const isOnSameKeys = effect.occurrences.every(({ key }) => key !== null && keys.has(key));
    return observeSymptom(effect, judged).map((seen) =>
      isOnSameKeys || isAmongKinds(seen, impliedKinds) ? { ...seen, isImplied: true } : seen,
    );
  });
}

/** What a symptom brings with it even on other keys, such as those whose lost write was overwritten. */
const IMPLIED: { readonly [pattern in Pattern]?: readonly string[] } = {
  "lost write": [...OLD_VALUES, "diverged replicas"],
  "diverged replicas": OLD_VALUES,
  "stale read": OLD_VALUES,
  "changed data": ["value never written"],
};

/** What one symptom shows by itself. */
export function observeSymptom(symptom: Symptom, judged: Judged): readonly Observation[] {
  const { history, verdict } = judged;
  const { pattern, occurrences } = symptom;
  const signature = findSignature(symptom, verdict);
  const listTraits = (some: readonly Occurrence[]): readonly string[] =>
    listEarlierTraits(history, findFirstEvent(some));

  // Whether a node exits before or after it has answered its first probe is a matter of timing.
  if (pattern === "crash" || pattern === "no restart") {
    const locate = ({ at }: Occurrence): string => {
      const exit = readRunRecord(history)?.exits.find(({ index }) => index === at);
      return exit === undefined ? NO_PLACE : locateCrash(exit);
    };
    const places = occurrences.map(locate);
    return uniq(places).map((place) => ({
      signature,
      kind: "crash",
      place,
      traits: listTraits(occurrences.filter((_, i) => places[i] === place)),
    }));
  }

  const { lostWrites } = verdict;
  const isCounted = signature === LOST_WRITES && lostWrites !== null && lostWrites.count > 0;
  const extent = isCounted ? measureLoss(history, lostWrites) : {};
  const kinds = occurrences.map((one) => findKind(symptom, one, judged));
  return uniqWith(kinds, isEqual).map((kind) => ({
    signature,
    ...kind,
    ...extent,
    traits: listTraits(occurrences.filter((_, i) => isEqual(kinds[i], kind))),
  }));
}

/** The event by which the history had one of these occurrences. One without a place is about the whole run. */
const findFirstEvent = (occurrences: readonly Occurrence[]): number =>
  occurrences.reduce(
    (first, { miss, to }) => Math.min(first, miss?.seenAt ?? (to < 0 ? Infinity : to)),
    Infinity,
  );
