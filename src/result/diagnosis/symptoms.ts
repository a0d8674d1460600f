/**
 * Groups the findings of the checkers by kind, and adds the reads that missed a write and the lost
 * writes. Those may be too many for a verdict, so they are looked up in the history.
 *
 * A symptom is one kind of violation, and its pattern is the name of that kind. A miss is a read
 * that missed a write. A scene says when and where an occurrence happened, so that faults can be
 * matched with it.
 */

import { uniqBy } from "es-toolkit";
import { isArray, isObject, sameJson } from "../../../checker/base/json.js";
import { addTo } from "../../../checker/base/lists.js";
import { type CheckerName, isAmong } from "../../../checker/checker-names.js";
import { hasCheckedRegisters } from "../../../checker/checks.js";
import {
  describeExcerpt,
  type Finding,
  type Frequency,
  locate,
  locateInOneTrial,
  locateInTrial,
  type Picture,
  type Scene,
} from "../../../checker/finding.js";
import {
  endOf,
  findAnsweringNode,
  findOperation,
  type History,
  listOperationsAt,
  type Operation,
} from "../../../checker/history/operation.js";
import { isEvidence, type RunVerdict } from "../../../checker/judge.js";
import type { ShownOperation } from "../../../checker/linearizability/details.js";
import { valueWritten } from "../../../checker/model/register.js";
import type { Pattern } from "../../../checker/pattern.js";
import { parseDump } from "../../../checker/run/rounds.js";
import { type RecordedTrial, readRunRecord } from "../../../checker/run/run-record.js";
import { finishSentence, type Sentence } from "../../../checker/sentence.js";
import { describeMiss, findMisses, type Miss } from "../../../checker/staleness/misses.js";
import type { CheckResult } from "../../../checker/verdict.js";
import { completionOf } from "../../../checker/workload/evidence.js";
import { WORKLOAD_CHECKERS } from "../../../checker/workload/workload.js";
import type { Recording } from "./causes.js";
import { findCrowdedOut } from "./crowded-out.js";
import { toShownOperation } from "./format.js";
import { listImpossibleReads } from "./impossible-reads.js";
import { findPattern } from "./patterns.js";
import type { RecordedFault } from "./spans.js";
import { separateLoss } from "./workload-losses.js";

/** One kind of violation, as often as it occurred. */
export interface Symptom extends Frequency, Pick<Finding, "variant"> {
  readonly checker: CheckerName;
  readonly pattern: Pattern;
  /** Whether the test requires the property that this symptom violates. */
  readonly isRequired: boolean;
  /** The places where it occurred. There is at least one. */
  readonly occurrences: readonly Occurrence[];
}

/** One place in the history at which a symptom shows. */
export interface Occurrence extends Scene {
  readonly key: string | null;
  /** The write that is gone, if it is known. */
  readonly lost?: Operation;
  /** How many cases this occurrence stands for, such as the reads that missed the same write. */
  readonly count: number;
  /** The read and the write, if a read missed a write. */
  readonly miss?: Miss;
  /** Builds the text and the picture, which only the occurrence that is shown needs. */
  readonly show: () => Example;
}

/** An occurrence as the reader sees it. */
export interface Example extends Pick<Finding, "what" | "why" | "span"> {
  readonly operations: readonly number[];
  readonly time: number;
  readonly picture: Picture;
}

/** All that a diagnosis can draw on: the recording, and what the checkers made of it. */
export interface Evidence extends Recording {
  readonly verdict: RunVerdict;
}

type Judged = Pick<Evidence, "history" | "verdict">;

/**
 * Lists the symptoms of a run. Every refuted expectation has one. Stale reads, lost writes and
 * diverged replicas are listed even if the test allows them.
 */
