/** Classifies the operations of a history for all measurements: their kind, their client, and how they ended. */

import { addTo, countBelow } from "../base/lists.js";
import { memoize } from "../base/memoize.js";
import type { History } from "../history/operation.js";
import { columnsOf, FAIL, INFO, NEVER, OK, type OperationColumns } from "../history/operation-columns.js";
import { quantile, sortNumbers } from "../quantile.js";
import { faultIntervals, type Interval, mergeIntervals, overlapsAny } from "./fault-times.js";
import {
  ABORTED,
  type LatencyColumns,
  REFUSED,
  REJECTED,
  SERVED,
  SLOW,
  STALLED,
  TIMED_OUT,
  UNMEASURED,
} from "./latency.js";
import type { OperationKind, TimeRange } from "./performance-details.js";
import { countMainOperations, readRunRecord, readUnsent, type RunRecord } from "./run-record.js";
import { effectsOfRow } from "./vacuity.js";

/** Shorter waits are latency, not an outage. */
export const OUTAGE_MIN_MS = 200;
/** An answer is slow if it also took this many times the median of its kind outside faults, over all clients and for its own. */
const SLOW_FACTOR = 10;
const SAMPLES_MIN = 3;
/** A longer start-up, such as a first election, counts as an outage. */
const START_UP_MAX_MS = 2000;

/** One entry per operation of the history. An operation without a completion lasts until the last event. */
export interface Samples extends LatencyColumns {
  /** The main phase, without start-up; null: it has no operations, or they have no times. */
  readonly span: TimeRange | null;
  /** The operations of the main phase, without dumps. */
  readonly rows: { readonly [kind in OperationKind]: readonly number[] };
  readonly isWrite: Uint8Array;
  /** Also if the answer was slow. */
  readonly isRejected: Uint8Array;
  /** Processes that replaced each other are one client. */
  readonly client: Int32Array;
  /** Operations that were due and not sent while this one was in progress. Null: the history has no due times. */
  readonly unsent: { readonly [kind in OperationKind]: Uint32Array } | null;
}

export const classifyOperations = memoize((history: History): Samples => {
  const columns = columnsOf(history);
  const { count, f, names, completed, invokedTime, completedTime } = columns;
  const record = readRunRecord(history);
  const [mainCount, dump] = [countMainOperations(history), names.indexOf("dump")];
  const rows = { read: [] as number[], write: [] as number[] };
  const isWrite = new Uint8Array(count);
  let [firstMs, lastMs] = [Number.POSITIVE_INFINITY, 0];
  for (let row = 0; row < count; row++) {
    if (f[row] === dump) continue;
    isWrite[row] = Number(effectsOfRow(columns, row, record?.operations).writes);
    if (row >= mainCount) continue;
    rows[isWrite[row] === 1 ? "write" : "read"].push(row);
    firstMs = Math.min(firstMs, invokedTime[row]! / 1e6);
    lastMs = Math.max(lastMs, (completed[row] === NEVER ? invokedTime : completedTime)[row]! / 1e6);
  }
  const startMs = invokedTime.map((ns) => ns / 1e6);
  const endMs = completedTime.map((ns, row) => (completed[row] === NEVER ? lastMs : ns / 1e6));
  const result = new Uint8Array(count).fill(UNMEASURED);
  const isRejected = new Uint8Array(count);
  const client = identifyClients(columns, record);
  const faults = listFaultTimes(history.faults, lastMs);
  const stops = listFaultTimes(
    history.faults.filter((fault) => STOPPING_FAULT.test(fault.f)),
    lastMs,
  );
  for (const own of [rows.read, rows.write]) {
    for (const row of own) {
      result[row] = classifyResult(columns, row, endMs[row]! - startMs[row]!);
      isRejected[row] = Number(result[row] === REJECTED || result[row] === ABORTED);
    }
    markSlowAnswers({ startMs, endMs, result, client }, own, { faults, stops });
  }
  const unsent = countUnsent(history, columns);
  const blocked = Uint32Array.from(isWrite, (writes, row) => unsent?.[writes === 1 ? "write" : "read"][row] ?? 0);
  const finalMs = (history.run?.findLast((event) => event.f === "final")?.time ?? 0) / 1e6;
  const toMs = Math.min(firstMs + (record?.load?.timeLimitMs ?? Number.POSITIVE_INFINITY), Math.max(lastMs, finalMs));
  const latestMs = Math.min(
    firstMs + Math.min(START_UP_MAX_MS, (toMs - firstMs) / 3),
    faults[0]?.from ?? Number.POSITIVE_INFINITY,
  );
  const readyMs = Math.max(...[rows.read, rows.write].map((own) => findStartUpEnd({ startMs, endMs, result }, own)));
  const fromMs = readyMs <= latestMs ? Math.max(firstMs, readyMs) : firstMs;
  for (let row = 0; row < count && startMs[row]! < fromMs; row++) result[row] = UNMEASURED;
  const span = toMs > fromMs ? { fromMs, toMs } : null;
  return { span, rows, isWrite, isRejected, client, startMs, endMs, result, blocked, unsent };
});

