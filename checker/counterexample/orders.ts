/**
 * Explores all orders of a few operations, to explain a counterexample and to prove that the
 * operations it leaves out do not matter.
 *
 * The exploration is exhaustive, so it is suitable only for about a dozen operations. As in
 * `../linearizability/search.ts`, a read that matches is applied immediately, and among operations
 * of the same class only the one that completes first is tried.
 *
 * Operations are identified by their *position* in the `SearchInput`. An operation whose `end` is
 * infinite has an unknown outcome, and need not be in an order.
 */

import { LOST, NO_STEP } from "../linearizability/automaton.js";
import type { SearchInput } from "../linearizability/levels.js";

/**
 * A possible start of orders: a state, and the positions of operations that have already taken
 * effect.
 */
export interface Start {
  readonly state: number;
  readonly done: readonly number[];
}

/** An order that cannot be continued although some operations must still take effect. */
export interface DeadEnd {
  /** Positions, in order. */
  readonly order: readonly number[];
  readonly state: number;
  /** The start of the order. */
  readonly from: Start;
}

/**
 * A point of the exploration: a state, the operations that are done, and one order to get there.
 */
interface Node extends DeadEnd {
  readonly done: ReadonlySet<number>;
}

export interface Orders {
  /** Starts of the orders, reduced to the shown operations. */
  readonly starts: readonly Start[];
  /** "unknown" if there are more than `nodesMax` states. */
  readonly answer: "legal" | "illegal" | "unknown";
  readonly nodes: readonly Node[];
  /** Sorted by length, the longest order first. */
  readonly deadEnds: readonly DeadEnd[];
}

export interface OrdersQuery {
  /** Positions of the operations to order; all others are ignored. */
  readonly shown: readonly number[];
  readonly starts: readonly Start[];
  readonly nodesMax: number;
}

/** Explores the orders depth-first, and stops at the first one that is legal. */
export function exploreOrders(
  input: SearchInput,
  { shown, starts, nodesMax }: OrdersQuery,
): Orders {
  const nodes = new Map<string, Node>();
  const open: Node[] = [];
  const deadEnds: DeadEnd[] = [];
  const reach = (node: Node): void => {
    const name = `${node.state} ${shown.map((i) => (node.done.has(i) ? 1 : 0)).join("")}`;
    if (nodes.has(name)) return;
    nodes.set(name, node);
    open.push(node);
  };

  for (const one of starts) {
    const from = { state: one.state, done: one.done.filter((i) => shown.includes(i)) };
    reach({ from, state: from.state, done: new Set(from.done), order: [] });
  }
  const reducedStarts = [...nodes.values()].map(({ from }) => from);

  let isLegal = false;
  for (let node = open.pop(); node !== undefined && !isLegal; node = open.pop()) {
    if (nodes.size > nodesMax) {
      return { answer: "unknown", starts: reducedStarts, nodes: [], deadEnds: [] };
    }
    const { state, done, order, from } = node;
    const left = shown.filter((i) => !done.has(i));
    isLegal = left.every((i) => input.end[i] === Number.POSITIVE_INFINITY);
    const next = nextOf(input, left, state);
    if (next.length === 0 && !isLegal) deadEnds.push({ order, state, from });
    for (const i of next) {
      const after = input.automaton.next(state, input.automaton.classOf[i]!);
      reach({ from, state: after, done: new Set([...done, i]), order: [...order, i] });
    }
  }

  return {
    answer: isLegal ? "legal" : "illegal",
    starts: reducedStarts,
    nodes: [...nodes.values()],
    deadEnds: deadEnds.sort((a, b) => b.order.length - a.order.length),
  };
}

