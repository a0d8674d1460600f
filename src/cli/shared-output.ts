/** Lets a command and the thread of its status take turns at the terminal. */

import { writeSync } from "node:fs";

/** The places in the shared memory. */
const LOCK = 0;
const IS_DRAWN = 1;
const LAST_PRINT = 2;

/** The time of the last print is kept in these units. In milliseconds, 32 bits would last 24 days. */
const UNITS_PER_SECOND = 10;

const ERASE_LINE = "\r\u001B[2K";

export class SharedOutput {
  readonly memory: Int32Array;

  /** The second thread passes the `memory` of the first. */
  constructor(memory: Int32Array = new Int32Array(new SharedArrayBuffer(12))) {
    this.memory = memory;
  }

  /** The seconds since either thread has printed, or else since the process has started. */
  get silentSeconds(): number {
    return process.uptime() - Atomics.load(this.memory, LAST_PRINT) / UNITS_PER_SECOND;
  }

  /** Erases the live line, and keeps the other thread from writing during `write`. */
  print<T>(write: () => T): T {
    return this.withLock(() => {
      if (Atomics.exchange(this.memory, IS_DRAWN, 0) === 1) writeDirectly(ERASE_LINE);
      this.#notePrint();
      return write();
    });
  }

  /** Replaces the live line. The caller must have the lock. */
  draw(line: string): void {
    Atomics.store(this.memory, IS_DRAWN, 1);
    writeDirectly(ERASE_LINE + line);
  }

  /** Adds a line to a log. The caller must have the lock. */
  log(line: string): void {
    this.#notePrint();
    writeDirectly(`${line}\n`);
  }

  withLock<T>(work: () => T): T {
    while (Atomics.exchange(this.memory, LOCK, 1) === 1) Atomics.wait(this.memory, LOCK, 1);
    try {
      return work();
    } finally {
      Atomics.store(this.memory, LOCK, 0);
      Atomics.notify(this.memory, LOCK);
    }
  }

  #notePrint(): void {
    Atomics.store(this.memory, LAST_PRINT, Math.round(UNITS_PER_SECOND * process.uptime()));
  }
}

/** Writes to stderr. In a thread, `process.stderr` would wait for the main thread. */
function writeDirectly(text: string): void {
  try {
    writeSync(2, text);
  } catch {
    // A full or closed pipe only loses a line of progress.
  }
}
