/**
 * Turns what the checkers found into a diagnosis: each distinct defect once, with its circumstances
 * and one counterexample. The diagnosis is a function of the history, the verdict and the recorded
 * messages, and every output shows its words.
 */

import { difference, sumBy } from "es-toolkit";
import * as z from "zod";
import { sameJson } from "../../../checker/base/json.js";
import { formatCount, formatDuration } from "../../../checker/base/text.js";
import { checkLinearizable } from "../../../checker/check-linearizable.js";
import { isAmong } from "../../../checker/checker-names.js";
import { findDetails, hasComparedDumps } from "../../../checker/checks.js";
import { EDGE_CASES, type EdgeCase, findEdgeCase } from "../../../checker/edge-cases.js";
import type { Picture } from "../../../checker/finding.js";
import type { Json } from "../../../checker/history/event.js";
import {
  clientOf,
  endOf,
  findAnsweringNode,
  type History,
  type Operation,
} from "../../../checker/history/operation.js";
import { isMismatchError } from "../../../checker/history/outcome.js";
import { nameViolatedProperty, type RunVerdict } from "../../../checker/judge.js";
import type { ShownOperation } from "../../../checker/linearizability/details.js";
import { valueRead, valueWritten } from "../../../checker/model/register.js";
import type { Pattern } from "../../../checker/pattern.js";
import { listTrials, markLoad, readRunRecord } from "../../../checker/run/run-record.js";
import { listSplits } from "../../../checker/run/situations.js";
import { joinSentences, type Sentence, sentenceText } from "../../../checker/sentence.js";
import { findMisses, type Miss } from "../../../checker/staleness/misses.js";
import { findPrefix } from "../../core/encoding.js";
import type { RecordedMessage } from "../../core/message.js";
import type { RunConfig, TestSpec } from "../../core/test-spec.js";
import { type Delivery, describeDelivery, findCauses, findMessage } from "./causes.js";
import { describeRecord } from "./fault-text.js";
import { capitalize, formatKey, formatList, toShownOperation, truncate } from "./format.js";
import { selectUnaccepted } from "./known-entries.js";
import type { Proof } from "./messages.js";
import { type Observed, observe, observeEffects, observeSymptom } from "./observations.js";
import { explainPattern, rankHarm } from "./patterns.js";
import { checkerName } from "./result-schemas.js";
import { findSignature } from "./signature.js";
import { collectFaults } from "./spans.js";
import { buildStory, type Story } from "./story.js";
import {
  countOpenKeys,
  type Evidence,
  listSymptoms,
  type Occurrence,
  type Placed,
  type PlacedSymptom,
  type Symptom,
} from "./symptoms.js";
import { type TrialTable, tabulateTrials } from "./trial-table.js";

export type { Picture };

/** An operation of a client on a key. */
interface Access {
  /** Index of the invocation. */
  readonly operation: number;
  readonly client: number;
  readonly node: string | null;
  readonly value: Json;
}

/** The fields of a violation that the JSON Schema of `verdict.json` promises. */
export const violationSchema = z.object({
  checker: checkerName,
  /** Its name in the field: `stale read`, `lost write`, `write skew`. */
  pattern: z.string() as z.ZodType as z.ZodType<Pattern>,
  /** In everyday words: `reads returned old values`. */
  title: z.string(),
  /** The key of one counterexample. */
  key: z.string().nullable(),
  /** Indexes of the invocations that prove that counterexample. */
  operations: z.array(z.int()).readonly(),
});

/** One kind of violation in a history, with a counterexample. */
export interface Violation extends Readonly<z.output<typeof violationSchema>> {
  /** The short name of its defect, such as `lost-writes`. Violations with the same one are one defect. */
  readonly signature: string;
  /** The name with its definition, and the property that it violates. It may be empty. */
  readonly meaning: string;
  /** How often it occurred, when it was seen, and what followed from it. It may be empty. */
  readonly circumstances: string;
  /** What holds in spite of the defect. It may be empty. */
  readonly holds: string;

