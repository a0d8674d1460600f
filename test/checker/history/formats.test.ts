import { describe, expect, test } from "vitest";
import type { Json } from "../../../checker/history/event.js";
import { HistoryReader, type ReadResult, readHistory } from "../../../checker/history/reader.js";
import { Scanner } from "../../../checker/history/scanner.js";
import { suggestModel } from "../../../checker/history/suggest-model.js";
import { Values } from "../../../checker/history/values.js";
import { detectWorkload } from "../../../checker/workload/detect.js";

/** The problems, or for each operation: process, f, key, value, result, type. */
const summarize = (read: ReadResult): unknown => {
  if (!read.ok) return read.problems.map(({ line, message }) => `${line}: ${message}`);
  return read.history.operations.map(({ process, f, key, value, result, type }) => [
    process,
    f,
    key,
    value,
    result,
    type,
  ]);
};

const json = `{"process":0,"type":"invoke","f":"write","value":1}\n{"process":0,"type":"ok","f":"write","value":1}\n`;
const oneWrite = [[0, "write", null, 1, 1, "ok"]];

const etcd = `INFO  jepsen.util - 3\t:invoke\t:cas\t[1 2]
INFO  jepsen.util - 0   :invoke :read   nil
INFO  jepsen.util - 0   :ok     :read   4
INFO  jepsen.util - 3   :info   :cas    :timed-out
`;
const jepsenLog = `2024-05-01 10:00:00,001{GMT}	INFO	[main] jepsen.core: Everything is set up
2024-05-01 10:00:00,002{GMT}	INFO	[jepsen worker 0] jepsen.util: 0	:invoke	:write	1
2024-05-01 10:00:00,003{GMT}	INFO	[jepsen nemesis] jepsen.util: :nemesis	:info	:start	nil
2024-05-01 10:00:00,004{GMT}	INFO	[jepsen worker 0] jepsen.util: 0	:ok	:write	1
`;
const consoleOutput = `Compiling 3 source files
INFO [2026-01-05 10:00:00,001] main - jepsen.cli Test options:
 {:concurrency 2,
 :time-limit 10}
INFO [2026-01-05 10:00:00,002] jepsen test runner - jepsen.core Running test
INFO [2026-01-05 10:00:01,000] jepsen worker 0 - jepsen.util 0\t:invoke\t:write\t1
INFO [2026-01-05 10:00:01,001] jepsen worker 0 - jepsen.util 0\t:ok\t:write\t1
 {:process 0, :type :ok, :f :write, :value 1}
`;
const kv = `{:process 0, :type :invoke, :f :append, :key "4", :value "x 0 1 y"}
{:process 1, :type :invoke, :f :get, :key "4", :value nil}
{:process 1, :type :ok, :f :get, :key "4", :value ""}
{:process 0, :type :ok, :f :append, :key "4", :value "x 0 1 y"}
`;
const edn = `; a comment
[{:process 4, :type :invoke, :f :cas, :value [0 2]} ; tries
 {:process :nemesis, :type :info, :f :start, :value "cut"}
 {:process 4, :type :fail,
  :f :cas, :value [0 2]}]
`;
const array = `[{"process":0,"type":"invoke","f":"write","value":1},\n {"process":0,"type":"ok","f":"write","value":1}]\n`;
const indented = JSON.stringify(JSON.parse(array), null, 2);
const calls = `{"client":0,"op":"write","key":"x","value":1,"start":100,"end":200}
{"client":1,"op":"read","key":"x","result":1,"start":150,"end":300}
{"client":2,"op":"write","key":"x","value":2,"start":150,"end":null}
`;

