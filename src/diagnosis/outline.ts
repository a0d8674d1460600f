/**
 * The few facts about a verdict that `run`, `check` and `ci` print. The report has all the others.
 */

import { formatCount, formatList, formatNumber } from "../../checker/base/text.js";
import {
  describeVerdict,
  isEvidence,
  listProperties,
  type RunVerdict,
} from "../../checker/judge.js";
import type { CompletionDetails, Untested } from "../../checker/run/completion.js";
import { type Reached, sumReached } from "../../checker/run/situations.js";
import type { SurvivalDetails } from "../../checker/run/survival.js";
import { type VacuityDetails, describeOutcomes } from "../../checker/run/vacuity.js";
import { findDetails, hasThrown, type Verdict } from "../../checker/verdict.js";
import { WORKLOAD_CHECKERS } from "../../checker/workload/workload.js";
import type { RunConfig } from "../core/test-spec.js";
import { capitalize } from "./format.js";
import { describeSubject, formatSubject } from "./describe.js";
import { explainProperty } from "./meanings.js";
import { findNextStep, type NextStep } from "./next-step.js";
import type { Diagnosis } from "./violations.js";

/** A verdict with its diagnosis. `config` is null if kvtest did not record the history. */
export interface Diagnosed extends Diagnosis {
  readonly verdict: RunVerdict;
  readonly config: RunConfig | null;
}

export interface Outline {
  /** Such as `etcd 3.4.23, 3 nodes`; null if kvtest did not record the history. */
  readonly subject: string | null;
  /** What held, what was violated, or that neither is known. */
  readonly title: string;
  /** Why the verdict is unknown; otherwise empty. */
  readonly reason: string;
  readonly nextStep: NextStep | null;
  /**
   * `meaning` is null if the name is that of a limit or a checker. `found`: what its check says.
   */
  readonly expected: readonly {
    readonly name: string;
    readonly meaning: string | null;
    readonly found: string;
  }[];
  /** What went wrong in a pass, although the test does not forbid it, such as `stale reads`. */
  readonly allowed: readonly string[];
  /** What a pass does not cover. */
  readonly untested: readonly Untested[];
  /** How many operations succeeded, failed and have an unknown outcome; empty if not counted. */
  readonly outcomes: string;
  /** The situations that the database went through. Null: there were no faults. */
  readonly reached: Reached | null;
}

/** The checks of unusual keys and values. */
export const DATA_CHECKERS = ["intact", "robust"];

export function outlineVerdict({ verdict, violations, config }: Diagnosed): Outline {
  const { status, verdicts, claims } = verdict;
  // The checks of unusual keys and values are no expectations: they appear only if they have found
  // a defect.
  const expected = verdicts
    .filter(
      (one) =>
        claims.includes(one.checker) && !isEvidence(one) && !DATA_CHECKERS.includes(one.checker),
    )
    .flatMap((one) =>
      listProperties(one).map((name) => ({
        name,
        meaning: explainProperty(one.checker, name),
        found: one.because,
      })),
    );
  const titles =
    status === "valid"
      ? expected.map(({ name }) => name)
      : violations.map(({ violation }) => violation.title);

  return {
    subject: config && formatSubject(describeSubject(config)),
    ...(status === "unknown"
      ? explainUnknown(verdict)
      : { title: titles.join(status === "valid" ? ", " : "; "), reason: "" }),
    nextStep: findNextStep(verdict),
    expected,
    allowed: status === "valid" ? listAllowed(verdict) : [],
    untested: status === "valid" ? listUntested(verdict) : [],
    outcomes: describeLoad([verdict]),
    reached: findReached([verdict]),
  };
}

/** The situations of these runs together. Null: none of them had faults. */
export const findReached = (runs: readonly Pick<RunVerdict, "verdicts">[]): Reached | null =>
  sumReached(
    runs.map(
      ({ verdicts }) =>
        (findDetails(verdicts, "completed") as CompletionDetails | null)?.reached ?? null,
    ),
  );

