/**
 * A sequential specification: how an object behaves when operations run one at a time.
 *
 * `init` and `step` define the behaviour. The other members give the search properties that it uses
 * to try fewer orders.
 */

import type { Json } from "../history/event.js";
import type { Operation } from "../history/operation.js";
import type { Signatures } from "./signatures.js";

/**
 * Returned by `step` if the object would not have answered as recorded: the operation cannot come
 * next.
 */
export const INCONSISTENT: unique symbol = Symbol.for("kvtest.inconsistent");

/**
 * A user's model threw, changed a state, or broke one of its declarations. No verdict is possible
 * then.
 */
export class ModelError extends Error {
  override readonly name = "ModelError";
}

/** Checks the name, because a user's file may have loaded another copy of the class. */
export const isModelError = (error: unknown): error is Error =>
  error instanceof Error && error.name === "ModelError";

/**
 * How an operation affects any state.
 * - `read`: never changes it. The search applies it as soon as its result matches.
 * - `blind`: always possible, and the new state does not depend on the old one. Nobody can observe
 *   a blind operation that directly precedes another one.
 * - `update`: anything else.
 */
export type OperationEffect = "read" | "blind" | "update";

/** A read or a write of one of several registers. */
export interface RegisterStep {
  readonly write: boolean;
  readonly key: string;
  readonly value: Json;
}

/**
 * The sequential specification of an object: its initial state and what each operation does.
 * `defineModel` creates one.
 */
export interface Model<State = Json> {
  readonly name: string;
  readonly init: State;
  /** The operations that the model supports. Null: it supports all. */
  readonly operations: Signatures | null;
  /**
   * The state after `op`. For an operation of unknown outcome (`info`): the state if it took
   * effect.
   */
  step(state: State, op: Operation): State | typeof INCONSISTENT;
  /** How the operation affects any state. */
  effect(op: Operation): OperationEffect;
  /**
   * For an object of several keys: whether an operation is `blind` as far as its own key is
   * concerned, and changes no other.
   */
  replacesKey?(op: Operation): boolean;
  /**
   * Operations with equal identities behave alike in every state. Default: every operation is
   * different.
   */
  identity?(op: Operation): string;
  /** Whether two states behave alike. Default: they have the same structure (`state.ts`). */
  equal?(a: State, b: State): boolean;
  /** A hash that is the same for states that are `equal`. */
  hash?(state: State): string | number;
  /** The memory that the model holds for its states, in units of 4 bytes. Default: none. */
  weigh?(): number;
  /** The state as explanations show it. Default: as it is. */
  show?(this: void, state: State): Json;
  /**
   * Rewrites the operations of one part, and perhaps the model, to an easier problem with the same
   * answer.
   */
  prepare?(operations: readonly Operation[]): {
    readonly model?: Model<unknown>;
    readonly operations: readonly Operation[];
  };
  /**
   * Splits the object into independent parts (P-compositionality: Horn and Kroening, FORTE 2015).
   * Returns a function that names the part of an operation. It gets all operations because some
   * operations prevent a split. Default: by key.
   */
  partition?(operations: readonly Operation[]): (op: Operation) => string | null;
  /**
   * Operations of the same group can be removed together without making a legal history illegal,
   * for example all operations on one element of a queue. null: the operation cannot be removed.
   * Reads can always be removed.
   */
  group?(op: Operation): string | null;
  /**
   * The elements that an operation reads or writes, as canonical texts. Defined together with
   * `restrict`: a legal history stays legal if some elements are removed from all its operations.
   */
  elements?(op: Operation): readonly string[];
  /** The operation reduced to the elements in `kept`; null if nothing is left. */
  restrict?(op: Operation, kept: ReadonlySet<string>): Operation | null;
  /**
   * Whether no order of the operations that began before `op` completed can explain its result.
   * False if that is not certain.
   */
  rulesOut?(op: Operation, operations: readonly Operation[]): boolean;
  /** Only a built-in object that consists of registers has this. */
  readonly registers?: {
    /** The initial value of a key that is missing here is null. */
    readonly initial: ReadonlyMap<string, Json>;
    /** What an operation reads and writes; null if it does something else. */
    listSteps(op: Operation): readonly RegisterStep[] | null;
  };
  /** Describes why the model cannot interpret an operation; null if it can. */
  problem(op: Operation): string | null;
}

/** Whether a model declares an operation of this name. */
export const declares = ({ operations }: Model<unknown>, f: string): boolean =>
  Object.hasOwn(operations ?? {}, f);

const builtIn = new WeakSet<Model<unknown>>();

/** Registers a model of kvtest, for which there are special algorithms and explanations. */
export function markBuiltIn<State>(model: Model<State>): Model<State> {
  builtIn.add(model);
  return model;
}

/**
 * The name of a built-in model. Null for a user's model, whatever its name, and also for a changed
 * copy of a built-in one.
 */
export const builtInName = (model: Model<unknown>): string | null =>
  builtIn.has(model) ? model.name : null;
