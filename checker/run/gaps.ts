/**
 * A *gap* is a time in which operations waited and none succeeded. A *standstill* is a gap in which no
 * node served. Both are evidence for the waits of `waits.ts`.
 */

import { once } from "es-toolkit";
import { addTo, countAtMost } from "../base/lists.js";
import { sortNumbers } from "../quantile.js";
import { ABORTED, REJECTED, SERVED } from "./latency.js";
import type { TimeRange } from "./performance-details.js";
import type { Samples } from "./samples.js";

/** A time in which operations waited and none succeeded. */
export interface Gap extends TimeRange {
  /** Whether an operation failed during the gap. */
  readonly hasFailure: boolean;
  /** Whether the gap lasts until the last operation ends, so that no success closes it. */
  readonly isOpen: boolean;
}

/**
 * The gaps between the successes among `rows`, ascending. A gap begins with the success before it
 * or, if all clients were idle then, with the next operation. A compare-and-set that finds another
 * value is neither a success nor a wait.
 *
 * `rows` must be in order of invocation. `isOwn` is false for an operation that is not measured
 * itself, and is among the rows only because it kept measured operations from being sent.
 * Nearly every success ends a gap, so `isWanted` can choose the few that are kept. It is called with
 * each of them in order.
 */
export function findGaps(
  samples: Samples,
  rows: readonly number[],
  isOwn: (row: number) => boolean,
  isWanted: (gap: Gap) => boolean = () => true,
): Gap[] {
  const { startMs, endMs, outcome } = samples;
  const waiting = rows.filter((row) => outcome[row] !== REJECTED || !isOwn(row));
  const successesMs: number[] = [];
  const failuresMs: number[] = [];
  let lastMs = 0;
  for (let i = 0; i < waiting.length; i++) {
    const row = waiting[i]!;
    lastMs = Math.max(lastMs, endMs[row]!);
    if (isOwn(row)) (outcome[row] === SERVED ? successesMs : failuresMs).push(endMs[row]!);
  }
  const successes = sortNumbers(successesMs);
  const failures = sortNumbers(failuresMs);

  // Gap i ends with success i, and the last gap ends with the last operation. `first` is the
  // position in `waiting` of the earliest operation that had not ended by the previous success, and
  // `failed` counts the failures until then.
  const gaps: Gap[] = [];
  let first = 0;
  let failed = 0;
  for (let i = 0; i <= successes.length; i++) {
    // Before the first success, -1 precedes all times.
    const previous = i === 0 ? -1 : successes[i - 1]!;
    const isOpen = i === successes.length;
    const toMs = isOpen ? lastMs : successes[i]!;
    while (first < waiting.length && endMs[waiting[first]!]! <= previous) first++;
    while (failed < failures.length && failures[failed]! <= previous) failed++;

    // If no operation is left, the gap is empty.
    const fromMs = Math.max(previous, first < waiting.length ? startMs[waiting[first]!]! : toMs);
    const hasFailure = failed < failures.length && failures[failed]! <= toMs;
    const gap = { fromMs, toMs, hasFailure, isOpen };
    if (toMs > fromMs && isWanted(gap)) gaps.push(gap);
  }
  return gaps;
}

/**
 * Returns the gaps in which no node served. Not every gap is one: clients that wait at a dead
 * node leave a gap too, although the other nodes would answer.
 *
 * A node counts as *serving* from a success until one of its operations fails. A gap is a standstill
 * in four cases:
 *
 * 1. An operation fails in the gap, and no serving node is left.
 * 2. The gap lasts at least `stallMs`. A database may hold operations without failing them, for
 *    example during an election. This case does not apply if the gap is ended by a serving node
 *    that has kept nobody waiting for that long, or if no client asked the serving nodes.
 * 3. The gap overlaps one of the `blackouts`, in which no node ran, whether it was asked or not.
 * 4. Operations are aborted in the gap for at least `stallMs`. Nobody has won those conflicts.
 *
 * `rows` must be in order of invocation. The results may overlap.
 */