export function listSymptoms(evidence: Judged): readonly Symptom[] {
  const { history, verdict } = evidence;
  const refuted = verdict.verdicts.filter(({ status }) => status === "invalid");
  const isRefuted = (checker: CheckerName): boolean =>
    refuted.some((check) => check.checker === checker);
  const isRequired = (checker: CheckerName): boolean =>
    isRefuted(checker) && verdict.expectedChecks.includes(checker);

  // Find the reads that missed a write. Another model than that of registers may allow them.
  const isOfRegisters = hasCheckedRegisters(verdict.verdicts);
  const hasMisses =
    isOfRegisters === null ? isRefuted("fresh") : isOfRegisters && isRefuted("linearizable");
  const misses = hasMisses ? findMisses(history) : [];
  const readChecker = (["linearizable", "fresh"] as const).find(isRequired);
  const groupMisses = (f: string, pattern: Pattern, unit: string): Candidate => ({
    checker: readChecker ?? "fresh",
    pattern,
    isComplete: true,
    unit,
    occurrences: misses.filter(({ read }) => read.f === f).map(locateMiss),
  });

  // A lost write violates linearizability only if a read has missed that write.
  const losses = listLosses(misses, evidence);
  const lossChecker = losses.some(({ wasMissed }) => wasMissed) ? readChecker : undefined;
  const candidates: Candidate[] = [
    {
      checker: lossChecker ?? "durable",
      pattern: "lost write",
      isComplete: losses.length === verdict.lostWrites?.count,
      unit: "write",
      occurrences: losses,
    },
    groupMisses("cas", "stale cas", "update"),
    groupMisses("read", "stale read", "read"),
  ];

  for (const { checker, findings = [], isCustom } of refuted) {
    if (isCustom || !(isRequired(checker) || checker === "converges")) continue;
    const own = isOfRegisters ? leaveOutMisses(findings, misses) : findings;
    candidates.push(...groupByPattern(checker, own, history));
  }

  // The checker explains only its first few keys, which one frequent defect may all have taken.
  if (mayCrowdOut(evidence)) {
    const further = uniqBy(
      [...listImpossibleReads(history), ...findCrowdedOut(history).findings],
      ({ pattern, operations = [] }) =>
        `${pattern} ${findOperation(history, operations[0] ?? null)?.key}`,
    );
    for (const one of groupByPattern("linearizable", leaveOutMisses(further, misses), history)) {
      const listed = candidates.findIndex(({ pattern }) => pattern === one.pattern);
      if (listed === -1) candidates.push(one);
      else candidates[listed] = addKeys(candidates[listed]!, one);
    }
  }

  const symptoms = candidates.flatMap((candidate) =>
    separateUnproven({ ...candidate, isRequired: isRequired(candidate.checker) }, verdict),
  );

  // A refuted expectation that none of these explains is described in the words of its checker.
  const isExplained = (checker: CheckerName): boolean =>
    symptoms.some(
      (symptom) =>
        symptom.isRequired &&
        (symptom.checker === checker || (symptom.checker === readChecker && checker === "fresh")),
    );
  const others = refuted.filter(({ checker }) => isRequired(checker) && !isExplained(checker));
  const described = others.flatMap((check) =>
    groupByPattern(
      check.checker,
      separateLoss(describeVerdict(check, history), check, history),
      history,
    ),
  );
  return [...symptoms, ...described.map((candidate) => ({ ...candidate, isRequired: true }))];
}

const mayCrowdOut = ({ history, verdict: { verdicts, expectedChecks } }: Judged): boolean =>
  history.run !== undefined &&
  hasCheckedRegisters(verdicts) === true &&
  expectedChecks.includes("linearizable") &&
  verdicts.some(({ checker, status }) => checker === "linearizable" && status === "invalid");

/** The number of keys that were too hard to search for further symptoms than those of `listSymptoms`. */
export const countOpenKeys = (evidence: Judged): number =>
  mayCrowdOut(evidence) ? findCrowdedOut(evidence.history).openKeys : 0;

/**
 * If only the beginning of the history proves the violation, the later occurrences are no defects:
 * a wipe may have caused them. Symptoms without occurrences are dropped.
 */
function separateUnproven(symptom: Symptom, { verdicts }: RunVerdict): readonly Symptom[] {
  const { provenBefore = Infinity } =
    verdicts.find(({ checker }) => checker === symptom.checker) ?? {};
  const proven = symptom.occurrences.filter(({ to }) => to <= provenBefore);
  const later = symptom.occurrences.filter(({ to }) => to > provenBefore);
  return [
    { ...symptom, occurrences: proven },
    { ...symptom, occurrences: later, isRequired: false },
  ].filter(({ occurrences }) => occurrences.length > 0);
}

/** A symptom before it is known whether the test forbids it. */
type Candidate = Omit<Symptom, "isRequired">;

/** Adds the occurrences on further keys. One of them may have come before the trigger of a known defect. */
function addKeys(listed: Candidate, { occurrences }: Candidate): Candidate {
  const keys = new Set(listed.occurrences.map(({ key }) => key));
  const added = occurrences.filter(({ key }) => !keys.has(key));
  return { ...listed, occurrences: [...listed.occurrences, ...added] };
}

