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
import { type StepBudget, spend } from "./finding.js";
import { NONE, type Programs } from "./programs.js";

export type SearchResult =
  | { readonly kind: "order"; readonly nodes: readonly number[] }
  | { readonly kind: "none" }
  /** `placed` is the largest number of operations that were placed at one time. */
  | { readonly kind: "budget"; readonly placed: number };

/** Limits on the deviation from real time, as shares of the history. */
const DEVIATION_SHARES = [0, 1 / 256, 1 / 32, 1 / 4];
/** The share of the budget for each of these limits. */
const BUDGET_SHARE = 1 / 8;

/** `edges` are acyclic constraints that every order must satisfy. */
export const tryOrders = (
  programs: Programs,
  edges: EdgeList,
  budget: StepBudget,
): SearchResult => {
  const length = programs.begun.reduce((most, index) => Math.max(most, index), 0);
  const deviationLimits = [
    ...DEVIATION_SHARES.map((share) => share * length),
    Number.POSITIVE_INFINITY,
  ];
  const stepsAvailable = budget.stepsMax - budget.steps;

  let placed = 0;
  for (const deviationMax of deviationLimits) {
    const isUnlimited = deviationMax === Number.POSITIVE_INFINITY;
    const stepsMax = isUnlimited
      ? budget.stepsMax
      : Math.min(budget.stepsMax, budget.steps + stepsAvailable * BUDGET_SHARE);
    const part: StepBudget = { steps: budget.steps, stepsMax };
    const tried = new OrderSearch(programs, edges, deviationMax).run(part);
    budget.steps = part.steps;
    if (tried.kind === "order" || (tried.kind === "none" && isUnlimited)) return tried;
    if (tried.kind === "budget") placed = Math.max(placed, tried.placed);
  }
  return { kind: "budget", placed };
};

/** A branching point of the search. */
interface Fork {
  /** Number of nodes placed before it. */
  readonly placed: number;
  /** The writes that can come next. */
  readonly writes: readonly number[];
  /** How many of `writes` the search has tried. */
  tried: number;
}

/** The most characters of explored states to keep. At two bytes each, they take 200 MB. */
const EXPLORED_LENGTH_MAX = 1e8;
/**
 * Steps for each number in a state. Storing and looking up a state is more expensive than a step of
 * the other checkers.
 */
const STATE_STEPS = 10;

class OrderSearch {
  readonly #programs: Programs;
  readonly #edges: EdgeList;
  /** How many events after an unplaced operation's completion a placed one may have begun. */
  readonly #deviationMax: number;
  /**
   * The edges that leave node n are `#outgoingEdges[#outgoingStart[n]]` ..
   * `#outgoingEdges[#outgoingStart[n + 1] - 1]`.
   */
  readonly #outgoingStart: Int32Array;
  readonly #outgoingEdges: Int32Array;
  /** Per node: number of unplaced nodes that must precede it. */
  readonly #predecessorsLeft: Int32Array;
  /** Per program: its next node. */
  readonly #nextNode: Int32Array;
  /** Per key: its current value. */
  readonly #currentValue: Int32Array;
  /** Per value: number of unplaced writes. */
  readonly #writersLeft: Int32Array;
  /** Per value: number of unplaced required reads. */
  readonly #readersLeft: Int32Array;
  /** The placed nodes, in their order. */
  readonly #order: number[] = [];
  /** Per placed node: the previous value of its key. */
  readonly #replacedValues: number[] = [];
  readonly #explored = new Set<string>();
  /** The total length of the strings in `#explored`. */
  #exploredLength = 0;
  #requiredLeft = 0;

