/**
 * Checks one register: immediately if its values are distinct or an operation contradicts itself,
 * otherwise by search.
 */

import type { RemainingSteps } from "../base/minimize.js";
import { explainRegister } from "../counterexample/explain.js";
import { Shrinker } from "../counterexample/shrink.js";
import { RegisterAutomaton } from "./automaton.js";
import type { Counterexample } from "./details.js";
import { checkDistinct } from "./distinct.js";
import { KeyCheck } from "./key-check.js";
import type { SearchInput } from "./levels.js";
import { findsOrder } from "./order.js";
import { markRelevant, NONE, type RegisterHistory } from "./register-history.js";
import { findContradictingReads, findImpossibleAfterReads, Sources } from "./sources.js";

export class RegisterKey extends KeyCheck {
  readonly key: string | null;
  readonly operations: number;
  /** Most keys are valid at once, and their histories are never needed again. So none is kept. */
  readonly #load: () => RegisterHistory;
  /** The contradicting operations, if they were found without a search. */
  #clash: readonly number[] = [];
  /**
   * For each operation of the search, which has only the relevant ones, its position in the history.
   */
  #positions: readonly number[] = [];

  constructor(load: () => RegisterHistory) {
    super();
    const history = load();
    this.key = history.key;
    this.operations = history.from.length;
    this.#load = load;
    this.#decideWithoutSearch(history);
    this.isOpen = this.answer === "unknown";
  }

  explain(budget: RemainingSteps): Counterexample {
    const history = this.#load();
    const shrinker = new Shrinker(history, budget);
    const stuckAt = this.#positions[this.stuckAt];
    const smallest =
      stuckAt === undefined ? shrinker.smallestOf(this.#clash) : shrinker.smallestEndingAt(stuckAt);
    return explainRegister(history, smallest);
  }

  /** The checks that need no search, the fastest first. */
  #decideWithoutSearch(history: RegisterHistory): void {
    if (findsOrder(history)) {
      this.answer = "valid";
      return;
    }

    const answer = checkDistinct(history);
    if (answer.kind !== "declined") this.answer = answer.kind;
    if (answer.kind === "valid") return;

    // If a single operation is impossible, that is the shortest explanation, whichever check found
    // the violation.
    const impossible = new Sources(history).impossible();
    if (impossible.length > 0) this.#clash = impossible;
    else if (answer.kind === "invalid") this.#clash = answer.positions;
    else this.#clash = findImpossibleAfterReads(history);

    if (this.#clash.length === 0) this.#clash = findContradictingReads(history);
    if (this.#clash.length > 0) this.answer = "invalid";
  }

  protected createInput(): SearchInput {
    const history = this.#load();
    const { from, to, start, end } = history;
    const keep = markRelevant(history);
    const positions: number[] = [];
    for (let i = 0; i < keep.length; i++) if (keep[i] === 1) positions.push(i);
    this.#positions = positions;

    const automaton = new RegisterAutomaton(
      positions.map((i) => from[i]!),
      positions.map((i) => to[i]!),
    );
    return {
      automaton,
      start: positions.map((i) => start[i]!),
      end: positions.map((i) => end[i]!),
      seenUntil: seenUntil(history, positions, automaton),
    };
  }
}

/**
 * For each class, the last index at which its value can still be observed. A crashed cas may never
 * have taken effect, so it counts as an observer only while its own value can still be observed.
 */
function seenUntil(
  { from, to, end, valueCount }: RegisterHistory,
  positions: readonly number[],
  automaton: RegisterAutomaton,
): Float64Array {
  const byValue = new Float64Array(valueCount).fill(Number.NEGATIVE_INFINITY);
  for (const i of positions) {
    const readValue = from[i]!;
    const until = end[i]!;
    if (readValue !== NONE && until !== Number.POSITIVE_INFINITY) {
      byValue[readValue] = Math.max(byValue[readValue]!, until);
    }
  }

  // A crashed cas observes the value that it replaces for as long as its own value is observed.
  // Such operations can form chains, so this repeats until nothing changes.
  const crashed = positions.filter((i) => from[i] !== NONE && end[i] === Number.POSITIVE_INFINITY);
  for (let changed = true; changed; ) {
    changed = false;
    for (const i of crashed) {
      const readValue = from[i]!;
      const writtenValue = to[i]!;
      if (byValue[writtenValue]! <= byValue[readValue]!) continue;
      byValue[readValue] = byValue[writtenValue]!;
      changed = true;
    }
  }

  const byClass = new Float64Array(automaton.effects.length);
  for (const [at, i] of positions.entries()) {
    byClass[automaton.classOf[at]!] = byValue[to[i]!] ?? Number.NEGATIVE_INFINITY;
  }
  return byClass;
}
