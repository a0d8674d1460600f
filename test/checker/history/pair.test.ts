import { expect, test } from "vitest";
import { checkHistory, HistoryError } from "../../../checker/check-history.js";
import { canonical, Interner } from "../../../checker/history/canonical.js";
import type { HistoryEvent } from "../../../checker/history/event.js";
import { pairEvents } from "../../../checker/history/pair.js";

test("a completion without an invocation is rejected", () => {
  expect(() =>
    pairEvents([{ index: 4, time: 0, process: 1, type: "ok", f: "read", key: "x", value: null }]),
  ).toThrowErrorMatchingInlineSnapshot(
    `[Error: event 4: process 1 completes read (ok) without having invoked it]`,
  );
});

test("values are equal regardless of the order of their members, but not if their types differ", () => {
  expect(canonical({ b: [1, null], a: "x" })).toBe('{"a":"x","b":[1,null]}');
  const interner = new Interner();
  const ids = [
    1,
    "1",
    null,
    "null",
    { a: 1, b: 2 },
    { b: 2, a: 1 },
    [1],
    ["1"],
    true,
    '{"a":1,"b":2}',
  ].map((value) => interner.intern(value));
  expect(ids).toEqual([0, 1, 2, 3, 4, 4, 5, 6, 7, 8]);
  expect(interner.find([1])).toBe(5);
  expect(interner.find([2])).toBe(-1);
});

/** A write of 1, a write of 2 and a read, with only the members that a file needs. */
const listEvents = (result: number) => [
  { process: 0, type: "invoke", f: "write", value: 1 },
  { process: 0, type: "ok", f: "write", value: 1 },
  { process: 0, type: "invoke", f: "write", value: 2 },
  { process: 0, type: "ok", f: "write", value: 2 },
  { process: 1, type: "invoke", f: "read" },
  { process: 1, type: "ok", f: "read", value: result },
];

test("a list of events is checked like the lines of a file", () => {
  expect(checkHistory(listEvents(2)).verdict.status).toBe("valid");
  expect(checkHistory(listEvents(1)).verdict.status).toBe("invalid");
});

test.each([[null], [7], [{}], [[1, 2]], [{ ok: false, problems: [] }]])(
  "%j is refused as a history",
  (given) => {
    expect(() => checkHistory(given as never)).toThrow(HistoryError);
  },
);

test("events are paired only if they are complete and their indexes ascend", () => {
  const pair = (changes: object) =>
    pairEvents(
      listEvents(1).map(
        (event, index) => ({ index, time: 0, ...event, ...changes }) as HistoryEvent,
      ),
    );
  expect(checkHistory(pair({})).verdict.status).toBe("invalid");
  for (const name of ["index", "time", "type", "process"]) {
    expect(() => pair({ [name]: undefined })).toThrow(`event 0: "${name}" must be`);
  }
  expect(() => pair({ key: 7 })).toThrowErrorMatchingInlineSnapshot(
    `[Error: event 0: "key" must be a text or null (checkHistory accepts a list of events as in a file, without pairEvents)]`,
  );
  expect(() => pair({ index: 0 })).toThrowErrorMatchingInlineSnapshot(
    `[Error: event 0: its index must be above 0, that of the event before it]`,
  );
});
