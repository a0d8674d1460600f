/**
 * Strict serializability of register transactions is linearizability of all registers together.
 * This file puts the question to the search of `../linearizability/backtracking.ts`. That search
 * runs one transaction after the other, and so need not choose a writer for each read.
 *
 * A state of the search is a vector with the *value* of each register. A value is a number that
 * stands for all versions that explain the same reads (see `numberValues`).
 */

import { countWhile } from "../base/lists.js";
import { memoize } from "../base/memoize.js";
import { type Automaton, NO_STEP } from "../linearizability/automaton.js";
import { Backtracking } from "../linearizability/backtracking.js";
import { Vectors } from "../model/vectors.js";
import { type Committed, INITIAL_VERSION, OPEN_END } from "./committed.js";
import { sortedBy } from "./given-order.js";

interface Transaction {
  /** Its place in the order of invocations. */
  readonly position: number;
  readonly start: number;
  /** Infinity if the outcome is unknown. */
  readonly end: number;
  readonly reads: Read[];
  readonly writes: Write[];
}

interface Read {
  readonly txn: Transaction;
  readonly key: number;
  /** The values that explain it. A row that a predicate did not return has several. */
  readonly values: ReadonlySet<number>;
  /** The transactions that wrote such a value, and that real time allows as its writer. */
  readonly sources: Transaction[];
  /** Writes that ended before this event had been overwritten when the reader began. */
  readonly overwrittenBefore: number;
  /** The latest end of this read and of the reads of its key that began earlier. */
  readonly latestEnd: number;
}

interface Write {
  readonly txn: Transaction;
  readonly key: number;
  readonly value: number;
  /** Whether it is a possible source of any read. */
  isReadable: boolean;
}

interface Register {
  /** The reads of the register, in the order of their invocations. */
  readonly reads: Read[];
  /** Its writers with a known outcome, in the order of their completions. */
  readonly writers: Transaction[];
}

const INITIAL_VALUE = 0;
/** All values that nobody reads count as one, so that their order makes no further states. */
const UNREAD_VALUE = 1;

/** `byStart` has the transaction for each position of the search. */
export function createSerialSearch(committed: Committed): {
  readonly search: Backtracking;
  readonly byStart: Int32Array;
} {
  const byStart = sortedBy(committed.begun);
  const { transactions, registers } = collectAccesses(committed, byStart);
  const search = new Backtracking({
    automaton: createAutomaton(transactions, committed.keys),
    start: transactions.map(({ start }) => start),
    end: transactions.map(({ end }) => end),
    mayComeNext: (position, isPlaced, now) =>
      transactions[position]!.writes.every((write) =>
        keepsReadsPossible(write, registers[write.key]!, isPlaced, now),
      ),
  });
  return { search, byStart };
}

function createAutomaton(transactions: readonly Transaction[], keys: number): Automaton {
  const states = new Vectors(keys);
  return {
    classOf: Int32Array.from(transactions.keys()),
    effects: transactions.map(({ writes }) => (writes.length === 0 ? "read" : "update")),
    next(state, position) {
      const { reads, writes } = transactions[position]!;
      for (const { key, values } of reads) {
        if (!values.has(states.get(state, key))) return NO_STEP;
      }

      let after = state;
      for (const { key, value, isReadable } of writes) {
        after = states.with(after, key, isReadable ? value : UNREAD_VALUE);
      }
      return after;
    },
    stateOf: (state) => state,
    get weight() {
      return states.weight;
    },
  };
}

/**
 * Whether the next reads of a register can still get their values if `write` comes next. Without
 * this, the search would notice a wrong order of two writes only at the read, and then try all
 * orders of the transactions in between.
 */
function keepsReadsPossible(
  write: Write,
  { reads, writers }: Register,
  isPlaced: Uint8Array,
  now: number,
): boolean {
  const isUnplaced = (txn: Transaction): boolean =>
    txn !== write.txn && isPlaced[txn.position] === 0;

  // By the time `overwrittenAt`, another unplaced writer will have replaced the value of `write`.
  let next = countWhile(writers.length, (i) => writers[i]!.end < now);
  while (next < writers.length && !isUnplaced(writers[next]!)) next++;
  const overwrittenAt = writers[next]?.end ?? Infinity;

  // An unplaced read whose sources are all placed can only get its value from `write`. So `write`
  // must have a value that explains the read, and must last until the read begins.
  const horizon = write.txn.end === Infinity ? now : write.txn.end;
  const firstOpen = countWhile(reads.length, (i) => reads[i]!.latestEnd < now);
  for (let i = firstOpen; i < reads.length && reads[i]!.overwrittenBefore <= horizon; i++) {
    const { txn, values, sources } = reads[i]!;
    if (!isUnplaced(txn) || sources.some(isUnplaced)) continue;
    if (overwrittenAt < txn.start || !values.has(write.value)) return false;
  }
  return true;
}

