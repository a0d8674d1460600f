/**
 * One line of a history: an operation of a client, a fault, or a fact about the run.
 *
 * Event *n* is line *n* + 1 of the file. Faults are events of the process "nemesis", as in Jepsen,
 * so that other tools can read the file.
 */

import type { Json } from "../base/json.js";

export type { Json };

export type EventType = "invoke" | "ok" | "fail" | "info";

/**
 * An operation begins (`invoke`) or ends: `ok` (it happened), `fail` (it did not happen) or `info`
 * (unknown).
 */
export interface OpEvent {
  /** 0, 1, 2, ... over all events, including faults. This is the real-time order. */
  readonly index: number;
  /** Nanoseconds since the start of the run. Used for display only; `index` defines the order. */
  readonly time: number;
  /**
   * A logical client. It executes one operation at a time, and ends after an operation with the
   * outcome `info`.
   */
  readonly process: number;
  readonly type: EventType;
  readonly f: string;
  /** The key, or null for operations on the whole store (`dump`). Omitted in the file if null. */
  readonly key: string | null;
  /**
   * The argument on invoke. The result on ok (for `read` the value, for `cas` [from, to]).
   * Otherwise the argument again, or null.
   */
  readonly value: Json;
  /** The node that received the request, if known. */
  readonly node?: string;
  /** On completions: the node to which `node` redirected the client. */
  readonly redirectedTo?: string;
  /** On fail and info: the name of the error and a message. */
  readonly error?: string;
  /** On invocations of reads that Jepsen marks as final. */
  readonly final?: true;
  /** On invocations of Jepsen's `assign` that go back to the beginning of their logs. */
  readonly "seek-to-beginning?"?: true;
  /** On ok reads that returned several siblings: all of them. */
  readonly siblings?: readonly Json[];
}

/**
 * A fault begins or ends. `value` describes what was done (nodes, grudge), and at the end the
 * evidence of its effect.
 */
export interface FaultEvent {
  readonly index: number;
  readonly time: number;
  readonly process: "nemesis";
  readonly type: "info";
  /** The kind of fault: partition, kill, pause, delay, ... */
  readonly f: string;
  readonly phase: "begin" | "end";
  /** Id of the planned fault in faults.json. */
  readonly fault: string;
  /** This operation of another tool may have begun a fault, ended one, or neither. */
  readonly isUninterpreted?: true;
  /** The error with which the operation of another tool ended, when it was to begin the fault. */
  readonly error?: string;
  readonly value: Json;
}

/**
 * What kvtest records about the run itself, such as the exit of a node. `../run/run-record.ts`
 * lists the values.
 */
export interface RunEvent {
  readonly index: number;
  readonly time: number;
  readonly process: "nemesis";
  readonly type: "info";
  readonly f: string;
  readonly phase: "run";
  readonly value: Json;
}

/** One line of `history.jsonl`. */
export type HistoryEvent = OpEvent | FaultEvent | RunEvent;

/** Whether the event is from a client, and not about a fault or the run. */
export const isOpEvent = (event: HistoryEvent): event is OpEvent => event.process !== "nemesis";
