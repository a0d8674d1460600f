/** The words for the steps and the operations of a run that is held. Pure. */

import type { OpEvent } from "../../../checker/history/event.js";
import { shorten } from "../../core/exchange-text.js";
import type { HeldFault } from "../../core/hold.js";
import { formatStep } from "../../core/plan/walk-text.js";
import type { Trial } from "../../core/trial.js";
import { describeFault } from "../../result/diagnosis/fault-text.js";

/**
 * Describes the step that begins at this position of a trial, or returns null if none does. A trial that is
 * no walk has a step for each change of its faults.
 */
export function describeStep(trial: Trial, position: number): string | null {
  const { actions, walk, stepStarts } = trial;
  const instruction = actions[position];
  if (instruction === undefined) return "all faults end, and the keys are read back";

  if (walk !== undefined && stepStarts !== undefined) {
    const step = walk.steps[stepStarts.indexOf(position)];
    return step === undefined ? null : formatStep(step);
  }
  if (instruction.kind === "inject") return describeFault(instruction.fault);
  if (instruction.kind !== "revert") return null;
  return instruction.id === "all" ? "all faults end" : `the fault ${instruction.id} ends`;
}

export function describeEnding(faults: readonly HeldFault[], id: string): string {
  const description = faults.find((fault) => fault.id === id)?.description;
  return `the fault ${id} ends${description === undefined ? "" : ` (${description})`}`;
}

const TEXT_LENGTH = 90;

/** Such as `n2  read k1 = 3`, or `n1  write k1 = 4: unknown outcome (timeout)`. */
export function describeOperation({ node, f, key, value, type, error }: OpEvent): string {
  const hasValue = value !== null || f !== "read" || type === "ok";
  const request = `${f}${key === null ? "" : ` ${key}`}${hasValue ? ` = ${JSON.stringify(value)}` : ""}`;
  const outcome = type === "fail" ? "failed" : "unknown outcome";
  const failure = type === "ok" ? "" : `: ${outcome}${error === undefined ? "" : ` (${error})`}`;
  return `${node ?? "?"}  ${shorten(request + failure, TEXT_LENGTH)}`;
}
