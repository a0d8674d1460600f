/**
 * Runs several searches in turn, because each is exponential on some histories that another one
 * finds easy:
 * - `backtracking.ts` lets operations take effect early. It is the cheapest per step, and starts
 *   first for objects.
 * - `search.ts` lets them take effect late, and merges more states. It starts first for registers.
 * - If operations have an unknown outcome, `search.ts` again, with these taking effect any number
 *   of times. That accepts more histories, so only its "invalid" counts, but it has much less to
 *   remember.
 * - `search.ts` once more, with such operations taking effect before their clients gave up, or
 *   never, as most of them do. That accepts fewer histories, so only its "valid" counts. It helps
 *   because the other searches keep trying every subset of the operations that never took effect.
 */

import { minBy, sumBy } from "es-toolkit";
import { RegisterAutomaton } from "./automaton.js";
import { Backtracking } from "./backtracking.js";
import { Levels, type SearchInput } from "./levels.js";
import { type Answer, NUMBERS_MAX, Search, type Searcher } from "./search.js";

/** One of the searches. It is created when it has its first turn. */
interface Member {
  readonly create: () => Searcher;
  /** Which of its answers count. */
  readonly proves: "valid" | "invalid" | "both";
  /** The search waits until the others have used about this many steps. */
  readonly delay: number;
  /** After their delays, the searches get steps in proportion to their shares. */
  readonly share: number;
  search?: Searcher;
}

/** The longest turn of one search. */
const TURN_STEPS = 10_000;
/** The first turn is short, and each later one about doubles the steps, up to `TURN_STEPS`. */
const FIRST_TURN_STEPS = 100;
/** Steps per operation before the second kind of search starts. Most histories need fewer. */
const HEAD_START = 50;
/**
 * The same before the search without late effects starts. Backtracking places each operation in
 * about that time, with a small part of the memory.
 */
const TIMELY_HEAD_START = 2;
/**
 * A search may take this share of the memory that the others leave. The rest lets the others go on
 * when it is exhausted, and leaves room for garbage.
 */
const MEMORY_SHARE = 0.7;

export class Portfolio {
  answer: Answer = "unknown";
  steps = 0;
  reached = 0;
  /** The operation that no order has passed so far, and a state in which an order ends there. */
  stuck: { readonly position: number; readonly state: unknown } | null = null;
  readonly #input: SearchInput;
  readonly #numbersMax: number;
  #members: readonly Member[];
  /** The weight of the searches that have ended. The garbage collector may free it much later. */
  #endedWeight = 0;

  /** `numbersMax` is the memory for all searches together, in units of 4 bytes. */
  constructor(input: SearchInput, numbersMax = NUMBERS_MAX) {
    this.#input = input;
    this.#numbersMax = numbersMax;

    // The two late searches of the whole input share their levels.
    let levels: Levels | undefined;
    const createLate = (unlimited: boolean) => () => {
      levels ??= new Levels(input);
      return new Search(input, { unlimited, levels });
    };

    const headStart = HEAD_START * input.start.length;
    const isRegister = input.automaton instanceof RegisterAutomaton;
    const earlyDelay = isRegister ? headStart : 0;
    const lateDelay = isRegister ? 0 : headStart;

    const members: Member[] = [
      { create: createLate(false), proves: "both", delay: lateDelay, share: 1 },
    ];
    if (Array.from(input.end).includes(Number.POSITIVE_INFINITY)) {
      members.push({ create: createLate(true), proves: "invalid", delay: lateDelay, share: 1 });
    }
    members.push({
      create: () => new Backtracking(input),
      proves: "both",
      delay: earlyDelay,
      share: 2,
    });

    const timely = forbidLateEffects(input);
    if (timely !== null) {
      const delay = isRegister ? 0 : TIMELY_HEAD_START * input.start.length;
      members.push({ create: () => new Search(timely), proves: "valid", delay, share: 1 });
    }
    this.#members = members;
  }

  /** The memory of all searches and their states, in units of 4 bytes. */
  get weight(): number {
    const ofSearches = sumBy(this.#members, ({ search }) => search?.weight ?? 0);
    return ofSearches + this.#endedWeight + this.#input.automaton.weight;
  }

  /** Whether all exact searches ran out of memory. */
  get exhausted(): boolean {
    return !this.#members.some(({ proves }) => proves === "both");
  }

  /**
   * Continues until the answer is known or about `stepsMax` further steps are used.
   * @throws ModelError if a user's model is at fault
   */
  run(stepsMax: number): Answer {
    const until = this.steps + stepsMax;
    // The member with the lowest value has the next turn.
    const turnOf = ({ delay, share, search }: Member): number =>
      delay + (search?.steps ?? 0) / share;

    while (this.answer === "unknown" && !this.exhausted && this.steps < until) {
      const member = minBy(this.#members, turnOf)!;
      const stepsBefore = member.search?.steps ?? 0;
      member.search ??= member.create();
      const { search } = member;
      const weightOfOthers = this.weight - search.weight - this.#input.automaton.weight;
      const answer = search.run(
        Math.min(TURN_STEPS, until - this.steps, FIRST_TURN_STEPS + stepsBefore),
        MEMORY_SHARE * (this.#numbersMax - weightOfOthers),
      );
      this.steps += search.steps - stepsBefore;

      const isFurther = member.proves !== "invalid" && search.reached > this.reached;
      if (isFurther) this.reached = search.reached;
      if (member.proves === "both" || member.proves === answer) this.answer = answer;
      if (isFurther || this.answer === "invalid") {
        this.stuck = {
          position: search.stuckAt,
          state: this.#input.automaton.stateOf(search.stuckState),
        };
      }

      if (answer !== "unknown" || search.exhausted) {
        this.#members = this.#members.filter((one) => one !== member);
        this.#endedWeight += search.weight;
      }
    }

    this.#input.automaton.verify?.();
    return this.answer;
  }
}

/**
 * Returns the same input, except that operations with an unknown outcome must take effect before
 * their clients gave up, or never. Any order of the result is also an order of `input`. Returns
 * null if the restriction changes nothing.
 */
export function forbidLateEffects(input: SearchInput): SearchInput | null {
  const { end, recordedEnd = end } = input;
  const isOptional = (position: number): boolean => recordedEnd[position] !== end[position];
  return Array.from(end).some((_, position) => isOptional(position))
    ? { ...input, end: recordedEnd, isOptional }
    : null;
}
