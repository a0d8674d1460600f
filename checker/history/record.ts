/**
 * One record of a history file, with its fields as codes. It is an event (an operation begins or ends) or a call (a
 * whole operation with both times).
 *
 * Records of a file usually have the same fields in the same order. So a field is recognised by comparing its name with
 * the one that followed last time.
 */

import type { MicroOperations } from "./micro-operations.js";
import { CLOSE_MAP, HASH, OPEN_MAP, type Origin, QUOTE as QUOTATION_MARK, type Scanner } from "./scanner.js";
import { typeNamed } from "./outcome.js";
import { INFO_WORD, NULL, TXN } from "./values.js";

/** Code of a missing field. */
export const ABSENT = -0x80000000;

/**
 * Fields and the names that tools use for them. Case, `_` and `-` are ignored. If a record has several names for a field,
 * the first one counts.
 */
const NAMES = {
  index: ["index"],
  process: ["process", "client", "clientid", "session", "sessionid", "thread", "worker", "proc"],
  type: ["type", "outcome", "status", "ok", "success", "committed"],
  f: ["f", "op", "operation", "function", "method", "action", "kind"],
  key: ["key", "k", "register", "object"],
  value: ["value", "argument", "arg", "input", "v"],
  result: ["result", "output", "returned", "response", "ret"],
  node: ["node"],
  error: ["error", "err", "exception", "unknown", "timedout"],
  siblings: ["siblings"],
  phase: ["phase"],
  fault: ["fault"],
  time: ["time", "timestamp", "ts"],
  start: ["start", "call", "invoke", "invoked", "begin", "starttime", "calltime", "invoketime", "t0"],
  end: ["end", "return", "complete", "completed", "finish", "endtime", "returntime", "completetime", "t1"],
} as const;

export type Field = keyof typeof NAMES;
export const FIELDS = Object.keys(NAMES) as readonly Field[];

const FIELD_OF: ReadonlyMap<string, Field> = new Map(
  FIELDS.flatMap((field) => NAMES[field].map((name): [string, Field] => [name, field])),
);
const RANKS = [...FIELD_OF.keys()];
const plainName = (name: string): string => name.toLowerCase().replace(/[-_ ]/g, "");
/** Whether `name` counts if a record has both names for a field. */
export const outranks = (name: string, other: string): boolean =>
  RANKS.indexOf(plainName(name)) < RANKS.indexOf(plainName(other));

export type Columns = { readonly [field in Field]?: string };

/** The field with this name; null if it is unknown. */
export const fieldNamed = (name: string, columns: Columns): Field | null => {
  const asked = FIELDS.find((field) => columns[field] === name);
  if (asked !== undefined) return asked;
  const field = FIELD_OF.get(plainName(name)) ?? null;
  // If a column was named explicitly, other names for the same field are ignored.
  return field !== null && columns[field] !== undefined ? null : field;
};

export class HistoryRecord {
  /** The line where the record begins, from 1. */
  line = 0;
  index = ABSENT;
  process = ABSENT;
  type = ABSENT;
  f = ABSENT;
  key = ABSENT;
  /** Also ABSENT for a transaction, whose micro-operations are stored separately. */
  value = ABSENT;
  result = ABSENT;
  node = ABSENT;
  error = ABSENT;
  siblings = ABSENT;
  phase = ABSENT;
  fault = ABSENT;
  /** Relative to the file's first time if times are dates. NaN if missing. */
  time = Number.NaN;
  start = Number.NaN;
  end = Number.NaN;
  isTransaction = false;

  /** `field`: the number of a field that is a code. Ignores others. */
  set(field: number, code: number): void {
    switch (field) {
      case INDEX:
        this.index = code;
        break;
      case PROCESS:
        this.process = code;
        break;
      case TYPE:
        this.type = code;
        break;
      case F:
        this.f = code;
        break;
      case KEY:
        this.key = code;
        break;
      case VALUE:
        this.value = code;
        break;
      case RESULT:
        this.result = code;
        break;
      case NODE:
        this.node = code;
        break;
      case ERROR:
        this.error = code;
        break;
      case SIBLINGS:
        this.siblings = code;
        break;
      case PHASE:
        this.phase = code;
        break;
      case FAULT:
        this.fault = code;
        break;
      default:
    }
  }

  clear(): void {
    this.index = this.process = this.type = this.f = this.key = this.value = this.result = ABSENT;
    this.node = this.error = this.siblings = this.phase = this.fault = ABSENT;
    this.time = this.start = this.end = Number.NaN;
    this.isTransaction = false;
  }
}

/** The positions of the fields in `NAMES`; `IGNORED` stands for all other names. */
const [INDEX, PROCESS, TYPE, F, KEY, VALUE, RESULT, NODE, ERROR, SIBLINGS, PHASE, FAULT, TIME, START, , IGNORED] = [
  0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15,
];

