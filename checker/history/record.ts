/**
 * Reads the records of a history file.
 *
 * A record is a map whose entries are called *members*. The records of a file usually have the same
 * members in the same order. So the reader predicts each member from the one before it, and
 * verifies the prediction by comparing the bytes that precede the value, such as `,"key":`.
 */

import { describeException } from "./exception.js";
import { FIELD_NUMBERS, HistoryRecord, isData, isTime, isType } from "./history-record.js";
import type { MicroOperations } from "./micro-operations.js";
import { Notations } from "./notations.js";
import {
  ABSENT,
  CLOSE,
  CODE_DIGITS,
  COMMA,
  END,
  LETTER_N,
  NULL_WORD,
  QUOTE,
  START,
  TIME,
  TIME_DIGITS,
  UNUSED,
  VALUE,
  ZERO,
  ZEROS,
} from "./record-constants.js";
import {
  CLOSE_MAP,
  HASH,
  OPEN_MAP,
  type Origin,
  QUOTE as QUOTATION_MARK,
  type Scanner,
} from "./scanner.js";
import { FAIL_WORD, INFO_WORD, NEMESIS, NULL, TXN } from "./values.js";

/** Larger times are dates: nanoseconds (or microseconds) since 1970. */
const DATE_MIN = 1e15;

/** The member in which Jepsen records what a client has thrown. It stands for a missing `error`. */
const EXCEPTION = "exception";
/** The member in which a test of Jepsen numbers its operations. It says nothing about the data. */
const OPERATION_NUMBER = "op-index";

/** Number of names that are remembered. */
const MEMBERS_MAX = 64;
/**
 * The text before a value is remembered if its length is within these bounds. Two words of four or
 * eight bytes, which may overlap, then cover the whole text.
 */
const TEXT_MIN = 4;
const TEXT_MAX = 16;

/** A name that records have, and how it was written last time. */
class Member {
  /** The code of the name. */
  readonly name: number;
  readonly field: number;
  /** The member that came after this one last time. */
  following: Member = this;
  /** The length of the text before the value. */
  length = TEXT_MIN;
  /**
   * The first eight bytes of that text, or the first four if the text has at most eight. They are
   * kept as one number, which is compared faster than single bytes. NaN matches no text.
   */
  head = Number.NaN;
  /** The last bytes of that text, in the same form. */
  tail = Number.NaN;
  /** Whether the name is `EXCEPTION`. */
  isException = false;
  /** Whether no verdict can depend on the value. */
  isIgnored = false;

  constructor(name = ABSENT, field = UNUSED) {
    this.name = name;
    this.field = field;
  }
}

/** Follows members whose successor is not known yet. */
const UNKNOWN = new Member();

export class RecordReader {
  readonly record = new HistoryRecord();
  readonly notations: Notations;
  readonly #scanner: Scanner;
  readonly #micro: MicroOperations;
  /** The names that have no field, each with the line on which it first occurs. */
  readonly unusedNames = new Map<string, number>();
  /**
   * Whether records are whole operations instead of events. Null until the first one has decided
   * it.
   */
  hasCalls: boolean | null = null;
  /** Whether times are written as dates, which are read as nanoseconds. */
  hasDates = false;
  /** The name by which this file calls each field. */
  readonly #spellings = new Map<number, string>();
  /** The time that is subtracted from all times; null until the first time is read. */
  origin: Origin | null = null;
  /** A placeholder whose successor is the first member of a record. */
  readonly #beforeFirst = new Member();
  /** The members by the codes of their names. */
  readonly #membersByName = new Map<number, Member>();
  /**
   * The position of a transaction that precedes the type in the current record, or -1. It is read
   * last, because the type says whether its reads have results.
   */
  #deferredAt = -1;
  /** The code of the exception of the current record, or `ABSENT`. */
  #exception = ABSENT;

  constructor(scanner: Scanner, micro: MicroOperations) {
    this.#scanner = scanner;
    this.#micro = micro;
    this.notations = new Notations(scanner.values);
  }

