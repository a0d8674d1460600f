/**
 * Explains why a few transactions contradict a level: by a cycle of dependencies that the level
 * forbids, whichever version of a key came first.
 *
 * This is intended for minimal violations. If the order of two versions is unknown, both orders are
 * tried. If one order leads to a forbidden cycle, the other order is *forced*. If both orders lead
 * to a forbidden cycle, these two cycles are the contradiction.
 */

import { addTo } from "../base/lists.js";
import { type Committed, INITIAL_VERSION, OPEN_END } from "./committed.js";
import type { Level, Order, Rule } from "./levels.js";

/** One transaction must precede another. */
export interface Dependency {
  readonly kind: "ww" | "wr" | "rw" | "process" | "realtime";
  readonly from: number;
  readonly to: number;
  /** The key, or -1 for a dependency by process order or real time. */
  readonly key: number;
  /** The version that `from` wrote or read. */
  readonly version: number;
  /** The version that `to` wrote or read. */
  readonly next: number;
  /** The number of the read that the dependency is about, or -1 if there is none. */
  readonly read: number;
}

export type Cycle = readonly Dependency[];

/** The derived order of two transactions that wrote the same keys. */
interface Forced {
  readonly earlier: number;
  readonly later: number;
  /** A dependency that shows the order directly, or the cycle that the opposite order leads to. */
  readonly because: readonly Dependency[];
}

export interface Derivation {
  /** Derived orders of versions, each of which follows from the previous ones. */
  readonly forced: readonly Forced[];
  /**
   * One cycle if `either` is null. Otherwise two: the first cycle arises if the version `either[0]`
   * preceded `either[1]`, and the second cycle arises in the opposite case.
   */
  readonly cycles: readonly Cycle[];
  readonly either: readonly [version: number, other: number] | null;
}

/** Returns null if there is no derivation of this form, or if it would be too long to follow. */
export const derive = (committed: Committed, level: Level): Derivation | null => {
  const known = new VersionOrder(committed);
  if (dependencies(committed, level.order, known).length > DEPENDENCIES_MAX) return null;

  const forced: Forced[] = [];
  const force = (earlier: number, later: number, because: readonly Dependency[]): void => {
    forced.push({
      earlier: committed.versionWriter[earlier]!,
      later: committed.versionWriter[later]!,
      because,
    });
    known.set(earlier, later);
  };
  const cycle = (): Cycle | null =>
    forbiddenCycle(dependencies(committed, level.order, known), level.rule);
  const findCycleAssuming = (earlier: number, later: number): Cycle | null => {
    known.set(earlier, later);
    const found = cycle();
    known.unset(earlier, later);
    return found;
  };

  // Obvious orders first: a transaction that read from another one, or follows it in the given
  // order, wrote after it.
  for (const [a, b] of known.open()) {
    const before = (one: number, other: number): Dependency | undefined =>
      dependencies(committed, level.order, known).find(
        ({ kind, from, to }) =>
          kind !== "rw" &&
          from === committed.versionWriter[one] &&
          to === committed.versionWriter[other],
      );
    const first = before(a, b);
    const second = before(b, a);
    if (first !== undefined) force(a, b, [first]);
    else if (second !== undefined) force(b, a, [second]);
  }

  // Then try both orders of each open pair, until nothing more follows.
  let changed = true;
  while (changed) {
    changed = false;
    const found = cycle();
    if (found !== null) {
      return { forced: keepNeeded(committed, forced, [found]), cycles: [found], either: null };
    }

    let shortest: Derivation | null = null;
    for (const [a, b] of known.open()) {
      const first = findCycleAssuming(a, b);
      const second = findCycleAssuming(b, a);
      if (first !== null && second !== null) {
        const length = first.length + second.length;
        if (shortest === null || length < shortest.cycles[0]!.length + shortest.cycles[1]!.length) {
          shortest = {
            forced: keepNeeded(committed, forced, [first, second]),
            cycles: [first, second],
            either: [a, b],
          };
        }
      } else if (shortest === null && (first !== null || second !== null)) {
        if (first === null) force(a, b, second!);
        else force(b, a, first);
        changed = true;
      }
    }
    if (shortest !== null) return shortest;
  }
  return null;
};

/** No derivation is attempted for transactions with more dependencies than this. */
const DEPENDENCIES_MAX = 2000;

/** Removes the derived orders that the cycles do not depend on. */
const keepNeeded = (
  committed: Committed,
  forced: readonly Forced[],
  cycles: readonly Cycle[],
): readonly Forced[] => {
  const kept: Forced[] = [];
  const used = cycles.flat();
  for (const one of forced.toReversed()) {
    if (!used.some((dependency) => restsOn(committed, dependency, one.earlier, one.later))) {
      continue;
    }
    kept.unshift(one);
    used.push(...one.because);
  }
  return kept;
};

