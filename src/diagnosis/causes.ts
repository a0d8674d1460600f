/**
 * The evidence that ties a violation to a fault: when and where the fault acted, and the messages
 * that it held.
 */

import { isArray, isObject, sameJson } from "../../checker/base/json.js";
import { countEach } from "../../checker/base/lists.js";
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
import { definitionOf, FAULT_KINDS } from "../../nemesis/fault.js";
import { isClient } from "../../nemesis/system.js";
import type { RecordedMessage } from "../core/message.js";
import { formatDuration } from "./format.js";
import { type RecordedFault, tookEffect } from "./spans.js";
import { findDelivery } from "./messages.js";

export interface Recording {
  readonly history: History;
  /** Only those that are not known to have had no effect. */
  readonly faults: readonly RecordedFault[];
  readonly messages: readonly RecordedMessage[];
}

/** When and where something went wrong. */
export interface Scene {
  /** The first and the last event of the proof. */
  readonly from: number;
  readonly to: number;
  /**
   * The events at which the data was last known to be right, and first seen wrong. Default: those
   * of the proof.
   */
  readonly gap?: { readonly from: number; readonly to: number };
  /** The nodes of its operations. Empty: they are not known, so no fault is named. */
  readonly nodes: readonly string[];
  /** The clients of its operations. Default: not known. */
  readonly clients?: readonly number[];
  /**
   * The write that is gone, and the nodes that are known to have returned it. Absent: that is not
   * known.
   */
  readonly lost?: Operation;
  readonly seenAt?: readonly (string | null)[];
}

/** A fault, and what it did to a node that took part. */
export interface Cause {
  readonly fault: RecordedFault;
  /** Empty if nothing shows that it came before the damage. */
  readonly effect: Sentence;
}

const endIndex = ({ end }: RecordedFault): number => end?.index ?? Infinity;

/**
 * The faults between `from` and `to` that touched a node of the scene, or the leader of that time.
 */
export function findCauses(scene: Scene, { history, faults }: Recording): readonly Cause[] {
  const { from, to, nodes, clients = [], lost, seenAt } = scene;
  // What a node returns while it is cut off does not show that the cluster has it.
  const isolating = faults.find(
    (fault) =>
      lost !== undefined &&
      seenAt !== undefined &&
      fault.begin.index < lost.invoked &&
      endIndex(fault) > endOf(lost) &&
      [findAnsweringNode(lost), ...seenAt].every((node) => listCutOff(fault).includes(node ?? "")),
  );
  if (isolating !== undefined) {
    return [
      {
        fault: isolating,
        effect: [
          faultPhrase(isolating),
          " had cut off ",
          nodePhrase(findAnsweringNode(lost!)!),
          " when it acknowledged that write",
        ],
      },
    ];
  }
  const leaders =
    nodes.length === 0 ? [] : findLeaders(history, lost?.invoked ?? from, lost?.completed ?? from);
  return faults.flatMap((fault) => {
    if (fault.begin.isUninterpreted) return [];
    const effect =
      fault.begin.index < to && endIndex(fault) > from
        ? (describeClientEffect(fault, clients) ?? describeEffect(fault, nodes, leaders))
        : null;
    return effect === null ? [] : { fault, effect: describeTiming(fault, effect, scene) };
  });
}

/**
 * A fault that was already active is only a circumstance. One that began later is named if the data
 * was right until then.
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

/** Whether no fault was active during the scene, and none had ever touched its nodes. */
export const isUntouched = ({ from, to, nodes }: Scene, { history, faults }: Recording): boolean =>
  faults.every(
    (fault) =>
      fault.begin.index > to ||
      (endIndex(fault) < from &&
        !fault.begin.isUninterpreted &&
        nodes.length > 0 &&
        listNodes(fault).length > 0 &&
        describeEffect(fault, nodes, findLeaders(history, 0, to)) === null),
  );

/** Null if the fault hit none of these clients by itself. */
function describeClientEffect(fault: RecordedFault, clients: readonly number[]): Sentence | null {
  const hit = isObject(fault.done) ? (fault.done["clients"] ?? null) : null;
  const client = clients.find((one) => isArray(hit) && hit.includes(one));
  return client === undefined
    ? null
    : [cutLinks(fault).length > 0 ? " cut off " : " hit ", clientPhrase(client)];
}

