/** Adds what has become of the known defects of a test to its result. */

import { isEqual, partition } from "es-toolkit";
import { formatCount, formatList } from "../../../checker/base/text.js";
import type { KnownDefect } from "../../core/traits.js";
import { nameDefect } from "../../result/diagnosis/defects.js";
import { isAmongKinds, OLD_VALUES } from "../../result/diagnosis/kinds.js";
import { describeEntry } from "../../result/diagnosis/known-entries.js";
import type { Observation } from "../../result/diagnosis/observations.js";
import type { Outline } from "../../result/diagnosis/outline.js";
import { LOST, STALE } from "../../result/diagnosis/scorecard.js";
import { hasSeveralKinds } from "../../result/diagnosis/signature.js";
import { NO_TURN } from "../pool/evidence.js";
import type { ClusterSummary } from "../record/cluster.js";
import { countKnown, listObservations, listUnaccepted } from "../record/known.js";
import type { Conclusion } from "../record/summary.js";
import { formatKeepCommand } from "../rerun/keep-walk.js";
import type { SelectedSuite } from "./select-tests.js";

/**
 * `conclusion` has judged without them already.
 * @param runs those that have failed, with whichever defects
 */
export function addKnownDefects(
  conclusion: Conclusion,
  entries: readonly KnownDefect[],
  runs: readonly ClusterSummary[],
  trials: Parameters<typeof countKnown>[2],
): Conclusion {
  if (entries.length === 0) return conclusion;

  const known = countKnown(entries, runs, trials);
  const outline = { ...conclusion.outline, known, origins: findOrigins(entries, runs) };
  if (conclusion.status !== "valid") return { ...conclusion, outline };

  const hidden = {
    what: known.map((entry) => `other ${describeEntry(entry)}`),
    why: "they would count as known",
    isLargest: true,
  };
  const [withoutTurn, others] = partition(outline.untested, ({ why }) => why === NO_TURN);
  const untested = [...withoutTurn, hidden, ...others];
  const shown = known.filter(({ count }) => count > 0);
  if (shown.length === 0) return { ...conclusion, outline: { ...outline, untested } };

  const names = formatList(shown.map(({ defect, trigger }) => nameDefect(defect, trigger)));
  const title = `no new defect, ${formatCount(shown.length, "known one")}`;
  return {
    ...conclusion,
    verdict: "valid",
    because: `Only known defects have shown: ${names}.`,
    outline: { ...outline, title, nextStep: null, untested },
  };
}

/** Says whose failures have refuted each row of the scorecard. */
function findOrigins(
  entries: readonly KnownDefect[],
  runs: readonly ClusterSummary[],
): Outline["origins"] {
  const listRefuted = (areKnown: boolean): readonly string[] =>
    runs.flatMap(({ findings, outline }) => {
      const all = findings.flatMap(listObservations);
      const unaccepted = findings.flatMap((one) => listUnaccepted(entries, one));
      const isOwn = (seen: Observation): boolean =>
        unaccepted.some((one) => isEqual(one, seen)) !== areKnown;
      return outline.scorecard
        .filter(({ status, name }) => status === "invalid" && selectCounted(name, all).some(isOwn))
        .map(({ name }) => name);
    });
  const ofKnown = listRefuted(true);
  const ofNew = listRefuted(false);
  if (ofKnown.length === 0) return undefined;

  return Object.fromEntries([
    ...ofKnown.map((name) => [name, "known"] as const),
    ...ofNew.map((name) => [name, ofKnown.includes(name) ? "new and known" : "new"] as const),
  ]);
}

/** The kinds of violation that a row counts. The other rows are refuted by any that is about data. */
const COUNTED_KINDS = new Map<string, readonly string[]>([
  [STALE, [...OLD_VALUES, "lost write"]],
  [LOST, ["lost write"]],
  ["converges", ["diverged replicas"]],
]);

/** Those observations of a cluster that may have refuted this row. */
function selectCounted(name: string, all: readonly Observation[]): readonly Observation[] {
  const kinds = COUNTED_KINDS.get(name);
  const counted = all.filter((seen) =>
    kinds ? isAmongKinds(seen, kinds) : hasSeveralKinds(seen.signature),
  );
  return counted.length > 0 ? counted : all;
}

/** Gives each known defect that has shown, and of which the suite keeps no walk, the command that keeps one. */
export function offerToKeep(outline: Outline, { suite, named }: SelectedSuite): Outline {
  const kept = named.flatMap((test) => test.kept ?? []);
  const known = outline.known?.map((one, _, all) => {
    const isAlike = ({ defect }: KnownDefect): boolean => defect === one.defect;
    const isKept = kept.filter(isAlike).length >= all.filter(isAlike).length;
    return one.dir === null || isKept
      ? one
      : { ...one, keep: formatKeepCommand({ dir: one.dir, signature: one.defect }, suite.file) };
  });
  return known === undefined ? outline : { ...outline, known };
}
