/**
 * Limits the CPU time of processes by one of three methods and measures how long they were kept from running.
 */

import { getPriority } from "node:os";
import { Repeater } from "../inject/repeat.js";
import type { ProcessId, CpuLimit } from "../system.js";
import type { UndoJournal } from "./undo-journal.js";
import { poll } from "../timeout.js";
import { setProcessPriority, readRunQueueWaitMs } from "./priority.js";
import { createCpuQuota } from "./cgroup.js";
import { hasEnded, isStopped, readProcesses } from "./processes.js";
import { recordStops, sendSignal } from "./signal.js";

/** Period of the stop method: the processes are stopped and continued once per period. */
const PERIOD_MS = 100;
/** How often new processes are looked for while the stop method is used. */
const LIST_INTERVAL_MS = 1_000;
const NICE_MAX = 19;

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

  /** Replaces the previous limit; null removes it. @throws if the method is not available */
  async setLimit(limit: CpuLimit | null): Promise<void> {
    const before = this.#active;
    if (before !== null) {
      await before.end();
      this.#throttledMs += before.throttledMs();
      this.#active = null;
    }
    if (limit === null) return;
    const { cpuShare, by } = limit;
    if (!(cpuShare > 0 && cpuShare < 1))
      throw new Error(`invalid cpuShare: ${cpuShare} (expected a number between 0 and 1)`);
    this.#active = await (by === "stop" ? this.#stop(cpuShare) : by === "quota" ? this.#quota(cpuShare) : this.#nice());
  }

  /** Total over all limits so far, ms. */
  throttledMs(): number {
    return this.#throttledMs + (this.#active?.throttledMs() ?? 0);
  }

  async #stop(cpuShare: number): Promise<ActiveThrottle> {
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
            const now = (await readProcesses(pids)).filter((one) => !hasEnded(one));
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

  async #quota(cpuShare: number): Promise<ActiveThrottle> {
    const quota = createCpuQuota(await this.#options.processes(), cpuShare, this.#options.journal);
    let ended: number | null = null;
    return {
      throttledMs: () => ended ?? quota.throttledMs(),
      end: async () => {
        ended = quota.throttledMs();
        quota.remove();
      },
    };
  }

  async #nice(): Promise<ActiveThrottle> {
    if (process.getuid?.() !== 0)
      throw new Error("throttling by priority needs root, because only root can restore a priority");
    const processes = await this.#options.processes();
    const before = processes.map(({ pid }) => ({ pid, nice: getPriority(pid), waitedMs: readRunQueueWaitMs(pid) }));
    const entries = processes.map((process, i) =>
      this.#options.journal.begin({ undo: "nice", processes: [process], nice: before[i]?.nice ?? 0 }),
    );
    for (const { pid } of before) setProcessPriority(pid, NICE_MAX);
    const readWaitedMs = (): number =>
      before.reduce((sum, one) => sum + Math.max(0, readRunQueueWaitMs(one.pid) - one.waitedMs), 0);
    let ended: number | null = null;
    return {
      throttledMs: () => ended ?? readWaitedMs(),
      end: async () => {
        ended = readWaitedMs();
        for (const { pid, nice } of before) setProcessPriority(pid, nice);
        for (const n of entries) this.#options.journal.end(n);
      },
    };
  }
}
