/**
 * Runs one trial: gives its roles to nodes, warms up, runs its steps while the clients work, and
 * waits for the recovery.
 *
 * A trial may name its targets by role, such as "leader", because the node that has a role is known
 * only when the trial begins.
 */

import { formatDuration } from "../../checker/base/text.js";
import type { TrialStart, Failover } from "../../checker/run/run-record.js";
import { ANY_UPDATE } from "../../checker/run/services.js";
import { restrictFault } from "../../nemesis/schedule/restrict-fault.js";
import { countMissing } from "../core/log.js";
import {
  listFaults,
  listRoles,
  type StepResult,
  type Trial,
  type TrialResult,
} from "../core/trial.js";
import type { Generator } from "../workload/generator.js";
import { findLeader, noteLeader } from "./find-leader.js";
import { interpret } from "./interpreter.js";
import { awaitRecovery } from "./recovery.js";
import type { Run } from "./run-context.js";
import { StepRunner } from "./run-step.js";
import {
  chooseProgressPatience,
  chooseRecoveryPatience,
  listUnserved,
  waitFor,
} from "./wait-for.js";

export interface TrialOutcome extends Omit<TrialResult, "elapsedMs"> {
  /**
   * Whether the trial ran to its end and the database serves again, so that another trial can
   * follow.
   */
  readonly hasRecovered: boolean;
}

/** Runs one trial. Afterwards all faults are reverted, and the clients have stopped. */
export async function runTrial(run: Run, trial: Trial): Promise<TrialOutcome> {
  const { history, pacer, tracker, signal, observer, workload } = run;
  const { names, cast } = await assignRoles(run, trial);
  const mayEndEarly =
    run.plan.known.length === 0 || trial.steps.some((step) => step.isAfterRecovery);
  history.record("trial", {
    name: trial.name,
    family: trial.family,
    // A drawn fault may turn out to be impossible when its time comes.
    faults: mayEndEarly ? [] : listFaults([trial]).map(({ id }) => id),
    aims: trial.aims,
    cast,
    ...(trial.load !== undefined && { isFullSpeed: true }),
  });
  observer.phase("run", trial.name);

  // A fault can only lose data that exists, so by default one write comes before it.
  const { warmUpWrites = run.rate === 0 ? 0 : 1 } = trial;
  // If the trial fills the database, the keys of earlier trials replace up to half of its writes.
  const earlierKeys =
    trial.load === "fill" ? Math.min(tracker.keys.size, Math.floor(warmUpWrites / 2)) : 0;
  const warmWrites = tracker.succeeded.writes + warmUpWrites - earlierKeys;
  const fill = trial.load === "fill" ? workload.fill?.(run.parameters) : undefined;
  if (fill !== undefined) {
    const filling = startClients(run, fill, run.requestsAtOnce);
    await awaitWrites(run, warmWrites, filling.ended);
    await filling.stop();
  }

  const isPaced = (trial.load === undefined || fill !== undefined) && run.rate !== 0;
  pacer.setRate(isPaced ? run.rate : null, history.now(), true);
  const clients = startClients(run, pacer, trial.load === "max" ? run.requestsAtOnce : undefined);
  const endEarly = AbortSignal.any([signal, run.endTrials, clients.ended]);

  try {
    pacer.wantsWrites = trial.load === "max";
    if (fill === undefined) await awaitWrites(run, warmWrites, clients.ended);
    const missingWrites = Math.max(0, warmWrites - tracker.succeeded.writes);

    const steps = await runSteps(run, trial, names, endEarly);
    const failover =
      trial.measuresFailover && !endEarly.aborted ? recordFailover(run, trial, steps) : undefined;
    // Without a write nothing is tested, and the time of a short run may be over before a slow
    // database has acknowledged one.
    if (listFaults([trial]).length === 0 && run.prober !== null) {
      await awaitWrites(run, 1, clients.ended);
    }

    const isComplete = !endEarly.aborted;
    return {
      steps,
      failover,
      missingWrites,
      hasStalled: isComplete && !tracker.hasFailed && steps.length < trial.steps.length,
      hasRecovered: (await awaitRecovery(run, clients.ended)) && isComplete,
    };
  } finally {
    await clients.stop();
  }
}

/** The node of each role, or null if the faults name nodes and not roles. */
type Names = ReadonlyMap<string, string> | null;

/** So many writes show that the database has recovered from an outage. */
const RECOVERY_WRITES = 3;

/**
 * Runs the steps in order. The first always runs, so that a trial that is cut short has a result.
 */
async function runSteps(
  run: Run,
  trial: Trial,
  initialNames: Names,
  endEarly: AbortSignal,
): Promise<readonly StepResult[]> {
  const { tracker, pacer, history } = run;
  const runner = new StepRunner(run, endEarly);
  let names = initialNames;
  try {
    for (const [i, step] of trial.steps.entries()) {
      if (i > 0 && step.isAfterRecovery) {
        await runner.revert();
        // If the other nodes did not go on, each further outage would take its whole time too.
        const hasStalled = runner.results.some(
          ({ failoverMs, isOverdue }) => failoverMs === null && isOverdue,
        );
        const writes = tracker.succeeded.writes + RECOVERY_WRITES;
        if (hasStalled || tracker.hasFailed || !(await awaitWrites(run, writes, endEarly))) break;
        ({ names } = await assignRoles({ ...run, signal: endEarly }, trial));
      }
      if (i > 0 && endEarly.aborted) break;
      // Full speed is for the writes of the first step.
      if (i === 1 && trial.load === "max" && run.rate !== 0) {
        pacer.setRate(run.rate, history.now(), false);
      }

      // `restrictFault` leaves the word "leader" alone where it stands for whichever node leads
      // when the fault begins.
      const faults = step.faults.map((planned) => ({
        ...planned,
        fault: (names && restrictFault(planned.fault, names)) ?? planned.fault,
      }));
      await runner.run({ ...step, faults });
    }
  } finally {
    await runner.revert();
  }
  return runner.results;
}

