/**
 * Computes the possible states of an object after each event, each with the open operations that
 * must have taken effect.
 *
 * Breadth-first and lazy: an operation takes effect when it is about to complete, together with
 * open operations that must precede it. So open operations that are not listed as done take effect
 * later. Operations of the same class are interchangeable; the one that completes first is used.
 */

import { NO_STEP } from "../linearizability/automaton.js";
import type { SearchInput } from "../linearizability/levels.js";
import type { Start } from "./orders.js";
import { addTo } from "../base/lists.js";
import type { RemainingSteps } from "../base/minimize.js";

interface FrontierStep {
  /** The state is that directly after this event. */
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

/** Returns null if the history is linearizable, or if there are too many states for the budget. */
export function computeFrontier(input: SearchInput, budget: RemainingSteps): Frontier | null {
  const { automaton, start, end } = input;
  const byEnd = Array.from(automaton.classOf, (_, i) => i)
    .filter((i) => end[i] !== Number.POSITIVE_INFINITY)
    .sort((a, b) => end[a]! - end[b]!);
  const before = budget.left;
  const stepsMax = Math.min(STEPS_MAX, before);

  const moments: FrontierStep[] = [{ at: -1, starts: [{ state: 0, done: [] }] }];
  let open: number[] = [];
  let next = 0;
  let starts: readonly Start[] = moments[0]?.starts ?? [];
  for (const [passed, position] of byEnd.entries()) {
    // Give up early if the budget is used so fast that it would run out long before the end.
    const allowedShare = Math.min(1, 0.1 + (2 * passed) / byEnd.length);
    if (before - budget.left > stepsMax * allowedShare) return null;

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

/** The states after the completion of the operation at `position`. */
function advancePast(
  input: SearchInput,
  { starts, open, position, budget }: Passing,
): readonly Start[] | null {
  const found = new Map<string, Start>();
  const tried = new Set<string>();
  const waiting: Start[] = starts.map((one) => applyReads(input, one, open));

  for (let one = waiting.pop(); one !== undefined; one = waiting.pop()) {
    const name = nameOf(one);
    if (tried.has(name)) continue;
    tried.add(name);
    budget.left -= 1 + open.length;
    if (budget.left < 0) return null;

    if (one.done.includes(position)) {
      const rest = { state: one.state, done: one.done.filter((i) => i !== position) };
      found.set(nameOf(rest), rest);
      continue;
    }
    for (const i of firstsOf(input, open, one.done)) {
      const after = input.automaton.next(one.state, input.automaton.classOf[i]!);
      if (after !== NO_STEP) {
        waiting.push(applyReads(input, { state: after, done: insert(one.done, i) }, open));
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
  for (const one of starts) {
    addTo(byState, one.state, one);
  }
  return [...byState.values()].flatMap((peers) => {
    budget.left -= (peers.length * peers.length) >> 2;
    return peers.filter(
      (one) => !peers.some((other) => other !== one && covers(input, other, one)),
    );
  });
}

const nameOf = ({ state, done }: Start): string => `${state} ${done.join(" ")}`;

const insert = (done: readonly number[], i: number): number[] => [...done, i].sort((a, b) => a - b);

/** Applies all open reads that match the state. */
function applyReads(
  { automaton }: SearchInput,
  { state, done }: Start,
  open: readonly number[],
): Start {
  const fit = open.filter((i) => {
    const cls = automaton.classOf[i]!;
    return (
      automaton.effects[cls] === "read" &&
      !done.includes(i) &&
      automaton.next(state, cls) !== NO_STEP
    );
  });
  return fit.length === 0
    ? { state, done }
    : { state, done: [...done, ...fit].sort((a, b) => a - b) };
}

/**
 * The open operation of each class that completes first, without reads, which `applyReads` handles.
 */
function firstsOf(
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
 */
function covers({ automaton, end }: SearchInput, a: Start, b: Start): boolean {
  const isRead = (i: number): boolean => automaton.effects[automaton.classOf[i]!] === "read";
  const isCrashed = (i: number): boolean => end[i] === Number.POSITIVE_INFINITY;
  return (
    a.done.every((i) => b.done.includes(i) || isRead(i)) &&
    b.done.every((i) => a.done.includes(i) || isCrashed(i))
  );
}
