/**
 * Lets a core assert its invariants, including invariants that involve other nodes:
 * `members.invariants?.assert(...)`.
 *
 * Only simulations provide `invariants`, so a real replica does not even evaluate the conditions.
 * The invariants assume correct nodes whose disks keep their data. A planted bug or a wiped disk
 * must show in the history instead, so either of them turns the assertions off.
 */

export interface Invariants {
  /** @throws an error that names the invariant, unless `holds` is true */
  assert(holds: boolean, invariant: string): void;
  /**
   * The cores of this class on the other nodes that run. What they have in memory may not be
   * durable yet.
   */
  listPeers<T>(type: abstract new (...args: never[]) => T): readonly T[];
}
