/** Finds what a cluster had gone through before an event of its history. Pure. */

import { memoize } from "../../../checker/base/memoize.js";
import type { FaultEvent } from "../../../checker/history/event.js";
import type { History, Operation } from "../../../checker/history/operation.js";
import { isRecordedPowerFailure } from "../../../checker/run/fault-names.js";
import { Timeline } from "../../../checker/run/outages.js";
import { fieldsOf, readRunRecord } from "../../../checker/run/run-record.js";
import { LONG_MS } from "../../../checker/run/situations.js";
import { effectsOf } from "../../../checker/run/tested.js";
import { parseMicroOps } from "../../../checker/workload/written-once.js";
import { COMPETING_CLIENTS, LONG_ABSENCE, listTraitsOfEffect, RESTART } from "../../core/traits.js";
import { FAILED_SYNC, POWER_FAILURE, SLOW_DISK } from "../../core/trial.js";

/** The traits that the cluster had by the event with this index. What came later cannot have caused it. */
export function listEarlierTraits(history: History, index: number): readonly string[] {
  const ofFaults = history.faults
    .filter((event) => event.phase === "begin" && event.index <= index)
    .flatMap(listRecordedEffects)
    .flatMap(listTraitsOfEffect);
  return [
    ...new Set(ofFaults),
    ...(findFirstCompetition(history) <= Math.min(index, history.events)
      ? [COMPETING_CLIENTS]
      : []),
    ...(hadLongAbsence(history, index) ? [LONG_ABSENCE] : []),
  ];
}

/** Whether a node was killed or restarted between these two events. */
export const hasRestartBetween = ({ faults }: History, from: number, to: number): boolean =>
  faults
    .filter(({ phase, index }) => phase === "begin" && from < index && index < to)
    .flatMap(listRecordedEffects)
    .flatMap(listTraitsOfEffect)
    .includes(RESTART);

/** The time of the latest event up to this index, in ms since the start of the run. */
export function findEventMs({ operations, faults, run = [] }: History, index: number): number {
  let time = 0;
  for (const event of [...faults, ...run]) {
    if (event.index <= index) time = Math.max(time, event.time);
  }
  for (const { invoked, invokedTime, completed, completedTime } of operations) {
    if (invoked <= index) time = Math.max(time, invokedTime);
    if (completed !== null && completed <= index) time = Math.max(time, completedTime ?? 0);
  }
  return time / 1e6;
}

/** Names the effects of a fault as `listEffects` does, from the event with which it began. */
function listRecordedEffects({ f, value }: FaultEvent): readonly string[] {
  const { nothing, failure } = fieldsOf(value);
  if (nothing !== undefined) return [];
  if (isRecordedPowerFailure(value)) return [POWER_FAILURE];

  const { kind, on } = fieldsOf(failure);
  if (kind === "slow") return [SLOW_DISK];
  return kind === "errors" && on === "fsync" ? [f, FAILED_SYNC] : [f];
}

function hadLongAbsence(history: History, index: number): boolean {
  const timeline = new Timeline();
  for (const event of history.run ?? []) if (event.index <= index) timeline.add(event);
  if (timeline.outages.length === 0) return false;

  const nowMs = findEventMs(history, index);
  return timeline.outages.some(({ fromMs, toMs }) => Math.min(toMs, nowMs) - fromMs >= LONG_MS);
}

/**
 * The first event at which two writes of one key were open, both of which succeeded. It is infinite if
 * there is none.
 */
const findFirstCompetition = memoize((history: History): number => {
  const completedAt = new Map<string, number>();
  for (const op of history.operations) {
    if (!isAcknowledgedWrite(op, history)) continue;

    const keys = listKeys(op);
    if (keys.some((key) => (completedAt.get(key) ?? -1) > op.invoked)) return op.invoked;
    for (const key of keys) completedAt.set(key, op.completed!);
  }
  return Infinity;
});

export const isAcknowledgedWrite = ({ type, f, value }: Operation, history: History): boolean =>
  type === "ok" && effectsOf(f, value, readRunRecord(history)?.operations).writes;

function listKeys({ f, key, value }: Operation): readonly string[] {
  if (f !== "txn") return key === null ? [] : [key];
  // As in the traits of a trial, a transaction competes for the keys that it only reads, too.
  return (parseMicroOps(value) ?? []).map(([, name]) => JSON.stringify(name));
}
