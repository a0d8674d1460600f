/**
 * Computes the *frontier*: the possible states of an object after each completion. Each state comes
 * with the open operations that must already have taken effect, and the two together are a `Start`.
 * An operation is *open* from its invocation to its completion.
 *
 * The search is breadth-first and lazy: an operation takes effect only when it is about to
 * complete, together with the open operations that must precede it. So open operations that are not
 * listed as done take effect later. Operations of the same class are interchangeable, and the one
 * that completes first is used.
 */

import { addTo } from "../base/lists.js";
import type { RemainingSteps } from "../base/minimize.js";
import { NO_STEP } from "../linearizability/automaton.js";
import type { SearchInput } from "../linearizability/levels.js";
import type { Start } from "./orders.js";

interface FrontierStep {
  /** The index of the event after which the object is in one of `starts`. -1 is the beginning. */
  readonly at: number;
  readonly starts: readonly Start[];
}

export interface Frontier {
  /** The latest steps, in order. */
  readonly moments: readonly FrontierStep[];
  /** Position of the operation that cannot complete in any order. */
  readonly stuckAt: number;
}

/** Number of latest steps that are kept. */
const MOMENTS_MAX = 64;
/** The search gives up if a step has more states. */
const STARTS_MAX = 4000;
const STEPS_MAX = 500_000;
/** The share of the steps that the search may use before it has passed any operation. */
const INITIAL_SHARE = 0.1;
/** Beyond that share, the search may use its steps this many times as fast as it advances. */
const PACE_MAX = 2;

/** Returns null if the history is linearizable, or if there are too many states for the budget. */
export function computeFrontier(input: SearchInput, budget: RemainingSteps): Frontier | null {
  const { automaton, start, end } = input;
  const byEnd = Array.from(automaton.classOf, (_, i) => i)
    .filter((i) => end[i] !== Number.POSITIVE_INFINITY)
    .sort((a, b) => end[a]! - end[b]!);
  const budgetAtStart = budget.left;
  const stepsMax = Math.min(STEPS_MAX, budgetAtStart);

  const moments: FrontierStep[] = [{ at: -1, starts: [{ state: 0, done: [] }] }];
  let open: number[] = [];
  let next = 0;
  let starts: readonly Start[] = moments[0]?.starts ?? [];
  for (const [passed, position] of byEnd.entries()) {
    // Give up early if the budget is used so fast that it would run out long before the end.
    const allowedShare = Math.min(1, INITIAL_SHARE + (PACE_MAX * passed) / byEnd.length);
    if (budgetAtStart - budget.left > stepsMax * allowedShare) return null;

    const at = end[position]!;
    for (; next < automaton.classOf.length && start[next]! < at; next++) open.push(next);
    const after = advancePast(input, { starts, open, position, budget });
    if (after === null) return null;
    if (after.length === 0) return { moments, stuckAt: position };

    starts = after;
    open = open.filter((i) => i !== position);
    moments.push({ at, starts });
    if (moments.length > MOMENTS_MAX) moments.shift();
  }
  return null;
}

interface Passing {
  readonly starts: readonly Start[];
  readonly open: readonly number[];
  readonly position: number;
  readonly budget: RemainingSteps;
}

/**
 * The states after the completion of the operation at `position`. Applies open operations in every
 * order until that operation is done. Returns null if there are too many states for the budget.
 */
function advancePast(
  input: SearchInput,
  { starts, open, position, budget }: Passing,
): readonly Start[] | null {
  const found = new Map<string, Start>();
  const tried = new Set<string>();
  const waiting: Start[] = starts.map((entry) => applyReads(input, entry, open));

  for (let entry = waiting.pop(); entry !== undefined; entry = waiting.pop()) {
    const name = idOf(entry);
    if (tried.has(name)) continue;
    tried.add(name);
    budget.left -= 1 + open.length;
    if (budget.left < 0) return null;

    if (entry.done.includes(position)) {
      const rest = { state: entry.state, done: entry.done.filter((i) => i !== position) };
      found.set(idOf(rest), rest);
      continue;
    }
    for (const i of firstOfEachClass(input, open, entry.done)) {
      const after = input.automaton.next(entry.state, input.automaton.classOf[i]!);
      if (after !== NO_STEP) {
        waiting.push(applyReads(input, { state: after, done: insert(entry.done, i) }, open));
      }
    }
  }

  if (found.size > STARTS_MAX) return null;
  return removeCovered(input, [...found.values()], budget);
}

/** Removes states that allow nothing that another state does not allow as well. */
function removeCovered(
  input: SearchInput,
  starts: readonly Start[],
  budget: RemainingSteps,
): readonly Start[] {
  const byState = new Map<number, Start[]>();
  for (const entry of starts) {
    addTo(byState, entry.state, entry);
  }
  return [...byState.values()].flatMap((peers) => {
    // Each comparison of two entries costs a quarter of a step.
    budget.left -= (peers.length * peers.length) >> 2;
    return peers.filter(
      (entry) => !peers.some((other) => other !== entry && covers(input, other, entry)),
    );
  });
}

const idOf = ({ state, done }: Start): string => `${state} ${done.join(" ")}`;

const insert = (done: readonly number[], i: number): number[] => [...done, i].sort((a, b) => a - b);

/** Applies all open reads that match the state. */
function applyReads(
  { automaton }: SearchInput,
  { state, done }: Start,
  open: readonly number[],
): Start {
  const matching = open.filter((i) => {
    const cls = automaton.classOf[i]!;
    return (
      automaton.effects[cls] === "read" &&
      !done.includes(i) &&
      automaton.next(state, cls) !== NO_STEP
    );
  });
  return matching.length === 0
    ? { state, done }
    : { state, done: [...done, ...matching].sort((a, b) => a - b) };
}

/**
 * The open operation of each class that completes first, without reads, which `applyReads` handles.
 */
function firstOfEachClass(
  { automaton, end }: SearchInput,
  open: readonly number[],
  done: readonly number[],
): number[] {
  const firsts = new Map<number, number>();
  for (const i of open) {
    const cls = automaton.classOf[i]!;
    if (automaton.effects[cls] === "read" || done.includes(i)) continue;
    const known = firsts.get(cls);
    if (known === undefined || end[i]! < end[known]!) firsts.set(cls, i);
  }
  return [...firsts.values()];
}

/**
 * Whether everything that can follow `b` can also follow `a`, for two entries with the same state.
 * This is so if `a` has done more only in reads, which need no later place then, and `b` has done
 * more only in operations of unknown outcome, which `a` is free to leave out.
 */
function covers({ automaton, end }: SearchInput, a: Start, b: Start): boolean {
  const isRead = (i: number): boolean => automaton.effects[automaton.classOf[i]!] === "read";
  const isCrashed = (i: number): boolean => end[i] === Number.POSITIVE_INFINITY;
  return (
    a.done.every((i) => b.done.includes(i) || isRead(i)) &&
    b.done.every((i) => a.done.includes(i) || isCrashed(i))
  );
}
