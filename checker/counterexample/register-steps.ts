/** Explains step by step why operations of a register have no order, if no known pattern applies. */

import { describeBlockedOperation, describeDeadEnds, describeFurthestOrder, type PositionNames } from "./dead-ends.js";
import type { Counterexample } from "../linearizability/details.js";
import { findBlockedOperation, exploreOrders } from "./orders.js";
import { createPartInput, type Part, positionsOf } from "./part.js";
import { INIT, type RegisterHistory } from "../linearizability/register-history.js";

/** Larger parts have too many orders to explore. */
const EVENTS_MAX = 24;
const NODES_MAX = 5000;

interface OperationNames {
  /** "client 1's read of 3", and "client 1 read 3". */
  readonly phraseOf: (position: number) => string;
  readonly sentenceOf: (position: number) => string;
  /** Formats a value, given by its number. */
  readonly valueOf: (value: number) => string;
}

export interface ExplainedSteps {
  readonly because: string;
  readonly data: Pick<Counterexample, "deadEnds" | "deadEndCount">;
}

interface StepsInput {
  readonly history: RegisterHistory;
  readonly part: Part;
  /** Event index at which the part ends. */
  readonly until: number;
  readonly names: OperationNames;
}

/** null if there are too many operations. */
export function explainSteps({ history, part, until, names }: StepsInput): ExplainedSteps | null {
  const positions = positionsOf(part);
  if (positions.length > EVENTS_MAX) return null;
  const input = createPartInput(history, part, until);
  const shown = positions.map((_, i) => i);
  const orders = exploreOrders(input, { shown, starts: [{ state: INIT, done: [] }], nodesMax: NODES_MAX });
  if (orders.answer !== "illegal") return null;
  const at = (i: number): number => positions[i]!;
  const positionNames: PositionNames = {
    indexOf: (i) => history.operations[at(i)]?.invoked ?? -1,
    phraseOf: (i) => names.phraseOf(at(i)),
    sentenceOf: (i) => names.sentenceOf(at(i)),
    stateOf: (state) => `the register holds ${names.valueOf(state)}`,
  };
  const blocked = findBlockedOperation(input, orders, shown);
  const because =
    blocked === null
      ? describeFurthestOrder(input, { shown, orders, names: positionNames })
      : describeBlockedOperation(blocked, positions.length - 1, positionNames);
  return { because, data: describeDeadEnds(input, { shown, orders, names: positionNames }) };
}
