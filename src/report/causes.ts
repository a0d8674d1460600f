/** What the history records around a violation: what became of a write that a read missed, and which faults were involved. */

import { isReadStep } from "../../checker/model/signatures.js";
import { isArray, isObject } from "../../checker/base/json.js";
import { countWhile } from "../../checker/base/lists.js";
import { formatCount } from "../../checker/base/text.js";
import { canonical } from "../../checker/history/canonical.js";
import type { Json } from "../../checker/history/event.js";
import { endOf, type History, type Operation } from "../../checker/history/operation.js";
import { valueRead, valueWritten } from "../../checker/model/register.js";
import { parseMicroOps } from "../../checker/workload/written-once.js";
import { definitionOf, FAULT_KINDS } from "../../nemesis/fault.js";
import { capitalize, formatList } from "./chart/format.js";
import { type RecordedFault, tookEffect } from "./chart/spans.js";
import type { Phrase, Sentence } from "./sentence.js";

export interface Recording {
  readonly history: History;
  readonly faults: readonly RecordedFault[];
  /** Number of writes that are missing at the end; null: not measured. */
  readonly lostWrites: number | null;
}

/** The operations that were invoked at this event or later. */
export function* operationsFrom({ operations }: History, event: number): Generator<Operation> {
  for (let i = countWhile(operations.length, (at) => operations[at]!.invoked < event); i < operations.length; i++)
    yield operations[i]!;
}

/** A read that began after a write of its key had been acknowledged, and did not return it. */
export interface MissedWrite {
  readonly key: Json;
  readonly value: Json;
  readonly write: Operation;
  readonly read: Operation;
}

/** A write that no read returned from then on. */
export interface Loss {
  /** The fault that stopped the acknowledging node before the read; null: none did. */
  readonly crash: RecordedFault | null;
  /** Whether another operation wrote the same value, which later reads may have returned. */
  readonly isRewritten: boolean;
}

/**
 * Tells a lost write from a stale read. A write that no later read returns may just have been overwritten before a lagging
 * replica caught up. So it counts as lost only if nothing replaced it until the last of several reads, or if the read went to a
 * node that accepts writes, and the node that acknowledged it was stopped in between, or cut off in a run that lost writes.
 */
export function findLoss(missed: MissedWrite, { history, faults, lostWrites }: Recording): Loss | null {
  const { key, value, write, read } = missed;
  const isWrite = (other: Json): boolean => canonical(other) === canonical(value);
  let rewrittenAt = Number.POSITIVE_INFINITY;
  let [reads, isReplaced, acceptsWrites] = [0, false, read.node === write.node];
  const [stale = null] = accessOf(read, key).returned;
  const isStale = (other: Json): boolean => canonical(other) === canonical(stale);
  let isRestored = false;
  for (const op of operationsFrom(history, write.invoked + 1)) {
    if (op.type === "fail") continue;
    const { returned, written } = accessOf(op, key);
    if (written.some(isWrite)) rewrittenAt = Math.min(rewrittenAt, op.invoked);
    if (written.some(isStale)) isRestored = true;
    if (!acceptsWrites && op.type === "ok" && op.node === read.node && isUpdate(op)) acceptsWrites = true;
    if (op.invoked < read.invoked) {
      // Another replica may have answered with it at the same time.
      if (endOf(op) > read.invoked && endOf(op) < rewrittenAt && returned.some(isWrite)) return null;
      continue;
    }
    for (const result of returned) {
      // A list keeps its elements, so nothing replaces one.
      const isList = op.f === "txn" && isArray(result);
      const isFound = isWrite(result) || (isList && result.some(isWrite));
      if (isFound && endOf(op) < rewrittenAt) return null;
      isReplaced = isFound || (!isList && !isStale(result));
      reads++;
    }
  }
  if (reads === 0) return null;
  const isRewritten = rewrittenAt !== Number.POSITIVE_INFINITY;
  const crash = faults.find(
    (fault) => hasStopped(fault, write.node) && fault.begin.index > write.invoked && fault.begin.index < read.invoked,
  );
  if (crash !== undefined && acceptsWrites) return { crash, isRewritten };
  const isCutOff = faults.some(
    (fault) =>
      fault.begin.index < endOf(write) &&
      (fault.end?.index ?? Number.POSITIVE_INFINITY) > write.invoked &&
      cutLinks(fault).some(({ from, to }) => from === write.node && to === read.node),
  );
  if (isCutOff && acceptsWrites && (lostWrites ?? 0) > 0) return { crash: null, isRewritten };
  const isMissingAtEnd = reads > 1 && !isReplaced && !isRestored && !isRewritten && lostWrites !== 0;
  return isMissingAtEnd ? { crash: null, isRewritten } : null;
}

