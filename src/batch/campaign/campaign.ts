/**
 * Runs one part of a campaign: the same tests with many seeds. There is no coordinator. A part
 * owns every n-th seed and runs all tests with it, so any scheduler can start the parts, on any
 * machines and in any order.
 */

import { existsSync } from "node:fs";
import { basename, dirname, join, relative } from "node:path";
import { sumBy } from "es-toolkit";
import { listUnpromised } from "../../config/possible-faults.js";
import { readRecordedTest } from "../../config/recorded.js";
import { quoteArgument } from "../../core/quote-argument.js";
import type { ResolvedTest } from "../../core/resolved-test.js";
import { hideInCommand, hideInOptions } from "../../core/secrets.js";
import type { SuiteTestReference } from "../../core/test-spec.js";
import { DATA_CHECKERS } from "../../diagnosis/outline.js";
import { formatLikeCommand } from "../../harness/run-test.js";
import { runPool, type Slot } from "../../search/pool.js";
import type { EndedRun } from "../evaluations.js";
import { type Runner, type RunRequest, withRunner } from "../runner.js";
import { createRerunLoop, type Rerun, removeFolders } from "../shrink/repeat-test.js";
import { makeReruns } from "../shrink/reruns.js";
import {
  type CampaignBlock,
  type CampaignBudget,
  type CampaignFailure,
  type CampaignHeader,
  type KnownFailure,
  openPartFile,
  type Part,
  type PartFile,
  partFileName,
  type RepeatedFailure,
  readPartFile,
} from "./campaign-file.js";
import { type DrawRequest, RUN_MIN_MS } from "./draw-test.js";
import { compareProgramStates, findChangeSince } from "./program-state.js";
import { isViolation, type RunOutcome, sumExercised } from "./run-outcome.js";

export interface CampaignTest {
  readonly name: string;
  /** "invalid": the test documents a known bug. */
  readonly expected: "valid" | "invalid";
  readonly simulated: boolean;
  /** Whether each seed draws its own options. */
  readonly drawn: boolean;
  /** What all its runs have in common. */
  readonly command: string;
  readonly plan: (request: DrawRequest) => CampaignRun;
}

export interface CampaignRun
  extends Pick<
    RunRequest,
    "mayShareCluster" | "usesLearned" | "isOneOfMany" | "onWaiting" | "onLateness"
  > {
  readonly test: ResolvedTest;
  /** The command with which the user can repeat the run. */
  readonly command: string;
  readonly suite?: SuiteTestReference;
}

export interface RunPartOptions {
  readonly out: string;
  readonly header: Omit<CampaignHeader, "tests">;
  readonly tests: readonly CampaignTest[];
  readonly budget: CampaignBudget;
  /** The share of the runs of a test that may end without a verdict, 0 to 1. */
  readonly unknownMax: number;
  /** Failures of earlier campaigns, which are repeated first. */
  readonly known: readonly KnownFailure[];
  /** The number of runs at once, or null for as many as the machine has room for. */
  readonly jobs: number | null;
  readonly onWarning: (text: string) => void;
  /** Whether the part stops at the first violation, without repeating it. */
  readonly failFast: boolean;
  readonly signal: AbortSignal;
  /** Called for each line of results. `spentMs` is the time of the part so far. */
  readonly onProgress: (done: CampaignBlock | RepeatedFailure, spentMs: number) => void;
  /** Gets the number of runs that are in progress, whenever one of the search begins or ends. */
  readonly onRunning?: (count: number) => void;
}

/**
 * How often the results of simulations are written. A part that is killed loses at most this much
 * work, besides the real runs in progress.
 */
const BLOCK_MS = 10_000;
/** Of each kind of failure, a block records so many, and a part keeps the folders of so many. */
const FAILURES_MAX = 4;
/** The share of the time for repeating the findings, if there are any. */
const REPEAT_SHARE = 0.2;
/**
 * How often each series of trials of a finding is tried. Real runs take seconds, and three of them
 * show a violation that occurs every other time in 7 of 8 cases.
 */
const TRIES = { simulated: 10, real: 3 } as const;

/** A run that goes on for this long after the time of the campaign is stopped, and does not count. */
const OVERTIME_MS = 45_000;

/** If this many first runs all fail, the database does not start, and more runs are pointless. */
const FAILED_STARTS_MAX = 2;

