/** Says in which order the shares of a gate get the walk that a pass needs, and which can do without. Pure. */

import { partition, sortBy, uniqBy } from "es-toolkit";
import { createDraw, shuffle } from "../../nemesis/schedule/draw.js";
import { estimateDuration } from "../core/trial.js";
import { drawTrial } from "../plan/shares.js";
import type { SubjectShare } from "../search/shares.js";

/**
 * The shares that no pass does without come first. Without a limit the others follow, the longest first,
 * so that the gate ends early. With one, they get their turns as far as the time reaches, in an order that
 * the seed decides, so that successive gates cover them all.
 */
export function arrangeTurns(
  given: readonly SubjectShare[],
  { isLimited, seed }: { readonly isLimited: boolean; readonly seed: number },
): readonly SubjectShare[] {
  const shares = given.map((share) => ({ ...share, usualMs: estimateTurn(share) }));
  const [essential, others] = partition(shares, ({ isEssential }) => isEssential === true);
  if (!isLimited) return [...essential, ...sortBy(others, [({ usualMs = 0 }) => -usualMs])];

  // A workload without any whole walk would not be tested.
  const firsts = uniqBy([...essential, ...others].filter(nameWorkload), nameWorkload);
  const [needed, optional] = partition(others, (share) => firsts.includes(share));
  const drawn = shuffle(optional, createDraw(seed, 0, "turns"), "order");
  return [...essential, ...needed, ...drawn.map((share) => ({ ...share, isOptional: true }))];
}

/** The workload that a turn of the share tests. A kept walk and a measurement stand for none. */
const nameWorkload = (share: SubjectShare): string | undefined =>
  "own" in share && !share.onlyMeasures ? share.resolved.test.workload.name : undefined;

/** How long the walk that a pass needs usually takes. */
function estimateTurn(share: SubjectShare): number | undefined {
  if (!("own" in share)) return undefined;
  const request = { number: 0, purpose: "situation", isShort: share.hasShortWalk } as const;
  return estimateDuration([drawTrial(share.resolved, share.own, request)]);
}
