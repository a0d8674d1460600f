/** `kvtest clean`: removes old results. */

import { createInterface } from "node:readline/promises";
import { Command } from "commander";
import { sumBy } from "es-toolkit";
import { formatCount, formatNumber } from "../../checker/base/text.js";
import { decimal, parseValue } from "../core/option.js";
import { escapeInvisible } from "../result/diagnosis/format.js";
import { isDirectory } from "../result/directory/files.js";
import { updateIndex } from "../result/directory/update-index.js";
import {
  DAY_MS,
  explainKept,
  RECENT,
  readStoredResults,
  removeResults,
  type StoredResult,
} from "../search/cleanup/old-results.js";
import { UsageError, warn } from "./exit.js";

interface Flags {
  readonly olderThan: string;
  readonly yes?: boolean;
}

export function cleanCommand(): Command {
  return new Command("clean")
    .argument("[dir]", "the directory of all runs", "runs")
    .option("--older-than <days>", "only results that have not changed for so long", "14")
    .option("--yes", "remove them without asking")
    .addHelpText(
      "after",
      `
Examples:
  kvtest clean
  kvtest clean --older-than 0 --yes

It lists what would go, and asks. Without a terminal, only --yes removes it.
These stay: the latest result of each test, the latest that shows each known
defect, and all that a baseline needs. So does the history in runs/index.html.`,
    )
    .action(clean);
}

async function clean(out: string, flags: Flags): Promise<void> {
  const problems = isDirectory(out)
    ? []
    : [`${out} is no directory (expected the directory of all runs)`];
  const days = parseValue(
    "--older-than",
    flags.olderThan,
    decimal({ min: 0, max: 100_000 }),
    problems,
  );
  if (problems.length > 0) throw new UsageError("invalid options:", problems);

  const { kept, old } = chooseResults(out, days!);
  const recent = [...kept.values()].filter((why) => why === RECENT).length;
  print([
    ...(recent > 0
      ? [`keep    ${formatCount(recent, "result")} of the last ${formatCount(days!, "day")}`]
      : []),
    ...[...kept].filter(([, why]) => why !== RECENT).map(([id, why]) => `keep    ${id}: ${why}`),
    ...old.map(({ id, bytes }) => `remove  ${id} (${megabytes(bytes)})`),
  ]);
  if (old.length === 0) return print(["Nothing to remove."]);

  const amount = describeAmount(old);
  if (flags.yes !== true && !(await ask(`Remove ${amount}? [y/N] `))) {
    return print([`Nothing was removed. --yes removes ${amount}.`]);
  }

  // While the question was open, a command may have begun to use one of them.
  const stillOld = flags.yes === true ? old : chooseResults(out, days!).old;
  const removed = stillOld.filter(({ id }) => old.some((listed) => listed.id === id));
  removeResults(out, removed);
  updateIndex(out, { warning: warn });
  print([`Removed ${describeAmount(removed)}.`]);
}

/** Returns why each result stays that does, and the others. */
function chooseResults(
  out: string,
  days: number,
): { readonly kept: ReadonlyMap<string, string>; readonly old: readonly StoredResult[] } {
  const results = readStoredResults(out);
  const kept = explainKept(results, { nowMs: Date.now(), ageMs: days * DAY_MS });
  return { kept, old: results.filter(({ id }) => !kept.has(id)) };
}

const megabytes = (bytes: number): string => `${formatNumber(Math.ceil(bytes / 1e6))} MB`;

const describeAmount = (results: readonly StoredResult[]): string =>
  `${formatCount(results.length, "result")} with ${megabytes(sumBy(results, ({ bytes }) => bytes))}`;

const print = (lines: readonly string[]): void =>
  void process.stdout.write(lines.map((line) => `${escapeInvisible(line)}\n`).join(""));

/** Without a terminal, the answer is no. */
async function ask(question: string): Promise<boolean> {
  if (!process.stdin.isTTY || !process.stdout.isTTY) return false;
  const terminal = createInterface({ input: process.stdin, output: process.stdout });
  const answer = await terminal.question(question).catch(() => "");
  terminal.close();
  return /^y(?:es)?$/i.test(answer.trim());
}
