/** The interface that a client of an external database implements. */

import type { MicroOp } from "../../../checker/base/micro-op.js";
import type { Json } from "../../../checker/history/event.js";
import { ERRORS } from "../../../checker/history/outcome.js";
import type { Exchange } from "../../core/client.js";

/** Passed to every operation. */
export interface OperationOptions {
  /** Aborted when the client's timeout expires. The operation is then indefinite. */
  readonly signal: AbortSignal;
  /** Clients made from templates call this after each request. */
  readonly onExchange?: (exchange: Exchange) => void;
  /** Clients made from templates call this before they follow a redirect to another node. */
  readonly onRedirect?: (node: string) => void;
  /** Clients made from templates call this with all versions of a key, if a read or dump has found several. */
  readonly onSiblings?: (key: string, siblings: readonly Json[]) => void;
}

/**
 * Executes operations on one node. It is used by one process, one operation at a time.
 *
 * Leave out the methods that the database does not support. Throw `DefiniteError` when an operation
 * had no effect and never will. Any other error makes a write indefinite (it may have taken
 * effect): reporting such a write as failed could make kvtest accuse a correct database.
 */
export interface DatabaseClient {
  /**
   * Called once, before the first operation, which is not sent if this fails. It may take up to 10
   * s, for example to start a program, and does not count towards the timeout of the operation.
   */
  connect?(): Promise<void>;
  /** Resolves with null when the key does not exist. */
  read?(key: string, options: OperationOptions): Promise<Json>;
  /** Resolves when the database has acknowledged the write. */
  write?(key: string, value: Json, options: OperationOptions): Promise<void>;
  /**
   * Removes the key. The history has a write of null. Throw DefiniteError("mismatch") if the node
   * did not have the key, and may have done nothing. Without this method the test has no deletes.
   */
  delete?(key: string, options: OperationOptions): Promise<void>;
  /**
   * Throws DefiniteError("mismatch") when the current value is not `from`, which is checked, and
   * "conflict" for "try again". Without this method the test sends writes instead.
   */
  cas?(key: string, from: Json, to: Json, options: OperationOptions): Promise<void>;
  /**
   * Executes the steps as one transaction and resolves with their results: `["r", key, value]`,
   * `["pop", key, element]` and `["scan", from, rows]` with what was found, the other steps as they
   * were given. `runSteps` does this on top of reads and writes. Throw DefiniteError("conflict")
   * when the transaction was aborted. Required for all workloads but registers.
   */
  transact?(steps: readonly MicroOp[], options: OperationOptions): Promise<readonly Json[]>;
  /**
   * The local state of the node, key -> value, read without asking other nodes. Required for the
   * convergence check. All keys of the run begin with `prefix`; others are ignored, and should not
   * be read.
   */
  dump?(
    options: OperationOptions & { readonly prefix: string },
  ): Promise<{ readonly [key: string]: Json }>;
  /**
   * For the workload `watch`: the stream of changes to keys that begin with `prefix`. Yield a
   * batch, which may be empty, as soon as the stream is established. Throw when it breaks, and
   * DefiniteError("compacted") if the changes after the token are gone. Do not reconnect, sort or
   * remove duplicates: that would hide what is tested. Each stream has a client of its own.
   */
  watch?(prefix: string, options: WatchOptions): AsyncIterable<ChangeBatch>;
  /**
   * For the workload `lock`: takes the lock for at least `leaseMs`, without waiting for it or
   * renewing it. Resolves with the fencing token, an integer that grows with each holder, or with
   * null if there is none. Throws DefiniteError("mismatch") if the lock is held, and "conflict" if
   * the attempt may have failed for another reason.
   */
  acquireLock?(name: string, options: LeaseOptions): Promise<number | null>;
  /**
   * Lets the lease last for at least `leaseMs` from now on. Throws DefiniteError("mismatch") if
   * this owner has lost the lock.
   */
  renewLock?(name: string, options: LeaseOptions): Promise<void>;
  /** Frees the lock if this owner holds it. Throws DefiniteError("mismatch") if not. */
  releaseLock?(name: string, options: LockOptions): Promise<void>;
  /**
   * For the workload `lock`, instead of `acquireLock`, `renewLock` and `releaseLock`, if a library
   * renews the lock by itself. Takes the lock, calls `work(lost, token)` with the signal that it is
   * lost and the fencing token if there is one, and releases it when `work` resolves. If it does
   * not get the lock soon, it returns or throws without calling `work`.
   *
   * @example
   * withLock: (name, work, { leaseMs }) => redlock.using([name], leaseMs, work)
   */
  withLock?(
    name: string,
    work: (lost: LossSignal, token?: number | null) => Promise<void>,
    options: LeaseOptions,
  ): Promise<unknown>;
  /**
   * For the workload `jobs`: adds a job with this number to the queue. It must be offered until it
   * is completed.
   */
  addJob?(
    queue: string,
    job: number,
    options: OperationOptions & { readonly leaseMs: number },
  ): Promise<unknown>;
  /**
   * Takes a job for at least `leaseMs`, without waiting for one. Resolves with its number, or with
   * null if no job is free.
   */
  takeJob?(queue: string, options: LeaseOptions): Promise<number | null>;
  /**
   * Lets the lease last for at least `leaseMs` from now on. Throws DefiniteError("mismatch") if
   * this owner has lost the job.
   */
  renewJob?(queue: string, job: number, options: LeaseOptions): Promise<void>;
  /** Removes the job for good. Throws DefiniteError("mismatch") if this owner has lost the job. */
  completeJob?(queue: string, job: number, options: LockOptions): Promise<void>;
  /**
   * For the workload `log`: appends to the log, which may be new, and resolves with the offset.
   * Offsets may have gaps.
   */
  appendToLog?(name: string, message: Json, options: OperationOptions): Promise<number>;
  /**
   * The next messages at offset `from` or later: as many as is convenient, but none only at the end
   * of the log.
   */
  readLog?(name: string, from: number, options: OperationOptions): Promise<readonly LogEntry[]>;
  close?(): void;
}

