/**
 * Finds values that are written twice to a key, for workloads that never do this. Their checkers
 * rely on it: if a value has two writes, a stale read may look like a fresh one.
 */

import { accessesByKey, INITIAL_ID, NONE } from "./accesses.js";
import { canonical } from "./canonical.js";
import type { OperationColumns } from "./operation-columns.js";
import type { Problem } from "./problems.js";

/**
 * Reports each write or cas that stores a value for the second time. Failed operations do not
 * count, because they may be retried with the same value. A cas from a value to itself counts as a
 * read. The initial value, null, counts as written before all others.
 */
export function findRepeatedValues(columns: OperationColumns): readonly Problem[] {
  const problems: Problem[] = [];
  for (const { key, rows, from, to, codes } of accessesByKey(columns)) {
    // For each value that must not be written again, the reason.
    const reasons = new Map([[INITIAL_ID, "it is the initial value"]]);
    const where = key === null ? "" : ` to key ${JSON.stringify(key)}`;
    for (const [i, id] of to.entries()) {
      if (id === NONE || id === from[i]) continue;

      const line = columns.lines[columns.invoked[rows[i]!]!]!;
      if (!reasons.has(id)) {
        reasons.set(id, `line ${line} wrote it before`);
        continue;
      }
      const what = `${canonical(columns.values.value(codes[id]!))} is written${where}`;
      problems.push({
        line,
        message: `${what} although ${reasons.get(id)}: every value must be written once`,
      });
    }
  }
  return problems.sort((a, b) => a.line - b.line);
}
