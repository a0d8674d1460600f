/**
 * The file in which a search records its progress, as lines of JSON. It is only
 * appended to, so a process that was killed loses one line at most, and the next one continues from
 * it. Each line has a checksum that covers the one before, so a line that was changed or lost is
 * noticed.
 */

import { createHash } from "node:crypto";
import { appendFileSync, existsSync, mkdirSync, readFileSync, truncateSync } from "node:fs";
import { dirname } from "node:path";
import type * as z from "zod";
import { parseJson } from "../../checker/base/json.js";
import { readInput } from "../core/inputs.js";
import { hideInOptions } from "../core/secrets.js";

/**
 * Returns a function that appends a line. Half a line, as a killed process may have left, is
 * removed first.
 */
export function openResults(file: string): (line: object) => void {
  mkdirSync(dirname(file), { recursive: true });
  const bytes = existsSync(file) ? readFileSync(file) : Buffer.alloc(0);
  const length = bytes.lastIndexOf("\n") + 1;
  if (length < bytes.length) truncateSync(file, length);

  // The next checksum continues from that of the last whole line.
  let { sum } = splitLine(bytes.toString("utf8", 0, length).split("\n").at(-2) ?? "");

  return (line) => {
    const json = JSON.stringify(hideInOptions(line));
    sum = checksum(sum, json);
    appendFileSync(file, `${json.slice(0, -1)},"sum":"${sum}"}\n`);
  };
}

/**
 * Reads the lines of a results file. A line is undefined if it is not as it was written, or follows
 * a lost one. `isTorn` says whether half a line follows the last one.
 */
export function readResults<Line>(file: string, schema: z.ZodType<Line>) {
  const texts = readInput(file).split("\n");
  const isTorn = texts.pop() !== "";
  const split = texts.map(splitLine);
  const lines = split.map(({ json, sum }, i) =>
    sum === checksum(split[i - 1]?.sum ?? "", json)
      ? schema.safeParse(parseJson(json)).data
      : undefined,
  );
  return { lines, isTorn };
}

const checksum = (previous: string, json: string): string =>
  createHash("sha256").update(previous).update(json).digest("hex").slice(0, 16);

/** Takes the checksum out of a line. It is empty if the line has none. */
function splitLine(text: string): { readonly json: string; readonly sum: string } {
  const [, start, sum = ""] = /^(.*),"sum":"(\w+)"}\r?$/s.exec(text) ?? [];
  return { json: start === undefined ? text : `${start}}`, sum };
}
