/**
 * Finds a *cut*: the shortest end of a history that has no order. The object can only be in certain
 * states at some *moment*, and the operations after that moment (the *rest*) cannot continue from
 * any of these states. The *core* is the part of the rest that is shown.
 *
 * The operations of the rest that are not shown must not matter. Reads never make an order
 * possible, so they can always be hidden. For other operations there are two kinds of core:
 *
 * - In a *strict* core, the hidden operations can never come next, or change nothing if they do.
 * - A *loose* core has no order whichever of the hidden operations come in between.
 */

import { countWhile } from "../base/lists.js";
import type { RemainingSteps } from "../base/minimize.js";
import { endOf, type Operation } from "../history/operation.js";
import { type Automaton, LOST, ModelAutomaton, NO_STEP } from "../linearizability/automaton.js";
import type { SearchInput } from "../linearizability/levels.js";
import { Search } from "../linearizability/search.js";
import { isGet, isText, textOf } from "../model/kv.js";
import { builtInName, type Model } from "../model/model.js";
import { computeFrontier } from "./frontier.js";
import { FROM_START_MAX, isRemovable } from "./object-shrink.js";
import {
  exploreOrders,
  findRelevantHidden,
  type Orders,
  type OrdersQuery,
  type Start,
} from "./orders.js";

/** Operations that have no order from some moment on. Positions refer to `input`. */
export interface ObjectCut {
  readonly input: SearchInput;
  readonly operations: readonly Operation[];
  /** The moment is directly after this event. -1 stands for the start of the history. */
  readonly at: number;
  /** Event index at which the counterexample ends. */
  readonly until: number;
  readonly starts: readonly Start[];
  readonly shown: readonly number[];
  /**
   * Operations that are not shown. The shown ones have no order whichever of these come in between.
   */
  readonly beside: readonly number[];
  /** Orders of the operations in `shown` and `beside`. */
  readonly orders: Orders;
}

/** Maximum number of possible states at the moment. */
const STARTS_MAX = 3;
/** Maximum number of operations after the moment. */
const REST_MAX = 40;
/** Maximum number of explored orders. */
const NODES_MAX = 2000;
/** Maximum number of moments that are tried. */
const MOMENTS_MAX = 24;
/** Maximum number of rounds of `growCore`. */
const GROWTH_MAX = 12;
/** What one explored order costs, in steps of a register. */
const NODE_STEPS = 8;
/** A strict core with a larger `cutWeight` is used only if no loose core is found. */
const STRICT_WEIGHT_MAX = 6;

/**
 * Returns null if too many operations are open at once. Once the budget is used up, the best cut so
 * far is the result.
 */
export function findShortestCut(
  model: Model<unknown>,
  operations: readonly Operation[],
  budget: RemainingSteps,
): ObjectCut | null {
  const view = viewsOf(model, operations);
  const input = {
    automaton: view(null),
    start: operations.map((op) => op.invoked),
    end: operations.map(endOf),
  };
  const frontier = computeFrontier(input, budget);
  if (frontier === null) return null;

  const until = input.end[frontier.stuckAt]!;
  // Operations that complete after the end of the counterexample count as never completed.
  const truncated = {
    ...input,
    end: input.end.map((end) => (end > until ? Number.POSITIVE_INFINITY : end)),
  };
  const isFree = operations.map((op) => isRemovable(model, op));
  const { stuckAt } = frontier;

  const explore: Rest["explore"] = (viewed, query) => {
    const nodesMax = Math.min(NODES_MAX, budget.left / NODE_STEPS);
    const orders = exploreOrders(viewed, { ...query, nodesMax });
    const explored = orders.answer === "unknown" ? Math.max(0, nodesMax) : orders.nodes.length;
    budget.left -= NODE_STEPS * explored;
    return orders;
  };

  // Tries the latest moments, from the last one backwards, and keeps the cut of the least weight.
  const bestOf = (find: (rest: Rest) => Core | null): ObjectCut | null => {
    let best: ObjectCut | null = null;
    for (const { at, starts } of frontier.moments.slice(-MOMENTS_MAX).reverse()) {
      const rest = restOf(truncated, { at, until, starts });
      if (rest.length > REST_MAX || budget.left <= 0) break;
      if (starts.length > STARTS_MAX || (best !== null && starts.length >= cutWeight(best))) {
        continue;
      }

      const core = find({
        input: truncated,
        view,
        rest,
        free: rest.filter((i) => isFree[i]),
        starts,
        stuckAt,
        explore,
      });
      if (core === null) continue;
      const cut: ObjectCut = { ...core, operations, at, until, starts: core.orders.starts };
      if (best === null || cutWeight(cut) < cutWeight(best)) best = cut;
    }
    return best;
  };

  const strict = bestOf(findStrictCore);
  if (strict !== null && cutWeight(strict) <= STRICT_WEIGHT_MAX && isProven(strict)) return strict;
  const loose = bestOf(findLooseCore);
  return [loose, strict].find((cut) => cut !== null && isProven(cut)) ?? null;
}

