/**
 * Builds operations, faults and transactions from records in the order of their events, and
 * validates them.
 *
 * Checkers rely on some properties of a history: a process executes one operation at a time, a
 * completion has an invocation with the same f and key, and no record is missing, duplicated or out
 * of order. A violation of these is an invalid input with a line number, never a verdict. Unusual
 * but harmless input is accepted and counted in `Irregularities`.
 *
 * The file of another tool may have no invocations at all. With `allowUnpaired`, it may also have
 * unpaired events if its indexes show that others are missing. Only the end of the file shows either,
 * so the problems of such events wait until then.
 *
 * Fields of records are codes (`values.ts`). A *row* is the position of an operation in the table.
 * A *slot* is the position of a process in the builder's own columns, such as `#openRow`.
 */

import { formatCount, formatNumber } from "../base/text.js";
import { answerOf, returnsValue, signatureOf } from "../model/signatures.js";
import { takeChosenValue } from "./chosen-values.js";
import { CodeNumbers, Keys } from "./elements.js";
import type { EventType, Json } from "./event.js";
import { Ints } from "./growable.js";
import type { HistoryRecord } from "./history-record.js";
import type { MicroOperations } from "./micro-operations.js";
import { faultsOf, type NemesisEvent, runEventsOf } from "./nemesis-events.js";
import { DUMP, type History, isProbe, PROBE } from "./operation.js";
import { FAIL, INFO, NO_KEY, OK, OperationTable } from "./operation-columns.js";
import { Pairing } from "./pair.js";
import { type Problem, Problems } from "./problems.js";
import { ABSENT } from "./record-constants.js";
import { NANOSECONDS, type TimeUnit } from "./time-units.js";
import type { TransactionBuilder } from "./transaction-builder.js";
import { describeOtherSteps } from "./transaction-columns.js";
import {
  CAS,
  FAIL_WORD,
  FALSE,
  INFO_WORD,
  INVOKE,
  NEMESIS,
  NULL,
  OK_WORD,
  TRUE,
  TXN,
  type Values,
  WRITE,
} from "./values.js";

/** State of a process without an open operation. */
const IDLE = -1;
/**
 * The process has an operation with an unknown outcome, which may still be in progress. Its further
 * operations belong to a new client.
 */
const RETIRED = -2;

/**
 * A client without a usable number, such as one with a name, gets a temporary number from this one
 * upwards. `finish` replaces the temporary numbers, when the numbers of all other clients are
 * known.
 */
const UNNUMBERED = 2 ** 30;
const PROCESS_MAX = 2 ** 30 - 1;
const EVENTS_MAX = 2 ** 31 - 3;
/** The numbers of the names of operations must fit into a byte. */
const NAMES_MAX = 255;

/** The slot of a record whose process is unknown. */
const NO_SLOT = -1;
/** The result of `#nameOf` for a record whose `f` is invalid. */
const INVALID_NAME = -1;

const UNMATCHED = '"process" is missing, and the event completes an operation that was not invoked';

/** The first event after some that are missing, and its line. */
export interface Gap {
  readonly event: number;
  readonly line: number;
}

/** Unusual properties of the input that were accepted. */
export interface Irregularities {
  /** Number of events that are missing according to the indexes. */
  readonly missing: number;
  /** The line after the first gap in the indexes. */
  readonly missingAt: number;
  /** Where the first events are missing, also before the first line. Undefined if none is. */
  readonly gap: Gap | undefined;
  /** How often time went backwards. */
  readonly backwards: number;
  /** The largest step backwards, in the unit of the file. */
  readonly backwardsBy: number;
  /** The same in nanoseconds, or null if the unit is not known. */
  readonly backwardsNs: number | null;
  /** Whether the file has different times, which only order its events because they have no unit. */
  readonly lacksTimeUnit: boolean;
  /** Whether the file has times with a unit, be it stated or assumed. */
  readonly hasDurations: boolean;
  /** Client names, and the numbers that were assigned to them. */
  readonly named: ReadonlyMap<string, number>;
  /** Number of clients that continued after an operation with an unknown outcome. */
  readonly resumed: number;
  /** Number of operations without an invocation that are in the history. */
  readonly completions: number;
  /** Number of completions that were left out, because their invocations may be in a gap. */
  readonly uninvoked: number;
  /** Number of operations after which their client went on, with a gap in between. */
  readonly uncompleted: number;
  /** Whether the events do not name their clients. */
  readonly unnamed: boolean;
  /** Number of skipped records by kind. */
  readonly skipped: ReadonlyMap<string, number>;
}

interface BuilderOptions {
  readonly keepResults: boolean;
  /** Whether the file contains all events, so that a missing index is a lost line. */
  readonly isComplete: boolean;
  /** Whether a gap in the indexes may have the other half of an operation. */
  readonly allowUnpaired: boolean;
  /** Is asked at the first event. Returns null if the unit of the times is not known. */
  readonly findTimeUnit: (hasIndex: boolean) => TimeUnit | null;
}

