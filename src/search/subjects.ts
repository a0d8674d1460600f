/** Joins the shares of the tests that one search covers. Pure. */

import type { Subject } from "../config/further-tests.js";
import type { ResolvedTest } from "../core/resolved-test.js";
import { listShares, type Share } from "../plan/shares.js";
import type { SearchShare } from "./evidence.js";

export interface SubjectShare extends SearchShare {
  readonly resolved: ResolvedTest;
  readonly own: Share;
}

/** The shares of all subjects, under names that are unique. */
export const joinShares = (subjects: readonly Subject[]): readonly SubjectShare[] =>
  subjects.flatMap(({ prefix, resolved, weight }, index) =>
    listShares(resolved).map((own) => ({
      name: prefix + own.name,
      subject: String(index),
      share: weight * own.share,
      // Such a database draws its own faults, and need not feel them.
      effects: resolved.database.writeSchedule ? [] : own.effects,
      resolved,
      own,
    })),
  );
