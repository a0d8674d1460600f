/** What is left to do about a defect that its reruns hardly show. The gate that has found it knows more. */

import { basename, dirname, join, relative } from "node:path";
import { attempt, sumBy } from "es-toolkit";
import { formatCount, formatNumber } from "../../../checker/base/text.js";
import { countTrials } from "../../result/diagnosis/defects.js";
import { groupFailures } from "../record/triggers.js";
import { isOfReruns } from "../rerun/policy.js";
import { findMissedRarity, MISS_SHARE } from "./strength.js";
import { type RecordedSearch, readSuiteFile } from "./suite-file.js";

/** A defect as its gate has seen it. */
export interface DefectInGate {
  /** It has shown in `count` of `trials` trials, which took `tookMs`. */
  readonly count: number;
  readonly trials: number;
  readonly tookMs: number;
  /** The argument of `--like` for its next failure. Null if it has no other. */
  readonly next: string | null;
}

/** Returns null if the run in `dir` is no cluster of a gate whose results are at hand. */
export function findDefectInGate(dir: string, signature: string): DefectInGate | null {
  const [, file] = attempt(() => readSuiteFile(dirname(dirname(dir))));
  const found = file?.searches.flatMap((search) => findInSearch(search, dir, signature) ?? []);
  return found?.[0] ?? null;
}

function findInSearch(search: RecordedSearch, dir: string, signature: string): DefectInGate | null {
  const records = search.records.filter((record) => !isOfReruns(record));
  const isOwn = (other: string | null): boolean => basename(other ?? "") === basename(dir);
  const group = groupFailures(records).find(
    (one) => one.signature === signature && one.sightings.some(({ run }) => isOwn(run.dir)),
  );
  if (group === undefined) return null;

  const dirs = group.sightings.flatMap(({ run }) => (run.rerun && run.dir) || []);
  const next = dirs[(dirs.findIndex(isOwn) + 1) % dirs.length];
  return {
    count: sumBy(group.sightings, ({ run }) => countTrials(run.findings, signature)),
    trials: records.filter(({ kind }) => kind === "trial").length,
    tookMs: Math.max(...records.map(({ endedMs = 0 }) => endedMs)),
    next:
      next === undefined || isOwn(next)
        ? null
        : relative(".", join(dirname(dir), basename(next), signature)),
  };
}

const MINUTE_MS = 60_000;

/** Offers a gate as the test of a fix, and says what its pass would be worth. Pure. */
export function offerGate(inGate: DefectInGate | null): string {
  if (inGate === null || inGate.trials === 0) {
    return "You can test a fix with kvtest ci --for 10m. Its line strength says how rare a defect it could have missed.";
  }

  // An unchanged store passes so many walks only with the chance `MISS_SHARE`.
  const { count, trials, tookMs } = inGate;
  const needed = (-Math.log(MISS_SHARE) * trials) / count;
  const minutes = Math.max(1, Math.ceil((needed * tookMs) / trials / MINUTE_MS));
  const walks = Math.round((minutes * MINUTE_MS * trials) / tookMs);
  return (
    `You can test a fix with kvtest ci --for ${minutes}m, which makes about ${formatCount(walks, "walk")}. ` +
    `A pass could then well have missed a defect that shows in 1 of ${formatNumber(findMissedRarity(walks))}, and this one has shown in ${count} of ${formatNumber(trials)}.`
  );
}
