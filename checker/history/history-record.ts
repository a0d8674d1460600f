/**
 * One record of a history file: an event, or a call, which is a whole operation. Its fields are the
 * codes of their values (`values.ts`), or `ABSENT`. The reader reuses one instance for all records.
 */

import {
  ABSENT,
  END,
  ERROR,
  F,
  FAULT,
  FINAL,
  INDEX,
  KEY,
  NODE,
  PHASE,
  PROCESS,
  REDIRECTED_TO,
  RESULT,
  SEEK,
  SIBLINGS,
  TIME,
  TYPE,
  VALUE,
} from "./record-constants.js";
import { INFO_WORD, INVOKE } from "./values.js";

/** The fields that a record can have. `event.ts` and `calls.ts` say what they mean. */
const FIELDS = [
  "index",
  "process",
  "type",
  "f",
  "key",
  "value",
  "result",
  "node",
  "error",
  "siblings",
  "phase",
  "fault",
  "final",
  "redirectedTo",
  "seek-to-beginning?",
  "time",
  "start",
  "end",
];

/** The number of each field by its name. Whole operations and Jepsen spell three differently. */
export const FIELD_NUMBERS: ReadonlyMap<string, number> = new Map([
  ...FIELDS.map((name, field) => [name, field] as const),
  ["client", PROCESS],
  ["op", F],
  ["final?", FINAL],
]);

/** Whether a code is that of invoke, ok, fail or info. */
export const isType = (code: number): boolean => code <= INVOKE && code >= INFO_WORD;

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
  final = ABSENT;
  redirectedTo = ABSENT;
  seek = ABSENT;
  /** A hash of the members that have no field; 0 if there are none. */
  unused = 0;
  /**
   * Dates are relative to the first time in the file. A missing time is NaN, and an unreadable one
   * is -Infinity. The same holds for `start` and `end`.
   */
  time = Number.NaN;
  start = Number.NaN;
  end = Number.NaN;
  isTransaction = false;

  /** Sets the field with this number. Ignores fields that do not hold a code. */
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
      case FINAL:
        this.final = code;
        break;
      case REDIRECTED_TO:
        this.redirectedTo = code;
        break;
      case SEEK:
        this.seek = code;
        break;
    }
  }

  clear(): void {
    this.index = this.process = this.type = this.f = this.key = this.value = this.result = ABSENT;
    this.node = this.redirectedTo = this.error = this.siblings = this.phase = this.fault = ABSENT;
    this.final = this.seek = ABSENT;
    this.unused = 0;
    this.time = this.start = this.end = Number.NaN;
    this.isTransaction = false;
  }
}

export const isTime = (field: number): boolean => field >= TIME && field <= END;

/** Whether a field holds data of the workload: it is the key, the value or the result. */
export const isData = (field: number): boolean => field >= KEY && field <= RESULT;
