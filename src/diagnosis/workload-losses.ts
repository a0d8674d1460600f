/**
 * Gives the losses of queues, sets and logs the name that those of registers have. Their checkers have one
 * verdict for all that they find. Pure.
 */

import { isObject, type Json } from "../../checker/base/json.js";
import { formatCount } from "../../checker/base/text.js";
import { isAmong } from "../../checker/checker-names.js";
import type { Finding } from "../../checker/finding.js";
import { type History, listOperationsAt } from "../../checker/history/operation.js";
import { finishSentence } from "../../checker/sentence.js";
import type { CheckResult } from "../../checker/verdict.js";
import { checkTotalQueue } from "../../checker/workload/total-queue.js";
import { WORKLOAD_CHECKERS } from "../../checker/workload/workload.js";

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
  if (check.checker === "queue") return separateLossOfFifo(whole, history);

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
function separateLossOfFifo(whole: Finding, history: History): readonly Finding[] {
  const { lostCount, unexpectedCount, duplicatedCount } = checkTotalQueue(history).details;
  // Several queues would be taken for one.
  const isSingle = new Set(history.operations.map(({ key }) => key)).size === 1;
  if (lostCount === 0 || !isSingle) return [whole];

  const loss: Finding = {
    ...whole,
    pattern: "lost write",
    frequency: { total: lostCount, unit: "write" },
  };
  return unexpectedCount + duplicatedCount > 0 ? [loss, { ...whole, key: null }] : [loss];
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
