/**
 * The story of a violation: numbered steps, with the faults and the answers of each.
 *
 * It begins with the trial in which the proof begins, and ends with the violation. The steps come
 * from the history and not from the plan, so they have only what really happened.
 */

import { partition, uniqBy } from "es-toolkit";
import { isArray, type Json, sameJson } from "../../../checker/base/json.js";
import { countBelow, countEach } from "../../../checker/base/lists.js";
import { formatCount } from "../../../checker/base/text.js";
import { markOthers } from "../../../checker/counterexample/counterexample.js";
import type { Picture } from "../../../checker/finding.js";
import {
  describeAnsweringNode,
  endOf,
  findAnsweringNode,
  findOperation,
  type History,
  type Operation,
} from "../../../checker/history/operation.js";
import { columnsOf } from "../../../checker/history/operation-columns.js";
import type { ShownOperation } from "../../../checker/linearizability/details.js";
import { valueWritten } from "../../../checker/model/register.js";
import { nameDiskFault } from "../../../checker/run/fault-names.js";
import { listLeaderChanges } from "../../../checker/run/leaders.js";
import { findTakeover, listOutages } from "../../../checker/run/outages.js";
import {
  fieldsOf,
  listTrials,
  type RecordedTrial,
  readRunRecord,
} from "../../../checker/run/run-record.js";
import { finishSentence, markKey, type Phrase, type Sentence } from "../../../checker/sentence.js";
import { readCutLinks, readTargets } from "../../../nemesis/absent-nodes.js";
import type { TestSpec } from "../../core/test-spec.js";
import { NO_FAULT } from "../../core/trial.js";
import { describeCircumstances } from "./circumstances.js";
import { groupCuts } from "./cuts.js";
import {
  formatDuration,
  formatKey,
  formatList,
  formatOperation,
  formatTransactionSteps,
  toShownOperation,
} from "./format.js";
import { collectFaults, type RecordedFault } from "./spans.js";
import { listStatusChanges, type StatusChange } from "./story-statuses.js";
import { quote, StoredValues, TEXT_LENGTH_MAX } from "./story-values.js";
import type { Example, Placed } from "./symptoms.js";

export interface Story {
  readonly steps: readonly StoryStep[];
  /** When the violation was complete, in nanoseconds since the start of the run. */
  readonly endTime: number;
  /** Walks have so few requests that the steps have them all. Other stories have only the proof. */
  readonly isWalk: boolean;
  /** Whether the last event shows by itself what is wrong, so that no sentence has to say it. */
  readonly isSelfEvident: boolean;
  /** What the nodes have said about themselves. Only reruns and the shell ask them. */
  readonly statuses: readonly StatusChange[];
}

export interface StoryStep {
  /** When the step began, in nanoseconds since the start of the run. */
  readonly time: number;
  /** The index of the event from which its faults were in effect. */
  readonly index: number;
  /** All faults of the step. Those of the step before have ended, unless they are named again. */
  readonly faults: Sentence;
  /** Names versions that have changed, and counts the writes outside of the proof. It may be empty. */
  readonly summary: string;
  readonly events: readonly StoryEvent[];
  /** The number of requests that `events` lacks, because the walk has too many to list. */
  readonly omitted: number;
}

export interface StoryEvent {
  readonly index: number;
  readonly time: number;
  /** Null if the event does not belong to a single node. */
  readonly node: string | null;
  /**
   * - proof: an operation of the counterexample.
   * - note: something else that even the shortest form mentions.
   * - acknowledged, open: any other write that took effect, or may have.
   * - other: any other request.
   */
  readonly kind: "proof" | "note" | "acknowledged" | "open" | "other";
  readonly text: string;
  /** The index of the invocation, if the event is about a request of a client. */
  readonly operation?: number;
  /** Set for the answer that is wrong, such as `expected 3`. */
  readonly objection?: string;
  /** For a request of the proof: how long it was open, and how far from a fault it was sent. */
  readonly timing?: string;
}

/** More requests would not fit on a page. Those outside of the proof are then only counted. */
const REQUESTS_MAX = 2000;

/** An occurrence together with what is shown of it. */
type Shown = Placed & Pick<Example, "operations" | "picture" | "span">;