test.each<[name: string, text: string, format: string, operations: unknown]>([
  ["JSON lines", json, "json", oneWrite],
  ["a JSON array", array, "json", oneWrite],
  ["indented JSON", indented, "json", oneWrite],
  ["indented JSON without an array", indented.slice(1, -1).replace("},", "}"), "json", oneWrite],
  ["JSON on one line", array.replace("\n", ""), "json", oneWrite],
  [
    "Porcupine's etcd logs",
    etcd,
    "log",
    [
      [3, "cas", null, [1, 2], "timed-out", "info"],
      [0, "read", null, null, 4, "ok"],
    ],
  ],
  [
    "history.txt",
    "0\t:invoke\t:write\t1\n:nemesis\t:info\t:start\tnil\n0\t:ok\t:write\t1\n",
    "log",
    oneWrite,
  ],
  ["the console of Jepsen", consoleOutput, "log", oneWrite],
  ["jepsen.log", jepsenLog, "log", oneWrite],
  [
    "Porcupine's key-value logs",
    kv,
    "edn",
    [
      [0, "append", "4", "x 0 1 y", "x 0 1 y", "ok"],
      [1, "get", "4", null, "", "ok"],
    ],
  ],
  ["an EDN vector", edn, "edn", [[4, "cas", null, [0, 2], [0, 2], "fail"]]],
  [
    "calls with their times",
    calls,
    "json",
    [
      [0, "write", "x", 1, 1, "ok"],
      [1, "read", "x", null, 1, "ok"],
      [2, "write", "x", 2, null, "info"],
    ],
  ],
])("%s: recognised by the content, in pieces of any size", (_, text, format, operations) => {
  const bytes = new TextEncoder().encode(text);
  for (let size = 1; size <= text.length; size += size < 20 ? 1 : 7) {
    for (const content of [text, bytes]) {
      const reader = new HistoryReader();
      for (let at = 0; at < content.length; at += size) reader.push(content.slice(at, at + size));
      const read = reader.end();
      expect(summarize(read)).toEqual(operations);
      expect(read.format).toBe(format);
    }
  }
});

const spansOf = (text: string): unknown => {
  const found = readHistory(text);
  return found.ok
    ? [
        found.history.operations.map(({ process, invoked, completed }) => [
          process,
          invoked,
          completed,
        ]),
        found.notes,
      ]
    : found;
};

const call = (start: string, end: string, process: number): string =>
  `{"process":${process},"f":"read","result":1,"start":${start},"end":${end}}\n`;

describe("calls with start and end times", () => {
  test("are ordered by all digits of their times, with invocations before completions at the same time", () => {
    const text =
      call("1768913364454407051", "1768913364454407053", 0) +
      call("1768913364454407050", "1768913364454407051", 1);
    expect(spansOf(text)).toEqual([
      [
        [1, 0, 2],
        [0, 1, 3],
      ],
      [
        expect.stringContaining("overlaps all others"),
        expect.stringContaining("the times have no unit"),
      ],
    ]);
  });

  test("may overlap within a client or have no client, which is noted", () => {
    expect(
      spansOf(
        '{"client":0,"op":"read","result":1,"start":1,"end":5}\n{"client":0,"op":"read","result":1,"start":2,"end":3}\n',
      ),
    ).toMatchInlineSnapshot(`
      [
        [
          [
            0,
            0,
            3,
          ],
          [
            1,
            1,
            2,
          ],
        ],
        [
          "1 operation began before or just as the previous one of the same client ended; each counts as a separate client",
          "the times have no unit, so they give no durations (state it with --time-unit)",
          ""0 (2)" is client 1",
        ],
      ]
    `);
    expect(
      spansOf(
        '{"op":"read","result":1,"start":1,"end":5}\n{"op":"read","result":1,"start":6,"end":7}\n',
      ),
    ).toMatchInlineSnapshot(`
      [
        [
          [
            0,
            0,
            1,
          ],
          [
            1,
            2,
            3,
          ],
        ],
        [
          "2 operations name no client; each counts as a separate client",
          "the times have no unit, so they give no durations (state it with --time-unit)",
        ],
      ]
    `);
  });
});

const line = (type: string, process: number, f: string, value: string): string =>
  `{:process ${process} :type :${type} :f :${f} :value ${value}}\n`;

