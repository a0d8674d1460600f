/**
 * Per-read staleness of one register: a lower bound on the number of newer writes that had
 * overwritten a read's value before the read began.
 *
 * For a read r of value v let F be the first event by which v was certainly written: the completion
 * of its write, or of another read of v. A write invoked after F that was itself certainly in place
 * (by the same rule) before r was invoked is an *overwriter*: in every legal order it comes after
 * v's write and before r. One overwriter proves that the history is not linearizable. With n
 * overwriters there is no order in which every read returns one of the n latest writes.
 *
 * If v was written more than once, F is the maximum over all writes that r may have read from
 * (invoked before r completed). This can hide staleness, but never reports a fresh read as stale.
 *
 * Cost: O((reads + writes) log writes).
 */

import { countBelow } from "../base/lists.js";
import { INITIAL_ID, type Register } from "../history/registers.js";

/** In `overwriter`: no write proves the read stale. */
export const FRESH = -1;
/** In `overwriter`: no write of this value was invoked before the read completed. */
export const UNWRITTEN = -2;
/** In `provenBy` and `inPlaceBy`: no operation. */
export const NOBODY = -1;
/** No entry of `Candidates`, or no position of a write. */
const NOT_FOUND = -1;
/**
 * The position of the write of the initial value, which is not among the writes of the register.
 */
const INITIAL_WRITE = -1;
/** An event index before all events. */
const BEFORE_HISTORY = -1;

/** One entry per read (`register.reads`) or per write (`register.writes`). */
export interface ReadBounds {
  /** Per read: position of the earliest overwriter, or FRESH, or UNWRITTEN. */
  readonly overwriter: Int32Array;
  /**
   * Per read: position of the overwriter that was acknowledged first, if that was before the read
   * began; otherwise FRESH. Such a read is stale. A read with only other overwriters is an
   * inversion.
   */
  readonly missed: Int32Array;
  /** Per read: number of overwriters. */
  readonly versionsBehind: Int32Array;
  /** Per read: number of writes that it may have read from. The initial value counts as a write. */
  readonly candidates: Int32Array;
  /**
   * Per write: row of the operation (the write or a reader) whose completion proves that it took
   * effect, or NOBODY.
   */
  readonly provenBy: Int32Array;
  /** Per write: when that operation completed; infinity if there is none. */
  readonly provenAt: Float64Array;
  /**
   * Per read: row of the operation whose completion is F; NOBODY if F is the start of the history
   * or does not exist.
   */
  readonly inPlaceBy: Int32Array;
}

interface BoundOptions {
  /**
   * Whether a read proves that the write of its value has taken effect. True for atomic registers;
   * in a regular register only the completion of the write does.
   */
  readonly readsProve: boolean;
}

/** The bounds for an atomic register. */
export const computeReadBounds = (register: Register): ReadBounds =>
  computeBounds(register, { readsProve: true });

