/**
 * Reduces reads by predicate to reads of single keys (Adya 1999, section 3.1.3: the version set of
 * a predicate).
 *
 * Such a read sees one version of every key. The rows that it returned are ordinary reads. Of each
 * other key it saw some version that does not match, perhaps the initial one or a deletion. Such a
 * *missed row* is a read with several possible writers, which `repeats.ts` and `choices.ts` decide.
 * Keys that never match are left out, because any of their versions will do.
 *
 * In the history, a predicate has the number of a key. Its micro-operation is followed by one read
 * for each row, and its `mopLength` is the number of these rows.
 */

import { Ints } from "../history/growable.js";
import {
  MISSED,
  NOTHING,
  OK,
  READ,
  type TxnHistory,
  WRITE,
} from "../history/transaction-columns.js";
import { indexRows, nameKey, type Predicate } from "../model/predicate.js";
import type { InferredAnomalies } from "./inferred-anomaly.js";

/**
 * Whether the predicate of a read selects a version of a key: an element, or NOTHING for the
 * initial one.
 */
export const selectsVersion = (
  history: TxnHistory,
  predicate: number,
  key: number,
  element: number,
): boolean =>
  history.predicates.get(predicate)!(
    nameKey(history.keyName(key)),
    element === NOTHING ? (history.initialValue?.(key) ?? null) : history.elementValue(element),
  );

/** The same history, with a read of each row that a predicate might have returned and did not. */
export function withMissedRows(history: TxnHistory): TxnHistory {
  if (history.predicates.size === 0) return history;
  const { txns, txnType, mopKind, mopKey, mopTarget, mopLength, predicates } = history;
  const candidates = findCandidates(history);

  const kinds = new Ints();
  const keys = new Ints();
  const targets = new Ints();
  const lengths = new Ints();
  const add = (kind: number, key: number, target: number, length: number): void => {
    kinds.push(kind);
    keys.push(key);
    targets.push(target);
    lengths.push(length);
  };

  const mopStart = new Int32Array(txns);
  const mopCount = new Int32Array(txns);
  for (let txn = 0; txn < txns; txn++) {
    mopStart[txn] = kinds.length;
    const ownWrites = new Map<number, number>();
    const start = history.mopStart[txn]!;
    for (let mop = start; mop < start + history.mopCount[txn]!; mop++) {
      const key = mopKey[mop]!;
      const predicateMop = kinds.length;
      add(mopKind[mop]!, key, mopTarget[mop]!, mopLength[mop]!);
      if (mopKind[mop] === WRITE) ownWrites.set(key, mopTarget[mop]!);
      if (txnType[txn] !== OK || !predicates.has(key)) continue;

      // Add a missed row for each candidate that was not returned, and count it as a row.
      const returned = new Set(mopKey.subarray(mop + 1, mop + 1 + mopLength[mop]!));
      for (const other of candidates.get(key)!) {
        // An own write that does not match explains why the row is missing.
        const ownElement = ownWrites.get(other);
        if (returned.has(other)) continue;
        if (ownElement !== undefined && !selectsVersion(history, key, other, ownElement)) continue;
        add(READ, other, NOTHING, MISSED);
        lengths.buffer[predicateMop]!++;
      }
    }
    mopCount[txn] = kinds.length - mopStart[txn]!;
  }

  const columns = {
    mopKind: Uint8Array.from(kinds.view()),
    mopKey: keys.view(),
    mopTarget: targets.view(),
  };
  return {
    ...history,
    ...columns,
    mopLength: lengths.view(),
    mopStart,
    mopCount,
    hasRepeats: true,
  };
}

/** For each predicate, the keys with a version that it selects. */
function findCandidates(history: TxnHistory): ReadonlyMap<number, readonly number[]> {
  const all = Array.from({ length: history.keys }, (_, key) => ({
    key,
    name: nameKey(history.keyName(key)),
    versions: [history.initialValue?.(key) ?? null],
  }));
  for (const [element, key] of history.elementKey.entries()) {
    all[key]!.versions.push(history.elementValue(element));
  }

  const findRows = indexRows(all.filter(({ key }) => !history.predicates.has(key)));
  const search = (selects: Predicate): readonly number[] =>
    findRows(selects)
      .filter(({ name, versions }) => versions.some((value) => selects(name, value)))
      .map(({ key }) => key);
  return new Map(
    [...history.predicates].map(([predicate, selects]) => [predicate, search(selects)]),
  );
}

/**
 * Finds wrong rows: a row that a predicate returned twice, a returned row that does not match, and
 * a missed row that matched all the time.
 */
export function checkRows(history: TxnHistory, findings: InferredAnomalies): void {
  const { txns, txnType, mopStart, mopCount, mopKey, mopTarget, mopLength, predicates } = history;
  if (predicates.size === 0) return;

  for (let txn = 0; txn < txns; txn++) {
    if (txnType[txn] !== OK) continue;
    for (
      let predicateStep = mopStart[txn]!;
      predicateStep < mopStart[txn]! + mopCount[txn]!;
      predicateStep++
    ) {
      if (!predicates.has(mopKey[predicateStep]!)) continue;
      const seen = new Set<number>();
      for (let mop = predicateStep + 1; mop <= predicateStep + mopLength[predicateStep]!; mop++) {
        const key = mopKey[mop]!;
        const element = mopTarget[mop]!;
        const isMissed = mopLength[mop] === MISSED;
        const isWrong =
          seen.has(key) ||
          selectsVersion(history, mopKey[predicateStep]!, key, element) === isMissed;
        if (isWrong) {
          findings.add("wrong-row", { kind: "odd-element", txn, mop, element });
        }
        seen.add(key);
      }
    }
  }
}
