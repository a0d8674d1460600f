/**
 * Runs a schedule against a system: injects every fault at its time, undoes it at its end, and
 * reverts everything at the end.
 *
 * Every begin event is followed by an end event with evidence of the fault's effect. However the
 * run ends, no link stays cut and no node stays stopped or down, or the result names it in
 * `broken`.
 */

import { once } from "node:events";
import { errorMessage } from "../checker/base/text.js";
import { findAbsentNodes } from "./absent-nodes.js";
import { nameFault, type TimedFault } from "./fault.js";
import { Injector, type InjectorOptions } from "./inject/injector.js";
import { stopsNodes } from "./schedule/draw-faults.js";
import type { FaultDetails, InjectionResult, System } from "./system.js";
import { REAL_TIME, type Time } from "./time.js";
import { sleepUntil } from "./timeout.js";

/**
 * Each fault has a begin and an end event. A fault that stops nodes, or an action, begins before
 * it acts.
 *
 * The `value` of a begin event says what is actually done, and has `after` if the fault followed
 * its event, and `interrupts` with the link of a catch-up that it ends. The `value` of an end event is `{ effective, evidence }`, plus `errors` if the undo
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

interface FaultRunnerOptions extends Omit<RunScheduleOptions, "schedule"> {
  /** The clock by which faults begin and end. Default: that of the injector. */
  readonly time?: Time;
  /** A fault whose time is over stays until this resolves, unless it is reverted. */
  readonly beforeEnd?: (id: string) => Promise<void>;
}

/** Runs faults that are given one by one. */
export interface FaultRunner {
  /** Resolves when the fault is reverted, which `reverting` can bring about early. */
  readonly run: (timed: TimedFault, reverting?: AbortSignal) => Promise<FaultOutcome>;
  /** Must follow when no fault runs any more. Throws what a callback has thrown. */
  readonly revertAll: () => Promise<Omit<ScheduleResult, "outcomes">>;
}

export function createFaultRunner(options: FaultRunnerOptions): FaultRunner {
  const faults = new RunningFaults(options);
  return {
    run: (timed, reverting) => faults.run(timed, reverting),
    revertAll: () => faults.revertAll(),
  };
}

/** What the faults of one schedule share, and the steps that each of them goes through. */
class RunningFaults {
  readonly #options: FaultRunnerOptions;
  readonly #time: Time;
  readonly #startMs: number;
  readonly #injector: Injector;
  readonly #stop = new AbortController();
  readonly #errors: string[] = [];
  readonly #thrown: unknown[] = [];
  readonly #waitingForWrite = new Set<AbortController>();
  /** The controller of each removal of a member is aborted when that fault is over. */
  readonly #removals = new Map<TimedFault, AbortController>();

