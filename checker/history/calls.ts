/**
 * Converts calls to events in the order of their times. A *call* is a record that describes a whole
 * operation, with its start and end times. A call without an end has an unknown outcome. In a
 * file without types, all other calls have succeeded.
 *
 * If times are equal, invocations come before completions. The operations then overlap, which can
 * hide a violation but never invents one.
 *
 * The exceptions are calls that *touch*: a call begins at the very time at which the previous call
 * of the same client, its *predecessor*, ended. If every client makes one call at a time, the
 * predecessor completes before the call is invoked.
 */

import { formatCount } from "../base/text.js";
import { answerOf } from "../model/signatures.js";
import { Ints } from "./growable.js";
import type { HistoryBuilder } from "./history-builder.js";
import { HistoryRecord, isType } from "./history-record.js";
import type { MicroOperations } from "./micro-operations.js";
import type { Problems } from "./problems.js";
import { ABSENT } from "./record-constants.js";
import { FALSE, INVOKE, NULL, OK_WORD, TRUE } from "./values.js";

/** The parts of the reader that receive the calls and their problems. */
interface CallSinks {
  readonly operations: HistoryBuilder;
  readonly micro: MicroOperations;
  readonly problems: Problems;
}

/** The number of fields that `take` stores for each call. The first field is the process. */
const WIDTH = 11;
/** Ranks order events that have the same time. Completions have this highest rank by default. */
const LAST_RANK = 0x7fffffff;

export class CallTable {
  /**
   * If several clients had calls that touch at the same time, the order of only one of them can be
   * kept. In that case, this holds the event numbers of a stricter order, which keeps the order of
   * all clients but also orders calls of different clients. Each operation has two entries: its
   * invocation and its completion.
   */
  strictOrder: Int32Array | null = null;
  /** Whether the calls state their outcomes. Null until the first call with an end. */
  hasTypes: boolean | null = null;
  /** Whether any call names its client. */
  hasClients = false;
  /** Whether the times order no two calls, and cannot be those of calls that really overlapped. */
  lacksOrder = false;
  /** Whether some client was split into copies, so that the order of its calls is lost. */
  hasSplitClients = false;
  readonly #input: CallSinks;
  /**
   * The fields of all calls, `WIDTH` numbers for each. Calls are numbered in the order of `take`.
   */
  readonly #fields = new Ints();
  /** The start time of each call. */
  readonly #startTimes: number[] = [];
  /** The end time of each call; infinity if the call did not end. */
  readonly #endTimes: number[] = [];

  constructor(input: CallSinks) {
    this.#input = input;
  }

  /** Validates a call, and stores it until `finish`. */
  take(record: HistoryRecord): void {
    const { start, end, line, process, type, f, key, value, result, node, error, final } = record;
    const { problems } = this.#input;

    if (!Number.isFinite(start)) {
      problems.add(line, "the time of the call is missing, or neither a number nor a date");
    } else if (end === Number.NEGATIVE_INFINITY) {
      problems.add(line, "the time of the return is neither a number nor a date");
    } else if (end < start) {
      problems.add(line, "the operation ends before it begins");
    }
    const problem = this.#findOutcomeProblem(record) ?? this.#findResultProblem(record);
    if (problem !== null) problems.add(line, problem);

    this.hasClients ||= process !== ABSENT && process !== NULL;
    const outcome = type === ABSENT ? OK_WORD : type;
    const row = [process, outcome, f, key, value, result, node, error, line, final, record.seek];
    for (const code of row) this.#fields.push(code);
    this.#startTimes.push(start);
    this.#endTimes.push(Number.isNaN(end) ? Number.POSITIVE_INFINITY : end);
  }

  #findOutcomeProblem({ type, error, end }: HistoryRecord): string | null {
    const { values } = this.#input.operations.table;
    if (type === INVOKE || (type !== ABSENT && !isType(type))) {
      return `"type" is ${values.text(type)} (expected ok, fail or info)`;
    }
    if (Number.isNaN(end)) return type === OK_WORD ? '"type" is ok, but "end" is missing' : null;

