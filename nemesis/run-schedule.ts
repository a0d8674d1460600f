/**
 * Runs a schedule against a system: injects every fault at its time, undoes it at its end, and
 * reverts everything at the end.
 *
 * Every begin event is followed by an end event with evidence of the fault's effect. However the
 * run ends, no link stays cut and no node stays stopped or down, or the result names it in
 * `broken`.
 */

import { errorMessage } from "../checker/base/text.js";
import { nameFault, type TimedFault } from "./fault.js";
import { Injector, type InjectorOptions } from "./inject/injector.js";
import { stopsNodes } from "./schedule/draw-faults.js";
import type { FaultDetails, System } from "./system.js";
import { REAL_TIME, type Time } from "./time.js";
import { sleepUntil } from "./timeout.js";

/**
 * Each fault has a begin and an end event. A fault that stops nodes, or an action, begins before
 * it acts.
 *
 * The `value` of a begin event says what is actually done, and has `after` if the fault followed
 * its event. The `value` of an end event is `{ effective, evidence }`, plus `errors` if the undo
 * failed.
 *
 * `nothing` in the value says why a fault was not done. It is in the begin event, or in the end
 * event if that turned out later, as for damage that finds no file.
 */
export interface ScheduleEvent {
  /** Id of the scheduled fault. */
  readonly id: string;
  readonly f: string;
  readonly phase: "begin" | "end";
  readonly value: FaultDetails;
}

/** The faults, and the system that they are injected into. */
export interface RunScheduleOptions {
  readonly schedule: readonly TimedFault[];
  readonly system: System;
  /**
   * Called for every event in order of time. If it throws, the schedule ends and everything is
   * reverted.
   */
  readonly onEvent: (event: ScheduleEvent) => void;
  /**
   * Registers the function that must be called whenever a write is acknowledged. Needed for faults
   * with `after: "write"`.
   */
  readonly watchWrites?: (onWrite: () => void) => void;
  /** Aborting ends all active faults immediately and starts no more. */
  readonly signal?: AbortSignal;
  /** Start of the schedule on the clock of `injector.time`. Default: now. */
  readonly startedAt?: number;
  readonly injector?: InjectorOptions;
  /**
   * Called when a fault is fully in effect. The function that it returns is called just before the
   * fault is reverted.
   */
  readonly onHold?: (begin: ScheduleEvent) => () => void;
}

/** Result of one scheduled fault. */
export interface FaultOutcome {
  readonly id: string;
  readonly f: string;
  /**
   * False if the fault was never injected, because the run ended before or injection was
   * impossible.
   */
  readonly begun: boolean;
  readonly effective: boolean;
  readonly evidence: string;
}

/** What happened to each fault. */
export interface ScheduleResult {
  /** One per scheduled fault, in schedule order. */
  readonly outcomes: readonly FaultOutcome[];
  /** Every failed undo, even if a later attempt succeeded. */
  readonly errors: readonly string[];
  /** What could not be reverted. If it is empty, the system is back to normal. */
  readonly broken: readonly string[];
}

/**
 * Injects each fault at its time, and reverts it. Resolves when all are reverted; what could not be
 * reverted is listed in `broken`.
 *
 * @throws the error that `onEvent` threw, after everything is reverted
 * @example
 * const fault = { f: "kill", who: ["n1"] } as const;
 * await runSchedule({ system: { targets }, schedule: [{ id: "f1", atMs: 0, forMs: 500, fault }] });
 */
export async function runSchedule(options: RunScheduleOptions): Promise<ScheduleResult> {
  const { run, revertAll } = createFaultRunner(options);
  const outcomes = await Promise.all(options.schedule.map((timed) => run(timed)));
  return { outcomes, ...(await revertAll()) };
}

/**
 * Runs faults that are given one by one. In the result, `run` resolves when its fault is reverted,
 * which its signal can bring about early. `revertAll` must follow when no fault runs any more, and
 * throws what a callback has thrown.
 */
