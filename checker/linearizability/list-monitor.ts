/**
 * Decides append-only lists of distinct elements. The reads show the order of the appends, which
 * must agree with real time. O(n log n), plus the total length of the lists.
 *
 * Each operation gets a rank: the append of the i-th element comes before the reads that return i
 * elements, and after those that return fewer. Appends that no read returned come last. A legal
 * order exists exactly if no operation ended before another one with a lower rank began.
 */

import { isArray } from "../base/json.js";
import { Interner } from "../history/canonical.js";
import type { Json } from "../history/event.js";
import { endOf, type Operation } from "../history/operation.js";
import { type ListView, viewResultList } from "../history/operation-columns.js";
import { isSameValue } from "../model/answer.js";
import { findDisorder, isInOrder, type Ranked } from "./elements.js";
import type { MonitorAnswer } from "./monitor-answer.js";

/** The rank of the append whose element has this index in the list. */
const rankOfAppend = (index: number): number => 2 * index + 1;
/** The rank of a read, which lies between those of its last element and of the next one. */
const rankOfRead = (length: number): number => 2 * length;

export function checkList(operations: readonly Operation[]): MonitorAnswer {
  const found = findWrongElements(operations);
  return typeof found === "string" ? found : "invalid";
}

/** For an illegal history of a list, returns a few elements to which its violation can be reduced. */
export function findWrongElements(
  operations: readonly Operation[],
): readonly Json[] | Exclude<MonitorAnswer, "invalid"> {
  const reads = operations.filter(({ f, type }) => f === "read" && type === "ok");
  const lists = reads.map((op): ListView => viewResultList(op) ?? []);
  const longest = lists.reduce((most, list) => (list.length > most.length ? list : most), []);
  const whole = Array.from({ length: longest.length }, (_, i) => longest.at(i)!);

  // Every list must be a beginning of the longest one.
  for (const list of lists) {
    for (let i = 0; i < list.length; i++) {
      if (!isSameValue(list.at(i)!, whole[i]!)) return [list.at(i)!, whole[i]!];
    }
  }

  // The elements of the longest list get the first numbers, so each number is an index in it.
  const elements = new Interner();
  const hasRepeatedElement = whole.some((element, i) => elements.intern(element) < i);
  if (hasRepeatedElement) return "declined";

  const placed: (Ranked & { readonly op: Operation })[] = [];
  const add = (op: Operation, rank: number): void => {
    placed.push({ op, start: op.invoked, end: endOf(op), low: rank, high: rank });
  };

  const isAppended = new Uint8Array(whole.length + operations.length);
  for (const op of operations) {
    if (op.f !== "append") continue;
    const element = elements.intern(op.value);
    if (isAppended[element] === 1) return "declined";
    isAppended[element] = 1;
    // Appends with an unknown outcome that no read returned are ignored.
    if (element < whole.length || op.type === "ok") {
      add(op, rankOfAppend(Math.min(element, whole.length)));
    }
  }
  const phantom = isAppended.subarray(0, whole.length).indexOf(0);
  if (phantom !== -1) return [whole[phantom]!];

  for (const [i, op] of reads.entries()) add(op, rankOfRead(lists[i]!.length));
  // The rank of a read rests on its last element, and on the first one that it lacks.
  const listElements = ({ f, value, result }: Operation): readonly Json[] => {
    if (f === "append") return [value];
    const length = isArray(result) ? result.length : 0;
    return whole.slice(Math.max(0, length - 1), length + 1);
  };
  return findDisorder(placed)?.flatMap(({ op }) => listElements(op)) ?? "valid";
}

const NEVER_READ = -1;

/**
 * Decides a set to which distinct elements are added, and which is read as a whole. Each read must
 * contain the elements of all smaller reads. A read ranks by its size, and an addition ranks
 * directly before the smallest read that contains its element, or last if no read does.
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

  // Go through the reads from the smallest to the largest. `seen` counts the distinct elements of
  // all reads so far, so a read with fewer members lacks an element of a smaller read.
  const ranks = new Float64Array(adds.length).fill(Number.POSITIVE_INFINITY);
  const lastRead = new Int32Array(adds.length).fill(NEVER_READ);
  let seen = 0;
  for (const [read, { members }] of reads.entries()) {
    for (const member of members) {
      const element = elements.find(member);
      const wasNeverAdded = element === -1;
      const isTwiceInRead = !wasNeverAdded && lastRead[element] === read;
      if (wasNeverAdded || isTwiceInRead) return "invalid";

      if (lastRead[element] === NEVER_READ) {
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
