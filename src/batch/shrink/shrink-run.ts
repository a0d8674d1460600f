/**
 * Shrinks the test of an invalid run, in simulations if they fail too, and measures how often the
 * smallest one fails.
 */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { RunVerdict } from "../../../checker/judge.js";
import type { PlannedTest } from "../../config/loaded-test.js";
import { createPlan, listFaultNames } from "../../config/choose-plan.js";
import { restoreTest } from "../../config/plan.js";
import type { RunTestOptions } from "../../config/run-test-options.js";
import { runTest } from "../../config/run-test.js";
import type { SuiteTestReference } from "../../core/test-spec.js";
import {
  shrinkTest,
  type ShrunkTest,
  type CandidateResult,
  type ReproduceViolation,
} from "./shrink.js";

/** Runs per candidate, and of the smallest test, unless the user says otherwise. */
export const TRIES = { simulated: 10, real: 3, result: 10 } as const;

export interface InvalidRun {
  readonly dir: string;
  readonly plannedTest: PlannedTest;
  /** Claims that the run violated. */
  readonly violated: readonly string[];
  /** Absent: the code does not come from a suite. */
  readonly suite?: SuiteTestReference;
}

export interface ShrinkContext {
  readonly invalidRun: InvalidRun;
  /** Runs per candidate and of the smallest test; null: `TRIES`. */
  readonly tries: number | null;
  /** No more candidates are tried; the smallest one so far is confirmed. */
  readonly stop: AbortSignal;
  /** How runs are executed and stored. Their signal ends everything. */
  readonly run: Required<Pick<RunTestOptions, "out" | "command" | "signal" | "observer">>;
  readonly onCandidate: (result: CandidateResult) => void;
  /** No simulation failed, so real processes are tried. */
  readonly onFallback: () => void;
}

export interface ShrinkResult extends ShrunkTest {
  readonly isSimulated: boolean;
  /** Runs of the smallest test, and how many of them failed. */
  readonly runs: number;
  readonly failures: number;
  /** Runs per candidate. */
  readonly tries: number;
  /** Directory of a run of the smallest test that failed; null if none did. */
  readonly dir: string | null;
}

/** Resolves with null if the violation did not occur again. */
export const shrinkInvalidRun = async (context: ShrinkContext): Promise<ShrinkResult | null> =>
  (await shrinkInSimulation(context)) ?? shrinkInRuns(context);

async function shrinkInSimulation(context: ShrinkContext): Promise<ShrinkResult | null> {
  const { invalidRun, tries, stop } = context;
  const { test, written, loaded } = invalidRun.plannedTest;
  // Only a database that can be simulated with these settings and faults accepts this.
  const simulation = restoreTest(loaded, { test: { ...test, simulated: true }, written });
  if (!simulation.ok) return null;
  const plannedTest = simulation.value;
  const attempts = tries ?? TRIES.simulated;
  const reproduce = reproduceInSimulation(invalidRun.violated, attempts, stop);
  const found = await shrinkTest({
    plannedTest,
    reproduce,
    signal: stop,
    onCandidate: context.onCandidate,
  });
  if (found === null) {
    context.onFallback();
    return null;
  }
  const confirm = tries ?? TRIES.result;
  let failures = 0;
  for (let i = 0; i < confirm; i++) {
    const one = {
      ...found.plannedTest,
      test: { ...found.plannedTest.test, seed: (found.seed + i) % 2 ** 32 },
    };
    if ((await reproduceInSimulation(invalidRun.violated, 1, context.run.signal)(one)) !== null) {
      failures++;
    }
  }
  const last = await runOnce(context, found.plannedTest, found.seed, context.run.out);
  const dir = refutesAny(last.verdict, invalidRun.violated) ? last.dir : null;
  return { ...found, isSimulated: true, runs: confirm, failures, tries: attempts, dir };
}

async function shrinkInRuns(context: ShrinkContext): Promise<ShrinkResult | null> {
  const { invalidRun, tries, stop, onCandidate } = context;
  const {
    test: { simulated: _, ...test },
    written,
    loaded,
  } = invalidRun.plannedTest;
  const real = restoreTest(loaded, { test, written });
  if (!real.ok) return null;
  const plannedTest = real.value;
  const attempts = tries ?? TRIES.real;
  const reproduce = reproduceWith(invalidRun.violated, attempts, stop, (one) =>
    runAndDelete(context, one),
  );
  const found = await shrinkTest({
    plannedTest,
    reproduce,
    signal: stop,
    isCostly: true,
    onCandidate,
  });
  if (found === null) return null;
  // A search that ran out of time may have left a long test.
  const confirm = tries ?? (stop.aborted ? TRIES.real : TRIES.result);
  let failures = 0;
  let dir: string | null = null;
  let runs = 0;
  for (; runs < confirm && !context.run.signal.aborted; runs++) {
    const finished = await runOnce(context, found.plannedTest, found.seed, context.run.out);
    const isFailed = refutesAny(finished.verdict, invalidRun.violated);
    if (isFailed) failures++;
    // Keeps the first failed run only.
    if (isFailed && dir === null) dir = finished.dir;
    else rmSync(finished.dir, { recursive: true, force: true });
  }
  return { ...found, isSimulated: false, runs, failures, tries: attempts, dir };
}

/** Runs a test in a temporary directory and returns only the verdict. */
async function runAndDelete(context: ShrinkContext, one: PlannedTest): Promise<RunVerdict> {
  const out = mkdtempSync(join(tmpdir(), "kvtest-shrink-"));
  try {
    return (await runOnce(context, one, one.test.seed, out)).verdict;
  } finally {
    rmSync(out, { recursive: true, force: true });
  }
}

function runOnce(
  { invalidRun: { suite }, run }: ShrinkContext,
  planned: PlannedTest,
  seed: number,
  out: string,
) {
  const { test } = planned;
  const own = {
    ...test,
    seed,
    nemesis: { ...test.nemesis, faults: listFaultNames(createPlan(planned).known) },
  };
  return runTest(
    { ...planned, test: own },
    { ...run, suite, out, failFast: test.simulated !== true },
  );
}

/** The claims that a verdict refutes. A smaller test must refute one of them too. */
export const refutedClaims = ({ verdicts, claims }: RunVerdict): readonly string[] =>
  verdicts
    .filter(({ checker, status }) => status === "invalid" && claims.includes(checker))
    .map(({ checker }) => checker);

export const refutesAny = (verdict: RunVerdict, claims: readonly string[]): boolean =>
  verdict.verdicts.some(({ checker, status }) => status === "invalid" && claims.includes(checker));

/** Tries the test's own seed first, then the following ones. */
const reproduceWith =
  (
    claims: readonly string[],
    attempts: number,
    signal: AbortSignal,
    judge: (planned: PlannedTest) => Promise<RunVerdict>,
  ): ReproduceViolation =>
  async (planned) => {
    for (let i = 0; i < attempts && !signal.aborted; i++) {
      const seed = (planned.test.seed + i) % 2 ** 32;
      if (refutesAny(await judge({ ...planned, test: { ...planned.test, seed } }), claims)) {
        return seed;
      }
    }
    return null;
  };

export const reproduceInSimulation = (
  claims: readonly string[],
  attempts: number,
  signal: AbortSignal,
): ReproduceViolation =>
  reproduceWith(
    claims,
    attempts,
    signal,
    async (planned) => (await runTest(planned, { out: null, informational: [] })).verdict,
  );
