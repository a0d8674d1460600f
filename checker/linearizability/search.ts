/**
 * The general search: is there an order of the operations, each between its invocation and its
 * completion, that the model permits?
 *
 * It searches configurations (`configuration.ts`) depth-first, level by level (`levels.ts`), and
 * remembers what was tried at each level. Those two files define the terms *owed*, *optional*,
 * *crashed*, *blind* and *slot*. These reductions keep the search small without losing answers:
 * - *Just in time.* Decisions are made only when an operation completes that has not taken effect
 *   yet. Then some sequence of open operations that ends with it takes effect.
 * - *Immediate reads.* An open read that matches the state is placed immediately, because it
 *   changes nothing.
 * - *Interchangeable operations.* Among open operations of the same class, the one that completes
 *   first is used first. Any legal order stays legal if two of them are swapped. Crashed operations
 *   complete last, and are only counted.
 * - *Hidden writes.* When a blind operation takes effect, every other open blind operation could
 *   have preceded it unobserved. From then on these are optional, so two consecutive blind
 *   operations are never tried.
 * - *Unobservable values.* An optional or crashed operation is not tried if nobody can observe its
 *   value any more.
 * - *Dominance.* If one configuration can do everything that another one can, only the first is
 *   explored.
 *
 * Sound and complete. If the budget of steps runs out, the answer is "unknown", and the search can
 * be continued later. It is not recursive, so long histories do not exhaust the call stack.
 */

import { LOST, NO_STEP } from "./automaton.js";
import {
  Antichain,
  AVAILABLE,
  type Configuration,
  initialConfiguration,
  STATE,
  UNSEEN,
} from "./configuration.js";
import { clearBit, hasBit, type Level, Levels, type SearchInput } from "./levels.js";

export interface SearchOptions {
  /**
   * Lets every crashed operation take effect any number of times. This accepts more histories, so
   * "invalid" is still a proof but "valid" is not. It needs no counts of crashed operations, which
   * make hopeless searches long.
   */
  readonly unlimited?: boolean;
  /** Levels of the same input, created by another search. */
  readonly levels?: Levels;
}

export type Answer = "valid" | "invalid" | "unknown";

/** A search that can be interrupted and continued. */
export interface Searcher {
  readonly answer: Answer;
  readonly steps: number;
  /** Whether the memory ran out, so that continuing is pointless. */
  readonly exhausted: boolean;
  /** The position of the operation whose completion no order has passed. */
  readonly stuckAt: number;
  /** A state in which some order arrives at that completion. */
  readonly stuckState: number;
  /** Index of the completion up to which an order was found. */
  readonly reached: number;
  /** The memory that the search holds, without the states of the automaton, in units of 4 bytes. */
  readonly weight: number;
  /**
   * Continues until the answer is known or `stepsMax` further steps are used. The search is
   * exhausted once its weight and that of the automaton together exceed `numbersMax`.
   */
  run(stepsMax: number, numbersMax?: number): Answer;
}

/** What the search stores for a level. */
interface LevelMemory {
  /** The configurations that have reached the level. */
  readonly tried: Antichain;
  /** Those configurations that have not been expanded yet. */
  readonly waiting: Configuration[];
  /** The size of all this, in units of 4 bytes. */
  weight: number;
}

/** The slot of an operation with an unknown outcome, which has no bit of its own. */
const CRASHED = -1;
/** Memory limit of all searches of a key together, in units of 4 bytes: 1 GB. */
export const NUMBERS_MAX = 250_000_000;

/*
 * A step should take about the same time whatever it does. So work that grows with a size counts as
 * that size shifted to the right by one of these numbers of bits.
 */
const STATE_SIZE_SHIFT = 6;
const COPY_SIZE_SHIFT = 5;
const COMPARISON_SHIFT = 3;
/**
 * The memory that a configuration takes besides its numbers, in units of 4 bytes. V8 needs about
 * 200 bytes for a typed array and its buffer, and the rest is its place in the lists of its level.
 */
