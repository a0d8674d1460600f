/** An operation: an invocation and its completion. All checkers work on operations. */

import { isObject } from "../base/json.js";
import { countWhile } from "../base/lists.js";
import type { FaultEvent, Json, RunEvent } from "./event.js";

/** An invocation together with its completion, if there is one. */
export interface Operation {
  readonly process: number;
  /**
   * In runs of kvtest: the client thread, which gets a new process after each unknown outcome. See
   * `clientOf`.
   */
  readonly client?: number;
  readonly f: string;
  readonly key: string | null;
  /**
   * `ok`: it happened. `fail`: it did not happen. `info`: unknown, also if the history ends before
   * it completes.
   */
  readonly type: "ok" | "fail" | "info";
  /** The argument, as invoked. */
  readonly value: Json;
  /** The result; null if there is none. */
  readonly result: Json;
  /** Index of the invocation. */
  readonly invoked: number;
  /**
   * Index of the completion; null if there is none. An `info` may take effect later, see `endOf`.
   */
  readonly completed: number | null;
  /** Nanoseconds since the start of the run. */
  readonly invokedTime: number;
  readonly completedTime: number | null;
  /** The node that the client asked. The operation counts towards what this node serves. */
  readonly node: string | null;
  /** The node at which the client repeated the request. See `findAnsweringNode`. */
  readonly redirectedTo?: string;
  readonly error: string | null;
  readonly siblings: readonly Json[] | null;
}

/**
 * Copies an operation to a plain object, with some fields changed. `{ ...op }` would be empty,
 * because operations from files read their fields from columns.
 */
export const copyOperation = (op: Operation, changes: Partial<Operation> = {}): Operation => ({
  process: op.process,
  client: op.client,
  f: op.f,
  key: op.key,
  type: op.type,
  value: op.value,
  // A result that is replaced need not be decoded.
  result: changes.result === undefined ? op.result : changes.result,
  invoked: op.invoked,
  completed: op.completed,
  invokedTime: op.invokedTime,
  completedTime: op.completedTime,
  node: op.node,
  redirectedTo: op.redirectedTo,
  error: op.error,
  siblings: op.siblings,
  ...changes,
});

/** A history in memory. Operations are in order of invocation, faults in order of their events. */
export interface History {
  readonly operations: readonly Operation[];
  readonly faults: readonly FaultEvent[];
  /**
   * The states of replicas, in the order of their invocations. No client asked for them, so they
   * are not among the operations.
   */
  readonly dumps?: readonly Operation[];
  /** The requests with which kvtest itself asked whether a node serves; see `PROBE`. */
  readonly probes?: readonly Operation[];
  /** Only in histories that kvtest recorded. */
  readonly run?: readonly RunEvent[];
  /** Number of events, including faults. */
  readonly events: number;
}

/** In a file, a dump looks like an operation of this name. Its result is the state of its node. */
export const DUMP = "dump";

export const isDump = ({ f }: { readonly f: string }): boolean => f === DUMP;

/**
 * In a file, a probe looks like an operation of this name. Its value says what it asked for, and how.
 * Its process is negative, so that an operation of the user may have the same name.
 */
export const PROBE = "probe";

export const isProbe = ({ f, process }: Pick<Operation, "f" | "process">): boolean =>
  f === PROBE && process < 0;

/**
 * Returns the history of the events before the index `to`, without the operations that `isKept`
 * rejects. An operation that is still open at that index has an unknown outcome.
 */
export const cutHistory = (
  history: History,
  to: number,
  isKept: (op: Operation) => boolean = () => true,
): History => ({
  operations: history.operations
    .filter((op) => op.invoked < to && isKept(op))
    .map((op) => reopenAt(op, to)),
  faults: history.faults.filter(({ index }) => index < to),
  dumps: history.dumps?.filter(({ invoked }) => invoked < to).map((op) => reopenAt(op, to)),
  probes: history.probes?.filter(({ invoked }) => invoked < to).map((op) => reopenAt(op, to)),
  run: history.run?.filter(({ index }) => index < to),
  events: Math.min(to, history.events),
});

/** The operation as it was just before `event`: without its completion, if that came later. */
function reopenAt(op: Operation, event: number): Operation {
  if (op.completed === null || op.completed < event) return op;
  return copyOperation(op, {
    type: "info",
    result: null,
    completed: null,
    completedTime: null,
    error: null,
    siblings: null,
  });
}

/** The number by which sentences, pictures and lanes name the client of an operation. */
export const clientOf = (op: Pick<Operation, "process" | "client">): number =>
  op.client ?? op.process;

/** The node whose data and log explain the result of an operation. */
export const findAnsweringNode = (op: Pick<Operation, "node" | "redirectedTo">): string | null =>
  op.redirectedTo ?? op.node;

/** Names the node that answered, such as `n2` or `n2 (redirected from n1)`. */
export const describeAnsweringNode = (
  op: Pick<Operation, "node" | "redirectedTo">,
): string | null =>
  op.redirectedTo === undefined ? op.node : `${op.redirectedTo} (redirected from ${op.node})`;

/**
 * The number of client threads in a run of kvtest, where process p belongs to thread p % count.
 * Null if the history does not record that number.
 */
export function countClients(run: readonly RunEvent[] = []): number | null {
  const plan = run.find(({ f }) => f === "start")?.value ?? null;
  const load = isObject(plan) ? (plan["load"] ?? null) : null;
  const clients = isObject(load) ? (load["threads"] ?? load["clients"]) : null;
  return typeof clients === "number" && Number.isInteger(clients) && clients > 0 ? clients : null;
}

/**
 * The last index at which the operation can take effect: its completion, or infinity for `info`.
 */
export const endOf = (op: Pick<Operation, "type" | "completed">): number =>
  op.type === "info" || op.completed === null ? Number.POSITIVE_INFINITY : op.completed;

/** Indexes of the events of some operations, ascending. */
export const eventsOf = (operations: readonly Operation[]): number[] => {
  const events = operations.flatMap(({ invoked, completed }) =>
    completed === null ? [invoked] : [invoked, completed],
  );
  return [...new Set(events)].sort((a, b) => a - b);
};

/** The operation that began with this event. */
export function findOperation({ operations }: History, event: number | null): Operation | null {
  const earlier = countWhile(operations.length, (i) => operations[i]!.invoked < (event ?? -1));
  const op = operations[earlier];
  return op?.invoked === event ? op : null;
}

/** The operations that began or ended at one of these events. */
export function listOperationsAt(history: History, events: readonly number[]): Operation[] {
  const wanted = new Set<number | null>(events);
  return history.operations.filter((op) => wanted.has(op.invoked) || wanted.has(op.completed));
}
