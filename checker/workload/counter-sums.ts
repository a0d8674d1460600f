/** Finds reads of a counter that lie within their bounds, but are no sum of its additions. */

import { endOf, type Operation } from "../history/operation.js";
import type { Untested } from "../untested.js";
import { completionOf } from "./evidence.js";

/** A set of integers, as ascending ranges that do not touch. Most sets of sums are one range. */
type Ranges = readonly (readonly [least: number, most: number])[];

/** More ranges than this are replaced by one that covers them. */
const RANGES_MAX = 256;
/** The ranges that may be built for any history, and in addition for each of its operations. */
const STEPS_MIN = 1_000_000;
const STEPS_PER_OPERATION = 20;

/** What a pass leaves open if some reads were not decided. */
export const UNDECIDED_SUMS: Untested = {
  what: ["whether each read is a sum of whole additions"],
  why: "the amounts are fractions, or have too many sums",
};

export interface CheckedSums {
  /** The first read that is no possible sum, or null. */
  readonly wrong: Operation | null;
  /** Whether every read was decided. If not, some were only held against their bounds. */
  readonly isComplete: boolean;
}

/**
 * A read must be the sum of the additions that completed before it began, and of some of the others
 * that began before it ended. Both lists are in the order of their invocations. `adds` has no
 * failed ones, and `reads` only successful ones that are within their bounds. With `mayLag`,
 * a read need not have any addition.
 */
export function checkSums(
  adds: readonly Operation[],
  reads: readonly Operation[],
  { mayLag = false } = {},
): CheckedSums {
  const amounts = adds.map(({ value }) => Number(value));
  if (!amounts.every(Number.isInteger)) return { wrong: null, isComplete: false };

  // All sums are counted in the greatest common divisor, so that they leave few gaps.
  const unit = amounts.reduce(findDivisor, 0) || 1;
  const largest = amounts.reduce((most, amount) => Math.max(most, Math.abs(amount) / unit), 0);
  let stepsLeft = STEPS_MIN + STEPS_PER_OPERATION * (adds.length + reads.length);
  let isComplete = true;
  const widen = (sums: Ranges, add: number): Ranges => {
    const wider = addOptional(sums, amounts[add]! / unit);
    stepsLeft -= wider.length;
    if (wider.length <= RANGES_MAX) return wider;
    isComplete = false;
    return [[wider[0]![0], wider.at(-1)![1]]];
  };

  // Each addition that began before the current read is in one of these.
  let certain = 0;
  let ofUnknown: Ranges = [[0, 0]];
  let running: number[] = [];
  let next = 0;

  for (const read of reads) {
    if (!Number.isInteger(Number(read.result) / unit)) return { wrong: read, isComplete };

    // A range that is as wide as any addition stays without gaps, so the bounds say everything.
    const [least, most] = ofUnknown[0]!;
    if (ofUnknown.length === 1 && most - least + 1 >= largest) continue;
    isComplete &&= stepsLeft > 0;
    if (stepsLeft <= 0) continue;

    for (; (adds[next]?.invoked ?? Infinity) < read.invoked; next++) {
      if (adds[next]!.type === "ok" && !mayLag) running.push(next);
      else ofUnknown = widen(ofUnknown, next);
    }
    const hasEnded = (add: number): boolean => endOf(adds[add]!) < read.invoked;
    for (const add of running) if (hasEnded(add)) certain += amounts[add]!;
    running = running.filter((add) => !hasEnded(add));

    let sums = running.reduce(widen, ofUnknown);
    for (let add = next; (adds[add]?.invoked ?? Infinity) < completionOf(read); add++) {
      sums = widen(sums, add);
    }
    const rest = (Number(read.result) - certain) / unit;
    if (!sums.some(([low, high]) => low <= rest && rest <= high)) {
      return { wrong: read, isComplete };
    }
  }
  return { wrong: null, isComplete };
}

const findDivisor = (a: number, b: number): number =>
  b === 0 ? Math.abs(a) : findDivisor(b, a % b);

/** The sums with and without one more amount. */
function addOptional(sums: Ranges, amount: number): Ranges {
  const merged: [least: number, most: number][] = [];
  let without = 0;
  let shifted = 0;
  while (without < sums.length || shifted < sums.length) {
    const isShifted = (sums[shifted]?.[0] ?? Infinity) + amount < (sums[without]?.[0] ?? Infinity);
    const range = sums[isShifted ? shifted++ : without++]!;
    const least = range[0] + (isShifted ? amount : 0);
    const most = range[1] + (isShifted ? amount : 0);

    const previous = merged.at(-1);
    if (previous === undefined || least > previous[1] + 1) merged.push([least, most]);
    else previous[1] = Math.max(previous[1], most);
  }
  return merged;
}
