/**
 * The messages on the standard streams of a node: one per line, to its input and from its output.
 */

import type { ChildProcess } from "node:child_process";
import { appendFileSync } from "node:fs";
import { readEnd } from "../../result/directory/node-logs.js";
import type { Message } from "./message.js";

interface MessageStreamOptions {
  /** The file that has the standard error of the node. */
  readonly logFile: string;
  /** Called for each non-empty line of standard output. */
  readonly onLine: (line: string) => void;
  /** Called with the node's standard error, if that is a pipe and not the log file itself. */
  readonly onStderr: (text: string) => void;
  /** Called when the node reads so slowly that pending messages would fill the memory. */
  readonly onOverload: () => void;
  /** Called when a line exceeds `LINE_BYTES_MAX`. No more output is read. */
  readonly onEndlessLine: () => void;
}

const RECENT_LINES = 10;
const RECENT_ERROR_BYTES = 2 ** 16;
export const LINE_BYTES_MAX = 64 * 2 ** 20;
export const PENDING_BYTES_MAX = 256 * 2 ** 20;

export class MessageStream {
  /** The name of the node. */
  readonly name: string;
  /** The last lines of standard output. */
  recentOutput: readonly string[] = [];
  readonly #options: MessageStreamOptions;
  #stdin: ChildProcess["stdin"] = null;
  #outbox: string[] = [];

  constructor(name: string, options: MessageStreamOptions) {
    this.name = name;
    this.#options = options;
  }

  /** Connects to the streams of the node's process. Must be called again after each restart. */
  open({ stdin, stdout, stderr }: ChildProcess): void {
    const { logFile, onStderr } = this.#options;
    this.#stdin = stdin;
    this.#outbox = [];
    stderr?.setEncoding("utf8").on("data", (text: string) => {
      appendFileSync(logFile, text);
      onStderr(text);
    });
    if (stdout !== null) this.#readLines(stdout);
  }

  #readLines(stdout: NonNullable<ChildProcess["stdout"]>): void {
    const { onLine, onEndlessLine } = this.#options;
    // The chunks after the last line feed, and their total length.
    let incomplete: string[] = [];
    let length = 0;

    stdout.setEncoding("utf8").on("data", (chunk: string) => {
      if (length > LINE_BYTES_MAX) return;
      incomplete.push(chunk);
      length += chunk.length;
      if (length > LINE_BYTES_MAX) {
        incomplete = [];
        onEndlessLine();
        return;
      }

      if (!chunk.includes("\n")) return;
      const lines = incomplete.join("").split("\n");
      incomplete = [lines.pop()!];
      length = incomplete[0]!.length;
      for (const line of lines) if (line !== "") onLine(line);
      const recent = [...this.recentOutput, ...lines.slice(-RECENT_LINES)];
      this.recentOutput = recent.slice(-RECENT_LINES);
    });

    stdout.on("end", () => {
      const lastLine = incomplete.join("");
      if (lastLine !== "") onLine(lastLine);
    });
  }

  /**
   * Sends a message to the node, with `id` as its first field. The messages of one turn of the
   * event loop are written together.
   */
  write({ text }: Message, id: number): void {
    if (this.#outbox.length === 0) setImmediate(() => this.#flush());
    this.#outbox.push(`{"id":${id},${text.slice(1)}\n`);
  }

  #flush(): void {
    const text = this.#outbox.splice(0).join("");
    if (this.#stdin?.writable !== true) return;
    this.#stdin.write(text);
    if (this.#stdin.writableLength > PENDING_BYTES_MAX) this.#options.onOverload();
  }

  /** The last lines of standard error. */
  readRecentErrors(lines: number): readonly string[] {
    return readEnd(this.#options.logFile, RECENT_ERROR_BYTES).text.split("\n").slice(-lines);
  }
}
