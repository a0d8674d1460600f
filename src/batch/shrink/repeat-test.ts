/**
 * Runs a test again and again, and says of each rerun whether it showed a known violation.
 * This is the one loop of reruns, for searches and `run --like`.
 */

import { mkdirSync, rmSync } from "node:fs";
import { describeMissed } from "../../../checker/run/situations.js";
import { createPlan, listFaultNames } from "../../config/choose-plan.js";
import type { Measurements } from "../../core/observer.js";
import type { ResolvedTest } from "../../core/resolved-test.js";
import { DATA_CHECKERS } from "../../diagnosis/outline.js";
import { runPool, type Slot } from "../../search/pool.js";
import type { EndedRun } from "../evaluations.js";
import type { Runner, RunRequest } from "../runner.js";
import type { Series } from "./fewer-trials.js";
import type { FoundViolation, RunOutcome } from "./run-outcome.js";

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
  /** The violation, if it is the same. */
  readonly finding?: FoundViolation;
  readonly seed: number;
  /** The folder of the rerun, or null if it was not kept. */
  readonly dir: string | null;
}

export function countResults(reruns: readonly Pick<Rerun, "result">[]) {
  const tally = { same: 0, other: 0, passed: 0, missed: 0, unknown: 0 };
  for (const { result } of reruns) tally[result]++;
  return { ...tally, counted: tally.same + tally.other + tally.passed, all: reruns.length };
}

export type Tally = ReturnType<typeof countResults>;

/** Says which reruns are made. Several may be in progress. */
interface RerunQueue {
  /** The series of the next rerun. After undefined, it is asked again when a rerun ends. */
  readonly take: () => Series | undefined;
  /** Gets the result, or null if the rerun did not take place. Returns false to stop all reruns. */
  readonly finish: (series: Series, rerun: Rerun | null) => boolean;
  /** Whether the reruns of this series that are in progress can be stopped. Default: no. */
  readonly isObsolete?: (series: Series) => boolean;
}

/** Makes reruns until the queue has no more. Resolves with false if they were stopped before that. */
export type RerunLoop = (queue: RerunQueue) => Promise<boolean>;

export interface RepeatOptions {
  readonly runner: Runner;
  readonly violation: Pick<FoundViolation, "symptoms" | "checker">;
  /**
   * Where the folders of the reruns go. A rerun keeps its folder if it is the first hit of its
   * series, or if it did not pass and no earlier rerun ended alike.
   */
  readonly kept: NonNullable<RunRequest["kept"]> & { readonly out: string };
  /** The number of reruns at once, or null for as many as the machine has room for. */
  readonly jobs: number | null;
  readonly onRerun?: (rerun: Rerun, series: Series) => void;
}

/** The first rerun of a series has the seed of the test, and each further one has the next seed. */
export function createRerunLoop(resolved: ResolvedTest, options: RepeatOptions): RerunLoop {
  const repeater = new Repeater(resolved, options);
  return (queue) => repeater.run(queue);
}

class Repeater {
  readonly #resolved: ResolvedTest;
  readonly #options: RepeatOptions;
  /** How many reruns of each series have begun. */
  readonly #begun = new Map<Series, number>();
  readonly #kept: (Judgement & { readonly series: Series })[] = [];
  /** The reruns in progress. Each is aborted if its result is no longer needed. */
  readonly #running = new Map<AbortController, Series>();
  /** How many reruns may run at once, after one has failed beside others. */
  #room = Infinity;
  #measured: Measurements = {};

  constructor(resolved: ResolvedTest, options: RepeatOptions) {
    this.#resolved = resolved;
    this.#options = options;
  }

