/** `kvtest shell`: starts a store, and reads, writes and injects faults by hand. */

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Command } from "commander";
import { omit } from "es-toolkit";
import { invalidValue, toKebabCase, wrap } from "../../checker/base/text.js";
import { CLUSTER_OPTIONS, DB_OPTION, PLACEMENT_OPTIONS, splitSettings } from "../config/options.js";
import { readDatabaseSettings, readPlacement } from "../config/placement.js";
import { KVTEST } from "../core/own-command.js";
import { duration, list, option, parseValue, readOptions } from "../option.js";
import { createReference, describeProtocol, REFERENCE } from "../reference/reference.js";
import { configureStore } from "../reference/settings.js";
import { connectControl, listClusters, serveControl } from "../reference/shell/channel.js";
import { parseCommand } from "../reference/shell/command.js";
import { completeLine } from "../reference/shell/complete.js";
import { ClusterControl, type Control } from "../reference/shell/control.js";
import { ShellSession } from "../reference/shell/session.js";
import { startReferenceCluster } from "../reference/start-cluster.js";
import { readSearchFlags } from "../search/flags.js";
import { listCommands } from "../shell/commands.js";
import { UsageError } from "./exit.js";
import { addProjectDatabase, allowOnly, listGivenOptions } from "./given-options.js";
import { print, requireNode, runPrompt } from "./shell-prompt.js";
import { handleShutdown } from "./signals.js";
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

/** The options that only a shell on another store than the reference store has, or one at a failure. */
const STORE_OPTIONS = {
  nemesis: option("further faults to set the nodes up for, such as disk,clock", list(), {
    placeholder: "<faults>",
  }),
  ...omit(PLACEMENT_OPTIONS, ["simulate"]),
};
const SHELL_OPTIONS = { ...DB_OPTION, ...CLUSTER_OPTIONS, ...STORE_OPTIONS };

/** The options that can be combined with --like. */
const WITH_LIKE = "db dbBin dbImage hosts via set step for timeout out".split(" ");

/** A hang shows only after a limit of up to a minute, and not in every rerun. */
const REPLAY_TIME_MS = 5 * 60_000;

const EXAMPLES = `
Commands (help explains them; Tab completes):
${wrap(
  listCommands(true)
    .map(([word]) => word)
    .join(" "),
  76,
)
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
  const given = listGivenOptions(command);
  const problems = given
    .filter((name) => like === undefined && (name === "step" || name === "for"))
    .map((name) => `--${name} requires --like`);
  const timeout = duration({ min: 10, max: 600_000 }, "ms");
  const timeoutMs = parseValue("--timeout", flags.timeout, timeout, problems);

  if (like !== undefined || (flags.db ?? REFERENCE) !== REFERENCE) {
    const { forMs = REPLAY_TIME_MS } = readSearchFlags({ for: flags.for }, problems);
    if (problems.length > 0) throw new UsageError("invalid options:", problems);
    const options = readTestFlags({ ...flags, timeout: undefined });
    const { runStoreShell } = await import("./store-shell.js");
    process.exitCode = await runStoreShell({
      ...flags,
      node,
      options,
      forMs,
      timeoutMs: timeoutMs!,
    });
    return;
  }

  for (const name of given.filter((one) => one in STORE_OPTIONS)) {
    problems.push(`--${toKebabCase(name)} has no effect on the shell of the reference store`);
  }
  const open: OpenShell = (control, about, signal) =>
    runShell(control, { node, timeoutMs, about, signal });
  await (id === undefined ? startCluster(flags, problems, open) : joinCluster(id, problems, open));
}

/** Runs a shell on a cluster. `about` has introductory lines for a person at a terminal. */
type OpenShell = (
  control: Control,
  about: readonly string[],
  signal?: AbortSignal,
) => Promise<void>;

/** Starts a cluster, runs a shell on it, and stops the cluster when the shell ends. */
async function startCluster(flags: Flags, problems: string[], open: OpenShell): Promise<void> {
  const options = readTestFlags({ ...flags, timeout: undefined });
  const { seed = 0 } = readOptions({ seed: CLUSTER_OPTIONS.seed }, options, problems);
  const settings = readDatabaseSettings(createReference(), options, problems);
  const store = configureStore(settings, readPlacement(options, problems), problems);
  const { workload, faults } = splitSettings(options);
  if (Object.keys({ ...workload, ...faults }).length > 0) {
    problems.push("--set: the shell has no workload and no nemesis");
  }
  if (problems.length > 0) throw new UsageError("invalid options:", problems);

  const dir = flags.out ?? mkdtempSync(join(tmpdir(), "kvtest-"));
  const shutdown = handleShutdown(() => undefined);
  try {
    const cluster = await startReferenceCluster({ ...store, seed, dir });
    shutdown.onEmergency(() => cluster.killNow());
    const control = new ClusterControl(
      cluster,
      describeProtocol(store.protocol, store.nodes.length).join("; "),
    );
    const served = await serveControl(control);

    const addresses = cluster.nodes.map(
      ({ name, ready }) => `  ${name}  http://127.0.0.1:${ready?.httpPort}`,
    );
    try {
      // A script gets no greeting, so it finds the addresses here.
      writeFileSync(join(dir, "addresses.txt"), `${addresses.join("\n")}\n`);
      await open(
        control,
        [...addresses, `Another client: ${KVTEST} shell --join ${served.id}`],
        shutdown.signal,
      );
    } finally {
      await served.close();
      await cluster.stop();
    }
  } finally {
    shutdown.release();
    if (flags.out === undefined) rmSync(dir, { recursive: true, force: true });
  }
}

/** Runs a shell on the cluster of another shell, which stays in charge of that cluster. */
async function joinCluster(id: string, problems: string[], open: OpenShell): Promise<void> {
  const openIds = await listClusters();
  if (!openIds.includes(id)) {
    const hint =
      openIds.length === 0 ? "no other shell is open" : `expected ${openIds.join(" or ")}`;
    problems.push(invalidValue("--join", id, hint));
  }
  if (problems.length > 0) throw new UsageError("invalid options:", problems);

  const control = await connectControl(id);
  try {
    await open(control, []);
  } finally {
    control.close();
  }
}

interface ShellOptions {
  readonly node: string | undefined;
  readonly timeoutMs: number | undefined;
  readonly about: readonly string[];
  readonly signal: AbortSignal | undefined;
}

async function runShell(
  control: Control,
  { node, timeoutMs = 0, about, signal }: ShellOptions,
): Promise<void> {
  const { nodes, title } = await control.request({ do: "nodes" });
  const names = nodes.map(({ name }) => name);
  const at = requireNode(node ?? names[0] ?? "", names);

  const session = new ShellSession({ control, at, timeoutMs, signal });
  try {
    if (process.stdin.isTTY) print([title, ...about]);
    await runPrompt(
      {
        label: () => session.at,
        parse: (line) => parseCommand(line, names),
        complete: (line) => completeLine(line, { nodes: names, keys: session.keys }),
        execute: (command) => session.do(command),
      },
      signal,
    );
  } finally {
    session.close();
  }
}
