/**
 * Reads JSON and EDN values from bytes directly to their codes, without creating objects.
 *
 * Both formats use the same scanner, so that they follow the same rules. EDN
 * (github.com/edn-format/edn) is converted to JSON: keywords and symbols become strings, sets
 * become lists in a fixed order, and tags are dropped. `notations.ts` notices if that makes
 * different values equal.
 */

import { lookUp } from "../base/lists.js";
import { parseDecimal } from "../base/numbers.js";
import { Bytes, Ints } from "./growable.js";
import { NOTATION_BY_BYTE, type Notations } from "./notations.js";
import {
  BACKSLASH,
  CLOSE_LIST,
  CLOSE_MAP,
  CLOSE_ROUND,
  COLON,
  COMMA,
  DEPTH_MAX,
  HASH,
  MINUS,
  NEWLINE,
  NIL_TEXT,
  NINE,
  NULL_TEXT,
  OPEN_LIST,
  OPEN_MAP,
  OPEN_ROUND,
  PLUS,
  QUOTE,
  SEMICOLON,
  SHORT_BITS,
  SHORT_INTEGER,
  UNDERSCORE,
  ZERO,
} from "./scanner-constants.js";
import { appendUtf8, decodeUtf8 } from "./utf8.js";
import { FALSE, NULL, TEXT_HASH, TRUE, type Values } from "./values.js";

export {
  CLOSE_LIST,
  CLOSE_MAP,
  COLON,
  COMMA,
  HASH,
  OPEN_LIST,
  OPEN_MAP,
  QUOTE,
} from "./scanner-constants.js";

/** The text at the scanner's position is invalid. */
export class Malformed extends Error {}
/** The text ends before the value does. */
export class Incomplete extends Error {}
/** A shared instance, because it is thrown at the end of every piece of a file. */
const INCOMPLETE = new Incomplete("the text ends before the value does");

/**
 * The number of zero bytes after the text. Every loop stops at the first of them, and several bytes
 * can be read at once without a check for the end of the input.
 */
export const PADDING = 24;

export class Scanner {
  readonly values: Values;
  /** The current input, see `open`. */
  bytes: Uint8Array = new Uint8Array(PADDING);
  view = new DataView(this.bytes.buffer);
  /** The position of the next byte to read. */
  at = 0;
  /** The position after the last byte of the input. */
  end = 0;
  /** The current line, from 1. */
  line = 1;
  isEdn = false;
  /** Receives the notation of each value. Null while the scanner reads anything but data. */
  notations: Notations | null = null;
  /** The codes of the data that was written as `#object[class address text]`. */
  readonly objects: number[] = [];
  /** The notation of the latest form that began with `#`. */
  #dispatched = "";
  /**
   * A cache of short strings. Each entry has three numbers: the first four bytes after the opening
   * quote, the next four bytes, and the code. Bytes after the closing quote are zero.
   */
  readonly #shortStrings = new Int32Array(3 << SHORT_BITS);
  /** A stack with the codes of the members of all lists that are being read. */
  readonly #memberStack = new Ints(256);
  /** The number of lists, maps and tagged or discarded forms that are being read. */
  #depth = 0;
  /** Buffers for `within` that are not in use. */
  readonly #spareBuffers: { readonly text: Bytes; view: DataView<ArrayBuffer> }[] = [];

  constructor(values: Values) {
    this.values = values;
  }

  /** Reads from another, complete text, and then returns to the previous position. */
  within<Result>(text: string, read: () => Result): Result {
    const { bytes, view, at, end, line } = this;
    const spare = this.#spareBuffers.pop() ?? {
      text: new Bytes(),
      view: new DataView(new ArrayBuffer(0)),
    };
    const encoded = spare.text;
    encoded.length = 0;
    appendUtf8(text, encoded);
    const { length } = encoded;
    for (let i = 0; i < PADDING; i++) encoded.push(0);
    if (spare.view.byteLength !== encoded.buffer.length) {
      spare.view = new DataView(encoded.buffer.buffer);
    }

