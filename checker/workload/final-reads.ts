/**
 * Decides whether replicas converged in a history that has final reads instead of the states of the
 * replicas.
 */

import { sumBy } from "es-toolkit";
import { isArray, type Json, sameJson } from "../base/json.js";
import { addTo } from "../base/lists.js";
import { formatCount } from "../base/text.js";
import { canonical, formatValue } from "../history/canonical.js";
import { endOf, type History, type Operation } from "../history/operation.js";
import { columnsOf } from "../history/operation-columns.js";
import { isPut } from "../model/kv.js";
import { findPredicateProblem } from "../model/predicate.js";
import { casPair } from "../model/register.js";
import { isScan, projectToKeys } from "../model/scan.js";
import { answerOf, signatureOf } from "../model/signatures.js";
import type { CheckResult } from "../verdict.js";
import { findFinalReads, nameReader } from "./eventual-set.js";
import { collectWitness, unknownVerdict } from "./evidence.js";

/**
 * Compares the final reads of each key (`findFinalReads`). A scan is a read of each key that it
 * selects.
 *
 * - `invalid`: two final reads differ. This assumes that the recorder waited long enough after the
 *   last write.
 * - `unknown`: writes of unknown outcome can explain the difference. Such a write may take effect
 *   at any time, so nobody can wait for it.
 * - `valid`: every key that was written was read at two nodes or more, and no read that is marked
 *   as final failed.
 */
export function checkFinalReads(history: History): CheckResult<null> {
  const checker = "converges";
  const { finalReads, names, initial } = columnsOf(history);
  const unreadable = history.operations.map(findScanProblem).find((found) => found !== null);
  if (unreadable !== undefined) return unknownVerdict(checker, unreadable, null);

  const isSame = (a: Json, b: Json): boolean => describeState(a, names) === describeState(b, names);
  const initialKeys = [...initial.keys()].filter((key) => key !== null);
  const allWrites = history.operations.filter(isWrite);
  const writesWithoutKey = allWrites.filter(({ key }) => key === null);

  // The first reason for an unknown verdict is kept, but a later key may still prove a violation.
  let problem: string | null = null;
  const compared = new Set<number>();
  for (const { key, operations } of projectToKeys(history.operations, initialKeys)) {
    const ofKey = key === null ? "" : ` of key ${key}`;

    // An operation without a key may read or write any key.
    const writes = key === null ? allWrites : [...operations.filter(isWrite), ...writesWithoutKey];
    const answered = operations.filter((op) => isRead(op) && op.type === "ok");
    const reads = findFinalReads(history, writes, answered).toSorted(
      (a, b) => a.invoked - b.invoked,
    );

    const differences = listDifferences(reads, names);
    const earlier =
      differences.length === 0 ? [] : answered.filter((read) => endOf(read) < reads[0]!.invoked);
    const pending = findPendingWrites(writes, earlier, initial.get(key) ?? null);
    for (const [first, second] of differences) {
      const answers = [first, second].map(
        (read) => `${nameReader(read)} returned ${formatValue(read.result)}`,
      );
      const differ = `The final reads${ofKey} differ: ${answers.join(" and ")}.`;
      if (!canExplain(pending, [first, second], isSame)) {
        return {
          status: "invalid",
          checker,
          because: differ,
          witness: collectWitness([first, second]),
          details: null,
        };
      }
      problem ??= `${differ} A write of unknown outcome may have taken effect only then. Wait, and read every node again.`;
    }

    const readers = new Set(reads.map(nameReader));
    const unread = operations.find(
      (op) => finalReads.has(op.invoked) && isRead(op) && !readers.has(nameReader(op)),
    );
    if (unread !== undefined) {
      problem ??= `No final read${ofKey} succeeded at ${nameReader(unread)} after the last write.`;
    }
    if (operations.some(isWrite) && readers.size < 2) {
      problem ??= `Fewer than two nodes answered a final read${ofKey} after the last write.`;
    }
    for (const { invoked } of reads) compared.add(invoked);
  }

  if (compared.size < 2) problem ??= "There are no final reads to compare.";
  if (problem !== null) return unknownVerdict(checker, problem, null);
  return {
    status: "valid",
    checker,
    because: `All ${formatCount(compared.size, "final read")} agree.`,
    witness: [],
    details: null,
  };
}

type Pair = readonly [Operation, Operation];
type IsSame = (a: Json, b: Json) => boolean;

const isRead = ({ f }: Operation): boolean => answerOf(f) === "value";

const isWrite = ({ f, type }: Operation): boolean =>
  type !== "fail" && signatureOf(f)?.writes !== false;

