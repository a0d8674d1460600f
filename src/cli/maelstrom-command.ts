/**
 * `kvtest maelstrom test` tests programs that were written for Jepsen's Maelstrom. It has the
 * options of `maelstrom test`, with the same names and defaults.
 */

import { join, relative } from "node:path";
import { Command, Option } from "commander";
import { toKebabCase } from "../../checker/base/text.js";
import { findDetails } from "../../checker/checks.js";
import { NodeStartError } from "../cluster/node.js";
import { requireResolved, resolveTest } from "../config/resolve-test.js";
import { formatValue, type Given } from "../core/option.js";
import { KVTEST } from "../core/own-command.js";
import { quoteArgument } from "../core/quote-argument.js";
import type { ResolvedTest, TestSource } from "../core/resolved-test.js";
import type { TestSpec } from "../core/test-spec.js";
import { escapeInvisible } from "../result/diagnosis/format.js";
import { RUN_FILES } from "../result/directory/files.js";
import { updateIndex } from "../result/directory/update-index.js";
import { runResolvedTest } from "../run/placement/run-test.js";
import type { FinishedRun } from "../run/result.js";
import { describeMissed, findTargets, type Measurements } from "../store/maelstrom/challenges.js";
import { type ClusterObserver, MaelstromCluster } from "../store/maelstrom/cluster.js";
import {
  createMaelstromDatabase,
  findNodeProgram,
  MAELSTROM_SETTINGS,
} from "../store/maelstrom/create-database.js";
import { formatProblem, type NodeProblem } from "../store/maelstrom/node-problem.js";
import { MAELSTROM_OPTIONS, translateMaelstromOptions } from "../store/maelstrom/options.js";
import { MAELSTROM_WORKLOADS } from "../store/maelstrom/workloads.js";
import { EXIT, exitCodeOf, UsageError } from "./exit.js";
import { hideUnlessAll, listGivenOptions } from "./given-options.js";
import { ProgressLine } from "./progress-line.js";
import { formatSummary } from "./result-text.js";
import { handleShutdown } from "./signals.js";
import { addOptions } from "./test-options.js";
import { readTerminalStyle } from "./verdict-text.js";

interface Flags extends Given {
  readonly out: string;
  readonly json?: boolean;
  readonly quiet?: boolean;
  readonly logStderr?: boolean;
  readonly logNetSend?: boolean;
  readonly logNetRecv?: boolean;
}

export function maelstromCommand(): Command {
  const test = new TestCommand("test");
  test.option(
    "-w, --workload <name>",
    `${Object.keys(MAELSTROM_WORKLOADS).join(", ")} (default: lin-kv)`,
  );
  addOptions(test, { ...MAELSTROM_OPTIONS, ...MAELSTROM_SETTINGS })
    .option("--log-stderr", "print the standard error of the nodes")
    .option("--log-net-send", "print each message when it is sent")
    .option("--log-net-recv", "print each message when it is received")
    .option("--out <dir>", "directory for the results", "runs")
    .option("--json", "print the verdict as JSON")
    .option("--quiet", "print no progress")
    .argument("[args...]", "arguments of the program, after --")
    .addHelpText("after", EXAMPLES)
    .action(async (args: readonly string[], flags: Flags) => {
      for (const name of listGivenOptions(test)) {
        const reason = explainNoEffect(name, flags);
        if (reason !== null) {
          const flag = toKebabCase(name === "ssh" ? "noSsh" : name);
          printError(`kvtest: --${flag} has no effect ${reason}`);
        }
      }
      process.exitCode = await runTests(args, flags);
    });

  for (const flags of ["--node <name...>", ...IGNORED_OPTIONS]) {
    test.addOption(new Option(flags).hideHelp());
  }
  return hideUnlessAll(test, [
    ...Object.keys(MAELSTROM_SETTINGS),
    "nodes",
    "logNetSend",
    "logNetRecv",
  ]);
}

const EXAMPLES = `
Examples:
  kvtest maelstrom test -w echo --bin ./echo.py --node-count 1 --time-limit 10
  kvtest maelstrom test -w lin-kv --bin ./raft.rb --nemesis partition,kill
`;

/** Options that Maelstrom inherits from Jepsen. They have no effect in Maelstrom either. */
const IGNORED_OPTIONS = [
  "--nodes-file <file>",
  "--username <name>",
  "--password <password>",
  "--ssh-private-key <file>",
  "--strict-host-key-checking",
  "--no-ssh",
  "--leave-db-running",
  "--logging-json",
];

/**
 * Says why an option has no effect, or returns null if it has one. An option without effect causes
 * a warning and not an error, so that command lines written for Maelstrom keep working.
 */
