/**
 * Says what is shown of a result, and in which order. The terminal, the pages, JUnit and GitHub decide
 * only how each section looks. Pure.
 *
 * A new fact needs one `line` here. Every medium shows a line that it does not know as a labelled text.
 */

import { formatCount, formatList } from "../../../checker/base/text.js";
import { findDetails } from "../../../checker/checks.js";
import type { RunVerdict } from "../../../checker/judge.js";
import { describeAssertions } from "../../../checker/run/assertions.js";
import { describeBlockedKeys } from "../../../checker/run/blocked-keys.js";
import type { Untested } from "../../../checker/run/completion.js";
import { describeExcuse } from "../../../checker/run/excuses.js";
import { describeGaps } from "../../../checker/run/partial-service.js";
import {
  describeLag,
  describeUnsent,
  summarizeAvailability,
} from "../../../checker/run/performance-text.js";
import type { Reached } from "../../../checker/run/situation-count.js";
import { describeReached, listSituationLines } from "../../../checker/run/situations.js";
import { describeEffects } from "../../../checker/run/tested.js";
import { type Validity } from "../../../checker/verdict.js";
import type { NextStep } from "./advice.js";
import { formatKnownList, type KnownResult, type ShownDefect, showDefects } from "./defects.js";
import { capitalize } from "./format.js";
import { accepts, describeEntry, describeWidth, selectUnaccepted } from "./known-entries.js";
import { type Diagnosed } from "./outline.js";
import type { Result, SweepFacts, SweepTable } from "./result.js";
import { type Score, type Scorecard } from "./scorecard.js";
import type { TrialTable } from "./trial-table.js";
import type { IllustratedViolation, Violation } from "./violations.js";

export type Section =
  /** Why a single history has no verdict, or one of the reasons for the recommendation of a sweep. */
  | { readonly kind: "reason"; readonly text: string }
  | { readonly kind: "defects"; readonly defects: readonly ShownDefect[] }
  | { readonly kind: "trials"; readonly table: TrialTable | null }
  | { readonly kind: "settings"; readonly table: SweepTable }
  | { readonly kind: "answers"; readonly scorecard: Scorecard; readonly verdict: Validity }
  /** What one history has shown. The table and the checks are null where they would be too much. */
  | {
      readonly kind: "findings";
      readonly table: TrialTable | null;
      readonly violations: readonly IllustratedViolation[];
      readonly checks: RunVerdict | null;
    }
  /** How often the database has been in each situation. */
  | { readonly kind: "situations"; readonly lines: readonly string[] }
  | { readonly kind: "known"; readonly known: KnownResult }
  | { readonly kind: "advice"; readonly step: NextStep }
  | {
      readonly kind: "untested";
      readonly untested: readonly Untested[];
      readonly reached: Reached | null;
    }
  /** The report or the history in a run directory. Of a sweep: the story against a setting, and its page. */
  | {
      readonly kind: "file";
      readonly label: "report" | "history" | "story" | "page";
      readonly dir: string;
    }
  /** Sentences, and lines that the user copies. Neither is ever empty. */
  | ({ readonly kind: "line" } & Labelled)
  | ({ readonly kind: "command" } & Labelled);

interface Labelled {
  readonly label: string;
  readonly texts: readonly string[];
}

/** In brief, a failure has only what leads to its cause, because its page has the rest. */
export type Detail = "brief" | "full";

/** Whether the result consists of the stories of its defects. A history from elsewhere has none. */
export const isToldByStories = (result: Result, detail: Detail): boolean =>
  detail === "brief" &&
  result.defects.length > 0 &&
  (result.reruns !== undefined || (result.status === "invalid" && result.verdict === "invalid"));

export function listSections(result: Result, detail: Detail): readonly Section[] {
  if (result.sweep) return listOfSweep(result, result.sweep);
  return isToldByStories(result, detail)
    ? [
        ...listShownDefects(result),
        ...(result.run ? [{ kind: "trials", table: result.run.table } as const] : []),
        ...listAnswers(result),
        ...listRemarks(result, detail),
        ...listNextSteps(result),
        ...listRerunCommand(result),
      ]
    : [
        ...(result.run && result.reason !== ""
          ? [{ kind: "reason", text: result.reason } as const]
          : []),
        ...listAnswers(result),
        ...(result.run
          ? listEvidenceOfRun(result, result.run, detail)
          : listEvidence(result, detail)),
        ...listMeasurements(result, detail),
        ...listRemarks(result, detail),
        ...listReasons(result, detail),
        ...listNextSteps(result),
        ...listUntested(result),
        ...listFiles(result, detail),
      ];
}

/** A text, or nothing to say. */
type Said = string | null | undefined | false;

function listLabelled(kind: "line" | "command", label: string, said: readonly Said[]): Section[] {
  const texts = said.filter((text): text is string => Boolean(text));
  return texts.length === 0 ? [] : [{ kind, label, texts }];
}

const line = (label: string, ...said: readonly Said[]) => listLabelled("line", label, said);
const command = (label: string, ...said: readonly Said[]) => listLabelled("command", label, said);

