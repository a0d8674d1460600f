/** Shrinks the test of an invalid run, in simulations if they fail too, and measures how often the smallest one fails. */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { RunVerdict } from "../../checker/judge.js";
import type { TestConfig } from "../config/flags.js";
import { SILENT_OBSERVER } from "../run/observer.js";
import { findUnsupportedFaults } from "../spec/fault-schedule.js";
import { run, type RunOptions } from "../run/run.js";
import { refutesAny, reproduceInRuns, reproduceInSimulation } from "./reproduce.js";
import type { PlannedTest } from "./fewer-nodes.js";
import { shrinkTest, type ShrunkTest, type CandidateResult } from "./shrink.js";
import type { TestCode } from "../run/database.js";
import { hasCustomParts } from "../spec/test.js";
import type { SuiteTestReference } from "../config/config.js";

/** Runs per candidate, unless the user says otherwise. */
export const TRIES = { simulated: 10, real: 3 } as const;

export interface InvalidRun {
  readonly dir: string;
  readonly plannedTest: PlannedTest;
  /** Claims that the run violated. */
  readonly violated: readonly string[];
  readonly code: TestCode;
  /** Absent: the code does not come from a suite. */
  readonly suite?: SuiteTestReference;
}

export interface ShrinkContext {
  readonly invalidRun: InvalidRun;
  /** Runs per candidate; null: `TRIES`. */
  readonly tries: number | null;
  /** Runs of the smallest test. */
  readonly confirm: number;
  /** Do not simulate first. */
  readonly isReal: boolean;
  /** No more candidates are tried; the smallest one so far is confirmed. */
  readonly stop: AbortSignal;
  /** How runs are executed and stored. Their signal ends everything. */
  readonly run: Pick<RunOptions, "out" | "version" | "command" | "signal" | "onCluster">;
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
  (context.isReal ? null : await shrinkInSimulation(context)) ?? shrinkInRuns(context);

async function shrinkInSimulation(context: ShrinkContext): Promise<ShrinkResult | null> {
  const { invalidRun, tries, confirm, stop } = context;
  const { test, schedule } = invalidRun.plannedTest;
  if (test.protocol.mode === "external" || hasCustomParts(test)) return null;
  const plannedTest: PlannedTest = { test: { ...test, simulated: true }, schedule };
  if (findUnsupportedFaults(plannedTest.test, schedule.faults).length > 0 || !test.fsync) return null;
  const attempts = tries ?? TRIES.simulated;
  const reproduce = reproduceInSimulation(invalidRun.violated, attempts, stop);
  const found = await shrinkTest({ plannedTest, reproduce, signal: stop, onCandidate: context.onCandidate });
  if (found === null) {
    context.onFallback();
    return null;
  }
  let failures = 0;
  for (let i = 0; i < confirm; i++) {
    const one = { ...found.plannedTest, test: { ...found.plannedTest.test, seed: (found.seed + i) % 2 ** 32 } };
    if ((await reproduceInSimulation(invalidRun.violated, 1, context.run.signal)(one)) !== null) failures++;
  }
  const last = await runOnce(context, found.plannedTest, found.seed, context.run.out);
  const dir = refutesAny(last.verdict, invalidRun.violated) ? last.dir : null;
  return { ...found, isSimulated: true, runs: confirm, failures, tries: attempts, dir };
}

async function shrinkInRuns(context: ShrinkContext): Promise<ShrinkResult | null> {
  const { invalidRun, tries, confirm, stop, onCandidate } = context;
  const { simulated: _, ...test } = invalidRun.plannedTest.test;
  const plannedTest: PlannedTest = { ...invalidRun.plannedTest, test };
  const attempts = tries ?? TRIES.real;
  const reproduce = reproduceInRuns(invalidRun.violated, attempts, stop, (one) => runAndDelete(context, one));
  const found = await shrinkTest({ plannedTest, reproduce, signal: stop, isCostly: true, onCandidate });
  if (found === null) return null;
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

async function runOnce(context: ShrinkContext, { test, schedule }: PlannedTest, seed: number, out: string) {
  const { code, suite } = context.invalidRun;
  const kinds = [...new Set(schedule.faults.map(({ fault }) => fault.f))];
  const own: TestConfig = { ...test, seed, nemesis: { ...test.nemesis, faults: kinds } };
  return run({
    ...context.run,
    test: own,
    schedule,
    code,
    ...(suite && { suite }),
    out,
    observer: SILENT_OBSERVER,
    allowVacuous: true,
  });
}
