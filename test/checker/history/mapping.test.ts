/**
 * Logs of other tools: the mapping that is proposed, and what happens if the verdict depends on a
 * guess.
 */

import { describe, expect, test } from "vitest";
import { checkHistory, type CheckOptions, HistoryError } from "../../../checker/check-history.js";
import { writeHistory } from "../../../checker/history/convert.js";
import { selects } from "../../../checker/history/mapping.js";
import { drawsOf } from "../linearizability/random.js";

/** The status, with the reason if it is unknown; or why the text is refused. */
function verdictOf(text: string, options: CheckOptions | string = {}): string {
  try {
    const given = typeof options === "string" ? { map: options } : options;
    const { status, because } = checkHistory(text, { allowVacuous: true, ...given }).verdict;
    return status === "unknown" ? `unknown: ${because}` : status;
  } catch (error) {
    if (!(error instanceof HistoryError)) throw error;
    return `refused: ${error.problems.map(({ message }) => message).join("; ")}`;
  }
}

const lines = (records: readonly object[]): string =>
  records.map((record) => JSON.stringify(record)).join("\n");
/** Calls that follow each other. */
const calls = (...records: readonly object[]): string =>
  lines(records.map((record, i) => ({ client: i % 2, ...record, start: 10 * i, end: 10 * i + 5 })));
const porcupine = (...pairs: readonly (readonly [object, object])[]): string =>
  lines(
    pairs.map(([Input, Output], i) => ({
      ClientId: 0,
      Input,
      Call: 10 * i,
      Output,
      Return: 10 * i + 5,
    })),
  );
const write = (value: unknown, more: object = {}): object => ({ op: "write", value, ...more });
const read = (result: unknown, more: object = {}): object => ({ op: "read", result, ...more });
const cas = (from: number, to: number, more: object): object => ({
  op: "cas",
  value: [from, to],
  ...more,
});

describe("outcomes", () => {
  test.each<[what: string, text: string, verdict: string]>([
    [
      "a read of a word that was written is data",
      calls(write("failed"), write("up"), read("failed")),
      "invalid",
    ],
    ["the error OK is none", calls(write(1, { err: "OK" }), read(null, { err: "" })), "invalid"],
    [
      "a missing key is an answer",
      calls(write(1), read(null, { error: "key not found" })),
      "invalid",
    ],
    [
      "a missing key may be right",
      calls(read(null, { error: "ErrNoKey" }), write(1), read(1)),
      "valid",
    ],
    ["a timeout is no answer", calls(write(1), read(null, { error: "i/o timeout" })), "valid"],
    [
      "a write with any error may happen",
      calls(write(1, { error: "EOF" }), read(null), read(1)),
      "valid",
    ],
    [
      "a cas that returned 0 did not happen",
      calls(write(1), cas(5, 2, { result: 0 }), read(1)),
      "valid",
    ],
    [
      "a cas that returned 1 happened",
      calls(write(1), cas(1, 2, { result: 1 }), read(1)),
      "invalid",
    ],
    [
      "the flag unknown counts first",
      calls(write(1, { ok: false, unknown: true }), read(1, { ok: true })),
      "valid",
    ],
    [
      "a cas may name what it expects",
      calls(write(1), { op: "cas", expected: 1, value: 2 }, read(1)),
      "invalid",
    ],
    [
      "the type may be the operation",
      calls({ type: "write", value: 1 }, { type: "read", result: null }),
      "invalid",
    ],
  ])("%s", (_, text, verdict) => {
    expect(verdictOf(text)).toBe(verdict);
  });

  test.each<
    [what: string, text: string, selector: string, verdicts: { readonly [outcome: string]: string }]
  >([
    [
      "an unknown error",
      calls(write(1), read(null, { error: "E17" })),
      "error:E17",
      { no: "invalid", info: "valid" },
    ],
    [
      "false",
      calls(write(1, { ok: false }), read(1, { ok: true })),
      "type:false",
      { fail: "invalid", info: "valid" },
    ],
    [
      "a status",
      calls(write(1, { status: 504 }), read(null, { status: "ok" })),
      "type:504",
      { ok: "invalid", info: "valid" },
    ],
    [
      "a result of a cas",
      calls(write(1), cas(5, 2, { result: -1 }), read(1)),
      "cas:-1",
      { ok: "invalid", no: "valid" },
    ],
    [
      "a word that nobody wrote",
      calls(write(1), read("timeout")),
      "read:timeout",
      { ok: "invalid", info: "valid" },
    ],
  ])("%s is refused with the rule that settles it", (_, text, selector, verdicts) => {
    expect(verdictOf(text)).toMatch(new RegExp(`^refused: .*--map '${selector}=`));
    for (const [outcome, verdict] of Object.entries(verdicts)) {
      expect(verdictOf(text, `${selector}=${outcome}`)).toBe(verdict);
    }
  });

  test("a guess that does not matter is no obstacle", () => {
    expect(verdictOf(calls(read(null, { error: "E17" }), write(1), read(1)))).toBe("valid");
    expect(verdictOf(calls(write(1), read(null, { error: "E17" }), read(7)))).toBe("invalid");
  });
});

