/**
 * A compact encoding of all operations of a history, for the page's timeline and latency plot.
 *
 * As a JSON object an operation takes about 200 bytes; here it is one number in each of fourteen
 * columns. Ascending columns are stored as differences. Each column is stored byte plane by byte
 * plane (all lowest bytes, then all second ones, ...), without planes that are all zero.
 * Neighbouring bytes are then similar, which deflate compresses well.
 */

import { sum, sumBy } from "es-toolkit";
import { clientOf, type History, type Operation } from "../../../checker/history/operation.js";
import { classifyOperations } from "../../../checker/run/samples.js";
import { formatOperation, toShownOperation, truncate } from "../diagnosis/format.js";

const COLUMNS = [
  "invoked",
  "completed",
  "start",
  "duration",
  "process",
  "type",
  "f",
  "key",
  "node",
  "what",
  "error",
  "measured",
  "unsentReads",
  "unsentWrites",
] as const;
type ColumnName = (typeof COLUMNS)[number];

const TEXTS = ["f", "key", "node", "what", "error"] as const;
type TextName = (typeof TEXTS)[number];

export const OUTCOME_TYPES = ["ok", "fail", "info"] as const;

export interface PackedOperations {
  readonly operations: number;
  /** The length of one unit of time, in nanoseconds. */
  readonly unitNs: number;
  /** Bytes per number of each column, in order. */
  readonly widths: readonly number[];
  /** The size of each list of texts, in bytes. In `bytes`, the lists follow the columns. */
  readonly texts: readonly number[];
  readonly bytes: Uint8Array<ArrayBuffer>;
}

/**
 * Columns with one entry per operation, in order of invocation. Texts are stored as numbers; 0
 * means none.
 */
export interface OperationColumns {
  readonly operations: number;
  readonly unitNs: number;
  /** The index of the invocation. */
  readonly invoked: Uint32Array;
  /** The index of the completion, or `NO_COMPLETION`. */
  readonly completed: Uint32Array;
  /** When the operation began, in units of time since the start of the run. */
  readonly start: Uint32Array;
  /** When the operation ended, in the same units, or `NO_COMPLETION`. */
  readonly end: Uint32Array;
  readonly process: Uint32Array;
  /** The outcome, as an index into `OUTCOME_TYPES`. */
  readonly type: Uint32Array;
  readonly f: Uint32Array;
  readonly key: Uint32Array;
  readonly node: Uint32Array;
  readonly what: Uint32Array;
  readonly error: Uint32Array;
  // The next four fields come from `classifyOperations`. Latency is measured from them.
  readonly result: Uint32Array;
  readonly isWrite: Uint32Array;
  readonly isRejected: Uint32Array;
  readonly unsent: { readonly read: Uint32Array; readonly write: Uint32Array };
  /** The text with this number in the column; "" for 0. */
  textOf(name: TextName, number: number): string;
  /** All texts, indexed by number. Decodes them on the first call, which is slow for millions. */
  textsOf(name: TextName): readonly string[];
}

export const NO_COMPLETION = 0xffff_ffff;

/** The longest text of each column, in characters. Longer ones are truncated. */
const TEXT_MAX = { f: 30, key: 80, node: 40, what: 120, error: 160 } as const;

