/**
 * Says why a search lacks silent failures or interrupted catch-ups. Pure.
 *
 * Only some drawn walks have them, and no pass waits for one. So a pass without them names the gap.
 */

import type { Remark } from "../../../checker/run/run-record.js";
import type { Reached } from "../../../checker/run/situation-count.js";
import { NO_SILENCE } from "../../../nemesis/inject/silence-evidence.js";
import { UNCOUNTED_MESSAGES } from "../trial.js";
import type { PlanInput } from "./cast.js";

const SILENCES = NO_SILENCE.what;
const INTERRUPTIONS = "interrupted catch-ups";

/** Those that the network of the test cannot have. */
export function listImpossibleEvents({ test, database }: PlanInput): readonly Remark[] {
  if (test.nodes.length < 2) return [];

  const { canVanish, holdsCatchUps } = database.support.faults;
  const ofSimulation = test.simulated ? "a simulation has no connections" : null;
  const impossible = [
    ...(canVanish ? [] : [NO_SILENCE]),
    ...(holdsCatchUps ? [] : [{ ...UNCOUNTED_MESSAGES, what: INTERRUPTIONS }]),
  ];
  return impossible.map(({ what, why }) => ({ what, why: ofSimulation ?? why }));
}

/** Those that have never happened, unless `listed` has a reason for that already. */
export function listMissedEvents(
  reached: Reached | null,
  listed: readonly Remark[],
): readonly Remark[] {
  // Only a single node rules out that one falls behind.
  const isAlone = reached?.situations.some(
    ({ id, isRuledOut }) => id === "far-behind" && isRuledOut,
  );
  if (isAlone) return [];

  const { silences, interruptions } = reached?.totals ?? {};
  return [...(silences === 0 ? [SILENCES] : []), ...(interruptions === 0 ? [INTERRUPTIONS] : [])]
    .filter((what) => !listed.some((remark) => remark.what === what))
    .map((what) => ({ what, why: "no walk of this search brought that about" }));
}
