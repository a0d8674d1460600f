import { copyOperation } from "../../../checker/history/operation.js";
import { describe, expect, test } from "vitest";
import { HistoryReader, readHistory, type ReadResult } from "../../../checker/history/reader.js";
import { drawsOf } from "../linearizability/random.js";

const line = (event: object): string => `${JSON.stringify(event)}\n`;
const op = (index: number, type: string, more: object = {}): object => ({
  index,
  time: index * 10,
  process: 0,
  type,
  f: "write",
  key: "x",
  value: 1,
  ...more,
});
const problemsOf = (text: string): readonly { line: number; message: string }[] => {
  const read = readHistory(text);
  return read.ok ? [] : read.problems;
};

describe("a well-formed history", () => {
  test("becomes operations and faults", () => {
    const read = readHistory(
      [
        op(0, "invoke", { node: "n1" }),
        {
          index: 1,
          time: 10,
          process: "nemesis",
          type: "info",
          f: "kill",
          phase: "begin",
          fault: "f0",
          value: ["n1"],
        },
        { index: 2, time: 20, process: 1, type: "invoke", f: "read", key: "y", value: null },
        op(3, "info", { value: null, error: "timeout: no reply" }),
        { index: 4, time: 40, process: 2, type: "invoke", f: "dump", value: null },
      ]
        .map(line)
        .join(""),
    );
    expect(read).toMatchObject({ ok: true, truncated: false });
    if (!read.ok) return;
    expect(read.history.events).toBe(5);
    expect(read.history.faults).toMatchObject([{ index: 1, f: "kill", fault: "f0" }]);
    expect(read.history.operations.map((operation) => copyOperation(operation))).toEqual([
      {
        process: 0,
        f: "write",
        key: "x",
        type: "info",
        value: 1,
        result: null,
        invoked: 0,
        completed: 3,
        invokedTime: 0,
        completedTime: 30,
        node: "n1",
        error: "timeout: no reply",
        siblings: null,
      },
      expect.objectContaining({
        process: 1,
        f: "read",
        key: "y",
        type: "info",
        invoked: 2,
        completed: null,
      }),
    ]);
    expect(read.history.dumps).toEqual([
      expect.objectContaining({
        process: 2,
        f: "dump",
        key: null,
        type: "info",
        completed: null,
        completedTime: null,
      }),
    ]);
  });

  test("of another tool needs no index, time or key, and its nemesis events become faults", () => {
    const read = readHistory(
      `{"process":0,"type":"invoke","f":"read","value":null}
       {"process":"nemesis","type":"info","f":"start-partition","value":null}
       {"process":0,"type":"ok","f":"read","value":3,"key":null}\n\n`,
    );
    expect(read).toMatchObject({ ok: true });
    if (!read.ok) return;
    expect(read.history.operations).toMatchObject([
      { invoked: 0, completed: 2, result: 3, key: null },
    ]);
    expect(read.history.faults).toMatchObject([{ f: "partition", phase: "begin", index: 1 }]);
  });

  test("may have numbers as keys", () => {
    const read = readHistory(line({ process: 0, type: "invoke", f: "read", key: 7, value: null }));
    expect(read.ok && read.history.operations[0]?.key).toBe("7");
  });

  test("may be empty", () => {
    expect(readHistory("")).toMatchObject({
      ok: true,
      history: { operations: [], faults: [], events: 0 },
      truncated: false,
      notes: [],
    });
  });

  test("may have a byte order mark and Windows line endings", () => {
    expect(
      readHistory(`\uFEFF${line(op(0, "invoke"))}${line(op(1, "ok"))}`.replaceAll("\n", "\r\n")).ok,
    ).toBe(true);
  });
});

const notesOn = (text: string): readonly string[] => {
  const read = readHistory(text);
  return read.ok ? read.notes : read.problems.map(({ message }) => message);
};

