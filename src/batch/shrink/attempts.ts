/**
 * Decides how often the trials of a violation are repeated: to measure how often it occurs, or to
 * confirm that it no longer does. It runs nothing itself.
 */

import type { Validity } from "../../../checker/verdict.js";
import type { Trial } from "../../core/trial.js";
import type { MeasuredRate } from "../../directory/run-directory.js";
import { findShortestSeries } from "./fewer-trials.js";

/**
 * "same": the violation occurred again. "other": only one of another kind did. "void": the attempt
 * had no verdict or did not reach the situation, so it does not count.
 */
export type AttemptResult = "same" | "other" | "passed" | "void";

export type Tally = Record<AttemptResult, number>;

export interface AttemptsInput {
  /** The trials of the run, up to the one in which the violation showed. */
  readonly trials: readonly Trial[];
  /** The latest measurement. Null: there is none. */
  readonly before: MeasuredRate | null;
  /** Runs a series of trials once. Null: it was interrupted. */
  readonly attempt: (series: readonly Trial[]) => Promise<AttemptResult | null>;
  /** Whether the first violation is enough. */
  readonly failFast: boolean;
}

export interface AttemptsResult {
  /** "valid": the violation is gone, unless the attempts were very unlucky. */
  readonly status: Validity;
  readonly series: readonly Trial[];
  /** The attempts with that series. If none was found to show the violation, those with any. */
  readonly tally: Tally;
  /** What later attempts are to be compared with. Null: nothing new. */
  readonly measured: MeasuredRate | null;
}

/** Attempts on one machine are not quite independent, so even a clear result gets this many. */
const ATTEMPTS_MIN = 10;
/** A rate is measured until it rests on so many violations, or on so many attempts. */
const ENOUGH = { hits: 5, attempts: 30 };
/** A violation whose fix would need more attempts than this is too rare to confirm. */
export const CONFIRMATIONS_MAX = 100;
/** The chance that a defect is called fixed although its rate has not changed. */
const RISK = 0.01;
/** So many attempts in a row that do not count show that the next ones will not count either. */
const VOID_MAX = 5;

export const countAttempts = ({ same, other, passed }: Tally): number => same + other + passed;

/**
 * How many attempts without the violation show that it is gone. Null: too many.
 *
 * This is Fisher's exact test: if nothing has changed, the violations fall on any of the earlier
 * and the new attempts alike, and it is unlikely that all of them fall on the earlier ones.
 */
export function countConfirmations({ hits, attempts }: Omit<MeasuredRate, "trials">) {
  let chance = 1;
  for (let added = 1; added <= CONFIRMATIONS_MAX; added++) {
    chance *= 1 - hits / (attempts + added);
    if (added >= ATTEMPTS_MIN && chance <= RISK) return added;
  }
  return null;
}

/** Without an earlier measurement, it first looks for the shortest series that shows the violation. */
export async function makeAttempts(input: AttemptsInput): Promise<AttemptsResult> {
  const { before, trials } = input;
  const attempts = new Attempts(input);
  const series = before?.trials ?? (await attempts.findSeries());
  if (series === null) {
    const tally = attempts.total;
    const status = tally.other > 0 ? "invalid" : "unknown";
    return { status, series: trials, tally, measured: null };
  }

  const needed = before && countConfirmations(before);
  const isEnough = (tally: Tally): boolean => {
    const count = countAttempts(tally);
    if (tally.same > 0) {
      return count >= (tally.same >= ENOUGH.hits ? ATTEMPTS_MIN : ENOUGH.attempts);
    }
    return count >= (tally.other > 0 ? ATTEMPTS_MIN : (needed ?? ENOUGH.attempts));
  };
  const tally = await attempts.repeat(series, isEnough);

  const isComplete = isEnough(tally);
  // An incomplete measurement is saved only if there is no earlier one.
  const measured =
    tally.same > 0 && (isComplete || before === null)
      ? { trials: series, hits: tally.same, attempts: countAttempts(tally) }
      : null;
  if (tally.same + tally.other > 0) return { status: "invalid", series, tally, measured };
  return { status: isComplete && needed !== null ? "valid" : "unknown", series, tally, measured };
}

const createTally = (): Tally => ({ same: 0, other: 0, passed: 0, void: 0 });

class Attempts {
  readonly total = createTally();
  readonly #input: AttemptsInput;
  readonly #tallies = new Map<readonly Trial[], Tally>();
  #voidInARow = 0;
  #isOver = false;

  constructor(input: AttemptsInput) {
    this.#input = input;
  }

  /** Each series has about the same budget of trials, so a long series gets few attempts. */
  findSeries(): Promise<readonly Trial[] | null> {
    const reproduces = async (series: readonly Trial[]): Promise<boolean> => {
      // Nothing else is left to try after the whole run.
      const isWhole = series.length === this.#input.trials.length;
      const budget = Math.max(2, (isWhole ? ENOUGH.attempts : ATTEMPTS_MIN) / series.length);
      const isEnough = (tally: Tally) => tally.same > 0 || countAttempts(tally) >= budget;
      return (await this.repeat(series, isEnough)).same > 0;
    };
    return findShortestSeries({
      trials: this.#input.trials,
      reproduces,
      isOver: () => this.#isOver || (this.total.same === 0 && this.total.other > 0),
    });
  }

  /** Continues the earlier attempts with this series. */
  async repeat(series: readonly Trial[], isEnough: (tally: Tally) => boolean): Promise<Tally> {
    const tally = this.#tallies.get(series) ?? createTally();
    this.#tallies.set(series, tally);

    while (!this.#isOver && !isEnough(tally)) {
      const result = await this.#input.attempt(series);
      if (result === null) {
        this.#isOver = true;
        break;
      }
      tally[result]++;
      this.total[result]++;
      this.#voidInARow = result === "void" ? this.#voidInARow + 1 : 0;
      const isViolation = result === "same" || result === "other";
      this.#isOver = this.#voidInARow >= VOID_MAX || (this.#input.failFast && isViolation);
    }
    return tally;
  }
}
