/**
 * The ring view: which nodes are on the ring, and how far a change of it has progressed. Every node
 * keeps the latest view.
 *
 * A change has four steps, each with a view of its own. A step begins when all nodes have completed
 * the previous one, so two nodes are never more than one step apart, and every read quorum of one
 * step overlaps every write quorum of the next:
 *
 *     step      reads ask the   writes need a quorum of   a node has completed it when
 *     spread    old replicas    the old and the new       no write from before the step is pending
 *     move      old replicas    the old and the new       the new replicas have all of its keys
 *     turn      new replicas    the old and the new       no read from before the step is pending
 *     stable    new replicas    the new replicas          it holds only its own keys
 */

import { isArray, isCount, isObject } from "../../../../../checker/base/json.js";
import type { Json, NodeName } from "../protocol/wire.js";

const STEPS = ["stable", "spread", "move", "turn"] as const;
type RingStep = (typeof STEPS)[number];

export type RingView = {
  /** Version of the view: the greater one is later. */
  readonly at: number;
  readonly step: RingStep;
  readonly nodes: readonly NodeName[];
  /** The nodes after the change; null if there is no change in progress. */
  readonly next: readonly NodeName[] | null;
};

export const initialView = (nodes: readonly NodeName[]): RingView => ({
  at: 0,
  step: "stable",
  nodes: nodes.toSorted(),
  next: null,
});

/** The view of the first step of a change. */
export function startChange({ at: version, nodes }: RingView, next: readonly NodeName[]): RingView {
  return { at: version + 1, step: "spread", nodes, next: next.toSorted() };
}

/** The view of the next step; null if no change is in progress. */
export function nextView({ at: version, step, nodes, next }: RingView): RingView | null {
  if (next === null) return null;
  if (step === "turn") return { at: version + 1, step: "stable", nodes: next, next: null };
  return { at: version + 1, step: step === "spread" ? "move" : "turn", nodes, next };
}

const areNames = (json: Json | undefined): boolean =>
  isArray(json) && json.length > 0 && json.every((name) => typeof name === "string");

export function isRingView(json: Json | undefined): json is RingView {
  return (
    isObject(json) &&
    isCount(json["at"]) &&
    STEPS.some((step) => step === json["step"]) &&
    areNames(json["nodes"]) &&
    (json["step"] === "stable" ? json["next"] === null : areNames(json["next"]))
  );
}
