/** The requests, replies and log lines that belong to a violation. Their text is untrusted. */

/**
 * The kinds of lines in a trace:
 * - request: a request or a reply.
 * - failure: a stack trace, or a line such as a panic.
 * - named: a log line with the key or a value.
 * - unusual: a log line of a form that the nodes did not log without faults.
 * - other: any other log line.
 */
export const LINE_KINDS = ["request", "failure", "named", "unusual", "other"] as const;

export interface TraceLine {
  /**
   * Nanoseconds since the start of the run. For a log line, this is the time at which kvtest saw
   * the line.
   */
  readonly time: number;
  /** Such as `client 3 → n1`, or `n1.log:25` for a line of a log. */
  readonly source: string;
  /** Only a stack trace has several lines. */
  readonly text: string;
  readonly kind: (typeof LINE_KINDS)[number];
}

export interface Trace {
  /** The indexes of the operations that prove the violation. */
  readonly operations: readonly number[];
  /** The key as the database knows it, with the prefix of the run. */
  readonly key: string | null;
  /** The values of the operations that the logs were searched for. */
  readonly values: readonly string[];
  /** The lines in the order of their times. */
  readonly lines: readonly TraceLine[];
  /** The number of further log lines of that time, for which there was no room. */
  readonly omitted: number;
}

/**
 * Matches the places that name the key or one of the values, as its only group. k1 is not named in
 * k12, and 5 is not named in n5 or in 12:05:5.3.
 */
export function matchNames(key: string | null, values: readonly string[]): RegExp {
  const escape = (text: string): string => text.replaceAll(/\W/g, "\\$&");
  const patterns = [
    ...(key === null ? [] : [String.raw`${escape(key)}(?![A-Za-z0-9])`]),
    ...values.map((value) => String.raw`(?<!\w|\w[.-]|\d:)${escape(value)}(?!\w|[.:-]\d)`),
  ];
  return new RegExp(`(${patterns.join("|") || "(?!)"})`);
}
