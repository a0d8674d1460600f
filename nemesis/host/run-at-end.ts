/** Runs a shell command when this process ends in any way, SIGKILL included. */

import type { Writable } from "node:stream";
import type { Subprocess } from "execa";
import { startDetached } from "./run-program.js";

export interface EndCommand {
  /** The shell that waits for the end of this process. */
  readonly shell: Subprocess;
  runNow(): void;
  cancel(): void;
}

/**
 * Starts a shell that runs `command` when this process ends. The command gets `args` as $1, $2 and
 * so on.
 */
export function runAtEnd(command: string, ...args: readonly string[]): EndCommand {
  // The input of the shell closes with this process. A line of input cancels the command.
  const script = `read -r cancel || { ${command}\n}`;
  const shell = startDetached("sh", ["-c", script, "sh", ...args], {
    stdio: ["pipe", "ignore", "ignore"],
  });
  shell.unref();

  // The input is a socket, which would keep this process running.
  const input: Writable & { unref?(): void } = shell.stdin;
  input.unref?.();
  return {
    shell,
    runNow: () => void shell.stdin.end(),
    cancel: () => void shell.stdin.end("cancel\n"),
  };
}
