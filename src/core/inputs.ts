/**
 * The files that the current command reads, so that no output replaces one of them.
 *
 * Files are compared by device and inode. That recognises symbolic links, hard links and every
 * other spelling of a path.
 */

import { readFileSync, statSync } from "node:fs";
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

/** Reads a file of the user, and records it as an input. */
export function readInput(file: string): string {
  recordInput(file);
  return readFileSync(file, "utf8");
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
