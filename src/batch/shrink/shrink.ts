/**
 * Shrinks a test that found a violation: fewer nodes, faults and clients, and shorter times.
 *
 * fast-check does the shrinking, on the choices that make up the test instead of on its schedule
 * (MacIver and Donaldson, "Test-Case Reduction via Test-Case Generation", 2020). Every change
 * shifts the later random draws, so a single seed often misses a violation that is still possible.
 * A candidate therefore counts if one of several seeds reproduces the violation.
 */

import { asyncProperty, check } from "fast-check";
import type { PlannedTest } from "../../config/loaded-test.js";
import {
  type Candidate,
  candidates,
  isAtMost,
  applyCandidate,
  largestCandidate,
} from "./candidate.js";

/** Tries to reproduce the violation. Returns the seed of the run that did, or null. */
export type ReproduceViolation = (plannedTest: PlannedTest) => Promise<number | null>;

export interface ShrinkOptions {
  readonly plannedTest: PlannedTest;
  readonly reproduce: ReproduceViolation;
  /**
   * Whether to skip a candidate if a larger candidate did not reproduce the violation. This is
   * meant for real runs, which take long.
   */
  readonly isCostly?: boolean;
  /** Called for every candidate that was tried. */
  readonly onCandidate: (result: CandidateResult) => void;
  /** If aborted, the result is the smallest test found so far. */
  readonly signal: AbortSignal;
}

export interface CandidateResult {
  readonly plannedTest: PlannedTest;
  /** Seed that reproduced the violation, null if none did. */
  readonly seed: number | null;
  /** Number of candidates so far, including this one. */
  readonly count: number;
}

export interface ShrunkTest {
  readonly plannedTest: PlannedTest;
  /** Seed of the run that reproduced the violation. */
  readonly seed: number;
  /** Number of candidates tried. */
  readonly tried: number;
  /** Whether no single step makes the test smaller. false if shrinking was aborted. */
  readonly isSmallest: boolean;
}

/** Returns null if not even the original test reproduces the violation. */
export async function shrinkTest(options: ShrinkOptions): Promise<ShrunkTest | null> {
  const { plannedTest: original, reproduce, onCandidate, signal, isCostly = false } = options;
  const notReproduced: Candidate[] = [];
  let best: { readonly plannedTest: PlannedTest; readonly seed: number } | null = null;
  let count = 0;
  const seen = new Set<string>();

  // fast-check shrinks towards inputs for which `passes` returns false.
  const passes = async (candidate: Candidate): Promise<boolean> => {
    const smaller = applyCandidate(original, candidate);
    if (smaller === null) return true;

    // Different candidates can give the same test, for example if they differ only in faults that
    // never start.
    const name = JSON.stringify([smaller.test, smaller.written]);
    if (signal.aborted || seen.has(name)) return true;
    if (isCostly && notReproduced.some((other) => isAtMost(candidate, other))) return true;
    seen.add(name);

    // Start with the seed that last reproduced the violation, which is the most likely to do so
    // again.
    const seed = await reproduce(
      best === null ? smaller : { ...smaller, test: { ...smaller.test, seed: best.seed } },
    );
    onCandidate({ plannedTest: smaller, seed, count: ++count });
    if (seed === null) {
      notReproduced.push(candidate);
      return true;
    }
    best = { plannedTest: smaller, seed };
    return false;
  };

  await check(asyncProperty(candidates(original), passes), {
    // Only the original test is run; no test is generated.
    examples: [[largestCandidate(original)]],
    numRuns: 1,
    seed: 0,
  });

  // The compiler does not see that `passes` has assigned `best`.
  const smallest = best as Pick<ShrunkTest, "plannedTest" | "seed"> | null;
  return smallest === null ? null : { ...smallest, tried: count, isSmallest: !signal.aborted };
}
