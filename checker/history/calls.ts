/**
 * Converts whole operations, with the times of call and return, to events in the order of these
 * times.
 *
 * If times are equal, invocations come before completions. The operations then overlap, which can
 * hide a violation but never invents one. Only a client that makes one call at a time keeps its own
 * order. Without an end, the outcome is unknown.
 */

import { Ints } from "./growable.js";
import type { HistoryBuilder } from "./history-builder.js";
import { HistoryRecord } from "./history-record.js";
import type { MicroOperations } from "./micro-operations.js";
import type { Problems } from "./problems.js";
import { ABSENT } from "./record-constants.js";
import { INVOKE, NULL } from "./values.js";
import { formatCount } from "../base/text.js";

/** The parts of the reader that receive the calls and their problems. */
interface CallSinks {
  readonly operations: HistoryBuilder;
  readonly micro: MicroOperations;
  readonly problems: Problems;
}

/** Numbers in the row of a call, see `take`. */
const WIDTH = 11;
/** The rank of the completions that come last among the events of one time. */
const LAST = 0x7fffffff;

export class CallTable {
  /**
   * If several clients had calls that touch at the same time, the order of only one of them can be
   * kept. In that case, this holds the event numbers of a stricter order, which keeps the order of
   * all clients but also orders calls of different clients. Each operation has two entries: its
   * invocation and its completion.
   */
  strictOrder: Int32Array | null = null;
  readonly #input: CallSinks;
  readonly #rows = new Ints();
  readonly #start: number[] = [];
  /** Infinity if the call did not end. */
  readonly #end: number[] = [];

  constructor(input: CallSinks) {
    this.#input = input;
  }

  take(record: HistoryRecord): void {
    const { start, end, line, process, type, f, key, value, result, node, error, unused } = record;
    const { problems } = this.#input;

    if (!Number.isFinite(start)) {
      problems.add(line, "the time of the call is missing, or neither a number nor a date");
    } else if (end === Number.NEGATIVE_INFINITY) {
      problems.add(line, "the time of the return is neither a number nor a date");
    } else if (end < start) {
      problems.add(line, "the operation ends before it begins");
    }
    if (type === INVOKE) problems.add(line, 'the type is "invoke" (expected ok, fail or info)');

    const isGuess = Number(record.isGuess);
    const row = [process, type, f, key, value, result, node, error, line, unused, isGuess];
    for (const code of row) this.#rows.push(code);
    this.#start.push(start);
    this.#end.push(Number.isNaN(end) ? Number.POSITIVE_INFINITY : end);
  }

  /** Passes the events on to the builder. Returns notes on what was assumed. */
  finish(): string[] {
    const { operations, micro } = this.#input;
    const count = this.#start.length;
    const start = this.#start;
    const end = this.#end;

    const order = Array.from({ length: count }, (_, call) => call).sort(
      (a, b) => start[a]! - start[b]! || end[a]! - end[b]! || a - b,
    );
    const { kept, all } = this.#findTouching(order);
    const { clients, notes } = this.#clients(order, kept);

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

  /**
   * Visits all events by time. At one time, the calls in `previous` begin after those that they
   * follow have ended. That is after the other invocations, and before the other completions.
   */
  #eachEvent(
    order: readonly number[],
    previous: ReadonlyMap<number, number>,
    visit: (call: number, isReturn: boolean) => void,
  ): void {
    const start = this.#start;
    const end = this.#end;

    // Ranks order the events that have the same time.
    const startRank = new Int32Array(order.length);
    const endRank = new Int32Array(order.length).fill(LAST);
    for (const [call, before] of previous) {
      endRank[before] = start[before] === end[before] ? startRank[before]! + 1 : 1;
      startRank[call] = endRank[before] + 1;
    }

    const begins =
      previous.size === 0
        ? order
        : order.toSorted((a, b) => start[a]! - start[b]! || startRank[a]! - startRank[b]!);
    const returns = order
      .filter((call) => Number.isFinite(end[call]))
      .sort((a, b) => end[a]! - end[b]! || endRank[a]! - endRank[b]!);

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

  #fill(record: HistoryRecord, call: number): void {
    record.clear();
    const rows = this.#rows.buffer;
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
    record.unused = rows[at++]!;
    record.isGuess = rows[at] === 1;
  }

  /**
   * Maps each call that began just as the previous one of its client ended to that previous call.
   * The maps are empty if any client had several open calls. `kept` has the calls of only one
   * client for each time, because ordering those of two would also order different clients.
   */
  #findTouching(order: readonly number[]): {
    readonly [which in "all" | "kept"]: ReadonlyMap<number, number>;
  } {
    const start = this.#start;
    const end = this.#end;
    const all = new Map<number, number>();
    const kept = new Map<number, number>();
    const latest = new Map<number, number>();
    let time = Number.NaN;
    let client = ABSENT;

    for (const call of order) {
      const process = this.#rows.buffer[call * WIDTH]!;
      const before = latest.get(process);
      latest.set(process, call);
      const isUnnamed = process === ABSENT || process === NULL;
      if (isUnnamed || before === undefined || !Number.isFinite(end[before])) continue;

      if (end[before]! > start[call]!) return { all: new Map(), kept: new Map() };
      if (end[before] !== start[call]) continue;

      all.set(call, before);
      if (start[call] !== time) {
        time = start[call]!;
        client = process;
      }
      if (process === client) kept.set(call, before);
    }
    return { all, kept };
  }

  /** The client of each call. A client with several open calls becomes several clients. */
  #clients(
    order: readonly number[],
    previous: ReadonlyMap<number, number>,
  ): { readonly clients: Int32Array; readonly notes: string[] } {
    const { values } = this.#input.operations.table;
    const clients = new Int32Array(this.#start.length);
    /** For each client, the latest calls of it and of its copies. */
    const busy = new Map<number, number[]>();
    let overlapping = 0;
    let unnamed = 0;

    for (const call of order) {
      const process = this.#rows.buffer[call * WIDTH]!;
      if (process === ABSENT || process === NULL) {
        unnamed++;
        clients[call] = call;
        continue;
      }

      const calls = busy.get(process) ?? [];
      busy.set(process, calls);
      const free = calls.findIndex(
        (other) => this.#end[other]! < this.#start[call]! || previous.get(call) === other,
      );
      const copy = free === -1 ? calls.length : free;
      calls[copy] = call;
      clients[call] = copy === 0 ? process : values.code(`${values.text(process)} (${copy + 1})`);
      if (copy > 0) overlapping++;
    }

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
