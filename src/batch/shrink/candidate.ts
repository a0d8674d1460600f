/**
 * A candidate is a smaller version of a test that `kvtest shrink` tries. It may have fewer nodes,
 * faults, clients and keys, shorter faults, a shorter time limit and a lower rate. All of these are
 * integers, so that fast-check can shrink them.
 */

import { type Arbitrary, constant, integer, record, subarray, tuple } from "fast-check";
import type { PlannedTest } from "../../config/loaded-test.js";
import { restoreTest } from "../../config/plan.js";
import { createPlan } from "../../config/choose-plan.js";
import { limitTime } from "../../plan/written-plan.js";
import type { TestSpec } from "../../core/test-spec.js";
import { changeFaults, listFaults, sumDurations, type Trial } from "../../core/trial.js";
import { restrictToNodes } from "./fewer-nodes.js";

export interface Candidate {
  /** Indices into the nodes of the original test, ascending. */
  readonly nodes: readonly number[];
  /** Indices into the faults of the original test, ascending. */
  readonly faults: readonly number[];
  /** Duration of each fault of the original test, in sixteenths of its original duration. */
  readonly sixteenths: readonly number[];
  /** Time limit, in tenths of a second. */
  readonly tenths: number;
  readonly clients: number;
  /**
   * The rate of the candidate, as an index into the list that `ratesToTry` makes from the original
   * rate. It is null if the rate is unlimited.
   */
  readonly rate: number | null;
  /** Number of keys of a register workload; null for other workloads. */
  readonly keys: number | null;
}

/** Minimum duration of a fault, ms. A fault shorter than a message's delay has no effect. */
const FAULT_MIN_MS = 20;
/** The shortest run that is tried, in tenths of a second. */
const TENTHS_MIN = 5;

const measureTenths = (planned: PlannedTest): number =>
  Math.max(TENTHS_MIN, Math.ceil(sumDurations(createPlan(planned).known) / 100));

export const listPlannedFaults = (planned: PlannedTest) => listFaults(createPlan(planned).known);

/** The ratio between consecutive rates. With it, about six steps make a factor of ten. */
const RATE_STEP = 1.5;

/** The rates to try, in ascending geometric steps up to `rate`. */
function ratesToTry(rate: number): readonly number[] {
  const rates = [rate];
  let lower = Math.ceil(rate / RATE_STEP);
  while (lower < rates[0]!) {
    rates.unshift(lower);
    lower = Math.ceil(lower / RATE_STEP);
  }
  return rates;
}

const findRateIndex = ({ rate }: TestSpec): number | null =>
  rate === null ? null : ratesToTry(rate).length - 1;

export const countKeys = ({ workload }: TestSpec): number | null =>
  workload.isBuiltIn && typeof workload.options["keys"] === "number"
    ? workload.options["keys"]
    : null;

/** The candidate that leaves the test unchanged. */
export const largestCandidate = (planned: PlannedTest): Candidate => ({
  tenths: measureTenths(planned),
  nodes: planned.test.nodes.map((_, i) => i),
  faults: listPlannedFaults(planned).map((_, i) => i),
  clients: planned.test.concurrency,
  rate: findRateIndex(planned.test),
  keys: countKeys(planned.test),
  sixteenths: listPlannedFaults(planned).map(() => 16),
});

/**
 * All candidates that are not larger than the test. fast-check shrinks the fields in this order, so
 * the first fields are those that save the most time or make the result easier to understand.
 */
export const candidates = (planned: PlannedTest): Arbitrary<Candidate> =>
  record({
    tenths: integer({ min: TENTHS_MIN, max: measureTenths(planned) }),
    // The list has no minimum length, because with a minimum fast-check would never remove the node
    // at its end. `applyCandidate` rejects an empty list.
    nodes: subarray(planned.test.nodes.map((_, i) => i)),
    faults: subarray(listPlannedFaults(planned).map((_, i) => i)),
    clients: integer({ min: 1, max: planned.test.concurrency }),
    rate: between(0, findRateIndex(planned.test)),
    keys: between(1, countKeys(planned.test)),
    sixteenths: tuple(...listPlannedFaults(planned).map(() => integer({ min: 1, max: 16 }))),
  });

const between = (min: number, max: number | null): Arbitrary<number | null> =>
  max === null ? constant(null) : integer({ min, max });

/**
 * Whether `a` is at most `b` in everything that makes a violation more likely. The number of keys
 * must be equal, because fewer keys also make a violation more likely: more operations then
 * conflict.
 */
export const isAtMost = (a: Candidate, b: Candidate): boolean =>
  a.keys === b.keys &&
  a.tenths <= b.tenths &&
  a.clients <= b.clients &&
  (a.rate ?? 0) <= (b.rate ?? 0) &&
  a.nodes.every((node) => b.nodes.includes(node)) &&
  a.faults.every(
    (fault) => b.faults.includes(fault) && (a.sixteenths[fault] ?? 0) <= (b.sixteenths[fault] ?? 0),
  );

/**
 * Reduces a test to a candidate. Drops faults that would start after the time limit. Returns null
 * if no such test is possible.
 */
export function applyCandidate(planned: PlannedTest, candidate: Candidate): PlannedTest | null {
  const { test } = planned;
  const { faults, sixteenths, tenths, clients, rate, keys, nodes } = candidate;

  const ids = listPlannedFaults(planned).map(({ id }) => id);
  const shortened = createPlan(planned).known.map((trial) =>
    changeFaults(trial, (fault) => {
      const index = ids.indexOf(fault.id);
      if (!faults.includes(index)) return null;
      const share = (sixteenths[index] ?? 16) / 16;
      return {
        ...fault,
        forMs: share === 1 ? fault.forMs : Math.max(FAULT_MIN_MS, Math.round(share * fault.forMs)),
      };
    }),
  );
  const written = limitTime(shortened, tenths * 100).map(restoreWaits);

  const { workload } = test;
  const smaller: TestSpec = {
    ...test,
    timeLimitMs: sumDurations(written),
    concurrency: clients,
    rate:
      test.rate === null || rate === null ? test.rate : (ratesToTry(test.rate)[rate] ?? test.rate),
    workload: keys === null ? workload : { ...workload, options: { ...workload.options, keys } },
  };
  const restored = restoreTest(planned.loaded, { test: smaller, written });
  return restored.ok ? restrictToNodes(restored.value, nodes) : null;
}

/**
 * For a step that waits for an event, `forMs` is only a limit, and `limitTime` has cut it like a
 * duration. This sets it to the time of the step's faults again, or to the least possible time if
 * the step has lost them all.
 */
const restoreWaits = (trial: Trial): Trial => ({
  ...trial,
  steps: trial.steps.map((step) => {
    const forMs = Math.max(1, ...step.faults.map((fault) => fault.atMs + fault.forMs));
    return step.until === undefined ? step : { ...step, forMs };
  }),
});
