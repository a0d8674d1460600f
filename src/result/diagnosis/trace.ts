/** The requests, replies and log lines that belong to a violation. Their text is untrusted. */

import * as z from "zod";

/**
 * The kinds of lines in a trace:
 * - request: a request or a reply.
 * - failure: a stack trace, or a line such as a panic.
 * - named: a log line with the key or a value.
 * - unusual: a log line of a form that the nodes did not log without faults.
 * - other: any other log line.
 */
const LINE_KINDS = ["request", "failure", "named", "unusual", "other"] as const;

const line = z.object({
  /**
   * Nanoseconds since the start of the run. For a log line, this is the time at which kvtest saw
   * the line.
   */
  time: z.number(),
  /** Such as `client 3 → n1`, or `n1.log:25` for a line of a log. */
  source: z.string().max(1000),
  /** The node that logged the line or got the request. Absent in files of earlier versions. */
  node: z.string().max(1000).optional(),
  /** Only a stack trace has several lines. */
  text: z.string().max(2000),
  kind: z.enum(LINE_KINDS).default("other"),
});

export type TraceLine = Readonly<z.output<typeof line>>;

/** The first line of some form in the logs of a run. */
export interface NewLine {
  /** Such as `n1.log:25`. */
  readonly source: string;
  readonly text: string;
  /** How many lines of that form the logs have. */
  readonly count: number;
}

// The fields with defaults are absent in files of earlier versions.
export const traceSchema = z.object({
  /** The indexes of the operations that prove the violation. */
  operations: z.array(z.int()).readonly(),
  /** The key as the database knows it, with the prefix of the run. */
  key: z.string().min(1).max(1000).nullable(),
  /** The values of the operations that the logs were searched for. */
  values: z.array(z.string().min(1).max(1000)).max(100).readonly().default([]),
  /** The lines in the order of their times. */
  lines: z.array(line).max(10_000).readonly(),
  /** The number of further log lines of that time, for which there was no room. */
  omitted: z.int().nonnegative().default(0),
});

export type Trace = Readonly<z.output<typeof traceSchema>>;

/**
 * Finds the trace of a violation. Traces are matched by their operations and key, because a stored
 * run may have been judged differently since.
 */
export const findTrace = (
  { key, operations }: Pick<Trace, "key" | "operations">,
  traces: readonly Trace[],
  keyPrefix = "",
): Trace | null =>
  traces.find(
    (trace) =>
      trace.operations.join() === operations.join() &&
      [key, key && keyPrefix + key].includes(trace.key),
  ) ?? null;
