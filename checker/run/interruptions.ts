/** Counts what real clusters meet, and outages alone do not show: silent failures, and interrupted catch-ups. */

import type { History } from "../history/operation.js";
import type { ObservedOutage } from "./outages.js";
import { fieldsOf } from "./run-record.js";

/** The faults whose nodes vanished, and were measured to be silent. */
export const countSilences = ({ faults }: History): number =>
  faults.filter(({ phase, value }) => phase === "end" && fieldsOf(value)["wasSilent"] === true)
    .length;

/**
 * The faults that took away a node or its source while the link between them held the rest of a catch-up.
 * Only a node that had missed acknowledged writes in its latest outage counts as behind.
 */
export function countInterruptedCatchUps(
  { faults }: History,
  outages: readonly ObservedOutage[],
): number {
  const interruptions = faults.flatMap(({ phase, index, value }) => {
    const { to: node } = fieldsOf(fieldsOf(value)["interrupts"]);
    return phase === "begin" && typeof node === "string" ? [{ node, index }] : [];
  });
  return interruptions.filter(({ node, index }) => {
    const latest = outages.findLast(({ nodes, to }) => nodes.includes(node) && to < index);
    return latest !== undefined && latest.missed.length > 0;
  }).length;
}
