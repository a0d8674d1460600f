/**
 * Defects: the failures of a store that have one signature and one trigger. The terminal, the pages, `--json` and the
 * library all show the same list of them. Pure.
 */

import { uniqBy } from "es-toolkit";
import { formatCount, formatNumber } from "../../../checker/base/text.js";
import { quoteArgument } from "../../core/quote-argument.js";
import type { RerunCommand, RunConfig } from "../../core/test-spec.js";
import { describeTrait, type KnownDefect } from "../../core/traits.js";
import { capitalize, escapeInvisible } from "./format.js";
import { addEntries, formatEntries, nameEntry } from "./known-entries.js";
import type { Observation } from "./observations.js";
import { MISSED_LIMIT } from "./signature.js";
import { formatStory, type StoryText, tellStory } from "./story-text.js";
import { countTabulated } from "./trial-table.js";
import type { Diagnosis, IllustratedViolation, Violation } from "./violations.js";

/** The failures of a store that have one signature and one trigger. One bug may show as several defects. */
export interface Defect {
  /** Its signature, such as `lost-writes`, `wrong-answers`, `hang` or `crash-3fa2c1`. */
  readonly name: string;
  /** In everyday words, such as `acknowledged writes were lost`. */
  readonly title: string;
  /** The number of trials in which it showed. A failure outside of any trial counts as one. */
  readonly count: number;
  /** The number of all trials, or 0 if it showed only in clusters that had none. Neither this nor `count` includes reruns. */
  readonly trials: number;
  /** What its failures have in common. Absent unless a search has found that. */
  readonly trigger?: Trigger;
  /** The triggers of the other defects with its name, none of which its failures had. */
  readonly without?: readonly string[];
  /** If it has no trigger of its own: that of a known defect, which all its failures had. It may be another symptom of that bug. */
  readonly sharedTrigger?: string;
  /** If a known defect has its name: a sentence on how it differs from that one. */
  readonly novelty?: string;
  /** In a suite: the entries under `known` that would accept what it has shown. */
  readonly entries?: readonly KnownDefect[];
  /** Its shortest story, as lines for people. */
  readonly story: readonly string[];
  /** The same story, as data. */
  readonly text: StoryText;
  /** The run directory whose report tells that story, or null if that was not kept. */
  readonly dir: string | null;
  /** The command line that reruns it. After a change of the store, it says whether that is a fix. */
  readonly command: string;
  /** The parts of that line, or null if it repeats a whole run or search, as for a simulation. */
  readonly rerun: RerunCommand | null;
  /** How often reruns have shown it, or null if that has not been measured. */
  readonly baseline: Baseline | null;
}

/** In how many of some trials a defect has shown. */
export interface TrialCount {
  /** The number of those in which it has. */
  readonly count: number;
  /** The number of all of them. */
  readonly trials: number;
}

/** A trait with which a defect has shown far more often than without. It was counted, and need not be the cause. */
export interface Trigger {
  /** Such as `restart`, `competing-clients` or the name of an action. */
  readonly trait: string;
  /** The trials on clusters that had had the trait. */
  readonly with: TrialCount;
  /** The other trials. Neither count has those with the traits in `without` of the defect. */
  readonly without: TrialCount;
}

/** A defect that the suite accepts, and in how many of the trials that had its trigger it has shown. */
export interface KnownResult extends KnownDefect, TrialCount {
  /** The run directory of one of its failures, or null if it has not shown or none was kept. */
  readonly dir: string | null;
  /** The command line that keeps the walk of that failure for every gate. Absent if the suite has one. */
  readonly keep?: string;
  /** If the entry leaves open what could tell another bug from it: the entry that accepts only what has shown. */
  readonly narrower?: KnownDefect;
}

