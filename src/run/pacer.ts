/**
 * Sends operations at a fixed rate, whether or not earlier ones were answered: an open loop.
 *
 * Operations are due at even intervals, each for a client that is drawn at random. While a client
 * waits for a reply, extra threads (its stand-ins) send its next operations. A client belongs to
 * one node and has few stand-ins, so a node that is stuck gets a limited number of requests and
 * holds back no other node. An operation that no thread can send in time expires and is counted as
 * unsent, like a dropped iteration in k6.
 */

import { countBelow } from "../../checker/base/lists.js";
import { draw, uniformIndex } from "../../checker/base/random.js";
import type { OpEvent } from "../../checker/history/event.js";
import { isRefusal } from "../../checker/history/outcome.js";
import type { OperationKind } from "../../checker/run/performance-details.js";
import type { UnsentEntry } from "../../checker/run/run-record.js";
import type {
  Generator,
  GeneratorContext,
  GeneratorStep,
  Invocation,
  Patience,
  RequestKind,
  SentRequest,
} from "../core/workload/generator.js";
import { DONE_STEP, PENDING_STEP, pendingUntil } from "../core/workload/step.js";
import type { ClientThreads } from "./interpreter.js";

export interface PacerOptions {
  readonly threads: ClientThreads;
  /** How long a client waits for a reply. */
  readonly timeoutMs: number;
  readonly seed: number;
  readonly kindOf: (op: Pick<Invocation, "f" | "value">) => OperationKind;
  /**
   * Whether operations that are not sent may be left out of the generator. Only then can reads
   * overtake blocked writes. The generator of a user may be a fixed sequence, in which every operation matters.
   */
  readonly maySkip: boolean;
  /** Gets the counts of the operations that could not be sent, about once per second. */
  readonly onUnsent: (entries: readonly UnsentEntry[]) => void;
}

/**
 * An operation waits for its client for this long, or for the mean time between two operations of a
 * client if that is longer.
 */
const WAIT_MIN_NS = 100e6;

/** The interval at which unsent operations are reported. */
const REPORT_NS = 1e9;
/**
 * At most this many expired operations of a client are drawn at a time. At a rate far above that of
 * the database, drawing every one would keep kvtest busy.
 */
const DRAWS_MAX = 64;

interface SentOperation {
  readonly index: number;
  readonly node: string | undefined;
  readonly kind: OperationKind;
  readonly sentNs: number;
}

/** How a single request differs from one that is drawn as usual. */
export interface RequestOptions {
  /** The request of an earlier trial that it repeats. */
  readonly same?: SentRequest;
  /** How long its client waits for the reply. Default: as in the test. */
  readonly timeoutMs?: number;
  /** Whether it stays open after that time, until `endPatience`, or until later ones need its thread. Default: no. */
  readonly isPatient?: boolean;
}

/** A single request that a trial has asked for. */
interface Order extends RequestOptions {
  readonly wants: RequestKind;
  /** The clients that may send it. */
  readonly clients: readonly number[];
  readonly resolve: (completion: OpEvent | null) => void;
  /** Set once it is sent. */
  invocation?: OpEvent;
}

type OpStep = Extract<GeneratorStep, { kind: "op" }>;

/**
 * Paces the operations of another generator. Unlike other generators it changes in place, so the
 * caller must invoke every operation that it returns.
 */
