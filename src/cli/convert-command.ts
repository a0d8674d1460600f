/** `kvtest convert IN OUT`: writes a history in another format. */

import { existsSync } from "node:fs";
import { extname, join } from "node:path";
import { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { Command } from "commander";
import {
  lossesOf,
  OUTPUT_FORMATS,
  type OutputFormat,
  writeHistory,
} from "../../checker/history/convert.js";
import { FORMATS } from "../../checker/history/reader.js";
import { writeOutput } from "../directory/create-run.js";
import { recordRunAsInput, RUN_FILES } from "../directory/files.js";
import { isRunDirectory, readHistoryFile } from "../directory/history-file.js";
import { describeOperations, onlyKeys, refusal } from "../check/check-input.js";
import { MAP_OPTION, readMapping } from "../check/check-options.js";
import { UsageError } from "./exit.js";

interface Flags {
  readonly to?: string;
  readonly keys?: string;
  readonly map?: readonly string[];
  readonly lossy?: boolean;
}

const FORMAT_NAMES = Object.keys(OUTPUT_FORMATS) as readonly OutputFormat[];

export function convertCommand(): Command {
  return new Command("convert")
    .argument("<in>", "run directory or history in any format; - for standard input")
    .argument("<out>", "file to write; - for standard output")
    .option("--to <format>", `${FORMAT_NAMES.join(", ")} (default: from the name of <out>)`)
    .option("--keys <keys>", "write only the operations on these keys, such as k0,k3")
    .option(...MAP_OPTION)
    .option("--lossy", "leave out what the format cannot represent")
    .addHelpText(
      "after",
      `
Formats:
${FORMAT_NAMES.map((name) => `  ${name.padEnd(7)}${OUTPUT_FORMATS[name]}`).join("\n")}

Examples:
  kvtest convert runs/latest history.edn          for Elle and Jepsen
  kvtest convert runs/latest k0.edn --keys k0     for Knossos: one register
  kvtest convert history.jsonl - --to calls       for Porcupine`,
    )
    .action(async (input: string, output: string, flags: Flags) => {
      const { text, summary } = await convert(input, output, flags);
      if (output !== "-") {
        writeOutput(output, text);
        process.stdout.write(`${output}: ${summary}\n`);
        return;
      }
      process.stderr.write(`${summary}\n`);
      await pipeline(Readable.from(text), process.stdout, { end: false }).catch(ignoreClosedPipe);
    });
}

async function convert(
  input: string,
  output: string,
  flags: Flags,
): Promise<{ readonly text: Iterable<string>; readonly summary: string }> {
  const problems: string[] = [];
  if (input !== "-" && !existsSync(input)) problems.push(`${input}: no such file or directory`);
  const format = chooseFormat(output, flags.to, problems);
  const mapping = await readMapping(flags.map, problems);
  if (problems.length > 0) throw new UsageError("cannot convert this history:", problems);

  const isRun = isRunDirectory(input);
  if (isRun) recordRunAsInput(input);
  const file = isRun ? join(input, RUN_FILES.history) : input;
  const read = await readHistoryFile(file, { ...mapping, allowTruncatedTail: isRun });
  if (!read.ok) throw refusal(file, read);
  const history =
    flags.keys === undefined ? read.history : onlyKeys(read.history, flags.keys.split(","));

  const losses = lossesOf(history, format);
  if (losses.length > 0 && flags.lossy !== true) {
    throw new UsageError(
      `the format ${format} cannot represent all of ${input === "-" ? "standard input" : input}:`,
      [...losses, "--lossy leaves this out; the formats jsonl, json and edn have a place for it"],
    );
  }

  const notes = [...read.notes, ...losses.map((loss) => `omitted: ${loss}`)];
  const description = `${describeOperations(history)}, read as ${FORMATS[read.format]}`;
  return { text: writeHistory(history, format), summary: [description, ...notes].join("\n  ") };
}

/**
 * Chooses the format from --to, or else from the file name. If the format is unknown, appends a
 * problem and returns a placeholder.
 */
function chooseFormat(output: string, to: string | undefined, problems: string[]): OutputFormat {
  const name = to ?? extname(output).slice(1);
  const format = FORMAT_NAMES.find((known) => known === name);
  if (format !== undefined) return format;

  problems.push(
    to === undefined
      ? `${output === "-" ? "standard output" : output}: unknown format (add --to with one of ${FORMAT_NAMES.join(", ")})`
      : `invalid value for --to: ${JSON.stringify(to)} (expected one of ${FORMAT_NAMES.join(", ")})`,
  );
  return "jsonl";
}

/**
 * Rethrows any error but a closed pipe: the reader of the output, such as `head`, may stop early.
 */
function ignoreClosedPipe(error: NodeJS.ErrnoException): void {
  if (error.code !== "EPIPE" && error.code !== "ERR_STREAM_PREMATURE_CLOSE") throw error;
}