/**
 * Tells what led to an occurrence. Returns null if that is about the whole run, as a missed limit
 * is, or if the history is from another tool that may have injected faults without recording them.
 */
export function buildStory(shown: Shown, history: History, config: TestSpec | null): Story | null {
  const { operations: proof, span = shown.trial === null ? null : shown } = shown;
  if (span === null) return null;

  // What one trial has left behind may show only in a later one.
  const ends = proof.map((invoked) => findOperation(history, invoked)?.completed ?? invoked);
  const to = Math.max(span.to, ...ends);
  const earlier = listTrials(history).filter((trial) => trial.from < to);
  const first = earlier.findLastIndex((trial) => trial.from <= Math.min(span.from, ...proof));
  const trials = earlier.slice(Math.max(0, first));
  const { from, fromMs } = earlier[first] ?? { from: -1, fromMs: 0 };

  const recorded = collectFaults(history).filter(
    ({ begin }) => from < begin.index && begin.index < to,
  );
  const faults = recorded
    .filter(({ begin, done }) => !begin.isUninterpreted && !("nothing" in fieldsOf(done)))
    .toSorted((a, b) => Number(a.kind === "delay") - Number(b.kind === "delay"));
  if (trials.length === 0 || (history.run === undefined && faults.length === 0)) return null;

  const isWalk = first >= 0 && trials.every((trial) => trial.isWalk);
  const extent = { from, fromMs, to, trials, isWalk };
  const { requests, noted } = chooseRequests(shown, extent, history);

  // An answer of the proof ends a step too, so that it is never shown after a fault that followed it.
  const bounds = requests
    .filter(({ invoked }) => proof.includes(invoked))
    .flatMap((op) => [op.invoked, placeAnswer(op, faults, to) ?? op.invoked]);
  const lateAnswers = requests.flatMap((op) => placeAnswer(op, faults, to) ?? []).filter(isBetween);
  const starts = findStepStarts(extent, faults, [...bounds, ...lateAnswers], history);
  const findStep = (index: number): number => starts.findLastIndex((one) => one.index <= index);

  const stored = new StoredValues(requests, history, config);
  const answers = requests.map((op): StoryEvent => {
    const isLater = (op.completed ?? Infinity) > to;
    const isOpen = op.type === "info" || isLater;
    const index = placeAnswer(op, faults, to) ?? op.invoked;

    let kind: StoryEvent["kind"] = isOpen ? "open" : "acknowledged";
    if (proof.includes(op.invoked)) kind = "proof";
    else if (noted.includes(op)) kind = "note";
    else if (op.f === "read" || op.type === "fail") kind = "other";

    // What became of a request after the end of the story is not known within it.
    const seen: ShownOperation = isLater ? { ...op, type: "info", redirectedTo: undefined } : op;
    const sentIn = findStep(op.invoked);
    const remarks = [
      ...stored.listRemarks(op, op.invoked === proof[0]),
      ...(sentIn === findStep(index) ? [] : [`asked in step ${sentIn + 1}`]),
    ];
    const answer = describeAnswer({ ...seen, value: stored.translate(op) }, shown.picture);
    return {
      index,
      time: isOpen ? op.start : op.end!,
      node: findAnsweringNode(seen),
      kind,
      text: remarks.length === 0 ? `${answer}.` : `${answer} (${remarks.join("; ")}).`,
      operation: op.isReadBack ? undefined : op.invoked,
      objection:
        op.invoked === proof.at(-1)
          ? describeExpected(op, shown, { noted, stored }, history)
          : undefined,
    };
  });
  const notes = listNotes(history, faults).filter(({ index }) => from < index && index <= to);
  const lastEvent = [...answers, ...notes].toSorted((a, b) => a.index - b.index).at(-1);
  const endTime =
    history.run?.find(({ index }) => index === to)?.time ??
    Math.max(starts.at(-1)!.time, lastEvent?.time ?? 0);

  // In a history without times, every event has the time 0.
  const timed = answers.map((event, i): StoryEvent => {
    const hasTiming = event.kind === "proof" && event.operation !== undefined && endTime > 0;
    if (!hasTiming) return event;
    return { ...event, timing: describeTiming(requests[i]!, { faults, to, endTime, findStep }) };
  });
  const events = [...timed, ...notes].toSorted((a, b) => a.index - b.index);

  const hasRegisters = requests.every(({ f }) => ["read", "write", "cas"].includes(f));
  const hasVersions = config?.nemesis.faults.includes("upgrade") === true;
  const versions = starts.map(({ last }) => (hasVersions ? describeVersions(history, last) : ""));
  const trialNames = starts.map(({ last }) => nameTrial(history, last));
  const noun = recorded.some(({ begin }) => begin.isUninterpreted) ? "known fault" : "fault";
  const steps = starts.map((start, step): StoryStep => {
    const own = events.filter((event) => findStep(event.index) === step);
    const listed = own.filter(
      ({ kind }) => requests.length <= REQUESTS_MAX || kind === "proof" || kind === "note",
    );
    const states = describeStates(start, faults, history);
    const paused = listInEffect(start, faults).flatMap(({ kind, done }) =>
      kind === "pause" ? readTargets(done) : [],
    );
    const none = step === 0 ? `No ${noun}` : `All ${noun}s end`;
    const trial = trialNames[step] === trialNames[step - 1] ? "" : trialNames[step];
    const changed = versions[step] === versions[step - 1] ? "" : versions[step];
    return {
      time: start.time,
      index: start.last,
      faults: finishSentence(
        [...(states.length > 0 ? states : [none]), trial!],
        readRunRecord(history)?.nodes,
      ),
      summary: `${changed} ${countWrites(own, hasRegisters ? "write" : "request", paused)}`.trim(),
      events: listed,
      omitted: own.length - listed.length,
    };
  });

  const isExit = readRunRecord(history)?.exits.some(({ index }) => index === to) === true;
  const isSelfEvident = isExit || answers.some(({ objection }) => objection !== undefined);
  const statuses = listStatusChanges(history, extent);
  return { steps, endTime, isWalk, isSelfEvident, statuses };
}

