/** Results of the checks of session guarantees and causal models, and their descriptions. */

import { formatValue } from "../history/canonical.js";
import { clientOf, type Operation } from "../history/operation.js";
import type { EdgeList } from "./cycle.js";
import type { Sessions } from "./sessions.js";

export type RuleFinding =
  | { readonly kind: "holds" }
  | {
      readonly kind: "broken";
      readonly pattern: string;
      readonly why: string;
      readonly ops: readonly Operation[];
    }
  /** The history does not allow this check. */
  | { readonly kind: "undecidable"; readonly why: string }
  | { readonly kind: "budget" };

export const HOLDS: RuleFinding = { kind: "holds" };
export const OUT_OF_BUDGET: RuleFinding = { kind: "budget" };

/**
 * Counts visits of clock entries instead of time, so the same history gets the same verdict on
 * every machine.
 */
export interface StepBudget {
  steps: number;
  readonly stepsMax: number;
}

/** Returns false once the budget is exhausted. */
export const spend = (budget: StepBudget, steps: number): boolean => {
  budget.steps += steps;
  return budget.steps <= budget.stepsMax;
};

export const createViolation = (
  sessions: Sessions,
  pattern: string,
  why: string,
  nodes: readonly number[],
): RuleFinding => {
  // The two nodes of a cas are one operation.
  const ops = new Map(nodes.map((node) => [sessions.invoked[node], sessions.operation(node)]));
  return { kind: "broken", pattern, why, ops: [...ops.values()] };
};

/** One step of a cycle: the node `from` must precede the node `to`. */
export interface OrderStep {
  readonly from: number;
  readonly to: number;
  /** The read that implies the step, or `BY_SESSION`. */
  readonly by: number;
  /** Number of the edge. */
  readonly edge: number;
}

/**
 * The steps of a cycle of edges. Auxiliary nodes, which stand for several operations and are
 * numbered after them, are skipped: the steps into and out of such a node become one step.
 */
export const listCycleSteps = (
  sessions: Sessions,
  edges: EdgeList,
  cycle: readonly number[],
): OrderStep[] => {
  const isOperation = (node: number): boolean => node < sessions.writer.length;

  // Rotate the cycle so that it starts at an operation, not at an auxiliary node.
  const begin = cycle.findIndex((edge) => isOperation(edges.from[edge]!));
  const rotated = [...cycle.slice(begin), ...cycle.slice(0, begin)];

  const steps: OrderStep[] = [];
  let from: number | null = null;
  for (const edge of rotated) {
    if (from === null) from = edges.from[edge]!;
    const to = edges.to[edge]!;
    if (!isOperation(to)) continue;
    steps.push({ from, to, by: edges.by[edge]!, edge });
    from = null;
  }
  return steps;
};

/** Describes a cycle step by step. */
export const createCycleViolation = (
  sessions: Sessions,
  pattern: string,
  steps: readonly OrderStep[],
  describe: (step: OrderStep) => string,
): RuleFinding => {
  const sentences = steps.slice(0, SENTENCES_MAX).map(describe);
  if (steps.length > SENTENCES_MAX) {
    sentences.push(`and ${steps.length - SENTENCES_MAX} more steps`);
  }
  return createViolation(
    sessions,
    pattern,
    sentences.join("; "),
    steps.flatMap(({ from, to, by }) => (by < 0 ? [from, to] : [from, to, by])),
  );
};

const SENTENCES_MAX = 6;

/** Describes the operation of a node, such as `client 3's write of "x" = 5 (#12)`. */
export const describeNode = (sessions: Sessions, node: number): string =>
  describeOperation(sessions.operation(node));

export const describeOperation = (op: Operation): string => {
  const key = op.key === null ? "" : `key ${formatValue(op.key)} = `;
  const value = formatValue(op.f === "read" ? op.result : op.value);
  return `client ${clientOf(op)}'s ${op.f} of ${key}${value} (#${op.invoked})`;
};