function listShownDefects({ defects, reruns, outline }: Result): readonly Section[] {
  // The trials of the run that has found a defect would read like a second count of the reruns.
  const shown = showDefects(defects, {
    describeTally: reruns && (({ name }) => name),
    areNew: (outline.known ?? []).length > 0,
  });
  return shown.length === 0 ? [] : [{ kind: "defects", defects: shown }];
}

const listOfSweep = (result: Result, { table, reasons, story }: SweepFacts): readonly Section[] => [
  { kind: "settings", table },
  ...reasons.map((text): Section => ({ kind: "reason", text })),
  ...listUntested(result),
  ...(story === null ? [] : [{ kind: "file", label: "story", dir: story } as const]),
  ...(result.dir === null ? [] : [{ kind: "file", label: "page", dir: result.dir } as const]),
  ...command("continue", result.command),
];

function listAnswers({
  outline: { scorecard, origins = {} },
  verdict,
}: Result): readonly Section[] {
  if (scorecard === undefined) return [];

  // In a pass, the detail of an expectation says that already.
  const isPlain = ({ status, isExpected }: Score): boolean =>
    status !== "invalid" || (verdict === "valid" && isExpected);
  const marked = scorecard.map((score) =>
    !isPlain(score) && Object.hasOwn(origins, score.name)
      ? { ...score, answer: `${score.answer} (${origins[score.name]})` }
      : score,
  );
  return [{ kind: "answers", scorecard: marked, verdict }];
}

/** What the clusters of a test have gone through together. */
function listEvidence(result: Result, detail: Detail): readonly Section[] {
  const { verdict, outline } = result;
  const reached = (verdict !== "invalid" && outline.reached) || null;
  const tested = [reached && describeReached(reached), outline.outcomes].filter(Boolean).join("; ");
  return [
    ...line("tested", tested),
    ...(detail === "full" ? [...listSituations(reached), ...listShownDefects(result)] : []),
  ];
}

/** What one history has. */
function listEvidenceOfRun(
  { outline }: Result,
  run: Diagnosed,
  detail: Detail,
): readonly Section[] {
  const { verdict, violations, table, config } = run;
  const { status, verdicts } = verdict;
  const { scorecard = [], expected = [], reached = null, outcomes } = outline;
  const isFull = detail === "full";
  const hasTable = isFull || status === "invalid";
  // The page of a run that kvtest has decided has its settings and its load.
  const hasPage = config !== null && !isFull && status !== "unknown";

  // The title of a pass names what was expected, and so does a scorecard that has only expected properties.
  const isExpectationPlain = status === "valid" || scorecard.every(({ isExpected }) => isExpected);
  const began = findDetails(verdicts, "tested")?.faults.filter((fault) => fault.began) ?? [];
  const opening = reached?.totals === undefined ? "" : "the nodes had ";
  const faults = [describeEffects(began), reached && opening + describeReached(reached)];
  const trials = table === null ? "" : `, in ${formatCount(table.rows.length, "trial")}`;

  const findings: Section = {
    kind: "findings",
    table: hasTable ? table : null,
    violations,
    checks: isFull ? verdict : null,
  };
  return [
    ...(isFull || status !== "valid" || violations.length > 0 ? [findings] : []),
    ...line("seen in", !hasTable && listFailedTrials(table)),
    ...line("expected", !isExpectationPlain && expected.join(", ")),
    ...line("settings", !hasPage && config?.database.description.join("; ")),
    // Beside a counterexample, the faults would only distract.
    ...line("faults", status !== "invalid" && faults.filter(Boolean).join("; ")),
    ...(isFull && status !== "invalid" ? listSituations(reached) : []),
    ...line("load", !hasPage && outcomes && outcomes + trials),
  ];
}

function listSituations(reached: Reached | null): readonly Section[] {
  const lines = listSituationLines(reached).slice(1);
  return lines.length === 0 ? [] : [{ kind: "situations", lines }];
}

const FAILED_TRIALS_MAX = 3;

/** The trials with a violation, for a verdict that is not invalid and so prints no table. */
function listFailedTrials(table: TrialTable | null): string {
  const names = (table?.rows ?? [])
    .filter(({ cells }) => cells.some(({ status }) => status === "invalid"))
    .map(({ name }) => name);
  const others = names.length - FAILED_TRIALS_MAX;
  const suffix = others > 0 ? ` and ${formatCount(others, "other trial")}` : "";
  return names.slice(0, FAILED_TRIALS_MAX).join(", ") + suffix;
}