/** The first success among `rows`, if an operation that began earlier was not served at once. Otherwise 0. */
function findStartUpEnd({ startMs, endMs, result }: Omit<LatencyColumns, "blocked">, rows: readonly number[]): number {
  const firstMs = rows.reduce(
    (ms, row) => (result[row]! <= STALLED ? Math.min(ms, endMs[row]!) : ms),
    Number.POSITIVE_INFINITY,
  );
  const hasWaited = rows.some((row) => startMs[row]! < firstMs && [STALLED, TIMED_OUT, REFUSED].includes(result[row]!));
  return hasWaited && firstMs < Number.POSITIVE_INFINITY ? firstMs : 0;
}

export function groupByClient(client: Int32Array, rows: readonly number[]): Map<number, number[]> {
  const groups = new Map<number, number[]>();
  for (const row of rows) addTo(groups, client[row]!, row);
  return groups;
}

/** The error text up to the first colon or blank. */
export const errorName = (error: string | undefined): string => /^[^\s:]*/.exec(error ?? "")?.[0] ?? "";

/** The names of errors in kvtest, Jepsen and Maelstrom. */
const REJECTION = /mismatch|precondition|not-?found|does-?not-?exist|empty/i;
const ABORT = /conflict|abort|rollback|serializ|deadlock/i;
const TIMEOUT = /time-?out|timed|no-quorum|partial/i;
/** The clients of external databases pause for 200 ms before they report these errors. */
const PAUSED = /^(?:unreachable|not-leader|reset|crash)$/;
const PAUSE_MS = 200;
const CONNECTION_REFUSED = /^unreachable:.*refused/i;

function classifyResult({ type, f, names, completed, errors }: OperationColumns, row: number, ms: number): number {
  if (type[row] === OK) return SERVED;
  if (completed[row] === NEVER) return ms >= OUTAGE_MIN_MS ? TIMED_OUT : UNMEASURED;
  const error = errors.get(row) ?? "";
  // A delete that found nothing was answered, although its effect is unknown.
  if (type[row] === INFO && errorName(error) === "mismatch") return REJECTED;
  if (type[row] === FAIL) {
    // Other tools give no reason when a compare-and-set fails or a lock is taken.
    const name = names[f[row]!]!;
    const isRejection = error === "" ? !["read", "write"].includes(name) : REJECTION.test(errorName(error));
    // These have no condition that could be unmet.
    if (isRejection && name !== "write" && name !== "send") return REJECTED;
    if (ABORT.test(errorName(error))) return ABORTED;
  }
  if (CONNECTION_REFUSED.test(error)) return REFUSED;
  const waitedMs = PAUSED.test(errorName(error)) ? ms - PAUSE_MS : ms;
  return waitedMs >= OUTAGE_MIN_MS || TIMEOUT.test(errorName(error)) ? TIMED_OUT : REFUSED;
}

