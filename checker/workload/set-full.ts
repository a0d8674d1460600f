/**
 * Checks every element over all reads of a set: whether it is stable, stale, lost, duplicated or a
 * phantom.
 */

import { formatCount, formatNumber } from "../base/text.js";
import type { Json } from "../history/event.js";
import { clientOf, endOf, type History, type Operation } from "../history/operation.js";
import { quantile, sortNumbers } from "../quantile.js";
import { RETRY_HINT } from "../sentence.js";
import type { CheckResult } from "../verdict.js";
import {
  collectElements,
  countAttemptsBefore,
  type Element,
  parseSetReads,
  type SetRead,
} from "./elements.js";
import {
  collectWitness,
  formatSample,
  listAdditions,
  listInvocations,
  locate,
  locateLongProof,
  SAMPLES_MAX,
  unknownVerdict,
  unsupportedHistory,
} from "./evidence.js";

export interface SetFullOptions {
  /**
   * Whether stale elements are errors: missed by a read after they were known, but read again
   * later. Default: true.
   */
  readonly linearizable?: boolean;
}

/** Milliseconds at the quantiles 0, 0.5, 0.95, 0.99 and 1. */
type SetLatencies = readonly [number, number, number, number, number];

interface StaleElement {
  readonly element: Json;
  /** The event from which on the element was known. */
  readonly known: number;
  /** The invocation of the last read that missed it. */
  readonly missedBy: number;
  readonly latencyMs: number;
}

export interface SetFullDetails {
  readonly attemptCount: number;
  readonly reads: number;
  readonly stableCount: number;
  readonly lostCount: number;
  /** The invocations that added the lost elements. */
  readonly lostAt: readonly number[];
  readonly lost: readonly Json[];
  readonly neverReadCount: number;
  readonly neverRead: readonly Json[];
  readonly staleCount: number;
  readonly stale: readonly Json[];
  readonly worstStale: readonly StaleElement[];
  readonly duplicatedCount: number;
  readonly duplicated: readonly Json[];
  /** Elements that were read before anyone began to add them. */
  readonly phantomCount: number;
  readonly phantoms: readonly Json[];
  readonly stableLatenciesMs: SetLatencies | null;
  readonly lostLatenciesMs: SetLatencies | null;
}

/**
 * Checks `add` (value: the element) and every ok `read` (result: a list). An element is:
 *
 * - *known* from the completion of its addition or of the first read that saw it, whichever is
 *   earlier;
 * - *stable* if the last read that saw it was invoked after the last read that missed it;
 * - *lost* if the last read that missed it was invoked after it was known and after the last read
 *   that saw it;
 * - *stale* if it is stable, but some read invoked after it was known missed it;
 * - *phantom* if a read that saw it ended before anyone began to add it;
 * - *duplicated* if a read contains it more often than it was added.
 *
 * Only a read that was invoked after the addition began can miss an element. `invalid`: some
 * element is lost, duplicated or a phantom, or with `linearizable` stale; `unknown`: no added
 * element was in the last reads. With `linearizable` this is sound for a linearizable set;
 * otherwise it assumes that no later read finds the lost elements. Complete for each element on its
 * own: contradictions between elements are not found. O(size of all reads).
 */
