/**
 * What the clients did while faults kept nodes away. `situations.ts` examines these timelines.
 *
 * An *absence* is a period in which a fault kept some nodes away from the others (see
 * `run-record.ts`). A *scene* is an absence together with the requests around it.
 */

import { countWhile } from "../base/lists.js";
import type { History, Operation } from "../history/operation.js";
import { columnsOf } from "../history/operation-columns.js";
import type { Absence, RunRecord } from "./run-record.js";
import { listKinds } from "./services.js";
import { effectsOf } from "./vacuity.js";

/** The parts of an operation that situations need. */
export interface Request {
  readonly node: string | null;
  readonly key: string | null;
  readonly isWrite: boolean;
  readonly isDelete: boolean;
  readonly type: Operation["type"];
  /** The event index of the invocation. */
  readonly sent: number;
  /** The event index of the completion; infinity if there is none. */
  readonly ended: number;
}

/** An absence, with the requests around it in the order in which they were sent. */
export interface Scene extends Absence {
  /** The event after which the fault was reverted. */
  readonly to: number;
  /** The requests that were open at some time during the absence. */
  readonly during: readonly Request[];
  /** The writes that the other nodes acknowledged during the absence. */
  readonly missed: readonly Request[];
  /** The writes that the absent nodes themselves acknowledged during the absence. */
  readonly own: readonly Request[];
  /**
   * The requests that were open at the returning nodes between the end of the absence and the first
   * success at one of these nodes.
   */
  readonly atReturn: readonly Request[];
}

/** The absences of a run, and what is needed to judge their consequences. */
export interface Timeline {
  readonly record: RunRecord;
  readonly scenes: readonly Scene[];
  /** By key: the event at which its last successful read was sent. */
  readonly lastReads: ReadonlyMap<string | null, number>;
}

/** Whether the request was sent to one of the absent nodes. */
export const isAt = ({ nodes }: Absence, { node }: Request): boolean => nodes.includes(node ?? "");

export function createTimeline(history: History, record: RunRecord): Timeline {
  const requests = record.absences.length === 0 ? [] : listRequests(history, record);
  const lastReads = new Map<string | null, number>();
  for (const { key, isWrite, type, sent } of requests) {
    if (!isWrite && type === "ok") lastReads.set(key, sent);
  }

  const countSentBefore = (index: number) =>
    countWhile(requests.length, (i) => requests[i]!.sent < index);
  const scenes = record.absences.map((absence): Scene => {
    const { from, index: to } = absence;
    const trial = record.trials.findLast((one) => one.from < from);
    const ofTrial = requests.slice(
      countSentBefore(trial?.from ?? 0),
      countSentBefore(trial?.to ?? Infinity),
    );

    const during = ofTrial.filter(({ sent, ended }) => sent < to && ended >= from);
    const acknowledged = during.filter(
      ({ isWrite, type, sent, ended }) => isWrite && type === "ok" && sent >= from && ended < to,
    );

    const later = ofTrial.filter((one) => one.ended > to && isAt(absence, one));
    const servedAgain = later.reduce(
      (first, { type, ended }) => (type === "ok" ? Math.min(first, ended) : first),
      Infinity,
    );

    return {
      ...absence,
      to,
      during,
      missed: acknowledged.filter((one) => !isAt(absence, one)),
      own: acknowledged.filter((one) => isAt(absence, one)),
      atReturn: later.filter(({ sent }) => sent < servedAgain),
    };
  });
  return { record, scenes, lastReads };
}

function listRequests(history: History, { operations }: RunRecord): readonly Request[] {
  const columns = columnsOf(history);
  return Array.from({ length: columns.count }, (_, row) => {
    const op = columns.operation(row);

    return {
      node: op.node,
      key: op.key,
      isWrite: effectsOf(op.f, op.value, operations).writes,
      isDelete: listKinds(op).includes("delete"),
      type: op.type,
      sent: op.invoked,
      ended: op.completed ?? Infinity,
    };
  });
}
