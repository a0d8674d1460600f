/** Measures how many requests per second a cluster sustains. `rate.ts` begins with that. */

import { isErrorOf, isRefusal } from "../../checker/history/outcome.js";
import { homeOfThread } from "../core/client.js";
import { PROBE_PREFIX } from "../core/encoding.js";
import { countMissing } from "../core/log.js";
import { type ProbeClient, type Prober } from "./prober.js";
import { findHighestRate, LOAD_SHARE } from "./rate.js";
import type { ConnectedRun } from "./run-context.js";
import { waitFor } from "./wait-for.js";

/** The length of a period of `measureRate`. Each round also stops sending after this time. */
const ROUND_MS = 1000;
/** In a round, each client sends at most this many writes, each followed by a read. */
const WRITES_PER_CLIENT = 3;
/** The longest wait for the database to work off the requests of a round. */
const BACKLOG_MS = 5000;

/**
 * Lets as many clients as the test has write and read without a pause. The measurement ends as soon
 * as the database has shown that it is fast enough for the test, so the result is a lower bound.
 *
 * Resolves with requests per second, or with null if the database is too slow only because each
 * request takes long: it then got faster with more clients, up to as many as the run can use.
 */
export async function measureRate(run: ConnectedRun, prober: Prober): Promise<number | null> {
  const { test, clients, signal, time } = run;
  const probes: ProbeClient[] = [];
  const openProbes = (count: number): void => {
    while (probes.length < count) {
      probes.push(prober.open(homeOfThread(clients.homes, probes.length), "routed"));
    }
  };
  const isEnough = ({ rate }: Round): boolean =>
    (test.nemesis.lightLoad ? findHighestRate(test, rate) : LOAD_SHARE * rate) >=
      (test.rate ?? 0) || signal.aborted;

  const measurePeriod = async (): Promise<Round> => {
    const startMs = time.nowMs();
    let best = await runRound(run, probes);
    while (!isEnough(best) && time.nowMs() - startMs < ROUND_MS) {
      const next = await runRound(run, probes);
      if (next.rate > best.rate) best = next;
    }
    return best;
  };

  // Requests that have timed out may still be in a queue, where they would hold up later ones.
  const awaitBacklog = async ({ hasFailures }: Round): Promise<void> => {
    if (!hasFailures) return;
    await waitFor(run, {
      what: "the database to work off kvtest's own requests that timed out",
      describe: () => countMissing(1, [`an answer in time from ${clients.homes[0]}`]),
      timeoutMs: () => BACKLOG_MS,
      async poll() {
        const { error = "" } = await probes[0]!.write(`${PROBE_PREFIX}B0`);
        return !isErrorOf(["timeout"], error);
      },
    });
  };

  try {
    openProbes(test.concurrency);
    let best = await measurePeriod();
    // A database that has just started may be cold. Its rate counts once a further period has been
    // no faster, within the margin that the load leaves anyway.
    for (let isWarming = true; isWarming && !isEnough(best); ) {
      const next = await measurePeriod();
      isWarming = LOAD_SHARE * next.rate > best.rate;
      if (next.rate > best.rate) best = next;
    }
    if (isEnough(best)) return Math.max(1, Math.floor(best.rate));

    await awaitBacklog(best);

    // If requests queue up, they take longer with many clients than with a single client.
    const alone = await runRound(run, probes.slice(0, 1));
    const queuedLatencyMs = Math.max(2, QUEUED_SHARE * probes.length) * alone.latencyMs;
    const hasQueue = best.hasFailures || best.latencyMs > queuedLatencyMs;
    if (hasQueue) return Math.max(1, Math.floor(best.rate), Math.floor(alone.rate));

    // While clients wait, their stand-ins send further requests, which may be more than a pool of
    // threads or the cores can take. Simulated nodes have neither.
    while (
      !test.simulated &&
      !isEnough(best) &&
      2 * probes.length <= run.threads.processes.length
    ) {
      openProbes(2 * probes.length);
      const next = await measurePeriod();
      await awaitBacklog(next);
      if (LOAD_SHARE * next.rate <= best.rate) return Math.max(1, Math.floor(best.rate));
      best = next;
    }
    return null;
  } finally {
    for (const probe of probes) probe.close();
  }
}

/**
 * If a database serves one request at a time, each request takes n times as long with n clients.
 * A slowdown of more than this share of n is taken as the sign of a queue.
 */
const QUEUED_SHARE = 1 / 3;

/** What one round of probes at full speed has measured. */
interface Round {
  /** The requests per second that were answered. */
  readonly rate: number;
  /** The mean time of all requests, answered or not. */
  readonly latencyMs: number;
  readonly hasFailures: boolean;
}

/** Lets all probe clients write and read at once, without pauses, and measures their speed. */
async function runRound({ time }: ConnectedRun, probes: readonly ProbeClient[]): Promise<Round> {
  const startMs = time.nowMs();
  let sent = 0;
  let served = 0;
  let busyMs = 0;

  const work = async (probe: ProbeClient, thread: number): Promise<void> => {
    for (let n = 0; n < WRITES_PER_CLIENT && time.nowMs() - startMs < ROUND_MS; n++) {
      for (const kind of ["write", "read"] as const) {
        const { type, error = "" } = await probe[kind](`${PROBE_PREFIX}B${thread}`);
        sent++;
        if (type === "ok" || isRefusal(error)) served++;
      }
    }
    busyMs += time.nowMs() - startMs;
  };
  await Promise.all(probes.map(work));

  return {
    rate: (1000 * served) / Math.max(1, time.nowMs() - startMs),
    latencyMs: busyMs / sent,
    hasFailures: served < sent,
  };
}
