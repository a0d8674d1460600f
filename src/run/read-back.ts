/**
 * The read-back: after a trial, kvtest reads what was written, through the clients of the workload
 * and from each replica, so that the history shows any loss.
 */

import { difference } from "es-toolkit";
import type { Json, OpEvent } from "../../checker/history/event.js";
import { isMismatchError } from "../../checker/history/outcome.js";
import type { FailedService } from "../../checker/run/run-record.js";
import { describeFailure } from "../../checker/run/services.js";
import { effectsOf } from "../../checker/run/tested.js";
import { createDraw, shuffle } from "../../nemesis/schedule/draw.js";
import { isWalk, type Trial } from "../core/trial.js";
import type { Generator } from "../core/workload/generator.js";
import type { Workload } from "../core/workload/workload.js";
import { compareReplicas } from "./compare-replicas.js";
import { listFillerKeys, readFillerKeys } from "./filler-keys.js";
import { ClientThreads, interpret } from "./interpreter.js";
import { chooseReplicas, followLeader, type Replicas } from "./replicas.js";
import type { Run } from "./run-context.js";
import { askFor, awaitServed, canProbe, type ServiceWait, tryReadsAndWrites } from "./serving.js";
import type { TrialOutcome } from "./trial-source.js";
import {
  chooseProgressTimeout,
  chooseRecoveryTimeout,
  findAgreementLimit,
  waitFor,
} from "./wait-for.js";
import { workBetweenTrials } from "./watches.js";

/**
 * A read-back also reads this many keys of earlier trials. A fault that destroys old data rarely
 * spares all of them.
 */
const OLD_KEYS = 20;

/**
 * Reads the keys of the latest trial, and a sample of the older ones. Resolves with whether all
 * reads have succeeded.
 */
export async function readBack(
  run: Run,
  trial: Trial,
  { outages }: TrialOutcome,
): Promise<boolean> {
  const { tracker, history, test } = run;
  const older = [...tracker.keys].filter((key) => !tracker.recentKeys.has(key));
  const draw = createDraw(test.seed, tracker.keys.size, "read-back");
  // The sample would have as many requests as a whole walk.
  const sample = isWalk(trial) ? [] : shuffle(older, draw, "keys").slice(0, OLD_KEYS);
  const keys = dropUnreadable(run, [...tracker.recentKeys, ...sample]);

  history.record("read-back", null);
  run.observer.phase("read", "");
  const { damaged } = tracker.ledger;
  const intact = sample.filter((key) => !damaged.has(key));
  const replicas = await chooseReplicas(run, false);
  // A dump has all keys in one request.
  const fillers = isWalk(trial) && replicas?.source === "reads" ? listFillerKeys(run) : [];
  let { isRead, isSettled } = await readKeys(run, replicas, difference(keys, fillers));
  if (isRead && fillers.length > 0) {
    isRead = await runReads(run, readFillerKeys(run, dropUnreadable(run, fillers), outages));
  }

  // If this trial has destroyed old data, all of it is read now. The rest of the damage would
  // otherwise be counted for the later trials that come across it.
  const hasDestroyedOldData = intact.some((key) => damaged.has(key));
  const remainingKeys = hasDestroyedOldData
    ? older.filter((key) => !sample.includes(key) && !damaged.has(key))
    : [];
  if (isRead && remainingKeys.length > 0) {
    const again = await chooseReplicas(run, false);
    ({ isRead, isSettled } = await readKeys(run, again, dropUnreadable(run, remainingKeys)));
  }

  // Reading the keys of all walks once more in the end would take a third of their requests. If this
  // walk has lost any, that is worth it.
  if (
    isWalk(trial) &&
    isRead &&
    isSettled &&
    damaged.size === 0 &&
    run.workload.walk !== undefined
  ) {
    const [, ...allButFirst] = tracker.recentKeys;
    for (const key of allButFirst) tracker.settledKeys.add(key);
  }
  tracker.recentKeys.clear();
  workBetweenTrials(run, () => run.checks.afterReadBack(isRead && isSettled));
  return isRead && !tracker.hasFailed && !run.signal.aborted;
}

/**
 * Reads every key of the run, except most of those of earlier walks, and then runs the final
 * operations of the workload, which may use up its data.
 */
