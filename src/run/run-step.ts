/** Runs one step of a trial: injects its faults, holds them, and reverts them. */

import { listClients } from "../../nemesis/fault.js";
import { runSchedule, type ScheduleEvent } from "../../nemesis/run-schedule.js";
import { type FaultDetails, numberOfClient } from "../../nemesis/system.js";
import { sleepUntil } from "../../nemesis/timeout.js";
import type { Step, StepResult } from "../core/trial.js";
import type { Run } from "./run-context.js";
import { waitFor } from "./wait-for.js";

/**
 * The first writes after the beginning of a fault may still have got past it, so a failover needs
 * more than one.
 */
const FAILOVER_WRITES = 3;

/**
 * Resolves when the time of the step is over, or its `until` has happened, and its faults are
 * reverted.
 */
export async function runStep(run: Run, step: Step, endEarly: AbortSignal): Promise<StepResult> {
  const { test, system, journal, time, history, tracker, threads, pacer } = run;
  const { faults, forMs, until, timeoutMs, quietFromMs, waitingClients = [] } = step;
  const reverting = new AbortController();
  const failed = new AbortController();
  const enough = new AbortController();
  const asksLeader = until === "failover" && system.leader !== undefined;
  const startMs = time.nowMs();
  const effective: string[] = [];
  let beganNs = null as number | null;
  let writesLeft = Infinity;
  if (until !== undefined && !asksLeader) {
    writesLeft = typeof until === "string" ? FAILOVER_WRITES : until;
  }

  // Once the node is back, a write that succeeds shows no failover.
  const countsUntilMs =
    typeof until === "string"
      ? startMs + Math.max(...faults.map((one) => one.atMs + one.forMs))
      : Infinity;
  const impatientFromMs = startMs + (faults[0]?.atMs ?? 0) - (timeoutMs ?? 0);
  if (timeoutMs !== undefined || waitingClients.length > 0) {
    threads.chooseTimeout = (thread) => {
      if (waitingClients.includes(thread)) {
        return Math.max(0, startMs + forMs - time.nowMs()) + test.timeoutMs;
      }
      return time.nowMs() >= impatientFromMs ? timeoutMs : undefined;
    };
  }
  pacer.wantsWrites = typeof until === "number";
  const endNs = history.now() + forMs * 1e6;
  const rest = (): void => {
    history.record("quiet", null);
    pacer.rest(history.now(), endNs);
  };
  const cancelRest = quietFromMs === undefined ? null : time.after(quietFromMs, rest);
  const quickMs = limitTriggerLatency(faults);
  const injection = runSchedule({
    schedule: faults,
    system,
    injector: { journal, time },
    signal: reverting.signal,
    watchWrites(onWrite) {
      tracker.onWrite = (invocation) => {
        if (history.now() - invocation.time < quickMs * 1e6) onWrite();
        const counts =
          beganNs !== null && invocation.time >= beganNs && time.nowMs() < countsUntilMs;
        if (counts && --writesLeft === 0) enough.abort();
      };
    },
    onEvent(event) {
      if (beganNs === null && asksLeader) {
        void awaitOtherLeader(run, event.value, reverting.signal, enough);
      }
      beganNs ??= history.now();
      if (event.phase === "end" && event.value["effective"] === true) effective.push(event.f);
      recordFault(run, step, event);
    },
  });
  injection.catch(() => failed.abort());
  const ended = AbortSignal.any([endEarly, failed.signal, enough.signal]);
  const isTimeOver = await sleepUntil(startMs + forMs, ended, time);
  // A fault that was to end by now is late, because it waited for a write or the machine is busy.
  // It gets its whole time.
  if (isTimeOver && faults.every(isBoundedBy(forMs))) {
    await Promise.race([
      injection,
      sleepUntil(time.nowMs() + forMs, AbortSignal.any([ended, reverting.signal]), time),
    ]);
  }
  const isEnough = enough.signal.aborted;
  const missingWrites = typeof until === "number" && !isEnough ? writesLeft : 0;
  const tookMs = Math.ceil(time.nowMs() - startMs) + 1;
  const sinceBeganMs = Math.ceil((history.now() - (beganNs ?? 0)) / 1e6);
  threads.chooseTimeout = null;
  // Reads are needed again when the nodes come back.
  pacer.wantsWrites = false;
  cancelRest?.();
  reverting.abort();
  await injection;
  const isMeasured = typeof until === "string" && effective.length > 0 && !endEarly.aborted;
  const failoverMs = isMeasured && isEnough ? sinceBeganMs : null;
  if (isMeasured) history.record("failover", { ms: failoverMs });
  return {
    forMs: isEnough ? Math.min(forMs, tookMs) : forMs,
    failoverMs,
    missingWrites,
    effective,
  };
}

/**
 * How quick a write must be to trigger a fault. One that took as long as a slow disk may have
 * reached it, and a crash is meant for one that cannot have. A correct database has no such write,
 * so a fault that waits without a limit takes any.
 */
function limitTriggerLatency(faults: Step["faults"]): number {
  if (faults.some(({ after, withinMs }) => after === "write" && withinMs === undefined)) {
    return Infinity;
  }
  return Math.min(
    ...faults.flatMap(({ fault }) =>
      fault.f === "disk" && fault.failure.kind === "slow" ? fault.failure.delayMs : [],
    ),
  );
}

/**
 * Whether a fault is planned to end within this time. One that waits for an event without a limit
 * is not.
 */
const isBoundedBy =
  (stepMs: number) =>
  ({ atMs, forMs, after, withinMs }: Step["faults"][number]): boolean =>
    atMs + forMs <= stepMs && (after === undefined || withinMs !== undefined);

function recordFault({ history, observer }: Run, { faults }: Step, event: ScheduleEvent): void {
  const clients = faults
    .flatMap(({ id, fault }) => (id === event.id ? listClients(fault) : []))
    .map(numberOfClient);
  const hitsClients = event.phase === "begin" && clients.length > 0;
  history.fault(hitsClients ? { ...event, value: { ...event.value, clients } } : event);
  observer.fault(event);
}

/**
 * Aborts `found` when a node leads that the fault has not hit. `fault`: the value of its begin
 * event.
 */
async function awaitOtherLeader(
  { system, time }: Run,
  fault: FaultDetails,
  signal: AbortSignal,
  found: AbortController,
): Promise<void> {
  const hit: readonly unknown[] = [fault["leader"], fault["nodes"]].flat();
  const hasOtherLeader = async (): Promise<boolean> => {
    const leader = (await system.leader?.().catch(() => null)) ?? null;
    return leader !== null && !hit.includes(leader);
  };
  // A fault that did nothing causes no failover, so there is nothing to wait for.
  if (
    "nothing" in fault ||
    (await waitFor({ time, signal }, () => Infinity, hasOtherLeader)).isDone
  ) {
    found.abort();
  }
}
