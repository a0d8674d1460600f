/**
 * The timeline of outages. An *outage* is a time in which a fault keeps some nodes away.
 *
 * Nothing here assumes that a cluster is one group with one leader. While nodes are away, a key is
 * *served* once another node has itself acknowledged a write of it, after any redirect. Until then it is
 * *blocked*. A run measures this with a fixed set of probe keys. The length of a wait does not show
 * its reason, so nothing here compares a wait with a threshold.
 */

import { countWhile } from "../base/lists.js";
import { memoize } from "../base/memoize.js";
import { formatCount, formatDuration, formatList } from "../base/text.js";
import type { RunEvent } from "../history/event.js";
import { findAnsweringNode, type History, type Operation } from "../history/operation.js";
import { columnsOf } from "../history/operation-columns.js";
import {
  fieldsOf,
  type LastKeys,
  lastKeys,
  type OutageStart,
  outageStart,
  type ProbedKeys,
  type RunRecord,
  readProbedKeys,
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
  /** Whether the node that the database had last reported as its leader is among those away. */
  readonly hasLeader: boolean;
  /** What became of the probe keys. All lists are empty if no probes were sent. */
  keys: ProbedKeys;
  /** The time until which the keys were probed. */
  probedMs: number;
  /** The results of the probes just before the nodes came back, each with its time. */
  readonly lastKeys: (LastKeys & { readonly toMs: number })[];
}

/** Builds the timeline from the events of a run, while it goes on or afterwards. */
export class Timeline {
  /** The outages in the order in which they began. */
  readonly outages: Outage[] = [];
  /** The outages that have not ended. */
  open: readonly Outage[] = [];
  #leader = "";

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
        hasLeader: start.data.nodes.includes(this.#leader),
        keys: { served: [], blocked: [] },
        probedMs: time / 1e6,
        lastKeys: [],
      });
      this.open = [...this.open, this.outages.at(-1)!];
    } else if (f === "leader" && typeof value === "string") {
      this.#leader = value;
    } else if (f === "keys") {
      for (const outage of this.open) {
        outage.keys = readProbedKeys(fields);
        outage.probedMs = time / 1e6;
      }
    } else if (f === "last-keys") {
      const { data } = lastKeys.safeParse(fields);
      if (data === undefined) return;
      for (const outage of this.open) outage.lastKeys.push({ ...data, toMs: time / 1e6 });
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
export function findFailoverMs({ served, blocked }: ProbedKeys): number | null {
  return blocked.length > 0 || served.length === 0 ? null : Math.max(...served.map(({ ms }) => ms));
}

/** Whether the other nodes were seen to take over keys, and left none blocked. */
export const hasFailedOver = (outage: Outage): boolean =>
  findTakeover(outage) !== Infinity && outage.keys.blocked.length === 0;

/**
 * The event at which the first key had been taken over; infinity if no takeover was seen. One is
 * seen if a node serves a key that it has failed before, or if the database reports a new leader.
 */
export function findTakeover({ keys: { served, successor } }: Outage): number {
  const refusals = served.map(({ refusedMs = Infinity }) => refusedMs);
  const earliestMs = successor === undefined ? Math.min(...refusals) : 0;
  return Math.min(...served.filter(({ ms }) => ms >= earliestMs).map(({ index }) => index));
}

/** Whether one probe key had been served while another was still blocked. */
export const isPartlyServed = ({ served, blocked }: ProbedKeys): boolean =>
  served.some(({ ms }) => blocked.length > 0 || served.some(({ refusedMs = 0 }) => ms < refusedMs));

/** Such as `10 keys served after 20 ms to 2.7 s (n2 answered), 6 keys blocked`, or "". */
export function describeKeys({ served, blocked }: ProbedKeys): string {
  const parts: string[] = [];
  if (served.length > 0) {
    const times = served.map(({ ms }) => ms);
    const waits = new Set([Math.min(...times), Math.max(...times)].map((ms) => formatDuration(ms)));
    const nodes = formatList([...new Set(served.map(({ node }) => node))].sort());
    parts.push(
      `${formatCount(served.length, "key")} served after ${[...waits].join(" to ")} (${nodes} answered)`,
    );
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