/** Goes through the history in real time, and finds the possible sources of each read. */
function collectAccesses(committed: Committed, byStart: Int32Array) {
  const { keys, begun, ended, readStart, readKey, writeStart, writeKey, writeVersion } = committed;
  const { valueOfVersion, valuesOfRead } = numberValues(committed);
  const transactions = Array.from(byStart, (txn, position): Transaction => {
    const end = ended[txn] === OPEN_END ? Infinity : ended[txn]!;
    return { position, start: begun[txn]!, end, reads: [], writes: [] };
  });
  const registers = Array.from({ length: keys }, () => ({
    reads: new Array<Read>(),
    writers: new Array<Transaction>(),
    openReads: new Set<Read>(),
    visibleWrites: new Array<Write>(),
    overwrittenBefore: -1,
  }));

  // Records the write as a source of the read, if its value explains the read. Every write is
  // offered to the reads that are open when it begins, and to later ones until it is overwritten.
  const offer = (write: Write, read: Read): void => {
    if (write.txn === read.txn || !read.values.has(write.value)) return;
    read.sources.push(write.txn);
    write.isReadable = true;
  };

  const begin = (txn: Transaction): void => {
    const txnIndex = byStart[txn.position]!;
    for (let i = readStart[txnIndex]!; i < readStart[txnIndex + 1]!; i++) {
      const key = readKey[i]!;
      const { reads, openReads, visibleWrites, overwrittenBefore } = registers[key]!;
      const latestEnd = Math.max(txn.end, reads.at(-1)?.latestEnd ?? -1);
      const read = {
        txn,
        key,
        values: valuesOfRead[i]!,
        sources: [],
        overwrittenBefore,
        latestEnd,
      };
      txn.reads.push(read);
      reads.push(read);
      openReads.add(read);
      for (const write of visibleWrites) offer(write, read);
    }

    for (let i = writeStart[txnIndex]!; i < writeStart[txnIndex + 1]!; i++) {
      const key = writeKey[i]!;
      const write = { txn, key, value: valueOfVersion[writeVersion[i]!]!, isReadable: false };
      txn.writes.push(write);
      registers[key]!.visibleWrites.push(write);
      for (const read of registers[key]!.openReads) offer(write, read);
    }
  };

  const complete = (txn: Transaction): void => {
    for (const read of txn.reads) registers[read.key]!.openReads.delete(read);
    for (const { key } of txn.writes) {
      const register = registers[key]!;
      register.writers.push(txn);
      register.overwrittenBefore = Math.max(register.overwrittenBefore, txn.start);
      register.visibleWrites = register.visibleWrites.filter((one) => one.txn.end >= txn.start);
    }
  };

  const byEnd = transactions.filter(({ end }) => end !== Infinity).sort((a, b) => a.end - b.end);
  let invoked = 0;
  for (const txn of byEnd) {
    while (invoked < transactions.length && transactions[invoked]!.start <= txn.end) {
      begin(transactions[invoked++]!);
    }
    complete(txn);
  }
  return { transactions, registers };
}

/** Gives the same number to versions that explain the same reads. */
function numberValues({ alternatives, readVersion, versionKey }: Committed) {
  const versionsOfRead = Array.from(
    readVersion,
    (version, read) => alternatives?.get(read) ?? [version],
  );

  // Refine a partition of the versions: the list of each read moves its versions to new numbers,
  // which separates them from the other versions that had the same number so far.
  const valueOfVersion = new Int32Array(versionKey.length).fill(UNREAD_VALUE);
  let lastValue = UNREAD_VALUE;
  for (const versions of new Set(versionsOfRead)) {
    const renamed = new Map<number, number>();
    for (const version of versions) {
      if (version === INITIAL_VERSION) continue;
      const old = valueOfVersion[version]!;
      if (!renamed.has(old)) renamed.set(old, ++lastValue);
      valueOfVersion[version] = renamed.get(old)!;
    }
  }

  const toValue = (version: number): number =>
    version === INITIAL_VERSION ? INITIAL_VALUE : valueOfVersion[version]!;
  const toValues = memoize((versions: readonly number[]) => new Set(versions.map(toValue)));
  return { valueOfVersion, valuesOfRead: versionsOfRead.map(toValues) };
}
