/**
 * Lists in which an element is appended again after a timeout. Each of its appends may have taken
 * effect, and a read does not show which one it contains.
 *
 * Given the order of these appends, the first occurrence in a list is that of the first one, and so
 * on, and the history is one with distinct elements. A claim holds if it does for some orders. Only
 * those are varied that a violation depends on.
 */

import { addTo, countEach } from "../base/lists.js";
import { eventOf, FAIL, OK, READ, type TxnHistory } from "../history/transaction-columns.js";
import type { Verdict } from "../verdict.js";
import type { IsolationDetails } from "./details.js";
import { withCopiedElements } from "./repeats.js";

interface Append {
  readonly txn: number;
  readonly mop: number;
}

/** The appends of each element that has several, in some order. */
type Retries = ReadonlyMap<number, readonly Append[]>;

/** Finds the repeated appends in the order of their invocations, without those that failed. */
export function findRetries(history: TxnHistory): Retries {
  const { txns, txnType, mopStart, mopCount, mopKind, mopTarget } = history;
  if (!history.hasRepeats || history.workload !== "list-append") return new Map();

  const appends = new Map<number, Append[]>();
  for (let txn = 0; txn < txns; txn++) {
    if (txnType[txn] === FAIL) continue;
    for (let mop = mopStart[txn]!; mop < mopStart[txn]! + mopCount[txn]!; mop++) {
      if (mopKind[mop] !== READ) addTo(appends, mopTarget[mop]!, { txn, mop });
    }
  }
  return new Map([...appends].filter(([, all]) => all.length > 1));
}

/** Every check costs this many steps. */
const CHECK_STEPS = 1e5;
/** Each micro-operation adds this many steps to a check. */
const ITEM_STEPS = 200;

/**
 * `check` decides a history without retries. The levels that are not claimed stay undecided unless
 * they hold.
 */
export function checkRetries(
  history: TxnHistory,
  retries: Retries,
  {
    check,
    stepsMax,
  }: {
    readonly check: (history: TxnHistory) => Verdict<IsolationDetails>;
    readonly stepsMax: number;
  },
): Verdict<IsolationDetails> {
  const orders = guessOrders(history, retries);
  let left = stepsMax;

  /**
   * Varies the orders that are not fixed. The `reasons` of the result are the fixed orders that a
   * violation depends on.
   */
  const search = (
    fixed: ReadonlySet<number>,
  ): { verdict: Verdict<IsolationDetails>; reasons: readonly number[] } => {
    left -= CHECK_STEPS + ITEM_STEPS * history.mopKind.length;
    const verdict = check(withDistinctElements(history, orders));
    if (verdict.status !== "invalid") return { verdict, reasons: [] };

    // Vary an element of the anomaly that involves the fewest repeated ones.
    const [involved = []] = verdict.details.anomalies
      .map(({ transactions, omitted }) => {
        const events = new Set(transactions.map(({ invoked, completed }) => completed ?? invoked));
        return [...retries.keys()].filter(
          (one) =>
            omitted > 0 || retries.get(one)!.some(({ txn }) => events.has(eventOf(history, txn))),
        );
      })
      .sort((a, b) => a.length - b.length);
    const element = involved.find((one) => !fixed.has(one));
    if (element === undefined) return { verdict, reasons: involved };

    const first = orders.get(element)!;
    const reasons = new Set<number>();
    for (const order of permute(first)) {
      if (left < 0) return { verdict: { ...verdict, status: "unknown" }, reasons: [] };
      orders.set(element, order);
      const found = search(new Set(fixed).add(element));
      if (!found.reasons.includes(element)) return found;
      for (const reason of found.reasons) if (reason !== element) reasons.add(reason);
    }

    orders.set(element, first);
    const because = `${verdict.because}. An element was appended again after a timeout, and every other order of these appends has a violation too`;
    return { verdict: { ...verdict, because }, reasons: [...reasons] };
  };

  const { verdict } = search(new Set());
  const { not, alsoNot, undecided, broken = [], ...rest } = verdict.details;
  const proven = verdict.status === "invalid" ? broken : [];
  const open = [...not, ...alsoNot, ...undecided].filter((level) => !proven.includes(level));
  const details = { ...rest, not: proven, alsoNot: [], undecided: open.sort(), tolerated: {} };
  if (verdict.status === "invalid") return { ...verdict, details: { ...details, broken } };
  if (broken.length === 0) return { ...verdict, details };

  const because = `the order of appends that were repeated after a timeout could not be decided within ${stepsMax} steps`;
  return {
    ...verdict,
    because,
    witness: [],
    details: { ...details, anomalies: [], anomalyTypes: [], counts: {} },
  };
}