  async run(queue: RerunQueue): Promise<boolean> {
    const { kept, jobs, onRerun } = this.#options;
    const running = this.#running;

    const run = async (series: Series, slot: Slot): Promise<void> => {
      const obsolete = new AbortController();
      running.set(obsolete, series);
      const ended = await this.#runOnce(series, slot, obsolete.signal);
      running.delete(obsolete);

      if (ended !== null) onRerun?.(ended, series);
      if (!queue.finish(series, ended)) slot.stopAll();
      for (const [other, itsSeries] of running) if (queue.isObsolete?.(itsSeries)) other.abort();
    };

    mkdirSync(kept.out, { recursive: true });
    const take = () => (running.size >= this.#room ? null : (queue.take() ?? null));
    return runPool({ jobs, out: kept.out, take, run });
  }

  /** Returns null if the rerun was stopped, or is to be made again. */
  async #runOnce(series: Series, slot: Slot, obsolete: AbortSignal): Promise<Rerun | null> {
    const { runner, violation } = this.#options;
    const isSimulated = this.#resolved.test.simulated === true;
    const number = this.#begun.get(series) ?? 0;
    const seed = (this.#resolved.test.seed + number) % 2 ** 32;
    this.#begun.set(series, number + 1);

    const neighbours = this.#running.size - 1;
    // Unusual data is tried only when a cluster starts without knowing the result.
    const isAboutData = DATA_CHECKERS.includes(violation.checker);
    // After a violation the cluster may be broken, and the rest of the run would only take time.
    const kept = {
      ...this.#options.kept,
      failFast: !isSimulated,
      measured: isAboutData ? {} : this.#measured,
    };
    const request: RunRequest = {
      test: planRerun({ ...this.#resolved, written: series }, seed),
      kept: isSimulated ? null : kept,
      isOneOfMany: this.#options.jobs !== 1,
      observer: {
        eventLoopLag: slot.reportLag,
        waiting: slot.park,
        measured: ({ edgeCases, replyForms, baseline }) => {
          this.#measured = {
            edgeCases: this.#measured.edgeCases ?? edgeCases,
            replyForms: this.#measured.replyForms ?? replyForms,
            baseline: this.#measured.baseline ?? baseline,
          };
        },
      },
    };
    const ended = await runner.evaluate(request, AbortSignal.any([slot.signal, obsolete]));
    if (obsolete.aborted) {
      removeFolders(ended ? [ended] : []);
      return null;
    }
    if (ended === null) {
      slot.stopAll();
      return null;
    }

    // The database may be unable to run twice, or the machine too busy for its start.
    if (ended.result === null && neighbours > 0) {
      this.#room = Math.min(this.#room, Math.ceil(neighbours / 2));
      return null;
    }

    const judged = judgeRerun(ended, this.#options);
    const isHit = judged.result === "same";
    const isKnown = this.#kept.some((one) =>
      isHit ? one.result === "same" && one.series === series : isAlike(one, judged),
    );
    const isKept = !isKnown && judged.result !== "passed";
    if (isKept) this.#kept.push({ ...judged, series });
    else removeFolders([ended]);

    // A simulation is faster without a folder, so it is repeated, with the same result, only when a
    // folder is wanted.
    const recorded =
      isSimulated && isKept && isHit ? await runner.evaluate({ ...request, kept }) : ended;
    const dir = isKept ? (recorded?.dir ?? null) : null;
    return { ...judged, situations: listSeen(ended.result), seed, dir };
  }
}

/** The situations that a rerun went through, or undefined if they were not counted. */
export const listSeen = (outcome: RunOutcome | null): readonly string[] | undefined =>
  outcome?.reached?.situations.filter(({ count }) => count > 0).map(({ id }) => id);

type Judgement = Pick<Rerun, "result" | "text" | "finding">;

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

/** Makes all faults optional, because `judgeRerun` handles those that have no effect. */
export function planRerun(resolved: ResolvedTest, seed: number): ResolvedTest {
  const { test } = resolved;
  const faults = listFaultNames(createPlan(resolved).known);
  const nemesis = { ...test.nemesis, faults, optional: faults };
  return { ...resolved, test: { ...test, seed, nemesis } };
}

/** Decides the result of a rerun from the outcome of its run. See `Rerun.result`. */
export function judgeRerun(
  { result: outcome, error }: Pick<EndedRun, "result" | "error">,
  { violation }: Pick<RepeatOptions, "violation">,
): Judgement {
  if (outcome === null) return { result: "unknown", text: `the run failed: ${error}` };

  const { status, because, violations: findings, idle, reached } = outcome;
  const same = findings.find((finding) => isSameViolation(finding, violation));
  if (same !== undefined) return { result: "same", text: same.title, finding: same };
  if (status === "invalid") return { result: "other", text: findings[0]?.title ?? because };
  if (status === "unknown" && !outcome.lacksOnlyAims) return { result: "unknown", text: because };

  if (idle.length > 0) return { result: "missed", text: `The fault ${idle[0]} had no effect.` };

  // What the database did may explain why a situation was missed, but that makes it no test.
  const missed = (reached?.situations ?? []).filter(
    ({ count, trials, isRuledOut }) => count === 0 && trials.length > 0 && !isRuledOut,
  );
  const hasPassed = status === "valid" && missed.length === 0;
  return hasPassed
    ? { result: "passed", text: "" }
    : { result: "missed", text: describeMissed(missed) || because };
}

/**
 * Whether two violations are the same. One defect can have two headlines: a lost write shows only
 * as a stale read if the key is written again. So a violation lists its symptoms, and two are the
 * same if the first symptom of either is among the symptoms of the other. Comparing the rules that
 * they break would say too little, because nearly everything breaks linearizability.
 */
const isSameViolation = (a: RepeatOptions["violation"], b: RepeatOptions["violation"]): boolean =>
  a.symptoms.includes(b.symptoms[0]!) || b.symptoms.includes(a.symptoms[0]!);
