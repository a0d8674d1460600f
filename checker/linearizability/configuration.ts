/**
 * A configuration of the search between two completions: the state of the object, and which open
 * operations can still take effect.
 *
 * An open operation has one of three states, encoded in two bits:
 * - *owed*: available, and must take effect before it completes;
 * - *optional*: available, but need not take effect, because it could have taken effect earlier, at
 *   a point where nobody observed it;
 * - *done*: no longer available.
 *
 * Operations with an unknown outcome stay available forever. For these, only the number of used
 * ones per class is stored.
 *
 * Everything is in one Int32Array: state, flag, available bits, owed bits, counts. Its size depends
 * on the number of open operations, not on the length of the history.
 */

export type Configuration = Int32Array;

/** The position of the state in a configuration. */
export const STATE = 0;
/**
 * The position of the flag. The flag is 1 if the last operation was blind (it overwrote the state
 * without reading it) and nobody has observed it yet. Another blind operation directly after it
 * would be pointless.
 */
export const UNSEEN = 1;
/** The position at which the bits of the available operations begin. */
export const AVAILABLE = 2;

/** The sizes of the configurations of one search. */
export interface Layout {
  /** The number of 32-bit words that hold one bit for each open operation. */
  readonly words: number;
  /** The number of classes of crashed operations, which are those with an unknown outcome. */
  readonly counts: number;
}

export const initialConfiguration = ({ words, counts }: Layout): Configuration =>
  new Int32Array(AVAILABLE + 2 * words + counts);

/**
 * Whether `a` can do everything that `b` can, so that `b` need not be explored. Both must have the
 * same state. `a` needs at least the same available operations, no additional owed ones, and must
 * not have used more crashed operations of any class.
 */
function dominates(a: Configuration, b: Configuration, words: number): boolean {
  if (a[UNSEEN]! > b[UNSEEN]!) return false;

  // Compare the available bits, then the owed bits, then the counts.
  let at = AVAILABLE;
  for (const end = at + words; at < end; at++) if ((b[at]! & ~a[at]!) !== 0) return false;
  for (const end = at + words; at < end; at++) if ((a[at]! & ~b[at]!) !== 0) return false;
  for (; at < a.length; at++) if (a[at]! > b[at]!) return false;
  return true;
}

/** The configurations of one level, grouped by state, none of which dominates another. */
export class Antichain {
  readonly #words: number;
  readonly #byState = new Map<number, Configuration[]>();
  /**
   * Configurations that were added and later dominated. The search can skip them. Most levels have
   * none, and get no set.
   */
  #dropped: Set<Configuration> | undefined;
  /** Number of comparisons so far. The search counts them as steps. */
  comparisons = 0;

  constructor(words: number) {
    this.#words = words;
  }

  /** Returns false if an existing configuration dominates this one. */
  add(configuration: Configuration): boolean {
    const state = configuration[STATE]!;
    const peers = this.#byState.get(state);
    if (peers === undefined) {
      this.#byState.set(state, [configuration]);
      return true;
    }

    this.comparisons += peers.length;
    for (const peer of peers) if (dominates(peer, configuration, this.#words)) return false;

    let kept = 0;
    for (const peer of peers) {
      if (dominates(configuration, peer, this.#words)) {
        this.#dropped ??= new Set();
        this.#dropped.add(peer);
      } else peers[kept++] = peer;
    }
    peers.length = kept;
    peers.push(configuration);
    return true;
  }

  /**
   * Whether a configuration that was added earlier is still undominated. Ask only once for each
   * configuration, because a dominated one is then forgotten.
   */
  holds(configuration: Configuration): boolean {
    return this.#dropped?.delete(configuration) !== true;
  }
}
