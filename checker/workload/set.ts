/**
 * Jepsen's set test: the final read must contain all acknowledged elements and nothing that was
 * never added.
 */

import type { History } from "../history/operation.js";
import { withOperations } from "../history/operation-columns.js";
import type { CheckResult } from "../verdict.js";
import { checkSetFull, type SetFullDetails } from "./set-full.js";

/**
 * `set-full` for the ok `read` that was invoked last. Sound if that read sees every addition that
 * was acknowledged before it began, and complete for that read.
 */
export function checkSet(history: History): CheckResult<SetFullDetails> {
  const final = history.operations.findLast(({ f, type }) => f === "read" && type === "ok");
  const operations = history.operations.filter((op) => op.f !== "read" || op === final);
  return { ...checkSetFull(withOperations(history, operations)), checker: "set" };
}