/**
 * Records how long a failover takes, which is the time of the slowest step. A step that did not
 * lead to a write shows that the cluster needs the node that was away.
 */
function recordFailover(
  { history, observer }: Run,
  trial: Trial,
  steps: readonly StepResult[],
): Failover {
  const times = steps.flatMap(({ failoverMs }) => failoverMs ?? []);
  const waitedMs = trial.steps[0]!.faults[0]?.forMs ?? 0;
  const isStuck = steps.some(({ isOverdue }) => isOverdue);
  if (!isStuck && times.length === 0) {
    observer.warning(
      `the failover was not measured, because no node was taken away; the trials allow ${formatDuration(waitedMs)} for it`,
    );
    return { ms: waitedMs };
  }

  const failover = isStuck ? { ms: null, waitedMs } : { ms: Math.max(...times) };

  history.record("measured", failover);
  observer.learned({ failover });
  if (isStuck) {
    observer.note(
      `kvtest: no write succeeded for ${formatDuration(waitedMs)} while one node was away, so no trial waits for a failover. If that is intended, "campaign: { failoverMs: null }" in the definition saves this wait; a number of milliseconds says that it takes longer.`,
    );
  }
  return failover;
}

const LEADER_POLL_MS = 100;

/** Finds the nodes that have the roles of a trial now. */
async function assignRoles(
  run: Run,
  trial: Trial,
): Promise<{ names: Names } & Pick<TrialStart, "cast">> {
  if (trial.hasRoles !== true) return { names: null };
  const { nodes } = run.test;
  let foundLeader = null as string | null;
  const hasLeader = async (): Promise<boolean> => {
    foundLeader = await findLeader(run);
    return foundLeader !== null;
  };

  const patienceMs =
    run.system.leader === undefined ? chooseProgressPatience(run) : chooseRecoveryPatience(run);
  await waitFor(run, {
    what: "a leader",
    describe: () => countMissing(1, [`none of ${nodes.join(", ")} is known to lead`]),
    patienceMs: () => patienceMs,
    look: hasLeader,
    pauseMs: () => LEADER_POLL_MS,
  });
  noteLeader(run, foundLeader);

  const leader = foundLeader ?? run.baseline.leader ?? nodes[0]!;
  const inOrder = [leader, ...nodes.filter((node) => node !== leader)];
  const names = new Map(listRoles(nodes.length).map((role, i) => [role, inOrder[i]!]));
  const node = names.get(trial.subject ?? "");
  const isConfirmed = foundLeader !== null;
  return {
    names,
    cast:
      node === undefined ? { node: leader, role: "leader", isConfirmed } : { node, isConfirmed },
  };
}

/** The longest wait for further writes, once the first write of the run has been acknowledged. */
const WARM_UP_MAX_MS = 30_000;

/**
 * Waits until `count` writes of the run have been acknowledged, and resolves with whether they
 * were. The wait is limited, so a slow database gets its faults after fewer writes.
 */
async function awaitWrites(run: Run, count: number, clientsEnded: AbortSignal): Promise<boolean> {
  const signal = AbortSignal.any([run.signal, run.endTrials, clientsEnded]);
  // The first write may take as long as a recovery. The wait for later writes is capped, so that
  // it does not grow with the length of earlier faults.
  const choosePatience = (): number =>
    Math.min(
      chooseRecoveryPatience(run),
      run.tracker.succeeded.writes > 0 ? WARM_UP_MAX_MS : Infinity,
    );
  const { isDone } = await waitFor(
    { ...run, signal },
    {
      what: "acknowledged writes",
      describe: () => ({
        done: run.tracker.succeeded.writes,
        of: count,
        missing: listUnserved(run, [{ node: null, kind: ANY_UPDATE }]),
      }),
      patienceMs: choosePatience,
      look: () => run.tracker.succeeded.writes >= count,
    },
  );
  return isDone;
}

/**
 * Lets the clients send the operations of a generator. In the result, `ended` is aborted when the
 * generator has no more operations, and `stop` waits for the open ones and throws what went wrong.
 */
function startClients(
  { threads, history, time, startNs, signal, pacer }: Run,
  generator: Generator,
  openMax?: number,
) {
  const stopped = new AbortController();
  const ended = new AbortController();
  const options = {
    generator,
    threads,
    history,
    time,
    startNs,
    openMax,
    hasStandIns: generator === pacer,
  };
  const working = interpret({
    ...options,
    signal: AbortSignal.any([signal, stopped.signal]),
  }).finally(() => ended.abort());
  working.catch(() => undefined);
  return {
    ended: ended.signal,
    stop: (): Promise<void> => {
      stopped.abort();
      return working;
    },
  };
}
