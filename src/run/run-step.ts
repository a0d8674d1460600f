/** Runs the steps of a trial: injects their faults, holds them until an event, and reverts them. */

import { majorityOf } from "../../checker/base/quorum.js";
import type { Absence } from "../../checker/run/run-record.js";
import { listClients, type Fault } from "../../nemesis/fault.js";
import { Injector } from "../../nemesis/inject/injector.js";
import { runSchedule, type ScheduleEvent } from "../../nemesis/run-schedule.js";
import type { Grudge } from "../../nemesis/schedule/grudge.js";
import { numberOfClient } from "../../nemesis/system.js";
import { sleepUntil } from "../../nemesis/timeout.js";
import { homeOfThread } from "../core/datacenters.js";
import { logWait } from "../core/log.js";
import type { Step, StepResult } from "../core/trial.js";
import { awaitElection, forgetLeader } from "./find-leader.js";
import type { Run } from "./run-context.js";

/** Reverts the faults of a step, and resolves when that is done. */
type Revert = () => Promise<unknown>;

/** Runs the steps of one trial in order, and collects their results. */
export class StepRunner {
  readonly results: StepResult[] = [];
  readonly #run: Run;
  readonly #endEarly: AbortSignal;
  /** All steps share one injector, so a link or node that two steps hit stays hit in between. */
  readonly #injector: Injector;
  #revertLatest: Revert | null = null;
  #latest: Progress | null = null;

  constructor(run: Run, endEarly: AbortSignal) {
    this.#run = run;
    this.#endEarly = endEarly;
    this.#injector = new Injector(run.system, run);
  }

