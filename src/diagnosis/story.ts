/**
 * The story of a violation in a walk: numbered steps, with the faults and the answers of each.
 *
 * A walk has so few requests that all of it can be shown, up to the violation. The steps come from
 * the history and not from the plan, so they have only what really happened.
 */

import { isArray, type Json } from "../../checker/base/json.js";
import { formatCount } from "../../checker/base/text.js";
import { shortenFiller } from "../../checker/edge-cases.js";
import { findAnsweringNode, findOperation, type History } from "../../checker/history/operation.js";
import type { ShownOperation } from "../../checker/linearizability/details.js";
import {
  fieldsOf,
  listTrials,
  type RecordedTrial,
  readRunRecord,
} from "../../checker/run/run-record.js";
import type { Sentence } from "../../checker/sentence.js";
import { readCutLinks, readTargets } from "../../nemesis/absent-nodes.js";
import { Encoding } from "../core/encoding.js";
import type { TestSpec } from "../core/test-spec.js";
import { groupCuts } from "./cuts.js";
import {
  formatDuration,
  formatList,
  formatOperation,
  toShownOperation,
  truncate,
} from "./format.js";
import { collectFaults, type RecordedFault } from "./spans.js";
import type { Example, Placed } from "./symptoms.js";

export interface StoryStep {
  /** When the step began, in nanoseconds since the start of the run. */
  readonly time: number;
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
}

/** More requests would not fit on a page. Those outside of the proof are then only counted. */
const REQUESTS_MAX = 2000;

/** Lists the steps that led to an occurrence. Returns null unless its proof lies within walks. */
export function listStorySteps(
  occurrence: Placed & Pick<Example, "operations" | "picture" | "span">,
  history: History,
  config: TestSpec | null,
): readonly StoryStep[] | null {
  const { trial, key, operations: proof, picture, span = occurrence } = occurrence;
  if (trial === null) return null;

  // What one walk has left behind may show only in a later one.
  const beginning = Math.min(occurrence.from, span.from, ...proof);
  const earlier = listTrials(history).filter((one) => one.from <= trial.from);
  const first = earlier.findLastIndex((one) => one.from <= beginning);
  const walks = earlier.slice(first);
  if (first < 0 || !walks.every(({ isWalk }) => isWalk)) return null;

  const { from } = walks[0]!;
  const isOfStep = (event: number): boolean =>
    walks.some((walk) => walk.from < event && event < walk.stopped);

  // A read-back of all keys at once is not among the operations of the history.
  const drawn = picture.kind === "intervals" ? picture.operations : [];
  const ends = proof.map((invoked) => findOperation(history, invoked)?.completed ?? invoked);
  const to = Math.max(occurrence.to, span.to, ...ends);
  const requests = history.operations
    .filter(({ invoked }) => from < invoked && invoked <= to)
    .filter((op) => isOfStep(op.invoked) || op.key === key || proof.includes(op.invoked))
    .map(toShownOperation)
    .concat(drawn.filter(({ isReadBack }) => isReadBack));

  const { nodes, edgeCases, hasBareKeys } = readRunRecord(history)!;
  const faults = collectFaults(history)
    .filter(({ begin }) => from < begin.index && begin.index < to)
    .filter(({ done }) => !("nothing" in fieldsOf(done)))
    .toSorted((a, b) => Number(a.kind === "delay") - Number(b.kind === "delay"));

  // An answer of the proof ends a step too, so that it is never shown after a fault that followed it.
  const bounds = requests.flatMap(({ invoked, completed, type }) =>
    proof.includes(invoked) && type !== "info" ? [invoked, completed!] : invoked,
  );
  const starts = findStepStarts({ walks, to }, faults, bounds);
  const findStep = (index: number): number => starts.findLastIndex((one) => one.index <= index);

  const noted = chooseNoted(
    requests.filter((op) => key !== null && op.key === key),
    proof,
  );
  // An encoding depends on the first value of each key, so it gets the requests in their order.
  const encoding = new Encoding(config?.database.keyPrefix, edgeCases, { hasBareKeys });
  const answers = requests.map((op): StoryEvent => {
    const isProof = proof.includes(op.invoked);
    const isLater = (op.completed ?? Infinity) > to;
    const isOpen = op.type === "info" || isLater;
    const index = isOpen ? op.invoked : op.completed!;

    let kind: StoryEvent["kind"] = isOpen ? "open" : "acknowledged";
    if (isProof) kind = "proof";
    else if (noted.includes(op)) kind = "note";
    else if (op.f === "read" || op.type === "fail") kind = "other";

    // What became of a request after the end of the story is not known within it.
    const seen: ShownOperation = isLater ? { ...op, type: "info", redirectedTo: undefined } : op;
    const answer = describeAnswer(seen, encoding);
    const sentIn = findStep(op.invoked);
    return {
      index,
      time: isOpen ? op.start : op.end!,
      node: findAnsweringNode(seen),
      kind,
      text: sentIn === findStep(index) ? `${answer}.` : `${answer} (asked in step ${sentIn + 1}).`,
      operation: op.isReadBack ? undefined : op.invoked,
    };
  });
  const notes = listNotes(history, faults).filter(({ index }) => index <= to);
  const events = [...answers, ...notes].toSorted((a, b) => a.index - b.index);

  const hasRegisters = requests.every(({ f }) => ["read", "write", "cas"].includes(f));
  const hasVersions = config?.nemesis.faults.includes("upgrade") === true;
  const versions = starts.map(({ last }) => (hasVersions ? describeVersions(history, last) : ""));
  return starts.map(({ index, time, last }, step) => {
    const own = events.filter((event) => findStep(event.index) === step);
    const shown = own.filter(
      ({ kind }) => requests.length <= REQUESTS_MAX || kind === "proof" || kind === "note",
    );
    const phrases = faults
      .filter(({ begin }) => begin.index <= last)
      .filter((fault) => fault.begin.index >= index || findRevert(fault).index > last)
      .filter((fault) => fault.begin.index >= index || !isSuperseded(fault, faults, last))
      .map((fault) => {
        const text = describeState(fault, nodes, findRevert(fault).index <= last);
        return { kind: "fault", id: fault.id, text } as const;
      });
    const listed = phrases.flatMap((phrase, i) => [phrase, i < phrases.length - 1 ? ", " : "."]);
    const changed = versions[step] === versions[step - 1] ? "" : versions[step];
    const none = step === 0 ? "No fault." : "All faults end.";
    return {
      time,
      faults: listed.length > 0 ? listed : [none],
      summary: `${changed} ${countWrites(own, hasRegisters ? "write" : "request")}`.trim(),
      events: shown,
      omitted: own.length - shown.length,
    };
  });
}