export function findStandstills(
  samples: Samples,
  rows: readonly number[],
  {
    node,
    stallMs,
    hasFixedNodes,
    blackouts,
  }: {
    /** The node of each row. */
    readonly node: ArrayLike<number>;
    /**
     * Whether no request follows a leader to another node, so that the history shows which nodes
     * were asked.
     */
    readonly hasFixedNodes: boolean;
    readonly stallMs: number;
    readonly blackouts: readonly TimeRange[];
  },
): Gap[] {
  const { startMs, endMs, outcome } = samples;

  // A rejection or a lost conflict is an answer of a working database, so it is no failure. But if
  // it was held for long, its client has waited like any other.
  const isDecisive = (row: number) => outcome[row] !== REJECTED && outcome[row] !== ABORTED;
  const asked = rows.filter((row) => isDecisive(row) || endMs[row]! - startMs[row]! >= stallMs);
  const isLong = (gap: Gap): boolean => lengthOf(gap) >= stallMs && !gap.isOpen;
  const isServed = (row: number): boolean => outcome[row] === SERVED;

  // Most histories have no long gap and no failure, and then need none of these.
  const groupByNode = once(() => groupRows(asked, (row) => node[row] ?? null));
  const listStallEnds = once(() => {
    // These are the times at which a single node answered after a long gap of its own.
    const stalls = [...groupByNode().values()].flatMap((nodeRows) =>
      findGaps(samples, nodeRows, isDecisive, isLong),
    );
    return new Set(stalls.map(({ toMs }) => toMs));
  });
  const sortByEnd = once(() =>
    asked
      .filter(isDecisive)
      .sort((a, b) => endMs[a]! - endMs[b]! || Number(isServed(a)) - Number(isServed(b))),
  );

  // Replay the answers in the order of their arrival, to know which nodes serve in each gap. This
  // advances to the success at `toMs`, and returns whether a node stopped serving on the way.
  const serving = new Set<number>();
  let next = 0;
  const replayUntil = (toMs: number): boolean => {
    const byEnd = sortByEnd();
    let hasLostNode = false;
    for (; next < byEnd.length; next++) {
      const row = byEnd[next]!;
      if (!isServed(row)) hasLostNode = serving.delete(node[row]!) || hasLostNode;
      else if (endMs[row]! < toMs) serving.add(node[row]!);
      else break;
    }
    return hasLostNode;
  };

  let lastGapMs: number | null = null;
  const standstills = findGaps(samples, asked, isDecisive, (gap) => {
    const previousGapMs = lastGapMs;
    lastGapMs = gap.toMs;
    const isBlackout = blackouts.some(({ fromMs, toMs }) => fromMs < gap.toMs && gap.fromMs < toMs);
    if (!gap.hasFailure && !isLong(gap)) return isBlackout;

    if (previousGapMs !== null) replayUntil(previousGapMs);
    const hasLostNode = replayUntil(gap.toMs);

    // Whether the gap says anything about the serving nodes. It does not if nobody asked them.
    const isWaiting = (row: number) => startMs[row]! < gap.toMs && endMs[row]! > gap.fromMs;
    const wasTested = (): boolean =>
      !hasFixedNodes ||
      hasLostNode ||
      serving.size === 0 ||
      [...serving].some((one) => groupByNode().get(one)?.some(isWaiting) ?? true);
    const isEndedByPromptNode = (): boolean =>
      !listStallEnds().has(gap.toMs) && serving.has(node[sortByEnd()[next]!]!);
    const hasStalled = isLong(gap) && !isEndedByPromptNode() && wasTested();
    if (hasStalled) serving.clear();
    return hasStalled || isBlackout || (gap.hasFailure && serving.size === 0);
  });

  const abortsMs = sortNumbers(
    rows.filter((row) => outcome[row] === ABORTED).map((row) => endMs[row]!),
  );
  if (abortsMs.length === 0) return standstills;

  const livelocks = findGaps(samples, rows, () => true).filter(({ fromMs, toMs }) => {
    const within = abortsMs.slice(countAtMost(abortsMs, fromMs), countAtMost(abortsMs, toMs));
    return within.length > 0 && within.at(-1)! - within[0]! >= stallMs;
  });
  return [...standstills, ...livelocks];
}

export const lengthOf = ({ fromMs, toMs }: TimeRange): number => toMs - fromMs;

/** The time that is in both lists, which are ascending and disjoint. */
export function intersectRanges(a: readonly TimeRange[], b: readonly TimeRange[]): TimeRange[] {
  const common: TimeRange[] = [];
  let i = 0;
  let j = 0;
  while (i < a.length && j < b.length) {
    const fromMs = Math.max(a[i]!.fromMs, b[j]!.fromMs);
    const toMs = Math.min(a[i]!.toMs, b[j]!.toMs);
    if (toMs > fromMs) common.push({ fromMs, toMs });

    // The range that ends first overlaps nothing else.
    if (a[i]!.toMs < b[j]!.toMs) i++;
    else j++;
  }
  return common;
}

/** Groups the rows by a key. Rows without a key are left out. */
export function groupRows<Row, Key>(
  rows: readonly Row[],
  keyOf: (row: Row) => Key | undefined,
): Map<Key, Row[]> {
  const groups = new Map<Key, Row[]>();
  for (const row of rows) {
    const key = keyOf(row);
    if (key !== undefined) addTo(groups, key, row);
  }
  return groups;
}