  constructor(options: FaultRunnerOptions) {
    this.#options = options;
    this.#time = options.time ?? options.injector?.time ?? REAL_TIME;
    this.#startMs = options.startedAt ?? this.#time.nowMs();
    this.#injector = new Injector(options.system, options.injector);
    options.watchWrites?.(() => {
      for (const waiting of this.#waitingForWrite) waiting.abort();
    });
  }

  run(timed: TimedFault, reverting?: AbortSignal): Promise<FaultOutcome> {
    const signals = [this.#stop.signal, this.#options.signal, reverting];
    const ended = AbortSignal.any(signals.filter((one) => one !== undefined));
    if (timed.fault.f === "remove") this.#removals.set(timed, new AbortController());
    return this.#runSteps(timed, ended).finally(() => this.#removals.get(timed)?.abort());
  }

  async revertAll(): Promise<Omit<ScheduleResult, "outcomes">> {
    const broken = (await this.#injector.revertAll()).map(errorMessage);
    if (this.#thrown.length > 0) throw this.#thrown[0];
    return { errors: this.#errors, broken };
  }

  /** Waits until the fault is due, injects it, holds it, and reverts it. */
  async #runSteps(timed: TimedFault, ended: AbortSignal): Promise<FaultOutcome> {
    const { id, atMs, forMs, after, withinMs, fault } = timed;
    const time = this.#time;
    const dueMs = this.#startMs + atMs;
    const events = new FaultEvents(timed, (event) =>
      this.#guard(() => this.#options.onEvent(this.#noteInterruption(event))),
    );

    if (!(await sleepUntil(dueMs, ended, time))) {
      return events.notBegun("the run ended before the fault began");
    }
    if (this.#removals.size > 0 && stopsNodes(fault.f)) {
      const overdue = await this.#findOverdueRemoval(timed, ended);
      if (overdue !== null) {
        return events.reject(`skipped: the change of members ${overdue} has not ended`);
      }
    }

    if (after !== undefined) {
      const { isReported, what, missed, wait } = this.#findTrigger(after);
      if (!isReported) return events.reject(`unsupported: the system does not report ${what}`);
      events.hasFollowedTrigger = await wait(dueMs + (withinMs ?? Infinity), ended);
      if (ended.aborted) return events.notBegun(`${missed} before the run ended`);
    }

    const beganMs = after === undefined || withinMs !== undefined ? dueMs : time.nowMs();
    const injected = await this.#injector.inject(fault, (value) => events.begin(value));
    if (injected.kind !== "done") {
      if (injected.kind === "failed") this.#errors.push(`${id} ${events.f}: ${injected.why}`);
      return events.reject(`${injected.kind}: ${injected.why}`, injected.kind === "failed");
    }

    events.begin(injected.value);
    const onRevert = this.#guard(() =>
      this.#options.onHold?.(events.describeBegin(injected.value)),
    );
    const { beforeEnd } = this.#options;
    if ((await sleepUntil(beganMs + forMs, ended, time)) && beforeEnd !== undefined) {
      await Promise.race([once(ended, "abort"), beforeEnd(id)]);
    }

    this.#guard(() => onRevert?.());
    return await this.#revert(injected, events);
  }

  /** Adds to the begin event of a fault which catch-up it interrupts, if any. */
  #noteInterruption(event: ScheduleEvent): ScheduleEvent {
    const { f, phase, value } = event;
    if (phase !== "begin" || !this.#injector.holdsCatchUp) return event;

    const names = this.#options.system.targets.map(({ name }) => name);
    const absent = findAbsentNodes(f, value, names);
    if (absent === null || absent.how === "paused") return event;

    const interrupts = this.#injector.interruptCatchUp(absent.nodes);
    return interrupts === null ? event : { ...event, value: { ...value, interrupts } };
  }

  /** Undoes a fault, and ends it with the evidence of its effect. */
  async #revert(injected: InjectedFault, events: FaultEvents): Promise<FaultOutcome> {
    const { id, f } = events;
    const failed = await injected.undo().then(
      () => [],
      (error: unknown) => [errorMessage(error)],
    );
    this.#errors.push(...failed.map((message) => `${id} ${f}: ${message}`));

    const evidence = await injected.evidence().catch((error: unknown) => ({
      effective: false,
      evidence: `no evidence: ${errorMessage(error)}`,
    }));
    events.end({ ...evidence, ...(failed.length > 0 ? { errors: failed } : {}) });
    return { id, f, begun: true, ...evidence };
  }

  /** An error of a callback ends the schedule, and is thrown when everything is reverted. */
  #guard<T>(callback: () => T): T | undefined {
    try {
      return callback();
    } catch (error) {
      this.#thrown.push(error);
      this.#stop.abort();
      return undefined;
    }
  }

  /**
   * A database may take seconds to change its members. Nodes that go down meanwhile could leave it
   * without a majority for good, which the schedule did not ask for. Resolves with a removal that
   * should have ended before this fault, and has not by the time at which this fault would end.
   */
  async #findOverdueRemoval(
    { atMs, forMs }: TimedFault,
    ended: AbortSignal,
  ): Promise<string | null> {
    const untilMs = this.#startMs + (atMs + forMs);
    for (const [removal, { signal }] of this.#removals) {
      const overlapsByPlan = removal.atMs + removal.forMs > atMs || removal.atMs === atMs;
      if (overlapsByPlan || signal.aborted) continue;
      await sleepUntil(untilMs, AbortSignal.any([ended, signal]), this.#time);
      if (!signal.aborted) return removal.id;
    }
    return null;
  }

  #findTrigger(after: NonNullable<TimedFault["after"]>): Trigger {
    const { system, watchWrites } = this.#options;
    if (after === "write") {
      return {
        isReported: watchWrites !== undefined,
        what: "writes",
        missed: "no write was acknowledged",
        wait: (untilMs, ended) => this.#waitForWrite(untilMs, ended),
      };
    }
    if (after === "catch-up") {
      return {
        isReported: system.network?.holdCatchUp !== undefined,
        what: "catch-ups",
        missed: "no delay held a catch-up",
        wait: (untilMs, ended) => this.#waitForCatchUp(untilMs, ended),
      };
    }
    return {
      isReported: system.leader !== undefined,
      what: "its leader",
      missed: "the leader did not change",
      wait: (untilMs, ended) => waitForNewLeader(system, untilMs, ended, this.#time),
    };
  }

  async #waitForCatchUp(untilMs: number, ended: AbortSignal): Promise<boolean> {
    const time = this.#time;
    while (!this.#injector.holdsCatchUp && time.nowMs() < untilMs && !ended.aborted) {
      await sleepUntil(time.nowMs() + POLL_INTERVAL_MS, ended, time);
    }
    return this.#injector.holdsCatchUp;
  }

