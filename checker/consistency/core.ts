/**
 * Reduces a history that is not sequentially consistent to a small part that has no order either.
 */

import type { EdgeList } from "./cycle.js";
import { groupRows } from "../history/int-columns.js";
import type { Operation } from "../history/operation.js";
import { type StepBudget, spend } from "./finding.js";
import { type InitialValues, NO_WRITER, NONE, type Programs, buildPrograms } from "./programs.js";
import { searchOrder } from "./sequential-search.js";
import { minimize } from "../base/minimize.js";

/** Maximum number of path searches for reasons. */
const REASONS_MAX = 300;
/** Maximum number of operations to minimize. */
const SHRUNK_MAX = 600;
/** Step budget for deciding one candidate. */
const TRIAL_STEPS_MAX = 200_000;
/** Step budget for deciding all candidates. */
const STEPS_MAX = 20_000_000;
/** Besides its search, a candidate costs this many steps for each operation. */
const OPERATION_STEPS = 100;

/** The nodes of a cycle, and of the paths from which its edges were derived. */
export const findCycleReasons = (
  programs: Programs,
  edges: EdgeList,
  cycle: readonly number[],
): ReadonlySet<number> => {
  const nodes = new Set<number>();
  const agenda = new Set(cycle);
  const links = groupRows(Int32Array.from(edges.from), programs.operations.length);
  let searches = 0;

  // The loop also visits the edges that are added to the set while it runs.
  for (const edge of agenda) {
    const from = edges.from[edge]!;
    const to = edges.to[edge]!;
    const by = edges.by[edge]!;
    nodes.add(from).add(to);
    if (by < 0 || by === to) continue;

    nodes.add(by);
    const write = programs.source[by]!;
    if (write >= 0) nodes.add(write);
    const [start, end] = by === from ? [write, to] : [from, by];
    if (start < 0 || searches > REASONS_MAX) continue;
    searches++;
    for (const step of findPath(edges, links, { start, end, before: edge })) agenda.add(step);
  }
  return nodes;
};

/** Edges of a shortest path that uses only edges with a lower number than `before`. */
const findPath = (
  edges: EdgeList,
  { start: first, rows: list }: ReturnType<typeof groupRows>,
  { start, end, before }: { readonly start: number; readonly end: number; readonly before: number },
): number[] => {
  const reachedBy = new Map<number, number>();
  const queue = [start];
  for (const node of queue) {
    if (node === end) break;
    for (let i = first[node]!; i < first[node + 1]!; i++) {
      const edge = list[i]!;
      const to = edges.to[edge]!;
      if (edge >= before || to === start || reachedBy.has(to)) continue;
      reachedBy.set(to, edge);
      queue.push(to);
    }
  }

  const steps: number[] = [];
  let node = end;
  while (node !== start) {
    const edge = reachedBy.get(node);
    if (edge === undefined) return [];
    steps.push(edge);
    node = edges.from[edge] ?? start;
  }
  return steps;
};

/**
 * Whether it is proven that the programs have no order. False if the write of some value is
 * missing, because that would be a trivial reason.
 */
export const hasNoOrder = (programs: Programs, budget: StepBudget): boolean => {
  if (programs.source.includes(NO_WRITER)) return false;
  const { kind } = searchOrder(programs, budget);
  return kind === "cycle" || kind === "exhausted";
};

/**
 * Removes operations as long as the rest has no order. Returns all operations if they have one or
 * are too many. A value is removed with all its writes and reads, a read also on its own; this
 * keeps an ordered history ordered.
 */
export const shrinkOperations = (
  operations: readonly Operation[],
  initial: InitialValues,
): readonly Operation[] => {
  const spent: StepBudget = { steps: 0, stepsMax: STEPS_MAX };
  const refuted = (some: readonly Operation[]): boolean => {
    const budget = { steps: 0, stepsMax: TRIAL_STEPS_MAX };
    const answer = hasNoOrder(buildPrograms(some, initial), budget);
    return spend(spent, budget.steps + OPERATION_STEPS * some.length) && answer;
  };

  if (operations.length > SHRUNK_MAX || !refuted(operations)) return operations;
  return minimize(operations, (rest, removed) => {
    if (spent.steps > spent.stepsMax) return null;
    const fewer = without(buildPrograms([...rest, ...removed], initial), rest, removed);
    return fewer.length > 0 && refuted(fewer) ? fewer : null;
  });
};

/** Removes operations, and all others that read or write a value written by them. */
const without = (
  programs: Programs,
  operations: readonly Operation[],
  removed: readonly Operation[],
): readonly Operation[] => {
  const gone = new Set(removed);
  const values = new Set<number>();
  let before = -1;
  while (before !== gone.size + values.size) {
    before = gone.size + values.size;
    for (const [node, op] of programs.operations.entries()) {
      const from = programs.from[node]!;
      const to = programs.to[node]!;
      if (values.has(from) || values.has(to)) gone.add(op);
      if (gone.has(op) && to !== NONE) values.add(to);
    }
  }
  return operations.filter((op) => !gone.has(op));
};
