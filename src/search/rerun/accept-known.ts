/** Keeps the defects that a suite accepts out of the result of the reruns of another one. Pure. */

import { uniq } from "es-toolkit";
import { toValidity, type Validity } from "../../../checker/verdict.js";
import type { KnownDefect } from "../../core/traits.js";
import { type Sought, selectSought } from "../../result/diagnosis/sought.js";
import { isKnown, listObservations } from "../record/known.js";
import type { Rerun } from "./reruns.js";

interface Reruns {
  /** The defect that is rerun. It is never accepted. */
  readonly sought: Sought;
  /** Those of one version. */
  readonly reruns: readonly Pick<Rerun, "result" | "run">[];
  readonly isConfirmed: boolean;
}

/** Returns the verdict without the known defects, and the names of those that have shown only as such. */
export function acceptKnownInReruns(
  known: readonly KnownDefect[],
  { sought, reruns, isConfirmed }: Reruns,
): { readonly status: Validity; readonly accepted: readonly string[] } {
  const failures = reruns.flatMap(({ run }) => run?.failures ?? []);
  const isAccepted = ({ signature, ...rest }: (typeof failures)[number]): boolean => {
    const shown = { ...rest, violation: { signature } };
    const isSought =
      signature === sought.signature && selectSought(sought, listObservations(shown)).length > 0;
    return !isSought && isKnown(known, shown);
  };
  const accepted = uniq(failures.map(({ signature }) => signature)).filter((name) =>
    failures.every((one) => one.signature !== name || isAccepted(one)),
  );

  // A rerun whose cluster was killed has no list of its failures.
  const isViolated = reruns.some(
    ({ result, run }) =>
      result === "failed" &&
      !(run !== undefined && run.failures.length > 0 && run.failures.every(isAccepted)),
  );
  return { status: toValidity({ isViolated, isUndecided: !isConfirmed }), accepted };
}
