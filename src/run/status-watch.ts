/** Asks the nodes about themselves between the steps of a trial, and records their answers. */

import { errorMessage } from "../../checker/base/text.js";
import type { NodeStatus } from "../../checker/run/run-record.js";
import type { System } from "../../nemesis/system.js";
import { startTimer } from "../../nemesis/timeout.js";
import { shorten } from "../core/exchange-text.js";
import type { Run } from "./run-context.js";

/**
 * The next step of a rerun waits at most this long for the answers, because a longer pause would change the walk.
 * An answer that comes later is recorded when it comes.
 */
export const BRIEF_WAIT_MS = 20;

/** The system must have `status`. Never rejects. */
export const askStatus = (system: System, node: string): Promise<NodeStatus> =>
  system.status!(node).then(
    (fields) => ({ node, fields }),
    (error: unknown) => ({ node, error: shorten(errorMessage(error)) }),
  );

export class StatusWatch {
  readonly #run: Run;
  /** The request that each node has not answered yet. It gets no other meanwhile. */
  readonly #open = new Map<string, Promise<void>>();
  #isClosed = false;

  /** Returns null if the run does not ask, or the database has no such request. */
  static open(run: Run): StatusWatch | null {
    return run.statusWaitMs !== undefined && run.system.status !== undefined
      ? new StatusWatch(run)
      : null;
  }

  private constructor(run: Run) {
    this.#run = run;
  }

  /** To be awaited between two steps. */
  async askBriefly(): Promise<void> {
    const { time, signal, statusWaitMs } = this.#run;
    const { ended, end } = startTimer(time.nowMs() + statusWaitMs!, signal, time);
    await Promise.race([this.ask(), ended]).finally(end);
  }

  /** Resolves when each node that was asked now has answered, or has had its time. */
  async ask(): Promise<void> {
    const { test, system, history } = this.#run;
    const askNode = async (node: string): Promise<void> => {
      const status = await askStatus(system, node);
      this.#open.delete(node);
      if (!this.#isClosed) history.record("status", status);
    };

    const idle = test.nodes.filter((node) => !this.#open.has(node));
    for (const node of idle) this.#open.set(node, askNode(node));
    await Promise.all(idle.map((node) => this.#open.get(node)!));
  }

  /** Later answers are dropped, because the history may have ended by then. */
  close(): void {
    this.#isClosed = true;
  }
}
