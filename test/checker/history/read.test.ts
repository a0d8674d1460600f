import { describe, expect, test } from "vitest";
import { copyOperation } from "../../../checker/history/operation.js";
import { HistoryReader, type ReadResult, readHistory } from "../../../checker/history/reader.js";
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
  test.each<[name: string, events: readonly object[]]>([
    [
      "clients with names",
      [op(0, "invoke", { process: "auditor" }), op(1, "ok", { process: "auditor" })],
    ],
    ["times slightly out of order", [op(0, "invoke", { time: 9 }), op(1, "ok", { time: 8 })]],
    ["missing events", [op(3, "invoke"), op(4, "ok"), op(7, "invoke"), op(8, "ok")]],
    [
      "a client that continues after an operation of unknown outcome",
      [op(0, "invoke"), op(1, "info"), op(2, "invoke"), op(3, "ok")],
    ],
  ])("%s", (_, events) => {
    expect(notesOn(events.map(line).join(""))).toMatchSnapshot();
  });

  test("a regular file has no notes", () => {
    expect(notesOn(line(op(0, "invoke")) + line(op(1, "ok")))).toEqual([]);
  });
});

describe("invalid input is reported with its line:", () => {
  const invoke = line(op(0, "invoke"));
  test.each<[name: string, text: string, line: number]>([
    ["invalid JSON", `${invoke}hello\n`, 2],
    ["an array instead of an object", `${invoke}[1]\n`, 2],
    ["an unknown type", line(op(0, "invoked")), 1],
    ["no type", line({ process: 0, f: "read", value: null }), 1],
    [
      "no process",
      `${line({ process: 1, type: "invoke", f: "read", value: null })}${line({ type: "invoke", f: "read", value: null })}`,
      2,
    ],
    ["a fractional process", line(op(0, "invoke", { process: 0.5 })), 1],
    ["no f", line({ process: 0, type: "invoke", value: null }), 1],
    ["a number as f", line(op(0, "invoke", { f: 3 })), 1],
    ["a write without a value", line({ process: 0, type: "invoke", f: "write" }), 1],
    ["an object as key", line(op(0, "invoke", { key: {} })), 1],
    ["siblings that are not a list", `${invoke}${line(op(1, "ok", { siblings: 1 }))}`, 2],
    ["a missing index", `${invoke}${line(op(0, "ok", { index: undefined }))}`, 2],
    ["an index that is not a number", `${invoke}${line(op(1, "ok", { index: "1" }))}`, 2],
    ["a duplicate line", `${invoke}${line(op(1, "ok"))}${line(op(1, "ok"))}`, 3],
    ["a missing line", `${invoke}${line(op(2, "invoke", { process: 1 }))}`, 2],
    ["a missing time", `${invoke}${line(op(1, "ok", { time: undefined }))}`, 2],
    ["two open operations of one process", `${invoke}${line(op(1, "invoke"))}`, 2],
    ["a completion without invocation", line(op(0, "ok")) + line(op(1, "invoke")), 1],
    ["a completion of another operation", `${invoke}${line(op(1, "ok", { f: "read" }))}`, 2],
    ["a completion with another key", `${invoke}${line(op(1, "ok", { key: "y" }))}`, 2],
    ["a truncated last line", `${invoke}{"index":1,"ti`, 2],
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
    ],
    [
      "a number that a double cannot hold",
      line(op(0, "invoke", { value: 0 })).replace('"value":0', '"value":1e999'),
      1,
    ],
  ])("%s", (_, text, at) => {
    expect(problemsOf(text)).toMatchObject([{ line: at }]);
    expect(problemsOf(text)[0]!.message).toMatchSnapshot();
  });

  test("a completion with another key, in a file without clients", () => {
    const text = [op(0, "invoke"), op(1, "ok", { key: "y" })]
      .map((event) => line({ ...event, process: undefined }))
      .join("");
    expect(problemsOf(text)).toMatchObject([
      { line: 2, message: expect.stringMatching(/^a client completes write of "y" but/) },
    ]);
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
      const splitsNoCharacter =
        (chunk[0]! & 0xc0) !== 0x80 &&
        (bytes[at + size] === undefined || (bytes[at + size]! & 0xc0) !== 0x80);
      reader.push(round % 2 === 0 && splitsNoCharacter && draw() < 0.5 ? chunk.toString() : chunk);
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