  /**
   * Resolves when the time of the step is over, or its event has happened. Its faults stay until
   * the next step or `revert`.
   */
  async run(step: Step): Promise<void> {
    const { system, time, history, tracker } = this.#run;
    const { faults, forMs, overlapMs } = step;
    if (overlapMs === undefined) await this.revert();

    const startMs = time.nowMs();
    const lostLeader = overlapMs === undefined ? null : (this.#latest?.lostLeader ?? null);
    const progress = new Progress(this.#run, step, lostLeader);
    this.#latest = progress;
    const restoreClients = adjustClients(this.#run, step);

    const quickMs = limitTriggerLatency(faults);
    const reverting = new AbortController();
    const failed = new AbortController();
    const effective: string[] = [];
    const injection = runSchedule({
      schedule: faults,
      system,
      injector: { time },
      sharedInjector: this.#injector,
      signal: reverting.signal,
      watchWrites(onWrite) {
        tracker.onWrite = (invocation, node) => {
          if (history.now() - invocation.time < quickMs * 1e6) onWrite();
          progress.countWrite(invocation.index, node);
        };
      },
      onEvent: (event) => {
        if (event.phase === "end" && event.value["effective"] === true) effective.push(event.f);
        if ("nothing" in event.value) progress.skipFault();
        recordFault(this.#run, step, event);
      },
      onHold: (begin) => progress.holdFault(begin, reverting.signal),
    });
    injection.catch(() => failed.abort());

    const revertEarlier = this.#revertLatest;
    this.#revertLatest = () => {
      reverting.abort();
      return injection;
    };
    const aborted = AbortSignal.any([this.#endEarly, failed.signal]);
    const sleep = (untilMs: number, or = aborted) =>
      sleepUntil(untilMs, AbortSignal.any([aborted, or]), time);

    // The faults of the step before stay for `overlapMs` after the first one of this step begins.
    if (revertEarlier !== null) {
      await sleep(startMs + forMs, progress.hasBegun.signal);
      await sleep(time.nowMs() + overlapMs!);
      await revertEarlier();
    }

    const logEnd = progress.logWait();
    const isTimeOver = await sleep(startMs + forMs, progress.hasHappened.signal);
    logEnd(isTimeOver);
    if (!isTimeOver) await sleep(Math.min(startMs + forMs, time.nowMs() + (step.thenMs ?? 0)));

    // A fault that was to end by now may be late, because it waited for a write or the machine is
    // busy. The step waits for such a fault, so that the fault lasts as long as was planned.
    const mayHaveLateFault = isTimeOver && faults.every(isBoundedBy(forMs));
    if (mayHaveLateFault) {
      await Promise.race([injection, sleep(time.nowMs() + forMs, reverting.signal)]);
    }

    restoreClients();
    this.results.push({ ...progress.finish(isTimeOver), effective });
  }

  /** Reverts the faults of all steps so far. */
  async revert(): Promise<void> {
    const revertLatest = this.#revertLatest;
    this.#revertLatest = null;
    if (revertLatest === null) return;

    try {
      await revertLatest();
    } finally {
      await this.#injector.revertAll();
    }
  }
}

/**
 * Follows a step towards the event that it waits for, and records which nodes it keeps away. A node
 * is away while it is killed, paused, or cut off from the majority.
 */
class Progress {
  /** Aborted when the first fault is in effect. */
  readonly hasBegun = new AbortController();
  /** Aborted when the event that the step waits for has happened. */
  readonly hasHappened = new AbortController();
  /** The leader that this step or the one before took away, until the others go on without it. */
  lostLeader: string | null;
  readonly #run: Run;
  readonly #until: Step["until"];
  /** The leader when the step began. */
  readonly #leader: string | null;
  /** The nodes that the faults of the step have taken away. */
  readonly #away = new Set<string>();
  /** The number of faults that have not taken effect yet. */
  #pendingFaults: number;
  /** The number of faults that are in effect now. */
  #heldFaults = 0;
  /** The number of acknowledged writes that the step still waits for. */
  #missingWrites = 0;
  /** When the last fault took effect: an event index, and a time. */
  #since = { index: Infinity, ms: 0 };
  /** The time from `#since` until the first write that `countWrite` accepts. */
  #waitedMs: number | null = null;

  constructor(run: Run, { until, faults }: Step, lostLeader: string | null) {
    this.lostLeader = lostLeader;
    this.#run = run;
    this.#until = until;
    this.#leader = run.tracker.leader;
    this.#pendingFaults = faults.length;
    if (until !== undefined) this.#missingWrites = typeof until === "number" ? until : 1;
    if (faults.length === 0) this.skipFault();
  }

  /** A fault that did nothing causes no event, so there is nothing to wait for. */
  skipFault(): void {
    this.hasBegun.abort();
    if (this.#until !== undefined) this.hasHappened.abort();
  }

  /** Called when a fault is in effect. Returns the function to call just before it is reverted. */
  holdFault(begin: ScheduleEvent, reverting: AbortSignal): () => void {
    const { history, time, tracker, test } = this.#run;
    const since = { index: history.events, ms: time.nowMs() };
    const leader = tracker.leader ?? this.#leader ?? this.lostLeader;
    const absence = describeAbsence(begin, test.nodes, leader);

    for (const node of absence?.nodes ?? []) this.#away.add(node);
    if (absence?.isLeader === true) this.lostLeader = leader;
    this.#heldFaults++;
    this.hasBegun.abort();

    this.#pendingFaults--;
    if (this.#pendingFaults === 0) {
      this.#since = since;
      if (this.#until === 0) this.hasHappened.abort();
      if (this.#until === "election") this.#watchElection(reverting);
    }

    return () => {
      this.#heldFaults--;
      if (absence !== null) {
        history.record("absence", {
          ...absence,
          from: since.index,
          ms: Math.round(time.nowMs() - since.ms),
        });
      }
      if (begin.f !== "delay") forgetLeader(this.#run);
    };
  }

  #watchElection(reverting: AbortSignal): void {
    const signal = AbortSignal.any([reverting, this.hasHappened.signal]);
    const election = awaitElection({ ...this.#run, signal }, [...this.#away]);
    void election.then(() => this.hasHappened.abort());
  }

  /**
   * Counts an acknowledged write if the absent nodes have missed it. Only such a write shows that
   * the other nodes go on without them.
   */
  countWrite(invoked: number, node: string): void {
    const counts = invoked >= this.#since.index && this.#heldFaults > 0 && !this.#away.has(node);
    if (!counts) return;

    if (this.#away.has(this.lostLeader ?? "") && this.#run.baseline.failover?.ms === null) {
      this.#run.observer.warning(
        "writes succeeded without the leader, but this test has no trials about elections; state the time of a failover as campaign.failoverMs",
      );
    }
    this.lostLeader = null;

    if (this.#missingWrites === 0) return;
    this.#waitedMs ??= Math.ceil(this.#run.time.nowMs() - this.#since.ms);
    if (--this.#missingWrites === 0) this.hasHappened.abort();
  }

  /** Logs the wait for writes, if the step has one. Returns the function that logs its end. */
  logWait(): (isTimeOver: boolean) => void {
    // The wait for an election logs itself.
    if (!this.#until || this.#until === "election") return () => undefined;

    const of = this.#until === "failover" ? 1 : this.#until;
    const listPresent = () => this.#run.test.nodes.filter((node) => !this.#away.has(node));
    const logEnd = logWait(this.#run, {
      what: "acknowledged writes during the faults",
      describe: () => ({
        done: of - this.#missingWrites,
        of,
        missing: [
          this.#pendingFaults > 0
            ? "the beginning of a fault"
            : `writes at ${listPresent().join(", ")}`,
        ],
      }),
    });
    return (isTimeOver) => {
      if (this.#missingWrites === 0) logEnd("finished");
      else logEnd(isTimeOver ? "gave up" : "stopped");
    };
  }

  /** Records the failover if the step has measured one, and returns the result of the step. */
  finish(isTimeOver: boolean): Omit<StepResult, "effective"> {
    const failoverMs = this.#waitedMs;
    const isLeaderReplaced = failoverMs !== null && this.#away.has(this.#leader ?? "");
    const hasAwaitedFailover = this.#until === "failover" && (failoverMs !== null || isTimeOver);
    if (isLeaderReplaced || hasAwaitedFailover) {
      this.#run.history.record("failover", { ms: failoverMs });
    }

    const missingWrites = isTimeOver ? this.#missingWrites : 0;
    return {
      failoverMs,
      missingWrites,
      isOverdue: missingWrites > 0 && this.#away.size > 0 && this.#until !== "election",
    };
  }
}

/**
 * Describes which nodes a fault keeps away. Returns null if it leaves every node in touch with a
 * majority, at least some of the time.
 */
function describeAbsence(
  { id, f, value }: ScheduleEvent,
  allNodes: readonly string[],
  leader: string | null,
): Omit<Absence, "from" | "ms"> | null {
  // Other faults that stop nodes may start them again while they last.
  const isDown = f === "kill";
  if ("flap" in value || !(isDown || f === "pause" || f === "partition")) return null;

  // A partition records the grudge that it has applied: for each node, the peers it cannot hear.
  const nodes =
    f === "partition"
      ? listCutOff(value["grudge"] as Grudge, allNodes, leader)
      : allNodes.filter((node) => [value["nodes"]].flat().includes(node));
  if (nodes.length === 0) return null;

  const stopped = isDown ? "down" : "paused";
  return {
    fault: id,
    nodes,
    how: f === "partition" ? "cut off" : stopped,
    isLeader: "leader" in value || nodes.includes(leader ?? ""),
    isAfterWrite: value["after"] === "write",
  };
}

/** The nodes that cannot talk with a majority. If none can, those on the side of the leader. */
function listCutOff(
  grudge: Grudge,
  nodes: readonly string[],
  leader: string | null,
): readonly string[] {
  const listPeers = (node: string) =>
    nodes.filter((peer) => !grudge[node]?.includes(peer) && !grudge[peer]?.includes(node));
  const cutOff = nodes.filter((node) => listPeers(node).length < majorityOf(nodes.length));
  return cutOff.length === nodes.length ? listPeers(leader ?? nodes[0]!) : cutOff;
}

/** Gives the clients the timeouts and the load of a step. Returns a function that ends this. */
function adjustClients(run: Run, step: Step): () => void {
  const { test, time, history, threads, pacer, clients } = run;
  const { faults, forMs, until, thenMs = 0, timeoutMs, quietFromMs, waitingClients = [] } = step;
  const startMs = time.nowMs();

  const impatientFromMs = startMs + (faults[0]?.atMs ?? 0) - (timeoutMs ?? 0);
  const deaf = listDeafNodes(faults.at(-1)?.fault);
  threads.chooseTimeout = (client) => {
    if (waitingClients.includes(client)) {
      // If the step ends with an event, `forMs` is only a limit, which may be minutes away.
      const heldMs = until === undefined ? startMs + forMs - time.nowMs() : thenMs;
      return Math.max(0, heldMs) + test.timeoutMs;
    }
    // The writes that end the step need their usual time, so every second client keeps it.
    const isNeeded = Boolean(until) && client % 2 === 1;
    // If a single node misses replies, the clients of the others must see what its writes did.
    const isWitness = deaf.length === 1 && homeOfThread(clients.homes, client) !== deaf[0];
    return time.nowMs() >= impatientFromMs && !isNeeded && !isWitness ? timeoutMs : undefined;
  };

  pacer.wantsWrites = Number(until) > 0;

  const rest = (): void => {
    history.record("quiet", null);
    pacer.rest(history.now(), history.now() + (startMs + forMs - time.nowMs()) * 1e6);
  };
  const cancelRest = quietFromMs === undefined ? null : time.after(quietFromMs, rest);

  return () => {
    threads.chooseTimeout = null;
    // Reads are needed again when the nodes come back.
    pacer.wantsWrites = false;
    cancelRest?.();
  };
}

/** The nodes at which a fault of the network keeps messages from arriving. */
function listDeafNodes(fault: Fault | undefined): readonly string[] {
  if (fault?.f === "delay") return [...new Set(fault.links.map(({ to }) => to))];
  return fault?.f === "partition" && typeof fault.grudge === "object"
    ? Object.keys(fault.grudge)
    : [];
}

/**
 * The latency, in ms, below which an acknowledged write triggers a fault. With a slow disk, a crash
 * is meant to follow a write that was acknowledged too quickly to have reached the disk. A correct
 * database has no such write, so a fault that waits without a time limit accepts any write.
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
 * Whether a fault is planned to end within this time. A fault that waits for an event without a
 * time limit has no planned end.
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