/** The outcomes of the operations of these runs together; empty if one has not counted them. */
export function describeLoad(runs: readonly Pick<RunVerdict, "verdicts">[]): string {
  const total = { ok: 0, rejected: 0, fail: 0, info: 0 };
  for (const { verdicts } of runs) {
    const counted = (findDetails(verdicts, "not-vacuous") as VacuityDetails | null)?.outcomes;
    if (counted === undefined) return "";

    for (const kind of ["ok", "rejected", "fail", "info"] as const) total[kind] += counted[kind];
  }
  return describeOutcomes(total);
}

/**
 * The failure that a node has logged, whether it decides the verdict or not. Null: there is none.
 */
export const describeLogged = ({ verdicts }: RunVerdict): string | null =>
  verdicts.find(({ checker }) => checker === "logs")?.because ?? null;

/** Missing evidence explains why other checks could not decide, unless those have failed. */
function explainUnknown({ verdicts, claims }: RunVerdict): Pick<Outline, "title" | "reason"> {
  const open = verdicts.filter(
    ({ status, checker }) => status === "unknown" && claims.includes(checker),
  );
  const missing = open.filter(isEvidence);
  if (missing.length === 0) {
    return {
      title: open.map(describeVerdict).join(", "),
      reason: capitalize(open[0]?.because ?? ""),
    };
  }
  const reasons = [
    ...missing.map(({ because }) => capitalize(because)),
    ...open.filter(hasThrown).map(({ checker, because }) => `${checker}: ${because}`),
  ];
  return { title: "neither passed nor failed", reason: reasons.join(" ") };
}

function listAllowed({ verdicts, lostWrites }: RunVerdict): readonly string[] {
  const describe = (one: Verdict<unknown>): string | [] => {
    if (WORKLOAD_CHECKERS.some((name) => name === one.checker)) {
      return `a violation of the check "${one.checker}"`;
    }
    // A model that is stronger than the expected one is no news.
    return ["fresh", "converges"].includes(one.checker) ? describeVerdict(one) : [];
  };
  const lost = lostWrites?.count ?? 0;
  const missed = verdicts.find(({ checker }) => checker === "isolation")?.lostWrites?.possibly ?? 0;
  const exits = (findDetails(verdicts, "survived") as SurvivalDetails | null)?.allowedCount ?? 0;
  return [
    ...verdicts.filter(({ status }) => status === "invalid").flatMap(describe),
    ...(lost === 0 ? [] : [formatCount(lost, "lost write")]),
    ...(missed === 0 ? [] : [`${formatCount(missed, "append")} that the last reads missed`]),
    ...(exits === 0 ? [] : [`${formatCount(exits, "exit")} of a node`]),
  ];
}

function listUntested({ verdicts }: RunVerdict): readonly Untested[] {
  const completion = findDetails(verdicts, "completed") as CompletionDetails | null;
  if (completion === null) return [];
  const hasNoFault = (findDetails(verdicts, "not-vacuous") as VacuityDetails | null)?.began === 0;
  const faults = { what: ["faults"], why: "none was injected; see --nemesis" };
  return [...(hasNoFault ? [faults] : []), ...completion.untested];
}

const NAMED_MAX = 3;

/** `a, b, c and 9 more`. */
export const abbreviateList = (items: readonly string[]): string =>
  formatList(
    items.length <= NAMED_MAX + 1
      ? items
      : [...items.slice(0, NAMED_MAX), `${formatNumber(items.length - NAMED_MAX)} more`],
  );

/** A line for each of the first reasons, and one for all the others. */
export function abbreviateUntested(untested: readonly Untested[]): readonly string[] {
  const others = {
    what: untested.slice(NAMED_MAX).flatMap(({ what }) => what),
    why: "--verbose says why",
  };
  const shown =
    untested.length <= NAMED_MAX + 1 ? untested : [...untested.slice(0, NAMED_MAX), others];
  return shown.map(({ what, why }) => `${abbreviateList(what)} (${why})`);
}
