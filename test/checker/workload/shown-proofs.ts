/** What kvtest shows of a violation, so that a slow checker can be asked about that alone. */

import { expect } from "vitest";
import type { History, Operation } from "../../../checker/history/operation.js";
import { type JudgeOptions, judgeHistory } from "../../../checker/judge.js";
import { type CheckableWorkload, checkerForWorkload } from "../../../checker/workload/workload.js";
import { diagnose } from "../../../src/result/diagnosis/violations.js";
import { tellFirst } from "../../result/diagnosis/first-story.js";

/** The invocations that the one violation of a history shows, and the story that explains them. */
export function showProof(
  history: History,
  options: Pick<JudgeOptions, "workload" | "expectedChecks" | "consistency">,
): { readonly shown: readonly number[]; readonly story: string } {
  const verdict = judgeHistory(history, { ...options, statistics: false });
  const { violations } = diagnose({ history, verdict });
  expect(violations).toHaveLength(1);
  return {
    shown: violations[0]!.violation.operations,
    story: tellFirst(violations, 100).join("\n"),
  };
}

/**
 * Asserts that `isAllowed` rejects the counterexample of an invalid history.
 *
 * All operations that are not shown get an unknown outcome, unless they have failed. Without them,
 * a read would be rejected just because nobody wrote its value.
 */
export function expectCompleteProof(
  history: History,
  workload: CheckableWorkload,
  isAllowed: (shown: History) => boolean,
): void {
  const expectedChecks = [checkerForWorkload(workload.name)!];
  const { shown, story } = showProof(history, { workload, expectedChecks });
  const hide = (op: Operation): Operation =>
    op.type !== "ok" || shown.includes(op.invoked) ? op : { ...op, type: "info", result: null };
  expect(isAllowed({ ...history, operations: history.operations.map(hide) }), story).toBe(false);
}