describe("results with two meanings", () => {
  const increment = (result: number, value = 1): object => ({ op: "increment", value, result });

  test("increments that return their argument may have lost an update", () => {
    for (const text of [
      calls(increment(1), increment(1)),
      calls(increment(5, 5), increment(5, 5), read(10)),
    ]) {
      expect(verdictOf(text)).toMatch(/^refused: .*returns=state.*returns=argument/);
      expect([verdictOf(text, "returns=state"), verdictOf(text, "returns=argument")]).toEqual([
        "invalid",
        "valid",
      ]);
    }
    for (const map of ["", "returns=state"]) {
      expect(verdictOf(calls(increment(1), increment(2)), map)).toBe("valid");
      expect(verdictOf(calls(increment(1), read(1)), map)).toBe("valid");
    }
    const add = { op: "increment", value: 1 };
    expect(verdictOf(calls(add, add, read(2)))).toBe("valid");
    expect(verdictOf(calls({ ...add, result: "ok" }, { ...add, result: "ok" }, read(2)))).toBe(
      "valid",
    );
  });

  test("increments of Jepsen repeat their argument, also after a conversion", () => {
    const add = ["invoke", "ok"]
      .map((type) => `{:process 0 :type :${type} :f :increment :value 1}\n`)
      .join("");
    const converted = [...writeHistory(checkHistory(add + add).history, "calls")].join("");
    expect([verdictOf(add + add), verdictOf(converted)]).toEqual(["valid", "valid"]);
  });

  test.each([
    [0, 2],
    [1, 1],
    [2, 2],
  ])("a cas from 0 to 2 that returns %i may have found that", (found, after) => {
    const text = (before: number, last: number): string =>
      calls(write(before), { op: "cas", expected: 0, value: 2, result: found }, read(last));
    expect(verdictOf(text(found, after))).toMatch(/^refused: .*returns=state/);
    expect(verdictOf(text(found, after), "returns=state")).toBe("valid");
    expect(verdictOf(text(found, 3 - after), "returns=state")).toBe("invalid");
    expect(verdictOf(text(7, 7), "returns=state")).toBe("invalid");
  });

  test("a cas may return a flag or its new value", () => {
    const text = (result: number): string =>
      calls(write(0), { op: "cas", expected: 0, value: 2, result }, read(2));
    expect([1, 0].map((flag) => verdictOf(text(flag), "cas:1=ok,cas:0=no"))).toEqual([
      "valid",
      "invalid",
    ]);
    expect(verdictOf(text(2), "returns=argument")).toBe("valid");
  });

  test("the result of a read may be its outcome", () => {
    const text = (value: number): string =>
      calls(write(7, { result: true }), read(true, { value }));
    expect(verdictOf(text(7))).toMatch(/^refused: .*--map type=result/);
    expect([7, 8].map((value) => verdictOf(text(value), "type=result"))).toEqual([
      "valid",
      "invalid",
    ]);
    expect(verdictOf(calls(write(7), read(200, { value: 7 })))).toMatch(
      /^refused: .*--map type=result/,
    );
    expect(verdictOf(calls(write(true), write(false), read(true)))).toBe("invalid");
  });

  test("no outcome is suggested for an unknown status", () => {
    expect(verdictOf(calls(write(1, { status: 409 })))).toContain("'type:409=OUTCOME'");
  });
});

