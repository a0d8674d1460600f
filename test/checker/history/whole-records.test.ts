/** Parts of records that are easy to drop or to guess, each with a correct and a broken store. */

import { describe, expect, test } from "vitest";
import {
  type CheckOptions,
  checkHistory,
  HistoryError,
  loadHistory,
} from "../../../checker/check-history.js";
import { findDetails } from "../../../checker/checks.js";
import { columnsOf } from "../../../checker/history/operation-columns.js";
import { events, inTurn } from "./in-turn.js";

const join = (...parts: readonly string[]): string => parts.join("\n");
const check = (text: string, options: CheckOptions = {}) =>
  checkHistory(text, { allowUntested: true, ...options });

/** The status, with the reason if it is unknown, or why the text is refused. */
function verdictOf(text: string, options: CheckOptions = {}): string {
  try {
    const { status, because } = check(text, options).verdict;
    return status === "unknown" ? `unknown: ${because}` : status;
  } catch (error) {
    if (!(error instanceof HistoryError)) throw error;
    return error.message;
  }
}

describe("errors", () => {
  const written = inTurn("write [0 2]", "read [0 nil] -> [0 2]");
  const failed = (call: string, error: string): string =>
    events(`1 invoke ${call}`, `1 fail ${call} :error ${error}`);

  test.each([
    ["read [0 nil]", '[:key-does-not-exist "no such key"]'],
    ["cas [0 [3 4]]", '[:key-does-not-exist "no such key"]'],
    ["cas [0 [2 4]]", '[:precondition-failed "expected 2"]'],
  ])("%s with %s is right before a write, and wrong after it", (call, error) => {
    expect(verdictOf(join(failed(call, error), written))).toBe("valid");
    expect(verdictOf(join(written, failed(call, error)))).toBe("invalid");
  });

  test("a missing key in other words is a question, if the verdict depends on it", () => {
    const missing = failed("read [0 nil]", ":not-found");
    expect(verdictOf(join(missing, written))).toBe("valid");
    expect(verdictOf(join(written, missing))).toMatchInlineSnapshot(
      `"unknown: the read of line 6 has the error not-found, and the verdict depends on whether such errors say that the key had no value: with --map, make them successful reads of null if they do, or leave the error out if not"`,
    );
  });

  test.each(["info read [0 nil]", "ok read [0 2]"])(
    "%s with a missing key is a question",
    (end) => {
      const ending = (error: string) => events("1 invoke read [0 nil]", `1 ${end} :error ${error}`);
      expect(verdictOf(join(written, ending(":slow")))).toBe("valid");
      expect(verdictOf(join(written, ending(":key-does-not-exist")))).toContain(
        "unknown: the read of line 6 has the error key-does-not-exist",
      );
    },
  );

  test("a missing key in an aborted transaction is named, and accuses nobody", () => {
    const committed = inTurn("txn [[:w 0 1]]", "txn [[:r 0 nil]] -> [[:r 0 1]]");
    const { verdict, notes } = check(
      join(committed, failed("txn [[:r 0 nil]]", ":key-does-not-exist")),
    );
    expect(verdict.status).toBe("valid");
    expect(notes).toEqual(["errors taken to say nothing about the key: key-does-not-exist (1)"]);
  });

  test("an error that is a map is shown with its contents", () => {
    const missing = failed("read [0 nil]", '{:code 20 :text "key does not exist"}');
    expect(verdictOf(join(written, missing))).toContain(
      'has the error {"code":20,"text":"key does not exist"}',
    );
  });

  test("any other error is named, and says nothing about the key", () => {
    const errors = [":net-timeout", ":leader-not-found", ":net-timeout"];
    const { verdict, notes } = check(
      join(written, ...errors.map((error) => failed("read [0 nil]", error))),
    );
    expect(verdict.status).toBe("valid");
    expect(notes).toEqual([
      "errors taken to say nothing about the key: net-timeout (2), leader-not-found (1)",
    ]);
  });

  test("a counter has no key that could be missing", () => {
    const added = inTurn("add 2", "read nil -> 2");
    expect(verdictOf(join(added, failed("read nil", ":key-does-not-exist")))).toBe("valid");
  });
});

