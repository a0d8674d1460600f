/** Small random histories that satisfy many levels and violate many others. */

import type { Json } from "../../../checker/history/event.js";
import type { TransactionWorkload } from "../../../checker/history/transaction-columns.js";
import { drawn, type Shorten } from "../../support/drawn.js";
import { Draws } from "./random.js";
import type { TxnEvent } from "./txns.js";

type Mop = readonly [f: string, key: string, value: Json];

interface PlannedTransaction {
  readonly process: number;
  readonly type: string;
  readonly mops: readonly Mop[];
}

/**
 * The events of small histories. `values`: written values are reduced to this many, of which one is
 * null.
 */
export function smallEvents(workload: TransactionWorkload, values?: number) {
  const reduce = ([f, key, value]: Mop): Mop =>
    values === undefined || value === null
      ? [f, key, value]
      : [f, key, (value as number) % values || null];
  return drawn((draw, shorten) => {
    const draws = new Draws(draw);
    const txns = planTransactions(draws, shorten, workload);
    return interleave(
      draws,
      txns.map((txn) => ({ ...txn, mops: txn.mops.map(reduce) })),
    );
  });
}

/**
 * Few transactions with up to 40 operations on up to 24 keys, which the checker indexes differently
 * from small ones.
 */
export const wideEvents = (workload: TransactionWorkload) =>
  drawn((draw, shorten) => {
    const draws = new Draws(draw);
    return interleave(draws, planWideTransactions(draws, shorten, workload));
  });

/**
 * Independent reads would violate every level. So each transaction sees some others completely,
 * except in one key at most.
 */
const planWideTransactions = (
  draws: Draws,
  shorten: Shorten,
  workload: TransactionWorkload,
): readonly PlannedTransaction[] => {
  const write = workload === "list-append" ? "append" : "w";
  const keys = 8 + draws.below(17);
  const txns: PlannedTransaction[] = [];
  let value = 0;
  for (let count = 2 + draws.below(4); count > 0; count--) {
    const visible = txns.filter(() => draws.chance(0.8));
    const [oddKey, forOddKey] = [
      `k${draws.below(keys)}`,
      draws.chance(0.5) ? visible : txns.filter(() => draws.chance(0.5)),
    ];
    const writeShare = [0, 0.5, 1][draws.below(3)]!;
    const mops: Mop[] = [];
    for (let length = shorten(1 + draws.below(40)); length > 0; length--) {
      const key = `k${draws.below(keys)}`;
      const seen = [...(key === oddKey ? forOddKey : visible).flatMap((txn) => txn.mops), ...mops];
      const values = seen.filter((mop) => mop[0] === write && mop[1] === key).map((mop) => mop[2]);
      mops.push(
        draws.chance(writeShare)
          ? [write, key, ++value]
          : ["r", key, write === "w" ? (values.at(-1) ?? null) : values],
      );
    }
    txns.push({ process: draws.below(4), type: "ok", mops });
  }
  return txns;
};

const planTransactions = (
  draws: Draws,
  shorten: Shorten,
  workload: TransactionWorkload,
): readonly PlannedTransaction[] => {
  const write = workload === "list-append" ? "append" : "w";
  const keys = ["x", "y", "z"].slice(0, 1 + draws.below(3));
  let value = 0;
  const txns: PlannedTransaction[] = [];
  const [processes, count] = [1 + draws.below(4), 2 + draws.below(draws.chance(0.3) ? 5 : 4)];
  for (let i = 0; i < shorten(count); i++) {
    const mops = Array.from({ length: 1 + draws.below(3) }, (): Mop => {
      const key = keys[draws.below(keys.length)]!;
      return draws.chance(0.5) ? [write, key, ++value] : ["r", key, null];
    });
    let type: "ok" | "fail" | "info" = "ok";
    if (draws.chance(0.08)) type = "info";
    else if (draws.chance(0.04)) type = "fail";

    txns.push({ process: draws.below(processes), type, mops });
  }
  return txns.map((txn) => ({
    ...txn,
    mops: txn.type === "ok" ? fillReads(draws, txn, txns, write) : txn.mops,
  }));
};

/**
 * Fills in the results of reads. Most are possible: a prefix of one order for lists, a last write
 * for registers.
 */
const fillReads = (
  draws: Draws,
  txn: PlannedTransaction,
  all: readonly PlannedTransaction[],
  write: string,
): readonly Mop[] => {
  const own = new Map<string, Json[]>();
  return txn.mops.map(([f, key, value]): Mop => {
    const mine = own.get(key) ?? [];
    if (f === write) {
      own.set(key, [...mine, value]);
      return [f, key, value];
    }
    const others = all.filter(
      (other) => other !== txn && (other.type !== "fail" || draws.chance(0.1)),
    );
    const versions = others
      .map(({ mops }) =>
        mops.filter((mop) => mop[0] === write && mop[1] === key).map((mop) => mop[2]),
      )
      .filter((written) => written.length > 0);
    if (write === "append") {
      const seen = versions.slice(0, draws.below(versions.length + 1)).flat();
      return [f, key, draws.chance(0.05) ? seen : [...seen, ...mine]];
    }
    if (mine.length > 0 && draws.chance(0.95)) return [f, key, mine.at(-1)!];
    const chosen = versions[draws.below(versions.length + 1)] ?? [];
    return [f, key, (draws.chance(0.03) ? chosen[0] : chosen.at(-1)) ?? null];
  });
};

/** Interleaves the transactions at random. Each process has only one open transaction. */
const interleave = (draws: Draws, txns: readonly PlannedTransaction[]): readonly TxnEvent[] => {
  const events: TxnEvent[] = [];
  const waiting = [...txns];
  const open: PlannedTransaction[] = [];
  const emit = ({ process, mops }: PlannedTransaction, type: string): void => {
    const value =
      type === "invoke" ? mops.map(([f, key, each]) => [f, key, f === "r" ? null : each]) : mops;
    events.push({ index: events.length, time: events.length, process, type, f: "txn", value });
  };
  while (waiting.length + open.length > 0) {
    const next = waiting.find(({ process }) => open.every((other) => other.process !== process));
    if (next !== undefined && (open.length === 0 || draws.chance(0.5))) {
      waiting.splice(waiting.indexOf(next), 1);
      open.push(next);
      emit(next, "invoke");
    } else {
      const [done] = open.splice(draws.below(open.length), 1);
      emit(done!, done!.type);
    }
  }
  return events;
};
