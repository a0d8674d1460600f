/** `log-times.json` of a run: when kvtest saw which lines of the logs. With it, a report dates them. */

import { join } from "node:path";
import { stripVTControlCharacters } from "node:util";
import * as z from "zod";
import { countWhile } from "../../../checker/base/lists.js";
import { FORMAT } from "../../core/format.js";
import { cutOutsideSecrets, hideSecrets } from "../../core/secrets.js";
import { truncate } from "../diagnosis/format.js";
import type { DatedLog, LogMark } from "../report/dated-logs.js";
import { writeFileAtomically } from "./create-run.js";
import { RUN_FILES } from "./files.js";
import { listLogs, readLogFrom } from "./node-logs.js";
import { parseRunFile } from "./run-directory.js";

export interface LogTimes {
  readonly node: string;
  readonly marks: readonly LogMark[];
}

const fileSchema = z.object({
  format: z.literal(FORMAT),
  logs: z.array(
    z.object({ node: z.string(), marks: z.array(z.tuple([z.number(), z.int().nonnegative()])) }),
  ),
});

export const writeLogTimes = (dir: string, logs: readonly LogTimes[]): void =>
  writeFileAtomically(
    join(dir, RUN_FILES.logTimes),
    `${JSON.stringify({ format: FORMAT, logs })}\n`,
  );

/** The list is empty if the run has not recorded any. */
export function readLogTimes(dir: string): readonly LogTimes[] {
  const read = parseRunFile(dir, "logTimes", (text) => ({
    ok: true,
    value: fileSchema.parse(JSON.parse(text)).logs,
  }));
  return read.ok ? read.value : [];
}

/** A page holds about so many characters of all logs together. */
const CHARACTERS_MAX = 3_000_000;
const LINE_LENGTH_MAX = 400;

/**
 * Reads the logs of a run for its page. Of long ones, it takes the lines that are nearest to these times.
 * @param locate gives the address of a file, as seen from the page
 */
export function readDatedLogs(
  dir: string,
  {
    timesMs,
    locate,
  }: { readonly timesMs: readonly number[]; readonly locate: (file: string) => string },
): readonly DatedLog[] {
  const times = readLogTimes(dir);
  const logs = listLogs(dir);

  return logs.map(({ node, file }) => {
    const marks = times.find((one) => one.node === node)?.marks ?? [];
    const count = marks.at(-1)?.[1] ?? 0;
    const all = count === 0 ? [] : readLogFrom(file, 0).bytes.toString().split("\n", count);
    const centres = timesMs.map(
      (ms) => marks[countWhile(marks.length, (i) => marks[i]![0] < ms)]?.[1] ?? count,
    );
    const isKept = chooseLines(all, centres, CHARACTERS_MAX / logs.length);

    // A run that was killed may not have hidden its secrets. A single search is much quicker than many.
    const kept = all.map((line, i) =>
      isKept[i] === 1 ? cutOutsideSecrets(line, 2 * LINE_LENGTH_MAX) : "",
    );
    const hidden = hideSecrets(kept.join("\n")).split("\n");
    const texts = hidden.length === kept.length ? hidden : kept.map(hideSecrets);
    const lines = texts.map((text, i) =>
      isKept[i] === 1 ? truncate(stripVTControlCharacters(text).trimEnd(), LINE_LENGTH_MAX) : null,
    );
    return { node, href: locate(file), marks, lines };
  });
}

/** Marks the lines around these positions, or else the first ones, until they have so many characters. */
function chooseLines(
  lines: readonly string[],
  centres: readonly number[],
  room: number,
): Uint8Array {
  const isKept = new Uint8Array(lines.length);
  let left = room;
  for (let distance = 0; distance <= lines.length && left > 0; distance++) {
    for (const centre of centres.length > 0 ? centres : [0]) {
      for (const i of [centre - distance, centre + distance]) {
        if (isKept[i] !== 0) continue;
        isKept[i] = 1;
        left -= 1 + Math.min(LINE_LENGTH_MAX, lines[i]!.length);
      }
    }
  }
  return isKept;
}