/** Whether a dependency exists only because one transaction wrote a key before the other. */
export const restsOn = (
  { versionWriter }: Committed,
  { kind, version, next }: Dependency,
  earlier: number,
  later: number,
): boolean =>
  (kind === "ww" || kind === "rw") &&
  version >= 0 &&
  versionWriter[version] === earlier &&
  versionWriter[next] === later;

/**
 * The known order of versions. If two transactions both wrote several keys, their order is the same
 * for all of them.
 */
class VersionOrder {
  readonly #committed: Committed;
  /** The derived orders, each as the numbers of the earlier and the later writer. */
  readonly #derivedOrders = new Set<string>();

  constructor(committed: Committed) {
    this.#committed = committed;
  }

  set(earlier: number, later: number): void {
    this.#derivedOrders.add(this.#nameWriters(earlier, later));
  }

  unset(earlier: number, later: number): void {
    this.#derivedOrders.delete(this.#nameWriters(earlier, later));
  }

  #nameWriters(earlier: number, later: number): string {
    const { versionWriter } = this.#committed;
    return `${versionWriter[earlier]} ${versionWriter[later]}`;
  }

  isBefore(earlier: number, later: number): boolean {
    const { versionStart, versionKey, ordered } = this.#committed;
    if (earlier === later) return false;
    if (earlier === INITIAL_VERSION || this.#derivedOrders.has(this.#nameWriters(earlier, later))) {
      return true;
    }

    // The first versions of a key are numbered in their known order, and precede all others.
    const orderedEnd = versionStart[versionKey[earlier]!]! + ordered[versionKey[earlier]!]!;
    return earlier < orderedEnd && earlier < later;
  }

  /** The pairs of versions whose order is unknown, with only one pair for the same two writers. */
  open(): readonly (readonly [number, number])[] {
    const { keys, versionStart } = this.#committed;
    const pairs: [number, number][] = [];
    for (let key = 0; key < keys; key++) {
      for (let a = versionStart[key]!; a < versionStart[key + 1]!; a++) {
        for (let b = a + 1; b < versionStart[key + 1]!; b++) {
          if (this.isBefore(a, b) || this.isBefore(b, a)) continue;
          const known = pairs.some(([c, d]) => this.#nameWriters(a, b) === this.#nameWriters(c, d));
          if (!known) pairs.push([a, b]);
        }
      }
    }
    return pairs;
  }
}

/** All dependencies that follow from the reads, the given order and the known order of versions. */
const dependencies = (
  committed: Committed,
  order: Order,
  known: VersionOrder,
): readonly Dependency[] => {
  const { txns, keys, process, begun, ended, cumulative, versionStart, versionWriter } = committed;
  const { readStart, readKey, readVersion } = committed;
  const found: Dependency[] = [];
  const add = (one: Dependency): void => {
    if (one.from !== one.to) found.push(one);
  };

  for (let key = 0; key < keys; key++) {
    for (let version = versionStart[key]!; version < versionStart[key + 1]!; version++) {
      for (let next = versionStart[key]!; next < versionStart[key + 1]!; next++) {
        if (!known.isBefore(version, next)) continue;
        add({
          kind: "ww",
          from: versionWriter[version]!,
          to: versionWriter[next]!,
          key,
          version,
          next,
          read: -1,
        });
      }
    }
  }

  for (let txn = 0; txn < txns; txn++) {
    for (let read = readStart[txn]!; read < readStart[txn + 1]!; read++) {
      const key = readKey[read]!;
      const version = readVersion[read]!;
      // A read of a list shows all previous appends.
      const firstSeen = cumulative ? versionStart[key]! : version;
      for (let seen = firstSeen; seen >= 0 && seen <= version; seen++) {
        add({
          kind: "wr",
          from: versionWriter[seen]!,
          to: txn,
          key,
          version: seen,
          next: seen,
          read,
        });
      }

      for (let next = versionStart[key]!; next < versionStart[key + 1]!; next++) {
        if (!known.isBefore(version, next)) continue;
        add({ kind: "rw", from: txn, to: versionWriter[next]!, key, version, next, read });
      }
    }

    if (order === null || ended[txn] === OPEN_END) continue;
    for (let other = 0; other < txns; other++) {
      const precedes =
        order === "process"
          ? process[txn] === process[other] && txn < other
          : ended[txn]! < begun[other]!;
      if (!precedes) continue;
      add({ kind: order, from: txn, to: other, key: -1, version: -1, next: -1, read: -1 });
    }
  }
  return found;
};

