/** Writes the events of a history as JSON lines, or as EDN for Jepsen's checkers. */

import { isArray } from "../base/json.js";
import { addTo } from "../base/lists.js";
import { canonical } from "./canonical.js";
import type { FaultEvent, HistoryEvent, Json, RunEvent } from "./event.js";
import { isOpEvent } from "./event.js";
import type { History } from "./operation.js";
import { columnsOf, NEVER } from "./operation-columns.js";
import { lineOf } from "./write.js";

export const OUTPUT_FORMATS = ["jsonl", "edn"] as const;
export type OutputFormat = (typeof OUTPUT_FORMATS)[number];

const PIECE_CHARACTERS = 1 << 16;

/** Yields the file in pieces. */
export function* writeHistory(history: History, format: OutputFormat): Generator<string, void> {
  let piece = "";
  for (const event of eventsOf(history)) {
    piece += `${format === "edn" ? ednLineOf(event) : lineOf(event)}\n`;
    if (piece.length < PIECE_CHARACTERS) continue;
    yield piece;
    piece = "";
  }
  yield piece;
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
        ...(columns.seeks?.has(event) === true ? { "seek-to-beginning?": true } : {}),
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