test("the answer to a read of another key is refused, unless reads return no keys", () => {
  const answering = (answer: string): string =>
    verdictOf(inTurn("write [0 1]", `read [0 nil] -> ${answer}`));
  expect(answering("[0 1]")).toBe("valid");
  expect(answering("[5 nil]")).toContain("line 4: the answer [5,null] has another key");

  const bare = inTurn(
    "write [0 1]",
    "read [0 nil] -> 1",
    "write [0 [5 6]]",
    "read [0 nil] -> [5 6]",
  );
  expect(verdictOf(bare)).toBe("valid");
});

describe("values without contents", () => {
  test.each([
    ['#object["[B" 0x1a "[B@1a"]', '#object["[B" 0x3c "[B@3c"]'],
    ['{:data "[B@1a"}', '{:data "[B@3c"}'],
    ['"[object Object]"', '"[object Object]"'],
  ])("%s is refused with its line", (written, read) => {
    expect(verdictOf(inTurn("read nil", `write ${written}`, `read nil -> ${read}`))).toMatch(
      /line 3: .* names an object without its contents/,
    );
  });

  test.each(['#object["[B" 0x1a "[B@1a"]', '"[B@1a"'])("%s is refused as a key", (key) => {
    const other = key.replaceAll("1a", "3c");
    expect(verdictOf(inTurn(`write [${key} 1]`, `read [${other} nil] -> [${other} 1]`))).toMatch(
      /line 1: .* names an object without its contents/,
    );
  });

  test("are harmless in errors and faults", () => {
    const object = '#object[Error 0x1a "Error@1a"]';
    const other = events(
      `:nemesis info kill ${object}`,
      "1 invoke read nil",
      `1 fail read nil :error ${object}`,
    );
    expect(verdictOf(join(other, inTurn("write 1", "read nil -> 1")))).toBe("valid");
  });
});

