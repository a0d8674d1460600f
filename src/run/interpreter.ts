/**
 * Draws operations from a generator, assigns them to free processes, and records the outcomes.
 *
 * Completions that have arrived are recorded before the next operation is drawn. Otherwise
 * operations would appear to be concurrent that were not, and the checkers would miss violations.
 */

import { REAL_TIME, type Time } from "../../nemesis/time.js";
import type { Client, Completion, OpenClient } from "../core/client.js";
import type { Generator, GeneratorContext, Invocation } from "../core/workload/generator.js";
import type { HistoryWriter } from "../result/directory/history-writer.js";

export interface InterpretOptions {
  readonly generator: Generator;
  readonly threads: ClientThreads;
  readonly history: HistoryWriter;
  /** When aborted, no further operation is invoked, and open operations are awaited. */
  readonly signal: AbortSignal;
  /** When aborted after or with `signal`, the open operations end at once as `info`. */
  readonly interruption?: AbortSignal;
  /** Default: real time. */
  readonly time?: Time;
  /** The time of the history that is 0 for the generator, ns. Default: now. */
  readonly startNs?: number;
  /** How many operations may be open at a time. Default: one on each thread. */
  readonly openMax?: () => number;
  /**
   * Whether the operations have a fixed rate now. Those that are late are then invoked one by one, each
   * after the request before it has left, or its latency would include the work for all the others.
   * Default: no, and all operations that are due race each other.
   */
  readonly isPaced?: () => boolean;
  /** Whether the generator also sends operations of clients that are not free. Default: no. */
  readonly hasStandIns?: boolean;
  /** Gets the function that has the generator asked again, for one that changes by itself. */
  readonly onStart?: (wake: () => void) => void;
}

/**
 * The client threads of a run, and the current process of each. They are kept between the phases of
 * a run.
 *
 * A process is the number under which the history shows a series of operations. A stand-in is an
 * extra thread that sends the operations of a client while that client waits for a reply.
 */
export class ClientThreads {
  readonly #open: OpenClient;
  /** The current process of each thread. */
  readonly processes: number[];
  /** The client of each thread, or null if it is not open. */
  readonly clients: (Client | null)[];
  /** The number of clients. A thread t from this number on is a stand-in of client t % count. */
  readonly count: number;
  /**
   * Chooses how long a thread waits for the reply to its next operation, in ms. If it is null or
   * returns undefined, the timeout of the test applies.
   */
  chooseTimeout: ((thread: number) => number | undefined) | null = null;

  /** Thread i starts with process `first` + i. `openPerClient` includes the client's own thread. */
  constructor(count: number, open: OpenClient, { first = 0, openPerClient = 1 } = {}) {
    this.count = count;
    this.#open = open;
    this.processes = Array.from({ length: count * openPerClient }, (_, thread) => first + thread);
    this.clients = this.processes.map(() => null);
  }

  /** Returns the client of a thread, and opens it if necessary. */
  client(thread: number): Client {
    const existing = this.clients[thread];
    if (existing !== null && existing !== undefined) return existing;
    const opened = this.#open(thread % this.count);
    this.clients[thread] = opened;
    return opened;
  }

  /**
   * Closes the client of a thread and gives the thread a new process. An operation that ended
   * `info` may still be running, so its process must not invoke another operation.
   */
  retire(thread: number): void {
    this.clients[thread]?.close();
    this.clients[thread] = null;
    this.processes[thread]! += this.processes.length;
  }

  /** Thread i goes on as process `first` + i. */
  renumber(first: number): void {
    for (const thread of this.processes.keys()) this.processes[thread] = first + thread;
  }

  close(): void {
    for (const client of this.clients) client?.close();
    this.clients.fill(null);
  }
}

/**
 * Resolves when the generator is exhausted (or the signal aborted) and every open operation has
 * completed.
 */
export function interpret(options: InterpretOptions): Promise<void> {
  return new Promise((resolve, reject) => {
    const interpreter = new Interpreter(options, resolve, reject);
    options.onStart?.(() => interpreter.schedule());
    interpreter.schedule();
  });
}

