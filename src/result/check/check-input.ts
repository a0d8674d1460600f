/** Describes the input of `kvtest check`: how it was interpreted, or why that is impossible. */

import { formatCount } from "../../../checker/base/text.js";
import { Keys } from "../../../checker/history/elements.js";
import type { History } from "../../../checker/history/operation.js";
import { columnsOf } from "../../../checker/history/operation-columns.js";
import { formatProblem } from "../../../checker/history/problems.js";
import type { ReadResult } from "../../../checker/history/reader.js";
import { UsageError } from "../../core/usage-error.js";
import { draftMap } from "./draft-map.js";

export interface Input {
  /** Name of the format, such as JSON. */
  readonly format: string;
  /** Number of operations and clients, and the model. */
  readonly what: string;
  /** Assumptions and irregularities. */
  readonly notes: readonly string[];
  /** Whether the model was detected and can be overridden by options. */
  readonly detected: boolean;
}

export const inputInWords = ({ format, what, notes, detected }: Input): string =>
  [
    `Read as ${format}: ${what}${detected ? " (override with --workload or --model)" : ""}`,
    ...notes.map((note) => `  ${note}`),
  ].join("\n");

export function describeOperations(history: History): string {
  const { count, process, keys, transactions } = columnsOf(history);
  const clients = new Keys();
  for (let row = 0; row < count; row++) clients.intern(process[row]!);

  const operations = formatCount(count, transactions === null ? "operation" : "transaction");
  const onKeys = keys.length === 0 ? "" : ` on ${formatCount(keys.length, "key")}`;
  return `${operations} by ${formatCount(clients.names.length, "client")}${onKeys}`;
}

/** An error lists only this many problems, because further problems often follow from the first. */
const PROBLEMS_SHOWN = 3;

/**
 * The error for a history that cannot be read. It has a draft of the module for `--map`, unless
 * `kept` is null. Otherwise `kept` is the list that `readHistoryFile` was given.
 */
export async function refusal(
  path: string,
  {
    problems,
    problemCount,
    notes = [],
  }: Omit<ReadResult & { readonly ok: false }, "ok" | "format">,
  kept: Uint8Array[] | null,
): Promise<UsageError> {
  const draft = kept === null ? [] : await draftMap(path, kept);
  const lines = problems.slice(0, PROBLEMS_SHOWN).map(formatProblem);
  if (problemCount > PROBLEMS_SHOWN) lines.push(`and ${problemCount - PROBLEMS_SHOWN} more`);

  const input = path === "-" ? "standard input" : path;
  return new UsageError(`${input} cannot be checked:`, [...lines, ...notes, ...draft]);
}
