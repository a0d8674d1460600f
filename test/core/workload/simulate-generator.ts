/**
 * Runs a generator against a simulated store in virtual time, to test workloads without a cluster.
 * The stores are in simulated-stores.ts and transactional-store.ts.
 */

import type { EventType, Json, OpEvent } from "../../../checker/history/event.js";
import type {
  Generator,
  GeneratorContext,
  Invocation,
} from "../../../src/core/workload/generator.js";
import { earlierTime } from "../../../src/core/workload/step.js";

/** The reply to the client. */
export interface StoreReply {
  readonly type: Exclude<EventType, "invoke">;
  readonly value: Json;
  readonly error?: string;
}

/** Simulates the system under test. Stateful: create a new one for every simulation. */
export interface SimulatedStore {
  /**
   * Of the n-th operation: ns from its invocation until it takes effect, and from then until the
   * reply.
   */
  timing(n: number): { readonly effectNs: number; readonly replyNs: number };
  /** Executes an operation. Called in the order in which operations take effect. */
  apply(op: OpEvent, n: number): StoreReply;
}

export interface GeneratorSimulationOptions {
  readonly concurrency: number;
  /** Maximum number of operations, for endless generators. Default 10,000. */
  readonly opsMax?: number;
  /** Time at the start, ns. Default 0. */
  readonly startNs?: number;
}

export interface GeneratorSimulation {
  readonly events: readonly OpEvent[];
  /** The generator after the last event. */
  readonly generator: Generator;
  /** Virtual time at the end, ns. */
  readonly time: number;
  /** Whether the generator is exhausted. Otherwise the simulation stopped at `opsMax`. */
  readonly exhausted: boolean;
}

/** Consecutive waits without an operation after which the generator is considered broken. */
const WAITS_MAX = 100_000;

/** The history of a generator run against a store. */
export const simulateHistory = (
  generator: Generator,
  store: SimulatedStore,
  options: GeneratorSimulationOptions,
): readonly OpEvent[] => simulateGenerator(generator, store, options).events;

/**
 * Runs the generator against the store.
 *
 * @throws Error if the generator breaks its contract or waits although no operation is open
 */
export function simulateGenerator(
  generator: Generator,
  store: SimulatedStore,
  options: GeneratorSimulationOptions,
): GeneratorSimulation {
  const opsMax = options.opsMax ?? 10_000;
  const run = new Simulation(generator, store, options);
  let operations = 0;
  let waits = 0;
  while (operations < opsMax) {
    // Process completions that are due first. Otherwise operations would appear concurrent that are
    // not.
    run.processDue();
    const step = run.ask();
    if (step.kind === "done") break;
    if (step.kind === "op" && step.op.time <= run.time) {
      run.invoke(step.op, step.next);
      operations++;
      waits = 0;
      continue;
    }
    if (++waits > WAITS_MAX) {
      throw new Error(
        `the generator waited ${WAITS_MAX} times in a row without an operation, last at ${run.time} ns`,
      );
    }
    run.waitUntil(step.kind === "op" ? step.op.time : step.until);
  }
  const exhausted = operations < opsMax;
  run.drain();
  return { events: run.events, generator: run.generator, time: run.time, exhausted };
}

interface OpenOperation {
  readonly op: OpEvent;
  readonly n: number;
  readonly effectAt: number;
  readonly replyAt: number;
  answer: StoreReply | null;
}

class Simulation {
  readonly events: OpEvent[] = [];
  generator: Generator;
  time: number;
  private readonly store: SimulatedStore;
  private readonly processes: number[];
  private open: OpenOperation[] = [];
  private operations = 0;

  constructor(generator: Generator, store: SimulatedStore, options: GeneratorSimulationOptions) {
    this.generator = generator;
    this.store = store;
    this.time = options.startNs ?? 0;
    this.processes = Array.from({ length: options.concurrency }, (_, thread) => thread);
  }