class Interpreter {
  readonly #options: InterpretOptions;
  readonly #resolve: () => void;
  readonly #reject: (error: unknown) => void;
  readonly #startNs: number;
  /** The open operation of each thread. */
  readonly #open: (Invocation | null)[];
  /** The node to which each thread has sent its latest operation. */
  readonly #nodes: string[] = [];
  #generator: Generator;
  #openCount = 0;
  #exhausted = false;
  #settled = false;
  #scheduled = false;
  readonly #time: Time;
  /** Cancels the timer that waits for the time of the next operation. */
  #cancel: (() => void) | null = null;
  readonly #onAbort = (): void => {
    this.#exhausted = true;
    this.schedule();
  };
  readonly #onInterruption = (): void => {
    for (const [thread, op] of this.#open.entries()) {
      if (op === null) continue;
      const node = this.#nodes[thread]!;
      this.#finish(thread, op, { type: "info", value: op.value, node, error: "interrupted" });
    }
  };

  constructor(options: InterpretOptions, resolve: () => void, reject: (error: unknown) => void) {
    this.#options = options;
    this.#time = options.time ?? REAL_TIME;
    this.#generator = options.generator;
    this.#resolve = resolve;
    this.#reject = reject;
    this.#open = options.threads.processes.map(() => null);
    this.#startNs = options.startNs ?? options.history.now();
    this.#exhausted = options.signal.aborted;
    options.signal.addEventListener("abort", this.#onAbort, { once: true });
    options.interruption?.addEventListener("abort", this.#onInterruption, { once: true });
  }

  /**
   * Continues after the I/O callbacks of the current event-loop turn, so that all available
   * completions are recorded.
   */
  schedule(): void {
    if (this.#scheduled || this.#settled) return;
    this.#scheduled = true;
    this.#time.soon(() => {
      this.#scheduled = false;
      try {
        this.#invokeNext();
      } catch (error) {
        this.#settle(() => this.#reject(error));
      }
    });
  }

  /** Invokes the operations that are due, and sets a timer if the generator names a later time. */
  #invokeNext(): void {
    this.#cancel?.();
    this.#cancel = null;

    const { threads, hasStandIns, openMax: countRequested } = this.#options;
    const openMax = Math.min(
      countRequested?.() ?? Infinity,
      hasStandIns === true ? this.#open.length : threads.count,
    );
    while (!this.#exhausted && this.#openCount < openMax) {
      const context = this.#context();
      const step = this.#generator.next(context);
      if (step.kind === "done") {
        this.#exhausted = true;
        break;
      }
      if (step.kind === "pending") {
        if (step.next !== undefined) this.#generator = step.next;
        if (step.until !== null) this.#wake(step.until - context.time);
        break;
      }
      if (step.op.time > context.time) {
        this.#wake(step.op.time - context.time);
        break;
      }

      this.#generator = step.next;
      this.#start(step.op);
      if (this.#options.isPaced?.() === true) {
        // A client may itself wait for one turn before it sends.
        this.#time.soon(() => this.schedule());
        break;
      }
    }

    if (this.#exhausted && this.#openCount === 0) this.#settle(this.#resolve);
  }

  #context(): GeneratorContext {
    const { threads } = this.#options;
    const processes = threads.processes.slice(0, threads.count);
    const free: number[] = [];
    for (let thread = 0; thread < processes.length; thread++) {
      const process = processes[thread];
      if (process !== undefined && this.#open[thread] === null) free.push(process);
    }
    const { history } = this.#options;
    return { time: history.now() - this.#startNs, free, processes, epoch: history.epoch };
  }

  #start(op: Invocation): void {
    const { threads, history } = this.#options;
    const thread = threads.processes.indexOf(op.process);
    if (thread < 0 || this.#open[thread] !== null) {
      throw new Error(`invalid operation from the generator: process ${op.process} is not free`);
    }

    const client = threads.client(thread);
    this.#open[thread] = op;
    this.#openCount++;
    const node = client.nodeFor(op);
    this.#nodes[thread] = node;
    const event = history.invoke(op, node);
    this.#generator = this.#generator.update(event);

    const timeoutMs = threads.chooseTimeout?.(thread % threads.count);
    client.invoke(timeoutMs === undefined ? op : { ...op, timeoutMs }, event.index).then(
      (completion) => this.#finish(thread, op, completion),
      (error: unknown) => this.#settle(() => this.#reject(error)),
    );
  }

  #finish(thread: number, op: Invocation, completion: Completion): void {
    if (this.#settled || this.#open[thread] !== op) return;
    try {
      const event = this.#options.history.complete(op, completion);
      this.#generator = this.#generator.update(event);
      if (completion.type === "info") this.#options.threads.retire(thread);
    } catch (error) {
      this.#settle(() => this.#reject(error));
      return;
    }

    this.#open[thread] = null;
    this.#openCount--;
    this.schedule();
  }

  #wake(afterNs: number): void {
    this.#cancel = this.#time.after(afterNs / 1e6, () => this.schedule());
  }

  /** Ends the interpreter once: `settlePromise` resolves or rejects the promise of `interpret`. */
  #settle(settlePromise: () => void): void {
    if (this.#settled) return;
    this.#settled = true;
    this.#cancel?.();
    this.#options.signal.removeEventListener("abort", this.#onAbort);
    this.#options.interruption?.removeEventListener("abort", this.#onInterruption);
    settlePromise();
  }
}