export function createFaultRunner(options: Omit<RunScheduleOptions, "schedule">) {
  const { system } = options;
  const time = options.injector?.time ?? REAL_TIME;
  const startMs = options.startedAt ?? time.nowMs();
  const injector = new Injector(system, options.injector);
  const stop = new AbortController();
  const errors: string[] = [];
  const thrown: unknown[] = [];

  // An error of a callback ends the schedule, and is thrown when everything is reverted.
  const guard = <T>(callback: () => T): T | undefined => {
    try {
      return callback();
    } catch (error) {
      thrown.push(error);
      stop.abort();
      return undefined;
    }
  };
  const emit = (event: ScheduleEvent): void => guard(() => options.onEvent(event));

  const waitingForWrite = new Set<AbortController>();
  options.watchWrites?.(() => {
    for (const waiting of waitingForWrite) waiting.abort();
  });

  /** Resolves with false if no write was acknowledged in time. */
  const waitForWrite = async (untilMs: number, ended: AbortSignal): Promise<boolean> => {
    const written = new AbortController();
    waitingForWrite.add(written);
    await sleepUntil(untilMs, AbortSignal.any([ended, written.signal]), time);
    waitingForWrite.delete(written);
    return written.signal.aborted;
  };

  // The controller of each removal of a member is aborted when that fault is over.
  const removals = new Map<TimedFault, AbortController>();

  /**
   * A database may take seconds to change its members. Nodes that go down meanwhile could leave it
   * without a majority for good, which the schedule did not ask for. Resolves with a removal that
   * should have ended before `atMs`, and has not by `untilMs`.
   */
  const findOverdueRemoval = async (
    atMs: number,
    untilMs: number,
    ended: AbortSignal,
  ): Promise<string | null> => {
    for (const [removal, { signal }] of removals) {
      const overlapsByPlan = removal.atMs + removal.forMs > atMs || removal.atMs === atMs;
      if (overlapsByPlan || signal.aborted) continue;
      await sleepUntil(startMs + untilMs, AbortSignal.any([ended, signal]), time);
      if (!signal.aborted) return removal.id;
    }
    return null;
  };

  const run = async (timed: TimedFault, ended: AbortSignal): Promise<FaultOutcome> => {
    const { id, atMs, forMs, after, withinMs, fault } = timed;
    const f = nameFault(fault);
    const notBegun = (evidence: string): FaultOutcome => ({
      id,
      f,
      begun: false,
      effective: false,
      evidence,
    });

    let hasBegun = false;
    let hasFollowed = false;
    const describeBegin = (value: FaultDetails): ScheduleEvent => ({
      id,
      f,
      phase: "begin",
      value: { ...value, ...(hasFollowed && after && { after }) },
    });
    const begin = (value: FaultDetails): void => {
      if (!hasBegun) emit(describeBegin(value));
      hasBegun = true;
    };

    // Gives a fault that cannot be injected its two events.
    const reject = (why: string, mayHaveChanged = false): FaultOutcome => {
      const isLate = hasBegun && !mayHaveChanged;
      begin({ nothing: why });
      emit({
        id,
        f,
        phase: "end",
        value: { effective: false, evidence: why, ...(isLate && { nothing: why }) },
      });
      return notBegun(why);
    };

    if (!(await sleepUntil(startMs + atMs, ended, time))) {
      return notBegun("the run ended before the fault began");
    }
    if (removals.size > 0 && stopsNodes(fault.f)) {
      const overdue = await findOverdueRemoval(atMs, atMs + forMs, ended);
      if (overdue !== null) {
        return reject(`skipped: the change of members ${overdue} has not ended`);
      }
    }

    if (after !== undefined) {
      const { isReported, what, missed } = {
        election: {
          isReported: system.leader !== undefined,
          what: "its leader",
          missed: "the leader did not change",
        },
        write: {
          isReported: options.watchWrites !== undefined,
          what: "writes",
          missed: "no write was acknowledged",
        },
      }[after];
      if (!isReported) return reject(`unsupported: the system does not report ${what}`);
      const untilMs = startMs + atMs + (withinMs ?? Infinity);
      hasFollowed = await (after === "write"
        ? waitForWrite(untilMs, ended)
        : waitForNewLeader(system, untilMs, ended, time));
      if (ended.aborted) return notBegun(`${missed} before the run ended`);
    }

    const beganMs = after === undefined || withinMs !== undefined ? startMs + atMs : time.nowMs();
    const injected = await injector.inject(fault, begin);
    if (injected.kind !== "done") {
      if (injected.kind === "failed") errors.push(`${id} ${f}: ${injected.why}`);
      return reject(`${injected.kind}: ${injected.why}`, injected.kind === "failed");
    }

    begin(injected.value);
    const onRevert = guard(() => options.onHold?.(describeBegin(injected.value)));
    await sleepUntil(beganMs + forMs, ended, time);

    guard(() => onRevert?.());
    const failed = await injected.undo().then(
      () => [],
      (error: unknown) => [errorMessage(error)],
    );
    errors.push(...failed.map((message) => `${id} ${f}: ${message}`));
    const evidence = await injected.evidence().catch((error: unknown) => ({
      effective: false,
      evidence: `no evidence: ${errorMessage(error)}`,
    }));
    emit({
      id,
      f,
      phase: "end",
      value: { ...evidence, ...(failed.length > 0 ? { errors: failed } : {}) },
    });
    return { id, f, begun: true, ...evidence };
  };

  return {
    run: (timed: TimedFault, reverting?: AbortSignal): Promise<FaultOutcome> => {
      const signals = [stop.signal, options.signal, reverting].filter((one) => one !== undefined);
      if (timed.fault.f === "remove") removals.set(timed, new AbortController());
      return run(timed, AbortSignal.any(signals)).finally(() => removals.get(timed)?.abort());
    },
    revertAll: async (): Promise<Omit<ScheduleResult, "outcomes">> => {
      const broken = (await injector.revertAll()).map(errorMessage);
      if (thrown.length > 0) throw thrown[0];
      return { errors, broken };
    },
  };
}

/** Interval between two queries for the leader. */
const POLL_INTERVAL_MS = 20;

/**
 * Resolves with true when the leader has changed, and with false if the time was over or the signal
 * aborted first.
 */
async function waitForNewLeader(
  system: System,
  untilMs: number,
  ended: AbortSignal,
  time: Time,
): Promise<boolean> {
  const readLeader = async (): Promise<string | null> =>
    (await system.leader?.().catch(() => null)) ?? null;
  let before = await readLeader();
  while (
    time.nowMs() < untilMs &&
    (await sleepUntil(time.nowMs() + POLL_INTERVAL_MS, ended, time))
  ) {
    const now = await readLeader();
    if (before !== null && now !== null && now !== before) return true;
    // The leader was unknown at first: compare with the first one that is reported.
    before ??= now;
  }
  return false;
}
