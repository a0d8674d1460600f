/** Numbers the elements of sets and queues, and collects the operations that add them. */

import { formatCount } from "../base/text.js";
import { Interner } from "../history/canonical.js";
import type { Json } from "../history/event.js";
import type { History, Operation } from "../history/operation.js";
import { type ListView, viewResultList } from "../history/operation-columns.js";
import { completionOf, formatSample, SAMPLES_MAX } from "./evidence.js";

/** An element with all operations that add it. */
export interface Element {
  readonly value: Json;
  /** Sorted by invocation, without failed operations. */
  readonly attempts: readonly Operation[];
}

export interface ElementTable {
  /** By number, including elements that were read but never added. */
  readonly all: readonly Element[];
  readonly idOf: (value: Json) => number;
}

/**
 * Collects the elements that are added. `fs` are the names of the operations that add one, such as
 * `add` or `enqueue`. The returned `idOf` also numbers values that were never added.
 */
export const collectElements = (history: History, ...fs: readonly string[]): ElementTable => {
  const ids = new Interner();
  const all: { readonly value: Json; attempts: Operation[] }[] = [];
  const idOf = (value: Json): number => {
    const id = ids.intern(value);
    if (id === all.length) all.push({ value, attempts: [] });
    return id;
  };
  for (const op of history.operations) {
    if (!fs.includes(op.f) || op.type === "fail") continue;
    // Most elements have one attempt, for which `push` would reserve room for 17.
    const element = all[idOf(op.value)]!;
    if (element.attempts.length === 0) element.attempts = [op];
    else element.attempts.push(op);
  }
  return { all, idOf };
};

/** A read of all elements of a set. */
export interface SetRead {
  readonly op: Operation;
  /** Event index of the completion. Elements added later cannot be in the result. */
  readonly completed: number;
  /** The number of each element of the result. */
  readonly ids: Int32Array;
}

/**
 * Parses the successful reads, in order of invocation. A null result is the empty set. Any other
 * result that is not a list is an error, and its operation is returned.
 */
export const parseSetReads = (
  history: History,
  idOf: (value: Json) => number,
):
  | { readonly ok: true; readonly reads: readonly SetRead[] }
  | { readonly ok: false; readonly op: Operation } => {
  const reads: SetRead[] = [];
  let previous: ListView = [];
  for (const op of history.operations) {
    if (op.f !== "read" || op.type !== "ok") continue;
    const members = viewResultList(op) ?? (op.result === null ? [] : null);
    if (members === null) return { ok: false, op };

    // Most stores keep their order, and a comparison is many times faster than a look-up.
    const previousIds = reads.at(-1)?.ids;
    const ids = new Int32Array(members.length);
    for (let i = 0; i < members.length; i++) {
      const member = members.at(i)!;
      ids[i] = i < previous.length && member === previous.at(i) ? previousIds![i]! : idOf(member);
    }
    reads.push({ op, completed: completionOf(op), ids });
    previous = members;
  }
  return { ok: true, reads };
};

/** The values of the first elements. */
export const sampleElements = (elements: readonly Element[]): readonly Json[] =>
  elements.slice(0, SAMPLES_MAX).map(({ value }) => value);

/** Such as `2 elements never added (3, 5)`, as a list of one text. Empty if there are none. */
export const describeElements = (
  elements: readonly Element[],
  noun: string,
  what: string,
): readonly string[] =>
  elements.length === 0
    ? []
    : [
        `${formatCount(elements.length, noun)} ${what} (${formatSample(elements.map(({ value }) => value))})`,
      ];

/** How often the element may have been added before this event. */
export const countAttemptsBefore = ({ attempts }: Element, event: number): number =>
  attempts.reduce((count, { invoked }) => count + (invoked < event ? 1 : 0), 0);
