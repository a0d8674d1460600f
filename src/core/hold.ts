/**
 * How a person holds a run, and works with its cluster. All of it is plain data, because the run may
 * be in another process.
 */

import type { Json } from "../../checker/history/event.js";
import type { NodeStatus } from "../../checker/run/run-record.js";
import type { Fault } from "../../nemesis/fault.js";
import type { Completion } from "./client.js";
import type { NodeDescription } from "./test-cluster.js";

/**
 * Gets an event of a held run. After a stop, and whenever the run is ready, it resolves with the next
 * order. Until the order to go on, the run stands still, and so does its clock.
 */
export type Attend = (event: HoldEvent) => Promise<HoldOrder | null>;

export type HoldEvent =
  | HoldStop
  /** The run has begun an order, and takes the next meanwhile: one client need not wait for another. */
  | { readonly kind: "ready" }
  /** `order` is the position of the answered order among those that get answers, from 0. */
  | { readonly kind: "answer"; readonly order: number; readonly answer: HoldAnswer };

export type HoldOrder =
  /** The run goes on, at most until the defect with this signature has shown. */
  { readonly do: "run"; readonly until: "step" | "end"; readonly signature: string } | ClusterOrder;

/** An order that gets an answer, and leaves the run where it is. */
export type ClusterOrder =
  /** With `asksStatus`, the answer waits for the status of each node. */
  | { readonly do: "describe"; readonly asksStatus?: boolean }
  | HoldRequest
  /** A fault that does not `last` is reverted at once. */
  | { readonly do: "inject"; readonly fault: Fault; readonly lasts: boolean }
  | { readonly do: "revert"; readonly ids: readonly string[] }
  | { readonly do: "start" | "resume" | "promote"; readonly node: string };

export interface HoldRequest {
  readonly do: "request";
  readonly node: string;
  readonly f: "read" | "write" | "cas" | "dump";
  readonly key: string | null;
  readonly value: Json;
  readonly timeoutMs: number;
  /** For a write: the `context` of the last read of its key. */
  readonly context?: Json;
}

/** The outcome of a request. Only the reference store gives more than a completion. */
export interface HoldReply extends Completion {
  /** The causal context of a read. A write that has it replaces the siblings which were read. */
  readonly context?: Json;
  /** For a dump: the version of each value of each key, as text. */
  readonly versions?: { readonly [key: string]: readonly string[] };
  /** The error as a whole line, which says itself what has become of the request. */
  readonly explanation?: string;
}

/** Why a run stands still. */
export type HoldStop = {
  readonly kind: "stop";
  /** The latest operations since the stop before, in words. */
  readonly operations: readonly string[];
  /** The number of earlier ones, which that list lacks. */
  readonly omitted: number;
} & (
  | { readonly at: "start" | "end" }
  /** `next` describes the step that has not begun yet. */
  | { readonly at: "step"; readonly next: string }
  | {
      readonly at: "defect";
      readonly title: string;
      readonly story: readonly string[];
      /** The node that gave the wrong answer or has exited, if there is a single one. */
      readonly node: string | null;
    }
);

export type HoldAnswer =
  | { readonly kind: "state"; readonly state: HeldState }
  /** `isOfStory` says whether the trials use this key. */
  | { readonly kind: "reply"; readonly reply: HoldReply; readonly isOfStory: boolean }
  /** `remarks` are what the faults that have ended say about their effect. */
  | { readonly kind: "done"; readonly remarks: readonly string[] }
  | { readonly kind: "refused"; readonly why: string };

export interface HeldState {
  readonly nodes: readonly NodeDescription[];
  readonly faults: readonly HeldFault[];
  /** Present if it was asked for, and the definition has a request for it. */
  readonly statuses?: readonly NodeStatus[];
}

/** A fault that is in effect. */
export interface HeldFault {
  readonly id: string;
  /** Its kind, or the name of its action. */
  readonly kind: string;
  /** The nodes that it hits as a whole. There are none for a fault of the network. */
  readonly nodes: readonly string[];
  readonly description: string;
}
