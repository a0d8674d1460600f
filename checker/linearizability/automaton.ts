/** Numbers the states and operation classes of a model, and caches its recent steps. */

import { Ints } from "../history/growable.js";
import type { Operation } from "../history/operation.js";
import {
  builtInName,
  INCONSISTENT,
  type Model,
  ModelError,
  type OperationEffect,
} from "../model/model.js";
import { hashState, isPrimitive, isSameState, mixHash } from "../model/state.js";
import { NONE } from "./register-history.js";

/** The result of `next` if the operation is not possible in this state. */
export const NO_STEP = -1;
/**
 * Stands for a dead-end state, from which nothing is possible that is not also possible from every
 * other state. An optional operation that leads to it never helps.
 */
export const LOST = -2;

/**
 * The transitions of an object. State 0 is the initial state. A *class* contains all operations
 * that behave the same in every state.
 */
export interface Automaton {
  /** The class of each operation. */
  readonly classOf: Int32Array;
  /** The effect of each class. */
  readonly effects: readonly OperationEffect[];
  /** The state after an operation of class `cls`, or NO_STEP. */
  next(state: number, cls: number): number;
  /** The state in the model's own representation. */
  stateOf(state: number): unknown;
  /**
   * Approximate size of the tables, in units of 4 bytes. Grows with the states that the search
   * reaches.
   */
  readonly weight: number;
  /**
   * Whether two states with different numbers behave alike. By default, such states never do.
   */
  readonly isAlike?: (a: number, b: number) => boolean;
  /** A hash that is the same for states that are alike. */
  readonly hashOf?: (state: number) => number;
  /** @throws ModelError if the steps so far cannot be trusted */
  verify?(): void;
}

/** A register. Its states are the numbers of its values, so it needs no table. */
export class RegisterAutomaton implements Automaton {
  readonly classOf: Int32Array;
  readonly effects: readonly OperationEffect[];
  readonly weight = 0;
  /** For each class, the value that it requires, or NONE if it accepts any value. */
  readonly #needs: readonly number[];
  /** For each class, the value that it writes, or NONE if it only reads. */
  readonly #writes: readonly number[];

  /** For each operation, `from` is the value that it requires and `to` the one that it writes. */
  constructor(from: ArrayLike<number>, to: ArrayLike<number>) {
    this.classOf = new Int32Array(from.length);
    const needs: number[] = [];
    const writes: number[] = [];
    const ids = new Map<number, number>();

    for (let i = 0; i < from.length; i++) {
      const needed = from[i]!;
      const written = to[i]!;

      // The pair is encoded as one number. Adding 1 turns NONE into 0, and there are far fewer than
      // 2^26 values.
      const pair = (needed + 1) * 2 ** 26 + written + 1;
      let id = ids.get(pair);
      if (id === undefined) {
        id = needs.length;
        ids.set(pair, id);
        needs.push(needed);
        writes.push(written);
      }
      this.classOf[i] = id;
    }

    this.#needs = needs;
    this.#writes = writes;
    this.effects = needs.map((needed, id) => {
      if (writes[id] === NONE) return "read";
      return needed === NONE ? "blind" : "update";
    });
  }

  stateOf(state: number): number {
    return state;
  }

  next(state: number, cls: number): number {
    const needed = this.#needs[cls]!;
    if (needed !== NONE && needed !== state) return NO_STEP;
    const written = this.#writes[cls]!;
    return written === NONE ? state : written;
  }
}

/** The largest number of entries in the cache of steps. */
const CACHED_MAX = 2 ** 14;
/** `verify` repeats up to this many of the cached steps, which is cheap compared with a search. */
const REPEATED_MAX = 2 ** 10;
/**
 * A new state is compared with this many others of the same hash, so that a poor hash stays cheap.
 */
const COMPARED_MAX = 8;

/** An entry of the cache is ENTRY_WIDTH consecutive numbers. These are their offsets. */
const BEFORE = 0;
/** The class is stored plus 1, so that an entry of zeros is an empty one. */
const CLASS_PLUS_ONE = 1;
const AFTER = 2;
const ENTRY_WIDTH = 3;

/** The automaton of any model. It numbers the states as the search reaches them. */
export class ModelAutomaton<State> implements Automaton {
  readonly classOf: Int32Array;
  readonly effects: readonly OperationEffect[];
  readonly isAlike?: (a: number, b: number) => boolean;
  readonly hashOf?: (state: number) => number;
  readonly #model: Model<State>;
  /** One operation of each class. */
  readonly #examples: Operation[] = [];
  readonly #states: State[] = [];
  /** For each state, the hash of its structure when it was created. */
  readonly #fingerprints = new Ints();
  /** For each state, the previous state with the same key in `#latest`, or NONE. */
  readonly #earlier = new Ints();
  /** The latest state for each key: the state itself if it is a primitive, otherwise its hash. */
  readonly #latest = new Map<unknown, number>();
  readonly #size = { units: 0 };
  /**
   * Recent steps, indexed by a hash of the state and the class. A new step overwrites the one in
   * its place, because a table of all steps would need quadratic memory.
   */
  readonly #cache: Int32Array;
  readonly #mask: number;

