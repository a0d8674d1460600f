/**
 * The run loop. It follows the method of any experiment: measure a control, change one thing, and
 * measure again.
 *
 * The control is the baseline: the cluster without faults. Each trial then injects some faults and
 * reverts them, and a read-back reads what was written. The loop only acts and records. Every
 * verdict is drawn from the history afterwards, by the rules in `checker/run/README.md`.
 */

import { setMaxListeners } from "node:events";
import { isDeepStrictEqual } from "node:util";
import { union } from "es-toolkit";
import { listSilentNodes } from "../../checker/run/services.js";
import { LONG_MS } from "../../checker/run/situations.js";
import { findStatedFailover } from "../core/database.js";
import { COMPETING_CLIENTS, LONG_ABSENCE, listTraitsOfEffect } from "../core/traits.js";
import { listEffects, listFaults, type Trial } from "../core/trial.js";
import { noteFailover } from "./failover.js";
import { measureHealthyService } from "./healthy-service.js";
import { watchProcessorTime } from "./processor-time.js";
import { readBack, readBackAll } from "./read-back.js";
import { beginRun, connectClients, prepareRun, type Run, type RunInput } from "./run-context.js";
import { awaitFirstService, runTrial } from "./run-trial.js";
import { runWithSecondChance } from "./second-chance.js";
import { restartIfStuck } from "./serving.js";
import { TrialFaults } from "./trial-faults.js";
import type { EndedTrial, NextTrial, TrialSource } from "./trial-source.js";
import { ExitWatch, notePrograms, watchLag, watchLeader } from "./watches.js";

/**
 * Measures the baseline, runs the trials of the plan, and reads everything back. All events are
 * recorded in `input.history`.
 */
export async function runTrials(input: RunInput, measure = measureHealthyService): Promise<void> {
  const connected = prepareRun(input);
  const { signal, history, clients, threads, prober, hold } = connected;
  // The wait for each node adds a listener.
  setMaxListeners(0, signal);

  const exits = new ExitWatch(connected);
  const watching = new AbortController();

  try {
    await connectClients(connected);
    await notePrograms(connected);
    const failover =
      input.earlier?.failover ?? findStatedFailover(input.database, input.test.nemesis);
    const measuring = { ...connected, signal: AbortSignal.any([signal, exits.crashed.signal]) };
    const takeBaseline = async () => ({
      ...(await measure(measuring)),
      ...(failover && { failover }),
    });
    const run = beginRun(connected, await takeBaseline());

    exits.recordIn(run);
    const noteStop = (): void => history.record("stopping", null);
    input.signal.addEventListener("abort", noteStop, { signal: watching.signal });
    watchLag(run, watching.signal);
    watchProcessorTime(run, watching.signal);
    watchLeader(run, watching.signal);
    if (hold) await hold.begin(run);

    // A database that has stopped in its first requests gets the same time as after a fault.
    if (run.baseline.hasStopped && (await awaitFirstService(run))) {
      run.baseline = await takeBaseline();
      history.record("baseline", run.baseline);
    }

    if (run.baseline.hasStopped || listSilentNodes(run.serving, run.baseline).length === 0) {
      await runFromSource(run, input.openSource(run));
      // A hang may also begin in the last read-back.
      await restartIfStuck(run, () => restartAll(run));
      if (!signal.aborted && run.checks.needsLastReadBack) await readBackAll(run);
      await restartIfStuck(run, () => restartAll(run));
    }
    history.record("end", { interrupted: input.signal.aborted });
    if (hold) await hold.end();
  } finally {
    if (hold) await hold.close();
    // A probe that still hangs may be answered after the history is closed.
    if (prober !== null) prober.history = null;
    watching.abort();
    exits.stop();
    threads.close();
    clients.close?.();
  }
}

/** Kills all nodes and starts them again. It is a fault of the history, but of no trial. */
async function restartAll(run: Run): Promise<void> {
  if (run.hold) await run.hold.beforeRestart();
  const faults = new TrialFaults(run, () => false);
  const fault = { f: "kill", who: run.test.nodes } as const;
  await faults.inject({ id: "restart", fault, atMs: run.time.nowMs(), forMs: Infinity });
  await faults.revert("all");
}

/** Runs one trial after the other, until the source has no more or the database cannot go on. */
async function runFromSource(run: Run, source: TrialSource): Promise<void> {
  const done: Trial[] = [];
  let next = run.tracker.hasFailed ? null : await source.next(null);
  while (next !== null) {
    const { trial, defersReadBack } = next;
    const ended = await runNext(run, next, done);
    next = await source.next(ended);

    if (next !== null && defersReadBack) {
      const isRead = ended.canGoOn && (await readBack(run, trial, ended.outcome));
      if (!isRead || run.endTrials.aborted) break;
    }
  }
  run.history.record("left-out", source.listLeftOut());
}

/** Runs a trial, and adds it to `done` with only the instructions that were carried out. */
async function runNext(run: Run, next: NextTrial, done: Trial[]): Promise<EndedTrial> {
  const { trial, accepted = [], hasSecondChance, defersReadBack } = next;
  if (next.failover && !isDeepStrictEqual(next.failover, run.baseline.failover)) {
    run.baseline = { ...run.baseline, failover: next.failover };
    run.history.record("measured", next.failover);
  }
  run.checks.accept(accepted);
  run.current = next;

  run.onTrials?.([...done, trial]);
  const outcome = await (hasSecondChance
    ? runWithSecondChance(run, next, done.length + 1)
    : runTrial(run, trial));
  done.push({ ...trial, limitMs: undefined, actions: outcome.actions, sent: outcome.sent });
  run.onTrials?.(done);

  const failover = await noteFailover(run, trial, outcome);
  const canGoOn =
    outcome.hasRecovered && (defersReadBack === true || (await readBack(run, trial, outcome)));
  const effects = listEffects(outcome.effective);
  return { trial, outcome, effects, traits: listTraits(run, done), failover, canGoOn };
}

/** What the cluster has gone through. `done` has only the instructions that were carried out. */
function listTraits({ tracker }: Run, done: readonly Trial[]): readonly string[] {
  const effects = listEffects(listFaults(done).map(({ fault }) => fault));
  const wasLong = tracker.timeline.outages.some(
    ({ fromMs, toMs }) => toMs < Infinity && toMs - fromMs >= LONG_MS,
  );
  return union(effects.flatMap(listTraitsOfEffect), [
    ...(tracker.hasCompetition ? [COMPETING_CLIENTS] : []),
    ...(wasLong ? [LONG_ABSENCE] : []),
  ]);
}
