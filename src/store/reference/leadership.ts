/** Which node leads a cluster, according to the health replies of the nodes. */

import { isObject } from "../../../checker/base/json.js";
import type { Json } from "../../../checker/history/event.js";

/** Reads from a node's health reply the term in which it leads. Null if it is not a leader. */
export function leaderTerm(health: Json): number | null {
  if (!isObject(health)) return null;
  const { role, term } = health;
  return role === "leader" && typeof term === "number" ? term : null;
}

/**
 * Returns the leader with the latest term, or null if no node leads. Several nodes may claim to
 * lead, because a deposed leader may not have learned of its successor yet.
 */
export function latestLeader(
  nodes: readonly { readonly name: string; readonly term: number | null }[],
): string | null {
  const leaders = nodes.flatMap(({ name, term }) => (term === null ? [] : [{ name, term }]));
  return leaders.toSorted((a, b) => b.term - a.term)[0]?.name ?? null;
}
