/**
 * Doubts the violations of a file whose indexes show that events are missing. Many proofs rest on
 * an absence: nobody wrote this value, released that lock, or took that element. The missing
 * operations may have done so, at any time after the first gap.
 *
 * So the history is judged again without whatever such operations could explain. Tests of
 * transactions, sets and logs write each value once, so there they explain only values that no
 * recorded operation wrote.
 */

import { isArray, type Json } from "./base/json.js";
import { formatCount } from "./base/text.js";
import { canonical } from "./history/canonical.js";
import type { Gap } from "./history/history-builder.js";
import { cutHistory, type History, type Operation } from "./history/operation.js";
import { columnsOf, historyOf, withChanges, withOperations } from "./history/operation-columns.js";
import type { ReadHistory } from "./history/reader.js";
import type { FindReading } from "./history/search-readings.js";
import { suggestModel } from "./history/suggest-model.js";
import { transactionsOf } from "./history/transactions.js";
import { isReadStep } from "./model/signatures.js";
import { completionOf } from "./workload/evidence.js";
import { hasGrowingRows } from "./workload/growing-rows.js";
import type { CheckableWorkload } from "./workload/workload.js";

/** The reading in which the missing operations explain as much as they can. */
export const assumeMissingOperations =
  ({ foreign, hasRealTime }: ReadHistory, workload: CheckableWorkload | null): FindReading =>
  (history, judge) => {
    if (foreign?.gap === undefined) return null;

    // Without invocations, a transaction in any line may have come first.
    const from = hasRealTime ? foreign.gap.event : 0;
    const reading = keepEvidence(history, from, workload?.name);
    if (reading === history) return null;

    const because = describeGap(foreign.gap) + (workload === null ? suggestSet(history) : "");
    const note = `the missing events (first before line ${foreign.gap.line}) do not explain this violation: the proof leaves out whatever they could explain`;
    const remains = reading !== null && judge(reading).some(({ status }) => status === "invalid");
    return remains ? { history: reading, because, note } : { history, because, isOpen: true };
  };

/** Why a history that is valid without its unpaired completions is no pass. Null if it has none. */
export function describeUninvoked({ foreign }: ReadHistory): string | null {
  const { gap, uninvoked = 0 } = foreign ?? {};
  if (gap === undefined || uninvoked === 0) return null;
  return `the indexes show that events are missing (first before line ${gap.line}), so ${formatCount(uninvoked, "answer")} without an invocation could not be checked: check the whole history`;
}

const describeGap = ({ line }: Gap): string =>
  `the indexes show that events are missing (first before line ${line}), and these may explain a violation: check the whole history, or remove "index" with --map if they are only those of other keys or of the nemesis`;

/** The model of a set has `remove`, which may be missing. Only the user knows that the test has none. */
function suggestSet(history: History): string {
  const mayOnlyGrow =
    suggestModel(history) === "set" && columnsOf(history).names.every(isOfGrowingSet);
  return mayOnlyGrow ? ". If the test never removes an element, add --workload set-full" : "";
}

const isOfGrowingSet = (f: string): boolean => f === "add" || f === "read";

/**
 * The part of the history that counts whatever operations began from the event `from` on. Returns
 * the history itself if all of it does, and null if nothing does.
 */
function keepEvidence(
  history: History,
  from: number,
  workload: CheckableWorkload["name"] | undefined,
): History | null {
  const cut = (): History => withOperations(history, cutHistory(history, from).operations);

  switch (workload) {
    // These compare only answers with each other, or with their own requests.
    case "unique-ids":
    case "echo":
      return history;
    case "monotonic":
      return hasGrowingRows(history) ? cut() : history;

    // A wrong total stands, whatever was transferred.
    case "bank":
      return withChanges(history, ({ f }) =>
        f === "transfer" ? { value: null, result: null } : {},
      );

    case "rw-register":
      return writesValuesOnce(history) ? withoutUnwrittenValues(history, from) : cut();
    case "list-append":
    case "long-fork":
    case "causal-reverse":
    case "set":
    case "set-full":
    case "eventual-set":
      return withoutUnwrittenValues(history, from);

    // Where a poll had to begin is not in the operations, so the checker gets the gap.
    case "kafka":
    case "log":
      return historyOf({ ...columnsOf(history), missingFrom: from }, history);

    // These would take the gap for the end of the test.
    case "eventual-counter":
    case "total-queue":
    case "jobs":
      return null;

    case undefined:
    case "register":
    case "unique-register":
    case "counter":
    case "pn-counter":
    case "queue":
    case "lock":
    case "watch":
      break;
  }
  return cut();
}

/** A delete can be repeated, and a read by predicate also says which rows were not there. */
function writesValuesOnce(history: History): boolean {
  const transactions = transactionsOf(history);
  if (transactions === null || transactions.hasRepeats || transactions.predicates.size > 0) {
    return false;
  }
  return !history.operations.flatMap(listWrites).some(([, value]) => value === null);
}

const toList = (value: Json | undefined): readonly Json[] => (isArray(value) ? value : []);

/** The keys and values that an operation has tried to write. */
function listWrites({ f, key, value, result }: Operation): readonly (readonly [Json, Json])[] {
  if (f === "read") return [];
  if (f !== "txn") return [[key, value ?? result]];
  return toList(value)
    .map(toList)
    .filter(([name]) => !isReadStep(name))
    .map(([, written = null, element = null]) => [written, element]);
}

/** The same history, in which no read after the event `from` has a value that nobody wrote. */
function withoutUnwrittenValues(history: History, from: number): History {
  const written = new Set(history.operations.flatMap(listWrites).map((write) => canonical(write)));
  const isWritten = (key: Json, value: Json): boolean => written.has(canonical([key, value]));
  const hasLists = transactionsOf(history)?.workload === "list-append";

  // No other transaction explains what one reads from a register after it has written that itself.
  const reduceStep = (step: Json, at: number, steps: readonly Json[]): Json | null => {
    const [name = null, key = null, value = null] = toList(step);
    if (!isReadStep(name) || value === null) return step;
    if (hasLists) return [name, key, toList(value).filter((element) => isWritten(key, element))];
    const isOwn = steps
      .slice(0, at)
      .map(toList)
      .some(([other, otherKey]) => !isReadStep(other) && otherKey === key);
    return isOwn || isWritten(key, value) ? step : null;
  };

  return withChanges(history, (op) => {
    const { f, key, type, value, result } = op;
    if (type !== "ok" || completionOf(op) < from) return {};

    // An answer with another element may be that of a later addition, whose invocation is missing.
    const namesElement = f === "add" && value !== null && typeof result === typeof value;
    if (namesElement && canonical(result) !== canonical(value)) return { type: "info" };

    if (!isArray(result)) return {};
    if (f === "read") return { result: result.filter((element) => isWritten(key, element)) };
    if (f !== "txn") return {};

    const steps = result.map(reduceStep);
    const kept = steps.filter((step) => step !== null);
    const requested = toList(value).filter((_, at) => steps[at] !== null);
    return kept.length === 0 ? null : { value: requested, result: kept };
  });
}
