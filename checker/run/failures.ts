/** Says why operations failed, in the words of the database or its client. */

import { maxBy } from "es-toolkit";
import { countEach } from "../base/lists.js";
import { OK, type OperationColumns } from "../history/operation-columns.js";
import { answerOf } from "../model/signatures.js";
import { wasRejected } from "./services.js";

/** A database may answer with a whole page of HTML, and a reason should fit into a few lines. */
export const ERROR_LENGTH_MAX = 200;

/**
 * Whether the database answered that the condition of the operation did not hold. A failure without
 * an error counts only for an operation that can have a negative answer.
 */
export function isRejection(columns: OperationColumns, row: number): boolean {
  const answer = answerOf(columns.names[columns.f[row]!]!);
  const hasReason = columns.errors.has(row) || ["condition", "element", "flag"].includes(answer);
  return hasReason && wasRejected(columns, row);
}

/**
 * Quotes the most frequent error if most operations did not succeed. Returns undefined if they did,
 * or if they were only rejected, as a taken lock is. The sentence has no counts, so that the
 * clusters of a search share it.
 */
export function describeFailures(columns: OperationColumns): string | undefined {
  const { count, type, errors } = columns;
  const unsuccessful = type.reduce((sum, one) => sum + Number(one !== OK), 0);
  if (2 * unsuccessful <= count) return undefined;

  const failed = [...type.keys()].filter((row) => type[row] !== OK && !isRejection(columns, row));
  if (2 * failed.length <= unsuccessful) return undefined;

  // Errors that differ only in their numbers, such as those of keys and ports, are the same.
  const kinds = new Map<string, { readonly example: string; count: number }>();
  for (const [error, times] of countEach(failed.flatMap((row) => errors.get(row) ?? []))) {
    const form = error.replaceAll(/\d+/g, "0");
    const kind = kinds.get(form) ?? { example: error, count: 0 };
    kind.count += times;
    kinds.set(form, kind);
  }

  const commonest = maxBy([...kinds.values()], (kind) => kind.count);
  return commonest === undefined
    ? "most operations did not succeed, and the history has no error that says why"
    : `most operations did not succeed; the most frequent error was "${commonest.example.slice(0, ERROR_LENGTH_MAX)}"`;
}
