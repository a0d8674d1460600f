/**
 * Decides sequential consistency for histories with repeated values by searching all orders
 * depth-first.
 *
 * A state consists of the position in each process and the current value of each key; no state is
 * explored twice. A read that matches is placed immediately, because it changes nothing. Writes are
 * tried in the order of their completions. The search respects the constraints of unambiguous
 * reads, and abandons a state if some next operation needs a value that will not be written again.
 *
 * A wrong early choice can take very long to refute. So the first searches limit how far an order
 * may deviate from real time: without deviation the search looks for a linearization and notices
 * wrong choices soon. Only the last search has no limit and can prove that there is no order.
 */

import { groupRows } from "../history/int-columns.js";
import type { EdgeList } from "./cycle.js";
import { spend, type StepBudget } from "./finding.js";
import { NONE, type Programs } from "./programs.js";

export type SearchResult =
  | { readonly kind: "order"; readonly nodes: readonly number[] }
  | { readonly kind: "none" }
  /** `placed` is the largest number of operations that were placed at one time. */
  | { readonly kind: "budget"; readonly placed: number };

/** Limits on the deviation from real time, as shares of the history. */
const DEPARTURES = [0, 1 / 256, 1 / 32, 1 / 4];
/** The share of the budget for each of these limits. */
const SHARE = 1 / 8;

/** `edges` are acyclic constraints that every order must satisfy. */
export const tryOrders = (
  programs: Programs,
  edges: EdgeList,
  budget: StepBudget,
): SearchResult => {
  const length = programs.begun.reduce((most, index) => Math.max(most, index), 0);
  const departures = [...DEPARTURES.map((share) => share * length), Number.POSITIVE_INFINITY];
  const whole = budget.stepsMax - budget.steps;

  let placed = 0;
  for (const departure of departures) {
    const last = departure === Number.POSITIVE_INFINITY;
    const stepsMax = last
      ? budget.stepsMax
      : Math.min(budget.stepsMax, budget.steps + whole * SHARE);
    const part: StepBudget = { steps: budget.steps, stepsMax };
    const tried = new OrderSearch(programs, edges, departure).run(part);
    budget.steps = part.steps;
    if (tried.kind === "order" || (tried.kind === "none" && last)) return tried;
    if (tried.kind === "budget") placed = Math.max(placed, tried.placed);
  }
  return { kind: "budget", placed };
};

/** A branching point of the search. */
interface Fork {
  /** Number of nodes placed before it. */
  readonly placed: number;
  readonly writes: readonly number[];
  tried: number;
}

/** Limits the memory for explored states to 200 MB. */
const REMEMBERED_MAX = 1e8;
/**
 * Steps for each number in a state. Storing and looking up a state is more expensive than a step of
 * the other checkers.
 */
const STATE_STEPS = 10;

class OrderSearch {
  readonly #programs: Programs;
  readonly #edges: EdgeList;
  readonly #departure: number;
  /** The edges that leave node n are `#list[#first[n]]` .. `#list[#first[n + 1] - 1]`. */
  readonly #first: Int32Array;
  readonly #list: Int32Array;
  /** Per node: number of unplaced nodes that must precede it. */
  readonly #waiting: Int32Array;
  /** Per program: its next node. */
  readonly #next: Int32Array;
  /** Per key: its current value. */
  readonly #held: Int32Array;
  /** Per value: number of unplaced writes. */
  readonly #writersLeft: Int32Array;
  /** Per value: number of unplaced required reads. */
  readonly #readersLeft: Int32Array;
  readonly #nodes: number[] = [];
  /** Per placed node: the previous value of its key. */
  readonly #before: number[] = [];
  readonly #seen = new Set<string>();
  #remembered = 0;
  #requiredLeft = 0;

  constructor(programs: Programs, edges: EdgeList, departure: number) {
    this.#programs = programs;
    this.#edges = edges;
    this.#departure = departure;

    const count = programs.operations.length;
    const outgoing = groupRows(Int32Array.from(edges.from), count);
    this.#first = outgoing.start;
    this.#list = outgoing.rows;
    this.#waiting = new Int32Array(count);
    for (const to of edges.to) this.#waiting[to] = this.#waiting[to]! + 1;

    this.#next = programs.start.slice(0, programs.processes.length);
    this.#held = programs.initial.slice();
    this.#writersLeft = new Int32Array(programs.values);
    this.#readersLeft = new Int32Array(programs.values);
    for (let node = 0; node < count; node++) {
      const from = programs.from[node]!;
      const to = programs.to[node]!;
      if (to !== NONE) this.#writersLeft[to] = this.#writersLeft[to]! + 1;
      if (programs.required[node] === 0) continue;
      this.#requiredLeft++;
      if (from !== NONE) this.#readersLeft[from] = this.#readersLeft[from]! + 1;
    }
  }