describe("unusual input is accepted with a note:", () => {
  test.each<[name: string, events: readonly object[], note: string]>([
    [
      "clients with names",
      [op(0, "invoke", { process: "auditor" }), op(1, "ok", { process: "auditor" })],
      '"auditor" is client 0',
    ],
    [
      "times slightly out of order",
      [op(0, "invoke", { time: 9 }), op(1, "ok", { time: 8 })],
      "time goes back 1 time, by up to 1 ns; the order of the lines is used",
    ],
    [
      "missing events",
      [op(3, "invoke"), op(4, "ok"), op(7, "invoke"), op(8, "ok")],
      "2 events missing in the file (first before line 3)",
    ],
    [
      "a client that continues after an operation of unknown outcome",
      [op(0, "invoke"), op(1, "info"), op(2, "invoke"), op(3, "ok")],
      "1 client continued after an operation with an unknown outcome, and counts as a new client",
    ],
  ])("%s", (_, events, note) => {
    expect(notesOn(events.map(line).join(""))).toEqual([note]);
  });

  test("a regular file has no notes", () => {
    expect(notesOn(line(op(0, "invoke")) + line(op(1, "ok")))).toEqual([]);
  });
});

describe("invalid input is reported with its line:", () => {
  const invoke = line(op(0, "invoke"));
  const missing = "although the lines before have one";
  test.each<[name: string, text: string, line: number, message: string]>([
    ["invalid JSON", `${invoke}hello\n`, 2, "expected an event: hello"],
    ["an array instead of an object", `${invoke}[1]\n`, 2, "expected an event: [1]"],
    [
      "an unknown type",
      line(op(0, "invoked")),
      1,
      '"type" is "invoked" (expected invoke, ok, fail or info)',
    ],
    [
      "no type",
      line({ process: 0, f: "read", value: null }),
      1,
      '"type" is missing (expected invoke, ok, fail or info)',
    ],
    [
      "no process",
      `${line({ process: 1, type: "invoke", f: "read", value: null })}${line({ type: "invoke", f: "read", value: null })}`,
      2,
      '"process" is missing (expected the number or name of a client, or "nemesis")',
    ],
    [
      "a fractional process",
      line(op(0, "invoke", { process: 0.5 })),
      1,
      '"process" is 0.5 (expected the number or name of a client, or "nemesis")',
    ],
    [
      "no f",
      line({ process: 0, type: "invoke", value: null }),
      1,
      '"f" is missing (expected the name of an operation, such as read or write)',
    ],
    [
      "a number as f",
      line(op(0, "invoke", { f: 3 })),
      1,
      '"f" is 3 (expected the name of an operation, such as read or write)',
    ],
    [
      "a write without a value",
      line({ process: 0, type: "invoke", f: "write" }),
      1,
      '"value" is missing (expected the value that this write writes)',
    ],
    [
      "an object as key",
      line(op(0, "invoke", { key: {} })),
      1,
      '"key" is {} (expected a string or a number)',
    ],
    [
      "siblings that are not a list",
      `${invoke}${line(op(1, "ok", { siblings: 1 }))}`,
      2,
      '"siblings" is 1 (expected a list)',
    ],
    [
      "a missing index",
      `${invoke}${line(op(0, "ok", { index: undefined }))}`,
      2,
      `"index" is missing, ${missing}`,
    ],
    [
      "an index that is not a number",
      `${invoke}${line(op(1, "ok", { index: "1" }))}`,
      2,
      '"index" is "1" (expected 1)',
    ],
    [
      "a duplicate line",
      `${invoke}${line(op(1, "ok"))}${line(op(1, "ok"))}`,
      3,
      '"index" is 1 after 1: lines are duplicated or out of order',
    ],
    [
      "a missing line",
      `${invoke}${line(op(2, "invoke", { process: 1 }))}`,
      2,
      '"index" skips 1 event: lines are missing',
    ],
    [
      "a missing time",
      `${invoke}${line(op(1, "ok", { time: undefined }))}`,
      2,
      `"time" is missing or not a number, ${missing}`,
    ],
    [
      "two open operations of one process",
      `${invoke}${line(op(1, "invoke"))}`,
      2,
      "process 0 begins an operation while its write of line 1 has not completed: a process can have only one open operation",
    ],
    [
      "a completion without invocation",
      line(op(0, "ok")),
      1,
      "process 0 completes an operation (ok) that it has not invoked",
    ],
    [
      "a completion of another operation",
      `${invoke}${line(op(1, "ok", { f: "read" }))}`,
      2,
      'process 0 completes read of "x" but had invoked write of "x" on line 1',
    ],
    [
      "a completion with another key",
      `${invoke}${line(op(1, "ok", { key: "y" }))}`,
      2,
      'process 0 completes write of "y" but had invoked write of "x" on line 1',
    ],
    ["a truncated last line", `${invoke}{"index":1,"ti`, 2, "the file ends before this event does"],
    [
      "a fault with an invalid phase",
      line({
        process: "nemesis",
        type: "info",
        f: "kill",
        phase: "middle",
        fault: "f0",
        value: null,
      }),
      1,
      '"phase" is "middle" (expected begin, end or run)',
    ],
    [
      "a number that a double cannot hold",
      line(op(0, "invoke", { value: 0 })).replace('"value":0', '"value":1e999'),
      1,
      '1e999 is beyond what a 64-bit floating-point number can hold: {"index":0,"time":0,"process":0,"type":"invoke","f":"write","key":"x","value"...',
    ],
  ])("%s", (_, text, at, message) => {
    expect(problemsOf(text)).toContainEqual({ line: at, message });
    expect(problemsOf(text)).toHaveLength(1);
  });

  test("all problems are counted, and the first hundred are listed", () => {
    const read = readHistory(`${invoke}${"oops\n".repeat(250)}`);
    expect(read).toMatchObject({ ok: false, problemCount: 1 });
    const many = readHistory(`${invoke}${"{oops}\n".repeat(250)}`);
    expect(many).toMatchObject({ ok: false, problemCount: 250 });
    expect(!many.ok && many.problems.length).toBe(100);
  });

  test("after an invalid invocation, its completion is not reported as well", () => {
    expect(
      problemsOf(
        `{"process":0,"type":"invoke","f":}\n${line({ process: 0, type: "ok", f: "read", value: 1 })}`,
      ),
    ).toHaveLength(1);
  });

  test("bytes that are not UTF-8", () => {
    const reader = new HistoryReader();
    reader.push(new TextEncoder().encode(invoke));
    reader.push(
      Buffer.from(
        '{"index":1,"time":10,"process":0,"type":"ok","f":"write","key":"x","value":"\xff"}\n',
        "latin1",
      ),
    );
    expect(reader.end()).toMatchObject({ problems: [{ line: 2, message: "not UTF-8" }] });
  });
});