    if (type === ABSENT && error !== ABSENT && error !== NULL && values.text(error) !== "") {
      return `"error" is ${values.text(error)}, but "type" is missing (expected ok, fail or info)`;
    }
    this.hasTypes ??= type !== ABSENT;
    return this.hasTypes === (type !== ABSENT)
      ? null
      : '"type" is in some lines and missing in others';
  }

  /** A result that the operation cannot have may be an outcome, which only `type` can state. */
  #findResultProblem({ type, f, value, result }: HistoryRecord): string | null {
    const {
      keepResults,
      table: { values },
    } = this.#input.operations;
    const isAnswered =
      (type === ABSENT || type === OK_WORD) && result !== ABSENT && result !== value;
    if (!isAnswered || f === ABSENT || keepResults) return null;

    const name = values.text(f);
    const answer = answerOf(name);
    if (answer === "value" && value !== ABSENT && value !== NULL && values.isScalar(value)) {
      return `this ${name} has both a "value" and a "result" (expected only what it returned)`;
    }

    if (result === NULL || result === TRUE || result === OK_WORD) return null;
    if (answer !== "none" && (answer !== "condition" || result === FALSE)) return null;
    return `the result of ${name} is ${values.text(result)} (expected ${answer === "none" ? "none" : "true or false"})`;
  }

  /** Passes the events on to the builder. Returns notes on what was assumed. */
  finish(): string[] {
    const { operations, micro } = this.#input;
    const count = this.#startTimes.length;
    const start = this.#startTimes;
    const end = this.#endTimes;

    const order = Array.from({ length: count }, (_, call) => call).sort(
      (a, b) => start[a]! - start[b]! || end[a]! - end[b]! || a - b,
    );
    const { kept, all } = this.#findTouching(order);
    const { clients, notes } = this.#assignClients(order, kept);

    // The calls of a single client are in order even if all of them touch.
    if (this.#allOverlap() && kept.size < count - 1) {
      this.lacksOrder = this.#hasMadeUpTimes(all);
      if (!this.lacksOrder && all.size === 0) {
        notes.push("each operation overlaps all others, so their times rule out no order");
      }
    }

    // Emit the events. Remember which row the builder gives to each call.
    const record = new HistoryRecord();
    const rows = new Int32Array(count);
    this.#eachEvent(order, kept, (call, isReturn) => {
      this.#fill(record, call);
      record.process = clients[call]!;
      record.time = isReturn ? end[call]! : start[call]!;
      if (!isReturn) rows[call] = operations.table.count;
      if (!isReturn) record.type = INVOKE;
      else if (record.result !== ABSENT) record.value = record.result;
      micro.describe(record);
      operations.take(record);
    });

    // If the order of some touching calls was dropped, number the events again with all of them.
    if (all.size > kept.size) {
      const events = new Int32Array(2 * count);
      let event = 0;
      this.#eachEvent(order, all, (call, isReturn) => {
        events[2 * rows[call]! + Number(isReturn)] = event++;
      });
      this.strictOrder = events;
    }
    return notes;
  }

  /** Whether some call has ended, but none before another one began. */
  #allOverlap(): boolean {
    const lastStart = this.#startTimes.reduce((a, b) => Math.max(a, b), -Infinity);
    const firstEnd = this.#endTimes.reduce((a, b) => Math.min(a, b), Infinity);
    return Number.isFinite(firstEnd) && firstEnd >= lastStart;
  }

  /**
   * For calls that all overlap: whether that is due to their times instead of the test. Clients can
   * really make one call each at once. But such calls take time, and no client has a second one.
   * Where no clients are named, the sign is that all calls have the same times.
   */
  #hasMadeUpTimes(touching: ReadonlyMap<number, number>): boolean {
    const [start] = this.#startTimes;
    const ends = this.#endTimes.filter(Number.isFinite);
    const hasSameTimes =
      this.#startTimes.every((time) => time === start) && ends.every((time) => time === ends[0]);
    if (hasSameTimes && (ends[0] === start || !this.hasClients)) return true;

    // Calls touch only if every client makes one at a time.
    return this.hasSplitClients && touching.size === 0;
  }

  /**
   * Visits all events in the order of their times. `predecessors` maps calls to their predecessors.
   *
   * Events with the same time are visited in three groups: first the invocations of calls without a
   * predecessor, then each predecessor's completion followed by the invocation of its successor,
   * and last all other completions.
   */
  #eachEvent(
    order: readonly number[],
    predecessors: ReadonlyMap<number, number>,
    visit: (call: number, isReturn: boolean) => void,
  ): void {
    const start = this.#startTimes;
    const end = this.#endTimes;

    // By default, invocations have the rank 0 and completions the rank LAST. A predecessor instead
    // completes right after the invocations of rank 0. If it took no time, it must also complete
    // after its own invocation, whose rank may be higher.
    const startRank = new Int32Array(order.length);
    const endRank = new Int32Array(order.length).fill(LAST_RANK);
    for (const [call, before] of predecessors) {
      const tookNoTime = start[before] === end[before];
      endRank[before] = tookNoTime ? startRank[before]! + 1 : 1;
      startRank[call] = endRank[before] + 1;
    }

    const begins =
      predecessors.size === 0
        ? order
        : order.toSorted((a, b) => start[a]! - start[b]! || startRank[a]! - startRank[b]!);
    const returns = order
      .filter((call) => Number.isFinite(end[call]))
      .sort((a, b) => end[a]! - end[b]! || endRank[a]! - endRank[b]!);

    // Merge the two sorted lists.
    let ended = 0;
    for (const next of begins) {
      for (; ended < returns.length; ended++) {
        const call = returns[ended]!;
        const returnsLater = (end[call]! - start[next]! || endRank[call]! - startRank[next]!) > 0;
        if (returnsLater) break;
        visit(call, true);
      }
      visit(next, false);
    }
    while (ended < returns.length) visit(returns[ended++]!, true);
  }

  /** Copies the fields of a call into the record, in the order in which `take` stored them. */
  #fill(record: HistoryRecord, call: number): void {
    record.clear();
    const rows = this.#fields.buffer;
    let at = call * WIDTH;
    record.process = rows[at++]!;
    record.type = rows[at++]!;
    record.f = rows[at++]!;
    record.key = rows[at++]!;
    record.value = rows[at++]!;
    record.result = rows[at++]!;
    record.node = rows[at++]!;
    record.error = rows[at++]!;
    record.line = rows[at++]!;
    record.final = rows[at++]!;
    record.seek = rows[at]!;
  }

  /**
   * Maps the calls that touch to their predecessors. `all` has every such call. `kept` has the
   * calls of only one client for each time, because ordering the calls of two clients at one time
   * would also order these clients against each other.
   *
   * Both maps are empty if any client had several calls open at once.
   */
  #findTouching(order: readonly number[]): {
    readonly [which in "all" | "kept"]: ReadonlyMap<number, number>;
  } {
    const start = this.#startTimes;
    const end = this.#endTimes;
    const all = new Map<number, number>();
    const kept = new Map<number, number>();
    const latestOfClient = new Map<number, number>();
    // The latest time at which calls touched, and the client whose order is kept at that time.
    let touchTime = Number.NaN;
    let keptClient = ABSENT;

    for (const call of order) {
      const process = this.#fields.buffer[call * WIDTH]!;
      const before = latestOfClient.get(process);
      latestOfClient.set(process, call);
      const isUnnamed = process === ABSENT || process === NULL;
      if (isUnnamed || before === undefined || !Number.isFinite(end[before])) continue;

      if (end[before]! > start[call]!) return { all: new Map(), kept: new Map() };
      if (end[before] !== start[call]) continue;

      all.set(call, before);
      if (start[call] !== touchTime) {
        touchTime = start[call]!;
        keptClient = process;
      }
      if (process === keptClient) kept.set(call, before);
    }
    return { all, kept };
  }

  /**
   * Assigns a client to each call. A process can have only one open operation, so a client with
   * overlapping calls is split into copies, such as "7" and "7 (2)". Each call goes to the first
   * copy that is free.
   */
  #assignClients(
    order: readonly number[],
    predecessors: ReadonlyMap<number, number>,
  ): { readonly clients: Int32Array; readonly notes: string[] } {
    const { values } = this.#input.operations.table;
    const clients = new Int32Array(this.#startTimes.length);
    /** For each client, the latest call of each of its copies. Copy 0 is the client itself. */
    const latestCalls = new Map<number, number[]>();
    let overlapping = 0;
    let overlapsAnswered = false;
    let unnamed = 0;

    for (const call of order) {
      const process = this.#fields.buffer[call * WIDTH]!;
      if (process === ABSENT || process === NULL) {
        unnamed++;
        clients[call] = call;
        continue;
      }

      const calls = latestCalls.get(process) ?? [];
      latestCalls.set(process, calls);
      const free = calls.findIndex(
        (other) =>
          this.#endTimes[other]! < this.#startTimes[call]! || predecessors.get(call) === other,
      );
      const copy = free === -1 ? calls.length : free;
      // A client may give up on a call without an end, and is then rightly a new one.
      overlapsAnswered ||= copy > 0 && Number.isFinite(this.#endTimes[calls[copy - 1]!]);
      calls[copy] = call;
      clients[call] = copy === 0 ? process : values.code(`${values.text(process)} (${copy + 1})`);
      if (copy > 0) overlapping++;
    }

    this.hasSplitClients = overlapsAnswered;
    const notes: string[] = [];
    if (unnamed > 0) {
      notes.push(`${unnamed} operations name no client; each counts as a separate client`);
    }
    if (overlapping > 0) {
      notes.push(
        `${formatCount(overlapping, "operation")} began before or just as the previous one of the same client ended; each counts as a separate client`,
      );
    }
    return { clients, notes };
  }
}
