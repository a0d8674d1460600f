/** Runs clusters side by side, as many as the machine has room for. */

import { followMachine } from "./machine.js";
import { countCores } from "./processors.js";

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
  /** The job for a new cluster. After null, it is asked again whenever a place becomes free. It must not throw. */
  readonly take: () => Job | null;
  /** Resolves when the cluster has ended. */
  readonly run: (job: Job, slot: Slot) => Promise<void>;
}

/**
 * Starts clusters until none runs and `take` has no job. One starts for each core at once, and more
 * follow for as long as the machine keeps up. Resolves with false if the pool was stopped.
 *
 * A job is taken only when a place is free, so it can depend on the results so far.
 *
 * @param follow changes the number of places, unless `jobs` has set it
 * @throws the first error of `run`. It stops the other clusters, and is thrown when they have ended.
 */
export async function runPool<Job>(
  options: PoolOptions<Job>,
  follow = followMachine,
): Promise<boolean> {
  const { jobs, out, onWarning, take, run } = options;
  const stopped = new AbortController();
  const signal = AbortSignal.any([stopped.signal, options.signal ?? stopped.signal]);
  let places = jobs ?? Math.ceil(countCores());
  // Makes the loop below look again whether it can start a cluster, or is done.
  let wake = (): void => undefined;

  const running = new Set<symbol>();
  const parked = new Set<symbol>();
  // The clusters that have a place, each with its lag, or with null while it starts.
  const lags = new Map<symbol, number | null>();
  const errors: unknown[] = [];

  async function occupy(job: Job): Promise<void> {
    const id = Symbol("cluster");
    running.add(id);
    lags.set(id, null);
    await run(job, {
      signal,
      reportLag: (ms) => void (lags.has(id) && lags.set(id, ms)),
      park() {
        // A second cluster would disturb a store that may run only once. And if every cluster
        // hangs, the parked ones must not fill the memory.
        if (jobs === 1 || parked.size >= places || !lags.delete(id)) return false;
        parked.add(id);
        wake();
        return true;
      },
      // Of the clusters that ask, only as many leave as are too many.
      isSurplus: () => lags.size > places && lags.delete(id),
      stopAll: () => stopped.abort(),
    }).catch((error: unknown) => {
      errors.push(error);
      stopped.abort();
    });
    for (const clusters of [running, parked, lags]) clusters.delete(id);
    wake();
  }

  const stopFollowing =
    jobs === null &&
    follow({
      dir: out,
      onWarning,
      // While a place is empty, the last change is still under way, or there is no work for more.
      listLags: () => (lags.size === places ? [...lags.values()] : null),
      resize(count) {
        places = count;
        wake();
      },
    });

  for (;;) {
    const job = running.size - parked.size < places && !signal.aborted ? take() : null;
    if (job !== null) void occupy(job);
    else if (running.size === 0) break;
    else await new Promise<void>((resolve) => (wake = resolve));
  }
  if (stopFollowing) stopFollowing();
  if (errors.length > 0) throw errors[0];
  return !signal.aborted;
}
