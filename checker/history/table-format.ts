/**
 * CSV and TSV: a header that names the columns, then one record a line (RFC 4180, with commas, semicolons or tabs).
 *
 *     client,op,key,value,start,end
 *     0,write,x,1,100,200
 */

import { CallTable } from "./calls.js";
import { eachLine, type FormatReader, type Input } from "./input.js";
import { typeNamed } from "./outcome.js";
import { ABSENT, type Columns, type Field, fieldNamed, FIELDS, outranks } from "./record.js";
import { Incomplete, Malformed } from "./scanner.js";
import { decodeUtf8 } from "./utf8.js";
import { NULL } from "./values.js";

const SEPARATORS = ["\t", ",", ";"];
const KNOWN_MAX = 10_000;

export class TableFormat implements FormatReader {
  readonly notes: string[] = [];
  readonly isCut = false;
  readonly #input: Input;
  readonly #names: Columns;
  readonly #calls: CallTable;
  /** The codes of the first cells. Names of operations and keys are among them, and repeat. */
  readonly #known = new Map<string, number>();
  /** The lines of a record that is not complete yet. */
  readonly #open: string[] = [];
  #separator = ",";
  #fields: readonly (Field | null)[] | null = null;

  constructor(input: Input, names: Columns) {
    this.#input = input;
    this.#names = names;
    this.#calls = new CallTable(input);
    input.records.isCall = true;
  }

  read(isLast: boolean): void {
    const { scanner, operations, problems } = this.#input;
    eachLine(scanner, isLast, (start, end) => {
      try {
        this.#line(decodeUtf8(scanner.bytes, start, end));
      } catch (error) {
        if (!(error instanceof SyntaxError)) throw error;
        operations.lose(scanner.line, "is not UTF-8");
      }
    });
    if (isLast && this.#open.length > 0)
      operations.lose(scanner.line - this.#open.length, "a quoted cell does not end");
    if (isLast && this.#isCalls && problems.count === 0) this.notes.push(...this.#calls.finish());
  }

  get #isCalls(): boolean {
    return this.#fields?.includes("start") === true;
  }

  /** A quoted cell may have several lines. */
  #line(text: string): void {
    const open = this.#open;
    const line = this.#input.scanner.line - open.length;
    if (endsInQuotes(open.length === 0 ? text : `"${text}`, this.#separator)) open.push(text);
    else this.#record(open.length === 0 ? text : [...open.splice(0), text].join("\n"), line);
  }

  #record(text: string, line: number): void {
    if (text.trim() === "") return;
    const { operations, records, scanner, micro } = this.#input;
    if (this.#fields === null) {
      this.#separator = separatorOf(text);
      this.#fields = fieldsNamed(cellsOf(text, this.#separator), this.#names);
      return;
    }
    const cells = cellsOf(text, this.#separator);
    if (cells.length !== this.#fields.length) {
      operations.lose(
        line,
        `${cells.length} columns (expected ${this.#fields.length}, as in the header): ${text.slice(0, 80)}`,
      );
      return;
    }
    const { record } = records;
    record.clear();
    record.line = line;
    for (let place = 0; place < cells.length; place++) {
      const field = this.#fields[place]!;
      const cell = cells[place]!;
      if (field === "time") record.time = this.#time(cell);
      else if (field === "start") record.start = this.#time(cell);
      else if (field === "end") record.end = this.#time(cell);
      else if (field !== null) record.set(FIELDS.indexOf(field), this.#code(cell));
    }
    if (this.#isCalls) this.#calls.take(record);
    else {
      if (record.type !== ABSENT) record.type = typeNamed(scanner.values, record.type) ?? record.type;
      micro.describe(record);
      operations.take(record);
    }
  }

  #time(cell: string): number {
    const { scanner, records } = this.#input;
    const text = cell.trim();
    const value = /^-?\d+(?:\.\d+)?$/.test(text) ? text : JSON.stringify(text);
    return scanner.within(`${value} `, () => records.time());
  }

  #code(cell: string): number {
    if (/^[1-9]\d{0,8}$/.test(cell)) return Number(cell);
    const known = this.#known.get(cell);
    if (known !== undefined) return known;
    const code = this.#parse(cell);
    if (this.#known.size < KNOWN_MAX) this.#known.set(cell, code);
    return code;
  }

  /** Numbers, lists and quoted strings are parsed as JSON. Everything else is a string. */
  #parse(cell: string): number {
    const { scanner } = this.#input;
    const text = cell.trim();
    if (/^(?:|nil|null|none|None|NULL)$/.test(text)) return NULL;
    if (/^(?:true|false)$/i.test(text)) return scanner.values.code(text.toLowerCase() === "true");
    if (!/^(?:-?\d|[[{"])/.test(text)) return scanner.values.code(text);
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

/** Whether a line is a header: it must name the operation, and a client or a time. */
export function isHeader(line: string, names: Columns): boolean {
  const fields = cellsOf(line, separatorOf(line)).map((name) => fieldNamed(name.trim(), names));
  const known = new Set(fields);
  return (
    known.has("f") &&
    (known.has("type") || known.has("start")) &&
    FIELDS.some((field) => field !== "f" && known.has(field))
  );
}

/** The field of each column. If several columns name the same field, only one of them counts. */
function fieldsNamed(cells: readonly string[], columns: Columns): readonly (Field | null)[] {
  const names = cells.map((cell) => cell.trim());
  const fields = names.map((name) => fieldNamed(name, columns));
  return fields.map((field, i) =>
    names.some((name, other) => fields[other] === field && outranks(name, names[i]!)) ? null : field,
  );
}

const separatorOf = (line: string): string => SEPARATORS.find((separator) => line.includes(separator)) ?? ",";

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
  for (let at = 0; at <= line.length; ) {
    const quoted = line[at] === '"' ? /^"((?:[^"]|"")*)"/.exec(line.slice(at)) : null;
    const next = line.indexOf(separator, at + (quoted?.[0].length ?? 0));
    const end = next === -1 ? line.length : next;
    cells.push(quoted === null ? line.slice(at, end) : (quoted[1] ?? "").replaceAll('""', '"'));
    at = end + 1;
  }
  return cells;
}