  // The remaining fields are about the counterexample in `operations`.
  /** When it became visible, in nanoseconds since the start of the run. */
  readonly time: number;
  /** What the operations show. */
  readonly what: Sentence;
  /** What else is known about it, such as the message that was late. It may be empty. */
  readonly why: Sentence;
  /** The faults in each step of its story, such as `n1 cut off.` Empty if it has no story. */
  readonly steps: readonly string[];
  /** What a single wrong read returned. */
  readonly observed: Access | null;
  /** The write that this read missed. */
  readonly missed: Access | null;
  /** The message that should have brought the write to the node that was read. */
  readonly delivery: Delivery | null;
}

export interface IllustratedViolation {
  readonly violation: Violation;
  readonly picture: Picture;
  /** Its signature, and those of the less harmful symptoms that follow from it. Absent: only its own. */
  readonly signatures?: readonly string[];
  /** The positions of the trials in which it was seen, from 0. The first is that of its story. */
  readonly trials?: readonly number[];
  /** For each other occurrence, the invocation of its wrong operation, or else the event at which it was seen. */
  readonly events?: readonly number[];
  /** Absent if the violation is about the whole run, or if nothing is known about faults. */
  readonly story?: Story;
  /** What a suite must accept so that it is a known defect. Absent if kvtest did not record the history. */
  readonly observed?: Observed;
}

export interface Diagnosis {
  /** The violations of what the test requires, the most harmful first. */
  readonly violations: readonly IllustratedViolation[];
  /** The result of each trial, or null if kvtest did not record the history. */
  readonly table: TrialTable | null;
  /** If a suite has known defects: the number of keys on which those may hide another, because they were too hard to search. */
  readonly openKeys?: number;
}

/** The test, and the defects that its suite accepts. */
type Config = TestSpec & Pick<RunConfig, "known">;

interface DiagnosisInput {
  readonly history: History;
  readonly verdict: RunVerdict;
  readonly messages?: readonly RecordedMessage[];
  readonly config?: Config | null;
}

/**
 * Diagnoses a history. Two defects with the same symptom are one finding, and the table shows the
 * trials of both.
 */
export function diagnose({
  history,
  verdict,
  config = null,
  messages = [],
}: DiagnosisInput): Diagnosis {
  const faults = collectFaults(history).filter((fault) => fault.isEffective !== false);
  const context = {
    history,
    verdict,
    config,
    messages,
    faults,
  };

  const symptoms = listSymptoms(context)
    .map((symptom) => ({
      ...symptom,
      occurrences: symptom.occurrences.map((occurrence) => place(occurrence, context)),
    }))
    .sort((a, b) => rankHarm(a.pattern) - rankHarm(b.pattern));
  const defects = groupSymptoms(
    symptoms.filter(({ isRequired }) => isRequired),
    context,
  )
    .flatMap((defect) => separateNewEffects(defect, context))
    .sort((a, b) => rankHarm(a.symptom.pattern) - rankHarm(b.symptom.pattern));

  // What changed data does to its keys says nothing about a trial.
  const isDamaged = markDamagedKeys(context);
  const ofTrials = symptoms.map((symptom) => ({
    ...symptom,
    occurrences: symptom.occurrences.filter((each) => !isDamaged(each)),
  }));

  return {
    violations: defects.map((defect) => describeDefect(defect, context)),
    table: tabulateTrials(ofTrials, context),
    ...(config?.known && { openKeys: countOpenKeys(context) }),
  };
}

interface Context extends Evidence {
  readonly config: Config | null;
}

function place(occurrence: Occurrence, context: Context): Placed {
  const { at } = occurrence;
  const trial =
    listTrials(context.history).findLast(({ from }) => at !== null && from < at) ?? null;
  return { ...occurrence, causes: findCauses(occurrence, context), trial };
}

/**
 * Returns a test for whether an occurrence is on a key of an edge case that the database changes.
 */
function markDamagedKeys({ history, verdict }: Context): (occurrence: Occurrence) => boolean {
  const used = readRunRecord(history)?.edgeCases ?? [];
  const damaged = findDetails(verdict.verdicts, "intact")?.edgeCases ?? [];
  return ({ key }) => key !== null && damaged.includes(findEdgeCase(key, used) ?? "");
}

