/**
 * Checks that every read of a counter lies between the sums of the additions that it must and may
 * have seen.
 *
 * `counter` only grows; `pn-counter` also accepts negative amounts. The bounds are those of
 * Jepsen's counter checker, without failed additions and extended to both signs.
 */

import { countBelow } from "../base/lists.js";
import { formatCount, formatNumber } from "../base/text.js";
import type { Json } from "../history/event.js";
import { clientOf, endOf, type History, type Operation } from "../history/operation.js";
import { RETRY_HINT } from "../sentence.js";
import type { Untested } from "../untested.js";
import type { CheckResult } from "../verdict.js";
import { checkSums, UNDECIDED_SUMS } from "./counter-sums.js";
import {
  collectWitness,
  countOutcomes,
  listInvocations,
  locate,
  locateLongProof,
  SAMPLES_MAX,
  unknownVerdict,
  unsupportedHistory,
} from "./evidence.js";

/** A read, with the lowest and the highest value that it may return. */
interface CounterRead {
  readonly invoked: number;
  readonly completed: number;
  readonly low: number;
  readonly value: Json;
  readonly high: number;
  /**
   * The invocation of the earlier read that returned `low`, if that is more than the additions
   * require.
   */
  readonly after?: number;
}

export interface CounterDetails {
  readonly adds: { readonly ok: number; readonly info: number; readonly fail: number };
  readonly reads: number;
  readonly errorCount: number;
  readonly errors: readonly CounterRead[];
  /** The read that is furthest outside its bounds. */
  readonly worst: CounterRead | null;
}

/**
 * Checks `add` (value: a number) and `read` (ok result: a number, or null for an untouched
 * counter). The lower bound of a read is the sum of the positive additions that completed before it
 * began and the negative ones that began before it ended; the upper bound is the reverse. Sound for
 * a linearizable counter: an addition of unknown outcome may or may not count. A counter that only
 * grows must also return at least what an earlier read did. Between the bounds, a read must
 * be a sum of whole additions. Not complete: two reads may disagree on which ones they have.
 */
export const checkCounter = (history: History): CheckResult<CounterDetails> =>
  check(history, "counter");

/** Like `checkCounter`, for additions that may be negative. */
export const checkPnCounter = (history: History): CheckResult<CounterDetails> =>
  check(history, "pn-counter");

type Name = "counter" | "pn-counter";

const ONE_ORDER: Untested = {
  what: ["whether all reads fit one order of the additions"],
  why: "kvtest check --model counter searches for one",
};

const check = (history: History, checker: Name): CheckResult<CounterDetails> => {
  const adds = history.operations.filter(({ f }) => f === "add");
  const reads = history.operations.filter(({ f, type }) => f === "read" && type === "ok");
  const bounds = computeExpectedRanges(adds, reads);
  const ranges = checker === "counter" ? raiseToEarlierReads(bounds) : bounds;
  const errors = ranges.filter(isError);
  const details = detailsOf(adds, reads.length, errors);

  for (const op of adds) {
    const problem = problemOf(op.value, checker);
    if (problem !== null) return unsupportedHistory(checker, locate(history, op), problem, details);
  }
  const excess = findExcessiveAddition(adds);
  if (excess !== null) {
    return unsupportedHistory(checker, locate(history, excess.op), excess.why, details);
  }

  const malformed = reads.find(({ result }) => result !== null && typeof result !== "number");
  if (malformed !== undefined) {
    return unsupportedHistory(
      checker,
      locate(history, malformed),
      `read ${JSON.stringify(malformed.result)}, expected a number`,
      details,
    );
  }
  if (reads.length === 0) {
    return unknownVerdict(checker, "no read of the counter succeeded", details);
  }

  const { worst } = details;
  if (worst === null) {
    const possible = adds.filter(({ type }) => type !== "fail");
    const { wrong, isComplete } = checkSums(possible, reads);
    if (wrong !== null) {
      const range = bounds.find(({ invoked }) => invoked === wrong.invoked)!;
      const because = `client ${clientOf(wrong)} read ${JSON.stringify(wrong.result)} (#${wrong.invoked}), which lies within its bounds of ${range.low} to ${range.high}, but is no sum of whole additions`;
      const summed = possible.filter(({ invoked }) => invoked < range.completed).reverse();
      const wholeProof = locateLongProof([wrong, ...summed]);
      const witness = collectWitness([
        wrong,
        ...(wholeProof ? summed.slice(0, SAMPLES_MAX) : summed),
      ]);
      const found = detailsOf(adds, reads.length, [range]);
      return { status: "invalid", checker, because, witness, wholeProof, details: found };
    }

    const because = `${formatCount(reads.length, "read")} of ${formatCount(adds.length, "addition")}, each within its bounds`;
    const untested = [...(isComplete ? [] : [UNDECIDED_SUMS]), ONE_ORDER];
    return { status: "valid", checker, because, witness: [], details, untested };
  }

  const isTooHigh = Number(worst.value) > worst.high;
  const earlier = isTooHigh ? undefined : reads.find(({ invoked }) => invoked === worst.after);
  const decrease =
    earlier === undefined
      ? ""
      : `: the counter went down after client ${clientOf(earlier)} had read ${worst.low} (#${earlier.invoked})`;
  const read = reads.find(({ invoked }) => invoked === worst.invoked)!;
  const hint = isTooHigh ? `; ${RETRY_HINT}` : "";
  const because = `${formatNumber(errors.length)} of ${formatCount(reads.length, "read")} out of bounds; the worst: client ${clientOf(read)} read ${JSON.stringify(worst.value)} (#${worst.invoked}), expected ${worst.low} to ${worst.high}${decrease}${hint}`;

  // The additions before the worst read are part of the proof.
  const earlierReads = earlier === undefined ? [] : [earlier];
  const earlierAdds = adds.filter((op) => op.type === "ok" && endOf(op) < worst.invoked);
  const witness = new Set([
    ...errors.slice(0, SAMPLES_MAX).flatMap(({ invoked, completed }) => [invoked, completed]),
    ...collectWitness(earlierAdds),
    ...collectWitness(earlierReads),
  ]);

  // Two reads prove a decrease. Any other bound is a sum, which rests on all of its additions.
  const summed = adds.filter((op) => op.type !== "fail" && op.invoked < worst.completed);
  const proof = earlier === undefined ? [...summed, read] : [earlier, read];
  const wholeProof = locateLongProof(proof);
  const excerpt = [read, ...earlierAdds.slice(-SAMPLES_MAX)];
  return {
    status: "invalid",
    checker,
    because,
    witness: [...witness].sort((a, b) => a - b),
    example: listInvocations(wholeProof === undefined ? proof : excerpt),
    wholeProof,
    details,
  };
};

