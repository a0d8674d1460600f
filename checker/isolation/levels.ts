/**
 * The isolation levels that are decided, and the implications between them.
 *
 * There are nine levels, each in three strengths: plain; "strong session", where a transaction also
 * sees what its process did before; and "strong", where it sees everything that had completed when
 * it began (Daudjee and Salem, VLDB 2006).
 */

import { lookUp } from "../base/lists.js";

/** The order of transactions that a level respects: real time, that of each client, or none. */
export type Order = "realtime" | "process" | null;

/**
 * The rules that say which writes a transaction must see.
 *
 * - `uncommitted`: none, and it may even read uncommitted writes.
 * - `committed`: none, but the transactions that it read from must commit before it.
 * - `monotonic`: all writes of a transaction, once it has read one of them.
 * - `atomic`: all writes of each transaction that it reads from at any time.
 * - `causal`: also all writes that those transactions saw.
 */
export type VisibilityRule = "uncommitted" | "committed" | "monotonic" | "atomic" | "causal";

/** The rules that are decided by a search for an order of commits (see commit-order.ts). */
export type CommitRule = "serializable" | "snapshot" | "prefix" | "parallel-snapshot";

export type Rule = VisibilityRule | CommitRule;

export interface Level {
  readonly name: string;
  readonly rule: Rule;
  readonly order: Order;
}

/** Each rule with those that it implies directly, the weakest first. */
const RULES = [
  { name: "read-uncommitted", rule: "uncommitted", implies: [] },
  { name: "read-committed", rule: "committed", implies: ["uncommitted"] },
  { name: "monotonic-atomic-view", rule: "monotonic", implies: ["committed"] },
  { name: "read-atomic", rule: "atomic", implies: ["monotonic"] },
  { name: "causal-cerone", rule: "causal", implies: ["atomic"] },
  { name: "prefix", rule: "prefix", implies: ["causal"] },
  { name: "parallel-snapshot-isolation", rule: "parallel-snapshot", implies: ["causal"] },
  { name: "snapshot-isolation", rule: "snapshot", implies: ["prefix", "parallel-snapshot"] },
  { name: "serializable", rule: "serializable", implies: ["snapshot"] },
] as const satisfies readonly {
  readonly name: string;
  readonly rule: Rule;
  readonly implies: readonly Rule[];
}[];

/** The order that each strength respects and the prefix of its names, the weakest first. */
const STRENGTHS = [
  [null, ""],
  ["process", "strong-session-"],
  ["realtime", "strong-"],
] as const satisfies readonly (readonly [Order, string])[];

/** Names that do not follow the pattern. */
const RENAMED: { readonly [name: string]: string } = {
  "strong-session-causal-cerone": "causal",
  "strong-causal-cerone": "strong-causal",
  "strong-serializable": "strict-serializable",
};

/** The usual spelling of a level. */
export type LevelName =
  | `${(typeof STRENGTHS)[number][1]}${(typeof RULES)[number]["name"]}`
  | "strict-serializable"
  | "causal";

/** All levels, the weakest first. */
export const LEVELS: readonly Level[] = RULES.flatMap(({ name, rule }) =>
  STRENGTHS.map(([order, prefix]) => ({
    name: RENAMED[prefix + name] ?? prefix + name,
    rule,
    order,
  })),
);

/**
 * Adya's PL-2.99: read committed, and serializable apart from the rows that predicates did not
 * return. It is a level of its own only in histories with predicates.
 */
export const REPEATABLE_READ: Level = {
  name: "repeatable-read",
  rule: "serializable",
  order: null,
};
export const READ_COMMITTED: Level = LEVELS.find(({ name }) => name === "read-committed")!;

/**
 * Other names of the same levels. For single keys, repeatable read is the same as serializability.
 */
