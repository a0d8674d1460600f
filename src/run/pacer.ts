/**
 * Sets the rate of the clients, so that reads and writes each keep their own.
 *
 * Operations are due at even intervals, each for a client that is drawn at random. If all clients
 * shared one queue, readers would take over the rate of blocked writers, and an outage of writes
 * would look like higher throughput. So an operation waits a moment for its client, and is then
 * counted as not sent, like a dropped iteration in k6.
 */

import { draw, uniformIndex } from "../../checker/base/random.js";
import type { OpEvent } from "../../checker/history/event.js";
import type { OperationKind } from "../../checker/run/performance-details.js";
import type { UnsentEntry } from "../../checker/run/run-record.js";
import type {
  Generator,
  GeneratorContext,
  GeneratorStep,
  Invocation,
} from "../workload/generator.js";
import { DONE_STEP, pendingUntil } from "../workload/step.js";

export interface PacerOptions {
  readonly clients: number;
  readonly seed: number;
  readonly kindOf: (op: Pick<Invocation, "f" | "value">) => OperationKind;
  /**
   * Whether operations that are not sent may be left out of the generator. Only then can reads
   * overtake blocked writes. The generator of a user may be a script, in which every step matters.
   */
  readonly maySkip: boolean;
  /** Called at most once per second. */
  readonly onUnsent: (entries: readonly UnsentEntry[]) => void;
}

/**
 * An operation waits this long for its client, or for the mean time between two operations of a
 * client.
 */
const WAIT_MIN_NS = 100e6;
/**
 * No kind of operation occupies this share of the clients, so that the other kind can still be
 * sent.
 */
const RESERVE = 0.2;
const REPORT_NS = 1e9;
/** At a rate far above that of the database, drawing every operation would keep kvtest busy. */
const DRAWS_MAX = 64;

interface SentOperation {
  readonly index: number;
  readonly kind: OperationKind;
  endNs: number;
}

type OpStep = Extract<GeneratorStep, { kind: "op" }>;

/**
 * Unlike other generators it changes in place: the caller must invoke every operation that it
 * returns.
 */
export class Pacer implements Generator {
  /** Set while the run waits for a number of writes. It reaches the workload only at full speed. */
  wantsWrites = false;
  readonly #options: PacerOptions;
  /** Operations per second of all clients; null: as many as possible. */
  #rate: number | null = null;
  #countsUnsent = false;
  #waitNs = 0;
  #child: Generator;
  #isDone = false;
  #context: GeneratorContext | null = null;
  /** When operation `#firstDue` was due. Null: at the next call. */
  #startNs: number | null = null;
  #firstDue = 0;
  #dueCount = 0;
  /** By thread: the due times of the operations that wait for it, and its latest operation. */
  readonly #waiting: number[][];
  readonly #latest: (SentOperation | undefined)[] = [];
  readonly #latestOfKind: { [kind in OperationKind]?: SentOperation } = {};
  readonly #open = { read: 0, write: 0 };
  /** By the index of the operation that was in the way. */
  readonly #unsent = new Map<number, { [kind in OperationKind]: number }>();
  #reportedNs = 0;
  #offsetNs = 0;
  /** Nothing is due before this time of the history. */
  #restsUntilNs = 0;

  constructor(child: Generator, options: PacerOptions) {
    this.#child = child;
    this.#options = options;
    this.#waiting = Array.from({ length: options.clients }, () => []);
  }

