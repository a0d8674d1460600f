/**
 * Reduces a history that is not sequentially consistent to a *core*: a small set of its operations
 * for which no sequentially consistent order exists either.
 */

import { minimize } from "../base/minimize.js";
import { groupRows } from "../history/int-columns.js";
import type { Operation } from "../history/operation.js";
import type { EdgeList } from "./cycle.js";
import { type StepBudget, spend } from "./finding.js";
import { buildPrograms, type InitialValues, NO_WRITER, NONE, type Programs } from "./programs.js";
import { searchOrder } from "./sequential-search.js";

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
  const links = groupRows(Int32Array.from(edges.from), programs.count);
  let searches = 0;

  // The loop also visits the edges that are added to the set while it runs.
  for (const edge of agenda) {
    const from = edges.from[edge]!;
    const to = edges.to[edge]!;
    const by = edges.by[edge]!;
    nodes.add(from).add(to);

    // An edge of session order, of a choice, or from a write to its read needs no further reason.
    if (by < 0 || by === to) continue;

    nodes.add(by);
    const write = programs.source[by]!;
    if (write >= 0) nodes.add(write);

    // The read `by` implied the edge by one of the two rules in forced.ts. If the edge starts at
    // the read, its premise is a path from the returned write to `to`. Otherwise its premise is a
    // path from `from` to the read.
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
  outgoing: ReturnType<typeof groupRows>,
  { start, end, before }: { readonly start: number; readonly end: number; readonly before: number },
): number[] => {
  const reachedBy = new Map<number, number>();
  const queue = [start];
  for (const node of queue) {
    if (node === end) break;
    for (let i = outgoing.start[node]!; i < outgoing.start[node + 1]!; i++) {
      const edge = outgoing.rows[i]!;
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
 * Whether it is proven that the programs have no order. Returns false if the write of some value
 * is missing: such programs lack an order only because too many operations were removed.
 */
export const hasNoOrder = (programs: Programs, budget: StepBudget): boolean => {
  if (programs.source.includes(NO_WRITER)) return false;
  const { kind } = searchOrder(programs, budget);
  return kind === "cycle" || kind === "exhausted";
};

/**
 * Shrinks a violation: removes operations while the remaining ones still admit no legal order.
 * Returns all operations if they admit one, or if there are too many. A write is removed together
 * with all reads and writes of its value, while a read can be removed alone. So a removal never
 * turns a legal history into an illegal one.
 */
export const shrinkOperations = (
  operations: readonly Operation[],
  initial: InitialValues,
): readonly Operation[] => {
  const spent: StepBudget = { steps: 0, stepsMax: STEPS_MAX };
  const isRefuted = (candidate: readonly Operation[]): boolean => {
    const budget = { steps: 0, stepsMax: TRIAL_STEPS_MAX };
    const answer = hasNoOrder(buildPrograms(candidate, initial), budget);
    return spend(spent, budget.steps + OPERATION_STEPS * candidate.length) && answer;
  };

  if (operations.length > SHRUNK_MAX || !isRefuted(operations)) return operations;
  return minimize(operations, (rest, removed) => {
    if (spent.steps > spent.stepsMax) return null;
    const fewer = removeWithDependents(
      buildPrograms([...rest, ...removed], initial),
      rest,
      removed,
    );
    return fewer.length > 0 && isRefuted(fewer) ? fewer : null;
  });
};

/** Removes operations, and all others that read or write a value written by them. */
const removeWithDependents = (
  programs: Programs,
  operations: readonly Operation[],
  removed: readonly Operation[],
): readonly Operation[] => {
  const removedOps = new Set(removed);
  const removedValues = new Set<number>();

  // A removed cas takes the value that it wrote with it, so repeat until neither set grows.
  let previousSize = -1;
  while (previousSize !== removedOps.size + removedValues.size) {
    previousSize = removedOps.size + removedValues.size;
    for (let node = 0; node < programs.count; node++) {
      const op = programs.operation(node);
      const from = programs.from[node]!;
      const to = programs.to[node]!;
      if (removedValues.has(from) || removedValues.has(to)) removedOps.add(op);
      if (removedOps.has(op) && to !== NONE) removedValues.add(to);
    }
  }
  return operations.filter((op) => !removedOps.has(op));
};
