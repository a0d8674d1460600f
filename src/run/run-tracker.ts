/** Follows the events of a run, for the decisions of its final phase. The verdict uses the history instead. */

import { canonical } from "../../checker/history/canonical.js";
import { type HistoryEvent, isOpEvent, type Json, type OpEvent } from "../../checker/history/event.js";
import { Service } from "../../checker/run/completion.js";
import type { RunPlan } from "../../checker/run/run-record.js";
import { effectsOf } from "../../checker/run/vacuity.js";
import type { Workload } from "../workload/workload.js";

/** The writes of one register that may be its last. */
interface LatestWrites {
  /** Index of the latest invocation of an acknowledged write. */
  acknowledged: number;
  /** Each write can take effect until `end`, an event index. */
  candidates: { readonly value: Json; end: number }[];
}

export class RunTracker {
  /** All keys that were used, in the order of first use. */
  readonly keys = new Set<string>();
  /** The number of successful writes in the final phase. */
  finalWrites = 0;
  /** Whether a node has crashed, so that the run fails whatever happens next. */
  hasCrash = false;
  /** The longest time for which some fault was active, ms. */
  longestFaultMs = 0;
  onCompletion: ((event: OpEvent) => void) | null = null;
  readonly #keysOf: (event: OpEvent) => readonly string[];
  readonly #service: Service;
  readonly #operations: RunPlan["operations"];
  readonly #keepsWrites: boolean;
  /** Only for workloads that ask whether the reads have converged. */
  readonly writes = { acknowledged: [] as Json[], unknown: 0 };
  #isFinal = false;
  #activeFaults = 0;
  #faultsSince = 0;
  readonly #latest = new Map<string, LatestWrites>();
  /** The open operation of each process. */
  readonly #open = new Map<number, { readonly invocation: OpEvent; readonly write: { end: number } | null }>();

  constructor(
    { keysOf = ({ key }) => (key === null ? [] : [key]), hasConverged }: Workload,
    { serving, operations }: RunPlan,
  ) {
    this.#keysOf = keysOf;
    this.#keepsWrites = hasConverged !== undefined;
    this.#operations = operations;
    this.#service = new Service(serving);
  }

  add(event: HistoryEvent): void {
    if (isOpEvent(event)) {
      if (event.f === "dump") return;
      if (event.type === "invoke") this.#invoke(event);
      else this.#complete(event);
    } else if (event.phase === "run") {
      this.#isFinal ||= event.f === "final";
    } else {
      this.#service.addFault(event);
      if (event.phase === "begin" && this.#activeFaults++ === 0) this.#faultsSince = event.time;
      if (event.phase === "end" && --this.#activeFaults === 0)
        this.longestFaultMs = Math.max(this.longestFaultMs, (event.time - this.#faultsSince) / 1e6);
    }
  }

  /** The number of things that the final phase has yet to show: a write, and nodes that serve clients. */
  countMissingService(): number {
    const { hasWrite, silent, readOnly } = this.#service.assess();
    return Number(!hasWrite) + 2 * silent.length + readOnly.length;
  }

  /** Whether registers with these values contain every acknowledged write, or one that may have replaced it. */
  containsLatestWrites(valuesOf: (key: string) => readonly Json[]): boolean {
    return [...this.#latest].every(([key, { acknowledged, candidates }]) => {
      const held = new Set(valuesOf(key).map(canonical));
      return acknowledged < 0 || candidates.some(({ value, end }) => end > acknowledged && held.has(canonical(value)));
    });
  }

  #invoke(invocation: OpEvent): void {
    const { f, key, value, process } = invocation;
    for (const used of this.#keysOf(invocation)) this.keys.add(used);
    if (key === null || (f !== "write" && f !== "cas")) {
      this.#open.set(process, { invocation, write: null });
      return;
    }
    const write = {
      value: f === "cas" && Array.isArray(value) ? (value[1] as Json) : value,
      end: Number.POSITIVE_INFINITY,
    };
    const latest = this.#latest.get(key) ?? { acknowledged: -1, candidates: [] };
    latest.candidates.push(write);
    this.#latest.set(key, latest);
    this.#open.set(process, { invocation, write });
  }

  #complete(event: OpEvent): void {
    const { invocation, write } = this.#open.get(event.process)!;
    this.#open.delete(event.process);
    if (write !== null && event.type !== "info") {
      write.end = event.type === "ok" ? event.index : -1;
      const latest = this.#latest.get(event.key!)!;
      if (event.type === "ok") latest.acknowledged = Math.max(latest.acknowledged, invocation.index);
      // Most writes are replaced soon. Those with an unknown outcome never are.
      if (latest.candidates.length % 32 === 0)
        latest.candidates = latest.candidates.filter(({ end }) => end > latest.acknowledged);
    }
    const { writes } = effectsOf(event.f, invocation.value, this.#operations);
    if (event.type !== "ok" && writes) this.#service.addFailedWrite(event.node ?? "", event.error ?? null);
    if (event.type === "ok") {
      if (writes && this.#keepsWrites) this.writes.acknowledged.push(event.value);
      if (writes && this.#isFinal) this.finalWrites++;
      this.#service.add(event.node ?? "", writes, this.#isFinal);
    }
    if (event.type === "info") this.writes.unknown++;
    this.onCompletion?.(event);
  }
}
