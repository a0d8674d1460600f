/**
 * Gives the losses of queues, sets and logs the name that those of registers have. Their checkers have one
 * verdict for all that they find. Pure.
 */

import { sumBy } from "es-toolkit";
import { isObject, type Json } from "../../../checker/base/json.js";
import { addTo } from "../../../checker/base/lists.js";
import { formatCount } from "../../../checker/base/text.js";
import { isAmong } from "../../../checker/checker-names.js";
import type { Finding } from "../../../checker/finding.js";
import {
  type History,
  listOperationsAt,
  type Operation,
} from "../../../checker/history/operation.js";
import { withOperations } from "../../../checker/history/operation-columns.js";
import type { LinearizabilityDetails } from "../../../checker/linearizability/details.js";
import { finishSentence } from "../../../checker/sentence.js";
import type { CheckResult } from "../../../checker/verdict.js";
import { checkTotalQueue } from "../../../checker/workload/total-queue.js";
import { WORKLOAD_CHECKERS } from "../../../checker/workload/workload.js";

/** Their test may allow a loss or a repetition. Their proof has an example of each error that it does not. */
const QUEUE_CHECKERS = ["total-queue", "jobs"] as const;

/**
 * Divides a refuted verdict into its loss and the rest, as far as it has each.
 * @param whole the finding that the verdict is by itself
 */
export function separateLoss(
  whole: Finding,
  check: CheckResult,
  history: History,
): readonly Finding[] {
  if (check.checker === "queue") return separateLossOfFifo(whole, check, history);

  const { count = 0, invoked = [] } = check.lostWrites ?? {};
  if (count === 0 || !isAmong(check.checker, WORKLOAD_CHECKERS)) return [whole];

  const frequency = { total: count, unit: "write" };
  const lost = new Set(invoked);
  if (whole.operations?.some((event) => lost.has(event))) {
    const loss: Finding = { ...whole, pattern: "lost write", frequency };
    return hasOtherErrors(check, history) ? [loss, { ...whole, key: null }] : [loss];
  }
  if (check.checker === "total-queue") return [whole];

  // The checker has explained another error, which it found first.
  const why = finishSentence([
    `The last reads also lack ${formatCount(count, "acknowledged write")}`,
  ]);
  return [
    { ...whole, pattern: "lost write", why, frequency },
    { ...whole, key: null },
  ];
}

/** The checker of the order counts no losses, and any of them breaks the order. */
function separateLossOfFifo(
  whole: Finding,
  check: CheckResult,
  history: History,
): readonly Finding[] {
  const queues = new Map<string | null, Operation[]>();
  for (const op of history.operations) addTo(queues, op.key, op);
  const counted = [...queues].map(([key, operations]) => ({
    key,
    ...checkTotalQueue(withOperations(history, operations)).details,
  }));
  const losing = counted.filter(({ lostCount }) => lostCount > 0);
  if (losing.length === 0) return [whole];

  const total = sumBy(losing, ({ lostCount }) => lostCount);
  const [shown] = listOperationsAt(history, whole.operations ?? []);
  const isShown = losing.some(({ key }) => key === shown?.key);
  const loss: Finding = {
    ...whole,
    pattern: "lost write",
    why: isShown
      ? whole.why
      : finishSentence([`Other queues have lost ${formatCount(total, "acknowledged element")}`]),
    frequency: { total, unit: "write" },
  };

  // The details of this checker are those of linearizability, whose keys are the queues.
  const { invalidKeyCount } = check.details as LinearizabilityDetails;
  const hasOthers =
    invalidKeyCount > losing.length ||
    losing.some(({ unexpectedCount, duplicatedCount }) => unexpectedCount + duplicatedCount > 0);
  return hasOthers ? [loss, { ...whole, key: null }] : [loss];
}

function hasOtherErrors(
  { checker, details, example = [] }: CheckResult,
  history: History,
): boolean {
  if (isAmong(checker, QUEUE_CHECKERS)) {
    // The proof of a loss has only one removal: that which has found the queue empty.
    return listOperationsAt(history, example).filter(({ f }) => f !== "enqueue").length > 1;
  }

  // The details of every checker are JSON.
  const fields = details as Json;
  if (!isObject(fields)) return false;
  const { counts = null, phantomCount, unexpectedCount, duplicatedCount } = fields;
  return (
    (isObject(counts) && Object.keys(counts).some((kind) => kind !== "lost")) ||
    [phantomCount, unexpectedCount, duplicatedCount].some((count) => Number(count) > 0)
  );
}