describe("EDN histories", () => {
  test("one operation per line, with Jepsen's tag and gaps between indexes", () => {
    const read =
      readHistory(`#jepsen.history.Op{:index 0, :time 5, :type :invoke, :process 0, :f :acquire, :value nil}
#jepsen.history.Op{:index 3, :time 9, :type :ok, :process 0, :f :acquire}
`);
    expect(read).toMatchObject({ ok: true, format: "edn" });
    expect(read.notes).toMatchInlineSnapshot(`
      [
        "the times are taken to be nanoseconds, as in Jepsen (override with --time-unit)",
        "2 events missing in the file (first before line 2)",
      ]
    `);
    expect(read.ok && read.history.operations[0]).toMatchObject({
      invoked: 0,
      completed: 1,
      completedTime: 9,
    });
  });

  test("a list instead of a vector, and files without events", () => {
    expect(readHistory("({:process 1 :type :invoke :f :read})")).toMatchObject({
      ok: true,
      format: "edn",
    });
    expect(readHistory("[]")).toMatchObject({ ok: true, history: { events: 0 } });
    expect(readHistory("; nothing\n")).toMatchObject({ ok: true });
    expect(readHistory("")).toMatchObject({ ok: true });
  });

  test("independent keys are separated from values if a read has [key nil], or a cas has [key [from to]]", () => {
    const text = [
      line("invoke", 0, "write", "[3 1]"),
      line("invoke", 1, "read", "[3 nil]"),
      line("ok", 1, "read", "[3 1]"),
      line("ok", 0, "write", "[3 1]"),
    ].join("");
    expect(summarize(readHistory(text))).toEqual([
      [0, "write", "3", 1, 1, "ok"],
      [1, "read", "3", null, 1, "ok"],
    ]);
    expect(
      summarize(
        readHistory(line("invoke", 0, "write", "[3 1]") + line("invoke", 1, "cas", "[3 [1 2]]")),
      ),
    ).toEqual([
      [0, "write", "3", 1, null, "info"],
      [1, "cas", "3", [1, 2], null, "info"],
    ]);
    expect(
      summarize(
        readHistory(line("invoke", 0, "write", "[3 1]") + line("invoke", 1, "cas", "[3 nil 2]")),
      ),
    ).toEqual([
      [0, "write", "3", 1, null, "info"],
      [1, "cas", "3", [null, 2], null, "info"],
    ]);
    // Otherwise, lists are values.
    expect(summarize(readHistory(text.replace("[3 nil]", "nil")))).toEqual([
      [0, "write", null, [3, 1], [3, 1], "ok"],
      [1, "read", null, null, [3, 1], "ok"],
    ]);
  });

  test.each([
    "[{:process 0 :type :invoke :f :read}",
    "[{:process 0 :type :invoke :f :read}]]",
    "{:process 0 :type\n",
    "{:process 0 :type :invoke :f}\n",
    "[{:process 0 :type :invoke :f :read} 7]",
    "[{:process 0 :type :running :f :read}]",
  ])("invalid EDN is reported with its line: %s", (text) => {
    expect(summarize(readHistory(text))).toMatchSnapshot();
  });
});

test("a file with several histories is refused", () => {
  for (const history of [array, consoleOutput]) {
    expect(readHistory(`${history}\n${history}`), history).toMatchObject({ ok: false });
  }
});

const parse = (text: string, isEdn: boolean): Json => {
  const scanner = new Scanner(new Values());
  scanner.isEdn = isEdn;
  return scanner.within(text, () => {
    scanner.next();
    const code = scanner.code();
    if (scanner.next() !== 0) throw new SyntaxError("unexpected text after the value");
    return scanner.values.value(code);
  });
};

test.each([
  ["nil", null],
  ["[1 -2 +3 4N 1.5 2e3 1M 0x1F]", [1, -2, 3, 4, 1.5, 2000, 1, 31]],
  ["12345678901234567890", "12345678901234567890"],
  ['{:a "b\\n\\u0041" "c" [\\a \\newline \\( true]}', { a: "b\nA", c: ["a", "\n", "(", true] }],
  ["#{2 1}", [1, 2]],
  ["(a/b :c/d 1/2) ; end", ["a/b", "c/d", "1/2"]],
  ["[1 #_ {:gone 1} 2, #tag [3]]", [1, 2, [3]]],
  ["{[:x 1] 2}", { '["x",1]': 2 }],
  ["0.1", 0.1],
  ["0.10000000000000001", 0.1],
  ["0.100000000000000001", "0.100000000000000001"],
])("EDN %s", (text, value) => {
  expect(parse(text, true)).toEqual(value);
});

