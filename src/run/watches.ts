/**
 * Records what happens beside the trials: nodes that exit, changes of the leader, and trouble with
 * the machine.
 */

import { availableParallelism } from "node:os";
import { sumBy } from "es-toolkit";
import { errorMessage } from "../../checker/base/text.js";
import { readCause } from "../../checker/run/exit-cause.js";
import { TICK_MS } from "../../checker/run/machine.js";
import type { NodeExit } from "../../checker/run/run-record.js";
import { type ProcessorTimes, readProcessorTimes } from "../../nemesis/host/processes.js";
import { sleepUntil } from "../../nemesis/timeout.js";
import { READ_ONLY, READ_ONLY_ADVICE } from "../cluster/node-files.js";
import { RUN_FILES } from "../result/directory/files.js";
import { describeFullDisk, isDiskFull } from "../result/directory/full-disk.js";
import { savePrograms } from "../result/directory/programs.js";
import { noteLeader, reportsLeader } from "./find-leader.js";
import type { ConnectedRun, Run } from "./run-context.js";

/** Collects the exits of nodes from the beginning, and records them once the history has begun. */
export class ExitWatch {
  readonly stop: () => void;
  /** Aborted when a node has crashed before the history. Nothing needs to be measured then. */
  readonly crashed = new AbortController();
  readonly #early: NodeExit[] = [];
  #run: Run | null = null;

  constructor({ cluster, exits = [] }: ConnectedRun) {
    const noteEarly = (exit: NodeExit): void => {
      this.#early.push(exit);
      if (exit.allowed === null && exit.state === "running") this.crashed.abort();
    };
    exits.forEach(noteEarly);
    const stop = cluster.watchExits?.((exit) =>
      this.#run === null ? noteEarly(exit) : recordExit(this.#run, exit),
    );
    this.stop = () => stop?.();
  }