  context(): GeneratorContext {
    const busy = new Set(this.open.map(({ op }) => op.process));
    return {
      time: this.time,
      free: this.processes.filter((process) => !busy.has(process)),
      processes: [...this.processes],
    };
  }

  ask(): ReturnType<Generator["next"]> {
    const context = this.context();
    const step = this.generator.next(context);
    if (step.kind === "pending" && step.next !== undefined) this.generator = step.next;
    if (step.kind === "op") {
      const problems = validateInvocation(step.op, context);
      if (problems.length > 0) {
        throw new Error(`invalid operation: ${JSON.stringify(step.op)}: ${problems.join("; ")}`);
      }
    }
    return step;
  }

  invoke({ process, f, key, value }: Invocation, next: Generator): void {
    this.generator = next;
    const n = this.operations++;
    const { effectNs, replyNs } = this.store.timing(n);
    const effectAt = this.time + effectNs;
    const op = this.record({ process, type: "invoke", f, key, value });
    this.open.push({ op, n, effectAt, replyAt: effectAt + replyNs, answer: null });
  }

  /**
   * Processes effects and replies until the current time, in order; of two at the same time, an
   * effect comes first.
   */
  processDue(): void {
    for (;;) {
      const due = this.nextDue();
      if (due === null || due.at > this.time) return;
      if (due.open.answer === null) due.open.answer = this.store.apply(due.open.op, due.open.n);
      else this.complete(due.open, due.open.answer);
    }
  }

  /** Advances the time to the next effect or reply, or to `until` if that is earlier. */
  waitUntil(until: number | null): void {
    const at = earlierTime(until, this.nextDue()?.at ?? null);
    if (at === null) {
      throw new Error(`the generator waits at ${this.time} ns although no operation is open`);
    }
    if (at <= this.time) {
      throw new Error(`the generator is pending until ${until} ns, but it is ${this.time} ns`);
    }
    this.time = at;
  }

  drain(): void {
    for (let due = this.nextDue(); due !== null; due = this.nextDue()) {
      this.time = Math.max(this.time, due.at);
      this.processDue();
    }
  }

  private nextDue(): { readonly open: OpenOperation; readonly at: number } | null {
    let best: { readonly open: OpenOperation; readonly at: number } | null = null;
    for (const open of this.open) {
      const at = open.answer === null ? open.effectAt : open.replyAt;
      const isEarlier =
        best === null ||
        at < best.at ||
        (at === best.at && open.answer === null && best.open.answer !== null);
      if (isEarlier) best = { open, at };
    }
    return best;
  }

  private complete(open: OpenOperation, answer: StoreReply): void {
    this.open = this.open.filter((other) => other !== open);
    const { process, f, key } = open.op;
    this.record({ process, f, key, ...answer });
    if (answer.type === "info") {
      const thread = process % this.processes.length;
      this.processes[thread] = process + this.processes.length;
    }
  }

  private record(event: Omit<OpEvent, "index" | "time">): OpEvent {
    const { process, type, f, key, value, error } = event;
    const recorded: OpEvent = {
      index: this.events.length,
      time: this.time,
      process,
      type,
      f,
      key,
      value,
      ...(error === undefined ? {} : { error }),
    };
    this.events.push(recorded);
    this.generator = this.generator.update(recorded);
    return recorded;
  }
}

/** Returns every problem; empty if the operation can be invoked. */
export function validateInvocation(op: Invocation, context: GeneratorContext): readonly string[] {
  const problems: string[] = [];
  if (!context.processes.includes(op.process)) {
    problems.push(`process ${op.process} does not exist`);
  } else if (!context.free.includes(op.process)) problems.push(`process ${op.process} is not free`);
  if (op.f === "") problems.push("f is empty");
  if (!Number.isFinite(op.time) || op.time < 0) {
    problems.push(`time is ${op.time}, expected ns >= 0`);
  }
  return problems;
}