/**
 * Runs or resumes a part, and returns its file. Returns a problem if that file exists and is
 * damaged or belongs to another campaign.
 */
export async function runPart(
  options: RunPartOptions,
): Promise<{ readonly file: string } | { readonly problem: string }> {
  const { out, header, tests, budget, unknownMax, signal } = options;
  const file = join(out, partFileName(header.part));
  const fullHeader = { ...header, tests: tests.map(describeTest) };

  const earlier = existsSync(file) ? readPartFile(file) : null;
  if (earlier !== null) {
    if ("problem" in earlier) return earlier;
    const difference = findDifference(earlier.header, hideInOptions(fullHeader));
    if (difference !== null) {
      return { problem: `${file} belongs to another campaign: ${difference}` };
    }
    if (earlier.damaged.length > 0) {
      return { problem: `${file}: line ${earlier.damaged[0]} is damaged` };
    }
  }

  const append = openPartFile(file);
  if (earlier === null) append(fullHeader);
  append({ kind: "begin", budget, unknownMax });

  const isFinished = await withRunner({ label: file, signal }, async (runner) => {
    const part = new PartRun(options, { file, append, runner }, earlier);
    await part.recheck(earlier?.known.filter(({ status }) => status !== "unknown") ?? []);
    return part.run();
  });
  if (isFinished && findChangeSince(header.program) === null) append({ kind: "end" });
  return { file };
}

export const isSameFailure = (a: KnownFailure, b: KnownFailure): boolean =>
  a.test === b.test && a.checker === b.checker && a.seed === b.seed;

function describeTest(test: CampaignTest): CampaignHeader["tests"][number] {
  const { name, expected, simulated, drawn, command } = test;
  return { name, expected, simulated, drawn, command };
}

/** What makes two campaigns different, in words; null if they are the same. */
export function findDifference(a: CampaignHeader, b: CampaignHeader): string | null {
  const differ = (what: string, one: unknown, other: unknown): string | null =>
    JSON.stringify(one) === JSON.stringify(other)
      ? null
      : `${what} ${JSON.stringify(one)}, not ${JSON.stringify(other)}`;
  return (
    compareProgramStates(a.program, b.program) ??
    differ("kvtest", a.version, b.version) ??
    differ("seed", a.seed, b.seed) ??
    differ("number of parts", a.part.count, b.part.count) ??
    (JSON.stringify(a.tests) === JSON.stringify(b.tests) ? null : "other tests")
  );
}

/** How far a part has got with one test. */
interface TestProgress {
  readonly test: CampaignTest;
  /** The number of runs that are in the file. */
  written: number;
  /** The number of this part's seeds whose runs have begun. */
  begun: number;
  /** The positions, among the part's seeds, of the runs that have begun and not ended. */
  readonly unfinished: Set<number>;
  /** The unfinished positions from an earlier start of the part that have not begun again. */
  readonly toResume: number[];
  /** The runs that have ended, until they are written. */
  readonly unwritten: Ended[];
  /** The time that its blocks in the file account for. */
  tookMs: number;
  /** The number of runs that ended without a result since the part last started. */
  failed: number;
  /** The failures that are in the file. */
  readonly failures: CampaignFailure[];
}

/** A run that has ended, with what the file records about it. */
interface Ended extends EndedRun<RunOutcome> {
  readonly seed: number;
  /** The command that draws the same test. */
  readonly command: string;
  /** The command that repeats the run in `dir`. Null if the run has no directory. */
  readonly like: string | null;
  /** The time that the part had spent when the run ended. */
  readonly endedMs: number;
  readonly findings: RunOutcome["violations"];
}

/** One run of the search. */
interface SeedJob {
  readonly progress: TestProgress;
  /** The position of its seed among those of the part. */
  readonly position: number;
  /** The time that was left for the search when the run began. */
  readonly leftMs: number;
}

interface PartContext {
  readonly file: string;
  readonly append: ReturnType<typeof openPartFile>;
  readonly runner: Runner;
}

/** One start of a part. It searches for failures, seed by seed, and then repeats what it found. */
class PartRun {
  readonly #options: RunPartOptions;
  readonly #file: string;
  readonly #progress: readonly TestProgress[];
  readonly #append: PartContext["append"];
  readonly #runner: Runner;
  readonly #repeats: RepeatedFailure[];
  /** The number of runs of the search, with those that are parked. */
  #inProgress = 0;
  /** Aborted when the overtime is used up. */
  readonly #overdue: AbortSignal;
  /** When the last line was written. The time since then belongs to the next one. */
  #writtenAt = performance.now();

