/**
 * Searches for a sequentially consistent order. If a value has several writes, the search is left
 * to `try-orders.ts`. The rest of this comment is about histories in which every read identifies
 * its write.
 *
 * The search alternates between computing constraints (`forced.ts`) and trying to build an order
 * (`schedule.ts`). A failed attempt returns choices of which every order must reverse at least one.
 * This splits the search into *cases*: the first choice is reversed; or the first holds and the
 * second is reversed; and so on. Each case adds its choices to the constraints, and the search
 * continues depth-first. A case whose constraints have a cycle is impossible. If all cases are
 * impossible, no order exists.
 */

import { computeAnchors } from "./anchors.js";
import type { EdgeList } from "./cycle.js";
import { type StepBudget, spend } from "./finding.js";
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
  const firstAttempt = scheduleOperations(programs, edges, anchors);
  if (firstAttempt.kind === "order" && isValidOrder(programs, firstAttempt.nodes)) {
    return { kind: "order", nodes: firstAttempt.nodes };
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
    const attempt = scheduleOperations(programs, edges, anchors);
    if (attempt.kind === "order") {
      // An order that fails the replay would be a bug, so it must not count as an answer.
      if (isValidOrder(programs, attempt.nodes)) return { kind: "order", nodes: attempt.nodes };
      return { kind: "budget", placed };
    }

    placed = Math.max(placed, attempt.placed);
    open.push({
      choices: byDistance(attempt.choices, anchors),
      reversed: 0,
      edges: edges.from.length,
    });
    for (const { first: a, second: b } of attempt.choices) involved.add(a).add(b);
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

  const attempt = tryOrders(programs, forced.edges, budget);
  if (attempt.kind === "none") {
    return { kind: "exhausted", nodes: [...programs.source.keys()], cases: 0 };
  }
  if (attempt.kind === "order" && !isValidOrder(programs, attempt.nodes)) {
    return { kind: "budget", placed: 0 };
  }
  return attempt;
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
    const choiceToReverse = top.choices[top.reversed];
    if (choiceToReverse === undefined) {
      open.pop();
      continue;
    }

    // The next case keeps the choices that earlier cases reversed, and reverses one more.
    const keptChoices = top.choices
      .slice(0, top.reversed)
      .map(({ first, second }) => [first, second] as const);
    top.reversed++;
    const found = forced.addChoices([
      ...keptChoices,
      [choiceToReverse.second, choiceToReverse.first],
    ]);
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