/* Distinct defects */

interface SymptomGroup {
  readonly symptom: PlacedSymptom;
  /** The less harmful symptoms that follow from it. */
  readonly effects: PlacedSymptom[];
}

/** For each pattern, whether another symptom can follow from it. */
const FOLLOWS: { readonly [pattern in Pattern]?: (other: Symptom) => boolean } = {
  "lost write": ({ checker }) =>
    isAmong(checker, ["linearizable", "fresh", "converges", "isolation", "consistency"]) ||
    isAmong(checker, [
      "set",
      "set-full",
      "eventual-set",
      "queue",
      "total-queue",
      "jobs",
      "log",
      "kafka",
    ]),
  "diverged replicas": ({ checker }) =>
    isAmong(checker, ["linearizable", "fresh", "isolation", "consistency"]),
  "stale cas": ({ checker }) => isAmong(checker, ["linearizable", "fresh", "consistency"]),
  "lost update": ({ pattern }) => pattern === "stale cas" || pattern === "no order",
  "stale read": ({ checker }) => isAmong(checker, ["linearizable", "consistency"]),
  "new-old inversion": ({ checker }) => checker === "linearizable",
};

/**
 * Groups symptoms, which are sorted by harm, into defects. A symptom is a defect of its own if it
 * has an occurrence that no more harmful symptom accounts for.
 */
function groupSymptoms(
  symptoms: readonly PlacedSymptom[],
  context: Context,
): readonly SymptomGroup[] {
  const defects: SymptomGroup[] = [];
  for (const symptom of symptoms) {
    // Each known defect takes the occurrences that it accounts for, until none is left.
    let own = symptom.occurrences;
    const cause = defects.find((defect) => {
      const isExplained = accountsFor(defect.symptom, symptom, context);
      own = own.filter((occurrence) => !isExplained(occurrence));
      return own.length === 0;
    });

    if (cause !== undefined) {
      cause.effects.push(symptom);
    } else if (own.length === symptom.occurrences.length) {
      defects.push({ symptom, effects: [] });
    } else {
      const unexplained = {
        ...symptom,
        occurrences: own,
        isComplete: false,
        total: count(symptom),
      };
      defects.push({ symptom: unexplained, effects: [] });
    }
  }
  return defects;
}

/**
 * What a suite does not accept is no part of a known defect. As a defect of its own, it gets its own name,
 * story and reruns.
 */
function separateNewEffects(defect: SymptomGroup, context: Context): readonly SymptomGroup[] {
  const { symptom, effects } = defect;
  const known = context.config?.known ?? [];
  if (known.length === 0 || effects.length === 0) return [defect];

  const own = observeSymptom(symptom, context);
  if (selectUnaccepted(known, own).length > 0) return [defect];

  const ofEffects = observeEffects(symptom, effects, context);
  const unaccepted = selectUnaccepted(known, [...own, ...ofEffects.flat()]);
  const added = effects.filter((_, i) => ofEffects[i]!.some((seen) => unaccepted.includes(seen)));
  return [{ symptom, effects: difference(effects, added) }, ...groupSymptoms(added, context)];
}

/** Returns a test for whether an occurrence of `other` follows from the more harmful symptom. */
function accountsFor(
  { pattern, variant, occurrences }: PlacedSymptom,
  other: Symptom,
  context: Context,
): (occurrence: Placed) => boolean {
  if (pattern === "changed data") {
    return other.pattern === "value never written" ? () => true : markDamagedKeys(context);
  }
  if (pattern === other.pattern) return () => variant === other.variant;
  if (FOLLOWS[pattern]?.(other) !== true || other.pattern === "value never written") {
    return () => false;
  }

  const isLasting = pattern === "lost write" || pattern === "diverged replicas";
  if (!isLasting && other.pattern !== "stale read") return () => true;

  // Damage accounts only for what happened after it began.
  const findBeginning = ({ causes, lost, from }: Placed): number =>
    Math.min(causes[0]?.begin.index ?? Infinity, lost?.invoked ?? from);
  const since = occurrences.reduce(
    (least, occurrence) => Math.min(least, findBeginning(occurrence)),
    Infinity,
  );

  // A node that soon catches up has lost nothing. That is another defect, unless the same faults
  // bring it out.
  const kinds = new Set(occurrences.flatMap(({ causes }) => causes.map(({ kind }) => kind)));
  const isBrief = ({ miss, trial }: Placed): boolean =>
    (miss?.caughtUp ?? Infinity) < (trial?.to ?? Infinity);
  return (occurrence) =>
    occurrence.to > since &&
    (!isBrief(occurrence) || occurrence.causes.some(({ kind }) => kinds.has(kind)));
}

