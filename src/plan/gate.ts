/** How a gate saves requests in scripts, so that more of the machine is left for walks. Pure. */

import { LONG_MS } from "../../checker/run/situations.js";
import { type Action, hasLoad, listFaults, type Trial } from "../core/trial.js";
import { USUAL_LOAD, wait } from "./cast.js";

/** The clients rest in a long partition, except for this time at its beginning and at its end. */
const AROUND_REST_MS = 1000;

/**
 * A long partition waits for the timers of the database, and needs no load meanwhile, unless the
 * clients must renew leases. The database is filled for one snapshot instead of two.
 */
export function saveRequests(trial: Trial, { hasLeases }: { readonly hasLeases: boolean }): Trial {
  const mayRest = !hasLeases && listFaults([trial]).every(({ fault }) => fault.f === "partition");

  const replace = (action: Action): readonly Action[] => {
    if (!("until" in action)) return [action];

    const { until, count = 1, limitMs = 0 } = action;
    if (until === "writes" && hasLoad(trial, "fill")) {
      return [{ ...action, count: Math.ceil(count / 2) }];
    }
    if (until !== "time" || limitMs < LONG_MS || !mayRest) return [action];
    return [
      wait(AROUND_REST_MS),
      { load: { requests: "none" } },
      wait(limitMs - 2 * AROUND_REST_MS),
      USUAL_LOAD,
      wait(AROUND_REST_MS),
    ];
  };
  return { ...trial, actions: trial.actions.flatMap(replace) };
}
