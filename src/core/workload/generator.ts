/**
 * A generator is an immutable value that decides which operation clients invoke next.
 * `next(context)` returns a step, `update(event)` returns the generator's successor after an event.
 *
 * Laws: the same generator and context give the same step; a generator that is done stays done,
 * whichever processes are free; an operation names a free process; `update` never creates an
 * operation.
 */

import type { Json, OpEvent } from "../../../checker/history/event.js";

/**
 * The operation to invoke. `time` (ns since the first operation) is when it is due. If that is in
 * the future, the interpreter waits until then or until an operation completes, and then calls
 * `next` again. It is in the past when an open-loop workload is late.
 */
export interface Invocation {
  readonly process: number;
  readonly f: string;
  readonly key: string | null;
  readonly value: Json;
  readonly time: number;
  /** How long the client waits for a reply, ms. The run sets it. Absent: as in the test. */
  readonly timeoutMs?: number;
  /** If the run sets this, a client that is able to goes on waiting after that time. */
  readonly patience?: Patience;
}

/** Lets a request stay open after its timeout, so that a late answer is seen. */
export interface Patience {
  /** The client calls this at the timeout, if it goes on waiting. */
  readonly onOverdue: () => void;
  /** When aborted, the request times out, but no sooner than it would have without patience. */
  readonly ended: AbortSignal;
}

/**
 * The single requests of a trial. A workload without such requests sends any read or any write.
 *
 * - read-latest reads what the latest acknowledged write wrote.
 * - read-sent reads the key of the latest write, whatever became of that write.
 * - read-shared and write-shared go to the key for which clients compete.
 * - read-each reads the keys that were written, one after the other.
 * - write-new, write-unusual and write-large create a key: a plain one, one with an edge case, and
 *   one whose values are large.
 * - write-latest changes the key of the latest acknowledged write, with a compare-and-set if the
 *   workload has those.
 * - write-delete deletes a key, if the workload has deletes.
 */
export const REQUEST_KINDS = [
  "read",
  "read-latest",
  "read-sent",
  "read-shared",
  "read-each",
  "write",
  "write-shared",
  "write-new",
  "write-unusual",
  "write-large",
  "write-latest",
  "write-delete",
] as const;
export type RequestKind = (typeof REQUEST_KINDS)[number];

/** What a single request has done to its key. */
export const ACCESSES = ["create", "overwrite", "cas", "delete", "read"] as const;

/** A request that a walk has sent. Its key is only a label, because a rerun has keys of its own. */
export interface SentRequest {
  readonly access: (typeof ACCESSES)[number];
  readonly key: string;
}

export interface GeneratorContext {
  /** The time since the run's first operation, ns. */
  readonly time: number;
  /** Processes without an open operation, in ascending order of their thread. */
  readonly free: readonly number[];
  /**
   * The current process of each thread: processes[thread]. A process whose operation ended with an
   * unknown outcome is replaced by process + thread count.
   */
  readonly processes: readonly number[];
  /**
   * Changes whenever a fault begins or ends, and when the final phase begins. Absent: it never
   * changes.
   */
  readonly epoch?: number;
  /** Whether the run waits for a number of writes, which reads would only hold up. Default: no. */
  readonly wantsWrites?: boolean;
  /** The request that a walk asks for. Absent outside of walks. */
  readonly wants?: RequestKind;
  /** The request that an earlier run of that walk has sent in this place. Absent: it is drawn. */
  readonly same?: SentRequest;
  /** The threads that a combinator restricted the generator to, ascending. Absent: all threads. */
  readonly threads?: readonly number[];
}

export type GeneratorStep =
  | { readonly kind: "done" }
  /**
   * No operation now. Call `next` again at `until` (ns) or when an operation completes, whichever
   * is first; null: only when one completes. `next` is the generator to continue with, for example
   * one whose time limit has started; absent: the same generator.
   */
  | { readonly kind: "pending"; readonly until: number | null; readonly next?: Generator }
  | { readonly kind: "op"; readonly op: Invocation; readonly next: Generator };

/**
 * Decides which operation each client does next. It is immutable: `next` and `update` return its
 * successor.
 */
export interface Generator {
  next(context: GeneratorContext): GeneratorStep;
  /** Called for every invocation and completion of this generator's processes. */
  update(event: OpEvent): Generator;
}
