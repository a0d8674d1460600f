/**
 * The evidence that ties a violation to a fault: when and where the fault acted, and the messages
 * that it held.
 */

import { isArray, sameJson } from "../../checker/base/json.js";
import { formatCount } from "../../checker/base/text.js";
import {
  endOf,
  findAnsweringNode,
  type History,
  type Operation,
} from "../../checker/history/operation.js";
import { valueWritten } from "../../checker/model/register.js";
import { findLeaders } from "../../checker/run/leaders.js";
import {
  clientPhrase,
  finishSentence,
  joinSentences,
  nodePhrase,
  type Phrase,
  type Sentence,
} from "../../checker/sentence.js";
import type { Miss } from "../../checker/staleness/misses.js";
import type { RecordedMessage } from "../core/message.js";
import { formatDuration } from "./format.js";
import type { RecordedFault } from "./spans.js";
import { findDelivery } from "./messages.js";
import { readCutLinks, readTargets } from "../../nemesis/absent-nodes.js";
import { hasFailedOver } from "../../checker/run/outages.js";
import type { LinkName } from "../../nemesis/system.js";
import { fieldsOf, objectsOf } from "../../checker/run/run-record.js";

/** What is known about a run: its operations, faults and messages. */
export interface Recording {
  readonly history: History;
  /** Faults that are known to have had no effect are left out. */
  readonly faults: readonly RecordedFault[];
  readonly messages: readonly RecordedMessage[];
}

/** When and where something went wrong. */
export interface Scene {
  /** The index of the first event of the proof. */
  readonly from: number;
  /** The index of the last event of the proof. */
  readonly to: number;
  /**
   * The events at which the data was last known to be right, and first seen wrong. By default they
   * are the first and the last event of the proof.
   */
  readonly gap?: { readonly from: number; readonly to: number };
  /** The nodes that served the operations. It is empty if none is known. */
  readonly nodes: readonly string[];
  /** The clients that sent the operations, if they are known. */
  readonly clients?: readonly number[];
  /** The write that is gone, if it is known. */
  readonly lost?: Operation;
  /** The nodes that returned the lost write before it was gone, if they are known. */
  readonly seenAt?: readonly (string | null)[];
}

/** A fault, and what it did to a node that took part. */
export interface Cause {
  readonly fault: RecordedFault;
  /** What the fault did. It is empty if nothing shows that the fault came before the damage. */
  readonly effect: Sentence;
}

const endIndex = ({ end }: RecordedFault): number => end?.index ?? Infinity;

/**
 * The faults between `from` and `to` that touched a node of the scene, the leader that the database
 * reported, or a node whose keys were taken over.
 */
export function findCauses(scene: Scene, { history, faults }: Recording): readonly Cause[] {
  const isolation = findIsolation(scene, faults);
  if (isolation !== null) return [isolation];

  const { from, to, nodes, clients = [], lost } = scene;
  const leaders =
    nodes.length === 0 ? [] : findLeaders(history, lost?.invoked ?? from, lost?.completed ?? from);

  return faults.flatMap((fault) => {
    const wasActive = fault.begin.index < to && endIndex(fault) > from;
    if (fault.begin.isUninterpreted || !wasActive) return [];

    const owners = fault.outage && hasFailedOver(fault.outage) ? fault.outage.nodes : [];
    const effect =
      describeClientEffect(fault, clients) ?? describeEffect(fault, [...nodes, ...owners], leaders);
    return effect === null ? [] : { fault, effect: describeTiming(fault, effect, scene) };
  });
}

/**
 * Finds the partition that had cut off the node that acknowledged a lost write, together with all
 * nodes that returned that write. Nothing then shows that the write ever reached the rest of the
 * cluster.
 */