  async #waitForWrite(untilMs: number, ended: AbortSignal): Promise<boolean> {
    const written = new AbortController();
    this.#waitingForWrite.add(written);
    await sleepUntil(untilMs, AbortSignal.any([ended, written.signal]), this.#time);
    this.#waitingForWrite.delete(written);
    return written.signal.aborted;
  }
}

type InjectedFault = Extract<InjectionResult, { kind: "done" }>;

/** An event that a fault waits for. */
interface Trigger {
  /** Whether the system reports such events. `what` names what it would have to report. */
  readonly isReported: boolean;
  readonly what: string;
  /** Says that the event did not happen. */
  readonly missed: string;
  /** Resolves with whether the event happened in time. */
  readonly wait: (untilMs: number, ended: AbortSignal) => Promise<boolean>;
}

/** Emits the begin event of one fault at most once, and then its end event. */
class FaultEvents {
  readonly id: string;
  readonly f: string;
  /** Whether the event that the fault waited for has happened. */
  hasFollowedTrigger = false;
  readonly #after: TimedFault["after"];
  readonly #emit: (event: ScheduleEvent) => void;
  #hasBegun = false;

  constructor({ id, fault, after }: TimedFault, emit: (event: ScheduleEvent) => void) {
    this.id = id;
    this.f = nameFault(fault);
    this.#after = after;
    this.#emit = emit;
  }

  describeBegin(value: FaultDetails): ScheduleEvent {
    const after = this.hasFollowedTrigger ? this.#after : undefined;
    return { id: this.id, f: this.f, phase: "begin", value: { ...value, ...(after && { after }) } };
  }

  begin(value: FaultDetails): void {
    if (!this.#hasBegun) this.#emit(this.describeBegin(value));
    this.#hasBegun = true;
  }

  end(value: FaultDetails): void {
    this.#emit({ id: this.id, f: this.f, phase: "end", value });
  }

  /** Gives a fault that cannot be injected its two events. */
  reject(why: string, mayHaveChanged = false): FaultOutcome {
    const isLate = this.#hasBegun && !mayHaveChanged;
    this.begin({ nothing: why });
    this.end({ effective: false, evidence: why, ...(isLate && { nothing: why }) });
    return this.notBegun(why);
  }

  notBegun(evidence: string): FaultOutcome {
    return { id: this.id, f: this.f, begun: false, effective: false, evidence };
  }
}

/** Interval between two looks for a new leader, or for a catch-up. */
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
