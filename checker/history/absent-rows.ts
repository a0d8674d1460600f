/**
 * A `delete` in a transaction can be read in two ways. Some stores always write a tombstone, which
 * conflicts with other writes. In SQL, a delete that finds no row writes nothing: it is a read by
 * predicate with an empty answer.
 */

import { isArray } from "../base/json.js";
import type { IsolationDetails } from "../isolation/details.js";
import { LEVELS } from "../isolation/levels.js";
import { nameKey } from "../model/predicate.js";
import type { Doubt } from "./doubts.js";
import type { Json } from "./event.js";
import type { History, Operation } from "./operation.js";
import { columnsOf, withChanges } from "./operation-columns.js";

/**
 * Limit for all repeated checks together, in operations. A check costs at least as much as
 * `CHECK_MIN` of them.
 */
const CHECKED_MAX = 200_000;
const CHECK_MIN = 1000;

const because =
  'the violation needs a delete that writes, but in SQL a delete of a missing row writes nothing: if deletes always write, record them as ["w", key, null]';

/**
 * Searches for deletes that explain the violation if they found no row. An anomaly can only
 * disappear if a delete of its own transactions is one of them, so the search tries each of these,
 * and continues with the anomalies that are left.
 */
export const ABSENT_ROWS: Doubt = {
  refuses: false,
  lenient(history, judge) {
    // Each candidate is a set of deletes that found no row. The map also visits the candidates that
    // are added meanwhile.
    const candidates = new Map<string, readonly string[]>([["", []]]);
    let left = CHECKED_MAX;
    for (const absent of candidates.values()) {
      const reading = absent.length === 0 ? history : withAbsentRows(history, absent);
      if (left <= 0) return { history, because, isOpen: true };
      left -= Math.max(CHECK_MIN, columnsOf(history).count);
      const verdict = judge(reading).find(({ checker }) => checker === "isolation");
      if (verdict?.status !== "invalid") {
        return absent.length === 0 ? null : { history: reading, because };
      }
      // Created by this process, so the details need no validation.
      for (const step of listSuspects(
        reading,
        verdict.details as IsolationDetails,
        verdict.witness,
      )) {
        const more = [...absent, step].sort();
        candidates.set(more.join(), more);
      }
    }
    return null;
  },
};

/**
 * The deletes of the anomaly that has the fewest. `witness`: the events of all anomalies, also of
 * transactions that they omit.
 */
function listSuspects(
  reading: History,
  { broken = [], anomalies }: IsolationDetails,
  witness: readonly number[],
): readonly string[] {
  // In a serial order, deleting a missing row and writing null to it are the same.
  if (LEVELS.some(({ name, rule }) => rule === "serializable" && broken.includes(name))) return [];
  const deletes = anomalies.map(({ transactions, omitted }) => {
    const events = new Set(
      omitted > 0 ? witness : transactions.map(({ invoked, completed }) => invoked ?? completed),
    );
    return reading.operations.filter(({ invoked }) => events.has(invoked)).flatMap(listDeletes);
  });
  return deletes.sort((a, b) => a.length - b.length)[0] ?? [];
}

function listDeletes({ invoked, value, result }: Operation): readonly string[] {
  const steps = [result, value].find(isArray) ?? [];
  return steps.flatMap((step, i) =>
    isArray(step) && step[0] === "w" && step[2] === null ? nameStep(invoked, i) : [],
  );
}

/** `event`: the first event of the transaction. */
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

function toEmptyScan(step: Json): Json {
  const key = nameKey(isArray(step) ? step[1]! : null);
  return ["scan", [key, `${key}\0`], {}];
}
