/**
 * `kvtest campaign` searches for rare violations. It draws a test for each seed, or runs the tests
 * of a suite with many seeds.
 *
 * A campaign can be split into parts, such as one for each machine. Each part writes a file of
 * results, and `--merge` combines these files.
 */

import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { Command } from "commander";
import { formatCount } from "../../checker/base/text.js";
import { type CampaignRun, type CampaignTest, runPart } from "../batch/campaign/campaign.js";
import type { Part } from "../batch/campaign/campaign-file.js";
import { readPart } from "../batch/campaign/campaign-part.js";
import { listKnownFailures } from "../batch/campaign/campaign-report.js";
import { judgePart, mergeResults, readKnown } from "../batch/campaign/campaign-results.js";
import {
  describeSearch,
  formatCampaign,
  formatProgress,
} from "../batch/campaign/describe-campaign.js";
import { type DrawRequest, drawTest } from "../batch/campaign/draw-test.js";
import { judgeCampaign } from "../batch/campaign/judge-campaign.js";
import { readProgramState } from "../batch/campaign/program-state.js";
import { isContained } from "../batch/runner.js";
import { renderSearch } from "../batch/search-page.js";
import {
  combineSettings,
  formatArguments,
  formatSetting,
  loadDatabases,
  readAxes,
  type Setting,
  SWEPT_OPTIONS,
} from "../batch/sweep/settings.js";
import { withOptions } from "../config/options.js";
import { findSuiteFile } from "../config/read-file.js";
import { requireResolved } from "../config/resolve-test.js";
import { formatSuiteCommand, listsTests, loadSuite } from "../config/suite.js";
import type { ConfiguredDatabase } from "../core/database.js";
import { requireNoInput } from "../core/inputs.js";
import { quoteArgument } from "../core/quote-argument.js";
import type { TestSource } from "../core/resolved-test.js";
import { hideInOptions } from "../core/secrets.js";
import { readVersionOfKvtest } from "../core/version.js";
import { formatRunId, writeOutput } from "../directory/create-run.js";
import { updateIndex, updateIndexAbove } from "../directory/update-index.js";
import { requireResourcesOfAll } from "../harness/requirements.js";
import { duration, type Given, integer, parseValue } from "../option.js";
import { REFERENCE } from "../reference/reference.js";
import { PAGE_FILES } from "../report/page-summary.js";
import { countCores } from "../search/scheduler.js";
import { exitCodeOf, UsageError, warn } from "./exit.js";
import { addProjectDatabase, allowOnly, listGivenOptions } from "./given-options.js";
import { describeNextStep } from "./pages.js";
import { relativePath } from "./progress-text.js";
import { handleShutdown } from "./signals.js";
import { showStatus } from "./status.js";
import { addHiddenOptions, warnOfUnusedFields } from "./test-options.js";

interface Flags extends Given {
  readonly for?: string;
  readonly runs?: string;
  readonly shard?: string;
  readonly seed: string;
  readonly jobs?: string;
  readonly known?: string;
  readonly failFast?: boolean;
  readonly html?: string;
  readonly out?: string;
  readonly json?: boolean;
  readonly quiet?: boolean;
}

const DEFAULT_TIME = "10m";
/**
 * The share of drawn tests that may end without a verdict. Some drawn tests have a fault
 * without effect, or a history that takes too long to check.
 */
const DRAWN_UNKNOWN_MAX = 0.25;

