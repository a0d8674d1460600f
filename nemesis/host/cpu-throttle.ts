/**
 * Limits the CPU time of processes by stopping and continuing them ten times a second, which needs
 * no privileges. Measures how long they were kept from running.
 */

import { Repeater } from "../inject/repeat.js";
import type { ProcessId } from "../system.js";
import { poll } from "../timeout.js";
import { hasEnded, isStopped, readProcesses } from "./processes.js";
import { recordStops, sendSignal } from "./signal.js";
import type { UndoJournal } from "./undo-journal.js";

/** The processes are stopped and continued once per period. */
const PERIOD_MS = 100;
/** How often new processes are looked for. */
const LIST_INTERVAL_MS = 1_000;

export interface CpuThrottleOptions {
  readonly processes: () => Promise<readonly ProcessId[]>;
  /** Whether another fault keeps the processes stopped. They are left alone then. */
  readonly isPaused: () => boolean;
  readonly journal: UndoJournal;
}

/** The limit in effect. */
interface ActiveThrottle {
  readonly throttledMs: () => number;
  readonly end: () => Promise<void>;
}

export class CpuThrottle {
  readonly #options: CpuThrottleOptions;
  #active: ActiveThrottle | null = null;
  #throttledMs = 0;

  constructor(options: CpuThrottleOptions) {
    this.#options = options;
  }

  /** Replaces the previous limit; null removes it. */
  async setLimit(cpuShare: number | null): Promise<void> {
    const before = this.#active;
    if (before !== null) {
      await before.end();
      this.#throttledMs += before.throttledMs();
      this.#active = null;
    }

    if (cpuShare === null) return;
    if (!(cpuShare > 0 && cpuShare < 1)) {
      throw new Error(`invalid cpuShare: ${cpuShare} (expected a number between 0 and 1)`);
    }
    this.#active = await this.#start(cpuShare);
  }

  /** The time for which all limits so far have kept the processes from running, ms. */
  throttledMs(): number {
    return this.#throttledMs + (this.#active?.throttledMs() ?? 0);
  }

  async #start(cpuShare: number): Promise<ActiveThrottle> {
    const { processes, isPaused, journal } = this.#options;
    const stops = recordStops(journal);
    let stopped = stops.add(await processes());
    let listedAtMs = performance.now();
    let throttledMs = 0;
    let stoppedAtMs: number | null = null;

    const resume = async (): Promise<void> => {
      if (!isPaused()) sendSignal(stopped, "SIGCONT");
      if (stoppedAtMs !== null) throttledMs += performance.now() - stoppedAtMs;
      stoppedAtMs = null;
    };

    const repeater = new Repeater([
      {
        afterMs: cpuShare * PERIOD_MS,
        act: async () => {
          if (performance.now() - listedAtMs > LIST_INTERVAL_MS) {
            stopped = stops.add(await processes());
            listedAtMs = performance.now();
          }
          if (isPaused()) return;

          const askedAtMs = performance.now();
          sendSignal(stopped, "SIGSTOP");
          // A signal takes effect a little later, so the time counts only if the stop was seen.
          const pids = stopped.map(({ pid }) => pid);
          const seen = await poll((1 - cpuShare) * PERIOD_MS, async () => {
            const now = (await readProcesses(pids)).filter((member) => !hasEnded(member));
            return now.length > 0 && now.every(isStopped) ? true : null;
          });
          stoppedAtMs = seen === true ? askedAtMs : null;
        },
      },
      { afterMs: (1 - cpuShare) * PERIOD_MS, act: resume },
    ]);

    return {
      throttledMs: () => throttledMs,
      end: async () => {
        await repeater.stop();
        await resume();
        stops.end();
      },
    };
  }
}