describe("logs of Jepsen", () => {
  const logOf = (...middle: readonly string[]): string =>
    ["0 :invoke :write 1", "0 :ok :write 1", ...middle, "0 :invoke :read nil", "0 :ok :read 1"]
      .map((message) => (message.includes(": ") ? message : `jepsen.print: ${message}`))
      .map((message) => `2026-05-04 08:00:01,000{GMT}\tINFO\t[worker 0] ${message}`)
      .join("\n");

  test("an operation is read whatever its logger, also if a text names it", () => {
    expect(verdictOf(logOf("my.client: connected, status :ok 200"))).toBe("valid");
    expect(verdictOf(logOf('1 :invoke "write" 2', '1 :ok "write" 2'))).toBe("invalid");
  });

  test.each(["jepsen.util: [ 2327886777 ]", "main - jepsen.util", "util -"])(
    "an operation is read after %s",
    (prefix) => {
      const lines = ["0 :invoke :write 1", "0 :ok :write 1"].map((op) => `INFO ${prefix} ${op}`);
      expect(loadHistory(join(...lines)).history.operations).toHaveLength(1);
    },
  );

  test.each(["1 :invok :write 2", "my.client: alice :ok :write 2"])("%s is refused", (message) => {
    expect(verdictOf(logOf(message))).toContain("line 3: expected process, type, f and value");
  });

  describe.each([
    "my.client: {:process 1, :type TYPE, :f :write, :value 2}",
    'my.client: sending {:node "n1", :type TYPE, :f :write, :value 2, :process 1}',
    "my.client: retry 1 TYPE :write 2",
    "my.client: retry 1 TYPE :write to n2",
    "client: retrying: attempt 1 TYPE :write 2",
  ])("the message %s", (pattern) => {
    const mentions = [":invoke", ":ok"].map((type) => pattern.replace("TYPE", type));
    const [invoke, ok] = ["1 :invoke :write 1", "1 :ok :write 1"];
    const refusal = "expected process, type, f and value";

    test.each(mentions)("is harmless only within an operation of its process: %s", (mention) => {
      expect(verdictOf(logOf(invoke, mention, ok))).toBe("valid");
      expect(verdictOf(logOf(mention, invoke, ok))).toContain(`line 3: ${refusal}`);
      expect(verdictOf(logOf(invoke, ok, mention))).toContain(`line 5: ${refusal}`);
      expect(verdictOf(logOf(invoke, mention))).toContain(`line 4: ${refusal}`);
      expect(verdictOf(`INFO jepsen.core: Running\nINFO ${mention}`)).toContain(
        `line 2: ${refusal}`,
      );
    });

    test("may be part of the analysis", () => {
      const analysis = ["jepsen.core: Analyzing...", ...mentions].map((text) => `INFO ${text}`);
      expect(verdictOf(join(logOf(), ...analysis))).toBe("valid");
    });
  });

  test("a sentence of the logger of operations is refused", () => {
    const sentence = "retry 3 :ok :read from n2";
    expect(verdictOf(logOf("3 :invoke :read nil", sentence, "3 :ok :read 1"))).toContain(
      "line 4: ",
    );
  });

  test("reads are final after the wait for recovery, not after settings that mention it", () => {
    const countFinal = (text: string) => columnsOf(loadHistory(text).history).finalReads.size;
    const settings = '{:gen {:type :log, :value "Waiting for recovery..."}}';
    expect(countFinal(join("INFO jepsen.core: Running test:", settings, logOf()))).toBe(0);
    expect(countFinal(logOf("jepsen.generator: Waiting for recovery..."))).toBe(1);
  });

  test("faults whose names are lists begin and end", () => {
    const listFaults = (...verbs: readonly string[]) => {
      const lines = verbs.map((verb) => `:nemesis :info ["net" :${verb}] nil`);
      const { faults } = loadHistory(logOf(...lines.flatMap((line) => [line, line]))).history;
      return faults.map(({ f, phase, index }) => `${f} ${phase} ${index}`);
    };
    expect(listFaults("start", "stop")).toEqual(["net begin 2", "net end 5"]);
    // What is stopped first may be a node, so the names are not interpreted.
    expect(listFaults("stop", "start")).toHaveLength(4);
  });
});

describe("transactions within independent keys", () => {
  test.each([
    ["txn", "txn", "w", "r"],
    ["write", "read", "w", "r"],
    ["txn", "txn", "write", "read"],
  ])("%s and %s with the steps %s and %s", (writeName, readName, w, r) => {
    const reading = (value: number): string =>
      inTurn(
        `${writeName} [7 [[:${w} 0 1] [:${w} 1 2]]]`,
        `${writeName} [7 [[:${w} 0 3]]]`,
        `${writeName} [8 [[:${w} 0 4]]]`,
        `${readName} [7 [[:${r} 0 nil] [:${r} 1 nil]]] -> [7 [[:${r} 0 ${value}] [:${r} 1 2]]]`,
      );
    const options = { initial: { kind: "value", value: null } } as const;
    const verdicts = [3, 1, 4].map((value) => verdictOf(reading(value), options));
    expect(verdicts).toEqual(["valid", "invalid", "invalid"]);
  });

  test.each(['"a"', ":a", "[1 2]", "{:table 1}"])("the key may be %s", (key) => {
    const reading = (value: string): string =>
      inTurn(
        `write [${key} [[:w 0 1]]]`,
        `read [${key} [[:r 0 nil]]] -> [${key} [[:r 0 ${value}]]]`,
      );
    expect(["1", "nil"].map((value) => verdictOf(reading(value)))).toEqual(["valid", "invalid"]);
  });

  test("a read step without its answer is refused, not taken for a read of nothing", () => {
    const answering = (step: string): string =>
      verdictOf(inTurn("txn [7 [[:w 0 1]]]", `txn [7 [[:r 0]]] -> [7 [${step}]]`));
    expect(answering("[:r 0 1]")).toBe("valid");
    expect(answering("[:r 0 nil]")).toBe("invalid");
    expect(answering("[:r 0]")).toContain("line 4: a step r has no value");
  });

  test("keys in a member of their own are refused, not merged", () => {
    const text = inTurn("txn [[:w 0 1]] :key 7", "txn [[:r 0 nil]] :key 8");
    expect(verdictOf(text)).toContain('line 1: this transaction has the "key" "7"');
  });
});