export class HistoryBuilder {
  readonly problems: Problems;
  readonly table: OperationTable;
  /** Whether an invalid record was lost. Later problems may be mere consequences of that loss. */
  isBroken = false;
  /** `HistoryRecord.unused` of the invocations, by event. Shorter if the last events have none. */
  readonly unused = new Ints();
  /** Whether an update had its argument in the field for results. */
  hasEchoes = false;

  /** Whether Jepsen wrote the events, whose order then counts even if their times go back. */
  isJepsen = false;
  /** Whether results are data, whatever the operation is called. */
  readonly keepResults: boolean;

  readonly #values: Values;
  readonly #micro: MicroOperations;
  readonly #transactions: TransactionBuilder;
  readonly #isComplete: boolean;
  readonly #allowUnpaired: boolean;
  readonly #findTimeUnit: BuilderOptions["findTimeUnit"];
  /** Assigns a slot to each process. The following columns are indexed by slots. */
  readonly #processes = new Keys();
  /** The number that the process has in the history. */
  readonly #processNumbers = new Ints();
  /** The row of the open operation of the process, or `IDLE` or `RETIRED`. */
  readonly #openRow = new Ints();
  /** The code of f in the latest invocation of the process. */
  readonly #invokedF: number[] = [];
  /** The code of the key in the latest invocation of the process. */
  readonly #invokedKey: number[] = [];
  /** The time of the latest invocation of the process, in the unit of the file. */
  readonly #invokedTime: number[] = [];

