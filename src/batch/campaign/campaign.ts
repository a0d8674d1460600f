/**
 * Runs one shard of a campaign: the same tests with many seeds. There is no coordinator. A shard owns every n-th seed and
 * runs all tests with it, so any scheduler can start the shards, on any machines and in any order.
 */

import { existsSync, rmSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import type { PlannedTest } from "../../config/plan.js";
import { hideInJson } from "../../core/secrets.js";
import type { SuiteTestReference } from "../../core/test-spec.js";
import {
  type CampaignBudget,
  openShardFile,
  type CampaignBlock,
  type CampaignFailure,
  type CampaignHeader,
  type KnownFailure,
  readShardFile,
  type RepeatedFailure,
  type Shard,
  type ShardFile,
  shardFileName,
} from "./campaign-file.js";
import { compareProgramStates, findChangeSince } from "./program-state.js";
import { NO_RECOVERY, type RunOutcome, sumExercised } from "./run-outcome.js";
import { type Runner, withWorkers } from "../worker-pool.js";
import type { EndedRun } from "../worker.js";

export interface CampaignTest {
  readonly name: string;
  /** "invalid": the test documents a known bug. */
  readonly expected: "valid" | "invalid";
  readonly simulated: boolean;
  /** Whether each seed draws its own options. */
  readonly drawn: boolean;
  /** What all its runs have in common. */
  readonly command: string;
  /** The run of a seed. `runSeed`: the same options, but other operations and faults. */
  readonly plan: (seed: number, runSeed?: number) => CampaignRun;
}

export interface CampaignRun {
  readonly test: PlannedTest;
  /** Repeats the run, for the user. */
  readonly command: string;
  readonly suite?: SuiteTestReference;
}

export interface RunShardOptions {
  readonly out: string;
  readonly header: Omit<CampaignHeader, "tests">;
  readonly tests: readonly CampaignTest[];
  readonly budget: CampaignBudget;
  /** The share of the runs of a test that may end without a verdict, 0 to 1. */
  readonly unknownMax: number;
  /** Failures of earlier campaigns, which are repeated first. */
  readonly known: readonly KnownFailure[];
  /** Number of parallel runs. Half as many for real clusters, which consist of several processes. */
  readonly jobs: number;
  /** Stop at the first violation, without repeating it. */
  readonly failFast: boolean;
  readonly signal: AbortSignal;
  /** `spentMs`: the time of the shard so far. */
  readonly onProgress: (done: CampaignBlock | RepeatedFailure, spentMs: number) => void;
}

/** How long a block takes, about. A shard that is killed loses as much. */
const BLOCK_MS = 10_000;
const BLOCK_RUNS_MAX = 10_000;
/** Kept failures of each kind in a block, and kept folders of real runs for each kind. */
const FAILURES_MAX = 4;
/** How often the first drawn test with a kind of failure is run again. */
const REPEATS = { real: 3, simulated: 10 };
/** A database whose first runs all fail does not start, and more runs would tell nothing new. */
const FAILED_STARTS_MAX = 2;

/** Returns the file, or a problem if there is one of another campaign in the way. */
export async function runShard(
  options: RunShardOptions,
): Promise<{ readonly file: string } | { readonly problem: string }> {
  const { out, header, tests, budget, unknownMax, signal } = options;
  const file = join(out, shardFileName(header.shard));
  const complete = { ...header, tests: tests.map(describeTest) };
  const earlier = existsSync(file) ? readShardFile(file) : null;
  if (earlier !== null) {
    if ("problem" in earlier) return earlier;
    const difference = findDifference(earlier.header, hideInJson(complete));
    if (difference !== null) return { problem: `${file} belongs to another campaign: ${difference}` };
    if (earlier.damaged.length > 0) return { problem: `${file}: line ${earlier.damaged[0]} is damaged` };
  }
  const append = openShardFile(file);
  if (earlier === null) append(complete);
  append({ kind: "begin", budget, unknownMax });
  const isFinished = await withWorkers({ label: file, signal }, async (run) => {
    const shard = new ShardRun(options, { file, append, run }, earlier);
    await shard.recheck(earlier?.known.filter(({ status }) => status !== "unknown") ?? []);
    return shard.run();
  });
  if (isFinished && findChangeSince(header.program) === null) append({ kind: "end" });
  return { file };
}

export const isSameFailure = (a: KnownFailure, b: KnownFailure): boolean =>
  a.test === b.test && a.checker === b.checker && a.seed === b.seed;

const describeTest = ({
  name,
  expected,
  simulated,
  drawn,
  command,
}: CampaignTest): CampaignHeader["tests"][number] => ({
  name,
  expected,
  simulated,
  drawn,
  command,
});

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
    differ("number of shards", a.shard.count, b.shard.count) ??
    (JSON.stringify(a.tests) === JSON.stringify(b.tests) ? null : "other tests")
  );
}