  next(context: GeneratorContext): GeneratorStep {
    const resumesNs = this.#restsUntilNs - this.#offsetNs;
    if (this.#restsUntilNs > 0 && context.time < resumesNs) return pendingUntil(resumesNs);
    this.#restsUntilNs = 0;
    this.#startNs ??= context.time;
    this.#context = context;
    if (this.#rate === null) {
      const step = this.#child.next(this.wantsWrites ? { wantsWrites: true, ...context } : context);
      if (step.kind === "op" && step.op.time > context.time) return pendingUntil(step.op.time);
      if (step.kind === "done") return step;
      this.#child = step.next ?? this.#child;
      return { ...step, next: this };
    }
    if (context.time - this.#reportedNs >= REPORT_NS) this.#report(context.time);
    this.#enqueue(context.time);
    const step = this.#expire(context) ?? this.#send(context);
    if (step === null) return this.#isDone ? DONE_STEP : pendingUntil(this.#dueNs(this.#dueCount));
    this.#child = step.next;
    return { kind: "op", op: step.op, next: this };
  }

  update(event: OpEvent): Generator {
    const thread = event.process % this.#options.clients;
    if (event.type === "invoke") {
      const sent = {
        index: event.index,
        kind: this.#options.kindOf(event),
        endNs: Number.POSITIVE_INFINITY,
      };
      this.#latest[thread] = this.#latestOfKind[sent.kind] = sent;
      this.#open[sent.kind]++;
      // Events count from the start of the run, generators from their first operation.
      this.#offsetNs = event.time - this.#context!.time;
    } else {
      const sent = this.#latest[thread]!;
      sent.endNs = event.time - this.#offsetNs;
      this.#open[sent.kind]--;
    }
    this.#child = this.#child.update(event);
    return this;
  }

  /**
   * Continues at another rate. What was due until `nowNs`, a time of the history, counts although
   * no client asked for it. `countsUnsent`: whether the new rate is a demand on the database.
   */
  setRate(rate: number | null, nowNs: number, countsUnsent: boolean): void {
    if (this.#countsUnsent && this.#rate !== null && this.#startNs !== null && !this.#isDone) {
      const time = nowNs - this.#offsetNs - 1;
      this.#enqueue(time);
      this.#expire({ ...this.#context!, time, free: [] });
    }
    this.#report(0);
    for (const waiting of this.#waiting) waiting.length = 0;
    [this.#rate, this.#countsUnsent, this.#startNs, this.#firstDue] = [
      rate,
      countsUnsent,
      null,
      this.#dueCount,
    ];
    this.#waitNs = Math.max(WAIT_MIN_NS, (1e9 * this.#options.clients) / (rate ?? Infinity));
  }

  /** Sends nothing between these times of the history, of which the first is now. */
  rest(nowNs: number, untilNs: number): void {
    this.setRate(this.#rate, nowNs, this.#countsUnsent);
    this.#restsUntilNs = untilNs;
  }

  #dueNs(n: number): number {
    return this.#startNs! + Math.round(((n - this.#firstDue) * 1e9) / this.#rate!);
  }

  /**
   * The two halves of the clients take turns, because some workloads write with one and read with
   * the other.
   */
  #enqueue(nowNs: number): void {
    const { clients, seed } = this.#options;
    const lower = Math.ceil(clients / 2);
    for (; this.#dueNs(this.#dueCount) <= nowNs; this.#dueCount++) {
      const u = draw(seed, this.#dueCount, "client");
      const isLower = (this.#dueCount % clients) % 2 === 0;
      const thread = isLower ? uniformIndex(u, lower) : lower + uniformIndex(u, clients - lower);
      this.#waiting[thread]!.push(this.#dueNs(this.#dueCount));
    }
  }

  /**
   * Counts the operations that have waited too long. Returns a read that another client can send
   * instead.
   */
  #expire(context: GeneratorContext): OpStep | null {
    const { maySkip, kindOf, seed } = this.#options;
    for (let thread = 0; thread < this.#waiting.length; thread++) {
      const waiting = this.#waiting[thread]!;
      let expired = 0;
      let step: OpStep | null = null;
      while (expired < waiting.length && context.time - waiting[expired]! > this.#waitNs) {
        const dueNs = waiting[expired++]!;
        const isDrawn = expired <= DRAWS_MAX;
        if (isDrawn) step = this.#draw(context, [context.processes[thread]!]);
        if (step === null) continue;
        const kind = kindOf(step.op);
        const own = this.#latest[thread];
        const blocker = own !== undefined && own.endNs > dueNs ? own : undefined;
        const isRecent = context.time - dueNs <= 2 * this.#waitNs;
        if (
          maySkip &&
          isDrawn &&
          kind === "read" &&
          blocker?.kind !== "read" &&
          isRecent &&
          context.free.length > 0
        ) {
          const other =
            context.free[uniformIndex(draw(seed, dueNs, "substitute"), context.free.length)]!;
          const instead = this.#draw(context, [other]);
          if (instead !== null && kindOf(instead.op) === "read" && this.#hasRoom("read")) {
            waiting.splice(0, expired);
            return instead;
          }
        }
        if (maySkip && isDrawn) this.#child = step.next;
        this.#countUnsent(kind, blocker ?? this.#latestOfKind[kind] ?? own);
      }
      if (expired > 0) waiting.splice(0, expired);
    }
    return null;
  }

  #send(context: GeneratorContext): OpStep | null {
    for (const process of context.free) {
      const waiting = this.#waiting[process % this.#options.clients]!;
      if (waiting.length === 0) continue;
      // A generator may use only some of the clients.
      const step = this.#draw(context, [process]) ?? this.#draw(context, context.free);
      if (step !== null && !this.#hasRoom(this.#options.kindOf(step.op))) continue;
      waiting.shift();
      if (step !== null) return step;
    }
    return null;
  }

  /** The child's operation for one of these processes, if it has one now. */
  #draw(context: GeneratorContext, free: readonly number[]): OpStep | null {
    const step = this.#child.next({ ...context, free });
    if (step.kind === "done") this.#isDone = true;
    if (step.kind === "pending" && step.next !== undefined) this.#child = step.next;
    return step.kind === "op" && step.op.time <= context.time ? step : null;
  }

  #hasRoom(kind: OperationKind): boolean {
    const { clients, maySkip } = this.#options;
    const hasOtherKind = this.#latestOfKind[kind === "read" ? "write" : "read"] !== undefined;
    return !maySkip || !hasOtherKind || this.#open[kind] < clients - Math.floor(RESERVE * clients);
  }

  #countUnsent(
    kind: OperationKind,
    blocker = this.#latestOfKind.read ?? this.#latestOfKind.write,
  ): void {
    if (blocker === undefined || !this.#countsUnsent) return;
    const counts = this.#unsent.get(blocker.index) ?? { read: 0, write: 0 };
    counts[kind]++;
    this.#unsent.set(blocker.index, counts);
  }

  #report(nowNs: number): void {
    this.#reportedNs = nowNs;
    if (this.#unsent.size === 0) return;
    this.#options.onUnsent(
      [...this.#unsent].map(([index, { read, write }]) => [index, read, write]),
    );
    this.#unsent.clear();
  }
}