/**
 * Chooses the requests for the key that are shown besides the proof. A read just before the end of
 * the proof narrows down when the key went wrong. Without a proof, the last writes stand in for it.
 */
function chooseNoted(ofKey: readonly ShownOperation[], proof: readonly number[]) {
  if (proof.length === 0) {
    return ofKey.filter((op) => op.f !== "read" && op.type !== "fail").slice(-3);
  }

  const [last, previous = -1] = proof.toSorted((a, b) => b - a);
  const between = ofKey.filter(
    ({ type, invoked, completed }) => type === "ok" && previous < invoked && completed! < last!,
  );
  const read = between.findLast(({ f }) => f === "read");

  // Without the write before it, that read would seem to return a value from nowhere.
  const write =
    read && between.findLast(({ f, invoked }) => f !== "read" && invoked < read.invoked);
  return [write, read].filter((op) => op !== undefined);
}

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

/**
 * A step begins when the faults change. Changes without one of the events `bounds` between them
 * belong to one step, and `last` is the last of them. The end of a pause is an event within a step.
 */
function findStepStarts(
  { walks, to }: { readonly walks: readonly RecordedTrial[]; readonly to: number },
  faults: readonly RecordedFault[],
  bounds: readonly number[],
) {
  const changes = [
    ...faults.map(({ begin }) => begin),
    ...faults
      .filter((fault) => fault.kind !== "pause")
      .filter((fault) => !isSuperseded(fault, faults, findRevert(fault).index))
      .map(findRevert),
    ...walks.map(({ reverted, toMs }) => ({ index: reverted, time: toMs * 1e6 })),
  ].filter(({ index }) => index <= to);

  const { from, fromMs } = walks[0]!;
  const starts = [{ index: from, time: fromMs * 1e6, last: from }];
  for (const { index, time } of changes.toSorted((a, b) => a.index - b.index)) {
    const current = starts.at(-1)!;
    const isNew = bounds.some((bound) => current.last < bound && bound < index);
    if (isNew) starts.push({ index, time, last: index });
    else current.last = index;
  }
  return starts;
}