export const checkSetFull = (
  history: History,
  { linearizable = true }: SetFullOptions = {},
): CheckResult<SetFullDetails> => {
  const checker = "set-full";
  const elements = collectElements(history, "add", "broadcast");
  const read = parseSetReads(history, elements.idOf);
  if (!read.ok) {
    const why = `read ${JSON.stringify(read.op.result)}, expected a list`;
    return unsupportedHistory(checker, locate(history, read.op), why, detailsOf([], 0));
  }

  const timelines = buildTimelines(elements.all, read.reads);
  const details = detailsOf(timelines, read.reads.length);
  if (read.reads.length === 0) {
    return unknownVerdict(checker, "no read of the set succeeded", details);
  }

  const wrong = timelines.filter(
    ({ fate, phantom, twice }) =>
      fate === "lost" || phantom !== null || twice !== null || (linearizable && fate === "stale"),
  );
  if (wrong.length > 0) {
    const first = withFirstAbsence(wrong[0]!, read.reads);
    return {
      status: "invalid",
      checker,
      because: describeErrors(first, details, linearizable),
      witness: collectWitness([first, ...wrong].flatMap(collectProof)),
      example: listInvocations(collectProof(first)),
      wholeProof: locateLongProof(collectProof(first)),
      details,
    };
  }

  if (details.stableCount === 0) {
    return unknownVerdict(checker, "no added element was in the last reads", details);
  }
  const stale =
    details.staleCount > 0 ? `, ${formatNumber(details.staleCount)} of them after a delay` : "";
  const because = `${formatCount(details.stableCount, "element")} appeared and stayed in ${formatCount(details.reads, "read")}${stale}; none was lost or invented`;
  return { status: "valid", checker, because, witness: [], details };
};

/**
 * For a lost element, replaces the last read that lacks it by the first such read, which shows when
 * the element was lost. A fault that begins after that read is not the cause.
 */
function withFirstAbsence(timeline: ElementTimeline, reads: readonly SetRead[]): ElementTimeline {
  const { fate, known, lastPresent } = timeline;
  if (fate !== "lost") return timeline;
  const since = Math.max(known!.event, lastPresent?.op.invoked ?? -1);
  return { ...timeline, lastAbsent: reads.find(({ op }) => op.invoked > since)! };
}

/** The completion that first proves that an element is in the set. */
interface KnownSince {
  readonly event: number;
  readonly time: number;
  readonly op: Operation;
}

/** What the reads show about one element. */
interface ElementTimeline {
  readonly element: Element;
  readonly fate: "stable" | "stale" | "lost" | "never-read" | "phantom";
  readonly known: KnownSince | null;
  readonly lastPresent: SetRead | null;
  readonly lastAbsent: SetRead | null;
  /** The first read that saw the element before anybody had begun to add it. */
  readonly phantom: SetRead | null;
  /** The first read that contains it more often than it was added. */
  readonly twice: SetRead | null;
}

const NO_READ = -1;

const buildTimelines = (
  elements: readonly Element[],
  reads: readonly SetRead[],
): readonly ElementTimeline[] => {
  // These loops visit every element of every read, so they keep the positions of reads in columns.
  const lastPresent = new Int32Array(elements.length).fill(NO_READ);
  const firstSeen = new Int32Array(elements.length).fill(NO_READ);
  const phantom = new Map<number, SetRead>();
  const twice = new Map<number, SetRead>();
  // How often each element has occurred in the read that `lastPresent` names.
  const times = new Int32Array(elements.length);
  for (const [position, read] of reads.entries()) {
    const { ids, completed } = read;
    for (let i = 0; i < ids.length; i++) {
      const id = ids[i]!;
      times[id] = lastPresent[id] === position ? times[id]! + 1 : 1;
      lastPresent[id] = position;

      // If a read that completed earlier had the element, one more occurrence proves nothing new.
      const isFirst = firstSeen[id] === NO_READ || completed < reads[firstSeen[id]!]!.completed;
      if (isFirst) firstSeen[id] = position;
      else if (times[id] === 1) continue;

      const possible = countAttemptsBefore(elements[id]!, completed);
      if (possible === 0) phantom.set(id, phantom.get(id) ?? read);
      else if (times[id] > possible) twice.set(id, twice.get(id) ?? read);
    }
  }

  const lastAbsent = findLastAbsences(elements, reads);
  const readAt = (position: number): SetRead | null =>
    position === NO_READ ? null : reads[position]!;
  return elements.map((element, id) => {
    const isAdded = element.attempts.length > 0;
    const known = isAdded ? findKnownSince(element, readAt(firstSeen[id]!)) : null;
    const present = readAt(lastPresent[id]!);
    const absent = readAt(lastAbsent[id]!);
    return {
      element,
      fate: isAdded ? classifyAdded(known, present, absent) : "phantom",
      known,
      lastPresent: present,
      lastAbsent: absent,
      phantom: phantom.get(id) ?? null,
      twice: twice.get(id) ?? null,
    };
  });
};

