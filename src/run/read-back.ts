/** Reads back what the trials wrote: through the clients of the workload, and from each replica. */

import type { Json, OpEvent } from "../../checker/history/event.js";
import type { FailedService } from "../../checker/run/run-record.js";
import { createDraw, shuffle } from "../../nemesis/schedule/draw.js";
import { isRefusal } from "../../checker/history/outcome.js";
import type { Generator } from "../workload/generator.js";
import type { Workload } from "../workload/workload.js";
import { compareReplicas } from "./compare-replicas.js";
import { ClientThreads, interpret } from "./interpreter.js";
import { recordLost } from "./recovery.js";
import { chooseReplicas, followLeader, type Replicas } from "./replicas.js";
import type { Run } from "./run-context.js";
import { chooseProgressPatience, chooseRecoveryPatience, waitFor } from "./wait-for.js";

/**
 * So many keys of earlier trials are read too. A fault that destroys old data rarely spares all of
 * them.
 */
const OLD_KEYS = 20;

/**
 * Reads the keys of the latest trial, and a sample of the older ones. Resolves with whether all
 * reads have succeeded.
 */
export async function readBack(run: Run): Promise<boolean> {
  const { tracker, history, test } = run;
  const older = [...tracker.keys].filter((key) => !tracker.recentKeys.has(key));
  const sample = shuffle(
    older,
    createDraw(test.seed, tracker.keys.size, "read-back"),
    "keys",
  ).slice(0, OLD_KEYS);
  const keys = dropUnreadable(run, [...tracker.recentKeys, ...sample]);
  history.record("read-back", null);
  run.observer.phase("read", "");
  const { damaged } = tracker.ledger;
  const intact = sample.filter((key) => !damaged.has(key));
  let { isRead, isSettled } = await readKeys(run, await chooseReplicas(run, false), keys);
  // The rest of the old data that this trial has destroyed would otherwise be counted for the
  // trials that come across it.
  const rest = intact.some((key) => damaged.has(key))
    ? older.filter((key) => !sample.includes(key) && !damaged.has(key))
    : [];
  if (isRead && rest.length > 0) {
    ({ isRead, isSettled } = await readKeys(
      run,
      await chooseReplicas(run, false),
      dropUnreadable(run, rest),
    ));
  }
  tracker.recentKeys.clear();
  run.onReadBack?.(isRead && isSettled);
  return isRead && !tracker.hasFailed && !run.signal.aborted;
}

/**
 * Reads every key of the run, and then runs the final operations of the workload, which may use up
 * its data.
 */
export async function readBackAll(run: Run): Promise<void> {
  const { workload, tracker, history, parameters, observer } = run;
  history.record("final", null);
  observer.phase("final", "");
  const replicas = await chooseReplicas(run, true);
  const keys = dropUnreadable(run, [...tracker.keys]);
  const { isRead } = await readKeys(run, replicas, keys);
  const { writes } = tracker.succeeded;
  const final = workload.final?.(keys, parameters);
  const { hasConverged } = workload;
  const isFinished =
    final === undefined ||
    (hasConverged === undefined
      ? await runReads(run, final)
      : await readUntilConverged(run, final, hasConverged));
  if (isRead && isFinished) history.record("final-reads", null);
  // Draining a queue changes the replicas again.
  if (replicas !== null && tracker.succeeded.writes > writes) {
    await compareReplicas(run, replicas, keys, async () => {});
  }
}

/**
 * If a node fails to read a key that does not exist, only those keys are read that certainly do.
 */
const dropUnreadable = ({ baseline, tracker }: Run, keys: readonly string[]): readonly string[] =>
  baseline.failAbsent.length === 0 ? keys : keys.filter((key) => tracker.ledger.isPresent(key));

/**
 * The reads of the workload follow the wait for the replicas, because its checker may take them for
 * final. They come first if they are the way to read the replicas, and earlier if the replicas rest
 * without agreeing: some databases repair a key when it is read.
 */
async function readKeys(run: Run, replicas: Replicas | null, keys: readonly string[]) {
  const { workload, parameters, prober } = run;
  const reads = workload.readBack?.(keys, parameters);
  const readEach = async (): Promise<boolean> =>
    reads === undefined || runReads(run, reads, (event) => replicas?.remember(event));
  if (replicas === null) return { isRead: await readEach(), isSettled: false };
  const readsKeys = keys.some((key) => prober?.isKeyRead({ f: "read", key }));
  let isRead = readsKeys && replicas.source === "reads" ? await readEach() : null;
  const isSettled = await compareReplicas(run, replicas, keys, async () => {
    if (readsKeys) isRead ??= await readEach();
  });
  return { isRead: isRead ?? (await readEach()), isSettled };
}

