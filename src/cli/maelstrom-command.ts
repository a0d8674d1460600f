/** `kvtest maelstrom test` has the options of `maelstrom test`, with the same names and defaults. */

import { join, relative } from "node:path";
import { Command, Option } from "commander";
import { describeMissed, findTargets, type Measurements } from "../maelstrom/challenges.js";
import { escapeInvisible } from "../report/chart/html.js";
import { formatProblem, NodeFailure, type NodeProblem } from "../maelstrom/node-problem.js";
import {
  MAELSTROM_DEFAULTS,
  MAELSTROM_FAULTS,
  type MaelstromFlags,
  type MaelstromTest,
  parseMaelstromFlags,
} from "../maelstrom/options.js";
import type { EventualSetDetails } from "../../checker/workload/eventual-set.js";
import { MaelstromCluster } from "../maelstrom/cluster.js";
import { createMaelstromDatabase, findNodeProgram, toTestConfig } from "../maelstrom/database.js";
import { run, type RunResult } from "../run/run.js";
import { resolveFaultSchedule } from "../spec/faults.js";
import { TOPOLOGIES } from "../maelstrom/topology.js";
import { MAELSTROM_WORKLOADS } from "../maelstrom/workloads.js";
import { RUN_FILES } from "../run/files.js";
import { EXIT, exitCodeOf, UsageError } from "./exit.js";
import { toKebabCase } from "../../checker/base/text.js";
import { listGivenOptions } from "./given-options.js";
import { ProgressLine } from "./progress-line.js";
import { quoteArgument } from "../core/quote-argument.js";
import { handleShutdown } from "./signals.js";

interface Flags extends MaelstromFlags {
  readonly out: string;
  readonly json?: boolean;
  readonly quiet?: boolean;
  readonly logStderr?: boolean;
  readonly logNetSend?: boolean;
  readonly logNetRecv?: boolean;
}

export function maelstromCommand(version: string): Command {
  const test = new TestCommand("test");
  const { workload, nodes, rate, timeLimit, concurrency, ...defaults } = MAELSTROM_DEFAULTS;
  const option = (flags: string, description: string, defaultValue: string): void =>
    void test.option(flags, `${description} (default: ${defaultValue})`);
  option("-w, --workload <name>", Object.keys(MAELSTROM_WORKLOADS).join(", "), workload);
  test.option("--bin <file>", "the program of a node");
  option("--node-count <n>", "number of nodes, called n0, n1, ...", "see --nodes");
  option("--nodes <names>", "names of the nodes", nodes);
  option("--rate <ops/s>", "requests per second of all clients together", rate);
  option("--time-limit <s>", "duration of the main phase", timeLimit);
  option("--concurrency <n>", "number of clients; 2n: two per node", concurrency);
  option("--latency <ms>", "mean latency between nodes", defaults.latency);
  option("--latency-dist <type>", "constant, uniform or exponential", defaults.latencyDist);
  option("--topology <name>", `neighbours in the broadcast workload: ${TOPOLOGIES.join(", ")}`, defaults.topology);
  option("--nemesis <faults>", `comma-separated faults: ${MAELSTROM_FAULTS.join(", ")}`, "none");
  option("--nemesis-interval <s>", "mean time between two faults of the same kind", defaults.nemesisInterval);
  option("--availability <share>", "required share of successful requests: total, or 0 to 1", "any");
  option("--consistency-models <models>", "models to check in the txn workloads", defaults.consistencyModels);
  option("--key-count <n>", "number of keys in use at the same time", "depends on the workload");
  option("--max-txn-length <n>", "maximum number of operations per transaction", defaults.maxTxnLength);
  option(
    "--max-writes-per-key <n>",
    "txn and kafka workloads: writes before a key is replaced",
    defaults.maxWritesPerKey,
  );
  option("--test-count <n>", "number of tests; with --seed, all of them use this seed", defaults.testCount);
  option("--seed <n>", "seed of the requests, faults and latencies", "random");
  test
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
        if (reason !== null)
          printError(`kvtest: --${toKebabCase(name === "ssh" ? "noSsh" : name)} has no effect ${reason}`);
      }
      process.exitCode = await runTests(args, flags, version);
    });
  for (const flags of ["--node <name...>", ...IGNORED_OPTIONS]) test.addOption(new Option(flags).hideHelp());
  return test;
}

