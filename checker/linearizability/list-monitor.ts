/**
 * Decides append-only lists of distinct elements. The reads show the order of the appends, which
 * must agree with real time. O(n log n), plus the total length of the lists.
 *
 * Each operation gets a rank: the append of the i-th element comes before the reads that return i
 * elements, and after those that return fewer. Appends that no read returned come last. A legal
 * order exists exactly if no operation ended before another one with a lower rank began.
 */

import { canonical, Interner } from "../history/canonical.js";
import { endOf, type Operation } from "../history/operation.js";
import { isInOrder, type Ranked } from "./elements.js";
import { isArray } from "../base/json.js";
import type { MonitorAnswer } from "./monitor-answer.js";

export function checkList(operations: readonly Operation[]): MonitorAnswer {
  const reads = operations.filter(({ f, type }) => f === "read" && type === "ok");
  const lists = reads.map(({ result }) => (isArray(result) ? result : []).map(canonical));
  const longest = lists.reduce<readonly string[]>(
    (most, list) => (list.length > most.length ? list : most),
    [],
  );

  // Every list must be a beginning of the longest one.
  if (lists.some((list) => list.some((element, i) => element !== longest[i]))) return "invalid";
  const placeOf = new Map(longest.map((element, i) => [element, 2 * i + 1]));
  if (placeOf.size < longest.length) return "declined";

  const placed: Ranked[] = [];
  const add = (op: Operation, rank: number): void => {
    placed.push({ start: op.invoked, end: endOf(op), low: rank, high: rank });
  };

  const appended = new Set<string>();
  for (const op of operations) {
    if (op.f !== "append") continue;
    const element = canonical(op.value);
    if (appended.has(element)) return "declined";
    appended.add(element);
    const place = placeOf.get(element);
    // Appends with an unknown outcome that no read returned are ignored.
    if (place !== undefined || op.type === "ok") add(op, place ?? 2 * longest.length + 1);
  }
  if (longest.some((element) => !appended.has(element))) return "invalid";

  for (const [i, op] of reads.entries()) add(op, 2 * lists[i]!.length);
  return isInOrder(placed) ? "valid" : "invalid";
}

/**
 * Decides a set to which distinct elements are added, and which is read as a whole. Each read must
 * contain all smaller ones, and an addition ranks directly before the smallest read that contains
 * it.
 */
export function checkGrowingSet(operations: readonly Operation[]): MonitorAnswer {
  const elements = new Interner();
  const adds = operations.filter(({ f }) => f !== "read");
  const isNewElement = (op: Operation, i: number): boolean =>
    op.f === "add" && op.result !== false && elements.intern(op.value) >= i;
  if (!adds.every(isNewElement)) return "declined";

  const reads = operations
    .filter(({ f, type }) => f === "read" && type === "ok")
    .map((op) => ({ op, members: isArray(op.result) ? op.result : [] }))
    .sort((a, b) => a.members.length - b.members.length);

  // `seen` counts the elements of all reads so far. A read with fewer lacks one of a smaller read.
  const ranks = new Float64Array(adds.length).fill(Number.POSITIVE_INFINITY);
  const lastRead = new Int32Array(adds.length).fill(-1);
  let seen = 0;
  for (const [read, { members }] of reads.entries()) {
    for (const member of members) {
      const element = elements.find(member);
      if (element === -1 || lastRead[element] === read) return "invalid";

      if (lastRead[element] === -1) {
        ranks[element] = members.length - 0.5;
        seen++;
      }
      lastRead[element] = read;
    }
    if (seen > members.length) return "invalid";
  }

  const rank = (op: Operation, at: number): Ranked => ({
    start: op.invoked,
    end: endOf(op),
    low: at,
    high: at,
  });
  const ranked = [
    ...adds.map((op, i) => rank(op, ranks[i]!)),
    ...reads.map(({ op, members }) => rank(op, members.length)),
  ];
  return isInOrder(ranked) ? "valid" : "invalid";
}
