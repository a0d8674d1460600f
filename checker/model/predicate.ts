/**
 * Reads that select rows: `scan` by a range of keys, and `rp` by value, as in Elle's
 * closed-predicate test.
 *
 * Stores differ in what a scan means: how keys are sorted, whether a limit of 0 is a limit, and
 * what reversed bounds select. So a scan is required to return a row only if every plausible
 * meaning selects it, and is allowed to return a row if any meaning does.
 */

import { isArray, isCount, isObject, type Json } from "../base/json.js";
import { countWhile } from "../base/lists.js";
import { isExactInteger, isExactNumber, isLongNumber } from "../base/numbers.js";
import { canonical } from "../history/canonical.js";

/** Whether a read selects a row. A key that holds null has no row. */
export interface Predicate {
  (key: string, value: Json): boolean;
  /** A scan selects no key below the first bound or above the second. */
  readonly bounds?: readonly [low: Bound, high: Bound];
  /**
   * The keys that a scan returned. They are given if the scan shows only a part of its range,
   * because that part depends on them.
   */
  readonly returned?: readonly string[];
}

/**
 * A bound of a scan. A number compares numeric keys by size, a text compares keys as texts (see
 * `selectRows`), and null is no bound.
 */
type Bound = string | number | null;

/**
 * Reads the argument of a read that selects rows. These are the forms:
 * - `scan {from, to, limit, descending}`: the keys from `from` up to, but without, `to`. With a
 *   limit, only the lowest of them, or the highest if the scan is descending. Any member may be
 *   missing.
 * - `scan [from, to]` and `scan [from, to, limit]`: the same. If `from` is above `to`, the scan is
 *   descending.
 * - `rp true`: all rows. `rp ["=", value]`, `["<", n]`, `[">", n]`, `["mod", m, rest]`: those with
 *   such a value.
 *
 * `rows` are what the read returned. The result is null if the argument has none of these forms.
 */
export function parsePredicate(
  name: string,
  argument: Json,
  rows: readonly Row[],
): Predicate | null {
  const scan = name === "scan" ? parseScan(argument) : null;
  const selects = name === "scan" ? scan && selectRows(scan, rows) : parseCondition(argument);
  if (selects === null) return null;

  const selectsRow = (key: string, value: Json): boolean => value !== null && selects(key, value);
  return Object.assign(selectsRow, selects);
}

interface Scan {
  readonly from: Bound;
  readonly to: Bound;
  readonly limit: number | null;
  /** Whether the highest keys come first. Null: the argument does not say. */
  readonly descending: boolean | null;
}

function parseScan(argument: Json): Scan | null {
  const isList = isArray(argument) && (argument.length === 2 || argument.length === 3);
  const members = isList ? { from: argument[0], to: argument[1], limit: argument[2] } : argument;
  if (!isObject(members)) return null;

  const { from = null, to = null, limit = null, descending = null, ...others } = members;
  if (Object.keys(others).length > 0 || !isBound(from) || !isBound(to)) return null;

  // To some stores, an empty text as the second bound is no bound.
  if (to === "") return null;
  if (from !== null && to !== null && typeof from !== typeof to) return null;
  if (limit !== null && !isCount(limit)) return null;
  if (descending !== null && typeof descending !== "boolean") return null;
  return { from, to, limit, descending };
}

/** Whether the higher bound was given first. */
const hasReversedBounds = ({ from, to }: Scan): boolean =>
  from !== null && to !== null && from > to;

const isBound = (bound: Json): bound is Bound =>
  bound === null || typeof bound === "string" || typeof bound === "number";

/**
 * Converts a key to the form in which it is compared: `String` or `Number`. A key that is no number
 * becomes NaN, which is neither below nor above any number.
 */
type Order = (key: string) => string | number;

/**
 * Returns what a scan selects, given the rows that it returned. Most stores sort texts by code
 * points, which is the order of their bytes in UTF-8. Stores in Java or JavaScript may sort by
 * UTF-16 code units. Of these two orders, only those that fit the returned rows are considered, and
 * a key counts as selected if all of them select it. Bounds beyond 2^53 are texts here, but may
 * have been numbers, so for them the second order is that by size.
 */
function selectRows(scan: Scan, rows: readonly Row[]): Predicate {
  const keys = rows.map(([key]) => key);
  const byUnits = selectKeys(scan, keys);
  const hasLongBound = [scan.from, scan.to].some(isLongNumber);
  const toOtherOrder = hasLongBound ? toNumericOrder : toCodePointOrder;
  const recode = (bound: Bound): Bound => (typeof bound === "string" ? toOtherOrder(bound) : bound);

  // Keys are compared only with these texts, and the orders agree on a text that needs no recoding.
  if ([scan.from, scan.to, ...keys].every((text) => recode(text) === text)) return byUnits;

  const recoded = selectKeys(
    { ...scan, from: recode(scan.from), to: recode(scan.to) },
    keys.map(toOtherOrder),
  );
  const orders: readonly Predicate[] = [byUnits, (key, value) => recoded(toOtherOrder(key), value)];

  const fitting = orders.filter((selects) => rows.every(([key, value]) => selects(key, value)));
  const required = fitting.length === 0 ? orders : fitting;
  return Object.assign(
    (key: string, value: Json) => required.every((selects) => selects(key, value)),
    {
      bounds: required.includes(byUnits) ? byUnits.bounds : undefined,
      returned: keys,
    },
  );
}

