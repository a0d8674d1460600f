/** Writes histories in the formats of other tools, and lists what a format cannot represent. */

import { canonical } from "./canonical.js";
import { withCounts } from "./doubts.js";
import type { FaultEvent, RunEvent, HistoryEvent, Json } from "./event.js";
import { isOpEvent } from "./event.js";
import type { History } from "./operation.js";
import { columnsOf, NEVER } from "./operation-columns.js";
import { lineOf } from "./write.js";
import { isArray } from "../base/json.js";
import { formatCount } from "../base/text.js";
import { addTo } from "../base/lists.js";

/** Events are invocations and completions. Calls are whole operations with both times. */
export const OUTPUT_FORMATS = {
  jsonl: "events, one JSON object per line",
  json: "events in one JSON array",
  edn: "events, one EDN map per line",
  calls: "whole operations, one JSON object per line",
  csv: "whole operations as CSV",
} as const;
export type OutputFormat = keyof typeof OUTPUT_FORMATS;

/**
 * Lists what `writeHistory` would leave out. The formats with events can represent every history,
 * but the formats with whole operations cannot.
 */
export function lossesOf(history: History, format: OutputFormat): readonly string[] {
  if (format !== "calls" && format !== "csv") return [];

  const { count, invoked, completed, siblings, finalReads } = columnsOf(history);
  const faults = history.faults.filter(({ phase }) => phase === "begin").length;
  // An operation without an invocation has the same event as its invocation and its completion.
  const timeless = invoked.reduce((sum, event, row) => sum + (event === completed[row] ? 1 : 0), 0);

  const losses: string[] = [];
  if (faults > 0) losses.push(formatCount(faults, "fault"));
  if (siblings.size > 0) {
    losses.push(`the siblings that ${formatCount(siblings.size, "read")} returned`);
  }
  if (finalReads.size > 0) {
    losses.push(`the marks of ${formatCount(finalReads.size, "final read")}`);
  }
  if (timeless > 0) losses.push(`the unknown start times of ${timeless} of ${count} operations`);
  return losses;
}

const PIECE_CHARACTERS = 1 << 16;

/** Yields the file in pieces. */
export function* writeHistory(history: History, format: OutputFormat): Generator<string, void> {
  let piece = "";
  for (const line of linesOf(history, format)) {
    piece += `${line}\n`;
    if (piece.length < PIECE_CHARACTERS) continue;
    yield piece;
    piece = "";
  }
  yield piece;
}

function* linesOf(history: History, format: OutputFormat): Generator<string, void> {
  if (format === "calls") {
    for (const call of callsOf(history)) yield JSON.stringify(call);
  } else if (format === "csv") {
    yield CALL_COLUMNS.join(",");
    for (const call of callsOf(history)) {
      yield CALL_COLUMNS.map((column) => cellOf(call[column])).join(",");
    }
  } else if (format === "json") {
    let isEmpty = true;
    for (const event of eventsOf(history)) {
      yield `${isEmpty ? "[" : ","}${lineOf(event)}`;
      isEmpty = false;
    }
    yield isEmpty ? "[]" : "]";
  } else {
    for (const event of eventsOf(history)) {
      yield format === "edn" ? ednLineOf(event) : lineOf(event);
    }
  }
}

/** All events in order, numbered from 0. */
function* eventsOf(history: History): Generator<HistoryEvent, void> {
  const faults = new Map<number, (FaultEvent | RunEvent)[]>();
  for (const fault of [...history.faults, ...(history.run ?? [])]) {
    addTo(faults, fault.index, fault);
  }

  const columns = columnsOf(history);
  let index = 0;
  for (const [event, moment] of momentsOf(history).entries()) {
    for (const fault of faults.get(event) ?? []) yield { ...fault, index: index++ };
    if (moment === NO_OPERATION) continue;

    const op = columns.operation(rowOf(moment));
    const { process, f, key, node } = op;
    const common = { index: index++, process, f, key, ...(node === null ? {} : { node }) };
    if (isInvocation(moment)) {
      yield {
        ...common,
        type: "invoke",
        time: op.invokedTime,
        value: op.value,
        ...(columns.finalReads.has(event) ? { final: true } : {}),
      };
    } else {
      const { type, completedTime, result: value, error, siblings, redirectedTo } = op;
      const more = {
        ...(redirectedTo === undefined ? {} : { redirectedTo }),
        ...(error === null ? {} : { error }),
        ...(siblings === null ? {} : { siblings }),
      };
      yield { ...common, type, time: completedTime ?? 0, value, ...more };
    }
  }
}

/** The moment of an event that does not belong to an operation, such as a fault. */
const NO_OPERATION = 0;