const count = ({ total, occurrences }: Symptom): number =>
  total ?? sumBy(occurrences, (occurrence) => occurrence.count);

/* Words */

/**
 * Only this many occurrences compete to be the example, since each needs a search of the messages.
 */
const CANDIDATES_MAX = 30;

/** Puts a defect into words, with the counterexample that is easiest to follow. */
function describeDefect(defect: SymptomGroup, context: Context): IllustratedViolation {
  const { history, verdict, config } = context;
  const { symptom } = defect;

  // Where both sides of a partition took writes, the example is from that partition.
  const isLinear =
    verdict.expectedChecks.includes("linearizable") &&
    isAmong(symptom.checker, ["linearizable", "converges"]);
  const splits = isLinear ? listSplits(history) : [];
  const ofSplits = symptom.occurrences.filter(({ causes }) =>
    causes.some(({ id }) => splits.includes(id)),
  );
  const isSplit = ofSplits.length > 0;
  const example = chooseExample(isSplit ? ofSplits : listEarliest(symptom, history), context);
  const { key, miss, causes, delivery } = example;
  const { what, why = [], operations, time, picture, span } = example.show();
  const keyPrefix = config?.database.keyPrefix;
  const story = buildStory({ ...example, operations, picture, span }, history, config);

  // Name the defect.
  const pattern = isSplit ? "split brain" : symptom.pattern;
  const { title, definition } = explainPattern(symptom.pattern);
  const isOfReads = symptom.pattern === "diverged replicas" && !hasComparedDumps(verdict.verdicts);
  const term = isOfReads ? "diverged reads" : symptom.pattern;
  const property = describeViolatedLevel(defect, verdict);

  // Say how often and where it happened.
  const { place: nodes, holds } = describeNodes(symptom, context);
  const circumstances = [
    describeCount(symptom),
    describeSighting(defect, history),
    describeUninterpreted(example, context),
    isSplit
      ? "Split brain: both sides of a partition in that time acknowledged writes of some key."
      : "",
    nodes,
    describeSharedEdgeCase(symptom, history),
    describeEffects(defect),
    describeAlias(key, picture, history, keyPrefix),
  ];

  // A late message explains the example, unless a fault that did not hold it explains it better.
  const isDueToMessage =
    delivery !== null && (delivery.fault !== null || miss?.fate === "kept" || causes.length === 0);
  const message = isDueToMessage ? describeDelivery(delivery, miss!.write) : [];

  const violation: Violation = {
    checker: symptom.checker,
    pattern,
    signature: findSignature(symptom, verdict),
    title: isSplit ? `${pattern}: ${title}` : title,
    meaning: definition === null ? "" : `${capitalize(term)}${property}: ${definition}.`,
    circumstances: circumstances.filter((text) => text !== "").join(" "),
    holds,
    key,
    operations,
    time,
    what,
    why: joinSentences(why, miss ? describeRefusal(miss, history) : [], message),
    steps: story?.steps.map(({ faults }) => sentenceText(faults)) ?? [],
    observed: miss === undefined ? null : toAccess(miss.read, valueRead(miss.read)),
    missed: miss === undefined ? null : toAccess(miss.write, valueWritten(miss.write)),
    delivery,
  };

  const hasPath = miss !== undefined && delivery !== null && config?.database.readsLocally === true;
  return {
    violation,
    picture: (hasPath ? drawPath(miss) : null) ?? picture,
    signatures: [
      ...new Set([symptom, ...defect.effects].map((one) => findSignature(one, verdict))),
    ],
    trials: [...new Set([example, ...symptom.occurrences].map(({ trial }) => trial))].flatMap(
      (trial) =>
        trial === null ? [] : listTrials(history).findIndex(({ from }) => from === trial.from),
    ),
    events: symptom.occurrences
      .filter((one) => one.show !== example.show)
      .flatMap(({ lost, miss, at }) => (lost ?? miss?.read)?.invoked ?? at ?? []),
    story: story ?? undefined,
    observed: history.run && observe(symptom, defect.effects, context),
  };
}

