/**
 * The kinds of defects, the most harmful first. Each has its name in the field, a title in everyday
 * words, and a definition.
 */

import type { CheckerName } from "../../../checker/checker-names.js";
import { CONSISTENCY_NAMES } from "../../../checker/consistency/models.js";
import type { DefinedPattern, Pattern } from "../../../checker/pattern.js";
import { RETRY_HINT } from "../../../checker/sentence.js";
import { MODEL_MEANINGS } from "./meanings.js";

type Words = readonly [title: string, definition: string];

const PATTERNS = new Map<string, Words>(
  Object.entries<Words>({
    "changed data": [
      "data came back changed",
      "the database accepts a key or value, and returns another",
    ],
    "harmful data": [
      "a key or value broke a node",
      "a client can end a node or stop its writes with one request",
    ],
    "lost write": ["acknowledged writes were lost", "a write that the database confirmed is gone"],
    "lost append": [
      "an acknowledged append is missing",
      "a read lacks an append that the database had confirmed",
    ],
    "missing initial value": [
      "initial data was missing",
      "a read finds nothing where a value was from the start",
    ],
    "missed first write": [
      "a new cluster did not return an acknowledged write",
      "reads miss one of its first writes, without any fault",
    ],
    "diverged replicas": [
      "the nodes did not agree in time",
      "nodes still return different values when the wait for them ends",
    ],
    "value never written": [
      "values appeared that nobody wrote",
      "the database holds or returns what no client sent",
    ],
    "garbage read": [
      "values appeared that nobody wrote",
      "a transaction reads what no transaction wrote",
    ],
    crash: ["a node crashed", "its process ends although nobody stopped it"],
    "no restart": [
      "a node did not start again",
      "it was stopped, and its next start did not succeed",
    ],
    "logged failure": ["a node logged a failure", "a line of its log matches failOnLog"],
    "broken assertion": [
      "a node broke one of its own assertions",
      "it reports a state that its code rules out",
    ],
    "blocked majority": [
      "a connected majority did not serve in time",
      "during a partial fault, keys are blocked for longer than the definition promises",
    ],
    "no service": [
      "the database did not recover in time",
      "all faults are over, and it no longer serves what it served before",
    ],
    "split brain": ["split brain", "both sides of a partition acknowledge writes of the same key"],
    "read of a failed write": [
      "a refused write took effect",
      "a value appears whose write was reported as failed",
    ],
    "aborted read": [
      "a refused transaction was visible",
      "a transaction reads what an aborted one wrote (G1a)",
    ],
    "dirty update": [
      "a refused transaction took effect",
      "a committed write builds on an aborted one",
    ],
    "dirty write": [
      "transactions overwrote each other's work",
      "two keys disagree on which transaction came first (G0)",
    ],
    "lost update": ["one update erased another", "two updates of the same version both succeed"],
    "duplicate elements": [
      "a write took effect twice",
      `a read shows several times what was appended once; ${RETRY_HINT}`,
    ],
    "excess count": [
      "a counter was too high",
      `a read returns more than the updates so far add up to; ${RETRY_HINT}`,
    ],
    "incompatible order": [
      "clients saw different versions of a list",
      "neither of two reads begins with the other",
    ],
    "skipped append": [
      "only a part of a transaction took effect",
      "a list has its later append without the earlier one",
    ],
    "stale cas": [
      "an update replaced an old value",
      "a compare-and-set succeeds although its value had been overwritten",
    ],
    "intermediate read": [
      "an unfinished transaction was visible",
      "a read returns what its writer replaced before the commit (G1b)",
    ],
    "circular information flow": [
      "transactions saw each other's writes",
      "each reads or overwrites what the one before it wrote, in a circle (G1c)",
    ],
    "write skew": [
      "transactions missed each other's writes",
      "each writes something that the other has read, so both act on old data (G2)",
    ],
    "predicate write skew": [
      "transactions missed each other's rows",
      "each inserts into a range that the other has just scanned (G2)",
    ],
    "read skew": [
      "a transaction missed a write that came before it",
      "it depends on a transaction, and yet misses one of its writes (G-single)",
    ],
    phantom: [
      "a scan missed a row",
      "a read of several rows lacks one that had been inserted before",
    ],
    "deleted row": [
      "a scan returned a deleted row",
      "it has a row that an earlier operation deleted",
    ],
    "wrong row": [
      "a scan returned the wrong rows",
      "a row does not match or is one too many, or one that always matched is missing",
    ],
    "inconsistent transaction": [
      "a transaction contradicted itself",
      "a read differs from what the same transaction had read or written",
    ],
    "long fork": [
      "clients saw writes in different orders",
      "one sees the first write without the second, another the reverse",
    ],
    "read from the future": [
      "a value was read before it was written",
      "a read ends before the write of its value begins",
    ],
    "future read": [
      "a value was read before it was written",
      "a transaction reads what it writes only later",
    ],
    "wrong refusal": [
      "requests were refused for an untrue reason",
      "a request is refused although its condition held",
    ],
    "stale read": [
      "reads returned old values",
      "a read misses a write that had completed before it began",
    ],
    "new-old inversion": [
      "reads went back in time",
      "a read returns an older value than an earlier read did",
    ],
    "conflicting reads": [
      "reads disagreed on the latest write",
      "after two overlapping writes, reads return one and then the other",
    ],
    "reordered transactions": [
      "transactions took effect out of order",
      "one that had finished appears to come after a later one",
    ],
    "dependency cycle": [
      "no order explains the transactions",
      "each would have to come before the next, in a circle",
    ],
    "no order": [
      "no order explains the operations",
      "a single copy, doing one operation at a time, could not have given these answers",
    ],
    "wrong total": [
      "money appeared or vanished",
      "the balances that one read returns do not add up",
    ],
    "impossible balance": [
      "an account had an impossible balance",
      "a balance does not follow from the transfers, is negative, is no number, or belongs to an unknown account",
    ],
    "wrong count": ["a counter was wrong", "a read is outside of what the additions so far allow"],
    "wrong elements": [
      "elements were late, repeated or invented",
      "what comes out is not what was put in",
    ],
    "wrong messages": [
      "messages were skipped, repeated or reordered",
      "consumers do not get the log that was acknowledged",
    ],
    "wrong changes": [
      "subscribers missed or repeated changes",
      "they do not get every change once and in order",
    ],
    "queue out of order": [
      "a queue reordered its elements",
      "one that was added later comes out first",
    ],
    "duplicate id": ["an id was given out twice", "two requests for a unique id get the same one"],
    "broken mutual exclusion": [
      "a lock did not protect its holder",
      "two clients hold it at once, or its fencing tokens go back",
    ],
    "mishandled job": [
      "a job was mishandled",
      "it is taken again within its lease, loses that lease, or was never enqueued",
    ],
    "causal reverse": [
      "a write was visible before its cause",
      "a read sees a write, but not one that had completed before it",
    ],
    "non-monotonic value": [
      "a value that only grows went back",
      "in every order of the transactions some key decreases",
    ],
    "wrong reply": ["a reply did not match its request", "an echo returns something else"],
    "protocol violation": ["a node broke the protocol", "it sends a message that is not allowed"],
    "too many failures": ["too many operations failed", "fewer succeed than the test requires"],
  } satisfies Record<DefinedPattern, Words>),
);

