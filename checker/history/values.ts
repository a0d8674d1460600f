/**
 * Encodes values as integers, called *codes*, so that columns can store them. Two values are equal
 * exactly if their codes are.
 *
 * Integers from 0 to 2^30 - 1 are their own codes. Every other value is stored once, as an *entry*,
 * and entry e has the code -1 - e. A scalar is stored as JSON text, and a list or map as the codes
 * of its members. Integers beyond 2^53, which a JavaScript number would round, are stored as
 * strings.
 */

import { isArray } from "../base/json.js";
import type { Json } from "./event.js";
import { isPlainObject, toJson } from "./from-code.js";
import { Bytes, Ints } from "./growable.js";
import { appendUtf8, decodeUtf8, encodeUtf8 } from "./utf8.js";
import { NULL } from "./value-constants.js";

export {
  ADD,
  APPEND,
  CAS,
  FAIL_WORD,
  FALSE,
  INFO_WORD,
  INVOKE,
  NEMESIS,
  NULL,
  OK_WORD,
  R,
  TRUE,
  TXN,
  W,
  WRITE,
} from "./value-constants.js";

const CODE_MAX = 0x3fffffff;

/** Values with fixed codes. Frequent values can then be recognised by one comparison. */
const KNOWN = [
  null,
  true,
  false,
  "invoke",
  "ok",
  "fail",
  "info",
  "nemesis",
  "txn",
  "read",
  "write",
  "cas",
  "r",
  "w",
  "append",
  "add",
].map((value) => encodeUtf8(JSON.stringify(value)));

/** Initial value of the hash (FNV-1a). */
export const TEXT_HASH = 0x811c9dc5 | 0;

// The kinds of entries.
const TEXT = 0;
const LIST = 1;
/** The members of a map are its names and values in turn, sorted by name. */
const MAP = 2;

const NO_ENTRY = -1;

/** The names of a map as they were given, and how to sort them. */
interface Shape {
  /** The codes of the names. */
  readonly names: readonly number[];
  /** The positions of the names, in their alphabetical order. */
  readonly order: readonly number[];
}

export class Values {
  /** For each entry, whether it is a `TEXT`, a `LIST` or a `MAP`. Entry e has the code -1 - e. */
  readonly #kind = new Bytes();
  /** For each entry, its position in `#text` or `#members`. */
  readonly #start = new Ints();
  /** For each entry, the number of its bytes or members. */
  readonly #length = new Ints();
  /** For each entry, the hash of its bytes or members. */
  readonly #hash = new Ints();
  /** The JSON texts of all scalars, one after another. */
  readonly #text = new Bytes();
  /** The codes of the members of all lists and maps, one after another. */
  readonly #members = new Ints();
  /**
   * The hash table of the scalars. They are few and are looked up often, so a table of their own
   * stays in the CPU cache.
   */
  readonly #texts = new Slots(this.#hash);
  /**
   * For each entry, the first list or map of which it is the newest member, or `NO_ENTRY`. Such a
   * *holder* is found next to entries that were just used. In a large hash table, each level of a
   * nested value would be a miss of the CPU cache.
   */
  readonly #holder = new Ints();
  /** The hash table of the lists and maps that are no holders. */
  readonly #structures = new Slots(this.#hash);
  /** A reusable buffer for `#ofJson`. */
  readonly #encoded = new Bytes();
  /** The codes of the names in maps. Most maps have the same few. */
  readonly #names = new Map<string, number>();
  /**
   * The shape of the latest map of each size. Most maps repeat the names of an earlier one, and
   * sorting those takes longer than reading them.
   */
  readonly #shapes = new Map<number, Shape>();
  /** A reusable buffer for `ofMap`. */
  readonly #sorted = new Ints();
  /** The cache of `value`, by entry. */
  readonly #decoded: (Json | undefined)[] = [];

  constructor() {
    for (const text of KNOWN) this.ofText(text, 0, text.length);
  }

