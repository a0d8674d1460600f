/**
 * Reads JSON or EDN histories: one record per line, or all records in one array, vector or list.
 *
 * After an invalid record, reading continues at the next line that begins with a record.
 */

import { FIELD_NUMBERS, isData } from "./history-record.js";
import type { FormatReader, Input } from "./input.js";
import { CLOSE_LIST, COMMA, HASH, Incomplete, Malformed, OPEN_LIST, OPEN_MAP } from "./scanner.js";
import { decodeUtf8 } from "./utf8.js";

const OPEN_ROUND = 0x28;
const CLOSE_ROUND = 0x29;
const NEWLINE = 10;
const SPACE = 0x20;
const TAB = 0x09;

export class RecordFormat implements FormatReader {
  readonly notes: string[] = [];
  isCut = false;
  readonly #input: Input;
  /** The closing bracket of the list around all records; 0 if there is no such list. */
  #closingBracket = 0;
  /** Whether that closing bracket has been read. */
  #isClosed = false;
  /** Where the current record begins. After an exception, the scanner returns there. */
  #recordStart = 0;
  /** The line on which the current record begins. */
  #recordLine = 1;
  /** Whether the rest of an invalid record is being skipped. */
  #isSkipping = false;

  constructor(input: Input, isEdn: boolean) {
    this.#input = input;
    input.scanner.isEdn = isEdn;
  }

  read(isLast: boolean): void {
    const { operations, scanner } = this.#input;
    while (!this.#isSkipping || this.#skipInvalid()) {
      try {
        this.#readAll();
        break;
      } catch (error) {
        scanner.reset();
        scanner.at = this.#recordStart;
        scanner.line = this.#recordLine;
        if (error instanceof Incomplete) {
          if (isLast) this.#reportCut("the file ends before this event does");
          break;
        }

        // Other errors are bugs of kvtest and must not look like invalid input.
        if (!(error instanceof Malformed) && !(error instanceof SyntaxError)) throw error;
        operations.lose(this.#recordLine, error.message + this.#excerpt());
        this.#isSkipping = true;
      }
    }

    if (!isLast) return;
    if (this.#closingBracket !== 0 && !this.#isClosed && !this.isCut && !operations.isBroken) {
      this.#reportCut(
        `the file ends before the ${String.fromCharCode(this.#closingBracket)} that closes its list of events`,
      );
    }
  }

  /** Reads records until the available input is used up. Throws at an incomplete or invalid one. */
  #readAll(): void {
    const { scanner, records, operations, calls, map } = this.#input;
    const { record } = records;
    for (;;) {
      const isThere = this.#moveToRecord();
      this.#recordStart = scanner.at;
      this.#recordLine = scanner.line;
      if (!isThere) return;

      record.line = scanner.line;
      if (map !== null) {
        // The function may take its data from any member that has no other meaning.
        const code = scanner.record((name) => {
          const field = FIELD_NUMBERS.get(name);
          return field === undefined || isData(field) ? map.notations : null;
        });
        map.take(scanner.values.value(code), this.#recordLine);
        continue;
      }

      records.read();
      if (records.hasCalls === true) calls.take(record);
      else operations.take(record);
    }
  }

  /**
   * Moves to the next record, past the brackets and commas of a list around the records. Returns
   * false if no further record has arrived yet.
   */
  #moveToRecord(): boolean {
    const { scanner } = this.#input;
    for (;;) {
      const byte = scanner.next();
      if (byte === 0) return false;
      if (byte === OPEN_MAP || (byte === HASH && scanner.isEdn)) {
        if (this.#isClosed) this.#unexpected("something follows the end of the list of events");
        return true;
      }

      const mayOpenList = this.#closingBracket === 0 && this.#input.operations.events === 0;
      if (byte === this.#closingBracket && !this.#isClosed) {
        this.#isClosed = true;
      } else if ((byte === OPEN_LIST || byte === OPEN_ROUND) && mayOpenList) {
        this.#closingBracket = byte === OPEN_LIST ? CLOSE_LIST : CLOSE_ROUND;
      } else if (byte !== COMMA || this.#closingBracket === 0) {
        this.#unexpected("expected an event");
      }
      scanner.at++;
    }
  }

  #unexpected(message: string): never {
    this.#recordStart = this.#input.scanner.at;
    this.#recordLine = this.#input.scanner.line;
    throw new Malformed(message);
  }

  #excerpt(): string {
    const { bytes, at, end } = this.#input.scanner;
    const newline = bytes.indexOf(NEWLINE, at);
    const stop = Math.min(newline === -1 ? end : newline, end);
    try {
      const text = decodeUtf8(bytes, at, stop).trim();
      return `: ${text.length <= 80 ? text : `${text.slice(0, 77)}...`}`;
    } catch {
      return "";
    }
  }

  /**
   * Skips an invalid record, up to the next line that begins with a record. Returns false if that
   * line has not arrived yet.
   */
  #skipInvalid(): boolean {
    const { scanner } = this.#input;
    const { bytes, end } = scanner;
    for (;;) {
      const newline = bytes.indexOf(NEWLINE, scanner.at);
      if (newline === -1 || newline >= end) {
        scanner.at = end;
        return false;
      }
      scanner.line++;
      scanner.at = newline + 1;

      let at = newline + 1;
      while (bytes[at] === SPACE || bytes[at] === TAB) at++;
      if (bytes[at] === OPEN_MAP || bytes[at] === HASH || bytes[at] === OPEN_LIST || at >= end) {
        this.#isSkipping = false;
        return true;
      }
    }
  }

  #reportCut(message: string): void {
    this.isCut = true;
    this.#input.problems.add(this.#recordLine, message);
  }
}