function groupByPattern(
  checker: CheckerName,
  findings: readonly Finding[],
  history: History,
): readonly Candidate[] {
  const groups = new Map<string, Finding[]>();
  for (const finding of findings) addTo(groups, `${finding.pattern}: ${finding.variant}`, finding);
  return [...groups.values()].map((group) => ({
    ...group[0]!.frequency,
    checker,
    pattern: group[0]!.pattern,
    variant: group[0]!.variant,
    occurrences: group.map((finding) => toOccurrence(finding, history)),
  }));
}

/** Fills in what a finding leaves to its operations. */
function toOccurrence(finding: Finding, history: History): Occurrence {
  const { operations = [], picture } = finding;
  const shown =
    picture?.kind === "intervals"
      ? picture.operations
      : operations.flatMap((event) => findOperation(history, event) ?? []).map(toShownOperation);
  const keys = new Set(shown.map(({ key }) => key));
  const [commonKey = null] = keys.size === 1 ? keys : [];

  const { key = commonKey, scene = locate(shown), what, why, span } = finding;
  const drawn = drawOperations(what, shown);
  const time = finding.time ?? drawn.time;
  const example = { what, why, span, operations, time, picture: picture ?? drawn.picture };
  return { ...scene, key, count: 1, show: () => example };
}

const drawOperations = (what: Sentence, operations: readonly ShownOperation[]): Example => ({
  what,
  operations: operations.map(({ invoked }) => invoked),
  time: Math.max(0, ...operations.map(({ start }) => start)),
  picture: { kind: "intervals", operations },
});

/* Reads of registers that missed a write, and lost writes */

/**
 * Leaves out the findings that only say that a read of a key with misses was stale. On other keys
 * a read is not called stale, because the count of stale reads does not include it.
 */
function leaveOutMisses(findings: readonly Finding[], misses: readonly Miss[]): readonly Finding[] {
  const missed = new Set(misses.map(({ read }) => read.key));
  return findings.flatMap((finding): Finding | [] => {
    if (finding.pattern !== "stale read" && finding.pattern !== "stale cas") return finding;
    return missed.has(finding.key ?? null) ? [] : { ...finding, pattern: "no order" };
  });
}

/** The scene of a stale read. It begins when the node that was read was last seen to be right. */
function locateMiss(miss: Miss): Occurrence {
  const { source, write, read, reads, lastRight } = miss;
  const operations = [source ?? [], write, read].flat();
  const rightAt = lastRight.get(findAnsweringNode(read));

  return {
    ...locate([write, read]),
    from: rightAt ?? completionOf(write),
    key: read.key,
    count: reads,
    miss,
    show: () => ({
      ...drawOperations(describeMiss(miss), operations.map(toShownOperation)),
      span: { from: completionOf(write), to: completionOf(read) },
    }),
  };
}

const STAYED_LOST = "The last reads after the trial found neither that write nor a later one.";

/** The scene of a lost write that a read missed. It begins when a node last returned the write. */
function locateLoss(miss: Miss): Occurrence {
  const occurrence = locateMiss(miss);
  return {
    ...occurrence,
    from: Math.max(completionOf(miss.write), ...miss.lastRight.values()),
    lost: miss.write,
    count: 1,
    show: () => ({
      ...occurrence.show(),
      why: [STAYED_LOST],
    }),
  };
}

interface Loss extends Occurrence {
  /** Whether a read of a client has missed the write. */
  readonly wasMissed: boolean;
}

/**
 * The writes that were missing when the keys were read back. Each loss is shown with a read that
 * missed the write.
 */
function listLosses(misses: readonly Miss[], { history, verdict }: Judged): readonly Loss[] {
  const byKey = new Map<string | null, Miss[]>();
  for (const miss of misses) addTo(byKey, miss.read.key, miss);

  const { invoked: writes = [], foundAt = [] } = verdict.lostWrites ?? {};
  const { waits = [] } = readRunRecord(history) ?? {};
  return foundAt.flatMap((to, i): Loss | [] => {
    const invoked = writes[i]!;
    const write = findOperation(history, invoked);
    if (write === null) return [];

    // A read that missed a later write shows this loss only if its value is older than both.
    const miss = byKey
      .get(write.key)
      ?.find(
        ({ fate, source, read, write: missed }) =>
          fate === "missing" &&
          read.invoked > endOf(write) &&
          (missed.invoked === invoked || source === null || endOf(source) < invoked),
      );

    // If an earlier comparison still found the write at some node, that read was only stale.
    const comparedAt = waits.findLast(({ index }) => index < to)?.index ?? -1;
    if (miss && !isInDump(write, { from: miss.read.invoked, to: comparedAt }, history)) {
      return { ...locateLoss({ ...miss, write }), wasMissed: true };
    }

    const show = (): Example => showLoss(write, to, history);
    const wasMissed = miss !== undefined;
    return { from: invoked, to, at: to, count: 1, key: write.key, lost: write, show, wasMissed };
  });
}