function findIsolation({ lost, seenAt }: Scene, faults: readonly RecordedFault[]): Cause | null {
  if (lost === undefined || seenAt === undefined) return null;

  const writer = findAnsweringNode(lost);
  const fault = faults.find(
    (fault) =>
      fault.begin.index < lost.invoked &&
      endIndex(fault) > endOf(lost) &&
      [writer, ...seenAt].every((node) => listCutOff(fault).includes(node ?? "")),
  );
  if (fault === undefined) return null;

  return {
    fault,
    effect: [
      faultPhrase(fault),
      " had cut off ",
      nodePhrase(writer!),
      " when it acknowledged that write",
    ],
  };
}

/**
 * Says when a fault acted, relative to the time in which the data went wrong. A fault that was
 * already active is only a circumstance. The sentence is empty for a fault outside that time.
 */
function describeTiming(
  fault: RecordedFault,
  effect: Sentence,
  { from, to, gap = { from, to } }: Scene,
): Sentence {
  if (endIndex(fault) < gap.from || fault.begin.index > gap.to) return [];
  if (fault.begin.index > gap.from) return [faultPhrase(fault), ...effect, " in between"];

  return [
    endIndex(fault) > to ? "this happened during " : "this began during ",
    faultPhrase(fault),
    ", which",
    ...effect,
  ];
}

/** Whether no fault was active during the scene. */
export const isBetweenFaults = ({ from, to }: Scene, { faults }: Recording): boolean =>
  faults.every((fault) => fault.begin.index > to || endIndex(fault) < from);

/**
 * Names the client that the fault was aimed at. Returns null if the fault hit none of `clients`.
 */
function describeClientEffect(fault: RecordedFault, clients: readonly number[]): Sentence | null {
  const { clients: hit = null } = fieldsOf(fault.done);
  const client = clients.find((sender) => isArray(hit) && hit.includes(sender));
  if (client === undefined) return null;

  return [readCutLinks(fault.done).length > 0 ? " cut off " : " hit ", clientPhrase(client)];
}

/** Says what the fault did to one of the nodes or leaders. Returns null if it touched none. */
function describeEffect(
  fault: RecordedFault,
  nodes: readonly string[],
  leaders: readonly string[],
): Sentence | null {
  const involved = [...nodes, ...leaders];
  const name = (node: string): Sentence => [
    ...(leaders.includes(node) ? ["the leader "] : []),
    nodePhrase(node),
  ];

  const cutOff = listCutOff(fault);
  const isolated = involved.find((node) => cutOff.includes(node));
  if (isolated !== undefined) return [" cut off ", ...name(isolated)];

  const isBetweenThem = ({ from, to }: LinkName): boolean =>
    involved.includes(from) && involved.includes(to);
  const cut = readCutLinks(fault.done).find(isBetweenThem);
  const link = cut ?? listLinks(fault).find(isBetweenThem);
  if (link !== undefined) {
    return [
      ` ${cut ? "cut" : "disturbed"} the link from `,
      ...name(link.from),
      " to ",
      ...name(link.to),
    ];
  }

  const targets = readTargets(fault.done);
  const hit = involved.find((node) => targets.includes(node));
  if (hit === undefined) return null;

  const others = targets.length - 1;
  const rest = others === 0 ? [] : [` and ${formatCount(others, "other node")}`];
  return [hasStopped(fault, hit) ? " stopped " : " hit ", ...name(hit), ...rest];
}

/** With more causes than this, the evidence points to none of them, so they are only listed. */
const NAMED_MAX = 2;
/** This many names of faults fit into a line. */
const LISTED_MAX = 4;

/** Says what each fault did, or only lists the faults if there are many. */
export function describeCauses(causes: readonly Cause[]): Sentence {
  const named = causes.filter(({ effect }) => effect.length > 0);
  if (named.length <= NAMED_MAX) {
    return joinSentences(...named.map(({ effect }) => finishSentence(effect)));
  }

  // Churn adds a delay to many of its outages, so delays are listed only if there is nothing else.
  const outages = named.filter(({ fault }) => fault.kind !== "delay");
  const listed = (outages.length > 0 ? outages : named).slice(0, LISTED_MAX);
  const others = named.length - listed.length;
  return finishSentence([
    "several faults hit these nodes in that time: ",
    ...listed.flatMap(({ fault }, i) => [...(i === 0 ? [] : [", "]), faultPhrase(fault)]),
    ...(others === 0 ? [] : [` and ${others} more`]),
  ]);
}