/** The state of an automaton that follows a cycle to decide whether a level forbids it. */
interface CycleState {
  /** The number of rw dependencies so far, counted up to 2. */
  readonly antis: number;
  /** The number of ww dependencies so far, counted up to 1. */
  readonly overwrites: number;
  readonly last: Dependency["kind"];
}

/** The shortest cycle that the level forbids. */
const forbiddenCycle = (all: readonly Dependency[], rule: Rule): Cycle | null => {
  if (rule === "atomic" || rule === "monotonic") {
    const partial = partialVisibility(all, rule);
    if (partial !== null) return partial;
  }

  const from = new Map<number, Dependency[]>();
  for (const one of all) addTo(from, one.from, one);
  let best: Cycle | null = null;
  for (const first of all) {
    const found = shortestFrom(first, from, rule, best?.length ?? Number.POSITIVE_INFINITY);
    if (found !== null && (best === null || found.length < best.length)) best = found;
  }
  return best;
};

/**
 * Finds a transaction that sees one effect of another transaction and misses a second effect. For
 * monotonic atomic view, this counts only if the effect was seen before the read that missed.
 */
const partialVisibility = (
  all: readonly Dependency[],
  rule: "atomic" | "monotonic",
): Cycle | null => {
  for (const missed of all) {
    if (missed.kind !== "rw") continue;
    const isVisible = ({ kind, read }: Dependency): boolean => {
      if (kind === "wr") return rule === "atomic" || read < missed.read;
      return kind !== "ww" && kind !== "rw" && rule === "atomic";
    };
    const seen = all.find(
      (one) => one.from === missed.to && one.to === missed.from && isVisible(one),
    );
    if (seen !== undefined) return [missed, seen];
  }
  return null;
};

/**
 * The shortest forbidden cycle that begins with `first` and has fewer than `limit` dependencies, or
 * null. The search is breadth-first over pairs of a transaction and a state of the automaton.
 */
const shortestFrom = (
  first: Dependency,
  from: ReadonlyMap<number, readonly Dependency[]>,
  rule: Rule,
  limit: number,
): Cycle | null => {
  // For these levels, the cycle must begin with another dependency, because anti-dependencies may
  // not follow each other.
  if (first.kind === "rw" && (rule === "snapshot" || rule === "prefix")) return null;
  const begun = follow(null, first, rule);
  if (begun === null) return null;

  interface Step {
    readonly by: Dependency;
    readonly watch: CycleState;
    readonly before: Step | null;
    readonly length: number;
  }
  const queue: Step[] = [{ by: first, watch: begun, before: null, length: 1 }];
  const seen = new Set<number>();

  for (const step of queue) {
    if (step.length >= limit) return null;
    if (step.by.to === first.from) {
      const cycle: Dependency[] = [];
      for (let at: Step | null = step; at !== null; at = at.before) cycle.unshift(at.by);
      return cycle;
    }
    for (const by of from.get(step.by.to) ?? []) {
      const watch = follow(step.watch, by, rule);
      if (watch === null) continue;
      // Of the last dependency, `follow` only asks whether it is rw or ww.
      let last = 0;
      if (watch.last === "rw") last = 2;
      else if (watch.last === "ww") last = 1;

      // Each transaction is visited once in each state of the automaton. There are 18 states:
      // 3 kinds of last dependency, times 3 counts of rw, times 2 counts of ww.
      const stateId = 18 * by.to + 6 * last + 2 * watch.antis + watch.overwrites;
      if (seen.has(stateId)) continue;
      seen.add(stateId);
      queue.push({ by, watch, before: step, length: step.length + 1 });
    }
  }
  return null;
};

/** Advances the automaton by one dependency. Returns null if the level permits such a cycle. */
const follow = (watch: CycleState | null, { kind }: Dependency, rule: Rule): CycleState | null => {
  const antis = (watch?.antis ?? 0) + (kind === "rw" ? 1 : 0);
  const overwrites = (watch?.overwrites ?? 0) + (kind === "ww" ? 1 : 0);
  const next = { antis: Math.min(antis, 2), overwrites: Math.min(overwrites, 1), last: kind };
  switch (rule) {
    case "serializable":
      return next;
    case "snapshot":
      return kind === "rw" && watch?.last === "rw" ? null : next;
    case "prefix":
      return kind === "rw" && (watch?.last === "rw" || watch?.last === "ww") ? null : next;
    case "parallel-snapshot":
      return antis > 1 ? null : next;
    case "causal":
      return antis > 1 || (antis > 0 && overwrites > 0) ? null : next;
    case "uncommitted":
      return kind === "rw" || kind === "wr" ? null : next;
    case "atomic":
    case "committed":
    case "monotonic":
      break;
  }
  return kind === "rw" ? null : next;
};
