/**
 * Jepsen's bank test: transfers move money between accounts, so every read must find the same
 * total, and balances to which the transfers can lead.
 */

import { sumBy } from "es-toolkit";
import type { JsonObject } from "../base/json.js";
import { lookUp } from "../base/lists.js";
import { memoize } from "../base/memoize.js";
import { addIntegers, type ExactNumber, isExactInteger, isExactNumber } from "../base/numbers.js";
import { formatCount, formatNumber } from "../base/text.js";
import type { Json } from "../history/event.js";
import { clientOf, type History } from "../history/operation.js";
import type { CheckResult } from "../verdict.js";
import { type BankRead, listBankReads } from "./bank-reads.js";
import { followTransfers } from "./bank-transfers.js";
import {
  collectWitness,
  type FindingDetails,
  listInvocations,
  locateLongProof,
  SAMPLES_MAX,
  summarizeFindings,
  unknownVerdict,
  type WorkloadFinding,
} from "./evidence.js";

export interface BankOptions {
  readonly accounts: readonly string[];
  /** The sum of all balances, at any time. Beyond 2^53, it is the text of its digits. */
  readonly total: ExactNumber;
  /** Whether balances may be negative. */
  readonly negative: boolean;
  /**
   * Whether even the last read may be old. If it lacks transfers, the verdict is then unknown.
   * Default: false.
   */
  readonly staleReads?: boolean;
}

interface BankError extends WorkloadFinding {
  /** By how much the total is wrong. */
  readonly deviation: number;
}

export interface BankDetails extends FindingDetails {
  readonly reads: number;
  readonly total: ExactNumber;
}

/**
 * Checks every ok `read`, whose result is an object from account to balance, or a list of balances.
 * An account without a row has no money. Errors are unknown accounts, balances that are no numbers,
 * a wrong total and, unless allowed, negative balances. Sound if transfers are atomic: then no
 * state has these errors, whether or not transfers of unknown outcome took effect. Reads without
 * them must also follow from the transfers, see `bank-transfers.ts`.
 */
export const checkBank = (history: History, options: BankOptions): CheckResult<BankDetails> => {
  const reads = listBankReads(history);
  const known = new Set(options.accounts);
  const listUnknown = memoize((names: readonly string[]) =>
    names.filter((name) => !known.has(name)),
  );
  const errors = reads.flatMap((read) => findErrors(read, options, listUnknown));
  const details = { reads: reads.length, total: options.total, ...summarizeFindings(errors) };
  const checker = "bank";

  if (reads.length === 0) {
    return unknownVerdict(checker, "no read of the accounts succeeded", details);
  }
  if (options.accounts.length === 0) {
    return unknownVerdict(checker, "no read returned the balances as numbers", details);
  }
  if (errors.length === 0) {
    const because = `${formatCount(reads.length, "read")} of ${formatCount(options.accounts.length, "account")} found ${options.total} in total`;
    const { finding, doubt, untested } = followTransfers(history, reads, options);
    if (finding !== null) return reportUnexplained(finding, details);
    if (doubt !== undefined) return unknownVerdict(checker, doubt, details);
    return { status: "valid", checker, because, witness: [], details, untested };
  }

  const wrongReads = new Set(errors.flatMap(({ proof }) => proof));
  const wrongTotals = errors.filter(({ kind }) => kind === "wrong-total");
  const worst = (wrongTotals.length > 0 ? wrongTotals : errors).reduce((a, b) =>
    b.deviation > a.deviation ? b : a,
  );
  const kinds = Object.entries(details.counts).map(
    ([kind, count]) => `${kind} ${formatCount(count, "time")}`,
  );
  return {
    status: "invalid",
    checker,
    because: `${formatNumber(wrongReads.size)} of ${formatCount(reads.length, "read")} returned impossible balances (${kinds.join(", ")}). ${worst.because}`,
    witness: collectWitness([...wrongReads]),
    pattern: wrongTotals.length > 0 ? "wrong total" : "impossible balance",
    example: listInvocations(worst.proof),
    details,
  };
};

function reportUnexplained(
  finding: WorkloadFinding,
  details: BankDetails,
): CheckResult<BankDetails> {
  const { because, proof } = finding;
  const wholeProof = locateLongProof(proof);
  return {
    status: "invalid",
    checker: "bank",
    because,
    witness: collectWitness(wholeProof === undefined ? proof : proof.slice(0, SAMPLES_MAX)),
    wholeProof,
    pattern: "impossible balance",
    details: { ...details, ...summarizeFindings([finding]) },
  };
}

const findErrors = (
  { op, accounts: returned, balances: values }: BankRead,
  { accounts, total: expected, negative }: BankOptions,
  listUnknown: (accounts: readonly string[]) => readonly string[],
): readonly BankError[] => {
  const error = (kind: string, why: string, deviation = 0): BankError => ({
    kind,
    because: `Client ${clientOf(op)} read ${why} (#${op.invoked})`,
    proof: [op],
    deviation,
  });

  if (returned === null) {
    return [error("not-balances", `${JSON.stringify(op.result)}, expected balances by account`)];
  }

  // Only a wrong read needs its balances by name.
  const findBalance = (account: string): Json | undefined =>
    lookUp(op.result as JsonObject, account);
  const unexpected = listUnknown(returned);
  const listAccounts = (isWrong: (balance: Json) => boolean): readonly string[] =>
    values.some(isWrong)
      ? accounts.filter(
          (account) => findBalance(account) !== undefined && isWrong(findBalance(account)!),
        )
      : [];
  const withoutNumber = listAccounts((balance) => !isExactNumber(balance));
  const total = withoutNumber.length > 0 ? null : sumBalances(values.filter(isExactNumber));
  const overdrawn = listAccounts((balance) => Number(balance) < 0);

  const errors: BankError[] = [];
  if (unexpected.length > 0) {
    errors.push(error("unexpected-account", `unknown accounts ${unexpected.join(", ")}`));
  }
  if (withoutNumber.length > 0) {
    errors.push(error("missing-balance", `no balance of account ${withoutNumber.join(", ")}`));
  }
  if (total !== null && String(total) !== String(expected)) {
    errors.push(
      error(
        "wrong-total",
        `a total of ${total}, expected ${expected}`,
        Math.abs(Number(total) - Number(expected)),
      ),
    );
  }
  if (!negative && overdrawn.length > 0) {
    const debts = overdrawn.map(
      (account) => `${JSON.stringify(findBalance(account))} in account ${account}`,
    );
    errors.push(error("negative-balance", `a negative balance of ${debts.join(", ")}`));
  }
  return errors;
};

/** A double has 15 reliable digits. Two are given up for the rounding errors of the additions. */
const SIGNIFICANT_DIGITS = 13;
/** The largest argument that `toFixed` accepts. */
const DECIMALS_MAX = 100;

/**
 * Decimal amounts are rounded to the digits that floating point keeps, so that 0.1 + 0.2 is 0.3.
 * Integers are exact.
 */
export const sumBalances = (exact: readonly ExactNumber[]): ExactNumber => {
  if (exact.every(isExactInteger)) return exact.reduce(addIntegers, 0);

  const balances = Array.from(exact, Number);
  const sum = balances.reduce((a, b) => a + b, 0);
  const magnitude = sumBy(balances, Math.abs);
  const integerDigits = Math.ceil(Math.log10(magnitude));
  const decimals = Math.min(DECIMALS_MAX, Math.max(0, SIGNIFICANT_DIGITS - integerDigits));
  // Adding 0 turns -0 into 0.
  return Number(sum.toFixed(decimals)) + 0;
};
