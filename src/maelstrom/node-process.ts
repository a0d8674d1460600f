/** The process of one node. It reads messages from standard input and writes messages to standard output. */

import type { ChildProcess } from "node:child_process";
import { appendFileSync, closeSync, openSync } from "node:fs";
import { finished } from "node:stream/promises";
import { setTimeout as sleep } from "node:timers/promises";
import type { NodeProcesses } from "../../nemesis/host/node-processes.js";
import { createProcessTarget, type ProcessTarget } from "../../nemesis/host/process-group.js";
import { explainNoSandbox, startProgram } from "../../nemesis/host/sandbox.js";
import { killProcesses } from "../../nemesis/host/signal.js";
import type { UndoJournal } from "../../nemesis/index.js";
import type { Guardian } from "../cluster/guardian.js";
import { limitLog } from "../cluster/log-limit.js";
import type { NodeFiles } from "../cluster/node-files.js";
import { readEnd } from "../run/node-logs.js";
import type { Message } from "./message.js";

export interface NodeProcessOptions {
  readonly name: string;
  readonly launch: () => ReturnType<NodeFiles["confine"]>;
  /** Standard error is appended to this file. */
  readonly logFile: string;
  readonly guardian: Guardian;
  readonly journal: UndoJournal;
  /** Called for each non-empty line of standard output. */
  readonly onLine: (line: string) => void;
  readonly onStderr?: (text: string) => void;
  /** Called when the process ended without being killed, after all its output was read. */
  readonly onUnexpectedExit: (exit: NodeExit) => void;
  /** Called after every end of a process. */
  readonly onEnd: (pid: number) => void;
  /** Called when the node reads so slowly that pending messages would fill the memory. */
  readonly onOverload: () => void;
  /** Called when a line exceeds `LINE_BYTES_MAX`. No more output is read. */
  readonly onEndlessLine: () => void;
}

export interface NodeExit {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

const RECENT_LINES = 10;
const RECENT_ERROR_BYTES = 2 ** 16;
export const LINE_BYTES_MAX = 64 * 2 ** 20;
export const PENDING_BYTES_MAX = 256 * 2 ** 20;

/** How long output may stay open after the end of all known processes. Without a sandbox, others may have inherited it. */
const OUTPUT_END_MS = 2_000;

let noSandbox: Promise<string | null> | null = null;

export class NodeProcess {
  readonly name: string;
  /** Nemesis operations on all processes of the node. */
  readonly group: ProcessTarget;
  readonly #options: NodeProcessOptions;
  #child: ChildProcess | null = null;
  #members: NodeProcesses | null = null;
  #isTerminating = false;
  #ended: Promise<void> = Promise.resolve();
  #outbox: string[] = [];
  #recentLines: readonly string[] = [];

  constructor(options: NodeProcessOptions) {
    this.name = options.name;
    this.#options = options;
    this.group = createProcessTarget(options.name, () => this.#listMembers(), { journal: options.journal });
  }

  /** null: the node is down. */
  get pid(): number | null {
    return this.#child?.pid ?? null;
  }

  /** @throws NodeJS.ErrnoException if the program cannot be executed */
  async start(): Promise<void> {
    const { launch, logFile, guardian, journal, onStderr } = this.#options;
    const { command, args = [], env, boundary } = launch();
    const sandbox = (await (noSandbox ??= explainNoSandbox())) === null ? { hostName: this.name } : undefined;
    const log = openSync(logFile, "a");
    const stderr = onStderr === undefined ? log : "pipe";
    const program = startProgram({ words: [command, ...args], env, stdout: "pipe", stderr, sandbox, boundary });
    closeSync(log);
    const { child } = program;
    if (child.pid !== undefined) guardian.watch(child.pid, { group: child.pid });
    this.#readOutput(child);
    const members = await program.members;
    // Without a number, `members` has thrown.
    const pid = child.pid!;
    [this.#child, this.#members] = [child, members];
    if (members !== null) guardian.watch(pid, members.identity);
    const entry =
      sandbox || members === null ? null : journal.begin({ undo: "end", processes: members.identity.known });
    const awaitEnd = async (): Promise<void> => {
      const endLimit = limitLog(logFile);
      const exit = await program.exited;
      // Nothing can send messages to the helpers of a node whose program has ended.
      await killProcesses(async () => (await members?.list()) ?? []);
      program.release();
      const outputs = [child.stdout, child.stderr].filter((stream) => stream !== null);
      const read = Promise.allSettled(outputs.map((stream) => finished(stream, { writable: false })));
      await Promise.race([read, sleep(OUTPUT_END_MS, null, { ref: false })]);
      for (const stream of outputs) stream.destroy();
      endLimit();
      guardian.forget(pid);
      if (entry !== null) journal.end(entry);
      const isExpected = this.#isTerminating || this.#child !== child;
      if (this.#child === child) this.#child = null;
      this.#options.onEnd(pid);
      if (!isExpected) this.#options.onUnexpectedExit(exit);
    };
    this.#ended = awaitEnd();
  }

  /** Sends SIGKILL to all its processes and waits for their end. */
  async kill(): Promise<void> {
    this.#child = null;
    this.#outbox = [];
    await this.group.kill();
    await this.#ended;
  }

  async #listMembers() {
    return (await this.#members?.list()) ?? [];
  }

  /** Sends SIGTERM to all its processes and waits for their end. */
  async terminate(): Promise<void> {
    this.#isTerminating = true;
    try {
      await this.group.terminate();
      await this.#ended;
    } finally {
      this.#isTerminating = false;
    }
  }

  /** Messages of the same event loop turn are written together. */
  write({ text }: Message, id: number): void {
    if (this.#child === null) return;
    if (this.#outbox.length === 0) setImmediate(() => this.#flush());
    this.#outbox.push(`{"id":${id},${text.slice(1)}\n`);
  }

  get recentOutput(): readonly string[] {
    return this.#recentLines;
  }

  /** The last lines of standard error. */
  readRecentErrors(lines: number): readonly string[] {
    return readEnd(this.#options.logFile, RECENT_ERROR_BYTES).text.split("\n").slice(-lines);
  }

  #flush(): void {
    const stdin = this.#child?.stdin;
    const text = this.#outbox.join("");
    this.#outbox = [];
    if (stdin === null || stdin === undefined || !stdin.writable) return;
    stdin.write(text);
    if (stdin.writableLength > PENDING_BYTES_MAX) this.#options.onOverload();
  }

  #readOutput({ stdout, stderr }: ChildProcess): void {
    const { logFile, onLine, onStderr } = this.#options;
    stderr?.setEncoding("utf8").on("data", (text: string) => {
      appendFileSync(logFile, text);
      onStderr?.(text);
    });
    let incomplete: string[] = [];
    let length = 0;
    stdout?.setEncoding("utf8").on("data", (chunk: string) => {
      if (length > LINE_BYTES_MAX) return;
      incomplete.push(chunk);
      length += chunk.length;
      if (length > LINE_BYTES_MAX) {
        incomplete = [];
        this.#options.onEndlessLine();
        return;
      }
      if (!chunk.includes("\n")) return;
      const lines = incomplete.join("").split("\n");
      incomplete = [lines.pop()!];
      length = incomplete[0]!.length;
      for (const line of lines) if (line !== "") onLine(line);
      this.#recentLines = [...this.#recentLines, ...lines.slice(-RECENT_LINES)].slice(-RECENT_LINES);
    });
    stdout?.on("end", () => {
      const rest = incomplete.join("");
      if (rest !== "") onLine(rest);
    });
  }
}
