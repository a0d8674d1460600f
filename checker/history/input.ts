/** The input and output of all format readers. */

import type { CallTable } from "./calls.js";
import type { Json } from "./event.js";
import type { HistoryBuilder } from "./history-builder.js";
import type { MicroOperations } from "./micro-operations.js";
import type { Notations } from "./notations.js";
import type { Problems } from "./problems.js";
import type { RecordReader } from "./record.js";
import type { Scanner } from "./scanner.js";
import type { TransactionBuilder } from "./transaction-builder.js";
import { decodeLatin1, decodeUtf8 } from "./utf8.js";

export interface Input {
  /** Unread bytes are between `at` and `end`. A format advances `at`. */
  readonly scanner: Scanner;
  readonly records: RecordReader;
  /** The user's function, which gets each record in place of `records`. */
  readonly map: { readonly notations: Notations; take(record: Json, line: number): void } | null;
  readonly calls: CallTable;
  readonly micro: MicroOperations;
  readonly operations: HistoryBuilder;
  readonly transactions: TransactionBuilder;
  readonly problems: Problems;
}

/** Reads one format. The input arrives in pieces of any size. */
export interface FormatReader {
  /** Reads everything that is complete. `isLast` says that no more input follows. */
  read(isLast: boolean): void;
  /** Messages for the user about how the file was read. */
  readonly notes: readonly string[];
  /** Whether the file ends within a record, which was left out. */
  readonly isCut: boolean;
}

const NEWLINE = 10;
const RETURN = 13;

/**
 * Calls `take` with every complete line that is not blank, and at the end of the input also with a
 * last line without a newline. A line that is not UTF-8 is a problem, unless `isIrrelevant` accepts
 * it. That function gets the line as Latin-1.
 */
export function eachLine(
  { scanner, operations }: Input,
  isLast: boolean,
  take: (text: string) => void,
  isIrrelevant: (text: string) => boolean = () => false,
): void {
  const { bytes } = scanner;
  while (scanner.at < scanner.end) {
    const start = scanner.at;
    let end = bytes.indexOf(NEWLINE, start);
    if (end === -1 || end >= scanner.end) {
      if (!isLast) return;
      end = scanner.end;
    }
    let text = "";
    try {
      text = decodeUtf8(bytes, start, end > start && bytes[end - 1] === RETURN ? end - 1 : end);
    } catch {
      const bytewise = decodeLatin1(bytes.subarray(start, end));
      if (isIrrelevant(bytewise)) text = bytewise;
      else operations.lose(scanner.line, "is not UTF-8");
    }
    // A carriage return alone ends a line too.
    for (const line of text.includes("\r") ? text.split("\r") : [text]) {
      if (line.trim() !== "") take(line);
      scanner.line++;
    }
    scanner.at = end + 1;
  }
}
