/**
 * Runs one shard of a campaign: the same tests with many seeds. There is no coordinator. A shard owns every n-th seed and
 * runs all tests with it, so any scheduler can start the shards, on any machines and in any order.
 */

import { basename, dirname, join } from "node:path";
import { existsSync, rmSync } from "node:fs";
import type { PlannedTest } from "./fewer-nodes.js";
import {
  type CampaignBudget,
  openShardFile,
  type CampaignBlock,
  type CampaignFailure,
  type CampaignHeader,
  type KnownFailure,
  readShardFile,
  type Shard,
  shardFileName,
} from "./campaign-file.js";
import { compareProgramStates, findChangeSince } from "./program-state.js";
import { type EndedRun, type Runner, withRunner } from "./runner.js";
import type { RunOutcome } from "./run-outcome.js";

export interface CampaignTest {
  readonly name: string;
  /** "invalid": the test documents a known bug. */
  readonly expected: "valid" | "invalid";
  readonly allowVacuous: boolean;
  /** Arguments of kvtest for one run, without the seed, and the same as a command line. */
  readonly args: readonly string[];
  readonly command: string;
  /** The same test of a simulated cluster; null: its cluster consists of processes. */
  readonly simulate: ((seed: number) => PlannedTest) | null;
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
  readonly signal: AbortSignal;
  readonly onBlock: (block: CampaignBlock) => void;
}

/** How long a block takes, about. A shard that is killed loses as much. */
const BLOCK_MS = 10_000;
const BLOCK_RUNS_MAX = 10_000;
/** Kept failures for each test and checker in a block, and kept folders of real runs for each test. */
const FAILURES_MAX = 4;

/** Returns the file, or a problem if there is one of another campaign in the way. */
export async function runShard(
  options: RunShardOptions,
): Promise<{ readonly file: string } | { readonly problem: string }> {
  const { out, header, tests, budget, unknownMax, jobs, signal } = options;
  const file = join(out, shardFileName(header.shard));
  const complete = { ...header, tests: tests.map(describeTest) };
  const earlier = existsSync(file) ? readShardFile(file) : null;
  if (earlier !== null) {
    if ("problem" in earlier) return earlier;
    const difference = findDifference(earlier.header, complete);
    if (difference !== null) return { problem: `${file} belongs to another campaign: ${difference}` };
    if (earlier.damaged.length > 0) return { problem: `${file}: line ${earlier.damaged[0]} is damaged` };
  }
  const append = openShardFile(file);
  if (earlier === null) append(complete);
  append({ kind: "begin", budget, unknownMax });
  const isFinished = await withRunner({ label: file, jobs, signal }, async (run) => {
    const shard = new ShardRun(options, { file, append, run }, earlier?.blocks ?? []);
    await shard.recheck(earlier?.known.filter(({ status }) => status !== "unknown") ?? []);
    return shard.run();
  });
  if (isFinished && findChangeSince(header.program) === null) append({ kind: "end" });
  return { file };
}

export const isSameFailure = (a: KnownFailure, b: KnownFailure): boolean =>
  a.test === b.test && a.checker === b.checker && a.seed === b.seed;