describe("fields that were not used", () => {
  test("are not suggested as the key if they are flags", () => {
    const verdict = verdictOf(calls(write(1, { found: false }), read(1, { found: true })));
    expect(verdict).toMatch(/^refused: .*ignore=found/);
    expect(verdict).not.toContain("key=");
  });

  const keyed = calls(write(1, { path: "/a" }), write(2, { path: "/b" }), read(1, { path: "/a" }));

  test("may be the key", () => {
    expect(verdictOf(keyed)).toMatch(/^refused: .*--map key=path/);
    expect(verdictOf(keyed, "key=path")).toBe("valid");
    expect(verdictOf(keyed, "ignore=path")).toBe("invalid");
  });

  test("may hide a violation", () => {
    expect(verdictOf(calls(write(1, { rev: 0 }), write(2, { rev: 0 }), read(2)))).toMatch(
      /^refused: .* rev/,
    );
    const put = [{ Op: "put", Key: "k", Value: "a", Rev: 0 }, {}] as const;
    expect(verdictOf(porcupine(put, put))).toMatch(/^refused: .* Input.Rev/);
  });

  test("are only listed if they are the same in all operations concerned", () => {
    expect(
      verdictOf(
        calls(write(1, { path: "/a" }), read(null, { path: "/a" }), read(1, { path: "/b" })),
      ),
    ).toBe("invalid");
    const { verdict, notes } = checkHistory(
      calls(write(1, { dc: "eu", latency: 3 }), read(1, { dc: "eu", latency: 4 })),
    );
    expect([verdict.status, notes]).toEqual([
      "valid",
      ["read with --map 'process=client,f=op,ignore=latency'", "not used: dc"],
    ]);
  });
});

test("the printed mapping gives the same operations", () => {
  const text = porcupine(
    [
      { Op: 1, Key: "k", Value: "p" },
      { Value: "", Err: "OK" },
    ],
    [
      { Op: 2, Key: "k", Value: "q" },
      { Value: "", Err: "dial: timed out, isn't it" },
    ],
    [
      { Op: 0, Key: "j", Value: "" },
      { Value: "", Err: "ErrNoKey" },
    ],
    [
      { Op: 0, Key: "k", Value: "" },
      { Value: "pq", Err: "OK" },
    ],
  );
  const first = checkHistory(text);
  expect(
    first.history.operations.map(({ f, key, type, result }) => [f, key, type, result]),
  ).toEqual([
    ["put", "k", "ok", "p"],
    ["append", "k", "info", ""],
    ["get", "j", "ok", null],
    ["get", "k", "ok", "pq"],
  ]);
  const again = checkHistory(text, { map: /'(.*)'/.exec(first.notes[0]!)![1]! });
  expect(JSON.stringify(again.history.operations)).toBe(JSON.stringify(first.history.operations));
});

test("rules can rename operations and reach into values", () => {
  const text = calls(
    { cmd: "SET", args: ["x", 1] },
    { cmd: "FETCH", args: ["x"], reply: { data: null } },
  );
  const map = "f=cmd,f:SET=write,f:FETCH=read,key=args.0,value=args.1,result=reply.data";
  expect(verdictOf(text, map)).toBe("invalid");
  expect(verdictOf(text.replace("null", "1"), map)).toBe("valid");
});

test("a function converts records of JSON, EDN and tables, and may leave some out", () => {
  const mapRecord = ({ at, cmd, arg }: { readonly [name: string]: unknown }): object | null =>
    cmd === "ping" ? null : { f: cmd, value: arg, start: at, end: Number(at) + 1 };
  for (const text of [
    '{"at":1,"cmd":"write","arg":1}\n{"at":3,"cmd":"ping"}\n{"at":5,"cmd":"read","arg":2}',
    "{:at 1 :cmd :write :arg 1}\n{:at 3 :cmd :ping}\n{:at 5 :cmd :read :arg 2}",
    "at,cmd,arg\n1,write,1\n3,ping,\n5,read,2",
  ]) {
    expect(verdictOf(text, { mapRecord })).toBe("invalid");
    expect(verdictOf(text.replace("2", "1"), { mapRecord })).toBe("valid");
    expect(verdictOf(text, { mapRecord: () => JSON.parse("{") as object })).toMatch(
      /^refused: the function of --map failed/,
    );
  }
});

