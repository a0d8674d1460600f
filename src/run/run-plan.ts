/**
 * The run loop. It follows the method of any experiment: measure a control, change one thing, and
 * measure again.
 *
 * The control is the baseline: the cluster without faults. Each trial then injects some faults and
 * reverts them, and a read-back reads what was written. The loop only acts and records. Every
 * verdict is drawn from the history afterwards, by the rules in `checker/run/README.md`.
 */

import { setMaxListeners } from "node:events";
import { listSilentNodes } from "../../checker/run/services.js";
import { findStatedFailover } from "../core/database.js";
import { listFaults, type Trial } from "../core/trial.js";
import { measureBaseline } from "./baseline.js";
import { readBack, readBackAll } from "./read-back.js";
import { beginRun, connectClients, prepareRun, type Run, type RunInput } from "./run-context.js";
import { runTrial } from "./run-trial.js";
import { ExitWatch, watchLateness, watchLeader } from "./watches.js";

/**
 * Measures the baseline, runs the trials of the plan, and reads everything back. All events are
 * recorded in `input.history`.
 */
export async function runPlan(input: RunInput, measure = measureBaseline): Promise<void> {
  const connected = prepareRun(input);
  const { signal, history, clients, threads } = connected;
  // The wait for each node adds a listener.
  setMaxListeners(0, signal);

  const exits = new ExitWatch(connected);
  const watching = new AbortController();

  try {
    await connectClients(connected);
    const failover = input.failover ?? findStatedFailover(input.database);
    const run = beginRun(connected, {
      ...(await measure(connected)),
      ...(failover && { failover }),
    });

    exits.recordIn(run);
    watchLateness(run, watching.signal);
    watchLeader(run, watching.signal);

    if (listSilentNodes(run.serving, run.baseline).length === 0) {
      await runTrials(run);
      if (!signal.aborted) await readBackAll(run);
    }
    history.record("end", { interrupted: input.signal.aborted });
  } finally {
    watching.abort();
    exits.stop();
    threads.close();
    clients.close?.();
  }
}

/**
 * Runs one trial after the other, each with a read-back, until the plan has no more or the database
 * cannot go on.
 */
async function runTrials(run: Run): Promise<void> {
  const { plan, baseline, history, tracker, time } = run;
  const trials = plan.trials(baseline);
  const done: Trial[] = [];
  const startMs = time.nowMs();

  let next = await trials.next();
  let canGoOn = !tracker.hasFailed;
  while (canGoOn && next.done !== true) {
    const trial = next.value;
    done.push(trial);
    run.onTrials?.(done);
    const { hasRecovered, ...result } = await runTrial(run, trial);
    // Whoever repeats or shrinks the run needs only the steps that began.
    done[done.length - 1] = { ...trial, steps: trial.steps.slice(0, result.steps.length) };
    run.onTrials?.(done);

    if (result.failover !== undefined) run.baseline = { ...baseline, failover: result.failover };
    next = await trials.next({ ...result, elapsedMs: time.nowMs() - startMs });
    canGoOn = hasRecovered && next.done !== true && (await readBack(run)) && !run.endTrials.aborted;
  }

  if (next.done === true) {
    history.record("left-out", { untested: next.value, faults: [] });
    return;
  }
  const faults = listFaults(plan.known.slice(done.length)).map(({ id }) => id);
  history.record("left-out", {
    untested: [{ what: "the remaining trials", why: "the run ended early" }],
    faults,
  });
}
