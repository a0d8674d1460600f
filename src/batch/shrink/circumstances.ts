/** What reruns must go through, so that they test what a failing trial has tested. Pure. */

import type { History } from "../../../checker/history/operation.js";
import { listLeaderChanges, listLeaderships } from "../../../checker/run/leaders.js";
import { listOutages } from "../../../checker/run/outages.js";
import { mayFailOver, type RunRecord, readRunRecord } from "../../../checker/run/run-record.js";
import { listSituationsByTrial, type SituationId } from "../../../checker/run/situations.js";
import type { ResolvedTest } from "../../core/resolved-test.js";
import { type Action, hasLoad, type Trial } from "../../core/trial.js";
import { createCast } from "../../plan/cast.js";
import { measureFailover } from "../../plan/named-trials.js";
import { createNumbering } from "../../plan/written-plan.js";
import type { RerunsInput } from "./reruns.js";

/** A fix may rightly refuse the requests of these situations, which then do not come about. */
const REFUSABLE: readonly SituationId[] = ["early-read", "open-write"];

/** Where linearizability is expected, these situations are the defect itself. */
const CONFLICTS: readonly SituationId[] = ["conflict", "delete-conflict"];

/**
 * `trials` are those of the run, up to the one that showed the violation. `failing` is the position
 * of that trial in the history, where a trial that got a second chance appears twice.
 */
export function arrangeCircumstances(
  trials: readonly Trial[],
  { history, failing }: { readonly history: History; readonly failing: number },
  resolved: Pick<ResolvedTest, "test" | "database">,
): Pick<RerunsInput, "trials" | "prelude" | "situations"> {
  const optional = [
    ...REFUSABLE,
    ...(resolved.test.expectedChecks.includes("linearizable") ? CONFLICTS : []),
  ];

  // The search may keep earlier trials, so their situations count too.
  const seen = listSituationsByTrial(history).slice(0, failing + 1);
  const situations = [...new Set(seen.flat())].filter((id) => !optional.includes(id));

  const record = readRunRecord(history)!;
  const takeover = createTakeover(trials.at(-1)!, record, resolved);
  // A walk has takeovers of its own.
  if (takeover === null || trials.at(-1)!.isWalk || seen.at(-1)!.includes("failover")) {
    return { trials, situations };
  }

  // Load alone can cause a takeover. If one came before the outages of the failing trial, which the
  // reruns repeat anyway, every rerun begins with one.
  const withTakeover = [...new Set([...situations, "failover" as const])];
  const { from, to } = record.trials[failing]!;
  const changes = listLeaderChanges(history).filter((change) => change.from < to);
  const firstOutage = listOutages(history).find((outage) => outage.from > from)?.from ?? Infinity;
  if (changes.some((change) => from < change.from && change.from < firstOutage)) {
    return { trials, prelude: [takeover], situations: withTakeover };
  }

  // Any other change may have mattered too, and so may one that the database does not report. The
  // search for the shortest series then tries both with and without a takeover.
  const mayHaveChanged = changes.length > 0 || listLeaderships(history).length === 0;
  return mayHaveChanged
    ? { trials: trials.toSpliced(-1, 0, takeover), situations: withTakeover }
    : { trials, situations };
}

/**
 * A trial that keeps the leader away until it is replaced, at the speed of the failing trial.
 * Returns null if the database has no takeovers, or promises nothing under faults.
 */
function createTakeover(
  failing: Trial,
  { baseline, failover }: RunRecord,
  resolved: Pick<ResolvedTest, "test" | "database">,
): Trial | null {
  const { support, promises, tolerance } = resolved.database;
  if (!baseline?.leader || !mayFailOver(failover) || !promises.underFaults) return null;

  const cast = createCast(resolved, { leader: baseline.leader, failover });
  const kinds = support.faults.kinds.filter((kind) => !tolerance.withoutFaults?.includes(kind));
  const trial = measureFailover(cast, kinds);
  if (trial === null) return null;

  const isBusy = hasLoad(failing, "max") || hasLoad(failing, "fill");
  const load: Action = { kind: "load", load: { requests: isBusy ? "max" : undefined } };
  return createNumbering("takeover")({
    name: trial.name,
    hasRoles: true,
    actions: [load, ...trial.actions],
  });
}
