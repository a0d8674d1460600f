/** Checks that enough operations succeeded. */

import type { History } from "../history/operation.js";
import type { CheckResult } from "../verdict.js";
import { markLoad } from "./run-record.js";

export interface AvailabilityDetails {
  readonly operations: number;
  readonly ok: number;
  /** The share of the operations that must succeed, from 0 to 1. */
  readonly required: number;
}

/** Invalid if a smaller share of the operations than `required` (from 0 to 1) ends ok. */
export const checkAvailability = (
  history: History,
  required: number,
): CheckResult<AvailabilityDetails> => {
  const checker = "available";
  const operations = history.operations.filter((_, row) => markLoad(history)[row] === 1);
  const failed = operations.filter(({ type }) => type !== "ok");
  const ok = operations.length - failed.length;
  const details = { operations: operations.length, ok, required };
  const because = `${ok} of ${operations.length} operations succeeded (required: ${100 * required} %)`;

  const [first] = failed;
  if (first === undefined || ok >= required * operations.length) {
    return {
      status: operations.length === 0 ? "unknown" : "valid",
      checker,
      because,
      witness: [],
      details,
    };
  }

  const why = `${because}; first error: ${first.f} on ${first.node ?? "a node"}, ${first.error ?? "no reply"}`;
  return { status: "invalid", checker, because: why, witness: [first.invoked], details };
};