export class Pacer implements Generator {
  /** Set while the run waits for a number of writes. The workload sees it only at full speed. */
  wantsWrites = false;
  /** Makes the interpreter call `next`. */
  wake = (): void => undefined;
  /** The single requests that have not been sent yet. */
  readonly #orders: Order[] = [];
  /** The single requests that wait for a reply, by their process. */
  readonly #ordered = new Map<number, Order>();
  /** What ends the patience of each request that has some, by its process. The oldest comes first. */
  readonly #patient = new Map<number, AbortController>();
  /** If set, this generator takes the place of the workload's at full speed and at the rate 0. */
  substitute: Generator | undefined;
  /** The processes whose open operation is from the substitute. */
  readonly #substituted = new Set<number>();
  readonly #options: PacerOptions;
  /** Operations per second of all clients; null: as many as possible. */
  #rate: number | null = null;
  /**
   * Whether the database is expected to keep up with the rate. Only then are stand-ins used and
   * unsent operations counted.
   */
  #countsUnsent = false;
  /** How long an operation waits for its client before it expires. */
  #waitNs = 0;
  #child: Generator;
  #isDone = false;
  /** The context of the latest call of `next`. */
  #context: GeneratorContext | null = null;
  /** When operation `#firstDue` was due. If it is null, the next call of `next` sets it. */
  #startNs: number | null = null;
  /** The number of the first operation at the current rate. */
  #firstDue = 0;
  /** The number of operations that have become due so far. */
  #dueCount = 0;
  /** For each client, the due times of the operations that wait for it. */
  readonly #waiting: number[][];
  /** The latest operation of each client. */
  readonly #latest: (SentOperation | undefined)[] = [];
  /** The operations that wait for a reply, by their process. */
  readonly #open = new Map<number, SentOperation>();
  /** When each node last answered a read and a write. */
  readonly #answeredNs = {
    read: new Map<string | undefined, number>(),
    write: new Map<string | undefined, number>(),
  };
  /** The counts of unsent operations, by the index of the operation that was in their way. */
  readonly #unsent = new Map<number, { [kind in OperationKind]: number }>();
  #reportedNs = 0;
  /** The time of the history at which the time of the generator is 0. */
  #offsetNs = 0;

  constructor(child: Generator, options: PacerOptions) {
    this.#child = child;
    this.#options = options;
    this.#waiting = Array.from({ length: options.threads.count }, () => []);
  }

  /** Whether the clients send at a fixed rate, and neither at full speed nor single requests. */
  get isPaced(): boolean {
    return this.#rate !== null && this.#rate > 0;
  }

  next(context: GeneratorContext): GeneratorStep {
    this.#startNs ??= context.time;
    this.#context = context;
    for (let order = this.#orders.shift(); order; order = this.#orders.shift()) {
      const op = this.#drawOrdered(order, context);
      if (op !== null) {
        this.#ordered.set(op.process, order);
        const { timeoutMs } = order;
        const patience = order.isPatient ? this.#grantPatience(op.process, order) : undefined;
        return { kind: "op", op: { ...op, timeoutMs, patience }, next: this };
      }
      order.resolve(null);
    }

    if (this.#rate === 0) return this.#isDone ? DONE_STEP : PENDING_STEP;
    if (this.#rate === null) return this.#nextAtFullSpeed(context);

    if (context.time - this.#reportedNs >= REPORT_NS) this.#report(context.time);
    this.#enqueue(context.time);
    this.#expire(context);

    const step = this.#send(context);
    if (step === null) return this.#isDone ? DONE_STEP : pendingUntil(this.#dueNs(this.#dueCount));
    this.#child = step.next;
    return { kind: "op", op: step.op, next: this };
  }

  update(event: OpEvent): Generator {
    const { threads, kindOf } = this.#options;
    const { type, process, index, node, time, error = "" } = event;
    if (type === "invoke") {
      const sent = { index, node, kind: kindOf(event), sentNs: this.#context!.time };
      this.#latest[process % threads.count] = sent;
      this.#open.set(process, sent);
      // Events count from the start of the run, generators from their first operation.
      this.#offsetNs = time - sent.sentNs;
      const order = this.#ordered.get(process);
      if (order !== undefined) order.invocation = event;
    } else {
      const sent = this.#open.get(process)!;
      this.#open.delete(process);
      this.#ordered.get(process)?.resolve(event);
      this.#ordered.delete(process);
      this.#patient.delete(process);
      if (type === "ok" || isRefusal(error)) {
        this.#answeredNs[sent.kind].set(sent.node, time - this.#offsetNs);
      }
      if (!this.#countsUnsent) this.#disconnectStandIns();
    }

    if (this.#substituted.has(process)) this.substitute = this.substitute?.update(event);
    else this.#child = this.#child.update(event);
    if (type !== "invoke") this.#substituted.delete(process);
    return this;
  }

  /**
   * Continues at another rate from `nowNs`, a time of the history. Operations that have expired
   * under the old rate are counted first. `countsUnsent` says whether the database is expected to
   * keep up with the new rate.
   */
  setRate(rate: number | null, nowNs: number, countsUnsent: boolean): void {
    if (this.#countsUnsent && this.#rate && this.#startNs !== null && !this.#isDone) {
      const time = nowNs - this.#offsetNs - 1;
      this.#enqueue(time);
      this.#expire({ ...this.#context!, time, free: [] });
    }

    // A load needs all threads, and a wait for a recovery must see that requests fail.
    if (rate !== 0) this.endPatience();
    this.#report(0);
    for (const waiting of this.#waiting) waiting.length = 0;
    const wasIdle = this.#rate === 0;
    this.#rate = rate;
    this.#countsUnsent = countsUnsent;
    this.#startNs = null;
    this.#firstDue = this.#dueCount;
    if (!countsUnsent) this.#disconnectStandIns();
    this.#waitNs = Math.max(WAIT_MIN_NS, (1e9 * this.#waiting.length) / (rate ?? Infinity));
    for (const order of this.#orders.splice(0)) order.resolve(null);
    if (wasIdle) this.wake();
  }

  /**
   * Has one of these clients send a single request now. Resolves with its completion, or with null
   * if they all wait for replies or the workload has no operation for them. A request that stays open
   * after its timeout resolves then, with its invocation.
   */
  request(
    wants: RequestKind,
    clients: readonly number[],
    options: RequestOptions = {},
  ): Promise<OpEvent | null> {
    return new Promise((resolve) => {
      this.#orders.push({ ...options, wants, clients, resolve });
      this.wake();
    });
  }

  /** Lets all requests time out that have stayed open for too long. */
  endPatience(): void {
    for (const ending of this.#patient.values()) ending.abort();
    this.#patient.clear();
  }

  /** Half of the threads of a client stay free for new requests, so its oldest request may have to give way. */
  #grantPatience(process: number, order: Order): Patience {
    const ending = new AbortController();
    this.#patient.set(process, ending);

    const threads = this.#listProcesses(process % this.#options.threads.count);
    const waiting = [...this.#patient.keys()].filter((one) => threads.includes(one));
    if (waiting.length > threads.length / 2) {
      this.#patient.get(waiting[0]!)!.abort();
      this.#patient.delete(waiting[0]!);
    }
    return { ended: ending.signal, onOverdue: () => order.resolve(order.invocation!) };
  }

  #drawOrdered({ wants, same, clients }: Order, context: GeneratorContext): Invocation | null {
    const { maySkip, kindOf } = this.#options;
    const free = clients.flatMap(
      (client) => this.#listProcesses(client).find((id) => !this.#open.has(id)) ?? [],
    );
    if (free.length === 0) return null;

    // The first free client is the likeliest to have a connection already.
    const own = this.substitute?.next({ ...context, free: free.slice(0, 1), wants, same });
    if (own?.kind === "op") {
      this.substitute = own.next;
      this.#substituted.add(own.op.process);
      return own.op;
    }

    // Operations of the other kind are skipped. If the workload has no others, one of them must do.
    for (let draws = 1; ; draws++) {
      const step = this.#draw({ ...context, wants }, free);
      if (step === null) return null;

      this.#child = step.next;
      const isWanted = (kindOf(step.op) === "write") === wants.startsWith("write");
      if (isWanted || !maySkip || draws === DRAWS_MAX) return step.op;
    }
  }

  #nextAtFullSpeed(context: GeneratorContext): GeneratorStep {
    const other = this.substitute?.next(context);
    if (other?.kind === "op") {
      this.substitute = other.next;
      this.#substituted.add(other.op.process);
    }
    if (other !== undefined && other.kind !== "done") return { ...other, next: this };

    const step = this.#child.next(this.wantsWrites ? { wantsWrites: true, ...context } : context);
    if (step.kind === "op" && step.op.time > context.time) return pendingUntil(step.op.time);
    if (step.kind === "done") return step;

    this.#child = step.next ?? this.#child;
    return { ...step, next: this };
  }

  /** The time at which the operation with the number `n` is due. */
  #dueNs(n: number): number {
    return this.#startNs! + Math.round(((n - this.#firstDue) * 1e9) / this.#rate!);
  }

  /**
   * Gives each operation that has become due to a random client. The two halves of the clients take
   * turns, because some workloads write with one and read with the other.
   */
  #enqueue(nowNs: number): void {
    const { seed } = this.#options;
    const clients = this.#waiting.length;
    const lower = Math.ceil(clients / 2);
    for (; this.#dueNs(this.#dueCount) <= nowNs; this.#dueCount++) {
      const u = draw(seed, this.#dueCount, "client");
      const isLower = (this.#dueCount % clients) % 2 === 0;
      const thread = isLower ? uniformIndex(u, lower) : lower + uniformIndex(u, clients - lower);
      this.#waiting[thread]!.push(this.#dueNs(this.#dueCount));
    }
  }

  /** Counts the operations that have waited too long. */
  #expire(context: GeneratorContext): void {
    const { maySkip, kindOf } = this.#options;
    for (const [client, waiting] of this.#waiting.entries()) {
      const expired = countBelow(waiting, context.time - this.#waitNs);
      let step: OpStep | null = null;
      for (let n = 0; n < expired; n++) {
        if (n < DRAWS_MAX) step = this.#draw(context, [context.processes[client]!]);
        if (step === null) continue;
        if (maySkip) this.#child = step.next;
        this.#countUnsent(kindOf(step.op), client);
      }
      if (expired > 0) waiting.splice(0, expired);
    }
  }

  /** Returns the first waiting operation that a free process can send, or null. */
  #send(context: GeneratorContext): OpStep | null {
    for (const [client, waiting] of this.#waiting.entries()) {
      while (waiting.length > 0) {
        const process = this.#listProcesses(client).find((id) => !this.#open.has(id));
        if (process === undefined) break;

        // A generator may use only some of the clients.
        const step = this.#draw(context, [process]) ?? this.#draw(context, context.free);
        waiting.shift();
        if (step === null) continue;
        const kind = this.#options.kindOf(step.op);
        if (!this.#mustHoldBack(client, kind, context.time)) return step;

        this.#child = step.next;
        this.#countUnsent(kind, client);
      }
    }
    return null;
  }

  /**
   * Lists the process of a client and those of its stand-ins. Stand-ins are not used while the
   * database need not keep up with the rate, as during a recovery.
   */
  #listProcesses(client: number): readonly number[] {
    const { processes, count } = this.#options.threads;
    return this.#countsUnsent
      ? processes.filter((_, thread) => thread % count === client)
      : [processes[client]!];
  }

  /** The open operations of a client, the oldest first. */
  #listOpen(client: number): readonly SentOperation[] {
    return this.#listProcesses(client)
      .flatMap((process) => this.#open.get(process) ?? [])
      .sort((a, b) => a.index - b.index);
  }

  /**
   * Whether an operation is dropped although a stand-in is free. If all stand-ins sent to a silent
   * node at once, none would notice the node's return before the timeout. So the requests of the
   * second half of the stand-ins are spread over the length of the timeout.
   */
  #mustHoldBack(client: number, kind: OperationKind, nowNs: number): boolean {
    const open = this.#listOpen(client);
    const half = this.#listProcesses(client).length / 2;
    const ofKind = open.filter((sent) => sent.kind === kind);
    const middle = ofKind[Math.floor(ofKind.length / 2)];
    if (open.length < half || middle === undefined) return false;

    const isSilent = (this.#answeredNs[kind].get(middle.node) ?? -Infinity) < middle.sentNs;
    const spacingNs = (1e6 * this.#options.timeoutMs) / half;
    return isSilent && nowNs - open.at(-1)!.sentNs < spacingNs;
  }

  /**
   * Closes the connections of idle stand-ins. A server that has a thread for each connection may
   * need those threads to recover.
   */
  #disconnectStandIns(): void {
    const { threads } = this.#options;
    for (const [thread, process] of threads.processes.entries()) {
      const isIdle = threads.clients[thread] !== null && !this.#open.has(process);
      // A process number names a session, so the next connection needs a new one.
      if (thread >= threads.count && isIdle) threads.retire(thread);
    }
  }

  /** The child's operation for one of these processes, if it has one now. */
  #draw(context: GeneratorContext, free: readonly number[]): OpStep | null {
    const step = this.#child.next({ ...context, free });
    if (step.kind === "done") this.#isDone = true;
    if (step.kind === "pending" && step.next !== undefined) this.#child = step.next;
    return step.kind === "op" && step.op.time <= context.time ? step : null;
  }

  /** Counts an unsent operation against the operation that most likely was in its way. */
  #countUnsent(kind: OperationKind, client: number): void {
    const open = this.#listOpen(client);
    const blocker =
      open.findLast((sent) => sent.kind === kind) ??
      open.at(-1) ??
      this.#latest[client] ??
      this.#latest.find(Boolean);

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
