/**
 * An append-only list, such as a log: `append` adds one element, `read` returns all in order.
 * Initially empty.
 */

import { canonical } from "../history/canonical.js";
import type { Json } from "../history/event.js";
import { viewResultList } from "../history/operation-columns.js";
import { INCONSISTENT, type Model } from "./model.js";
import { BY_ELEMENT } from "./set.js";
import { MODEL_OPERATIONS } from "./signatures.js";

export const listModel: Model<readonly Json[]> = {
  name: "list",
  init: [],
  operations: MODEL_OPERATIONS.list,
  step(state, op) {
    if (op.f === "append") return [...state, op.value];
    return op.type !== "ok" || canonical(op.result ?? []) === canonical(state)
      ? state
      : INCONSISTENT;
  },
  effect: (op) => (op.f === "read" ? "read" : "update"),
  identity: (op) => `${op.f} ${canonical(op.f === "read" ? (op.result ?? []) : op.value)}`,
  ...BY_ELEMENT,
  problem: (op) =>
    op.f === "read" && op.type === "ok" && viewResultList(op) === null && op.result !== null
      ? `read at ${op.invoked} returned ${canonical(op.result)}, expected a list`
      : null,
};