  /** Number of stored values. Their codes are -1 to -count. */
  get count(): number {
    return this.#kind.length;
  }

  /** @throws RangeError for numbers that are not finite */
  code(value: Json): number {
    if (typeof value === "number") return this.#ofNumber(value);
    if (value === null) return NULL;
    if (typeof value !== "object") return this.#ofJson(JSON.stringify(value));
    if (isArray(value)) {
      const codes = value.map((member) => this.code(member));
      return this.ofList(codes, 0, codes.length);
    }
    // Callers in JavaScript may pass any object, such as a Date, whose content is in no member.
    if (!isPlainObject(value)) return this.code(toJson(value));
    const codes: number[] = [];
    for (const [name, member] of Object.entries(value)) {
      codes.push(this.ofName(name), this.code(member));
    }
    // The cast is safe, because the names of an object are all different.
    return this.ofMap(codes, 0, codes.length) as number;
  }

  /** The code of a scalar that is not a small integer, given as canonical JSON. */
  ofText(bytes: Uint8Array, start: number, end: number): number {
    let hash = TEXT_HASH;
    for (let at = start + 1; at < end - 1; at++) hash = Math.imul(hash ^ bytes[at]!, 0x01000193);
    return this.ofHashedText(bytes, start, end, hash);
  }

  /**
   * Like `ofText`, for a caller that has already computed the hash. The hash covers all bytes
   * except the first and the last, which are the quotes of a string.
   */
  ofHashedText(bytes: Uint8Array, start: number, end: number, hash: number): number {
    const length = end - start;
    const { slots } = this.#texts;
    const mask = slots.length - 1;
    let slot = (hash ^ (hash >>> 15)) & mask;

    // Probe the slots until one is empty, or holds an entry with the same bytes.
    for (;;) {
      const entry = slots[slot]! - 1;
      if (entry === -1) break;
      if (this.#hash.buffer[entry] === hash && this.#length.buffer[entry] === length) {
        const shift = this.#start.buffer[entry]! - start;
        let at = start;
        while (at < end && this.#text.buffer[shift + at] === bytes[at]) at++;
        if (at === end) return -1 - entry;
      }
      slot = (slot + 1) & mask;
    }

    // The text is new.
    const from = this.#text.length;
    this.#text.append(bytes, start, end);
    const entry = this.#add(TEXT, from, length, hash);
    this.#texts.add(slot, entry);
    return -1 - entry;
  }

  /** The code of the list with the members codes[start..end-1]. */
  ofList(codes: ArrayLike<number>, start: number, end: number): number {
    return this.#ofMembers(LIST, codes, start, end);
  }

  /**
   * The code of the map whose names and values are in turn in codes[start..end-1]. The names must
   * be strings. If one of them is there twice, it is returned instead.
   */
  ofMap(codes: ArrayLike<number>, start: number, end: number): number | string {
    const size = (end - start) / 2;
    let shape = this.#shapes.get(size);
    if (shape === undefined || shape.names.some((name, i) => name !== codes[start + 2 * i])) {
      const names: number[] = [];
      for (let at = start; at < end; at += 2) names.push(codes[at]!);
      const texts = names.map((name) => this.text(name));
      const order = names.map((_, i) => i).sort((a, b) => (texts[a]! < texts[b]! ? -1 : 1));
      const twice = order.find((at, i) => i > 0 && names[at] === names[order[i - 1]!]);
      if (twice !== undefined) return texts[twice]!;

      shape = { names, order };
      this.#shapes.set(size, shape);
    }

    const sorted = this.#sorted;
    sorted.length = 0;
    for (const i of shape.order) {
      sorted.push(codes[start + 2 * i]!);
      sorted.push(codes[start + 2 * i + 1]!);
    }
    return this.#ofMembers(MAP, sorted.buffer, 0, sorted.length);
  }

  /** The code of a string that is the name of a member. */
  ofName(name: string): number {
    let code = this.#names.get(name);
    if (code === undefined) {
      code = this.code(name);
      this.#names.set(name, code);
    }
    return code;
  }

  /** Number of members of a list; -1 for other values. */
  lengthOf(code: number): number {
    return code < 0 && this.#kind.buffer[-1 - code] === LIST ? this.#length.buffer[-1 - code]! : -1;
  }

  /** The code of a member of a list. */
  member(code: number, index: number): number {
    return this.#members.buffer[this.#start.buffer[-1 - code]! + index]!;
  }

  /** The codes of the members of a list; empty for other values. */
  itemsOf(code: number): Int32Array {
    const length = this.lengthOf(code);
    const start = length === -1 ? 0 : this.#start.buffer[-1 - code]!;
    return this.#members.buffer.subarray(start, start + Math.max(0, length));
  }

  /** The codes of the names and values of a map; null for other values. */
  entriesOf(code: number): (readonly [name: number, value: number])[] | null {
    if (code >= 0 || this.#kind.buffer[-1 - code] !== MAP) return null;
    const entries: [number, number][] = [];
    for (let i = 0; i < this.#length.buffer[-1 - code]!; i += 2) {
      entries.push([this.member(code, i), this.member(code, i + 1)]);
    }
    return entries;
  }

  isScalar(code: number): boolean {
    return code >= 0 || this.#kind.buffer[-1 - code] === TEXT;
  }

  /** Decodes a code. Lists and maps are shared between callers, so they must not be changed. */
  value(code: number): Json {
    if (code >= 0) return code;
    const entry = -1 - code;
    // An array with large holes would become a slow dictionary.
    while (this.#decoded.length <= entry) this.#decoded.push(undefined);
    const known = this.#decoded[entry];
    if (known !== undefined) return known;
    const decoded = this.#decode(entry);
    this.#decoded[entry] = decoded;
    return decoded;
  }

  /** The codes of the strings that begin with this ASCII character. Decodes none of them. */
  listTextsFrom(character: string): number[] {
    const byte = character.charCodeAt(0);
    const codes: number[] = [];
    for (let entry = 0; entry < this.count; entry++) {
      const isLongText = this.#kind.buffer[entry] === TEXT && this.#length.buffer[entry]! > 2;
      // The first byte of a string is its quote.
      if (isLongText && this.#text.buffer[this.#start.buffer[entry]! + 1] === byte) {
        codes.push(-1 - entry);
      }
    }
    return codes;
  }

  /** Strings as they are, other values as JSON. */
  text(code: number): string {
    const value = this.value(code);
    return typeof value === "string" ? value : JSON.stringify(value);
  }

  #decode(entry: number): Json {
    const start = this.#start.buffer[entry]!;
    const length = this.#length.buffer[entry]!;
    const kind = this.#kind.buffer[entry];
    if (kind === TEXT) {
      // Everything stored was written by this class, so it is valid JSON.
      return JSON.parse(decodeUtf8(this.#text.buffer, start, start + length)) as Json;
    }

    const members = this.#members.buffer;
    if (kind === LIST) {
      // oxlint-disable-next-line unicorn/no-new-array -- `push` would reserve room for 17 members
      const list = new Array<Json>(length);
      for (let i = 0; i < length; i++) list[i] = this.value(members[start + i]!);
      return list;
    }

    let map: { [name: string]: Json } = {};
    for (let at = start; at < start + length; at += 2) {
      const name = this.text(members[at]!);
      const value = this.value(members[at + 1]!);
      // An assignment would not create a member named __proto__.
      if (name === "__proto__") map = { ...map, [name]: value };
      else map[name] = value;
    }
    return map;
  }

  #ofNumber(value: number): number {
    // Adding 0 turns -0 into 0.
    if (Number.isInteger(value) && value >= 0 && value <= CODE_MAX) return value + 0;
    if (!Number.isFinite(value)) throw new RangeError(`${value} is not a finite number`);
    const exact =
      Number.isInteger(value) && !Number.isSafeInteger(value)
        ? `"${BigInt(value)}"`
        : JSON.stringify(value);
    return this.#ofJson(exact);
  }

  #ofJson(text: string): number {
    this.#encoded.length = 0;
    appendUtf8(text, this.#encoded);
    return this.ofText(this.#encoded.buffer, 0, this.#encoded.length);
  }

  #ofMembers(kind: number, codes: ArrayLike<number>, start: number, end: number): number {
    let hash = kind;
    let lowestCode = 0;
    for (let at = start; at < end; at++) {
      hash = Math.imul(hash ^ codes[at]!, 0x9e3779b1) ^ (hash >>> 15);
      lowestCode = Math.min(lowestCode, codes[at]!);
    }

    const newest = -1 - lowestCode;
    if (newest !== NO_ENTRY) {
      const holder = this.#holder.buffer[newest]!;
      if (holder === NO_ENTRY) {
        const entry = this.#addMembers(kind, codes, start, end, hash);
        this.#holder.buffer[newest] = entry;
        return -1 - entry;
      }
      if (this.#isEntry(holder, kind, codes, start, end, hash)) return -1 - holder;
    }

    const { slots } = this.#structures;
    const mask = slots.length - 1;
    let slot = (hash ^ (hash >>> 15)) & mask;

    // Probe the slots until one is empty, or holds an entry with the same members.
    for (;;) {
      const entry = slots[slot]! - 1;
      if (entry === -1) break;
      if (this.#isEntry(entry, kind, codes, start, end, hash)) return -1 - entry;
      slot = (slot + 1) & mask;
    }

    // The list or map is new.
    const entry = this.#addMembers(kind, codes, start, end, hash);
    this.#structures.add(slot, entry);
    return -1 - entry;
  }

  /** Whether an entry is the list or map with the members codes[start..end-1]. */
  #isEntry(
    entry: number,
    kind: number,
    codes: ArrayLike<number>,
    start: number,
    end: number,
    hash: number,
  ): boolean {
    if (this.#hash.buffer[entry] !== hash || this.#kind.buffer[entry] !== kind) return false;
    if (this.#length.buffer[entry] !== end - start) return false;

    const shift = this.#start.buffer[entry]! - start;
    let at = start;
    while (at < end && this.#members.buffer[shift + at] === codes[at]) at++;
    return at === end;
  }

  #addMembers(
    kind: number,
    codes: ArrayLike<number>,
    start: number,
    end: number,
    hash: number,
  ): number {
    const from = this.#members.length;
    for (let at = start; at < end; at++) this.#members.push(codes[at]!);
    return this.#add(kind, from, end - start, hash);
  }

  #add(kind: number, start: number, length: number, hash: number): number {
    this.#kind.push(kind);
    this.#start.push(start);
    this.#length.push(length);
    this.#hash.push(hash);
    this.#holder.push(NO_ENTRY);
    return this.#kind.length - 1;
  }
}

/**
 * A hash table with linear probing, which is at most half full. A slot holds the number of an entry
 * plus one, or 0 if it is empty. The caller does the probing.
 */
class Slots {
  slots = new Int32Array(64);
  readonly #hash: Ints;
  #count = 0;

  /** `hash` holds the hash of each entry. */
  constructor(hash: Ints) {
    this.#hash = hash;
  }

  add(slot: number, entry: number): void {
    this.slots[slot] = entry + 1;
    this.#count++;
    if (2 * this.#count > this.slots.length) this.#widen();
  }

  #widen(): void {
    const wider = new Int32Array(4 * this.slots.length);
    const mask = wider.length - 1;
    for (let at = 0; at < this.slots.length; at++) {
      const entry = this.slots[at]!;
      if (entry === 0) continue;
      const hash = this.#hash.buffer[entry - 1]!;
      let slot = (hash ^ (hash >>> 15)) & mask;
      while (wider[slot] !== 0) slot = (slot + 1) & mask;
      wider[slot] = entry;
    }
    this.slots = wider;
  }
}
