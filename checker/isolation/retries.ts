/**
 * Checks histories of lists in which an element is appended again after a timeout. Each of these
 * appends may have taken effect, and a read does not show which of them it contains.
 *
 * Once an order of an element's appends is assumed, its first occurrence in a list belongs to the
 * first append, its second to the second, and so on. The history then has distinct elements and can
 * be checked as usual. An expectation holds if it holds for some choice of these orders. The search
 * varies only the orders that a violation depends on.
 */

import { addTo, countEach } from "../base/lists.js";
import { eventOf, FAIL, OK, READ, type TxnHistory } from "../history/transaction-columns.js";
import type { CheckResult } from "../verdict.js";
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
 * Decides a history with retries. `check` decides a history without retries. A level that is not
 * expected stays undecided unless it holds, because another order of the appends might satisfy it.
 */
export function checkRetries(
  history: TxnHistory,
  retries: Retries,
  {
    check,
    stepsMax,
  }: {
    readonly check: (history: TxnHistory) => CheckResult<IsolationDetails>;
    readonly stepsMax: number;
  },
): CheckResult<IsolationDetails> {
  const orders = guessOrders(history, retries);
  let stepsLeft = stepsMax;

  /**
   * Varies the orders of the elements that are not in `fixed`. The `reasons` of the result are the
   * fixed elements on whose orders the violation depends.
   */
  const search = (
    fixed: ReadonlySet<number>,
  ): { verdict: CheckResult<IsolationDetails>; reasons: readonly number[] } => {
    stepsLeft -= CHECK_STEPS + ITEM_STEPS * history.mopKind.length;
    const verdict = check(withDistinctElements(history, orders));
    if (verdict.status !== "invalid") return { verdict, reasons: [] };

    // Vary an element of the anomaly that involves the fewest repeated elements. An anomaly whose
    // transactions are not all shown may involve any of them.
    const [involved = []] = verdict.details.anomalies
      .map(({ transactions, omitted }) => {
        const events = new Set(transactions.map(({ invoked, completed }) => completed ?? invoked));
        const isShown = ({ txn }: Append): boolean => events.has(eventOf(history, txn));
        return [...retries.keys()].filter(
          (item) => omitted > 0 || retries.get(item)!.some(isShown),
        );
      })
      .sort((a, b) => a.length - b.length);
    const element = involved.find((item) => !fixed.has(item));
    if (element === undefined) return { verdict, reasons: involved };

    const first = orders.get(element)!;
    const reasons = new Set<number>();
    for (const order of permute(first)) {
      if (stepsLeft < 0) return { verdict: { ...verdict, status: "unknown" }, reasons: [] };
      orders.set(element, order);
      const found = search(new Set(fixed).add(element));
      // If the result does not depend on this element, its other orders cannot change the result.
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

  // The last check found a violation, but the budget ended before all orders were tried.
  const because = `the order of appends that were repeated after a timeout could not be decided within ${stepsMax} steps`;
  return {
    ...verdict,
    because,
    witness: [],
    details: { ...details, anomalies: [], anomalyTypes: [], counts: {} },
  };
}

/**
 * The orders to try first. Appends are in the order of their invocations. But if no list has an
 * element as often as it was appended, the attempts without an answer probably had no effect, so
 * they come last.
 */
function guessOrders(
  { lists, txnType }: TxnHistory,
  retries: Retries,
): Map<number, readonly Append[]> {
  const complete = new Set<number>();
  for (const list of lists) {
    for (const [element, count] of countEach(list.filter((item) => retries.has(item)))) {
      if (count >= retries.get(element)!.length) complete.add(element);
    }
  }

  const rank = ({ txn }: Append): number => Number(txnType[txn] !== OK);
  return new Map(
    [...retries].map(([item, all]) => [
      item,
      complete.has(item) ? all : all.toSorted((a, b) => rank(a) - rank(b)),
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

  // The nth occurrence of an element becomes the element of its nth append. Occurrences beyond the
  // last append repeat that append's element.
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
    const ownAppends = new Map<number, number[]>();
    for (let mop = mopStart[txn]!; mop < mopStart[txn]! + mopCount[txn]!; mop++) {
      if (mopKind[mop] !== READ) addTo(ownAppends, mopKey[mop]!, mop);
      const appends = ownAppends.get(mopKey[mop]!);
      if (mopKind[mop] !== READ || appends === undefined || mopLength[mop]! < appends.length) {
        continue;
      }

      const read = history.lists[mopTarget[mop]!]!;
      const foreignLength = mopLength[mop]! - appends.length;
      if (appends.some((append, i) => read[foreignLength + i] !== history.mopTarget[append])) {
        continue;
      }
      lists.push([
        ...rename(read.slice(0, foreignLength)),
        ...appends.map((item) => mopTarget[item]!),
      ]);
      mopTarget[mop] = lists.length - 1;
      listKey.push(mopKey[mop]!);
    }
  }
  return { ...withCopiedElements(history, originals), mopTarget, lists, listKey };
}
