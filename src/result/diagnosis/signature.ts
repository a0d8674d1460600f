/**
 * Signatures, by which failures are grouped into defects. Pure.
 *
 * A signature is coarse, because one bug has many symptoms. It is fine enough that fixing one bug cannot
 * pass for fixing another. Hypothesis does the same with the origin of an exception. One bug may still
 * get two signatures, so the output never claims that two defects are different bugs.
 */

import { draw } from "../../../checker/base/random.js";
import type { Finding } from "../../../checker/finding.js";
import type { RunVerdict } from "../../../checker/judge.js";
import { readPattern } from "./patterns.js";
import type { Symptom } from "./symptoms.js";

export const WRONG_ANSWERS = "wrong-answers";
export const LOST_WRITES = "lost-writes";

/** The signature of each pattern, the most harmful first. All other patterns are wrong answers too. */
const SIGNATURES = new Map<string, string>([
  ["changed data", "changed-data"],
  ["value never written", "changed-data"],
  ["garbage read", "changed-data"],
  ["harmful data", "harmful-data"],
  ["lost write", LOST_WRITES],
  ["lost append", LOST_WRITES],
  ["missing initial value", LOST_WRITES],
  // No walk can show this one, so it must not share the reruns of another.
  ["missed first write", "missed-first-write"],
  ["diverged replicas", "diverged-replicas"],
  ["crash", "crash"],
  // Whether a node exits before or after it has answered its first probe is often a matter of timing.
  ["no restart", "crash"],
  ["logged failure", "logged-failure"],
  ["broken assertion", "assertion"],
  ["no service", "hang"],
  ["blocked majority", "blocked-majority"],
  ["stale read", WRONG_ANSWERS],
  ["too many failures", "failed-requests"],
]);

/** The patterns whose `variant` is the form of an error line, or the message of an assertion. */
const WITH_ERROR_LINE = ["crash", "no restart", "logged failure", "broken assertion"];

/** A limit is about a whole run, so no rerun of a few trials can show that it is missed. */
export const MISSED_LIMIT = "missed-limit";

/** All signatures without the digests of errors, the most harmful first. */
export const SIGNATURE_STEMS: readonly string[] = [...new Set(SIGNATURES.values()), MISSED_LIMIT];

/** Matches every signature. None can be a path. */
export const SIGNATURE_FORM = /^[a-z]+(-[a-z\d]+)*$/;

const removeDigest = (name: string): string =>
  name.replace(/^(crash|logged-failure|assertion)-[\da-f]{6}$/, "$1");

/** Whether a failure can have this signature. */
export const isSignature = (name: string): boolean => SIGNATURE_STEMS.includes(removeDigest(name));

export const isCrash = (signature: string): boolean => removeDigest(signature) === "crash";

/** Whether violations of different kinds have this signature. The two patterns of a crash are one kind. */
export const hasSeveralKinds = (signature: string): boolean =>
  [WRONG_ANSWERS, LOST_WRITES, "changed-data", MISSED_LIMIT].includes(signature);

/** Whether a failure with this signature can be of this kind. A limit may have any name. */
export function canHaveKind(signature: string, kind: string): boolean {
  const pattern = readPattern(kind);
  return (
    signature === MISSED_LIMIT || (pattern !== null && nameSignature({ pattern }) === signature)
  );
}

/**
 * The signature of a symptom, which is also the short name of its defect, such as "lost-writes". That
 * of a crash ends with a digest of its error line, as in "crash-3fa2c1".
 */
export function nameSignature({ pattern, variant }: Pick<Finding, "pattern" | "variant">): string {
  const name = SIGNATURES.get(pattern) ?? WRONG_ANSWERS;
  if (variant === undefined || !WITH_ERROR_LINE.includes(pattern)) return name;

  const digest = Math.floor(draw(0, 0, variant) * 16 ** 6);
  return `${name}-${digest.toString(16).padStart(6, "0")}`;
}

/** As `nameSignature`, for a symptom that may also be a missed limit. */
export function findSignature(symptom: Symptom, { verdicts }: RunVerdict): string {
  const isLimit = verdicts.some(
    ({ checker, role }) => checker === symptom.checker && role === "limit",
  );
  return isLimit ? MISSED_LIMIT : nameSignature(symptom);
}

/** Sorts signatures, the most harmful first. Those of equal harm keep their order. */
export function sortByHarm(signatures: readonly string[]): readonly string[] {
  const rank = (signature: string): number =>
    SIGNATURE_STEMS.findIndex((name) => signature.startsWith(name));
  return signatures.toSorted((a, b) => rank(a) - rank(b));
}
