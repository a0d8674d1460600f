/**
 * The one display of progress. A command says what it does, and this status appears on stderr: as a
 * live line in a terminal, and elsewhere as a plain line whenever the command has been silent.
 *
 * A thread prints it, because checks and simulations can keep the main thread busy for minutes.
 */

import { Worker } from "node:worker_threads";
import { packageFile } from "../../nemesis/host/package-file.js";
import { makeInert } from "../result/diagnosis/inert-text.js";
import { SharedOutput } from "./shared-output.js";
import type { Status } from "./status-thread.js";

const output = new SharedOutput();
let thread: Worker | null = null;

/** Starts the display for the rest of the process. Without this call, no status is printed. */
export function startDisplay(): void {
  const file = packageFile("dist/src/cli/status-thread.js");
  thread = new Worker(file, { workerData: output.memory, execArgv: [] });
  // If the thread fails, for example at the limit of open files, the verdict is still wanted.
  thread.on("error", () => (thread = null)).unref();

  // All other output erases the live line first, even if it comes from the code of the user.
  for (const stream of [process.stdout, process.stderr]) {
    const write = stream.write.bind(stream);
    stream.write = (...args: unknown[]) => output.print(() => Reflect.apply(write, stream, args));
  }
  process.on("exit", hideStatus);
}

/** Says what the command does or waits for, until the next call. */
export function showStatus(text: string): void {
  send(makeInert(text.replaceAll("\n", " ")));
}

/** Leaves the terminal to a question or another process, until the next status. */
export function hideStatus(): void {
  output.print(() => send(null));
}

function send(text: string | null): void {
  const { isTTY, columns } = process.stderr;
  // A terminal that does not know its width reports 0.
  const status: Status = { text, columns: isTTY ? columns || 80 : null };
  thread?.postMessage(status, []);
}
