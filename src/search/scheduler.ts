/** Runs the clusters of a pool side by side. */

import { readFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join } from "node:path";

/**
 * A scheduler has a number of places, each for one job at a time. It asks for a job only when a
 * place is free, so which job comes next can depend on the results so far. A job records its own
 * result as it ends and waits for no earlier one, so an interruption loses no finished work.
 */
export class Scheduler {
  /** Aborted by `stop` and by an interruption. No job begins then, and running ones should end. */
  readonly signal: AbortSignal;
  /** How many jobs may run at once. Use `resize` to change it. */
  places: number;
  readonly #stopped = new AbortController();
  /** Makes `run` look again whether it can begin a job, or is done. */
  #wake = (): void => undefined;

  constructor(places: number, interruption: AbortSignal = this.#stopped.signal) {
    this.places = places;
    this.signal = AbortSignal.any([interruption, this.#stopped.signal]);
  }

  /** Changes the number of places. The jobs that run go on. */
  resize(places: number): void {
    this.places = Math.max(1, places);
    this.#wake();
  }

  stop(): void {
    this.#stopped.abort();
  }

  /**
   * Runs jobs until none is running and `takeJob` has no more. That function must not throw. If it
   * returns undefined, it is asked again when a job ends.
   *
   * A job that only waits may call `stepAside`, so that another gets its place.
   *
   * @throws the first error of a job. It stops the other jobs, and is thrown when they have ended.
   */
  async run<Job>(
    takeJob: () => Job | undefined,
    runJob: (job: Job, stepAside: () => void) => Promise<void>,
  ): Promise<void> {
    const errors: unknown[] = [];
    let running = 0;
    const occupied = new Set<symbol>();
    const occupyPlace = async (job: Job): Promise<void> => {
      const place = Symbol("place");
      const stepAside = (): void => {
        occupied.delete(place);
        this.#wake();
      };

      running++;
      occupied.add(place);
      try {
        await runJob(job, stepAside);
      } catch (error) {
        errors.push(error);
        this.stop();
      }
      running--;
      stepAside();
    };

    for (;;) {
      const job = occupied.size < this.places && !this.signal.aborted ? takeJob() : undefined;
      if (job !== undefined) void occupyPlace(job);
      else if (running === 0) break;
      else await new Promise<void>((resolve) => (this.#wake = resolve));
    }
    if (errors.length > 0) throw errors[0];
  }
}

/**
 * The files with the quota of processor time and its period, in versions 2 and 1 of control groups.
 */
const QUOTA_FILES = [["cpu.max"], ["cpu/cpu.cfs_quota_us", "cpu/cpu.cfs_period_us"]];

/**
 * How many cores this process can keep busy. In a container that may be a fraction of one; Node.js
 * 20 ignores such a limit.
 */
export function countCores(controlGroup = "/sys/fs/cgroup"): number {
  const quotas = QUOTA_FILES.map((files) => {
    try {
      const text = files.map((file) => readFileSync(join(controlGroup, file), "utf8")).join(" ");
      const [quota, period] = text.split(/\s+/);
      return Number(quota) / Number(period);
    } catch {
      return Infinity;
    }
  });

  // Without a limit, the quota is "max" or -1.
  return Math.min(availableParallelism(), ...quotas.filter((cores) => cores > 0));
}
