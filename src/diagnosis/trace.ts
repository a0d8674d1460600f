/** The requests, replies and log lines that belong to a violation. Their text is untrusted. */

export interface TraceLine {
  /** ns since the start of the run. */
  readonly time: number;
  /** Such as `client 3 → n1`, or `n1.log:25` for a line of a log. */
  readonly source: string;
  readonly text: string;
}

export interface Trace {
  /** Those of its violation. */
  readonly operations: readonly number[];
  /** As the database knows it, with the prefix of the run. */
  readonly key: string | null;
  /** In the order of time. */
  readonly lines: readonly TraceLine[];
}

/**
 * The parts of the text before, between and after the places that name the key: k1 is not named in
 * k12.
 */
export const findKey = (text: string, key: string): readonly string[] =>
  text.includes(key)
    ? text.split(new RegExp(`${key.replaceAll(/\W/g, "\\$&")}(?![A-Za-z0-9])`))
    : [text];