/**
 * The picture of two nodes: the node that took all the writes, and a node that answered from its
 * own state. Returns null if the operations do not fit that picture.
 */
function drawPath({ source, write, read }: Miss): Picture | null {
  if (source !== null && (source.node !== write.node || source.f === "read")) return null;

  return {
    kind: "path",
    source: source && toShownOperation(source),
    write: toShownOperation(write),
    read: toShownOperation(read),
  };
}

type Candidate = Placed & { readonly delivery: Delivery | null };

/** Chooses the occurrence that is easiest to follow, together with the message that explains it. */
function chooseExample(occurrences: readonly Placed[], context: Context): Candidate {
  const candidates = occurrences.slice(0, CANDIDATES_MAX).map((occurrence) => ({
    ...occurrence,
    delivery: occurrence.miss === undefined ? null : findMessage(occurrence.miss, context),
  }));
  return candidates.sort((a, b) => rankExample(a) - rankExample(b))[0]!;
}

/**
 * Ranks an example; lower is easier to follow. Each point outweighs all later ones: an acknowledged
 * write is the source of the old value, a message shows the cause, a fault held that message, and
 * exactly one fault is to blame.
 */
function rankExample({ delivery, causes, miss }: Candidate): number {
  let penalty = 0;
  if (miss?.source?.f === "read" || miss?.source?.type === "info") penalty += 8;
  if (delivery === null) penalty += 4;
  else if (delivery.fault === null) penalty += 2;
  if (causes.length !== 1) penalty += 1;
  return penalty;
}

/** Names the level that a defect violates, as in ` (not linearizable)`, if it violates one. */
function describeViolatedLevel(
  { symptom, effects }: SymptomGroup,
  { verdicts }: RunVerdict,
): string {
  const checkers = [symptom, ...effects].map(({ checker }) => checker);
  const level = verdicts.find(
    ({ checker }) => isAmong(checker, ["linearizable", "isolation"]) && checkers.includes(checker),
  );
  return level === undefined ? "" : ` (not ${levelName(nameViolatedProperty(level))})`;
}

/** Lists the divergence and the anomalies that came with a defect. */
function describeEffects({ symptom, effects }: SymptomGroup): string {
  const titles = effects
    .filter(({ pattern }) => pattern !== symptom.pattern)
    .filter(({ checker }) => isAmong(checker, ["converges", "isolation"]))
    .map(({ pattern }) => explainPattern(pattern).title);
  return titles.length === 0 ? "" : `Along with it, ${formatList([...new Set(titles)])}.`;
}

/** Says how often a symptom occurred. A single occurrence is mentioned only if it was counted. */
function describeCount(symptom: Symptom): string {
  const { isComplete, total, unit, occurrences } = symptom;
  const times = count(symptom);
  const isExact = isComplete === true || (total !== undefined && unit !== undefined);
  if (times === 1 && (!isExact || unit === undefined)) return "";

  const isOfDeletes =
    occurrences.length > 1 &&
    occurrences.every(({ lost }) => lost?.f === "write" && lost.value === null);
  const amount = formatCount(times, isOfDeletes ? "delete" : (unit ?? "time"));
  const verb = unit === undefined && !isOfDeletes ? "happened" : "affects";
  if (isExact) return `It ${verb} ${amount}${isOfDeletes ? ", and no other write" : ""}.`;
  return `It ${verb} at least ${amount}.`;
}

/**
 * The occurrences from which to take the example: those before any fault, or else those of the
 * first trial that has one. What happens later may be left over from them.
 */
