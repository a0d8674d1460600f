/** The error for mistakes of the user. */

import { isModelError } from "../../checker/model/model.js";
import type { MissedWrite, NodeExit } from "../../checker/run/run-record.js";
import type { ParseResult } from "./test-spec.js";

/**
 * Invalid input, with all its problems. The command line prints them without a stack trace and
 * exits with 254.
 */
export class UsageError extends Error {
  readonly problems: readonly string[];
  /**
   * Set if only the replies of a store speak against the input: what was seen, without the blame. It is all
   * that remains once the same input has worked on another cluster.
   */
  observation?: string;

  constructor(what: string, problems: readonly string[]) {
    super([what, ...problems.map((problem) => `  ${problem}`)].join("\n"));
    this.name = "UsageError";
    this.problems = problems;
  }
}

/** @throws UsageError with the heading `what`, if the result has problems instead of a value */
export function requireValue<T>(result: ParseResult<T>, what: string): T {
  if (result.ok) return result.value;
  throw new UsageError(what, result.problems);
}

/**
 * A host that cannot be used, or was lost. It is defined here because every command loads this
 * file.
 */
export class HostError extends Error {}

/**
 * What an error that has ended a cluster shows beyond a failure to start: a crash, answers that
 * contradict each other, or a slip in the client. No pass on another cluster takes that back. If it has
 * an event, that is a defect of the store, once the same test has started on another cluster.
 */
export interface Suspicion {
  readonly exit?: NodeExit;
  readonly missed?: MissedWrite;
}

/** Returns undefined if the error shows nothing of that kind. */
export const readSuspicion = (error: unknown): Suspicion | undefined =>
  // Only kvtest's own errors have this field.
  error instanceof Error ? (error as { suspicion?: Suspicion }).suspicion : undefined;

/** Whether the user or the environment is at fault, and not kvtest. */
export const isUsageError = (error: unknown): error is Error =>
  error instanceof UsageError ||
  error instanceof HostError ||
  isModelError(error) ||
  isSystemError(error);

/**
 * Whether the operating system refused something, such as
 * `EACCES: permission denied, mkdir 'runs'`.
 */
const isSystemError = (error: unknown): error is Error =>
  error instanceof Error && ("syscall" in error || isSystemError(error.cause));
