/** Reads the history of a run that goes on. Each event is read once. */

import { closeSync, openSync, readFileSync } from "node:fs";
import type { History } from "../../../checker/history/operation.js";
import { HistoryReader } from "../../../checker/history/reader.js";
import type { HistoryWriter } from "./history-writer.js";

export class HistoryTail {
  readonly #writer: HistoryWriter;
  /** It keeps the position behind what has been read. */
  readonly #descriptor: number;
  readonly #reader = new HistoryReader();
  #latest: History | null = null;

  constructor(file: string, writer: HistoryWriter) {
    this.#writer = writer;
    this.#descriptor = openSync(file, "r");
  }

  /** Returns the history so far, or null if it has no event or cannot be read. */
  read(): History | null {
    this.#writer.flush();
    const added = readFileSync(this.#descriptor);
    if (added.length === 0) return this.#latest;

    this.#reader.push(added);
    this.#latest = this.#reader.readRunSoFar();
    return this.#latest;
  }

  close(): void {
    closeSync(this.#descriptor);
  }
}
