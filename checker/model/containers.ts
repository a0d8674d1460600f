/**
 * Queue (first in, first out), stack (last in, first out) and priority queues (smallest or largest
 * element first). Taking an element from an empty container returns null. `peek` returns the next
 * element without taking it.
 *
 * A take operation of unknown outcome removes the next element, whichever that is.
 */

import { canonical } from "../history/canonical.js";
import type { Json } from "../history/event.js";
import { copyOperation, type Operation } from "../history/operation.js";
import { matchesResult, operationIdentity } from "./answer.js";
import { INCONSISTENT, type Model } from "./model.js";
import { MODEL_OPERATIONS } from "./signatures.js";

/** Elements in the order in which they will be taken. */
type State = readonly Json[];

const CONTAINERS = ["queue", "stack", "priority-queue", "max-priority-queue"] as const;

/**
 * The names of the operations that add and remove an element; null if the model is no container.
 */
export function nameContainerOperations(
  model: string | null,
): { readonly put: string; readonly take: string } | null {
  const name = CONTAINERS.find((one) => one === model);
  if (name === undefined) return null;

  const updates = Object.entries(MODEL_OPERATIONS[name]).filter(([, { writes }]) => writes);
  const find = (answer: string): string =>
    updates.find(([, signature]) => signature.answer === answer)![0];
  return { put: find("none"), take: find("element") };
}

/** `insert` returns the state with one more element, at its place in the order of taking. */
function createContainer(
  name: (typeof CONTAINERS)[number],
  insert: (state: State, value: Json) => State,
): Model<State> {
  const { put } = nameContainerOperations(name)!;
  return {
    name,
    init: [],
    operations: MODEL_OPERATIONS[name],
    step: (state, op) => {
      if (op.f === put) return insert(state, op.value);
      if (!matchesResult(op, state[0] ?? null)) return INCONSISTENT;
      return op.f === "peek" ? state : state.slice(1);
    },
    effect: (op) => (op.f === "peek" ? "read" : "update"),
    identity: (op) =>
      op.f === put
        ? `${put} ${canonical(op.value)}`
        : operationIdentity(copyOperation(op, { value: null })),
    // A take that answered "empty" only reads the state, so a counterexample can leave it out. A
    // take of unknown outcome may have removed an element, so it must stay.
    group: (op) =>
      op.f !== put && op.type === "ok" && op.result === null ? `read ${op.invoked}` : null,
    // Removing all operations on one element keeps a legal history legal for the other elements.
    elements: (op) => elementOf(op, put),
    restrict: (op, kept) => (elementOf(op, put).every((element) => kept.has(element)) ? op : null),
    // An addition of unknown outcome is dropped if no operation returned its element.
    prepare(operations) {
      const returned = new Set(
        operations.flatMap((op) => (op.f === put ? [] : elementOf(op, put))),
      );
      return {
        operations: operations.filter(
          (op) => op.type === "ok" || op.f !== put || returned.has(canonical(op.value)),
        ),
      };
    },
    problem: (op) =>
      op.f === put && op.value === null
        ? `${put} at ${op.invoked} adds null, which is also the result for an empty ${name}`
        : null,
  };
}

/** The element that an operation adds or returns, as a list of at most one canonical text. */
const elementOf = (op: Operation, put: string): readonly string[] => {
  if (op.f === put) return [canonical(op.value)];
  return op.type === "ok" && op.result !== null ? [canonical(op.result)] : [];
};

export const queueModel: Model<State> = createContainer("queue", (state, value) => [
  ...state,
  value,
]);

export const stackModel: Model<State> = createContainer("stack", (state, value) => [
  value,
  ...state,
]);

/**
 * Returns an `insert` function that keeps the state sorted. Equal elements stay in arrival order.
 */
const sortedBy =
  (isBefore: (a: Json, b: Json) => boolean) =>
  (state: State, value: Json): State => {
    const at = state.findIndex((member) => isBefore(value, member));
    return at === -1 ? [...state, value] : [...state.slice(0, at), value, ...state.slice(at)];
  };

export const priorityQueueModel: Model<State> = createContainer("priority-queue", sortedBy(isLess));
export const maxPriorityQueueModel: Model<State> = createContainer(
  "max-priority-queue",
  sortedBy((a, b) => isLess(b, a)),
);

/** Numbers come first, by value; everything else is ordered by its canonical text. */
export function isLess(a: Json, b: Json): boolean {
  const first = toNumber(a);
  const second = toNumber(b);
  if (first !== null) return second === null || first < second;
  return second === null && canonical(a) < canonical(b);
}

/** Integers beyond 2^53 are read as strings of their digits. */
function toNumber(value: Json): number | bigint | null {
  if (typeof value === "number") return value;
  if (typeof value !== "string") return null;

  const isLargeInteger = /^-?[1-9]\d{15,}$/.test(value) && !Number.isSafeInteger(Number(value));
  return isLargeInteger ? BigInt(value) : null;
}
