/** The kinds of defects that checkers find, by their names in the field. */

import type { ConsistencyName } from "./consistency/models.js";

/** The patterns that have a title and a definition. */
export type DefinedPattern =
  | "changed data"
  | "harmful data"
  | "lost write"
  | "lost append"
  | "missing initial value"
  | "diverged replicas"
  | "value never written"
  | "garbage read"
  | "crash"
  | "no restart"
  | "logged failure"
  | "no service"
  | "split brain"
  | "read of a failed write"
  | "aborted read"
  | "dirty update"
  | "dirty write"
  | "lost update"
  | "duplicate elements"
  | "excess count"
  | "incompatible order"
  | "skipped append"
  | "stale cas"
  | "intermediate read"
  | "circular information flow"
  | "write skew"
  | "predicate write skew"
  | "read skew"
  | "phantom"
  | "deleted row"
  | "wrong row"
  | "inconsistent transaction"
  | "long fork"
  | "read from the future"
  | "future read"
  | "wrong refusal"
  | "stale read"
  | "new-old inversion"
  | "conflicting reads"
  | "reordered transactions"
  | "dependency cycle"
  | "no order"
  | "wrong total"
  | "impossible balance"
  | "wrong count"
  | "wrong elements"
  | "wrong messages"
  | "wrong changes"
  | "queue out of order"
  | "duplicate id"
  | "broken mutual exclusion"
  | "mishandled job"
  | "causal reverse"
  | "non-monotonic value"
  | "wrong reply"
  | "protocol violation"
  | "too many failures";

/** A kind of defect. The names that have no definition explain themselves. */
export type Pattern =
  | DefinedPattern
  | "value never added"
  | "taken before it was added"
  | "taken twice"
  | "overtaken in the queue"
  | `not ${ConsistencyName}`
  | `the limit "${string}" was missed`
  | `the check "${string}" failed`;
