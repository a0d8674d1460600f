/** Makes the kept walks of a suite shares of its search, and says what has become of them. Pure. */

import { sumBy } from "es-toolkit";
import { formatCount } from "../../../checker/base/text.js";
import type { KeptWalk } from "../../config/kept-walks.js";
import { withSeed } from "../../config/resolve-test.js";
import { hasSlowCopy, repeatWalk } from "../../core/plan/repeat-walk.js";
import type { PickedTrial } from "../../core/trial.js";
import type { SubjectShare } from "../pool/shares.js";
import type { SearchRecord } from "../record/records.js";
import { weighRecords } from "../record/weigh.js";
import { buildWrittenTest } from "../rerun/target.js";

const PREFIX = "kept walk ";

/**
 * Puts a share for each walk before the others. A pass needs one run of each. Until their further runs
 * are made, those get as much time as the rest of the search.
 */
export function addKeptShares(
  shares: readonly SubjectShare[],
  walks: readonly KeptWalk[],
  seed: number,
): readonly SubjectShare[] {
  const share = (sumBy(shares, (one) => one.share) || 1) / walks.length;
  const kept = walks.map((walk): SubjectShare => {
    const name = PREFIX + walk.name;
    const resolved = withSeed(walk.resolved, seed);
    return {
      name,
      subject: name,
      share,
      count: walk.runs + Number(hasSlowCopy(walk.trials.at(-1)!)),
      effects: [],
      isEssential: true,
      drawTest: (cluster) => buildWrittenTest(resolved, walk.trials, cluster),
      pickTrial: (number) => pickRun(walk, number),
    };
  });
  return [...kept, ...shares];
}

/** The first run is the walk as it has failed, the second its slow copy, and the others move the nodes. */
function pickRun({ trials, resolved, turns }: KeptWalk, number: number): PickedTrial {
  const turn = Math.max(0, number - 1) % turns;
  const isSlow = number === 1 && hasSlowCopy(trials.at(-1)!);
  return {
    earlier: trials.slice(0, -1).map((trial) => repeatWalk(trial, resolved, { turn })),
    trial: repeatWalk(trials.at(-1)!, resolved, { turn, ...(isSlow && { isSlow }) }),
  };
}

/** Such as `The kept walk hang-3fa2c1 failed in 0 of 4 runs.` */
export function describeKeptWalks(records: readonly SearchRecord[]): readonly string[] {
  const ended = weighRecords(records).trials.filter(
    ({ record, worth }) => record.isKept && (worth === "counts" || worth === "shows-defect"),
  );
  const results = [...new Set(ended.map(({ record }) => record.share))].toSorted().map((name) => {
    const own = ended.filter(({ record }) => record.share === name);
    const failed = own.filter(({ worth }) => worth === "shows-defect").length;
    return `${name.slice(PREFIX.length)} failed in ${failed} of ${formatCount(own.length, "run")}`;
  });
  return results.length === 0 ? [] : [`Of the kept walks, ${results.join(", ")}.`];
}
