/** Repeats the trials in which a run found a violation, with the code as it is now. */

import { rmSync } from "node:fs";
import { join } from "node:path";
import { errorMessage } from "../../../checker/base/text.js";
import { describeMissed, listMissed } from "../../../checker/run/situations.js";
import { listFaultNames } from "../../config/choose-plan.js";
import type { PlannedTest } from "../../config/loaded-test.js";
import type { Trial } from "../../core/trial.js";
import { UsageError } from "../../core/usage-error.js";
import { DATA_CHECKERS } from "../../diagnosis/outline.js";
import { writeJson } from "../../directory/create-run.js";
import { RUN_FILES } from "../../directory/files.js";
import { type MeasuredRate, readRate } from "../../directory/run-directory.js";
import { updateIndex } from "../../directory/update-index.js";
import { type RunOutcome, summarizeOutcome } from "../campaign/run-outcome.js";
import { type EndedRun, readRun } from "../evaluations.js";
import { withRunner } from "../runner.js";
import { type AttemptResult, type AttemptsResult, makeAttempts } from "./attempts.js";

export interface RepeatOptions {
  /** The folder of the invalid run. It gets the rate. */
  readonly dir: string;
  /** Its test, with its trials. */
  readonly planned: PlannedTest;
  /** The folder for the attempts that are kept. */
  readonly out: string;
  /** The command line that does this again. */
  readonly command: string;
  readonly failFast: boolean;
  readonly signal: AbortSignal;
  readonly onAttempt: (attempt: Attempt, series: readonly Trial[]) => void;
  readonly warning: (text: string) => void;
}

export interface Attempt {
  readonly result: AttemptResult;
  /** The title of its violation, or why it does not count. Empty: it passed. */
  readonly text: string;
  /** Null: its folder was not kept. */
  readonly dir: string | null;
}

export interface Repetition extends AttemptsResult {
  /** The title of the violation of the run. */
  readonly title: string;
  readonly before: MeasuredRate | null;
  /** The first attempt with each violation, and the first that did not count. */
  readonly kept: readonly Attempt[];
}

/**
 * Some defects show only on a new cluster. If one cluster served all attempts, a first miss would
 * be followed by nothing but misses.
 */
const OWN_CLUSTER_EVERY = 4;

/** Of several violations, the most harmful one is repeated. */
export async function repeatViolation(options: RepeatOptions): Promise<Repetition> {
  const { dir, planned, out, command, failFast, signal, warning } = options;
  const original = summarizeOutcome(
    await readRun(dir).catch((error: unknown) => {
      throw new UsageError("cannot repeat this run:", [errorMessage(error)]);
    }),
  );
  const { title, checker, trial } = original.violations[0]!;
  const before = readRate(dir, planned.test);
  const trials = keepReachedAims(planned.written!.slice(0, trial + 1), original);
  const kept: Attempt[] = [];

  const result = await withRunner({ label: dir, signal }, (runner) => {
    let count = 0;
    const attempt = async (series: readonly Trial[]): Promise<AttemptResult | null> => {
      const test = planAttempt(planned, series, count++);
      // Unusual data is tried only when a cluster starts.
      const mayShareCluster = count % OWN_CLUSTER_EVERY !== 0 && !DATA_CHECKERS.includes(checker);
      const request = { test, kept: { out, command, failFast: true }, mayShareCluster };
      const ended = await runner.evaluate(request, "outcome");
      if (ended === null) return null;

      const judged = judgeAttempt(ended, title);
      const isKnown = kept.some(
        (one) =>
          one.result === judged.result && (one.result === "void" || one.text === judged.text),
      );
      const isKept = judged.result !== "passed" && !isKnown;
      if (isKept) kept.push(judged);
      else if (ended.dir !== null) rmSync(ended.dir, { recursive: true, force: true });
      options.onAttempt(isKept ? judged : { ...judged, dir: null }, series);
      return judged.result;
    };
    return makeAttempts({ trials, before, attempt, failFast });
  });
  updateIndex(out, { warning });

  try {
    if (result.measured !== null) writeJson(join(dir, RUN_FILES.rate), result.measured);
  } catch (error) {
    warning(`cannot save the rate, so no fix can be confirmed: ${errorMessage(error)}`);
  }
  return { ...result, title, before, kept };
}

/** A situation that the run itself did not reach cannot be what its violation needs. */
function keepReachedAims(trials: readonly Trial[], { exercised }: RunOutcome): readonly Trial[] {
  const reached = exercised.reached?.situations.filter(({ count }) => count > 0) ?? [];
  return trials.map((trial) => ({
    ...trial,
    aims: trial.aims?.filter((aim) => reached.some(({ id }) => id === aim)),
  }));
}

/** Limits are about the whole run, so a part of it has none. */
function planAttempt(planned: PlannedTest, series: readonly Trial[], number: number): PlannedTest {
  const { test } = planned;
  return {
    ...planned,
    written: series,
    test: {
      ...test,
      seed: (test.seed + number) % 2 ** 32,
      nemesis: { ...test.nemesis, faults: listFaultNames(series) },
      limits: undefined,
    },
  };
}

function judgeAttempt({ result, error, dir }: EndedRun<RunOutcome>, title: string): Attempt {
  if (result === null) return { result: "void", text: `the run failed: ${error}`, dir };

  const { status, violations, because, exercised } = result;
  if (violations.some((one) => one.title === title)) return { result: "same", text: title, dir };
  if (status === "invalid") return { result: "other", text: violations[0]?.title ?? because, dir };

  const obstacle = status === "valid" ? describeMissed(listMissed(exercised.reached)) : because;
  return { result: obstacle === "" ? "passed" : "void", text: obstacle, dir };
}
