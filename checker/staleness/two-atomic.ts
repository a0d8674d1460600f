/**
 * Decides 2-atomicity: whether some order that respects real time lets every read return one of the two latest writes.
 *
 * LBT, "limited backtracking": Golab, Hurwitz and Li, On the k-atomicity-verification problem, ICDCS 2013. The order is
 * built from its end. A write can be last if no remaining write began after it took effect. Once it is placed, the
 * remaining reads that began later must all return the write directly before it, which is placed next, until no such read
 * remains. Such an epoch never has to be reconsidered. If a candidate fails, the next one is tried; if all fail, there is
 * no such order.
 *
 * Cost: O(n log n) for sorting, plus the operations placed per candidate. Candidates are concurrent writes, so few.
 */

import type { Operation } from "../history/operation.js";
import { BY_INDEX, type ValueCluster, type ValueClusters, computeZones } from "./clusters.js";

export type TwoAtomicResult =
  | { readonly kind: "two-atomic" }
  /** `left`: operations that have no such order on their own. */
  | { readonly kind: "not"; readonly left: readonly Operation[] }
  | { readonly kind: "budget" };

export interface TwoAtomicBudget {
  steps: number;
  readonly stepsMax: number;
}

export const checkTwoAtomic = ({ clusters }: ValueClusters, budget: TwoAtomicBudget): TwoAtomicResult => {
  const search = new Search(clusters, budget);
  while (search.hasWrites()) {
    if (search.candidates().some((write) => search.tryEpoch(write))) continue;
    return budget.steps > budget.stepsMax ? { kind: "budget" } : { kind: "not", left: search.left() };
  }
  return { kind: "two-atomic" };
};

/** Writes are numbered by when they took effect, reads by their invocations. */
class Search {
  readonly #clusters: readonly ValueCluster[];
  readonly #budget: TwoAtomicBudget;
  /** Per write: when it certainly took effect, and its invocation. The initial value comes first. */
  readonly #inPlace: Float64Array;
  readonly #begun: Float64Array;
  /** Writes sorted by invocation, and the rank of each write in that order. */
  readonly #byBegin: Int32Array;
  readonly #rank: Int32Array;
  readonly #reads: readonly { readonly op: Operation; readonly write: number }[];
  readonly #readsOf: readonly (readonly number[])[];

  readonly #writesLeft: RemainingItems;
  /** The same by rank. */
  readonly #writesLeftByBegin: RemainingItems;
  readonly #readsLeft: RemainingItems;
  readonly #writeTaken: Uint8Array;
  readonly #readTaken: Uint8Array;
  /** Operations placed in the current epoch, for undoing it: writes as numbers, reads as -1 - read. */
  readonly #log: number[] = [];

