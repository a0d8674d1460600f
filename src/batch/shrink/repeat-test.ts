/**
 * Runs a test again and again, and says of each rerun whether it showed a known violation.
 * `run --like` and campaigns count their reruns with this file.
 */

import { rmSync } from "node:fs";
import { describeMissed } from "../../../checker/run/situations.js";
import { createPlan, listFaultNames } from "../../config/choose-plan.js";
import type { PlannedTest } from "../../config/loaded-test.js";
import type { FoundViolation, RunOutcome } from "../campaign/run-outcome.js";
import type { EndedRun } from "../evaluations.js";
import type { Runner, RunRequest } from "../runner.js";
import { Scheduler } from "../scheduler.js";

export interface Rerun {
  /**
   * How the rerun ended. "missed" and "unknown" do not count for a rate.
   *
   * - same: the violation occurred again.
   * - other: only a violation of another kind occurred.
   * - passed: no violation occurred.
   * - missed: the run was valid, but a fault had no effect or a situation did not come about.
   * - unknown: the run has no verdict.
   */
  readonly result: "same" | "other" | "passed" | "missed" | "unknown";
  /** The title of the violation, or why the rerun does not count. Empty if the rerun passed. */
  readonly text: string;
  /** The ids of the situations that the rerun went through. */
  readonly situations?: readonly string[];
  readonly seed: number;
  /** The folder of the rerun, or null if it was not kept. */
  readonly dir: string | null;
}

export function countResults(reruns: readonly Rerun[]) {
  const tally = { same: 0, other: 0, passed: 0, missed: 0, unknown: 0 };
  for (const { result } of reruns) tally[result]++;
  return { ...tally, counted: tally.same + tally.other + tally.passed, all: reruns.length };
}

export type Tally = ReturnType<typeof countResults>;

export interface RepeatOptions extends Pick<RunRequest, "usesLearned"> {
  readonly runner: Runner;
  readonly violation: Pick<FoundViolation, "symptoms">;
  /**
   * Where the folders of the reruns go. A rerun keeps its folder if it did not pass, and no
   * earlier rerun ended alike. With null, the test is simulated and needs no folders.
   */
  readonly kept: RunRequest["kept"];
  readonly isEnough: (tally: Tally) => boolean;
  /** Earlier reruns with the same test, which the new reruns continue. Default: none. */
  readonly earlier?: readonly Rerun[];
  /**
   * For how many valid reruns a cluster stays up. By default each rerun has its own cluster, in
   * a new process.
   */
  readonly rerunsPerCluster?: number;
  /** What counts as a violation. Default: what refutes an expectation. */
  readonly listFindings?: (outcome: RunOutcome) => readonly FoundViolation[];
  /** Ends the reruns in progress, which then do not count. */
  readonly stop?: AbortSignal;
  readonly onRerun?: (rerun: Rerun) => void;
}

/**
 * Makes reruns until `isEnough` holds. The first rerun has the seed of the test, and each
 * further rerun has the next seed. Returns the earlier and the new reruns, which are too few if
 * the runner was interrupted.
 */
export async function repeatTest(
  planned: PlannedTest,
  options: RepeatOptions,
): Promise<readonly Rerun[]> {
  const { runner, usesLearned, isEnough, rerunsPerCluster } = options;
  const isSimulated = planned.test.simulated === true;
  // After a violation the cluster may be broken, and the rest of the run would only take time.
  const kept = options.kept && { ...options.kept, failFast: !isSimulated };
  const reruns = [...(options.earlier ?? [])];

  const scheduler = new Scheduler(1);
  let begun = reruns.length;

  const rerun = async (number: number, onWaiting: () => void): Promise<void> => {
    const seed = (planned.test.seed + number) % 2 ** 32;
    const test = planRerun(planned, seed);
    const request = {
      test,
      usesLearned,
      kept: isSimulated ? null : kept,
      mayShareCluster: rerunsPerCluster !== undefined,
      onWaiting,
      needsNewCluster: number % (rerunsPerCluster ?? 1) === 0,
    };
    const ended = await runner.evaluate(request, "outcome", options.stop);
    if (ended === null) return scheduler.stop();

    const judged = judgeRerun(ended, options);
    const { result } = judged;
    const isKnown = reruns.some((earlier) => isAlike(earlier, judged));
    let dir = isKnown || result === "passed" ? null : ended.dir;
    if (dir === null) removeFolders([ended]);
    // A simulation is faster without a folder, so it is repeated, with the same result, only when a
    // folder is wanted.
    if (isSimulated && kept !== null && result === "same" && !isKnown) {
      dir = (await runner.evaluate({ ...request, kept }, "outcome"))?.dir ?? null;
    }

    reruns.push({ ...judged, situations: listSeen(ended.result), seed, dir });
    options.onRerun?.(reruns.at(-1)!);
  };

  await scheduler.run(() => (isEnough(countResults(reruns)) ? undefined : begun++), rerun);
  return reruns;
}