function explainNoEffect(name: string, flags: Flags): string | null {
  const { nemesis, latency, nodeCount, node } = flags;
  const workload = formatValue(flags["workload"] ?? "lin-kv");
  if (IGNORED_OPTIONS.some((ignored) => new Option(ignored).attributeName() === name)) {
    return "in kvtest";
  }
  if (name === "nemesisInterval" && nemesis === undefined) return "without --nemesis";
  if (name === "latencyDist" && latency === undefined) return "without --latency";
  if (["nodes", "node"].includes(name) && nodeCount !== undefined) return "with --node-count";
  if (name === "nodes" && node !== undefined) return "with --node";
  return WORKLOAD_OPTIONS[name]?.test(workload) === false ? `with --workload ${workload}` : null;
}

/** For each option that only some workloads use, a pattern of the names of these workloads. */
const WORKLOAD_OPTIONS: { readonly [name: string]: RegExp } = {
  topology: /^broadcast$/,
  consistencyModels: /^txn-/,
  maxTxnLength: /^txn-/,
  maxWritesPerKey: /^txn-|^kafka$/,
  keyCount: /^txn-|^kafka$|^lin-kv$/,
};

/** Accepts typographic dashes, as in the published command of the Gossip Glomers challenge 6c. */
class TestCommand extends Command {
  override parseOptions(argv: string[]): ReturnType<Command["parseOptions"]> {
    const end = argv.includes("--") ? argv.indexOf("--") : argv.length;
    return super.parseOptions(
      argv.map((word, i) => (i < end ? word.replace(/^[–—][-–—]?(?=[a-z])/, "--") : word)),
    );
  }
}

/** Runs the test as often as --test-count says, and returns the exit code for all runs together. */
async function runTests(args: readonly string[], flags: Flags): Promise<number> {
  const problems: string[] = [];
  const { options, bin, testCount } = translateMaelstromOptions(flags, problems);
  const file = bin === undefined ? null : findNodeProgram(bin);
  if (bin !== undefined && file === null) problems.push(`--bin ${bin}: no such file`);

  const load = (seed: unknown, observer?: ClusterObserver): TestSource => {
    const database = createMaelstromDatabase({ file: file ?? "", args }, observer);
    return { database, checkers: [], options: { ...options, seed }, origin: null };
  };
  const first = resolveTest(load(options["seed"]));
  if (!first.ok || problems.length > 0) {
    throw new UsageError("invalid options:", [...problems, ...(first.ok ? [] : first.problems)]);
  }

  const verdicts: MaelstromResult["verdict"][] = [];
  for (let i = 0; i < testCount; i++) {
    const seed = (first.value.test.seed + (options["seed"] === undefined ? i : 0)) % 2 ** 32;
    const result = await runOnce((observer) => requireResolved(load(seed, observer)), flags);
    if (result === null) return EXIT.usage;
    verdicts.push(result.verdict);
    if (result.interrupted) break;
  }

  const invalid = verdicts.filter(({ status }) => status === "invalid").length;
  if (verdicts.length > 1 && flags.json !== true) {
    process.stdout.write(`${invalid} of ${verdicts.length} tests were invalid\n`);
  }
  if (invalid > 0) return EXIT.invalid;
  if (verdicts.length < testCount) return EXIT.unknown;
  return Math.max(...verdicts.map(({ status }) => exitCodeOf(status)));
}

type MaelstromResult = FinishedRun & { readonly measurements: Measurements };

/** Runs one test and prints its result. Returns null if the nodes could not be started. */
async function runOnce(
  plan: (observer: ClusterObserver) => ResolvedTest,
  flags: Flags,
): Promise<MaelstromResult | null> {
  const quiet = flags.quiet === true || flags.json === true;
  const shutdown = handleShutdown((name) => {
    if (!quiet) {
      printError(`\n${name}: stopping and checking what was recorded (again: exit immediately)`);
    }
  });
  const progress = new ProgressLine(quiet);
  const problems = new ProblemPrinter();

  try {
    const resolved = plan({
      problem: (problem) => problems.print(problem),
      ...(flags.logStderr === true && {
        stderr: (node, text) => printError(text.trimEnd().replace(/^/gm, `${node}: `)),
      }),
      ...(flags.logNetSend === true && { sent: ({ text }) => printError(`sent ${text}`) }),
      ...(flags.logNetRecv === true && { received: ({ text }) => printError(`received ${text}`) }),
    });

    let countMessages = (): number => 0;
    let messagesPerOperation: number | null = null;
    const finished = await runResolvedTest(resolved, {
      out: flags.out,
      command: repeatCommand(resolved.test.seed),
      signal: shutdown.signal,
      observer: {
        ...progress.observe(shutdown),
        phase(name, detail) {
          // Only the messages of the main phase count, as in Maelstrom's challenges.
          if (name === "recover" || name === "check") messagesPerOperation ??= countMessages();
          progress.phase(name, detail);
        },
        cluster(cluster) {
          shutdown.onEmergency(() => cluster.killNow());
          if (cluster instanceof MaelstromCluster) {
            countMessages = () => cluster.network.counts.servers / Math.max(1, cluster.operations);
          }
        },
      },
    });

    updateIndex(flags.out, progress);

    const measurements = {
      messagesPerOperation: messagesPerOperation ?? 0,
      propagationMs: findPropagation(finished),
    };
    const result = { ...finished, measurements };
    problems.printCounts();
    process.stdout.write(flags.json === true ? `${formatJson(result)}\n` : formatResult(result));
    return result;
  } catch (error) {
    if (!(error instanceof NodeStartError)) throw error;
    printError(`\n${error.message}`);
    return null;
  } finally {
    shutdown.release();
  }
}

