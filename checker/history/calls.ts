/**
 * Converts whole operations, with the times of call and return, to events in the order of these times.
 *
 * If times are equal, invocations come before completions. The operations then overlap, which can hide a violation but
 * never invents one. Only a client that makes one call at a time keeps its own order. Without an end, the outcome is unknown.
 */

import { Floats, Ints } from "./growable.js";
import type { Input } from "./input.js";
import { typeNamed } from "./outcome.js";
import { ABSENT, fieldNamed, HistoryRecord } from "./record.js";
import { FAIL_WORD, FALSE, INFO_WORD, INVOKE, NULL, OK_WORD, TRUE } from "./values.js";
import { isArray } from "../base/json.js";
import { formatCount } from "../base/text.js";

/** Numbers in the row of a call: the codes of its fields from the process to the error, and its line. */
const WIDTH = 9;

export class CallTable {
  readonly #input: Input;
  readonly #rows = new Ints();
  readonly #start = new Floats();
  readonly #end = new Floats();

  /** If calls have no type, those that returned count as successful, unless they have an error. */
  #hasType: boolean | null = null;

  constructor(input: Input) {
    this.#input = input;
  }

  take(record: HistoryRecord): void {
    const { start, end, line, type } = record;
    const { problems } = this.#input;
    if (Number.isNaN(start)) problems.add(line, "the time of the call is missing or not a number");
    this.#hasType ??= type !== ABSENT;
    if (this.#hasType !== (type !== ABSENT)) {
      problems.add(
        line,
        `"type" is ${this.#hasType ? "missing, although the lines before have one" : "there, although the lines before have none"}`,
      );
    }
    if (end < start) problems.add(line, "the operation ends before it begins");
    if (type !== ABSENT && this.#outcomeOf(type) === null) {
      problems.add(
        line,
        `"type" is ${JSON.stringify(this.#input.operations.table.values.value(type))} (expected ok, fail or info)`,
      );
    }
    if (record.f === ABSENT && record.value !== ABSENT) this.#takeApart(record);
    if (record.type === ABSENT) this.#deriveType(record);
    const { process, f, key, value, result, node, error } = record;
    for (const code of [process, record.type, f, key, value, result, node, error, line]) this.#rows.push(code);
    this.#start.push(start);
    this.#end.push(end);
  }

  /** Porcupine's operations contain the operation in their input: `{"Op": "put", "Key": "x", "Value": 1}`. */
  #takeApart(record: HistoryRecord): void {
    const { values } = this.#input.operations.table;
    const input = values.value(record.value);
    if (input === null || typeof input !== "object" || isArray(input)) return;
    record.value = NULL;
    for (const [name, member] of Object.entries(input)) {
      const field = fieldNamed(name, {});
      if (field === "f" || field === "key" || field === "value") record[field] = values.code(member);
      else if (field === "type" && record.f === ABSENT) record.f = values.code(member);
    }
    const output = record.result === ABSENT ? null : values.value(record.result);
    if (output === null || typeof output !== "object" || isArray(output)) return;
    record.result = NULL;
    for (const [name, member] of Object.entries(output)) {
      const field = fieldNamed(name, {});
      if (field === "value") record.result = values.code(member);
      else if (field === "type" || field === "error") record[field] = values.code(member);
    }
  }

  /** Without a type, the result may be a word such as "timeout", or there may be an error. */
  #deriveType(record: HistoryRecord): void {
    const { values } = this.#input.operations.table;
    const { result, error } = record;
    const outcome = result === ABSENT ? null : typeNamed(values, result);
    if (outcome !== null && outcome !== INVOKE) {
      [record.type, record.result] = [outcome, ABSENT];
      // Then null does not say what a read returned.
      if (record.value === NULL) record.value = ABSENT;
    } else if (error !== ABSENT && error !== NULL && error !== FALSE && values.value(error) !== "")
      record.type = INFO_WORD;
  }

  /** Passes the events on. Returns what was assumed. */
  finish(): string[] {
    const { operations } = this.#input;
    const count = this.#start.length;
    const [start, end] = [this.#start.buffer, this.#end.buffer];
    const order = Array.from({ length: count }, (_, call) => call).sort((a, b) => start[a]! - start[b]! || a - b);
    const previous = this.#findTouching(order);
    const { clients, notes } = this.#clients(order, previous);
    // Such a pair of events comes after the other invocations at that time, and before the other completions.
    const followed = new Set(previous.values());
    if (previous.size > 0)
      order.sort((a, b) => start[a]! - start[b]! || Number(previous.has(a)) - Number(previous.has(b)));
    const returns = order
      .filter((call) => !Number.isNaN(end[call]!))
      .sort((a, b) => end[a]! - end[b]! || Number(followed.has(b)) - Number(followed.has(a)));
    const precedes = (call: number, next: number): boolean => end[call]! < start[next]! || previous.get(next) === call;
    const record = new HistoryRecord();
    for (let begun = 0, ended = 0; begun < count || ended < returns.length; ) {
      const isReturn = begun === count || (ended < returns.length && precedes(returns[ended]!, order[begun]!));
      const call = isReturn ? returns[ended++]! : order[begun++]!;
      this.#fill(record, call);
      record.process = clients[call]!;
      record.time = isReturn ? end[call]! : start[call]!;
      const outcome = record.type === ABSENT ? OK_WORD : this.#outcomeOf(record.type)!;
      record.type = isReturn ? outcome : INVOKE;
      if (isReturn && record.result !== ABSENT) record.value = record.result;
      this.#input.micro.describe(record);
      operations.take(record);
    }
    return notes;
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
    record.line = rows[at]!;
  }

  /** Words that other tools use for the outcome of a call. */
  #outcomeOf(code: number): number | null {
    if (code === TRUE) return OK_WORD;
    if (code === FALSE) return FAIL_WORD;
    if (code === NULL) return INFO_WORD;
    const type = typeNamed(this.#input.operations.table.values, code);
    return type === INVOKE ? null : type;
  }

  /**
   * Calls that began just as the previous one of their client ended, with that one. Empty if any client had several open
   * calls. At most one for each time: ordering two such pairs would also order calls of different clients.
   */
  #findTouching(order: readonly number[]): ReadonlyMap<number, number> {
    const [start, end] = [this.#start.buffer, this.#end.buffer];
    const touching = new Map<number, number>();
    const latest = new Map<number, number>();
    let time = Number.NaN;
    for (const call of order) {
      const process = this.#rows.buffer[call * WIDTH]!;
      const before = latest.get(process);
      latest.set(process, call);
      if (process === ABSENT || process === NULL || before === undefined) continue;
      if (end[before]! > start[call]!) return new Map();
      if (end[before] !== start[call] || start[before] === start[call] || start[call] === time) continue;
      touching.set(call, before);
      time = start[call]!;
    }
    return touching;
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
    let [overlapping, unnamed] = [0, 0];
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
        (other) => this.#end.buffer[other]! < this.#start.buffer[call]! || previous.get(call) === other,
      );
      const double = free === -1 ? calls.length : free;
      calls[double] = call;
      clients[call] = double === 0 ? process : values.code(`${values.text(process)} (${double + 1})`);
      if (double > 0) overlapping++;
    }
    const notes: string[] = [];
    if (unnamed > 0) notes.push(`${unnamed} operations name no client; each counts as a separate client`);
    if (overlapping > 0) {
      notes.push(
        `${formatCount(overlapping, "operation")} began before or just as the previous one of the same client ended; each counts as a separate client`,
      );
    }
    return { clients, notes };
  }
}