/** The situations that a rerun went through, or undefined if they were not counted. */
export const listSeen = (outcome: RunOutcome | null): readonly string[] | undefined =>
  outcome?.exercised.reached?.situations.filter(({ count }) => count > 0).map(({ id }) => id);

type Judgement = Pick<Rerun, "result" | "text">;

/**
 * Whether two reruns ended in the same way. The texts of reruns that do not count are ignored,
 * because they contain figures and so always differ.
 */
export const isAlike = (a: Judgement, b: Judgement): boolean =>
  a.result === b.result && (a.text === b.text || a.result === "missed" || a.result === "unknown");

export const findHit = (reruns: readonly Rerun[]): Rerun | undefined =>
  reruns.find(({ result }) => result === "same");

export function removeFolders(runs: readonly Pick<Rerun, "dir">[]): void {
  for (const { dir } of runs) if (dir !== null) rmSync(dir, { recursive: true, force: true });
}

/** Makes all faults and aims optional, because `judgeRerun` handles those that are missed. */
function planRerun(planned: PlannedTest, seed: number): PlannedTest {
  const { test } = planned;
  const faults = listFaultNames(createPlan(planned).known);
  const nemesis = { ...test.nemesis, faults, optional: faults, mayMissAims: true } as const;
  return { ...planned, test: { ...test, seed, nemesis } };
}

/** Decides the result of a rerun from the outcome of its run. See `Rerun.result`. */
export function judgeRerun(
  { result: outcome, error }: Pick<EndedRun<RunOutcome>, "result" | "error">,
  { violation, listFindings }: Pick<RepeatOptions, "violation" | "listFindings">,
): Judgement {
  if (outcome === null) return { result: "unknown", text: `the run failed: ${error}` };

  const { status, because, exercised } = outcome;
  const findings = listFindings?.(outcome) ?? outcome.violations;
  const same = findings.find((finding) => isSameViolation(finding, violation));
  if (same !== undefined) return { result: "same", text: same.title };
  if (status === "invalid") return { result: "other", text: findings[0]?.title ?? because };
  if (status === "unknown") return { result: "unknown", text: because };

  const idle = Object.keys(exercised.idle).filter((kind) => !(kind in exercised.faults));
  if (idle.length > 0) return { result: "missed", text: `The fault ${idle[0]} had no effect.` };

  // What the database did may explain why a situation was missed, but that makes it no test.
  const missed = (exercised.reached?.situations ?? []).filter(
    ({ count, trials, isRuledOut }) => count === 0 && trials.length > 0 && !isRuledOut,
  );
  return { result: missed.length === 0 ? "passed" : "missed", text: describeMissed(missed) };
}

/**
 * Whether two violations are the same. One defect can have two headlines: a lost write shows only
 * as a stale read if the key is written again. So a violation lists its symptoms, and two are the
 * same if the first symptom of either is among the symptoms of the other. Comparing the rules that
 * they break would say too little, because nearly everything breaks linearizability.
 */
const isSameViolation = (a: RepeatOptions["violation"], b: RepeatOptions["violation"]): boolean =>
  a.symptoms.includes(b.symptoms[0]!) || b.symptoms.includes(a.symptoms[0]!);