  /**
   * Reads the map at the scanner's position, possibly after a tag.
   * @throws Malformed, Incomplete
   */
  read(): void {
    const scanner = this.#scanner;
    const { record } = this;
    record.clear();
    this.#deferredAt = -1;
    this.#exception = ABSENT;

    if (scanner.isEdn && scanner.bytes[scanner.at] === HASH) {
      scanner.at++;
      scanner.passTag();
    }
    if (scanner.bytes[scanner.at] !== OPEN_MAP) {
      scanner.fail("expected an event: an object with process, type, f and value");
    }

    this.hasCalls ??= this.#isCall();
    this.#readMembers();
    if (this.#exception !== ABSENT) this.#takeException();
    if (this.#deferredAt !== -1) {
      const end = scanner.at;
      scanner.at = this.#deferredAt;
      scanner.notations = this.notations;
      this.#readTransaction();
      scanner.notations = null;
      scanner.at = end;
    }
    // Transactions of calls stay values, because their events are created later.
    const mayBeTransaction = record.f === TXN || this.#micro.isKeyed(record.value);
    if (mayBeTransaction && !this.hasCalls) this.#micro.describe(record);
  }

  /** An operation that did not succeed, and has no error, gets that of its exception. */
  #takeException(): void {
    const { record } = this;
    const { values } = this.#scanner;
    const hasError = record.error !== ABSENT && record.error !== NULL;
    const hasFailed = record.type === FAIL_WORD || record.type === INFO_WORD;
    // A whole operation without a type would count as a success. With an error, it is refused.
    const lacksType = record.type === ABSENT;
    if (hasError || record.process === NEMESIS || !(hasFailed || lacksType)) return;
    record.error = values.code(describeException(values.value(this.#exception)));
  }

  /** Whether the record at the scanner's position has a start time. Keeps the position. */
  #isCall(): boolean {
    const scanner = this.#scanner;
    const { at, line, values } = scanner;
    const names = values.entriesOf(scanner.code())!.map(([name]) => values.text(name));
    scanner.at = at;
    scanner.line = line;

    // Jepsen's clients may add members called `client` or `op`, which must not replace these.
    for (const name of ["process", "f"]) {
      if (names.includes(name)) this.#spellings.set(FIELD_NUMBERS.get(name)!, name);
    }
    return names.includes("start");
  }

  /**
   * Reads all members of a record. This is the hottest loop of the reader, so it handles the usual
   * cases itself: a member that follows the same member as last time, and a value that is a short
   * integer, a time, a string or null. Everything else goes through `#otherMember` and
   * `#otherValue`.
   */
  #readMembers(): void {
    const scanner = this.#scanner;
    const { bytes, view } = scanner;
    const { record } = this;
    let { at } = scanner;
    let member = this.#beforeFirst;
    let seenFields = 0;
    for (;;) {
      // The name: usually the same text follows as in the record before.
      const next = member.following;
      const { length } = next;
      const isPredicted =
        length > 8
          ? view.getFloat64(at, true) === next.head &&
            view.getFloat64(at + length - 8, true) === next.tail
          : view.getInt32(at, true) === next.head &&
            view.getInt32(at + length - 4, true) === next.tail;
      if (isPredicted) {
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
      if ((seenFields & (1 << field)) !== 0 && field !== UNUSED) {
        scanner.at = at;
        scanner.fail(`${scanner.values.text(member.name)} is there twice`);
      }
      seenFields |= 1 << field;

      // The value. All bytes are XORed with the digit 0, so a digit is a byte from 0 to 9. `end`
      // becomes the byte after the value, or -1 if the value must be left to `#otherValue`.
      const start = at;
      let word = view.getInt32(at, true) ^ ZEROS;
      const first = word & 0xff;
      let end = -1;
      if (first <= 9) {
        let number = 0;
        // Take four digits at once. Adding 0x76 sets the top bit of every byte above 9. The low
        // bytes of the two halves of `pairs` are the two-digit numbers.
        while ((((word + 0x76767676) | word) & 0x80808080) === 0) {
          const pairs = Math.imul(word, 10) + (word >>> 8);
          number = number * 1e4 + ((pairs & 0xff) * 100 + ((pairs >>> 16) & 0xff));
          at += 4;
          word = view.getInt32(at, true) ^ ZEROS;
        }
        // Take the remaining digits, at most three, one by one.
        for (end = word & 0xff; end <= 9; end = word & 0xff) {
          number = number * 10 + end;
          word >>>= 8;
          at++;
        }

        // Store the number as a code or as a time. The fields below TIME hold codes. A leading
        // zero, too many digits or a time relative to a date need the general path.
        const digits = at - start;
        if (first === 0 && digits > 1) end = -1;
        else if (field < TIME && digits <= CODE_DIGITS) record.set(field, number | 0);
        else if (digits > TIME_DIGITS || this.origin !== NO_ORIGIN) end = -1;
        else if (field === TIME) record.time = number;
        else if (field === START) record.start = number;
        else if (field === END) record.end = number;
        else end = -1;
      } else if (first === QUOTE && field < TIME) {
        scanner.at = at;
        const code = scanner.string();
        record.set(field, code);
        if (isData(field) && scanner.mayBeConfused(start)) {
          this.notations.add(code, "text", record.line);
        }
        at = scanner.at;
        end = bytes[at]! ^ ZERO;
      } else if (word === NULL_WORD && field < TIME && !scanner.isEdn) {
        record.set(field, NULL);
        at += 4;
        end = bytes[at]! ^ ZERO;
      }

      if (end === COMMA) continue;
      if (end !== CLOSE) {
        at = this.#otherValue(start, member);
        if (bytes[at] !== (CLOSE ^ ZERO)) continue;
      }
      scanner.at = at + 1;
      return;
    }
  }

  /**
   * Reads the name of a member, and remembers it as the successor of `previous`. Returns null at
   * the end of the record.
   */
  #otherMember(previous: Member): Member | null {
    const scanner = this.#scanner;
    const { at, line, view } = scanner;
    if (previous === this.#beforeFirst) {
      scanner.at++;
      if (scanner.next() === CLOSE_MAP) scanner.fail("an event has no members");
    } else if (!scanner.hasMore(CLOSE_MAP)) {
      return null;
    }

    const name = scanner.name();
    const member = this.#membersByName.get(name) ?? this.#addMember(name);
    const length = scanner.at - at;
    // Text with a line break is not remembered, because the scanner counts the lines.
    if (length < TEXT_MIN || length > TEXT_MAX || scanner.line !== line) return member;

    previous.following = member;
    member.length = length;
    member.head = length > 8 ? view.getFloat64(at, true) : view.getInt32(at, true);
    member.tail =
      length > 8 ? view.getFloat64(scanner.at - 8, true) : view.getInt32(scanner.at - 4, true);
    return member;
  }

  /** Remembers a new name. If there are too many names, the others are forgotten. */
  #addMember(name: number): Member {
    if (this.#membersByName.size === MEMBERS_MAX) {
      this.#membersByName.clear();
      this.#beforeFirst.following = UNKNOWN;
    }
    const text = this.#scanner.values.text(name);
    const member = new Member(name, this.#findField(text));
    member.isException = text === EXCEPTION;
    member.isIgnored = text === OPERATION_NUMBER;
    member.following = UNKNOWN;
    this.#membersByName.set(name, member);
    return member;
  }

  #findField(name: string): number {
    const field = FIELD_NUMBERS.get(name);
    if (field !== undefined && (this.#spellings.get(field) ?? name) === name) {
      this.#spellings.set(field, name);
      return field;
    }

    const isKnown = name === EXCEPTION || name === OPERATION_NUMBER;
    if (!isKnown && !this.unusedNames.has(name)) this.unusedNames.set(name, this.record.line);
    return UNUSED;
  }

  /** Reads any value of a member at the position `at`, and returns the position after it. */
  #otherValue(at: number, member: Member): number {
    const { field } = member;
    const scanner = this.#scanner;
    scanner.at = at;
    scanner.next();
    if (isData(field) && this.record.process !== NEMESIS) scanner.notations = this.notations;
    if (field === VALUE) this.value();
    else if (isTime(field)) this.#readTime(field);
    else if (field === UNUSED) this.#takeFurther(member, scanner.code());
    else this.record.set(field, scanner.code());
    scanner.notations = null;
    return scanner.at;
  }

