/** Says in which order the shares of a gate get the walk that a pass needs, and which can do without. Pure. */

import { partition, sortBy, sumBy, uniqBy } from "es-toolkit";
import { createDraw, shuffle } from "../../../nemesis/schedule/draw.js";
import { drawTrial } from "../../core/plan/shares.js";
import { estimateDuration, type Instruction } from "../../core/trial.js";
import type { SubjectShare } from "../pool/shares.js";

/**
 * The shares that no pass does without come first. Without a limit the others follow, the longest first,
 * so that the gate ends early. With one, they get their turns as far as the time reaches, in an order that
 * the seed decides, so that successive gates cover them all. Those whose waits alone outlast the limit come last.
 */
export function arrangeTurns(
  given: readonly SubjectShare[],
  { limitMs, seed }: { readonly limitMs: number | undefined; readonly seed: number },
): readonly SubjectShare[] {
  const shares = given.map((share) => {
    const actions = listActions(share);
    return { ...share, usualMs: estimateDuration([{ actions }]), leastMs: sumSleeps(actions) };
  });
  const [essential, others] = partition(shares, ({ isEssential }) => isEssential === true);
  if (limitMs === undefined) return [...essential, ...sortBy(others, [({ usualMs }) => -usualMs])];

  // A workload without any whole walk would not be tested.
  const firsts = uniqBy([...essential, ...others].filter(nameWorkload), nameWorkload);
  const [needed, optional] = partition(others, (share) => firsts.includes(share));
  const drawn = shuffle(optional, createDraw(seed, 0, "turns"), "order");
  const inOrder = partition(drawn, ({ leastMs }) => leastMs < limitMs).flat();
  return [...essential, ...needed, ...inOrder.map((share) => ({ ...share, isOptional: true }))];
}

/** The workload that a turn of the share tests. A kept walk and a measurement stand for none. */
const nameWorkload = (share: SubjectShare): string | undefined =>
  "own" in share && !share.onlyMeasures ? share.resolved.test.workload.name : undefined;

/** The instructions of the walk that a pass needs. Other shares than mixes have none that are known before. */
function listActions(share: SubjectShare): readonly Instruction[] {
  if (!("own" in share)) return [];
  const request = { number: 0, purpose: "situation", isShort: share.hasShortWalk } as const;
  return drawTrial(share.resolved, share.own, request).actions;
}

const sumSleeps = (actions: readonly Instruction[]): number =>
  sumBy(actions, (one) => (one.kind === "sleep" ? one.ms : 0));
