/** `kvtest shell`: starts a store, and reads, writes and injects faults by hand. */

import { Command } from "commander";
import { omit } from "es-toolkit";
import { wrap } from "../../checker/base/text.js";
import { CLUSTER_OPTIONS, DB_OPTION, PLACEMENT_OPTIONS } from "../config/options.js";
import { duration, list, option, parseValue } from "../core/option.js";
import { listCommands } from "../debug/shell/commands.js";
import { readSearchFlags } from "../search/pool/flags.js";
import { UsageError } from "./exit.js";
import { addProjectDatabase, allowOnly, listGivenOptions } from "./given-options.js";
import { addOptions, readTestFlags, shortenHelp } from "./test-options.js";

interface Flags {
  readonly db?: string;
  readonly like?: string;
  readonly step?: boolean;
  readonly for?: string;
  readonly join?: string;
  readonly out?: string;
  readonly timeout: string;
}

const SHELL_OPTIONS = {
  ...DB_OPTION,
  ...CLUSTER_OPTIONS,
  nemesis: option("further faults to set the nodes up for, such as disk,clock", list(), {
    placeholder: "<faults>",
  }),
  ...omit(PLACEMENT_OPTIONS, ["simulate"]),
};

/** The options that can be combined with --like. */
const WITH_LIKE = "db dbBin dbImage hosts via set step for timeout out".split(" ");

/** A hang shows only after a limit of up to a minute, and not in every rerun. */
const REPLAY_TIME_MS = 5 * 60_000;

const EXAMPLES = `
Commands (help explains them; Tab completes):
${wrap(listCommands(true).join(" "), 76)
  .map((line) => `  ${line}`)
  .join("\n")}

Examples:
  kvtest shell --db kvtest.config.yaml --like runs/latest
  kvtest shell --mode quorum --nodes 3
  printf 'put x 1\\nkill n1\\nget x\\n' | kvtest shell --mode quorum
More options: add --mode raft or --all to --help`;

export function shellCommand(): Command {
  const command = addOptions(new Command(), SHELL_OPTIONS)
    .argument("[node]", "node to connect to (default: the first)")
    .optionsGroup("Shell:")
    .option("--like <run>", "rerun a defect until it shows, and stop there")
    .option("--step", "with --like: stop before the story, to go step by step")
    .option("--for <time>", "with --like: how long new reruns begin (default: 5m)")
    .option("--join <id>", "use the reference store of the shell that printed this id")
    .option("--timeout <ms>", "how long to wait for a reply", "5000")
    .option("--out <dir>", "keep data, logs and addresses in this directory")
    .action((node: string | undefined) => openShell(command, node));
  return shortenHelp(command, omit(SHELL_OPTIONS, ["nemesis"]), EXAMPLES);
}

async function openShell(command: Command, node: string | undefined): Promise<void> {
  allowOnly(command, "join", ["timeout"]);
  allowOnly(command, "like", WITH_LIKE);
  const { like, join: id } = command.opts<Flags>();
  if ((like ?? id) === undefined) await addProjectDatabase(command);

  const flags = command.opts<Flags>();
  const problems = listGivenOptions(command)
    .filter((name) => like === undefined && (name === "step" || name === "for"))
    .map((name) => `--${name} requires --like`);
  const timeout = duration({ min: 10, max: 600_000 }, "ms");
  const timeoutMs = parseValue("--timeout", flags.timeout, timeout, problems);
  const { forMs = REPLAY_TIME_MS } = readSearchFlags({ for: flags.for }, problems);
  if (problems.length > 0) throw new UsageError("invalid options:", problems);

  const options = readTestFlags({ ...flags, timeout: undefined });
  const { runStoreShell } = await import("./store-shell.js");
  process.exitCode = await runStoreShell({ ...flags, node, options, forMs, timeoutMs: timeoutMs! });
}
