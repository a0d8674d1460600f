/** Runs a shell command when this process ends in any way, SIGKILL included. */

import { type ChildProcess, spawn } from "node:child_process";
import type { Writable } from "node:stream";

export interface EndCommand {
  /** It waits for the end. */
  readonly shell: ChildProcess;
  runNow(): void;
  cancel(): void;
}

/** `args`: $1, $2, ... of the command. */
export function runAtEnd(command: string, ...args: readonly string[]): EndCommand {
  // The input of the shell closes with this process. A line of input cancels the command.
  const shell = spawn("sh", ["-c", `read -r cancel || { ${command}\n}`, "sh", ...args], {
    detached: true,
    stdio: ["pipe", "ignore", "ignore"],
  });
  shell.stdin.on("error", () => undefined);
  shell.unref();
  // It is a socket, which keeps this process running.
  const input: Writable & { unref?(): void } = shell.stdin;
  input.unref?.();
  return {
    shell,
    runNow: () => void shell.stdin.end(),
    cancel: () => void shell.stdin.end("cancel\n"),
  };
}