  run(budget: StepBudget): SearchResult {
    const forks: Fork[] = [];
    let placed = 0;
    let forward = true;
    for (;;) {
      if (forward) {
        this.#takeReads();
        placed = Math.max(placed, this.#nodes.length);
        if (this.#requiredLeft === 0) return { kind: "order", nodes: this.#nodes };

        const steps = STATE_STEPS * (this.#next.length + this.#held.length);
        if (!spend(budget, steps) || this.#remembered > REMEMBERED_MAX) {
          return { kind: "budget", placed };
        }
        forks.push({
          placed: this.#nodes.length,
          writes: this.#isNew() ? this.#candidates() : [],
          tried: 0,
        });
      }

      const fork = forks.at(-1);
      if (fork === undefined) return { kind: "none" };
      while (this.#nodes.length > fork.placed) this.#takeBack();
      const write = fork.writes[fork.tried++];
      forward = write !== undefined;
      if (write === undefined) forks.pop();
      else this.#place(write);
    }
  }

  #isNew(): boolean {
    const standing = halves(this.#next) + halves(this.#held);
    if (this.#seen.has(standing)) return false;
    this.#seen.add(standing);
    this.#remembered += standing.length;
    return true;
  }

  /** Latest event index at which an operation may have been invoked to be placed now. */
  #horizon(): number {
    let horizon = Number.POSITIVE_INFINITY;
    for (const [p, node] of this.#next.entries()) {
      if (node === this.#programs.start[p + 1]) continue;
      horizon = Math.min(horizon, this.#programs.ended[node]! + this.#departure);
    }
    return horizon;
  }

  #isFree(node: number, horizon: number): boolean {
    return this.#waiting[node] === 0 && this.#programs.begun[node]! <= horizon;
  }

  #fits(node: number): boolean {
    const from = this.#programs.from[node]!;
    return from === NONE || from === this.#held[this.#programs.key[node]!];
  }

  #takeReads(): void {
    const { start, to } = this.#programs;
    let again = true;
    while (again) {
      again = false;
      const horizon = this.#horizon();
      for (const p of this.#next.keys()) {
        for (let node = this.#next[p]!; node < start[p + 1]!; node = this.#next[p]!) {
          if (to[node] !== NONE || !this.#isFree(node, horizon) || !this.#fits(node)) break;
          this.#place(node);
          again = true;
        }
      }
    }
  }

  /**
   * Writes that can come next, sorted by completion; empty if some required operation can never be
   * placed.
   */
  #candidates(): number[] {
    const { start, from, to, key, ended, required } = this.#programs;
    const horizon = this.#horizon();
    const found: number[] = [];
    for (const [p, node] of this.#next.entries()) {
      if (node === start[p + 1]) continue;
      const seen = from[node]!;
      if (!this.#fits(node)) {
        if (required[node] === 1 && this.#writersLeft[seen] === 0) return [];
        continue;
      }
      if (to[node] === NONE || !this.#isFree(node, horizon)) continue;

      const held = this.#held[key[node]!]!;
      const owed = this.#readersLeft[held]! - (seen === held && required[node] === 1 ? 1 : 0);
      // A required read still needs the current value, which will not be written again.
      if (to[node] !== held && owed > 0 && this.#writersLeft[held] === 0) continue;
      found.push(node);
    }
    return found.sort((a, b) => ended[a]! - ended[b]! || a - b);
  }

  #place(node: number): void {
    this.#nodes.push(node);
    this.#before.push(this.#held[this.#programs.key[node]!]!);
    const to = this.#programs.to[node]!;
    if (to !== NONE) this.#held[this.#programs.key[node]!] = to;
    this.#next[this.#programs.program[node]!] = node + 1;
    this.#count(node, -1);
  }

  #takeBack(): void {
    const node = this.#nodes.pop() ?? NONE;
    this.#held[this.#programs.key[node]!] = this.#before.pop() ?? NONE;
    this.#next[this.#programs.program[node]!] = node;
    this.#count(node, 1);
  }

  #count(node: number, by: 1 | -1): void {
    const { from, to, required } = this.#programs;
    const seen = from[node]!;
    const written = to[node]!;
    if (written !== NONE) this.#writersLeft[written] = this.#writersLeft[written]! + by;
    if (required[node] === 1) {
      this.#requiredLeft += by;
      if (seen !== NONE) this.#readersLeft[seen] = this.#readersLeft[seen]! + by;
    }
    for (let i = this.#first[node]!; i < this.#first[node + 1]!; i++) {
      const next = this.#edges.to[this.#list[i]!]!;
      this.#waiting[next] = this.#waiting[next]! + by;
    }
  }
}

/** Encodes each number as two characters. */
const halves = (numbers: Int32Array): string => {
  let text = "";
  for (const number of numbers) text += String.fromCharCode(number & 0xffff, number >>> 16);
  return text;
};
