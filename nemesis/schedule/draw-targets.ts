/** Draws the nodes or links that a fault hits. Pure. */

import { majorityOf } from "../../checker/base/quorum.js";
import type { DrawContext } from "../fault-definition.js";
import type { LinkName, NodeSelector } from "../system.js";
import { interpolateInteger, pickOne, shuffle } from "./draw.js";
import { minorityOf } from "./grudge.js";

/** The share of the faults that hit the leader, if the system names one. */
const LEADER_SHARE = 0.4;
/** The share of the other faults that hit a minority instead of one node, if the kind allows it. */
const MINORITY_SHARE = 0.3;
/** The share of the other faults that hit a majority, if the kind allows it. */
const MAJORITY_SHARE = 0.1;

/**
 * Draws the leader, or at most so many nodes. Avoids the nodes that another fault stops, unless
 * that fault stops all nodes.
 */
export function drawNodes(
  { nodes, hasLeader, stopped, pick }: DrawContext,
  atMost: "one" | "minority" | "majority",
): NodeSelector {
  // If other nodes are stopped, the leader may be among them.
  if (hasLeader && stopped.length === 0 && pick("leader") < LEADER_SHARE) return "leader";

  const running = stopped === "leader" ? nodes : nodes.filter((node) => !stopped.includes(node));
  const order = shuffle(running.length === 0 ? nodes : running, pick, "who");
  const share = pick("what");
  if (atMost === "majority" && share >= 1 - MAJORITY_SHARE) {
    return order.slice(0, majorityOf(nodes.length));
  }
  if (atMost === "one" || share >= MINORITY_SHARE) return order.slice(0, 1);
  return order.slice(0, interpolateInteger(1, Math.max(1, minorityOf(nodes.length)), pick("size")));
}

/**
 * All links of one node (half of the faults), only its outgoing ones (a quarter), or all links
 * between nodes. Never links of clients.
 */
export function drawLinks({ nodes, pick }: DrawContext): readonly LinkName[] {
  const node = pickOne(nodes, pick("node"));
  const what = pick("what");
  const links = nodes.flatMap((from) =>
    nodes.filter((to) => to !== from).map((to) => ({ from, to })),
  );
  const hitsAllLinks = what >= 0.75;
  if (hitsAllLinks) return links;

  const includesIncoming = what < 0.5;
  return links.filter(({ from, to }) => from === node || (includesIncoming && to === node));
}