export function campaignCommand(): Command {
  const command = new Command()
    .argument("[suite]", "suite file, or its directory")
    .option("--fail-fast", "stop at the first violation")
    .option(
      "--for <time>",
      `time limit of each part, such as 30m (default: ${DEFAULT_TIME}, unless --runs is given)`,
    )
    .option("--runs <n>", "runs of each test, in all parts together")
    .option("--shard <k/n>", "run part k of n (default: from the scheduler)")
    .option("--seed <n>", "first seed, the same in all parts", "1")
    .option("--jobs <n>", "parallel runs (default: as many as the machine can carry)")
    .option("--known <file>", "repeat the failures of an earlier campaign first (failures.jsonl)")
    .option("--merge <paths...>", "combine the results of all parts, and run nothing")
    .option("--html <file>", "write the page to this file")
    .option("--out <dir>", "directory for the results, which are continued")
    .option("--json", "print the results as JSON")
    .option("--quiet", "print no progress");

  return addHiddenOptions(command, SWEPT_OPTIONS)
    .addHelpText(
      "after",
      `
A campaign is the search of kvtest ci for longer, with drawn clusters, workloads
and further faults. Options of kvtest run are held fixed. Without any, the
tests that a suite lists run as they are written.

Examples:
  kvtest campaign --db etcd --for 10m
  kvtest campaign --for 30m --shard 3/16 --out results
  kvtest campaign --merge results --html campaign.html

Exit codes: 0 no violation, 1 a run is invalid, 2 results are missing or unknown`,
    )
    .action(
      async (suite: string | undefined, flags: Flags & { readonly merge?: readonly string[] }) => {
        const { merge, ...otherFlags } = flags;
        allowOnly(command, "merge", ["html", "json", "quiet"]);
        if (merge !== undefined) {
          if (suite !== undefined) {
            throw new UsageError("invalid options:", [
              `${suite}: a suite has no effect with --merge`,
            ]);
          }
          process.exitCode = mergeParts(merge, otherFlags);
          return;
        }

        const isDescribed = givenRunFlags(command).length > 0;
        const isDrawn =
          suite === undefined &&
          (isDescribed || findSuiteFile(".") === null || !(await listsTests()));
        if (isDrawn) await addProjectDatabase(command);
        process.exitCode = await run({ suite, isDrawn }, command.opts(), givenRunFlags(command));
      },
    );
}

/** The options of `kvtest run` on the command line. */
const givenRunFlags = (command: Command): readonly string[] =>
  listGivenOptions(command).filter((name) => name in SWEPT_OPTIONS);

/** Parses the options of a part. Throws a `UsageError` that lists every problem. */
function parseFlags({ suite }: CampaignInput, flags: Flags, runFlags: readonly string[]) {
  const problems: string[] = [];
  const part = readPart(flags.shard, process.env, problems);
  const seed =
    parseValue("--seed", flags.seed, integer({ min: 0, max: 2 ** 32 - 1 }), problems) ?? 0;
  const runs = parseValue("--runs", flags.runs, integer({ min: 1, max: 1e9 }), problems) ?? null;
  const time = flags.for ?? (runs === null ? DEFAULT_TIME : undefined);
  const forMs =
    parseValue("--for", time, duration({ min: 1, max: 30 * 86_400 }, "s"), problems) ?? null;
  const jobs = parseValue("--jobs", flags.jobs, integer({ min: 1, max: 256 }), problems);
  const known = flags.known === undefined ? [] : readKnown(flags.known, problems);

  if (part.count > 1 && flags.html !== undefined) {
    problems.push("--html has no effect on one of several parts (add it to --merge)");
  }
  if (suite !== undefined && runFlags.length > 0) {
    problems.push("options of kvtest run cannot be combined with a suite, which has its own");
  }
  if (part.count > 1 && flags.out === undefined) {
    problems.push(
      `part ${part.index + 1} of ${part.count} needs --out, a directory that --merge finds later`,
    );
  }
  if (problems.length > 0) throw new UsageError("invalid options:", problems);

  return { part, seed, runs, time, forMs, jobs, known };
}

/** Where the tests of a campaign come from. */
interface CampaignInput {
  readonly suite: string | undefined;
  /** Whether each seed draws a test, instead of running those of a suite. */
  readonly isDrawn: boolean;
}

/**
 * Runs one part and returns the exit code. `runFlags` names the options of `kvtest run` that are
 * on the command line.
 */