test.each([
  ["path", "expected FIELD=NAME"],
  ["keys=path", "expected one of the fields"],
  ["error:x=maybe", "expected one of the outcomes"],
])("the rule %s is refused", (map, problem) => {
  expect(verdictOf(calls(write(1)), map)).toContain(problem);
});

test("a star in a rule stands for any characters", () => {
  expect(
    ["a*c", "*b*", "abc*", "*", "a*b*c"].filter((pattern) => !selects(pattern, "abc")),
  ).toEqual([]);
  expect(
    ["ab", "ab*bc", "*d*", "b*", "*c*b*"].filter((pattern) => selects(pattern, "abc")),
  ).toEqual([]);
});

describe("values", () => {
  const table = (...rows: readonly string[]): string =>
    ["op,value,start,end", ...rows.map((row, i) => `${row},${2 * i},${2 * i + 1}`)].join("\n");

  test("that were both written are different", () => {
    expect(verdictOf(table("write,1.1", "write,1.10", "read,1.1"))).toBe("invalid");
    expect(verdictOf(calls(write({ id: "1" }), write({ id: 1 }), read({ id: "1" })))).toBe(
      "invalid",
    );
  });

  test("in two notations leave the verdict open, unless there is a violation in any case", () => {
    for (const text of [calls(write(1), read("1")), table("write,1.5", "read,1.50")]) {
      expect(verdictOf(text)).toMatch(/^unknown: .*values=numbers/);
      expect([verdictOf(text, "values=numbers"), verdictOf(text, "values=exact")]).toEqual([
        "valid",
        "invalid",
      ]);
    }
    expect(verdictOf(calls(write(1), write(2), read("1")))).toBe("invalid");
  });
});

describe("times", () => {
  test("that cannot be read are refused, but a call may have no end", () => {
    const text = (end: unknown): string =>
      lines([
        { ...write(1), start: 1, end },
        { ...read(null), start: 8, end: 9 },
      ]);
    for (const end of ["5ms", true, {}]) {
      expect(verdictOf(text(end))).toMatch(/^refused: the time of the return/);
    }
    for (const end of [null, "", undefined]) expect(verdictOf(text(end))).toBe("valid");
  });

  test("show that logs were joined, whatever their unit", () => {
    const events = [
      [1, "invoke", "read", null, 3],
      [1, "ok", "read", null, 4],
      [0, "invoke", "write", 1, 1],
      [0, "ok", "write", 1, 2],
    ];
    const json = lines(
      events.map(([process, type, f, value, time]) => ({ process, type, f, value, time })),
    );
    for (const text of [json, json.replace(/"(\w+)":/g, ":$1 ").replaceAll("null", "nil")]) {
      expect(verdictOf(text)).toMatch(/^refused: the time goes back/);
      expect(verdictOf(text, "ignore=time")).toBe("valid");
    }
  });

  test("that are equal keep the order of a client, or leave the verdict open", () => {
    const at = (client: number, record: object): object => ({
      client,
      ...record,
      start: 5,
      end: 5,
    });
    const forgetful = [at(0, write(1)), at(0, read(null))];
    expect(verdictOf(lines(forgetful))).toBe("invalid");
    const both = lines([
      at(1, read(null, { key: "y" })),
      at(1, read(null, { key: "y" })),
      ...forgetful,
    ]);
    expect(verdictOf(both)).toMatch(/^unknown: .*ties=concurrent/);
    expect(verdictOf(both, "ties=concurrent")).toBe("valid");
  });

  test("of a coarse clock never accuse a correct register", () => {
    const draw = drawsOf(5);
    const seen = new Set<string>();
    for (let round = 0; round < 300; round++) {
      // Each step of a client is the invocation, the effect or the completion of its call.
      const open = new Map<number, { [name: string]: unknown }>();
      const done: object[] = [];
      let state: number | null = null;
      for (let step = 0; step < 40 || open.size > 0; step++) {
        const [client, time] = [Math.floor(draw() * 3), Math.floor(step / 7)];
        const call = open.get(client);
        if (call === undefined) {
          if (step < 40) open.set(client, { client, start: time });
        } else if (call["op"] === undefined) {
          Object.assign(call, draw() < 0.5 ? write((state = step)) : read(state));
        } else if (open.delete(client)) done.push({ ...call, end: time });
      }
      seen.add(verdictOf(lines(done)).split(":")[0]!);
      expect(verdictOf(lines(done), "ties=concurrent"), lines(done)).toBe("valid");
    }
    expect([...seen].sort()).toEqual(["unknown", "valid"]);
  });
});