describe("kafka", () => {
  const sent = inTurn(
    "send [[:send 1 10] [:send 1 11] [:send 1 12]] -> [[:send 1 [0 10]] [:send 1 [1 11]] [:send 1 [2 12]]]",
  );
  const poll = (process: number, messages: string): string =>
    events(`${process} invoke poll [[:poll]]`, `${process} ok poll [[:poll {1 [${messages}]}]]`);
  const choose = (process: number, f: string): string =>
    events(`${process} invoke ${f} [1]`, `${process} ok ${f} [1]`);

  test("a log may move between subscribers, but no message may be passed over", () => {
    const polls = (f: string, ...between: string[]): string =>
      join(
        sent,
        choose(1, f),
        choose(2, "subscribe"),
        poll(1, "[0 10]"),
        ...between,
        poll(1, "[2 12]"),
      );
    expect(verdictOf(polls("subscribe", poll(2, "[1 11]")))).toBe("valid");
    expect(verdictOf(polls("subscribe"))).toBe("invalid");
    expect(verdictOf(polls("assign", poll(2, "[1 11]")))).toBe("invalid");
  });

  test("the outcome of a batch is that of each of its messages", () => {
    const batch = "send [[:send 1 10] [:send 1 11]]";
    const after = (type: string): string =>
      verdictOf(join(events(`0 invoke ${batch}`, `0 ${type} ${batch}`), poll(1, "[1 11]")));
    expect(["info", "fail"].map(after)).toEqual(["valid", "invalid"]);
  });

  test("each poll of an operation counts, and continues the one before", () => {
    const polling = (second: string): string =>
      verdictOf(
        join(
          sent,
          inTurn(`poll [[:poll] [:poll]] -> [[:poll {1 [[0 10]]}] [:poll {1 [${second}]}]]`),
        ),
      );
    expect(["[1 11]", "[1 99]", "[0 10]"].map(polling)).toEqual(["valid", "invalid", "invalid"]);
    expect(polling("11")).toContain("cannot be read (expected a list of [offset message])");
  });

  test("a step without an answer is reported with its line", () => {
    const dropped = inTurn("send [[:send 1 13] [:send 1 14]] -> [[:send 1 [3 13]]]");
    expect(verdictOf(join(sent, poll(1, "[0 10]"), dropped))).toContain("judged: line 5: ");
  });

  test.each([
    ["[[:poll 5]]", "ok", "[[:poll {}]]"],
    ["[[:poll]]", "info", "[[:poll {}] [:poll {1 [[3 99]]}]]"],
  ])("the surplus in %s with %s %s is reported", (steps, type, answers) => {
    const surplus = events(`2 invoke poll ${steps}`, `2 ${type} poll ${answers}`);
    const text = join(sent, poll(1, "[0 10] [1 11] [2 12]"), surplus);
    expect(verdictOf(text)).toContain("judged: line 5: ");
  });

  test("messages that nobody polled are counted, and are a question after an empty poll", () => {
    const first = join(sent, poll(1, "[0 10]"));
    expect(check(first).verdict.status).toBe("valid");
    expect(check(first).verdict.because).toContain("2 acknowledged messages went unread");
    expect(verdictOf(join(first, poll(1, "")))).toContain(
      "holds: 2 acknowledged messages went unread, such as 11 in log 1 (line 1), although a later poll (line 5)",
    );
    expect(verdictOf(join(first, poll(1, ""), poll(1, "[1 11] [2 12]")))).toBe("valid");
  });

  test("a successful poll must say what it returned", () => {
    const polling = (answer: string): string =>
      verdictOf(join(sent, poll(1, "[0 10] [1 11] [2 12]"), inTurn(`poll [[:poll]] -> ${answer}`)));
    expect(polling("[[:poll {}]]")).toBe("valid");
    expect(polling("[[:poll]]")).toMatch(/line 5: this poll does not say .* check history.txt/);
  });

  test.each([
    ["ok", "[3 10]"],
    ["info", "10"],
    ["fail", "10"],
  ])("a message that is sent again with the outcome %s accuses nobody", (type, answer) => {
    const again = events("0 invoke send [[:send 1 10]]", `0 ${type} send [[:send 1 ${answer}]]`);
    expect(verdictOf(join(sent, poll(1, "[0 10] [1 11] [2 12]"), again))).toContain(
      "line 5: 10 cannot be read (expected a message that is new to its log)",
    );
  });

  test("no message is said to be lost or kept unless it was read", () => {
    const countLost = (messages: string) => check(join(sent, poll(1, messages))).verdict.lostWrites;
    expect(countLost("[0 10] [1 11]")).toBeNull();
    expect(countLost("[0 10] [1 11] [2 12]")).toMatchObject({ count: 0 });
  });
});

