/**
 * Runs one trial: gives its roles to nodes, warms up, runs its steps while the clients work, and
 * waits for the recovery.
 */

import type { TrialStart } from "../../checker/run/run-record.js";
import { restrictFault } from "../../nemesis/schedule/restrict-fault.js";
import {
  changeFaults,
  listFaults,
  listRoles,
  type StepResult,
  type Trial,
  type TrialResult,
} from "../core/trial.js";
import type { Generator } from "../workload/generator.js";
import { findLeader } from "./find-leader.js";
import { interpret } from "./interpreter.js";
import { awaitRecovery } from "./recovery.js";
import type { Run } from "./run-context.js";
import { runStep } from "./run-step.js";
import { chooseProgressPatience, chooseRecoveryPatience, waitFor } from "./wait-for.js";

export interface TrialOutcome extends Omit<TrialResult, "elapsedMs"> {
  /**
   * Whether the trial ran to its end and the database serves again, so that another trial can
   * follow.
   */
  readonly hasRecovered: boolean;
}

/** Afterwards all faults are reverted, and the clients have stopped. */
export async function runTrial(run: Run, planned: Trial): Promise<TrialOutcome> {
  const { history, pacer, tracker, signal, observer, workload } = run;
  const { trial, cast } = await assignRoles(run, planned);
  history.record("trial", {
    name: trial.name,
    ...(trial.family !== undefined && { family: trial.family }),
    // A drawn fault may turn out to be impossible when its time comes.
    faults: run.plan.known.length === 0 ? [] : listFaults([trial]).map(({ id }) => id),
    ...(cast && { cast }),
    ...(trial.load !== undefined && { isFullSpeed: true }),
  });
  observer.phase("run", trial.name);
  const warmWrites = tracker.succeeded.writes + (trial.warmUpWrites ?? Number(run.rate !== 0));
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
  const steps: StepResult[] = [];
  try {
    pacer.wantsWrites = trial.load === "max";
    if (fill === undefined) await awaitWrites(run, warmWrites, clients.ended);
    const missingWrites = Math.max(0, warmWrites - tracker.succeeded.writes);
    for (const step of trial.steps) {
      if (steps.length === 0 || !endEarly.aborted) steps.push(await runStep(run, step, endEarly));
    }
    // Without a write nothing is tested, and the time of a short run may be over before a slow
    // database has acknowledged one.
    if (listFaults([trial]).length === 0 && run.prober !== null) {
      await awaitWrites(run, 1, clients.ended);
    }
    const isComplete = !endEarly.aborted;
    return {
      steps,
      missingWrites,
      hasRecovered: (await awaitRecovery(run, clients.ended)) && isComplete,
    };
  } finally {
    await clients.stop();
  }
}

/** Replaces the roles in the faults of a trial by the nodes that have them now. */
async function assignRoles(
  run: Run,
  trial: Trial,
): Promise<{ trial: Trial } & Pick<TrialStart, "cast">> {
  if (trial.hasRoles !== true) return { trial };
  const { nodes } = run.test;
  let found = null as string | null;
  const patienceMs =
    run.system.leader === undefined ? chooseProgressPatience(run) : chooseRecoveryPatience(run);
  await waitFor(
    run,
    () => patienceMs,
    async () => (found = await findLeader(run)) !== null,
    () => 100,
  );
  const leader = found ?? run.baseline.leader ?? nodes[0]!;
  const inOrder = [leader, ...nodes.filter((node) => node !== leader)];
  const names = new Map(listRoles(nodes.length).map((role, i) => [role, inOrder[i]!]));
  // `restrictFault` leaves the word "leader" alone where it stands for whichever node leads when
  // the fault begins.
  const assigned = changeFaults(trial, (one) => ({
    ...one,
    fault: restrictFault(one.fault, names) ?? one.fault,
  }));
  const node = names.get(trial.subject ?? "");
  const isConfirmed = found !== null;
  return {
    trial: assigned,
    cast:
      node === undefined ? { node: leader, role: "leader", isConfirmed } : { node, isConfirmed },
  };
}

const WARM_UP_MAX_MS = 30_000;

/**
 * Waits until so many writes of the run have been acknowledged. A slow database gets its faults
 * after fewer.
 */
async function awaitWrites(run: Run, count: number, clientsEnded: AbortSignal): Promise<void> {
  const signal = AbortSignal.any([run.signal, run.endTrials, clientsEnded]);
  // The first write may take as long as a recovery. The others are not worth more time because an
  // earlier fault was long.
  const choosePatience = (): number =>
    Math.min(
      chooseRecoveryPatience(run),
      run.tracker.succeeded.writes > 0 ? WARM_UP_MAX_MS : Infinity,
    );
  await waitFor({ ...run, signal }, choosePatience, () => run.tracker.succeeded.writes >= count);
}

/**
 * `ended` is aborted when the generator has no more operations. `stop` waits for the open ones, and
 * throws what went wrong.
 */
function startClients(
  { threads, history, time, startNs, signal }: Run,
  generator: Generator,
  openMax?: number,
) {
  const stopped = new AbortController();
  const ended = new AbortController();
  const options = { generator, threads, history, time, startNs, openMax };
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
