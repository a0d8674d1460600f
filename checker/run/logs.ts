/** Judges the failures that the nodes reported in their own logs. */

import { formatCount } from "../base/text.js";
import type { CheckResult } from "../verdict.js";
import { blameMachine } from "./machine.js";
import type { RunRecord } from "./run-record.js";

/**
 * `invalid` if a line matches a pattern that the definition forbids. Other lines are only reported,
 * because a correct database may recover from a panic. Returns null if no node logged a failure.
 */
export function checkLogs(
  record: RunRecord,
): CheckResult<{ readonly lines: RunRecord["logged"] }> | null {
  const { logged } = record;
  const forbidden = logged.filter(
    (line) => line.isForbidden && blameMachine(record, { ...line, waitedMs: 0 }) === null,
  );
  const first = forbidden[0] ?? logged[0];
  if (first === undefined) return null;

  const more = logged.length > 1 ? ` (and ${formatCount(logged.length - 1, "more line")})` : "";
  return {
    checker: "logs",
    role: "evidence",
    status: forbidden.length > 0 ? "invalid" : "valid",
    because: `${first.node} logged "${first.text}"${more}.`,
    witness: forbidden.map(({ index }) => index),
    details: { lines: logged },
  };
}
