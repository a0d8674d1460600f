/** Executes the steps of transactions, for databases that have only reads and writes. */

import { type MicroOp, runMicroOp, runMicroOps } from "../../../checker/base/micro-op.js";
import type { Json } from "../../../checker/history/event.js";
import { DefiniteError } from "./database-client.js";

/**
 * Access to the data within one transaction, which sees its own writes. A key that does not exist
 * is null.
 */
export interface TransactionAccess {
  readonly read: (key: string) => Json | Promise<Json>;
  readonly write: (key: string, value: Json) => void | Promise<void>;
  /**
   * Appends to a list in one operation of the database. Default: reads the list and writes a longer
   * one.
   */
  readonly append?: (key: string, element: Json) => void | Promise<void>;
  /** For a database with `scans`: the values by key, from `from` up to, but without, `to`. */
  readonly scan?: (from: string, to: string) => Json | Promise<Json>;
  /** For a database with `scans`: removes the key, and returns whether it existed. */
  readonly delete?: (key: string) => boolean | Promise<boolean>;
}

/**
 * Resolves with the results of the steps, as `DatabaseClient.transact` must return them. The caller
 * begins the transaction before and commits it afterwards.
 *
 * @throws DefiniteError("mismatch") when a step does not apply, for example when a balance would
 * become negative. The caller must then roll back.
 */
export async function runSteps(
  steps: readonly MicroOp[],
  access: TransactionAccess,
): Promise<readonly Json[]> {
  const results: Json[] = [];
  for (const step of steps) results.push(await runStep(step, access));
  return results;
}

async function runStep(
  step: MicroOp,
  { read, write, append, scan, delete: remove }: TransactionAccess,
): Promise<Json> {
  if (step[0] === "scan" || step[0] === "delete") {
    if (scan === undefined || remove === undefined) {
      throw new DefiniteError("unsupported", "runSteps needs scan and delete for this workload");
    }
    if (step[0] === "scan") return ["scan", step[1], await scan(step[1], step[2])];
    if (await remove(step[1])) return step;
    throw new DefiniteError("mismatch", `${step[1]} does not exist`);
  }

  if (step[0] === "append" && append !== undefined) {
    await append(step[1], step[2]);
    return step;
  }

  const result = runMicroOp(step, step[0] === "w" ? null : await read(step[1]));
  if (!result.ok) throw new DefiniteError("mismatch", result.why);
  if (result.write !== null) await write(step[1], result.write.value);
  return result.done;
}

/**
 * For databases with optimistic transactions: applies the steps to values that were read before, by
 * key. Returns the results of the steps and the changed values, which the caller writes if no key
 * has changed meanwhile. For a scan, `values` must have all rows of its range. A key that was
 * deleted is written as null.
 *
 * @throws DefiniteError("mismatch") when a step does not apply
 */
export function applySteps(
  steps: readonly MicroOp[],
  values: ReadonlyMap<string, Json>,
): { readonly results: readonly Json[]; readonly writes: ReadonlyMap<string, Json> } {
  const ran = runMicroOps(steps, {
    keys: () => values.keys(),
    valueOf: (key) => values.get(key) ?? null,
  });
  if (typeof ran === "string") throw new DefiniteError("mismatch", ran);
  return ran;
}
