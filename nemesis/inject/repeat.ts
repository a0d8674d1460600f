/**
 * Repeats steps in the background while a fault lasts: flapping links, crash loops, clock strobes.
 */

import { errorMessage } from "../../checker/base/text.js";
import { REAL_TIME, type Time } from "../time.js";
import { sleepUntil } from "../timeout.js";

export interface RepeatStep {
  /** Delay after the previous step, or after the start for the first one. */
  readonly afterMs: number;
  readonly act: () => Promise<void>;
}

export class Repeater {
  /** Number of completed steps. */
  stepsDone = 0;
  /** Error that ended the repetition before `stop` was called. */
  #failure: string | null = null;
  readonly #end = new AbortController();
  readonly #done: Promise<void>;
  readonly #time: Time;

  /** Starts immediately. With `isOnce`, runs the steps only once. */
  constructor(steps: readonly RepeatStep[], isOnce = false, time: Time = REAL_TIME) {
    this.#time = time;
    this.#done = this.#run(steps, isOnce);
  }

  /** Resolves when no step is running and none will start. */
  async stop(): Promise<void> {
    this.#end.abort();
    await this.#done;
  }

  /** Why the repetition ended early, as an addition to the evidence; empty if it did not. */
  describeFailure(): string {
    return this.#failure === null ? "" : `, then: ${this.#failure}`;
  }

  async #run(steps: readonly RepeatStep[], isOnce: boolean): Promise<void> {
    try {
      for (;;) {
        for (const { afterMs, act } of steps) {
          if (!(await sleepUntil(this.#time.nowMs() + afterMs, this.#end.signal, this.#time))) {
            return;
          }
          await act();
          this.stepsDone += 1;
        }
        if (isOnce) return;
      }
    } catch (error) {
      this.#failure = errorMessage(error);
    }
  }
}
