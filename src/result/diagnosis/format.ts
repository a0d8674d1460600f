/** Formats numbers, times, values and operations consistently for the report. */

import { isArray } from "../../../checker/base/json.js";
import {
  formatDuration,
  formatList,
  formatNumber,
  formatPercent,
  formatRate,
  truncate,
} from "../../../checker/base/text.js";
import { markOthers } from "../../../checker/counterexample/counterexample.js";
import {
  hasPolled,
  labelByActor,
  labelByOffsets,
} from "../../../checker/counterexample/picture.js";
import type { Json } from "../../../checker/history/event.js";
import { clientOf, type Operation } from "../../../checker/history/operation.js";
import type { ShownEdge, ShownTransaction } from "../../../checker/isolation/details.js";
import type { ShownOperation } from "../../../checker/linearizability/details.js";
import { isPredicateStep, returnsValue, signatureOf } from "../../../checker/model/signatures.js";
import { markKey } from "../../../checker/sentence.js";

export { formatDuration, formatList, formatNumber, formatPercent, formatRate, truncate };

const NO_BREAK_SPACE = "\u00a0";

/** Formats a time in nanoseconds since the start of the run, as in `4.512 s`. */
export const formatTime = (ns: number, digits = 3): string =>
  `${(ns / 1e9).toFixed(digits)}${NO_BREAK_SPACE}s`;

/** Formats JSON on one line, truncated after `max` characters. */
export const formatJson = (json: Json, max = 60): string => {
  // Each element takes at least two characters, so further elements would be truncated anyway.
  const head = Array.isArray(json) && json.length > max ? json.slice(0, max) : json;
  return truncate(JSON.stringify(head) ?? "null", max);
};

/** Formats the key of a micro-operation, which may be any JSON. */
export const formatKey = (key: Json): string =>
  typeof key === "string" ? truncate(key, 40) : formatJson(key, 40);

/** A value gets at least this many characters, however long the name of its operation is. */
const VALUE_WIDTH_MIN = 4;

/**
 * Formats an operation in about `max` characters: `write 7`, `read → 3`, `read → nil` (never
 * written), `read → ?` (no reply), `cas 1 → 2`, `txn r x 1, append y 3`.
 */
export const formatOperation = (
  op: Pick<ShownOperation, "f" | "type" | "value" | "hasOthers">,
  max = 24,
): string => markOthers(formatWhole(op, max), op);

const formatWhole = (op: Pick<ShownOperation, "f" | "type" | "value">, max: number): string => {
  const mops = readMicroOperations(op.value);
  if (mops !== null) return formatTransaction(truncate(op.f, max), mops, max);

  if (showsAnswer(op.f)) {
    const width = Math.max(VALUE_WIDTH_MIN, max - op.f.length - " → ".length);
    return `${op.f} → ${op.type === "ok" ? formatValue(op.value, width) : "?"}`;
  }

  if (op.f === "cas" && Array.isArray(op.value) && op.value.length === 2) {
    const width = Math.max(VALUE_WIDTH_MIN, Math.floor((max - "cas  → ".length) / 2));
    const [from, to] = op.value as [Json, Json];
    return `cas ${formatValue(from, width)} → ${formatValue(to, width)}`;
  }

  if (op.f === "write" && op.value === null) return "delete";

  const byActor = labelByActor(op.f, op.value);
  if (byActor !== null) return byActor;

  const byOffsets = labelByOffsets(op.f, op.value);
  if (byOffsets !== null) return truncate(byOffsets, max);

  const f = truncate(op.f, max);
  const width = Math.max(VALUE_WIDTH_MIN, max - f.length - 1);
  return op.value === null ? f : `${f} ${formatJson(op.value, width)}`;
};

/** Formats the steps of a transaction: only those on the keys of the anomaly, if it has any. */
export function formatTransactionSteps(
  { type, value }: ShownTransaction,
  edges: readonly ShownEdge[],
  max: number,
): string {
  const keys = new Set(edges.map(({ key }) => JSON.stringify(key)));
  const relevant = value.filter(([f, key]) => isPredicateStep(f) || keys.has(JSON.stringify(key)));
  const shown = relevant.length === 0 ? value : relevant;
  return formatOperation({ f: "", type, value: shown }, max).trimStart();
}

/** Whether an operation has no argument, so that its result is shown instead. */
const showsAnswer = (f: string): boolean =>
  (returnsValue(f) && signatureOf(f)?.argument === "none") || f === "drain" || f === "generate";

type MicroOperation = readonly [f: string, key: Json, value: Json];
const MICRO: ReadonlySet<Json> = new Set(["r", "w", "append", "add", "scan", "rp"]);