test.each([
  "",
  "[1",
  "1 2",
  '"a',
  '"\\q"',
  "{1 2 1 3}",
  "{:a}",
  "12x",
  "(]",
  "[".repeat(5000),
  "\\toolong",
  "#_ 1",
  "## 1",
])("invalid EDN: %s", (text) => {
  expect(() => parse(text, true)).toThrow();
});

test.each([
  "[1 2]",
  "[1,]",
  "{a:1}",
  "01",
  "+1",
  ".5",
  "'a'",
  "nul",
  "[1,2",
  '"a\nb"',
  '{"a":1,"a":2}',
  "NaN",
  "1e999",
])("invalid JSON: %s", (text) => {
  expect(() => parse(text, false)).toThrow();
});

test("JSON is parsed as JSON.parse does", () => {
  for (const text of [
    '{"b":[1,-2.5e-3,true,null],"a":{"é":"\\u00e9\\n"}}',
    '"\\"\\\\"',
    "-0",
    "[[],{}]",
    ' [ 1 , "x" ] ',
  ]) {
    expect(parse(text, false)).toEqual(JSON.parse(text.replace("-0", "0")));
  }
});

test.each([
  "\u001F\u008B",
  "hello",
  "INFO  jepsen.util - 0\t:invoke\t:read\tnil\nINFO  jepsen.util - 0\t:okay\t:read\tnil\n",
])("a file that is not a history is rejected with a reason: %j", (text) => {
  const read = readHistory(new Uint8Array(Buffer.from(text, "latin1")));
  expect(read.ok).toBe(false);
  if (!read.ok) {
    expect(read.problems.map(({ message }) => message).join()).toMatchSnapshot();
  }
});

test("events without a client are paired by operation and value", () => {
  const events = (...lines: readonly string[]): string =>
    lines
      .map((text) => `{:type ${text.replace(" ", ", :f ").replace(/ (?=\S+$)/, ", :value ")}}\n`)
      .join("");
  const read = readHistory(
    events(
      ":invoke :read nil",
      ":invoke :write 1",
      ":ok :write 1",
      ":invoke :write 2",
      ":ok :read 1",
    ),
  );
  expect(summarize(read)).toEqual([
    [0, "read", null, null, 1, "ok"],
    [1, "write", null, 1, 1, "ok"],
    [1, "write", null, 2, null, "info"],
  ]);
  expect(
    summarize(readHistory(events(":invoke :read nil", ":invoke :read nil", ":ok :read 1"))),
  ).toMatchInlineSnapshot(`
    [
      "3: "process" is missing, and the event completes one of 2 operations, invoked on lines 1, 2",
    ]
  `);
});

const both = (f: string, value: string, result = value): string =>
  line("invoke", 0, f, value) + line("ok", 0, f, result);

describe("the workload and the model are detected from the operations:", () => {
  test.each<[text: string, workload: string | null, model: string | null]>([
    [both("write", "1"), null, "register"],
    [both("write", "[[:append 9 1]]"), "list-append", null],
    [both("read", "[[:r 9 nil]]"), "rw-register", "multi-register"],
    [both("txn", "[[:add 9 1]]"), "monotonic", "multi-register"],
    [both("txn", "[[:read :x 0] [:write :y 1]]"), null, "multi-register"],
    [both("transfer", "{:from 0 :to 1 :amount 5}"), "bank", null],
    [both("read", "nil", "{0 10 1 15}"), "bank", "register"],
    [both("generate", "nil", "17"), "unique-ids", null],
    [both("enqueue", "1") + both("drain", "nil", "[1]"), "total-queue", null],
    [both("enqueue", "1") + both("dequeue", "nil", "1"), null, "queue"],
    [both("acquire", "nil"), null, "lock"],
    [both("increment", "nil") + both("decrement", "nil", "true"), null, "semaphore"],
    [both("increment", "1") + both("read", "nil", "1"), null, "counter"],
    [both("add", "1") + both("read", "nil", "[1]"), null, "set"],
  ])("%s", (text, workload, model) => {
    const read = readHistory(text);
    if (!read.ok) throw new Error(JSON.stringify(read.problems));
    expect([
      detectWorkload(read.history, ["serializable"])?.name ?? null,
      suggestModel(read.history),
    ]).toEqual([workload, model]);
  });
});
