/** Describes states of objects: "the lock is held", "the queue holds 3, 4". */

import { isArray } from "../base/json.js";
import { canonical, formatValue } from "../history/canonical.js";
import type { Json } from "../history/event.js";
import { builtInName, type Model } from "../model/model.js";
import { markKey } from "../sentence.js";
import { formatShort } from "./counterexample.js";

/** Maximum number of elements in a description; further ones are counted. */
const NAMED_MAX = 6;
const STATE_LENGTH_MAX = 100;

function formatList(texts: readonly string[]): string {
  if (texts.length === 0) return "no elements";
  const more = texts.length > NAMED_MAX ? ` and ${texts.length - NAMED_MAX} more` : "";
  return texts.slice(0, NAMED_MAX).join(", ") + more;
}

const membersOf = (state: Json): readonly string[] =>
  isArray(state) ? state.map(formatShort) : [];

const DESCRIPTIONS: { readonly [model: string]: (state: Json) => string } = {
  register: (state) => `the register holds ${formatShort(state)}`,
  "cas-register": (state) => `the register holds ${formatShort(state)}`,
  kv: (state) => (state === null ? "the key is missing" : `the value is ${formatShort(state)}`),
  lock: (state) => `the lock is ${state === true ? "held" : "free"}`,
  semaphore: (state) => `the number of permits is ${formatShort(state)}`,
  counter: (state) => `the counter is ${formatShort(isArray(state) ? state[0]! : state)}`,
  queue: (state) => `the queue holds ${formatList(membersOf(state))}`,
  stack: (state) => `the stack holds ${formatList(membersOf(state))}`,
  "priority-queue": (state) => `the queue holds ${formatList(membersOf(state))}`,
  "max-priority-queue": (state) => `the queue holds ${formatList(membersOf(state))}`,
  // The state of a set contains canonical texts.
  set: (state) =>
    `the set holds ${formatList((state as readonly string[]).map((text) => formatShort(JSON.parse(text))))}`,
  list: (state) => `the list is ${formatShort(state)}`,
  "multi-register": (state) => describeRegisters(state),
};

/** Describes a state of any model. */
export function describeState(model: Model<unknown>, state: unknown): string {
  const shown = model.show?.(state) ?? state;
  const describe = DESCRIPTIONS[builtInName(model) ?? ""];
  return describe?.(toJson(shown)) ?? `the state is ${formatState(shown, STATE_LENGTH_MAX)}`;
}

/**
 * Formats a state as JSON, but writes 3n, NaN and undefined as in JavaScript. As 3 or null, they
 * would seem to equal a result.
 */
export function formatState(state: unknown, lengthMax: number): string {
  const mark = (name: string, value: unknown): unknown => {
    if (typeof value === "bigint") return `${BARE}${value}n`;
    const isNotJson = value === undefined || (typeof value === "number" && !Number.isFinite(value));
    return isNotJson ? BARE + String(value) : toPlain(name, value);
  };
  return formatValue(toJson(state, mark), lengthMax).replaceAll(BARE_TEXT, "$1");
}

/**
 * A character that no text contains. It marks the strings that `formatState` prints without quotes.
 * `BARE_TEXT` finds them, even if the closing quote was cut off.
 */
const BARE = "\uffff";
const BARE_TEXT = /"\uffff([^"]*)"?/g;

function describeRegisters(state: Json): string {
  if (state === null || typeof state !== "object" || isArray(state)) {
    return `the registers hold ${formatShort(state)}`;
  }
  const held = Object.entries(state).map(
    ([key, value]) => `${markKey(key)} = ${canonical(value ?? null)}`,
  );
  return held.length === 0 ? "the registers are empty" : `the registers hold ${formatList(held)}`;
}

/** Converts a state of any model to JSON; null if that is not possible. */
export function toJson(state: unknown, replace = toPlain): Json {
  try {
    // JSON.parse returns JSON.
    return JSON.parse(JSON.stringify(state, replace) ?? "null") as Json;
  } catch {
    return null;
  }
}

/** A replacer for `JSON.stringify` that converts bigints, maps and sets. */
function toPlain(_: string, value: unknown): unknown {
  if (typeof value === "bigint") {
    return Number.isSafeInteger(Number(value)) ? Number(value) : `${value}`;
  }
  if (value instanceof Map && [...value.keys()].every((key) => typeof key === "string")) {
    return Object.fromEntries(value);
  }
  return value instanceof Map || value instanceof Set ? [...value] : value;
}