function listEarliest({ occurrences }: PlacedSymptom, { faults }: History): readonly Placed[] {
  const all = occurrences.toSorted((a, b) => a.to - b.to);
  const located = all.filter(({ at }) => at !== null);
  const beforeFaults = located.filter(({ to }) => to < (faults[0]?.index ?? Infinity));
  if (beforeFaults.length > 0) return beforeFaults;
  return located.length === 0 ? all : located.filter(({ trial }) => trial === located[0]!.trial);
}

/** Says when a defect showed first. The story may be about a later occurrence that is clearer. */
function describeSighting({ symptom, effects }: SymptomGroup, history: History): string {
  const [first] = listEarliest(symptom, history);
  // Other tools may have injected faults without recording them.
  if (first!.at === null || (history.run === undefined && history.faults.length === 0)) return "";

  const to = symptom.occurrences.reduce(
    (least, { miss, to }) => Math.min(least, miss?.seenAt ?? to),
    Infinity,
  );
  const time =
    history.operations.find(({ completed }) => completed === to)?.completedTime ??
    history.run?.find(({ index }) => index === first!.at)?.time;
  const parts = [
    ...(time ? [`at ${formatDuration(time / 1e6)}`] : []),
    ...(first!.to < (history.faults[0]?.index ?? Infinity) ? ["before any fault"] : []),
  ];

  // Some checkers do not list every violation.
  const isFirst =
    symptom.isComplete && effects.every((one) => one.occurrences.every((each) => each.to >= to));
  return parts.length === 0 ? "" : `It was ${isFirst ? "first " : ""}seen ${parts.join(", ")}.`;
}

/** A nemesis of another tool may log operations that kvtest cannot interpret. */
function describeUninterpreted({ at, to }: Placed, { faults }: Context): string {
  const earlier = faults.filter(({ begin }) => at !== null && begin.index < to);
  if (!earlier.some(({ begin }) => begin.isUninterpreted)) return "";

  const logged = earlier
    .filter((fault) => fault === earlier.findLast(({ kind }) => kind === fault.kind))
    .map(({ kind, done }) =>
      done === null ? kind : `${kind} (${truncate(describeRecord(done), 60)})`,
    );
  return `Earlier, the nemesis logged ${formatList(logged)}; kvtest does not know in what state that left the cluster.`;
}

/** The budget for the check of the other nodes: about a second. */
const STEPS_MAX = 1_000_000;

/** Which nodes returned old values, if not all did, and whether the others can be trusted. */
function describeNodes(
  symptom: PlacedSymptom,
  { history }: Context,
): { readonly place: string; readonly holds: string } {
  const place = locateReads(symptom, history);
  if (place === null) return { place: "", holds: "" };

  // Like the scorecard, this counts the reads of the trials and not those of the read-backs.
  const isLoad = markLoad(history);
  const reads = history.operations.filter(
    (op, row) => isLoad[row] === 1 && op.f === "read" && op.type === "ok" && place.isTrusted(op),
  ).length;
  const operations = history.operations.filter((op) => op.f !== "read" || place.isTrusted(op));
  const hasReads = reads > 0;
  const isValid =
    hasReads &&
    checkLinearizable({ ...history, operations }, { stepsMax: STEPS_MAX, explain: false })
      .status === "valid";

  // The number shows how much this says: a few reads may have been right by luck.
  const right = `${formatCount(reads, "read")} at ${place.right}`;
  return {
    place: hasReads ? `Only ${place.wrong} returned old values.` : "",
    holds: isValid ? `The ${right} ${reads === 1 ? "was" : "were"} linearizable.` : "",
  };
}

/**
 * Separates the nodes with stale reads from the rest. Returns null for other symptoms than stale
 * reads, and if no node is left.
 */
