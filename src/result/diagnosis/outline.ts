/**
 * The few facts about a verdict that `run`, `check` and `ci` print. The report has all the others.
 */

import { sortBy, uniq, uniqBy } from "es-toolkit";
import { countEach } from "../../../checker/base/lists.js";
import { formatCount, formatList, formatNumber } from "../../../checker/base/text.js";
import type { CheckerName } from "../../../checker/checker-names.js";
import { findDetails } from "../../../checker/checks.js";
import {
  describeVerdict,
  isEvidence,
  listProperties,
  type RunVerdict,
} from "../../../checker/judge.js";
import type { WantedAssertion } from "../../../checker/run/assertions.js";
import type { BlockedKeys } from "../../../checker/run/blocked-keys.js";
import type { Untested } from "../../../checker/run/completion.js";
import type { Excuse } from "../../../checker/run/excuses.js";
import type { ServiceGap } from "../../../checker/run/partial-service.js";
import type { Reached } from "../../../checker/run/situation-count.js";
import { listUnreached, sumReached } from "../../../checker/run/situations.js";
import { sumOutcomes } from "../../../checker/run/tested.js";
import { FAULT_KINDS } from "../../../nemesis/fault-kinds.js";
import type { RunConfig } from "../../core/test-spec.js";
import type { NextStep } from "./advice.js";
import type { KnownResult } from "./defects.js";
import { describeSubject, formatSubject } from "./describe.js";
import { capitalize, truncate } from "./format.js";
import { findNextStep } from "./next-step.js";
import { type Scorecard, scoreVerdict } from "./scorecard.js";
import type { Diagnosis, Violation } from "./violations.js";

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
  readonly scorecard: Scorecard;
  /** The names of the properties that decide the verdict. */
  readonly expected: readonly string[];
  /** What a pass does not cover. */
  readonly untested: readonly Untested[];
  /** How many operations succeeded, failed and have an unknown outcome; empty if not counted. */
  readonly outcomes: string;
  /** What a reader must know whatever the verdict is, such as an exception of the client. */
  readonly notes?: readonly string[];
  /** That one of the notes which says why most operations did not succeed. Absent if they did. */
  readonly failures?: string;
  /** What was seen and did not count, whatever the verdict is. Absent if there is nothing. */
  readonly excuses?: readonly Excuse[];
  /** The defects that the suite accepts, whether or not they have shown. Absent if it lists none. */
  readonly known?: readonly KnownResult[];
  /** If known defects have shown: whether each refuted row of the scorecard is due to those or to new ones, by its name. */
  readonly origins?: { readonly [name: string]: "new" | "known" | "new and known" };
  /** The situations that the database went through, or null if there were no faults. */
  readonly reached: Reached | null;
  /** The assertions of the nodes that should be reached at some time. Absent if they have reported none. */
  readonly assertions?: readonly WantedAssertion[];
  /** For each kind of partial fault, the longest time without service. Absent if none was timed. */
  readonly serviceGaps?: readonly ServiceGap[];
  /** Absent unless keys have stayed blocked while most nodes were there. */
  readonly blocked?: BlockedKeys;
  /** For a search that passed: the number of its walks, and which defects they could well have missed. */
  readonly strength?: string;
  /** For a pass: the last reply of each action, by its name. Absent if it had none. */
  readonly replies?: { readonly [action: string]: string };
  /** For a pass: the same for the calls that have failed. A search may still need such an action. */
  readonly failedReplies?: Outline["replies"];
}

/** The checks of unusual keys and values. */
const DATA_CHECKERS: readonly CheckerName[] = ["intact", "robust"];

/** Collects what the commands print about a verdict. */
export function outlineVerdict({ verdict, violations, config, openKeys }: Diagnosed): Outline {
  const { status, verdicts, expectedChecks } = verdict;

  // The checks of unusual keys and values are no expectations: they appear only if they have found
  // a defect.
  const expected = verdicts
    .filter(
      (check) =>
        expectedChecks.includes(check.checker) &&
        !isEvidence(check) &&
        !DATA_CHECKERS.includes(check.checker),
    )
    .flatMap(listProperties);

  const title =
    status === "valid"
      ? expected.join(", ")
      : joinTitles(violations.map(({ violation }) => violation));
  const headline = status === "unknown" ? explainUnknown(verdict) : { title, reason: "" };

  return {
    subject: config && formatSubject(describeSubject(config)),
    ...headline,
    nextStep: findNextStep(verdict),
    expected,
    scorecard: scoreVerdict(verdict),
    outcomes: describeLoad([verdict]),
    notes: openKeys
      ? [...(listNotes(verdict) ?? []), describeOpenKeys(openKeys)]
      : listNotes(verdict),
    failures: findDetails(verdicts, "tested")?.failures,
    excuses: verdict.excuses,
    reached: findReached([verdict]),
    assertions: findDetails(verdicts, "assertions")?.wanted,
    serviceGaps: findDetails(verdicts, "service")?.gaps,
    blocked: findDetails(verdicts, "completed")?.blocked,
    ...(status === "valid" ? outlinePass(verdict) : { untested: [] }),
  };
}

const describeOpenKeys = (count: number): string =>
  `On a cluster that has failed, ${formatCount(count, "key")} could not be searched to the end for another kind of violation.`;

/** Without any read or write that succeeded, the reason for the verdict quotes the error already. */
function listNotes({ status, verdicts, expectedChecks }: RunVerdict): Outline["notes"] {
  const { notes, failures, okReads, okWrites } = findDetails(verdicts, "tested") ?? {};
  const isQuoted =
    status === "unknown" && expectedChecks.includes("tested") && (okReads === 0 || okWrites === 0);
  return failures === undefined || isQuoted ? notes : [...(notes ?? []), failures];
}

