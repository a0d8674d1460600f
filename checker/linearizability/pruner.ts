/**
 * Prunes the search for append-only strings by looking ahead.
 *
 * The next `get` determines what the string must be by then. Until a `put` replaces it, the string
 * can only grow. So if no possible put fits, a state that is not a prefix of the result of that get
 * leads nowhere.
 *
 * Without this, the search would try all orders of concurrent appends, and find out only at the
 * next get that all but one are wrong.
 */

import { addTo, countBelow } from "../base/lists.js";
import { endOf, type Operation } from "../history/operation.js";
import { isGet, isPut, textOf } from "../model/kv.js";

/**
 * Says whether the search should continue from a state. "false" is a proof that it leads nowhere.
 */
export interface Pruner {
  /**
   * The operation at `position` completes next, at the event `moment`, and has not taken effect
   * yet.
   */
  allows(state: unknown, position: number, moment: number): boolean;
}

/** What the string must become for one get. */
interface Goal {
  /** The result of the get. */
  readonly text: string;
  /** The latest completion of a put that could start this text anew, or minus infinity. */
  readonly restartUntil: number;
}

/** A position that no operation has. */
const NO_GET = -1;

export class KvPruner implements Pruner {
  /** The goal of each get; null for other operations. */
  readonly #goals: readonly (Goal | null)[];
  /** The invocations of the gets. */
  readonly #getStarts: readonly number[];
  /** For each get, the position of the get that completes first among it and all later ones. */
  readonly #firstToComplete: readonly number[];

  /** `operations` are those of one key, in order of invocation. */
  constructor(operations: readonly Operation[]) {
    // For each text: the invocations of its puts, and the latest completion up to each of them.
    const starts = new Map<string, number[]>();
    const latestEnds = new Map<string, number[]>();
    for (const put of operations.filter(isPut)) {
      const text = textOf(put);
      addTo(starts, text, put.invoked);
      addTo(latestEnds, text, Math.max(endOf(put), latestEnds.get(text)?.at(-1) ?? 0));
    }

    // A put can start the text of a get if it is a prefix of that text.
    const lengths = [...new Set([...starts.keys()].map(({ length }) => length))];
    this.#goals = operations.map((op) => {
      if (!isGet(op) || op.type !== "ok") return null;

      const text = textOf(op);
      let restartUntil = Number.NEGATIVE_INFINITY;
      for (const length of lengths) {
        const prefix = text.slice(0, length);
        const begun = countBelow(starts.get(prefix) ?? [], endOf(op));
        if (begun > 0) restartUntil = Math.max(restartUntil, latestEnds.get(prefix)![begun - 1]!);
      }
      return { text, restartUntil };
    });

    const gets = operations.flatMap((_, i) => (this.#goals[i] === null ? [] : [i]));
    this.#getStarts = gets.map((i) => operations[i]?.invoked ?? 0);
    const firstToComplete: number[] = Array.from(gets, () => NO_GET);
    let first = NO_GET;
    let earliest = Number.POSITIVE_INFINITY;
    for (let at = gets.length - 1; at >= 0; at--) {
      const op = operations[gets[at]!];
      if (op !== undefined && endOf(op) < earliest) {
        first = gets[at]!;
        earliest = endOf(op);
      }
      firstToComplete[at] = first;
    }
    this.#firstToComplete = firstToComplete;
  }

  allows(state: unknown, position: number, moment: number): boolean {
    // The state must suit the operation that completes now, if that is a get.
    if (!leadsTo(state, this.#goals[position] ?? null, moment)) return false;

    // It must also suit the get that completes first among those that have not begun yet.
    const nextGet = this.#firstToComplete[countBelow(this.#getStarts, moment)] ?? NO_GET;
    return leadsTo(state, this.#goals[nextGet] ?? null, moment);
  }
}

/**
 * Whether the goal can still be reached from a state of `TextAutomaton.stateOf`. A put that
 * completed before `moment` has already taken effect, so it cannot start the string anew.
 */
const leadsTo = (state: unknown, goal: Goal | null, moment: number): boolean =>
  goal === null ||
  goal.restartUntil >= moment ||
  state === null ||
  (typeof state === "string" && goal.text.startsWith(state));
