/** A virtual clock for tests. Operations take no time. */

import type { Time } from "../../nemesis/time.js";

/** Advances only when nothing else can run. */
export class VirtualTime implements Time {
  #nowMs = 0;
  /** Actions of `soon` that have not run yet. */
  #waiting = 0;
  #alarms: { readonly atMs: number; readonly action: () => void }[] = [];

  nowMs(): number {
    return this.#nowMs;
  }

  after(ms: number, action: () => void): () => void {
    const alarm = { atMs: this.#nowMs + Math.max(0, ms), action };
    this.#alarms.push(alarm);
    return () => {
      this.#alarms = this.#alarms.filter((one) => one !== alarm);
    };
  }

  soon(action: () => void): void {
    this.#waiting++;
    setImmediate(() => {
      this.#waiting--;
      action();
    });
  }

  /** Keeps the clock where it is for this many turns of the event loop. */
  hold(turns: number): void {
    if (turns > 0) this.soon(() => this.hold(turns - 1));
  }

  async advanceUntil<T>(done: Promise<T>): Promise<T> {
    let isDone = false;
    const finish = (): void => void (isDone = true);
    done.then(finish, finish);
    for (;;) {
      await new Promise((resolve) => setImmediate(resolve));
      if (this.#waiting > 0) continue;
      const [next] = this.#alarms.toSorted((a, b) => a.atMs - b.atMs);
      if (isDone || next === undefined) return done;
      this.#alarms = this.#alarms.filter((one) => one !== next);
      this.#nowMs = next.atMs;
      next.action();
    }
  }
}
