/**
 * Follows the events of a run, for the decisions of the run loop. The verdict does not use this
 * state: it is drawn from the history. A service is one kind of operation at one node.
 */

import {
  type FaultEvent,
  type HistoryEvent,
  isOpEvent,
  type Json,
  type OpEvent,
  type RunEvent,
} from "../../checker/history/event.js";
import { isDump, isProbe } from "../../checker/history/operation.js";
import { isErrorOf, isMismatchError, isRefusal } from "../../checker/history/outcome.js";
import { Timeline } from "../../checker/run/outages.js";
import type { OperationKind } from "../../checker/run/performance-details.js";
import {
  fieldsOf,
  type HealthyService,
  nodeExit,
  probeRequest,
  type Service,
} from "../../checker/run/run-record.js";
import { TIMEOUT_MIN_MS } from "../../checker/run/samples.js";
import {
  ANY_OPERATION,
  ANY_UPDATE,
  listRefusalKinds,
  listServiceKinds,
} from "../../checker/run/services.js";
import { effectsOf } from "../../checker/run/tested.js";
import type { Workload } from "../core/workload/workload.js";
import { Ledger } from "./ledger.js";

/** The latest failure of a service. `time` is that of the history, ns. */
interface Failure {
  readonly error: string;
  readonly time: number;
}

/** What became of each kind of operation at each node, during some time. */
class ServiceLog {
  /**
   * By node and kind: null if a request has succeeded, and otherwise the latest failure. The node
   * null stands for any node.
   */
  readonly #results = new Map<string | null, Map<string, Failure | null>>();

  add(node: string | null, kinds: readonly string[], failure: Failure | null): void {
    for (const place of [node, null]) {
      const results = this.#results.get(place) ?? this.#results.set(place, new Map()).get(place)!;
      // A success is never replaced by a later failure.
      for (const kind of kinds) if (results.get(kind) !== null) results.set(kind, failure);
    }
  }

