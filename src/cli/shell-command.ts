/** `kvtest shell`: starts the reference store, and reads, writes and injects faults by hand. */

import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { homedir, tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { Command } from "commander";
import { invalidValue } from "../../checker/base/text.js";
import { CLUSTER_OPTIONS, splitSettings } from "../config/options.js";
import { readDatabaseSettings, readPlacement } from "../config/placement.js";
import { duration, parseValue, readOptions } from "../option.js";
import { createReference, describeProtocol } from "../reference/reference.js";
import { configureStore } from "../reference/settings.js";
import { connectControl, listClusters, serveControl } from "../reference/shell/channel.js";
import { parseCommand, SHELL_COMMANDS } from "../reference/shell/command.js";
import { completeLine } from "../reference/shell/complete.js";
import { ClusterControl, type Control } from "../reference/shell/control.js";
import { ShellSession } from "../reference/shell/session.js";
import { startReferenceCluster } from "../reference/start-cluster.js";
import { UsageError } from "./exit.js";
import { allowOnly } from "./given-options.js";
import { handleShutdown } from "./signals.js";
import { addOptions, readTestFlags, shortenHelp } from "./test-options.js";

interface Flags {
  readonly join?: string;
  readonly out?: string;
  readonly timeout: string;
}

/** How many of the lines that the user typed are kept for the next shell. */
const HISTORY_MAX = 1000;

const EXAMPLES = `
Commands (help explains them; Tab completes):
  ${Object.keys(SHELL_COMMANDS).join(" ").replace(" kill", "\n  kill")}

Examples:
  kvtest shell --mode quorum --nodes 3
  printf 'put x 1\\nkill n1\\nget x\\n' | kvtest shell --mode quorum
More options: add --mode raft or --all to --help`;

export function shellCommand(): Command {
  const command = addOptions(new Command(), CLUSTER_OPTIONS)
    .argument("[node]", "node to connect to (default: the first)")
    .optionsGroup("Shell:")
    .option("--join <id>", "use the cluster of another shell, which printed this id")
    .option("--timeout <ms>", "how long to wait for a reply", "5000")
    .option("--out <dir>", "keep data, logs and addresses in this directory")
    .action(async (node: string | undefined, flags: Flags) => {
      allowOnly(command, "join", ["timeout"]);
      const problems: string[] = [];
      const timeoutMs = parseValue(
        "--timeout",
        flags.timeout,
        duration({ min: 10, max: 600_000 }, "ms"),
        problems,
      );
      const open: OpenShell = (control, about, signal) =>
        runShell(control, { node, timeoutMs, about, signal });
      await (flags.join === undefined
        ? startCluster(flags, problems, open)
        : joinCluster(flags.join, problems, open));
    });
  return shortenHelp(command, CLUSTER_OPTIONS, EXAMPLES);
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
        [...addresses, `Another client: npx kvtest shell --join ${served.id}`],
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
  const at = node ?? names[0] ?? "";
  if (!names.includes(at)) {
    throw new UsageError("cannot open a shell:", [
      `no node ${at} (expected one of ${names.join(", ")})`,
    ]);
  }

  const session = new ShellSession({ control, at, timeoutMs, signal });
  try {
    if (process.stdin.isTTY) print([title, ...about, "Type help for the commands, quit to leave."]);
    await (process.stdin.isTTY ? runInteractively : runScript)(session, names, signal);
  } finally {
    session.close();
    // A pipe that stays open would keep the process alive.
    process.stdin.destroy();
  }
}

/** Reads commands from a terminal. An invalid line is reported, and the shell goes on. */
async function runInteractively(
  session: ShellSession,
  names: readonly string[],
  signal?: AbortSignal,
): Promise<void> {
  const historyFile = join(homedir(), ".kvtest_history");
  const history = existsSync(historyFile)
    ? readFileSync(historyFile, "utf8").split("\n").filter(Boolean)
    : [];
  const lines = createInterface({
    input: process.stdin,
    output: process.stdout,
    history: history.toReversed(),
    historySize: HISTORY_MAX,
    completer: (line: string) => completeLine(line, { nodes: names, keys: session.keys }),
    signal,
  });

  let isOpen = true;
  lines.once("close", () => (isOpen = false));
  const prompt = (): void => {
    lines.setPrompt(`${session.at}> `);
    if (isOpen) lines.prompt();
  };

  prompt();
  for await (const line of lines) {
    if (line.trim() !== "") history.push(line.trim());
    const parsed = parseCommand(line, names);
    if (parsed.ok && parsed.command.kind === "quit") break;
    print(parsed.ok ? await session.do(parsed.command) : [parsed.problem]);
    prompt();
  }

  lines.close();
  writeFileSync(historyFile, `${history.slice(-HISTORY_MAX).join("\n")}\n`, { mode: 0o600 });
}

/**
 * Reads commands from a pipe or file. Stops at the first invalid line, because the following lines
 * may depend on it.
 */
async function runScript(
  session: ShellSession,
  names: readonly string[],
  signal?: AbortSignal,
): Promise<void> {
  let number = 0;
  for await (const line of createInterface({ input: process.stdin, signal })) {
    number++;
    const parsed = parseCommand(line, names);
    if (!parsed.ok) {
      throw new UsageError(`line ${number}: ${JSON.stringify(line.trim())}`, [parsed.problem]);
    }
    if (parsed.command.kind === "quit" || signal?.aborted === true) break;
    print(await session.do(parsed.command));
  }
}

const print = (lines: readonly string[]): void =>
  void process.stdout.write(lines.map((line) => `${line}\n`).join(""));