/** Null if the fault touched none of the nodes. */
function describeEffect(
  fault: RecordedFault,
  nodes: readonly string[],
  leaders: readonly string[],
): Sentence | null {
  const all = [...nodes, ...leaders];
  const name = (node: string): Sentence => [
    ...(leaders.includes(node) ? ["the leader "] : []),
    nodePhrase(node),
  ];
  const [isolated, hit] = [listCutOff(fault), listNodes(fault)].map((those) =>
    all.find((node) => those.includes(node)),
  );
  if (isolated !== undefined) return [" cut off ", ...name(isolated)];
  const [cut, slowed] = [cutLinks(fault), listLinks(fault)].map((links) =>
    links.find(({ from, to }) => all.includes(from) && all.includes(to)),
  );
  const link = cut ?? slowed;
  if (link !== undefined) {
    return [
      ` ${cut ? "cut" : "disturbed"} the link from `,
      ...name(link.from),
      " to ",
      ...name(link.to),
    ];
  }
  if (hit === undefined) return null;
  const others = listNodes(fault).length - 1;
  const rest = others === 0 ? [] : [` and ${formatCount(others, "other node")}`];
  return [hasStopped(fault, hit) ? " stopped " : " hit ", ...name(hit), ...rest];
}

/** With more, the evidence points to none of them, so they are only listed. */
const NAMED_MAX = 2;
/** So many fit into a line. */
const LISTED_MAX = 4;

export function describeCauses(causes: readonly Cause[]): Sentence {
  const named = causes.filter(({ effect }) => effect.length > 0);
  if (named.length <= NAMED_MAX) {
    return joinSentences(...named.map(({ effect }) => finishSentence(effect)));
  }

  // Churn adds a delay to many of its outages.
  const outages = named.filter(({ fault }) => fault.kind !== "delay");
  const listed = (outages.length > 0 ? outages : named).slice(0, LISTED_MAX);
  const others = named.length - listed.length;
  return finishSentence([
    "several faults hit these nodes in that time: ",
    ...listed.flatMap(({ fault }, i) => [...(i === 0 ? [] : [", "]), faultPhrase(fault)]),
    ...(others === 0 ? [] : [` and ${others} more`]),
  ]);
}

/** The nodes that lost the most links in a partition: its smaller side. */
function listCutOff(fault: RecordedFault): readonly string[] {
  const links = cutLinks(fault).filter(({ from, to }) => !isClient(from) && !isClient(to));
  const counts = [...countEach(links.flatMap(({ from, to }) => [from, to]))];
  const most = Math.max(...counts.map(([, count]) => count));
  const nodes = counts.flatMap(([node, count]) => (count === most ? node : []));
  return nodes.length === counts.length ? [] : nodes;
}

/** The links that a fault slowed or disturbed otherwise, as recorded. */
function listLinks({ done }: RecordedFault): ReturnType<typeof cutLinks> {
  const links = isObject(done) ? (done["links"] ?? null) : null;
  return (isArray(links) ? links : []).flatMap((link) => {
    const { from, to } = isObject(link) ? link : {};
    return typeof from === "string" && typeof to === "string" ? { from, to } : [];
  });
}

/** Not known to have had no effect. */
export const isEffective = (fault: RecordedFault): boolean =>
  tookEffect(fault) !== false && !(isObject(fault.done) && "nothing" in fault.done);

/** Whether the fault ended the process of this node. */
export function hasStopped(fault: RecordedFault, node: string | null): boolean {
  const kind = FAULT_KINDS.find((one) => one === fault.kind);
  const isDown = kind !== undefined && definitionOf(kind).stopsNodes === true;
  return isDown && isEffective(fault) && node !== null && listNodes(fault).includes(node);
}

/** The nodes that the record of a fault lists. */
export function listNodes({ done }: RecordedFault): readonly string[] {
  const names = isObject(done) ? done["nodes"] : null;
  return Array.isArray(names) ? names.filter((name) => typeof name === "string") : [];
}

/** Directed links that a partition cut, as recorded. */
export function cutLinks({
  done,
}: RecordedFault): readonly { readonly from: string; readonly to: string }[] {
  const grudge = isObject(done) ? (done["grudge"] ?? null) : null;
  if (!isObject(grudge)) return [];
  return Object.entries(grudge).flatMap(([to, senders]) =>
    Array.isArray(senders)
      ? senders.filter((from) => typeof from === "string").map((from) => ({ from, to }))
      : [],
  );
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
  /** ns since the start of the run. */
  readonly sent: number;
  /** null: not before the end of the run. */
  readonly arrived: number | null;
  /** The fault that cut this link meanwhile; null if there was none. */
  readonly fault: Pick<RecordedFault, "id" | "kind" | "name"> | null;
}

/**
 * Finds the message that brought the write to the node that was read. Returns null if it is
 * ambiguous, or arrived in time.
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
      cutLinks(each).some((link) => link.from === from && link.to === to),
  );
  return {
    from,
    to,
    sent,
    arrived,
    fault: fault === undefined ? null : { id: fault.id, kind: fault.kind, name: fault.name },
  };
};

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