const CONFIGURATION_OVERHEAD = 80;
/** The unlimited search only helps the others, so its states get this part of the memory. */
const UNLIMITED_MEMORY_SHARE = 1 / 20;

export class Search implements Searcher {
  /** Number of steps so far: configurations created and compared. */
  steps = 0;
  answer: Answer = "unknown";
  exhausted = false;
  stuckState = 0;
  readonly #input: SearchInput;
  readonly #levels: Levels;
  readonly #unlimited: boolean;
  /** The position in a configuration at which the owed bits begin. */
  readonly #owedOffset: number;
  /** The position in a configuration at which the counts of used crashed operations begin. */
  readonly #usedOffset: number;
  readonly #memory: (LevelMemory | undefined)[] = [];
  /** The size of the stored configurations, in units of 4 bytes. */
  #configurationWeight = 0;
  /** The size of the states that this search has created, in units of 4 bytes. */
  #stateWeight = 0;
  /** The number of configurations that wait to be expanded. */
  #waitingCount = 0;
  /** The deepest level with a waiting configuration. */
  #top = -1;
  /** The deepest level that was ever reached. */
  #deepest = -1;
  /** The first level whose memory is kept. */
  #oldest = 0;

  constructor(input: SearchInput, options: SearchOptions = {}) {
    this.#input = input;
    this.#levels = options.levels ?? new Levels(input);
    this.#unlimited = options.unlimited ?? false;
    this.#owedOffset = AVAILABLE + this.#levels.words;
    this.#usedOffset = AVAILABLE + 2 * this.#levels.words;
    const counts = this.#unlimited ? 0 : this.#levels.crashedClasses.length;
    this.#advance(initialConfiguration({ words: this.#levels.words, counts }), 0);
  }

  get levels(): Levels {
    return this.#levels;
  }

  get stuckAt(): number {
    return this.#levels.positionAt(Math.max(0, this.#deepest));
  }

  get reached(): number {
    return this.#levels.count === 0 ? 0 : this.#levels.at(Math.max(0, this.#deepest)).end;
  }

  get weight(): number {
    return this.#configurationWeight + this.#levels.weight;
  }

  run(stepsMax: number, numbersMax = NUMBERS_MAX): Answer {
    const { automaton } = this.#input;
    const until = this.steps + stepsMax;
    while (this.answer === "unknown" && !this.exhausted && this.steps < until) {
      const configuration = this.#pop();
      const weightBefore = automaton.weight;
      if (configuration === null) this.answer = "invalid";
      else this.#expand(configuration, this.#top);

      // Creating large states takes time, so it counts as steps. In the unlimited search, states
      // can grow forever, and they use memory that all searches share.
      this.steps += (automaton.weight - weightBefore) >> STATE_SIZE_SHIFT;
      this.#stateWeight += automaton.weight - weightBefore;
      this.exhausted =
        this.weight + automaton.weight > numbersMax ||
        (this.#unlimited && this.#stateWeight > UNLIMITED_MEMORY_SHARE * NUMBERS_MAX);
    }
    return this.answer;
  }

  /** Takes the next configuration to expand, from the deepest level that has one. */
  #pop(): Configuration | null {
    while (this.#waitingCount > 0) {
      const memory = this.#memory[this.#top];
      const configuration = memory?.waiting.pop();
      if (memory === undefined || configuration === undefined) {
        this.#top--;
        continue;
      }

      this.#waitingCount--;
      if (this.#waitingCount === 0) this.#forgetBelow(this.#top);
      if (memory.tried.holds(configuration)) return configuration;
    }
    return null;
  }

  /** If nothing is waiting at earlier levels, what was tried there no longer matters. */
  #forgetBelow(level: number): void {
    for (; this.#oldest < level; this.#oldest++) {
      this.#configurationWeight -= this.#memory[this.#oldest]?.weight ?? 0;
      this.#memory[this.#oldest] = undefined;
    }
  }

