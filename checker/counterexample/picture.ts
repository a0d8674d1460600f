/**
 * Draws a counterexample as intervals in plain text, for terminals.
 *
 *     client 0  |-write 7-|
 *     client 1             |-read -> 3-|
 *     event     0         1 2          3
 *
 * Columns show the order of events, not time, because only the order matters and short operations
 * would be invisible.
 */

import { isArray, isObject, type JsonObject } from "../base/json.js";
import type { Json } from "../history/event.js";
import type { Counterexample, ShownOperation } from "../linearizability/details.js";
import { markOthers } from "./counterexample.js";

interface Bar {
  readonly op: ShownOperation;
  readonly label: string;
}

/** The label of the bottom row, which shows event indexes. */
const SCALE_LABEL = "event";
/** The most characters of a value in a long and in a short label. */
const LONG_VALUE_MAX = 16;
const SHORT_VALUE_MAX = 8;
/** The offsets of a poll are what its proof is about, so no style shortens them further. */
const OFFSETS_LABEL_MAX = 50;

/** Label styles from long to short. The first one that fits is used. */
const STYLES: readonly ((op: ShownOperation, place: number) => string)[] = [
  (op) => labelOf(op.f === "read" ? "read ->" : op.f, op, LONG_VALUE_MAX),
  (op) => labelOf(op.f === "read" || op.f === "write" ? op.f[0]! : op.f, op, SHORT_VALUE_MAX),
  (_, place) => letterOf(place),
];

/**
 * Draws the operations of a counterexample as intervals, one row for each client.
 *
 * @param columns The longest allowed line. A drawing that is too wide even with the shortest labels
 *   is split into several parts.
 */
export function drawCounterexample({ operations }: Counterexample, columns = 80): string {
  return drawOperations(operations, columns);
}

export function drawOperations(operations: readonly ShownOperation[], columns: number): string {
  const lanes = assignRows(operations);
  const names = lanes.map(([first]) => nameRow(first!));
  const shortNames = lanes.map(([first]) => nameRow(first!, "c"));
  const widest = Math.max(SCALE_LABEL.length, ...names.map((name) => name.length)) + 2;

  // The gutter is the column of names. They are shortened if they would take half of the width.
  const isTight = widest * 2 > columns;
  const gutter = isTight
    ? Math.max(SCALE_LABEL.length, ...shortNames.map((name) => name.length)) + 1
    : widest;
  const nameAt = (row: number): string => (isTight ? shortNames : names)[row]!.padEnd(gutter);

  for (const [place, style] of STYLES.entries()) {
    const bars = operations.map((op, at) => ({ op, label: style(op, at) }));
    const layout = layOut(bars);
    const isLastStyle = place === STYLES.length - 1;
    const fits = gutter + layout.width <= columns;
    if (!fits && !isLastStyle) continue;

    // A drawing that is too wide is split into windows, which are printed one below the other.
    const rows = lanes.map((rowOperations) => rowOf(rowOperations, bars, layout));
    const room = fits ? layout.width : Math.max(1, columns - gutter);
    const windows: string[] = [];
    for (let from = 0; from < layout.width; from += room) {
      const drawn = rows.flatMap((row, at) => {
        const piece = row.slice(from, from + room);
        return piece.trim() === "" ? [] : [nameAt(at) + piece];
      });
      const scale = SCALE_LABEL.padEnd(gutter) + scaleOf(layout, from, from + room);
      windows.push([...drawn, scale].join("\n"));
    }

    const legend = isLastStyle ? bars.flatMap((bar) => explainLabel(bar, columns)) : [];
    const lines = [windows.join("\n\n"), ...legend].join("\n").split("\n");
    return lines.map((line) => clipLine(line.trimEnd(), columns)).join("\n");
  }
  return "";
}

/** Says whose operations a row has. `prefix` comes before the number of a client. */
export const nameRow = ({ process, isReadBack }: ShownOperation, prefix = "client "): string =>
  isReadBack ? "final check" : `${prefix}${process}`;

