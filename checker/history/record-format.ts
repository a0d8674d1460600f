/**
 * Reads JSON or EDN histories: one record per line, or all records in one array, vector or list.
 *
 * After an invalid record, reading continues at the next line that begins with a record.
 */

import type { FormatReader, Input } from "./input.js";
import {
  CLOSE_LIST,
  CLOSE_MAP,
  COMMA,
  HASH,
  Incomplete,
  Malformed,
  OPEN_LIST,
  OPEN_MAP,
} from "./scanner.js";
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
  #isMember: boolean;
  /** The closing bracket of the list around all records; 0 if there is none. */
  #close = 0;
  #isClosed = false;
  /** Position of the current record. */
  #start = 0;
  #line = 1;
  /** Whether the rest of an invalid record is being skipped. */
  #isPassing = false;

  /** `isMember` says that the list of events is a member of an object, whose others are ignored. */
  constructor(
    input: Input,
    { isEdn, isMember }: { readonly isEdn: boolean; readonly isMember: boolean },
  ) {
    this.#input = input;
    this.#isMember = isMember;
    input.scanner.isEdn = isEdn;
  }

  read(isLast: boolean): void {
    const { operations, scanner } = this.#input;
    while (!this.#isPassing || this.#passBad()) {
      try {
        this.#readAll();
        break;
      } catch (error) {
        scanner.reset();
        scanner.at = this.#start;
        scanner.line = this.#line;
        if (error instanceof Incomplete) {
          if (isLast) this.#cut("the file ends before this event does");
          break;
        }

        // Other errors are bugs of kvtest and must not look like invalid input.
        if (!(error instanceof Malformed) && !(error instanceof SyntaxError)) throw error;
        operations.lose(this.#line, error.message + this.#excerpt());
        this.#isPassing = true;
      }
    }

    if (!isLast) return;
    if (this.#close !== 0 && !this.#isClosed && !this.isCut && !operations.isBroken) {
      this.#cut(
        `the file ends before the ${String.fromCharCode(this.#close)} that closes its list of events`,
      );
    }
  }

  #readAll(): void {
    const { scanner, records, operations, mapper, calls, convert } = this.#input;
    const { record } = records;
    for (;;) {
      const isThere = this.#toRecord();
      this.#start = scanner.at;
      this.#line = scanner.line;
      if (!isThere) return;

      record.line = scanner.line;
      if (convert === null) {
        records.read();
      } else if (!records.readConverted(scanner.values.value(scanner.code()), convert)) {
        operations.skip("the function of --map returned nothing");
        continue;
      }
      if (mapper.hasCalls) calls.take(record);
      else operations.take(record);
    }
  }

  /** Moves to the next record. Returns false if it has not arrived yet. */
  #toRecord(): boolean {
    const { scanner } = this.#input;
    for (;;) {
      if (this.#isClosed && this.#isMember) this.#endObject();
      const byte = scanner.next();
      if (byte === 0) return false;
      if (byte === OPEN_MAP || (byte === HASH && scanner.isEdn)) {
        if (this.#isClosed) this.#unexpected("something follows the end of the list of events");
        return true;
      }

      const mayOpenList = this.#close === 0 && this.#input.operations.events === 0;
      if (byte === this.#close && !this.#isClosed) {
        this.#isClosed = true;
      } else if ((byte === OPEN_LIST || byte === OPEN_ROUND) && mayOpenList) {
        this.#close = byte === OPEN_LIST ? CLOSE_LIST : CLOSE_ROUND;
      } else if (byte !== COMMA || this.#close === 0) {
        this.#unexpected("expected an event");
      }
      scanner.at++;
    }
  }

  /** Skips the members after the list of events. */
  #endObject(): void {
    const { scanner } = this.#input;
    this.#start = scanner.at;
    this.#line = scanner.line;
    while (scanner.hasMore(CLOSE_MAP)) {
      scanner.name();
      scanner.code();
    }
    this.#isMember = false;
  }

  #unexpected(message: string): never {
    this.#start = this.#input.scanner.at;
    this.#line = this.#input.scanner.line;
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
   * Skips an invalid record up to the next line that begins with a record. Returns false if that
   * has not arrived yet.
   */
  #passBad(): boolean {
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
        this.#isPassing = false;
        return true;
      }
    }
  }

  #cut(message: string): void {
    this.isCut = true;
    this.#input.problems.add(this.#line, message);
  }
}