test("64-bit integers keep all digits, as keys, as values and within values", () => {
  const read = readHistory(
    [9007199254740992n, 9007199254740993n, -9223372036854775808n, 18446744073709551615n]
      .map(
        (id, i) =>
          `{"process":${i},"type":"invoke","f":"write","key":${id},"value":{"of":[${id}]}}\n`,
      )
      .join(""),
  );
  const ids = [
    "9007199254740992",
    "9007199254740993",
    "-9223372036854775808",
    "18446744073709551615",
  ];
  expect(read.ok && read.history.operations.map(({ key }) => key)).toEqual(ids);
  expect(read.ok && read.history.operations.map(({ value }) => value)).toEqual(
    ids.map((id) => ({ of: [id] })),
  );
});

describe("a truncated line", () => {
  const whole =
    line(op(0, "invoke")) + line(op(1, "ok", { value: "größer" })) + line(op(2, "invoke"));

  test("is accepted at the end of the file with allowTruncatedTail", () => {
    const bytes = new TextEncoder().encode(whole);
    const first = line(op(0, "invoke")).length;
    for (let cut = 0; cut <= bytes.length; cut++) {
      const reader = new HistoryReader({ allowTruncatedTail: true });
      reader.push(bytes.subarray(0, cut));
      const read = reader.end();
      expect(read.ok, `cut at ${cut}`).toBe(true);
      if (!read.ok) continue;
      // A last line without a newline is complete if it ends with a brace.
      const atEnd = cut === 0 || bytes[cut - 1] === 0x0a || bytes[cut - 1] === 0x7d;
      expect(read.truncated, `cut at ${cut}`).toBe(!atEnd);
      const completeLines = cut < bytes.length - 1 ? 1 : 2;
      expect(read.history.operations.length, `cut at ${cut}`).toBe(
        cut < first - 1 ? 0 : completeLines,
      );
    }
  });

  test("is rejected elsewhere", () => {
    const read = readHistory(`${line(op(0, "invoke")).slice(0, -9)}\n${line(op(1, "ok"))}`, {
      allowTruncatedTail: true,
    });
    expect(read.ok).toBe(false);
  });
});

