/** What the properties that a test can expect mean, for a reader who does not know their names. */

import type { CheckerName } from "../../../checker/checker-names.js";
import type { ConsistencyName } from "../../../checker/consistency/models.js";
import { LEVELS, REPEATABLE_READ, type Rule } from "../../../checker/isolation/levels.js";

export const MODEL_MEANINGS: { readonly [name in ConsistencyName]: string } = {
  linearizable: "the data behaves like a single copy",
  sequential: "all clients see one order of the operations, which may lag behind real time",
  "causal-convergence":
    "a client that sees a write also sees those that led to it, and all agree on their order",
  "causal-memory":
    "a client that sees a write also sees those that led to it, and keeps to one order of them",
  causal: "a client that sees a write also sees those that led to it",
  pram: "everybody sees the writes of one client in their order",
  "read-your-writes": "a client sees its own earlier writes",
  "monotonic-reads": "a client never sees less than it saw before",
  "monotonic-writes": "a read that sees a write also sees the earlier writes of that client",
  "writes-follow-reads": "a read that sees a write also sees what that client had read before",
  regular: "a read returns the latest completed write, or one that is still in progress",
  safe: "a read returns the latest completed write, unless another is in progress",
};

const RULES: { readonly [rule in Rule]: string } = {
  uncommitted: "transactions do not overwrite each other's writes in a circle",
  committed: "a transaction reads only what others have committed",
  monotonic:
    "a transaction that has seen one write of another also sees its other writes from then on",
  atomic: "a transaction sees all writes of another one, or none",
  causal: "a transaction that sees a write also sees the writes that led to it",
  prefix: "all transactions see the commits in the same order, each up to some point",
  "parallel-snapshot":
    "a transaction sees the writes that led to what it reads, and no update erases another",
  snapshot: "a transaction reads from one snapshot of the data, and no update erases another",
  serializable: "transactions behave as if they ran one after the other",
};

const ORDERS = {
  process: "; each sees what its client did before",
  realtime: "; each sees all that had finished before it began",
};

const ISOLATION = new Map([
  ...LEVELS.map(
    ({ name, rule, order }) => [name, RULES[rule] + (order === null ? "" : ORDERS[order])] as const,
  ),
  [REPEATABLE_READ.name, `${RULES.serializable}, except that a scan may miss rows`],
]);

const OTHERS = new Map([
  ...Object.entries(MODEL_MEANINGS),
  ["fresh", "no read misses a write that had completed before it began"],
  ["converges", "all replicas hold the same data once writes and faults have stopped"],
  ["durable", "no write that the database acknowledged is lost"],
]);

/**
 * Explains a property that `checker` decides. Returns null for limits, and for the checkers of
 * workloads and users.
 */
export const explainProperty = (checker: CheckerName, name: string): string | null =>
  (checker === "isolation" ? ISOLATION : OTHERS).get(name) ?? null;