  /** Takes the value of a member that has no field. */
  #takeFurther({ name, isException, isIgnored }: Member, code: number): void {
    if (code === NULL || isIgnored) return;
    if (isException) {
      this.#exception = code;
      return;
    }

    // The hashes are summed, so that the order of the members does not matter.
    const hash = Math.imul(code ^ (code >>> 15) ^ 0x5bd1e995, Math.imul(name, 0x9e3779b1) | 1);
    this.record.unused = (this.record.unused + hash) | 0;
  }

  /** Reads the time at the scanner's position into a field. */
  #readTime(field: number): void {
    const { at, bytes } = this.#scanner;
    const time = this.#time();
    // Only null, nil and "" say that there is no time.
    const isWrong =
      Number.isNaN(time) && bytes[at] !== LETTER_N && bytes[at + 1] !== QUOTATION_MARK;
    this.#setTime(field, isWrong ? Number.NEGATIVE_INFINITY : time);
  }

  #setTime(field: number, time: number): void {
    const { record } = this;
    if (field === TIME) record.time = Number.isFinite(time) ? time : Number.NaN;
    else if (field === START) record.start = time;
    else record.end = time;
  }

  /** Reads a time, relative to `origin`. Returns NaN if the value is no time. */
  #time(): number {
    const scanner = this.#scanner;
    if (scanner.bytes[scanner.at] === QUOTATION_MARK) {
      const text = scanner.values.text(scanner.string());
      const digits = digitsOf(text);
      this.hasDates ||= digits !== null && digits !== text;
      return digits === null ? Number.NaN : scanner.within(`${digits} `, () => this.#time());
    }
    if (this.origin !== null) return scanner.number(this.origin);

    // The first time decides: if it is a date, all times are relative to it.
    const { at } = scanner;
    const first = scanner.number(NO_ORIGIN);
    if (Number.isNaN(first)) return first;
    if (first < DATE_MIN) {
      this.origin = NO_ORIGIN;
      return first;
    }
    scanner.at = at;
    const text = scanner.values.text(scanner.code());
    this.origin = { high: Number(text.slice(0, -9)), low: Number(text.slice(-9)) };
    return 0;
  }

  /** Reads the value of the operation at the scanner's position, or a transaction. */
  value(): void {
    const scanner = this.#scanner;
    const { record } = this;
    if (!this.#micro.begins(scanner) || this.hasCalls === true) {
      record.value = scanner.code();
      return;
    }
    if (record.type !== ABSENT) {
      this.#readTransaction();
    } else {
      this.#deferredAt = scanner.at;
      scanner.skip();
    }
  }

  /** Reads a transaction. If it has steps that `MicroOperations` rejects, reads it as a value. */
  #readTransaction(): void {
    const scanner = this.#scanner;
    const { at, line } = scanner;
    this.record.isTransaction =
      isType(this.record.type) && this.#micro.read(scanner, this.record.type);
    if (this.record.isTransaction) return;

    scanner.at = at;
    scanner.line = line;
    this.record.value = scanner.code();
  }
}

/**
 * The digits of a time in a string, which is a number or a date. A date becomes nanoseconds since
 * 1970. Returns null for any other text.
 */
function digitsOf(text: string): string | null {
  if (/^\d+(?:\.\d+)?$/.test(text)) return text;
  const [, seconds, fraction = "", zone = "Z"] =
    /^(\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d)(?:[.,](\d{1,9}))?(Z|[-+]\d\d:?\d\d)?$/.exec(text) ?? [];
  return seconds === undefined
    ? null
    : `${Date.parse(`${seconds}${zone}`) / 1000}${fraction.padEnd(9, "0")}`;
}

const NO_ORIGIN: Origin = { high: 0, low: 0 };
