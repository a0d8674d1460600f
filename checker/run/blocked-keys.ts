/** Finds the outages in which keys stayed blocked although most nodes were there. That fails no test by itself. */

import { maxBy, sumBy, uniqBy } from "es-toolkit";
import { majorityOf } from "../base/quorum.js";
import { formatCount, formatDuration, formatList } from "../base/text.js";
import type { History } from "../history/operation.js";
import { listOutages, type Outage } from "./outages.js";
import type { RunRecord } from "./run-record.js";

/** The longest of those waits, and how many there were. */
export interface BlockedKeys {
  readonly outages: number;
  readonly keys: number;
  readonly ms: number;
  /** Such as "n1 was cut off". */
  readonly during: string;
}

/** Returns undefined if there was no such outage, or the definition says that keys stay blocked. */
export function findBlockedKeys(history: History, record: RunRecord): BlockedKeys | undefined {
  if (record.failover?.state === "never") return undefined;

  const outages = listOutages(history);
  const hasMajority = (outage: Outage, atMs: number): boolean => {
    const open = outages.filter(({ fromMs, toMs }) => fromMs <= atMs && atMs < toMs);
    const away = new Set([outage, ...open].flatMap(({ nodes }) => nodes));
    return record.nodes.length - away.size >= majorityOf(record.nodes.length);
  };

  const waits = outages
    .map((outage) => ({ outage, ...findLastProbes(outage) }))
    .filter(({ outage, blocked, toMs }) => blocked.length > 0 && hasMajority(outage, toMs));
  // A node may be cut off and paused at once, which are two outages with the same probes.
  return joinBlockedKeys(
    uniqBy(waits, ({ toMs }) => toMs).map(({ outage: { nodes, how, fromMs }, blocked, toMs }) => ({
      outages: 1,
      keys: blocked.length,
      ms: Math.floor(toMs - fromMs),
      during: `${formatList(nodes)} ${nodes.length === 1 ? "was" : "were"} ${how}`,
    })),
  );
}

const findLastProbes = ({ keys, probedMs, lastKeys }: Outage) =>
  lastKeys.findLast(({ kind }) => kind === "write") ?? { blocked: keys.blocked, toMs: probedMs };

export function joinBlockedKeys(all: readonly BlockedKeys[]): BlockedKeys | undefined {
  const longest = maxBy(all, ({ ms }) => ms);
  return longest && { ...longest, outages: sumBy(all, ({ outages }) => outages) };
}

/** Such as `16 keys stayed blocked for 12 s while n1 was cut off, although the other nodes were a majority.` */
export function describeBlockedKeys({ outages, keys, ms, during }: BlockedKeys): string {
  const others = outages === 1 ? "" : ` That was the longest of ${outages} such outages.`;
  return `${formatCount(keys, "key")} stayed blocked for ${formatDuration(ms)} while ${during}, although the other nodes were a majority.${others}`;
}
