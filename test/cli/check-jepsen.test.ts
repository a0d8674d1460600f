/** What Jepsen and Maelstrom leave in their store, checked without options. */

import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { checkHistory } from "../../checker/check-history.js";
import { writeHistory } from "../../checker/history/convert.js";
import { expectStatus } from "../support/wording.js";
import { kvtestHere, repoRoot } from "./kvtest.js";

/** Operations that follow each other: `0 read nil -> 1`. `read!` is a final read. */
const edn = (...operations: readonly string[]): string =>
  operations
    .flatMap((operation) => {
      const [, process, f, mark, value, result = value] =
        /^(\d) (\w+)(!?) (.*?)(?: -> (.*))?$/.exec(operation)!;
      const rest = `:process ${process}, :f :${f}${mark === "!" ? ", :final? true" : ""}`;
      return [
        `{:type :invoke, ${rest}, :value ${value}}`,
        `{:type :ok, ${rest}, :value ${result}}`,
      ];
    })
    .join("\n");
const txt = (...operations: readonly string[]): string =>
  edn(...operations).replace(
    /^\{:type (\S+), :process (\d), :f (\S+), :value (.*)\}$/gm,
    "$2\t$1\t$3\t$4",
  );
const statusOf = (text: string): string =>
  checkHistory(text, { allowUntested: true }).verdict.status;

const send = (message: number, offset: number): string =>
  `0 send [[:send "t" ${message}]] -> [[:send "t" [${offset} ${message}]]]`;
const poll = (messages: string): string => `1 poll [[:poll]] -> [[:poll {"t" [${messages}]}]]`;
const sends = [send(7, 0), send(8, 1), send(9, 2)];
const assign = '1 assign ["t"]';

test.each<[workload: string, before: readonly string[], valid: string, invalid: string]>([
  ["broadcast", ["0 broadcast 1", "1 read nil -> []"], "1 read! nil -> [1]", "1 read! nil -> []"],
  ["g-counter", ["0 add 3", "2 read nil -> 0"], "1 read! nil -> 3", "1 read! nil -> 0"],
  ["g-set", ["0 add 3", "2 read nil -> []"], "1 read! nil -> [3]", "1 read! nil -> []"],
  [
    "echo",
    [],
    '0 echo "a" -> {:type "echo_ok" :echo "a"}',
    '0 echo "a" -> {:type "echo_ok" :echo "b"}',
  ],
  ["kafka, with offsets", [send(7, 0), poll("[0 7]")], send(8, 1), send(8, 0)],
  ["kafka, with a skip", [...sends, poll("[0 7]")], poll("[1 8]"), poll("[2 9]")],
  ["kafka, with a repetition", [...sends, poll("[0 7]")], poll("[1 8] [2 9]"), poll("[0 7]")],
  ["kafka, with a new assignment", [...sends, poll("[0 7]"), assign], poll("[1 8]"), poll("[2 9]")],
  [
    "a queue",
    ["0 enqueue 1", "0 enqueue 2", "1 dequeue nil -> 1"],
    "1 drain nil -> [1 2]",
    "1 drain nil -> [1]",
  ],
])("%s is recognised, also after a conversion", (_, before, valid, invalid) => {
  const texts = [valid, invalid].map((last) => edn(...before, last));
  expect(texts.map(statusOf)).toEqual(["valid", "invalid"]);
  for (const format of ["jsonl", "edn"] as const) {
    const converted = texts.map((text) =>
      [...writeHistory(checkHistory(text).history, format)].join(""),
    );
    expect(converted.map(statusOf)).toEqual(["valid", "invalid"]);
  }
});

test("a read without a key does not merge the keys, and a write without one is refused", () => {
  const keyed = edn("0 write [1 5]", "0 write [2 6]", "1 read [1 nil] -> [1 5]");
  const stray =
    "\n{:process 2 :type :invoke :f :read :value nil}\n{:process 2 :type :info :f :read :value nil}";
  expect(statusOf(keyed + stray)).toBe("valid");
  expect(statusOf(`${keyed}\n${edn("1 read nil -> [1 6]")}`)).toBe("invalid");
  expect(() => statusOf(`${keyed}\n${edn("1 write 7")}`)).toThrowErrorMatchingInlineSnapshot(`
    [Error: invalid history:
    line 7: this write has no key, but line 5 has [key value]]
  `);
});

test("an error in history.txt may have several lines, but an operation may not be damaged", () => {
  const crashed =
    '2\t:invoke\t:write\t4\n2\t:info\t:write\t4\tindeterminate: odd reply to\n\n{:type "write"}\n';
  expect(statusOf(crashed + txt("0 write 1", "1 read nil -> 4"))).toBe("valid");
  expect(() => statusOf(`${crashed}0\t:invok\t:write\t1`)).toThrow("line 5");
});