/** Reads the micro-operations of a transaction. Returns null if the value has another format. */
const readMicroOperations = (json: Json): readonly MicroOperation[] | null => {
  if (!isArray(json) || json.length === 0) return null;

  const mops: MicroOperation[] = [];
  for (const mop of json) {
    if (!isArray(mop) || mop.length < 2 || mop.length > 3) return null;
    const [f = null, key = null, value = null] = mop;
    if (typeof f !== "string" || !MICRO.has(f)) return null;
    mops.push([f, key, value]);
  }
  return mops;
};

/** Formats a transaction. Its name is left out if the text would be too long. */
const formatTransaction = (f: string, mops: readonly MicroOperation[], max: number): string => {
  // Each micro-operation takes at least three characters, so further ones would be truncated.
  const steps = mops.slice(0, max).map(formatMicroOperation).join(", ");
  return f.length + 1 + steps.length <= max ? `${f} ${steps}` : truncate(steps, max);
};

/**
 * Formats a step of a transaction: `r x` (empty or unknown result), `r x [1,2]`, `append y 3`. Long
 * lists are shortened to their end.
 */
const formatMicroOperation = ([f, name, value]: MicroOperation): string => {
  const what = `${f} ${isPredicateStep(f) ? formatKey(name) : markKey(formatKey(name))}`;
  if (value === null) return f === "w" ? `${what} nil` : what;
  if (!isArray(value) || value.length <= LIST_MAX) return `${what} ${formatJson(value, 40)}`;

  const end = value.slice(1 - LIST_MAX).map((each) => formatJson(each, 12));
  return `${what} […,${end.join(",")}]`;
};

/** Longer lists are shortened to their last elements, which distinguish the versions. */
const LIST_MAX = 6;

/** Formats a value. Null, the value of a register that was never written, is shown as nil. */
const formatValue = (json: Json, max: number): string =>
  json === null ? "nil" : formatJson(json, max);

/**
 * Prepares an operation for drawing: with the result for reads, polls and transactions, otherwise
 * with the argument.
 */
export const toShownOperation = (op: Operation): ShownOperation => ({
  invoked: op.invoked,
  completed: op.completed,
  start: op.invokedTime,
  end: op.completedTime,
  process: clientOf(op),
  node: op.node,
  ...(op.redirectedTo !== undefined && { redirectedTo: op.redirectedTo }),
  type: op.type,
  f: op.f,
  key: op.key,
  value: op.type === "ok" && showsResult(op) ? op.result : op.value,
});

const showsResult = (op: Operation): boolean =>
  showsAnswer(op.f) || readMicroOperations(op.result) !== null || hasPolled(op.result);

/** Capitalizes the first word of a sentence, unless it is a name such as n2. */
export const capitalize = (text: string): string =>
  /^[\w-]+\d/.test(text) ? text : text.charAt(0).toUpperCase() + text.slice(1);

/** Formats the argument of a read by predicate. A scan is `a..c`, which excludes c. */
export const formatPredicate = (f: string, argument: Json): string =>
  f === "scan" && Array.isArray(argument)
    ? argument.map((bound: Json) => (bound === null ? "" : formatKey(bound))).join("..")
    : formatKey(argument);

/** Formats a time in ISO 8601 as `2026-11-21 12:00:00 UTC`. */
export const formatStart = (startedAt: string): string =>
  startedAt.replace(/^(\S{10})T(\S{8}).*$/, "$1 $2 UTC");

// Control characters, zero-width characters, line separators, direction overrides and lone
// surrogates. They could make a report look different from what was stored, so they are escaped.
const UNSEEN =
  // oxlint-disable-next-line no-control-regex
  /[\u0000-\u0008\u000b-\u001f\u007f-\u009f\u00ad\u061c\u200b-\u200f\u2028-\u202e\u2060-\u206f\ufeff]|\p{Cs}/gu;

/** Escapes invisible characters as \uXXXX. */
export const escapeInvisible = (text: string): string =>
  text.replace(
    UNSEEN,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );

/**
 * Matches the places that name the key or one of the values, as its only group. k1 is not named in
 * k12, and 5 is not named in n5 or in 12:05:5.3.
 */
export function matchNames(key: string | null, values: readonly string[]): RegExp {
  const escape = (text: string): string => text.replaceAll(/\W/g, "\\$&");
  const patterns = [
    ...(key === null ? [] : [String.raw`${escape(key)}(?![A-Za-z0-9])`]),
    ...values.map((value) => String.raw`(?<!\w|\w[.-]|\d:)${escape(value)}(?!\w|[.:-]\d)`),
  ];
  return new RegExp(`(${patterns.join("|") || "(?!)"})`);
}
