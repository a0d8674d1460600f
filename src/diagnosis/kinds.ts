/**
 * Gives a violation of registers its kind where no pattern fits its proof. As `no order`, it would be new
 * to a suite that accepts its bug, and an entry for it would accept any other. Pure.
 */

import { checkLinearizable } from "../../checker/check-linearizable.js";
import { hasCheckedRegisters } from "../../checker/checks.js";
import { copyOperation, findOperation, type Operation } from "../../checker/history/operation.js";
import { withOperations } from "../../checker/history/operation-columns.js";
import { valueWritten } from "../../checker/model/register.js";
import type { Pattern } from "../../checker/pattern.js";
import type { Evidence, Occurrence, Symptom } from "./symptoms.js";

/**
 * If the proof has no order even when each compare-and-set is taken for a plain write, then in every order
 * some read returns an overwritten value. Otherwise the condition of a compare-and-set is what fails.
 */
export function findKind(
  { pattern, checker }: Symptom,
  occurrence: Occurrence,
  { history, verdict }: Pick<Evidence, "history" | "verdict">,
): Pattern {
  const isOfRegisters = checker === "linearizable" && hasCheckedRegisters(verdict.verdicts);
  if (pattern !== "no order" || !isOfRegisters || occurrence.key === null) return pattern;

  // A proof that has a span is too long to be shown whole.
  const { operations, span } = occurrence.show();
  if (span !== undefined) return pattern;

  const proof = operations
    .toSorted((a, b) => a - b)
    .flatMap((event) => findOperation(history, event) ?? []);
  const hasNoOrder = (some: readonly Operation[]): boolean =>
    checkLinearizable(withOperations(history, some), { explain: false }).status === "invalid";
  if (hasNoOrder(proof.map(dropCondition))) return "stale read";
  return hasNoOrder(proof) ? "stale cas" : pattern;
}

function dropCondition(op: Operation): Operation {
  if (op.f !== "cas") return op;
  const value = valueWritten(op);
  return copyOperation(op, { f: "write", value, result: op.type === "ok" ? value : op.result });
}