/** Bytes are compared after XOR with the digit 0, so that digits are 0 to 9 and all others are larger. */
const ZERO = 0x30;
const ZEROS = 0x30303030;
const QUOTE = 0x22 ^ ZERO;
const COMMA = 0x2c ^ ZERO;
const NULL_WORD = 0x6c6c756e ^ ZEROS;
const CLOSE = 0x7d ^ ZERO;
/** Integers with at most this many digits fit into a code, and times into a number. */
const CODE_DIGITS = 9;
const TIME_DIGITS = 15;

/** Larger times are dates: nanoseconds (or microseconds) since 1970. */
const DATE_MIN = 1e15;

/** Number of names that are remembered. */
const MEMBERS_MAX = 64;
/** What precedes a value, such as `,"key":`, is remembered if it has this many bytes. */
const TEXT_MIN = 4;
const TEXT_MAX = 16;

/** A name that records have, and how it was written last time. */
class Member {
  readonly name: string;
  field = IGNORED;
  following: Member = this;
  /**
   * The length of the text before the value, and its first and last bytes: eight each, or four each if it is shorter
   * than nine. As floating-point numbers, which are compared faster than the bytes one by one. NaN matches nothing.
   */
  length = TEXT_MIN;
  head = Number.NaN;
  tail = Number.NaN;

  constructor(name: string) {
    this.name = name;
  }
}

/** Follows members whose successor is not known yet. */
const UNKNOWN = new Member("");

export class RecordReader {
  readonly record = new HistoryRecord();
  readonly #scanner: Scanner;
  readonly #micro: MicroOperations;
  readonly #columns: Columns;
  /** Subtracted from all times. */
  origin: Origin | null = null;
  /** Whether transactions are read like other values. */
  isCall = false;
  /** Precedes the first member of a record. */
  readonly #beginning = new Member("");
  /** By the codes of their names. */
  readonly #known = new Map<number, Member>();
  /** Position of a transaction that can be read only when the type is known. */
  #later = -1;

  constructor(scanner: Scanner, micro: MicroOperations, columns: Columns = {}) {
    this.#scanner = scanner;
    this.#micro = micro;
    this.#columns = columns;
  }

  /** Reads the map at the scanner's position, possibly after a tag. @throws Malformed, Incomplete */
  read(): void {
    const scanner = this.#scanner;
    const { record } = this;
    record.clear();
    this.#later = -1;
    if (scanner.isEdn && scanner.bytes[scanner.at] === HASH) {
      scanner.at++;
      scanner.passTag();
    }
    if (scanner.bytes[scanner.at] !== OPEN_MAP)
      scanner.fail("expected an event: an object with process, type, f and value");
    this.#members();
    if (this.#later !== -1) {
      const end = scanner.at;
      scanner.at = this.#later;
      this.#transaction();
      scanner.at = end;
    } else if (record.f === TXN && !this.isCall && scanner.values.lengthOf(record.value) === 0) {
      this.#micro.describe(record);
    }
    if (record.type < INFO_WORD) this.#translateType();
  }

  /** Other words for the type become invoke, ok, fail or info. */
  #translateType(): void {
    const { record } = this;
    if (record.type !== ABSENT) record.type = typeNamed(this.#scanner.values, record.type) ?? record.type;
  }

