/**
 * Finds known values in a text, also where a program has escaped, encoded, wrapped or cut them. Pure.
 * `secrets.ts` decides which values are secret.
 */

import { countWhile } from "../../checker/base/lists.js";

/** A stretch of a text, without its end. */
export type Span = readonly [from: number, to: number];

export interface SoughtValue {
  readonly value: string;
  /**
   * "whole": only the value itself is found. "encoded": so is its Base64. "parts": so is each
   * recognisable part of either.
   */
  readonly reach: "whole" | "encoded" | "parts";
}

/** A shorter value is found only as a word of its own, because it occurs by chance within others. */
export const LENGTH_MIN = 6;
/** A shorter part of a value occurs by chance in other texts. */
const PART_LENGTH = 8;
/** From this length on, a part is recognisable even if it consists of plain words or numbers. */
const PLAIN_PART_LENGTH = 16;
/** A longer value is found by so many of its first characters, because patterns are limited. */
const PATTERN_LENGTH_MAX = 2000;

/** Whether a text has only digits, or only letters as words have them, besides punctuation. */
export const isPlain = (text: string): boolean =>
  !/\p{L}/u.test(text) || !/\d|\p{Ll}\p{Lu}|\p{Lu}{2}\p{Ll}/u.test(text);

export class SecretFinder {
  readonly #wholes: RegExp;
  /** Every stretch of `PART_LENGTH` characters of the values whose parts are sought. */
  readonly #parts = new Set<string>();
  /** Marks the hashes of those stretches, so that most places of a long log need no lookup. */
  readonly #hashes = new Uint8Array(HASH_COUNT);

  constructor(sought: readonly SoughtValue[]) {
    const wholes = new Set<string>();
    for (const { value, reach } of sought) {
      for (const form of reach === "whole" ? [value] : [value, ...listBase64(value)]) {
        if (reach === "parts") this.#addParts(form);
        if (reach !== "parts" || form.length < PLAIN_PART_LENGTH) wholes.add(form);
      }
    }

    // The longest value comes first, because it may contain a shorter one. (?!) matches nothing.
    const patterns = [...wholes].toSorted((a, b) => b.length - a.length).map(toPattern);
    this.#wholes = new RegExp(["(?!)", ...patterns].join("|"), "g");
  }

  /**
   * The stretches of a text that give a value away, in their order. They do not overlap.
   * @param depth how often the text may have been escaped, as a URL within a URL is twice
   */
  find(text: string, depth = 3): readonly Span[] {
    const spans = this.#findLiterally(text);
    const plain = depth === 0 ? text : text.replace(ESCAPE, decodeEscape);
    const escaped = plain === text ? [] : this.find(plain, depth - 1);
    return joinSpans(escaped.length === 0 ? spans : [...spans, ...locateSpans(text, escaped)]);
  }