function listMeasurements({ outline, run, verdict }: Result, detail: Detail): readonly Section[] {
  const verdicts = run?.verdict.verdicts ?? [];
  const statistics = findDetails(verdicts, "statistics");
  // The figures cover only the load, so they would contradict a hang that came after it.
  const isServing =
    verdict !== "invalid" && findDetails(verdicts, "completed")?.recovered !== false;
  // That operations were sent late matters only for limits, because a busy machine changes no other answer.
  const isLagOfUse = detail === "full" || verdicts.some(({ role }) => role === "limit");
  return [
    ...line(
      "service",
      statistics && isServing && summarizeAvailability(statistics),
      ...describeGaps(outline.serviceGaps),
    ),
    // The figures of a single run have the waits of its keys.
    ...line("blocked", !statistics && outline.blocked && describeBlockedKeys(outline.blocked)),
    ...line("assertions", describeAssertions(outline.assertions)),
    ...line("strength", outline.strength),
    ...line("actions", ...Object.values(outline.replies ?? {})),
    ...line("not sent", statistics && detail === "full" && describeUnsent(statistics)),
    ...line("warning", statistics && isLagOfUse && describeLag(statistics)),
  ];
}

/** What a reader must know, whatever the verdict is and however brief the output. */
function listRemarks(result: Result, detail: Detail): readonly Section[] {
  const { outline, logged, violations, run, reruns } = result;
  const hasProof = run !== undefined || isToldByStories(result, detail);
  const isLogQuoted = hasProof && violations.some(quotesLog);
  return [
    ...(reruns?.comparison ? line(reruns.comparison.state, reruns.comparison.tally) : []),
    ...(run ? listKnownOfRun(run) : []),
    ...line("known", formatList(reruns?.accepted ?? [])),
    ...(outline.known ?? []).flatMap((known): Section[] => [
      { kind: "known", known },
      ...line("too wide", describeWidth(known)),
      ...command("keep it", known.keep),
    ]),
    ...line("left out", reruns?.leftOut),
    ...line("earlier", reruns?.earlierBaseline),
    ...line("logs", ...(isLogQuoted ? [] : logged)),
    ...line("excused", ...(outline.excuses ?? []).map(describeExcuse)),
    ...line("note", ...(outline.notes ?? [])),
  ];
}

/** Says which violations of a run its suite has accepted, and which are new. */
function listKnownOfRun({ config, violations }: Diagnosed): readonly Section[] {
  const known = config?.known;
  if (known === undefined) return [];

  const judged = violations.flatMap(({ violation, observed }) => {
    if (observed === undefined) return [];
    const { observations } = observed;
    const isNew = selectUnaccepted(known, observations).length > 0;
    const entry = isNew ? undefined : known.find((one) => accepts(one, observations[0]!));
    return { title: capitalize(violation.title), entry };
  });
  return [
    ...line(
      "new",
      ...judged.map(({ title, entry }) => !entry && `${title}. The suite does not accept that.`),
    ),
    ...line(
      "known",
      ...judged.map(
        ({ title, entry }) => entry && `${title}. The suite accepts ${describeEntry(entry)}.`,
      ),
    ),
  ];
}

/** Whether the story of this violation quotes the failure that a node has logged. */
const quotesLog = ({ checker }: Violation): boolean => checker === "logs" || checker === "survived";

/** Why a test has its outcome. */
function listReasons(
  { test, reason, status, verdict, defects }: Result,
  detail: Detail,
): readonly Section[] {
  if (test === undefined) return [];

  const hasStories = status === "invalid" && verdict === "invalid" && defects.length > 0;
  const why = reason || (detail === "full" && !hasStories ? test.because : "");
  return [...line("why", ...why.split("\n")), ...line("flaky", test.flaky)];
}

function listNextSteps({ advice, test, reruns, outline, defects }: Result): readonly Section[] {
  const { known = [] } = outline;
  const accepting = test?.canAccept && formatKnownList(known, defects);
  const narrowing = known.some(({ narrower }) => narrower) && formatKnownList(known, []);
  const whatNow: readonly Section[] =
    advice && "step" in advice ? [{ kind: "advice", ...advice }] : line("what now", advice?.text);
  return [
    ...command("to accept", accepting),
    ...command("to narrow", !accepting && narrowing),
    ...whatNow,
    ...command("or try", reruns?.other),
    ...command("keep it", reruns?.keep),
  ];
}

/** Each story has its own command. That of the defect which was rerun is missing if it has not shown. */
const listRerunCommand = ({ reruns, command: own }: Result): readonly Section[] =>
  reruns ? command("again", own) : [];

function listUntested({
  outline: { untested, reached = null },
  verdict,
}: Result): readonly Section[] {
  // Only a pass has tried to reach every situation.
  return untested
    ? [{ kind: "untested", untested, reached: verdict === "valid" ? reached : null }]
    : [];
}

function listFiles(result: Result, detail: Detail): readonly Section[] {
  const { dir, run, status, defects, command: own } = result;
  const hasHistory = run !== undefined && detail === "full";
  const labels = hasHistory ? (["report", "history"] as const) : (["report"] as const);
  const files = dir === null ? [] : labels.map((label): Section => ({ kind: "file", label, dir }));
  if (own === null || (run && status === "valid" && detail === "brief")) return files;

  // The findings of a run do not have the commands of their defects.
  const further = run ? defects.map((defect) => defect.command).filter((one) => one !== own) : [];
  return [...files, ...command("reproduce", own, ...further)];
}