/** A message of a log. */
export type LogEntry = readonly [offset: number, message: Json];

/** Passed to the methods for locks and jobs. */
export interface LockOptions extends OperationOptions {
  /** A name that is different for each holder. */
  readonly owner: string;
}

export type LeaseOptions = LockOptions & { readonly leaseMs: number };

/**
 * An AbortSignal, or anything else whose `aborted` becomes true when the holder must stop relying
 * on its lock.
 */
export interface LossSignal {
  readonly aborted: boolean;
}

/** Passed to `watch`. */
export interface WatchOptions {
  /**
   * The token of a batch, possibly from another node. The stream continues with the change after
   * that batch. With null it begins now.
   */
  readonly after: Json;
  /** Aborted when the stream must be closed. */
  readonly signal: AbortSignal;
}

/** Consecutive changes, in the order in which the database sent them. */
export interface ChangeBatch {
  readonly changes: readonly { readonly key: string; readonly value: Json }[];
  /** The position after these changes, such as a revision or a resume token. Anything but null. */
  readonly token: Json;
}

type Errors = typeof ERRORS;
export type DefiniteErrorName = {
  [name in keyof Errors]: Errors[name]["definite"] extends true ? name : never;
}[keyof Errors];

const DEFINITE_NAMES = Object.entries(ERRORS)
  .filter(([, { definite }]) => definite)
  .map(([name]) => name);

export const isDefiniteErrorName = (name: string): name is DefiniteErrorName =>
  DEFINITE_NAMES.includes(name);

/** Thrown by a client when the operation had no effect and never will. */
export class DefiniteError extends Error {
  readonly error: DefiniteErrorName;

  /**
   * @param error why the operation had no effect, such as "mismatch" or "conflict"
   * @param message the text that the history records
   */
  constructor(error: DefiniteErrorName, message: string) {
    // Clients in JavaScript have no types. With this error, their operation has an unknown outcome.
    if (!isDefiniteErrorName(error)) {
      throw new Error(
        `invalid name for a DefiniteError: ${JSON.stringify(error)} (expected one of ${DEFINITE_NAMES.join(", ")})`,
      );
    }

    // No stack is captured: this is an answer that may come thousands of times a second.
    const { stackTraceLimit } = Error;
    Error.stackTraceLimit = 0;
    super(message);
    Error.stackTraceLimit = stackTraceLimit;
    this.name = "DefiniteError";
    this.error = error;
  }
}

/** Replaces each {name} that is in `values`. Other text in braces is left unchanged. */
export const fillTemplate = (
  template: string,
  values: { readonly [name: string]: string },
): string =>
  template.replace(/\{(\w+)\}/g, (whole, name: string) =>
    Object.hasOwn(values, name) ? (values[name] ?? "") : whole,
  );

/**
 * A method of a client for an operation of a custom workload. It gets the operation's value, and
 * resolves with its result. Only a write may have none. `process` is the logical client, which
 * changes after an unknown outcome. Throw a `DefiniteError` only if the operation certainly had no
 * effect.
 */
export type CustomOperation = (
  value: Json,
  context: OperationOptions & { readonly key: string | null; readonly process: number },
) => Promise<Json | void>;

/** A client with a method for each of the operations `F`. */
export type ClientWith<F extends string> = DatabaseClient & {
  readonly [f in F]: f extends keyof DatabaseClient ? DatabaseClient[f] : CustomOperation;
};
