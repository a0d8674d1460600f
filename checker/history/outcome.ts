/**
 * The errors of clients, and whether they are definite (the operation had no effect: `fail`) or
 * indefinite (`info`).
 *
 * Reporting an indefinite write as `fail` can make kvtest accuse a correct store; reporting a
 * definite one as `info` only makes the check weaker. When in doubt, an error is indefinite.
 */

export const ERRORS = {
  unreachable: {
    definite: true,
    doc: "No connection, or no health reply: the request was never sent.",
  },
  "not-leader": { definite: true, doc: "The replica is not the leader and did nothing." },
  mismatch: {
    definite: true,
    doc: "A compare-and-set or a transaction found another value and did nothing.",
  },
  conflict: {
    definite: true,
    doc: "The transaction conflicted with others, was aborted and had no effect.",
  },
  "bad-request": { definite: true, doc: "The replica refused a malformed request." },
  unsupported: { definite: true, doc: "The replica does not know the operation." },
  compacted: {
    definite: true,
    doc: "The changes after the position of a subscriber are no longer kept.",
  },
  timeout: { definite: false, doc: "No reply in time. The operation may still take effect." },
  reset: { definite: false, doc: "The connection broke after the request was sent." },
  partial: {
    definite: false,
    doc: "Stored on some replicas, but on fewer than the quorum: the write may survive.",
  },
  "no-quorum": { definite: false, doc: "Too few replicas answered in time." },
  error: {
    definite: false,
    doc: "An external database or its client reported an error without a guarantee.",
  },
  crash: { definite: false, doc: "Any other error." },
} as const satisfies Record<string, { readonly definite: boolean; readonly doc: string }>;

export type ErrorName = keyof typeof ERRORS;

/** Operations without an effect: they `fail` on every error, and their process continues. */
const READS: ReadonlySet<string> = new Set(["read", "dump"]);

export const completionTypeOf = (error: ErrorName, f: string): "fail" | "info" =>
  READS.has(f) || ERRORS[error].definite ? "fail" : "info";

/**
 * Whether the error of a completion has one of these names. An error is recorded as its name, which
 * may be followed by a colon and a message.
 */
export const isErrorOf = (names: readonly ErrorName[], error: string): boolean =>
  names.some((name) => error === name || error.startsWith(`${name}:`));

/**
 * Whether the database answered that the condition of the request did not hold, for example that a
 * lock is taken. Such an answer is a claim about the state of the database. kvtest calls the error
 * `mismatch`; the other two names are those of Maelstrom's protocol.
 */
export const isMismatchError = (error: string | null | undefined): boolean =>
  /^(?:mismatch|precondition-failed|key-does-not-exist)(?::|$)/.test(error ?? "");

/** Whether the database processed the request and declined it, for a mismatch or a conflict. */
export const isRefusal = (error: string): boolean => isErrorOf(["mismatch", "conflict"], error);
