/** The thread that prints the status of a command (see status.ts). */

import { parentPort, receiveMessageOnPort, workerData } from "node:worker_threads";
import { SharedOutput } from "./shared-output.js";

export interface Status {
  /** What the command does now, or null if nothing is to be shown. */
  readonly text: string | null;
  /** The width of the terminal, or null if stderr is no terminal. */
  readonly columns: number | null;
}

const TICK_MS = 200;
const COLUMNS_MAX = 80;
/** In a log each update takes a line, so the status is printed only after a silence this long. */
const SILENCE_SECONDS = 5;

// `startDisplay` passes the memory of its own output.
const output = new SharedOutput(workerData as Int32Array);
let status: Status = { text: null, columns: null };

// The status is read under the lock, so that nothing is drawn once the command has hidden it.
setInterval(() => output.withLock(tick), TICK_MS);

function tick(): void {
  for (;;) {
    const received = receiveMessageOnPort(parentPort!);
    if (received === undefined) break;
    status = received.message;
  }

  if (status.text === null) return;

  const line = `${process.uptime().toFixed(0).padStart(4)} s  ${status.text}`;
  if (status.columns !== null) {
    output.draw(fitLine(line, Math.min(status.columns - 1, COLUMNS_MAX)));
  } else if (output.silentSeconds >= SILENCE_SECONDS) {
    output.log(fitLine(line, COLUMNS_MAX));
  }
}

/** A line that wraps could not be erased. Its middle is left out, because a timeout comes last. */
function fitLine(line: string, width: number): string {
  if (line.length <= width) return line;
  const endLength = Math.ceil(width / 4);
  return `${line.slice(0, width - endLength - 1)}…${line.slice(-endLength)}`;
}