export async function readBackAll(run: Run): Promise<void> {
  const { workload, tracker, history, parameters, observer } = run;
  history.record("final", null);
  observer.phase("final", "");

  const replicas = await chooseReplicas(run, true);
  const all = dropUnreadable(run, [...tracker.keys]);
  const unsettled = all.filter((key) => !tracker.settledKeys.has(key));
  // A dump has all keys anyway.
  const keys = replicas?.source === "reads" ? unsettled : all;
  const { isRead } = await readKeys(run, replicas, unsettled, keys);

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
 * Some databases answer the read of an absent key with an error. For such a database, this keeps
 * only the keys that certainly exist.
 */
const dropUnreadable = ({ baseline, tracker }: Run, keys: readonly string[]): readonly string[] =>
  baseline.failAbsent.length === 0 ? keys : keys.filter((key) => tracker.ledger.isPresent(key));

/**
 * Reads the keys with the reads of the workload, and compares the replicas.
 *
 * The reads of the workload usually come last, because its checker may take them for final. They
 * come first if they are the way to read the replicas. They come during the comparison if the
 * replicas rest without agreeing, because some databases repair a key when it is read.
 */
async function readKeys(
  run: Run,
  replicas: Replicas | null,
  keys: readonly string[],
  compared = keys,
) {
  const { workload, parameters, prober } = run;
  const reads = workload.readBack?.(keys, parameters);
  const readEach = async (): Promise<boolean> =>
    reads === undefined || runReads(run, reads, (event) => replicas?.remember(event));
  if (replicas === null) return { isRead: await readEach(), isSettled: false };

  const readsKeys = keys.some((key) => prober?.isKeyRead({ f: "read", key }));
  let isRead = readsKeys && replicas.source === "reads" ? await readEach() : null;
  const isSettled = await compareReplicas(run, replicas, compared, async (differing) => {
    if (!readsKeys) return;
    isRead ??= await readEach();

    // One round of reads allows that an open write took effect between them. If the nodes answer
    // differently once more, that refutes linearizability, and nobody need wait for them to agree.
    const isDecisive = differing.length > 0 && run.test.expectedChecks.includes("linearizable");
    const again = workload.readBack?.(
      dropUnreadable(
        run,
        differing.filter((key) => keys.includes(key)),
      ),
      parameters,
    );
    if (!isDecisive || again === undefined) return;

    await runReads(run, again);
    // If that violation is all that the run is for, the check ends the wait.
    workBetweenTrials(run, () => run.checks.hasViolation());
  });
  return { isRead: isRead ?? (await readEach()), isSettled };
}

/** Resolves with whether all reads have succeeded. Records the services that they found lost. */
async function runReads(
  run: Run,
  reads: Generator,
  onSuccess?: (event: OpEvent) => void,
): Promise<boolean> {
  const { clients, workload, threads } = run;
  const { count, processes } = threads;
  const numbering = { first: findUnusedProcess(run), openPerClient: processes.length / count };
  const open = (thread: number) => followLeader(clients, thread, workload.mapping ?? null);
  const readers =
    clients.serving === "leader" ? new ClientThreads(count, open, numbering) : threads;

  // The latest operation of each client, if it has failed.
  const failing = new Map<number, OpEvent>();
  const onCompletion = (event: OpEvent): void => {
    const client = event.process % count;
    if (event.type === "ok") {
      onSuccess?.(event);
      failing.delete(client);
    } else {
      failing.set(client, event);
    }
  };

  try {
    const reading = { ...run, threads: readers };
    const listLost = () => findLostServices(run, [...failing.values()]);
    const { isDone } = await runWhileProgressing(reading, reads, { onCompletion, listLost });
    return isDone && failing.size === 0;
  } finally {
    if (readers !== threads) {
      readers.close();
      // Otherwise the clients of the next trial would reach the numbers of these processes.
      threads.renumber(findUnusedProcess(run));
    }
  }
}

/**
 * Finds the failures of a read-back that show a lost service: a kind of operation that a node once
 * served and now does not.
 */
async function findLostServices(
  run: Run,
  failures: readonly OpEvent[],
): Promise<readonly FailedService[]> {
  const { tracker, prober, workload, serving } = run;
  const lost = new Map<string | null, FailedService>();

  for (const { node: asked, error = "", ...op } of failures) {
    if (tracker.hasFailed || run.signal.aborted) break;

    const kind = effectsOf(op.f, op.value, workload.operations).writes ? "write" : "read";
    // Where clients look for the right node themselves, the failure is that of the cluster.
    const node = serving.find((name) => name === asked) ?? null;
    if (lost.has(node) || isMismatchError(error) || !tracker.hasServed({ node, kind })) continue;

    if (prober?.isKeyRead(op) === true && tracker.ledger.isPresent(op.key!)) {
      // The node that was asked last may be a follower by now, whose refusal is no failure.
      const isOfLeader = run.clients.serving === "leader";
      lost.set(node, { node: isOfLeader ? null : (asked ?? null), kind, error, key: op.key! });
      continue;
    }

    // The request may be one that the database could never answer, such as for a very large set.
    // So the failure counts only if a probe fails too. Where probes cannot be used, it counts if
    // this kind of operation has worked before.
    const service = { node: kind === "write" ? null : node, kind };
    const isLost = canProbe(run, kind)
      ? (await askFor(run, kind, [service])).length > 0
      : tracker.hasServed({ node, kind: op.f });
    if (isLost) lost.set(node, { node, kind, error });
  }
  return [...lost.values()];
}

/**
 * Returns the first of a block of unused process numbers. A process number modulo the number of
 * threads is its thread, so the block begins at a multiple of that number.
 */
function findUnusedProcess({ history, threads: { processes } }: Run): number {
  const highest = Math.max(history.lastProcess, ...processes);
  return Math.ceil((highest + 1) / processes.length) * processes.length;
}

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
  let results: Json[] = [];
  let isComplete = false;
  let convergedMs: number | null = null;

  const poll = async (): Promise<boolean> => {
    results = [];
    await runWhileProgressing(run, reads, {
      onCompletion: ({ type, value }) => type === "ok" && results.push(value),
      listLost: () => [],
    });

    isComplete = results.length === threads.count;
    const isConverged = isComplete && hasConverged(results, tracker.writes);
    convergedMs = isConverged ? (convergedMs ?? time.nowMs()) : null;
    const hasStayed = convergedMs !== null && time.nowMs() - convergedMs >= CONVERGED_FOR_MS;
    return readsOnce || hasStayed;
  };

  const chooseTimeout = (): number =>
    tracker.hasFailed
      ? chooseProgressTimeout(run)
      : (run.test.recoveryTimeoutMs ?? findAgreementLimit(run));
  await waitFor(run, {
    what: "the final reads to converge",
    describe: () => ({
      done: results.length,
      of: threads.count,
      missing: [isComplete ? "results that agree and stay the same" : "a result for each client"],
    }),
    timeoutMs: chooseTimeout,
    poll,
    pauseMs: () => READ_INTERVAL_MS,
  });
  return isComplete && !signal.aborted;
}