  /** The kinds that were sent to any node. */
  get kinds(): readonly string[] {
    return [...(this.#results.get(null)?.keys() ?? [])];
  }

  serves({ node, kind }: Service): boolean {
    return this.#results.get(node)?.get(kind) === null;
  }

  /** Returns the latest failure of a service, or null if it was served or not tried. */
  findFailure({ node, kind }: Service): Failure | null {
    return this.#results.get(node)?.get(kind) ?? null;
  }
}

/** Measures the periods in which at least one of some faults is active. */
class Periods {
  longestMs = 0;
  /** When the latest period began. It is null before the first fault. */
  sinceNs: number | null = null;
  #active = 0;

  add({ phase, time }: FaultEvent): void {
    if (phase === "begin" && this.#active === 0) this.sinceNs = time;
    this.#active += phase === "begin" ? 1 : -1;
    if (this.#active === 0) this.longestMs = Math.max(this.longestMs, (time - this.sinceNs!) / 1e6);
  }
}

/** What has happened in a run so far. `add` must get every event of the history. */
export class RunTracker {
  /** All keys that were used, in the order of first use. */
  readonly keys = new Set<string>();
  /** The keys that were used since the last read-back. */
  readonly recentKeys = new Set<string>();
  /** The keys that were read back after their walk, and have not been used since. */
  readonly settledKeys = new Set<string>();
  /** What the replicas must hold. */
  readonly ledger: Ledger;
  readonly timeline = new Timeline();
  /** The numbers of successful operations, and of the writes among them. */
  readonly succeeded = { operations: 0, writes: 0 };
  /** The probes of the baseline, and the operations that completed before the first fault. */
  readonly beforeFaults = new ServiceLog();
  /** The operations of all trials, without those of their read-backs. */
  readonly inTrials = new ServiceLog();
  /** The operations and probes that were sent since the latest `beginWait`. */
  sinceWait = new ServiceLog();
  /** Whether a node has exited or failed to start, even if that is no failure. */
  hasExits = false;
  /** Whether two writes of one key have overlapped, and both have succeeded. */
  hasCompetition = false;
  /** The index of the event at which the latest write of each key has succeeded. */
  readonly #writtenAt = new Map<string, number>();
  /** The acknowledged values are kept only for workloads that ask whether reads have converged. */
  readonly writes = { acknowledged: [] as Json[], unknown: 0 };
  readonly #faults = new Periods();
  readonly #cuts = new Periods();
  /** How long kvtest has computed between two trials since its last timer, ms. */
  ownWorkMs = 0;
  /** The operations of the latest trial that timed out before its faults were reverted. */
  timeouts = 0;
  /** The leader that the history has named last. */
  recordedLeader: Json = null;
  /** Gets the invocation of each write that succeeded, and the node that acknowledged it. */
  onWrite: ((invocation: OpEvent, node: string) => void) | null = null;
  onCompletion: ((event: OpEvent) => void) | null = null;
  readonly #workload: Workload;
  /** The invocation of the open operation of each process. */
  readonly #open = new Map<number, OpEvent>();
  readonly #openProbes = new Map<number, OpEvent>();
  readonly #refuted: AbortSignal | undefined;
  #hasFailed = false;
  #isReadingBack = false;
  /** The index of the event that reverted the faults of the current trial. */
  #revertedAt = Number.POSITIVE_INFINITY;
  /** The index of the first event of the latest wait for the database to serve. */
  #waitFrom = Number.POSITIVE_INFINITY;
  /** The index of the event at which nodes last left, came back, or were probed. */
  #changedAt = 0;
  /** The kinds of requests that the other nodes have served since; "partly" if one failed afterwards. */
  readonly #servedMeanwhile = new Map<OperationKind, "fully" | "partly">();

  constructor(workload: Workload, baseline: HealthyService, refuted?: AbortSignal) {
    this.#refuted = refuted;
    this.#workload = workload;
    this.ledger = new Ledger(workload);

    for (const { node, kind } of baseline.services) {
      const kinds = [kind, ANY_OPERATION];
      if (kind !== "read") kinds.push(ANY_UPDATE);
      this.beforeFaults.add(node, kinds, null);
    }
  }

  /**
   * Whether the database has shown that it can give this service. Faults change the roles of nodes,
   * so for a single node only the time before them counts.
   */
  hasServed(service: Service): boolean {
    return (
      this.beforeFaults.serves(service) || (service.node === null && this.inTrials.serves(service))
    );
  }

  /**
   * Whether the run ends because of a crash, a failed recovery or a violation. No further trial is
   * run then, and no wait is long.
   */
  get hasFailed(): boolean {
    return this.#hasFailed || this.#refuted?.aborted === true;
  }

  get hasHadFault(): boolean {
    return this.#faults.sinceNs !== null;
  }

  /** The longest time for which some fault was active, ms. */
  get longestFaultMs(): number {
    return this.#faults.longestMs;
  }

  /** The longest time for which some partition or loss of packets was active, ms. */
  get longestCutMs(): number {
    return this.#cuts.longestMs;
  }

  /** Whether the nodes that are not away serve some requests of this kind, and fail or hold others. */
  servesOnlySome(kind: OperationKind, nowNs: number): boolean {
    const isHeld = ({ index, time, node, f, value }: OpEvent): boolean =>
      index > this.#changedAt &&
      (nowNs - time) / 1e6 >= TIMEOUT_MIN_MS &&
      !this.timeline.isAway(node ?? null) &&
      effectsOf(f, value, this.#workload.operations).writes === (kind === "write");

    const served = this.#servedMeanwhile.get(kind);
    return served === "partly" || (served === "fully" && [...this.#open.values()].some(isHeld));
  }

  /** Empties `sinceWait`. `from` is the index of the next event. */
  beginWait(from: number): void {
    this.#waitFrom = from;
    this.sinceWait = new ServiceLog();
  }

  add(event: HistoryEvent): void {
    if (isOpEvent(event)) {
      if (isDump(event)) return;
      if (isProbe(event)) this.#noteProbe(event);
      else if (event.type === "invoke") this.#invoke(event);
      else this.#complete(event);
    } else if (event.phase === "run") {
      this.timeline.add(event);
      this.#note(event);
    } else {
      this.#faults.add(event);
      if (event.f === "partition" || event.f === "packet") this.#cuts.add(event);
    }
  }

  #note({ f, index, value }: RunEvent): void {
    if (f === "reverted") {
      this.#revertedAt = index;
    } else if (f === "exit") {
      // A node that does not start during a fault gets another try after it.
      const { state, allowed, excuse } = nodeExit.parse(fieldsOf(value));
      this.hasExits ||= excuse !== "first-start";
      this.#hasFailed ||= allowed === null && (state === "running" || this.#revertedAt < index);
    } else if (f === "trial") {
      this.#revertedAt = Number.POSITIVE_INFINITY;
      this.timeouts = 0;
      this.#isReadingBack = false;
    } else if (f === "read-back" || f === "final") {
      this.#isReadingBack = true;
    } else if (f === "away" || f === "back" || f === "keys") {
      this.#changedAt = index;
      this.#servedMeanwhile.clear();
    } else if (f === "leader") {
      this.recordedLeader = value;
    } else if (f === "unrecovered") {
      this.#hasFailed = true;
    }
  }

  /** A probe counts for the node through which it was sent. It shows no service of the clients. */
  #noteProbe(event: OpEvent): void {
    const { type, process, error = "", time } = event;
    if (type === "invoke") return void this.#openProbes.set(process, event);

    const { index, node = null, value } = this.#openProbes.get(process)!;
    this.#openProbes.delete(process);
    if (index < this.#waitFrom) return;

    const { kind } = probeRequest.parse(value);
    this.sinceWait.add(node, [kind], type === "ok" ? null : { error, time });
  }

  #invoke(invocation: OpEvent): void {
    this.#open.set(invocation.process, invocation);
    for (const key of [...this.#listKeys(invocation), ...this.ledger.invoke(invocation)]) {
      this.keys.add(key);
      this.recentKeys.add(key);
      this.settledKeys.delete(key);
    }
  }

  #listKeys(invocation: OpEvent): readonly string[] {
    return this.#workload.keysOf?.(invocation) ?? (invocation.key === null ? [] : [invocation.key]);
  }

  #noteWrite(invocation: OpEvent, { index }: OpEvent): void {
    for (const key of this.hasCompetition ? [] : this.#listKeys(invocation)) {
      this.hasCompetition ||= (this.#writtenAt.get(key) ?? -1) > invocation.index;
      this.#writtenAt.set(key, index);
    }
  }

  #complete(event: OpEvent): void {
    const { type, f, error = "" } = event;
    const invocation = this.#open.get(event.process)!;
    this.#open.delete(event.process);
    this.ledger.complete(event);
    const { writes } = effectsOf(f, invocation.value, this.#workload.operations);
    this.#logServices(invocation, event, writes);
    if (invocation.index > this.#changedAt) this.#noteAnswer(writes ? "write" : "read", event);

    if (type === "ok") {
      if (writes && this.#workload.hasConverged !== undefined) {
        this.writes.acknowledged.push(event.value);
      }
      this.succeeded.operations++;
      this.succeeded.writes += Number(writes);
      if (writes) this.#noteWrite(invocation, event);
      if (writes) this.onWrite?.(invocation, event.redirectedTo ?? event.node ?? "");
    }
    if (type === "info") this.writes.unknown++;
    if (isErrorOf(["timeout"], error) && invocation.index < this.#revertedAt) this.timeouts++;
    this.onCompletion?.(event);
  }

  #noteAnswer(kind: OperationKind, { type, node, redirectedTo, error = "" }: OpEvent): void {
    // A node that redirects a client answers for a failure, but a success counts for the other node.
    const responsible = type === "ok" ? (redirectedTo ?? node) : node;
    if (this.timeline.isAway(responsible ?? null)) return;

    if (!this.#servedMeanwhile.has(kind)) {
      if (type === "ok") this.#servedMeanwhile.set(kind, "fully");
    } else if (type !== "ok" && !isRefusal(error)) {
      this.#servedMeanwhile.set(kind, "partly");
    }
  }

  #logServices(invocation: OpEvent, completion: OpEvent, writes: boolean): void {
    const { type, node = null, error = "", time } = completion;
    const isMismatch = isMismatchError(error);
    const kinds = isMismatch
      ? listRefusalKinds(invocation.f)
      : listServiceKinds(invocation, writes);
    const failure = type === "ok" || isMismatch ? null : { error, time };

    // A replica that cannot write can still answer that a queue is empty. Such an answer is no reason
    // to expect dequeues of it after a fault.
    const foundNothing = type === "ok" && invocation.f === "dequeue" && completion.value === null;
    if (!this.hasHadFault && !foundNothing) this.beforeFaults.add(node, kinds, failure);
    if (!this.#isReadingBack) this.inTrials.add(node, kinds, failure);
    if (invocation.index >= this.#waitFrom) this.sinceWait.add(node, kinds, failure);
  }
}