/** Computes the bounds of every read of the register. */
export const computeBounds = (register: Register, { readsProve }: BoundOptions): ReadBounds => {
  const { readSpans, writeSpans, returned, siblings } = register;
  const byValue = candidatesByValue(register);
  if (readsProve) attributeReads(register, byValue);
  rankCandidates(byValue);

  const count = readSpans.rows.length;
  const overwriter = new Int32Array(count).fill(FRESH);
  const missed = new Int32Array(count).fill(FRESH);
  const candidates = new Int32Array(count);
  const inPlaceBy = new Int32Array(count).fill(NOBODY);

  const { provenBy, provenAt } = collectProofs(writeSpans.rows.length, byValue);
  const earliest = earliestInPlaceFrom(provenAt);
  const earliestAcknowledged = earliestInPlaceFrom(writeSpans.end);
  // For each read with an overwriter, the position of the first write that was invoked after F.
  const firstAfterF = new Int32Array(count);

  for (let i = 0; i < count; i++) {
    // Find the newest write that the read may have read from. Its `at` is the event F.
    const completed = readSpans.end[i]!;
    let source = freshestCandidate(byValue, returned[i]!, completed);
    candidates[i] = countInvokedBefore(byValue, returned[i]!, completed);
    for (const id of siblings.get(i) ?? []) {
      candidates[i]! += countInvokedBefore(byValue, id, completed);
      const other = freshestCandidate(byValue, id, completed);
      if (other === NOT_FOUND) continue;
      if (source === NOT_FOUND || byValue.at[other]! > byValue.at[source]!) source = other;
    }
    if (source === NOT_FOUND) {
      overwriter[i] = UNWRITTEN;
      continue;
    }

    // The read has an overwriter if a write that began after F was in place before the read began.
    const from = countBelow(writeSpans.start, byValue.at[source]!);
    const first = from < earliest.length ? earliest[from]! : NOT_FOUND;
    if (first === NOT_FOUND || provenAt[first]! >= readSpans.start[i]!) continue;

    overwriter[i] = first;
    const acknowledged = earliestAcknowledged[from]!;
    if (acknowledged !== NOT_FOUND && writeSpans.end[acknowledged]! < readSpans.start[i]!) {
      missed[i] = acknowledged;
    }
    firstAfterF[i] = from;
    inPlaceBy[i] = byValue.by[source]!;
  }

  const versionsBehind = countOverwriters(register, { overwriter, firstAfterF, provenAt });
  return { overwriter, missed, versionsBehind, candidates, provenBy, provenAt, inPlaceBy };
};

/**
 * The writes of each value, sorted by invocation. The initial value counts as the first write of
 * null. The entries of value v are first[v] .. first[v + 1] - 1; flat arrays avoid one object per
 * value.
 */
interface Candidates {
  readonly first: Int32Array;
  /** The position of the write in `register.writes`, or INITIAL_WRITE. */
  readonly position: Int32Array;
  /** The event index of its invocation. The initial value has BEFORE_HISTORY. */
  readonly invoked: Float64Array;
  /** The event index by which the write had certainly taken effect. */
  readonly at: Float64Array;
  /** The row of the operation that completed at that event, or NOBODY. */
  readonly by: Int32Array;
  /** Among this and the earlier entries of the same value: the one with the largest `at`. */
  readonly latest: Int32Array;
}

const candidatesByValue = ({ valueCount, writeSpans, written }: Register): Candidates => {
  const { rows, start, end } = writeSpans;

  // This is a counting sort: count the writes of each value, and sum the counts up.
  const first = new Int32Array(valueCount + 1);
  first[INITIAL_ID + 1] = 1;
  for (const id of written) first[id + 1]!++;
  for (let id = 0; id < valueCount; id++) first[id + 1]! += first[id]!;

  const next = first.slice();
  const count = rows.length + 1;
  const position = new Int32Array(count);
  const invoked = new Float64Array(count);
  const at = new Float64Array(count);
  const by = new Int32Array(count);

  // Put each write into the next free entry of its value, beginning with the initial one.
  for (let i = INITIAL_WRITE; i < rows.length; i++) {
    const isInitial = i === INITIAL_WRITE;
    const entry = next[isInitial ? INITIAL_ID : written[i]!]!++;
    position[entry] = i;
    invoked[entry] = isInitial ? BEFORE_HISTORY : start[i]!;
    at[entry] = isInitial ? BEFORE_HISTORY : end[i]!;
    by[entry] = isInitial ? NOBODY : rows[i]!;
  }
  return { first, position, invoked, at, by, latest: new Int32Array(count) };
};

/** Number of writes of the value that were invoked before `index`. */
const countInvokedBefore = ({ first, invoked }: Candidates, id: number, index: number): number => {
  const low = first[id]!;
  return countBelow(invoked, index, low, first[id + 1]) - low;
};

/**
 * Of the writes of a value that were invoked before `index`, the entry that took effect last, or
 * NOT_FOUND if there are none.
 */
const freshestCandidate = (byValue: Candidates, id: number, index: number): number => {
  const invoked = countInvokedBefore(byValue, id, index);
  return invoked === 0 ? NOT_FOUND : byValue.latest[byValue.first[id]! + invoked - 1]!;
};

