/** Runs a shell command when this process ends in any way, SIGKILL included. */

import { type ChildProcess, spawn } from "node:child_process";
import type { Writable } from "node:stream";

export interface EndCommand {
  /** The shell that waits for the end of this process. */
  readonly shell: ChildProcess;
  runNow(): void;
  cancel(): void;
}

/** The command gets `args` as $1, $2 and so on. */
export function runAtEnd(command: string, ...args: readonly string[]): EndCommand {
  // The input of the shell closes with this process. A line of input cancels the command.
  const shell = spawn("sh", ["-c", `read -r cancel || { ${command}\n}`, "sh", ...args], {
    detached: true,
    stdio: ["pipe", "ignore", "ignore"],
  });
  shell.stdin.on("error", () => undefined);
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