/** Operations that can come next, without those that need not be tried. */
function nextOf(input: SearchInput, left: readonly number[], state: number): readonly number[] {
  const { automaton, end } = input;
  const classOf = (i: number): number => automaton.classOf[i]!;
  const fitting = left.filter(
    (i) =>
      findPredecessor(input, i, left) === undefined &&
      automaton.next(state, classOf(i)) !== NO_STEP,
  );

  const read = fitting.find((i) => automaton.effects[classOf(i)] === "read");
  if (read !== undefined) return [read];

  const firsts = new Map<number, number>();
  for (const i of fitting) {
    const known = firsts.get(classOf(i));
    if (known === undefined || end[i]! < end[known]!) firsts.set(classOf(i), i);
  }
  return [...firsts.values()];
}

/** An operation that no order can reach. */
export interface BlockedOperation {
  readonly position: number;
  /** The states in which it was tried. */
  readonly states: readonly number[];
  /** The shortest order that leads to one of these states. */
  readonly order: readonly number[];
  /** Operations of unknown outcome that no order can reach either. */
  readonly never: readonly number[];
}

/** The only operation of `shown` that no order can reach; null if there are none or several. */
export function findBlockedOperation(
  input: SearchInput,
  { nodes }: Orders,
  shown: readonly number[],
): BlockedOperation | null {
  const unreached = shown.filter((i) => !nodes.some(({ done }) => done.has(i)));
  const [position, second] = unreached.filter((i) => input.end[i] !== Number.POSITIVE_INFINITY);
  if (position === undefined || second !== undefined) return null;

  // The nodes at which real time would allow the operation to come next.
  const candidates = nodes.filter(({ done }) => {
    const left = shown.filter((i) => i !== position && !done.has(i));
    return findPredecessor(input, position, left) === undefined;
  });
  const [first] = [...candidates].sort((a, b) => a.order.length - b.order.length);
  if (first === undefined) return null;
  return {
    position,
    states: [...new Set(candidates.map(({ state }) => state))],
    order: first.order,
    never: unreached.filter((i) => i !== position),
  };
}

/** An operation in `left` that completed before the one at `position` began. */
export const findPredecessor = (
  { start, end }: SearchInput,
  position: number,
  left: readonly number[],
): number | undefined => left.find((other) => end[other]! < start[position]!);

/**
 * Finds the operations at `hidden` that could affect the orders of the shown ones: those that can
 * come next in some state and change it. If there are none, `orders` is complete. Reads are ignored
 * because they never help.
 */
export function findRelevantHidden(
  input: SearchInput,
  orders: Orders,
  asked: { hidden: readonly number[] } & Omit<OrdersQuery, "nodesMax">,
): number[] {
  const { automaton } = input;
  const effectOf = (i: number): string => automaton.effects[automaton.classOf[i]!] ?? "update";
  const updates = asked.hidden.filter((i) => effectOf(i) !== "read");

  const effectOnOrders = (
    i: number,
    waitFor: readonly number[],
  ): "never" | "without effect" | "matters" => {
    let isReachable = false;
    for (const { state, done } of orders.nodes) {
      const left = asked.shown.filter((other) => !done.has(other));
      if (findPredecessor(input, i, [...left, ...waitFor]) !== undefined) continue;
      const after = automaton.next(state, automaton.classOf[i]!);
      if (after === NO_STEP) continue;
      // An operation that leaves the state unchanged, or leads to the lost state, allows nothing
      // new.
      if (after !== state && after !== LOST) return "matters";
      isReachable = true;
    }
    return isReachable ? "without effect" : "never";
  };

  // An operation that must follow one that never comes does not come either. Repeat until the list
  // of such operations stops growing.
  let never: readonly number[] = [];
  let previousCount = -1;
  while (previousCount < never.length) {
    previousCount = never.length;
    const known = never;
    const waitFor = known.filter((i) => !asked.starts.some(({ done }) => done.includes(i)));
    never = updates.filter((i) => known.includes(i) || effectOnOrders(i, waitFor) === "never");
  }
  return updates.filter((i) => !never.includes(i) && effectOnOrders(i, []) === "matters");
}
