/**
 * An automaton for a key whose value is a string (`isText`). Its states are the prefixes of the
 * strings that gets returned, as a trie. All other strings are one state, LOST, because no get can
 * follow them until the next put.
 */

import { Ints } from "../history/growable.js";
import type { Operation } from "../history/operation.js";
import { isGet, isPut, textOf } from "../model/kv.js";
import type { OperationEffect } from "../model/model.js";
import { type Automaton, LOST, NO_STEP } from "./automaton.js";

/** The state of the empty string, which stands for the missing key. */
const ROOT = 0;
/** Marks a missing child or sibling. It can share the root's number, since the root is neither. */
const NO_NODE = 0;

export class TextAutomaton implements Automaton {
  readonly classOf: Int32Array;
  readonly effects: OperationEffect[] = [];
  readonly weight = 0;
  /** For each class, the text that it reads, writes or appends. */
  readonly #texts: string[] = [];
  /** For each class of gets or puts, the state of its text. Appends have LOST here. */
  readonly #states: number[] = [];
  /** For each state, the last character of its string. */
  readonly #character = new Ints();
  /** For each state, the length of its string. */
  readonly #length = new Ints();
  /** For each state, the index of a goal that begins with its string. */
  readonly #goal = new Ints();
  /** The children of a state form a list, which begins at `#child` and follows `#sibling`. */
  readonly #child = new Ints();
  readonly #sibling = new Ints();
  readonly #goals: readonly string[];

  /** The results of `gets` are the goals: the strings whose prefixes become states. */
  constructor(operations: readonly Operation[], gets: readonly Operation[] = operations) {
    this.#goals = [...new Set(gets.filter(isGet).map(textOf))];
    this.#addState(0, 0, 0);
    for (const goal of this.#goals.keys()) this.#insert(goal);

    const ids = {
      read: new Map<string, number>(),
      blind: new Map<string, number>(),
      update: new Map<string, number>(),
    };
    this.classOf = Int32Array.from(operations, (op) => {
      let effect: "read" | "blind" | "update" = "update";
      if (isGet(op)) effect = "read";
      else if (isPut(op)) effect = "blind";

      const text = textOf(op);
      const known = ids[effect].get(text);
      if (known !== undefined) return known;

      ids[effect].set(text, this.#texts.length);
      this.effects.push(effect);
      this.#states.push(effect === "update" ? LOST : this.#follow(ROOT, text));
      return this.#texts.push(text) - 1;
    });
  }

  next(state: number, cls: number): number {
    const effect = this.effects[cls];
    if (effect === "update") return state === LOST ? LOST : this.#follow(state, this.#texts[cls]!);
    if (effect === "blind") return this.#states[cls]!;
    return state !== LOST && state === this.#states[cls] ? state : NO_STEP;
  }

  /** The string of a state. It is undefined for LOST, and null for the missing key. */
  stateOf(state: number): string | null | undefined {
    if (state <= ROOT) return state === LOST ? undefined : null;
    return this.#goals[this.#goal.buffer[state]!]!.slice(0, this.#length.buffer[state]);
  }

  /** The state after `text` is appended in the state `from`; LOST if no goal begins that way. */
  #follow(from: number, text: string): number {
    let state = from;
    for (let at = 0; at < text.length; at++) {
      state = this.#findChild(state, text.charCodeAt(at));
      if (state === NO_NODE) return LOST;
    }
    return state;
  }

  #findChild(state: number, character: number): number {
    let child = this.#child.buffer[state]!;
    while (child !== NO_NODE && this.#character.buffer[child] !== character) {
      child = this.#sibling.buffer[child]!;
    }
    return child;
  }

  #insert(goal: number): void {
    const text = this.#goals[goal]!;
    for (let state = ROOT, at = 0; at < text.length; at++) {
      let child = this.#findChild(state, text.charCodeAt(at));
      if (child === NO_NODE) {
        child = this.#addState(text.charCodeAt(at), at + 1, goal);
        this.#sibling.buffer[child] = this.#child.buffer[state]!;
        this.#child.buffer[state] = child;
      }
      state = child;
    }
  }

  #addState(character: number, length: number, goal: number): number {
    this.#character.push(character);
    this.#length.push(length);
    this.#goal.push(goal);
    this.#child.push(NO_NODE);
    this.#sibling.push(NO_NODE);
    return this.#child.length - 1;
  }
}
