/**
 * The moments at which the search makes decisions: one *level* for each completion of an operation
 * with a known outcome.
 *
 * Just-in-time linearization (Lowe, "Testing for linearizability", 2017): an operation takes effect
 * only when it is about to complete, together with those that must precede it. So nothing is
 * decided between two completions. The open operations of a level are the same for all
 * configurations, and are stored here once.
 *
 * An operation is *crashed* if its outcome is unknown, and *blind* if it overwrites the state
 * without reading it. Every other open operation has a *slot*, the number of its bit in a
 * configuration. Slot s is the bit `s & 31` of the word `s >> 5`. `configuration.ts` explains
 * *owed* and *available*.
 */

import type { Automaton } from "./automaton.js";
import type { Pruner } from "./pruner.js";

/** What a search needs to know about the operations, which are in order of invocation. */
export interface SearchInput {
  readonly automaton: Automaton;
  /** The event index of each invocation. */
  readonly start: ArrayLike<number>;
  /** The event index of each completion; infinite if the outcome is unknown. */
  readonly end: ArrayLike<number>;
  /**
   * Like `end`, except that an operation of unknown outcome has the event at which its client gave
   * up, if there is one. Absent if these events are not known.
   */
  readonly recordedEnd?: ArrayLike<number>;
  /** Whether an operation may also complete without an effect. By default, no operation may. */
  readonly isOptional?: (position: number) => boolean;
  /**
   * For each class, the event after which no completing operation can observe its effect. Absent if
   * that is not known.
   */
  readonly seenUntil?: ArrayLike<number>;
  /** Rejects states that lead nowhere. Without a pruner, the search does not look ahead. */
  readonly pruner?: Pruner | null;
  /**
   * Looks ahead for `backtracking.ts`. False is a proof that no order continues with this operation
   * after the placed ones, which include all that completed before the event `now`.
   */
  readonly mayComeNext?: (position: number, isPlaced: Uint8Array, now: number) => boolean;
}

/**
 * The open operations at one completion. It uses plain arrays, because it has many with a few
 * numbers each, and creating small typed arrays is slow. They are made by `map` or `slice`, because
 * `push` would reserve room for 17 members.
 */
export interface Level {
  /** The position of the operation that completes here. */
  readonly position: number;
  /** The class of that operation. */
  readonly cls: number;
  /** The slot of that operation. */
  readonly slot: number;
  /** The event index of the completion. */
  readonly end: number;
  readonly isRead: boolean;
  /** The bits of the operations invoked since the previous level that must take effect. */
  readonly newOwed: readonly number[];
  /** The bits of the operations invoked since the previous level that are not reads. */
  readonly newAvailable: readonly number[];
  /** Whether any operation was invoked since the previous level. */
  readonly hasNew: boolean;
  /** Bits of the open blind operations. */
  readonly blind: readonly number[];
  /** Open reads: slot, class, slot, class, ... */
  readonly reads: readonly number[];
  /** Open operations that are not reads, by class, the earliest completion first. */
  readonly open: readonly { readonly cls: number; readonly slots: readonly number[] }[];
  /** For each class in `crashedClasses`, the number of its crashed operations invoked so far. */
  readonly crashed: readonly number[];
}

/** Each open operation has a slot, which is the number of its bit in a configuration. */
interface Slots {
  readonly byPosition: Map<number, number>;
  readonly free: number[];
}

/** Creates levels in order, when the search reaches them. */
export class Levels {
  readonly count: number;
  /** The number of 32-bit words that hold one bit for each slot. */
  readonly words: number;
  /** The classes of crashed operations that can change the state. */
  readonly crashedClasses: readonly number[];
  readonly #input: SearchInput;
  readonly #levels: Level[] = [];
  /** Positions of operations with a known outcome, by completion. */
  readonly #byEnd: number[];
  /** The index of each class in `crashedClasses`. */
  readonly #crashedIndex = new Map<number, number>();
  readonly #slots: Slots = { byPosition: new Map(), free: [] };
  readonly #reads: { slot: number; cls: number }[] = [];
  /** Open positions of each class, the earliest completion first. */
  readonly #open = new Map<number, number[]>();
  readonly #blind: number[];
  #crashed: number[];
  #nextToInvoke = 0;
  /** Approximate size of all levels, in units of 4 bytes. */
  weight = 0;