async function run(
  source: CampaignInput,
  flags: Flags,
  runFlags: readonly string[],
): Promise<number> {
  const { suite, isDrawn } = source;
  const parsed = parseFlags(source, flags, runFlags);
  const { part, seed, runs, time, forMs, jobs, known } = parsed;

  const { tests, databases, file, unknownMax, followsMachine } = isDrawn
    ? await readSettings(flags, seed)
    : await readSuite(suite);
  const missingTests = new Set(
    known.map(({ test }) => test).filter((test) => !tests.some(({ name }) => name === test)),
  );
  if (missingTests.size > 0) {
    throw new UsageError(
      "invalid options:",
      [...missingTests].map(
        (test) =>
          `--known ${flags.known}: this campaign has no test "${test}" (rename it there, or remove its lines)`,
      ),
    );
  }

  const startedAt = new Date();
  const out = flags.out ?? join("runs", formatRunId(startedAt, ["campaign"]));
  const html = flags.html ?? join(out, PAGE_FILES.campaign);
  if (part.count === 1) requireNoInputs(html);

  const quiet = flags.quiet === true || flags.json === true;
  const log = (text: string): void => {
    if (!quiet) say(text);
  };
  log(describeStart(tests, part, { time, runs: flags.runs, out }));

  const budget = time === undefined ? "" : ` for ${time}`;
  let runsDone = 0;
  let running = 0;
  const showCounts = (): void =>
    showStatus(`searching${budget}: ${formatCount(runsDone, "run")} recorded, ${running} running`);
  showCounts();

  const shutdown = handleShutdown((name) => log(`\n${name}: stopping the runs in progress`));
  try {
    const outcome = await runPart({
      out,
      header: {
        format: 9,
        kind: "part",
        version: readVersionOfKvtest(),
        program: readProgramState(databases, file),
        startedAt: startedAt.toISOString(),
        part,
        seed,
      },
      tests,
      budget: { forMs, runs },
      unknownMax,
      known,
      jobs: jobs ?? (followsMachine ? null : Math.ceil(countCores())),
      onWarning: warn,
      signal: shutdown.signal,
      failFast: flags.failFast === true,
      onProgress: (step, spentMs) => {
        log(formatProgress(tests[step.test]?.name ?? "", step, spentMs));
        runsDone += step.runs;
        showCounts();
      },
      onRunning: (count) => {
        running = count;
        showCounts();
      },
    });
    if ("problem" in outcome) {
      throw new UsageError("cannot continue this campaign:", [
        outcome.problem,
        "choose another --out, or delete this one",
      ]);
    }

    if (part.count > 1) return reportPart(outcome.file, out, flags);
    const exitCode = mergeParts([outcome.file], { ...flags, html });
    if (flags.out === undefined) updateIndex("runs", { warning: warn });
    else updateIndexAbove(out, { warning: warn });
    return exitCode;
  } finally {
    shutdown.release();
  }
}

/** Prints the result of one of several parts, and returns its exit code. */
function reportPart(file: string, out: string, { json }: Flags): number {
  const { status, report, problems } = judgePart(file);
  const lines = [
    `${status.toUpperCase()}  ${relativePath(file)}: ${formatCount(report.runs, "run")}`,
    ...problems.map((problem) => `  ${problem}`),
    `  when all parts have finished: npx kvtest campaign --merge ${quoteArgument(out)}`,
  ];
  process.stdout.write(
    `${json === true ? JSON.stringify({ status, ...report, problems }) : lines.join("\n")}\n`,
  );
  return exitCodeOf(status);
}

function describeStart(
  tests: readonly CampaignTest[],
  { index, count }: Part,
  { time, runs, out }: { readonly time?: string; readonly runs?: string; readonly out: string },
): string {
  const phrases = [describeTests(tests)];
  if (count > 1) phrases.push(`part ${index + 1} of ${count}`);
  if (time !== undefined) phrases.push(`for ${time}`);
  if (runs !== undefined) phrases.push(`${runs} runs${tests.length > 1 ? " of each" : ""}`);
  return [...phrases, `results in ${relativePath(out)}`].join(", ");
}

function describeTests(tests: readonly CampaignTest[]): string {
  if (!tests.some(({ drawn }) => drawn)) return `${formatCount(tests.length, "test")} of the suite`;

  const settings = tests.length === 1 ? "" : ` and each of ${tests.length} settings`;
  return `drawing a test for each seed${settings}`;
}

interface CampaignSubject {
  readonly tests: readonly CampaignTest[];
  readonly databases: readonly ConfiguredDatabase[];
  /** The path of the suite, or null if the tests come from options. */
  readonly file: string | null;
  /** The share of the runs of each test that may end without a verdict. */
  readonly unknownMax: number;
  /**
   * Whether the number of runs follows the machine. Otherwise each gets a core: a simulation uses
   * all of it, and a written test may have limits on its latency.
   */
  readonly followsMachine: boolean;
}

const say = (text: string): void => void process.stderr.write(`${text}\n`);

async function readSuite(path: string | undefined): Promise<CampaignSubject> {
  const { file, tests: suiteTests } = await loadSuite(path, 0);
  await requireResourcesOfAll(
    suiteTests.map(({ resolved }) => resolved),
    say,
  );

  const tests = suiteTests.map(({ name, resolved, expected }): CampaignTest => {
    const suite = { file, test: name };
    const command = formatSuiteCommand(suite);
    return {
      name,
      expected,
      simulated: resolved.test.simulated === true,
      drawn: false,
      command,
      plan: ({ seed }) => ({
        test: requireResolved(withOptions(resolved.loaded, { seed })),
        command: `${command} --seed ${seed}`,
        suite,
      }),
    };
  });
  return {
    tests,
    databases: suiteTests.map(({ resolved }) => resolved.database),
    file,
    unknownMax: suiteTests.every(({ unknown }) => unknown === "pass") ? 1 : 0,
    followsMachine: false,
  };
}

