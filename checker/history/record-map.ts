/** Passes the records of a file through a function of the user, and reads what it returns. */

import { isArray, isObject, type Json } from "../base/json.js";
import { errorMessage, formatCount, formatNumber } from "../base/text.js";
import { formatRecord } from "./from-code.js";
import type { Input } from "./input.js";
import { Notations } from "./notations.js";
import { Malformed } from "./scanner.js";

/**
 * Says what a record of a file means. A record is an object of JSON, an operation of Jepsen, a row
 * of CSV with its texts by column, or a line of any other text.
 *
 * The function returns a whole operation `{ client, op, key, value, result, type, start, end }`, an
 * event `{ process, type, f, key, value }`, a list of these, or null to leave the record out. If it
 * throws, returns anything else, or reads a column that the table lacks, the file is refused with
 * the line of that record.
 *
 * Only the caller knows the type of the records, so the function declares that of its parameter.
 */
export interface RecordFunction {
  (record: never): object | null;
  /** Is called after the last record, and returns what the function has held back. */
  readonly end?: () => object | null;
  /**
   * Whether the first line of a table names its columns. If not, each row is a list. Default: it
   * does, unless it has a number or a date.
   */
  readonly header?: boolean;
}

export class RecordMap {
  /** How the file writes the values that the function gets. */
  readonly notations: Notations;
  readonly #map: RecordFunction;
  readonly #input: Omit<Input, "map">;
  /** The number of records that the function has left out. */
  leftOut = 0;
  /** How many of these name each operation, in files that have `f` or `op`. */
  readonly #leftOutByName = new Map<string, number>();

  /** The line of the latest record. */
  #line = 0;

  constructor(map: RecordFunction, input: Omit<Input, "map">) {
    this.#map = map;
    this.#input = input;
    this.notations = new Notations(input.scanner.values);
  }

  /** Maps the record of this line, and adds the result to the history or to its problems. */
  take(source: Json, line: number): void {
    // The function gets a copy, because equal values are shared among records.
    this.takeRow(JSON.parse(JSON.stringify(source)) as Json, line);
  }

  /** Like `take`, for a record that the function may keep and change. */
  takeRow(record: Json, line: number): void {
    this.#line = line;
    this.#read(() => {
      const mapped = this.#map(record as never);
      if (mapped === null || (isArray(mapped) && mapped.length === 0)) this.#leaveOut(record);
      return mapped;
    });
  }

  /** Adds what the function has held back until the end of the file. */
  end(): void {
    if (this.#map.end !== undefined) this.#read(this.#map.end);
  }

  #read(produce: () => object | null): void {
    const line = this.#line;
    const { scanner, records, operations, calls } = this.#input;
    const { isEdn } = scanner;
    scanner.isEdn = false;
    records.record.line = line;
    try {
      for (const text of this.#apply(produce)) {
        scanner.within(text, () => records.read());
        (records.hasCalls === true ? calls : operations).take(records.record);
      }
    } catch (error) {
      if (!(error instanceof Malformed)) throw error;
      operations.lose(line, `the function of --map failed: ${error.message}`);
    } finally {
      scanner.isEdn = isEdn;
    }
  }

  /** Says what was left out, if anything was. */
  get notes(): readonly string[] {
    if (this.leftOut === 0) return [];
    const names = Array.from(
      this.#leftOutByName,
      ([name, count]) => `${name} (${formatNumber(count)})`,
    );
    const which = names.length === 0 ? "" : `: ${names.join(", ")}`;
    return [`not checked: ${formatCount(this.leftOut, "record")} that --map left out${which}`];
  }

  /** Returns the operations of a record as JSON. */
  #apply(produce: () => object | null): readonly string[] {
    try {
      const mapped = produce();
      if (mapped === null) return [];
      return isArray(mapped) ? mapped.map(formatOperation) : [formatOperation(mapped)];
    } catch (error) {
      throw new Malformed(errorMessage(error));
    }
  }

  #leaveOut(source: Json): void {
    this.leftOut++;
    // A row refuses to be asked for a column that it lacks, but a copy of it does not.
    const { f, op } = isObject(source) ? { ...source } : { f: null, op: null };
    const name = f ?? op;
    if (typeof name === "string") {
      this.#leftOutByName.set(name, (this.#leftOutByName.get(name) ?? 0) + 1);
    }
  }
}

/**
 * Rejects what JSON would silently turn into something else: a missing type is ok, and NaN is null.
 */
function formatOperation(operation: unknown): string {
  if (typeof operation !== "object" || operation === null || operation instanceof Promise) {
    throw new TypeError(`it returned ${String(operation)} (expected an operation or null)`);
  }
  if ("type" in operation && operation.type === undefined) {
    throw new TypeError('"type" is undefined (expected ok, fail or info)');
  }

  return formatRecord(operation);
}
