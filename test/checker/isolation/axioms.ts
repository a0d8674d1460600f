/**
 * Checks isolation levels by their axioms. Tries every order of commits: in one of them, each
 * transaction must have read the latest version of each key among those that the level makes
 * visible to it. For small histories only.
 *
 * Biswas and Enea (OOPSLA 2019) for all but read uncommitted and committed (Adya 1999) and parallel
 * snapshot isolation (Cerone, Bernardi and Gotsman, CONCUR 2015). Shares only the history with the
 * checker.
 */

import {
  FAIL,
  INFO,
  NEVER,
  NOT_INVOKED,
  OK,
  type TxnHistory,
  txnValue,
} from "../../../checker/history/transaction-columns.js";
import type { Level } from "../../../checker/isolation/levels.js";

/** A read of values that other transactions wrote. */
interface Read {
  readonly key: string;
  /**
   * The writers of these values: at most one for a register, those of all elements in order for a
   * list.
   */
  readonly from: readonly number[];
}

interface Txn {
  readonly reads: readonly Read[];
  readonly writes: ReadonlyMap<string, readonly unknown[]>;
  /** Whether its reads include its own earlier writes. */
  readonly consistent: boolean;
}

/**
 * Null: undecided. Reads of uncommitted appends prove no order, so they do not decide read
 * uncommitted on lists.
 */
export const holdsByAxioms = (history: TxnHistory, level: Level): boolean | null => {
  // Reads of registers do not show the order of writes, so they cannot contradict it.
  if (level.rule === "uncommitted" && history.workload === "rw-register") return true;
  const all = Array.from({ length: history.txns }, (_, txn) => txn).filter(
    (txn) => history.txnType[txn] !== FAIL,
  );
  const open = all.filter((txn) => history.txnType[txn] === INFO);
  // Each transaction of unknown outcome may have committed or not.
  let holds: boolean | null = false;
  for (let chosen = 0; chosen < 2 ** open.length; chosen++) {
    const committed = all.filter(
      (txn) => !open.includes(txn) || (chosen & (1 << open.indexOf(txn))) !== 0,
    );
    holds = holdsOf(history, level, committed);
    if (holds === true) return true;
  }
  return holds === null && level.rule === "uncommitted" ? null : false;
};

/** Null if a transaction read a value that none of these wrote. */
const holdsOf = (
  history: TxnHistory,
  { rule, order }: Level,
  committed: readonly number[],
): boolean | null => {
  const lists = history.workload === "list-append";
  const writes = new Map(committed.map((txn) => [txn, writesOf(history, txn)]));
  const txns = new Map<number, Txn>();
  for (const txn of committed) {
    const txnReads = readsOf(history, txn, writes);
    if (txnReads === null) return null;
    txns.set(txn, txnReads);
  }
  if (rule !== "uncommitted" && [...txns.values()].some(({ consistent }) => !consistent)) {
    return false;
  }
  const mustPrecede = (a: number, b: number): boolean =>
    order !== null &&
    precedes(history, a, b) &&
    (order === "realtime" || history.txnProcess[a] === history.txnProcess[b]);
  const readFrom = (a: number, b: number): boolean =>
    a !== b && txns.get(b)!.reads.some(({ from }) => from.includes(a));
  const direct = (a: number, b: number): boolean => mustPrecede(a, b) || readFrom(a, b);
  const wroteSame = (a: number, b: number): boolean =>
    [...txns.get(a)!.writes.keys()].some((key) => txns.get(b)!.writes.has(key));

  const explains = (sequence: readonly number[]): boolean => {
    const place = new Map(sequence.map((txn, i) => [txn, i]));
    const before = (a: number, b: number): boolean => place.get(a)! < place.get(b)!;
    for (const a of committed) {
      for (const b of committed) {
        if (a !== b && mustPrecede(a, b) && !before(a, b)) return false;
        if (rule !== "uncommitted" && readFrom(a, b) && !before(a, b)) return false;
      }
    }
    // A list that was read is a prefix of all appends to it in the order of commits.
    if (lists) {
      for (const { reads } of txns.values()) {
        for (const { key, from } of reads) {
          const order = sequence.filter((txn) => txns.get(txn)!.writes.has(key));
          if (from.some((writer, i) => writer !== order[i])) return false;
        }
      }
    }
    if (rule === "uncommitted" || rule === "committed") return true;
    const closure = (
      step: (a: number, b: number) => boolean,
    ): ((a: number, b: number) => boolean) => {
      const reached = new Set<string>();
      const from = (start: number, at: number): void => {
        for (const next of committed) {
          if (next === at || !step(at, next) || reached.has(`${start} ${next}`)) continue;
          reached.add(`${start} ${next}`);
          from(start, next);
        }
      };
      for (const txn of committed) from(txn, txn);
      return (a, b) => reached.has(`${a} ${b}`);
    };
    const notAfter = (a: number, b: number): boolean => a === b || before(a, b);
    const sees: { readonly [rule: string]: (a: number, b: number, read: number) => boolean } = {
      monotonic: (a, b, read) =>
        txns
          .get(b)!
          .reads.slice(0, read)
          .some(({ from }) => from.includes(a)),
      atomic: direct,
      causal: closure(direct),
      "parallel-snapshot": closure((a, b) => direct(a, b) || (wroteSame(a, b) && before(a, b))),
      prefix: (a, b) => committed.some((c) => c !== b && notAfter(a, c) && direct(c, b)),
      snapshot: (a, b) =>
        committed.some(
          (c) => c !== b && notAfter(a, c) && (direct(c, b) || (wroteSame(c, b) && before(c, b))),
        ),
      serializable: before,
    };
    const mustSee = sees[rule]!;
    for (const [reader, { reads }] of txns) {
      for (const [i, { key, from }] of reads.entries()) {
        for (const writer of committed) {
          if (writer === reader || from.includes(writer) || !txns.get(writer)!.writes.has(key)) {
            continue;
          }
          if (
            mustSee(writer, reader, i) &&
            (lists || from.length === 0 || !before(writer, from[0]!))
          ) {
            return false;
          }
        }
      }
    }
    return true;
  };

  const tryAll = (done: readonly number[], left: readonly number[]): boolean =>
    left.length === 0
      ? explains(done)
      : left.some((txn) =>
          tryAll(
            [...done, txn],
            left.filter((other) => other !== txn),
          ),
        );
  return tryAll([], committed);
};