/** How often a defect shows before a change, and what it takes to confirm its fix. */
export interface Baseline {
  /** The number of reruns that showed it. */
  readonly hits: number;
  /** The number of all reruns that were counted. */
  readonly reruns: number;
  /** Whether the measurement is finished. If not, more of it would make a confirmation shorter. */
  readonly isComplete: boolean;
  /** So many reruns must pass to confirm a fix. */
  readonly passes: number;
  /** How long they take, in ms, at the pace of the measured ones. */
  readonly confirmMs: number;
}

/** One kind of violation that a run has shown, as plain data. */
export interface Failure {
  readonly violation: Violation;
  /** Its signature, and those of the symptoms that follow from it. */
  readonly signatures: readonly string[];
  /** As in `IllustratedViolation`. */
  readonly trials: readonly number[];
  /** The ids of the faults in those steps of its story that have a part of the proof, or else of the last. */
  readonly proofFaults: readonly string[];
  readonly text: StoryText;
  /** What its cluster had gone through when it first showed. This and the rest need a history of kvtest. */
  readonly traits?: readonly string[];
  /** As in `Observed`. */
  readonly observations?: readonly Observation[];
  readonly seenMs?: number;
}

export function summarizeFailure(found: IllustratedViolation): Failure {
  const { violation, signatures = [violation.signature], trials = [], story, observed } = found;
  const steps = (story?.steps ?? []).map(({ faults, events }) => ({
    ids: faults.flatMap((phrase) => (typeof phrase === "string" ? [] : phrase.id)),
    hasProof: events.some(({ kind }) => kind === "proof"),
  }));
  // A crash or a hang has no operations as its proof, and its story ends with it.
  const ofProof = steps.filter(({ hasProof }) => hasProof).flatMap(({ ids }) => ids);
  const ofEnd = steps.findLast(({ ids }) => ids.length > 0)?.ids ?? [];
  const proofFaults = ofProof.length > 0 ? ofProof : ofEnd;
  return {
    violation,
    signatures,
    trials,
    proofFaults,
    text: tellStory(found),
    traits: observed?.observations[0]!.traits,
    ...observed,
  };
}

/** Of the failures of one run, the most harmful one of each signature. */
export const listDistinct = <T extends { readonly violation: Violation }>(
  failures: readonly T[],
): readonly T[] => uniqBy([...failures], ({ violation }) => violation.signature);

/** The number of trials in which these failures of one run have shown. Default: whatever their signature. */
export function countTrials(
  failures: readonly Pick<IllustratedViolation, "violation" | "trials">[],
  signature?: string,
): number {
  const own = failures.filter(
    ({ violation }) => signature === undefined || violation.signature === signature,
  );
  const positions = new Set(own.flatMap(({ trials = [] }) => trials));
  return own.length === 0 ? 0 : Math.max(1, positions.size);
}

/** What the defects of a single run follow from. */
interface DiagnosedRun extends Diagnosis {
  readonly dir: string | null;
  readonly config: Pick<RunConfig, "command" | "rerun">;
}

/** Lists the defects of a single run, the most harmful first. */
export function listDefects(run: DiagnosedRun, columns?: number): readonly Defect[] {
  const { dir, config, violations, table } = run;
  return listDistinct(violations).map((found, place) => {
    const { signature: name, title } = found.violation;
    const shown = { title, text: tellStory(found), dir };
    const counts = { count: countTrials(violations, name), trials: countTabulated(table) };
    return createDefect({ name, ...shown, ...counts, run: config, place }, columns);
  });
}

/** All that is known about a defect. */
interface DefectFacts
  extends Pick<
    Defect,
    | "name"
    | "title"
    | "text"
    | "dir"
    | "count"
    | "trials"
    | "trigger"
    | "without"
    | "sharedTrigger"
    | "novelty"
    | "entries"
  > {
  /** The run whose trials its line repeats. */
  readonly run: Pick<RunConfig, "command" | "rerun">;
  /** Its position among the defects of that run. */
  readonly place: number;
  /** Default: it has none. */
  readonly baseline?: Baseline | null;
}