const listCutOff = ({ away }: RecordedFault): readonly string[] =>
  away?.how === "cut off" ? away.nodes : [];

/** The links that a fault slowed or disturbed otherwise, as recorded. */
const listLinks = ({ done }: RecordedFault): readonly LinkName[] =>
  objectsOf(fieldsOf(done)["links"]).flatMap(({ from, to }) =>
    typeof from === "string" && typeof to === "string" ? { from, to } : [],
  );

/** Whether the fault ended the process of this node. */
export function hasStopped(fault: RecordedFault, node: string | null): boolean {
  const { how, nodes = [] } = fault.away ?? {};
  const isDown = how === "down" || how === "restarting";
  return isDown && nodes.includes(node ?? "");
}

const faultPhrase = ({ id, name }: Pick<RecordedFault, "id" | "name">): Phrase => ({
  kind: "fault",
  id,
  text: name,
});

/** The message that should have brought a write to a node, and what delayed it. */
export interface Delivery {
  readonly from: string;
  readonly to: string;
  /** When the message was sent, in nanoseconds since the start of the run. */
  readonly sent: number;
  /** When it arrived, or null if it had not arrived by the end of the run. */
  readonly arrived: number | null;
  /** The fault that cut this link meanwhile, or null if there was none. */
  readonly fault: Pick<RecordedFault, "id" | "kind" | "name"> | null;
}

/**
 * Finds the message that brought the write to the node that was read. Returns null if the message
 * is ambiguous, or arrived in time.
 */
export const findMessage = (
  { read, write }: Pick<Miss, "read" | "write">,
  { history, messages, faults }: Recording,
): Delivery | null => {
  if (read.node === null || write.node === null || read.key === null || messages.length === 0) {
    return null;
  }

  const value = valueWritten(write);
  const message = findDelivery(messages, {
    operation: write.invoked,
    key: read.key,
    value,
    from: write.node,
    to: read.node,
    before: read.invokedTime,
    // Another write of the same value at that time would have a message of the same content.
    isUnique: (until) =>
      !history.operations.some(
        (op) =>
          op.key === read.key &&
          op.invoked !== write.invoked &&
          op.type !== "fail" &&
          op.f !== "read" &&
          op.invokedTime <= until &&
          (op.type === "info" ||
            (op.completedTime ?? Number.POSITIVE_INFINITY) >= write.invokedTime) &&
          sameJson(valueWritten(op), value),
      ),
  });

  if (message === null) return null;

  const { from, to, sent, arrived } = message;
  const fault = faults.find(
    (each) =>
      each.begin.time <= read.invokedTime &&
      (each.end?.time ?? Number.POSITIVE_INFINITY) >= Math.max(sent, read.invokedTime) &&
      readCutLinks(each.done).some((link) => link.from === from && link.to === to),
  );

  return {
    from,
    to,
    sent,
    arrived,
    fault: fault === undefined ? null : { id: fault.id, kind: fault.kind, name: fault.name },
  };
};

/** Says why a write had not reached the node that was read. */
export const describeDelivery = (
  { from, to, sent, arrived, fault }: Delivery,
  write: Operation,
): Sentence => {
  const subject: Sentence = [nodePhrase(to), " had not received that write: "];
  const late = arrived === null ? null : formatDuration((arrived - sent) / 1e6);

  if (fault !== null) {
    const effect =
      late === null
        ? " had cut the link, and its replication message never arrived."
        : ` held its replication message for ${late}.`;
    return [...subject, faultPhrase(fault), effect];
  }

  if (write.completedTime !== null && sent > write.completedTime) {
    return [...subject, nodePhrase(from), " confirmed it before passing it on."];
  }
  return [
    ...subject,
    late === null
      ? "its replication message never arrived."
      : `its replication message took ${late}.`,
  ];
};