  /** The names of the clients with temporary numbers; null for those without a name. */
  readonly #unnumbered: (string | null)[] = [];
  /** The number of each name of an operation, by its code. */
  readonly #names = new CodeNumbers();
  /** What the results of operations mean, by the numbers of their names. */
  readonly #meanings: {
    /** Whether the operation stores its argument, which the client may choose at execution. */
    readonly isStoring: boolean;
    /** Whether a result of false means that the operation was refused. */
    readonly isRefusable: boolean;
    /** Whether the operation must return a value. */
    readonly isRead: boolean;
  }[] = [];
  /** The number of each key, by its code. */
  readonly #keys = new CodeNumbers();
  /** The number of each node, by its code. */
  readonly #nodes = new CodeNumbers();
  readonly #nemesis: NemesisEvent[] = [];
  /** Dumps and probes are few and are not among the operations, so they are paired as objects. */
  readonly #inspections = new Pairing();
  readonly #dumpCode: number;
  readonly #probeCode: number;
  readonly #skipped = new Map<string, number>();

  #events = 0;
  /** Whether events name their processes; null until the first event of a client. */
  #hasProcess: boolean | null = null;
  #hasIndex = false;
  #hasTime = false;
  #firstIndex = 0;
  #nextIndex = 0;
  /** The time of the latest event. It never decreases, even if the times in the file do. */
  #time = 0;
  /** The time of the file that becomes 0 in the history. */
  #timeOrigin = 0;
  /** Nanoseconds per unit of the file. Without a unit it is 0, so that the history has no times. */
  #timeScale = 1;

  // The counters for `Irregularities`, which describes them.
  #missing = 0;
  #missingAt = 0;
  #missingFrom = 0;
  #backwards = 0;
  #backwardsBy = 0;
  #resumed = 0;
  #completions = 0;
  #uninvoked = 0;
  #uncompleted = 0;

  #hasInvocations = false;
  /** The number of events in the first gap after the first line. */
  #firstGapSize = 0;
  /** The first event after the latest gap that may explain an unpaired event, or -1. */
  #latestGap = -1;
  /** The problems of the unpaired events that a gap explains, unless the file must be whole. */
  readonly #unpaired: Problem[] = [];
  /**
   * The completions before the first invocation, other than transactions: the row and the problem
   * of the first one, and whether a gap precedes it. Null if there are none.
   */
  #leading: { readonly row: number; readonly problem: Problem; readonly hasGap: boolean } | null =
    null;

  constructor(
    values: Values,
    transactions: TransactionBuilder,
    micro: MicroOperations,
    problems: Problems,
    { isComplete, allowUnpaired, keepResults, findTimeUnit }: BuilderOptions,
  ) {
    this.keepResults = keepResults;
    this.#values = values;
    this.#transactions = transactions;
    this.#micro = micro;
    this.problems = problems;
    this.#isComplete = isComplete;
    this.#allowUnpaired = allowUnpaired;
    this.#findTimeUnit = findTimeUnit;
    this.table = new OperationTable(values);
    this.#dumpCode = values.code(DUMP);
    this.#probeCode = values.code(PROBE);
  }

  get events(): number {
    return this.#events;
  }

  /** Whether the events name their clients. */
  get hasClients(): boolean {
    return this.#hasProcess === true;
  }

  /** Whether kvtest recorded the events that were taken so far. */
  get isRun(): boolean {
    return this.#nemesis.some(({ phase }) => phase === "run");
  }

  /** Takes the next event. */
  take(record: HistoryRecord): void {
    const event = this.#events++;
    this.table.lines.push(record.line);
    if (event >= EVENTS_MAX) throw new RangeError(`more than ${EVENTS_MAX} events`);

    // The usual case needs no further checks: the next index, and a time that does not go back.
    const isInOrder =
      this.#hasIndex &&
      this.#hasTime &&
      record.index === this.#nextIndex &&
      record.time >= this.#time;
    if (isInOrder) {
      this.#nextIndex++;
      this.#time = record.time;
    } else {
      this.#checkOrder(record, event);
    }

    const { process, type } = record;
    if (process === NEMESIS) {
      this.#nemesis.push(this.#nemesisEvent(record, event));
      return;
    }
    if (record.unused !== 0 && type === INVOKE) this.#keepUnused(record, event);
    if (type !== INVOKE && type !== OK_WORD && type !== FAIL_WORD && type !== INFO_WORD) {
      this.#refuseType(record);
      return;
    }
    if (record.f === this.#dumpCode || (record.f === this.#probeCode && this.#isProbe(record))) {
      this.#takeInspection(record, event);
      return;
    }

    const lacksInvocation = type !== INVOKE && !this.#hasInvocations;
    if (lacksInvocation && (record.isTransaction || this.#isFirstInit(record))) {
      this.#addWithoutInvocation(record, event);
      return;
    }

    const slot = this.#findSlot(record);
    if (slot === NO_SLOT) return;
    if (type === INVOKE) this.#invoke(record, event, slot);
    else if (type === INFO_WORD && this.#isRemark(record, slot)) {
      this.skip("info without an invocation");
    } else this.#complete(record, event, slot);
  }

  #refuseType(record: HistoryRecord): void {
    const shown = record.type === ABSENT ? "missing" : this.#quote(record.type);
    this.#reportInvalid(record, `"type" is ${shown} (expected invoke, ok, fail or info)`);
  }

  /**
   * Whether an `info` event is a remark instead of a completion. Clients log remarks, such as a
   * reconnection, even while they wait for an answer. A write is never a remark, because it may
   * explain what others have read.
   */
  #isRemark({ f, isTransaction }: HistoryRecord, slot: number): boolean {
    if (this.#isComplete) return false;

    // A client may report the unknown outcome of its last operation a second time.
    const openRow = this.#openRow.buffer[slot]!;
    if (openRow !== IDLE && f === this.#invokedF[slot]) return openRow === RETIRED;
    if (f === ABSENT) return openRow < 0;

    const name = this.#values.text(f);
    if (isTransaction || signatureOf(name)?.writes === true) return false;
    return openRow < 0 || !this.table.names.names.includes(name);
  }

  #isProbe({ process }: HistoryRecord): boolean {
    if (process === ABSENT || !this.isRun) return false;
    return isProbe({ f: PROBE, process: Number(this.#values.value(process)) });
  }

  #takeInspection(record: HistoryRecord, index: number): void {
    const valueOf = (code: number): Json => (code === ABSENT ? null : this.#values.value(code));
    const textOf = (code: number) =>
      code === ABSENT || code === NULL ? undefined : this.#values.text(code);

    const problem = this.#inspections.add({
      index,
      time: this.#toNs(this.#time),
      process: Number(valueOf(record.process)),
      // `take` has validated the type.
      type: textOf(record.type) as EventType,
      f: textOf(record.f)!,
      key: record.f === this.#dumpCode ? null : (textOf(record.key) ?? null),
      value: valueOf(record.result === ABSENT ? record.value : record.result),
      node: textOf(record.node),
      redirectedTo: textOf(record.redirectedTo),
      error: textOf(record.error),
    });
    if (problem !== null) this.#reportInconsistent(record, problem);
  }

  #isFirstInit({ f }: HistoryRecord): boolean {
    return this.table.count === 0 && f !== ABSENT && this.#values.text(f) === "init";
  }

  #keepUnused({ unused }: HistoryRecord, event: number): void {
    while (this.unused.length < event) this.unused.push(0);
    this.unused.push(unused);
  }

  /** Reports an invalid record. It keeps its index, so that one mistake is reported once. */
  lose(line: number, message: string): void {
    this.problems.add(line, message);
    this.isBroken = true;
    this.#events++;
    this.table.lines.push(line);
    this.#nextIndex++;
  }

  skip(what: string): void {
    this.#skipped.set(what, (this.#skipped.get(what) ?? 0) + 1);
  }

  /** Returns all parts of the history except its operations. */
  rest(): Omit<History, "operations"> {
    const run = runEventsOf(this.#nemesis);
    const { dumps, probes } = this.#inspections.history();
    return {
      faults: faultsOf(this.#nemesis),
      ...(dumps && { dumps }),
      ...(probes && { probes }),
      ...(run.length === 0 ? {} : { run }),
      events: this.events,
    };
  }

  /**
   * Ends the history. Clients without a number get the next free ones. `leftOut` is the number of
   * records that the user has left out, whose indexes are not missing.
   */
  finish(leftOut: number): Irregularities {
    const { process, count } = this.table;
    const named = new Map<string, number>();

    if (this.#unnumbered.length > 0) {
      let largest = -1;
      for (let i = 0; i < count; i++) {
        if (process[i]! < UNNUMBERED) largest = Math.max(largest, process[i]!);
      }
      const offset = largest + 1 - UNNUMBERED;
      for (let i = 0; i < count; i++) if (process[i]! >= UNNUMBERED) process[i]! += offset;
      for (const [i, name] of this.#unnumbered.entries()) {
        if (name !== null) named.set(name, largest + 1 + i);
      }
    }

    const gap = this.#findGap(leftOut);
    this.#missing = Math.max(0, this.#missing - leftOut);
    if (!this.isBroken) this.#checkMissing(gap);
    if (this.#transactions.count > 0) this.#checkNonTransactions();
    if (this.#transactions.count > 0 && !this.isRun) this.#checkKeysOfTransactions();
    return {
      missing: this.#missing,
      missingAt: this.#missingAt,
      gap,
      backwards: this.#backwards,
      backwardsBy: this.#backwardsBy,
      backwardsNs: this.#timeScale === 0 ? null : this.#backwardsBy * this.#timeScale,
      lacksTimeUnit: this.#timeScale === 0 && this.#time > this.#timeOrigin,
      hasDurations: this.#toNs(this.#time) > 0,
      named,
      resumed: this.#resumed,
      completions: this.#completions,
      uninvoked: this.#uninvoked,
      uncompleted: this.#uncompleted,
      unnamed: this.#hasProcess === false,
      skipped: this.#skipped,
    };
  }

  #findGap(leftOut: number): Gap | undefined {
    // Some tools count from 1.
    const beforeFirst = Math.max(0, this.#firstIndex - 1);
    if (beforeFirst + this.#missing <= leftOut) return undefined;
    const event = beforeFirst > 0 ? 0 : this.#missingFrom;
    return { event, line: this.table.lines.buffer[event]! };
  }

  /**
   * kvtest records every event of a run, so there a gap in the indexes is damage. And without a
   * gap, as when `--map` has left out half of an operation, nothing explains an unpaired event.
   */
  #checkMissing(gap: Gap | undefined): void {
    const mustBeWhole = this.#isComplete || this.isRun;
    if (this.#missing > 0 && (mustBeWhole || !this.#mayBeSelection())) {
      const later = this.#missing - this.#firstGapSize;
      const more = later > 0 ? `, and ${formatNumber(later)} more later` : "";
      const message = `"index" skips ${formatCount(this.#firstGapSize, "event")}${more}: lines are missing`;
      this.problems.add(this.#missingAt, message);
    } else if (mustBeWhole || gap === undefined) {
      const leading = mustBeWhole && this.#leading !== null ? [this.#leading.problem] : [];
      for (const { line, message } of [...leading, ...this.#unpaired]) {
        this.problems.add(line, message);
      }
    }
  }

  /**
   * Whether the missing events may have been left out on purpose. Some tools remove the events of
   * the nemesis, which come in pairs. Such a file has no faults, an even number of missing events
   * and no open operation. A file without invocations may have gaps too. Jepsen's history of one
   * independent key lacks any number of events, but only whole operations.
   */
  #mayBeSelection(): boolean {
    if (this.#allowUnpaired || this.#completions > 0) return true;

    const mayLackOnlyNemesis = this.#nemesis.length === 0 && this.#missing % 2 === 0;
    const hasOpenOperation = this.#openRow.view().some((openRow) => openRow >= 0);
    return (mayLackOnlyNemesis || this.isJepsen) && !hasOpenOperation;
  }

  /** In a history of transactions, reports each `txn` whose steps could not be read. */
  #checkNonTransactions(): void {
    const { transaction, count, value, invoked, f, names, lines } = this.table;
    for (let row = 0; row < count; row++) {
      const isTransaction = row < transaction.length && transaction.buffer[row] !== -1;
      if (
        isTransaction ||
        names.names[f[row]!] !== "txn" ||
        this.#micro.isOfCounters(value[row]!)
      ) {
        continue;
      }
      this.problems.add(
        lines.buffer[invoked[row]!]!,
        `${this.#quote(value[row]!)} is no transaction (expected a list of [r, w or append, key, value])`,
      );
    }
  }

  /** The checkers know only the keys of the steps, so a key of the whole must not tell any apart. */
  #checkKeysOfTransactions(): void {
    const { transaction, key, keys, invoked, lines } = this.table;
    if (keys.names.length < 2) return;

    const row = transaction.view().findIndex((number, at) => number !== -1 && key[at] !== NO_KEY);
    if (row === -1) return;
    this.problems.add(
      lines.buffer[invoked[row]!]!,
      `this transaction has the "key" ${JSON.stringify(keys.names[key[row]!])} besides those of its steps (expected no key, or the value [key, transaction] if each key has data of its own)`,
    );
  }

  /** Reports a record that is invalid in itself. */
  #reportInvalid(record: HistoryRecord, message: string): void {
    this.problems.add(record.line, message);
    this.isBroken = true;
  }

  /** Reports a problem, unless it may follow from an earlier lost record. */
  #reportInconsistent(record: HistoryRecord, message: string): void {
    if (!this.isBroken) this.problems.add(record.line, message);
  }

  #quote(code: number): string {
    const text = JSON.stringify(this.#values.value(code));
    return text.length <= 60 ? text : `${text.slice(0, 57)}...`;
  }

  /** Checks the index and the time of an event. The first event decides whether all have them. */
  #checkOrder(record: HistoryRecord, event: number): void {
    const { index, time } = record;
    if (event === 0) {
      this.#hasIndex = index !== ABSENT && index !== NULL;
      this.#hasTime = !Number.isNaN(time);
      this.#firstIndex = index >= 0 ? index : 0;
      this.#nextIndex = this.#firstIndex;
      if (this.#firstIndex > 1 && this.#allowUnpaired) this.#latestGap = 0;
      this.#time = this.#hasTime ? time : 0;
      const unit = this.#findTimeUnit(this.#hasIndex);
      this.#timeScale = unit === null ? 0 : NANOSECONDS[unit];
      // Milliseconds since 1970 would lose their last digits as nanoseconds.
      if (unit !== "ns") this.#timeOrigin = this.#time;
      if (this.#isComplete && this.#firstIndex !== 0) {
        this.#reportInconsistent(record, `"index" is ${index} (expected 0): lines are missing`);
      }
    }

    if (!this.#hasIndex) {
      if (index !== ABSENT && index !== NULL) {
        this.#reportInvalid(record, '"index" is there, although the lines before have none');
      }
    } else if (index === this.#nextIndex) {
      this.#nextIndex++;
    } else {
      this.#takeUnexpectedIndex(record);
    }

    if (!this.#hasTime) {
      if (!Number.isNaN(time)) {
        this.#reportInvalid(record, '"time" is there, although the lines before have none');
      }
      return;
    }

    if (time >= this.#time) {
      this.#time = time;
    } else if (Number.isNaN(time)) {
      this.#reportInvalid(
        record,
        '"time" is missing or not a number, although the lines before have one',
      );
    } else {
      const by = this.#time - time;
      this.#backwards++;
      this.#backwardsBy = Math.max(this.#backwardsBy, by);
      // The threads of Jepsen take the time before they append their event, so only its order of
      // events counts.
      if (!this.#hasIndex && !this.isJepsen) this.#reportOutOfOrder(record);
    }
  }

  #toNs(time: number): number {
    return (time - this.#timeOrigin) * this.#timeScale;
  }

  #reportOutOfOrder(record: HistoryRecord): void {
    const advice =
      "sort the lines by time, or leave the times out with --map if the lines are in the order of the events";
    this.#reportInconsistent(
      record,
      `the time goes back by ${this.#time - record.time}: ${advice}`,
    );
    this.isBroken = true;
  }

  #takeUnexpectedIndex(record: HistoryRecord): void {
    const { index } = record;
    if (index < 0) {
      const kind =
        index === ABSENT
          ? "missing, although the lines before have one"
          : `${this.#quote(index)} (expected ${this.#nextIndex})`;
      this.#reportInvalid(record, `"index" is ${kind}`);
      this.#nextIndex++;
      return;
    }

    if (index < this.#nextIndex) {
      this.#reportInconsistent(
        record,
        `"index" is ${index} after ${this.#nextIndex - 1}: lines are duplicated or out of order`,
      );
      this.isBroken = true;
      return;
    }

    if (this.#missing === 0) {
      this.#missingAt = record.line;
      this.#missingFrom = this.#events - 1;
      this.#firstGapSize = index - this.#nextIndex;
    }
    if (this.#allowUnpaired) this.#latestGap = this.#events - 1;
    this.#missing += index - this.#nextIndex;
    this.#nextIndex = index + 1;
  }

  /** The slot of the record's process. Reports a problem and returns `NO_SLOT` if it has none. */
  #findSlot(record: HistoryRecord): number {
    const { process } = record;
    const isNamed = process !== ABSENT && process !== NULL;
    this.#hasProcess ??= isNamed;
    if (!isNamed) {
      if (!this.#hasProcess) {
        return record.type === INVOKE ? this.#idleSlot() : this.#matchingSlot(record);
      }
      this.#reportInvalid(
        record,
        '"process" is missing (expected the number or name of a client, or "nemesis")',
      );
      return NO_SLOT;
    }

    if (!this.#hasProcess) {
      this.#reportInvalid(record, '"process" is there, although the lines before have none');
      return NO_SLOT;
    }

    const slot = this.#processes.intern(process);
    return slot < this.#openRow.length ? slot : this.#addProcess(record, slot);
  }

  #addProcess(record: HistoryRecord, slot: number): number {
    const { process } = record;
    const value = this.#values.value(process);
    const isNumber = process >= 0 || (typeof value === "string" && /^\d{1,9}$/.test(value));
    const isValid = isNumber || typeof value === "string" || Number.isInteger(value);
    if (!isValid) {
      this.#reportInvalid(
        record,
        `"process" is ${this.#quote(process)} (expected the number or name of a client, or "nemesis")`,
      );
      return NO_SLOT;
    }

    const keepsNumber = isNumber && Number(value) <= PROCESS_MAX;
    this.#processNumbers.push(
      keepsNumber ? Number(value) : this.#newNumber(this.#values.text(process)),
    );
    this.#openRow.push(IDLE);
    return slot;
  }

  /** Finds the first idle client, in a file whose events name no clients. */
  #idleSlot(): number {
    const idle = this.#openRow.view().indexOf(IDLE);
    if (idle !== -1) return idle;
    const slot = this.#openRow.length;
    this.#processNumbers.push(slot);
    this.#openRow.push(IDLE);
    return slot;
  }

  /**
   * Finds the client with the open operation that this completion belongs to, in a file whose
   * events name no clients.
   */
  #matchingSlot(record: HistoryRecord): number {
    const { f, value, lines, invoked } = this.table;
    const name = this.#nameOf(record);
    const argument = record.value;

    // The candidates are the open operations with the same name, each as [slot, row]. If there are
    // several, those with the same argument are preferred.
    const open = Array.from(this.#openRow.view().entries()).filter(
      ([, row]) => row >= 0 && f[row] === name,
    );
    const withSameArgument = open.filter(([, row]) => value[row] === argument);
    const found = open.length === 1 || withSameArgument.length === 0 ? open : withSameArgument;
    if (found.length === 1) {
      const [slot] = found[0]!;
      return slot;
    }
    const mayLackInvocation = !this.#hasInvocations || this.#latestGap !== -1;
    if (found.length === 0 && mayLackInvocation) return this.#idleSlot();

    const openLines = found.map(([, row]) => lines.buffer[invoked[row]!]).join(", ");
    const ambiguous = `"process" is missing, and the event completes one of ${found.length} operations, invoked on lines ${openLines}`;
    this.#reportInvalid(record, found.length === 0 ? UNMATCHED : ambiguous);
    return NO_SLOT;
  }

  #newNumber(name: string | null): number {
    this.#unnumbered.push(name);
    return UNNUMBERED + this.#unnumbered.length - 1;
  }

  /**
   * Adds a transaction or an init that has no invocation. The operation may have begun at any time
   * since the previous operation of its client.
   */
  #addWithoutInvocation(record: HistoryRecord, event: number): void {
    const slot = record.process === ABSENT ? NO_SLOT : this.#findSlot(record);
    const process = slot === NO_SLOT ? this.#newNumber(null) : this.#processNumbers.buffer[slot]!;
    const row = this.table.add(
      process,
      this.#nameOf(record),
      NO_KEY,
      NULL,
      event,
      this.#toNs(this.#time),
    );
    this.table.completed[row] = event;
    this.table.completedTime[row] = this.#toNs(this.#time);
    if (record.type === OK_WORD) this.table.type[row] = OK;
    else if (record.type === FAIL_WORD) this.table.type[row] = FAIL;
    else this.table.type[row] = INFO;

    if (record.isTransaction) {
      this.#addTransaction(record, row);
      this.#completions++;
    } else if (record.value !== ABSENT) {
      this.table.value[row] = record.value;
      this.table.result[row] = record.value;
    }
  }

  #invoke(record: HistoryRecord, event: number, slot: number): void {
    if (!this.#hasInvocations) this.#takeFirstInvocation();
    this.#open(record, event, slot);
  }

  /** The file has invocations after all, so the completions before this one are unpaired. */
  #takeFirstInvocation(): void {
    this.#hasInvocations = true;
    if (this.#leading === null) return;

    const { row, problem, hasGap } = this.#leading;
    this.#leading = null;
    if (!hasGap || this.#transactions.count > 0) {
      this.problems.add(problem.line, problem.message);
      return;
    }

    this.#unpaired.push(problem);
    this.#uninvoked += this.#completions;
    this.#completions = 0;
    this.table.truncate(row);
    this.table.lacksInvocations = false;
  }

  /** Takes an event that begins an operation while its process has an open one. */
  #takeSecondInvocation(record: HistoryRecord, slot: number): void {
    const { f, names, invoked } = this.table;
    const row = this.#openRow.buffer[slot]!;
    const open = `its ${names.names[f[row]!]} of ${this.#placeOf(invoked[row]!)} has not completed`;
    const message = `process ${this.#quote(record.process)} begins an operation while ${open}: a process can have only one open operation`;
    if (this.#latestGap <= invoked[row]!) {
      this.#reportInconsistent(record, message);
      return;
    }

    // The open operation keeps its unknown outcome, which ends its process.
    this.#unpaired.push({ line: record.line, message });
    this.#uncompleted++;
    this.#processNumbers.buffer[slot] = this.#newNumber(null);
  }

  /** Takes a completion whose process has no open operation. */
  #takeUninvoked(record: HistoryRecord, event: number, slot: number): void {
    const hasGap = this.#latestGap !== -1;
    if (this.#hasInvocations) {
      const problem = this.#describeUninvoked(record);
      if (hasGap) this.#leaveOut(problem);
      else this.#reportInconsistent(record, problem.message);
      return;
    }

    // The completion stands for the invocation too. The value of a read is then only its result.
    const { table } = this;
    const row = table.count;
    this.#leading ??= { row, problem: this.#describeUninvoked(record), hasGap };
    this.#open(record, event, slot);
    if (table.count === row) return;

    if (returnsValue(table.names.names[table.f[row]!]!)) table.value[row] = NULL;
    table.lacksInvocations = true;
    this.#completions++;
    this.#complete(record, event, slot);
  }

  #describeUninvoked({ line, process, type }: HistoryRecord): Problem {
    if (!this.hasClients) return { line, message: UNMATCHED };
    const message = `process ${this.#quote(process)} completes an operation (${this.#values.text(type)}) that it has not invoked`;
    return { line, message };
  }

  /** Leaves out a completion whose invocation may be in a gap. */
  #leaveOut(problem: Problem): void {
    this.#unpaired.push(problem);
    this.#uninvoked++;
  }

  /** Adds the row of an operation that begins with this event. */
  #open(record: HistoryRecord, event: number, slot: number): void {
    const openRow = this.#openRow.buffer[slot]!;
    if (openRow >= 0) {
      this.#takeSecondInvocation(record, slot);
    } else if (openRow === RETIRED) {
      this.#processNumbers.buffer[slot] = this.#newNumber(null);
      this.#resumed++;
    }

    const f = this.#nameOf(record);
    if (f === INVALID_NAME) return;
    const key = this.#keyOf(record);
    const process = this.#processNumbers.buffer[slot]!;
    const value = record.value === ABSENT ? NULL : record.value;
    const needsValue = !record.isTransaction && (record.f === WRITE || record.f === CAS);
    if (record.value === ABSENT && needsValue) {
      this.#reportInvalid(
        record,
        `"value" is missing (expected the value that this ${this.#values.text(record.f)} writes)`,
      );
    }

    const row = this.table.add(process, f, key, value, event, this.#toNs(this.#time));
    this.#openRow.buffer[slot] = row;
    this.#invokedF[slot] = record.f;
    this.#invokedKey[slot] = record.key;
    this.#invokedTime[slot] = this.#time;
    if (record.node !== ABSENT) this.#setNode(row, record.node);
    if (record.isTransaction) this.#addTransaction(record, row);
    if (record.final === TRUE) this.table.finalReads.add(event);
    if (record.seek === TRUE) this.table.seeks?.add(event);
  }

  #complete(record: HistoryRecord, event: number, slot: number): void {
    const { table } = this;
    const { type } = record;
    const row = this.#openRow.buffer[slot]!;
    if (row < 0) {
      this.#takeUninvoked(record, event, slot);
      return;
    }

    this.#openRow.buffer[slot] = type === INFO_WORD ? RETIRED : IDLE;
    const isTransaction = table.transaction.length > row && table.transaction.buffer[row] !== -1;
    // Equal codes are the usual case. Other codes may still name the same operation and key.
    const hasSameCodes = record.f === this.#invokedF[slot] && record.key === this.#invokedKey[slot];
    if (!isTransaction && !hasSameCodes && !this.#matches(record, row, slot)) return;

    if (type === OK_WORD) table.type[row] = OK;
    else if (type === FAIL_WORD) table.type[row] = FAIL;
    else table.type[row] = INFO;
    table.completed[row] = event;
    table.completedTime[row] = this.#toNs(this.#time);
    if (!this.#hasIndex && record.time < this.#invokedTime[slot]!) this.#reportOutOfOrder(record);

    const result = record.result === ABSENT ? record.value : record.result;
    table.result[row] = result === ABSENT ? NULL : result;
    if (type === OK_WORD) this.#interpretResult(record, row, result);

    if (record.seek === TRUE) table.seeks?.add(table.invoked[row]!);
    if (record.node !== ABSENT) this.#setNode(row, record.node);
    if (record.redirectedTo !== ABSENT && record.redirectedTo !== NULL) {
      table.redirects.set(row, this.#values.text(record.redirectedTo));
    }
    const hasError = record.error !== ABSENT && record.error !== NULL;
    if (hasError) table.errors.set(row, this.#values.text(record.error));
    if (record.siblings !== ABSENT) {
      if (this.#values.lengthOf(record.siblings) === -1) {
        this.#reportInvalid(
          record,
          `"siblings" is ${this.#quote(record.siblings)} (expected a list)`,
        );
      }
      table.siblings.set(row, record.siblings);
    }

    if (isTransaction) {
      this.#completeTransaction(record, row);
    } else if (record.isTransaction) {
      this.#reportInconsistent(
        record,
        "completes with a transaction what was invoked as something else",
      );
    }
  }

  /** The result of an operation may say what it wrote, or that it was refused. */
  #interpretResult(record: HistoryRecord, row: number, result: number): void {
    const { table } = this;
    const { isStoring, isRefusable, isRead } = this.#meanings[table.f[row]!]!;
    const argument = table.value[row];
    if (record.result === argument && !isRead) this.hasEchoes = true;
    if (isStoring) takeChosenValue(table, row, record.value);

    // A refused operation changed nothing, so it counts as failed. Its result is kept, because the
    // linearizability check verifies that the refusal was justified.
    if (result === FALSE && argument !== FALSE && isRefusable) table.type[row] = FAIL;
    if (result === ABSENT && isRead) {
      this.#reportInvalid(
        record,
        '"value" is missing: what did this read return? (null for nothing)',
      );
    }
  }

  /** Whether a completion has the same f and key as its invocation, if it has them at all. */
  #matches(record: HistoryRecord, row: number, slot: number): boolean {
    const { table } = this;
    const f = record.f === ABSENT ? table.f[row]! : this.#nameOf(record);
    const key = record.key === ABSENT ? table.key[row]! : this.#keyOf(record);
    if (f === table.f[row] && key === table.key[row]) return true;
    if (f !== INVALID_NAME) {
      const completed = this.#describe(f, key);
      const invoked = this.#describe(table.f[row]!, table.key[row]!);
      const place = this.#placeOf(table.invoked[row]!);
      const who = this.hasClients ? `process ${this.#quote(record.process)}` : "a client";
      const message = `${who} completes ${completed} but had invoked ${invoked} on ${place}`;
      if (this.#latestGap > table.invoked[row]!) {
        // The gap may have the completion of the one operation, and the invocation of the other.
        this.#leaveOut({ line: record.line, message });
        this.#uncompleted++;
        this.#openRow.buffer[slot] = RETIRED;
      } else {
        this.#reportInconsistent(record, message);
      }
    }
    return false;
  }

  /** Names an operation for a message, such as `write of "x"`. */
  #describe(f: number, key: number): string {
    const { names, keys } = this.table;
    return `${names.names[f]}${key === NO_KEY ? "" : ` of ${JSON.stringify(keys.names[key])}`}`;
  }

  #addTransaction(record: HistoryRecord, row: number): void {
    if (this.#micro.problem !== null) this.#reportInvalid(record, this.#micro.problem);
    this.table.setTransaction(row, this.#transactions.add(record.line));
  }

  #completeTransaction(record: HistoryRecord, row: number): void {
    if (!record.isTransaction) {
      if (record.type === OK_WORD) {
        this.#reportInvalid(record, '"value" is missing: what did this transaction read?');
      }
      return;
    }
    if (this.#micro.problem !== null) this.#reportInvalid(record, this.#micro.problem);

    // After an error, clients may report only the steps that they reached. That is accepted, and
    // the steps of the request then say what may have happened.
    const isAnswer = this.#transactions.complete(this.table.transaction.buffer[row]!, record.line);
    if (!isAnswer && record.type === OK_WORD) {
      const invoked = this.table.invoked[row]!;
      const gap =
        this.#latestGap > invoked
          ? `; "index" skips events before ${this.#placeOf(this.#latestGap)}, so it may answer a later transaction`
          : "";
      this.#reportInconsistent(record, describeOtherSteps(this.#placeOf(invoked)) + gap);
    }
  }

  /** The number of the record's operation name, or `INVALID_NAME`. */
  #nameOf(record: HistoryRecord): number {
    const code = record.isTransaction ? TXN : record.f;
    const known = this.#names.get(code);
    return known === -1 ? this.#addName(record, code) : known;
  }

  #addName(record: HistoryRecord, code: number): number {
    const name = code === ABSENT ? null : this.#values.value(code);
    if (typeof name !== "string" || name === "" || this.table.names.names.length === NAMES_MAX) {
      const kind = name === null ? "missing" : this.#quote(code);
      this.#reportInvalid(
        record,
        `"f" is ${kind} (expected the name of an operation, such as read or write)`,
      );
      return INVALID_NAME;
    }

    const number = this.table.names.number(name);
    this.#names.set(code, number);
    this.#meanings[number] = {
      isStoring: signatureOf(name)?.argument === "value",
      isRefusable: answerOf(name) === "condition" && !this.keepResults,
      isRead: answerOf(name) === "value",
    };
    return number;
  }

  #keyOf(record: HistoryRecord): number {
    const code = record.key;
    if (code === ABSENT || code === NULL) return NO_KEY;
    const known = this.#keys.get(code);
    return known === -1 ? this.#addKey(record, code) : known;
  }

  #addKey(record: HistoryRecord, code: number): number {
    const value = this.#values.value(code);
    if (typeof value === "object" && this.#values.lengthOf(code) === -1) {
      this.#reportInvalid(record, `"key" is ${this.#quote(code)} (expected a string or a number)`);
      return NO_KEY;
    }
    const number = this.table.numberKey(code);
    this.#keys.set(code, number);
    return number;
  }

  #setNode(row: number, code: number): void {
    if (this.#nodes.get(code) === -1) {
      const node = this.#values.value(code);
      if (typeof node !== "string") return;
      this.#nodes.set(code, this.table.nodes.number(node));
    }
    this.table.setNode(row, this.#nodes.get(code));
  }

  #placeOf(event: number): string {
    return `line ${this.table.lines.buffer[event]}`;
  }

  /** A name that is a list, such as `["net" :start]`, becomes its words: "net start". */
  #nameFault(code: number): string {
    const values = this.#values;
    const words = values.lengthOf(code) > 0 ? values.itemsOf(code) : [code];
    return Array.from(words, (word) => values.text(word)).join(" ");
  }

  #nemesisEvent(record: HistoryRecord, event: number): NemesisEvent {
    const value = (code: number): Json => (code === ABSENT ? null : this.#values.value(code));
    const { f, phase, fault } = record;
    if (phase !== ABSENT && !["begin", "end", "run"].some((name) => name === value(phase))) {
      this.#reportInvalid(record, `"phase" is ${this.#quote(phase)} (expected begin, end or run)`);
    }

    return {
      index: event,
      time: this.#toNs(this.#time),
      f: f === ABSENT ? "nemesis" : this.#nameFault(f),
      phase: value(phase),
      fault: value(fault),
      value: value(record.value),
      error: value(record.error) === null ? undefined : this.#values.text(record.error),
    };
  }
}
