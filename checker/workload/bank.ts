/** Jepsen's bank test: transfers move money between accounts, so every read must find the same total. */

import type { Json } from "../history/event.js";
import type { History, Operation } from "../history/operation.js";
import type { Verdict } from "../verdict.js";
import { countOutcomes, SAMPLES_MAX, unknownVerdict, collectWitness } from "./evidence.js";
import { formatCount } from "../base/text.js";
import { countEach } from "../base/lists.js";

export interface BankOptions {
  readonly accounts: readonly string[];
  /** Sum of all balances, at any time. */
  readonly total: number;
  /** Whether balances may be negative. */
  readonly negative: boolean;
}

type BankErrorKind = "not-balances" | "unexpected-account" | "missing-balance" | "wrong-total" | "negative-balance";

interface BankError {
  readonly kind: BankErrorKind;
  readonly invoked: number;
  readonly completed: number | null;
  readonly node: string | null;
  /** Sum of the balances that were read; null if some are missing. */
  readonly total: number | null;
  readonly value: Json;
  readonly because: string;
}

export interface BankDetails {
  readonly reads: number;
  readonly transfers: { readonly ok: number; readonly info: number; readonly fail: number };
  readonly total: number;
  readonly errorCount: number;
  readonly counts: { readonly [kind: string]: number };
  readonly first: BankError | null;
  readonly last: BankError | null;
  /** The error whose total is furthest from the expected one, and the lowest and highest totals that were read. */
  readonly worst: BankError | null;
  readonly lowest: number | null;
  readonly highest: number | null;
  readonly samples: readonly BankError[];
}

/**
 * Checks every ok `read`, whose result is an object from account to balance, or a list of balances. An account without a row has no money. Errors are unknown
 * accounts, balances that are no numbers, a wrong total and, unless allowed, negative balances. Sound if transfers are atomic: then no state has these
 * errors, whether or not transfers of unknown outcome took effect. Not complete: a read of a state that never existed
 * passes if its total is right.
 */
export const checkBank = (history: History, options: BankOptions): Verdict<BankDetails> => {
  const reads = history.operations.filter(({ f, type }) => f === "read" && type === "ok");
  const totals: number[] = [];
  const errors: BankError[] = [];
  for (const op of reads) {
    const { total, errors: found } = findErrors(op, options);
    if (total !== null) totals.push(total);
    errors.push(...found);
  }
  const details = detailsOf(history, options, { reads: reads.length, totals, errors });
  const checker = "bank";
  if (reads.length === 0) return unknownVerdict(checker, "no read of the accounts succeeded", details);
  if (options.accounts.length === 0)
    return unknownVerdict(checker, "no read returned the balances as numbers", details);
  const [first] = errors;
  if (first === undefined) {
    const because = `${formatCount(reads.length, "read")} of ${formatCount(options.accounts.length, "account")} found ${options.total} in total`;
    return { status: "valid", checker, because, witness: [], details };
  }
  const bad = new Set(errors.map(({ invoked }) => invoked));
  const kinds = Object.entries(details.counts).map(([kind, count]) => `${kind} ${count} times`);
  return {
    status: "invalid",
    checker,
    because: `${bad.size} of ${formatCount(reads.length, "read")} returned impossible balances (${kinds.join(", ")}). ${(details.worst ?? first).because}`,
    witness: collectWitness(reads.filter(({ invoked }) => bad.has(invoked))),
    details,
  };
};

const findErrors = (
  op: Operation,
  { accounts, total: expected, negative }: BankOptions,
): { readonly total: number | null; readonly errors: readonly BankError[] } => {
  const balances = parseBalances(op.result);
  const { invoked, completed, node, result: value } = op;
  const error = (kind: BankErrorKind, why: string, total: number | null): BankError => ({
    kind,
    invoked,
    completed,
    node,
    total,
    value,
    because: `Client ${op.process} read ${why} (#${invoked})`,
  });
  if (balances === null) {
    return {
      total: null,
      errors: [error("not-balances", `${JSON.stringify(value)}, expected balances by account`, null)],
    };
  }
  const unexpected = [...balances.keys()].filter((account) => !accounts.includes(account));
  const missing = accounts.filter((account) => balances.has(account) && typeof balances.get(account) !== "number");
  const numbers = [...balances.values()].filter((balance) => typeof balance === "number");
  const total = missing.length > 0 ? null : sumBalances(numbers);
  const below = accounts.filter((account) => Number(balances.get(account) ?? 0) < 0);
  const errors: BankError[] = [];
  if (unexpected.length > 0)
    errors.push(error("unexpected-account", `unknown accounts ${unexpected.join(", ")}`, total));
  if (missing.length > 0) errors.push(error("missing-balance", `no balance of ${missing.join(", ")}`, total));
  if (total !== null && total !== expected)
    errors.push(error("wrong-total", `a total of ${total}, expected ${expected}`, total));
  if (!negative && below.length > 0)
    errors.push(error("negative-balance", `a negative balance of ${below.join(", ")}`, total));
  return { total, errors };
};

/** The balances by account. In a list, accounts are numbered from 0. null if the value is neither an object nor a list. */
const parseBalances = (value: Json): ReadonlyMap<string, Json> | null =>
  value === null || typeof value !== "object" ? null : new Map(Object.entries(value));

const detailsOf = (
  history: History,
  { total }: BankOptions,
  found: { readonly reads: number; readonly totals: readonly number[]; readonly errors: readonly BankError[] },
): BankDetails => {
  const { reads, totals, errors } = found;
  const transfers = history.operations.filter(({ f }) => f === "transfer");
  const off = (error: BankError | null): number => Math.abs((error?.total ?? total) - total);
  let worst: BankError | null = null;
  for (const error of errors) if (error.kind === "wrong-total" && off(error) > off(worst)) worst = error;
  const extreme = (pick: (a: number, b: number) => number): number | null =>
    totals.length === 0 ? null : totals.reduce(pick);
  return {
    reads,
    transfers: countOutcomes(transfers),
    total,
    errorCount: errors.length,
    counts: Object.fromEntries(countEach(errors.map(({ kind }) => kind))),
    first: errors[0] ?? null,
    last: errors.at(-1) ?? null,
    worst,
    lowest: extreme((a, b) => Math.min(a, b)),
    highest: extreme((a, b) => Math.max(a, b)),
    samples: errors.slice(0, SAMPLES_MAX),
  };
};

/** Decimal amounts are rounded to the digits that floating point keeps, so that 0.1 + 0.2 is 0.3. Integers are exact. */
export const sumBalances = (balances: readonly number[]): number => {
  const sum = balances.reduce((a, b) => a + b, 0);
  if (balances.every(Number.isInteger)) return sum;
  const digits = Math.ceil(Math.log10(balances.reduce((a, b) => a + Math.abs(b), 0)));
  return Number(sum.toFixed(Math.min(100, Math.max(0, 13 - digits)))) + 0;
};
