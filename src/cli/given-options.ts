/**
 * Helpers around Commander, which parses the command line. They make sure that no option is
 * silently ignored: an option that contradicts another, or that has no effect, is an error.
 */

import { type Command, Help, type Option } from "commander";
import { toKebabCase } from "../../checker/base/text.js";
import { KVTEST } from "../core/own-command.js";
import { UsageError, warn } from "./exit.js";
import { OUTSIDE } from "./inside-container.js";

/** Parses a flag that may be given several times, by collecting its values in an array. */
export const collectValues = (
  word: string,
  before: readonly string[] | undefined,
): readonly string[] => [...(before ?? []), word];

/** Parses a flag whose value is a comma-separated list. Repeating the flag extends the list. */
export const joinValues = (word: string, before: string | undefined): string =>
  before === undefined ? word : `${before},${word}`;

/**
 * Omits options from `--help`. Unlike Commander's `hideHelp`, this keeps them in the suggestions
 * for a misspelled option.
 */
export function filterHelp(command: Command, isShown: (option: Option) => boolean): Command {
  return command.configureHelp({
    formatHelp(described, helper) {
      const shown = helper.visibleOptions(described).filter(isShown);
      helper.visibleOptions = () => shown;
      return Help.prototype.formatHelp.call(helper, described, helper);
    },
  });
}

/** Hides the named options from `--help` unless `--all` is given. The names are in camel case. */
export const hideUnlessAll = (command: Command, names: readonly string[]): Command =>
  filterHelp(
    command,
    (option) => command.args.includes("--all") || !names.includes(option.attributeName()),
  ).addHelpText("after", () =>
    command.args.includes("--all") ? "" : "More options: add --all to --help",
  );

/** The options whose values are lists, in commands that declare their options by hand. */
const LISTS = "nemesis expect consistencyModels pgid".split(" ");

/**
 * Commander lets the last value of a repeated option win. After this call, lists are joined and
 * other values must agree.
 */
export function guardRepeatedOptions(command: Command): void {
  const seen = new Map<string, string>();
  const guard = (option: Option, text: string): void => {
    const before = seen.get(option.attributeName()) ?? text;
    seen.set(option.attributeName(), text);
    if (before !== text) {
      throw new UsageError("invalid options:", [
        `${before} contradicts ${text} (expected one of them)`,
      ]);
    }
  };

  for (const option of command.options) {
    const name = option.attributeName();
    const collectsValues =
      option.variadic || (option.parseArg !== undefined && option.argChoices === undefined);
    if (collectsValues) continue;

    if (LISTS.includes(name)) option.argParser(joinValues);
    else {
      command.on(`option:${option.name()}`, (value?: string) =>
        guard(option, `${option.long} ${value ?? ""}`.trim()),
      );
    }
  }
}

const isGiven = (command: Command, name: string): boolean =>
  command.getOptionValueSource(name) === "cli";

/** The names of the options on the command line, in camel case. */
export const listGivenOptions = (command: Command): readonly string[] =>
  Object.keys(command.opts()).filter((name) => isGiven(command, name));

/**
 * Guards an option that changes what a command does, such as `--merge`. `kept` names the other
 * options that still apply with it.
 * @throws UsageError if the option is given together with any other
 */
export function allowOnly(command: Command, name: string, kept: readonly string[]): void {
  if (!isGiven(command, name)) return;
  const others = listGivenOptions(command).filter(
    (other) => other !== name && !kept.includes(other),
  );
  if (others.length === 0) return;
  throw new UsageError(
    "invalid options:",
    others.map((other) => `--${toKebabCase(other)} has no effect with --${toKebabCase(name)}`),
  );
}

/**
 * Without `--db`, selects the database of the `kvtest.config.*` in the current directory, and
 * prints a note. Returns the arguments that were added, for the command that repeats the run.
 */
export async function addProjectDatabase(command: Command): Promise<readonly string[]> {
  if (isGiven(command, "db")) return [];
  const { findProjectDatabase } = await import("../config/load.js");
  const project = await findProjectDatabase();
  if (project === null) {
    const { findSuiteFile } = await import("../config/read-file.js");
    const file = findSuiteFile(".");
    if (file !== null && OUTSIDE === null) {
      warn(`${file} is not used, because it has no database of its own (--db ${file} uses it)`);
    }
    return requireNoComposeFile(command);
  }
  command.setOptionValueWithSource("db", project.file, "cli");

  // In a private network or a container, the parent process has already printed the note.
  const { HAS_PRIVATE_NETWORK } = await import("../cluster/private-network.js");
  if (!HAS_PRIVATE_NETWORK && OUTSIDE === null) {
    process.stderr.write(
      `testing the database of ${project.file} (--db reference selects the reference store)\n`,
    );
  }
  return ["--db", project.file];
}

/**
 * Refuses to go on in a folder that has a Compose file but no kvtest.config file. The reference
 * store would be tested, and the user would take its pass for a pass of their own store.
 */
async function requireNoComposeFile(command: Command): Promise<readonly []> {
  if (["simulate", "mode"].some((name) => isGiven(command, name)) || command.name() === "doctor") {
    return [];
  }
  const { findComposeFile } = await import("../store/database/compose/compose-file.js");
  const file = findComposeFile(".");
  if (file === null) return [];
  throw new UsageError(`there is a ${file} here, but no kvtest.config.yaml:`, [
    `to test this store, run: ${KVTEST} init`,
    "to test the reference store, add: --db reference",
  ]);
}
