/**
 * The files that the current command reads, so that no output replaces one of them.
 *
 * Files are compared by device and inode. That recognises symbolic links, hard links and every
 * other spelling of a path.
 */

import { closeSync, openSync, readSync, statSync } from "node:fs";
import { errorMessage } from "../../checker/base/text.js";
import { createFileDecoder } from "../../checker/history/utf8.js";
import { UsageError } from "./usage-error.js";

type ListPaths = () => readonly string[];

/** The inputs so far. It is null outside of a command, because the library has no named outputs. */
let inputs: Set<string | ListPaths> | null = null;

/** Starts an empty set of inputs. Each command calls this when it begins. */
export function forgetInputs(): void {
  inputs = new Set();
}

/**
 * Notes a file that the command reads. The file need not exist. Paths that take time to find can be
 * given as a function, which is called only if an output exists already.
 */
export function recordInput(input: string | ListPaths): void {
  inputs?.add(input);
}

/** The files that the command has read so far, without those that take time to find. */
export const listInputs = (): readonly string[] =>
  [...(inputs ?? [])].filter((input) => typeof input === "string");

/** The largest file that `readInput` takes. */
const INPUT_MIB_MAX = 16;

/**
 * Reads a text file of the user, and records it as an input. Every line of the result ends with
 * "\n", whatever system has saved the file.
 *
 * @throws UsageError if the file is too large or is no text
 */
export function readInput(file: string): string {
  recordInput(file);
  const bytesMax = INPUT_MIB_MAX * 2 ** 20;
  const bytes = readBeginning(file, bytesMax + 1);
  try {
    if (bytes.length > bytesMax) throw new RangeError(`it is larger than ${INPUT_MIB_MAX} MiB`);
    const decode = createFileDecoder(bytes);
    return (decode(bytes) + decode(new Uint8Array(0))).replaceAll(/\r\n?/g, "\n");
  } catch (error) {
    throw new UsageError(`cannot read ${file}: ${errorMessage(error)}`, []);
  }
}

/** The file may be a pipe, which has no size and need not end. */
function readBeginning(file: string, bytesMax: number): Uint8Array {
  const descriptor = openSync(file, "r");
  try {
    const bytes = Buffer.allocUnsafe(bytesMax);
    let length = 0;
    for (;;) {
      const count = readSync(descriptor, bytes, length, bytesMax - length, null);
      if (count === 0) return bytes.subarray(0, length);
      length += count;
    }
  } finally {
    closeSync(descriptor);
  }
}

/**
 * Refuses an output that is also an input. `writeOutput` calls this. A command that works or prints
 * before it writes also calls it as soon as it has read its inputs.
 *
 * @throws UsageError if the output is one of the inputs
 */
export function requireNoInput(output: string | undefined): void {
  const identity = output === undefined ? null : identify(output);
  if (identity === null) return;

  const paths = [...(inputs ?? [])].flatMap((input) =>
    typeof input === "string" ? input : input(),
  );
  const same = paths.find((path) => identify(path) === identity);
  if (same === undefined) return;
  throw new UsageError(`cannot write ${output}:`, [
    `it would replace ${same}, which is an input of this command (expected another file)`,
  ]);
}

/** The device and inode of a file. Null if there is no such file. */
function identify(path: string): string | null {
  try {
    const { dev, ino } = statSync(path, { bigint: true });
    return `${dev} ${ino}`;
  } catch {
    return null;
  }
}