/** The part of the history that a story covers. */
interface Extent extends Pick<RecordedTrial, "from" | "fromMs" | "to">, Pick<Story, "isWalk"> {
  readonly trials: readonly RecordedTrial[];
}

/** Lists the requests of a story. Those among them that are `noted` are shown besides the proof. */
function chooseRequests(
  { key, operations: proof, picture }: Shown,
  { from, to, trials, isWalk }: Extent,
  { operations }: History,
) {
  const isOfWalk = (event: number): boolean =>
    isWalk && trials.some((walk) => walk.from < event && event < walk.stopped);
  const isOfKey = (op: Pick<Operation, "key">): boolean => key !== null && op.key === key;

  // A read-back of all keys at once is not among the operations of the history.
  const drawn = picture.kind === "intervals" ? picture.operations : [];
  const related = operations
    .filter(({ invoked }) => from < invoked && invoked <= to)
    .filter((op) => isOfWalk(op.invoked) || isOfKey(op) || proof.includes(op.invoked))
    .map(toShownOperation)
    .concat(drawn.filter(({ isReadBack }) => isReadBack));

  const noted = chooseNoted(related.filter(isOfKey), proof);
  const requests = related.filter(
    (op) => isWalk || noted.includes(op) || proof.includes(op.invoked),
  );
  return { requests, noted };
}

/**
 * Such as ` (trial "leader isolated")`. Empty for a walk, for the only trial of a run, and for the
 * trial without a fault, whose step already says that.
 */
function nameTrial(history: History, at: number): string {
  const trials = listTrials(history);
  const trial = trials.findLast(({ from }) => from <= at);
  if (trial === undefined || trial.isWalk || trials.length < 2) return "";
  return trial.name === NO_FAULT ? "" : ` (trial "${trial.name}")`;
}

/**
 * Chooses the requests for the key that are shown besides the proof. The last read with another
 * answer narrows down when the key went wrong. Without a proof, the last writes stand in for it.
 */
