/** What attempts must go through, so that they test what a failing trial has tested. Pure. */

import type { History } from "../../../checker/history/operation.js";
import { listLeaderChanges, listLeaderships } from "../../../checker/run/leaders.js";
import { listOutages } from "../../../checker/run/outages.js";
import { readRunRecord, type RunRecord } from "../../../checker/run/run-record.js";
import { listSituationsByTrial, type SituationId } from "../../../checker/run/situations.js";
import type { PlannedTest } from "../../config/loaded-test.js";
import { type Action, hasLoad, type Trial } from "../../core/trial.js";
import { createCast } from "../../plan/cast.js";
import { measureFailover } from "../../plan/scripts.js";
import { createNumbering } from "../../plan/written-plan.js";
import type { AttemptsInput } from "./attempts.js";

/** A fix may rightly refuse the requests of these situations, which then do not come about. */
const REFUSABLE: readonly SituationId[] = ["early-read", "open-write"];

/** Where linearizability is expected, these situations are the defect itself. */
const CONFLICTS: readonly SituationId[] = ["conflict", "delete-conflict"];

/** `trials` are those of the run with this history, up to the one that showed the violation. */
export function arrangeCircumstances(
  trials: readonly Trial[],
  history: History,
  planned: Pick<PlannedTest, "test" | "database">,
): Pick<AttemptsInput, "trials" | "prelude" | "situations"> {
  const optional = [
    ...REFUSABLE,
    ...(planned.test.claims.includes("linearizable") ? CONFLICTS : []),
  ];

  // The search may keep earlier trials, so their situations count too.
  const seen = listSituationsByTrial(history).slice(0, trials.length);
  const situations = [...new Set(seen.flat())].filter((id) => !optional.includes(id));

  const record = readRunRecord(history)!;
  const takeover = createTakeover(trials.at(-1)!, record, planned);
  if (takeover === null || seen.at(-1)!.includes("failover")) {
    return { trials, situations };
  }

  // Load alone can cause a takeover. If the database does not report its leader, one may have gone
  // unseen, so the search for the shortest series tries both with and without it.
  const withTakeover = [...new Set([...situations, "failover" as const])];
  if (listLeaderships(history).length === 0) {
    return { trials: trials.toSpliced(-1, 0, takeover), situations: withTakeover };
  }

  // The attempts repeat the outages anyway, and with them the changes that they cause.
  const { from, to } = record.trials[trials.length - 1]!;
  const firstOutage = listOutages(history).find((outage) => outage.from > from)?.from ?? Infinity;
  const hasChanged = listLeaderChanges(history).some(
    (change) => from < change.from && change.from < Math.min(to, firstOutage),
  );
  return hasChanged
    ? { trials, prelude: [takeover], situations: withTakeover }
    : { trials, situations };
}

/**
 * A trial that pauses the leader until it is replaced, at the speed of the failing trial. Returns
 * null if the database has no takeovers, or promises nothing under faults.
 */
function createTakeover(
  failing: Trial,
  { baseline, failover }: RunRecord,
  planned: Pick<PlannedTest, "test" | "database">,
): Trial | null {
  const { support, promises } = planned.database;
  if (!baseline?.leader || failover?.ms === null || !promises.underFaults) return null;

  const cast = createCast(planned, { leader: baseline.leader, failover });
  const trial = measureFailover(cast, support.faults.kinds);
  if (trial === null) return null;

  const isBusy = hasLoad(failing, "max") || hasLoad(failing, "fill");
  const load: Action = { load: { requests: isBusy ? "max" : undefined } };
  return createNumbering("takeover")({
    name: trial.name,
    hasRoles: true,
    actions: [load, ...trial.actions],
  });
}
