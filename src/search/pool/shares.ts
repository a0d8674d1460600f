/** Joins the shares of the tests that one search covers. Pure. */

import { sumBy } from "es-toolkit";
import type { Subject } from "../../config/further-tests.js";
import { listShares, type Share } from "../../core/plan/shares.js";
import type { ResolvedTest } from "../../core/resolved-test.js";
import type { PickedTrial } from "../../core/trial.js";
import type { RunControls } from "../../run/placement/run-controls.js";
import type { SearchShare, SearchVerdict } from "./evidence.js";
import type { Job } from "./policy.js";

/** A share whose jobs are single trials. Its clusters all have the same test. */
export interface TrialShare extends SearchShare {
  readonly resolved: ResolvedTest;
  readonly own: Share;
}

/** The tests that a campaign draws. Each runs its own trials, on a cluster of its own. */
export interface DrawnTests {
  /** How many there are. It is infinite if only the time limits them. */
  readonly count: number;
  /** Draws the test with this number, from 0. It should end within `leftMs`. */
  readonly draw: (
    number: number,
    leftMs: number,
  ) => { readonly resolved: ResolvedTest; readonly command?: RunControls["command"] };
}

/** A share whose jobs repeat trials that have failed before, on clusters that are made for those. */
interface KeptShare extends SearchShare {
  readonly drawTest: Job["drawTest"];
  /** The trials of the job with this number, from 0. */
  readonly pickTrial: (number: number) => PickedTrial;
}

export type SubjectShare = TrialShare | KeptShare | (SearchShare & DrawnTests);

const DRAWN = "random tests";

/**
 * The shares of all subjects, under names that are unique. Drawn tests get half of the time. If their
 * number is limited they get all of it, and the other shares run only what a pass needs.
 */
export function joinShares(subjects: readonly Subject[], drawn?: DrawnTests): SubjectShare[] {
  const shares = subjects.flatMap(({ prefix, resolved, weight }, index) =>
    listShares(resolved).map((own) => ({
      name: prefix + own.name,
      mix: own.name,
      workload: index === 0 && prefix === "" ? undefined : resolved.test.workload.name,
      subject: String(index),
      share: drawn && drawn.count < Infinity ? 0 : weight * own.share,
      // Such a database draws its own faults, and need not feel them.
      effects: resolved.database.writeSchedule ? [] : own.effects,
      hasShortWalk: own.hasShortWalk,
      isSearch: own.isSearch,
      isEssential: own.isEssential,
      onlyMeasures: own.onlyMeasures,
      resolved,
      own,
    })),
  );
  if (drawn === undefined) return shares;

  const share = sumBy(shares, (one) => one.share) || 1;
  return [...shares, { ...drawn, name: DRAWN, subject: DRAWN, share, effects: [], isSearch: true }];
}

/** A whole search must have each fault that the user's definition says the database survives. */
export function findUntestedPromise(resolved: ResolvedTest): SearchVerdict["missing"] {
  const { test, database } = resolved;
  const { omitted = [], trials = [] } = test.nemesis;
  if (test.database.isBuiltIn || !trials.includes("all")) return undefined;

  const nextStep = "a-fault-had-no-effect";
  const { survives, serviceWithinMs } = database.tolerance;
  const untested = omitted.find(({ what }) => survives?.some((one) => one === what));
  if (untested !== undefined) {
    const because = `The definition lists ${untested.what} under \`survives\`, but that was not tested: ${untested.why}.`;
    return { because, nextStep };
  }

  if (
    serviceWithinMs === undefined ||
    listShares(resolved).some(({ name }) => name === "partial")
  ) {
    return undefined;
  }
  const because =
    "The definition promises `serviceWithin`, but that was not tested: it takes the mix partial, which needs three nodes, a failover and partitions.";
  return { because, nextStep };
}