/** The only constructor of a defect. Its story gets lines of at most `columns` characters. */
export function createDefect(
  { run, place, baseline = null, ...facts }: DefectFacts,
  columns?: number,
): Defect {
  const { name, text } = facts;
  // `--like RUN` means the first defect of the run, and `--like RUN/NAME` any other. No rerun shows a missed limit.
  let rerun = run.rerun ?? null;
  if (rerun !== null && place > 0) {
    rerun = name === MISSED_LIMIT ? null : { ...rerun, like: `${rerun.like}/${name}` };
  }
  const command = rerun === null ? run.command : formatRerun(rerun, findRerunTime(name, baseline));
  return { ...facts, story: formatStory(text, columns), command, rerun, baseline };
}

function formatRerun({ start, like }: RerunCommand, forMs: number): string {
  const minutes = Math.ceil(forMs / 60_000);
  const time = 60_000 * minutes > RERUN_TIME_MS ? ` --for ${minutes}m` : "";
  return `${start}${time} --like ${quoteArgument(like)}`;
}

/** A defect's letter in a list: A, B, and so on. Beyond Z it is a number. */
export const labelDefect = (place: number): string =>
  place < 26 ? String.fromCodePoint("A".codePointAt(0)! + place) : String(place + 1);

const describeShare = ({ count, trials }: TrialCount): string =>
  `${formatNumber(count)} of ${formatCount(trials, "trial")}`;

/** Such as `lost-writes, in 7 of 61 trials`, or `lost-writes, in 7 of 9 trials with a restart, and 0 of 52 without`. */
export function describeCount(
  defect: Pick<Defect, "name" | "count" | "trials" | "trigger" | "without" | "sharedTrigger">,
): string {
  const { name, count, trials, trigger, without = [], sharedTrigger } = defect;
  const lacking = without.map(describeTrait).join(" or ");
  if (trigger !== undefined) {
    const others = `${formatNumber(trigger.without.count)} of ${formatNumber(trigger.without.trials)}`;
    return `${name}, in ${describeShare(trigger.with)} with ${describeTrait(trigger.trait)}, and ${others} without${lacking && `, none with ${lacking}`}`;
  }
  if (count === 0) return `${name}, only in reruns`;
  if (trials < count) return `${name}, outside of the trials`;
  const shared =
    sharedTrigger && `; only with ${describeTrait(sharedTrigger)}, like a known defect`;
  return `${name}, in ${describeShare(defect)}${lacking && ` without ${lacking}`}${shared ?? ""}`;
}

const describeWith = (trigger: string | undefined): string =>
  trigger === undefined ? "" : ` with ${describeTrait(trigger)}`;

/** Tells a defect from the others with its signature, as in `lost-writes with a restart`. */
export const nameDefect = (name: string, trigger: string | undefined): string =>
  name + describeWith(trigger);

/** Such as `wrong-answers (stale read), in 11 of 14 trials with a restart (issue 12)`. */
export function describeKnown(known: KnownResult): string {
  const { trigger, note, count, trials } = known;
  const defect = nameEntry(known);
  const remark = note === undefined ? "" : ` (${note})`;
  if (trials < count) return `${nameDefect(defect, trigger)}, outside of the trials${remark}`;
  if (trials === 0) {
    return `${defect}${remark} could not show, because there was no trial${describeWith(trigger)}`;
  }

  const counted = `${defect}, in ${describeShare(known)}${describeWith(trigger)}${remark}`;
  return count > 0 ? counted : `${counted}. If it is fixed, remove it from known`;
}

/**
 * The line of YAML with all that a test is to accept: its known defects, each narrowed to what it has
 * shown, and these new ones. A known defect gets no reruns, so what only those have shown needs no entry.
 */
export function formatKnownList(
  known: readonly (KnownDefect & Pick<KnownResult, "narrower">)[],
  defects: readonly Defect[],
): string {
  const narrowed = known.map((entry) => entry.narrower ?? entry);
  const added = defects.filter(({ count }) => count > 0).flatMap(({ entries = [] }) => entries);
  return formatEntries(addEntries(narrowed, added));
}

