/** `kvtest run`: runs one test. */

import { Command, Option } from "commander";
import { NodeStartError } from "../cluster/node.js";
import { requireDatabase } from "../config/load.js";
import { DB_OPTION, TEST_OPTIONS, withOptions } from "../config/options.js";
import { requireResolved } from "../config/resolve-test.js";
import { formatCommand } from "../core/own-command.js";
import type { ResolvedTest } from "../core/resolved-test.js";
import { HIDDEN } from "../core/secrets.js";
import { chooseCommand, type TestSpec } from "../core/test-spec.js";
import { type RunResult, runTest } from "../library/run.js";
import { judgeWithoutLimits } from "../result/check/limits.js";
import { describeSubject } from "../result/diagnosis/describe.js";
import { describeRun } from "../result/diagnosis/result.js";
import { readVerdict } from "../result/directory/run-directory.js";
import { locateStore } from "../run/placement/run-test.js";
import type { FinishedRun } from "../run/result.js";
import { exitCodeOf, UsageError } from "./exit.js";
import { addProjectDatabase, allowOnly } from "./given-options.js";
import { planRepetition, splitLike } from "./like.js";
import { openReport } from "./open-report.js";
import { ProgressLine } from "./progress-line.js";
import { formatResult, limitStories } from "./result-text.js";
import { handleShutdown } from "./signals.js";
import {
  addOptions,
  formatWorkloads,
  OUTPUT_GROUP,
  readTestFlags,
  shortenHelp,
  warnOfUnusedFields,
} from "./test-options.js";
import { readTerminalStyle } from "./verdict-text.js";

interface Flags {
  readonly db?: string;
  readonly workload?: string | true;
  readonly like?: string;
  readonly for?: string;
  readonly shard?: string;
  readonly open?: boolean;
  readonly verbose?: boolean;
  readonly out: string;
  readonly json?: boolean;
  readonly quiet?: boolean;
  readonly failFast?: boolean;
}

const RUN_OPTIONS = { ...DB_OPTION, ...TEST_OPTIONS };

const EXAMPLES = `
Examples:
  kvtest run --workload register --nemesis partition
  kvtest run --db etcd --nemesis partition,kill
More options: add --mode raft, --workload bank, --nemesis kill or --all`;

export function runCommand(): Command {
  const command = addOptions(new Command("run"), RUN_OPTIONS)
    .addOption(new Option("--like <run>", "repeat a run, or rerun its defect").helpGroup("Test:"))
    .option("--for <time>", "with --like: how long the reruns may take (default: 1m)")
    .option("--shard <k/n>", "with --like: run part k of n, which kvtest ci --merge joins")
    .option("--fail-fast", "stop the clients at the first violation")
    .optionsGroup(OUTPUT_GROUP)
    .option("--open", "open the report in a browser")
    .option("--verbose", "print all trials, checks and faults")
    .option("--json", "print the verdict as JSON")
    .option("--quiet", "print no progress")
    .option("--out <dir>", "directory for the results", "runs")
    .action(async (flags: Flags) => {
      // Commander passes true for --workload without a name.
      if (flags.workload === true) {
        process.stdout.write(formatWorkloads());
        return;
      }
      allowOnly(command, "like", OTHER_FLAGS);
      const added = flags.like === undefined ? await addProjectDatabase(command) : [];
      process.exitCode = await runOnce(command.opts(), [...process.argv.slice(3), ...added]);
    });
  return shortenHelp(command, RUN_OPTIONS, EXAMPLES);
}

/** Flags that do not belong to the test, so that they can be combined with --like. */
const OTHER_FLAGS: readonly string[] = [
  "db",
  "dbBin",
  "dbImage",
  "hosts",
  "via",
  "for",
  "shard",
  "out",
  "json",
  "quiet",
  "failFast",
  "allowUntested",
  "open",
  "verbose",
];

/**
 * Whether --like should shrink the violation of the run, and count how often it recurs. That does
 * not apply to a missed limit, which is about the whole run.
 */
function hasViolationToCount({ written }: ResolvedTest, dir: string): boolean {
  const verdict = written === null ? null : readVerdict(dir);
  return verdict?.status === "invalid" && judgeWithoutLimits(verdict) === "invalid";
}

/**
 * Builds the command that repeats a run: its arguments, and the seed if that was drawn. Commands
 * for nodes are hidden, because any word in them may be a password.
 */