const classifyAdded = (
  known: KnownSince | null,
  lastPresent: SetRead | null,
  lastAbsent: SetRead | null,
): ElementTimeline["fate"] => {
  const presentAt = lastPresent?.op.invoked ?? -1;
  const absentAt = lastAbsent?.op.invoked ?? -1;
  const wasMissedWhenKnown = known !== null && known.event < absentAt;
  if (presentAt > absentAt) return wasMissedWhenKnown ? "stale" : "stable";
  return wasMissedWhenKnown ? "lost" : "never-read";
};

const findKnownSince = ({ attempts }: Element, seen: SetRead | null): KnownSince | null => {
  let known: KnownSince | null =
    seen === null
      ? null
      : { event: seen.completed, time: seen.op.completedTime ?? seen.op.invokedTime, op: seen.op };
  for (const op of attempts) {
    const event = endOf(op);
    if (event < (known?.event ?? Number.POSITIVE_INFINITY)) {
      known = { event, time: op.completedTime ?? op.invokedTime, op };
    }
  }
  return known;
};

/**
 * Finds for every element the position of the last read (by invocation) that misses it. Goes
 * backwards through the reads and drops an element once a read misses it. Every element that remains
 * is in that read, so the work is bounded by the size of the reads.
 */
const findLastAbsences = (elements: readonly Element[], reads: readonly SetRead[]): Int32Array => {
  const absences = new Int32Array(elements.length).fill(NO_READ);
  const begun = elements.map(({ attempts }) => attempts[0]?.invoked ?? Number.POSITIVE_INFINITY);
  const remaining = [...elements.keys()];
  // For each element, the position of the earliest read so far that has it.
  const presentIn = new Int32Array(elements.length).fill(-1);
  for (let i = reads.length - 1; i >= 0 && remaining.length > 0; i--) {
    const { ids } = reads[i]!;
    const { invoked } = reads[i]!.op;
    for (let at = 0; at < ids.length; at++) presentIn[ids[at]!] = i;

    let kept = 0;
    for (let at = 0; at < remaining.length; at++) {
      const id = remaining[at]!;
      // This read and all earlier ones were invoked before the addition, so they cannot miss the
      // element.
      if (invoked < begun[id]!) continue;
      if (presentIn[id] === i) remaining[kept++] = id;
      else absences[id] = i;
    }
    remaining.length = kept;
  }
  return absences;
};

const describeStaleElement = ({ element, known, lastAbsent }: ElementTimeline): StaleElement => ({
  element: element.value,
  known: known?.event ?? -1,
  missedBy: lastAbsent?.op.invoked ?? -1,
  latencyMs: Math.max(0, ((lastAbsent?.op.invokedTime ?? 0) - (known?.time ?? 0)) / 1e6),
});

/** The details list this many of the elements that were stale for the longest time. */
const WORST_MAX = 8;