/** Encodes the operations of a history. The page compresses the resulting bytes. */
export const packOperations = (history: History): PackedOperations => {
  const { result, isWrite, isRejected, unsent } = classifyOperations(history);
  const { operations } = history;
  const size = operations.length;

  let lastNs = 0;
  for (const op of operations) lastNs = Math.max(lastNs, op.invokedTime, op.completedTime ?? 0);
  // The unit is a microsecond, or more for a long run: `zigzag` doubles a time, and the result must
  // fit into 32 bits.
  const unitNs = Math.max(1000, Math.ceil(lastNs / (2 ** 31 - 2)));
  const units = (ns: number): number => Math.max(0, Math.round(ns / unitNs));

  const texts = TEXTS.map((name) => new TextListWriter(TEXT_MAX[name]));
  const [f, key, node, what, error] = texts;
  const columns: {
    readonly [name in ColumnName]: (
      op: Operation,
      before: Operation | undefined,
      row: number,
    ) => number;
  } = {
    invoked: (op, before) => op.invoked - (before?.invoked ?? 0),
    // In `completed` and `duration`, 0 stands for an operation that never completed.
    completed: (op) => (op.completed === null ? 0 : op.completed - op.invoked),
    start: (op, before) => zigzag(units(op.invokedTime) - units(before?.invokedTime ?? 0)),
    duration: (op) =>
      op.completedTime === null
        ? 0
        : Math.max(0, units(op.completedTime) - units(op.invokedTime)) + 1,
    process: clientOf,
    type: (op) => OUTCOME_TYPES.indexOf(op.type),
    f: (op) => f?.numberOf(op.f) ?? 0,
    key: (op) => key?.numberOf(op.key) ?? 0,
    node: (op) => node?.numberOf(op.node) ?? 0,
    what: (op) => what?.numberOf(formatOperation(toShownOperation(op), TEXT_MAX.what)) ?? 0,
    error: (op) => error?.numberOf(op.error) ?? 0,
    // Three small numbers share this column: bit 0, bit 1, and the higher bits.
    measured: (_, __, row) => (result[row]! << 2) | (isRejected[row]! << 1) | isWrite[row]!,
    unsentReads: (_, __, row) => unsent?.read[row] ?? 0,
    unsentWrites: (_, __, row) => unsent?.write[row] ?? 0,
  };

  const planes = COLUMNS.map((name) => {
    const valueOf = columns[name];
    const values = new Uint32Array(size);
    for (let i = 0; i < size; i++) values[i] = valueOf(operations[i]!, operations[i - 1], i);
    return splitIntoPlanes(values);
  });
  const encoded = texts.map((each) => each.bytes());
  return {
    operations: size,
    unitNs,
    widths: planes.map((plane) => (size === 0 ? 0 : plane.length / size)),
    texts: encoded.map((each) => each.length),
    bytes: concatenate([...planes, ...encoded]),
  };
};

/** The number of bytes that the operations take. */
export const measurePacked = ({
  operations,
  widths,
  texts,
}: Omit<PackedOperations, "bytes">): number => operations * sum(widths) + sum(texts);

/** Decodes the result of `packOperations`. */
export const unpackOperations = (packed: PackedOperations): OperationColumns => {
  const { operations: size, bytes, unitNs } = packed;

  const columns = new Map<ColumnName, Uint32Array>();
  let at = 0;
  for (const [c, name] of COLUMNS.entries()) {
    const width = packed.widths[c] ?? 0;
    columns.set(name, joinPlanes(bytes.subarray(at, at + width * size), size));
    at += width * size;
  }

  const texts = new Map<TextName, TextListReader>();
  for (const [t, name] of TEXTS.entries()) {
    const length = packed.texts[t] ?? 0;
    texts.set(name, new TextListReader(bytes.subarray(at, at + length)));
    at += length;
  }

  // Turn the differences back into indexes and times.
  const getColumn = (name: ColumnName): Uint32Array => columns.get(name) ?? new Uint32Array(size);
  const invoked = getColumn("invoked");
  const completed = getColumn("completed");
  const start = getColumn("start");
  const end = getColumn("duration");
  for (let i = 0; i < size; i++) {
    invoked[i] = (invoked[i] ?? 0) + (i === 0 ? 0 : (invoked[i - 1] ?? 0));
    start[i] = unzigzag(start[i] ?? 0) + (i === 0 ? 0 : (start[i - 1] ?? 0));
    completed[i] = completed[i] === 0 ? NO_COMPLETION : (invoked[i] ?? 0) + (completed[i] ?? 0);
    end[i] = end[i] === 0 ? NO_COMPLETION : (start[i] ?? 0) + (end[i] ?? 0) - 1;
  }

  return {
    operations: size,
    unitNs,
    invoked,
    completed,
    start,
    end,
    process: getColumn("process"),
    type: getColumn("type"),
    f: getColumn("f"),
    key: getColumn("key"),
    node: getColumn("node"),
    what: getColumn("what"),
    error: getColumn("error"),
    result: getColumn("measured").map((bits) => bits >> 2),
    isRejected: getColumn("measured").map((bits) => (bits >> 1) & 1),
    isWrite: getColumn("measured").map((bits) => bits & 1),
    unsent: { read: getColumn("unsentReads"), write: getColumn("unsentWrites") },
    textOf: (name, number) => texts.get(name)?.at(number) ?? "",
    textsOf: (name) => texts.get(name)?.all() ?? [""],
  };
};