test("a history is read correctly if a thousand chunks end in the middle of a list", () => {
  const reader = new HistoryReader();
  const value = [1, [2, [3, 4]]];
  for (let i = 0; i < 1000; i++) {
    const text = line(op(i, i % 2 === 0 ? "invoke" : "ok", { value }));
    const cut = text.lastIndexOf("3,");
    reader.push(text.slice(0, cut));
    reader.push(text.slice(cut));
  }
  const read = reader.end();
  expect(
    read.ok &&
      read.history.operations.every((each) => JSON.stringify(each.result) === "[1,[2,[3,4]]]"),
  ).toBe(true);
});

const plain = (read: ReadResult): unknown =>
  read.ok
    ? {
        ...read,
        history: {
          ...read.history,
          operations: read.history.operations.map((operation) => copyOperation(operation)),
        },
      }
    : read;

test("the result does not depend on how a file is split into chunks of text or bytes", () => {
  const draw = drawsOf(3);
  const text = [
    op(0, "invoke", { value: "äöü€😀" }),
    op(1, "ok", { value: "€" }),
    op(2, "invoke"),
    op(3, "fail"),
  ]
    .map(line)
    .join("");
  const expected = readHistory(text);
  expect(expected.ok).toBe(true);
  for (let round = 0; round < 300; round++) {
    const reader = new HistoryReader();
    // All chunks share one buffer, as when reading a file. In some rounds, some chunks are text.
    const buffer = Buffer.alloc(64);
    const bytes = new TextEncoder().encode(text);
    for (let at = 0; at < bytes.length; ) {
      const size = 1 + Math.floor(draw() * 60);
      const chunk = buffer.subarray(0, Buffer.from(bytes.subarray(at, at + size)).copy(buffer));
      const isWhole =
        (chunk[0]! & 0xc0) !== 0x80 &&
        (bytes[at + size] === undefined || (bytes[at + size]! & 0xc0) !== 0x80);
      reader.push(round % 2 === 0 && isWhole && draw() < 0.5 ? chunk.toString() : chunk);
      at += size;
    }
    expect(plain(reader.end())).toEqual(plain(expected));
  }
});

test("a long line is read correctly if it arrives in many chunks", () => {
  const value = "a".repeat(3_000_000);
  const line = (type: string): string =>
    `{"process":0,"type":"${type}","f":"write","key":"x","value":"${value}"}\n`;
  const bytes = Buffer.from(line("invoke") + line("ok"));
  const reader = new HistoryReader();
  const chunk = Buffer.alloc(10_000);
  for (let at = 0; at < bytes.length; at += chunk.length) {
    // All chunks share one buffer, as when reading a file.
    const length = bytes.copy(chunk, 0, at);
    reader.push(chunk.subarray(0, length));
  }
  const read = reader.end();
  const values = read.ok ? read.history.operations.map((operation) => operation.value) : [];
  expect(values.map((written) => written === value)).toEqual([true]);
});