const findScanProblem = (op: Operation): string | null =>
  isScan(op) ? findPredicateProblem(op.f, op.value, op.type === "ok" ? op.result : []) : null;

/**
 * The same text for states that mean the same. The order of the elements of a set does not matter,
 * and a counter that is missing is 0. In a key-value store, a get may return the empty text for a
 * missing key. `names` are those of all operations in the history.
 */
function describeState(state: Json, names: readonly string[]): string {
  if (names.includes("add") || names.includes("broadcast")) {
    return canonical(isArray(state) ? state.map(canonical).sort() : state || []);
  }
  const isKeyValueStore = names.includes("get") || names.includes("scan");
  return canonical(state === "" && isKeyValueStore ? null : state);
}

/** For every two different states that were returned, a pair of reads that returned them. */
function listDifferences(reads: readonly Operation[], names: readonly string[]): readonly Pair[] {
  const byState = new Map<string, Operation[]>();
  for (const read of reads) addTo(byState, describeState(read.result, names), read);
  const examples = Array.from(byState.values(), ([read]) => read!);
  return examples.flatMap((second, i) =>
    examples.slice(0, i).map((first): Pair => [first, second]),
  );
}

const replacesValue = (op: Operation): boolean => isPut(op) || op.f === "cas" || op.f === "delete";

const changesByValue = ({ f }: Operation): boolean =>
  ["add", "broadcast", "append", "remove"].includes(f);

const findWrittenValue = (op: Operation): Json => {
  if (op.f === "cas") return casPair(op)?.[1] ?? null;
  return op.f === "delete" ? null : op.value;
};

/**
 * The pending writes: those of unknown outcome that may not have taken effect yet. A write is no
 * longer pending if one of the `earlier` reads returned its value or element, and neither another
 * write nor the initial state can have put it there.
 */
function findPendingWrites(
  writes: readonly Operation[],
  earlier: readonly Operation[],
  initial: Json,
): Operation[] {
  const returned = earlier.map(({ result }) => result);
  const states = new Set(returned.map(canonical));
  const elements = new Set(Array.from(new Set(returned.filter(isArray).flat()), canonical));

  const isProven = (write: Operation): boolean => {
    const value = findWrittenValue(write);
    if (!(replacesValue(write) ? states : elements).has(canonical(value))) return false;

    // Another write may have produced the value if it writes the same one. A write of the other
    // kind (replacing instead of adding, or the reverse) is assumed to be able to produce anything.
    const mayProduceIt = (other: Operation): boolean =>
      replacesValue(write) !== replacesValue(other) || sameJson(findWrittenValue(other), value);
    const wasInitial = [initial, ...(isArray(initial) ? initial : [])].some((one) =>
      sameJson(one, value),
    );
    return !wasInitial && !writes.some((other) => other !== write && mayProduceIt(other));
  };

  return writes.filter((write) => write.type === "info" && !isProven(write));
}

/**
 * Whether two reads may differ only because some of the `pending` writes had reached one replica
 * and not the other.
 */
function canExplain(pending: readonly Operation[], [first, second]: Pair, isSame: IsSame): boolean {
  // A pending write whose effect is not understood can explain any difference. So can every pending
  // write if a read returns a version together with the value.
  const isUnderstood = (op: Operation): boolean =>
    op.key === first.key && (replacesValue(op) || changesByValue(op));
  const hasVersion = first.f === "versioned-get" || second.f === "versioned-get";
  if (pending.some((op) => hasVersion || !isUnderstood(op))) return true;

  // One state may become another through the pending changes. Two lists may differ in the changed
  // elements, and two sums by the total of the changed amounts.
  const changes = pending.filter(changesByValue).map(({ value }) => value);
  const isUnchanged = (element: Json): boolean =>
    !changes.some((change) => sameJson(change, element));
  const mayBecome = (a: Json, b: Json): boolean => {
    if (changes.length === 0) return isSame(a, b);

    const listA = a ?? [];
    const listB = b ?? [];
    if (isArray(listA) && isArray(listB)) {
      return isSame(listA.filter(isUnchanged), listB.filter(isUnchanged));
    }

    const sumA = a ?? 0;
    const sumB = b ?? 0;
    if (typeof sumA !== "number" || typeof sumB !== "number") return true;
    if (!changes.every((change) => typeof change === "number")) return true;
    return Math.abs(sumA - sumB) <= sumBy(changes, Math.abs);
  };

  const replacements = pending.filter(replacesValue).map(findWrittenValue);
  return (
    mayBecome(first.result, second.result) ||
    replacements.some((value) => mayBecome(value, first.result) || mayBecome(value, second.result))
  );
}
