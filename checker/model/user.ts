/**
 * User-defined models: an initial state and a step function. Nothing else is assumed unless the
 * model declares it.
 */

import { errorMessage } from "../base/text.js";
import type { Operation } from "../history/operation.js";
import { INCONSISTENT, type Model, ModelError } from "./model.js";
import type { Signatures } from "./signatures.js";
import { isSameState } from "./state.js";

/** Optional promises that speed up the search. A wrong one can cause a wrong verdict. */
interface Declarations<State> {
  readonly name: string;
  /**
   * The supported operations by their names (`f`). Any other makes the verdict unknown. Default:
   * all are supported.
   */
  readonly operations?: Signatures;
  /**
   * Whether two states behave alike. Default: they have the same structure, with entries in the
   * same order. Instances of classes with private fields equal only themselves.
   */
  equal?(a: State, b: State): boolean;
  /** States that are `equal` must have the same hash. Used only together with `equal`. */
  hash?(state: State): string | number;
  /**
   * The independent part of the object that an operation belongs to, such as `(op) => op.key`. Each
   * part is checked separately, starting from `init`. Default: all operations act on one object,
   * whatever their keys.
   */
  partition?(op: Operation): string | null;
  /**
   * Whether an operation never changes any state. Such operations can be left out of a
   * counterexample. Default: as in `operations`, or false.
   */
  readonly?(op: Operation): boolean;
  /**
   * Operations with the same identity behave alike in every state. Default: every operation is
   * different.
   */
  identity?(op: Operation): string;
}

/** An object with one next state for each operation. */
export interface ModelSpec<State> extends Declarations<State> {
  readonly nondeterministic?: false;
  readonly init: State;
  /**
   * The state after `op`, or INCONSISTENT if the object would not have answered as recorded. Must
   * not change `state`. If `op.type` is "info", the outcome and the result are unknown: return the
   * state if it took effect.
   */
  step(state: State, op: Operation): State | typeof INCONSISTENT;
}

/**
 * An object with several possible next states. A history is linearizable if some choice among them
 * explains it.
 */
export interface NondeterministicModelSpec<State> extends Declarations<State> {
  readonly nondeterministic: true;
  /** All possible initial states. */
  readonly init: readonly State[];
  /** All possible states after `op`; none if the object would not have answered as recorded. */
  step(state: State, op: Operation): readonly State[];
}

/**
 * Creates a model for `checkLinearizable` and `kvtest check --model`. States may be any values. The
 * states of a nondeterministic model are lists of all states that are possible (the power set
 * construction).
 *
 *     const maximum = defineModel<number>({
 *       name: "maximum",
 *       init: 0,
 *       step(max, op) {
 *         if (op.f === "report") return Math.max(max, Number(op.value));
 *         return op.result === max ? max : INCONSISTENT;
 *       },
 *     });
 *
 * @param spec the initial state and the step function, and optional promises that speed up the
 * search
 * @throws ModelError if `name`, `init` or `step` is missing
 */
export function defineModel<State>(spec: ModelSpec<State>): Model<State>;
export function defineModel<State>(spec: NondeterministicModelSpec<State>): Model<readonly State[]>;
export function defineModel(
  spec: ModelSpec<unknown> | NondeterministicModelSpec<unknown>,
): Model<unknown> {
  if (typeof spec.name !== "string" || !("init" in spec) || typeof spec.step !== "function") {
    throw new ModelError(
      "a model needs a name, an initial state (init) and a function step(state, op)",
    );
  }
  if (spec.nondeterministic === true) return defineModel(toPowerSet(spec));
  const { name } = spec;

  // Whatever the user's functions throw becomes a ModelError that says where it happened.
  const failure = (member: string, op: Operation | null, cause: unknown): ModelError => {
    const where = op === null ? "" : ` at ${op.f} (#${op.invoked})`;
    const error = new ModelError(
      `the model ${name} failed in ${member}${where}: ${errorMessage(cause)}`,
      { cause },
    );
    return cause instanceof Error
      ? Object.assign(error, { stack: `${error.message}\n${cause.stack}` })
      : error;
  };
  const attempt = <Result>(member: string, op: Operation | null, call: () => Result): Result => {
    try {
      return call();
    } catch (error) {
      throw failure(member, op, error);
    }
  };

  const isReadonly = (op: Operation): boolean =>
    spec.readonly?.(op) ?? spec.operations?.[op.f]?.writes === false;
  const equal = spec.equal?.bind(spec);
  const hash = spec.hash?.bind(spec);
  const identity = spec.identity?.bind(spec);

  return {
    name,
    init: spec.init,
    operations: spec.operations ?? null,
    step(state, op) {
      try {
        const after = spec.step(state, op);
        if (after instanceof Promise) {
          throw new TypeError("it returned a promise, expected a state or INCONSISTENT");
        }
        if (isMeantAsAnswer(after, state, spec.init, op)) {
          throw new TypeError(
            `it returned ${String(after)}, expected the next state, or INCONSISTENT to reject the operation (if ${String(after)} is a state, wrap the states in an object)`,
          );
        }
        return after;
      } catch (error) {
        throw failure("step", op, error);
      }
    },
    effect: (op) => (attempt("readonly", op, () => isReadonly(op)) ? "read" : "update"),
    identity: identity && ((op) => `${op.type} ${attempt("identity", op, () => identity(op))}`),
    equal: equal && ((a, b) => attempt("equal", null, () => equal(a, b))),
    hash: equal && hash && ((state) => attempt("hash", null, () => hash(state))),
    partition: () => (op) =>
      attempt("partition", op, () => spec.partition?.(op)?.toString() ?? null),
    problem: () => null,
  };
}

/**
 * Whether a step seems to have answered "is this legal?" instead of returning a state. That is the
 * case if it returned true, false or undefined, although the current and the initial state have
 * another type, and the operation has no such value.
 */
const isMeantAsAnswer = (after: unknown, state: unknown, init: unknown, op: Operation): boolean =>
  (typeof after === "boolean" || after === undefined) &&
  typeof after !== typeof state &&
  typeof after !== typeof init &&
  ![op.value, op.result].flat().some((value) => value === after);

/**
 * The deterministic model whose state is the list of all possible states. `readonly` is not passed
 * on, because a read that rules out some of the possible states changes the list.
 */
function toPowerSet<State>(spec: NondeterministicModelSpec<State>): ModelSpec<readonly State[]> {
  const equal = (a: State, b: State): boolean => spec.equal?.(a, b) ?? isSameState(a, b);
  const distinct = (states: readonly State[]): readonly State[] =>
    states.filter(
      (state, i) => states.findIndex((other, j) => j === i || equal(other, state)) === i,
    );

  if (!Array.isArray(spec.init) || spec.init.length === 0) {
    throw new ModelError(
      `the model ${spec.name} is nondeterministic, so init must be a list of at least one state`,
    );
  }

  return {
    name: spec.name,
    operations: spec.operations,
    readonly: () => false,
    init: distinct(spec.init),
    step(states, op) {
      const after = states.flatMap((state) => {
        const possible: unknown = spec.step(state, op);
        if (possible === INCONSISTENT) return [];
        if (!Array.isArray(possible)) throw new TypeError("expected a list of the possible states");
        return possible as State[];
      });
      return after.length === 0 ? INCONSISTENT : distinct(after);
    },
    equal: (a, b) =>
      a.length === b.length && a.every((state) => b.some((other) => equal(state, other))),
    partition: spec.partition?.bind(spec),
    identity: spec.identity?.bind(spec),
  };
}