describe("final reads", () => {
  const finalRead = (process: number, answer: string, type = "ok"): string =>
    events(`${process} invoke read nil :final? true`, `${process} ${type} read ${answer}`);
  const added = join(inTurn("add 1"), events("1 invoke add 2", "1 info add 2"));

  test("of a counter cannot lie between the possible sums", () => {
    expect(check(join(added, finalRead(2, "2"))).verdict.because).toContain(
      "client 2 returned 2, expected 1 plus any of the additions of unknown outcome (2)",
    );
  });

  test.each([
    ["add 1", "1", ":net-timeout"],
    ["add 1", "1", ":key-does-not-exist"],
    ["broadcast 1", "[1]", ":net-timeout"],
    ["broadcast 1", "[1]", ":key-does-not-exist"],
  ])("after %s, each client must get to read %s, also after %s", (write, answer, error) => {
    const failed = finalRead(1, `nil :error ${error}`, "fail");
    const text = join(inTurn(write), finalRead(0, answer), failed);
    expect(verdictOf(text)).toContain(
      `holds: the final read of client 1 (line 5) ended with the error ${error.slice(1)}`,
    );
    expect(verdictOf(join(text, finalRead(1, answer)))).toBe("valid");
  });

  test("of a counter must agree, also if an addition of unknown outcome explains each", () => {
    const reading = (...sums: string[]): string =>
      join(added, ...sums.map((sum, i) => finalRead(2 + i, sum)));
    expect(verdictOf(reading("1", "3"))).toContain(
      "holds: the final reads differ: 1 (line 5) and 3 (line 7)",
    );
    expect(check(reading("1", "1")).verdict.because).toMatch(
      /2 clients read 1 last, the sum of 1 acknowledged addition$/,
    );
    expect(check(reading("3", "3")).verdict.because).toContain(
      "the sum of 1 acknowledged addition and of some with an unknown outcome",
    );
  });
});

describe("two reads of transactions that differ", () => {
  const each = (type: string): string[] =>
    Array.from({ length: 200 }, (_, i) => `${i + 1} ${type} txn [[:w 0 ${i % 5}] [:w 1 ${i % 3}]]`);
  const reads = inTurn("txn [[:r 0 nil]] -> [[:r 0 1]]", "txn [[:r 0 nil]] -> [[:r 0 2]]");
  const written = events(...each("invoke"), ...each("ok"));

  test("need no search after all writes have ended, although values repeat", () => {
    expect(verdictOf(join(written, reads), { stepsMax: 100 })).toBe("invalid");
  });

  test.each(["info", "ok"])("are explained by a write that ends later with %s", (type) => {
    const [invoke, end] = ["invoke", type].map((one) => events(`300 ${one} txn [[:w 0 2]]`));
    expect(verdictOf(join(written, invoke!, reads, end!))).toBe("valid");
  });
});

