/** Decides for how long a wait for the replicas to agree may go on without progress. */

import type { ReplicaWait } from "../../checker/run/run-record.js";
import { REPAIR_MS } from "../core/database.js";
import { findConvergenceLimit } from "../core/expectation.js";
import type { Comparison } from "./comparison.js";
import { type Replicas } from "./replicas.js";
import type { Run } from "./run-context.js";
import {
  chooseProgressTimeout,
  chooseRecoveryTimeout,
  findAgreementLimit,
  SHORT_TIMEOUT_MS,
} from "./wait-for.js";

/**
 * When the replicas have not changed for this long, the caller's `repair` is called. From then on,
 * probes are written at this interval.
 */
export const REST_MS = 500;
/**
 * The longest wait for a write that every replica lacks. Such a write cannot be on its way from one
 * replica to another, so the wait is short.
 */
const LOST_AFTER_MS = 3000;

/** What is known while replicas that serve have not agreed yet. */
interface RepairFacts {
  readonly hasDiverged: boolean;
  /** Whether the verdict depends on their agreement. */
  readonly isRequired: boolean;
  /** Whether the user expects them to agree within a time. */
  readonly hasExpectedTime: boolean;
  /** Whether the history has a violation already. Undefined until it has been checked. */
  readonly isCertain: boolean | undefined;
  /** Whether new writes reach all of them. */
  readonly isReplicating: boolean;
}

/** The times among which `chooseRepairLimit` chooses. */
interface RepairTimes {
  /** For a verdict that is still open. */
  readonly openMs: number;
  /** For any other, with and without the allowance for a long fault. */
  readonly shortMs: number;
  readonly shortestMs: number;
}

interface RepairLimit {
  readonly ms: number;
  /** Its name in the history. It has none until the history has been checked. */
  readonly limit: ReplicaWait["limit"];
}

/**
 * Only a verdict that is still open is worth a minute. Until that is known, the user sees the longer
 * limit, because one that is shown must not grow.
 */
function chooseRepairLimit(facts: RepairFacts, times: RepairTimes): RepairLimit {
  const { hasDiverged, isRequired, hasExpectedTime, isCertain, isReplicating } = facts;
  const { openMs, shortMs, shortestMs } = times;
  if (hasDiverged) return { ms: LOST_AFTER_MS, limit: "shortened" };
  if (hasExpectedTime) return { ms: shortMs, limit: "expected" };
  if (isCertain === undefined) return { ms: isRequired ? openMs : shortMs, limit: undefined };

  // New writes show that the links work again, so a long fault need not delay a verdict that is certain.
  if (isCertain) return { ms: isReplicating ? shortestMs : shortMs, limit: "shortened" };
  return isRequired ? { ms: openMs, limit: "default" } : { ms: shortMs, limit: "shortened" };
}

export class AgreementTimeout {
  /** The name of the latest limit for a repair, if one has applied. */
  limit: ReplicaWait["limit"];
  readonly hasExpectedTime: boolean;
  readonly #run: Run;
  readonly #replicas: Replicas;
  readonly #comparison: Comparison;
  readonly #startMs: number;
  /** Agreement is not waited for again once the replicas have diverged. */
  readonly #isUndecided: boolean;
  #isCertain: boolean | undefined;
  #isParkingDue = false;

  constructor(run: Run, replicas: Replicas, comparison: Comparison) {
    this.#run = run;
    this.#replicas = replicas;
    this.#comparison = comparison;
    this.#startMs = run.time.nowMs();
    this.#isUndecided = replicas.isRequired && !run.agreement.hasDiverged;
    this.hasExpectedTime = findConvergenceLimit(run.test.limits ?? []) !== null;
  }

  /** Missing writes are always waited for, because their loss would otherwise be blamed on the next trial. */
  isWorthWaiting(): boolean {
    const isWanted = this.#replicas.isLast || this.#isUndecided || this.#comparison.lacksWrites();
    return isWanted && !this.#run.tracker.hasFailed;
  }

  /** Nodes that serve, and exchange their writes only now and then, have the time of any other repair. */
  isRecovering(): boolean {
    const run = this.#run;
    if (this.#comparison.isReplicating) return false;
    if (!this.#comparison.isServing || run.test.recoveryTimeoutMs !== undefined) return true;
    return this.#findRepairTime() <= chooseRecoveryTimeout(run);
  }

  /** What the wait is for now, and how long it may go on without progress. */
  choose(): {
    readonly kind: "refuted" | "loss" | "short" | "recovery" | "repair";
    readonly ms: number;
  } {
    const run = this.#run;
    // The user is waiting for a violation that is proven already.
    if (run.checks.refuted.aborted) return { kind: "refuted", ms: REST_MS / 2 };
    if (this.#comparison.isLoss) {
      return { kind: "loss", ms: Math.min(LOST_AFTER_MS, chooseProgressTimeout(run)) };
    }
    if (!this.isWorthWaiting()) return { kind: "short", ms: SHORT_TIMEOUT_MS };
    return this.isRecovering()
      ? { kind: "recovery", ms: chooseRecoveryTimeout(run) }
      : { kind: "repair", ms: this.#findRepairTime() };
  }

  /** Whether the wait lasts long enough for another cluster to start meanwhile. Ask when parking is due. */
  isWorthParking(): boolean {
    this.#isParkingDue = true;
    const shortMs = Math.min(chooseProgressTimeout(this.#run), REPAIR_MS);
    return this.choose().ms > shortMs || this.hasExpectedTime;
  }

  #findRepairTime(): number {
    const run = this.#run;
    const { hasExpectedTime } = this;
    const { hasDiverged } = run.agreement;
    const shortMs = chooseProgressTimeout(run);

    // Checking the history takes time, so that is done once: when the short wait is over, or the cluster
    // could be parked.
    const isDue = this.#isParkingDue || run.time.nowMs() - this.#startMs >= shortMs;
    if (isDue && !hasDiverged && !hasExpectedTime) this.#isCertain ??= run.checks.hasViolation();

    const { isRequired } = this.#replicas;
    const { isReplicating } = this.#comparison;
    const { ms, limit } = chooseRepairLimit(
      { hasDiverged, isRequired, hasExpectedTime, isCertain: this.#isCertain, isReplicating },
      { openMs: findAgreementLimit(run), shortMs, shortestMs: chooseProgressTimeout(run, 0) },
    );
    this.limit = limit;
    return ms;
  }
}
