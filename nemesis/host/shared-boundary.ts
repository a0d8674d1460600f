/**
 * One file boundary for many commands, such as those of a shell client. Mounting takes far longer
 * than most commands, so it is done once, and each command only changes its root directory.
 *
 * No process waits inside. The mounts last as long as this process has them open, so they end with
 * it, even after SIGKILL.
 */

import { closeSync, openSync } from "node:fs";
import { resolve } from "node:path";
import { type FileBoundary, resolveLinks } from "./file-boundary.js";
import { endWithParent } from "./run-program.js";
import { explainNoSandbox, wrapProgram } from "./sandbox.js";

export interface SharedBoundary {
  /**
   * The words that run the rest of a command inside, in this working directory. The process number
   * stays the same.
   */
  enter(cwd: string): readonly string[];
  /**
   * Closes the boundary. Commands that still run stay inside, and no new command starts. A second
   * call does no harm.
   */
  close(): void;
}

/**
 * Opens the boundary that `describe` returns, which must have no layers and no other user. If the
 * boundary cannot be opened, the result is a string that says why.
 */
export async function openSharedBoundary(
  describe: () => FileBoundary,
): Promise<SharedBoundary | string> {
  let descriptors: readonly number[] = [];
  const keepOpen = (pid: number): void => {
    descriptors = ["root", "ns/user", "ns/mnt"].map((name) =>
      openSync(`/proc/${pid}/${name}`, "r"),
    );
  };
  const obstacle = await explainNoSandbox(() => ({ boundary: describe() }), keepOpen);
  if (obstacle !== null) return obstacle;
  return {
    enter(cwd) {
      if (descriptors.length === 0) throw new Error("the cluster has stopped");
      const [root, user] = descriptors.map((descriptor) => `/proc/${process.pid}/fd/${descriptor}`);
      // Only in a user namespace may an ordinary user change the root directory.
      const asUser = process.getuid?.() === 0 ? [] : [`--user=${user}`, "--preserve-credentials"];
      return ["nsenter", ...asUser, `--root=${root}`, `--wd=${root}${resolveLinks(cwd)}`, "--"];
    },
    close() {
      for (const descriptor of descriptors) closeSync(descriptor);
      descriptors = [];
    },
  };
}

interface Command {
  readonly command: string;
  readonly args?: readonly string[];
  /** Added to the environment of this process. */
  readonly env?: { readonly [name: string]: string };
  readonly cwd?: string;
}

/**
 * What to spawn for a command that ends with this process. Without a boundary, the command has the
 * files of this process.
 */
export function wrapCommand(
  { command, args = [], env, cwd = "." }: Command,
  boundary?: SharedBoundary,
): { file: string; words: string[]; options: { cwd: string; env: NodeJS.ProcessEnv } } {
  const wrapped = wrapProgram({
    words: [command, ...args],
    prefix: boundary?.enter(cwd),
    // Another folder than /tmp would be read-only.
    env: boundary === undefined ? env : { TMPDIR: "/tmp", ...env },
  });
  const [file, words] = endWithParent(wrapped.words[0]!, wrapped.words.slice(1));
  return { file, words, options: { cwd: resolve(cwd), env: wrapped.env } };
}