/** These faults stop the service. Others, such as a delay, can make all answers late without stopping it. */
const STOPPING_FAULT = /pause|partition|kill/;
/** The share of an operation's time, at each end, in which answers to other clients show no service. */
const EDGE_SHARE = 0.1;

function listFaultTimes(faults: History["faults"], endMs: number): readonly Interval[] {
  return mergeIntervals(faultIntervals(faults, endMs, ({ time }) => time / 1e6));
}

/** `rows`: the operations of one kind. */
function markSlowAnswers(
  { startMs, endMs, result, client }: Pick<Samples, "startMs" | "endMs" | "client"> & { readonly result: Uint8Array },
  rows: readonly number[],
  { faults, stops }: { readonly faults: readonly Interval[]; readonly stops: readonly Interval[] },
): void {
  const isAnswered = (row: number): boolean => result[row] !== TIMED_OUT && result[row]! < REFUSED;
  const answerMs = (row: number | undefined): number =>
    row !== undefined && isAnswered(row) ? endMs[row]! - startMs[row]! : 0;
  if (rows.every((row) => answerMs(row) < OUTAGE_MIN_MS)) return;
  const findMedian = (some: readonly number[]): number | null =>
    some.length < SAMPLES_MIN ? null : quantile(sortNumbers(some.map(answerMs)), 0.5);
  const findMedians = (some: readonly number[]) => {
    const answered = some.filter(isAnswered);
    const calm = findMedian(answered.filter((row) => !overlapsAny(faults, startMs[row]!, endMs[row]!)));
    return { calm: calm ?? 0, usual: calm ?? findMedian(answered) };
  };
  const answers = sortNumbers(rows.filter(isAnswered).map((row) => endMs[row]!));
  const wasStopped = (row: number): boolean => {
    const [from, to, edge] = [startMs[row]!, endMs[row]!, EDGE_SHARE * answerMs(row)];
    return overlapsAny(stops, from, to) && countBelow(answers, from + edge) === countBelow(answers, to - edge);
  };
  const all = findMedians(rows);
  // Without a median outside faults, a few silent moments may be the chance of a store that is always slow.
  const long = rows.filter((row) => answerMs(row) >= OUTAGE_MIN_MS);
  const showsStops = all.calm > 0 || 2 * long.filter(wasStopped).length > long.length;
  for (const group of groupByClient(client, rows).values()) {
    // A client in a distant data centre is always slower than the others.
    const own = findMedians(group);
    const usualMs = Math.max(all.usual ?? Number.POSITIVE_INFINITY, own.usual ?? 0);
    for (const [i, row] of group.entries()) {
      const ms = answerMs(row);
      if (ms < OUTAGE_MIN_MS) continue;
      if (showsStops && ms >= SLOW_FACTOR * Math.max(all.calm, own.calm) && wasStopped(row)) result[row] = STALLED;
      else if (ms >= SLOW_FACTOR * usualMs)
        result[row] = Math.max(answerMs(group[i - 1]), answerMs(group[i + 1])) > ms / 2 ? SLOW : STALLED;
    }
  }
}

/** Without a known number of clients, a new process replaces the first one that has ended with an unknown outcome. */
function identifyClients({ count, process, type, invoked, completed }: OperationColumns, record: RunRecord | null) {
  const clients = record?.load?.clients;
  if (clients !== undefined) return process.map((each) => each % clients);
  const client = new Int32Array(count);
  const known = new Map<number, number>();
  const ended = new Set<number>();
  for (let row = 0; row < count; row++) {
    let own = known.get(process[row]!);
    if (own === undefined) {
      const [replaced] = ended;
      const isReplacement = replaced !== undefined && completed[replaced]! < invoked[row]!;
      own = isReplacement ? client[replaced]! : process[row]!;
      if (isReplacement) ended.delete(replaced);
      known.set(process[row]!, own);
    }
    client[row] = own;
    if (type[row] === INFO && completed[row] !== NEVER) ended.add(row);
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