const EXAMPLES = `
Examples:
  kvtest maelstrom test -w echo --bin ./echo.py --node-count 1 --time-limit 10
  kvtest maelstrom test -w broadcast --bin ./broadcast.js --node-count 5 --rate 10 --nemesis partition,kill
  kvtest maelstrom test -w lin-kv --bin ./raft.rb --concurrency 2n --seed 7 --test-count 10

Exit codes: 0 valid, 1 invalid, 2 unknown, 254 wrong arguments or the nodes do not start, 255 kvtest itself failed.`;

/** Options that Maelstrom inherits from Jepsen. They have no effect there either. */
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

/** A warning and not an error, so that command lines written for Maelstrom keep working. Null: the option has an effect. */
function explainNoEffect(name: string, flags: Flags): string | null {
  const { workload = MAELSTROM_DEFAULTS.workload } = flags;
  if (IGNORED_OPTIONS.some((ignored) => new Option(ignored).attributeName() === name)) return "in kvtest";
  if (name === "nemesisInterval" && flags.nemesis === undefined) return "without --nemesis";
  if (name === "latencyDist" && flags.latency === undefined) return "without --latency";
  if (["nodes", "node"].includes(name) && flags.nodeCount !== undefined) return "with --node-count";
  if (name === "nodes" && flags.node !== undefined) return "with --node";
  return WORKLOAD_OPTIONS[name]?.test(workload) === false ? `with --workload ${workload}` : null;
}

/** The workloads that use an option. */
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
    return super.parseOptions(argv.map((word, i) => (i < end ? word.replace(/^[–—][-–—]?(?=[a-z])/, "--") : word)));
  }
}

async function runTests(args: readonly string[], flags: Flags, version: string): Promise<number> {
  const parsed = parseMaelstromFlags(flags, freshSeed());
  const file = flags.bin === undefined ? null : findNodeProgram(flags.bin);
  const missing = flags.bin !== undefined && file === null ? [`--bin ${flags.bin}: no such file`] : [];
  if (!parsed.ok || file === null)
    throw new UsageError("invalid options:", [...(parsed.ok ? [] : parsed.problems), ...missing]);
  const verdicts: MaelstromResult["verdict"][] = [];
  for (let i = 0; i < parsed.value.testCount; i++) {
    const seed = parsed.value.seed + (flags.seed === undefined ? i : 0);
    const result = await runTest({ ...parsed.value, seed }, { file, args }, flags, version);
    if (result === null) return EXIT.usage;
    verdicts.push(result.verdict);
    if (result.interrupted) break;
  }
  const invalid = verdicts.filter(({ status }) => status === "invalid").length;
  if (verdicts.length > 1 && flags.json !== true)
    process.stdout.write(`${invalid} of ${verdicts.length} tests were invalid\n`);
  if (invalid > 0) return EXIT.invalid;
  if (verdicts.length < parsed.value.testCount) return EXIT.unknown;
  return Math.max(...verdicts.map(({ status }) => exitCodeOf(status)));
}

type MaelstromResult = RunResult & { readonly measurements: Measurements };

