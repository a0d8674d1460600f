/** Files as people, Windows and spreadsheets save them give the result of a clean one, or their cause. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { longTest } from "../support/long-tests.js";
import { freshDir, kvtest, kvtestHere } from "./kvtest.js";

type Content = string | Uint8Array;

function save(files: { readonly [name: string]: Content }): string {
  const dir = freshDir();
  for (const [name, content] of Object.entries(files)) writeFileSync(join(dir, name), content);
  return dir;
}

const withMark = (text: string): string => `\uFEFF${text}`;
const inUtf16 = (text: string): Uint8Array => Buffer.from(withMark(text), "utf16le");
const inWindows1252 = (text: string): Uint8Array => Buffer.from(text, "latin1");

type Form = readonly [name: string, change: (text: string) => Content];

const FORMS: readonly Form[] = [
  ["a byte order mark", withMark],
  ["UTF-16", inUtf16],
  ["UTF-16 with the high byte first", (text) => Buffer.from(inUtf16(text)).swap16()],
  ["the line ends of Windows", (text) => text.replaceAll("\n", "\r\n")],
  ["carriage returns", (text) => text.replaceAll("\n", "\r")],
  ["mixed line ends", (text) => text.replace("\n", "\r\n")],
  ["blank lines", (text) => `\n${text.replaceAll("\n", "\n  \n")}`],
  ["comments", (text) => `${"#".repeat(60)}\n# Anna's, too\n${text}  # the end\n`],
];

const TABLE = `client,op,item,value,start,end
0,put,x,Möller,10,20
0,put,x,Müller,30,40
1,get,x,Möller,50,60
`;
const MAP =
  'export default (r) => ({ client: r.client, op: r.op, key: r.item, value: r.value || null, type: "ok", start: r.start, end: r.end });';

const checkTable = (table: Content, map = MAP) =>
  kvtestHere(["check", "h.csv", "--map", "map.mjs"], save({ "h.csv": table, "map.mjs": map }));

test.each<Form>([
  ...FORMS,
  ["semicolons", (text) => text.replaceAll(",", ";")],
  ["tabs", (text) => text.replaceAll(",", "\t")],
  ["the separator in its first line", (text) => `sep=;\n${text.replaceAll(",", ";")}`],
  ["spaces after the commas", (text) => text.replaceAll(",", ", ")],
  ["a space after a name", (text) => text.replace("value", "value ")],
  ["rows of separators", (text) => `# exported,,,,,\n${text},,,,,\n`],
  ["a column called #", (text) => text.replaceAll(/^(?=.)/gm, "7,").replace("7", "#")],
])("a table with %s shows its stale read", async (_, change) => {
  expect(await checkTable(change(TABLE))).toMatchObject({
    exitCode: 1,
    stdout: expect.stringMatching(/Müller.*3 operations by 2 clients on 1 key/s),
  });
});

test.each<readonly [string, Content, string]>([
  ["in Windows-1252", inWindows1252(TABLE), "it is not valid UTF-8 (save it as UTF-8)"],
  ["in UTF-16 without a mark", Buffer.from(TABLE.replaceAll(/[öü]/g, ""), "utf16le"), "UTF-16"],
  ["with a capital", TABLE.replace("item", "Item"), 'has no column "item" (it has "client",'],
  ["below a title", `Results\n${TABLE}`, "line 2 has 6 cells, but line 1 has 1"],
  ["of 20,000 columns", "a,".repeat(20_000), "line 1 has more than 16,384 cells"],
])("a table %s is refused with the cause", async (_, table, cause) => {
  expect(await checkTable(table)).toMatchObject({
    exitCode: 254,
    stderr: expect.stringContaining(cause),
  });
});

test("a module may ask whether a table has a column, but not read one beyond a row", async () => {
  const asking = MAP.replace('"ok"', '"error" in r ? "fail" : "ok"');
  expect((await checkTable(TABLE, asking)).exitCode).toBe(1);
  const { stderr } = await checkTable("put,1\n", "export default (r) => ({ value: r[2] })");
  expect(stderr).toContain('the table has no column "2" (it has 0 to 1)');
});

test.each([
  [`${TABLE}#1,get,x,,70,80\n`, "lines that begin with # were read as rows"],
  [`${TABLE}1,get,y,,1.070,1.080\n`.replaceAll(",", ";"), "a point as in 1.070 begins a fraction"],
])("a table with two readings gets a note: %j", async (table, note) => {
  expect((await checkTable(table)).stdout).toContain(note);
});

test("lines of text may end with carriage returns", async () => {
  const dir = save({
    "h.txt": "put a 1\rput b 2\rget a 3\r",
    "map.mjs": `export default (line) => {
      const [op, value, start] = line.split(" ");
      return { op, value, start, end: start };
    };`,
  });
  expect((await kvtestHere(["check", "h.txt", "--map", "map.mjs"], dir)).exitCode).toBe(1);
});

test("a comment above JSON is named as the cause", async () => {
  const dir = save({ "h.jsonl": '// exported\n{"op":"write","value":1,"start":1,"end":2}' });
  expect((await kvtestHere(["check", "h.jsonl"], dir)).stderr).toContain("begins with a comment");
});

const SUITE = "tests:\n  - name: Müller\n    run: { simulate: true }\n";
const listSuite = (content: Content, name = "suite.yaml") =>
  kvtestHere(["ci", name, "--list"], save({ [name]: content }));

test.each(FORMS)("a suite with %s is listed", async (_, change) => {
  expect((await listSuite(change(SUITE))).stdout).toMatch(/^Müller\n/);
});

test("a suite may end with .YAML", async () => {
  expect((await listSuite(SUITE, "SUITE.YAML")).exitCode).toBe(0);
});

const nest = (levels: number): string => "[".repeat(levels) + "]".repeat(levels);

test.each<readonly [string, Content, string]>([
  ["in Windows-1252", inWindows1252(SUITE), "not valid UTF-8"],
  ["with a key twice", `${SUITE}tests: []`, "line 4: the key tests is there twice"],
  ["that contains itself", "run: &a { set: *a }", "at most 100 levels"],
  ["of 3 MiB", "#".repeat(3 * 2 ** 20), "at most 2 MiB"],
  ["of 17 MiB", "#".repeat(17 * 2 ** 20), "larger than 16 MiB"],
])("a suite %s is refused with the cause", async (_, content, cause) => {
  expect(await listSuite(content)).toMatchObject({
    exitCode: 254,
    stderr: expect.stringContaining(cause),
  });
});

const listFaults = (content: Content) =>
  kvtestHere(
    ["ci", "suite.yaml", "--list"],
    save({ faults: content, "suite.yaml": "run: { simulate: true, nodes: 3, faults: faults }" }),
  );

test.each([
  ["schedule", "at 1s kill n1 for 1s\nat 3s isolate n2 for 1s\n"],
  ["schedule in YAML", "- at 1s kill n1 for 1s\n- { at: 3s, for: 1s, isolate: n2 }\n"],
  ["walk", "walk with waits of 100ms\nn1 killed, until write at n2 n3\n"],
])("a %s is read to its end in every form", async (_, text) => {
  for (const [name, change] of FORMS) {
    expect((await listFaults(change(text))).exitCode, name).toBe(0);
    expect((await listFaults(change(text.replace("n2", "n9")))).stderr, name).toContain("n9");
  }
});

test.each([
  [`{"trials":${nest(100_000)}}`, "at most 100 levels"],
  ["at 1s kill n1 for 1s\n".repeat(10_001), "at most 10,000"],
])("faults beyond a limit are refused: %#", async (text, cause) => {
  expect(await listFaults(text)).toMatchObject({
    exitCode: 254,
    stderr: expect.stringContaining(cause),
  });
});

const READ = `{"client":0,"op":"read","key":"x","result":"Müller","start":1,"end":2}
{"client":0,"op":"write","key":"x","value":"Meier","start":3,"end":4}
{"client":0,"op":"read","key":"x","result":"Meier","start":5,"end":6}`;
const checkInitial = (content: Content) =>
  kvtestHere(
    ["check", "h.jsonl", "--initial", "i.json"],
    save({ "h.jsonl": READ, "i.json": content }),
  );

test.each<readonly [string, Content, number, string]>([
  ["with a mark", withMark('{"x":"Müller"}'), 0, ""],
  ["in UTF-16", inUtf16('{"x":"Müller"}'), 0, ""],
  ["in Windows-1252", inWindows1252('{"x":"Müller"}'), 254, "not valid UTF-8"],
  ["nested 100,000 deep", `{"x":${nest(100_000)}}`, 254, "at most 100 levels"],
])("--initial %s is read, or refused with the cause", async (_, content, exitCode, cause) => {
  expect(await checkInitial(content)).toMatchObject({
    exitCode,
    stderr: expect.stringContaining(cause),
  });
});

const checkEdn = (value: string) =>
  kvtestHere(
    ["check", "h.edn"],
    save({
      "h.edn": `{:process :nemesis, :type :info, :f :start, :value ${value}}
        {:process 0, :type :invoke, :f :write, :value 1}
        {:process 0, :type :ok, :f :write, :value 1}`,
    }),
  );

test("a nemesis of Jepsen may return a regular expression", async () => {
  expect((await checkEdn(String.raw`[#"a+\d\"" 1]`)).stdout).toContain("1 operation by 1 client");
});

test.each(["#a ", "#_"])("100,000 times %s in EDN are refused for their depth", async (tag) => {
  expect((await checkEdn(`${tag.repeat(100_000)}1`)).stderr).toContain("nests deeper than 100");
});

longTest.each(["h.jsonl", "h.csv"])("a record of 65 MiB in %s is refused", async (name) => {
  const dir = save({ [name]: `{"value":"${"x".repeat(65 * 2 ** 20)}"}\n`, "map.mjs": MAP });
  expect(await kvtest(["check", name, "--map", "map.mjs"], dir)).toMatchObject({
    exitCode: 254,
    stderr: expect.stringContaining("a record is longer than 64 MiB"),
  });
});