const isUpdate = ({ f, value }: Operation): boolean =>
  f === "txn" ? (parseMicroOps(value) ?? []).some(([step]) => !isReadStep(step)) : f === "write" || f === "cas";

interface KeyAccess {
  readonly returned: readonly Json[];
  readonly written: readonly Json[];
}

function accessOf(op: Operation, key: Json): KeyAccess {
  if (op.f !== "txn") {
    const isOwn = op.key === key;
    return {
      returned: isOwn && op.type === "ok" && (op.f === "read" || op.f === "cas") ? [valueRead(op)] : [],
      written: isOwn && (op.f === "write" || op.f === "cas") ? [valueWritten(op)] : [],
    };
  }
  const steps = (parseMicroOps(op.result ?? op.value) ?? []).filter(([, name]) => canonical(name) === canonical(key));
  return {
    returned: op.type === "ok" ? steps.filter(([f]) => f === "r").map(([, , value]) => value) : [],
    written: steps.filter(([f]) => f !== "r").map(([, , value]) => value),
  };
}

export const describeLoss = ({ crash, isRewritten }: Loss, { write }: MissedWrite): Sentence => [
  isRewritten ? "No later read returned that value until it was written again." : "No later read returned that write.",
  ...(crash === null || write.node === null
    ? []
    : [" ", faultPhrase(crash, true), " had stopped ", nodePhrase(write.node), ", which acknowledged it."]),
];

/** An operation, as far as its place in the history is concerned. */
type Placed = Pick<Operation, "invoked" | "completed" | "node">;

const NAMED_MAX = 2;

/**
 * Names the faults that took effect between the first and the last of these operations. Without a message there is no proof
 * that a fault caused the violation, so this says only what it did. `suspect`: the node that gave the wrong answer.
 */