/**
 * If no list has an element as often as it was appended, the attempts without an answer probably
 * had no effect.
 */
function guessOrders(
  { lists, txnType }: TxnHistory,
  retries: Retries,
): Map<number, readonly Append[]> {
  const complete = new Set<number>();
  for (const list of lists) {
    for (const [element, count] of countEach(list.filter((one) => retries.has(one)))) {
      if (count >= retries.get(element)!.length) complete.add(element);
    }
  }

  const rank = ({ txn }: Append): number => Number(txnType[txn] !== OK);
  return new Map(
    [...retries].map(([one, all]) => [
      one,
      complete.has(one) ? all : all.toSorted((a, b) => rank(a) - rank(b)),
    ]),
  );
}

/** Yields all orders of the items, the given one first. */
function* permute<Item>(items: readonly Item[]): Generator<readonly Item[]> {
  if (items.length === 0) yield [];
  for (const [i, item] of items.entries()) {
    for (const rest of permute(items.toSpliced(i, 1))) yield [item, ...rest];
  }
}

/** The first append of each order keeps its element, and the others get new ones. */
function withDistinctElements(history: TxnHistory, orders: Retries): TxnHistory {
  const { txnType, mopStart, mopCount, mopKind, mopKey, mopLength, elements } = history;
  const mopTarget = history.mopTarget.slice();
  const originals: number[] = [];
  for (const [element, order] of orders) {
    for (const { mop } of order.slice(1)) {
      mopTarget[mop] = elements + originals.length;
      originals.push(element);
    }
  }

  const rename = (list: readonly number[]): number[] => {
    const seen = new Map<number, number>();
    return list.map((element) => {
      const order = orders.get(element);
      if (order === undefined) return element;
      const before = seen.get(element) ?? 0;
      seen.set(element, before + 1);
      return mopTarget[order[Math.min(before, order.length - 1)]!.mop]!;
    });
  };

  const lists = history.lists.map(rename);
  const listKey = [...history.listKey];
  // A list ends with the reader's own appends, even if it lacks an earlier attempt of them.
  for (const txn of new Set([...orders.values()].flat().map((append) => append.txn))) {
    if (txnType[txn] !== OK) continue;
    const own = new Map<number, number[]>();
    for (let mop = mopStart[txn]!; mop < mopStart[txn]! + mopCount[txn]!; mop++) {
      if (mopKind[mop] !== READ) addTo(own, mopKey[mop]!, mop);
      const appends = own.get(mopKey[mop]!);
      if (mopKind[mop] !== READ || appends === undefined || mopLength[mop]! < appends.length) {
        continue;
      }

      const read = history.lists[mopTarget[mop]!]!;
      const others = mopLength[mop]! - appends.length;
      if (appends.some((append, i) => read[others + i] !== history.mopTarget[append])) continue;
      lists.push([...rename(read.slice(0, others)), ...appends.map((one) => mopTarget[one]!)]);
      mopTarget[mop] = lists.length - 1;
      listKey.push(mopKey[mop]!);
    }
  }
  return { ...withCopiedElements(history, originals), mopTarget, lists, listKey };
}
