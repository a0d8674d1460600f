/** Details of the isolation verdict, for reports and verdict.json. */

import type { Json } from "../history/event.js";
import {
  FAIL,
  INFO,
  OK,
  type TransactionWorkload,
  type TxnHistory,
} from "../history/transaction-columns.js";

/** A transaction of an anomaly, under the name that its edges and sentences use. */
export interface ShownTransaction {
  /** "T1", "T2", ... in the order in which the explanation mentions them. */
  readonly name: string;
  /** Indexes of events; null if the history does not contain them. */
  readonly invoked: number | null;
  readonly completed: number | null;
  /** Nanoseconds since the start of the run; null if unknown. */
  readonly invokedTime: number | null;
  readonly completedTime: number | null;
  /** The number of its client (see `clientOf`). */
  readonly process: number;
  readonly type: "ok" | "info" | "fail";
  /**
   * Micro-operations [f, key, value], as in the history. Long lists are complete, because they are
   * the proof.
   */
  readonly value: readonly (readonly [string, Json, Json])[];
}

export interface ShownEdge {
  readonly from: string;
  readonly to: string;
  /**
   * Besides dependencies and orders: something that the transaction did earlier (`own`), or two
   * reads that contradict each other (`differs`).
   */
  readonly kind:
    | "ww"
    | "wr"
    | "rw"
    | "wwp"
    | "wrp"
    | "rwp"
    | "process"
    | "realtime"
    | "own"
    | "differs";
  /** "T1 < T2, because ..." */
  readonly because: string;
  readonly key: Json;
  /** The version at the start of the edge. null stands for the initial state. */
  readonly value: Json;
  /** The version at the end of the edge, if it is another one (ww and rw). */
  readonly nextValue: Json;
  /**
   * For ww on a list, if no read has both elements: either a read has `value` and the next one is
   * `missing`, or their order is `inferred` from other dependencies.
   */
  readonly unseenOrder?: "missing" | "inferred";
  /** Positions of the micro-operations in `value` of both transactions; null for an order. */
  readonly fromMop: number | null;
  readonly toMop: number | null;
}

export interface ExplainedAnomaly {
  readonly type: string;
  /** One sentence that describes what happened. It names the transactions. */
  readonly because: string;
  readonly transactions: readonly ShownTransaction[];
  /**
   * For a cycle, its edges in order; the last one leads back to the first transaction. For a lost
   * update, which transaction missed whose write. For anomalies that single reads prove, edges from
   * the writes to the reads. Otherwise empty.
   */
  readonly edges: readonly ShownEdge[];
  /**
   * Number of transactions that are not shown: those of a cycle beyond the first hundred, or of a
   * group beyond six.
   */
  readonly omitted: number;
}

/** An order of commits that explains what every transaction read. */
export interface Certificate {
  /** The level that it proves, and with it all weaker ones. */
  readonly level: string;
  /**
   * Whether the order was also verified by a replay, which is impossible for levels below prefix
   * consistency.
   */
  readonly replayed: boolean;
  readonly transactions: number;
  /**
   * Indexes of completions (or invocations, if they are missing) in commit order; null if there are
   * too many.
   */
  readonly commits: readonly number[] | null;
}

export interface LostAppends {
  /** Number of acknowledged appends whose list was read afterwards. */
  readonly judged: number;
  readonly lost: number;
  /** For each lost append that a stale read cannot explain, the invocation of its transaction. */
  readonly proven: readonly number[];
}

/** The `details` of `checkIsolation`. */
export interface IsolationDetails {
  /** For lists: acknowledged appends that are missing in the last reads. */
  readonly lostAppends?: LostAppends;
  readonly workload: TransactionWorkload;
  /** The expected levels, by their main names. */
  readonly models: readonly string[];
  /** The expected levels that are violated, if there are any. */
  readonly broken?: readonly string[];
  readonly transactions: { readonly ok: number; readonly info: number; readonly fail: number };
  /** False if the history could not be checked at all. */
  readonly decided: boolean;
  /** The types of the anomalies that violate the expectation, sorted by name. */
  readonly anomalyTypes: readonly string[];
  /** How often each of these types was found. */
  readonly counts: { readonly [type: string]: number };
  /** Anomalies that the expectation permits. */
  readonly tolerated: { readonly [type: string]: number };
  /** At most ten anomalies, the clearest first. */
  readonly anomalies: readonly ExplainedAnomaly[];
  /** Steps that were used to find and minimize them. Absent if nothing was decided. */
  readonly explainSteps?: number;
  /** The weakest levels that the history violates, whether or not they were expected. */
  readonly not: readonly string[];
  /** The stronger levels that it violates too. */
  readonly alsoNot: readonly string[];
  /** The strongest levels that hold. */
  readonly strongest: readonly string[];
  /** Levels that could not be decided within the step budget. */
  readonly undecided: readonly string[];
  /** Proof of the strongest level that holds; null if none was requested. */
  readonly certificate: Certificate | null;
  /** Problems of the input, at most a hundred. There is no verdict then. */
  readonly problems: readonly {
    readonly line: number;
    readonly kind: string;
    readonly message: string;
  }[];
  readonly problemCount: number;
}

/** Details before the check. */
export const emptyDetails = (history: TxnHistory, models: readonly string[]): IsolationDetails => {
  const counts = new Int32Array(3);
  for (let txn = 0; txn < history.txns; txn++) counts[history.txnType[txn]!]!++;
  return {
    workload: history.workload,
    models,
    transactions: { ok: counts[OK]!, info: counts[INFO]!, fail: counts[FAIL]! },
    decided: false,
    anomalyTypes: [],
    counts: {},
    tolerated: {},
    anomalies: [],
    not: [],
    alsoNot: [],
    strongest: [],
    undecided: [],
    certificate: null,
    problems: history.problems,
    problemCount: history.problemCount,
  };
};
