/** `kvtest shrink RUN`: finds a smaller and shorter test that still fails. */

import { existsSync } from "node:fs";
import { dirname, join, relative, resolve } from "node:path";
import { Command } from "commander";
import { formatCount } from "../../checker/base/text.js";
import { wilsonInterval } from "../../checker/staleness/wilson.js";
import { createPlan } from "../config/choose-plan.js";
import type { PlannedTest } from "../config/loaded-test.js";
import { readRecordedTest, loadRecordedTest } from "../config/recorded.js";
import { requireResourcesOfAll } from "../config/requirements.js";
import { formatLikeCommand } from "../config/run-test.js";
import { countKeys, listPlannedFaults } from "../batch/shrink/candidate.js";
import type { FoundViolation } from "../batch/campaign/run-outcome.js";
import { withRunner } from "../batch/runner.js";
import { ATTEMPTS_MIN } from "../batch/shrink/attempts.js";
import { type Attempt, TRIES } from "../batch/shrink/repeat-test.js";
import { summarizeOutcome } from "../batch/campaign/run-outcome.js";
import { readFailedRun } from "../batch/shrink/repeat-violation.js";
import { shrinkInvalidRun, type ShrinkResult } from "../batch/shrink/shrink-run.js";
import type { CandidateResult } from "../batch/shrink/shrink.js";
import type { SuiteTestReference } from "../core/test-spec.js";
import { estimateDuration } from "../core/trial.js";
import { duration, integer, parseValue } from "../option.js";
import { formatNumber, formatDuration, formatPercent } from "../diagnosis/format.js";
import { describeFault } from "../diagnosis/fault-text.js";
import { RUN_FILES, isDirectory } from "../directory/files.js";
import { readConfig, readVerdict } from "../directory/run-directory.js";
import { EXIT, UsageError, warn } from "./exit.js";
import { handleShutdown, type Shutdown } from "./signals.js";

interface Flags {
  readonly runs?: string;
  readonly within: string;
  readonly db?: string;
  readonly dbBin?: string;
  readonly dbImage?: string;
  readonly out?: string;
  readonly json?: boolean;
  readonly quiet?: boolean;
}

export function shrinkCommand(): Command {
  return new Command("shrink")
    .argument("<run>", "directory of an invalid run")
    .option(
      "--runs <n>",
      `runs per candidate before it counts as valid (default: ${TRIES.simulated} simulated, ${TRIES.real} real), and of the result (default: ${ATTEMPTS_MIN}; ${TRIES.real} real ones if the time is over)`,
    )
    .option(
      "--within <s>",
      "time for the search, such as 90 or 5m; the runs of the result follow",
      "60",
    )
    .option(
      "--database, --db <file>",
      "the definition or suite that the run was made with; its code is executed",
    )
    .option("--db-bin <dir>", "where the programs of the database are, before PATH")
    .option("--db-image <image>", "the container image with the programs of the database")
    .option("--out <dir>", "directory for the smallest run (default: next to the run)")
    .option("--json", "print the result as JSON")
    .option("--quiet", "print no progress")
    .addHelpText(
      "after",
      `
Examples:
  kvtest shrink runs/latest
  kvtest shrink runs/latest --db kvtest.config.yaml --within 20m

Reduces nodes, faults, clients, keys, rate and duration, as long as the first
violation of the run still shows. It simulates the run first, which is fast,
and uses real processes if no simulation fails.

Exit codes: 0 the smallest run fails, 2 interrupted, or the violation did not
occur again, 254 invalid input`,
    )
    .action(async (path: string, flags: Flags) => {
      process.exitCode = await shrinkRun(path, flags);
    });
}

const refuse = (...problems: readonly string[]): never => {
  throw new UsageError("cannot shrink this run:", problems);
};

interface InvalidRun {
  readonly plannedTest: PlannedTest;
  /** The most harmful violation of the run. A smaller test must show it too. */
  readonly violation: FoundViolation;
  /** The suite and the test in it that the run was made from, if any. */
  readonly suite?: SuiteTestReference;
}

async function readInvalidRun(path: string, flags: Flags): Promise<InvalidRun> {
  if (!isDirectory(path)) {
    return refuse(`${path}: ${existsSync(path) ? "not a directory" : "no such directory"}`);
  }

  const recorded = readRecordedTest(path);
  if (!recorded.ok) return refuse(...recorded.problems);
  const verdict = readVerdict(path);
  if (verdict === null) return refuse(`${path}: no verdict (run kvtest check ${path} first)`);
  if (verdict.status !== "invalid") {
    return refuse(`${path}: no claim was violated (the verdict is ${verdict.status})`);
  }

  const { db, dbBin, dbImage } = flags;
  const loaded = await loadRecordedTest(recorded.value, db, { dbBin, dbImage });
  if (!loaded.ok) return refuse(...loaded.problems);
  const violation = summarizeOutcome(await readFailedRun(path)).violations[0]!;
  return { plannedTest: loaded.value, violation, suite: recorded.value.suite };
}

