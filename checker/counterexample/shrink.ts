/**
 * Reduces a register history that is not linearizable to a minimal part that is not linearizable
 * either.
 *
 * Reads and writes are removed in smaller and smaller pieces (`../base/minimize.ts`), and after
 * each step the search verifies that the rest (`part.ts`) still has no order. A read stays only
 * together with all writes that may explain it (`origins.ts`), so each intermediate part is a
 * proof. The result is minimal: no single read or write can be removed.
 *
 * The read of a cas can be removed while its write stays. Otherwise a chain of cas, or a cas of
 * unknown outcome, would pull most of the history into the counterexample.
 */

import { minimize, type RemainingSteps } from "../base/minimize.js";
import { NONE, type RegisterHistory } from "../linearizability/register-history.js";
import { Sources } from "../linearizability/sources.js";
import { Origins } from "./origins.js";
import { isIllegal, type Part, positionsOf } from "./part.js";

/** Number of latest operations that are tried first; doubled until they suffice. */
const WINDOW = 16;
/** Larger results are minimized a second time in another order. */
const SMALL = 4;
/** The step budget for one removal is at least this. */
const TRY_STEPS_MAX = 20_000;
/** One removal may also take this many times the steps of the last proof. */
const TRY_FACTOR = 2;
/** Any other proof may take this share of the remaining budget. */
const PROOF_SHARE = 1 / 4;

/** A minimal part without an order, and the event index at which it ends. */
export interface ShrinkResult {
  readonly part: Part;
  readonly until: number;
}

export class Shrinker {
  readonly #history: RegisterHistory;
  readonly #sources: Sources;
  readonly #budget: RemainingSteps;
  /** Number of steps of the last proof. */
  #proofSteps = 0;

  constructor(history: RegisterHistory, budget: RemainingSteps) {
    this.#history = history;
    this.#sources = new Sources(history);
    this.#budget = budget;
  }

  /** Minimizes the operations at `positions`, together with the writes that they need. */
  smallestOf(positions: readonly number[]): ShrinkResult {
    const { end, from } = this.#history;
    const ends = positions
      .map((i) => end[i]!)
      .filter((moment) => moment !== Number.POSITIVE_INFINITY);
    const until = ends.length === 0 ? Number.POSITIVE_INFINITY : Math.max(...ends);
    const origins = new Origins(this.#history, this.#sources, until);
    const withWrites = this.#withSources(positions, origins);
    if (this.#proves(withWrites, until)) return this.#smallest(withWrites, until, origins);

    // These operations alone are no proof. Some of their writes are cas, so include the reads of
    // those as well, then the writes that these reads need, and so on.
    const all = new Set<number>();
    const open = [...positions];
    for (let i = open.pop(); i !== undefined; i = open.pop()) {
      if (all.has(i)) continue;
      all.add(i);
      if (from[i] !== NONE) open.push(...origins.required(i));
    }
    return this.#smallest(this.#withSources([...all], origins), until, origins);
  }

  /** Minimizes a history in which no order reaches the completion of the operation at `stuckAt`. */
  smallestEndingAt(stuckAt: number): ShrinkResult {
    const until = this.#history.end[stuckAt]!;
    const origins = new Origins(this.#history, this.#sources, until);
    const operations = this.#operationsUntil(until);

    let part = this.#withSources(operations, origins);
    for (let size = WINDOW; size < operations.length; size *= 2) {
      const recent = this.#withSources([stuckAt, ...operations.slice(-size)], origins);
      if (!this.#proves(recent, until)) continue;
      part = recent;
      break;
    }
    return this.#smallest(part, until, origins);
  }

  #proves(part: Part, until: number, stepsMax = this.#budget.left * PROOF_SHARE): boolean {
    const before = this.#budget.left;
    const proven = isIllegal(this.#history, { part, until, stepsMax }, this.#budget);
    if (proven) this.#proofSteps = before - this.#budget.left;
    return proven;
  }

  /** The operations at `positions`, and the writes that may explain their reads. */
  #withSources(positions: readonly number[], origins: Origins): Part {
    const { from, to } = this.#history;
    const reads = new Set(positions.filter((i) => from[i] !== NONE));
    const writes = new Set(positions.filter((i) => to[i] !== NONE));
    for (const i of reads) for (const source of origins.required(i)) writes.add(source);
    return { writes, reads };
  }

  /** Operations invoked before `moment`, without reads that had not completed by then. */
  #operationsUntil(moment: number): number[] {
    const { start, end, to } = this.#history;
    const operations: number[] = [];
    for (let i = 0; i < start.length && start[i]! < moment; i++) {
      if (to[i] !== NONE || end[i]! <= moment) operations.push(i);
    }
    return operations;
  }

  /** Minimizes a part that has no order. The result depends on which operations are tried first. */
  #smallest(whole: Part, until: number, origins: Origins): ShrinkResult {
    const shrinkInOrder = (order: "oldest first" | "newest first"): Part => {
      const halves = minimize(
        halvesOf(whole, order),
        (rest) => {
          this.#budget.left -= rest.length;
          const part = this.#partOf(rest, origins);
          const stepsMax = Math.max(TRY_STEPS_MAX, TRY_FACTOR * this.#proofSteps);
          return part.reads.size > 0 && this.#proves(part, until, stepsMax)
            ? halvesOf(part, order)
            : null;
        },
        this.#budget,
      );
      return this.#partOf(halves, origins);
    };

    const first = shrinkInOrder("oldest first");
    if (positionsOf(first).length <= SMALL) return { part: first, until };
    const second = shrinkInOrder("newest first");
    return { part: positionsOf(second).length < positionsOf(first).length ? second : first, until };
  }

  /**
   * The part that the halves form, without reads whose writes are gone. Removing the write of a cas
   * removes the whole cas.
   */
  #partOf(halves: readonly Half[], origins: Origins): Part {
    const { to } = this.#history;
    const positions = (half: Half["kind"]): number[] =>
      halves.flatMap(({ position, kind }) => (kind === half ? position : []));
    const writes = new Set(positions("writes"));
    const isKept = (i: number): boolean =>
      (to[i] === NONE || writes.has(i)) &&
      origins.required(i).every((source) => writes.has(source));
    return { writes, reads: new Set(positions("reads").filter(isKept)) };
  }
}

/** A removable half of an operation: its read or its write. */
interface Half {
  readonly position: number;
  readonly kind: keyof Part;
}

const halvesOf = (
  { writes, reads }: Part,
  order: "oldest first" | "newest first",
): readonly Half[] => {
  const direction = order === "oldest first" ? 1 : -1;
  return [
    ...Array.from(reads, (position): Half => ({ position, kind: "reads" })),
    ...Array.from(writes, (position): Half => ({ position, kind: "writes" })),
  ].sort((a, b) => direction * (a.position - b.position));
};
