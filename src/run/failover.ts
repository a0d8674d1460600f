/** What a trial has shown about the takeovers of a cluster. */

import { formatDuration, formatList } from "../../checker/base/text.js";
import { findFailoverMs, hasFailedOver, type Outage } from "../../checker/run/outages.js";
import { type Failover, ifKnown, mayFailOver } from "../../checker/run/run-record.js";
import { listReplaceable } from "../core/plan/cast.js";
import { measuresFailover, type Trial } from "../core/trial.js";
import { PROBE_KEYS } from "./prober.js";
import { type Run } from "./run-context.js";
import { listHungNodes } from "./serving.js";
import type { TrialOutcome } from "./trial-source.js";

export const needsTakeover = ({ aims }: Trial): boolean => aims?.includes("all-served") === true;

/** Finds an outage in which keys stayed blocked, although the trial needs them to be served. */
export function findBlocked(
  trial: Trial,
  { outages, hasStalled }: TrialOutcome,
): Outage | undefined {
  // A trial has no further outage after it has stalled.
  const last = hasStalled && needsTakeover(trial) ? outages.at(-1) : undefined;
  return last && findFailoverMs(last.keys) === null ? last : undefined;
}

/**
 * Records what a trial has shown about the failover, for the plan and for the verdict. Returns it if
 * other clusters can rely on it.
 */
export async function noteFailover(
  run: Run,
  trial: Trial,
  outcome: TrialOutcome,
): Promise<Failover | undefined> {
  const { outages } = outcome;
  const { history, observer, baseline } = run;
  const times = outages.flatMap(({ keys }) => findFailoverMs(keys) ?? []);
  if (!mayFailOver(baseline.failover)) {
    if (times.length > 0 && trial.hasRoles && baseline.failover?.state === "never") {
      observer.warning(
        "writes succeeded without the leader, but this test has no trials about elections; state the time of a failover in the definition, such as `failover: 2s`",
      );
    }
    return undefined;
  }

  const stuck = findBlocked(trial, outcome);
  // The outage in which the time has ended may have been the only one that needed a takeover.
  if (stuck === undefined && outcome.isCut) return undefined;
  // Keys that stay blocked where the trial needs no takeover say nothing about the time of one.
  const isServed = outages.every(({ keys }) => keys.blocked.length === 0);
  if (stuck === undefined && !(measuresFailover(trial) && (isServed || needsTakeover(trial)))) {
    return undefined;
  }

  // Without probes, each outage has lasted until a write of the clients succeeded.
  const waitsMs = times.length > 0 ? times : outages.map(({ fromMs, toMs }) => toMs - fromMs);
  const owners = outages.filter(hasFailedOver).flatMap(({ nodes }) => nodes);
  const failover: Failover = stuck
    ? { state: "blocked", blocked: describeBlocked(stuck, await listHungNodes(run)) }
    : {
        state: "known",
        ms: Math.ceil(Math.max(ifKnown(baseline.failover)?.ms ?? 0, ...waitsMs)),
        nodes: trial.hasRoles ? undefined : owners,
      };
  run.baseline = { ...baseline, failover };
  history.record("measured", failover);

  // Other clusters can rely only on a whole measurement, and not on the guess of a leader.
  const isConfirmed = trial.hasRoles
    ? owners.length > 0 || (outages.length > 0 && !baseline.canProbeKeys)
    : new Set(outages.flatMap(({ nodes }) => nodes)).size === listReplaceable(run).length;
  const isReliable = isConfirmed && !run.signal.aborted && !run.tracker.hasFailed;
  if (!measuresFailover(trial) || !(stuck || isReliable)) return undefined;

  observer.measured({ failover });
  return failover;
}

export function describeBlocked(outage: Outage, hung: readonly string[] = []): string {
  const {
    keys: { blocked },
    nodes,
    how,
    fromMs,
    toMs,
  } = outage;
  const what =
    blocked.length === 0
      ? "writes"
      : `${blocked.length} of ${PROBE_KEYS.length} keys that kvtest tried`;
  const cause = hung.length === 0 ? "" : `; even afterwards, ${formatList(hung)} answered no read`;
  return `${what} were still blocked after ${formatList(nodes)} had been ${how} for ${formatDuration(toMs - fromMs)}${cause}`;
}
