/** Combines the begin and end events of faults in a history. */

import type { FaultEvent, Json } from "../../checker/history/event.js";
import type { History } from "../../checker/history/operation.js";
import { nameFaults } from "../../checker/run/fault-names.js";

export interface RecordedFault {
  readonly id: string;
  readonly kind: string;
  /** Such as `the partition "leader isolated"`. */
  readonly name: string;
  readonly begin: FaultEvent;
  /** null: it never ended. */
  readonly end: FaultEvent | null;
  /** What was done, as recorded at its begin, and the evidence recorded at its end. */
  readonly done: Json;
  readonly evidence: Json;
}

/** In the order of their begin events. Ends without a begin are ignored. */
export const collectFaults = (history: History): readonly RecordedFault[] => {
  const ends = new Map<string, FaultEvent>();
  for (const event of history.faults) if (event.phase === "end") ends.set(event.fault, event);
  return history.faults
    .filter((event) => event.phase === "begin")
    .map((begin) => {
      const end = ends.get(begin.fault) ?? null;
      return {
        id: begin.fault,
        kind: begin.f,
        name: nameFaults(history).get(begin.fault)!,
        begin,
        end: end !== null && end.index > begin.index ? end : null,
        done: begin.value,
        evidence: end?.value ?? null,
      };
    });
};

/** Whether the fault was recorded as effective; null if unknown. */
export const tookEffect = (span: RecordedFault): boolean | null => {
  for (const record of [span.evidence, span.done]) {
    if (record !== null && typeof record === "object" && !Array.isArray(record)) {
      const said = (record as { readonly [name: string]: Json })["effective"];
      if (typeof said === "boolean") return said;
    }
  }
  return null;
};

/** Time of the last event, ns. */
export const endOfHistory = (history: History): number => {
  let last = 0;
  for (const op of history.operations) last = Math.max(last, op.invokedTime, op.completedTime ?? 0);
  for (const fault of history.faults) last = Math.max(last, fault.time);
  return last;
};
