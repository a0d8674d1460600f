/**
 * Shrinks the test of an invalid run, and measures how often the smallest test fails. It tries
 * simulations first, because they are fast, and real processes only if no simulation fails.
 */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { PlannedTest } from "../../config/loaded-test.js";
import { restoreTest } from "../../config/plan.js";
import { ATTEMPTS_MIN } from "./attempts.js";
import {
  countResults,
  findHit,
  removeFolders,
  type RepeatOptions,
  repeatTest,
  type Tally,
  TRIES,
} from "./repeat-test.js";
import { type ShrinkOptions, shrinkTest, type ShrunkTest } from "./shrink.js";

export interface ShrinkContext extends Pick<RepeatOptions, "runner" | "violation" | "onAttempt"> {
  readonly plannedTest: PlannedTest;
  /** Where the run of the smallest test goes. */
  readonly kept: NonNullable<RepeatOptions["kept"]>;
  /**
   * The runs per candidate and of the smallest test. With null, `TRIES` and `ATTEMPTS_MIN` apply.
   */
  readonly tries: number | null;
  /** Once aborted, no more candidates are tried, and the smallest test so far is confirmed. */
  readonly stop: AbortSignal;
  readonly onCandidate: ShrinkOptions["onCandidate"];
  /** Called if no simulation failed, before real processes are tried. */
  readonly onFallback: () => void;
}

export interface ShrinkResult extends ShrunkTest {
  readonly isSimulated: boolean;
  /** The number of runs of the smallest test. */
  readonly runs: number;
  /** How many of those runs showed the violation. */
  readonly failures: number;
  /** Runs per candidate. */
  readonly tries: number;
  /** Directory of a run of the smallest test that failed; null if none did. */
  readonly dir: string | null;
}

/** Resolves with null if the violation did not occur again. */
export const shrinkInvalidRun = async (context: ShrinkContext): Promise<ShrinkResult | null> =>
  (await shrinkAndMeasure(context, true)) ?? shrinkAndMeasure(context, false);

async function shrinkAndMeasure(
  context: ShrinkContext,
  isSimulated: boolean,
): Promise<ShrinkResult | null> {
  const { stop, onCandidate } = context;
  const { test, written, loaded } = context.plannedTest;
  // Only a database that can be simulated with these settings and faults accepts a simulation.
  const simulated = isSimulated || undefined;
  const restored = restoreTest(loaded, { test: { ...test, simulated }, written });
  if (!restored.ok) return null;

  const tries = context.tries ?? TRIES[isSimulated ? "simulated" : "real"];
  const reproduce = async (candidate: PlannedTest): Promise<number | null> => {
    const isEnough = ({ same, all }: Tally) => same > 0 || all >= tries || stop.aborted;
    const out = mkdtempSync(join(tmpdir(), "kvtest-shrink-"));
    const kept = isSimulated ? null : { out };
    const attempts = await repeatTest(candidate, { ...context, kept, isEnough });
    rmSync(out, { recursive: true, force: true });
    return findHit(attempts)?.seed ?? null;
  };
  const shrunk = await shrinkTest({
    plannedTest: restored.value,
    reproduce,
    signal: stop,
    isCostly: !isSimulated,
    onCandidate,
  });
  if (shrunk === null) {
    if (isSimulated) context.onFallback();
    return null;
  }

  // A search that ran out of time may have left a long test, which is therefore run less often.
  const wanted = context.tries ?? (stop.aborted ? tries : ATTEMPTS_MIN);
  const smallest = {
    ...shrunk.plannedTest,
    test: { ...shrunk.plannedTest.test, seed: shrunk.seed },
  };
  const attempts = await repeatTest(smallest, { ...context, isEnough: ({ all }) => all >= wanted });
  const hit = findHit(attempts);
  removeFolders(attempts.filter((attempt) => attempt !== hit));

  const { all: runs, same: failures } = countResults(attempts);
  return { ...shrunk, isSimulated, runs, failures, tries, dir: hit?.dir ?? null };
}
