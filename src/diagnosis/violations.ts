/**
 * Turns what the checkers found into a diagnosis: each distinct defect once, with its circumstances
 * and one counterexample. It is a function of the history, the verdict and the recorded messages,
 * and every output shows its words.
 */

import { addTo } from "../../checker/base/lists.js";
import { formatCount } from "../../checker/base/text.js";
import { checkLinearizable } from "../../checker/check-linearizable.js";
import type { Json } from "../../checker/history/event.js";
import {
  clientOf,
  endOf,
  findAnsweringNode,
  type History,
  type Operation,
} from "../../checker/history/operation.js";
import type { ShownOperation } from "../../checker/linearizability/details.js";
import { nameViolatedProperty, type RunVerdict } from "../../checker/judge.js";
import { valueRead, valueWritten } from "../../checker/model/register.js";
import { findLeaders } from "../../checker/run/leaders.js";
import { listTrials, type RecordedTrial, readRunRecord } from "../../checker/run/run-record.js";
import { joinSentences, nodePhrase, type Sentence } from "../../checker/sentence.js";
import { findShape, type Shape, SHAPES } from "../../checker/shapes.js";
import type { Miss } from "../../checker/staleness/misses.js";
import type { RecordedMessage } from "../core/message.js";
import type { RunConfig } from "../core/test-spec.js";
import {
  type Delivery,
  describeCauses,
  describeDelivery,
  findCauses,
  findMessage,
  hasStopped,
  isBetweenFaults,
  isEffective,
  isUntouched,
} from "./causes.js";
import { describeRecord } from "./fault-text.js";
import { capitalize, formatKey, formatList, toShownOperation, truncate } from "./format.js";
import { collectFaults } from "./spans.js";
import { readCheckerDetails } from "./checker-details.js";
import type { Proof } from "./messages.js";
import { describeSuspicion, explainPattern, rankHarm } from "./patterns.js";
import { isUncounted } from "./scorecard.js";
import {
  type Evidence,
  listSymptoms,
  type Occurrence,
  type Picture,
  type Symptom,
  type Placed,
  type PlacedSymptom,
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

/** A distinct defect. */
export interface Violation {
  readonly checker: string;
  /** Its name in the field: `stale read`, `lost write`, `write skew`. */
  readonly pattern: string;
  /** In everyday words: `reads returned old values`. */
  readonly title: string;
  /**
   * The name with its definition, and the property that it violates. May be empty, like the next
   * two.
   */
  readonly meaning: string;
  /** How often it occurred, the weakest condition under which it did, and what followed from it. */
  readonly circumstances: string;
  /** What holds in spite of it. */
  readonly holds: string;
  /** The rest is about one counterexample. */
  readonly key: string | null;
  /** Indexes of the invocations that prove it. */
  readonly operations: readonly number[];
  /** When it became visible, ns since the start of the run. */
  readonly time: number;
  readonly what: Sentence;
  /** Which fault, node or setting explains it; empty if nothing is known. */
  readonly why: Sentence;
  /** For a single wrong read: what it returned, and the write that it missed. */
  readonly observed: Access | null;
  readonly missed: Access | null;
  readonly delivery: Delivery | null;
}

export interface IllustratedViolation {
  readonly violation: Violation;
  readonly picture: Picture;
}

export interface Diagnosis {
  /** Of what the test requires, the most harmful first. */
  readonly violations: readonly IllustratedViolation[];
  /** Null unless kvtest recorded the history. */
  readonly table: TrialTable | null;
}

interface DiagnosisInput {
  readonly history: History;
  readonly verdict: RunVerdict;
  readonly messages?: readonly RecordedMessage[];
  readonly config?: RunConfig | null;
}

/**
 * Two defects with the same symptom are one finding; the table shows the trials of both.
 * `symptoms`: for each violation its own kind, and then those that it explains.
 */
export function diagnose({
  history,
  verdict,
  config = null,
  messages = [],
}: DiagnosisInput): Diagnosis & { readonly symptoms: readonly (readonly string[])[] } {
  const faults = collectFaults(history).filter(isEffective);
  const context = {
    history,
    verdict,
    config,
    messages,
    faults,
    details: readCheckerDetails(verdict),
  };
  const symptoms = listSymptoms(context)
    .map((symptom) => ({
      ...symptom,
      occurrences: symptom.occurrences.map((one) => place(one, context)),
    }))
    .sort((a, b) => rankHarm(a.pattern) - rankHarm(b.pattern));
  const defects = groupSymptoms(
    symptoms.filter(({ isRequired }) => isRequired),
    context,
  );
  // What changed data does to its keys says nothing about a trial.
  const isDamaged = markDamagedKeys(context);
  const ofTrials = symptoms.map((one) => ({
    ...one,
    occurrences: one.occurrences.filter((each) => !isDamaged(each)),
  }));
  return {
    violations: defects.map((defect) => describeDefect(defect, context)),
    symptoms: defects.map(({ symptom, effects }) => [symptom, ...effects].map(nameKind)),
    table: tabulateTrials(ofTrials, context, (some) => isAtFollowers(some, history)),
  };
}

interface Context extends Evidence {
  readonly config: RunConfig | null;
}

function place(occurrence: Occurrence, context: Context): Placed {
  const causes = findCauses(occurrence, context);
  const at = causes.at(-1)?.fault.begin.index ?? occurrence.at;
  const trial =
    at === null ? null : (listTrials(context.history).findLast(({ from }) => from < at) ?? null);
  // A read-back only samples older keys. If faults of several trials lie between a write and its
  // loss, none of them is to blame.
  const isOpen =
    occurrence.key === null && (causes[0]?.fault.begin.index ?? Infinity) < (trial?.from ?? 0);
  return { ...occurrence, causes, ...(isOpen ? { at: null, trial: null } : { trial }) };
}

function markDamagedKeys({ history, details }: Context): (occurrence: Occurrence) => boolean {
  const used = readRunRecord(history)?.shapes ?? [];
  const damaged = details.intact?.shapes ?? [];
  return ({ key }) => key !== null && damaged.includes(findShape(key, used) ?? "");
}

/* Distinct defects */

interface Defect {
  readonly symptom: PlacedSymptom;
  readonly effects: PlacedSymptom[];
}

/** What lost data and a split cluster lead to, and the ways in which an old value can show. */
const FOLLOWS: { readonly [pattern: string]: (other: Symptom) => boolean } = {
  "lost write": ({ checker }) =>
    ["linearizable", "fresh", "converges", "isolation", "consistency"].includes(checker),
  "diverged replicas": ({ checker }) =>
    ["linearizable", "fresh", "isolation", "consistency"].includes(checker),
  "stale cas": ({ checker }) => ["linearizable", "fresh", "consistency"].includes(checker),
  "lost update": ({ pattern }) => pattern === "stale cas" || pattern === "no order",
  "stale read": ({ checker }) => ["linearizable", "consistency"].includes(checker),
  "new-old inversion": ({ checker }) => checker === "linearizable",
};

/**
 * One history would show an old value and all that is less harmful as one defect. Which of these
 * symptoms a history has is chance, so they are of one kind.
 */
function nameKind(symptom: Symptom): string {
  const { pattern } = symptom;
  const isOldValue = pattern === "stale cas" || rankHarm(pattern) >= rankHarm("stale read");
  return isOldValue && FOLLOWS["stale cas"]!(symptom) ? "stale read" : pattern;
}

/**
 * A symptom is a defect of its own if it has an occurrence that no more harmful one accounts for.
 */
function groupSymptoms(symptoms: readonly PlacedSymptom[], context: Context): readonly Defect[] {
  const defects: Defect[] = [];
  const accountsFor = ({ symptom }: Defect, other: Symptom): ((one: Placed) => boolean) => {
    const { pattern, occurrences } = symptom;
    if (pattern === "changed data") {
      return other.pattern === "value never written" ? () => true : markDamagedKeys(context);
    }
    if (pattern === other.pattern) return () => true;
    if (FOLLOWS[pattern]?.(other) !== true || other.pattern === "value never written") {
      return () => false;
    }
    const isLasting = pattern === "lost write" || pattern === "diverged replicas";
    if (!isLasting && other.pattern !== "stale read") return () => true;
    const since = occurrences.reduce(
      (least, one) =>
        Math.min(
          least,
          one.causes[0]?.fault.begin.index ?? Infinity,
          one.lost?.invoked ?? one.from,
        ),
      Infinity,
    );
    const kinds = new Set(
      occurrences.flatMap(({ causes }) => causes.map(({ fault }) => fault.kind)),
    );
    // A node that soon catches up has lost nothing. That is another defect, unless the same faults
    // bring it out.
    const isBrief = ({ miss, trial }: Placed): boolean =>
      (miss?.caughtUp ?? Infinity) < (trial?.to ?? Infinity);
    return (one) =>
      one.to > since && (!isBrief(one) || one.causes.some(({ fault }) => kinds.has(fault.kind)));
  };
  for (const symptom of symptoms) {
    let own = symptom.occurrences;
    const cause = defects.find((defect) => {
      const isExplained = accountsFor(defect, symptom);
      own = own.filter((one) => !isExplained(one));
      return own.length === 0;
    });
    if (cause !== undefined) cause.effects.push(symptom);
    else if (own.length === symptom.occurrences.length) defects.push({ symptom, effects: [] });
    else {
      defects.push({
        symptom: { ...symptom, occurrences: own, isComplete: false, total: count(symptom) },
        effects: [],
      });
    }
  }
  return defects;
}

const count = ({ total, occurrences }: Symptom): number =>
  total ?? occurrences.reduce((sum, one) => sum + one.count, 0);

/* Words */

/** Searching the messages for each takes long. */
const CANDIDATES_MAX = 30;

function describeDefect({ symptom, effects }: Defect, context: Context): IllustratedViolation {
  const { history, verdict, config } = context;
  const { checker } = symptom;
  const { condition, simplest } = findCondition(symptom, context);
  const [chosen] = simplest
    .slice(0, CANDIDATES_MAX)
    .map((one) => ({
      ...one,
      delivery: one.miss === undefined ? null : findMessage(one.miss, context),
    }))
    .sort((a, b) => rateExample(a) - rateExample(b));
  const { key, miss, causes, delivery, show } = chosen!;
  const { what, why = [], operations, time, picture } = show();
  const leaders =
    symptom.pattern === "stale read" && miss !== undefined ? findTwoLeaders(miss, context) : [];
  const pattern = leaders.length > 0 ? "split brain" : symptom.pattern;
  const { title, definition } = explainPattern(pattern);
  const [level] = verdict.verdicts.filter(
    (one) =>
      ["linearizable", "isolation"].includes(one.checker) &&
      [symptom, ...effects].some((each) => each.checker === one.checker),
  );
  const property = level === undefined ? "" : ` (not ${levelName(nameViolatedProperty(level))})`;
  const { place: nodes, holds } = describeNodes(symptom, context);
  const others = [
    ...new Set(
      effects
        .filter(
          (one) =>
            one.pattern !== symptom.pattern && ["converges", "isolation"].includes(one.checker),
        )
        .map((one) => explainPattern(one.pattern).title),
    ),
  ];
  const isOfDeletes =
    symptom.occurrences.length > 1 &&
    symptom.occurrences.every(({ lost }) => lost?.f === "write" && lost.value === null);
  const violation: Violation = {
    checker,
    pattern,
    title: isUncounted(pattern, verdict) ? describeSuspicion(pattern) : title,
    meaning: definition === null ? "" : `${capitalize(pattern)}${property}: ${definition}.`,
    circumstances: [
      describeCount(symptom, isOfDeletes),
      condition,
      nodes,
      describeSharedShape(symptom, history),
      others.length === 0 ? "" : `Along with it, ${formatList(others)}.`,
      describeAlias(key, picture, history, config?.database.keyPrefix),
    ]
      .filter((text) => text !== "")
      .join(" "),
    holds,
    key,
    operations,
    time,
    what,
    why: joinSentences(
      leaders,
      why,
      delivery !== null && (delivery.fault !== null || miss?.fate === "kept" || causes.length === 0)
        ? describeDelivery(delivery, miss!.write)
        : describeCauses(causes),
    ),
    observed: miss === undefined ? null : toAccess(miss.read, valueRead(miss.read)),
    missed: miss === undefined ? null : toAccess(miss.write, valueWritten(miss.write)),
    delivery,
  };
  if (miss === undefined || delivery === null || config?.database.readsLocally !== true) {
    return { violation, picture };
  }
  // This picture has two nodes: one with all the writes, and one that answered from its own state.
  const { source, write, read } = miss;
  if (source !== null && (source.node !== write.node || source.f === "read")) {
    return { violation, picture };
  }
  const shown = {
    source: source && toShownOperation(source),
    write: toShownOperation(write),
    read: toShownOperation(read),
  };
  return { violation, picture: { kind: "path", ...shown } };
}

/**
 * Lower is easier to follow: a message shows the cause, one fault is to blame, and a write precedes
 * the one that was missed.
 */
const rateExample = ({
  delivery,
  causes,
  miss,
}: Placed & { readonly delivery: Delivery | null }): number => {
  let deliveryRank = 0;
  if (delivery === null) deliveryRank = 4;
  else if (delivery.fault === null) deliveryRank = 2;

  return (
    (miss?.source?.f === "read" || miss?.source?.type === "info" ? 8 : 0) +
    deliveryRank +
    (causes.length === 1 ? 0 : 1)
  );
};

function describeCount(symptom: Symptom, isOfDeletes: boolean): string {
  const { isComplete, total, unit } = symptom;
  const times = count(symptom);
  const isExact = isComplete || (total !== undefined && unit !== undefined);
  if (times === 1 && (!isExact || unit === undefined)) return "";
  const amount = formatCount(times, isOfDeletes ? "delete" : (unit ?? "time"));
  const verb = unit === undefined && !isOfDeletes ? "happened" : "affects";
  if (isExact) return `It ${verb} ${amount}${isOfDeletes ? ", and no other write" : ""}.`;
  return `It ${verb} at least ${amount}.`;
}

const TRIALS_NAMED = 3;

/** The weakest condition under which it occurred, and the occurrences that show this, in order. */
function findCondition({ occurrences: all, isComplete }: PlacedSymptom, context: Context) {
  const { history, faults } = context;
  const occurrences = all.toSorted(
    (a, b) => (a.trial?.from ?? 0) - (b.trial?.from ?? 0) || a.to - b.to,
  );
  const located = occurrences.filter(({ at }) => at !== null);
  // Other tools may have injected faults without recording them.
  if (located.length === 0 || (history.run === undefined && faults.length === 0)) {
    return { condition: "", simplest: occurrences };
  }
  const controls = listTrialsWithoutFaults(context);
  const withoutFaults = located.filter(
    ({ from, to }) =>
      faults.every(({ begin }) => begin.index > to) ||
      controls.some((trial) => trial.from < from && to < trial.to),
  );
  if (withoutFaults.length > 0) {
    const isAll = withoutFaults.length === located.length;
    return {
      condition: isAll ? "It needs no fault." : "It happens also without faults.",
      simplest: withoutFaults,
    };
  }

  // Nothing is known about the state in which such an operation left the cluster.
  const earlier = faults.filter(({ begin }) => begin.index < located[0]!.to);
  if (earlier.some(({ begin }) => begin.isUninterpreted)) {
    const latestOfKind = new Map(earlier.map((fault) => [fault.kind, fault]));
    const logged = earlier
      .filter((fault) => fault === latestOfKind.get(fault.kind))
      .map(({ kind, done }) =>
        done === null ? kind : `${kind} (${truncate(describeRecord(done), 60)})`,
      );
    const condition = `Earlier, the nemesis logged ${formatList(logged)}; kvtest does not know in what state that left the cluster.`;
    return { condition, simplest: located };
  }

  const untouched = located.filter((one) => one.lost === undefined && isUntouched(one, context));
  if (untouched.length > 0) {
    return { condition: "It needs no fault: none had touched these nodes.", simplest: untouched };
  }
  const byTrial = new Map<string, Placed[]>();
  for (const one of located) addTo(byTrial, one.trial?.name ?? "", one);
  const [first, ...later] = [...byTrial.keys()].map((name) => `"${name}"`);
  // What happens in later trials may be left over from the first.
  const [earliest] = byTrial.values();
  const simplest = earliest!.toSorted(
    (a, b) => Number(a.causes.length !== 1) - Number(b.causes.length !== 1),
  );
  if (listTrials(history).length < 2) return { condition: "", simplest };
  const more =
    later.length > TRIALS_NAMED ? formatCount(later.length, "other trial") : formatList(later);
  // Some checkers stop at the first violation, and so know nothing about the later trials.
  const one = `${isComplete ? "Only" : "Seen"} in the trial ${first}.`;
  const where = later.length === 0 ? one : `First in the trial ${first}, later in ${more}.`;
  // That may be a race or the aftermath of a fault, so neither is claimed.
  const between = located.filter(
    (each) => each.miss !== undefined && isBetweenFaults(each, context),
  ).length;
  const also =
    between === 0 || between === located.length
      ? ""
      : " It also happened while no fault was active.";
  return { condition: where + also, simplest };
}

/**
 * Only as long as the replicas have agreed after each trial, because an earlier fault may have left
 * them damaged.
 */
function listTrialsWithoutFaults({ history, faults, details }: Context): readonly RecordedTrial[] {
  const { at: damagedAt = Infinity } =
    details.converges?.comparisons?.find(({ agreement }) => agreement !== "valid") ?? {};
  return listTrials(history).filter(
    ({ from, to }) =>
      from < damagedAt && faults.every(({ begin }) => begin.index < from || begin.index > to),
  );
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
  const operations = history.operations.filter((op) => op.f !== "read" || place.isTrusted(op));
  const hasReads = operations.some(({ f, type }) => f === "read" && type === "ok");
  const isValid =
    hasReads &&
    checkLinearizable({ ...history, operations }, { stepsMax: STEPS_MAX, explain: false })
      .status === "valid";
  return {
    place: hasReads ? `Only ${place.wrong} returned old values.` : "",
    holds: isValid ? `Reads at ${place.right} were linearizable.` : "",
  };
}

/**
 * A leader that was replaced may not know it, so a follower is a node that has not led in that
 * trial.
 */
const isAtFollowers = (occurrences: readonly Placed[], history: History): boolean =>
  occurrences.every(({ miss, trial }) => {
    const leaders =
      miss === undefined ? [] : findLeaders(history, trial?.from ?? 0, endOf(miss.read));
    return leaders.length > 0 && !leaders.includes(findAnsweringNode(miss!.read)!);
  });

/** Null unless the symptom is stale reads, and some nodes have none. */
function locateReads({ pattern, occurrences }: PlacedSymptom, history: History) {
  const reads = occurrences.flatMap(({ miss }) => miss?.read ?? []);
  if (pattern !== "stale read" || reads.length === 0 || reads.some(({ node }) => node === null)) {
    return null;
  }
  if (isAtFollowers(occurrences, history)) {
    const isTrusted = (op: Operation): boolean =>
      findLeaders(history, op.invoked, op.invoked).includes(findAnsweringNode(op)!);
    return { wrong: "followers", right: "the leader", isTrusted };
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

/**
 * Says so if two nodes answered as leaders in turns: one before and after the other one accepted
 * the write, and the other one afterwards, without having been stopped in between. Only in modes in
 * which only the leader answers.
 */
function findTwoLeaders({ read, write }: Miss, { config, history, faults }: Context): Sentence {
  const isLed = config?.database.onlyLeaderAnswers === true;
  if (!isLed || read.node === null || write.node === null || read.node === write.node) return [];
  const answers = history.operations.filter(({ type }) => type === "ok");
  const before = answers.find((op) => op.node === read.node && endOf(op) < write.invoked);
  const after = answers.find((op) => op.node === write.node && op.invoked > endOf(read));
  if (before === undefined || after === undefined) return [];
  const wasStopped = faults.some(
    (fault) =>
      hasStopped(fault, write.node) &&
      fault.begin.index > write.invoked &&
      fault.begin.index < after.invoked,
  );
  return wasStopped
    ? []
    : [nodePhrase(read.node), " and ", nodePhrase(write.node), " both answered as the leader."];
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
  const shape = findShape(name, readRunRecord(history)?.shapes ?? []);
  const { pads, isPaddedAtEnd = false }: Shape = shape === null ? {} : SHAPES[shape];
  if (isPaddedAtEnd) return `The database's name for key ${name} is "${prefix}${name}${pads![0]}".`;
  return `The database's name for key ${name} is ${pads === undefined ? "" : "…"}${prefix}${name}.`;
}

/** The operations do not show the shape that the database got. */
function describeSharedShape({ occurrences }: Symptom, history: History): string {
  const keys = new Set(occurrences.flatMap(({ key }) => key ?? []));
  const [shape = null, ...others] = new Set(
    [...keys].map((key) => findShape(key, readRunRecord(history)?.shapes ?? [])),
  );
  // Most keys have a shape, so that of a single one says nothing.
  return shape === null || others.length > 0 || keys.size < 2
    ? ""
    : `All these keys are among those that test ${shape}.`;
}

const toAccess = (op: Operation, value: Json): Access => ({
  operation: op.invoked,
  client: clientOf(op),
  node: findAnsweringNode(op),
  value,
});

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