/** Nobody waits longer for a confirmation. */
export const SHORT_CONFIRMATION_MS = 15 * 60_000;

/** Such as `It shows in 9 of 20 reruns. 31 passes will confirm a fix, in about 25 s.` */
export function describeBaseline(baseline: Baseline): string {
  const { hits, reruns, isComplete, passes, confirmMs } = baseline;
  const seconds = Math.max(1, Math.round(confirmMs / 1000));
  const time = seconds < 100 ? `${seconds} s` : `${formatNumber(Math.round(seconds / 60))} min`;
  const frequency = `It shows in ${hits} of ${formatCount(reruns, "rerun")}`;
  const confirmation = `${formatNumber(passes)} passes will confirm a fix, in about ${time}`;
  if (isComplete) return `${frequency}. ${confirmation}.`;

  // Each further hit shortens the confirmation a lot, so a long one would only mislead.
  return confirmMs > SHORT_CONFIRMATION_MS
    ? `${frequency} so far. To measure more, run the line that reproduces it.`
    : `${frequency} so far. With so few, ${confirmation}.`;
}

/** A defect with all that is said about it. A medium only arranges these texts. */
export interface ShownDefect extends Defect {
  /** Its letter in the list. */
  readonly label: string;
  /** Whether it is called new, because its suite has known defects. */
  readonly isNew: boolean;
  /** Its title, as the beginning of a sentence. */
  readonly heading: string;
  /** Its name, with its count if that says anything. */
  readonly tally: string;
  /** Sentences on how it differs from a known defect, and how often reruns have shown it. It may have none. */
  readonly measured: readonly string[];
}

interface Showing {
  /** Default: `describeCount`. */
  readonly describeTally?: (defect: Defect) => string;
  /** Whether their suite has known defects, from which a reader must tell them. Default: no. */
  readonly areNew?: boolean;
}

export const showDefects = (
  defects: readonly Defect[],
  { describeTally = describeCount, areNew = false }: Showing = {},
): readonly ShownDefect[] =>
  defects.map((defect, place) => ({
    ...defect,
    label: labelDefect(place),
    isNew: areNew,
    heading: areNew ? `New: ${defect.title}` : capitalize(defect.title),
    tally: describeTally(defect),
    measured: [defect.novelty, defect.baseline && describeBaseline(defect.baseline)].filter(
      (sentence) => typeof sentence === "string",
    ),
  }));

/** All defects in full, as lines. */
export const describeDefects = (defects: readonly ShownDefect[]): readonly string[] =>
  defects.flatMap(({ label, heading, tally, story, measured, command }) => [
    `${label}. ${escapeInvisible(heading)} (${tally})`,
    ...[...story, ...measured, `reproduce: ${command}`].map((line) => line && `   ${line}`),
    "",
  ]);

/** A violation that a test of a suite has found. */
export interface SuiteViolation extends Violation {
  /** The run directory whose history has its operations, or null if that was not kept. */
  readonly dir: string | null;
}

/** For how long `kvtest run --like` makes reruns by default. */
export const RERUN_TIME_MS = 60_000;

/** Each rerun that shows one of these defects waits for a limit of up to a minute, and a baseline needs several. */
const SLOW_SIGNATURES = ["hang", "diverged-replicas"];
const SLOW_BASELINE_MS = 5 * 60_000;

/** The time that the reruns of a defect need for a baseline or a confirmation, as far as that is known. */
function findRerunTime(signature: string, baseline: Baseline | null): number {
  const { confirmMs = 0, isComplete = false } = baseline ?? {};
  if (confirmMs > SHORT_CONFIRMATION_MS && !isComplete) return SLOW_BASELINE_MS;

  // The estimate is a mean, and a busy machine takes longer.
  const isSlow = SLOW_SIGNATURES.includes(signature) && !isComplete;
  return Math.max(2 * confirmMs, isSlow ? SLOW_BASELINE_MS : 0);
}
