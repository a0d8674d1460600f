/** Hand-written histories, one event per line: "process type micro-operations". */

import { checkIsolation, type IsolationOptions } from "../../../checker/check-isolation.js";
import type { Json } from "../../../checker/history/event.js";
import { type ReadResult, readHistory } from "../../../checker/history/reader.js";
import type {
  TransactionWorkload,
  TxnHistory,
} from "../../../checker/history/transaction-columns.js";
import { fromOperations } from "../../../checker/history/transactions.js";

/** An event as in a file. */
export interface TxnEvent {
  readonly index?: number;
  readonly time?: number;
  readonly process: number | string;
  readonly type: string;
  readonly f?: string;
  readonly value?: Json;
}

export const readEvents = (events: Iterable<TxnEvent>, workload: TransactionWorkload): ReadResult =>
  readHistory(Array.from(events, (event) => JSON.stringify(event)).join("\n"), { workload });

export function fromEvents(events: Iterable<TxnEvent>, workload: TransactionWorkload): TxnHistory {
  const read = readEvents(events, workload);
  if (!read.ok) throw new Error(JSON.stringify(read.problems));
  return read.transactions ?? fromOperations([], workload);
}

/**
 *     0 invoke  r x, append y 1
 *     0 ok      r x [1 2], append y 1
 *
 * A read without a value returned null. Lists are written as [1 2]. A line `0 ok ...` without an
 * invocation is a transaction of which only the completion is known.
 */
export const events = (picture: string): readonly TxnEvent[] =>
  picture
    .split("\n")
    .map((line) => line.trim())
    .filter((line) => line !== "")
    .map((line, index) => {
      const [process = "", type = "", ...rest] = line.split(/\s+/);
      const value = rest
        .join(" ")
        .split(",")
        .map((mop) => mop.trim())
        .filter((mop) => mop !== "")
        .map(microOperation);
      return { index, time: index * 1e6, process: Number(process), type, f: "txn", value };
    });

const microOperation = (text: string): Json => {
  const [f = "", key = "", ...value] = text.split(" ");
  const last = value.join(" ");
  if (last === "") return [f, key, null];
  if (!last.startsWith("[")) return [f, key, Number(last)];
  const items = last.slice(1, -1).trim();
  return [f, key, items === "" ? [] : items.split(" ").map(Number)];
};

export const history = (picture: string, workload: TransactionWorkload): TxnHistory =>
  fromEvents(events(picture), workload);

export const untimedHistory = (picture: string, workload: TransactionWorkload): TxnHistory =>
  fromEvents(
    events(picture).map((event) => ({ ...event, time: undefined })),
    workload,
  );

type Options = Omit<IsolationOptions, "workload">;

export const check = (read: TxnHistory, options: Options = {}) =>
  checkIsolation(read, { workload: read.workload, ...options });

export const lists = (picture: string, options: Options = {}) =>
  check(history(picture, "list-append"), options);

export const registers = (picture: string, options: Options = {}) =>
  check(history(picture, "rw-register"), options);

/** The types of anomalies, the weakest violated models, and the edges of the first cycle. */
export const summary = ({ status, details }: ReturnType<typeof lists>) => ({
  status,
  types: details.anomalyTypes,
  not: details.not,
  edges: details.anomalies
    .find(({ edges }) => edges.length > 0)
    ?.edges.map(({ from, kind, to }) => `${from} ${kind} ${to}`),
});