interface Progress extends Pick<ServiceWait, "listLost"> {
  readonly onCompletion: (event: OpEvent) => void;
}

/** Runs the generator until it ends, or until no operation has succeeded for some time. */
async function runWhileProgressing(
  run: Run,
  generator: Generator,
  { onCompletion, listLost }: Progress,
) {
  const { threads, history, time, tracker, rate } = run;
  const openMax = (): number => rate.requestsAtOnce;
  const stalled = new AbortController();
  const signal = AbortSignal.any([run.signal, stalled.signal]);
  let hasEnded = false;
  let hasProgressed = false;
  let mayAccuse = true;
  let done = 0;
  const failuresByNode = new Map<string | undefined, string>();

  tracker.onCompletion = (event) => {
    const { type, node, f, key, error = "" } = event;
    if (type === "ok") {
      done++;
      failuresByNode.delete(node);
    } else {
      const service = { node: node ?? null, kind: f, key: key ?? undefined };
      failuresByNode.set(node, describeFailure({ ...service, error }));
    }

    hasProgressed ||= type === "ok";
    // Only a kind of operation that has worked, and is not being refused, is worth the long wait
    // after which the database is accused of not recovering.
    const hasNeverWorked = tracker.inTrials.findFailure({ node: null, kind: f }) !== null;
    mayAccuse = !hasNeverWorked && !isMismatchError(event.error);
    onCompletion(event);
  };

  const working = interpret({
    threads,
    history,
    time,
    generator,
    signal,
    interruption: run.interruption,
    openMax,
  }).finally(() => (hasEnded = true));
  working.catch(() => undefined);

  const poll = () => {
    const seen = hasEnded || (hasProgressed && "progress");
    hasProgressed = false;
    return seen;
  };

  try {
    const isRecovery = (): boolean =>
      mayAccuse && tracker.succeeded.operations > 0 && !tracker.hasFailed;
    const chooseTimeout = (): number =>
      isRecovery() ? chooseRecoveryTimeout(run) : chooseProgressTimeout(run);
    const explain = async (): Promise<string> => {
      const [failure] = failuresByNode.values();
      if (failure === undefined || !mayAccuse) return "";
      return (await tryReadsAndWrites(run, true)) || failure;
    };
    return await awaitServed(run, {
      what: "the final reads",
      describe: () => ({ done, missing: [...failuresByNode.values()] }),
      timeoutMs: chooseTimeout,
      isRecovery,
      poll,
      explain,
      listLost,
    });
  } finally {
    stalled.abort();
    await working.finally(() => (tracker.onCompletion = null));
  }
}
