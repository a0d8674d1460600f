/**
 * Generators that create operations, from a sequence number, random draws, and optionally earlier
 * events or operations.
 */

import { draw, uniformIndex } from "../../../checker/base/random.js";
import type { Json, OpEvent } from "../../../checker/history/event.js";
import { limit } from "./bounds.js";
import type { Generator, GeneratorContext } from "./generator.js";
import { PENDING_STEP } from "./step.js";

/** An operation without its process and time. */
export interface Op {
  /** The name of the operation, such as "read". */
  readonly f: string;
  /** The key of the operation. Default: null. */
  readonly key?: string | null;
  /** The argument of the operation. Default: null. */
  readonly value?: Json;
}

/** Returns a uniform draw in [0, 1) for a label. Labels that start with "each/" are reserved. */
export type Random = (label: string) => number;

/**
 * An endless generator: operation n = 0, 1, 2, ... is `op(n, random, thread)`. Its process is drawn
 * from the free ones, so that every thread is used even at a low rate; `thread` is the thread of
 * that process. The draws of `random` depend only on `seed`, n and their label.
 */
export const generateOps = (
  seed: number,
  op: (n: number, random: Random, thread: number) => Op,
): Generator => generateObservingOps({ seed, state: null, op, observe: () => null });

export interface ObservingOptions<State> {
  readonly seed: number;
  /** The initial state: an immutable value, which `observe` replaces. */
  readonly state: State;
  readonly op: (
    n: number,
    random: Random,
    thread: number,
    state: State,
    context: GeneratorContext,
  ) => Op;
  /**
   * Called for every event that reaches the generator, including those of operations from other
   * generators.
   */
  readonly observe: (state: State, event: OpEvent) => State;
}

/**
 * As `generateOps`, but operations can depend on earlier events, for example a cas of a value that
 * was read.
 */
export const generateObservingOps = <State>(spec: ObservingOptions<State>): Generator =>
  generateOpsFrom(
    {
      ...spec,
      op: (n, random, thread, state, context) => [
        spec.op(n, random, thread, state, context),
        state,
      ],
    },
    spec.state,
    0,
  );

export interface StatefulOptions<State> {
  readonly seed: number;
  /** The initial state: an immutable value, which every operation replaces. */
  readonly state: State;
  readonly op: (
    n: number,
    random: Random,
    thread: number,
    state: State,
  ) => readonly [op: Op, next: State];
}

/**
 * As `generateOps`, but operations can depend on earlier operations, for example on the last value
 * written.
 */
export const generateStatefulOps = <State>(spec: StatefulOptions<State>): Generator =>
  generateOpsFrom({ ...spec, observe: (state) => state }, spec.state, 0);

/** The general form, in which both operations and events can replace the state. */
interface Spec<State> extends Omit<ObservingOptions<State>, "op"> {
  readonly op: (...given: Parameters<ObservingOptions<State>["op"]>) => readonly [Op, State];
}

/** The generator whose next operation has the number `n`. */
function generateOpsFrom<State>(spec: Spec<State>, state: State, n: number): Generator {
  const self: Generator = {
    next(context) {
      const { free, processes, time } = context;
      if (free.length === 0) return PENDING_STEP;

      const random = (label: string): number => draw(spec.seed, n, label);
      const chosen = free.length === 1 ? 0 : uniformIndex(random("each/process"), free.length);
      const process = free[chosen]!;
      const thread = process % processes.length;
      const [{ f, key = null, value = null }, after] = spec.op(n, random, thread, state, context);
      const next = generateOpsFrom(spec, after, n + 1);
      return { kind: "op", op: { process, f, key, value, time }, next };
    },
    update(event) {
      const after = spec.observe(state, event);
      return Object.is(after, state) ? self : generateOpsFrom(spec, after, n);
    },
  };
  return self;
}

/** Issues the same operation endlessly. */
export const repeatOp = (op: Op): Generator => generateOps(0, () => op);

/** Issues the operation once. */
export const once = (op: Op): Generator => limit(1, repeatOp(op));