const detailsOf = (timelines: readonly ElementTimeline[], reads: number): SetFullDetails => {
  const withFate = (...fates: readonly ElementTimeline["fate"][]): readonly ElementTimeline[] =>
    timelines.filter(({ fate }) => fates.includes(fate));
  const list = (some: readonly ElementTimeline[]): readonly Json[] =>
    some.slice(0, SAMPLES_MAX).map(({ element }) => element.value);

  const stable = withFate("stable", "stale");
  const lost = withFate("lost");
  const stale = withFate("stale");
  const neverRead = withFate("never-read");
  const duplicated = timelines.filter(({ twice }) => twice !== null);
  const phantoms = timelines.filter(({ phantom }) => phantom !== null);

  return {
    attemptCount: timelines.filter(({ element }) => element.attempts.length > 0).length,
    reads,
    stableCount: stable.length,
    lostCount: lost.length,
    lostAt: listAdditions(lost.map(({ element }) => element)),
    lost: list(lost),
    neverReadCount: neverRead.length,
    neverRead: list(neverRead),
    staleCount: stale.length,
    stale: list(stale),
    worstStale: stale
      .map(describeStaleElement)
      .sort((a, b) => b.latencyMs - a.latencyMs)
      .slice(0, WORST_MAX),
    duplicatedCount: duplicated.length,
    duplicated: list(duplicated),
    phantomCount: phantoms.length,
    phantoms: list(phantoms),
    // Stable elements: from known to the last read that missed them. Lost elements: from known to
    // the last read that saw them.
    stableLatenciesMs: latencies(
      stable.map((one) => (one.fate === "stale" ? describeStaleElement(one).latencyMs : 0)),
    ),
    lostLatenciesMs: latencies(
      lost.map(
        ({ known, lastPresent }) => ((lastPresent?.op.invokedTime ?? 0) - (known?.time ?? 0)) / 1e6,
      ),
    ),
  };
};

const latencies = (values: readonly number[]): SetLatencies | null => {
  if (values.length === 0) return null;
  const ascending = sortNumbers(values.map((value) => Math.max(0, value)));
  const at = (q: number): number => quantile(ascending, q);
  return [at(0), at(0.5), at(0.95), at(0.99), at(1)];
};

/**
 * The operations that prove that the element was known or added, and the read that contradicts
 * them.
 */
const collectProof = ({
  element,
  known,
  lastAbsent,
  phantom,
  twice,
  fate,
}: ElementTimeline): readonly Operation[] =>
  [
    ...(fate === "lost" || fate === "stale" ? [known?.op, lastAbsent?.op] : []),
    ...(phantom === null ? [] : [phantom.op, ...element.attempts.slice(0, 1)]),
    ...(twice === null ? [] : [twice.op, ...element.attempts]),
  ].filter((op) => op !== undefined);

const describeErrors = (
  first: ElementTimeline,
  details: SetFullDetails,
  linearizable: boolean,
): string => {
  const {
    lostCount,
    lost,
    staleCount,
    stale,
    duplicatedCount,
    duplicated,
    phantomCount,
    phantoms,
  } = details;
  const describe = (count: number, what: string, sample: readonly unknown[]): readonly string[] =>
    count === 0
      ? []
      : [`${formatCount(count, "element")} ${what} (${formatSample(sample, 3, count)})`];
  const parts = [
    ...describe(lostCount, "lost", lost),
    ...(linearizable ? describe(staleCount, "stale", stale) : []),
    ...describe(duplicatedCount, "more than once in a read", duplicated),
    ...describe(phantomCount, "never added", phantoms),
  ];
  return `${parts.join("; ")}. ${describeElement(first)}`;
};

const describeElement = ({
  element,
  known,
  lastAbsent,
  phantom,
  twice,
  fate,
}: ElementTimeline): string => {
  const value = JSON.stringify(element.value);
  if (phantom !== null) {
    return `Client ${clientOf(phantom.op)} read ${value} (#${phantom.op.invoked}), which had not been added`;
  }
  if (twice !== null) {
    return `Client ${clientOf(twice.op)} read ${value} more often than it was added (#${twice.op.invoked}); ${RETRY_HINT}`;
  }

  const { op: missing } = lastAbsent!;
  const { op: earlier } = known!;
  const verb = earlier.f === "read" ? "read" : "added";
  const later = fate === "lost" ? ", nor did any later read" : "";
  return `Client ${clientOf(missing)} did not read ${value} (#${missing.invoked}) after client ${clientOf(earlier)} had ${verb} it (#${earlier.invoked})${later}`;
};