/** Describes a fault in a few words. `isOver` is set if it ended before any request of its step. */
function describeState(fault: RecordedFault, nodes: readonly string[], isOver: boolean): string {
  const { kind, done, name } = fault;
  const { latencyMs, action, damage, failure, to } = fieldsOf(done);
  const targets = formatList(readTargets(done).toSorted());
  if (kind === "kill") return `${targets} ${isOver ? "killed and restarted" : "killed"}`;
  if (kind === "pause") return `${targets} paused`;
  if (fieldsOf(damage)["kind"] === "lose-unsynced") return `power failure of ${targets}`;
  if (fieldsOf(failure)["kind"] === "slow") return `slow disks at ${targets}`;
  if (kind === "upgrade") return `${targets} ${to === "previous" ? "downgraded" : "upgraded"}`;
  if (action === kind) {
    return `${targets} gets the action ${kind}${fault.isEffective === false ? " (without success)" : ""}`;
  }

  const cuts = groupCuts(readCutLinks(done)).map(({ left, right, canSend, canReceive }) => {
    const isFromAll = left.length + right.length === nodes.length;
    const peers = (word: string): string => (isFromAll ? "" : ` ${word} ${formatList(right)}`);
    if (canSend) return `${formatList(left)} cannot receive${peers("from")}`;
    if (canReceive) return `${formatList(left)} cannot send${peers("to")}`;
    return `${formatList(left)} cut off${peers("from")}`;
  });
  const other = typeof latencyMs === "number" ? `${formatDuration(latencyMs)} delay` : name;
  return (cuts.join(", ") || other) + (isOver ? " briefly" : "");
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

/** Lists when messages were held, and when nodes resumed or exited. */
function listNotes(history: History, faults: readonly RecordedFault[]): readonly StoryEvent[] {
  const holds = history
    .run!.filter(({ f }) => f === "held")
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
    .filter(({ kind }) => kind === "pause")
    .map((fault) => {
      const { index, time } = findRevert(fault);
      const nodes = readTargets(fault.done).toSorted();
      const node = nodes.length === 1 ? nodes[0]! : null;
      return { index, time, node, text: `${formatList(nodes)} ${node ? "resumes" : "resume"}.` };
    });
  const exits = readRunRecord(history)!.exits.map(({ index, time, node, status }) => ({
    index,
    time,
    node,
    text: `${node} ends (${status}).`,
  }));
  return [...holds, ...resumes, ...exits].map((note) => ({ ...note, kind: "note" }));
}

const TEXT_LENGTH_MAX = 70;
const quote = (json: Json): string =>
  truncate(shortenFiller(JSON.stringify(json)), TEXT_LENGTH_MAX);

const formatSentKey = (key: string, encoding: Encoding): string =>
  quote(encoding.encodeKey(key)).replace(/^"([\w…]+)"$/, "$1");

/** Names the keys of a sentence as they were sent, which is how the steps of a story name them. */
export function useSentKeys(sentence: Sentence, history: History, keyPrefix?: string): Sentence {
  const { edgeCases, hasBareKeys } = readRunRecord(history)!;
  const encoding = new Encoding(keyPrefix, edgeCases, { hasBareKeys });
  return sentence.map((phrase) => {
    if (typeof phrase === "string" || phrase.kind !== "key") return phrase;

    const words = phrase.text.split(" ");
    const at = words.indexOf(phrase.id);
    if (at < 0) return phrase;
    return { ...phrase, text: words.with(at, formatSentKey(phrase.id, encoding)).join(" ") };
  });
}

/** Says what a node made of a request, with the key and the values as the database knows them. */
function describeAnswer(op: ShownOperation, encoding: Encoding): string {
  const { f, type, key, value } = op;
  const node = findAnsweringNode(op) ?? "A node";
  const name = formatSentKey(key ?? "", encoding);
  const show = (recorded: Json = null): string => {
    if (recorded === null) return "nil";
    // All other output has the value of the history, so the reader must be able to match the two.
    const sent = quote(encoding.encodeValue(key!, recorded));
    return sent.includes(quote(recorded)) ? sent : `${sent} (stands for ${quote(recorded)})`;
  };

  let request = formatOperation(op, TEXT_LENGTH_MAX);
  if (key !== null) {
    if (f === "read" && type === "ok") return `${node} returns ${name} = ${show(value)}`;

    if (f === "read") {
      request = `a read of ${name}`;
    } else if (f === "write") {
      request = value === null ? `a delete of ${name}` : `${name} = ${show(value)}`;
    } else if (f === "cas" && isArray(value)) {
      request = `a cas of ${name} from ${show(value[0])} to ${show(value[1])}`;
    } else {
      request += ` on ${name}`;
    }
  }

  if (type === "ok") return `${node} acknowledges ${request}`;
  return type === "fail" ? `At ${node}, ${request} fails` : `${node} leaves ${request} open`;
}

/** Such as `n2 acknowledges 1 write. n1 leaves 3 writes open.` */
function countWrites(events: readonly StoryEvent[], noun: string): string {
  const describe = (wanted: StoryEvent["kind"], verb: string, ending: string): string => {
    const writes = events.filter(({ kind }) => kind === wanted);
    if (writes.length === 0) return "";

    const nodes = [...new Set(writes.map(({ node }) => node ?? "a node"))].sort();
    return `${formatList(nodes)} ${verb}${nodes.length === 1 ? "s" : ""} ${formatCount(writes.length, noun)}${ending}`;
  };
  return `${describe("open", "leave", " open.")} ${describe("acknowledged", "acknowledge", ".")}`.trim();
}
