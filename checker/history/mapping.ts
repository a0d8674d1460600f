/**
 * The mapping that says how a log of another tool is read, as text:
 * `key=path,f:0=get,error:ErrNoKey=no,ignore=host`.
 *
 * kvtest proposes rules for what the user has not said (`mapper.ts`), and prints all of them in
 * this notation.
 */

import type { Json } from "./event.js";
import { type Field, FIELDS } from "./history-record.js";

/**
 * What a status, an error or a result says about an operation. `no` means that it completed with a
 * negative answer: a read found nothing, a cas or acquire was refused, or a write did not happen.
 */
const OUTCOMES = ["invoke", "ok", "fail", "info", "no"] as const;
export type Outcome = (typeof OUTCOMES)[number];

/** Converts a record of a log to an event or a whole operation. Returns null if it is neither. */
export type RecordFunction = (record: {
  readonly [name: string]: Json;
}) => object | null | undefined;

export interface Mapping {
  /** The field that each name in the log stands for. `a.b` is the member b of a. */
  readonly fields: ReadonlyMap<string, Field | "ignore">;
  /** Names of operations, by their names in the log. */
  readonly operations: ReadonlyMap<string, string>;
  /** Rules that say what values mean. The first one that matches counts. */
  readonly outcomes: readonly {
    /** "type", "error", or the operation whose results are meant. */
    readonly of: string;
    /** The pattern that the value must match, see `selects`. */
    readonly text: string;
    readonly kind: Outcome;
  }[];
  /** Whether "1" equals 1. */
  readonly values?: "numbers" | "exact";
  /** If set, calls of one client with equal times may have happened in any order. */
  readonly ties?: "concurrent";
  /**
   * What an update returns: its argument, or the state (the count of a counter, the value that a
   * cas found).
   */
  readonly returns?: "argument" | "state";
}

const FORMS =
  "FIELD=NAME, ignore=NAME, f:NAME=OPERATION, type:TEXT=OUTCOME, error:TEXT=OUTCOME or OPERATION:RESULT=OUTCOME";

/** Parses the rules of `--map`. Adds what is wrong with the text to `problems`. */
export function parseMapping(text: string, problems: string[]): Mapping {
  const fields = new Map<string, Field | "ignore">();
  const operations = new Map<string, string>();
  const outcomes: Mapping["outcomes"][number][] = [];
  let settings: Pick<Mapping, "values" | "ties" | "returns"> = {};

  for (const rule of text === "" ? [] : text.split(",")) {
    // A rule is `name=kind` or `name:selected=kind`. `name` is empty if the rule has neither form.
    const [, name = "", selected, kind = ""] =
      /^\s*([^:=]+?)\s*(?::(.*))?=\s*([^=]+?)\s*$/.exec(rule) ?? [];
    const expect = (what: string): void =>
      void problems.push(`--map ${JSON.stringify(rule)}: expected ${what}`);
    const field =
      name === "client" ? "process" : [...FIELDS, "ignore" as const].find((one) => one === name);
    const outcome = OUTCOMES.find((one) => one === kind);

    if (name === "") {
      expect(FORMS);
    } else if (selected !== undefined) {
      if (name === "f") operations.set(selected, kind);
      else if (outcome === undefined) expect(`one of the outcomes ${OUTCOMES.join(", ")}`);
      else outcomes.push({ of: name, text: selected, kind: outcome });
    } else if (name === "values") {
      if (kind === "numbers" || kind === "exact") settings = { ...settings, values: kind };
      else expect("values=numbers or values=exact");
    } else if (name === "ties") {
      if (kind === "concurrent") settings = { ...settings, ties: kind };
      else expect("ties=concurrent");
    } else if (name === "returns") {
      if (kind === "argument" || kind === "state") settings = { ...settings, returns: kind };
      else expect("returns=argument or returns=state");
    } else if (field === undefined) {
      expect(`one of the fields client, ${FIELDS.join(", ")}`);
    } else {
      fields.set(kind, field);
    }
  }

  return { fields, operations, outcomes, ...settings };
}

/** Whether the text of a rule selects a value. `*` stands for any characters. */
export function selects(pattern: string, text: string): boolean {
  const [first = "", ...parts] = pattern.split("*");
  const last = parts.pop();
  if (last === undefined) return text === first;

  // Match the parts between the stars from left to right. After a mismatch, `at` stays infinite.
  let at = text.startsWith(first) ? first.length : Number.POSITIVE_INFINITY;
  for (const part of parts) {
    at = text.includes(part, at) ? text.indexOf(part, at) + part.length : Number.POSITIVE_INFINITY;
  }
  return at <= text.length - last.length && text.endsWith(last);
}

/**
 * Returns a pattern that selects this text. The pattern is short, and safe within the single quotes
 * of a shell.
 */
export const patternOf = (text: string): string =>
  (text.length > 40 ? `${text.slice(0, 30)}*` : text).replace(/[^ -~]+|[,=']/g, "*");
