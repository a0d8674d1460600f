/** Runs the built command line, and finds processes that it left behind. */

import { execFileSync } from "node:child_process";
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { execa } from "execa";
import * as Program from "../../src/cli/program.js";
import { type CommandResult, captureCommand } from "./capture-command.js";

export const repoRoot = fileURLToPath(new URL("../..", import.meta.url));
export const program = join(repoRoot, "dist/src/cli/main.js");

/** Creates an empty directory. It is removed after the last test, see ../support/temporary-folder.mjs. */
export const freshDir = (): string => mkdtempSync(`${process.env["FOLDER_OF_TESTS"] ?? tmpdir()}/`);

export type { CommandResult };

/** The part of execa's type that tests use. The whole cannot be emitted in a declaration file. */
export interface RunningCommand extends PromiseLike<CommandResult> {
  kill(signal: NodeJS.Signals): boolean;
  readonly stdin: NodeJS.WritableStream;
  readonly stdout: NodeJS.ReadableStream;
  readonly stderr: NodeJS.ReadableStream;
}

/** Never rejects. `input` is written to standard input. */
export const kvtest = (args: readonly string[], cwd = repoRoot, input?: string): RunningCommand =>
  execa(process.execPath, [program, ...args], {
    reject: false,
    // A busy machine may need more than five seconds to end a run in order.
    forceKillAfterDelay: false,
    cwd,
    ...(input === undefined ? {} : { input }),
  });

/** Removes the lines of progress, which any command prints if the machine is slow enough. */
export const dropProgress = (stderr: string): string =>
  stderr
    .split("\n")
    .filter((line) => !/^ *\d+ s {2}/.test(line))
    .join("\n");

let previous: Promise<unknown> = Promise.resolve();

/**
 * Like `kvtest`, but in this process, which takes a tenth of the time. For commands that only read
 * files and print. They run one after the other.
 */
export function kvtestHere(args: readonly string[], cwd = repoRoot): Promise<CommandResult> {
  const result = previous.then(() => captureCommand(Program, { words: [program, ...args], cwd }));
  previous = result.catch(() => undefined);
  return result;
}

/**
 * Live processes (no zombies) whose command line contains the directory: replicas, guardians,
 * kvtest itself.
 */
export function listProcesses(dir: string): readonly string[] {
  return execFileSync("ps", ["-ww", "-eo", "pid=,stat=,args="], {
    encoding: "utf8",
    maxBuffer: 64 * 1024 * 1024,
  })
    .replaceAll(SOCKET_COVERS, "")
    .replaceAll(MOUNT_TABLE, "$1 $2")
    .split("\n")
    .filter(
      (line) => line.includes(dir) && !/^\s*\d+\s+[ZX]/.test(line) && !line.includes("ps -ww"),
    );
}

/** A sandbox hides the sockets of folders beside its own, and so names those of other tests. */
const SOCKET_COVERS = /kvtest table\/machine\S* overlay \S+/g;
/** Its other mounts may name them too. Its own folder and its command still show whose it is. */
const MOUNT_TABLE = /(kvtest-files \S+) .* (--wd=)/g;

/** Polls for a condition. The timeout is only for hangs; its error contains the last value. */
export async function until<T>(
  condition: string,
  read: () => T | Promise<T>,
  isMet: (value: T) => boolean,
  withinMs = 120_000,
): Promise<T> {
  const deadline = performance.now() + withinMs;
  for (;;) {
    const value = await read();
    if (isMet(value)) return value;
    if (performance.now() > deadline) {
      throw new Error(
        `${condition}: not within ${withinMs} ms; last value: ${JSON.stringify(value)}`,
      );
    }
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
}