/** Whether a dump between these two events has the value of the write. */
function isInDump(
  write: Operation,
  { from, to }: Pick<Occurrence, "from" | "to">,
  { dumps = [] }: History,
): boolean {
  const hasValue = ({ result }: Operation): boolean => {
    const held = isObject(result) ? (result[write.key!] ?? []) : [];
    return isArray(held) && held.some((value) => sameJson(value, valueWritten(write)));
  };
  return (
    from < to && dumps.some((dump) => from < dump.invoked && dump.invoked < to && hasValue(dump))
  );
}

/** Shows a lost write with what was found in its place by the read-back that ended at `to`. */
function showLoss(write: Operation, to: number, history: History): Example {
  const readBack = findReadBack(write, to, history);
  const value = readBack.result;
  const ofKey = history.operations.filter(({ key, invoked }) => key === write.key && invoked < to);
  const source = ofKey.findLast(
    (op) => op.f !== "read" && op.type === "ok" && sameJson(valueWritten(op), value),
  );

  // A request of a client is preferred, because the report has its messages.
  const clientRead = ofKey.findLast(
    (op) =>
      op.f === "read" &&
      op.type === "ok" &&
      op.invoked > endOf(write) &&
      sameJson(op.result, value),
  );
  const read = clientRead ?? readBack;
  const isReadBack = clientRead === undefined || undefined;

  const writes = [source ?? [], write].flat().map(toShownOperation);
  const what = describeMiss({ read, write }, isReadBack && "The final check");
  return {
    ...drawOperations(what, [...writes, { ...toShownOperation(read), isReadBack }]),
    why: [STAYED_LOST],
    span: { from: completionOf(write), to: completionOf(read) },
  };
}

/** One of the states that prove the loss of a write, in the form of a read of its key. */
function findReadBack(write: Operation, to: number, history: History): Operation {
  const key = write.key!;
  const wait = readRunRecord(history)?.waits.find(({ index }) => index === to);
  const from = Math.max(endOf(write), wait?.from ?? -1);
  const dumps = history
    .dumps!.filter(({ invoked }) => from < invoked && invoked < to)
    .flatMap((op) => parseDump(op) ?? []);
  const latest = [...new Map(dumps.map((dump) => [dump.node, dump])).values()];

  // A node without the key may not be one of those that should hold it.
  const { op, state } = latest.find((dump) => dump.state.has(key)) ?? latest[0]!;
  return { ...op, f: "read", key, result: state.get(key)?.values[0] ?? null };
}

/* Verdicts without findings */

/** At most this many operations illustrate a verdict. A proof is always drawn whole. */
const SHOWN_MAX = 8;

/** The finding that a verdict is by itself: its sentence, and the operations that it is about. */
function describeVerdict(verdict: CheckResult, history: History): Finding {
  const { checker, because, role, witness, example = witness, wholeProof } = verdict;

  // The operations of other checkers only illustrate a figure or a state, and point to no fault.
  const isProof = isAmong(checker, WORKLOAD_CHECKERS);
  const witnesses = listOperationsAt(history, isEvidence(verdict) ? [] : example);
  const shown = isProof ? witnesses : witnesses.slice(0, SHOWN_MAX);

  // Without a proof in one trial, the scene is the trial in which the property broke.
  const broken = readRunRecord(history)?.trials[verdict.heldForTrials ?? -1];
  const at = broken === undefined ? null : Math.min(broken.to, history.events) - 1;
  const unnamed: Pattern =
    role === "limit" ? `the limit "${checker}" was missed` : `the check "${checker}" failed`;
  return {
    pattern: verdict.pattern ?? findPattern(checker) ?? unnamed,
    what: finishSentence([because]),
    why: wholeProof && [describeExcerpt(wholeProof)],
    operations: shown.map(({ invoked }) => invoked),
    scene: (isProof ? locateInOneTrial(shown, history) : null) ?? locateInTrial(at, history),
    span: isProof && shown.length > 0 ? (wholeProof ?? locate(shown)) : undefined,
  };
}

/** An occurrence with the faults that were in effect, and the trial in which it was seen. */
export interface Placed extends Occurrence {
  readonly causes: readonly RecordedFault[];
  readonly trial: RecordedTrial | null;
}

export interface PlacedSymptom extends Symptom {
  readonly occurrences: readonly Placed[];
}
