/** Describes the input of `kvtest check`: how it was interpreted, or why that is impossible. */

import { Keys } from "../../checker/history/elements.js";
import type { History } from "../../checker/history/operation.js";
import { selectOperations } from "../../checker/check-history.js";
import { columnsOf } from "../../checker/history/operation-columns.js";
import type { Format, ReadResult } from "../../checker/history/reader.js";
import { MODEL_OPERATIONS } from "../../checker/model/signatures.js";
import type { IsolationDetails } from "../../checker/isolation/details.js";
import { UsageError } from "../core/usage-error.js";
import { formatCount } from "../../checker/base/text.js";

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
  const of = transactions === null ? "operation" : "transaction";
  return `${formatCount(count, of)} by ${formatCount(clients.names.length, "client")}${keys.length === 0 ? "" : ` on ${formatCount(keys.length, "key")}`}`;
}

/** @throws UsageError if the history does not have a key */
export function onlyKeys(history: History, keys: readonly string[]): History {
  const known = columnsOf(history).keys;
  const unknown = keys.filter((key) => !known.includes(key));
  if (unknown.length > 0) {
    const some = known.slice(0, 20).join(", ") || "no keys";
    throw new UsageError("cannot select these keys:", [
      `--keys ${unknown.map((key) => (key === "" ? '""' : key)).join(",")}: not in the history (it has ${some})`,
    ]);
  }
  return selectOperations(history, { keys });
}

/** Further problems often follow from the first ones. */
const PROBLEMS_SHOWN = 3;

const EXAMPLES: { readonly [format in Format]: string } = {
  json: '{"process":0,"type":"invoke","f":"write","key":"x","value":1}',
  edn: "{:process 0, :type :invoke, :f :write, :value 1}",
  log: "0\\t:invoke\\t:write\\t1",
  table: "0,write,x,1,100,200   (under client,op,key,value,start,end)",
};

export function refusal(
  path: string,
  { format, problems, problemCount, notes = [] }: ReadResult & { readonly ok: false },
): UsageError {
  const name = path === "-" ? "standard input" : path;
  return new UsageError(`${name} cannot be checked:`, [
    ...shown(problems, problemCount),
    ...notes,
    ...(problems[0]?.line === 0 ? [] : [`a good line: ${EXAMPLES[format ?? "json"]}`]),
  ]);
}

/** No model supports all operations of the history. */
export function refuseOperations(path: string, history: History): UsageError {
  const { names } = columnsOf(history);
  const models = Object.entries(MODEL_OPERATIONS).map(
    ([model, known]) => `  ${model}: ${Object.keys(known).join(", ")}`,
  );
  return new UsageError(`${path === "-" ? "standard input" : path}: unknown operations:`, [
    `operations: ${names.join(", ")} (expected the operations of one object)`,
    ...models,
    `or transactions of r, w and append; or select the workload with --workload`,
    `--map f:${names[0]}=write renames an operation`,
  ]);
}

type Problems = Pick<IsolationDetails, "problems" | "problemCount">;

/**
 * If the assumptions of the isolation checker are violated, its verdict would be meaningless. Elle
 * ignores some of these.
 */
export function refuseTransactions(path: string, { problems, problemCount }: Problems): void {
  if (problems.length === 0) return;
  const name = path === "-" ? "standard input" : path;
  throw new UsageError(`${name} cannot be checked:`, shown(problems, problemCount));
}

const shown = (
  problems: readonly { readonly line: number; readonly message: string }[],
  count: number,
): string[] => [
  ...problems
    .slice(0, PROBLEMS_SHOWN)
    .map(({ line, message }) => (line === 0 ? message : `line ${line}: ${message}`)),
  ...(count > PROBLEMS_SHOWN ? [`and ${count - PROBLEMS_SHOWN} more`] : []),
];