  constructor(all: readonly ValueCluster[], budget: TwoAtomicBudget) {
    const { f, written, clusters } = computeZones(all, BY_INDEX);
    this.#clusters = clusters;
    this.#budget = budget;
    this.#inPlace = f;
    this.#begun = written.map((begun) => Math.max(-1, begun));
    this.#byBegin = Int32Array.from(clusters.keys()).sort((a, b) => this.#begun[a]! - this.#begun[b]!);
    this.#rank = new Int32Array(clusters.length);
    for (const [rank, write] of this.#byBegin.entries()) this.#rank[write] = rank;
    this.#reads = clusters
      .flatMap(({ reads }, write) => reads.map((op) => ({ op, write })))
      .sort((a, b) => a.op.invoked - b.op.invoked);
    const readsOf: number[][] = clusters.map(() => []);
    for (const [read, { write }] of this.#reads.entries()) readsOf[write]?.push(read);
    this.#readsOf = readsOf;
    this.#writesLeft = new RemainingItems(clusters.length);
    this.#writesLeftByBegin = new RemainingItems(clusters.length);
    this.#readsLeft = new RemainingItems(this.#reads.length);
    this.#writeTaken = new Uint8Array(clusters.length);
    this.#readTaken = new Uint8Array(this.#reads.length);
  }

  hasWrites(): boolean {
    return this.#writesLeft.last() >= 0;
  }

  /** Remaining writes that can be last, the latest to take effect first. */
  candidates(): number[] {
    const found: number[] = [];
    const left = this.#writesLeft;
    for (let write = left.last(); write >= 0 && this.#mayBeLast(write); write = left.previous(write)) found.push(write);
    return found;
  }

  /** Operations that are not placed yet. */
  left(): Operation[] {
    return [
      ...this.#clusters.flatMap(({ write }, i) => (this.#writeTaken[i] === 0 && write !== null ? [write] : [])),
      ...this.#reads.flatMap(({ op }, i) => (this.#readTaken[i] === 0 ? [op] : [])),
    ];
  }

  /** Places the candidate last, with everything that this forces before it. Undoes this and returns false if it fails. */
  tryEpoch(candidate: number): boolean {
    for (let write = candidate; ; ) {
      this.#budget.steps += 1;
      if (this.#budget.steps > this.#budget.stepsMax) break;
      if (this.#writeTaken[write] === 1 || !this.#mayBeLast(write)) break;
      this.#takeWrite(write);
      for (const read of this.#readsOf[write] ?? []) if (this.#readTaken[read] === 0) this.#takeRead(read);
      const next = this.#takeReadsAfter(this.#inPlace[write]!);
      if (next === null) break;
      if (next < 0) {
        this.#log.length = 0;
        return true;
      }
      write = next;
    }
    this.#budget.steps += this.#log.length;
    this.#undo();
    return false;
  }

  /** Whether no other remaining write began after this one took effect. */
  #mayBeLast(write: number): boolean {
    const latest = this.#writesLeftByBegin.last();
    const other = latest === this.#rank[write] ? this.#writesLeftByBegin.previous(latest) : latest;
    return other < 0 || this.#begun[this.#byBegin[other]!]! <= this.#inPlace[write]!;
  }

  /** Places the remaining reads that began after `at`. Returns the write that they all return; -1: none; null: they differ. */
  #takeReadsAfter(at: number): number | null {
    let returned = -1;
    for (let read = this.#readsLeft.last(); read >= 0; read = this.#readsLeft.previous(read)) {
      const found = this.#reads[read];
      if (found === undefined || found.op.invoked <= at) break;
      if (returned >= 0 && returned !== found.write) return null;
      returned = found.write;
      this.#takeRead(read);
    }
    return returned;
  }

  #takeWrite(write: number): void {
    this.#writesLeft.remove(write);
    this.#writesLeftByBegin.remove(this.#rank[write]!);
    this.#writeTaken[write] = 1;
    this.#log.push(write);
  }

  #takeRead(read: number): void {
    this.#readsLeft.remove(read);
    this.#readTaken[read] = 1;
    this.#log.push(-1 - read);
  }

  #undo(): void {
    for (let taken = this.#log.pop(); taken !== undefined; taken = this.#log.pop()) {
      if (taken < 0) {
        this.#readsLeft.restore(-1 - taken);
        this.#readTaken[-1 - taken] = 0;
      } else {
        this.#writesLeftByBegin.restore(this.#rank[taken]!);
        this.#writesLeft.restore(taken);
        this.#writeTaken[taken] = 0;
      }
    }
  }
}

/** A linked list of 0 .. count - 1. Items are removed and restored in O(1); the last one removed is restored first. */
class RemainingItems {
  private readonly before: Int32Array;
  private readonly after: Int32Array;
  private readonly count: number;
  constructor(count: number) {
    this.count = count;
    // `count` is a sentinel between the last and the first item.
    this.before = Int32Array.from({ length: count + 1 }, (_, i) => (i === 0 ? count : i - 1));
    this.after = Int32Array.from({ length: count + 1 }, (_, i) => (i === count ? 0 : i + 1));
  }
  last(): number {
    return this.previous(this.count);
  }
  /** The item before `member`; -1 if it is the first. */
  previous(member: number): number {
    const found = this.before[member] ?? this.count;
    return found === this.count ? -1 : found;
  }
  remove(member: number): void {
    const [before, after] = [this.before[member]!, this.after[member]!];
    this.after[before] = after;
    this.before[after] = before;
  }
  restore(member: number): void {
    this.after[this.before[member]!] = member;
    this.before[this.after[member]!] = member;
  }
}