const describeTest = ({ name, expected, simulate, command }: CampaignTest): CampaignHeader["tests"][number] => ({
  name,
  expected,
  simulated: simulate !== null,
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
  keptFolders: number;
}

type Ended = EndedRun<RunOutcome>;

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

  constructor(options: RunShardOptions, { file, append, run }: ShardContext, blocks: readonly CampaignBlock[]) {
    this.#options = options;
    this.#file = file;
    this.#append = append;
    this.#run = run;
    this.#progress = options.tests.map((test, i) => {
      const own = blocks.filter((block) => block.test === i);
      return {
        test,
        done: Math.max(0, ...own.map(({ first, runs }) => first + runs)),
        tookMs: own.reduce((sum, { tookMs }) => sum + tookMs, 0),
        keptFolders: own.flatMap(({ failures }) => failures).filter(({ dir }) => dir !== null).length,
      };
    });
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

  /** Returns whether the budget is used up. */
  async run(): Promise<boolean> {
    for (;;) {
      if (this.#options.signal.aborted) return false;
      const next = this.#chooseNext();
      if (next === null) return true;
      const block = await this.#runBlock(next.progress, next.runs, next.untilMs);
      if (block === null) return false;
      this.#append(block);
      this.#options.onBlock(block);
    }
  }

  /** The test with the fewest seeds so far, and how many seeds to run next; null: the budget is used up. */
  #chooseNext(): { readonly progress: TestProgress; readonly runs: number; readonly untilMs: number } | null {
    const { budget, header, jobs } = this.#options;
    const spentMs = this.#progress.reduce((sum, { tookMs }) => sum + tookMs, 0);
    const leftMs = (budget.forMs ?? Number.POSITIVE_INFINITY) - spentMs;
    const seedsMax = budget.runs === null ? Number.POSITIVE_INFINITY : ownedSeeds(budget.runs, header.shard);
    const [progress] = this.#progress.filter(({ done }) => done < seedsMax).toSorted((a, b) => a.done - b.done);
    if (progress === undefined || leftMs <= 0) return null;
    const runMs = progress.done === 0 ? null : Math.max(0.1, progress.tookMs / progress.done);
    const runs = runMs === null ? jobs : Math.ceil(BLOCK_MS / runMs);
    return {
      progress,
      runs: Math.min(runs, BLOCK_RUNS_MAX, seedsMax - progress.done),
      untilMs: performance.now() + leftMs,
    };
  }

  /** Runs seeds in order until the time is up. Returns null if none has finished. */
  async #runBlock(progress: TestProgress, runs: number, untilMs: number): Promise<CampaignBlock | null> {
    const { header, jobs } = this.#options;
    const { test, done: first } = progress;
    const began = performance.now();
    const results: (Ended | null)[] = [];
    let isStopped = false;
    const takeSeeds = async (): Promise<void> => {
      // At least one run each time, so that a campaign makes progress however short its budget is.
      while (!isStopped && results.length < runs && (results.length === 0 || performance.now() < untilMs)) {
        const place = results.push(null) - 1;
        const ended = await this.#runOnce(test, seedAt(header, first + place));
        if (ended === null) isStopped = true;
        else results[place] = ended;
      }
    };
    const parallel = test.simulate === null ? Math.max(1, Math.floor(jobs / 2)) : jobs;
    await Promise.all(Array.from({ length: parallel }, takeSeeds));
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
      ...this.#summarize(progress, finished),
    };
  }

  #summarize(
    progress: TestProgress,
    ended: readonly Ended[],
  ): Omit<CampaignBlock, "kind" | "test" | "first" | "tookMs"> {
    const { header } = this.#options;
    const first = progress.done - ended.length;
    const outcomes = ended.flatMap(({ result }) => result ?? []);
    const counted = (status: RunOutcome["status"]): number => outcomes.filter((one) => one.status === status).length;
    const vacuous = outcomes.filter((one) => one.vacuous !== null).length;
    const failures = ended.flatMap(({ result, costMs, dir }, i) =>
      (result?.violations ?? []).map((found) => ({
        ...found,
        seed: seedAt(header, first + i),
        costMs: Math.round(costMs),
        dir,
      })),
    );
    const checkers = [...new Set(failures.map(({ checker }) => checker))];
    const quickest = checkers.flatMap((checker) =>
      failures
        .filter((failure) => failure.checker === checker)
        .toSorted((a, b) => a.costMs - b.costMs)
        .slice(0, FAILURES_MAX),
    );
    return {
      runs: ended.length,
      valid: counted("valid"),
      invalid: counted("invalid"),
      vacuous,
      unknown: counted("unknown") - vacuous,
      failed: ended.length - outcomes.length,
      error: ended.find(({ error }) => error !== null)?.error ?? null,
      costMs: Math.round(ended.reduce((sum, { costMs }) => sum + costMs, 0)),
      refuted: Object.fromEntries(
        checkers.map((checker) => [checker, failures.filter((failure) => failure.checker === checker).length]),
      ),
      failures: this.#keepFolders(progress, ended, quickest),
    };
  }

  /** Keeps the folders of the first failures of each test, and removes those of all other runs. */
  #keepFolders(
    progress: TestProgress,
    ended: readonly Ended[],
    failures: readonly CampaignFailure[],
  ): CampaignFailure[] {
    const kept = new Set<string>();
    for (const { dir } of failures) {
      if (dir === null || kept.has(dir) || progress.keptFolders >= FAILURES_MAX) continue;
      kept.add(dir);
      progress.keptFolders++;
    }
    for (const one of ended) if (one.dir !== null && !kept.has(one.dir)) this.#removeFolder(one);
    return failures.map((failure) => ({
      ...failure,
      dir: failure.dir === null || !kept.has(failure.dir) ? null : `runs/${basename(failure.dir)}`,
    }));
  }

  #removeFolder({ dir }: Ended): void {
    if (dir !== null) rmSync(dir, { recursive: true, force: true });
  }

  /** Returns null if the run was interrupted. */
  #runOnce({ simulate, allowVacuous, args }: CampaignTest, seed: number): Promise<Ended | null> {
    const where = ["--seed", String(seed), "--out", join(dirname(this.#file), "runs")];
    return this.#run(
      simulate === null ? { args: [...args, ...where] } : { ...simulate(seed), allowVacuous },
      "outcome",
    );
  }
}

/** Seed number `place` of this shard. */
const seedAt = ({ seed, shard }: Pick<CampaignHeader, "seed" | "shard">, place: number): number =>
  (seed + shard.index + place * shard.count) % 2 ** 32;

/** How many of the first `seeds` seeds of a campaign belong to the shard. */
const ownedSeeds = (seeds: number, { index, count }: Shard): number => Math.max(0, Math.ceil((seeds - index) / count));