  constructor(
    options: RunPartOptions,
    { file, append, runner }: PartContext,
    earlier: PartFile | null,
  ) {
    this.#options = options;
    this.#file = file;
    this.#append = append;
    this.#runner = runner;
    this.#repeats = [...(earlier?.repeats ?? [])];
    this.#progress = options.tests.map((test, i) => {
      const own = (earlier?.blocks ?? []).filter((block) => block.test === i);
      const { begun = 0, unfinished = [] } = own.at(-1) ?? {};
      return {
        test,
        written: begun - unfinished.length,
        begun,
        unfinished: new Set(unfinished),
        toResume: [...unfinished],
        unwritten: [],
        tookMs: sumBy(own, ({ tookMs }) => tookMs),
        failed: 0,
        failures: own.flatMap(({ failures }) => failures),
      };
    });

    // No timer can be longer than about 24 days.
    const leftMs = Math.max(0, (options.budget.forMs ?? Infinity) - this.#spentMs) + OVERTIME_MS;
    this.#overdue =
      leftMs < 2 ** 31 ? AbortSignal.timeout(Math.ceil(leftMs)) : new AbortController().signal;
  }

  /** The time that the part has spent, in all of its starts. */
  get #spentMs(): number {
    const writtenMs = sumBy([...this.#progress, ...this.#repeats], ({ tookMs }) => tookMs);
    return writtenMs + performance.now() - this.#writtenAt;
  }

  /** Returns the time since the last line was written, and starts counting for the next one. */
  #takeTime(): number {
    const before = this.#writtenAt;
    this.#writtenAt = performance.now();
    return Math.round(this.#writtenAt - before);
  }

  /**
   * Repeats this part's share of the known failures, except for those in `done`, which were
   * repeated before an interruption.
   */
  async recheck(done: readonly KnownFailure[]): Promise<void> {
    const { known, header, tests, signal } = this.#options;
    const { index, count } = header.part;
    const own = known.filter((_, i) => i % count === index);

    for (const failure of own.filter((one) => !done.some((other) => isSameFailure(one, other)))) {
      const test = tests.find(({ name }) => name === failure.test);
      if (test === undefined || signal.aborted) return;
      const ended = await this.#runOnce(test, test.plan(failure));
      if (ended === null) return;
      removeFolders([ended]);
      this.#append({ kind: "known", ...failure, status: ended.result?.status ?? "unknown" });
      this.#takeTime();
    }
  }

  /** Returns whether the part has done what it was asked to do. */
  async run(): Promise<boolean> {
    const { signal, budget, jobs, out, onWarning } = this.#options;
    await runPool({
      jobs,
      out,
      signal,
      onWarning,
      take: () => this.#takeSeed() ?? null,
      run: (job, slot) => this.#runSeed(job, slot),
    });
    for (const progress of this.#progress) this.#writeBlock(progress);
    if (this.#hasFailedFast) return true;
    if (signal.aborted || this.#neverStarts) return false;

    // One failure of each kind is repeated, to find the trials that are needed for it.
    const findings = this.#listUnrepeated();
    // The reruns of a real database take all clusters, so its findings take turns.
    const places = findings.some(({ progress }) => !progress.test.simulated) ? 1 : (jobs ?? 1);
    const untilMs = this.#spentMs + REPEAT_SHARE * (budget.forMs ?? Infinity);
    await runPool({
      jobs: places,
      out,
      signal,
      take: () => findings.shift() ?? null,
      run: ({ progress, failure }) => {
        // The findings that are still waiting get their share of the remaining time.
        const turns = 1 + Math.floor(findings.length / places);
        const turnEndMs = this.#spentMs + (untilMs - this.#spentMs) / turns;
        return this.#repeat(progress, failure, turnEndMs);
      },
    });
    return !signal.aborted;
  }

  /** Whether a violation has ended the part, because of `failFast`. */
  get #hasFailedFast(): boolean {
    if (!this.#options.failFast) return false;
    return this.#progress.some(
      ({ test, failures, unwritten }) =>
        test.expected === "valid" &&
        [...failures, ...unwritten.flatMap(({ findings }) => findings)].some(isViolation),
    );
  }

  /** Whether every run so far has failed, so that more are pointless. */
  get #neverStarts(): boolean {
    return this.#progress.every(
      ({ test, written, failed }) =>
        test.drawn && failed === written && failed >= FAILED_STARTS_MAX,
    );
  }

  /**
   * Lists one failure of each kind that has not been repeated yet. It is the one with the lowest
   * seed, so that the choice does not depend on which run ended first.
   */
  #listUnrepeated() {
    return this.#progress.flatMap((progress, index) => {
      if (!progress.test.drawn) return [];

      const seenTitles = new Set(
        this.#repeats.flatMap(({ test, title }) => (test === index ? title : [])),
      );
      // A finding about unusual data needs no trial, and was confirmed before the first one.
      const failures = progress.failures
        .filter(({ checker }) => !DATA_CHECKERS.includes(checker))
        .toSorted((a, b) => a.seed - b.seed);
      return failures.flatMap((failure) => {
        if (seenTitles.has(failure.title)) return [];
        seenTitles.add(failure.title);
        return [{ progress, failure }];
      });
    });
  }

  /** Takes the next seed of the test with the fewest so far, unless the budget is used up. */
  #takeSeed(): SeedJob | undefined {
    const { budget, header } = this.#options;
    if (this.#hasFailedFast || this.#neverStarts) return undefined;

    const share = this.#listUnrepeated().length > 0 ? 1 - REPEAT_SHARE : 1;
    const leftMs = share * (budget.forMs ?? Infinity) - this.#spentMs;
    const [job] = this.#progress
      .map((progress) => ({ progress, position: progress.toResume[0] ?? progress.begun, leftMs }))
      .toSorted((a, b) => a.position - b.position);
    const seedsMax = budget.runs === null ? Infinity : countOwnSeeds(budget.runs, header.part);
    if (job === undefined || job.position >= seedsMax || leftMs <= 0) return undefined;

    const { test, toResume, unfinished } = job.progress;
    // A real run needs time for its first trial. Only the first seed gets a run in any case.
    const isLaterRealRun = test.drawn && !test.simulated && job.position > 0;
    if (isLaterRealRun && leftMs < RUN_MIN_MS / 2) return undefined;

    const isResumed = toResume.shift() !== undefined;
    if (!isResumed) unfinished.add(job.progress.begun++);
    return job;
  }

  async #runSeed(job: SeedJob, slot: Slot): Promise<void> {
    const { progress, position, leftMs } = job;
    const { test, unfinished, unwritten } = progress;
    const seed = seedAt(this.#options.header, position);
    const run = test.plan({ seed, leftMs });
    // What an unpromised fault has broken must not be held against the database in a later run.
    const mayShareCluster = test.drawn && listUnpromised(run.test).length === 0;
    this.#options.onRunning?.(++this.#inProgress);
    const sharing = { mayShareCluster, usesLearned: test.drawn, isOneOfMany: true };
    const ended = await this.#runOnce(
      test,
      { ...run, ...sharing, onLateness: slot.reportLag, onWaiting: slot.park },
      { stop: slot.signal },
    );
    this.#options.onRunning?.(--this.#inProgress);
    // If the place of this run is gone, no other run takes over its cluster.
    if (slot.isSurplus()) await this.#runner.closeIdle();
    if (ended === null) return;

    unfinished.delete(position);
    unwritten.push(ended);
    if (this.#hasFailedFast) slot.stopAll();

    // The first block is written at once, so that the user sees that the campaign works.
    const isBlockDue = performance.now() - this.#writtenAt >= BLOCK_MS;
    if (!test.simulated || progress.written === 0 || isBlockDue) this.#writeBlock(progress);
  }

  /**
   * Looks for the shortest series of the trials of a failure that shows it again, and says how
   * often that does.
   */
  async #repeat({ test }: TestProgress, failure: CampaignFailure, untilMs: number): Promise<void> {
    const { signal, onProgress, jobs } = this.#options;
    const { title, seed } = failure;
    const drawn = test.plan(failure);

    // A simulation has left no directory. It is deterministic, so another run records its trials.
    const again = failure.dir === null ? await this.#runOnce(test, drawn, { isKept: true }) : null;
    const dir = failure.dir === null ? again?.dir : join(dirname(this.#file), failure.dir);
    const recorded = dir ? readRecordedTest(dir) : null;
    if (again !== null) removeFolders([again]);
    const trials = recorded?.ok === true ? recorded.value.written : null;
    if (trials === null) return;

    const like = formatLikeCommand(drawn.test);
    const everyRerun: Rerun[] = [];
    const {
      series,
      tally,
      shortest: found,
    } = await makeReruns({
      resolved: drawn.test,
      trials: trials.slice(0, failure.trial + 1),
      lastFaults: failure.lastFaults,
      before: null,
      repeat: createRerunLoop(drawn.test, {
        runner: this.#runner,
        violation: failure,
        kept: { out: this.#runsFolder, command: like },
        jobs: test.simulated ? 1 : jobs,
        usesLearned: true,
        stop: this.#overdue,
        isLate: () => this.#spentMs >= untilMs,
        listFindings: (outcome) => listFindings(test, outcome),
        onRerun: (rerun) => everyRerun.push(rerun),
      }),
      failFast: false,
      rerunsMax: TRIES[test.simulated ? "simulated" : "real"],
    });

    const hitDir = found?.hit.dir;
    removeFolders(everyRerun.filter((one) => one.dir !== hitDir));
    if (signal.aborted || tally.all === 0) return;

    const shortest = hitDir
      ? {
          trials: series.map(({ name }) => name),
          of: trials.length,
          command: appendDirectory(like, hitDir),
          finding: found.hit.finding,
        }
      : null;
    const index = this.#progress.findIndex((one) => one.test === test);
    const { all: runs, same: recurred } = tally;
    const counts = { runs, recurred, tookMs: this.#takeTime() };
    const repeat = { kind: "repeat", test: index, title, seed, shortest, ...counts } as const;
    this.#repeats.push(repeat);
    this.#append(repeat);
    onProgress(repeat, this.#spentMs);
  }

  /**
   * Writes the runs that have ended. No run waits for an earlier one, so an interruption loses no
   * finding.
   */
  #writeBlock(progress: TestProgress): void {
    const { begun, unfinished, unwritten } = progress;
    const ended = unwritten.splice(0).toSorted((a, b) => a.seed - b.seed);
    // The file must also show the runs that the end of the time has stopped.
    const hasStoppedRuns = this.#overdue.aborted && unfinished.size > 0;
    if (ended.length === 0 && !hasStoppedRuns) return;

    const tookMs = this.#takeTime();
    progress.written += ended.length;
    progress.tookMs += tookMs;

    const test = this.#progress.indexOf(progress);
    const block = {
      kind: "block",
      test,
      begun,
      unfinished: [...unfinished],
      tookMs,
      ...this.#summarize(progress, ended),
    } as const;
    this.#append(block);
    if (ended.length > 0) this.#options.onProgress(block, this.#spentMs);
  }

  /** Returns the content of a block, and records its failures in `progress`. */
  #summarize(
    progress: TestProgress,
    ended: readonly Ended[],
  ): Omit<CampaignBlock, "kind" | "test" | "begun" | "unfinished" | "tookMs"> {
    const outcomes = ended.flatMap(({ result }) => result ?? []);
    const countWith = (status: RunOutcome["status"]): number =>
      outcomes.filter((one) => one.status === status).length;
    const inconclusive = outcomes.filter((one) => one.inconclusive !== null).length;

    const failures = ended.flatMap((one) =>
      one.findings.map((found) => ({
        ...found,
        seed: one.seed,
        command: one.command,
        costMs: Math.round(one.costMs),
        foundAfterMs: Math.round(one.endedMs),
        dir: one.dir,
      })),
    );

    // A block has the first failure of each kind, and the quickest of the others.
    const kinds = [...new Set(failures.map(({ title }) => title))].map(
      (title) => [title, failures.filter((failure) => failure.title === title)] as const,
    );
    const kept = kinds.flatMap(([, same]) => [
      ...same.slice(0, 1),
      ...same
        .slice(1)
        .toSorted((a, b) => a.costMs - b.costMs)
        .slice(0, FAILURES_MAX - 1),
    ]);

    const failed = ended.find(({ error }) => error !== null);
    const failedIn = failed && progress.test.drawn ? `, in ${hideInCommand(failed.command)}` : "";
    const undecided = ended.find(({ result }) => result?.status === "unknown");
    progress.failed += ended.length - outcomes.length;
    return {
      runs: ended.length,
      valid: countWith("valid"),
      invalid: countWith("invalid"),
      inconclusive,
      unknown: countWith("unknown") - inconclusive,
      failed: ended.length - outcomes.length,
      error: failed === undefined ? null : `${failed.error}${failedIn}`,
      costMs: Math.round(sumBy(ended, ({ costMs }) => costMs)),
      exercised: sumExercised(outcomes.map(({ exercised }) => exercised)),
      firstInconclusive: undecided?.result
        ? { because: undecided.result.because, command: undecided.command }
        : null,
      thrown: ended.flatMap(({ thrown }) => thrown ?? []),
      refuted: Object.fromEntries(kinds.map(([title, same]) => [title, same.length])),
      failures: this.#keepFolders(progress, ended, kept),
    };
  }

  /** Keeps the folders of the first failures of each kind, and removes those of all other runs. */
  #keepFolders(
    { test, failures: earlier }: TestProgress,
    ended: readonly Ended[],
    failures: readonly CampaignFailure[],
  ): CampaignFailure[] {
    const kept = new Set<string>();
    for (const failure of failures) {
      const withFolder = earlier.filter(
        ({ title, dir }) => title === failure.title && dir !== null,
      );
      const dir = withFolder.length < FAILURES_MAX ? failure.dir : null;
      if (dir !== null) kept.add(dir);

      // Only the directory of a real run has its trials. Its options would draw others.
      const run = test.drawn && dir !== null ? ended.find((one) => one.dir === dir) : undefined;
      const command = run?.like ?? failure.command;
      earlier.push({ ...failure, command, dir: dir === null ? null : `runs/${basename(dir)}` });
    }

    removeFolders(ended.filter(({ dir }) => dir !== null && !kept.has(dir)));
    return earlier.slice(earlier.length - failures.length);
  }

  get #runsFolder(): string {
    return join(dirname(this.#file), "runs");
  }

  /** Returns null if the run was interrupted. The run gets a directory if `isKept`. */
  async #runOnce(
    test: CampaignTest,
    run: CampaignRun,
    { isKept = !test.simulated, stop: stopped = this.#options.signal } = {},
  ): Promise<Ended | null> {
    const { test: resolved, command, suite, usesLearned, ...sharing } = run;
    const like = formatLikeCommand(resolved);
    const out = this.#runsFolder;
    // After a violation the cluster may be broken, so a run on a new one is more useful.
    const about = test.drawn ? { command: like, failFast: !test.simulated } : { command, suite };
    const request = { test: resolved, usesLearned, kept: isKept ? { ...about, out } : null };

    // A simulation is not worth stopping, but a real run could go on for minutes.
    const stop = test.simulated ? undefined : AbortSignal.any([stopped, this.#overdue]);
    let ended = await this.#runner.evaluate({ ...request, ...sharing }, "outcome", stop);
    // Among hundreds of starts of a real cluster, one may fail because the machine is busy.
    if (ended?.result === null && test.drawn && !test.simulated) {
      ended = await this.#runner.evaluate(request, "outcome", stop);
    }

    return (
      ended && {
        ...ended,
        seed: resolved.test.seed,
        command,
        like: ended.dir && appendDirectory(like, ended.dir),
        endedMs: this.#spentMs,
        findings: listFindings(test, ended.result),
      }
    );
  }
}

const appendDirectory = (command: string, dir: string): string =>
  `${command} ${quoteArgument(relative(".", dir))}`;

function listFindings({ drawn }: CampaignTest, result: RunOutcome | null) {
  // Drawn tests may end without a verdict now and then, so a database that stays down needs a rule
  // of its own.
  return drawn && result?.stall ? [result.stall] : (result?.violations ?? []);
}

/** The seed at this position among those of the part. */
const seedAt = ({ seed, part }: RunPartOptions["header"], position: number): number =>
  (seed + part.index + position * part.count) % 2 ** 32;

/** How many of the first `seeds` seeds of a campaign belong to the part. */
const countOwnSeeds = (seeds: number, { index, count }: Part): number =>
  Math.max(0, Math.ceil((seeds - index) / count));
