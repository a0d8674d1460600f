/**
 * Classifies the operations of a history for all measurements: their kind, their client, and how
 * they ended.
 */

import { countBelow } from "../base/lists.js";
import { memoize } from "../base/memoize.js";
import type { History } from "../history/operation.js";
import {
  columnsOf,
  FAIL,
  INFO,
  NEVER,
  OK,
  type OperationColumns,
} from "../history/operation-columns.js";
import {
  ABORTED,
  type LatencyColumns,
  REFUSED,
  REJECTED,
  SERVED,
  TIMED_OUT,
  UNMEASURED,
} from "./latency.js";
import type { OperationKind, TimeRange } from "./performance-details.js";
import { listTrials, markLoad, readRunRecord, readUnsent } from "./run-record.js";
import { errorName, wasRejected } from "./services.js";
import { effectsOfRow } from "./tested.js";

/**
 * One entry per operation of the history. An operation without a completion lasts until the last
 * event.
 */
export interface Samples extends LatencyColumns {
  /**
   * The time of each trial, without start-up. Empty if the history has no operations or no times.
   */
  readonly periods: readonly TimeRange[];
  /** From the beginning of the first period to the end of the last. */
  readonly span: TimeRange | null;
  /** The operations within the time of a trial. */
  readonly rows: { readonly [kind in OperationKind]: readonly number[] };
  /** Like `result`, but also for the operations that are not measured. */
  readonly outcome: Uint8Array;
  readonly isWrite: Uint8Array;
  readonly isRejected: Uint8Array;
  /** The client of each operation. A process and its replacements count as one client. */
  readonly client: Int32Array;
  /**
   * For each operation, the numbers of reads and writes that were due but not sent while it was in
   * progress. Null if the history has no due times.
   */
  readonly unsent: { readonly [kind in OperationKind]: Uint32Array } | null;
}

/** Classifies every operation, and finds the periods that are measured. */
export const classifyOperations = memoize((history: History): Samples => {
  const columns = columnsOf(history);
  const { count, completed, invokedTime, completedTime } = columns;
  const record = readRunRecord(history);

  // The few requests of a walk say nothing about latency or availability.
  const isLoad = markLoad(history).slice();
  for (const { from, to } of listTrials(history).filter(({ isWalk }) => isWalk)) {
    isLoad.fill(0, countBelow(columns.invoked, from), countBelow(columns.invoked, to));
  }

  const rows = { read: [] as number[], write: [] as number[] };
  const isWrite = new Uint8Array(count);
  let firstMs = Number.POSITIVE_INFINITY;
  let lastMs = 0;
  for (let row = 0; row < count; row++) {
    isWrite[row] = Number(effectsOfRow(columns, row, record?.operations).writes);
    if (isLoad[row] === 0) continue;
    rows[isWrite[row] === 1 ? "write" : "read"].push(row);

    firstMs = Math.min(firstMs, invokedTime[row]! / 1e6);
    lastMs = Math.max(lastMs, (completed[row] === NEVER ? invokedTime : completedTime)[row]! / 1e6);
  }

  const startMs = invokedTime.map((ns) => ns / 1e6);
  const endMs = completedTime.map((ns, row) =>
    completed[row] === NEVER ? Math.max(lastMs, startMs[row]!) : ns / 1e6,
  );
  const outcome = isLoad.map((_, row) => classifyResult(columns, row, endMs[row]! - startMs[row]!));

  // A run begins as soon as the nodes answer, which may be before their first election. So the time
  // until the first successful write is start-up, unless a fault came first.
  const readyMs = rows.write.reduce(
    (ms, row) => (outcome[row] === SERVED ? Math.min(ms, endMs[row]!) : ms),
    Infinity,
  );
  const hasStartUp =
    record !== null && readyMs < Math.min(lastMs, (history.faults[0]?.time ?? Infinity) / 1e6);
  const beginMs = hasStartUp ? readyMs : firstMs;

  const periods = listTrials(history)
    .filter(({ isWalk }) => !isWalk)
    .map(({ fromMs, toMs }) => ({
      fromMs: Math.max(fromMs, beginMs),
      toMs: toMs === Infinity ? lastMs : toMs,
    }))
    .filter(({ fromMs, toMs }) => toMs > fromMs && lastMs > 0);
  const span =
    periods.length === 0 ? null : { fromMs: periods[0]!.fromMs, toMs: periods.at(-1)!.toMs };

  const result = outcome.map((ended, row) =>
    isLoad[row] === 1 && startMs[row]! >= beginMs ? ended : UNMEASURED,
  );
  const isRejected = outcome.map((ended) => Number(ended === REJECTED || ended === ABORTED));

  const unsent = countUnsent(history, columns);
  const blocked =
    unsent?.read.map((reads, row) => (isWrite[row] === 1 ? unsent.write[row]! : reads)) ??
    new Uint32Array(count);

  const clients = record?.load?.clients;
  const client =
    clients === undefined ? identifyClients(columns) : columns.client.map((one) => one % clients);

  return {
    periods,
    span,
    rows,
    outcome,
    isWrite,
    isRejected,
    client,
    startMs,
    endMs,
    result,
    blocked,
    unsent,
  };
});

