/** Combines the results of all keys into one verdict. */

import { maxBy, sumBy } from "es-toolkit";
import type { RemainingSteps } from "../base/minimize.js";
import { formatCount } from "../base/text.js";
import { locateProof } from "../history/proof-extent.js";
import type { CheckResult, Validity } from "../verdict.js";
import type { Counterexample, LinearizabilityDetails, ShownOperation } from "./details.js";
import type { KeyCheck, KeyResult } from "./key-check.js";

/** The default budget of each key. A search uses it up within about twenty seconds. */
export const STEPS_MAX = 40_000_000;
/** Steps per key in the first round. Each round has ten times as many as the previous one. */
export const ROUND_STEPS = 1000;
/** More counterexamples would only repeat the same defect. */
export const EXPLAINED_MAX = 10;
/** More names of keys would only make the verdict large. */
const LISTED_MAX = 100;
/** A counterexample with more operations is cut, so that the verdict and the report stay small. */
const SHOWN_MAX = 1000;
/** Reading an operation takes about as long as this many steps of a search. */
const STEPS_PER_OPERATION = 12;
/** Enough to find a minimal counterexample in a short history: a fraction of a second. */
const SHORT_EXPLAIN_STEPS = 1_000_000;

/** What the verdict cost, in steps: reading the operations, and the search. */
export const countWork = (checks: readonly KeyCheck[]): number =>
  sumBy(checks, ({ operations, steps }) => STEPS_PER_OPERATION * operations + steps);

/**
 * Creates the budget that all counterexamples of a history share. It is enough for any short
 * counterexample. Beyond that it grows with what the verdict cost, so that reporting a violation is
 * not much slower than reporting a pass.
 */
export const createExplainBudget = (checks: readonly KeyCheck[]): RemainingSteps => ({
  left: SHORT_EXPLAIN_STEPS + countWork(checks),
});

interface Found {
  readonly model: string;
  readonly results: readonly KeyResult[];
  readonly stepsMax: number;
  /** Why nothing could be checked; null if something was. */
  readonly problem: string | null;
}

export function mergeResults({
  model,
  results,
  stepsMax,
  problem,
}: Found): CheckResult<LinearizabilityDetails> {
  const invalid = results.filter(({ answer }) => answer === "invalid");
  const unknown = results.filter(({ answer }) => answer === "unknown");
  const counterexamples = invalid
    .flatMap(({ counterexample }) => counterexample ?? [])
    .sort((a, b) => a.operations.length - b.operations.length)
    .slice(0, EXPLAINED_MAX)
    .map(limitOperations);
  const orders = results.flatMap(({ key, order }) => (order === undefined ? [] : [{ key, order }]));
  const events = counterexamples.flatMap(({ operations }) =>
    operations.flatMap(({ invoked, completed }) =>
      completed === null ? [invoked] : [invoked, completed],
    ),
  );

  const conclude = (): readonly [status: Validity, because: string] => {
    if (problem !== null) return ["unknown", problem];
    if (invalid.length > 0) return ["invalid", describeInvalid(counterexamples, invalid.length)];
    if (unknown.length > 0) return ["unknown", describeUnknown(unknown, results.length, stepsMax)];
    return ["valid", describeValid(results)];
  };

  const [status, because] = conclude();
  return {
    status,
    checker: "linearizable",
    because,
    witness: [...new Set(events)].sort((a, b) => a - b),
    details: {
      model,
      keys: results.length,
      operations: sumBy(results, ({ operations }) => operations),
      invalidKeys: listKeys(invalid),
      unknownKeys: listKeys(unknown),
      invalidKeyCount: invalid.length,
      unknownKeyCount: unknown.length,
      counterexamples,
      steps: sumBy(results, ({ steps }) => steps),
      stepsMax,
      ...(orders.length === 0 ? {} : { orders }),
    },
  };
}

/**
 * A counterexample that could not be shrunk may have most of the history. Its excerpt has the
 * operation that no order can pass, however early that began, and then the latest operations that
 * led to the state which contradicts it. Those that only overlap it come last.
 */
function limitOperations(example: Counterexample): Counterexample {
  const { operations: all, causes, wholeProof = locateProof(all) } = example;
  if (all.length <= SHOWN_MAX) return example;

  // Without a search, all that is known is that the violation was complete with the last answer.
  const accused = example.accused ?? maxBy(all, ({ completed }) => completed ?? -1)!.invoked;
  const isCause = new Set(causes);
  const isExplained = ({ invoked }: ShownOperation): boolean =>
    causes === undefined ? invoked === accused : !isCause.has(invoked);
  const precedes = ({ completed }: ShownOperation): boolean => (completed ?? Infinity) < accused;

  // The most important operations come last, and the sort keeps the order of the others.
  const rank = (op: ShownOperation): number => (isExplained(op) ? 2 : Number(precedes(op)));
  const operations = all
    .toSorted((a, b) => rank(a) - rank(b))
    .slice(-SHOWN_MAX)
    .sort((a, b) => a.invoked - b.invoked);

  const kept = operations.map(({ invoked }) => invoked).filter((invoked) => isCause.has(invoked));
  return { ...example, operations, ...(causes && { causes: kept }), wholeProof };
}

const listKeys = (results: readonly KeyResult[]): string[] =>
  results
    .map(({ key }) => key ?? "(no key)")
    .sort()
    .slice(0, LISTED_MAX);

function describeInvalid(counterexamples: readonly Counterexample[], count: number): string {
  const first = counterexamples[0]?.because ?? "some key is not linearizable";
  return count === 1 ? first : `${first} (and ${count - 1} more ${count === 2 ? "key" : "keys"})`;
}

function describeUnknown(unknown: readonly KeyResult[], count: number, stepsMax: number): string {
  const [first] = unknown;
  const progress =
    first === undefined
      ? ""
      : `; ${first.key === null ? "the object" : `key ${first.key}`} is linearizable up to event ${first.reached}`;

  const outOfMemory = unknown.filter(({ isOutOfMemory }) => isOutOfMemory).length;
  const memory = "within 1 GB of memory (more steps would not help)";
  let limit = `within ${stepsMax} steps`;
  if (outOfMemory === unknown.length) limit = memory;
  else if (outOfMemory > 0) limit += `, ${outOfMemory} of them not ${memory}`;

  return `${unknown.length} of ${count} keys were not decided ${limit}${progress}`;
}

function describeValid(results: readonly KeyResult[]): string {
  const operations = sumBy(results, (result) => result.operations);
  return `all ${formatCount(operations, "operation")} on ${formatCount(results.length, "key")} are linearizable`;
}
