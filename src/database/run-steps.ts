/** Executes the steps of transactions, for databases that have only reads and writes. */

import type { Json } from "../../checker/history/event.js";
import { runMicroOp } from "../../checker/base/micro-op.js";
import type { TxnStep } from "../workload/txn.js";
import { DefiniteError } from "./database-client.js";

/** Access to the data within one transaction, which sees its own writes. A key that does not exist is null. */
export interface TransactionAccess {
  readonly read: (key: string) => Json | Promise<Json>;
  readonly write: (key: string, value: Json) => void | Promise<void>;
  /** Appends to a list in one operation of the database. Default: reads the list and writes a longer one. */
  readonly append?: (key: string, element: Json) => void | Promise<void>;
}

/**
 * Resolves with the results of the steps, as `DatabaseClient.transact` must return them. The caller begins the transaction
 * before and commits it afterwards.
 *
 * @throws DefiniteError("mismatch") when a step does not apply, for example when a balance would become negative. The caller
 * must then roll back.
 */
export async function runSteps(
  steps: readonly TxnStep[],
  { read, write, append }: TransactionAccess,
): Promise<readonly Json[]> {
  const results: Json[] = [];
  for (const step of steps) {
    if (step[0] === "append" && append !== undefined) {
      await append(step[1], step[2]);
      results.push(step);
      continue;
    }
    const result = runMicroOp(step, step[0] === "w" ? null : await read(step[1]));
    if (!result.ok) throw new DefiniteError("mismatch", result.why);
    if (result.write !== null) await write(step[1], result.write.value);
    results.push(result.done);
  }
  return results;
}

/**
 * For databases with optimistic transactions: applies the steps to values that were read before, by key. Returns the results
 * of the steps and the changed values, which the caller writes if no key has changed meanwhile.
 *
 * @throws DefiniteError("mismatch") when a step does not apply
 */
export function applySteps(
  steps: readonly TxnStep[],
  values: ReadonlyMap<string, Json>,
): { readonly results: readonly Json[]; readonly writes: ReadonlyMap<string, Json> } {
  const writes = new Map<string, Json>();
  const results = steps.map((step) => {
    const [, key] = step;
    const result = runMicroOp(step, (writes.has(key) ? writes.get(key) : values.get(key)) ?? null);
    if (!result.ok) throw new DefiniteError("mismatch", result.why);
    if (result.write !== null) writes.set(key, result.write.value);
    return result.done;
  });
  return { results, writes };
}