    this.open(encoded.buffer, length, spare.view);
    try {
      return read();
    } finally {
      this.#spareBuffers.push(spare);
      this.open(bytes, end, view);
      this.at = at;
      this.line = line;
    }
  }

  /**
   * Starts reading `bytes[0..end-1]`, which must be followed by `PADDING` zeros. `view` must show
   * the same bytes.
   */
  open(
    bytes: Uint8Array,
    end: number,
    view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length),
  ): void {
    this.bytes = bytes;
    this.view = view;
    this.at = 0;
    this.end = end;
    this.reset();
  }

  /** Leaves all open lists after an exception. */
  reset(): void {
    this.notations = null;
    this.#depth = 0;
    this.#memberStack.length = 0;
  }

  /** Skips white space and comments. Returns the next byte, 0 at the end. */
  next(): number {
    const byte = this.bytes[this.at]!;
    // This method is kept short, so that it is inlined.
    return byte > 0x20 && !this.isEdn ? byte : this.#skipSpace();
  }

  #skipSpace(): number {
    const bytes = this.bytes;
    for (;;) {
      const byte = bytes[this.at]!;
      if (byte > 0x20) {
        if (!this.isEdn) return byte;
        if (byte === SEMICOLON) {
          this.#comment();
        } else if (byte === HASH && bytes[this.at + 1] === UNDERSCORE) {
          // `#_` discards the next form.
          this.at += 2;
          this.#descend();
          this.next();
          this.word();
          this.#depth--;
        } else if (byte === COMMA) {
          this.at++;
        } else {
          return byte;
        }
      } else {
        if (this.at >= this.end) return 0;
        if (byte === 0) throw new Malformed("unexpected byte 0");
        if (byte === NEWLINE) this.line++;
        this.at++;
      }
    }
  }

  /** Throws `Malformed`, or `Incomplete` at the end of the input, where more may still arrive. */
  fail(message: string): never {
    if (this.at >= this.end) throw INCOMPLETE;
    throw new Malformed(message);
  }

  expect(byte: number): void {
    if (this.next() !== byte) this.fail(`expected ${String.fromCharCode(byte)}`);
    this.at++;
  }

  /** Returns the code of the value at the position. `next` must have moved to its first byte. */
  code(): number {
    const bytes = this.bytes;
    const start = this.at;
    const first = bytes[start]!;

    // A short integer is its own code, so it needs no lookup.
    if (first >= ZERO && first <= NINE) {
      let at = start + 1;
      let value = first - ZERO;
      let byte = bytes[at]!;
      while (byte >= ZERO && byte <= NINE) {
        value = (value * 10 + (byte - ZERO)) | 0;
        byte = bytes[++at]!;
      }

      const digits = at - start;
      const isShortInteger = digits <= SHORT_INTEGER && (first !== ZERO || digits === 1);
      if (isShortInteger && isDelimiter(byte) && at < this.end) {
        this.at = at;
        return value;
      }
    }

    const code = this.#form(first);
    // A token at the end of the input may be incomplete, and is then read again.
    if (
      code < FALSE &&
      this.notations !== null &&
      this.at < this.end &&
      this.mayBeConfused(start)
    ) {
      this.notations.add(code, this.#notationAt(start), this.line);
    }
    return code;
  }

  /** Like `code`, for a value whose notation does not matter, such as the name of a step. */
  word(): number {
    const { notations } = this;
    this.notations = null;
    const code = this.code();
    this.notations = notations;
    return code;
  }

  /**
   * Whether the value that has just been read from this position can have another notation. In JSON
   * only a long number and its text can, which saves a lookup for nearly all values.
   */
  mayBeConfused(start: number): boolean {
    if (this.isEdn) return true;
    const first = this.bytes[start]!;
    if (first !== QUOTE) return first <= NINE;
    return this.at - start > EXACT_DIGITS && this.bytes[start + 1]! <= NINE;
  }

  /** The notation of the value that has just been read from this position. */
  #notationAt(start: number): string {
    const first = this.bytes[start]!;
    return first === HASH ? this.#dispatched : NOTATION_BY_BYTE[first]!;
  }

  /** Reads the value that begins with this byte, and notes only the notations of its members. */
  #form(first: number): number {
    if (first === QUOTE) return this.string();
    if (first === COLON && this.isEdn) return this.#keyword();
    return first >= ZERO && first <= NINE ? this.#number() : this.#other(first);
  }

  /** Reads a value that is no string or keyword, and does not begin with a digit. */
  #other(first: number): number {
    if (
      !this.isEdn &&
      this.view.getInt32(this.at, true) === NULL_TEXT &&
      isDelimiter(this.bytes[this.at + 4]!)
    ) {
      this.at += 4;
      return NULL;
    }
    if (first === OPEN_LIST) return this.#list(CLOSE_LIST);
    if (first === OPEN_MAP) return this.#map();

    const second = this.bytes[this.at + 1]!;
    if (first === MINUS && (!this.isEdn || (second >= ZERO && second <= NINE))) {
      return this.#number();
    }
    if (first === PLUS && this.isEdn && second >= ZERO && second <= NINE) return this.#number();

    if (!this.isEdn) {
      const word = this.#token();
      if (word === "true") return TRUE;
      if (word === "false") return FALSE;
      if (this.at < this.end) this.at -= word.length;
      return this.fail(
        word === "" ? `unexpected ${String.fromCharCode(first)}` : `${word} is not a JSON value`,
      );
    }

    if (first === OPEN_ROUND) return this.#list(CLOSE_ROUND);
    if (first === HASH) return this.#dispatch();
    if (first === BACKSLASH) return this.#character();
    return this.#symbol();
  }

  /**
   * Reads a number and subtracts `origin`. Exact for 64-bit integers. NaN if it is not a number.
   */
  number(origin: Origin): number {
    const bytes = this.bytes;
    const start = this.at;
    let at = start;
    let value = 0;
    let byte = bytes[at]!;
    while (byte >= ZERO && byte <= NINE) {
      value = value * 10 + (byte - ZERO);
      byte = bytes[++at]!;
    }

    if (at === start || !isDelimiter(byte) || at === this.end) {
      const other = this.values.value(this.code());
      return typeof other === "number" ? other - origin.high * HIGH - origin.low : Number.NaN;
    }

    this.at = at;
    if (at - start <= EXACT_DIGITS) return value - origin.high * HIGH - origin.low;

    // A longer number is not exact in a double, so its two parts are subtracted separately.
    let high = 0;
    let low = 0;
    for (let i = start; i < at - HIGH_DIGITS; i++) high = high * 10 + (bytes[i]! - ZERO);
    for (let i = at - HIGH_DIGITS; i < at; i++) low = low * 10 + (bytes[i]! - ZERO);
    return (high - origin.high) * HIGH + (low - origin.low);
  }

  /** Skips a value without validating it. */
  skip(): void {
    const { bytes } = this;
    let depth = 0;
    for (let byte = this.next(); ; byte = this.next()) {
      if (byte === 0) this.fail("the value ends before it is complete");
      if (byte === QUOTE) {
        do {
          this.at += bytes[this.at] === BACKSLASH ? 2 : 1;
        } while (this.at < this.end && bytes[this.at] !== QUOTE);
        this.at++;
      } else if (byte === OPEN_LIST || byte === OPEN_MAP || byte === OPEN_ROUND) {
        depth++;
        this.at++;
      } else if (byte === CLOSE_LIST || byte === CLOSE_MAP || byte === CLOSE_ROUND) {
        depth--;
        this.at++;
      } else if (byte === COMMA || isDelimiter(byte)) {
        this.at++;
      } else {
        this.#token();
      }
      if (depth <= 0) return;
    }
  }

  /**
   * After a member of a list or map: moves to the next one, or skips the closing bracket and
   * returns false.
   */
  hasMore(close: number): boolean {
    const { bytes, at } = this;
    const byte = bytes[at]!;

    // The fast path is a closing bracket, or a JSON comma that the next member follows directly.
    if (
      byte !== close &&
      (byte !== COMMA || bytes[at + 1]! <= 0x20 || bytes[at + 1] === close || this.isEdn)
    ) {
      return this.#hasMoreAfterSpace(close);
    }
    this.at = at + 1;
    return byte === COMMA;
  }

  #hasMoreAfterSpace(close: number): boolean {
    // In EDN, usually a single space comes before the next number.
    const following = this.bytes[this.at + 1]!;
    if (this.isEdn && this.bytes[this.at] === 0x20 && following >= ZERO && following <= NINE) {
      this.at++;
      return true;
    }

    let byte = this.next();
    if (byte === close) {
      this.at++;
      return false;
    }

    if (this.isEdn) {
      if (byte === 0) this.fail("the form ends before it is complete");
      return true;
    }

    if (byte !== COMMA) this.fail(`expected , or ${String.fromCharCode(close)}`);
    this.at++;
    byte = this.next();
    if (byte === close) this.fail("nothing follows the comma");
    return true;
  }

  #list(close: number): number {
    const base = this.#memberStack.length;
    this.#members(close);
    const code = this.values.ofList(this.#memberStack.buffer, base, this.#memberStack.length);
    this.#memberStack.length = base;
    return code;
  }

  /** Enters a form that contains another. Whoever calls this also leaves the level. */
  #descend(): void {
    if (++this.#depth > DEPTH_MAX) throw new Malformed(`nests deeper than ${DEPTH_MAX}`);
  }

  /** Pushes the codes of a list's members. */
  #members(close: number): void {
    this.#descend();
    this.at++;
    if (this.next() === close) {
      this.at++;
    } else {
      do {
        this.#memberStack.push(this.code());
      } while (this.hasMore(close));
    }
    this.#depth--;
  }

  /** Reads a whole record. `notationsOf` gives the `notations` for each of its members. */
  record(notationsOf: (name: string) => Notations | null): number {
    if (this.bytes[this.at] === HASH) {
      this.at++;
      this.passTag();
    }
    return this.bytes[this.at] === OPEN_MAP ? this.#map(notationsOf) : this.code();
  }

  /** With a `namespace`, as in `#:a{:b 1}`, keywords and symbols without one get it. */
  #map(notationsOf?: (name: string) => Notations | null, namespace?: string): number {
    const { notations } = this;
    this.#descend();
    const stack = this.#memberStack;
    const base = stack.length;
    this.at++;
    if (this.next() === CLOSE_MAP) {
      this.at++;
    } else {
      do {
        // In JSON, every name is a string already.
        const name = this.isEdn ? this.#nameAsString(namespace) : this.name();
        stack.push(name);
        if (notationsOf !== undefined) this.notations = notationsOf(this.values.text(name));
        stack.push(this.code());
        this.notations = notations;
      } while (this.hasMore(CLOSE_MAP));
    }
    this.#depth--;

    const code = this.values.ofMap(stack.buffer, base, stack.length);
    stack.length = base;
    if (typeof code === "string") throw new Malformed(`${code} is there twice`);
    return code;
  }

  /** Like `name`, but returns the code of its text, because any value of EDN can be a name. */
  #nameAsString(namespace: string | undefined): number {
    const { at } = this;
    const written = this.name();
    let name = this.values.text(written);
    if (namespace !== undefined && ["keyword", "symbol"].includes(this.#notationAt(at))) {
      name = name.includes("/") ? name.replace(/^_\//, "") : `${namespace}/${name}`;
    }
    this.notations?.addName(name, this.#notationAt(at), this.line);
    return this.values.value(written) === name ? written : this.values.ofName(name);
  }

  /** Returns the code of an entry's name, and moves to its value. */
  name(): number {
    if (!this.isEdn && this.bytes[this.at] !== QUOTE) this.fail("expected a name in quotes");
    const name = this.word();
    if (!this.isEdn) this.expect(COLON);
    const byte = this.next();
    if (byte === CLOSE_MAP || byte === 0) this.fail("a name has no value");
    return name;
  }

  /** Reads a string. Most are short and were read before, so they are found by their bytes. */
  string(): number {
    const { view, at, line } = this;

    // Take the bytes up to the closing quote, if it is among the next eight, as the two words
    // `first` and `second`. `quote` is the top bit of the quote's byte, so `(quote << 1) - 1` masks
    // out the bytes after it, and its leading zeros count those bytes.
    let first = view.getInt32(at + 1, true);
    let second = 0;
    let end = at + 5;
    let quote = firstQuote(first);
    if (quote === 0) {
      second = view.getInt32(at + 5, true);
      end += 4;
      quote = firstQuote(second);
      if (quote === 0) return this.#longString();
      second &= (quote << 1) - 1;
    } else {
      first &= (quote << 1) - 1;
    }
    end -= Math.clz32(quote) >> 3;

    const slot =
      3 * (Math.imul(first ^ Math.imul(second, 0x85ebca6b), 0x9e3779b1) >>> (32 - SHORT_BITS));
    const short = this.#shortStrings;
    if (short[slot] === first && short[slot + 1] === second) {
      this.at = end;
      return short[slot + 2]!;
    }

    const code = this.#longString();
    // A string with an escaped quote, or with a line break that must be counted, is not cached.
    if (this.at === end && this.line === line) {
      short[slot] = first;
      short[slot + 1] = second;
      short[slot + 2] = code;
    }
    return code;
  }

  /** Reads a string without the cache. Plain ASCII is looked up without decoding it. */
  #longString(): number {
    const bytes = this.bytes;
    const start = this.at;
    let at = start + 1;
    let byte = bytes[at]!;
    let hash = TEXT_HASH;
    while (IS_PLAIN[byte] === 1) {
      hash = Math.imul(hash ^ byte, 0x01000193);
      byte = bytes[++at]!;
    }

    if (byte === QUOTE) {
      this.at = at + 1;
      return this.values.ofHashedText(bytes, start, at + 1, hash);
    }

    // The string has escapes or other special bytes. Find its end, and then decode it.
    while (at < this.end && bytes[at] !== QUOTE) {
      if (!this.isEdn && bytes[at]! < 0x20) {
        this.at = at;
        this.fail("a string does not end on its line");
      }
      if (bytes[at] === NEWLINE) this.line++;
      at += bytes[at] === BACKSLASH ? 2 : 1;
    }
    if (at >= this.end) {
      this.at = this.end;
      this.fail("a string does not end");
    }

    const text = decodeUtf8(bytes, start, at + 1);
    this.at = at + 1;
    return this.values.code(parseString(text, this.isEdn));
  }

  #keyword(): number {
    this.at++;
    return this.#named(":");
  }

  #symbol(): number {
    if (
      (this.view.getInt32(this.at, true) & 0xffffff) === NIL_TEXT &&
      isDelimiter(this.bytes[this.at + 3]!)
    ) {
      this.at += 3;
      return NULL;
    }
    const code = this.#named("");
    const value = this.values.value(code);
    if (value === "true") return TRUE;
    return value === "false" ? FALSE : code;
  }

  /** Reads a token as a string. `prefix` is ":" for a keyword, and only selects the message. */
  #named(prefix: string): number {
    const bytes = this.bytes;
    const start = this.at;
    let at = start;
    let hash = TEXT_HASH;
    let isPlain = 1;
    for (let byte = bytes[at]!; !isDelimiter(byte); byte = bytes[++at]!) {
      hash = Math.imul(hash ^ byte, 0x01000193);
      isPlain &= IS_PLAIN[byte]!;
    }

    if (at === start) {
      const found = bytes[at] === 0 ? "end" : String.fromCharCode(bytes[at]!);
      this.fail(prefix === "" ? `unexpected ${found}` : "a keyword has no name");
    }

    // Within a form, the last token is followed by a bracket, so the token is complete only if
    // something follows.
    this.at = at;
    if (isPlain === 0 || start === 0) return this.values.code(decodeUtf8(bytes, start, at));

    // Strings are stored with their quotes. Borrowing the neighbouring bytes for them saves a copy.
    const before = bytes[start - 1]!;
    const after = bytes[at]!;
    bytes[start - 1] = QUOTE;
    bytes[at] = QUOTE;
    const code = this.values.ofHashedText(bytes, start - 1, at + 1, hash);
    bytes[start - 1] = before;
    bytes[at] = after;
    return code;
  }

  /** Reads `#{set}`, `##Inf`, `#"pattern"`, or a tag and its form. */
  #dispatch(): number {
    this.at++;
    if (this.bytes[this.at] === OPEN_MAP) {
      const base = this.#memberStack.length;
      this.#members(CLOSE_MAP);
      const members = this.#memberStack.buffer.slice(base, this.#memberStack.length).sort(byCode);
      this.#memberStack.length = base;
      this.#dispatched = "set";
      return this.values.ofList(members, 0, members.length);
    }
    if (this.bytes[this.at] === HASH) {
      this.#dispatched = "symbol";
      return this.values.code(`#${this.#token()}`);
    }

    if (this.bytes[this.at] === QUOTE) return this.#pattern();

    const tag = this.passTag();
    const { at } = this;
    if (tag.startsWith(":") && this.bytes[at] === OPEN_MAP) {
      const map = this.#map(undefined, tag.slice(1));
      this.#dispatched = "map";
      return map;
    }

    this.#descend();
    const code = this.#form(this.bytes[at]!);
    this.#depth--;
    this.#dispatched = `#${tag} ${this.#notationAt(at)}`;
    if (tag === "object" && this.notations !== null) this.objects.push(code);
    if ((tag === "inst" || tag === "uuid") && this.bytes[at] === QUOTE) {
      return this.values.code(unifyTagged(tag, this.values.text(code)));
    }
    // No notation is noted for small integers, nil and booleans, so they keep their tag.
    return code < FALSE ? code : this.values.code(`#${tag} ${this.values.text(code)}`);
  }

  /**
   * Skips a tag such as `#jepsen.history.Op` or `#:namespace` after its `#`, and moves to the
   * tagged form. Returns the tag.
   */
  passTag(): string {
    const tag = this.#token();
    if (!/^:?[A-Za-z]/.test(tag)) this.fail(`#${tag} is not a tag`);
    if (this.next() === 0) this.fail("nothing follows the tag");
    return tag;
  }

  /** Reads a regular expression as its text. It is no EDN, but Clojure prints it. */
  #pattern(): number {
    const start = this.at - 1;
    this.skip();
    if (this.at > this.end) this.fail("a regular expression does not end");
    const text = decodeUtf8(this.bytes, start, this.at);
    this.line += text.split("\n").length - 1;
    this.#dispatched = "symbol";
    return this.values.code(text);
  }

  #character(): number {
    // The character itself may be a delimiter: `\(`.
    this.at += 2;
    const name = String.fromCharCode(this.bytes[this.at - 1]!) + this.#token();
    if (name.length === 1) return this.values.code(name);

    const isUnicode = /^u[0-9a-fA-F]{4}$/.test(name);
    const value = isUnicode
      ? String.fromCharCode(Number.parseInt(name.slice(1), 16))
      : (lookUp(CHARACTERS, name) ?? null);
    if (value === null) return this.fail(`\\${name} is not a character`);
    return this.values.code(value);
  }

  #number(): number {
    const token = this.#token();
    const value = parseNumber(token, this.isEdn);
    if (typeof value === "string") {
      if (this.at < this.end) this.at -= token.length;
      return this.fail(value);
    }
    return this.values.code(value.parsed);
  }

  #token(): string {
    const start = this.at;
    while (!isDelimiter(this.bytes[this.at]!)) this.at++;
    return decodeUtf8(this.bytes, start, this.at);
  }

  #comment(): void {
    while (this.at < this.end && !LINE_ENDS.includes(this.bytes[this.at]!)) this.at++;
  }
}