export function describeFaultsAround(
  operations: readonly Placed[],
  { history, faults }: Recording,
  { suspect = null, since }: { readonly suspect?: string | null; readonly since?: number } = {},
): Sentence {
  if (operations.length === 0) return [];
  const first = Math.min(...operations.map(({ invoked }) => invoked));
  const from = since ?? first;
  const last = Math.max(...operations.map(({ invoked }) => invoked));
  const until = Math.max(...operations.map(({ invoked, completed }) => completed ?? invoked));
  const nodes = [...new Set([suspect, ...operations.map(({ node }) => node)].filter((node) => node !== null))];
  const linkOf = (fault: RecordedFault) =>
    cutLinks(fault)
      .filter((link) => nodes.includes(link.from) && nodes.includes(link.to))
      .sort((a, b) => Number(b.to === suspect) - Number(a.to === suspect))[0];
  const hitBy = (fault: RecordedFault) => nodes.find((node) => listNodes(fault).includes(node));
  const rankOf = (fault: RecordedFault): number => {
    const node = linkOf(fault)?.to ?? hitBy(fault);
    return node === undefined ? 2 : node === suspect ? 0 : 1;
  };
  const findEnd = ({ end }: RecordedFault): number => Math.min(end?.index ?? until, until);
  const ranked = faults
    .filter((fault) => isEffective(fault) && fault.begin.index < until && findEnd(fault) > from)
    // A wrong answer follows its cause closely. Without one, the first operation is the one that suffered.
    .sort(
      (a, b) =>
        rankOf(a) - rankOf(b) ||
        (suspect === null ? a.begin.index - b.begin.index : findEnd(b) - findEnd(a) || b.begin.index - a.begin.index),
    );
  // Faults of other nodes matter only if there is nothing else.
  const named = ranked.filter((fault, i) => i === 0 || (i < NAMED_MAX && rankOf(fault) < 2));
  return named.flatMap((fault, i): Sentence => {
    const subject = [i === 0 ? "" : " ", faultPhrase(fault, true)];
    const isActive = fault.begin.index < last && findEnd(fault) >= last;
    const when = isActive ? "at the time" : findEnd(fault) < first ? "earlier" : "in between";
    const [link, node] = [linkOf(fault), hitBy(fault)];
    if (link !== undefined)
      return [...subject, " cut the link from ", nodePhrase(link.from), " to ", nodePhrase(link.to), ` ${when}.`];
    if (node !== undefined && hasStopped(fault, node)) {
      const writes = countWritesDuring(fault, history);
      const missed = writes === 0 ? "" : `, while other nodes acknowledged ${formatCount(writes, "write")}`;
      return [...subject, " stopped ", nodePhrase(node), ` ${when}${missed}.`];
    }
    const targets = listNodes(fault);
    return [...subject, `${targets.length === 0 ? "" : ` of ${formatList(targets)}`} was active ${when}.`];
  });
}

function countWritesDuring(fault: RecordedFault, history: History): number {
  const [end, stopped] = [fault.end?.index ?? Number.POSITIVE_INFINITY, listNodes(fault)];
  let count = 0;
  for (const op of operationsFrom(history, fault.begin.index)) {
    if (op.invoked > end) break;
    const isWrite = op.f === "write" || op.f === "cas";
    if (isWrite && op.type === "ok" && endOf(op) < end && !stopped.includes(op.node ?? "")) count++;
  }
  return count;
}

/** Not known to have had no effect. */
export const isEffective = (fault: RecordedFault): boolean =>
  tookEffect(fault) !== false && !(isObject(fault.done) && "nothing" in fault.done);

/** Whether the fault ended the process of this node. */
export function hasStopped(fault: RecordedFault, node: string | null): boolean {
  const kind = FAULT_KINDS.find((one) => one === fault.kind);
  const isDown = kind !== undefined && definitionOf(kind).halts === "down";
  return isDown && isEffective(fault) && node !== null && listNodes(fault).includes(node);
}

/** The nodes that the record of a fault lists. */
export function listNodes({ done }: RecordedFault): readonly string[] {
  const names = isObject(done) ? done["nodes"] : null;
  return Array.isArray(names) ? names.filter((name) => typeof name === "string") : [];
}

/** Directed links that a partition cut, as recorded. */
export function cutLinks({ done }: RecordedFault): readonly { readonly from: string; readonly to: string }[] {
  const grudge = isObject(done) ? (done["grudge"] ?? null) : null;
  if (!isObject(grudge)) return [];
  return Object.entries(grudge).flatMap(([to, senders]) =>
    Array.isArray(senders) ? senders.filter((from) => typeof from === "string").map((from) => ({ from, to })) : [],
  );
}

export const nodePhrase = (name: string): Phrase => ({ kind: "node", id: name, text: name });

/** `partition f1`. The faults of Jepsen have their kind in their id: `fault kill-1`. */
export function faultPhrase({ id, kind }: Pick<RecordedFault, "id" | "kind">, isFirst = false): Phrase {
  const text = `${id.startsWith(`${kind}-`) ? "fault" : kind} ${id}`;
  return { kind: "fault", id, text: isFirst ? capitalize(text) : text };
}