/** The parts of an outline that say what a pass is worth. */
export const outlinePass = (
  verdict: RunVerdict,
): Pick<Outline, "untested" | "replies" | "failedReplies"> => ({
  untested: listUntested(verdict),
  replies: findLastReplies(verdict, true),
  failedReplies: findLastReplies(verdict, false),
});

/** The title of each defect, such as `writes were lost; a node crashed (in 2 ways)`. */
export function joinTitles(violations: readonly Pick<Violation, "signature" | "title">[]): string {
  const titles = uniqBy(violations, ({ signature }) => signature).map(({ title }) => title);
  return [...countEach(titles)]
    .map(([title, count]) => (count === 1 ? title : `${title} (in ${count} ways)`))
    .join("; ");
}

/** A store may answer an unknown path with a status of success, which only its reply shows. */
function findLastReplies({ verdicts }: RunVerdict, isEffective: boolean): Outline["replies"] {
  const { faults = [] } = findDetails(verdicts, "tested") ?? {};
  const replies = faults
    .filter(
      ({ f, effective }) => effective === isEffective && !FAULT_KINDS.some((kind) => kind === f),
    )
    .map(({ f, evidence }) => [`${f}`, `the latest ${f} on ${evidence}`] as const);
  return replies.length === 0 ? undefined : Object.fromEntries(replies);
}

/** Sums up the situations of these runs. Returns null if none of them had faults. */
export const findReached = (runs: readonly Pick<RunVerdict, "verdicts">[]): Reached | null =>
  sumReached(runs.map(({ verdicts }) => findDetails(verdicts, "completed")?.reached ?? null));

/** The outcomes of the operations of these runs together; empty if any run has not counted them. */
const describeLoad = (runs: readonly Pick<RunVerdict, "verdicts">[]): string =>
  sumOutcomes(runs.map(({ verdicts }) => findDetails(verdicts, "tested")?.outcomes));

/** The failure that a node has logged, whether it decides the verdict or not, or null. */
export const describeLogged = ({ verdicts }: RunVerdict): string | null =>
  verdicts.find(({ checker }) => checker === "logs")?.because ?? null;

/**
 * Says why a verdict is unknown. If evidence is missing, that is given as the reason, together with
 * any checkers that threw.
 */
function explainUnknown({
  verdicts,
  expectedChecks,
}: RunVerdict): Pick<Outline, "title" | "reason"> {
  const open = verdicts.filter(
    ({ status, checker }) => status === "unknown" && expectedChecks.includes(checker),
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
    ...open.filter(({ thrown }) => thrown).map(({ checker, because }) => `${checker}: ${because}`),
  ];
  return { title: "neither passed nor failed", reason: reasons.join(" ") };
}

export const NO_FAULTS: Untested = {
  what: ["faults"],
  why: "none was injected; see --nemesis",
  isOptIn: true,
};

function listUntested({ verdicts, expectedChecks }: RunVerdict): readonly Untested[] {
  const unchecked = verdicts
    .filter(({ checker }) => expectedChecks.includes(checker))
    .flatMap(({ untested = [] }) => untested);
  const completion = findDetails(verdicts, "completed");
  if (completion === null) return unchecked;

  const hasNoFault = findDetails(verdicts, "tested")?.began === 0;
  return [...(hasNoFault ? [NO_FAULTS] : []), ...completion.untested, ...unchecked];
}

/** Lists as many of the items as fit into `columns`, at least one, and counts the others. */
export function abbreviateList(items: readonly string[], columns: number): string {
  const format = (count: number): string =>
    count === items.length
      ? formatList(items)
      : `${items.slice(0, count).join(", ")} and ${formatNumber(items.length - count)} more`;
  let count = Math.min(items.length, Math.max(1, columns));
  while (count > 1 && format(count).length > columns) count--;
  return format(count);
}

/**
 * What was not tested, by its reasons and in the order in which all output has it: first the largest gap, then
 * a situation that never came about, then what the user can switch on.
 */
export function listGaps(
  untested: readonly Untested[],
  reached: readonly (Reached | null)[] = [],
): readonly Untested[] {
  const unreached: readonly Untested[] = reached.flatMap(listUnreached);
  const sorted = sortBy(
    [...unreached, ...untested],
    [
      ({ isLargest }) => Number(!isLargest),
      (gap) => Number(!unreached.includes(gap)),
      ({ isOptIn }) => Number(!isOptIn),
    ],
  );
  return uniqBy(sorted, ({ why }) => why).map((first) => ({
    ...first,
    what: uniq(sorted.flatMap(({ what, why }) => (why === first.why ? what : []))),
  }));
}

/**
 * Says in at most two lines what `listGaps` has listed. The second line has a reason too, unless there are several.
 */
export function abbreviateUntested(
  untested: readonly Untested[],
  columns: number,
): readonly string[] {
  const [first, ...others] = untested;
  if (first === undefined) return [];

  const explain = ({ what, why }: Untested): string =>
    `${abbreviateList(what, columns - why.length - 3)} (${why})`;
  const rest = [...new Set(others.flatMap(({ what }) => what))];
  const lines =
    others.length < 2
      ? [first, ...others].map(explain)
      : [explain(first), `also ${abbreviateList(rest, columns - "also ".length)}`];
  return lines.map((line) => truncate(line, columns));
}