const LINE_ENDS = [NEWLINE, 0x0d];

/** The tags of EDN itself allow several texts for one value. This chooses one of them. */
function unifyTagged(tag: string, text: string): string {
  if (tag === "uuid") return text.toLowerCase();

  // A date keeps only milliseconds, so the fraction stays a text.
  const [, day, time = "T00:00", fraction = "", zone = "Z"] =
    /^(\d{4}-\d\d-\d\d)(T[\d:]+)?(\.\d+)?(Z|[+-][\d:]+)?$/.exec(text) ?? [];
  const date = new Date(`${day}${time}${zone}`);
  if (day === undefined || Number.isNaN(date.getTime())) return text;
  return date.toISOString().replace(".000", /^\.\d*[1-9]/.exec(fraction)?.[0] ?? "");
}

/** A number, as `high * 10^9 + low`. */
export interface Origin {
  readonly high: number;
  readonly low: number;
}

/** The weight of `Origin.high`, which is 10 ** HIGH_DIGITS. */
const HIGH = 1e9;
const HIGH_DIGITS = 9;
/** Numbers with at most this many digits are exact in a double. */
const EXACT_DIGITS = 15;

/**
 * Finds the first quote in four little-endian bytes. Returns a number in which only the top bit of
 * that byte is set, or 0 if there is no quote.
 */
