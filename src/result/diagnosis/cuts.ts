/** Summarizes the links of a partition as cuts between groups of nodes. */

import { addTo } from "../../../checker/base/lists.js";

/** The links between two groups. At least one of their two directions was cut. */
export interface Cut {
  /** The smaller group, so that "cannot send" and "cannot receive" differ only in their arrows. */
  readonly left: readonly string[];
  readonly right: readonly string[];
  /** Whether messages from the left group got through, and whether messages to that group did. */
  readonly canSend: boolean;
  readonly canReceive: boolean;
}

interface Link {
  readonly from: string;
  readonly to: string;
}

/**
 * Summarizes the directed links that were cut as a few pairs of groups. The pairs imply no cut of
 * any other link.
 */
export function groupCuts(links: readonly Link[]): readonly Cut[] {
  const nameLink = (from: string, to: string): string => JSON.stringify([from, to]);
  const cut = new Set(links.map(({ from, to }) => nameLink(from, to)));
  const isCutBothWays = ({ from, to }: Link): boolean => cut.has(nameLink(to, from));

  // A cut in both directions is found from both of its sides, and shown once.
  const shown = new Set<string>();
  const bothWays: Cut[] = [];
  for (const { senders, receivers } of groupSenders(links.filter(isCutBothWays))) {
    const pairs = senders.flatMap((from) => receivers.map((to) => ({ from, to })));
    if (pairs.every(({ from, to }) => shown.has(nameLink(from, to)))) continue;

    for (const { from, to } of pairs) shown.add(nameLink(to, from));
    bothWays.push({ left: senders, right: receivers, canSend: false, canReceive: false });
  }

  const oneWay = groupSenders(links.filter((link) => !isCutBothWays(link))).map(
    ({ senders, receivers }): Cut =>
      senders.length <= receivers.length
        ? { left: senders, right: receivers, canSend: false, canReceive: true }
        : { left: receivers, right: senders, canSend: true, canReceive: false },
  );
  return [...bothWays, ...oneWay];
}

/** Groups the senders that have the same receivers. The smallest group comes first. */
function groupSenders(links: readonly Link[]) {
  const receiversOf = new Map<string, string[]>();
  for (const { from, to } of links) addTo(receiversOf, from, to);

  const sendersTo = new Map<string, string[]>();
  for (const sender of [...receiversOf.keys()].sort()) {
    addTo(sendersTo, JSON.stringify(receiversOf.get(sender)!.sort()), sender);
  }
  return [...sendersTo.values()]
    .map((senders) => ({ senders, receivers: receiversOf.get(senders[0]!)! }))
    .sort((a, b) => a.senders.length - b.senders.length);
}