function locateReads({ pattern }: PlacedSymptom, history: History) {
  // The symptom lacks the reads that another defect explains, but they returned old values too.
  const reads = pattern === "stale read" ? findMisses(history).map(({ read }) => read) : [];
  if (reads.length === 0 || reads.some(({ node }) => node === null)) {
    return null;
  }

  const wrong = new Set(reads.map((op) => findAnsweringNode(op)!));
  const right = new Set(
    history.operations
      .flatMap((op) => (op.f === "read" && op.type === "ok" ? (findAnsweringNode(op) ?? []) : []))
      .filter((node) => !wrong.has(node)),
  );
  if (right.size === 0) return null;

  return {
    wrong: formatList([...wrong].sort()),
    right: formatList([...right].sort()),
    isTrusted: (op: Operation) => right.has(findAnsweringNode(op)!),
  };
}

/** Mentions a refused request that had sent what the read returned. It may have taken effect. */
function describeRefusal({ read, write }: Miss, { operations }: History): Sentence {
  const refused = operations.find(
    (op) =>
      op.key === read.key &&
      isMismatchError(op.error) &&
      endOf(op) > write.invoked &&
      op.invoked < endOf(read) &&
      sameJson(valueWritten(op), valueRead(read)),
  );
  if (refused === undefined) return [];

  const request = refused.f === "cas" ? "cas to the value that was read" : "delete";
  return [`Meanwhile, the database refused client ${clientOf(refused)}'s ${request}.`];
}

/** How to find the key in the database and its logs. */
function describeAlias(
  key: string | null,
  picture: Picture,
  history: History,
  prefix: string | undefined,
): string {
  const [edge] =
    picture.kind === "transactions" ? picture.edges.filter((each) => each.key !== null) : [];
  const name = key ?? (edge === undefined ? null : formatKey(edge.key));
  if (prefix === undefined || name === null) return "";
  if (findPrefix(name, prefix, readRunRecord(history)?.hasBareKeys) === "") return "";

  const edgeCase = findEdgeCase(name, readRunRecord(history)?.edgeCases ?? []);
  const { pads, isPaddedAtEnd = false }: EdgeCase = edgeCase === null ? {} : EDGE_CASES[edgeCase];
  if (isPaddedAtEnd) return `The database's name for key ${name} is "${prefix}${name}${pads![0]}".`;
  return `The database's name for key ${name} is ${pads === undefined ? "" : "…"}${prefix}${name}.`;
}

/**
 * Names the edge case that all affected keys share, which the operations themselves do not show.
 */
function describeSharedEdgeCase({ occurrences }: Symptom, history: History): string {
  const keys = new Set(occurrences.flatMap(({ key }) => key ?? []));
  const [edgeCase = null, ...others] = new Set(
    [...keys].map((key) => findEdgeCase(key, readRunRecord(history)?.edgeCases ?? [])),
  );
  // Most keys have an edge case, so the edge case of a single key says nothing.
  return edgeCase === null || others.length > 0 || keys.size < 2
    ? ""
    : `All these keys are among those that test ${edgeCase}.`;
}

const toAccess = (op: Operation, value: Json): Access => ({
  operation: op.invoked,
  client: clientOf(op),
  node: findAnsweringNode(op),
  value,
});

/** Spells the name of a level with blanks, as in `snapshot isolation`. */
export const levelName = (name: string): string => name.replaceAll("-", " ");

/** The operations of a violation with their times, used to select messages. */
export const proofOf = ({ violation: { key, delivery }, picture }: IllustratedViolation): Proof => {
  if (picture.kind === "intervals") return { key, operations: picture.operations, delivery };
  if (picture.kind === "path") {
    return {
      key,
      operations: [picture.source, picture.write, picture.read].flatMap((op) => op ?? []),
      delivery,
    };
  }
  if (picture.kind === "replicas" || picture.kind === "log") {
    return { key, operations: [], delivery };
  }

  const operations = picture.transactions.flatMap((txn): readonly ShownOperation[] => {
    const { invoked, completed, invokedTime, completedTime, process, type, value } = txn;
    // Some histories contain only the completions of transactions.
    const start = invokedTime ?? completedTime;
    const event = invoked ?? completed;
    if (start === null || event === null) return [];
    return [
      {
        invoked: event,
        completed,
        start,
        end: completedTime,
        process,
        node: null,
        type,
        f: "txn",
        key: null,
        value,
      },
    ];
  });
  return { key, operations, delivery };
};