const ALIASES: { readonly [name: string]: string } = {
  "PL-1": "read-uncommitted",
  "PL-2": "read-committed",
  "PL-2+": "parallel-snapshot-isolation",
  "consistent-view": "parallel-snapshot-isolation",
  "PL-SI": "snapshot-isolation",
  "PL-2.99": "serializable",
  "repeatable-read": "serializable",
  "PL-3": "serializable",
  "conflict-serializable": "serializable",
  "view-serializable": "serializable",
  "1SR": "serializable",
  "session-serializable": "strong-session-serializable",
  "strong-serializable": "strict-serializable",
  "PL-SS": "strict-serializable",
  "strong-PL-1": "strong-read-uncommitted",
  "strong-PL-2": "strong-read-committed",
  "strong-session-PL-1": "strong-session-read-uncommitted",
  "strong-session-PL-2": "strong-session-read-committed",
  "strong-session-causal": "causal",
};

const NOT_FOR_TRANSACTIONS = "applies to single reads and writes; for transactions, use";

/** Names that are rejected, with the reason or an alternative. */
const REFUSED: { readonly [name: string]: string } = {
  linearizable: `${NOT_FOR_TRANSACTIONS} strict-serializable`,
  sequential: `${NOT_FOR_TRANSACTIONS} strong-session-serializable`,
  PRAM: `${NOT_FOR_TRANSACTIONS} causal`,
  "monotonic-reads": `${NOT_FOR_TRANSACTIONS} causal`,
  "monotonic-writes": `${NOT_FOR_TRANSACTIONS} causal`,
  "read-your-writes": `${NOT_FOR_TRANSACTIONS} causal`,
  "writes-follow-reads": `${NOT_FOR_TRANSACTIONS} causal`,
  "cursor-stability":
    "depends on cursors, which a history does not show; use read-committed or snapshot-isolation",
  "monotonic-view": "is not supported; use monotonic-atomic-view or parallel-snapshot-isolation",
  "monotonic-snapshot-read": "depends on when the database took a snapshot; use prefix",
  "forward-consistent-view": "depends on when the database took a snapshot; use prefix",
  "update-atomic": "is not supported; use read-atomic or parallel-snapshot-isolation",
  "update-serializable": "is not supported; use snapshot-isolation or serializable",
};

export type NamedLevel =
  | { readonly kind: "level"; readonly level: Level }
  | { readonly kind: "refused"; readonly because: string }
  | { readonly kind: "unknown" };

const byName = new Map(LEVELS.map((level) => [level.name, level]));

/**
 * Finds a level by its name or an alias. `hasPredicates` makes repeatable read a separate level.
 */
export const levelNamed = (name: string, hasPredicates = false): NamedLevel => {
  if (hasPredicates && (name === REPEATABLE_READ.name || name === "PL-2.99")) {
    return { kind: "level", level: REPEATABLE_READ };
  }
  const level = byName.get(lookUp(ALIASES, name) ?? name);
  if (level !== undefined) return { kind: "level", level };
  const because = lookUp(REFUSED, name);
  return because === undefined ? { kind: "unknown" } : { kind: "refused", because };
};

/** Problems with the names of expected levels, one sentence each. */
export const levelProblems = (names: readonly string[]): readonly string[] =>
  names.flatMap((name) => {
    const named = levelNamed(name);
    if (named.kind === "level") return [];
    return named.kind === "refused"
      ? `${name} ${named.because}`
      : `${name}: unknown isolation level (expected one of ${LEVELS.map((level) => level.name).join(", ")})`;
  });

const impliedRules = (rule: Rule): ReadonlySet<Rule> => {
  const all = new Set<Rule>([rule]);
  for (const one of all) {
    for (const weaker of RULES.find((entry) => entry.rule === one)?.implies ?? []) all.add(weaker);
  }
  return all;
};
const implied = new Map(RULES.map(({ rule }) => [rule, impliedRules(rule)] as const));
const strength = (order: Order): number => STRENGTHS.findIndex(([one]) => one === order);

/** Whether every history that has one level also has the other. Each level implies itself. */
export function implies(level: Level, other: Level): boolean {
  if (level === REPEATABLE_READ) return other === level || implies(READ_COMMITTED, other);
  return implied.get(level.rule)!.has(other.rule) && strength(level.order) >= strength(other.order);
}

export const strongestOf = (levels: readonly Level[]): readonly Level[] =>
  levels.filter((level) => !levels.some((other) => other !== level && implies(other, level)));

export const weakestOf = (levels: readonly Level[]): readonly Level[] =>
  levels.filter((level) => !levels.some((other) => other !== level && implies(level, other)));
