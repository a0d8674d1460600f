/**
 * CSV and TSV: a header that names the columns, then one record a line (RFC 4180, with commas,
 * semicolons or tabs).
 *
 *     client,op,key,value,start,end
 *     0,write,x,1,100,200
 */

import { isTime } from "./history-record.js";
import { eachLine, type FormatReader, type Input } from "./input.js";
import type { Column } from "./mapper.js";
import { proposeField } from "./proposals.js";
import { Incomplete, Malformed } from "./scanner.js";
import { decodeUtf8 } from "./utf8.js";
import { NULL } from "./values.js";

const SEPARATORS = ["\t", ",", ";"];
/** The cells that stand for null. */
const NOTHING = /^(?:|nil|null|none|None|NULL)$/;
/** The most cells whose codes are remembered. */
const KNOWN_MAX = 10_000;

export class TableFormat implements FormatReader {
  readonly notes: string[] = [];
  readonly isCut = false;
  readonly #input: Input;
  /**
   * The codes of the first distinct cells. This cache catches operations and keys, which repeat.
   */
  readonly #cellCodes = new Map<string, number>();
  /** The lines of a record that is not complete yet. */
  readonly #pendingLines: string[] = [];
  #separator = ",";
  #header: readonly string[] | null = null;
  #columns: readonly Column[] | null = null;

  constructor(input: Input) {
    this.#input = input;
  }

  read(isLast: boolean): void {
    const { scanner, operations } = this.#input;
    eachLine(scanner, isLast, (start, end) => {
      try {
        this.#takeLine(decodeUtf8(scanner.bytes, start, end));
      } catch (error) {
        if (!(error instanceof SyntaxError || error instanceof Malformed)) throw error;
        operations.lose(scanner.line, error instanceof Malformed ? error.message : "is not UTF-8");
      }
    });

    if (isLast && this.#pendingLines.length > 0) {
      operations.lose(scanner.line - this.#pendingLines.length, "a quoted cell does not end");
    }
  }

  /** Takes one line. A quoted cell may span several lines, which are collected into one record. */
  #takeLine(text: string): void {
    const open = this.#pendingLines;
    const line = this.#input.scanner.line - open.length;
    // A continued line begins inside a quoted cell, so it is examined with an opening quote.
    const isContinued = endsInQuotes(open.length === 0 ? text : `"${text}`, this.#separator);
    if (isContinued) open.push(text);
    else this.#takeRecord(open.length === 0 ? text : [...open.splice(0), text].join("\n"), line);
  }

  #takeRecord(text: string, line: number): void {
    if (text.trim() === "") return;
    const { operations, records, scanner, mapper, calls, convert } = this.#input;

    if (this.#header === null) {
      this.#separator = separatorOf(text);
      this.#header = cellsOf(text, this.#separator).map((name) => name.trim());
      if (new Set(this.#header).size < this.#header.length) {
        operations.lose(line, "two columns have the same name");
      }
      return;
    }

    const header = this.#header;
    const cells = cellsOf(text, this.#separator);
    if (cells.length !== header.length) {
      operations.lose(
        line,
        `${cells.length} columns (expected ${header.length}, as in the header): ${text.slice(0, 80)}`,
      );
      return;
    }

    const { record } = records;
    record.line = line;
    if (convert === null) {
      this.#assign(header, cells);
    } else {
      const members = header.map(
        (name, i) => [name, scanner.values.value(this.#code(cells[i]!))] as const,
      );
      if (!records.readConverted(Object.fromEntries(members), convert)) {
        return operations.skip("the function of --map returned nothing");
      }
    }
    if (mapper.hasCalls) calls.take(record);
    else operations.take(record);
  }

  /** Fills the record from the cells. The mapping is proposed from the first record. */
  #assign(header: readonly string[], cells: readonly string[]): void {
    const { records, mapper } = this.#input;
    if (this.#columns === null) {
      mapper.begin(new Map(header.map((name, i) => [name, this.#code(cells[i]!)])), false);
      this.#columns = header.map((name) => mapper.column(name));
    }

    records.record.clear();
    for (let place = 0; place < cells.length; place++) {
      const column = this.#columns[place]!;
      if (!isTime(column.field)) {
        mapper.assign(records.record, column, this.#code(cells[place]!));
        continue;
      }
      const text = cells[place]!.trim();
      records.parseTime(column.field, NOTHING.test(text) ? "" : text);
    }
    records.translate();
  }

  #code(cell: string): number {
    // A short integer is its own code.
    if (/^[1-9]\d{0,8}$/.test(cell)) return Number(cell);
    const known = this.#cellCodes.get(cell);
    if (known !== undefined) return known;
    const code = this.#parse(cell);
    if (this.#cellCodes.size < KNOWN_MAX) this.#cellCodes.set(cell, code);
    return code;
  }

  /**
   * Returns the code of a cell. Lists, maps and quoted strings are parsed as JSON. A cell counts as
   * a number only in the shortest notation of that number, so 1.10 stays a text and differs from
   * 1.1.
   */
  #parse(cell: string): number {
    const { scanner } = this.#input;
    const text = cell.trim();
    if (NOTHING.test(text)) return NULL;
    if (/^(?:true|false)$/i.test(text)) return scanner.values.code(text.toLowerCase() === "true");
    if (`${Number(text)}` === text && Number.isFinite(Number(text))) {
      return scanner.values.code(Number(text));
    }
    if (!/^[[{"]/.test(text)) return scanner.values.code(text);
    return scanner.within(`${text} `, () => {
      try {
        const code = scanner.code();
        if (scanner.next() === 0) return code;
      } catch (error) {
        if (!(error instanceof Malformed || error instanceof Incomplete)) throw error;
      }
      return scanner.values.code(text);
    });
  }
}

/**
 * Whether a line is a header. A header has at least three columns. Unless the user gave a mapping,
 * at least two of them must have the usual name of a field.
 */
export function isHeader(line: string, hasMapping: boolean): boolean {
  const names = cellsOf(line, separatorOf(line));
  if (names.length < 3) return false;
  return (
    hasMapping || names.filter((name) => proposeField(name.trim(), "top") !== null).length >= 2
  );
}

const separatorOf = (line: string): string =>
  SEPARATORS.find((separator) => line.includes(separator)) ?? ",";

/** Whether the last cell of a line has an opening quote but no closing one. */
function endsInQuotes(line: string, separator: string): boolean {
  let isOpen = false;
  for (let at = line.indexOf('"'); at !== -1; at = line.indexOf('"', at + 1)) {
    if (!isOpen) isOpen = at === 0 || line[at - 1] === separator;
    else if (line[at + 1] === '"') at++;
    else isOpen = false;
  }
  return isOpen;
}

/** RFC 4180: cells may be quoted, and quotes in them are doubled. */
function cellsOf(line: string, separator: string): string[] {
  const cells: string[] = [];
  let at = 0;
  while (at <= line.length) {
    const quoted = line[at] === '"' ? /^"((?:[^"]|"")*)"/.exec(line.slice(at)) : null;
    const next = line.indexOf(separator, at + (quoted?.[0].length ?? 0));
    const end = next === -1 ? line.length : next;
    cells.push(quoted === null ? line.slice(at, end) : (quoted[1] ?? "").replaceAll('""', '"'));
    at = end + 1;
  }
  return cells;
}