/**
 * Returns the automaton of all operations, reduced to the states that the operations at `shown` can
 * distinguish. Null stands for all operations.
 */
type View = (shown: readonly number[] | null) => Automaton;

function viewsOf(model: Model<unknown>, operations: readonly Operation[]): View {
  const whole = new ModelAutomaton(model, operations);
  if (builtInName(model) !== "kv" || !isText(model.init, operations)) return () => whole;
  return (shown) =>
    mergeStrings(whole, shown === null ? operations : shown.flatMap((i) => operations[i] ?? []));
}

/**
 * Merges all strings with which no get's result begins into the state `LOST`. `TextAutomaton` does
 * the same, but this function keeps the numbers of the states, so that several views can share
 * them.
 */
function mergeStrings(automaton: Automaton, operations: readonly Operation[]): Automaton {
  const goals = operations.filter(isGet).map(textOf).sort();
  // If any of the sorted goals begins with a text, the first goal that is not less than it does.
  const beginsAGoal = (text: unknown): boolean =>
    typeof text !== "string" ||
    goals[countWhile(goals.length, (i) => goals[i]! < text)]?.startsWith(text) === true;
  const { classOf, effects } = automaton;
  return {
    classOf,
    effects,
    next(state, cls) {
      if (state === LOST && effects[cls] !== "blind") {
        return effects[cls] === "read" ? NO_STEP : LOST;
      }
      const after = automaton.next(state === LOST ? 0 : state, cls);
      return after === NO_STEP || beginsAGoal(automaton.stateOf(after)) ? after : LOST;
    },
    stateOf: (state) => automaton.stateOf(state),
    weight: 0,
  };
}

/**
 * A cut with all `operations`, from the start; null if they have an order, or too many to explore.
 */
export function cutAtStart(
  model: Model<unknown>,
  operations: readonly Operation[],
  until: number,
): ObjectCut | null {
  if (operations.length > FROM_START_MAX) return null;
  const end = operations.map(endOf).map((one) => (one > until ? Number.POSITIVE_INFINITY : one));
  const shown = operations.map((_, i) => i);
  const starts = [{ state: 0, done: [] }];

  // Merged states are harder to describe, so they are the second choice.
  const automata = [new ModelAutomaton(model, operations), viewsOf(model, operations)(null)];
  for (const automaton of automata) {
    const input = { automaton, start: operations.map((op) => op.invoked), end };
    const orders = exploreOrders(input, { shown, starts, nodesMax: NODES_MAX });
    if (orders.answer === "illegal") {
      return { input, operations, at: -1, until, starts, shown, beside: [], orders };
    }
  }
  return null;
}

/** Size of the explanation: the shown operations and the possible states at the moment. */
export const cutWeight = ({
  at,
  starts,
  shown,
}: Pick<ObjectCut, "at" | "starts" | "shown">): number =>
  shown.length + (at === -1 ? 0 : starts.length);

/** Operations after the moment, without reads that do not complete before the end. */
function restOf(
  input: SearchInput,
  { at, until, starts }: Pick<ObjectCut, "at" | "until" | "starts">,
): number[] {
  const { automaton, start, end } = input;
  const rest: number[] = [];
  for (let i = 0; i < automaton.classOf.length && start[i]! < until; i++) {
    if (end[i]! <= at || starts.every(({ done }) => done.includes(i))) continue;
    const isRead = automaton.effects[automaton.classOf[i]!] === "read";
    if (!isRead || end[i]! <= until) rest.push(i);
  }
  return rest;
}