const logOf = (command: string, history: string): string => {
  const prefix = "2025-03-04 09:00:00,000{GMT}\tINFO\t[jepsen test runner] jepsen.";
  const settings = Array.from({ length: 200 }, (_, i) => ` :setting-${i} ${i}`).join("\n");
  const operations = history.replace(/^(?=\d)/gm, `${prefix}util: `);
  return `${prefix}core: Command line:\nlein run test ${command}\n${prefix}core: Running test:\n{:name "x"\n${settings}}\n${operations}\n`;
};

test("jepsen.log names the workload and the expectation", () => {
  const stale = txt("0 txn [[:w 1 1]]", "1 txn [[:r 1 nil]]");
  expect(statusOf(logOf("-w txn-rw-register --bin x", stale))).toBe("invalid");
  expect(
    statusOf(logOf("-w txn-rw-register --bin x --consistency-models read-committed", stale)),
  ).toBe("valid");
  const lagging = txt("0 add 3", "1 read nil -> 0", "1 read nil -> 3");
  expect(statusOf(logOf("-w g-counter --bin x", lagging))).toBe("valid");
  expect(checkHistory(lagging).verdict).toMatchObject({
    status: "unknown",
    because: expect.stringContaining("--workload eventual-counter") as string,
  });
  // Maelstrom's keys are known to be empty at first.
  expect(statusOf(logOf("-w lin-kv --bin x", txt("0 read [1 nil] -> [1 0]")))).toBe("invalid");
});

test("--time-unit states the unit of a file's times, and is validated", async () => {
  const file = "src/docs/examples/histories/stale-read.jsonl";
  expect(await check(file)).not.toContain("out of date");
  expect(await check(file, "--time-unit", "s")).toContain("up to 10 s out of date");
  expect(await check(file, "--time-unit", "h")).toContain("expected one of ns, us, ms, s");
});

function createStore(name: string, files: { readonly [name: string]: string }): string {
  const store = mkdtempSync(join(tmpdir(), "kvtest-store-"));
  onTestFinished(() => rmSync(store, { recursive: true }));
  const dir = join(store, name, "20250304T090000.000Z");
  mkdirSync(dir, { recursive: true });
  for (const [file, text] of Object.entries(files)) writeFileSync(join(dir, file), text);
  symlinkSync(dir, join(store, "latest"));
  return store;
}

const check = async (...args: readonly string[]): Promise<string> => {
  const { stdout, stderr } = await kvtestHere(["check", ...args], repoRoot);
  return stdout + stderr;
};

test("a folder gives the history and the workload, but not the verdict", async () => {
  const results = "{:net {:msgs-per-op 2.0} :valid? true}";
  const store = (last: number): string =>
    createStore("g-counter", {
      "results.edn": results,
      "history.txt": txt("0 add 3", "1 read nil -> 0", `1 read nil -> ${last}`),
    });
  expect(await check(join(store(3), "latest"))).toMatch(
    /^VALID {2}eventual-counter.*found .*history.txt/s,
  );
  const wrong = await check(store(2));
  expect(expectStatus("INVALID", wrong).split("\n")[0]).toMatchInlineSnapshot(
    `"a counter was wrong"`,
  );
  expect(wrong).toMatch(/eventual-counter .*--workload/);
  expect(await check(join(createStore("x", { "results.edn": results }), "latest"))).toMatch(
    /cannot be read.*history.edn/,
  );
});

test("if history.edn lacks the messages of a poll, a whole file that has them is checked", async () => {
  const before = [...sends, poll("[0 7]"), assign];
  const withoutMessages = edn(...before, "1 poll [[:poll]]");
  const checkWith = (files: { readonly [name: string]: string }): Promise<string> =>
    check(createStore("kafka", { "history.edn": withoutMessages, ...files }));
  const whole = txt(...before, poll("[0 7] [1 8] [2 9]"));

  expect(await checkWith({ "history.txt": whole })).toMatch(
    /^VALID.*history.txt,\s+and\s+used\s+it\s+because\s+history.edn/s,
  );
  const lost = txt(...before, poll("[0 7] [2 9]"));
  expect(await checkWith({ "history.txt": lost })).toMatch(/^INVALID.*without\s+message\s+8/s);

  const cutShort = txt(...before);
  expect(await checkWith({ "history.txt": cutShort })).toMatch(/^UNKNOWN/);
  const log = whole.replaceAll(/^/gm, "INFO  jepsen.util - ");
  expect(await checkWith({ "history.txt": cutShort, "jepsen.log": log })).toMatch(
    /^VALID.*found\s+\S*jepsen.log/s,
  );
});

test("only the analysis in a log may have another encoding than UTF-8", () => {
  const operations = txt("0 write 1", "1 read nil -> 1").replaceAll(/^/gm, "INFO  jepsen.util - ");
  const end = "INFO  jepsen.core - Run complete, writing";
  const cheer = "Everything looks good! \u00A9c";
  const checkLines = (...lines: readonly string[]): string =>
    checkHistory(Buffer.from(lines.join("\n"), "latin1"), { allowUntested: true }).verdict.status;

  expect(checkLines(operations, end, cheer)).toBe("valid");
  expect(() => checkLines(operations, cheer, end)).toThrow("is not UTF-8");
  const late = 'INFO  jepsen.util - 0 :invoke :write "\u00A9"';
  expect(() => checkLines(operations, end, late)).toThrow("is not UTF-8");
});

