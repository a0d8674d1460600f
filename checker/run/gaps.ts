/**
 * Finds the times in which operations waited and none succeeded, and those of them in which the
 * database was unavailable.
 */

import { addTo, countAtMost } from "../base/lists.js";
import { sortNumbers } from "../quantile.js";
import { ABORTED, REJECTED, SERVED } from "./latency.js";
import type { TimeRange } from "./performance-details.js";
import type { Samples } from "./samples.js";

export interface Gap extends TimeRange {
  /** Whether an operation failed in it, and whether no success ends it. */
  readonly hasFailure: boolean;
  readonly isOpen: boolean;
}

/**
 * The gaps between the successes among `rows`, ascending. A gap begins with the success before it
 * or, if all clients were idle then, with the next operation. A compare-and-set that finds another
 * value is neither a success nor a wait.
 *
 * `rows`: in order of invocation. `isOwn`: false for an operation that only kept others from being
 * sent.
 */
export function findGaps(
  samples: Samples,
  rows: readonly number[],
  isOwn: (row: number) => boolean,
): Gap[] {
  const { startMs, endMs, outcome } = samples;
  const waiting = rows.filter((row) => !isOwn(row) || outcome[row] !== REJECTED);
  const listEnds = (isServed: boolean) =>
    sortNumbers(
      waiting
        .filter((row) => isOwn(row) && (outcome[row] === SERVED) === isServed)
        .map((row) => endMs[row]!),
    );
  const successes = listEnds(true);
  const failures = listEnds(false);
  const lastMs = waiting.reduce((ms, row) => Math.max(ms, endMs[row]!), 0);
  const gaps: Gap[] = [];
  for (let i = 0, first = 0; i <= successes.length; i++) {
    const previous = successes[i - 1] ?? -1;
    const toMs = successes[i] ?? lastMs;
    while (first < waiting.length && endMs[waiting[first]!]! <= previous) first++;
    const fromMs = Math.max(previous, startMs[waiting[first] ?? -1] ?? toMs);
    const hasFailure = countAtMost(failures, toMs) > countAtMost(failures, previous);
    if (toMs > fromMs) gaps.push({ fromMs, toMs, hasFailure, isOpen: i === successes.length });
  }
  return gaps;
}

/**
 * The gaps in which no node served. Clients that wait at a dead node leave gaps too, while the
 * other nodes would answer.
 *
 * A node serves from a success until one of its operations fails. A gap is an outage if the last
 * serving node fails in it. A database may also hold operations without failing them, for example
 * during an election. So a gap of `stallMs` is an outage too, unless a serving node ends it, and
 * has kept nobody waiting for that long. Nor is a gap in which the serving nodes were not asked.
 *
 * `rows`: in order of invocation. `node`: the node of each row. `hasFixedNodes`: no request follows
 * a leader to another node, so the history shows which nodes were asked.
 */
export function findOutages(
  samples: Samples,
  rows: readonly number[],
  {
    node,
    stallMs,
    hasFixedNodes,
  }: {
    readonly node: ArrayLike<number>;
    readonly hasFixedNodes: boolean;
    readonly stallMs: number;
  },
): Gap[] {
  const { startMs, endMs, outcome } = samples;
  // To lose a conflict is an answer of a working database.
  const asked = rows.filter((row) => outcome[row] !== REJECTED && outcome[row] !== ABORTED);
  const byNode = groupRows(asked, (row) => node[row] ?? null);
  const isLong = (gap: Gap): boolean => lengthOf(gap) >= stallMs && !gap.isOpen;
  const stalls = [...byNode.values()].flatMap((own) =>
    findGaps(samples, own, () => true).filter(isLong),
  );
  const stallEnds = new Set(stalls.map(({ toMs }) => toMs));
  const isServed = (row: number): boolean => outcome[row] === SERVED;
  const byEnd = asked.toSorted(
    (a, b) => endMs[a]! - endMs[b]! || Number(isServed(a)) - Number(isServed(b)),
  );
  const serving = new Set<number>();
  let next = 0;
  return findGaps(samples, asked, () => true).filter((gap) => {
    let hasLostNode = false;
    // This stops at the success that ends the gap.
    for (; next < byEnd.length; next++) {
      const row = byEnd[next]!;
      if (!isServed(row)) hasLostNode = serving.delete(node[row]!) || hasLostNode;
      else if (endMs[row]! < gap.toMs) serving.add(node[row]!);
      else break;
    }

    const isWaiting = (row: number) => startMs[row]! < gap.toMs && endMs[row]! > gap.fromMs;
    const wasTested = (): boolean =>
      !hasFixedNodes ||
      hasLostNode ||
      serving.size === 0 ||
      [...serving].some((one) => byNode.get(one)?.some(isWaiting) ?? true);
    const hasStalled =
      isLong(gap) && (stallEnds.has(gap.toMs) || !serving.has(node[byEnd[next]!]!)) && wasTested();
    if (hasStalled) serving.clear();
    return hasStalled || (gap.hasFailure && serving.size === 0);
  });
}

export const lengthOf = ({ fromMs, toMs }: TimeRange): number => toMs - fromMs;

/** The time that is in both lists, which are ascending and disjoint. */
export function intersectRanges(a: readonly TimeRange[], b: readonly TimeRange[]): TimeRange[] {
  const common: TimeRange[] = [];
  for (let i = 0, j = 0; i < a.length && j < b.length; a[i]!.toMs < b[j]!.toMs ? i++ : j++) {
    const range = {
      fromMs: Math.max(a[i]!.fromMs, b[j]!.fromMs),
      toMs: Math.min(a[i]!.toMs, b[j]!.toMs),
    };
    if (range.toMs > range.fromMs) common.push(range);
  }
  return common;
}

/** Rows without a key are left out. */
export function groupRows<Key>(
  rows: readonly number[],
  keyOf: (row: number) => Key | undefined,
): Map<Key, number[]> {
  const groups = new Map<Key, number[]>();
  for (const row of rows) if (keyOf(row) !== undefined) addTo(groups, keyOf(row)!, row);
  return groups;
}