  #addParts(form: string): void {
    let hash = 0;
    for (let end = 1; end <= form.length; end++) {
      hash = rollHash(hash, form.charCodeAt(end - 1));
      if (end < PART_LENGTH) continue;
      this.#parts.add(form.slice(end - PART_LENGTH, end));
      this.#hashes[hash] = 1;
    }
  }

  #findLiterally(text: string): readonly Span[] {
    const wholes: Span[] = [];
    // `matchAll` would copy the pattern for each text.
    for (let found = this.#wholes.exec(text); found !== null; found = this.#wholes.exec(text)) {
      wholes.push([found.index, found.index + found[0].length]);
    }
    if (this.#parts.size === 0) return wholes;

    const parts: Span[] = [];
    let hash = 0;
    for (let end = 1; end <= text.length; end++) {
      hash = rollHash(hash, text.charCodeAt(end - 1));
      if (end < PART_LENGTH || this.#hashes[hash] === 0) continue;
      if (this.#parts.has(text.slice(end - PART_LENGTH, end))) parts.push([end - PART_LENGTH, end]);
    }
    const isRecognisable = ([from, to]: Span): boolean =>
      to - from >= PLAIN_PART_LENGTH || !isPlain(text.slice(from, to));
    return [...wholes, ...joinSpans(parts).filter(isRecognisable)];
  }
}

/** Each step moves a character two bits up, so only the last `PART_LENGTH` characters count. */
const HASH_COUNT = 4 ** PART_LENGTH;
const rollHash = (hash: number, code: number): number => ((hash << 2) ^ code) & (HASH_COUNT - 1);

function toPattern(form: string): string {
  const start = form.slice(0, PATTERN_LENGTH_MAX).replaceAll(/[^\w]/g, "\\$&");
  if (form.length < LENGTH_MIN) return `(?<![A-Za-z0-9])${start}(?![A-Za-z0-9])`;
  return form.length > PATTERN_LENGTH_MAX ? `${start}[^\\s"']*` : start;
}

/**
 * Base64 encodes three bytes at a time, so a value has three forms, by the number of bytes before it.
 * They lack the characters that also depend on its neighbours. URLs have an alphabet of their own.
 */
function listBase64(value: string): readonly string[] {
  const bytes = Buffer.from(value);
  return (["base64", "base64url"] as const).flatMap((alphabet) => {
    const shifted = [0, 1, 2].map((before) =>
      Buffer.concat([Buffer.alloc(before), bytes])
        .toString(alphabet)
        .slice(Math.ceil((before * 4) / 3), Math.floor(((before + bytes.length) * 4) / 3)),
    );
    return [bytes.toString(alphabet), ...shifted.filter(({ length }) => length >= LENGTH_MIN)];
  });
}

/** An escape of a URL, of JSON or of HTML, or a line break with its indentation. */
const ESCAPE =
  /%[0-7][\da-f]|%[c-f][\da-f](?:%[89ab][\da-f])+|\\u[\da-f]{4}|\\["'/\\]|&(?:#\d{2,3}|#x[\da-f]{2}|amp|lt|gt|quot);|(?:\r?\n|(?:\\r)?\\n)[ \t]*/gi;
const ENTITIES: { readonly [entity: string]: string } = {
  "&amp;": "&",
  "&lt;": "<",
  "&gt;": ">",
  "&quot;": '"',
};

/** A line break stands for nothing, because a program may have wrapped a value there. */
function decodeEscape(escape: string): string {
  if (escape.startsWith("%")) {
    return Buffer.from(escape.replaceAll("%", ""), "hex").toString();
  }
  if (escape.startsWith("&")) {
    return ENTITIES[escape.toLowerCase()] ?? String.fromCharCode(Number(`0${escape.slice(2, -1)}`));
  }
  if (/u/i.test(escape)) return String.fromCharCode(Number.parseInt(escape.slice(-4), 16));
  return /["'/\\]$/.test(escape) ? escape.slice(-1) : "";
}

/** Takes spans of the decoded text, and returns where they are in the text itself. */
function locateSpans(text: string, spans: readonly Span[]): readonly Span[] {
  // Where each escape ends in the decoded text, and how much longer the text itself is up to there.
  const ends = [{ at: 0, surplus: 0 }];
  for (const { 0: escape, index } of text.matchAll(ESCAPE)) {
    const surplus = ends.at(-1)!.surplus + escape.length - decodeEscape(escape).length;
    ends.push({ at: index + escape.length - surplus, surplus });
  }

  const locate = (at: number): number =>
    at + ends[countWhile(ends.length, (i) => ends[i]!.at <= at) - 1]!.surplus;
  return spans.map(([from, to]) => {
    const start = locate(from);
    const found = text.slice(start, locate(to)).replace(/(?:\s|\\r|\\n)+$/, "");
    return [start, start + found.length];
  });
}

function joinSpans(spans: readonly Span[]): readonly Span[] {
  const joined: [number, number][] = [];
  for (const [from, to] of spans.toSorted((a, b) => a[0] - b[0])) {
    const last = joined.at(-1);
    if (last !== undefined && from < last[1]) last[1] = Math.max(last[1], to);
    else joined.push([from, to]);
  }
  return joined;
}
