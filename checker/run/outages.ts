/**
 * The timeline of outages. An *outage* is a time in which a fault keeps some nodes away.
 *
 * Nothing here assumes that a cluster is one group with one leader. While nodes are away, a key is
 * *served* once another node has itself acknowledged a write of it, after any redirect. It was
 * served at once, or it was *taken over* after a time, or it stayed *blocked*. A run measures this
 * with a fixed set of probe keys.
 */

import { countWhile } from "../base/lists.js";
import { memoize } from "../base/memoize.js";
import { formatCount, formatDuration, formatList } from "../base/text.js";
import type { RunEvent } from "../history/event.js";
import { findAnsweringNode, type History, type Operation } from "../history/operation.js";
import { columnsOf } from "../history/operation-columns.js";
import {
  fieldsOf,
  outageStart,
  probedKeys,
  type OutageStart,
  type ProbedKeys,
  type RunRecord,
  type ServedKey,
} from "./run-record.js";
import { listKinds } from "./services.js";
import { effectsOf } from "./tested.js";

export interface Outage extends OutageStart {
  /** The event from which the fault was fully in effect, and its time. */
  readonly from: number;
  readonly fromMs: number;
  /** The event after which the fault was reverted, and its time. They are infinite until then. */
  to: number;
  toMs: number;
  /** What became of the probe keys. All lists are empty if no probes were sent. */
  keys: ProbedKeys;
}

/** Builds the timeline from the events of a run, while it goes on or afterwards. */
export class Timeline {
  /** The outages in the order in which they began. */
  readonly outages: Outage[] = [];
  /** The outages that have not ended. */
  open: readonly Outage[] = [];

  isAway(node: string | null): boolean {
    return this.open.some(({ nodes }) => nodes.includes(node ?? ""));
  }

  /** The events are untrusted, so a malformed one counts as no evidence. */
  add({ f, index, time, value }: RunEvent): void {
    const fields = fieldsOf(value);
    if (f === "away") {
      const start = outageStart.safeParse(fields);
      if (!start.success) return;

      this.outages.push({
        ...start.data,
        from: index,
        fromMs: time / 1e6,
        to: Infinity,
        toMs: Infinity,
        keys: { atOnce: [], takenOver: [], blocked: [] },
      });
      this.open = [...this.open, this.outages.at(-1)!];
    } else if (f === "keys") {
      for (const outage of this.open) outage.keys = probedKeys.parse(fields);
    } else if (f === "back") {
      for (const outage of this.open.filter((open) => open.fault === fields["fault"])) {
        outage.to = index;
        outage.toMs = time / 1e6;
      }
      this.open = this.open.filter(({ to }) => to === Infinity);
    }
  }
}

/** The outages of a recorded run whose faults took effect. */
export const listOutages = memoize(({ run = [], faults }: History): readonly Outage[] => {
  const timeline = new Timeline();
  for (const event of run) timeline.add(event);

  const effective = faults.filter(({ value }) => fieldsOf(value)["effective"] === true);
  const ids = new Set(effective.map(({ fault }) => fault));
  return timeline.outages.filter(({ fault, to }) => ids.has(fault) && to !== Infinity);
});

/** The time until the last key was served, in ms. Null if a key stayed blocked, or none was probed. */
export function findFailoverMs({ atOnce, takenOver, blocked }: ProbedKeys): number | null {
  const times = [...atOnce, ...takenOver].map(({ ms }) => ms);
  return blocked.length > 0 || times.length === 0 ? null : Math.max(...times);
}

/** Whether the other nodes took over keys, and left none blocked. */
export const hasFailedOver = ({ keys }: Outage): boolean =>
  keys.takenOver.length > 0 && keys.blocked.length === 0;

/** The event at which the first key had been taken over; infinity if none was. */
export const findTakeover = ({ keys }: Outage): number =>
  Math.min(...keys.takenOver.map(({ index }) => index));