function chooseNoted(ofKey: readonly ShownOperation[], proof: readonly number[]) {
  if (proof.length === 0) {
    return ofKey.filter((op) => op.f !== "read" && op.type !== "fail").slice(-3);
  }

  const [last, previous = -1] = proof.toSorted((a, b) => b - a);
  const between = ofKey.filter(
    ({ type, invoked, completed }) => type === "ok" && previous < invoked && completed! < last!,
  );
  const wrong = ofKey.find(({ invoked }) => invoked === last);
  const read = between.findLast(
    ({ f, value }) => f === "read" && !sameJson(value, wrong?.value ?? null),
  );

  // Without the write before it, that read would seem to return a value from nowhere.
  const write =
    read && between.findLast(({ f, invoked }) => f !== "read" && invoked < read.invoked);
  return [write, read].filter((op) => op !== undefined);
}

/**
 * Where the answer to a request stands among the events, or null if it has none until the event `to`. An answer
 * that arrives from a node which is down or paused was sent before that, so it stands just before the fault.
 */
function placeAnswer(
  op: ShownOperation,
  faults: readonly RecordedFault[],
  to: number,
): number | null {
  const { type, invoked, completed } = op;
  if (type === "info" || (completed ?? Infinity) > to) return null;

  const later = faults.filter(({ begin }) => type === "ok" && invoked < begin.index);
  return moveBeforeSilence(completed!, findAnsweringNode(op), later);
}

function moveBeforeSilence(
  index: number,
  node: string | null,
  faults: readonly RecordedFault[],
): number {
  const silence = faults
    .filter(({ away }) => away?.how !== "cut off" && away?.nodes.some((one) => one === node))
    .find((fault) => fault.begin.index < index && index < findRevert(fault).index);
  return silence === undefined ? index : silence.begin.index - 0.5;
}

/** Whether this place is one that `moveBeforeSilence` has chosen. */
const isBetween = (index: number): boolean => !Number.isInteger(index);

/** When kvtest began to revert a fault. A killed node is ready only some time after that. */
function findRevert({ outage, end }: RecordedFault): { index: number; time: number } {
  if (outage !== undefined) return { index: outage.to, time: outage.toMs * 1e6 };
  return end ?? { index: Infinity, time: Infinity };
}

/**
 * Whether a later partition cuts all links of this one at the event `at`. A walk reverts a partition
 * only after the next has begun, and requests may be sent in between.
 */
function isSuperseded(fault: RecordedFault, faults: readonly RecordedFault[], at: number): boolean {
  const links = readCutLinks(fault.done);
  if (links.length === 0) return false;

  const cutLater = faults
    .filter(({ begin }) => fault.begin.index < begin.index && begin.index <= at)
    .filter((later) => findRevert(later).index > at)
    .flatMap(({ done }) => readCutLinks(done));
  return links.every(({ from, to }) => cutLater.some((cut) => cut.from === from && cut.to === to));
}

/** A step begins at the event `index`. `last` is the last change of the faults that belongs to it. */
interface StepStart {
  readonly index: number;
  readonly time: number;
  last: number;
}

/**
 * A step begins when the faults change. Changes belong to one step if neither a request nor one of
 * the events `bounds` lies between them. The end of a pause is an event within a step.
 */
function findStepStarts(
  { from, fromMs, to, trials }: Extent,
  faults: readonly RecordedFault[],
  bounds: readonly number[],
  history: History,
): readonly StepStart[] {
  const changes = [
    ...faults.map(({ begin }) => begin),
    ...faults
      .filter((fault) => fault.kind !== "pause")
      .filter((fault) => !isSuperseded(fault, faults, findRevert(fault).index))
      .map(findRevert),
    ...trials.map(({ reverted, toMs }) => ({ index: reverted, time: toMs * 1e6 })),
  ].filter(({ index }) => index <= to);

  const { invoked } = columnsOf(history);
  const starts: StepStart[] = [{ index: from, time: fromMs * 1e6, last: from }];
  for (const { index, time } of changes.toSorted((a, b) => a.index - b.index)) {
    const current = starts.at(-1)!;
    const isNew =
      countBelow(invoked, index) > countBelow(invoked, current.last) ||
      bounds.some((bound) => current.last < bound && bound < index);
    if (isNew) starts.push({ index, time, last: index });
    else current.last = index;
  }

  // The end of a trial changes nothing if its faults have ended before.
  const hasFaults = (start: StepStart): boolean => listInEffect(start, faults).length > 0;
  return starts.filter((start, i) => i === 0 || hasFaults(start) || hasFaults(starts[i - 1]!));
}