/** The pattern of each checker whose verdict may be its only finding. */
const OF_CHECKER: { readonly [checker in CheckerName]?: Pattern } = {
  fresh: "stale read",
  durable: "lost write",
  converges: "diverged replicas",
  linearizable: "no order",
  echo: "wrong reply",
  kafka: "wrong messages",
  log: "wrong messages",
  protocol: "protocol violation",
  bank: "wrong total",
  queue: "queue out of order",
  "total-queue": "wrong elements",
  counter: "wrong count",
  "pn-counter": "wrong count",
  "eventual-counter": "wrong count",
  set: "wrong elements",
  "set-full": "wrong elements",
  "eventual-set": "wrong elements",
  "long-fork": "long fork",
  "causal-reverse": "causal reverse",
  monotonic: "non-monotonic value",
  "unique-ids": "duplicate id",
  watch: "wrong changes",
  lock: "broken mutual exclusion",
  jobs: "mishandled job",
  available: "too many failures",
};

/**
 * The one kind of defect that a checker finds. The result is null for other checkers, such as those
 * of users.
 */
export const findPattern = (checker: CheckerName): Pattern | null =>
  Object.hasOwn(OF_CHECKER, checker) ? OF_CHECKER[checker]! : null;

/**
 * The title and the definition of a pattern. An unknown pattern is its own title, and has no
 * definition.
 */
export function explainPattern(pattern: string): {
  readonly title: string;
  readonly definition: string | null;
} {
  const model = CONSISTENCY_NAMES.find((name) => pattern === `not ${name}`);
  if (model !== undefined) {
    return {
      title: "clients saw writes out of order",
      definition: `in this model, ${MODEL_MEANINGS[model]}`,
    };
  }

  const [title = pattern, definition = null] = PATTERNS.get(pattern) ?? [];
  return { title, definition };
}

export const PATTERN_NAMES = [...PATTERNS.keys()];

/** The patterns whose names explain themselves, besides those of limits and of the user's checks. */
const PLAIN_PATTERNS: readonly Pattern[] = [
  "value never added",
  "taken before it was added",
  "taken twice",
  "overtaken in the queue",
  ...CONSISTENCY_NAMES.map((name) => `not ${name}` as const),
];

/** Returns null unless a checker can find a pattern with this name. */
export function readPattern(name: string): Pattern | null {
  const isPattern =
    PATTERNS.has(name) ||
    PLAIN_PATTERNS.some((one) => one === name) ||
    /^the check ".*" failed$/.test(name);
  // The name has just been compared with all that the type allows.
  return isPattern ? (name as Pattern) : null;
}

/**
 * Ranks a pattern by its harm. The most harmful pattern has rank 0, and unknown patterns come last.
 */
export const rankHarm = (pattern: string): number =>
  PATTERNS.has(pattern) ? PATTERN_NAMES.indexOf(pattern) : PATTERN_NAMES.length;
