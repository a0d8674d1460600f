/** Runs clusters side by side, as many as the machine has room for. */

import { followMachine } from "./machine.js";
import { countCores, Scheduler } from "./scheduler.js";

/** The place of one cluster in the pool. */
export interface Slot {
  /** Aborted if the pool is stopped or interrupted. */
  readonly signal: AbortSignal;
  /** Tells the pool the event-loop lag of the process that drives the cluster, in ms. */
  readonly reportLag: (ms: number) => void;
  /** Leaves the place to another cluster, because this one only waits. Returns whether it did. */
  readonly park: () => boolean;
  /** Whether the pool has more clusters than places, so that this one should end soon. */
  readonly isSurplus: () => boolean;
  /** Stops the whole pool. */
  readonly stopAll: () => void;
}

export interface PoolOptions<Job> {
  /** The number of clusters, or null for as many as the machine has room for. */
  readonly jobs: number | null;
  /** A folder on the disk of the clusters. */
  readonly out: string;
  readonly signal?: AbortSignal;
  readonly onWarning?: (text: string) => void;
  /** The job for a new cluster. After null, it is asked again whenever a place becomes free. */
  readonly take: () => Job | null;
  /** Resolves when the cluster has ended. */
  readonly run: (job: Job, slot: Slot) => Promise<void>;
}

/**
 * Starts clusters until none runs and `take` has no job. One starts for each core at once, and more
 * follow for as long as the machine keeps up. Resolves with false if the pool was stopped.
 *
 * @throws the first error of `run`, when all clusters have ended
 */
export async function runPool<Job>(options: PoolOptions<Job>): Promise<boolean> {
  const { jobs, out, signal, onWarning, take, run } = options;
  const scheduler = new Scheduler(jobs ?? Math.ceil(countCores()), signal);
  // The clusters that have a place, each with its lag, or with null while it starts.
  const lags = new Map<symbol, number | null>();
  const parked = new Set<symbol>();

  // While a place is empty, the last change is still under way, or there is no work for more.
  const listLags = () => (lags.size === scheduler.places ? [...lags.values()] : null);
  const stopFollowing =
    jobs === null ? followMachine(scheduler, { dir: out, listLags, onWarning }) : null;

  const occupy = async (job: Job, stepAside: () => void): Promise<void> => {
    const id = Symbol("cluster");
    lags.set(id, null);
    await run(job, {
      signal: scheduler.signal,
      reportLag: (ms) => void (lags.has(id) && lags.set(id, ms)),
      park() {
        // A second cluster would disturb a store that may run only once. And if every cluster
        // hangs, the parked ones must not fill the memory.
        if (jobs === 1 || parked.size >= scheduler.places || !lags.delete(id)) return false;
        parked.add(id);
        stepAside();
        return true;
      },
      // Of the clusters that ask, only as many leave as are too many.
      isSurplus: () => lags.size > scheduler.places && lags.delete(id),
      stopAll: () => scheduler.stop(),
    }).finally(() => lags.delete(id) || parked.delete(id));
  };
  await scheduler.run(() => take() ?? undefined, occupy).finally(() => stopFollowing?.());
  return !scheduler.signal.aborted;
}