/**
 * Returns the *moment* of each event, which says what the event is: 2 * row + 1 for the invocation
 * of the operation in that row, 2 * row + 2 for its completion, or `NO_OPERATION`. An operation
 * without an invocation has only a completion.
 */
function momentsOf(history: History): Int32Array {
  const { count, invoked, completed } = columnsOf(history);
  const moments = new Int32Array(history.events);
  for (let row = 0; row < count; row++) {
    moments[invoked[row]!] = 2 * row + 1;
    if (completed[row] !== NEVER) moments[completed[row]!] = 2 * row + 2;
  }
  return moments;
}

const rowOf = (moment: number): number => (moment - 1) >> 1;
const isInvocation = (moment: number): boolean => (moment & 1) === 1;

const CALL_COLUMNS = [
  "client",
  "f",
  "key",
  "value",
  "type",
  "result",
  "start",
  "end",
  "node",
  "error",
] as const;
type Call = { readonly [column in (typeof CALL_COLUMNS)[number]]: Json };

/**
 * Yields the calls in the order of their invocations. Times are adjusted by nanoseconds if they do
 * not reflect the order of events.
 */
function* callsOf(history: History): Generator<Call, void> {
  const columns = columnsOf(history);
  const { count, completed, invokedTime, completedTime } = columns;

  const start = new Float64Array(count);
  const end = new Float64Array(count);
  let latest = Number.NEGATIVE_INFINITY;
  for (const moment of momentsOf(history)) {
    if (moment === NO_OPERATION) continue;
    const row = rowOf(moment);
    const time = isInvocation(moment) ? invokedTime[row]! : completedTime[row]!;
    latest = Math.max(time, latest + 1);
    if (isInvocation(moment)) start[row] = latest;
    else end[row] = latest;
  }

  // If the updates of a counter merely repeat their arguments as results, the results are left out.
  // In a field for results, they could be mistaken for the count.
  const hasEchoes = withCounts(history) !== history;
  for (let row = 0; row < count; row++) {
    const { process, f, key, value, type, result: answer, node, error } = columns.operation(row);
    const result = hasEchoes && f !== "read" && answer === value ? null : answer;
    const until = completed[row] === NEVER ? null : end[row]!;
    yield {
      client: process,
      f,
      key,
      value,
      type,
      result,
      start: start[row]!,
      end: until,
      node,
      error,
    };
  }
}

/** Formats a cell of CSV. Strings that would be read as another type are written as JSON. */
function cellOf(value: Json): string {
  if (value === null) return "";

  const isPlain =
    typeof value === "string" &&
    /^[A-Za-z_](?:[\w .:/-]*[\w.:/-])?$/.test(value) &&
    !WORDS.has(value);
  const text = isPlain ? value : JSON.stringify(value);
  return /[",]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}

/** Words that the reader of CSV would not take for strings. */
const WORDS: ReadonlySet<string> = new Set([
  "nil",
  "null",
  "none",
  "None",
  "NULL",
  "true",
  "false",
]);

function ednLineOf(event: HistoryEvent): string {
  const { index, time, process, type, f, value, ...rest } = event;
  const ednProcess = isOpEvent(event) ? process : ":nemesis";
  const ednValue =
    f === "txn" && isArray(value) ? `[${value.map(microOperation).join(" ")}]` : ednOf(value);
  const members = [
    `:index ${index}, :time ${time}, :process ${ednProcess}, :type :${type}, :f ${keyword(f)}`,
    `:value ${ednValue}`,
  ];

  const others = "isUninterpreted" in rest ? [] : Object.entries(rest);
  for (const [name, member] of others) {
    if (member !== null) members.push(`:${name === "final" ? "final?" : name} ${ednOf(member)}`);
  }
  return `{${members.join(", ")}}`;
}

/** Formats a step of a transaction, such as `[:append "x" 1]`. */
function microOperation(value: Json): string {
  if (!isArray(value) || typeof value[0] !== "string") return ednOf(value);
  return `[${[keyword(value[0]), ...value.slice(1).map(ednOf)].join(" ")}]`;
}

const keyword = (name: string): string =>
  /^[A-Za-z][\w-]*$/.test(name) ? `:${name}` : JSON.stringify(name);

/**
 * Maps have the keys that Jepsen's checkers expect: `{0 10, 1 15}` for accounts, `{:from 0, :to 1}`
 * for transfers.
 */
function ednOf(value: Json): string {
  if (value === null) return "nil";
  if (typeof value !== "object") return canonical(value);
  if (isArray(value)) return `[${value.map(ednOf).join(" ")}]`;

  const members = Object.entries(value).map(([name, member]) => {
    const isInteger = /^(?:0|[1-9]\d{0,14})$/.test(name);
    return `${isInteger ? name : keyword(name)} ${ednOf(member)}`;
  });
  return `{${members.join(", ")}}`;
}
