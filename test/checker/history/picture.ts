/**
 * Parses histories that are drawn as intervals, as in papers.
 *
 *     0: |-------w1-------|
 *     1:   |-r1-|    |-r_-|
 *     2:          |--c1,2--?
 *
 * One row per process. `w1` writes 1, `r1` reads 1, `c1,2` is a cas from 1 to 2; `_` is null, words
 * are strings. A key comes first, with a dot: `x.w1`. An interval ends with `|` (ok), `?` (info),
 * `!` (fail), or not at all if the history ends before it. Each column is a millisecond. In the
 * same column, invocations come before completions, so touching intervals overlap.
 */

import type { EventType, Json, OpEvent } from "../../../checker/history/event.js";
import type { History } from "../../../checker/history/operation.js";
import { pairEvents } from "../../../checker/history/pair.js";

const INTERVAL = /\|-*([^\s|?!-]+)-*([|?!]?)/g;
const ENDS: { readonly [mark: string]: EventType } = { "|": "ok", "?": "info", "!": "fail" };
const NS_PER_COLUMN = 1_000_000;

/** Throws if a row is invalid, because pictures are written by hand. */
export function historyOfPicture(picture: string): History {
  return pairEvents(eventsOfPicture(picture));
}

export function eventsOfPicture(picture: string): OpEvent[] {
  const events: { readonly column: number; readonly event: Omit<OpEvent, "index"> }[] = [];
  for (const row of picture.split("\n").filter((line) => line.trim() !== "")) {
    const [, label = "", bars = ""] = /^(\s*\d+\s*:)(.*)$/.exec(row) ?? [];
    if (label === "") throw new Error(`no process number before ${JSON.stringify(row)}`);
    for (const found of bars.matchAll(INTERVAL)) {
      const [text, name = "", mark = ""] = found;
      const op = { process: Number.parseInt(label, 10), ...operationOf(name) };
      const from = found.index;
      const { argument, result, ...rest } = op;
      const time = from * NS_PER_COLUMN;
      events.push({ column: from, event: { ...rest, type: "invoke", value: argument, time } });
      const type = ENDS[mark];
      if (type === undefined) continue;
      const to = from + text.length - 1;
      const value = type === "ok" ? result : argument;
      events.push({ column: to, event: { ...rest, type, value, time: to * NS_PER_COLUMN } });
    }
  }
  events.sort((a, b) => a.column - b.column || late(a.event.type) - late(b.event.type));
  return events.map(({ event }, index) => ({ index, ...event }));
}

/** Invocations come before completions in the same column. */
const late = (type: EventType): number => (type === "invoke" ? 0 : 1);

function operationOf(name: string): {
  f: string;
  key: string | null;
  argument: Json;
  result: Json;
} {
  const [, key = null, letter, value = ""] = /^(?:(\w+)\.)?([rwc])(.*)$/.exec(name) ?? [];
  if (letter === "r") return { f: "read", key, argument: null, result: valueOf(value) };
  if (letter === "w") return { f: "write", key, argument: valueOf(value), result: valueOf(value) };
  const pair = value.split(",").map(valueOf);
  if (letter !== "c" || pair.length !== 2) {
    throw new Error(`"${name}" is not an operation (expected w1, r1 or c1,2)`);
  }
  return { f: "cas", key, argument: pair, result: pair };
}

const valueOf = (text: string): Json => {
  if (text === "_") return null;
  return /^\d+$/.test(text) ? Number(text) : text;
};