  constructor(programs: Programs, edges: EdgeList, deviationMax: number) {
    this.#programs = programs;
    this.#edges = edges;
    this.#deviationMax = deviationMax;

    const count = programs.count;
    const outgoing = groupRows(Int32Array.from(edges.from), count);
    this.#outgoingStart = outgoing.start;
    this.#outgoingEdges = outgoing.rows;
    this.#predecessorsLeft = new Int32Array(count);
    for (const to of edges.to) this.#predecessorsLeft[to] = this.#predecessorsLeft[to]! + 1;

    this.#nextNode = programs.start.slice(0, programs.processes.length);
    this.#currentValue = programs.initial.slice();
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
    let hasAdvanced = true;
    for (;;) {
      if (hasAdvanced) {
        this.#placeReads();
        placed = Math.max(placed, this.#order.length);
        if (this.#requiredLeft === 0) return { kind: "order", nodes: this.#order };

        const steps = STATE_STEPS * (this.#nextNode.length + this.#currentValue.length);
        if (!spend(budget, steps) || this.#exploredLength > EXPLORED_LENGTH_MAX) {
          return { kind: "budget", placed };
        }
        forks.push({
          placed: this.#order.length,
          writes: this.#markExplored() ? this.#candidates() : [],
          tried: 0,
        });
      }

      // Return to the latest fork and try its next write. A fork without writes left is dropped.
      const fork = forks.at(-1);
      if (fork === undefined) return { kind: "none" };
      while (this.#order.length > fork.placed) this.#takeBack();
      const write = fork.writes[fork.tried++];
      hasAdvanced = write !== undefined;
      if (write === undefined) forks.pop();
      else this.#place(write);
    }
  }

  /** Records the current state as explored. Returns false if it was explored before. */
  #markExplored(): boolean {
    const state = encodeAsText(this.#nextNode) + encodeAsText(this.#currentValue);
    if (this.#explored.has(state)) return false;
    this.#explored.add(state);
    this.#exploredLength += state.length;
    return true;
  }

  /** Latest event index at which an operation may have been invoked to be placed now. */
  #horizon(): number {
    let horizon = Number.POSITIVE_INFINITY;
    for (const [p, node] of this.#nextNode.entries()) {
      if (node === this.#programs.start[p + 1]) continue;
      horizon = Math.min(horizon, this.#programs.ended[node]! + this.#deviationMax);
    }
    return horizon;
  }

  /** Whether the constraints and the limit on deviation allow the node to be placed now. */
  #isFree(node: number, horizon: number): boolean {
    return this.#predecessorsLeft[node] === 0 && this.#programs.begun[node]! <= horizon;
  }

  /** Whether the node reads nothing, or reads the value that its key holds now. */
  #fits(node: number): boolean {
    const from = this.#programs.from[node]!;
    return from === NONE || from === this.#currentValue[this.#programs.key[node]!];
  }

  /** Places reads until no program's next operation is a read that can be placed. */
  #placeReads(): void {
    const { start, to } = this.#programs;
    let hasPlaced = true;
    while (hasPlaced) {
      hasPlaced = false;
      const horizon = this.#horizon();
      for (const p of this.#nextNode.keys()) {
        for (let node = this.#nextNode[p]!; node < start[p + 1]!; node = this.#nextNode[p]!) {
          if (to[node] !== NONE || !this.#isFree(node, horizon) || !this.#fits(node)) break;
          this.#place(node);
          hasPlaced = true;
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
    for (const [p, node] of this.#nextNode.entries()) {
      if (node === start[p + 1]) continue;
      const valueRead = from[node]!;
      if (!this.#fits(node)) {
        if (required[node] === 1 && this.#writersLeft[valueRead] === 0) return [];
        continue;
      }
      if (to[node] === NONE || !this.#isFree(node, horizon)) continue;

      const currentValue = this.#currentValue[key[node]!]!;
      const ownReads = valueRead === currentValue && required[node] === 1 ? 1 : 0;
      const isStillNeeded = this.#readersLeft[currentValue]! - ownReads > 0;
      const isLostForever = to[node] !== currentValue && this.#writersLeft[currentValue] === 0;
      if (isStillNeeded && isLostForever) continue;
      found.push(node);
    }
    return found.sort((a, b) => ended[a]! - ended[b]! || a - b);
  }

  #place(node: number): void {
    this.#order.push(node);
    this.#replacedValues.push(this.#currentValue[this.#programs.key[node]!]!);
    const to = this.#programs.to[node]!;
    if (to !== NONE) this.#currentValue[this.#programs.key[node]!] = to;
    this.#nextNode[this.#programs.program[node]!] = node + 1;
    this.#updateCounts(node, -1);
  }

  #takeBack(): void {
    const node = this.#order.pop() ?? NONE;
    this.#currentValue[this.#programs.key[node]!] = this.#replacedValues.pop() ?? NONE;
    this.#nextNode[this.#programs.program[node]!] = node;
    this.#updateCounts(node, 1);
  }

  /**
   * Updates the counts of unplaced nodes: by -1 if the node is placed, by 1 if it is taken back.
   */
  #updateCounts(node: number, by: 1 | -1): void {
    const { from, to, required } = this.#programs;
    const valueRead = from[node]!;
    const written = to[node]!;
    if (written !== NONE) this.#writersLeft[written] = this.#writersLeft[written]! + by;
    if (required[node] === 1) {
      this.#requiredLeft += by;
      if (valueRead !== NONE) this.#readersLeft[valueRead] = this.#readersLeft[valueRead]! + by;
    }
    for (let i = this.#outgoingStart[node]!; i < this.#outgoingStart[node + 1]!; i++) {
      const next = this.#edges.to[this.#outgoingEdges[i]!]!;
      this.#predecessorsLeft[next] = this.#predecessorsLeft[next]! + by;
    }
  }
}

/** Encodes each number as two characters. */
const encodeAsText = (numbers: Int32Array): string => {
  let text = "";
  for (const number of numbers) text += String.fromCharCode(number & 0xffff, number >>> 16);
  return text;
};
