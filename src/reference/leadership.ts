/** Which node leads a cluster, according to the health replies of the nodes. */

import type { Json } from "../../checker/history/event.js";
import { isObject } from "../../checker/base/json.js";

/** The term in which the node leads, from its health reply; null: it is not a leader. */
export function leaderTerm(health: Json): number | null {
  if (!isObject(health)) return null;
  const { role, term } = health;
  return role === "leader" && typeof term === "number" ? term : null;
}

/**
 * The leader with the latest term, since a deposed leader may not know yet; null: no node leads.
 */
export function latestLeader(
  nodes: readonly { readonly name: string; readonly term: number | null }[],
): string | null {
  const leaders = nodes.flatMap(({ name, term }) => (term === null ? [] : [{ name, term }]));
  return leaders.toSorted((a, b) => b.term - a.term)[0]?.name ?? null;
}
