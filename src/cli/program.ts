/** Runs the command line: help, errors and exit codes for all commands. */

import { Command, CommanderError } from "commander";
import { isForeignCode } from "../core/foreign-code.js";
import { forgetInputs } from "../core/inputs.js";
import { hideInMessage, hideValues } from "../core/secrets.js";
import { readVersionOfKvtest } from "../core/version.js";
import { escapeInvisible } from "../result/diagnosis/format.js";
import type { NeedsLinux } from "../run/placement/requirements.js";
import { holdNamedFolders } from "../search/cleanup/used-folders.js";
import { COMMAND_GROUPS, COMMANDS, type CommandEntry } from "./commands.js";
import { AlreadyDone, describeFailure, EXIT } from "./exit.js";
import { guardRepeatedOptions } from "./given-options.js";
import { guardOutput } from "./guard-output.js";
import { connectToOutside, OUTSIDE } from "./inside-container.js";
import { locatePage } from "./pages.js";
import { hideStatus, showStatus, startDisplay } from "./status.js";

/**
 * Runs the command that the command line names. Exits with one of the exit codes of kvtest, even
 * after a crash.
 */
export async function runProgram(): Promise<void> {
  handleOutputErrors();
  guardOutput();
  if (OUTSIDE !== null) connectToOutside(OUTSIDE);
  process.on("uncaughtException", (error) => {
    if (!isForeignCode()) process.exit(reportFailure(error));
  });
  const exitCode = await runArguments(process.argv.slice(2), displayProgress);
  // What a failed command left open, such as a connection, must not keep the process alive.
  if (exitCode !== null) process.exit(exitCode);
}

function displayProgress(command: Command): void {
  const entries = [...COMMANDS, ...COMMAND_GROUPS.flatMap(({ commands }) => commands)];
  const { status } = entries.find(({ name }) => name === command.name())!;
  const { quiet, json } = command.opts();
  // A live line would overwrite a history that is being typed.
  const readsTerminal = command.args[0] === "-" && process.stdin.isTTY;
  if (status === null || quiet === true || json === true || readsTerminal) return;

  startDisplay();
  showStatus(status);
}

/**
 * Runs a command, and returns the exit code if it has thrown. Otherwise returns null; the command
 * has then set `process.exitCode` itself, unless that is 0.
 */
export async function runArguments(
  args: readonly string[],
  onStart?: (command: Command) => void,
): Promise<number | null> {
  forgetInputs();
  const releaseFolders = holdNamedFolders(args);
  try {
    await parse(args, onStart);
    return null;
  } catch (error) {
    return reportFailure(error);
  } finally {
    releaseFolders();
    hideStatus();
  }
}

/** Prints an error that ends kvtest, and returns the exit code for it. */
function reportFailure(error: unknown): number {
  if (error instanceof AlreadyDone) return error.exitCode;
  // Commander has printed its errors already; its own 0 is for --help and --version.
  if (error instanceof CommanderError) return error.exitCode === 0 ? EXIT.valid : EXIT.usage;

  const { exitCode, text } = describeFailure(error);
  // Secrets are hidden before printing. The text of a crash may come from the user's code or from a
  // library, so every value that may be a secret is hidden in it.
  const shown = exitCode === EXIT.crash ? hideValues(text) : hideInMessage(text);
  // Names and values from files may contain control characters.
  process.stderr.write(`kvtest: ${escapeInvisible(shown)}\n`);
  return exitCode;
}

/**
 * A closed pipe (`| head -1`) is not an error. Other lost output, such as on a full disk, is an
 * error unless a violation was found.
 */
function handleOutputErrors(): void {
  let isLost = false;
  process.stderr.on("error", () => undefined);
  process.stdout.on("error", (error: NodeJS.ErrnoException) => {
    if (error.code === "EPIPE" || isLost) return;
    isLost = true;
    process.stderr.write(`kvtest: cannot write to standard output: ${error.message}\n`);
  });
  process.on("exit", () => {
    if (isLost && process.exitCode !== EXIT.invalid) process.exitCode = EXIT.usage;
  });
}

async function parse(args: readonly string[], onStart?: (command: Command) => void): Promise<void> {
  const program = new Command("kvtest")
    .description("Tests which consistency a replicated database provides while things break.")
    .version(readVersionOfKvtest(), "-V, --version", "print the version")
    .option("--container", "after a command: allow a container if the test needs Linux")
    .helpOption("-h, --help", "print help; also for each command")
    .helpCommand(false)
    .usage("<command> [options]")
    .configureHelp({ subcommandTerm: (command) => command.name() })
    .addHelpText("after", () => `${EXAMPLES}\nGuide: ${locatePage("README.md")}`);

  // `kvtest help run` is `kvtest run --help`.
  const words = args[0] === "help" ? [...args.slice(1), "--help"] : args;
  await addCommands(program, words);
  configure(program);
  if (words[0] === "compare") {
    program.error(
      "kvtest: settings are compared by kvtest sweep, such as: kvtest sweep --mode quorum",
    );
  }
  if (words[0] === "--container") {
    program.error("kvtest: --container follows the command, as in: kvtest run --container");
  }

  let command = program;
  program.hook("preAction", (_, named) => {
    command = named;
    onStart?.(named);
  });
  try {
    await program.parseAsync(words, { from: "user" });
  } catch (error) {
    if (!needsLinux(error)) throw error;
    const { continueInContainer } = await import("./start-container.js");
    process.exitCode = await continueInContainer(error, command);
  }
}

/** Compares the name, because loading the class would slow down every command. */
const needsLinux = (error: unknown): error is NeedsLinux =>
  error instanceof Error && error.name === "NeedsLinux";

const EXAMPLES = `
Examples:
  kvtest run --workload register --nemesis partition
  kvtest demo eventual

A run is a series of trials. Each injects faults and waits for recovery.
The reference store is kvtest's own database, for learning and comparing.

Exit codes: 0 valid, 1 invalid, 2 unknown, 254 invalid input, 255 kvtest failed`;

/**
 * Only the command that is named is loaded. The other commands get a placeholder, so that the help
 * can list their summaries.
 */
async function addCommands(program: Command, [first, second]: readonly string[]): Promise<void> {
  for (const entry of COMMANDS) {
    program.addCommand(await createCommand(entry, entry.name === first));
  }
  for (const { name, summary, commands } of COMMAND_GROUPS) {
    const names = commands.map((entry) => entry.name).join(", ");
    const group = new Command(name)
      .summary(`${summary}: ${names}`)
      .description(toSentence(summary));
    group
      .helpGroup("Command groups:")
      .helpCommand(false)
      .configureHelp({ subcommandTerm: (command) => command.name() });
    for (const entry of commands) {
      group.addCommand(await createCommand(entry, name === first && entry.name === second));
    }
    program.addCommand(group);
  }
}

const createCommand = async (
  { name, summary, load }: CommandEntry,
  isNamed: boolean,
): Promise<Command> =>
  (isNamed ? await load() : new Command())
    .name(name)
    .summary(summary)
    .description(toSentence(summary));

const toSentence = (summary: string): string =>
  `${summary.charAt(0).toUpperCase()}${summary.slice(1)}.`;

/** Sets what all commands have in common. */
function configure(command: Command, parent = ""): void {
  const path = `${parent} ${command.name()}`.trim();
  guardRepeatedOptions(command);
  command.exitOverride().showHelpAfterError(`See ${path} --help`);
  for (const child of command.commands) {
    configure(child.helpOption("-h, --help", "print this help"), path);
  }
}
