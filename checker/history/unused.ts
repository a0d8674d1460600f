/** Finds the parts of a file that no checker looked at, although they may change the verdict. */

import type { ModelName } from "../model/models.js";
import { MODEL_OPERATIONS, type Signatures } from "../model/signatures.js";
import type { History } from "./operation.js";
import { columnsOf, OK } from "./operation-columns.js";
import type { ForeignFile } from "./reader.js";
import { FALSE, NULL, OK_WORD, TRUE } from "./values.js";

/**
 * A further member of Jepsen's invocations may name the object. It is harmless if all operations
 * of the proof agree on it. Returns the question for the user, or null.
 */
export function findUnusedMember(
  history: History,
  { unused, unusedNames }: ForeignFile,
  proof: ReadonlySet<number>,
): string | null {
  if (unused.length === 0) return null;

  const { count, invoked, completed, f, names } = columnsOf(history);
  const hashes = new Set<number>();
  for (let row = 0; row < count; row++) {
    if (!proof.has(invoked[row]!) && !proof.has(completed[row]!)) continue;
    hashes.add(unused[invoked[row]!] ?? 0);
    // A limit or a direction changes what a scan misses, even if all scans have the same one.
    if (names[f[row]!] === "scan") hashes.add(0);
  }

  if (hashes.size <= 1) return null;
  return `the verdict may depend on ${unusedNames.join(", ")}, which kvtest did not use: say with --map what that means, or set it to null there if it does not matter`;
}

/**
 * An answer that the model does not use, such as the result of a write, may say what was written or
 * that nothing was. With a proof, only its keys are examined. Returns the question, or null.
 */
export function findUnusedAnswer(
  history: History,
  model: ModelName,
  proof: ReadonlySet<number>,
): string | null {
  const { count, names, f, key, type, value, result, values, invoked, lines } = columnsOf(history);
  const signatures: Signatures = MODEL_OPERATIONS[model];
  const answers = names.map((name) => signatures[name]?.answer ?? "other");
  const accused = new Set(proof.size === 0 ? [] : key.filter((_, row) => proof.has(invoked[row]!)));

  for (let row = 0; row < count; row++) {
    const code = result[row]!;
    const saysNothing = code === value[row] || code === NULL || code === TRUE || code === OK_WORD;
    if (saysNothing || type[row] !== OK) continue;

    const answer = answers[f[row]!];
    if (answer === "value" || answer === "element" || answer === "other") continue;
    if (proof.size > 0 && !accused.has(key[row]!)) continue;

    const name = names[f[row]!]!;
    const isDeleteCount = name === "delete" && (code === 0 || code === 1);
    if (isDeleteCount || (answer !== "none" && code === FALSE)) continue;
    return `the ${name} of line ${lines[invoked[row]!]} answered ${values.text(code).slice(0, 60)}, which the model ${model} does not use: add --model FILE with a model that does, or say with --map what it means`;
  }
  return null;
}

/**
 * The model of a counter ignores results if all of them repeat their arguments. But two increments
 * by 1 that both return 1 may have lost an update. Returns the question, or null.
 */
export function findUnusedCounts({ operations }: History): string | null {
  const updates = operations.filter(
    ({ f, type, result }) => f !== "read" && type === "ok" && typeof result === "number",
  );
  if (updates.length < 2 || updates.some(({ value, result }) => value !== result)) return null;
  return "every update of the counter returned its argument: with --map, return the result as { count } if it is the count, or leave it out if not";
}
