/**
 * A set with `add`, `remove`, `contains` and `read` (all elements). Initially empty, which may be
 * read as null.
 *
 * A boolean result of `add` or `remove` says whether the set changed; other results are ignored.
 * The order of a read does not matter, but a read that lists an element twice is illegal.
 */

import { isArray } from "../base/json.js";
import { canonical } from "../history/canonical.js";
import type { Json } from "../history/event.js";
import { copyOperation } from "../history/operation.js";
import { operationIdentity } from "./answer.js";
import { INCONSISTENT, type Model } from "./model.js";
import { MODEL_OPERATIONS } from "./signatures.js";

/** A counterexample of a set or a list can leave out everything that concerns one element. */
export const BY_ELEMENT: Pick<Model<unknown>, "elements" | "restrict"> = {
  elements: (op) => (op.f === "read" ? membersOf(op.result) : [op.value]).map(canonical),
  restrict(op, kept) {
    if (op.f !== "read") return kept.has(canonical(op.value)) ? op : null;
    return copyOperation(op, {
      result: membersOf(op.result).filter((element) => kept.has(canonical(element))),
    });
  },
};

/** Canonical texts of the elements, sorted. */
type State = readonly string[];

export const setModel: Model<State> = {
  name: "set",
  init: [],
  operations: MODEL_OPERATIONS.set,
  step(state, op) {
    if (op.f === "read") {
      return op.type !== "ok" || sameElements(state, op.result ?? []) ? state : INCONSISTENT;
    }

    const element = canonical(op.value);
    const had = state.includes(element);
    const changed = op.f === "add" ? !had : had;

    // `contains` answers whether the element was there, which is also whether `remove` changes the
    // set.
    if (op.type === "ok" && typeof op.result === "boolean" && op.result !== changed) {
      return INCONSISTENT;
    }
    if (op.f === "contains" || !changed) return state;
    return op.f === "add" ? [...state, element].sort() : state.filter((other) => other !== element);
  },
  effect: (op) => (op.f === "contains" || op.f === "read" ? "read" : "update"),
  // Results that are not boolean are ignored, so they do not distinguish operations.
  identity: (op) =>
    op.f === "read" || typeof op.result === "boolean"
      ? operationIdentity(op)
      : `${op.f} ${canonical(op.value)}`,
  ...BY_ELEMENT,
  partition(operations) {
    // Without a read of the whole set, each element is an object of its own.
    const isReadWhole = operations.some((op) => op.f === "read");
    return (op) => {
      if (isReadWhole) return op.key;
      return op.key === null ? canonical(op.value) : `${op.key} ${canonical(op.value)}`;
    };
  },
  problem(op) {
    if (op.type !== "ok") return null;
    if (op.f === "read" && op.result !== null && !isArray(op.result)) {
      return `read at ${op.invoked} returned ${canonical(op.result)}, expected the list of elements`;
    }
    return op.f === "contains" && typeof op.result !== "boolean"
      ? `contains at ${op.invoked} returned ${canonical(op.result)}, expected true or false`
      : null;
  },
};

export const membersOf = (value: Json): readonly Json[] => (isArray(value) ? value : []);

function sameElements(state: State, result: Json): boolean {
  if (!isArray(result) || result.length !== state.length) return false;
  const listed = result.map(canonical).sort();
  return listed.every((element, i) => element === state[i]);
}
