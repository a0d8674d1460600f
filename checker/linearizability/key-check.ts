/** The check of one independent part of an object, usually a key. */

import type { RemainingSteps } from "../base/minimize.js";
import type { History } from "../history/operation.js";
import { Backtracking } from "./backtracking.js";
import type { Counterexample } from "./details.js";
import type { SearchInput } from "./levels.js";
import { Portfolio } from "./portfolio.js";
import { type Answer, NUMBERS_MAX } from "./search.js";

export abstract class KeyCheck {
  abstract readonly key: string | null;
  /** Number of relevant operations. */
  abstract readonly operations: number;
  answer: Answer = "unknown";
  /** Search steps so far. */
  steps = 0;
  /** Whether further search steps can change the answer. */
  isOpen = true;
  /** The event up to which an order was found. Meaningful while the answer is unknown. */
  reached = 0;
  /** The position of the operation that no order has passed, or -1 if no search has found one. */
  protected stuckAt = -1;
  /** One of the states in which the search arrived at that operation. */
  protected stuckState: unknown;
  #search: Portfolio | null = null;

  /** The memory that the search leaves for another one beside it, in units of 4 bytes. */
  protected get numbersLeft(): number {
    return NUMBERS_MAX - (this.#search?.weight ?? 0);
  }

  protected abstract createInput(): SearchInput;

  /**
   * Returns a part of the history that is illegal by itself. The part is minimal unless the budget
   * runs out. Call this only if the answer is "invalid".
   */
  abstract explain(budget: RemainingSteps, history: History): Counterexample;

  /**
   * Continues the search for about `stepsMax` steps.
   * @throws ModelError if a user's model is at fault
   */
  search(stepsMax: number): void {
    this.#search ??= new Portfolio(this.createInput());
    const search = this.#search;
    const before = search.steps;
    this.answer = search.run(stepsMax);
    this.steps += search.steps - before;
    this.reached = search.reached;
    if (search.stuck !== null) {
      this.stuckAt = search.stuck.position;
      this.stuckState = search.stuck.state;
    }

    // A search that has ended is dropped, which frees its large tables.
    this.isOpen = this.answer === "unknown" && !search.exhausted;
    if (!this.isOpen) this.#search = null;
  }

  get result(): KeyResult {
    const { key, operations, answer, steps, reached, isOpen } = this;
    const isOutOfMemory = answer === "unknown" && !isOpen;
    return { key, operations, answer, steps, reached, isOutOfMemory, counterexample: null };
  }

  /** The invocations of a valid key in a legal order; null if none is found in `stepsMax` steps. */
  findOrder(stepsMax: number): number[] | null {
    const input = this.createInput();
    const search = new Backtracking(input);
    return search.run(stepsMax) === "valid" ? search.order.map((i) => input.start[i]!) : null;
  }
}

/** The result of checking one key, as plain data. */
export interface KeyResult {
  readonly key: string | null;
  readonly operations: number;
  readonly answer: Answer;
  readonly steps: number;
  readonly reached: number;
  /** Whether the answer is unknown because the memory ran out. More steps would not help then. */
  readonly isOutOfMemory: boolean;
  /** A legal order. Only valid keys have one, and only if it was requested. */
  readonly order?: readonly number[] | null;
  /** Only invalid keys have a counterexample, and only if it was requested. */
  readonly counterexample: Counterexample | null;
}
