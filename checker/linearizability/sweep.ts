/** The last step of a stream check: decides each key from the columns of its values, in linear time. */

import { NEVER, NONE, type ValueColumns } from "./stream-columns.js";

export interface SweepInput {
  readonly columns: ValueColumns;
  readonly keys: number;
  readonly keyOf: (value: number) => number;
  readonly initialOf: (key: number) => number;
}

export type Swept =
  | {
      readonly kind: "swept";
      /** For each invalid key, the values whose operations contradict each other. */
      readonly clashes: ReadonlyMap<number, readonly number[]>;
      /** For each value, the value that a successful cas replaced it by, or NONE. */
      readonly next: Int32Array;
    }
  | { readonly kind: "declined"; readonly because: string };

/** Bounds of a value and the values that follow it by cas, as in `distinct.ts`. */
interface Zone {
  first: number;
  last: number;
  readonly root: number;
}

export function sweep(input: SweepInput): Swept {
  const { columns, keyOf } = input;
  const clashes = new Map<number, number[]>();
  const clash = (key: number, values: readonly number[]): void => {
    if (!clashes.has(key))
      clashes.set(
        key,
        values.filter((value) => value !== NONE),
      );
  };
  const kept = findEffectiveCas(columns);
  // Values that were never written, or read before their write. The first one of each key is used for the explanation.
  const earliest = new Map<number, number>();
  for (let value = 0; value < columns.count; value++) {
    const seen = columns.seenFirst[value] ?? NEVER;
    const key = keyOf(value);
    if (seen === NEVER || value === input.initialOf(key)) continue;
    const wrote = columns.wrote[value]!;
    if (wrote !== NONE && wrote < seen) continue;
    const other = earliest.get(key);
    if (other === undefined || seen < (columns.seenFirst[other] ?? NEVER)) earliest.set(key, value);
  }
  for (const [key, value] of earliest) clash(key, [value]);
  const next = new Int32Array(columns.count).fill(NONE);
  for (let value = 0; value < columns.count; value++) {
    const from = columns.from[value]!;
    if (from === NONE || !kept(value)) continue;
    const key = keyOf(value);
    if (columns.wrote[from] === NONE && from !== input.initialOf(key) && columns.seenFirst[from] === NEVER) {
      return { kind: "declined", because: "a cas of unknown outcome took effect on a value that nobody wrote" };
    }
    const twin = next[from]!;
    if (twin !== NONE) clash(key, [from, twin, value]);
    next[from] = value;
  }
  const roots = findChainStarts(input, next, kept, clash);
  sweepZones(input, { next, roots, clash });
  return { kind: "swept", clashes, next };
}

/**
 * Whether the cas that wrote a value took effect: it completed, or its value was observed by a completed operation,
 * possibly through other cas with an unknown outcome.
 */
function findEffectiveCas(columns: ValueColumns): (value: number) => boolean {
  const observed = new Uint8Array(columns.count);
  for (let start = 0; start < columns.count; start++) {
    if (columns.seenFirst[start] === NEVER) continue;
    for (let value = start; value !== NONE && observed[value] === 0; ) {
      observed[value] = 1;
      // A completed cas is already in the initial set.
      value = columns.done[value] === NEVER ? columns.from[value]! : NONE;
    }
  }
  return (value) => columns.done[value] !== NEVER || observed[value] === 1;
}

/** For each value, the first value of its chain. A chain without one is a cycle of cas. */
function findChainStarts(
  { columns, keyOf, initialOf }: SweepInput,
  next: Int32Array,
  kept: (value: number) => boolean,
  clash: (key: number, values: readonly number[]) => void,
): Int32Array {
  const roots = new Int32Array(columns.count).fill(NONE);
  for (let root = 0; root < columns.count; root++) {
    const isInitial = root === initialOf(keyOf(root));
    if (!isInitial && (columns.wrote[root] === NONE || columns.from[root] !== NONE)) continue;
    for (let value = root; value !== NONE && roots[value] === NONE; value = next[value]!) roots[value] = root;
  }
  for (let value = 0; value < columns.count; value++) {
    if (roots[value] !== NONE || columns.wrote[value] === NONE || !kept(value)) continue;
    const circle: number[] = [];
    const on = new Set<number>();
    let at = value;
    for (; at !== NONE && !on.has(at); at = columns.from[at]!) on.add(at);
    if (at === NONE) continue;
    for (let link = at; circle.length === 0 || link !== at; link = columns.from[link]!) circle.push(link);
    clash(keyOf(value), circle);
  }
  return roots;
}

/** Visits the zones of all keys by their first completions, and remembers the last one of each key. */
function sweepZones(
  { columns, keys, keyOf, initialOf }: SweepInput,
  {
    next,
    roots,
    clash,
  }: { next: Int32Array; roots: Int32Array; clash: (key: number, values: readonly number[]) => void },
): void {
  const swept = new Uint8Array(columns.count);
  const held: (Zone | null)[] = [];
  const chainOf = (root: number): number[] => {
    const chain: number[] = [];
    for (let value = root; value !== NONE; value = next[value]!) chain.push(value);
    return chain;
  };
  const take = (key: number, root: number): void => {
    swept[root] = 1;
    const zone: Zone = { first: boundFirst(columns, root, initialOf(key)), last: boundLast(columns, root), root };
    for (let link = next[root]!; link !== NONE; link = next[link]!) {
      const first = boundFirst(columns, link, NONE);
      if (first < zone.last) clash(key, chainOf(root));
      zone.first = Math.min(zone.first, first);
      zone.last = Math.max(zone.last, boundLast(columns, link));
    }
    const before = held[key] ?? null;
    if (before !== null && before.last > zone.first && before.first < zone.last) {
      clash(key, [...chainOf(before.root), ...chainOf(root)]);
    }
    if (zone.first < zone.last) held[key] = zone;
  };
  for (let key = 0; key < keys; key++) take(key, initialOf(key));
  for (let at = 0; at < columns.ordered; at++) {
    const value = columns.order[at]!;
    const root = roots[value]!;
    if (root !== NONE && swept[root] === 0) take(keyOf(value), root);
  }
}

/** The initial value is present before the first event. */
const boundFirst = (columns: ValueColumns, value: number, initial: number): number =>
  value === initial
    ? Number.NEGATIVE_INFINITY
    : Math.min(
        columns.wrote[value] === NONE ? NEVER : (columns.done[value] ?? NEVER),
        columns.readFirst[value] ?? NEVER,
      );

const boundLast = (columns: ValueColumns, value: number): number => {
  const last = Math.max(columns.wrote[value]!, columns.readLast[value]!);
  return last === NONE ? Number.NEGATIVE_INFINITY : last;
};