export function repeatCommand(argv: readonly string[], seed: number): string {
  const hasSeed = argv.some((word) => word === "--seed" || word.startsWith("--seed="));
  const shown = argv.map((word, i) =>
    argv[i - 1] === "--node-command" || word.startsWith("--node-command=")
      ? word.replace(/^((?:--node-command=)?\w*=?).*/s, `$1${HIDDEN}`)
      : word,
  );
  const words = [
    ...shown.filter((word) => word !== "--open"),
    ...(hasSeed ? [] : ["--seed", String(seed)]),
  ];
  return formatCommand("run", {}, ...words);
}

/** Runs the test and returns the exit code. `args` are the arguments that describe the test. */
async function runOnce(flags: Flags, args: readonly string[]): Promise<number> {
  const { db, out, failFast } = flags;
  const { dir: like, signature } = flags.like === undefined ? {} : splitLike(flags.like);
  const options = readTestFlags(flags);
  const resolved =
    like === undefined
      ? requireResolved(withOptions(await requireDatabase(db), options))
      : await planRepetition(like, db, options);
  const { test } = resolved;
  if (like === undefined) warnOfUnusedFields(resolved.loaded);
  if (like !== undefined && hasViolationToCount(resolved, like)) {
    const { repeatRun } = await import("./repeat-run.js");
    return repeatRun(resolved, { ...flags, like, signature });
  }
  if (signature !== undefined) {
    throw new UsageError("cannot repeat this run:", [
      `${like} has no defect "${signature}" that reruns can show (expected --like ${like})`,
    ]);
  }
  if (flags.for !== undefined) {
    throw new UsageError("invalid options:", [
      `--for ${flags.for}: only reruns have it (expected --like with a violation, or --time-limit)`,
    ]);
  }
  if (flags.shard !== undefined) {
    throw new UsageError("invalid options:", [
      `--shard ${flags.shard}: a single run has no parts (expected --like with a violation)`,
    ]);
  }

  const quiet = flags.quiet === true || flags.json === true;
  const progressLine = new ProgressLine(quiet, flags.verbose);
  const shutdown = handleShutdown((name) => {
    if (!quiet) {
      process.stderr.write(
        `\n${name}: stopping; the recorded history will be checked (press again to exit at once)\n`,
      );
    }
  });

  if (flags.verbose === true) process.stderr.write(`${describeTest(test)}\n`);
  try {
    const command =
      like === undefined
        ? repeatCommand(args, test.seed)
        : formatCommand("run", locateStore(resolved), "--like", like);
    const result = await runTest(resolved, {
      out,
      command,
      failFast,
      signal: shutdown.signal,
      observer: progressLine.observe(shutdown),
    });
    process.stdout.write(flags.json === true ? formatJson(result) : formatText(result, flags));
    if (flags.open === true) await openReport(result.page);
    return exitCodeOf(result.status);
  } catch (error) {
    throw error instanceof NodeStartError
      ? new UsageError(`${test.database.name} cannot be tested:`, [error.message])
      : error;
  } finally {
    shutdown.release();
  }
}

function describeTest(test: TestSpec): string {
  const nemesis =
    test.nemesis.faults.length === 0 ? "no nemesis" : `nemesis ${test.nemesis.faults.join(", ")}`;
  const rate = test.rate === null ? "as fast as they can" : `${test.rate} ops/s`;
  const { workload, database } = test;
  const cas = workload.options["cas"] === false ? " without cas" : "";
  const store = [database.name, ...database.description].join("; ");
  const about = test.nemesis.trials === undefined ? "" : "about ";
  return [
    `${workload.name}${cas} on ${test.nodes.length} nodes (${store})`,
    nemesis,
    `${about}${Math.round(test.timeLimitMs / 100) / 10} s`,
    `${test.concurrency} clients`,
    rate,
    `seed ${test.seed}`,
  ].join(", ");
}

function formatText(run: FinishedRun, { verbose, failFast }: Flags): string {
  const style = readTerminalStyle();
  const result = describeRun(run, { dir: run.dir, columns: limitStories(style), failFast });
  const interruption =
    run.interrupted && result.status === "invalid"
      ? "The run was interrupted, but it had already found a violation.\n\n"
      : "";
  return `${interruption}${formatResult(result, style, verbose ? "full" : "brief")}\n`;
}

function formatJson(result: RunResult & FinishedRun): string {
  const { dir, config, verdict, violations, table, logs, interrupted } = result;
  const json = {
    dir,
    seed: config.seed,
    command: chooseCommand(config, verdict.status),
    interrupted,
    subject: describeSubject(config, verdict),
    ...verdict,
    scorecard: result.scorecard,
    defects: result.defects,
    violations: violations.map(({ violation }) => violation),
    table,
    logs,
  };
  return `${JSON.stringify(json)}\n`;
}