describe("figures", () => {
  test.each([
    ["set", ["add 1", "read nil -> [1]", "add 2"], "read nil -> [1 2]"],
    ["set-full", ["add 1", "read nil -> [1]", "add 2"], "read nil -> [1 2]"],
    ["total-queue", ["enqueue 1", "enqueue 2", "dequeue nil -> 1"], "drain nil -> [2]"],
  ] as const)("%s: no loss needs a read that could have shown one", (name, calls, lastRead) => {
    const countLost = (text: string) => check(text, { workload: { name } }).verdict.lostWrites;
    expect(countLost(inTurn(...calls))).toBeNull();
    expect(countLost(inTurn(...calls, lastRead))).toMatchObject({ count: 0 });
  });

  test("an undecided check counts no losses", () => {
    const text = inTurn("enqueue 1", "enqueue 2", "dequeue nil -> [1 2]", "drain nil -> []");
    expect(check(text).verdict).toMatchObject({ status: "unknown", lostWrites: null });
  });

  test("a bank's total is that of the first read that another one confirms", () => {
    const findTotal = (...totals: number[]) =>
      check(inTurn(...totals.map((total) => `read nil -> {0 ${total}, 1 0}`))).workload;
    expect(findTotal(98, 100, 100, 100)).toMatchObject({ total: 100 });
    expect(findTotal(100, 100, 98, 98, 98)).toMatchObject({ total: 100 });
  });

  const findAgeMs = (formatTime: (ms: number) => unknown, options: CheckOptions = {}) => {
    const calls = [
      { op: "write", value: 1, at: 0 },
      { op: "write", value: 2, at: 1000 },
      { op: "read", value: 1, at: 21_100 },
    ].map(({ at, ...call }) => ({ ...call, start: formatTime(at), end: formatTime(at + 100) }));
    const { verdicts } = checkHistory(calls, options).verdict;
    return findDetails(verdicts, "fresh")?.staleForMs?.max;
  };

  test("times give durations only if they are dates, or their unit is stated", () => {
    const sinceEpoch = (ms: number): number => 1_790_000_000_000 + ms;
    expect(findAgeMs(sinceEpoch)).toBe(0);
    expect(findAgeMs(sinceEpoch, { timeUnit: "ms" })).toBe(20_000);
    expect(findAgeMs((ms) => new Date(sinceEpoch(ms)).toISOString())).toBe(20_000);
  });

  test("times in EDN are nanoseconds only with Jepsen's index, and that is said", () => {
    const read = (members: (index: number) => string, options: CheckOptions = {}) => {
      const lines = inTurn("write 1").split("\n");
      const text = join(...lines.map((line, i) => line.replace("}", ` ${members(i)}}`)));
      const { history, notes } = loadHistory(text, options);
      return [columnsOf(history).completedTime[0], ...notes];
    };
    const timed = (index: number): string => `:time ${5 * index}`;
    const indexed = (index: number): string => `:index ${index} ${timed(index)}`;

    expect(read(indexed)).toEqual([5, expect.stringContaining("taken to be nanoseconds")]);
    expect(read(timed)).toEqual([0, expect.stringContaining("the times have no unit")]);
    expect(read(indexed, { timeUnit: "ms" })).toEqual([5_000_000]);
    expect(read(timed, { timeUnit: "ns" })).toEqual([5]);
    expect(read((index) => `:index ${index}`)).toEqual([0]);
  });

  test("times without a unit still order transactions that have no invocations", () => {
    const steps = [[["w", "x", 1]], [["r", "x", null]], [["r", "x", null]]];
    const completions = steps.map((value, time) => ({
      process: Math.min(time, 1),
      type: "ok",
      f: "txn",
      value,
      time,
    }));
    const { verdict } = checkHistory(completions, { expect: "strict-serializable" });
    expect(verdict.status).toBe("invalid");
  });

  test("leases cannot be judged without a unit", () => {
    const calls = [{ client: 0, op: "acquire", key: "a", value: { leaseMs: 5 }, start: 1, end: 2 }];
    expect(() => checkHistory(calls)).toThrow("it is not known when a lease ends");
  });
});
