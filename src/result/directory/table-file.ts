/** Reads a history that is a table, as programs and spreadsheets save it. `--map` gets its rows. */

import { finished } from "node:stream/promises";
import { CsvError, parse } from "csv-parse";
import type { Json } from "../../../checker/base/json.js";
import { addTo } from "../../../checker/base/lists.js";
import { formatCount } from "../../../checker/base/text.js";
import {
  HistoryReader,
  type ReadOptions,
  type ReadResult,
} from "../../../checker/history/reader.js";
import { RECORD_BYTES_MAX, RECORD_TOO_LONG } from "../../../checker/history/scanner-constants.js";
import { createFileDecoder, type DecodePiece } from "../../../checker/history/utf8.js";

/** The separator is looked for in this many characters. */
const HEAD_LENGTH = 1 << 16;
/** That is the most that a spreadsheet has. */
const COLUMNS_MAX = 16_384;
/** Of those that are equally frequent, the first is taken. */
const SEPARATORS = [",", "\t", ";", "|"];
/** A number, a date or a time. */
const FIGURE = /^\s*-?\d[-+\d.,:/ eETZ]*$/;
const THOUSANDS = /^[1-9]\d{0,2}\.\d{3}$/;

/**
 * Reads a table from the pieces of its file.
 * @throws if the file is no text, or no table
 */
export async function readTable(
  pieces: AsyncIterable<Uint8Array>,
  options: ReadOptions,
): Promise<ReadResult> {
  const reader = new HistoryReader(options);
  const declared = options.map?.header;
  const table = new Table(declared, (row, line) => reader.pushRow(row, line));
  const separator = await splitCells(decodePieces(pieces), (cells, line) => table.add(cells, line));

  const read = reader.end();
  if (options.map === undefined) return read;
  if (declared === undefined && table.repeatedName !== undefined) {
    throw new Error(
      `the first line may be a header or a row, because ${JSON.stringify(table.repeatedName)} occurs again in its column (expected "export const header = true" or "export const header = false" in the module of --map)`,
    );
  }
  return { ...read, notes: [...table.listNotes(separator), ...(read.notes ?? [])] };
}

/** Yields the text of a file. The first piece has at least its head. */
async function* decodePieces(pieces: AsyncIterable<Uint8Array>): AsyncGenerator<string, void> {
  let decode: DecodePiece | undefined;
  let text = "";
  for await (const piece of pieces) {
    decode ??= createFileDecoder(piece);
    if (piece.length > 0) text += decode(piece);
    if (text.length < HEAD_LENGTH) continue;
    yield text;
    text = "";
  }
  yield text + (decode?.(new Uint8Array(0)) ?? "");
}

/**
 * Calls `take` with the cells of each line, and the number of the line on which they end. Resolves
 * with the separator.
 */
async function splitCells(
  texts: AsyncGenerator<string, void>,
  take: (cells: string[], line: number) => void,
): Promise<string> {
  const head = (await texts.next()).value ?? "";
  const { separator, isSpaced, isDeclared } = findSeparator(head);
  const parser = parse({
    delimiter: separator,
    ltrim: isSpaced,
    from_line: isDeclared ? 2 : 1,
    record_delimiter: ["\n", "\r\n", "\r"],
    relax_quotes: true,
    relax_column_count: true,
    max_record_size: RECORD_BYTES_MAX,
    ignore_last_delimiters: COLUMNS_MAX + 1,
  });

  // The parser can count the lines too, but that would triple its time.
  let line = isDeclared ? 1 : 0;
  parser.on("data", (cells: string[]) => {
    line++;
    for (const cell of cells) if (cell.includes("\n")) line += cell.split("\n").length - 1;
    try {
      take(cells, line);
    } catch (error) {
      // Only errors are thrown here.
      parser.destroy(error as Error);
    }
  });

  const feed = async (): Promise<void> => {
    parser.write(head);
    for await (const text of texts) {
      if (parser.destroyed) return;
      await new Promise((resolve) => parser.write(text, resolve));
    }
    parser.end();
  };
  await Promise.all([finished(parser), feed()]).catch((error: unknown) => {
    const isTooLong = error instanceof CsvError && error.code === "CSV_MAX_RECORD_SIZE";
    throw isTooLong ? new RangeError(`line ${line + 1}: ${RECORD_TOO_LONG}`) : error;
  });
  return separator;
}

interface Separator {
  readonly separator: string;
  /** Whether the first line has a space after each separator. Such spaces are then no data. */
  readonly isSpaced: boolean;
  /** Whether the first line only names the separator, as `sep=;` does for Excel. */
  readonly isDeclared: boolean;
}

