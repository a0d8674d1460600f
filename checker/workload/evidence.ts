/** Shared parts of workload verdicts: witnesses, samples and unknown verdicts. */

import { countEach } from "../base/lists.js";
import { formatNumber } from "../base/text.js";
import type { CheckerName } from "../checker-names.js";
import { eventsOf, type History, type Operation } from "../history/operation.js";
import { factsOf } from "../history/operation-columns.js";
import { locateProof, type ProofExtent } from "../history/proof-extent.js";
import type { CheckResult } from "../verdict.js";

/** Maximum number of samples per kind; the rest is only counted. */
export const SAMPLES_MAX = 10;
/** Maximum number of operations in a witness. The first findings are proof enough. */
const WITNESS_OPERATIONS_MAX = 50;

export const collectWitness = (operations: readonly Operation[]): readonly number[] =>
  eventsOf(operations.slice(0, WITNESS_OPERATIONS_MAX));

export const listInvocations = (operations: readonly Operation[]): readonly number[] =>
  operations.slice(0, WITNESS_OPERATIONS_MAX).map(({ invoked }) => invoked);

/** Says where a proof is if a witness has room for only a part of it. */
export const locateLongProof = (proof: readonly Operation[]): ProofExtent | undefined =>
  proof.length > WITNESS_OPERATIONS_MAX ? locateProof(proof) : undefined;

/** The kind of finding for a request that was refused although its condition held. */
export const WRONGLY_REFUSED = "wrongly refused";

/** One violation, with the operations that prove it. */
export interface WorkloadFinding {
  /** A word that can follow a number, as in `3 missed`. */
  readonly kind: string;
  readonly because: string;
  readonly proof: readonly Operation[];
  /** Lists what connects these operations. That may be much, so only the finding that is shown is asked. */
  readonly listRest?: () => readonly Operation[];
}

/** How many violations there are of each kind, and the first ones. */
export interface FindingDetails {
  readonly counts: { readonly [kind: string]: number };
  readonly errors: readonly Pick<WorkloadFinding, "kind" | "because">[];
}

export const summarizeFindings = (findings: readonly WorkloadFinding[]): FindingDetails => ({
  counts: Object.fromEntries(countEach(findings.map(({ kind }) => kind))),
  errors: findings.slice(0, SAMPLES_MAX).map(({ kind, because }) => ({ kind, because })),
});

/** Such as `3 missed, 1 repeated`. */
export const formatCounts = ({ counts }: FindingDetails): string =>
  Object.entries(counts)
    .map(([kind, count]) => `${formatNumber(count)} ${kind}`)
    .join(", ");

/**
 * The invalid verdict for one or more findings. It counts all of them, and explains the one that
 * the history proves first, which is the one whose last operation completes earliest.
 */
export function reportFindings<Details>(
  checker: CheckerName,
  findings: readonly WorkloadFinding[],
  details: Details,
): CheckResult<Details & FindingDetails> {
  const sorted = findings
    .map((finding) => ({
      ...finding,
      provenAt: finding.proof.reduce((last, op) => Math.max(last, completionOf(op)), 0),
    }))
    .sort((a, b) => a.provenAt - b.provenAt);
  const found = summarizeFindings(sorted);
  const { because, proof, listRest } = sorted[0]!;
  const whole = [...new Set([...proof, ...(listRest?.() ?? [])])];
  const wholeProof = locateLongProof(whole);
  return {
    status: "invalid",
    checker,
    because: sorted.length === 1 ? because : `${because} (in all: ${formatCounts(found)})`,
    witness: collectWitness(wholeProof === undefined ? whole : proof),
    wholeProof,
    pattern: WRONGLY_REFUSED in found.counts ? "wrong refusal" : undefined,
    details: { ...details, ...found },
  };
}

/** Where an operation begins: its line, or its event if the history was not read from a file. */
export function locate(history: History, { invoked }: Operation): string {
  const line = factsOf(history).lines[invoked];
  return line === undefined ? `event ${invoked}` : `line ${line}`;
}

/** The verdict for a history that violates the checker's assumptions at `place` (see `locate`). */
export const unsupportedHistory = <Details>(
  checker: CheckerName,
  place: string,
  why: string,
  details: Details,
): CheckResult<Details> => ({
  status: "unknown",
  checker,
  because: `not a history that can be judged: ${place}: ${why}`,
  witness: [],
  details,
});

export const unknownVerdict = <Details>(
  checker: CheckerName,
  because: string,
  details: Details,
): CheckResult<Details> => ({
  status: "unknown",
  checker,
  because,
  witness: [],
  details,
});

/**
 * Formats values as JSON and counts those beyond `max`, as in `3, 5, 9 and 12 more`. If `values`
 * are only the first ones, `count` says how many there are in all.
 */
export const formatSample = (
  values: readonly unknown[],
  max = 5,
  count = values.length,
): string => {
  const shown = values
    .slice(0, max)
    .map((value) => JSON.stringify(value))
    .join(", ");
  return count > max ? `${shown} and ${count - max} more` : shown;
};

/** Number of operations by outcome. */
export const countOutcomes = (
  operations: readonly Operation[],
): { ok: number; info: number; fail: number } => {
  const counts = { ok: 0, info: 0, fail: 0 };
  for (const { type } of operations) counts[type]++;
  return counts;
};

/** The event that completed an operation, or its invocation if none did. */
export const completionOf = ({ completed, invoked }: Operation): number => completed ?? invoked;

/** The invocation that added each element. An acknowledged attempt is preferred. */
export const listAdditions = (
  elements: readonly { readonly attempts: readonly Operation[] }[],
): readonly number[] =>
  elements.flatMap(
    ({ attempts }) => (attempts.find(({ type }) => type === "ok") ?? attempts[0])?.invoked ?? [],
  );