/** The faults that began with a step, and the earlier ones that still matter in it. */
const listInEffect = ({ index, last }: StepStart, faults: readonly RecordedFault[]) =>
  faults
    .filter(({ begin }) => begin.index <= last)
    .filter(
      (fault) =>
        fault.begin.index >= index ||
        (findRevert(fault).index > last && !isSuperseded(fault, faults, last)),
    );

/** Lists the faults of a step, with commas between them. Repetitions are counted. */
function describeStates(
  start: StepStart,
  faults: readonly RecordedFault[],
  history: History,
): Sentence {
  const nodes = readRunRecord(history)?.nodes ?? [];
  const phrases = listInEffect(start, faults).map((fault) => {
    const isOver = findRevert(fault).index <= start.last;
    const state = describeState(fault, nodes, isOver) + describeCircumstances(fault);
    // A power failure that drops nothing has still killed the node.
    const effect = fault.kind === "damage" ? "a change to the files" : "effect";
    const lack = fieldsOf(fault.done)["action"] === fault.kind ? "success" : effect;
    return {
      id: fault.id,
      text: fault.isEffective === false ? `${state} (without ${lack})` : state,
    };
  });

  return [...countEach(phrases.map(({ text }) => text))].flatMap(([text, times], i): Phrase[] => [
    ...(i === 0 ? [] : [", "]),
    { kind: "fault", id: phrases.find((phrase) => phrase.text === text)!.id, text },
    ...(times === 1 ? [] : [` ${times} times`]),
  ]);
}

/** Describes a fault in a few words. `isOver` is set if it ended before any request of its step. */
function describeState(fault: RecordedFault, nodes: readonly string[], isOver: boolean): string {
  const { kind, done, name } = fault;
  const {
    latencyMs,
    links,
    action,
    at,
    damage,
    to,
    signal,
    flap,
    mode,
    clients = null,
  } = fieldsOf(done);
  const targets = formatList(
    isArray(clients)
      ? clients.map((client) => `client ${Number(client)}`)
      : readTargets(done).toSorted(),
  );

  if (targets !== "") {
    const killed = signal === "SIGTERM" ? "stopped with SIGTERM" : "killed";
    if (kind === "new-address") return `${targets} killed and restarted at a new address`;
    if (kind === "kill") return `${targets} ${killed}${isOver ? " and restarted" : ""}`;
    if (kind === "pause") return `${targets} paused`;
    if (kind === "wipe") return `${targets} wiped`;
    if (fieldsOf(damage)["kind"] === "lose-unsynced") {
      return `power failure ${isOver ? "and restart " : ""}of ${targets}`;
    }
    if (nameDiskFault(done) === "slow disk") return `slow disks at ${targets}`;
    if (nameDiskFault(done) !== null) return `${nameDiskFault(done)} at ${targets}`;
    if (kind === "upgrade") return `${targets} ${to === "previous" ? "downgraded" : "upgraded"}`;
    if (action === kind && typeof at === "string") return `${at} is asked to ${kind} ${targets}`;
    const get = readTargets(done).length > 1 ? "get" : "gets";
    if (action === kind) return `${targets} ${get} the action ${kind}`;
  }

  const cuts = groupCuts(readCutLinks(done)).map(({ left, right, canSend, canReceive }) => {
    const isFromAll = left.length + right.length === nodes.length;
    const peers = (word: string): string => (isFromAll ? "" : ` ${word} ${formatList(right)}`);
    if (canSend) return `${formatList(left)} cannot receive${peers("from")}`;
    if (canReceive) return `${formatList(left)} cannot send${peers("to")}`;
    return `${formatList(left)} cut off${peers("from")}`;
  });
  const what = typeof latencyMs === "number" ? `${formatDuration(latencyMs)} delay` : name;
  const other = targets === "" ? what + locate(links, nodes) : `${what} (${targets})`;
  return (
    (cuts.join(", ").replaceAll("client:", "client ") || other) +
    (flap ? " repeatedly" : "") +
    (isOver ? " briefly" : "") +
    (CUT_REMARKS.get(mode) ?? "")
  );
}

/** Some defects need a connection that times out or breaks, which a cut that holds messages never has. */
const CUT_REMARKS = new Map<Json | undefined, string>([
  ["drop", " (packets dropped)"],
  ["reset", " (connections reset)"],
]);