interface TestProgress {
  readonly test: CampaignTest;
  /** Number of this shard's seeds that it has run with. */
  done: number;
  tookMs: number;
  /** Runs that ended without a result. */
  failed: number;
  readonly failures: CampaignFailure[];
}

type Ended = EndedRun<RunOutcome> & { readonly seed: number; readonly command: string; readonly endedAt: number };

interface ShardContext {
  readonly file: string;
  readonly append: ReturnType<typeof openShardFile>;
  readonly run: Runner;
}

class ShardRun {
  readonly #options: RunShardOptions;
  readonly #file: string;
  readonly #progress: readonly TestProgress[];
  readonly #append: ShardContext["append"];
  readonly #run: Runner;
  readonly #repeats: RepeatedFailure[];

  constructor(options: RunShardOptions, { file, append, run }: ShardContext, earlier: ShardFile | null) {
    this.#options = options;
    this.#file = file;
    this.#append = append;
    this.#run = run;
    this.#repeats = [...(earlier?.repeats ?? [])];
    this.#progress = options.tests.map((test, i) => {
      const own = (earlier?.blocks ?? []).filter((block) => block.test === i);
      return {
        test,
        done: Math.max(0, ...own.map(({ first, runs }) => first + runs)),
        tookMs: own.reduce((sum, { tookMs }) => sum + tookMs, 0),
        failed: 0,
        failures: own.flatMap(({ failures }) => failures),
      };
    });
  }

  get #spentMs(): number {
    return [...this.#progress, ...this.#repeats].reduce((sum, { tookMs }) => sum + tookMs, 0);
  }

  /** Repeats known failures, each in one shard. `done`: those that were repeated before an interruption. */
  async recheck(done: readonly KnownFailure[]): Promise<void> {
    const { known, header, tests, signal } = this.#options;
    const { index, count } = header.shard;
    const own = known.filter((_, i) => i % count === index);
    for (const failure of own.filter((one) => !done.some((other) => isSameFailure(one, other)))) {
      const test = tests.find(({ name }) => name === failure.test);
      if (test === undefined || signal.aborted) return;
      const ended = await this.#runOnce(test, failure.seed);
      if (ended === null) return;
      this.#removeFolder(ended);
      this.#append({ kind: "known", ...failure, status: ended.result?.status ?? "unknown" });
    }
  }

  /** Returns whether the shard has done what it was asked to do. */
  async run(): Promise<boolean> {
    const { signal, failFast, onProgress } = this.#options;
    for (;;) {
      const violated = this.#progress.filter(({ failures }) => failures.some(({ checker }) => checker !== NO_RECOVERY));
      if (failFast && violated.some(({ test }) => test.expected === "valid")) return true;
      await this.#repeatNewFailures();
      if (signal.aborted) return false;
      if (
        this.#progress.every(({ test, done, failed }) => test.drawn && failed === done && failed >= FAILED_STARTS_MAX)
      )
        return false;
      const next = this.#chooseNext();
      if (next === null) return true;
      const block = await this.#runBlock(next.progress, next.runs, next.untilMs);
      if (block === null) return false;
      this.#append(block);
      onProgress(block, this.#spentMs);
    }
  }

  /** At least once, even if the time is up. A simulation would only repeat itself, so it gets other seeds. */
  async #repeatNewFailures(): Promise<void> {
    for (const [index, { test, failures }] of this.#progress.entries()) {
      for (const { title, checker, seed } of test.drawn ? failures : []) {
        if (this.#repeats.some((one) => one.test === index && one.title === title)) continue;
        const began = performance.now();
        const untilMs = began + (this.#options.budget.forMs ?? Infinity) - this.#spentMs;
        const runsMax = test.simulated ? REPEATS.simulated : REPEATS.real;
        let [runs, recurred] = [0, 0];
        while (runs < runsMax && (runs === 0 || performance.now() < untilMs)) {
          runs++;
          const ended = await this.#runOnce(test, seed, test.simulated ? (seed + runs) % 2 ** 32 : seed);
          if (ended === null) return;
          this.#removeFolder(ended);
          if (listFailures(test, ended).some((found) => found.checker === checker)) recurred++;
        }
        const tookMs = Math.round(performance.now() - began);
        const repeat = { kind: "repeat", test: index, title, seed, runs, recurred, tookMs } as const;
        this.#repeats.push(repeat);
        this.#append(repeat);
        this.#options.onProgress(repeat, this.#spentMs);
      }
    }
  }

  /** Real clusters consist of several processes. */
  #countParallel({ simulated }: CampaignTest): number {
    return simulated ? this.#options.jobs : Math.max(1, Math.floor(this.#options.jobs / 2));
  }

  /** The test with the fewest seeds so far, and how many seeds to run next; null: the budget is used up. */
  #chooseNext(): { readonly progress: TestProgress; readonly runs: number; readonly untilMs: number } | null {
    const { budget, header } = this.#options;
    const leftMs = (budget.forMs ?? Number.POSITIVE_INFINITY) - this.#spentMs;
    const seedsMax = budget.runs === null ? Number.POSITIVE_INFINITY : ownedSeeds(budget.runs, header.shard);
    const [progress] = this.#progress.filter(({ done }) => done < seedsMax).toSorted((a, b) => a.done - b.done);
    if (progress === undefined || leftMs <= 0) return null;
    const runMs = progress.done === 0 ? null : Math.max(0.1, progress.tookMs / progress.done);
    const parallel = this.#countParallel(progress.test);
    // A block waits for its slowest run, so parallel ones get several each.
    const runs = runMs === null ? parallel : Math.max(Math.round(BLOCK_MS / runMs), 3 * parallel - 2);
    return {
      progress,
      runs: Math.min(runs, BLOCK_RUNS_MAX, seedsMax - progress.done),
      untilMs: performance.now() + leftMs,
    };
  }

  /** Runs seeds in order until the time is up. Returns null if none has finished. */
  async #runBlock(progress: TestProgress, runs: number, untilMs: number): Promise<CampaignBlock | null> {
    const { header, failFast } = this.#options;
    const { test, done: first } = progress;
    const began = performance.now();
    const startedAt = began - this.#spentMs;
    const results: (Ended | null)[] = [];
    let isStopped = false;
    const takeSeeds = async (): Promise<void> => {
      // At least one run each time, so that a campaign makes progress however short its budget is.
      while (!isStopped && results.length < runs && (results.length === 0 || performance.now() < untilMs)) {
        const place = results.push(null) - 1;
        const ended = await this.#runOnce(test, seedAt(header, first + place));
        results[place] = ended;
        const isViolated = ended?.result?.status === "invalid" && test.expected === "valid";
        if (ended === null || (failFast && isViolated)) isStopped = true;
      }
    };
    await Promise.all(Array.from({ length: this.#countParallel(test) }, takeSeeds));
    // Blocks have no gaps: after an interruption, the runs before the first unfinished one count.
    const end = results.indexOf(null);
    const finished = (end < 0 ? results : results.slice(0, end)).filter((ended) => ended !== null);
    for (const ended of results.slice(finished.length)) if (ended !== null) this.#removeFolder(ended);
    if (finished.length === 0) return null;
    const tookMs = Math.round(performance.now() - began);
    progress.done += finished.length;
    progress.tookMs += tookMs;
    return {
      kind: "block",
      test: this.#progress.indexOf(progress),
      first,
      tookMs,
      ...this.#summarize(progress, finished, startedAt),
    };
  }

  /** `startedAt`: when the shard would have begun if it had never been interrupted. */
  #summarize(
    progress: TestProgress,
    ended: readonly Ended[],
    startedAt: number,
  ): Omit<CampaignBlock, "kind" | "test" | "first" | "tookMs"> {
    const outcomes = ended.flatMap(({ result }) => result ?? []);
    const counted = (status: RunOutcome["status"]): number => outcomes.filter((one) => one.status === status).length;
    const vacuous = outcomes.filter((one) => one.vacuous !== null).length;
    const failures = ended.flatMap((one) =>
      listFailures(progress.test, one).map((found) => ({
        ...found,
        seed: one.seed,
        command: one.command,
        costMs: Math.round(one.costMs),
        foundAfterMs: Math.round(one.endedAt - startedAt),
        dir: one.dir,
      })),
    );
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
    const open = ended.find(({ result }) => result?.status === "unknown");
    progress.failed += ended.length - outcomes.length;
    return {
      runs: ended.length,
      valid: counted("valid"),
      invalid: counted("invalid"),
      vacuous,
      unknown: counted("unknown") - vacuous,
      failed: ended.length - outcomes.length,
      error: failed === undefined ? null : `${failed.error}${progress.test.drawn ? `, in ${failed.command}` : ""}`,
      costMs: Math.round(ended.reduce((sum, { costMs }) => sum + costMs, 0)),
      exercised: sumExercised(outcomes.map(({ exercised }) => exercised)),
      inconclusive: open?.result ? { because: open.result.because, command: open.command } : null,
      refuted: Object.fromEntries(kinds.map(([title, same]) => [title, same.length])),
      failures: this.#keepFolders(progress, ended, kept),
    };
  }

  /** Keeps the folders of the first failures of each kind, and removes those of all other runs. */
  #keepFolders(
    { failures: earlier }: TestProgress,
    ended: readonly Ended[],
    failures: readonly CampaignFailure[],
  ): CampaignFailure[] {
    const kept = new Set<string>();
    for (const failure of failures) {
      const isWanted =
        earlier.filter(({ title, dir }) => title === failure.title && dir !== null).length < FAILURES_MAX;
      const dir = isWanted ? failure.dir : null;
      if (dir !== null) kept.add(dir);
      earlier.push({ ...failure, dir: dir === null ? null : `runs/${basename(dir)}` });
    }
    for (const one of ended) if (one.dir !== null && !kept.has(one.dir)) this.#removeFolder(one);
    return earlier.slice(earlier.length - failures.length);
  }

  #removeFolder({ dir }: Ended): void {
    if (dir !== null) rmSync(dir, { recursive: true, force: true });
  }

  /** Returns null if the run was interrupted. */
  async #runOnce(test: CampaignTest, seed: number, runSeed = seed): Promise<Ended | null> {
    const { test: planned, ...about } = test.plan(seed, runSeed);
    const { command } = about;
    const request = {
      test: planned,
      kept: test.simulated ? null : { ...about, out: join(dirname(this.#file), "runs") },
    };
    let ended = await this.#run(request, "outcome");
    // Among hundreds of starts of a real cluster, one may fail because the machine is busy.
    if (ended?.result === null && test.drawn && !test.simulated) ended = await this.#run(request, "outcome");
    return ended && { ...ended, seed, command, endedAt: performance.now() };
  }
}

/** Drawn tests may end without a verdict now and then, so a database that stays down needs a rule of its own. */
const listFailures = ({ drawn }: CampaignTest, { result }: Ended): RunOutcome["violations"] =>
  drawn && result?.stall ? [result.stall] : (result?.violations ?? []);

/** Seed number `place` of this shard. */
const seedAt = ({ seed, shard }: Pick<CampaignHeader, "seed" | "shard">, place: number): number =>
  (seed + shard.index + place * shard.count) % 2 ** 32;

/** How many of the first `seeds` seeds of a campaign belong to the shard. */
const ownedSeeds = (seeds: number, { index, count }: Shard): number => Math.max(0, Math.ceil((seeds - index) / count));
