/**
 * The Raft log in memory: the entries after the latest compaction, and the voter configurations in
 * them.
 */

import type { NodeName } from "../protocol/wire.js";
import type { RaftEntry } from "./message.js";

interface Voters {
  /** Index of the entry with this configuration; 0 for the initial configuration. */
  readonly index: number;
  readonly voters: readonly NodeName[];
}

export class RaftLog {
  #entries: RaftEntry[] = [];
  /** The index of the last compacted entry. */
  #baseAt = 0;
  /** The term of the last compacted entry. */
  #baseTerm = 0;
  /** Voter configurations, latest last. Never empty. */
  #voters: Voters[];

  constructor(voters: readonly NodeName[]) {
    this.#voters = [{ index: 0, voters }];
  }

  get baseIndex(): number {
    return this.#baseAt;
  }

  get baseTerm(): number {
    return this.#baseTerm;
  }

  get lastIndex(): number {
    return this.#baseAt + this.#entries.length;
  }

  get lastTerm(): number {
    return this.#entries.at(-1)?.term ?? this.#baseTerm;
  }

  /**
   * The voters of the latest configuration entry, committed or not: a server uses the latest
   * configuration in its log (Ongaro 2014, 4.1).
   */
  get voters(): readonly NodeName[] {
    return this.#voters.at(-1)!.voters;
  }

  /** Index of the latest configuration entry. */
  get votersIndex(): number {
    return this.#voters.at(-1)!.index;
  }

  votersUpTo(index: number): readonly NodeName[] {
    return this.#voters.findLast((each) => each.index <= index)?.voters ?? [];
  }

  /** Whether the node is a voter in the configuration at `index` or in any later one. */
  isVoterSince(index: number, name: NodeName): boolean {
    const later = this.#voters.filter((each) => each.index > index).map(({ voters }) => voters);
    return [this.votersUpTo(index), ...later].some((voters) => voters.includes(name));
  }

  /** The term of an entry, or null if it does not exist or is compacted and not the base. */
  termOf(index: number): number | null {
    return index === this.#baseAt ? this.#baseTerm : (this.entry(index)?.term ?? null);
  }

  entry(index: number): RaftEntry | undefined {
    return index <= this.#baseAt ? undefined : this.#entries[index - this.#baseAt - 1];
  }

  from(index: number, countMax = Number.POSITIVE_INFINITY): readonly RaftEntry[] {
    const start = Math.max(0, index - this.#baseAt - 1);
    return this.#entries.slice(start, start + countMax);
  }

  /** The index at which the term of the entry at `index` begins, as far as the log is in memory. */
  firstOfTerm(index: number): number {
    const term = this.termOf(index);
    let first = index;
    while (first - 1 > this.#baseAt && this.termOf(first - 1) === term) first--;
    return first;
  }

  /** Appends the entry, after removing any entries at its index or later. */
  append(entry: RaftEntry): void {
    if (entry.index <= this.lastIndex) this.#truncate(entry.index);
    this.#entries.push(entry);
    if (entry.command.op === "voters" && entry.index > this.votersIndex) {
      this.#voters.push({ index: entry.index, voters: entry.command.voters });
    }
  }

  /** Removes all entries up to and including this index. */
  compact(index: number): void {
    const term = this.termOf(index);
    if (index <= this.#baseAt || term === null) return;
    this.#entries = this.#entries.slice(index - this.#baseAt);
    this.#baseAt = index;
    this.#baseTerm = term;
  }

  /** Removes all entries and continues after `base`. `voters`: the configuration at that point. */
  reset(base: { readonly index: number; readonly term: number }, voters: Voters): void {
    this.#entries = [];
    this.#baseAt = base.index;
    this.#baseTerm = base.term;
    this.#voters = [voters];
  }

  /** Forgets configurations before `index`, which a snapshot contains from now on. */
  forgetVotersBefore(index: number): void {
    const settled = this.votersUpTo(index);
    this.#voters = [
      { index, voters: settled },
      ...this.#voters.filter((each) => each.index > index),
    ];
  }

  #truncate(index: number): void {
    this.#entries.length = Math.max(0, index - this.#baseAt - 1);
    const kept = this.#voters.filter((each) => each.index < index);
    // The configuration before the first entry in memory is committed and never removed.
    this.#voters = kept.length > 0 ? kept : this.#voters.slice(0, 1);
  }
}
