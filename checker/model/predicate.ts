/** Reads that select rows: `scan` by a range of keys, and `rp` by value, as in Elle's closed-predicate test. */

import { isArray, isObject, type Json } from "../base/json.js";
import { canonical } from "../history/canonical.js";

/** Whether a read selects a row. A key that holds null has no row. */
export interface Predicate {
  (key: string, value: Json): boolean;
  /** Of a range of texts: it selects no key outside. */
  readonly bounds?: readonly [from: string | null, to: string | null];
}

/**
 * - `scan [from, to]`: the keys from `from` up to, but without, `to`. Numbers as bounds select numeric keys by size, texts
 *   select by character codes, and null is no bound.
 * - `rp true`: all rows. `rp ["=", value]`, `["<", n]`, `[">", n]`, `["mod", m, rest]`: those with such a value.
 *
 * null if the argument is none of these.
 */
export function parsePredicate(name: string, argument: Json): Predicate | null {
  const selects = name === "scan" ? parseRange(argument) : parseCondition(argument);
  return selects && Object.assign((key: string, value: Json) => value !== null && selects(key, value), selects);
}

function parseRange(range: Json): Predicate | null {
  if (!isArray(range) || range.length !== 2) return null;
  const [from = null, to = null] = range;
  if ((from === null || typeof from === "string") && (to === null || typeof to === "string")) {
    const selects = (key: string): boolean => (from === null || key >= from) && (to === null || key < to);
    return Object.assign(selects, { bounds: [from, to] as const });
  }
  if (!range.every((bound) => bound === null || typeof bound === "number")) return null;
  return (key) => Number(key) >= Number(from ?? -Infinity) && Number(key) < Number(to ?? Infinity);
}

function parseCondition(condition: Json): Predicate | null {
  if (condition === true || condition === "true") return () => true;
  if (!isArray(condition)) return null;
  const [test, a = null, b] = condition;
  if (test === "=" && condition.length === 2) return (_, value) => canonical(value) === canonical(a);
  if (typeof a !== "number" || condition.length !== (test === "mod" ? 3 : 2)) return null;
  if (test === "<") return (_, value) => typeof value === "number" && value < a;
  if (test === ">") return (_, value) => typeof value === "number" && value > a;
  return test === "mod" && a > 0 ? (_, value) => typeof value === "number" && ((value % a) + a) % a === b : null;
}

export type Row = readonly [key: string, value: Json];

/** The rows of an answer: a map from keys to values, or a list of pairs. null if it is something else, even null. */
export function parseRows(answer: Json): readonly Row[] | null {
  const pairs = isObject(answer) ? Object.entries(answer) : answer;
  if (!isArray(pairs)) return null;
  const rows: Row[] = [];
  for (const pair of pairs) {
    const [key, value] = isArray(pair) && pair.length === 2 ? pair : [];
    if (key === undefined || value === undefined) return null;
    if (value !== null) rows.push([nameKey(key), value]);
  }
  return rows;
}

/** 1 and "1" are the same key. */
export const nameKey = (key: Json): string => (typeof key === "string" ? key : JSON.stringify(key));

/** Why a read of rows cannot be judged; null if it can. */
export function findPredicateProblem(name: string, argument: Json, answer: Json): string | null {
  const what = `${name} ${canonical(argument)}`;
  if (parsePredicate(name, argument) === null)
    return `${what}: expected ${name === "scan" ? "[from, to]" : "true, [=, value], [<, n], [>, n] or [mod, m, rest]"}`;
  const rows = parseRows(answer);
  if (rows === null)
    return `${what} returned ${canonical(answer).slice(0, 60)}, expected values by key ({} if there are none)`;
  const end = name === "scan" && isArray(argument) && argument[1] !== null ? nameKey(argument[1]!) : null;
  return rows.some(([key]) => key === end)
    ? `${what} returned its upper bound: if ranges include it, record the key after it as the bound`
    : null;
}