interface Rest {
  readonly input: SearchInput;
  readonly view: View;
  /** The positions of the operations after the moment. */
  readonly rest: readonly number[];
  /** The part of `rest` that can always be removed. */
  readonly free: readonly number[];
  readonly starts: readonly Start[];
  readonly stuckAt: number;
  /** `exploreOrders` within the budget. */
  readonly explore: (input: SearchInput, query: Omit<OrdersQuery, "nodesMax">) => Orders;
}

type Core = Pick<ObjectCut, "input" | "shown" | "beside" | "orders">;

/** Finds a strict core: the fewest operations that have no order and that no other one affects. */
function findStrictCore({ input, view, rest, free, starts, stuckAt, explore }: Rest): Core | null {
  const findCore = (
    shown: readonly number[],
  ): { core: Core | null; missing: readonly number[] } => {
    const viewed = { ...input, automaton: view(shown) };
    const asked = { shown, starts };
    const orders = explore(viewed, asked);
    if (orders.answer !== "illegal") return { core: null, missing: [] };

    const hidden = rest.filter((i) => !shown.includes(i) && !free.includes(i));
    const missing = findRelevantHidden(viewed, orders, { ...asked, hidden });
    return {
      core: missing.length === 0 ? { input: viewed, shown, beside: [], orders } : null,
      missing,
    };
  };
  const first = growCore(findCore, stuckAt) ?? findCore(rest).core;
  return first === null ? null : shrinkCore(first, (shown) => findCore(shown).core);
}

/** Finds a loose core: the fewest operations that have no order, whichever others come between. */
function findLooseCore({ input, view, rest, free, starts, explore }: Rest): Core | null {
  const findCore = (shown: readonly number[]): Core | null => {
    const beside = rest.filter((i) => !shown.includes(i) && !free.includes(i));
    const all = [...shown, ...beside].sort((a, b) => a - b);
    // An operation that never completes may take effect or not, which is what `beside` means.
    const end = Array.from(input.end, (one, i) =>
      beside.includes(i) ? Number.POSITIVE_INFINITY : one,
    );
    const viewed = { ...input, end, automaton: view(shown) };
    const orders = explore(viewed, { shown: all, starts });
    return orders.answer === "illegal" ? { input: viewed, shown, beside, orders } : null;
  };
  const first = findCore(rest);
  return first === null ? null : shrinkCore(first, findCore);
}

/** Removes single operations from a core for as long as the remaining ones are a core. */
function shrinkCore(first: Core, findCore: (shown: readonly number[]) => Core | null): Core {
  let core = first;
  let hasShrunk = true;
  while (hasShrunk) {
    hasShrunk = false;
    for (const i of core.shown) {
      const smaller = findCore(core.shown.filter((other) => other !== i));
      if (smaller === null) continue;
      core = smaller;
      hasShrunk = true;
    }
  }
  return core;
}

/**
 * Starts with the operation that could not complete, and adds operations that could affect the
 * result.
 */
function growCore(
  findCore: (shown: readonly number[]) => { core: Core | null; missing: readonly number[] },
  stuckAt: number,
): Core | null {
  let shown: readonly number[] = [stuckAt];
  for (let round = 0; round < GROWTH_MAX; round++) {
    const { core, missing } = findCore(shown);
    if (core !== null || missing.length === 0) return core;
    shown = [...shown, ...missing].sort((a, b) => a - b);
  }
  return null;
}

/** Verifies the cut with the linearizability search. */
function isProven({ input, starts, shown, beside }: ObjectCut): boolean {
  const all = [...shown, ...beside].sort((a, b) => a - b);
  return starts.every(({ state, done }) => {
    const left = all.filter((i) => !done.includes(i));
    const search = new Search({
      automaton: beginningAt(input.automaton, state, left),
      start: left.map((i) => input.start[i]!),
      end: left.map((i) => input.end[i]!),
    });
    return search.run(PROOF_STEPS_MAX) === "invalid";
  });
}

const PROOF_STEPS_MAX = 100_000;

/** Swaps `state` and 0, because searches start at state 0. */
function beginningAt(automaton: Automaton, state: number, positions: readonly number[]): Automaton {
  const swap = (one: number): number => {
    if (one === 0) return state;
    return one === state ? 0 : one;
  };
  return {
    classOf: Int32Array.from(positions, (i) => automaton.classOf[i]!),
    effects: automaton.effects,
    next: (from, cls) => swap(automaton.next(swap(from), cls)),
    stateOf: (one) => automaton.stateOf(swap(one)),
    weight: 0,
  };
}
