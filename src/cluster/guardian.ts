/**
 * A process that kills the nodes when kvtest ends in any way, SIGKILL included.
 *
 * On POSIX, child processes survive their parent, and a stopped child cannot react to its end. So
 * kvtest tells the guardian over a pipe how to find the processes of each node. When that pipe
 * closes, the guardian kills everything that it was not told to forget (`guardian-process.ts`).
 */

import { type ChildProcess, spawn } from "node:child_process";
import type { NodeIdentity } from "../../nemesis/host/node-processes.js";
import { packageFile } from "../../nemesis/host/package-file.js";

/** Everything that runs for a node, or a process group. */
export type Watched = NodeIdentity | { readonly group: number };

/**
 * One line of JSON on the guardian's stdin. `watched` is null when the process with this number has
 * ended.
 */
export interface GuardianMessage {
  readonly pid: number;
  readonly watched: Watched | null;
}

export class Guardian {
  readonly #process: ChildProcess;
  #closed: Promise<void> | null = null;

  /**
   * `label` appears in the process list, to identify the run. `hostDir`: a directory of
   * `host-directory.ts` that the guardian cleans up after the end of this process.
   */
  constructor(label: string, hostDir?: string) {
    // Not execa, which would end the guardian together with kvtest.
    // Detached: Ctrl-C in the terminal must not reach it.
    this.#process = spawn(
      process.execPath,
      [
        packageFile("dist/src/cluster/guardian-process.js"),
        "kvtest-guardian",
        label,
        ...(hostDir === undefined ? [] : [hostDir]),
      ],
      {
        detached: true,
        stdio: ["pipe", "ignore", "ignore"],
      },
    );
    this.#process.stdin?.on("error", () => undefined);
    this.#process.unref();
  }

  /** `pid`: the first process. Call this again when more is known. */
  watch(pid: number, watched: Watched): void {
    this.#send({ pid, watched });
  }

  /** Call this when nothing is left, since process numbers are reused. */
  forget(pid: number): void {
    this.#send({ pid, watched: null });
  }

  /**
   * Makes the guardian kill everything now. Synchronous: used on a second Ctrl-C and when kvtest
   * itself crashes.
   */
  killAll(): void {
    this.#process.stdin?.destroy();
  }

  /** May be called again. */
  close(): Promise<void> {
    return (this.#closed ??= this.#close());
  }

  async #close(): Promise<void> {
    if (this.#process.exitCode !== null || this.#process.signalCode !== null) return;
    const gone = new Promise<void>((resolve) => this.#process.once("exit", () => resolve()));
    // The process was unreferenced, so kvtest would otherwise exit before the guardian has
    // finished.
    this.#process.ref();
    this.#process.stdin?.end();
    await gone;
  }

  #send(message: GuardianMessage): void {
    this.#process.stdin?.write(`${JSON.stringify(message)}\n`);
  }
}
