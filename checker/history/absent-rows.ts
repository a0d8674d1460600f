/**
 * A `delete` in a transaction can be read in two ways. Some stores always write a tombstone, which
 * conflicts with other writes. In SQL, a delete that finds no row writes nothing: it is a read by
 * predicate with an empty answer.
 */

import { isArray } from "../base/json.js";
import { LEVELS } from "../isolation/levels.js";
import { nameKey } from "../model/predicate.js";
import type { Json } from "./event.js";
import type { History, Operation } from "./operation.js";
import { withChanges } from "./operation-columns.js";
import { type FindReading, searchReadings } from "./search-readings.js";

const because =
  'the violation needs a delete that writes, but in SQL a delete of a missing row writes nothing: if deletes always write, record them as ["w", key, null]';

/** Searches for deletes that explain the violation if they found no row. */
export const assumeAbsentRows: FindReading = (history, judge) => {
  // A reading of the history is the list of deletes that are assumed to have found no row.
  const found = searchReadings<string>({
    read: (assumed) => (assumed.length === 0 ? history : withAbsentRows(history, assumed)),
    judge,
    listSuspects(events, assumed, { broken = [] }) {
      // In a serial order, deleting a missing row and writing null to it are the same. So no
      // reading of the deletes can explain a violation of serializability.
      if (LEVELS.some(({ name, rule }) => rule === "serializable" && broken.includes(name))) {
        return [];
      }

      const accused = history.operations.filter(({ invoked }) => events.has(invoked));
      return accused.flatMap(listDeletes).filter((step) => !assumed.includes(step));
    },
  });
  return found === null || found.assumed.length === 0 ? null : { ...found, because };
};

/** A delete is recorded as a write of null: `["w", key, null]`. */
const isDelete = (step: Json): boolean => isArray(step) && step[0] === "w" && step[2] === null;

function listDeletes({ invoked, value, result }: Operation): readonly string[] {
  const steps = [result, value].find(isArray) ?? [];
  return steps.flatMap((step, i) => (isDelete(step) ? nameStep(invoked, i) : []));
}

/** Identifies a step of a transaction. `event` is the first event of that transaction. */
const nameStep = (event: number, step: number): string => `${event} ${step}`;

/**
 * The same history, in which the deletes in `absent` are scans of their key that returned nothing.
 */
const withAbsentRows = (history: History, absent: readonly string[]): History =>
  withChanges(history, ({ invoked, value, result }) => {
    const replace = (steps: Json): Json =>
      isArray(steps)
        ? steps.map((step, i) => (absent.includes(nameStep(invoked, i)) ? toEmptyScan(step) : step))
        : steps;
    return { value: replace(value), result: replace(result) };
  });

/** A scan without rows of the range that holds only the key of this step. */
function toEmptyScan(step: Json): Json {
  const key = nameKey(isArray(step) ? step[1]! : null);
  return ["scan", [key, `${key}\0`], {}];
}
