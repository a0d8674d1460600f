/** Injects and reverts the faults of one trial, and records them and their outages. */

import { difference, takeWhile } from "es-toolkit";
import { findAbsentNodes } from "../../nemesis/absent-nodes.js";
import { type Fault, listClients, nameFault, type TimedFault } from "../../nemesis/fault.js";
import {
  createFaultRunner,
  type FaultRunner,
  type ScheduleEvent,
} from "../../nemesis/run-schedule.js";
import { numberOfClient } from "../../nemesis/system.js";
import { awaitKnownRepair, noteChange } from "./changed-nodes.js";
import { findLeader } from "./find-leader.js";
import { LatePowerFailures } from "./late-power-failures.js";
import { isHealthy } from "./recovery.js";
import type { Run } from "./run-context.js";
import { findStartLimit } from "./wait-for.js";

interface RunningFault extends TimedFault {
  readonly reverting: AbortController;
  /** Resolves when the fault is over. */
  readonly ended: Promise<unknown>;
  /** Called when the fault is in effect. */
  readonly onHold: () => void;
}

export class TrialFaults {
  /** The faults that took effect. */
  readonly effective: Fault[] = [];
  readonly #run: Run;
  readonly #runner: FaultRunner;
  readonly #running = new Set<RunningFault>();
  /** The faults since all were last reverted. */
  #injected: TimedFault[] = [];
  /** By the id of a fault whose nodes come and go: what to call at its end. */
  readonly #onEnd = new Map<string, (() => void) | undefined>();
  #triggerFaults = (): void => undefined;
  readonly #powerFailures = new LatePowerFailures();
  /** The ids of the faults that have begun too late to count. */
  readonly #late = new Set<string>();

  /**
   * All faults end when the signal of `run` is aborted. `comesAgain` says whether the action of this
   * name is still to be tried at another node or time.
   */
  constructor(run: Run, comesAgain: (action: string) => boolean) {
    this.#run = run;
    this.#runner = createFaultRunner({
      // If the database does not report its leader, a fault finds it in the same way as a trial.
      system: { leader: () => findLeader(run), ...run.system },
      injector: {
        journal: run.journal,
        time: run.cluster.time,
        // Starting a node is the slowest thing that a fault does.
        operationTimeoutMs: findStartLimit(run),
        acceptsRefusal: async (name) =>
          (comesAgain(name) || run.changes.succeeded.has(name)) &&
          [...this.#running].every(({ fault }) => fault.f === "action") &&
          isHealthy(run),
        awaitEarlierActions: (name, node) => this.#awaitEarlierActions(name, node),
      },
      time: run.time,
      beforeEnd: run.hold && ((id) => run.hold!.beforeEnd(id)),
      signal: run.signal,
      startedAt: 0,
      watchWrites: (trigger) => (this.#triggerFaults = trigger),
      onEvent: (event) => this.#record(event),
      onHold: (begin) => this.#hold(begin),
    });
    run.hold?.follow(this);
  }