  /**
   * Advances a configuration from the level `from` to the next level that needs a decision. The
   * configuration is changed in place, so it must not be used elsewhere.
   */
  #advance(configuration: Configuration, from: number): void {
    let current = configuration;
    for (let i = from; i < this.#levels.count; i++) {
      this.steps += 1 + (current.length >> COPY_SIZE_SHIFT);
      const level = this.#levels.at(i);
      this.#addInvoked(current, level);
      if (hasBit(current, level.slot, this.#owedOffset)) {
        this.#admit(current, i);
        return;
      }

      if (!level.isRead && hasBit(current, level.slot, AVAILABLE)) {
        // The operation is optional: it can complete without an effect, or take effect last.
        if (this.#canBeSeen(level.cls, level)) {
          this.#admit(current, i);
          current = current.slice();
        }
        clearBit(current, level.slot, AVAILABLE);
      }
    }
    this.answer = "valid";
  }

  /** Adds the operations that were invoked since the previous level. */
  #addInvoked(configuration: Configuration, level: Level): void {
    if (level.hasNew) {
      for (let word = 0; word < this.#levels.words; word++) {
        configuration[AVAILABLE + word] =
          configuration[AVAILABLE + word]! | level.newAvailable[word]!;
        configuration[this.#owedOffset + word] =
          configuration[this.#owedOffset + word]! | level.newOwed[word]!;
      }
      this.#satisfyReads(configuration, level);
    }

    for (let at = this.#usedOffset; at < configuration.length; at++) {
      // Nobody can observe this class any more, so the number of used operations no longer
      // distinguishes configurations.
      if (!this.#canBeSeen(this.#levels.crashedClasses[at - this.#usedOffset]!, level)) {
        configuration[at] = 0;
      }
    }
  }

  #canBeSeen(cls: number, level: Level): boolean {
    const { seenUntil } = this.#input;
    return seenUntil === undefined || seenUntil[cls]! >= level.end;
  }