const firstQuote = (bytes: number): number => {
  // XOR turns the quotes into zero bytes. Subtracting 1 from each byte turns on the top bit of a
  // zero byte. The borrow may also mark later bytes, so `found & -found` keeps only the first mark.
  const zeros = bytes ^ 0x22222222;
  const found = (zeros - 0x01010101) & ~zeros & 0x80808080;
  return found & -found;
};

/** For each byte, 1 if it can occur in a string without special handling. */
const IS_PLAIN = Uint8Array.from({ length: 256 }, (_, byte) =>
  byte >= 0x20 && byte < 0x80 && byte !== QUOTE && byte !== BACKSLASH ? 1 : 0,
);

const CHARACTERS: { readonly [name: string]: string } = {
  newline: "\n",
  return: "\r",
  space: " ",
  tab: "\t",
};

const IS_DELIMITER = Uint8Array.from({ length: 256 }, (_, byte) =>
  byte <= 0x20 || ',;"[]{}()'.includes(String.fromCharCode(byte)) ? 1 : 0,
);
/** Whether a byte ends a number, a keyword or a symbol. */
const isDelimiter = (byte: number): boolean => IS_DELIMITER[byte] !== 0;

/**
 * Orders the members of a set, so that equal sets give equal lists: first the small integers in
 * ascending order, then the other values in the order in which they got their codes.
 */
