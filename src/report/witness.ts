/** Selects the operations that prove a verdict, limited to a readable number. */

import type { Operation } from "../../checker/history/operation.js";
import type { Verdict } from "../../checker/verdict.js";

export interface Witness {
  /** In the order of the history. */
  readonly operations: readonly Operation[];
  /** Number of further operations in the witness. */
  readonly omitted: number;
}

const SHOWN_MAX = 8;

/** Events in a checker's sentence: `#812`, `read at 812`, `by 640`, `event 4`; `at 812 ms` is a time. */
const EVENT_REFERENCE = /(?:#|\b(?:at|by|event) )(\d+)\b(?!\s?(?:ms|s|min|%)\b|[.,]\d)/g;

/** The operations that the sentence mentions. If it mentions none: the first ones of the witness. */
export const selectWitness = (
  operations: readonly Operation[],
  { because, witness }: Pick<Verdict, "because" | "witness">,
): Witness => {
  const named = new Set([...because.matchAll(EVENT_REFERENCE)].map(([, event]) => Number(event)));
  const proof = new Set(witness);
  // A number in the sentence may also be a value, as in "increased by 3".
  const found = operations.filter((op) => isAmong(proof, op));
  const explained = found.filter((op) => isAmong(named, op)).slice(0, SHOWN_MAX);
  if (explained.length > 0) return { operations: explained, omitted: 0 };
  return { operations: found.slice(0, SHOWN_MAX), omitted: Math.max(0, found.length - SHOWN_MAX) };
};

const isAmong = (events: ReadonlySet<number>, op: Operation): boolean =>
  events.has(op.invoked) || (op.completed !== null && events.has(op.completed));
