/** Words that tools use for the type of an event, or for the outcome of a call. */

import { OK, type OperationTable } from "./operation-columns.js";
import { FAIL_WORD, INFO_WORD, INVOKE, NULL, OK_WORD, type Values } from "./values.js";

const WORDS: readonly (readonly [type: number, words: RegExp])[] = [
  [INVOKE, /^(?:invoke|invocation|call|start|begin)$/],
  [OK_WORD, /^(?:ok|success|succeeded|return|returned|response|complete|completed|commit|committed|end)$/],
  [FAIL_WORD, /^(?:fail|failed|failure|abort|aborted|rejected)$/],
  // An error does not say that nothing happened.
  [INFO_WORD, /^(?:info|unknown|indeterminate|crashed|.*error.*|.*time[-_ ]?(?:d[-_ ]?)?out.*)$/],
];

/** The type that a value stands for, as invoke, ok, fail or info; null if it is another value. */
export function typeNamed(values: Values, code: number): number | null {
  if (code <= INVOKE && code >= INFO_WORD) return code;
  const value = values.value(code);
  if (typeof value !== "string") return null;
  const word = value.toLowerCase().replace(/^:/, "");
  return WORDS.find(([, words]) => words.test(word))?.[0] ?? null;
}

const TAKING: ReadonlySet<string> = new Set(["dequeue", "pop", "poll", "peek"]);
const EMPTY = /^:?(?:|empty|exhausted|none|nothing|nil|null|false|-1)$/i;

/** Replaces results such as "empty" of queues and stacks by null, unless such an element was added. Returns notes. */
export function translateEmptyResults({ count, names, f, type, value, result, values }: OperationTable): string[] {
  const isTaking = names.names.map((name) => TAKING.has(name));
  if (!isTaking.includes(true)) return [];
  const added = new Set(value.subarray(0, count).filter((_, row) => isTaking[f[row]!] === false));
  const words = new Set<number>();
  for (let row = 0; row < count; row++) {
    const code = result[row]!;
    if (type[row] !== OK || isTaking[f[row]!] === false || code >= NULL || added.has(code)) continue;
    if (!EMPTY.test(values.text(code))) continue;
    words.add(code);
    result[row] = NULL;
  }
  return [...words].map((code) => `the result ${JSON.stringify(values.value(code))} means that there was no element`);
}