/** Such as ` at n1`, if these are links of just one node. */
function locate(links: Json | undefined, nodes: readonly string[]): string {
  const ends = isArray(links) ? links.map((link) => Object.values(fieldsOf(link))) : [];
  const common = nodes.filter((node) => ends.every((pair) => pair.includes(node)));
  return common.length === 1 && ends.length > 0 ? ` at ${common[0]}` : "";
}

/** Says which version each node has at an event, in a cluster that began with the previous one. */
function describeVersions(history: History, at: number): string {
  const { nodes } = readRunRecord(history)!;
  const changes = history.faults.filter(
    ({ f, phase, index }) => f === "upgrade" && phase === "begin" && index <= at,
  );
  const isNew = (node: string): boolean =>
    fieldsOf(changes.findLast(({ value }) => readTargets(value).includes(node))?.value)["to"] ===
    "new";

  return Object.entries({
    Previous: nodes.filter((node) => !isNew(node)),
    New: nodes.filter(isNew),
  })
    .filter(([, group]) => group.length > 0)
    .map(([version, group]) => `${version} version: ${formatList(group)}.`)
    .join(" ");
}

/** Lists when messages were held, and when nodes resumed, took over or exited. */
function listNotes(history: History, faults: readonly RecordedFault[]): readonly StoryEvent[] {
  const { run = [] } = history;
  const holds = run
    .filter(({ f }) => f === "held")
    .map(({ index, time, value }) => {
      const { messages, passed } = fieldsOf(value);
      const count = formatCount(Number(messages), "message");
      const links = (Array.isArray(passed) ? passed : [])
        .map(fieldsOf)
        .map(({ from, to }) => [from, to].filter((node) => typeof node === "string").join("→"));
      const which = links.length === 0 ? "" : ` (${links.join(", ")})`;
      return { index, time, node: null, text: `Links stop after ${count}${which}.` };
    });
  const resumes = faults
    .filter(({ kind, done }) => kind === "pause" && readTargets(done).length > 0)
    .map((fault) => {
      const { index, time } = findRevert(fault);
      const nodes = readTargets(fault.done).toSorted();
      const node = nodes.length === 1 ? nodes[0]! : null;
      return { index, time, node, text: `${formatList(nodes)} ${node ? "resumes" : "resume"}.` };
    });
  const leaders = listLeaderChanges(history).map(({ node, from, fromTime }) => ({
    index: from,
    time: fromTime,
    node,
    text: `${node} is the new leader.`,
  }));
  const takeovers = listOutages(history).flatMap((outage) => {
    const served = outage.keys.served.find(({ index }) => index === findTakeover(outage));
    if (served === undefined) return [];

    const { index, node, ms } = served;
    const text = `${node} serves in place of ${formatList(outage.nodes)}.`;
    const time = (outage.fromMs + ms) * 1e6;
    return { index: moveBeforeSilence(index, node, faults), time, node, text };
  });
  const exits = (readRunRecord(history)?.exits ?? []).map(({ index, time, node, ...exit }) => {
    const isRestart = exit.state === "starting" || exit.state === "not-ready";
    const what = isRestart ? "does not start again" : "exits by itself";
    return { index, time, node, text: `${node} ${what} (${exit.status}).` };
  });
  // A node that is both cut off and paused has two outages, which share one takeover.
  const distinct = uniqBy(takeovers, ({ index, text }) => `${index} ${text}`);
  return [holds, resumes, leaders, distinct, exits]
    .flat()
    .map((note) => ({ ...note, kind: "note" }));
}

interface Surroundings {
  readonly faults: readonly RecordedFault[];
  /** The last event of the story, and its time. */
  readonly to: number;
  readonly endTime: number;
  readonly findStep: (index: number) => number;
}