  constructor(model: Model<State>, operations: readonly Operation[]) {
    this.#model = model;

    // Operations with the same identity share a class. Without an identity, each has its own.
    const ids = new Map<string, number>();
    this.classOf = Int32Array.from(operations, (op) => {
      const identity = model.identity?.(op);
      const known = identity === undefined ? undefined : ids.get(identity);
      const id = known ?? this.#examples.push(op) - 1;
      if (identity !== undefined) ids.set(identity, id);
      return id;
    });
    this.effects = this.#examples.map((op) => model.effect(op));

    // The cache has a power of two of entries: 16 to 32 for each operation.
    const lengthBits = 32 - Math.clz32(operations.length);
    const entries = Math.min(CACHED_MAX, 16 * 2 ** lengthBits);
    this.#mask = entries - 1;
    this.#cache = new Int32Array(ENTRY_WIDTH * entries);
    this.#intern(model.init);

    if (model.equal === undefined) return;
    this.isAlike = (a, b) => this.#isEqual(this.#states[a]!, this.#states[b]!);
    this.hashOf = (state) => hashState(model.hash?.(this.#states[state]!));
  }

  get weight(): number {
    return this.#size.units + (this.#model.weigh?.() ?? 0);
  }

  stateOf(state: number): State | undefined {
    return this.#states[state];
  }

  next(state: number, cls: number): number {
    const cache = this.#cache;
    const at = ENTRY_WIDTH * (mixHash(state, cls) & this.#mask);
    const isCached = cache[at + BEFORE] === state && cache[at + CLASS_PLUS_ONE] === cls + 1;
    if (isCached) return cache[at + AFTER]!;

    const after = this.#model.step(this.#states[state]!, this.#examples[cls]!);
    const id = after === INCONSISTENT ? NO_STEP : this.#numberAfter(state, cls, after);
    cache[at + BEFORE] = state;
    cache[at + CLASS_PLUS_ONE] = cls + 1;
    cache[at + AFTER] = id;
    return id;
  }

  /**
   * Makes sure that a user's model has not changed a state in place. Most such changes show in the
   * hash of the state. Changes of private fields do not, so some cached steps are also repeated,
   * and each must be accepted or rejected as before.
   */
  verify(): void {
    const model = this.#model;
    if (builtInName(model) !== null) return;

    if (this.#states.some((state, id) => hashState(state) !== this.#fingerprints.buffer[id])) {
      throw new ModelError(
        `the step function of the model ${model.name} changed a state: it must return a changed copy`,
      );
    }

    const cache = this.#cache;
    for (let at = 0; at < Math.min(cache.length, ENTRY_WIDTH * REPEATED_MAX); at += ENTRY_WIDTH) {
      const op = this.#examples[cache[at + CLASS_PLUS_ONE]! - 1];
      if (op === undefined) continue;

      const isRejected = model.step(this.#states[cache[at + BEFORE]!]!, op) === INCONSISTENT;
      const wasRejected = cache[at + AFTER] === NO_STEP;
      if (isRejected === wasRejected) continue;
      throw new ModelError(
        `the step function of the model ${model.name} changed a state or depends on something else: it gave two answers for ${op.f} (#${op.invoked})`,
      );
    }
  }

  /** The number of the state that a step has returned. */
  #numberAfter(state: number, cls: number, after: State): number {
    const before = this.#states[state]!;

    // A step that returns its own argument may have changed it in place. That is checked at once,
    // because a later step could undo the change before the search ends.
    if (Object.is(after, before)) {
      if (this.effects[cls] !== "read" && hashState(after) !== this.#fingerprints.buffer[state]) {
        this.verify();
      }
      return state;
    }

    if (this.effects[cls] !== "read") return this.#intern(after);

    // A read must leave the state as it was, although it may return a copy.
    if (this.#isEqual(before, after) || hashState(after) === this.#fingerprints.buffer[state]) {
      return state;
    }

    const { f, invoked } = this.#examples[cls]!;
    throw new ModelError(
      `the model ${this.#model.name} declares ${f} (#${invoked}) readonly, but it led to another state`,
    );
  }

  #isEqual(a: State, b: State): boolean {
    return this.#model.equal?.(a, b) ?? isSameState(a, b);
  }

  /** Returns the number of a state, which is a new one unless an equal state is known. */
  #intern(state: State): number {
    const size = { units: 20 + (typeof state === "string" ? state.length >> 2 : 0) };
    const fingerprint = hashState(state, size);

    // The fingerprint is shortened, because small integers are the fastest keys.
    const key = this.#model.hash?.(state) ?? (isPrimitive(state) ? state : fingerprint >> 2);
    const latest = this.#latest.get(key) ?? NONE;
    let id = latest;
    for (let compared = 0; id !== NONE && compared < COMPARED_MAX; compared++) {
      if (this.#isEqual(this.#states[id]!, state)) return id;
      id = this.#earlier.buffer[id]!;
    }

    this.#latest.set(key, this.#states.length);
    this.#earlier.push(latest);
    this.#fingerprints.push(fingerprint);
    this.#size.units += size.units;
    return this.#states.push(state) - 1;
  }
}
