/**
 * Shrinks an illegal history of a string with get, put and append. A legal history stays legal
 * if a get is removed, or a write that no remaining get may have observed. So if only such
 * operations are removed and the rest is still illegal, the rest proves the violation. It also
 * shows where each returned string came from.
 */

import { memoize } from "../base/memoize.js";
import { minimize } from "../base/minimize.js";
import { type Operation } from "../history/operation.js";
import { indexSources, isGet, textOf } from "../model/kv.js";
import type { Proof } from "./object-shrink.js";

/** The most writes that are shown for one get. */
const SOURCES_MAX = 8;

/**
 * `suspects` are lists of operations that may contain the violation, the shortest first. Shrinks
 * the first list that does, and returns null if none does.
 */
export function shrinkText(
  history: readonly Operation[],
  suspects: readonly (readonly Operation[])[],
  { isIllegal, budget }: Proof,
): readonly Operation[] | null {
  const findSources = memoize(indexSources(history));
  // Adds the writes that the gets among the operations may have observed.
  const withSources = (operations: readonly Operation[]): readonly Operation[] =>
    [...new Set([...operations, ...operations.filter(isGet).flatMap(findSources)])].sort(
      (a, b) => a.invoked - b.invoked,
    );

  const shrink = (operations: readonly Operation[]): readonly Operation[] => {
    const kept = withSources(
      minimize(operations, (rest) => (isIllegal(withSources(rest)) ? rest : null), budget),
    );
    // Removing a get has also removed the writes that it may have observed. If the violation needs
    // only those writes, the get alone can go.
    const fewer = kept
      .filter(isGet)
      .map((get) => kept.filter((op) => op !== get))
      .find(isIllegal);
    return fewer === undefined ? kept : shrink(fewer);
  };

  const illegalSuspect = suspects.find((operations) => isIllegal(withSources(operations)));
  return illegalSuspect === undefined ? null : shrink(illegalSuspect);
}

/** The latest writes of the texts that the gets among `shown` returned. */
export function findLatestSources(
  history: readonly Operation[],
  shown: readonly Operation[],
): readonly Operation[] {
  const findSources = indexSources(history);
  return shown.filter(isGet).flatMap((get) => {
    const sources = findSources(get);
    const latestByText = new Map(sources.map((op) => [`${op.f} ${textOf(op)}`, op]));
    return [...latestByText.values()].slice(-SOURCES_MAX);
  });
}