describe("another initial value", () => {
  test("leaves the verdict open and is named", () => {
    const text = calls(read(0), write(0), write(5), read(5));
    expect(verdictOf(text)).toMatch(/^unknown: .*held 0 .*--initial 0 /);
    expect(verdictOf(text, { initial: { kind: "observed" } })).toBe("valid");
    expect(verdictOf(text, { initial: { kind: "value", value: null } })).toBe("invalid");
    expect(verdictOf(calls(read(7, { key: "a" }), read(8, { key: "b" })))).toMatch(
      /^unknown: .*--initial observed/,
    );
    expect(verdictOf(calls(write(4, { error: "timeout" }), read(0)))).toMatch(/^unknown: /);
  });

  test("may be that of another key where values repeat", () => {
    const ofOtherKey = write(4, { key: "a" });
    expect(verdictOf(calls(ofOtherKey, ofOtherKey, read(4, { key: "b" })))).toMatch(
      /^unknown: .*--initial 4/,
    );
  });

  test("is ruled out in the history of a run", () => {
    const events = ["invoke", "ok"].map((type) => ({ process: 0, type, f: "read", value: 0 }));
    const start = { process: "nemesis", type: "info", f: "start", phase: "run", value: {} };
    expect(verdictOf(lines(events))).toMatch(/^unknown: .*--initial 0/);
    expect(verdictOf(lines([start, ...events]))).toBe("invalid");
  });

  test("excuses no other violation", () => {
    expect(verdictOf(calls(read(0), write(0), write(5), read(0)))).toBe("invalid");
    expect(verdictOf(calls(read(null), read(0)))).toBe("invalid");
    expect(verdictOf(calls(write(4, { key: "a" }), read(4, { key: "b" })))).toBe("invalid");
  });
});

describe("a revision that the store returned", () => {
  const put = (value: number, revision: number): object => ({
    op: "put",
    key: "a",
    value,
    revision,
  });
  const get = (value: number, revision: number): object => ({
    op: "get",
    key: "a",
    value,
    revision,
  });
  const correct = calls(put(1, 5), put(2, 6), get(2, 6));

  test("is not taken for a condition, or for the number of changes", () => {
    expect(verdictOf(correct, "version=revision")).toMatch(
      /^refused: .* use --map ignore=revision instead/,
    );
    expect(verdictOf(correct, "result-version=revision")).toMatch(
      /^refused: .* use --map ignore=revision instead/,
    );
    expect(verdictOf(correct, "ignore=revision")).toBe("valid");
    expect(verdictOf(correct, "version=revision,returns=argument")).toBe("invalid");
  });

  test.each([[{}], [{ revision: 0 }]])(
    "is not taken for a condition if the invocations have %j",
    (asked) => {
      const events = [1, 2].flatMap((value) => [
        { process: 0, type: "invoke", f: "put", key: "a", value, ...asked },
        { process: 0, type: "ok", f: "put", key: "a", value, revision: 4 + value },
      ]);
      expect(verdictOf(lines(events), "version=revision")).toMatch(/^(refused|unknown)/);
    },
  );

  test("does not excuse what is wrong in both readings", () => {
    expect(verdictOf(calls(put(1, 5), put(2, 6), get(1, 5)), "version=revision")).toBe("invalid");
    expect(verdictOf(calls(put(1, 0), put(2, 0)), "version=revision")).toBe("invalid");
    expect(verdictOf(calls(put(1, 6), put(2, 5)), "version=revision")).toBe("invalid");
    expect(verdictOf(calls(put(1, 0), put(2, 1), get(2, 2)), "version=revision")).toBe("valid");
  });
});

test("a scan with a field that may be its limit is not accused of missing rows", () => {
  const scan = { op: "scan", value: ["a", "z"], result: { a: 1 }, count: 1 };
  const text = calls({ op: "init", value: { a: 1, b: 2 } }, scan);
  expect(verdictOf(text)).toMatch(/^refused: the verdict may depend on count/);
  expect(verdictOf(text, "ignore=count")).toBe("invalid");
});