/** Gives integers of up to 256 bits the same length and sign, so that `<` compares them by size. */
const toNumericOrder = (text: string): string =>
  /^-?\d+$/.test(text) ? String(BigInt(text) + 2n * 10n ** 80n) : text;

/**
 * Moves the surrogates (D800 to DFFF) above all other code units, so that `<` compares texts by
 * their code points. The surrogates go up by 0x2000 to F800..FFFF, and the units E000..FFFF go down
 * by 0x800 into the gap.
 */
const toCodePointOrder = (text: string): string =>
  text.replace(/[\ud800-\uffff]/g, (unit) => {
    const code = unit.charCodeAt(0);
    return String.fromCharCode(code < 0xe000 ? code + 0x2000 : code - 0x800);
  });

/**
 * The keys that a scan must have returned if they had a row, given the `keys` that it did return.
 * Where stores differ in what a request means, these are the keys that it selects in every meaning,
 * and the returned ones that it selects in any.
 */
function selectKeys(scan: Scan, keys: readonly string[]): Predicate {
  const { from, to, limit } = scan;
  const isReversed = hasReversedBounds(scan);
  const isDescending = scan.descending ?? (isReversed ? true : null);
  const [low, high] = isReversed ? [to, from] : [from, to];
  const bounds = [low, high] as const;
  const order: Order = typeof (low ?? high) === "number" ? Number : String;
  const isInside = (key: string): boolean =>
    (low === null || (isReversed ? order(key) > low : order(key) >= low)) &&
    (high === null || order(key) < high);

  // A scan is full if it has reached its limit. Otherwise it shows its whole range. To some stores
  // a limit of 0 means no limit, so such a scan is full only if it returned nothing.
  const isFull = limit !== null && (limit === 0 ? keys.length === 0 : keys.length >= limit);
  if (!isFull && !isReversed) return Object.assign(isInside, { bounds });
  if (isFull && keys.length > limit) return Object.assign(() => false, { bounds, returned: keys });

  // Without bounds, numeric keys may be sorted as texts or by size.
  const orders =
    low === null && high === null && !keys.map(Number).some(Number.isNaN)
      ? [String, Number]
      : [order];

  // A full scan says nothing about the keys beyond its last row, in any order that it may have
  // used. There is one test for each such order.
  const beyondTests = (isFull && keys.length > 0 ? orders : []).map((convert: Order) => {
    const sorted = keys.map(convert).sort((a, b) => (a < b ? -1 : 1));
    const lowest = sorted[0]!;
    const highest = sorted.at(-1)!;
    const mayAscend = isDescending !== true;
    const mayDescend =
      isDescending ?? (keys.length > 1 && convert(keys[0]!) > convert(keys.at(-1)!));
    return (key: string): boolean =>
      (mayDescend && !(convert(key) > lowest)) || (mayAscend && !(convert(key) < highest));
  });

  // Reversed numbers may be a start and a count, which would explain a single row at the start.
  const mayHaveCount =
    isReversed && typeof from === "number" && limit === null && scan.descending === null;
  const showsRange = keys.some((key) => !mayHaveCount || Number(key) !== from);

  // Stores differ in which of two reversed bounds they include, and some return nothing for them.
  const returned = new Set(keys);
  const selects = (key: string): boolean =>
    returned.has(key)
      ? isInside(key) || (isReversed && bounds.includes(order(key)))
      : showsRange && isInside(key) && !beyondTests.some((isBeyond) => isBeyond(key));
  return Object.assign(selects, { bounds, returned: keys });
}

/** Returns a function that finds the rows within the bounds of a predicate by binary search. */
export function indexRows<Item extends { readonly name: string }>(
  rows: readonly Item[],
): (selects: Predicate) => readonly Item[] {
  const sortBy = (order: Order, some: readonly Item[]) =>
    some.toSorted((a, b) => (order(a.name) < order(b.name) ? -1 : 1));
  const byText = sortBy(String, rows);
  const bySize = sortBy(
    Number,
    rows.filter(({ name }) => !Number.isNaN(Number(name))),
  );

  return ({ bounds: [low, high] = [null, null] }) => {
    const isNumeric = typeof (low ?? high) === "number";
    const sorted = isNumeric ? bySize : byText;
    const keyAt = (i: number): string | number =>
      isNumeric ? Number(sorted[i]!.name) : sorted[i]!.name;
    return sorted.slice(
      countWhile(sorted.length, (i) => low !== null && keyAt(i) < low),
      countWhile(sorted.length, (i) => high === null || keyAt(i) <= high),
    );
  };
}

