/**
 * Lets a process that runs many commands keep their idle workers. Most of a short run is the time in
 * which a new worker loads and compiles its code.
 */

import type { TestWorker } from "../harness/worker.js";

export interface SpareWorker {
  readonly worker: TestWorker;
  /** Equal for workers that can do the same jobs. */
  readonly kind: string;
}

let spares: SpareWorker[] | null = null;

/**
 * While `work` runs, its runners take their workers from `kept`, and leave the idle ones there. Those end
 * with this process. Calls must not overlap.
 */
export async function withSpareWorkers<T>(kept: SpareWorker[], work: () => Promise<T>): Promise<T> {
  spares = kept;
  try {
    return await work();
  } finally {
    spares = null;
  }
}

/** Null if every worker must end with its runner. */
export const findSpareWorkers = (): SpareWorker[] | null => spares;