/**
 * A read that completed before the second write of its value was invoked must have read from the
 * first. So that write had taken effect when the read completed, which may lower its `at`.
 */
const attributeReads = ({ siblings, readSpans, returned }: Register, byValue: Candidates): void => {
  const { rows, end } = readSpans;
  for (let i = 0; i < rows.length; i++) {
    if (siblings.size > 0 && siblings.has(i)) continue;
    const id = returned[i]!;
    const entry = byValue.first[id]!;
    if (end[i]! >= byValue.at[entry]! || countInvokedBefore(byValue, id, end[i]!) !== 1) continue;
    byValue.at[entry] = end[i]!;
    byValue.by[entry] = rows[i]!;
  }
};

/** Fills in `latest`. */
const rankCandidates = ({ first, at, latest }: Candidates): void => {
  for (let id = 0; id + 1 < first.length; id++) {
    let best = first[id]!;
    for (let entry = best; entry < first[id + 1]!; entry++) {
      if (at[entry]! > at[best]!) best = entry;
      latest[entry] = best;
    }
  }
};

const collectProofs = (
  writes: number,
  { position, at, by }: Candidates,
): Pick<ReadBounds, "provenBy" | "provenAt"> => {
  const provenBy = new Int32Array(writes).fill(NOBODY);
  const provenAt = new Float64Array(writes).fill(Number.POSITIVE_INFINITY);
  for (let entry = 0; entry < position.length; entry++) {
    const write = position[entry]!;
    if (write === INITIAL_WRITE || at[entry] === Number.POSITIVE_INFINITY) continue;
    provenBy[write] = by[entry]!;
    provenAt[write] = at[entry]!;
  }
  return { provenBy, provenAt };
};

/**
 * For each position, the write that was proven first among those from that position on, or
 * NOT_FOUND if none of them is proven.
 */
const earliestInPlaceFrom = (provenAt: Float64Array): Int32Array => {
  const earliest = new Int32Array(provenAt.length);
  let best = NOT_FOUND;
  let bestAt = Number.POSITIVE_INFINITY;
  for (let i = provenAt.length - 1; i >= 0; i--) {
    if (provenAt[i]! < bestAt) {
      best = i;
      bestAt = provenAt[i]!;
    }
    earliest[i] = best;
  }
  return earliest;
};

/**
 * For every read with an overwriter, counts the writes from its position in `firstAfterF` on that
 * were proven before the read was invoked. Writes enter a Fenwick tree in the order of their
 * proofs, and reads query it in the order of their invocations. The tree counts the entered writes
 * below a position, and the others are the overwriters.
 */
const countOverwriters = (
  { readSpans }: Register,
  {
    overwriter,
    firstAfterF,
    provenAt,
  }: Pick<ReadBounds, "overwriter" | "provenAt"> & { readonly firstAfterF: Int32Array },
): Int32Array => {
  const versionsBehind = new Int32Array(overwriter.length);
  if (overwriter.every((position) => position < 0)) return versionsBehind;

  const entering = Uint32Array.from(provenAt.keys())
    .filter((position) => provenAt[position] !== Number.POSITIVE_INFINITY)
    .sort((a, b) => provenAt[a]! - provenAt[b]!);
  const tree = new Int32Array(provenAt.length + 1);
  let entered = 0;

  for (let i = 0; i < overwriter.length; i++) {
    if (overwriter[i]! < 0) continue;

    while (entered < entering.length && provenAt[entering[entered]!]! < readSpans.start[i]!) {
      for (let node = entering[entered]! + 1; node < tree.length; node += node & -node) {
        tree[node]!++;
      }
      entered++;
    }

    let enteredBelow = 0;
    for (let node = firstAfterF[i]!; node > 0; node -= node & -node) enteredBelow += tree[node]!;
    versionsBehind[i] = entered - enteredBelow;
  }
  return versionsBehind;
};