/**
 * Creates a test for each setting, that is, for each combination of the values that the options
 * list. The seed of a run draws what its setting leaves open.
 */
async function readSettings(flags: Flags, seed: number): Promise<CampaignSubject> {
  const problems: string[] = [];
  const { axes, fixed } = readAxes(flags, problems);
  const settings = combineSettings(axes).map((own) => ({
    own,
    setting: { db: REFERENCE, ...fixed, ...own },
  }));
  const databases = await loadDatabases(settings.map(({ setting }) => setting));
  for (const loaded of databases.values()) warnOfUnusedFields(loaded);

  // Drawing the first test of each setting finds invalid options before anything runs.
  const firstTests = settings.flatMap(({ setting }) => {
    const drawn = drawTest(databases.get(setting.db)!, setting, { seed });
    if (!drawn.ok) problems.push(...drawn.problems);
    return drawn.ok ? drawn.value.resolved : [];
  });
  if (problems.length > 0) throw new UsageError("invalid options:", [...new Set(problems)]);
  await requireResourcesOfAll(firstTests, say);

  const tests = settings.map(({ own, setting }, i): CampaignTest => {
    // Each setting has a first test, or else a problem was thrown above.
    const { database, simulated } = firstTests[i]!.test;
    const loaded = databases.get(setting.db)!;
    const databaseName = database.name === REFERENCE ? "the reference store" : database.name;
    return {
      name: axes.length > 0 ? formatSetting(hideInOptions(own)) : databaseName,
      expected: "valid",
      simulated: simulated === true,
      drawn: true,
      command: `npx kvtest run ${formatArguments(setting)}`,
      plan: (request) => drawRun(loaded, setting, request),
    };
  });
  return {
    tests,
    databases: firstTests.map(({ database }) => database),
    file: null,
    unknownMax: DRAWN_UNKNOWN_MAX,
    followsMachine:
      !tests.some(({ simulated }) => simulated) &&
      (await Promise.all(firstTests.map(isContained))).every(Boolean),
  };
}

function drawRun(loaded: TestSource, fixed: Setting, request: DrawRequest): CampaignRun {
  const { seed } = request;
  const drawn = drawTest(loaded, fixed, request);
  if (!drawn.ok) throw new UsageError(`cannot draw a test for seed ${seed}:`, drawn.problems);
  const { setting, resolved } = drawn.value;
  const command = `npx kvtest run ${formatArguments(setting)} --seed ${seed}`;
  return { test: resolved, command };
}

const locateFailures = (html: string): string => join(dirname(html), "failures.jsonl");

/** Checks that neither the page nor the list of failures beside it would replace an input. */
function requireNoInputs(html: string): void {
  for (const output of [html, locateFailures(html)]) requireNoInput(output);
}

/** Combines the results of parts, prints them and writes the page. Returns the exit code. */
function mergeParts(paths: readonly string[], flags: Flags): number {
  showStatus("combining the results");
  const { html, json } = flags;
  const problems = paths
    .filter((path) => !existsSync(path))
    .map((path) => `${path}: no such file or directory`);
  if (problems.length > 0) throw new UsageError("cannot merge:", problems);

  const report = mergeResults(paths, html);
  if (html !== undefined) requireNoInputs(html);

  const failures = listKnownFailures(report);
  process.stdout.write(
    json === true
      ? `${JSON.stringify({ status: judgeCampaign(report), ...report })}\n`
      : `${formatCampaign(report)}\n`,
  );
  if (html !== undefined) {
    writeOutput(html, renderSearch(describeSearch(report)));
    const failuresFile = locateFailures(html);
    if (failures.length > 0) {
      writeOutput(failuresFile, failures.map((failure) => `${JSON.stringify(failure)}\n`).join(""));
    }
    if (json !== true) {
      const failuresLine =
        failures.length === 0 ? "" : `  failures    ${relativePath(failuresFile)}\n`;
      process.stdout.write(`  page        ${relativePath(html)}\n${failuresLine}`);
    }
  }

  const status = judgeCampaign(report);
  if (status === "unknown" && json !== true) {
    process.stdout.write(
      `  what now    ${describeNextStep("a-campaign-is-incomplete").join("\n              ")}\n`,
    );
  }
  return exitCodeOf(status);
}