  constructor(input: SearchInput) {
    this.#input = input;
    const { automaton, end } = input;

    const byEnd: number[] = [];
    for (let i = 0; i < automaton.classOf.length; i++) {
      const cls = automaton.classOf[i]!;
      if (end[i] !== Number.POSITIVE_INFINITY) byEnd.push(i);
      else if (automaton.effects[cls] !== "read" && !this.#crashedIndex.has(cls)) {
        this.#crashedIndex.set(cls, this.#crashedIndex.size);
      }
    }
    this.#byEnd = byEnd.sort((a, b) => end[a]! - end[b]!);
    this.count = byEnd.length;
    this.crashedClasses = [...this.#crashedIndex.keys()];

    const widest = countMaxOpen(input, byEnd);
    this.words = Math.max(1, Math.ceil(widest / 32));
    for (let slot = widest - 1; slot >= 0; slot--) this.#slots.free.push(slot);
    this.#blind = zeros(this.words);
    this.#crashed = zeros(this.crashedClasses.length);
  }

  /** Returns level `i`, which must exist already or be the next one. */
  at(i: number): Level {
    const known = this.#levels[i];
    if (known !== undefined) return known;
    const level = this.#make(this.#byEnd[i]!);
    this.#levels.push(level);
    return level;
  }

  /** Position of the operation that completes at level `i`. */
  positionAt(i: number): number {
    return this.#byEnd[i]!;
  }

  #make(position: number): Level {
    const { automaton, start, end } = this.#input;
    const previous = this.#levels.at(-1);
    if (previous !== undefined) this.#close(previous);

    const newOwed = zeros(this.words);
    const newAvailable = zeros(this.words);
    const moment = end[position]!;
    const firstNew = this.#nextToInvoke;
    while (this.#nextToInvoke < automaton.classOf.length && start[this.#nextToInvoke]! < moment) {
      this.#invoke(this.#nextToInvoke, newOwed, newAvailable);
      this.#nextToInvoke++;
    }

    const cls = automaton.classOf[position]!;
    // The figures estimate the memory of a level, of its arrays, and of each open read and class.
    this.weight += 100 + 4 * this.words + 2 * this.#reads.length + 24 * this.#open.size;
    return {
      position,
      cls,
      slot: this.#slots.byPosition.get(position) ?? 0,
      end: moment,
      isRead: automaton.effects[cls] === "read",
      newOwed,
      newAvailable,
      hasNew: this.#nextToInvoke > firstNew,
      blind: this.#blind.slice(),
      reads: this.#openReads(),
      open: this.#openByClass(),
      crashed: this.#crashed,
    };
  }

  #openReads(): number[] {
    const reads: number[] = [];
    for (const { slot, cls } of this.#reads) reads.push(slot, cls);
    return reads.slice();
  }

  #openByClass(): Level["open"] {
    const open: Level["open"][number][] = [];
    for (const [cls, positions] of this.#open) {
      open.push({ cls, slots: positions.map((at) => this.#slots.byPosition.get(at)!) });
    }
    return open.slice();
  }

  /** Opens an operation, and sets its bits in the level that is being made. */
  #invoke(position: number, newOwed: number[], newAvailable: number[]): void {
    const { automaton, end } = this.#input;
    const cls = automaton.classOf[position]!;
    const effect = automaton.effects[cls];

    if (end[position] === Number.POSITIVE_INFINITY) {
      const place = this.#crashedIndex.get(cls);
      if (place === undefined) return;

      // Levels share the array as long as no operation crashes.
      this.#crashed = this.#crashed.slice();
      this.weight += 2 * this.#crashed.length;
      this.#crashed[place] = this.#crashed[place]! + 1;
      return;
    }

    const slot = this.#slots.free.pop() ?? 0;
    this.#slots.byPosition.set(position, slot);
    if (this.#input.isOptional?.(position) !== true) setBit(newOwed, slot);
    if (effect === "read") {
      this.#reads.push({ slot, cls });
      return;
    }

    setBit(newAvailable, slot);
    if (effect === "blind") setBit(this.#blind, slot);
    const peers = this.#open.get(cls);
    if (peers === undefined) {
      this.#open.set(cls, [position]);
    } else {
      const firstLater = peers.findIndex((peer) => end[peer]! > end[position]!);
      peers.splice(firstLater === -1 ? peers.length : firstLater, 0, position);
    }
  }

  /** Frees the slot of the operation that completed. */
  #close({ position, cls, slot, isRead }: Level): void {
    this.#slots.byPosition.delete(position);
    this.#slots.free.push(slot);
    this.#blind[slot >> 5] = this.#blind[slot >> 5]! & ~(1 << (slot & 31));

    if (isRead) {
      const at = this.#reads.findIndex((read) => read.slot === slot);
      this.#reads.splice(at, 1);
      return;
    }

    const peers = this.#open.get(cls) ?? [];
    peers.splice(peers.indexOf(position), 1);
    if (peers.length === 0) this.#open.delete(cls);
  }
}

/** Maximum number of concurrent operations with a known outcome. */
function countMaxOpen({ automaton, start, end }: SearchInput, byEnd: readonly number[]): number {
  let open = 0;
  let widest = 0;
  let ended = 0;
  for (let i = 0; i < automaton.classOf.length; i++) {
    if (end[i] === Number.POSITIVE_INFINITY) continue;
    for (; ended < byEnd.length && end[byEnd[ended]!]! < start[i]!; ended++) open--;
    widest = Math.max(widest, ++open);
  }
  return widest;
}

export const hasBit = (words: Int32Array, slot: number, offset = 0): boolean =>
  (words[offset + (slot >> 5)]! & (1 << (slot & 31))) !== 0;

export function clearBit(words: Int32Array, slot: number, offset = 0): void {
  words[offset + (slot >> 5)] = words[offset + (slot >> 5)]! & ~(1 << (slot & 31));
}

function setBit(words: number[], slot: number): void {
  words[slot >> 5] = words[slot >> 5]! | (1 << (slot & 31));
}

function zeros(count: number): number[] {
  const words: number[] = [];
  for (let i = 0; i < count; i++) words.push(0);
  return words.slice();
}