async function shrinkRun(path: string, flags: Flags): Promise<number> {
  const problems: string[] = [];
  const tries = parseValue("--runs", flags.runs, integer({ min: 1, max: 1000 }), problems) ?? null;
  const withinMs = parseValue(
    "--within",
    flags.within,
    duration({ min: 1, max: 86_400 }, "s"),
    problems,
  );
  if (problems.length > 0) throw new UsageError("invalid options:", problems);

  const invalidRun = await readInvalidRun(path, flags);
  await requireResourcesOfAll([invalidRun.plannedTest], (text) =>
    process.stderr.write(`${text}\n`),
  );

  const shutdown = handleShutdown(() => undefined);
  // Not AbortSignal.timeout: inside AbortSignal.any it can be garbage collected before it fires.
  const timeout = new AbortController();
  const timer = setTimeout(() => timeout.abort(), withinMs);
  const stop = AbortSignal.any([shutdown.signal, timeout.signal]);

  const { plannedTest, violation, suite } = invalidRun;
  const out = flags.out ?? dirname(resolve(path));
  const kept = { out, command: formatLikeCommand(plannedTest), suite };
  const progress = createProgress(flags);
  try {
    const result = await withRunner({ label: path, signal: shutdown.signal }, (runner) =>
      shrinkInvalidRun({ plannedTest, violation, runner, kept, tries, stop, ...progress }),
    );
    return printResult(invalidRun, result, flags, shutdown);
  } finally {
    clearTimeout(timer);
    shutdown.release();
  }
}

function createProgress({ quiet, json }: Flags) {
  const print = (text: string): void => {
    if (quiet !== true && json !== true) process.stderr.write(`${text}\n`);
  };
  // The warning is due only while the original test runs: before the first candidate has a result,
  // and again after the fallback to real processes.
  let mayWarn = true;
  return {
    onCandidate({ plannedTest, seed, count }: CandidateResult): void {
      const result = seed === null ? "passes" : "fails";
      print(`  ${String(count).padStart(3)}  ${describeSize(plannedTest)}: ${result}`);
      mayWarn = false;
    },
    // Smaller tests often have no verdict. If the original test has none, the user must learn why.
    onAttempt({ result, text }: Attempt): void {
      if (result !== "unknown" || !mayWarn) return;
      warn(`a run of the original test has no verdict: ${text}`);
      mayWarn = false;
    },
    onFallback(): void {
      print("no simulation fails; trying real processes");
      mayWarn = true;
    },
  };
}

function describeSize(planned: PlannedTest): string {
  const { test } = planned;
  return [
    formatCount(test.nodes.length, "node"),
    formatCount(listPlannedFaults(planned).length, "fault"),
    formatDuration(estimateDuration(createPlan(planned).known)),
    formatCount(test.concurrency, "client"),
    ...(test.rate === null ? [] : [`${formatNumber(test.rate)}/s`]),
    ...(countKeys(test) === null ? [] : [formatCount(countKeys(test)!, "key")]),
  ].join(", ");
}

function printResult(
  invalidRun: InvalidRun,
  result: ShrinkResult | null,
  flags: Flags,
  shutdown: Shutdown,
): number {
  if (result === null) {
    if (flags.json === true) process.stdout.write(`${JSON.stringify({ reproduced: false })}\n`);
    else {
      process.stdout.write(
        "the violation did not occur again; it may be rare, so try a higher --runs\n",
      );
    }
    return EXIT.unknown;
  }

  const { plannedTest, seed, tried, isSmallest, isSimulated, runs, failures, tries, dir } = result;
  const faults = listPlannedFaults(plannedTest);
  const exitCode = dir === null || shutdown.signal.aborted ? EXIT.unknown : EXIT.valid;
  if (flags.json === true) {
    const { nodes, concurrency, timeLimitMs, rate } = plannedTest.test;
    const size = {
      nodes: nodes.length,
      faults,
      concurrency,
      timeLimitMs,
      rate,
      keys: countKeys(plannedTest.test) ?? undefined,
      seed,
    };
    const summary = {
      reproduced: true,
      isSimulated,
      isSmallest,
      tried,
      ...size,
      tries,
      runs,
      failures,
      dir,
    };
    process.stdout.write(`${JSON.stringify(summary)}\n`);
    return exitCode;
  }

  const config = dir === null ? null : readConfig(dir);
  const stopReason = shutdown.signal.aborted ? "interrupted" : "time limit reached";
  const caveat = isSmallest ? "" : `   (${stopReason}: a smaller test may exist)`;
  process.stdout.write(
    [
      "",
      `before    ${describeSize(invalidRun.plannedTest)}`,
      `smallest  ${describeSize(plannedTest)}${caveat}`,
      ...listStepLines(plannedTest).map((line) => `          ${line}`),
      `shows     ${invalidRun.violation.title}; ${describeFailureRate(result)}`,
      `tried     ${formatCount(tried, "test")}, ${formatCount(tries, isSimulated ? "simulated run" : "run")} each`,
      "",
      ...(dir === null
        ? []
        : [`  report     ${join(relative(process.cwd(), dir), RUN_FILES.report)}`]),
      ...(config?.ok === true ? [`  reproduce  ${config.value.command}`] : []),
      "",
    ].join("\n"),
  );
  return exitCode;
}

/** Lists a line for each fault. The times of a fault count from the beginning of its step. */
function listStepLines(planned: PlannedTest): readonly string[] {
  const steps = createPlan(planned)
    .known.flatMap((trial) => trial.steps)
    .filter(({ faults }) => faults.length > 0);

  return steps.flatMap(({ faults, until }, i) =>
    faults.map(({ id, atMs, forMs, fault }) => {
      const step = steps.length > 1 ? `step ${i + 1}: ` : "";
      const length = `${until === undefined ? "" : "at most "}${formatDuration(forMs)}`;
      return `${step}${id} at ${formatDuration(atMs)} for ${length}: ${fault.f}: ${describeFault(fault)}`;
    }),
  );
}

function describeFailureRate({ isSimulated, seed, runs, failures }: ShrinkResult): string {
  if (isSimulated) {
    return `always with seed ${seed}, and with ${failures} of ${formatCount(runs, "seed")} from there on`;
  }
  const [lowerBound] = wilsonInterval(failures, runs);
  return `in ${failures} of ${formatCount(runs, "run")} (at least ${formatPercent(lowerBound)} of all runs, with 95 % confidence)`;
}
