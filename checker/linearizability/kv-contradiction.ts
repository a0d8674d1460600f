/**
 * Finds two operations on a string that contradict each other, whatever else happened. While no put
 * can take effect, the string only grows. So a get must return everything that was appended before
 * it began, and everything that an earlier get returned.
 *
 * Sound but not complete. It quickly finds the errors that most broken stores make, and leaves the
 * rest to the search.
 */

import { countWhile } from "../base/lists.js";
import { formatShort } from "../counterexample/counterexample.js";
import { endOf, type Operation } from "../history/operation.js";
import { isGet, isPut, textOf } from "../model/kv.js";
import type { Pattern } from "../pattern.js";

export interface KvContradiction {
  readonly operations: readonly Operation[];
  readonly pattern: Pattern;
  readonly because: string;
}

/** Each append or get is compared with this many later gets, which keeps the check near linear. */
const LOOKS_MAX = 4;

/**
 * Returns the contradiction that shows first, or null. `operations` are those of one key, in order
 * of invocation and without failed ones.
 */
export function findKvContradiction(operations: readonly Operation[]): KvContradiction | null {
  const gets = operations.filter((op) => isGet(op) && op.type === "ok");
  const puts = new Puts(operations.filter(isPut));
  let first: KvContradiction | null = null;
  let firstShownAt = Number.POSITIVE_INFINITY;

  for (const before of operations) {
    if (isPut(before) || before.type !== "ok") continue;

    const from = firstAfter(gets, endOf(before));
    for (let at = from; at < Math.min(from + LOOKS_MAX, gets.length); at++) {
      const get = gets[at]!;
      if (endOf(get) >= firstShownAt || puts.canComeBetween(before, get)) continue;

      const contradiction = findContradictionBetween(before, get);
      if (contradiction === null) continue;
      first = contradiction;
      firstShownAt = endOf(get);
    }
  }
  return first;
}

/**
 * The position of the first of these operations, in order of invocation, that began after `moment`.
 */
const firstAfter = (operations: readonly Operation[], moment: number): number =>
  countWhile(operations.length, (i) => operations[i]!.invoked <= moment);

/** The puts of one key, in order of invocation. */
class Puts {
  readonly #puts: readonly Operation[];
  /** The latest completion of all puts up to each position. */
  readonly #latestEnd: readonly number[];

  constructor(puts: readonly Operation[]) {
    this.#puts = puts;
    let latest = Number.NEGATIVE_INFINITY;
    this.#latestEnd = puts.map((put) => (latest = Math.max(latest, endOf(put))));
  }

  /** Whether some put may have taken effect between `before` and `get`. */
  canComeBetween(before: Operation, get: Operation): boolean {
    // Of the puts that began before the get completed, one must not have ended before `before`
    // began.
    const begun = firstAfter(this.#puts, endOf(get));
    return begun > 0 && this.#latestEnd[begun - 1]! >= before.invoked;
  }
}

function findContradictionBetween(before: Operation, get: Operation): KvContradiction | null {
  const text = textOf(get);
  const saw = `get at ${get.invoked} returned ${formatShort(text)}`;
  const noPut = "and no put can have taken effect in between";

  if (before.f === "append") {
    if (text.includes(textOf(before))) return null;
    const because = `${saw}, without ${formatShort(before.value)}, whose append at ${before.invoked} completed at ${before.completed}, ${noPut}`;
    return { operations: [before, get], pattern: "lost append", because };
  }

  if (text.startsWith(textOf(before))) return null;
  const because = `${saw}, which does not begin with what get at ${before.invoked} had returned (completed at ${before.completed}), ${formatShort(textOf(before))}, ${noPut}`;
  return { operations: [before, get], pattern: "stale read", because };
}
