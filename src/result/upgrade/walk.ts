/** Upgrades the text of a walk, as a regression test has it. */

/** In format 1, this line ends a walk that is repeated until each node has had the part of each other. */
export const FOR_EACH_NODE = "again for each node";

/** The lines of a walk in today's language, and how many turns of its nodes it gets. */
export function upgradeWalk(
  lines: readonly string[],
  nodes: readonly string[],
): { readonly lines: readonly string[]; readonly turns: number } {
  const kept = lines.filter((line) => line.trim() !== FOR_EACH_NODE);
  return { lines: kept, turns: kept.length < lines.length ? nodes.length : 1 };
}
