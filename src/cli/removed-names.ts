/** Commands and options of earlier versions, each with its replacement. */

import type { Command } from "commander";
import { UsageError } from "./exit.js";

const COMMANDS: { readonly [name: string]: string } = {
  compare: "use kvtest report RUN RUN; --out writes the page",
  serve: "use kvtest report --serve [DIRECTORY]",
  databases: "use kvtest doctor --db, or kvtest doctor --db NAME",
  "lab bugs":
    "use kvtest run --bug to list the planted bugs, and kvtest campaign --simulate --bug NAME to search for one",
  "lab matrix": "use kvtest sweep --mode leader,quorum,raft --nemesis none,partition,kill to compare modes",
  "lab pbs": "use kvtest sweep --mode quorum --set read-repair=off, which predicts stale reads and measures them",
  lab: "use kvtest run --bug for the planted bugs, and kvtest sweep to compare modes and predict stale reads",
};

const ELLE =
  "kvtest decides isolation levels without assumptions; for Elle's own answer, use kvtest convert HISTORY history.edn";

/** By option, or by command and option. Those of a test are in `findReplacement`. */
const OPTIONS: { readonly [name: string]: string } = {
  "--columns": "use --map, which takes the same names: --map client=c,start=t0",
  "sweep --repeat": "use --runs",
  "sweep --within": "use --runs",
  "ci --repeat": "use --runs",
  "shrink --tries": "use --runs",
  "nemesis --interval": "use --nemesis-interval",
  "check --as-elle": ELLE,
  "check --wfr-keys": ELLE,
  "check --sequential-keys": ELLE,
  "check --linearizable-keys": ELLE,
};

/** `program`: with the command that `words` name. @throws UsageError if they contain a removed name */
export async function rejectRemovedNames(program: Command, words: readonly string[]): Promise<void> {
  const find = (table: typeof OPTIONS, names: readonly string[]): string | undefined =>
    names.find((name) => Object.hasOwn(table, name));
  const removed = find(COMMANDS, [words.slice(0, 2).join(" "), words[0] ?? ""]);
  if (removed !== undefined) throw new UsageError(`kvtest ${removed} was removed:`, [COMMANDS[removed] ?? ""]);
  let command = program;
  for (const word of words.slice(0, 2)) command = command.commands.find((one) => one.name() === word) ?? command;
  const end = words.includes("--") ? words.indexOf("--") : words.length;
  const isKnown = (flag: string): boolean => command.options.some(({ long, short }) => flag === long || flag === short);
  const unknown = words
    .slice(0, end)
    .map((word) => word.split("=")[0] ?? "")
    .filter((flag) => flag.startsWith("--") && !isKnown(flag) && !["--help", "--all"].includes(flag));
  if (unknown.length === 0) return;
  // Loaded only now, because most commands do not need the options of a test.
  const findReplacement =
    isKnown("--set") || isKnown("--expect") ? (await import("../config/run-options.js")).findReplacement : () => null;
  const problems = unknown.flatMap((flag) => {
    const replacement = OPTIONS[`${words[0]} ${flag}`] ?? OPTIONS[flag] ?? findReplacement(flag.slice(2));
    return replacement === null ? [] : [`${flag} was removed: ${replacement}`];
  });
  if (problems.length > 0) throw new UsageError("invalid options:", problems);
}
