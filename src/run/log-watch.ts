/** Records the lines in which nodes report their own failure, such as a panic. */

import { stripVTControlCharacters } from "node:util";
import { reportsFailure } from "../../checker/run/error-reports.js";
import { LOGGED_MAX } from "../../checker/run/logs.js";
import type { LoggedFailure } from "../../checker/run/run-record.js";
import { hideSecrets } from "../core/secrets.js";
import { listLogs, readLogFrom } from "../result/directory/node-logs.js";

/** A recorded line is cut after this many characters. */
const LENGTH_MAX = 500;

export interface LogWatchOptions {
  /** The directory that has `logs/`. */
  readonly dir: string;
  readonly nodes: readonly string[];
  /** Regular expressions for the lines that fail the run. */
  readonly forbidden: readonly string[];
}

export class LogWatch {
  readonly #options: LogWatchOptions;
  readonly #forbidden: readonly RegExp[];
  /** For each node, the number of bytes that have been searched. */
  readonly #searched = new Map<string, number>();
  readonly #found: LoggedFailure[] = [];

  constructor(options: LogWatchOptions) {
    this.#options = options;
    this.#forbidden = options.forbidden.map((pattern) => new RegExp(pattern));
  }

  /**
   * Returns the failures that no earlier call has returned. The last call searches everything
   * again, because a log that grew too long may have been shortened. Only the last call accepts an
   * unfinished line.
   */
  findNew({ isLast }: { readonly isLast: boolean }): readonly LoggedFailure[] {
    const known = this.#found.length;

    for (const { node, file } of listLogs(this.#options.dir, this.#options.nodes)) {
      const { start, bytes } = readLogFrom(file, isLast ? 0 : (this.#searched.get(node) ?? 0));
      const length = isLast ? bytes.length : bytes.lastIndexOf("\n") + 1;
      this.#searched.set(node, start + length);

      const text = stripVTControlCharacters(bytes.toString("utf8", 0, length));
      for (const line of text.match(/[^\r\n]+/g) ?? []) this.#inspect(node, line);
    }
    return this.#found.slice(known);
  }

  #inspect(node: string, line: string): void {
    const isForbidden = this.#forbidden.some((pattern) => pattern.test(line));
    if (!isForbidden && !reportsFailure(line)) return;

    const similar = this.#found.filter(
      (failure) => failure.node === node && failure.isForbidden === isForbidden,
    );
    if (similar.length >= LOGGED_MAX) return;

    const text = hideSecrets(line).trim().slice(0, LENGTH_MAX);
    const isNew = similar.every((failure) => failure.text !== text);
    if (isNew) this.#found.push({ node, text, isForbidden });
  }
}
