/**
 * Finds who held a lock. The release of a free lock is illegal by itself, so the fewest operations
 * without an order may be a legal release whose acquire was left out. They would prove nothing.
 */

import { clientOf, endOf, type Operation } from "../history/operation.js";
import { isRefused } from "../model/answer.js";

/** An acquire, and the release with which the same client may have given the lock back. */
interface Holding {
  readonly acquire: Operation;
  release?: Operation;
}

export interface LockContext {
  /** The earlier operations that the shown ones need. */
  readonly operations: readonly Operation[];
  /** The end of a sentence that names a client which still held the lock. It may be empty. */
  readonly remark: string;
}

/**
 * Finds the acquires of the shown releases, and the client that had the lock before the shown
 * operations. `history` ends with the violation.
 */
export function findLockContext(
  history: readonly Operation[],
  shown: readonly Operation[],
): LockContext {
  const isShown = new Set(shown.map(({ invoked }) => invoked));
  const all = listHoldings(history);
  const holdings = all.filter(({ acquire }) => !isShown.has(acquire.invoked));
  const released = holdings.filter(({ release }) => release && isShown.has(release.invoked));

  const end = shown.reduce((last, op) => Math.max(last, op.completed ?? op.invoked), 0);
  const earlier = holdings
    .filter(({ acquire }) => endOf(acquire) < end)
    .sort((a, b) => endOf(a.acquire) - endOf(b.acquire));

  // Any client may release a lock, so an acquire without its own release need not be the holder.
  const unreleased = earlier.filter(({ release }) => release === undefined);
  const isOwned = history.filter(isRelease).length === all.filter(hasEnded).length;
  const isTakenTwice = shown.some(isAcquire);
  const holder = isTakenTwice && isOwned ? unreleased.at(-1) : undefined;

  const last = holder ?? earlier.at(-1);
  const operations = [...released, ...(last === undefined ? [] : [last])].flatMap(
    ({ acquire, release }) => (release === undefined ? [acquire] : [acquire, release]),
  );
  return {
    operations: operations.filter(({ invoked }) => !isShown.has(invoked)),
    remark:
      holder === undefined
        ? ""
        : `; client ${clientOf(holder.acquire)} had acquired it (#${holder.acquire.invoked}) and not released it`,
  };
}

/** An acquire by which the lock may have been held when `first` began. */
export const findEarlierAcquire = (
  history: readonly Operation[],
  first: Operation,
): Operation | undefined => history.findLast((op) => isAcquire(op) && endOf(op) < first.invoked);

const isAcquire = (op: Operation): boolean => op.f === "acquire" && !isRefused(op);
const isRelease = (op: Operation): boolean => op.f === "release" && !isRefused(op);
const hasEnded = ({ release }: Holding): boolean => release !== undefined;

function listHoldings(history: readonly Operation[]): readonly Holding[] {
  const holdings: Holding[] = [];
  const byClient = new Map<number, Holding>();
  for (const op of history) {
    if (isRelease(op)) {
      const holding = byClient.get(clientOf(op));
      if (holding !== undefined) holding.release ??= op;
    } else if (isAcquire(op)) {
      const holding = { acquire: op };
      holdings.push(holding);
      byClient.set(clientOf(op), holding);
    }
  }
  return holdings;
}