/** Such as `10 keys served within 20 ms, 6 keys taken over within 2.7 s (n2 answered)`, or "". */
export function describeKeys({ atOnce, takenOver, blocked }: ProbedKeys): string {
  const describe = (keys: readonly ServedKey[], verb: string): string =>
    `${formatCount(keys.length, "key")} ${verb} within ${formatDuration(Math.max(...keys.map(({ ms }) => ms)))}`;

  const parts: string[] = [];
  // On a slow database or a busy machine, "at once" may hide a takeover. The time shows that.
  if (atOnce.length > 0) parts.push(describe(atOnce, "served"));
  if (takenOver.length > 0) {
    const nodes = formatList([...new Set(takenOver.map(({ node }) => node))].sort());
    parts.push(`${describe(takenOver, "taken over")} (${nodes} answered)`);
  }
  if (blocked.length > 0) parts.push(`${formatCount(blocked.length, "key")} blocked`);
  return parts.join(", ");
}

/** The parts of an operation that situations need. */
export interface Request {
  /** The node that was asked. */
  readonly node: string | null;
  /** The node that answered, after any redirect. */
  readonly answeredBy: string | null;
  readonly key: string | null;
  readonly isWrite: boolean;
  readonly isDelete: boolean;
  readonly type: Operation["type"];
  /** The event index of the invocation. */
  readonly sent: number;
  /** The event index of the completion; infinity if there is none. */
  readonly ended: number;
}

/** An outage, with the requests around it in the order in which they were sent. */
export interface ObservedOutage extends Outage {
  /** The requests that were open at some time during the outage. */
  readonly during: readonly Request[];
  /** The writes that the other nodes acknowledged during the outage. */
  readonly missed: readonly Request[];
  /** The writes that the absent nodes themselves acknowledged during the outage. */
  readonly own: readonly Request[];
  /**
   * The requests that were open at the returning nodes between the end of the outage and the first
   * success at one of these nodes.
   */
  readonly atReturn: readonly Request[];
}

/** The outages of a run, and what is needed to judge their consequences. */
export interface ObservedRun {
  readonly record: RunRecord;
  readonly outages: readonly ObservedOutage[];
  /** By key: the event at which its last successful read was sent. */
  readonly lastReads: ReadonlyMap<string | null, number>;
}

/** Whether the request reached one of the absent nodes, at first or after a redirect. */
export const isAt = ({ nodes }: Outage, { node, answeredBy }: Request): boolean =>
  nodes.some((away) => away === node || away === answeredBy);

/** Adds the requests of the clients to the outages of a recorded run. */
export function observeOutages(history: History, record: RunRecord): ObservedRun {
  const requests = listOutages(history).length === 0 ? [] : listRequests(history, record);
  const lastReads = new Map<string | null, number>();
  for (const { key, isWrite, type, sent } of requests) {
    if (!isWrite && type === "ok") lastReads.set(key, sent);
  }

  const countSentBefore = (index: number) =>
    countWhile(requests.length, (i) => requests[i]!.sent < index);
  const outages = listOutages(history).map((outage): ObservedOutage => {
    const { from, to, nodes } = outage;
    const trial = record.trials.findLast((one) => one.from < from);
    const ofTrial = requests.slice(
      countSentBefore(trial?.from ?? 0),
      countSentBefore(trial?.to ?? Infinity),
    );

    const during = ofTrial.filter(({ sent, ended }) => sent < to && ended >= from);
    const acknowledged = during.filter(
      ({ isWrite, type, sent, ended }) => isWrite && type === "ok" && sent >= from && ended < to,
    );

    const later = ofTrial.filter((one) => one.ended > to && isAt(outage, one));
    const servedAgain = later.reduce(
      (first, { type, ended }) => (type === "ok" ? Math.min(first, ended) : first),
      Infinity,
    );

    return {
      ...outage,
      during,
      missed: acknowledged.filter(({ answeredBy }) => !nodes.includes(answeredBy ?? "")),
      own: acknowledged.filter(({ answeredBy }) => nodes.includes(answeredBy ?? "")),
      atReturn: later.filter(({ sent }) => sent < servedAgain),
    };
  });
  return { record, outages, lastReads };
}

function listRequests(history: History, { operations }: RunRecord): readonly Request[] {
  const columns = columnsOf(history);
  return Array.from({ length: columns.count }, (_, row) => {
    const op = columns.operation(row);

    return {
      node: op.node,
      answeredBy: findAnsweringNode(op),
      key: op.key,
      isWrite: effectsOf(op.f, op.value, operations).writes,
      isDelete: listKinds(op).includes("delete"),
      type: op.type,
      sent: op.invoked,
      ended: op.completed ?? Infinity,
    };
  });
}