/** The lines of the legend that say which operation a letter stands for. */
function explainLabel({ op, label }: Bar, columns: number): readonly string[] {
  const name = `  ${label}: ${STYLES[0]!(op, 0)},`;
  const event = `event ${op.invoked}`;
  const fitsOneLine = name.length + 1 + event.length <= columns;
  return fitsOneLine ? [`${name} ${event}`] : [name, `     ${event}`];
}

/**
 * Groups the operations into rows, one for each client. The bar of an operation with an unknown
 * outcome has no end, so the client's next operation begins another row.
 */
export function assignRows(
  operations: readonly ShownOperation[],
): readonly (readonly ShownOperation[])[] {
  const rows: ShownOperation[][] = [];
  for (const op of operations) {
    const row = rows.find(
      (rowOperations) =>
        rowOperations[0]!.process === op.process && endOf(rowOperations.at(-1)!) !== null,
    );
    if (row === undefined) rows.push([op]);
    else row.push(op);
  }
  return rows;
}

const clipLine = (line: string, columns: number): string =>
  line.length <= columns ? line : `${line.slice(0, Math.max(0, columns - 2))}..`.slice(0, columns);

interface Layout {
  /** The column of each event, by its index. */
  readonly columnOf: ReadonlyMap<number, number>;
  readonly width: number;
}

/** The columns from the start of a bar to its end mark, besides the label: "|-" and "-". */
const CLOSED_BAR_MARGIN = 3;
/** The columns that a bar without an end takes besides its label: "|-" and "-->". */
const OPEN_BAR_MARGIN = 5;

/** Assigns columns to events, so that the labels of all intervals fit. */
function layOut(bars: readonly Bar[]): Layout {
  const columnOf = new Map<number, number>();
  const events = bars.flatMap(({ op }) =>
    endOf(op) === null ? [op.invoked] : [op.invoked, endOf(op) ?? 0],
  );

  let column = -1;
  for (const event of [...new Set(events)].sort((a, b) => a - b)) {
    column++;
    for (const { op, label } of bars) {
      if (endOf(op) === event) {
        column = Math.max(
          column,
          (columnOf.get(op.invoked) ?? 0) + label.length + CLOSED_BAR_MARGIN,
        );
      }
    }
    columnOf.set(event, column);
  }

  let width = column + 1;
  // Operations that never completed extend to the right: "|-write 7-->".
  for (const { op, label } of bars) {
    if (endOf(op) === null) {
      width = Math.max(width, (columnOf.get(op.invoked) ?? 0) + label.length + OPEN_BAR_MARGIN);
    }
  }
  return { columnOf, width };
}

/**
 * Event at which the bar of an operation ends; null if its outcome is unknown, because it may take
 * effect later.
 */
const endOf = (op: ShownOperation): number | null => (op.type === "info" ? null : op.completed);

/** Draws the bars of one row, each with its label in the middle. */
function rowOf(
  rowOperations: readonly ShownOperation[],
  bars: readonly Bar[],
  { columnOf, width }: Layout,
): string {
  let row = "";
  for (const { op, label } of bars) {
    if (!rowOperations.includes(op)) continue;
    const end = endOf(op);
    const from = columnOf.get(op.invoked) ?? 0;
    const inside = (end === null ? width - 2 : (columnOf.get(end) ?? 0)) - from - 1;
    const before = Math.max(0, Math.floor((inside - label.length) / 2));
    const text = `${"-".repeat(before)}${label}`.padEnd(inside, "-");
    const endMark = op.type === "fail" ? "!" : "|";
    row = `${row.padEnd(from)}|${text}${end === null ? "->" : endMark}`;
  }
  return row;
}

/** Event indexes below their columns, as far as there is space. */
function scaleOf({ columnOf }: Layout, from: number, to: number): string {
  let scale = "";
  for (const [event, column] of columnOf) {
    if (column < from || column >= to) continue;
    // Moves a number to the left if it would exceed the width.
    const at = Math.max(0, Math.min(column, to - `${event}`.length) - from);
    // Numbers must be separated by a space.
    if (scale !== "" && scale.length >= at) continue;
    scale = `${scale.padEnd(at)}${event}`;
  }
  return scale;
}