test("an empty history.edn does not hide history.txt, and a fault is named only if it came first", async () => {
  const [stale, fault] = [
    txt("0 write 1", "0 write 2", "1 read nil -> 1"),
    ":nemesis\t:info\t:start\tnil\n".repeat(2),
  ];
  const report = (text: string): Promise<string> =>
    check(createStore("x", { "history.edn": "", "history.txt": text }));
  const later = await report(`${stale}\n${fault}`);
  expect(later).toMatch(/^INVALID/);
  expect(later.replaceAll("\n", " ")).toContain("It was first seen before any fault.");
  expect(await report(fault + stale)).toContain("1. The fault at");
});

test.each([
  ["stop-node", "start-node"],
  ["start-node", "stop-node"],
  ["stop", "start"],
  ["wobble", "heal"],
])("a violation between %s and %s shows the event, and expects no cause", async (first, second) => {
  const log = (f: string): string => `:nemesis\t:info\t:${f}\t"n2"\n`.repeat(2);
  const stale = txt("0 write 1", "0 write 2", "1 read nil -> 1");
  const output = await check(
    createStore("x", { "history.txt": `${log(first)}${stale}\n${log(second)}` }),
  );
  expect(output.replaceAll("\n", " ")).toContain(`the nemesis logged ${first} (n2)`);
  expect(output).not.toMatch(/fault/i);
});

test("the kind of checker in the results says whether reads may be stale", async () => {
  const history = edn("0 add 3", "1 read nil -> []", "2 read nil -> [3]");
  expect(await check(createStore("x", { "history.edn": history }))).toMatch(/^INVALID/);
  const store = createStore("x", { "history.edn": history, "results.edn": "{:stable-count 1}" });
  expect(await check(store)).toMatch(/^VALID {2}set-full/);
  expect(await check(store, "--workload", "set-full")).toMatch(/^INVALID/);
});

test("a file takes the options of its workload, and a function that converts it", async () => {
  const store = createStore("x", {
    "queue.edn": edn("0 enqueue 1", "1 dequeue nil -> 1", "1 drain nil -> [1]"),
    "bank.edn": edn("0 transfer {:from 0 :to 1 :amount 1}", "1 read nil -> {0 4 1 5}"),
    "own.csv": "at,cmd,arg\n1,write,1\n5,read,2\n",
    "map.ts":
      "export default (r: { at: number; cmd: string; arg: number }) => ({ f: r.cmd, value: r.arg, start: r.at, end: r.at });",
  });
  const [queue, bank, own, map] = ["queue.edn", "bank.edn", "own.csv", "map.ts"].map((name) =>
    join(store, "latest", name),
  );
  expect(await check(queue!)).toMatch(/^VALID/);
  expect(await check(queue!, "--set", "workload.delivery=exactly-once")).toMatch(/^INVALID/);
  expect(await check(bank!)).toMatch(/^VALID/);
  expect(await check(bank!, "--set", "workload.total=10")).toMatch(/^INVALID/);
  expect(await check(own!, "--map", map!)).toMatch(/^INVALID/);
});

test("a stale last read of a bank is a violation only if the level of its test forbids it", async () => {
  const judge = (level: string, lastRead: string): Promise<string> => {
    const transfer = "0 transfer {:from 0 :to 1 :amount 1}";
    const store = createStore("bank", {
      "history.edn": edn("1 read nil -> {0 5 1 5}", transfer, `1 read nil -> ${lastRead}`),
      "jepsen.log": `{:consistency-models [:${level}]}`,
    });
    return check(store);
  };
  expect(await judge("strict-serializable", "{0 5 1 5}")).toMatch(/^INVALID/);
  expect(await judge("snapshot-isolation", "{0 5 1 5}")).toMatch(/^UNKNOWN/);
  expect(await judge("snapshot-isolation", "{0 3 1 7}")).toMatch(/^INVALID/);
  expect(await judge("snapshot-isolation", "{0 4 1 6}")).toMatch(/^VALID/);
});

test("in the folder of one independent key, skipped indexes explain no violation", async () => {
  const text = edn("0 write 1", "0 write 2", "1 read nil -> 1")
    .split("\n")
    .map((line, i) => line.replace("{", `{:index ${3 * i}, `))
    .join("\n");
  const whole = join(createStore("register", { "history.edn": text }), "latest");
  const ofKey = join(whole, "independent", "7");
  mkdirSync(ofKey, { recursive: true });
  writeFileSync(join(ofKey, "history.edn"), text);

  expect(await check(whole)).toMatch(/^UNKNOWN/);
  expect(await check(ofKey)).toMatch(/^INVALID/);
  expect(await check(join(ofKey, "history.edn"))).toMatch(/^INVALID/);
});
