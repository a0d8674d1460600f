/**
 * Collects the order of commits that the reads require. If a transaction had to see one version of
 * a key but read another, the writer of the first version must commit before that of the second.
 */

import { EdgeList } from "../graph/digraph.js";
import { Ints } from "../history/growable.js";
import type { Committed } from "./committed.js";

export class Requirements {
  /** From transactions to those that must commit later. */
  readonly edges: EdgeList;
  /**
   * For each edge that `require` added, the transaction that had to see the earlier version and
   * read the later one. These edges are the first in `edges`.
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
    const isContainedInList = cumulative && seen <= readVersion[read]!;
    if (earlier === later || earlier === reader || isContainedInList) return;

    // No order can help if the read returned the initial version, which nothing precedes. Nor can
    // it for a list, which would contain `seen` if that version were earlier.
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
    const explainedEdges = new Set<number>();
    return Array.from(this.#readers.view()).flatMap((reader, i) => {
      const [earlier, later] = this.edges.at(i);
      const edgeId = earlier * this.#committed.txns + later;
      if (!inside.has(earlier) || !inside.has(later) || explainedEdges.has(edgeId)) return [];
      explainedEdges.add(edgeId);
      return [reader, ...this.between(earlier, reader)];
    });
  }
}