/**
 * Resolves with whether all reads have succeeded. A node that no longer answers the read of a
 * single key has not recovered.
 */
async function runReads(
  run: Run,
  reads: Generator,
  onSuccess?: (event: OpEvent) => void,
): Promise<boolean> {
  const { clients, workload, threads, tracker, prober } = run;
  const count = threads.processes.length;
  const open = (thread: number) => followLeader(clients, thread, workload.mapping ?? null);
  const readers =
    clients.serving === "leader" ? new ClientThreads(count, open, findUnusedProcess(run)) : threads;
  const failing = new Map<number, OpEvent>();
  try {
    const { isDone, waitedMs } = await runWhileProgressing(
      { ...run, threads: readers },
      reads,
      (event) => {
        if (event.type === "ok") onSuccess?.(event);
        if (event.type === "ok") failing.delete(event.process % count);
        else failing.set(event.process % count, event);
      },
    );
    const lost = new Map<string, FailedService>();
    for (const { node = "", error = "", ...op } of failing.values()) {
      const mustSucceed =
        prober?.isKeyRead(op) === true && tracker.ledger.isPresent(op.key!) && !isRefusal(error);
      if (mustSucceed && tracker.beforeFaults.serves({ node, kind: "read" })) {
        lost.set(node, { node, kind: "read", error, key: op.key! });
      }
    }
    recordLost(run, [...lost.values()], waitedMs);
    return isDone && failing.size === 0;
  } finally {
    if (readers !== threads) {
      readers.close();
      // Otherwise the clients of the next trial would reach the numbers of these processes.
      threads.renumber(findUnusedProcess(run));
    }
  }
}

/** A process number also names its thread, so the first one is a multiple of their count. */
const findUnusedProcess = ({ history, threads: { processes } }: Run): number =>
  Math.ceil((Math.max(history.lastProcess, ...processes) + 1) / processes.length) *
  processes.length;

const READ_INTERVAL_MS = 200;
/** A converged result must still be the same after this time, since messages may be in flight. */
const CONVERGED_FOR_MS = 1000;

/**
 * Repeats the reads, one on each thread, until their results have converged. Resolves with whether
 * the last ones all succeeded.
 */
async function readUntilConverged(
  run: Run,
  reads: Generator,
  hasConverged: NonNullable<Workload["hasConverged"]>,
): Promise<boolean> {
  const { time, signal, tracker, threads, cluster } = run;
  const readsOnce = (await cluster.awaitIdle?.(signal)) === true;
  let isComplete = false;
  let convergedMs: number | null = null;
  const look = async (): Promise<boolean> => {
    const results: Json[] = [];
    await runWhileProgressing(
      run,
      reads,
      ({ type, value }) => type === "ok" && results.push(value),
    );
    isComplete = results.length === threads.processes.length;
    convergedMs =
      isComplete && hasConverged(results, tracker.writes) ? (convergedMs ?? time.nowMs()) : null;
    return readsOnce || (convergedMs !== null && time.nowMs() - convergedMs >= CONVERGED_FOR_MS);
  };
  await waitFor(
    run,
    () => chooseProgressPatience(run),
    look,
    () => READ_INTERVAL_MS,
  );
  return isComplete && !signal.aborted;
}

/** Runs the generator until it ends, or until no operation has succeeded for some time. */
async function runWhileProgressing(
  run: Run,
  generator: Generator,
  onCompletion: (event: OpEvent) => void,
) {
  const { threads, history, time, tracker, prober, requestsAtOnce: openMax } = run;
  const stalled = new AbortController();
  const signal = AbortSignal.any([run.signal, stalled.signal]);
  let hasEnded = false;
  let hasProgressed = false;
  tracker.onCompletion = (event) => {
    hasProgressed ||= event.type === "ok";
    onCompletion(event);
  };
  const working = interpret({ threads, history, time, generator, signal, openMax }).finally(
    () => (hasEnded = true),
  );
  working.catch(() => undefined);
  const look = () => {
    const seen = hasEnded || (hasProgressed && "progress");
    hasProgressed = false;
    return seen;
  };
  try {
    // Only with a baseline can failed reads be held against the database, so only then are they
    // worth the longer wait.
    return await waitFor(
      run,
      () => (prober === null ? chooseProgressPatience(run) : chooseRecoveryPatience(run)),
      look,
    );
  } finally {
    stalled.abort();
    await working.finally(() => (tracker.onCompletion = null));
  }
}