/** null: the nodes could not be started. */
async function runTest(
  test: MaelstromTest,
  program: { readonly file: string; readonly args: readonly string[] },
  flags: Flags,
  version: string,
): Promise<MaelstromResult | null> {
  const quiet = flags.quiet === true || flags.json === true;
  const shutdown = handleShutdown((name) => {
    if (!quiet) printError(`\n${name}: stopping and checking what was recorded (again: exit immediately)`);
  });
  const progress = new ProgressLine(process.stderr, quiet);
  const problems = new ProblemPrinter();
  try {
    const planned = resolveFaultSchedule(toTestConfig(test), null);
    if (!planned.ok) throw new UsageError("invalid faults:", planned.problems);
    const database = createMaelstromDatabase(program, {
      problem: (problem) => problems.print(problem),
      ...(flags.logStderr === true && {
        stderr: (node, text) => printError(text.trimEnd().replace(/^/gm, `${node}: `)),
      }),
      ...(flags.logNetSend === true && { sent: ({ text }) => printError(`sent ${text}`) }),
      ...(flags.logNetRecv === true && { received: ({ text }) => printError(`received ${text}`) }),
    });
    let countMessages = (): number => 0;
    let messagesPerOperation: number | null = null;
    const finished = await run({
      ...planned.value,
      code: { database },
      out: flags.out,
      version,
      command: repeatCommand(test.seed),
      signal: shutdown.signal,
      allowVacuous: false,
      observer: {
        phase(name, detail) {
          // Of the main phase only, as Maelstrom's challenges count them.
          if (name === "recover" || name === "check") messagesPerOperation ??= countMessages();
          progress.phase(name, detail);
        },
        fault: (event) => progress.fault(event),
        violation: (violation) => progress.violation(violation),
        clientError: (node, message) => progress.clientError(node, message),
        warning: (text) => progress.warning(text),
      },
      onCounters: (counts) => progress.watch(counts),
      onCluster(cluster) {
        shutdown.onEmergency(() => cluster.killNow());
        if (cluster instanceof MaelstromCluster)
          countMessages = () => cluster.network.counts.servers / Math.max(1, cluster.operations);
      },
    });
    const measurements = { messagesPerOperation: messagesPerOperation ?? 0, propagationMs: findPropagation(finished) };
    const result = { ...finished, measurements };
    progress.close();
    problems.printCounts();
    process.stdout.write(flags.json === true ? `${formatJson(result)}\n` : await formatResult(result, test));
    return result;
  } catch (error) {
    if (!(error instanceof NodeFailure)) throw error;
    progress.close();
    printError(`\n${formatProblem(error.problem)}`);
    return null;
  } finally {
    progress.close();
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
    for (const [kind, count] of this.#counts)
      if (count > PROBLEMS_PER_KIND_MAX) printError(`${count - PROBLEMS_PER_KIND_MAX} more problems (${kind})`);
  }
}

function findPropagation({ verdict }: RunResult): Measurements["propagationMs"] {
  const found = verdict.verdicts.find(({ checker }) => checker === "eventual-set");
  // Created by `checkEventualSet` in this run. Elements that never arrived have no such time.
  const details =
    found?.status === "valid" && verdict.status === "valid" ? (found.details as EventualSetDetails) : null;
  const latencies = details?.stableLatenciesMs ?? null;
  return latencies === null ? null : { median: latencies[1], max: latencies[4] };
}

function repeatCommand(seed: number): string {
  const words = process.argv.slice(4);
  const hasSeed = words.some((word) => word === "--seed" || word.startsWith("--seed="));
  return ["npx kvtest maelstrom test", ...(hasSeed ? [] : [`--seed ${seed}`]), ...words.map(quoteArgument)].join(" ");
}

async function formatResult(
  { dir, config, verdict, interrupted, measurements }: MaelstromResult,
  test: MaelstromTest,
): Promise<string> {
  const { formatVerdict, readTerminalStyle } = await import("./verdict-text.js");
  const here = relative(process.cwd(), dir) || ".";
  return [
    "",
    ...(interrupted ? ["interrupted: the verdict covers only what was recorded until then", ""] : []),
    formatVerdict(verdict, readTerminalStyle()),
    "",
    ...formatMeasurements(measurements, test),
    `  report     ${join(here, RUN_FILES.report)}`,
    `  reproduce  ${config.command}`,
    "",
  ].join("\n");
}

function formatMeasurements(measurements: Measurements, test: MaelstromTest): readonly string[] {
  const { messagesPerOperation, propagationMs } = measurements;
  const lines = [
    ...(test.nodes.length > 1 ? [`${messagesPerOperation.toFixed(1)} messages between nodes per operation`] : []),
    ...(propagationMs === null
      ? []
      : [
          `on all nodes after ${Math.round(propagationMs.median)} ms (median), ${Math.round(propagationMs.max)} ms (maximum)`,
        ]),
    ...findTargets(test).map((target) => {
      const missed = describeMissed(target, measurements);
      return `challenge ${target.challenge}: ${missed.length === 0 ? "target met" : `target missed: ${missed.join(", ")}`}`;
    }),
  ];
  return lines.map((line, i) => `  ${i === 0 ? "network" : "       "}  ${line}`);
}

const formatJson = ({ dir, config, verdict, interrupted, measurements }: MaelstromResult): string =>
  JSON.stringify({ dir, seed: config.seed, command: config.command, interrupted, measurements, ...verdict });

const freshSeed = (): number => Math.floor(Math.random() * 2 ** 32);
