/** Combines the begin and end events of faults in a history. */

import type { FaultEvent, Json } from "../../../checker/history/event.js";
import type { History } from "../../../checker/history/operation.js";
import { nameFaults } from "../../../checker/run/fault-names.js";
import { listOutages, type Outage } from "../../../checker/run/outages.js";
import { fieldsOf, readRunRecord } from "../../../checker/run/run-record.js";
import { type AbsentNodes, findAbsentNodes } from "../../../nemesis/absent-nodes.js";

export interface RecordedFault {
  readonly id: string;
  readonly kind: string;
  /** Such as `the partition in the trial "leader isolated"`. */
  readonly name: string;
  readonly begin: FaultEvent;
  /** The event that ended the fault, or null if it never ended. */
  readonly end: FaultEvent | null;
  /** What was done, as recorded when the fault began. */
  readonly done: Json;
  /** What shows that the fault took effect, as recorded when it ended. */
  readonly evidence: Json;
  /** Whether the fault took effect, or null if the history does not say. */
  readonly isEffective: boolean | null;
  /** Its entry in the timeline of outages. */
  readonly outage: Outage | undefined;
  /**
   * The nodes that the fault took away, or null if there were none. The timeline lacks the faults of
   * other tools, and nodes that come and go, so these are found by the rule that fills it.
   */
  readonly away: AbsentNodes | null;
}

/** Lists the faults in the order in which they began. An end without a begin is ignored. */
export const collectFaults = (history: History): readonly RecordedFault[] => {
  const ends = new Map<string, FaultEvent>();
  for (const event of history.faults) if (event.phase === "end") ends.set(event.fault, event);

  return history.faults
    .filter((event) => event.phase === "begin")
    .map((begin) => {
      const end = ends.get(begin.fault) ?? null;
      const { effective, nothing } = { ...fieldsOf(begin.value), ...fieldsOf(end?.value) };
      const recorded = typeof effective === "boolean" ? effective : null;
      const outage = listOutages(history).find(({ fault }) => fault === begin.fault);
      return {
        id: begin.fault,
        kind: begin.f,
        name: nameFaults(history).get(begin.fault)!,
        begin,
        end: end !== null && end.index > begin.index ? end : null,
        done: begin.value,
        evidence: end?.value ?? null,
        isEffective: nothing === undefined && recorded,
        outage,
        away: outage ?? findAbsentNodes(begin.f, begin.value, readRunRecord(history)?.nodes ?? []),
      };
    });
};

/** The time of the last event, in nanoseconds since the start of the run. */
export const endOfHistory = (history: History): number => {
  let last = 0;
  for (const op of history.operations) last = Math.max(last, op.invokedTime, op.completedTime ?? 0);
  for (const fault of history.faults) last = Math.max(last, fault.time);
  return last;
};