function parseCondition(condition: Json): Predicate | null {
  if (condition === true || condition === "true") return () => true;
  if (!isArray(condition)) return null;

  const [test, operand = null, remainder] = condition;
  if (test === "=" && condition.length === 2) {
    return (_, value) => canonical(value) === canonical(operand);
  }

  if (typeof operand !== "number" || condition.length !== (test === "mod" ? 3 : 2)) return null;
  if (test === "<") return (_, value) => isExactNumber(value) && Number(value) < operand;
  if (test === ">") return (_, value) => isExactNumber(value) && Number(value) > operand;
  if (test !== "mod" || operand <= 0) return null;

  return (_, value) => {
    if (!isExactNumber(value)) return false;
    const areIntegers = isExactInteger(value) && Number.isInteger(operand);
    const rest = areIntegers ? Number(BigInt(value) % BigInt(operand)) : Number(value) % operand;
    return (rest + operand) % operand === remainder;
  };
}

export type Row = readonly [key: string, value: Json];

/**
 * The rows of an answer, which is a map from keys to values or a list of pairs. Returns null for
 * any other answer, also for null.
 */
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

/** The name of a key. The number 1 and the text "1" are the same key. */
export const nameKey = (key: Json): string => (typeof key === "string" ? key : JSON.stringify(key));

const SCANS =
  "[from, to], [from, to, limit] or {from, to, limit, descending}, with null for no bound or limit";
const CONDITIONS = "true, [=, value], [<, n], [>, n] or [mod, m, rest]";

/** Why a read of rows cannot be judged; null if it can. */
export function findPredicateProblem(name: string, argument: Json, answer: Json): string | null {
  const describe = (problem: string): string => `${name} ${canonical(argument)}${problem}`;
  const scan = name === "scan" ? parseScan(argument) : null;
  if ((name === "scan" ? scan : parseCondition(argument)) === null) {
    return describe(`: expected ${name === "scan" ? SCANS : CONDITIONS}`);
  }

  const rows = parseRows(answer);
  if (rows === null) {
    return describe(
      ` returned ${canonical(answer).slice(0, 60)}, expected values by key ({} if there are none)`,
    );
  }

  // The remaining problems are signs that the store understood the range in another way.
  if (scan !== null && suggestsCount(argument, scan, rows)) {
    return describe(
      " returned rows that suggest a start and a count instead of two bounds: record it as {from, limit} if it has a count, or as {from, to} if not",
    );
  }
  if (scan === null || hasReversedBounds(scan)) return null;

  const { from: low, to: high } = scan;
  if (high !== null && rows.some(([key]) => key === nameKey(high))) {
    return describe(
      " returned its upper bound: if ranges include it, record the key after it as the bound; if it is a count, record {from, limit}",
    );
  }

  // With only one bound, the argument does not show whether the bounds are reversed. Rows that all
  // lie on the wrong side of that bound suggest that they are.
  const hasOneBound = (low === null) !== (high === null);
  if (!hasOneBound || rows.length === 0) return null;

  const isInside = selectRows({ ...scan, limit: null }, rows);
  const isOpposite = rows.every(([key, value]) => !isInside(key, value) || key === nameKey(low));
  return isOpposite && rows.some(([key]) => key !== nameKey(low))
    ? describe(
        " returned only rows on the other side of its bound: if it is descending, record it as {from, to, limit, descending} with the lower bound as from",
      )
    : null;
}

/** Whether the rows fit `[start, count]`, as in YCSB, and do not lie between the two numbers. */
function suggestsCount(
  argument: Json,
  { from: start, to: count }: Scan,
  rows: readonly Row[],
): boolean {
  const isPair = isArray(argument) && argument.length === 2;
  if (!isPair || typeof start !== "number" || !isCount(count)) return false;

  const keys = rows.map(([key]) => Number(key));
  const fitsCount = keys.length <= count && keys.every((key) => key >= start);
  return fitsCount && keys.some((key) => key > Math.max(start, count));
}

/**
 * Why no state of the store can explain the rows of a scan, such as `returned key a twice`; null if
 * some state can.
 */
export function findImpossibleRows(argument: Json, rows: readonly Row[]): string | null {
  const scan = parseScan(argument)!;
  const { limit } = scan;
  if (limit !== null && limit > 0 && rows.length > limit) {
    return `returned ${rows.length} rows, more than its limit of ${limit}`;
  }

  const selects = selectRows(scan, rows);
  const seen = new Set<string>();
  for (const [key, value] of rows) {
    if (seen.has(key)) return `returned key ${key} twice`;
    if (!selects(key, value)) return `returned key ${key}, which is outside its range`;
    seen.add(key);
  }
  return null;
}
