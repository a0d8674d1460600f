/**
 * Finds different values of a file that become the same JSON, such as the keyword `:a` and the text
 * `"a"`. To treat them as equal could hide a stale read, and to treat them as different could blame
 * the database for a conversion in its client. So a history that depends on them is refused.
 *
 * A *notation* says how a value is written. It is one of the words in `NOTATION_BY_BYTE`, or "set",
 * possibly after tags, as in "#app.Open map".
 */

import { isArray, isObject, type Json } from "../base/json.js";
import { returnsValue, signatureOf } from "../model/signatures.js";
import { canonical, formatValue } from "./canonical.js";
import type { History } from "./operation.js";
import type { Problem } from "./problems.js";
import type { Values } from "./values.js";

const FIRST_CHARACTERS = Object.entries({
  text: '"',
  keyword: ":",
  character: "\\",
  number: "+-0123456789",
  list: "[(",
  map: "{",
});

/** The notation of a value that begins with this byte, unless that is `#`. */
export const NOTATION_BY_BYTE = Array.from({ length: 256 }, (_, byte) => {
  const character = String.fromCharCode(byte);
  return FIRST_CHARACTERS.find(([, first]) => first.includes(character))?.[0] ?? "symbol";
});

export class Notations {
  readonly #values: Values;
  /** The first notation of each entry of `Values`, or null if it has not occurred as data. */
  readonly #ofEntries: (string | null)[] = [];
  /** The first notation of each name in a map. Names are compared only with each other. */
  readonly #ofNames = new Map<string, string>();
  /** The values that have a second notation, by their codes, and such names, by their texts. */
  readonly #conflicts = new Map<number | string, Problem>();

  constructor(values: Values) {
    this.#values = values;
  }

  /** Notes how a value was written. Its code must be negative. */
  add(code: number, notation: string, line: number): void {
    const entry = -1 - code;
    while (this.#ofEntries.length <= entry) this.#ofEntries.push(null);
    const first = (this.#ofEntries[entry] ??= notation);
    if (first !== notation) this.#addConflict(code, [first, notation], line);
  }

  addName(name: string, notation: string, line: number): void {
    const first = this.#ofNames.get(name);
    if (first === undefined) this.#ofNames.set(name, notation);
    else if (first !== notation) this.#addConflict(name, [first, notation], line);
  }

  #addConflict(subject: number | string, notations: readonly string[], line: number): void {
    if (this.#conflicts.has(subject)) return;
    const value = typeof subject === "string" ? subject : this.#values.value(subject);
    const both = notations.map((notation) => spell(value, notation)).join(" and ");
    this.#conflicts.set(subject, { line, message: describeConfusion(both) });
  }

  /**
   * Lists the conflicts about the data of operations. A list and a set can only be confused if one
   * of them is stored, so the tuple `[1 2]` may occur beside a read of `#{1 2}`.
   */
  listProblems(history: History): readonly Problem[] {
    if (this.#conflicts.size === 0) return [];

    const used = new Set<number | string>();
    const visit = (value: Json, isStored: boolean): void => {
      if (isStored || !isArray(value)) used.add(this.#values.code(value));
      if (value === null || typeof value !== "object") return;
      if (isObject(value)) for (const name of Object.keys(value)) used.add(name);
      for (const member of Object.values<Json>(value)) visit(member, isStored);
    };

    for (const { f, type, key, value, result } of history.operations) {
      if (key !== null) visit(key, true);
      const isPair = signatureOf(f)?.argument === "pair" && isArray(value);
      for (const argument of isPair ? value : [value]) visit(argument, !returnsValue(f));
      if (type === "ok") visit(result, false);
    }
    return [...this.#conflicts]
      .filter(([subject]) => used.has(subject))
      .map(([, problem]) => problem);
  }
}

/** Keys are known by their names, which the number 1 and the text "1" share. */
export class KeyNames {
  /** Describes the first two keys with the same name; null if there are none. */
  problem: string | null = null;
  readonly #values: Values;
  /** The code of the first key with each name, by the number of that name. */
  readonly #codes: (number | undefined)[] = [];

  constructor(values: Values) {
    this.#values = values;
  }

  /** Notes that the name of the key with this code has this number. */
  add(code: number, number: number): void {
    const first = (this.#codes[number] ??= code);
    if (first === code) return;

    const both = [first, code].map((key) => canonical(this.#values.value(key))).join(" and ");
    this.problem ??= describeConfusion(`the keys ${both}`);
  }
}

const describeConfusion = (both: string): string =>
  `${both} differ only in their type, so kvtest cannot tell them apart (expected one spelling if they are the same, or different contents if not)`;

/** Writes a value roughly as the file has it. */
function spell(value: Json, notation: string): string {
  const json = formatValue(value);
  const bare = typeof value === "string" ? value : json;
  return notation.replace(/\b\w+$/, (kind) => {
    if (kind === "keyword") return `:${bare}`;
    if (kind === "character") return `\\${bare}`;
    if (kind === "set") return `#{${json.replaceAll(/^\[|\]$/g, "")}}`;
    return kind === "text" ? json : bare;
  });
}
