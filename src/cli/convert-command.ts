/** `kvtest convert IN OUT`: writes a history in another format. */

import { existsSync } from "node:fs";
import { extname, join } from "node:path";
import { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { Command } from "commander";
import { OUTPUT_FORMATS, type OutputFormat, writeHistory } from "../../checker/history/convert.js";
import { FORMATS } from "../../checker/history/reader.js";
import { describeOperations, refusal } from "../result/check/check-input.js";
import {
  loadMap,
  MAP_OPTION,
  readTimeUnit,
  TIME_UNIT_OPTION,
} from "../result/check/check-options.js";
import { writeOutput } from "../result/directory/create-run.js";
import { RUN_FILES, recordRunAsInput } from "../result/directory/files.js";
import { isRunDirectory, readHistoryFile } from "../result/directory/history-file.js";
import { UsageError } from "./exit.js";
import { hideStatus } from "./status.js";

interface Flags {
  readonly map?: string;
  readonly timeUnit?: string;
}

export function convertCommand(): Command {
  return new Command("convert")
    .argument("<in>", "run directory or history in any format; - for standard input")
    .argument("<out>", "file to write, .jsonl or .edn; - for JSON lines on standard output")
    .option(...MAP_OPTION)
    .option(...TIME_UNIT_OPTION)
    .addHelpText(
      "after",
      `
Examples:
  kvtest convert runs/latest history.edn          for Elle and Jepsen
  kvtest convert log.csv log.jsonl --map map.mjs  to see what a module does`,
    )
    .action(async (input: string, output: string, flags: Flags) => {
      const { text, summary } = await convert(input, output, flags);
      if (output !== "-") {
        writeOutput(output, text);
        process.stdout.write(`${output}: ${summary}\n`);
        return;
      }
      hideStatus();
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
  const format = chooseFormat(output, problems);
  const map = await loadMap(flags.map, problems);
  const timeUnit = readTimeUnit(flags.timeUnit, input, problems);
  if (problems.length > 0) throw new UsageError("cannot convert this history:", problems);

  const isRun = isRunDirectory(input);
  if (isRun) recordRunAsInput(input);
  const file = isRun ? join(input, RUN_FILES.history) : input;
  const kept = isRun || map !== undefined ? null : [];
  const read = await readHistoryFile(
    file,
    { map, timeUnit, allowTruncatedTail: isRun },
    kept ?? [],
  );
  if (!read.ok) throw await refusal(file, read, kept);
  const { history } = read;

  const description = `${describeOperations(history)}, read as ${FORMATS[read.format]}`;
  return {
    text: writeHistory(history, format),
    summary: [description, ...read.notes].join("\n  "),
  };
}

/**
 * Chooses the format from the file name. If the format is unknown, appends a
 * problem and returns a placeholder.
 */
function chooseFormat(output: string, problems: string[]): OutputFormat {
  const name = output === "-" ? "jsonl" : extname(output).slice(1);
  const format = OUTPUT_FORMATS.find((known) => known === name);
  if (format !== undefined) return format;

  problems.push(
    `${output}: unknown format (expected a name that ends in .${OUTPUT_FORMATS.join(" or .")})`,
  );
  return "jsonl";
}

/**
 * Rethrows any error but a closed pipe: the reader of the output, such as `head`, may stop early.
 */
function ignoreClosedPipe(error: NodeJS.ErrnoException): void {
  if (error.code !== "EPIPE" && error.code !== "ERR_STREAM_PREMATURE_CLOSE") throw error;
}