const printError = (line: string): void => void process.stderr.write(`${escapeInvisible(line)}\n`);

const PROBLEMS_PER_KIND_MAX = 2;

/** Prints the first problems of each kind in full, and the number of the others at the end. */
class ProblemPrinter {
  readonly #counts = new Map<NodeProblem["kind"], number>();

  print(problem: NodeProblem): void {
    const count = (this.#counts.get(problem.kind) ?? 0) + 1;
    this.#counts.set(problem.kind, count);
    if (count <= PROBLEMS_PER_KIND_MAX) printError(`\n${formatProblem(problem)}\n`);
  }

  printCounts(): void {
    for (const [kind, count] of this.#counts) {
      if (count > PROBLEMS_PER_KIND_MAX) {
        printError(`${count - PROBLEMS_PER_KIND_MAX} more problems (${kind})`);
      }
    }
  }
}

/** How long the elements of a set took to reach all nodes, or null if that was not measured. */
function findPropagation({ verdict }: FinishedRun): Measurements["propagationMs"] {
  // Only a valid run counts, because an element that never arrived has no propagation time.
  const details = verdict.status === "valid" ? findDetails(verdict.verdicts, "eventual-set") : null;
  const latencies = details?.stableLatenciesMs ?? null;
  // The latencies are those at the quantiles 0, 0.5, 0.95, 0.99 and 1.
  return latencies === null ? null : { median: latencies[1], max: latencies[4] };
}

/** Builds the command that repeats this test: the arguments of this process, with the seed. */
function repeatCommand(seed: number): string {
  const words = process.argv.slice(4);
  const hasSeed = words.some((word) => word === "--seed" || word.startsWith("--seed="));
  return [
    `${KVTEST} maelstrom test`,
    ...(hasSeed ? [] : [`--seed ${seed}`]),
    ...words.map(quoteArgument),
  ].join(" ");
}

function formatResult(result: MaelstromResult): string {
  const { dir, config, interrupted, measurements } = result;
  const here = relative(process.cwd(), dir) || ".";
  return [
    "",
    ...(interrupted
      ? ["interrupted: the verdict covers only what was recorded until then", ""]
      : []),
    formatSummary(result, readTerminalStyle(), true),
    ...formatMeasurements(measurements, config),
    `  report     ${join(here, RUN_FILES.report)}`,
    `  reproduce  ${config.command}`,
    "",
  ].join("\n");
}

function formatMeasurements(measurements: Measurements, test: TestSpec): readonly string[] {
  const { messagesPerOperation, propagationMs } = measurements;
  const lines: string[] = [];
  if (test.nodes.length > 1) {
    lines.push(`${messagesPerOperation.toFixed(1)} messages between nodes per operation`);
  }
  if (propagationMs !== null) {
    const median = Math.round(propagationMs.median);
    const max = Math.round(propagationMs.max);
    lines.push(`on all nodes after ${median} ms (median), ${max} ms (maximum)`);
  }
  for (const target of findTargets(test)) {
    const missed = describeMissed(target, measurements);
    const outcome = missed.length === 0 ? "target met" : `target missed: ${missed.join(", ")}`;
    lines.push(`challenge ${target.challenge}: ${outcome}`);
  }

  return lines.map((line, i) => `  ${(i === 0 ? "network" : "").padEnd(11)}${line}`);
}

const formatJson = ({ dir, config, verdict, interrupted, measurements }: MaelstromResult): string =>
  JSON.stringify({
    dir,
    seed: config.seed,
    command: config.command,
    interrupted,
    measurements,
    ...verdict,
  });
