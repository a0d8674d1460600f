/** Collects which versions must be earlier than others, according to the reads. */

import { EdgeList } from "../graph/digraph.js";
import { Ints } from "../history/growable.js";
import type { Committed } from "./committed.js";

export class Requirements {
  /** From transactions to those that must commit later. */
  readonly edges: EdgeList;
  /**
   * For each of the first edges, the transaction that had to see the earlier version and read the
   * later one.
   */
  readonly #readers: Ints;
  /** Transactions that no commit order explains. */
  contradiction: readonly number[] | null = null;
  /** The transactions through which one transaction becomes visible to another. */
  between: (writer: number, reader: number) => readonly number[] = () => [];
  readonly #committed: Committed;

  constructor(committed: Committed) {
    this.#committed = committed;
    this.edges = new EdgeList(committed.readKey.length + 3 * committed.txns);
    this.#readers = new Ints(committed.readKey.length);
  }

  /**
   * Records that `reader` must see the version `seen`, but read another one. `read` is the index of
   * that read in `Committed`. Pass the writer of `seen` as `earlier` if it is at hand, because
   * looking it up misses the cache.
   */
  require(
    seen: number,
    reader: number,
    read: number,
    earlier = this.#committed.versionWriter[seen]!,
  ): void {
    const { cumulative, readVersion, readWriter } = this.#committed;
    const later = readWriter[read]!;
    if (earlier === later || earlier === reader || (cumulative && seen <= readVersion[read]!)) {
      return;
    }

    // No version precedes the initial one. For lists, a read of a version also shows the previous
    // ones.
    if (later < 0 || cumulative) {
      this.contradiction ??= [earlier, reader, ...this.between(earlier, reader)];
      return;
    }
    this.edges.add(earlier, later);
    this.#readers.push(reader);
  }

  /** The readers from which the requirements between these transactions follow. */
  reasonsAmong(txns: readonly number[]): readonly number[] {
    const inside = new Set(txns);
    const known = new Set<number>();
    return Array.from(this.#readers.view()).flatMap((reader, i) => {
      const [earlier, later] = this.edges.at(i);
      const name = earlier * this.#committed.txns + later;
      if (!inside.has(earlier) || !inside.has(later) || known.has(name)) return [];
      known.add(name);
      return [reader, ...this.between(earlier, reader)];
    });
  }
}