  /**
   * Begins a fault, whose `atMs` is on the clock of the run. Resolves when it is in effect, or has
   * turned out to be impossible.
   */
  inject(timed: TimedFault): Promise<void> {
    this.#injected.push(timed);
    return new Promise((onHold) => {
      const reverting = new AbortController();
      const ended = this.#runner.run(timed, reverting.signal).finally(() => {
        this.#running.delete(running);
        onHold();
      });
      const running: RunningFault = { ...timed, reverting, ended, onHold };
      this.#running.add(running);
    });
  }

  /** As in `InjectorOptions`. Even a trial whose time is over must not empty two nodes at once. */
  async #awaitEarlierActions(name: string, node: string): Promise<boolean> {
    const { system, interruption } = this.#run;
    const hasUndo = ({ fault }: RunningFault): boolean =>
      fault.f === "action" && system.actions?.[fault.name]?.undo !== undefined;
    const isOwn = ({ fault }: RunningFault): boolean =>
      nameFault(fault) === name && "who" in fault && [node, "leader"].includes(String(fault.who));

    const earlier = takeWhile([...this.#running].filter(hasUndo), (one) => !isOwn(one));
    await Promise.all(earlier.map(({ ended }) => ended));
    return awaitKnownRepair({ ...this.#run, signal: interruption });
  }

  /** Whether no fault is in effect, or on its way. */
  get isCalm(): boolean {
    return this.#running.size === 0;
  }

  /**
   * Whether the fault hits a node that is still coming back from an earlier one. That is no obstacle
   * while a delay waits for its catch-up.
   */
  hitsReturningNode(fault: Fault): boolean {
    const catchingUp = [...this.#running].flatMap(({ fault: one }) =>
      one.f === "delay" && one.catchUpBytes !== undefined ? one.links.map(({ to }) => to) : [],
    );
    const listNodes = (one: Fault): readonly string[] =>
      "who" in one && one.who !== "leader" ? difference(one.who, catchingUp) : [];
    return [...this.#running]
      .filter((one) => one.reverting.signal.aborted && one.fault.f !== "action")
      .some((earlier) => listNodes(earlier.fault).some((node) => listNodes(fault).includes(node)));
  }

  /**
   * Reverts the fault with this id, or "all". A fault that was to end by now may be late, because
   * the machine is busy. It is left to end by itself, so that it is not skipped.
   */
  async revert(id: string): Promise<void> {
    const chosen = [...this.#running].filter((fault) => id === "all" || fault.id === id);
    for (const { atMs, forMs, after, withinMs, reverting } of chosen) {
      const hasPlannedEnd = after === undefined || withinMs !== undefined;
      if (!hasPlannedEnd || atMs + forMs > this.#run.time.nowMs()) reverting.abort();
    }

    await Promise.all(chosen.map(({ ended }) => ended));
    if (id !== "all") return;

    this.#injected = [];
    await this.#runner.revertAll();
  }

  /** Reverts the fault with this id now, whatever was planned for it. */
  async end(id: string): Promise<undefined> {
    const chosen = [...this.#running].filter((fault) => fault.id === id);
    for (const { reverting } of chosen) reverting.abort();
    await Promise.all(chosen.map(({ ended }) => ended));
  }

  /**
   * Begins the faults that wait for an acknowledged write. With a slow disk, a crash is meant to
   * follow a write that was too quick to have reached the disk. A correct database has no such
   * write, so a fault that waits without a time limit accepts any write.
   */
  noteWrite(tookMs: number): void {
    const faults = this.#injected;
    const acceptsAny = faults.some(
      ({ after, withinMs }) => after && after !== "catch-up" && withinMs === undefined,
    );
    const mayBeOnDisk = faults.some(
      ({ fault }) =>
        fault.f === "disk" && fault.failure.kind === "slow" && tookMs >= fault.failure.delayMs,
    );
    if (acceptsAny || !mayBeOnDisk) this.#triggerFaults();

    const running = [...this.#running].map(({ fault }) => fault);
    this.#powerFailures.noteWrite(this.#run.time.nowMs(), running);
  }

  #record(event: ScheduleEvent): void {
    const { id, phase, value } = event;
    const { fault } = this.#injected.findLast((one) => one.id === id)!;
    const isLate = phase === "begin" && this.#powerFailures.isLate(this.#run.time.nowMs(), fault);
    if (isLate) this.#late.add(id);
    const counts = phase === "end" && !this.#late.delete(id);
    if (counts && value["effective"] === true) this.effective.push(fault);

    this.#noteComingAndGoing(event);

    const clients = listClients(fault).map(numberOfClient);
    const hitsClients = phase === "begin" && clients.length > 0;
    const unrepaired = noteChange(this.#run, fault, event);
    const more = { ...(hitsClients && { clients }), ...(unrepaired.length > 0 && { unrepaired }) };
    this.#run.history.fault({ ...event, value: { ...value, ...more } });
    this.#run.observer.fault(event);
  }

  /** Nodes that restart or pause again and again have no outage, but may be silent at any time. */
  #noteComingAndGoing({ id, f, phase, value }: ScheduleEvent): void {
    if (phase === "end") return this.#onEnd.get(id)?.();

    const absent = findAbsentNodes(f, value, this.#run.test.nodes);
    if (absent?.how === "restarting" || (absent?.how === "paused" && "flap" in value)) {
      this.#onEnd.set(id, this.#run.clients.noteOutage?.(absent));
    }
  }

  /** Called when a fault is in effect. Returns the function to call just before it is reverted. */
  #hold({ id: fault, f, value }: ScheduleEvent): () => void {
    const { history, test, clients } = this.#run;
    const { how, nodes = [] } = findAbsentNodes(f, value, test.nodes) ?? {};
    for (const running of this.#running) if (running.id === fault) running.onHold();

    // A node that comes and goes while the fault lasts may serve in between.
    const isOutage = how !== undefined && how !== "restarting" && !("flap" in value);
    if (isOutage) {
      history.record("away", { fault, nodes, how, isAfterWrite: value["after"] === "write" });
    }
    const endOutage = isOutage ? clients.noteOutage?.({ how, nodes }) : undefined;

    return () => {
      endOutage?.();
      if (isOutage) history.record("back", { fault });
    };
  }
}