const LETTERS = "abcdefghijklmnopqrstuvwxyz";

/** The shortest label of the operation at an index: a, b, ..., z, a1, b1, ... */
const letterOf = (place: number): string => {
  const round = Math.floor(place / LETTERS.length);
  return LETTERS[place % LETTERS.length]! + (round === 0 ? "" : `${round}`);
};

/** For each operation that runs on someone's behalf, the field of its argument that says whose. */
const ACTORS = new Map([
  ["watch", "subscriber"],
  ["acquire", "owner"],
  ["check-lock", "owner"],
  ["renew", "owner"],
  ["release", "owner"],
  ["take", "owner"],
  ["complete", "owner"],
]);

/**
 * Labels an operation whose argument says on whose behalf it runs, such as `watch: subscriber 2`.
 * Returns null for other operations.
 */
export function labelByActor(f: string, value: Json): string | null {
  const actor = ACTORS.get(f);
  const id = actor !== undefined && isObject(value) ? value[actor] : null;
  return typeof id === "number" ? `${f}: ${actor} ${id}` : null;
}

/** Whether a value is a list of steps on logs with the answer of a poll, `["poll", {log: messages}]`. */
export const hasPolled = (value: Json): boolean => listPolls(value).length > 0;

const listPolls = (value: Json): readonly JsonObject[] =>
  (isArray(value) ? value : []).flatMap((step) => {
    const [name, logs = null] = isArray(step) ? step : [];
    return name === "poll" && isObject(logs) ? [logs] : [];
  });

/**
 * Labels an operation that has polled logs by the offsets that it got, such as
 * `poll log 1 at 0..2,5`. Returns null for other operations.
 */
export function labelByOffsets(f: string, value: Json): string | null {
  if (!hasPolled(value)) return null;

  const logs = listPolls(value)
    .flatMap((poll) => Object.entries(poll))
    .flatMap(([log, messages]) =>
      isArray(messages) && messages.length > 0 ? `log ${log} at ${formatOffsets(messages)}` : [],
    );
  const name = f === "poll" ? f : `${f} polls`;
  return `${name} ${logs.length === 0 ? "nothing" : logs.join(", ")}`;
}

/** The offsets of messages `[offset, value]` in their order. Consecutive ones become a range. */
function formatOffsets(messages: readonly Json[]): string {
  const ranges: { readonly first: Json; last: Json }[] = [];
  for (const message of messages) {
    const offset = isArray(message) ? (message[0] ?? null) : null;
    const range = ranges.at(-1);
    if (typeof range?.last === "number" && offset === range.last + 1) range.last = offset;
    else ranges.push({ first: offset, last: offset });
  }
  return ranges
    .map(({ first, last }) => (first === last ? [first] : [first, last]))
    .map((ends) => ends.map((end) => JSON.stringify(end)).join(".."))
    .join(",");
}

/** The labels of operations for which null is a value, and is shown as nil. */
const SHOWS_NIL = /^(?:read ->|r|get|put|cas|dequeue|pop|poll|peek)$/;

/** The name of an operation with its value, if it has one. */
function labelOf(name: string, op: ShownOperation, max: number): string {
  const { f, type, value } = op;
  if (f === "read" && type !== "ok") return `${name} ?`;
  if (f === "write" && value === null) return "delete";
  const actor = labelByActor(name, value);
  if (actor !== null) return actor;
  const offsets = labelByOffsets(name, value);
  if (offsets !== null) return clipLine(escapeWide(offsets), OFFSETS_LABEL_MAX);
  const isBare = value === null && !SHOWS_NIL.test(name);
  return isBare
    ? escapeWide(name)
    : `${escapeWide(name)} ${markOthers(formatClipped(value, max), op)}`;
}

function formatClipped(value: Json, max: number): string {
  const text = value === null ? "nil" : escapeWide(JSON.stringify(value));
  return text.length <= max ? text : `${text.slice(0, max - 2)}..`;
}

/** Escapes characters that do not take exactly one column. */
const escapeWide = (text: string): string =>
  text.replace(
    /[^\u0020-\u007e\u00a1-\u024f]/g,
    (letter) => `\\u${letter.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