/** Collects distinct texts in order of first use, as one JSON string per line. */
class TextListWriter {
  readonly #numbers = new Map<string, number>();
  readonly #max: number;

  constructor(max: number) {
    this.#max = max;
  }

  /** Returns the number of a text, counting from 1 in order of first use. Null is number 0. */
  numberOf(text: string | null): number {
    if (text === null) return 0;

    const short = truncate(text, this.#max);
    if (!this.#numbers.has(short)) this.#numbers.set(short, this.#numbers.size + 1);
    return this.#numbers.get(short)!;
  }

  bytes(): Uint8Array {
    return new TextEncoder().encode(
      [...this.#numbers.keys()].map((text) => JSON.stringify(text)).join("\n"),
    );
  }
}

/** Reads the texts that `TextListWriter` wrote, and decodes each only when it is asked for. */
class TextListReader {
  readonly #bytes: Uint8Array;
  readonly #decoder = new TextDecoder();
  #ends: Uint32Array | null = null;
  #all: readonly string[] | null = null;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  /** The text with this number. Numbers start at 1, and 0 gives the empty text. */
  at(number: number): string {
    if (this.#all !== null) return this.#all[number] ?? "";

    this.#ends ??= this.#findEnds();
    const end = this.#ends[number - 1];
    if (end === undefined) return "";

    const start = number === 1 ? 0 : (this.#ends[number - 2] ?? 0) + 1;
    return this.#parse(this.#bytes.subarray(start, end));
  }

  all(): readonly string[] {
    this.#ends ??= this.#findEnds();
    const count = this.#ends.length;
    this.#all ??= Array.from({ length: count + 1 }, (_, number) => this.at(number));
    return this.#all;
  }

  /** Decodes a line. `TextListWriter` has written it, so it is known to be a string. */
  #parse(line: Uint8Array): string {
    return JSON.parse(this.#decoder.decode(line)) as string;
  }

  #findEnds(): Uint32Array {
    const ends: number[] = [];
    let at = this.#bytes.indexOf(LINE_BREAK);
    while (at !== -1) {
      ends.push(at);
      at = this.#bytes.indexOf(LINE_BREAK, at + 1);
    }
    return Uint32Array.from(this.#bytes.length === 0 ? [] : [...ends, this.#bytes.length]);
  }
}

const LINE_BREAK = 10;

/**
 * Maps 0, -1, 1, -2, ... to 0, 1, 2, 3, ... The difference between two starts can be negative,
 * because the times of imported histories may go backwards.
 */
const zigzag = (n: number): number => (n < 0 ? -2 * n - 1 : 2 * n);
const unzigzag = (n: number): number => (n % 2 === 1 ? -(n + 1) / 2 : n / 2);

/** Splits a column into as many planes of bytes as its largest number needs. */
const splitIntoPlanes = (column: Uint32Array): Uint8Array => {
  let usedBits = 0;
  for (const n of column) usedBits |= n;
  const width = Math.ceil((32 - Math.clz32(usedBits)) / 8);

  const bytes = new Uint8Array(width * column.length);
  for (let plane = 0; plane < width; plane++) {
    for (let i = 0; i < column.length; i++) {
      bytes[plane * column.length + i] = (column[i] ?? 0) >>> (8 * plane);
    }
  }
  return bytes;
};

/** Joins the planes of bytes of a column with `size` numbers. */
const joinPlanes = (bytes: Uint8Array, size: number): Uint32Array => {
  const column = new Uint32Array(size);
  const width = size === 0 ? 0 : bytes.length / size;
  for (let plane = 0; plane < width; plane++) {
    for (let i = 0; i < size; i++) {
      column[i] = (column[i] ?? 0) | ((bytes[plane * size + i] ?? 0) << (8 * plane));
    }
  }
  return column;
};

const concatenate = (parts: readonly Uint8Array[]): Uint8Array<ArrayBuffer> => {
  const bytes = new Uint8Array(sumBy(parts, (part) => part.length));
  let at = 0;
  for (const part of parts) {
    bytes.set(part, at);
    at += part.length;
  }
  return bytes;
};