/** The names of the errors with which databases end a transaction that has lost a conflict. */
const ABORT = /conflict|abort|rollback|serializ|deadlock/i;
/** The names of the errors that mean a timeout, however soon they arrive. */
const TIMEOUT = /time-?out|timed|no-quorum|partial/i;
/** The clients of external databases pause for 200 ms before they report these errors. */
const PAUSED = /^(?:unreachable|not-leader|reset|crash)$/;
const PAUSE_MS = 200;
/** A failure after this long counts as a timeout in the latency, whatever its error is called. */
export const TIMEOUT_MIN_MS = 200;
const CONNECTION_REFUSED = /^unreachable:.*refused/i;

/** Returns how an operation ended, as a constant of `latency.ts`. `ms` is its duration. */
function classifyResult(columns: OperationColumns, row: number, ms: number): number {
  const { type, completed, errors } = columns;
  if (type[row] === OK) return SERVED;
  if (completed[row] === NEVER) return ms >= TIMEOUT_MIN_MS ? TIMED_OUT : UNMEASURED;

  const error = errors.get(row) ?? "";
  if (wasRejected(columns, row)) return REJECTED;
  if (type[row] === FAIL && ABORT.test(errorName(error))) return ABORTED;
  if (CONNECTION_REFUSED.test(error)) return REFUSED;

  const waitedMs = PAUSED.test(errorName(error)) ? ms - PAUSE_MS : ms;
  return waitedMs >= TIMEOUT_MIN_MS || TIMEOUT.test(errorName(error)) ? TIMED_OUT : REFUSED;
}

/**
 * Assigns a client to each operation of a history that does not record its number of clients. A new
 * process is taken to replace the first process that has ended with an unknown outcome, and that
 * has not been replaced yet.
 */
function identifyClients({ count, process, type, invoked, completed }: OperationColumns) {
  const client = new Int32Array(count);
  const clientOfProcess = new Map<number, number>();
  /** The rows with an unknown outcome whose processes have not been replaced yet. */
  const retiredRows = new Set<number>();
  for (let row = 0; row < count; row++) {
    let rowClient = clientOfProcess.get(process[row]!);
    if (rowClient === undefined) {
      const [replaced] = retiredRows;
      const isReplacement = replaced !== undefined && completed[replaced]! < invoked[row]!;
      rowClient = isReplacement ? client[replaced]! : process[row]!;
      if (isReplacement) retiredRows.delete(replaced);
      clientOfProcess.set(process[row]!, rowClient);
    }

    client[row] = rowClient;
    if (type[row] === INFO && completed[row] !== NEVER) retiredRows.add(row);
  }
  return client;
}

function countUnsent(history: History, { count, invoked }: OperationColumns): Samples["unsent"] {
  const entries = readUnsent(history);
  if (entries === null) return null;

  const unsent = { read: new Uint32Array(count), write: new Uint32Array(count) };
  for (const [index, reads, writes] of entries) {
    const row = countBelow(invoked, index);
    if (invoked[row] !== index) continue;
    unsent.read[row]! += reads;
    unsent.write[row]! += writes;
  }
  return unsent;
}