  recordIn(run: Run): void {
    this.#run = run;
    for (const exit of this.#early) recordExit(run, exit);
  }
}

function recordExit(run: Run, exit: NodeExit): void {
  const { history, tracker, observer } = run;
  const isExplained = checkDisk(run, [readCause(exit).why]);
  if (exit.allowed === null && exit.state === "running" && !tracker.hasFailed && !isExplained) {
    observer.violation(`${exit.node} exited by itself (${exit.status}).`);
  }
  history.record("exit", exit);
}

/**
 * Records an event and returns true if the disk of the run is full, or the file boundary has
 * refused a write. It is called before a failure is recorded that either would explain. `errors` are
 * those of that failure itself: what else a node has logged explains nothing.
 */
export function checkDisk(
  { dir, test, history }: Pick<Run, "dir" | "test" | "history">,
  errors: readonly string[] = [],
): boolean {
  if (dir === undefined || test.simulated === true) return false;

  // The fault "disk" causes the same errors on purpose.
  const lines = test.nemesis.faults.includes("disk") ? [] : errors;
  const isFull = isDiskFull(dir, lines);
  if (!isFull && !lines.some((line) => READ_ONLY.test(line))) return false;

  if (isFull) history.record("unwritable", describeFullDisk(dir));
  else history.record("read-only", READ_ONLY_ADVICE);
  return true;
}

/** Saves what the nodes run, so that no results of another program are taken for those of this one. */
export async function notePrograms({ dir, test, system, observer }: ConnectedRun): Promise<void> {
  // The programs of the reference store are a part of kvtest.
  const isLocal = test.simulated !== true && test.network !== "hosts";
  if (dir === undefined || !isLocal || test.database.name === "reference") return;

  const listed = await Promise.all(
    system.targets.map(async (one) => one.processes?.().catch(() => [])),
  );
  try {
    savePrograms(
      dir,
      listed.flatMap((all = []) => all.map(({ pid }) => pid)),
    );
  } catch (error) {
    observer.warning(`cannot write ${RUN_FILES.programs}: ${errorMessage(error)}`);
  }
}

/**
 * Begins to measure whether the nodes get a processor. kvtest mostly sleeps, so its own timers can be on
 * time while a node with a backlog is starved. The returned function gives `computeStarvation` for the
 * time so far.
 */
export async function watchStarvation({ system, test, time }: Run): Promise<() => number> {
  const local = test.network === "hosts" ? [] : system.targets;
  const listed = await Promise.all(local.map(async (one) => one.processes?.().catch(() => [])));
  const read = () =>
    new Map(listed.flatMap((all = []) => all.flatMap(({ pid }) => [...readProcessorTimes(pid)])));

  const startMs = time.nowMs();
  const before = read();
  return () => {
    const threads = [...read()].map(([thread, { runMs, waitMs }]) => ({
      runMs: runMs - (before.get(thread)?.runMs ?? 0),
      waitMs: waitMs - (before.get(thread)?.waitMs ?? 0),
    }));
    return computeStarvation(threads, time.nowMs() - startMs, availableParallelism());
  };
}

/**
 * The largest share of the time in which other programs have kept a thread of a node from running.
 * Load that the nodes cause themselves is no excuse, so a wait counts only by the part of the machine
 * that they have not used.
 */
export function computeStarvation(
  threads: readonly ProcessorTimes[],
  elapsedMs: number,
  cores: number,
): number {
  const wholeMs = Math.max(1, elapsedMs);
  const waitShare = Math.max(0, ...threads.map(({ waitMs }) => waitMs)) / wholeMs;
  const ownShare = sumBy(threads, ({ runMs }) => runMs) / (cores * wholeMs);
  return waitShare * Math.max(0, 1 - ownShare);
}

/** The mean event-loop lag is that of about so many timers. */
const TICKS = 10;

/**
 * Records whenever a timer of kvtest is late by more than its own length. A machine that was too
 * busy to run kvtest on time has held up the nodes too.
 */
export function watchLag({ time, history, observer, tracker }: Run, stopped: AbortSignal): void {
  const watch = async (): Promise<void> => {
    let dueMs = time.nowMs() + TICK_MS;
    let meanMs = 0;
    for (let tick = 1; await sleepUntil(dueMs, stopped, time); tick++) {
      const ms = Math.max(0, Math.round(time.nowMs() - dueMs - tracker.ownWorkMs));
      tracker.ownWorkMs = 0;
      if (ms > TICK_MS && !stopped.aborted) history.record("late", { ms });

      meanMs += (ms - meanMs) / TICKS;
      if (tick % (TICKS / 2) === 0) observer.eventLoopLag(meanMs);
      dueMs = time.nowMs() + TICK_MS;
    }
  };
  void watch();
}

/**
 * Does work that blocks the timers, such as a check of the history, while no fault is in effect and
 * the clients send nothing. It hides no outage and holds up no node, so it is not a stall. Only its
 * processor time is excused: if kvtest had to wait for a processor, the machine was too busy.
 */
export function workBetweenTrials({ time, tracker }: Run, work: () => void): void {
  const startMs = time.nowMs();
  const before = process.cpuUsage();
  work();
  const { user, system } = process.cpuUsage(before);
  tracker.ownWorkMs += Math.min(time.nowMs() - startMs, (user + system) / 1000);
}

const LEADER_POLL_MS = 250;

/**
 * Records each leader that the database reports. A leader that comes and goes between two polls is
 * missed.
 */
export function watchLeader(run: Run, stopped: AbortSignal): void {
  const { system, time } = run;
  const watch = async (): Promise<void> => {
    do {
      const leader = (await system.leader?.().catch(() => null)) ?? null;
      if (!stopped.aborted) noteLeader(run, leader);
    } while (await sleepUntil(time.nowMs() + LEADER_POLL_MS, stopped, time));
  };
  if (reportsLeader(run)) void watch();
}