const writesOf = (history: TxnHistory, txn: number): ReadonlyMap<string, readonly unknown[]> => {
  const written = new Map<string, readonly unknown[]>();
  for (const [f, key, value] of txnValue(history, txn)) {
    const name = JSON.stringify(key);
    if (f === "w") written.set(name, [value]);
    else if (f === "append") written.set(name, [...(written.get(name) ?? []), value]);
  }
  return written;
};

/** Null if it read a value that is not the last write of a committed transaction. */
const readsOf = (
  history: TxnHistory,
  txn: number,
  writes: ReadonlyMap<number, ReadonlyMap<string, readonly unknown[]>>,
): Txn | null => {
  const reads: Read[] = [];
  const own = new Map<string, readonly unknown[]>();
  let consistent = true;
  for (const [f, key, value] of history.txnType[txn] === OK ? txnValue(history, txn) : []) {
    const name = JSON.stringify(key);
    if (f === "w") own.set(name, [value]);
    else if (f === "append") own.set(name, [...(own.get(name) ?? []), value]);
    else {
      let seen: readonly unknown[];
      if (Array.isArray(value)) seen = value;
      else if (value === null) seen = [];
      else seen = [value];

      const mine = own.get(name) ?? [];
      const ends =
        mine.length > 0 && mine.every((each, i) => each === seen[seen.length - mine.length + i]);
      if (ends && f !== "append" && history.workload === "rw-register") continue;
      if (ends) seen = seen.slice(0, seen.length - mine.length);
      else if (mine.length > 0) consistent = false;
      const from: number[] = [];
      for (let at = 0; at < seen.length; ) {
        const writer = [...writes].find(
          ([other, written]) => other !== txn && written.get(name)?.includes(seen[at]),
        );
        const all = writer?.[1].get(name) ?? [];
        if (writer === undefined || !all.every((each, i) => each === seen[at + i])) return null;
        from.push(writer[0]);
        at += all.length;
      }
      reads.push({ key: name, from });
    }
  }
  return { reads, writes: writes.get(txn)!, consistent };
};

/**
 * A transaction without an invocation follows the previous completion of its process, and
 * everything before that.
 */
const precedes = (history: TxnHistory, a: number, b: number): boolean => {
  const { txnType, txnInvoked, txnCompleted, txnProcess } = history;
  if (txnType[a] !== OK || txnCompleted[a] === NEVER) return false;
  if (txnInvoked[b] !== NOT_INVOKED) return txnCompleted[a]! < txnInvoked[b]!;
  return Array.from(txnCompleted).some(
    (completed, c) =>
      txnProcess[c] === txnProcess[b] &&
      completed >= txnCompleted[a]! &&
      completed < txnCompleted[b]!,
  );
};
