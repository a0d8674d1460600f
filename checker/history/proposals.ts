/**
 * The names and words from which kvtest proposes a mapping. Every proposal that is used is printed.
 */

import type { Field } from "./history-record.js";
import type { Outcome } from "./mapping.js";

/** For each field, the names that usually stand for it, separated by spaces. */
type Names = { readonly [field in Field]?: string };

/** The names at the top level of a record. If a record has several for a field, the first wins. */
const AT_TOP: Names = {
  index: "index",
  process: "process client clientid session sessionid thread worker proc",
  type: "type outcome status ok success committed",
  f: "f op operation function method action kind",
  key: "key k register object",
  value: "value argument arg input v",
  result: "result output returned response ret",
  node: "node server replica",
  redirectedTo: "redirectedto",
  error: "error err exception",
  unknown: "unknown timedout",
  expected: "expected",
  final: "final final?",
  siblings: "siblings",
  phase: "phase",
  fault: "fault",
  time: "time timestamp ts",
  start: "start call invoke invoked begin starttime calltime invoketime t0",
  end: "end return complete completed finish endtime returntime completetime t1",
};

/**
 * The names by their place in a record: at the top level, or nested in the input or the output of
 * the operation, as in Porcupine's logs.
 */
const NAMES = {
  top: AT_TOP,
  input: { f: `${AT_TOP.f} type`, key: AT_TOP.key, value: "value v", expected: "expected" },
  output: {
    result: "value v",
    type: "outcome status ok success",
    error: AT_TOP.error,
    unknown: AT_TOP.unknown,
  },
} satisfies { readonly [place: string]: Names };
export type Place = keyof typeof NAMES;

const plainName = (name: string): string => name.toLowerCase().replace(/[-_ ]/g, "");

/**
 * The field that a name usually stands for. Case, `_` and `-` are ignored. Names with a lower rank
 * are preferred.
 */
export function proposeField(
  name: string,
  place: Place,
): { readonly field: Field; readonly rank: number } | null {
  for (const [field, names] of Object.entries<string | undefined>(NAMES[place])) {
    const rank = names?.split(" ").indexOf(plainName(name)) ?? -1;
    // The keys of these tables are fields.
    if (rank !== -1) return { field: field as Field, rank };
  }
  return null;
}

/** Whether a name is one of those that describe the recording instead of the operation. */
export const isBookkeeping = (name: string): boolean =>
  /^(?:(?:op|request|req|trace|span|run)id|(?:latency|duration|elapsed)(?:[mnu]?s)?|level|logger|seed|comment|pollms|seektobeginning\?)$/.test(
    plainName(name),
  );

/** Porcupine's key-value model numbers its operations. */
export const NUMBERED_OPERATIONS = ["get", "put", "append"];

const WORDS: readonly (readonly [Outcome, RegExp])[] = [
  ["invoke", /^(?:invoke|invocation|call|start|begin)$/],
  [
    "ok",
    /^(?:ok|success|succeeded|return|returned|response|complete|completed|commit|committed|end)$/,
  ],
  ["fail", /^(?:fail|failed|failure|abort|aborted|rejected)$/],
  [
    "no",
    /^(?:err)?(?:(?:key)?(?:notfound|doesnotexist)|no(?:such)?key|version|mismatch|preconditionfailed)$/,
  ],
  [
    "info",
    /^(?:err)?(?:info|unknown|indeterminate|crashed|maybe)$|timed?out|deadline|connection|unavailable/,
  ],
];

/** The outcome that a word usually stands for; null for other texts. */
export const proposeOutcome = (text: string): Outcome | null =>
  WORDS.find(([, words]) => words.test(plainName(text).replace(/^:/, "")))?.[0] ?? null;

/** Results that usually say that a queue or a stack was empty. */
export const isEmptyWord = (text: string): boolean =>
  /^:?(?:|empty|exhausted|none|nothing|nil|null|false|-1)$/i.test(text);

/** Normalizes the name of an operation: `Put`, `PUT` and `:put` all become `put`. */
export const operationNamed = (name: string): string =>
  /^:?[A-Z]*[a-z]*$/.test(name) ? name.toLowerCase().replace(":", "") : name;
