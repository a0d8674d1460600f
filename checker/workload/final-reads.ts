/** Decides whether replicas converged in a history that has final reads instead of the states of the replicas. */

import { isArray } from "../base/json.js";
import { addTo } from "../base/lists.js";
import { formatCount } from "../base/text.js";
import { canonical, formatValue } from "../history/canonical.js";
import { clientOf, type History, type Operation } from "../history/operation.js";
import { columnsOf } from "../history/operation-columns.js";
import { answerOf } from "../model/signatures.js";
import type { Verdict } from "../verdict.js";
import { findFinalReads } from "./eventual-set.js";
import { collectWitness, unknownVerdict } from "./evidence.js";

/**
 * Compares the final reads of each key (`findFinalReads`). `invalid`: two of them differ, which assumes that the recorder waited
 * long enough. `valid`: every key that was written was read at two nodes or more, and no read that is marked as final failed.
 *
 * The order of the elements of a set does not matter, and a counter that is missing is 0.
 */
export function checkFinalReads(history: History): Verdict<null> {
  const checker = "converges";
  const { finalReads, names } = columnsOf(history);
  const describeState = ({ result }: Operation): string => {
    if (!names.includes("add") && !names.includes("broadcast")) return canonical(result);
    return canonical(isArray(result) ? result.map(canonical).sort() : result || []);
  };
  const byKey = new Map<string | null, Operation[]>();
  for (const op of history.operations) addTo(byKey, op.key, op);
  let problem: string | null = null;
  let count = 0;
  for (const [key, operations] of byKey) {
    const ofKey = key === null ? "" : ` of key ${key}`;
    const writes = operations.filter((op) => !isRead(op) && op.type !== "fail");
    const answered = operations.filter((op) => isRead(op) && op.type === "ok");
    const reads = findFinalReads(history, writes, answered);
    const other = reads.find((read) => describeState(read) !== describeState(reads[0]!));
    if (other !== undefined) {
      const pair = [reads[0]!, other];
      const answers = pair.map((read) => `${nameReader(read)} returned ${formatValue(read.result)}`);
      const because = `The final reads${ofKey} differ: ${answers.join(" and ")}.`;
      return { status: "invalid", checker, because, witness: collectWitness(pair), details: null };
    }
    const readers = new Set(reads.map(nameReader));
    const unread = operations.find((op) => finalReads.has(op.invoked) && isRead(op) && !readers.has(nameReader(op)));
    if (unread !== undefined)
      problem ??= `No final read${ofKey} succeeded at ${nameReader(unread)} after the last write.`;
    if (writes.length > 0 && readers.size < 2)
      problem ??= `Fewer than two nodes answered a final read${ofKey} after the last write.`;
    count += reads.length;
  }
  if (count < 2) problem ??= "There are no final reads to compare.";
  if (problem !== null) return unknownVerdict(checker, problem, null);
  return {
    status: "valid",
    checker,
    because: `All ${formatCount(count, "final read")} agree.`,
    witness: [],
    details: null,
  };
}

const isRead = ({ f }: Operation): boolean => answerOf(f) === "value";

const nameReader = (read: Operation): string => read.node ?? `client ${clientOf(read)}`;
