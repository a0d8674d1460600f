/**
 * Decides sequential consistency. `try-orders.ts` searches if values repeat; the following applies
 * if every read identifies its write.
 *
 * It alternates between computing constraints (`forced.ts`) and trying to build an order
 * (`schedule.ts`). A failed attempt returns choices of which every order must reverse at least one.
 * So either the first is reversed; or the first holds and the second is reversed; and so on. Each
 * case adds its choices to the constraints and continues depth-first. A case whose constraints have
 * a cycle is impossible. If all cases are, no order exists.
 */

import type { EdgeList } from "./cycle.js";
import { spend, type StepBudget } from "./finding.js";
import { computeAnchors } from "./anchors.js";
import { BY_CHOICE, Saturation } from "./forced.js";
import { type Programs, SEVERAL_WRITERS } from "./programs.js";
import { isValidOrder } from "./replay.js";
import { type OrderChoice, scheduleOperations } from "./schedule.js";
import { tryOrders } from "./try-orders.js";

export type OrderSearchResult =
  /** An order, verified by replaying it. */
  | { readonly kind: "order"; readonly nodes: readonly number[] }
  /** The constraints have a cycle without any choice. */
  | { readonly kind: "cycle"; readonly cycle: readonly number[]; readonly edges: EdgeList }
  /** All cases are impossible. `nodes` are those involved in their cycles. */
  | { readonly kind: "exhausted"; readonly nodes: readonly number[]; readonly cases: number }
  /** `placed` is the largest number of operations that an attempt placed. */
  | { readonly kind: "budget"; readonly placed: number };

/** The choices of a failed attempt, and how many of them were already reversed. */
interface Case {
  readonly choices: readonly OrderChoice[];
  reversed: number;
  /** Number of edges when the attempt failed. */
  readonly edges: number;
}

export const searchOrder = (programs: Programs, budget: StepBudget): OrderSearchResult => {
  if (programs.source.includes(SEVERAL_WRITERS)) return searchAmbiguous(programs, budget);

  const forced = new Saturation(programs, budget);
  const { edges } = forced;
  const anchors = computeAnchors(programs);

  // For a linearizable history the estimated times usually give an order, and no constraints are
  // needed.
  const early = scheduleOperations(programs, edges, anchors);
  if (early.kind === "order" && isValidOrder(programs, early.nodes)) {
    return { kind: "order", nodes: early.nodes };
  }

  const first = forced.saturate();
  if (first.kind === "cycle") return { kind: "cycle", cycle: first.cycle, edges };
  if (first.kind === "budget") return { kind: "budget", placed: 0 };

  let placed = 0;
  const open: Case[] = [];
  const involved = new Set<number>();
  let cases = 0;
  for (;;) {
    if (!spend(budget, edges.from.length)) return { kind: "budget", placed };
    const tried = scheduleOperations(programs, edges, anchors);
    if (tried.kind === "order") {
      // An order that fails the replay would be a bug, so it must not count as an answer.
      if (isValidOrder(programs, tried.nodes)) return { kind: "order", nodes: tried.nodes };
      return { kind: "budget", placed };
    }

    placed = Math.max(placed, tried.placed);
    open.push({
      choices: byDistance(tried.choices, anchors),
      reversed: 0,
      edges: edges.from.length,
    });
    for (const { first: a, second: b } of tried.choices) involved.add(a).add(b);
    const next = nextCase(forced, open, involved);
    if (next === "budget") return { kind: "budget", placed };
    cases++;
    if (next === "none") return { kind: "exhausted", nodes: [...involved], cases };
  }
};

/**
 * For repeated values: computes the constraints of the unambiguous reads, then searches all orders.
 */
const searchAmbiguous = (programs: Programs, budget: StepBudget): OrderSearchResult => {
  const forced = new Saturation(programs, budget);
  const first = forced.saturate();
  if (first.kind === "cycle") return { kind: "cycle", cycle: first.cycle, edges: forced.edges };
  if (first.kind === "budget") return { kind: "budget", placed: 0 };

  const tried = tryOrders(programs, forced.edges, budget);
  if (tried.kind === "none") {
    return { kind: "exhausted", nodes: [...programs.operations.keys()], cases: 0 };
  }
  if (tried.kind === "order" && !isValidOrder(programs, tried.nodes)) {
    return { kind: "budget", placed: 0 };
  }
  return tried;
};

/**
 * Choices between writes that are close in time come first, because they are the most likely to be
 * wrong.
 */
const byDistance = (choices: readonly OrderChoice[], anchors: Float64Array): OrderChoice[] => {
  const distance = ({ first, second }: OrderChoice): number => anchors[second]! - anchors[first]!;
  return [...choices].sort((a, b) => distance(a) - distance(b));
};

/** Moves `forced` to the next case that is not impossible. */
const nextCase = (
  forced: Saturation,
  open: Case[],
  involved: Set<number>,
): "case" | "none" | "budget" => {
  const { edges } = forced;
  for (let top = open.at(-1); top !== undefined; top = open.at(-1)) {
    forced.undoTo(top.edges);
    const turned = top.choices[top.reversed];
    if (turned === undefined) {
      open.pop();
      continue;
    }

    const stand = top.choices
      .slice(0, top.reversed)
      .map(({ first, second }) => [first, second] as const);
    top.reversed++;
    const found = forced.addChoices([...stand, [turned.second, turned.first]]);
    if (found.kind === "order") return "case";
    if (found.kind === "budget") return "budget";

    for (const edge of found.cycle) {
      involved.add(edges.from[edge]!).add(edges.to[edge]!);
      const by = edges.by[edge] ?? BY_CHOICE;
      if (by >= 0) involved.add(by);
    }
  }
  return "none";
};
