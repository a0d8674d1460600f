/** Detects the workload of a history from its operations. */

import { isArray, isObject } from "../base/json.js";
import { countEach } from "../base/lists.js";
import { memoize } from "../base/memoize.js";
import { isExactNumber } from "../base/numbers.js";
import type { IsolationOptions } from "../check-isolation.js";
import type { Json } from "../history/event.js";
import type { History } from "../history/operation.js";
import { columnsOf } from "../history/operation-columns.js";
import type { ReadHistory } from "../history/reader.js";
import { suggestModel } from "../history/suggest-model.js";
import { transactionsOf } from "../history/transactions.js";
import { levelNamed } from "../isolation/levels.js";
import { type BankOptions, sumBalances } from "./bank.js";
import { listBankReads } from "./bank-reads.js";
import { hasGrowingRows } from "./growing-rows.js";
import { hasLogSteps } from "./log-steps.js";
import type { SetFullOptions } from "./set-full.js";
import type { TotalQueueOptions } from "./total-queue.js";
import type { CheckableWorkload } from "./workload.js";

/** A workload and the options of its checker, as far as the user has given them. */
export interface WorkloadChoice
  extends Partial<BankOptions>,
    TotalQueueOptions,
    SetFullOptions,
    Pick<IsolationOptions, "stepsMax" | "isBrief"> {
  readonly name?: CheckableWorkload["name"];
  /**
   * The expectation about transactions. Default: that of the test, or the strongest that the file
   * can show.
   */
  readonly consistency?: readonly string[];
}

/**
 * Completes a choice from what the file says about its test, and from its operations. Returns null
 * for operations on single objects, as `detectWorkload` does.
 */
export function chooseWorkload(
  read: ReadHistory,
  {
    workload: choice = {},
    model,
    stepsMax,
  }: { readonly workload?: WorkloadChoice; readonly stepsMax?: number; readonly model?: unknown },
): CheckableWorkload | null {
  const { history, test } = read;
  const consistency = choice.consistency ?? test.consistency ?? [nameStrongestLevel(read)];

  // A user who names a model wants it to be used, whatever workload the file looks like.
  const hasModel = model !== undefined && model !== "auto";
  const name =
    choice.name ??
    (hasModel ? undefined : (test.workload ?? detectWorkload(history, consistency)?.name));

  if (name === undefined || name === "register" || name === "unique-register") return null;
  if (name === "list-append" || name === "rw-register") {
    return { stepsMax, ...choice, name, consistency };
  }
  // Jepsen's checker allows stale reads by default.
  if (name === "set-full") {
    return { name, linearizable: choice.linearizable ?? choice.name !== undefined };
  }
  if (name !== "bank") return { name, ...(choice.delivery && { delivery: choice.delivery }) };

  const found = bankOptionsOf(history);
  const { accounts = found.accounts, total = found.total, negative = found.negative } = choice;
  const staleReads = choice.staleReads ?? consistency.every(allowsStaleReads);
  return { name, accounts, total, negative, ...(staleReads && { staleReads }) };
}

function allowsStaleReads(name: string): boolean {
  const named = levelNamed(name);
  return named.kind === "level" && named.level.order !== "realtime";
}

/** Without invocations, only the order within a session is known, and without clients not even that. */
function nameStrongestLevel({ hasRealTime, foreign }: ReadHistory): string {
  if (hasRealTime) return "strict-serializable";
  return foreign?.lacksClients === true ? "serializable" : "strong-session-serializable";
}

/**
 * Finds the workload from the names and shapes of the operations. Returns null for operations on
 * single objects, which are checked for linearizability with the model from `suggestModel`.
 *
 * @param history paired operations
 * @param consistency the levels that are expected if the history has transactions
 */
export function detectWorkload(
  history: History,
  consistency: readonly string[],
): CheckableWorkload | null {
  const { names, keys, finalReads } = columnsOf(history);
  const transactions = transactionsOf(history);
  if (names.length === 0) return null;

  const has = (name: string): boolean => names.includes(name);
  if ((has("txn") && isMonotonic(history)) || (has("inc") && readsAccounts(history))) {
    return { name: "monotonic" };
  }
  if (has("add") && hasGrowingRows(history)) return { name: "monotonic" };
  if (transactions !== null) return { name: transactions.workload, consistency };
  if (has("transfer") || (names.every((name) => name === "read") && readsAccounts(history))) {
    return { name: "bank", ...bankOptionsOf(history) };
  }

  if (names.every((name) => name === "generate")) return { name: "unique-ids" };
  if (has("drain") && has("enqueue")) return { name: "total-queue" };
  if (has("echo") && names.length === 1) return { name: "echo" };
  if (has("send") && has("poll")) return { name: "kafka" };
  if (has("txn") && history.operations.some(hasLogSteps)) return { name: "kafka" };
  if (has("watch")) return { name: "watch" };
  if (has("acquire") && hasLeases(history, "acquire")) return { name: "lock" };
  if (has("take") && hasLeases(history, "take")) return { name: "jobs" };
  if (has("broadcast")) return { name: "eventual-set" };

  if (has("add") && finalReads.size > 0 && keys.length === 0) {
    const model = suggestModel(history);
    if (model === "counter" || model === "set") return { name: `eventual-${model}` };
  }
  return null;
}

/** Whether some transactions add to counters. */
const isMonotonic = (history: History): boolean => {
  // The history reader does not parse such operations as transactions. So if it has parsed every
  // `txn`, the slower look at their values is not needed.
  const columns = columnsOf(history);
  const txn = columns.names.indexOf("txn");
  const hasUnparsedTxn = columns.f.some(
    (f, row) => f === txn && (columns.transaction?.[row] ?? -1) === -1,
  );
  if (!hasUnparsedTxn) return false;

  return history.operations.some(
    ({ f, value }) =>
      f === "txn" && isArray(value) && value.some((micro) => isArray(micro) && micro[0] === "add"),
  );
};

const hasLeases = ({ operations }: History, name: string): boolean =>
  operations.some(({ f, value }) => f === name && isObject(value) && "leaseMs" in value);

/** Whether some read returned numbers by name. */
const readsAccounts = (history: History): boolean =>
  bankOptionsOf(history).accounts.length > 0 &&
  history.operations.some(({ result }) => !isArray(result) && result !== null);

/**
 * Infers the options of a bank test. The total is that of the first complete read that another read
 * confirms, or else that of the very first. If two reads differ, one of them is wrong in any case.
 * The accounts are those of that read and of the transfers, because an account without money may
 * have no row. Accounts may not be overdrawn, as in Jepsen's test.
 */
const bankOptionsOf = memoize((history: History): BankOptions => {
  const reads = listBankReads(history).flatMap(({ accounts, balances }) => {
    if (accounts === null || balances.length === 0 || !balances.every(isExactNumber)) return [];
    return { accounts, total: sumBalances(balances) };
  });
  const counts = countEach(reads.map(({ total }) => total));
  const trusted = reads.find(({ total }) => counts.get(total)! > 1) ?? reads[0];
  if (trusted === undefined) return { accounts: [], total: 0, negative: false };

  const named = new Set<Json | undefined>();
  for (const { f, value } of history.operations) {
    if (f !== "read" && isObject(value)) named.add(value["from"]).add(value["to"]);
  }
  const names = [...named].filter((name) => typeof name === "number" || typeof name === "string");
  return {
    accounts: [...new Set([...trusted.accounts, ...names.map(String)])],
    total: trusted.total,
    negative: false,
  };
});