/** Finds the addition from which on sums could be rounded, so that different counts look equal. */
export function findExcessiveAddition(
  adds: readonly Operation[],
): { op: Operation; why: string } | null {
  let sum = 0;
  for (const op of adds) {
    if (op.type !== "fail") sum += Math.abs(Number(op.value));
    if (sum > Number.MAX_SAFE_INTEGER) {
      return {
        op,
        why: `adds ${JSON.stringify(op.value)}, but all amounts together must stay below 2^53`,
      };
    }
  }
  return null;
}

const problemOf = (value: Json, checker: Name): string | null => {
  if (typeof value !== "number") return `adds ${JSON.stringify(value)}, expected a number`;
  return checker === "counter" && value < 0
    ? `adds ${value}, but a counter only grows (pn-counter accepts negative amounts)`
    : null;
};

const isError = (read: CounterRead): boolean => distance(read) > 0;

/** By how much a read lies outside its bounds. */
const distance = ({ low, value, high }: CounterRead): number => {
  const number = typeof value === "number" ? value : 0;
  return Math.max(low - number, number - high, 0);
};

/**
 * Computes the bounds of each read. A read must include the additions that completed before it
 * began, and may include all that were invoked before it ended. So its lowest value has only the
 * certain increases and all possible decreases, and its highest value the reverse.
 */
const computeExpectedRanges = (
  adds: readonly Operation[],
  reads: readonly Operation[],
): readonly CounterRead[] => {
  const counting = adds.filter(({ type, value }) => type !== "fail" && typeof value === "number");
  const sumCompletedBefore = prefixSums(
    counting.filter(({ type }) => type === "ok"),
    endOf,
  );
  const sumInvokedBefore = prefixSums(counting, ({ invoked }) => invoked);

  return reads.map(({ invoked, completed, result }) => {
    const end = completed ?? invoked;
    const certain = sumCompletedBefore(invoked);
    const possible = sumInvokedBefore(end);
    return {
      invoked,
      completed: end,
      low: certain.positive + possible.negative,
      value: result,
      high: possible.positive + certain.negative,
    };
  });
};

/**
 * Raises the lower bound of each read to the highest value that an earlier read returned. A read
 * that is out of its own bounds says nothing about later ones. `reads` are in order of invocation.
 */
const raiseToEarlierReads = (reads: readonly CounterRead[]): readonly CounterRead[] => {
  const byEnd = reads.filter((read) => !isError(read)).sort((a, b) => a.completed - b.completed);
  let next = 0;
  // The highest value that a completed read has returned, and the invocation of that read.
  let highest = 0;
  let highestRead = -1;
  return reads.map((read) => {
    for (; next < byEnd.length && byEnd[next]!.completed < read.invoked; next++) {
      const { value, invoked } = byEnd[next]!;
      if (typeof value === "number" && value > highest) {
        highest = value;
        highestRead = invoked;
      }
    }
    return highest > read.low ? { ...read, low: highest, after: highestRead } : read;
  });
};

interface Sums {
  readonly positive: number;
  readonly negative: number;
}

/**
 * Returns a function that sums the positive and the negative additions before a given event.
 * `eventOf` says at which event an addition counts, such as its invocation or its completion.
 */
export const prefixSums = (
  adds: readonly Operation[],
  eventOf: (op: Operation) => number,
): ((event: number) => Sums) => {
  const ordered = [...adds].sort((a, b) => eventOf(a) - eventOf(b));
  const events = ordered.map(eventOf);
  const sums: Sums[] = [{ positive: 0, negative: 0 }];
  for (const [i, { value }] of ordered.entries()) {
    const { positive, negative } = sums[i] ?? { positive: 0, negative: 0 };
    const amount = Number(value);
    sums.push({
      positive: positive + Math.max(0, amount),
      negative: negative + Math.min(0, amount),
    });
  }
  return (event) => sums[countBelow(events, event)]!;
};

const detailsOf = (
  adds: readonly Operation[],
  reads: number,
  errors: readonly CounterRead[],
): CounterDetails => {
  const worst = errors.reduce<CounterRead | null>(
    (a, b) => (a === null || distance(b) > distance(a) ? b : a),
    null,
  );
  return {
    adds: countOutcomes(adds),
    reads,
    errorCount: errors.length,
    errors: errors.slice(0, SAMPLES_MAX),
    worst,
  };
};
