/** Which failures are those of the defects that a suite accepts. Pure. */

import type { KnownDefect } from "../../core/traits.js";
import { countTrials, type Failure, type KnownResult } from "../../result/diagnosis/defects.js";
import {
  accepts,
  hasTrigger,
  narrowEntry,
  selectUnaccepted,
} from "../../result/diagnosis/known-entries.js";
import type { Observation } from "../../result/diagnosis/observations.js";
import { hasSeveralKinds } from "../../result/diagnosis/signature.js";
import type { ClusterRecord, ClusterSummary } from "./cluster.js";
import type { Judge } from "./weigh.js";

/** As much of a failure as decides whether it is known. */
type Shown = Pick<Failure, "observations" | "traits"> & {
  readonly violation: { readonly signature: string; readonly pattern?: string };
};

/** A failure without observations has shown its own pattern, in no known place. */
export const listObservations = ({
  observations,
  violation: { signature, pattern = signature },
  traits = [],
}: Shown): readonly Observation[] => observations ?? [{ signature, kind: pattern, traits }];

/** What a failure has shown, and no entry accepts. */
export const listUnaccepted = (
  known: readonly KnownDefect[],
  failure: Shown,
): readonly Observation[] => selectUnaccepted(known, listObservations(failure));

export const isKnown = (known: readonly KnownDefect[], failure: Shown): boolean =>
  known.length > 0 && listUnaccepted(known, failure).length === 0;

/** Whether the cluster has failed, but only with these defects. */
export function hasOnlyKnown(
  known: readonly KnownDefect[],
  { status, summary }: Pick<ClusterRecord, "status" | "summary">,
): boolean {
  const findings = summary?.findings ?? [];
  return (
    status === "invalid" && findings.length > 0 && findings.every((one) => isKnown(known, one))
  );
}

export const acceptKnown =
  (known: readonly KnownDefect[] = []): Judge =>
  (cluster) => ({ ...cluster, isKnown: hasOnlyKnown(known, cluster) });

/** Counts each known defect in these runs, among the trials that have had its trigger. */
export function countKnown(
  known: readonly KnownDefect[],
  runs: readonly ClusterSummary[],
  trials: readonly { readonly traits?: readonly string[] }[],
): readonly KnownResult[] {
  return known.map((entry) => {
    // Old reads follow from many defects. But a divergence has shown, whatever it came with.
    const listAccepted = (failure: Failure): readonly Observation[] =>
      listObservations(failure).filter(
        (seen) =>
          (!seen.isImplied || !hasSeveralKinds(seen.signature)) &&
          known.find((one) => accepts(one, seen)) === entry,
      );
    const shown = runs
      .map(({ dir, findings }) => ({
        dir,
        hasNew: findings.some((one) => !isKnown(known, one)),
        failures: findings.filter((one) => listAccepted(one).length > 0),
      }))
      .filter(({ failures }) => failures.length > 0);
    // Only a run that has a defect of this name can be rerun for it, or give its walk.
    const named = shown.filter(
      ({ dir, failures }) =>
        dir !== null && failures.some(({ violation }) => violation.signature === entry.defect),
    );
    // Of a run that has a new defect with this name too, that one would be taken.
    const telling = named.find(({ hasNew }) => !hasNew) ?? named[0];
    return {
      ...entry,
      count: shown.reduce((sum, { failures }) => sum + countTrials(failures), 0),
      trials: trials.filter(({ traits = [] }) => hasTrigger(entry, { traits })).length,
      dir: telling?.dir ?? null,
      narrower: narrowEntry(
        entry,
        shown.flatMap(({ failures }) => failures.flatMap(listAccepted)),
      ),
    };
  });
}