  /** Places the open reads that match the state. Returns whether there were any. */
  #satisfyReads(configuration: Configuration, level: Level): boolean {
    const state = configuration[STATE]!;
    let hasPlacedRead = false;
    for (let i = 0; i < level.reads.length; i += 2) {
      const slot = level.reads[i]!;
      if (!hasBit(configuration, slot, this.#owedOffset)) continue;
      if (this.#input.automaton.next(state, level.reads[i + 1]!) === NO_STEP) continue;
      clearBit(configuration, slot, this.#owedOffset);
      hasPlacedRead = true;
    }
    return hasPlacedRead;
  }

  /** Lets a configuration wait at level `i`, unless one that dominates it was tried there. */
  #admit(configuration: Configuration, i: number): void {
    let memory = this.#memory[i];
    if (memory === undefined) {
      memory = { tried: new Antichain(this.#levels.words), waiting: [], weight: 0 };
      this.#memory[i] = memory;
    }

    const comparisonsBefore = memory.tried.comparisons;
    const added = memory.tried.add(configuration);
    this.steps += (memory.tried.comparisons - comparisonsBefore) >> COMPARISON_SHIFT;
    if (i > this.#deepest) {
      this.#deepest = i;
      this.stuckState = configuration[STATE]!;
    }
    if (!added) return;

    memory.waiting.push(configuration);
    this.#waitingCount++;
    const weight = configuration.length + CONFIGURATION_OVERHEAD;
    memory.weight += weight;
    this.#configurationWeight += weight;
    this.#top = Math.max(this.#top, i);
  }

  /**
   * Tries every operation that can come next. The most promising one is pushed last, so that it is
   * explored first.
   */
  #expand(configuration: Configuration, i: number): void {
    const level = this.#levels.at(i);
    this.steps += level.crashed.length >> COPY_SIZE_SHIFT;
    this.#tryCrashed(configuration, i, level);

    for (const { cls, slots } of level.open) {
      let isFirstOptional = true;
      for (const slot of slots) {
        if (!hasBit(configuration, slot, AVAILABLE)) continue;
        if (hasBit(configuration, slot, this.#owedOffset)) {
          this.#tryOperation(configuration, i, { cls, slot });
          break;
        }
        // Of the optional operations of a class, only the first to complete is tried. An owed one
        // that completes later is tried as well, because using it also fulfils an obligation.
        if (isFirstOptional) this.#tryOperation(configuration, i, { cls, slot });
        isFirstOptional = false;
      }
    }
  }

  #tryCrashed(configuration: Configuration, i: number, level: Level): void {
    for (const [crashedIndex, cls] of this.#levels.crashedClasses.entries()) {
      const invoked = level.crashed[crashedIndex]!;
      if (invoked === 0 || !this.#canBeSeen(cls, level)) continue;
      if (!this.#unlimited && configuration[this.#usedOffset + crashedIndex]! >= invoked) continue;

      // An operation that completes is used before one that never does.
      const openOfClass = level.open.find((open) => open.cls === cls);
      if (openOfClass?.slots.some((slot) => hasBit(configuration, slot, AVAILABLE))) continue;
      this.#tryOperation(configuration, i, { cls, slot: CRASHED, crashedIndex });
    }
  }

  /** Lets the chosen operation take effect, unless one of the reductions rules that out. */
  #tryOperation(
    configuration: Configuration,
    i: number,
    chosen: { cls: number; slot: number; crashedIndex?: number },
  ): void {
    const { automaton } = this.#input;
    const level = this.#levels.at(i);
    const { cls, slot, crashedIndex } = chosen;
    const isBlind = automaton.effects[cls] === "blind";
    const isCompleting = slot === level.slot;
    if (isBlind && configuration[UNSEEN] === 1) return;
    if (isBlind && !isCompleting && !this.#canBeSeen(cls, level)) return;

    const state = automaton.next(configuration[STATE]!, cls);
    if (state === NO_STEP) return;
    const isUseless = state === LOST || (!isBlind && state === configuration[STATE]);
    if (slot === CRASHED && isUseless) return;
    this.steps += 1 + (configuration.length >> COPY_SIZE_SHIFT);
    if (!isCompleting && this.#isHopeless(state, level)) return;

    const child = configuration.slice();
    child[STATE] = state;
    if (slot !== CRASHED) {
      clearBit(child, slot, AVAILABLE);
      clearBit(child, slot, this.#owedOffset);
    } else if (!this.#unlimited && crashedIndex !== undefined) {
      child[this.#usedOffset + crashedIndex] = child[this.#usedOffset + crashedIndex]! + 1;
    }

    // The other open blind operations may have come just before this one, so they become optional.
    if (isBlind) {
      for (let word = 0; word < this.#levels.words; word++) {
        child[this.#owedOffset + word] = child[this.#owedOffset + word]! & ~level.blind[word]!;
      }
    }

    const isSeen = this.#satisfyReads(child, level);
    child[UNSEEN] = 0;
    const isCompletionPassed =
      isCompleting || (level.isRead && !hasBit(child, level.slot, this.#owedOffset));
    if (isCompletionPassed) {
      this.#advance(child, i + 1);
      return;
    }

    // A blind operation that no read has seen is of use only to an update that follows it.
    if (isBlind && !isSeen) {
      if (!this.#hasUpdate(child, level)) return;
      child[UNSEEN] = 1;
    }
    this.#admit(child, i);
  }

  #isHopeless(state: number, level: Level): boolean {
    const { pruner = null, automaton } = this.#input;
    return pruner !== null && !pruner.allows(automaton.stateOf(state), level.position, level.end);
  }

  /** Whether some operation that is not blind can come next. */
  #hasUpdate(configuration: Configuration, level: Level): boolean {
    const { automaton } = this.#input;
    const state = configuration[STATE]!;
    const fits = (cls: number): boolean =>
      automaton.effects[cls] === "update" && automaton.next(state, cls) !== NO_STEP;
    for (const { cls, slots } of level.open) {
      if (fits(cls) && slots.some((slot) => hasBit(configuration, slot, AVAILABLE))) return true;
    }
    return this.#levels.crashedClasses.some(
      (cls, crashedIndex) =>
        fits(cls) &&
        (this.#unlimited ? 0 : configuration[this.#usedOffset + crashedIndex]!) <
          level.crashed[crashedIndex]!,
    );
  }
}