/** The separator is the one that the first line has most often, outside of quotes. */
function findSeparator(head: string): Separator {
  const declared = /^sep=(.)[\r\n]/.exec(head)?.[1];
  if (declared !== undefined) return { separator: declared, isSpaced: false, isDeclared: true };

  const lines = head.replaceAll(/"[^"]*"/g, "x").split(/[\r\n]/);
  const first = lines.find((line) => /^\s*[^\s#]/.test(line) && /[,\t;|]/.test(line)) ?? "";
  const count = (separator: string): number => first.split(separator).length - 1;
  const separator = SEPARATORS.reduce((best, one) => (count(one) > count(best) ? one : best));
  const isSpaced = separator !== "\t" && count(`${separator} `) === count(separator);
  return { separator, isSpaced: isSpaced && first !== "", isDeclared: false };
}

const isBlank = (cell: string): boolean => cell.trim() === "";

/** Tells the header, the rows, the comments and the blank lines of a table apart. */
class Table {
  /** A name of the header that occurs again in its column, so that the header may be a row. */
  repeatedName: string | undefined;
  readonly #hasHeader: boolean | undefined;
  readonly #take: (row: Json, line: number) => void;
  /** The lines with a `#` at the beginning of the file. Their width is not known to be wrong yet. */
  readonly #held: { readonly cells: string[]; readonly line: number }[] = [];
  /** The header, or else the first row. */
  #first: { readonly cells: readonly string[]; readonly line: number } | null = null;
  /** Null if the table has no header. */
  #names: readonly string[] | null = null;
  #toRow: (cells: string[]) => Json = (cells) => cells;
  /** The first line that begins with `#` and is a row all the same. */
  #rowLikeComment: number | undefined;
  /** The first cell whose point may separate thousands. */
  #pointed: string | undefined;

  /** Unless `hasHeader` decides, a first line with a figure is a row. */
  constructor(hasHeader: boolean | undefined, take: (row: Json, line: number) => void) {
    this.#hasHeader = hasHeader;
    this.#take = take;
  }

  /** @throws if the line has another number of cells than the first */
  add(cells: string[], line: number): void {
    if (cells.every(isBlank)) return;
    if (cells.length > COLUMNS_MAX) {
      throw new RangeError(`line ${line} has more than ${formatCount(COLUMNS_MAX, "cell")}`);
    }

    // A line with a `#` is a comment, unless it fits the table: `#` is a common name of a column.
    // A spreadsheet fills a comment up with empty cells.
    const mayBeComment = cells[0]!.trimStart().startsWith("#");
    if (mayBeComment && cells.length > 1 && cells.slice(1).every(isBlank)) return;
    if (this.#first === null) {
      if (mayBeComment) {
        this.#held.push({ cells, line });
        return;
      }
      const fitting = this.#held.filter((held) => held.cells.length === cells.length);
      const [first, ...rest] = [...fitting, { cells, line }];
      this.#begin(first.cells, first.line);
      for (const next of rest) this.add(next.cells, next.line);
    } else if (cells.length === this.#first.cells.length) {
      this.#addRow(cells, line);
    } else if (!mayBeComment) {
      const { cells: first, line: firstLine } = this.#first;
      throw new Error(
        `line ${line} has ${formatCount(cells.length, "cell")}, but line ${firstLine} has ${first.length} (expected the same number in each line; a title or a comment must begin with #)`,
      );
    }
  }

  #begin(cells: string[], line: number): void {
    this.#first = { cells: [...cells], line };
    if (this.#hasHeader ?? !cells.some((cell) => FIGURE.test(cell))) {
      this.#names = cells.map((name) => name.trim());
      this.#toRow = createNaming(this.#names);
      return;
    }

    const lacking = refuseOthers(Array.prototype, `0 to ${cells.length - 1}`, /^\d+$/);
    this.#toRow = (row) => Object.setPrototypeOf(row, lacking);
    this.#addRow(cells, line);
  }

  #addRow(cells: string[], line: number): void {
    if (cells[0]!.startsWith("#")) this.#rowLikeComment ??= line;
    this.#pointed ??= cells.find((cell) => THOUSANDS.test(cell));
    this.repeatedName ??= this.#names?.find((name, at) => name !== "" && name === cells[at]);
    this.#take(this.#toRow(cells), line);
  }

  /** What was assumed about the table. */
  listNotes(separator: string): readonly string[] {
    // Spreadsheets use semicolons where the comma is the decimal mark.
    const isAmbiguous = separator === ";" && this.#pointed !== undefined;
    const ofPoints = `in a time, a point as in ${this.#pointed} begins a fraction (if it separates thousands, remove it in --map)`;
    const ofHeader =
      this.#names === null
        ? 'the first line was read as a row, so rows are lists ("export const header = true" changes that)'
        : 'the first line was read as the header ("export const header = false" changes that)';
    const ofComments = `lines that begin with # were read as rows, because they have all cells (first: line ${this.#rowLikeComment})`;
    return [
      ...(this.#hasHeader === undefined ? [ofHeader] : []),
      ...(this.#rowLikeComment === undefined ? [] : [ofComments]),
      ...(isAmbiguous ? [ofPoints] : []),
    ];
  }
}

/** Returns a function that names the cells of a row. Columns with the same name form a list. */
function createNaming(names: readonly string[]): (cells: readonly string[]) => Json {
  const columnsByName = new Map<string, number[]>();
  for (const [column, name] of names.entries()) addTo(columnsByName, name, column);
  const named = [...columnsByName];

  const blank = Object.fromEntries(names.map((name) => [name, ""]));
  const listed = named.map(([name]) => JSON.stringify(name)).join(", ");
  // JSON.stringify and `await` ask every object for these two names.
  const lacking = refuseOthers(Object.prototype, listed, /^(?!toJSON$|then$)/);
  return (cells) => {
    const row: { [name: string]: Json } = { ...blank };
    for (const [name, columns] of named) {
      row[name] = columns.length === 1 ? cells[columns[0]!]! : columns.map((at) => cells[at]!);
    }
    return Object.setPrototypeOf(row, lacking);
  };
}

/**
 * The prototype of rows. It throws when it is asked for a column, which happens only if the row
 * lacks that. Otherwise a misspelt name would read as undefined, and a history of nulls is valid.
 */
function refuseOthers(prototype: object, columns: string, isColumn: RegExp): object {
  return new Proxy(prototype, {
    get(target, name, row: unknown): unknown {
      if (typeof name === "symbol" || name in target || !isColumn.test(name)) {
        return Reflect.get(target, name, row);
      }
      throw new Error(`the table has no column ${JSON.stringify(name)} (it has ${columns})`);
    },
  });
}