const byCode = (a: number, b: number): number =>
  (a < 0 ? 1 : 0) - (b < 0 ? 1 : 0) || Math.abs(a) - Math.abs(b);

const JSON_NUMBER = /^-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?$/;
const EDN_NUMBER = /^[+-]?(?:0|[1-9]\d*)(?:N|(?:\.\d*)?(?:[eE][+-]?\d+)?M?)$/;
const HEXADECIMAL = /^[+-]?0[xX][0-9a-fA-F]+N?$/;
const RATIO = /^[+-]?\d+\/\d+$/;

/**
 * Parses a numeric token. `parsed` is a string if a JavaScript number could not hold the value
 * exactly. For an invalid token, returns a bare string that describes the problem.
 */
function parseNumber(token: string, isEdn: boolean): { readonly parsed: number | string } | string {
  if (isEdn && HEXADECIMAL.test(token)) {
    const digits = BigInt(token.replace(/^[+-]/, "").replace(/N$/, ""));
    return { parsed: ofInteger(token.startsWith("-") ? -digits : digits) };
  }
  if (isEdn && RATIO.test(token)) return { parsed: token };
  if (!(isEdn ? EDN_NUMBER : JSON_NUMBER).test(token)) return `${cut(token)} is not a number`;

  const text = token.replace(/[NM]$/, "").replace(/^\+/, "");
  if (/^-?\d+$/.test(text)) return { parsed: ofInteger(BigInt(text)) };
  if (!Number.isFinite(Number(text))) {
    return `${cut(token)} is beyond what a 64-bit floating-point number can hold`;
  }
  return { parsed: parseDecimal(text) };
}

const ofInteger = (value: bigint): number | string =>
  value >= BigInt(Number.MIN_SAFE_INTEGER) && value <= BigInt(Number.MAX_SAFE_INTEGER)
    ? Number(value)
    : `${value}`;

const cut = (token: string): string => (token.length <= 40 ? token : `${token.slice(0, 37)}...`);

const EDN_ESCAPES: { readonly [letter: string]: string } = {
  n: "\n",
  t: "\t",
  r: "\r",
  b: "\b",
  f: "\f",
  '"': '"',
  "\\": "\\",
};

/**
 * Parses a string, including its quotes.
 * @throws Malformed
 */
function parseString(text: string, isEdn: boolean): string {
  if (!isEdn) {
    try {
      return String(JSON.parse(text));
    } catch {
      throw new Malformed(`${cut(text)} is not a JSON string`);
    }
  }
  return text.slice(1, -1).replace(/\\(u[0-9a-fA-F]{4}|[^])/g, (_, escape: string) => {
    const value =
      escape.length > 1
        ? String.fromCharCode(Number.parseInt(escape.slice(1), 16))
        : EDN_ESCAPES[escape];
    if (value === undefined) throw new Malformed(`a string has the unknown escape \\${escape}`);
    return value;
  });
}
