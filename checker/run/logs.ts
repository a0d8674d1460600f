/** Judges the failures that the nodes reported in their own logs. */

import { countEach } from "../base/lists.js";
import { formatCount } from "../base/text.js";
import { type Finding, showNodeEvent } from "../finding.js";
import type { History } from "../history/operation.js";
import type { CheckResult } from "../verdict.js";
import { excuseOnce, joinIfAny } from "./excuses.js";
import { findForm } from "./log-form.js";
import { blameMachine } from "./machine.js";
import type { RunRecord } from "./run-record.js";

/** For each node, at most this many forbidden lines are recorded, and as many other failures. */
export const LOGGED_MAX = 20;

/**
 * `invalid` if a line matches a pattern that the definition forbids. Other lines are only reported,
 * because a correct database may recover from a panic. Returns null if no node logged a failure.
 */
export function checkLogs(
  history: History,
  record: RunRecord,
): CheckResult<{ readonly lines: RunRecord["logged"] }> | null {
  const { logged } = record;
  const matching = logged
    .filter(({ isForbidden }) => isForbidden)
    .map((line) => ({ line, blame: blameMachine(record, { ...line, waitedMs: 0 }) }));
  const forbidden = matching.filter(({ blame }) => blame === null).map(({ line }) => line);
  const excuses = matching.flatMap(({ line, blame }) =>
    blame === null ? [] : excuseOnce(blame.reason, `${line.node} logged "${line.text}"`),
  );
  const first = forbidden[0] ?? logged[0];
  if (first === undefined) return null;

  const end = history.run?.findLast(({ f }) => f === "end")?.index ?? Infinity;
  const findings = forbidden.map((line): Finding => {
    const { scene, ...shown } = showNodeEvent(line, ` logged "${line.text}".`, [line.text]);
    return {
      ...shown,
      pattern: "logged failure",
      variant: findForm(line.text),
      why: [`Its log is logs/${line.node}.log.`],
      // A line that was found only after the run, as on a remote host, belongs to no trial.
      scene: line.index < end ? scene : { ...scene, at: null },
    };
  });

  const counts = countEach(logged.map(({ node, isForbidden }) => `${node} ${isForbidden}`));
  const atLeast = [...counts.values()].includes(LOGGED_MAX) ? "at least " : "";
  const more =
    logged.length > 1 ? ` (and ${atLeast}${formatCount(logged.length - 1, "more line")})` : "";
  return {
    checker: "logs",
    role: "evidence",
    status: forbidden.length > 0 ? "invalid" : "valid",
    because: `${first.node} logged "${first.text}"${more}.`,
    witness: forbidden.map(({ index }) => index),
    details: { lines: logged },
    findings,
    excuses: joinIfAny(excuses),
  };
}
