/** How a gate saves requests in scripts, so that more of the machine is left for walks. Pure. */

import { isDeepStrictEqual } from "node:util";
import { LONG_MS } from "../../checker/run/situations.js";
import { type Action, type ActionOf, hasLoad, listFaults, type Trial } from "../core/trial.js";
import { USUAL_LOAD, wait } from "./cast.js";

/** The clients rest in a long partition, except for this time at its beginning and at its end. */
const AROUND_REST_MS = 1000;

/** Beside other clusters, a database may need so many times as long for a number of writes. */
const SLOWDOWN = 2;

/**
 * A script has few requests, except where it asks for full speed or for impatient clients.
 *
 * A long partition waits for the timers of the database, and needs no load meanwhile, unless the
 * clients must renew leases. The database is filled for one snapshot instead of two.
 */
export function saveRequests(trial: Trial, { hasLeases }: { readonly hasLeases: boolean }): Trial {
  // The failover is measured before other clusters need the machine.
  if (trial.isWalk || trial.measuresFailover) return trial;

  const mayRest = !hasLeases && listFaults([trial]).every(({ fault }) => fault.f === "partition");

  const lightLoad: Action = { kind: "load", load: hasLeases ? {} : { requests: "few" } };

  const replace = (action: Action): readonly Action[] => {
    if (isUsualLoad(action)) return [lightLoad];
    if (action.kind === "await-writes") return [adjustWrites(action, trial)];
    if (action.kind !== "sleep" || action.ms < LONG_MS || !mayRest) return [action];
    return [
      wait(AROUND_REST_MS),
      { kind: "load", load: { requests: "none" } },
      wait(action.ms - 2 * AROUND_REST_MS),
      lightLoad,
      wait(AROUND_REST_MS),
    ];
  };

  return { ...trial, actions: [lightLoad, ...trial.actions.flatMap(replace)] };
}

function adjustWrites(action: ActionOf<"await-writes">, trial: Trial): Action {
  const { count, limitMs } = action;
  if (hasLoad(trial, "fill")) return { ...action, count: Math.ceil(count / 2) };

  const needsMoreTime = limitMs !== undefined && trial.aims?.includes("far-behind");
  return needsMoreTime ? { ...action, limitMs: SLOWDOWN * limitMs } : action;
}

/** Whether a script mostly waits, so that it can run beside walks. */
export const isQuiet = ({ actions }: Trial): boolean =>
  actions.every(
    (action) => action.kind !== "load" || isUsualLoad(action) || action.load.requests === "none",
  );

const isUsualLoad = (action: Action): boolean => isDeepStrictEqual(action, USUAL_LOAD);