  /**
   * The hottest loop of the reader. It handles members that follow each other as before, and values that are short
   * integers, times, strings or null. Everything else goes through `#otherMember` and `#otherValue`.
   */
  #members(): void {
    const scanner = this.#scanner;
    const { bytes, view } = scanner;
    const { record } = this;
    let { at } = scanner;
    let member = this.#beginning;
    for (;;) {
      const next = member.following;
      const { length } = next;
      const isSame =
        length > 8
          ? view.getFloat64(at, true) === next.head && view.getFloat64(at + length - 8, true) === next.tail
          : view.getInt32(at, true) === next.head && view.getInt32(at + length - 4, true) === next.tail;
      if (isSame) {
        member = next;
        at += length;
      } else {
        scanner.at = at;
        const other = this.#otherMember(member);
        if (other === null) return;
        member = other;
        at = scanner.at;
      }
      const { field } = member;
      const start = at;
      let word = view.getInt32(at, true) ^ ZEROS;
      const first = word & 0xff;
      let end = -1;
      if (first <= 9) {
        let number = 0;
        // Four digits at once, as long as no byte is more than 9.
        for (; (((word + 0x76767676) | word) & 0x80808080) === 0; word = view.getInt32(at, true) ^ ZEROS) {
          const pairs = Math.imul(word, 10) + (word >>> 8);
          number = number * 1e4 + ((pairs & 0xff) * 100 + ((pairs >>> 16) & 0xff));
          at += 4;
        }
        for (end = word & 0xff; end <= 9; end = word & 0xff) {
          number = number * 10 + end;
          word >>>= 8;
          at++;
        }
        const digits = at - start;
        if (first === 0 && digits > 1) end = -1;
        else if (field < TIME && digits <= CODE_DIGITS) record.set(field, number | 0);
        else if (field === TIME && digits <= TIME_DIGITS && this.origin === NO_ORIGIN) record.time = number;
        else end = -1;
      } else if (first === QUOTE && field < TIME) {
        scanner.at = at;
        record.set(field, scanner.string());
        at = scanner.at;
        end = bytes[at]! ^ ZERO;
      } else if (word === NULL_WORD && field < TIME && !scanner.isEdn) {
        record.set(field, NULL);
        at += 4;
        end = bytes[at]! ^ ZERO;
      }
      if (end === COMMA) continue;
      if (end !== CLOSE) {
        at = this.#otherValue(start, field);
        if (bytes[at] !== (CLOSE ^ ZERO)) continue;
      }
      scanner.at = at + 1;
      return;
    }
  }

  /** Reads the name of a member, and remembers it as the successor of `previous`. Returns null at the end of the record. */
  #otherMember(previous: Member): Member | null {
    const scanner = this.#scanner;
    const { at, line, view } = scanner;
    if (previous === this.#beginning) {
      scanner.at++;
      if (scanner.next() === CLOSE_MAP) scanner.fail("an event has no members");
    } else if (!scanner.hasMore(CLOSE_MAP)) return null;
    const name = scanner.name();
    const member = this.#known.get(name) ?? this.#addMember(name);
    const length = scanner.at - at;
    // Text with a line break is not remembered, because the scanner counts the lines.
    if (length < TEXT_MIN || length > TEXT_MAX || scanner.line !== line) return member;
    previous.following = member;
    member.length = length;
    member.head = length > 8 ? view.getFloat64(at, true) : view.getInt32(at, true);
    member.tail = length > 8 ? view.getFloat64(scanner.at - 8, true) : view.getInt32(scanner.at - 4, true);
    return member;
  }

  /** If there are too many names, the others are forgotten. */
  #addMember(name: number): Member {
    if (this.#known.size === MEMBERS_MAX) {
      this.#known.clear();
      this.#beginning.following = UNKNOWN;
    }
    const member = new Member(this.#scanner.values.text(name));
    member.following = UNKNOWN;
    this.#known.set(name, member);
    const field = fieldNamed(member.name, this.#columns);
    if (field === null) return member;
    const number = FIELDS.indexOf(field);
    const other = this.#has(field) ? [...this.#known.values()].find((each) => each.field === number) : undefined;
    if (other !== undefined && !outranks(member.name, other.name)) return member;
    if (other !== undefined) other.field = IGNORED;
    member.field = number;
    return member;
  }

  /** Whether the current record already has this field. */
  #has(field: Field): boolean {
    const { record } = this;
    if (field === "value" && (record.isTransaction || this.#later !== -1)) return true;
    return record[field] !== ABSENT && !Number.isNaN(record[field]);
  }

  #otherValue(at: number, field: number): number {
    const scanner = this.#scanner;
    const { record } = this;
    scanner.at = at;
    scanner.next();
    if (field === VALUE) this.value();
    else if (field < TIME || field === IGNORED) record.set(field, scanner.code());
    else if (field === TIME) record.time = this.time();
    else if (field === START) record.start = this.time();
    else record.end = this.time();
    return scanner.at;
  }

  time(): number {
    const scanner = this.#scanner;
    if (scanner.bytes[scanner.at] === QUOTATION_MARK) {
      const digits = digitsOf(scanner.values.text(scanner.string()));
      return digits === null ? Number.NaN : scanner.within(`${digits} `, () => this.time());
    }
    if (this.origin === null) {
      const { at } = scanner;
      const first = scanner.number(NO_ORIGIN);
      if (!(first >= DATE_MIN)) {
        if (!Number.isNaN(first)) this.origin = NO_ORIGIN;
        return first;
      }
      scanner.at = at;
      const text = scanner.values.text(scanner.code());
      this.origin = { high: Number(text.slice(0, -9)), low: Number(text.slice(-9)) };
      return 0;
    }
    return scanner.number(this.origin);
  }

  /** Reads the value of the operation at the scanner's position, or a transaction. */
  value(): void {
    const scanner = this.#scanner;
    const { record } = this;
    if (this.isCall || !this.#micro.begins(scanner)) {
      record.value = scanner.code();
      return;
    }
    if (record.type !== ABSENT) this.#transaction();
    else {
      this.#later = scanner.at;
      scanner.skip();
    }
  }

  #transaction(): void {
    const scanner = this.#scanner;
    const { at, line } = scanner;
    if (this.record.type < INFO_WORD) this.#translateType();
    this.record.isTransaction = this.#micro.read(scanner, this.record.type);
    if (this.record.isTransaction) return;
    [scanner.at, scanner.line] = [at, line];
    this.record.value = scanner.code();
  }
}

/** A time in a string: a number, or a date as nanoseconds since 1970. null if it is neither. */
function digitsOf(text: string): string | null {
  if (/^\d+(?:\.\d+)?$/.test(text)) return text;
  const [, seconds, fraction = "", zone = "Z"] =
    /^(\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d)(?:[.,](\d{1,9}))?(Z|[-+]\d\d:?\d\d)?$/.exec(text) ?? [];
  return seconds === undefined ? null : `${Date.parse(`${seconds}${zone}`) / 1000}${fraction.padEnd(9, "0")}`;
}

const NO_ORIGIN: Origin = { high: 0, low: 0 };
