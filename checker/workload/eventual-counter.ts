/**
 * Checks that every node eventually returns the sum of all additions. Reads before that may lag
 * behind.
 */

import { sumBy } from "es-toolkit";
import { formatCount } from "../base/text.js";
import type { Json } from "../history/event.js";
import type { History, Operation } from "../history/operation.js";
import type { CheckResult } from "../verdict.js";
import { findExcessiveAddition, prefixSums } from "./counter.js";
import { checkSums, UNDECIDED_SUMS } from "./counter-sums.js";
import { describeUnansweredRead, findFinalReads, nameReader } from "./eventual-set.js";
import {
  collectWitness,
  completionOf,
  countOutcomes,
  formatSample,
  locate,
  locateLongProof,
  SAMPLES_MAX,
  unknownVerdict,
  unsupportedHistory,
} from "./evidence.js";

export interface EventualCounterDetails {
  readonly adds: { readonly ok: number; readonly info: number; readonly fail: number };
  /** The sum of the acknowledged additions. */
  readonly sum: number;
  /** The range of possible sums, given the additions with an unknown outcome. */
  readonly lowest: number;
  readonly highest: number;
  readonly finalReads: readonly { readonly node: string | null; readonly value: Json }[];
  /** Number of reads beyond the sum of everything that had been added. */
  readonly impossibleCount: number;
}

/**
 * Reads `add` (value: a positive or negative integer) and `read`. Invalid if
 *
 * - the last read of a process, invoked after all additions had completed, is not the sum of all
 *   acknowledged additions and some of those with an unknown outcome. This is a claim about the end
 *   of the history, so the nodes need enough time before these reads;
 * - any read is above the sum of all positive additions invoked before its completion, or below
 *   that of the negative, or is no sum of some of them.
 *
 * Unknown if the last reads are possible sums but differ, because an addition of unknown outcome
 * may take effect at any time.
 */
export const checkEventualCounter = (history: History): CheckResult<EventualCounterDetails> => {
  const checker = "eventual-counter";
  const adds = history.operations.filter(({ f }) => f === "add");
  const reads = history.operations.filter(({ f, type }) => f === "read" && type === "ok");
  const finalReads = findFinalReads(history, adds, reads);
  const sums = possibleSums(adds);
  const impossible = findImpossibleReads(adds, reads);
  const details = createDetails(adds, finalReads, sums, impossible.length);

  const unsupported = [
    ...adds.map((op) => [op, op.value] as const),
    ...reads.map((op) => [op, op.result ?? 0] as const),
  ].find(([, value]) => !isInteger(value));
  if (unsupported !== undefined) {
    const [op, value] = unsupported;
    return unsupportedHistory(
      checker,
      locate(history, op),
      `${JSON.stringify(value)} is not an integer`,
      details,
    );
  }
  const excess = findExcessiveAddition(adds);
  if (excess !== null) {
    return unsupportedHistory(checker, locate(history, excess.op), excess.why, details);
  }

  const refute = (
    because: string,
    proof: readonly Operation[],
  ): CheckResult<EventualCounterDetails> => ({
    status: "invalid",
    checker,
    because,
    witness: collectWitness(proof),
    wholeProof: locateLongProof(proof),
    details,
  });

  const wrong = finalReads.filter(({ result }) => !sums.has(Number(result)));
  if (wrong.length > 0) {
    const amounts = adds.filter(({ type }) => type === "info").map(({ value }) => value);
    const expected =
      sums.size === 1
        ? `${details.sum}`
        : `${details.sum} plus any of the additions of unknown outcome (${formatSample(amounts)})`;
    const values = new Map(wrong.map((op) => [nameReader(op), op.result]));
    const found = [...values]
      .slice(0, 5)
      .map(([node, result]) => `${node} returned ${JSON.stringify(result)}`);
    const because = `after all additions ${found.join(", ")}, expected ${expected}`;
    return refute(because, [...wrong.slice(0, SAMPLES_MAX), ...adds]);
  }

  const [first] = impossible;
  if (first !== undefined) {
    const because = `${first.node ?? "a node"} returned ${JSON.stringify(first.result)}, more than had been added`;
    return refute(because, [...impossible.slice(0, SAMPLES_MAX), ...adds]);
  }

  const possible = adds.filter(({ type }) => type !== "fail");
  const { wrong: partial, isComplete } = checkSums(possible, reads, { mayLag: true });
  if (partial !== null) {
    const because = `${partial.node ?? "a node"} returned ${JSON.stringify(partial.result)}, which is no sum of whole additions`;
    return refute(because, [partial, ...adds]);
  }

  const unanswered = describeUnansweredRead(history, finalReads);
  if (unanswered !== null) return unknownVerdict(checker, unanswered, details);
  if (finalReads.length === 0) {
    return unknownVerdict(checker, "there is no final read after the last addition", details);
  }

  const one = finalReads[0]!;
  const total = Number(one.result);
  const other = finalReads.find(({ result }) => Number(result) !== total);
  if (other !== undefined) {
    const because = `the final reads differ: ${total} (${locate(history, one)}) and ${Number(other.result)} (${locate(history, other)}). An addition of unknown outcome may have taken effect only then. Wait, and read every node again`;
    return unknownVerdict(checker, because, details);
  }

  const unsure = total === details.sum ? "" : " and of some with an unknown outcome";
  const because = `${formatCount(finalReads.length, "client")} read ${total} last, the sum of ${formatCount(details.adds.ok, "acknowledged addition")}${unsure}`;
  const untested = isComplete ? undefined : [UNDECIDED_SUMS];
  return { status: "valid", checker, because, witness: [], details, untested };
};

/** Integers beyond 2^53 are strings of digits. */
const isInteger = (value: Json): boolean =>
  Number.isInteger(value) || (typeof value === "string" && /^-?\d+$/.test(value));

/**
 * All sums that the counter can end with: the acknowledged additions plus any subset of those with
 * an unknown outcome. Equal sums are merged, so the set is no larger than the range of the sums.
 */
const possibleSums = (adds: readonly Operation[]): ReadonlySet<number> => {
  const acknowledged = adds.filter(({ type }) => type === "ok");
  let sums = new Set([sumBy(acknowledged, ({ value }) => Number(value))]);
  for (const { type, value } of adds) {
    if (type === "info") sums = new Set([...sums, ...[...sums].map((sum) => sum + Number(value))]);
  }
  return sums;
};

const findImpossibleReads = (
  adds: readonly Operation[],
  reads: readonly Operation[],
): readonly Operation[] => {
  const sumUntil = prefixSums(
    adds.filter(({ type }) => type !== "fail"),
    ({ invoked }) => invoked,
  );
  return reads.filter((read) => {
    const { positive, negative } = sumUntil(completionOf(read));
    return Number(read.result) > positive || Number(read.result) < negative;
  });
};

const createDetails = (
  adds: readonly Operation[],
  finalReads: readonly Operation[],
  sums: ReadonlySet<number>,
  impossibleCount: number,
): EventualCounterDetails => {
  const ascending = [...sums].sort((a, b) => a - b);
  return {
    adds: countOutcomes(adds),
    sum: adds.reduce((sum, { type, value }) => (type === "ok" ? sum + Number(value) : sum), 0),
    lowest: ascending[0]!,
    highest: ascending.at(-1)!,
    finalReads: finalReads
      .slice(0, SAMPLES_MAX)
      .map(({ node, result }) => ({ node, value: result })),
    impossibleCount,
  };
};