/** Such as `open for 1.8 s, sent 40 ms after the fault of step 2`. */
function describeTiming(
  { type, invoked, completed, start, end }: ShownOperation,
  { faults, to, endTime, findStep }: Surroundings,
): string {
  const format = (ns: number): string => formatDuration(Math.max(0, ns) / 1e6);
  let open = `open for ${format((end ?? endTime) - start)}`;
  if (end === null || completed! > to) open = `still open after ${format(endTime - start)}`;
  else if (type === "info") open = `given up after ${format(end - start)}`;

  const begins = faults.map(({ begin }) => begin).toSorted((a, b) => a.index - b.index);
  const nearest = begins.findLast(({ index }) => index < invoked) ?? begins[0];
  if (nearest === undefined) return open;

  const side = nearest.index < invoked ? "after" : "before";
  const distance = format(Math.abs(start - nearest.time));
  return `${open}, sent ${distance} ${side} the fault of step ${findStep(nearest.index) + 1}`;
}

/** What a request should have got instead, if it has missed a write. */
function describeExpected(
  op: ShownOperation,
  { miss, lost: missed = miss?.write }: Placed,
  { noted, stored }: { readonly noted: readonly ShownOperation[]; readonly stored: StoredValues },
  { operations }: History,
): string | undefined {
  if (missed === undefined) return undefined;
  if (op.f === "cas") return "expected a refusal";

  // The story may show that the missed write was overwritten in its turn.
  const later = noted.findLast(
    ({ f, type, invoked, completed }) =>
      f === "write" && type === "ok" && endOf(missed) < invoked && completed! < op.invoked,
  );
  const lost = operations.find(({ invoked }) => invoked === later?.invoked) ?? missed;
  const hasRival = operations.some(
    (other) =>
      other.key === lost.key &&
      other.invoked !== lost.invoked &&
      other.f !== "read" &&
      other.type !== "fail" &&
      other.invoked < op.completed! &&
      (other.type === "info" || endOf(other) > lost.invoked),
  );
  const value = stored.translate({ f: "write", key: lost.key, value: valueWritten(lost) ?? null });
  return `expected ${quote(value)}${hasRival ? " or newer" : ""}`;
}

/** Says what a node made of a request. */
function describeAnswer(op: ShownOperation, picture: Picture): string {
  const { f, type, key, value } = op;
  const node = describeAnsweringNode(op) ?? "The database";
  const name = key === null ? "its value" : markKey(formatKey(key));
  const shown = markOthers(quote(value), op);
  const assignment = key === null ? shown : `${name} = ${shown}`;
  if (f === "read" && type === "ok") return `${node} returns ${assignment}`;

  let request = formatOperation(op, TEXT_LENGTH_MAX) + (key === null ? "" : ` on ${name}`);
  if (f === "read") {
    request = `a read of ${name}`;
  } else if (f === "write") {
    request = value === null ? `a delete of ${name}` : assignment;
  } else if (f === "cas" && isArray(value)) {
    request = `a cas of ${name} from ${quote(value[0])} to ${quote(value[1])}`;
  } else if (picture.kind === "transactions") {
    const txn = picture.transactions.find(({ invoked }) => invoked === op.invoked);
    const steps = txn && formatTransactionSteps(txn, picture.edges, TEXT_LENGTH_MAX);
    if (txn) request = `${txn.name} of client ${txn.process} (${steps})`;
  }

  if (type === "ok") return `${node} acknowledges ${request}`;
  return type === "fail" ? `At ${node}, ${request} fails` : `${node} leaves ${request} open`;
}

/** Such as `n1 leaves 3 writes open. n2 acknowledges 1 write.` The `paused` nodes have resumed in this step. */
function countWrites(
  events: readonly StoryEvent[],
  noun: string,
  paused: readonly string[],
): string {
  const describe = (
    writes: readonly StoryEvent[],
    verb: string,
    ending: string,
  ): readonly string[] => {
    const nodes = [...new Set(writes.map(({ node }) => node ?? "a node"))].sort();
    const text = `${formatList(nodes)} ${verb}${nodes.length === 1 ? "s" : ""} ${formatCount(writes.length, noun)}${ending}`;
    return writes.length === 0 ? [] : [text];
  };
  const select = (wanted: StoryEvent["kind"]) => events.filter(({ kind }) => kind === wanted);
  const [resumed, others] = partition(select("acknowledged"), ({ node }) =>
    paused.includes(node ?? ""),
  );
  return [
    ...describe(select("open"), "leave", " open."),
    ...describe(others, "acknowledge", "."),
    ...describe(resumed, "acknowledge", " after the pause."),
  ].join(" ");
}
