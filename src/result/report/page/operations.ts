/**
 * The operations of a run, as the timeline and the panel need them: in columns, with times in
 * seconds, and marked with the findings of the verdict. The payload names an operation by an event,
 * which is the index of its invocation or completion in the history.
 */

import { countBelow } from "../../../../checker/base/lists.js";
import type { LatencyColumns } from "../../../../checker/run/latency.js";
import { escapeInvisible } from "../../diagnosis/format.js";
import { NO_COMPLETION, type OperationColumns } from "../packed.js";
import type { PageData } from "./data.js";
import type { View } from "./view.js";

/** The age of a stale read that the times of its history do not show. It is below a nanosecond. */
export const UNKNOWN_AGE_MS = 2 ** -24;

export const OK = 0;
export const FAILED = 1;

/**
 * The operations as columns. An operation is known by its position, which is the same in each
 * column.
 */
export interface Operations
  extends Pick<OperationColumns, "result" | "isWrite" | "isRejected" | "unsent"> {
  readonly count: number;
  /** The indexes of the invocations, in ascending order. */
  readonly invoked: Uint32Array;
  /** When each operation began, in seconds. */
  readonly start: Float64Array;
  /** How long each operation took, in seconds. Without a completion it lasts until the run ends. */
  readonly duration: Float64Array;
  /** The longest of the durations. */
  readonly longest: number;
  readonly latency: LatencyColumns;
  /** The number of the client. */
  readonly process: Uint32Array;
  /** The position of each operation's client in `threads`. */
  readonly thread: Uint32Array;
  /** The numbers of all clients, ascending. */
  readonly threads: readonly number[];
  /** The outcome: 0 for ok, 1 for failed, 2 for unknown. */
  readonly outcome: Uint32Array;
  readonly node: Uint32Array;
  readonly key: Uint32Array;
  /** For how many milliseconds the returned value was out of date, or 0 if it was not stale. */
  readonly staleMs: Float32Array;
  /**
   * 1 for an operation with a wrong result. If a violation has no single wrong result, 1 for all of
   * its operations.
   */
  readonly isProof: Uint8Array;
  /** 1 for a read. */
  readonly isRead: Uint8Array;
  readonly nodes: readonly string[];
  readonly keys: readonly string[];
  /** The operation in words, such as `write 7`. */
  readonly text: (operation: number) => string;
  readonly error: (operation: number) => string;
  /** The position of the operation to which an event belongs, or null if there is none. */
  readonly find: (event: number) => number | null;
  /** Position of the first operation that starts at or after a time. */
  readonly firstFrom: (seconds: number) => number;
}

export const readOperations = ({ table, payload, details }: PageData): Operations => {
  const { operations: count, result, isWrite, isRejected, unsent } = table;

  const unit = table.unitNs / 1e9;
  const start = Float64Array.from(table.start, (time) => time * unit);
  const duration = new Float64Array(count);
  let longest = 0;
  for (let i = 0; i < count; i++) {
    const end = table.end[i] === NO_COMPLETION ? payload.seconds : table.end[i]! * unit;
    duration[i] = Math.max(0, end - start[i]!);
    longest = Math.max(longest, duration[i]!);
  }

  const [threads, thread] = assignThreads(table.process);
  const find = (event: number): number | null => {
    const at = countBelow(table.invoked, event);
    if (table.invoked[at] === event) return at;
    const completed = table.completed.indexOf(event);
    return completed === -1 ? null : completed;
  };

  // Mark what the verdict found.
  const staleMs = new Float32Array(count);
  for (const [event, ms] of details.staleReads) {
    const at = find(event);
    // A stale read must get a value above 0, because 0 means that a read was not stale.
    if (at !== null) staleMs[at] = ms > 0 ? ms : UNKNOWN_AGE_MS;
  }
  const isProof = new Uint8Array(count);
  const proofs = payload.violations.flatMap(({ violation: { observed, operations } }) =>
    observed === null ? operations : [observed.operation],
  );
  for (const event of proofs) {
    const at = find(event);
    if (at !== null) isProof[at] = 1;
  }

  const reads = table.textsOf("f").map((f) => f === "read");
  return {
    count,
    invoked: table.invoked,
    start,
    duration,
    longest,
    result,
    isWrite,
    isRejected,
    unsent,
    latency: {
      startMs: start.map((seconds) => seconds * 1000),
      endMs: start.map((seconds, i) => (seconds + duration[i]!) * 1000),
      result,
      blocked: isWrite.map((writes, i) => (writes === 1 ? unsent.write : unsent.read)[i]!),
    },
    process: table.process,
    thread,
    threads,
    outcome: table.type,
    node: table.node,
    key: table.key,
    staleMs,
    isProof,
    isRead: Uint8Array.from(table.f, (f) => (reads[f] === true ? 1 : 0)),
    // Number 0 stands for no node or key.
    nodes: table.textsOf("node"),
    keys: table.textsOf("key"),
    text: (i) => escapeInvisible(table.textOf("what", table.what[i]!)),
    error: (i) => escapeInvisible(table.textOf("error", table.error[i]!)),
    find,
    firstFrom: (seconds) => countBelow(start, seconds),
  };
};

/** The distinct clients in order, and for each operation the position of its client among them. */
const assignThreads = (process: Uint32Array): readonly [readonly number[], Uint32Array] => {
  const clients = [...new Set(process)].sort((a, b) => a - b);
  const places = new Map(clients.map((each, i) => [each, i]));
  return [clients, process.map((each) => places.get(each)!)];
};

/**
 * Returns a test for whether an operation has the client, node and key that the view is limited to.
 */
export const createFilter = (
  operations: Operations,
  { only }: Pick<View, "only">,
): ((position: number) => boolean) => {
  const { nodes, keys, process, node, key, text } = operations;
  const wantedClient = only.client === undefined ? null : Number(only.client);
  const wantedNode = only.node === undefined ? null : nodes.indexOf(only.node);
  const wantedKey = only.key === undefined ? null : keys.indexOf(only.key);

  // A transaction has no key itself. It matches the keys that its text names.
  const hasKey = (i: number): boolean => {
    if (wantedKey === null) return true;
    if (wantedKey > 0) return key[i] === wantedKey;
    return text(i)
      .split(/[\s,]+/)
      .includes(only.key ?? "");
  };

  return (i) =>
    (wantedClient === null || process[i] === wantedClient) &&
    (wantedNode === null || node[i] === wantedNode) &&
    hasKey(i);
};
