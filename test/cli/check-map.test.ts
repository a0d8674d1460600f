/** `kvtest check --map`, and the module that a refusal prints. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { expect, test } from "vitest";
import { inTurn } from "../checker/history/in-turn.js";
import { longTest } from "../support/long-tests.js";
import { hideFolders, lastLine } from "../support/wording.js";
import { freshDir, kvtest, kvtestHere, repoRoot } from "./kvtest.js";

function save(name: string, content: string | Uint8Array): string {
  const file = join(freshDir(), name);
  writeFileSync(file, content);
  return file;
}

const checkWith = (file: string, module: string) =>
  kvtestHere(["check", file, "--map", save("map.mjs", module)]);

async function readDraft(file: string): Promise<string> {
  const { exitCode, stderr } = await kvtestHere(["check", file]);
  expect(exitCode).toBe(254);
  return stderr.split("--map map.mjs:\n")[1]!;
}

const TABLE =
  'client,op,key,the value,status,start,end\n0,write,"x\n""y""",1.1,200,1,2\n0,write,"x\n""y""",1.10,504,3,4\n1,read,"x\n""y""",1.1,200,5,6\n';

test.each([
  ["log.csv", TABLE],
  ["log.tsv.gz", gzipSync(TABLE.replaceAll(",", "\t"))],
])(
  "the draft for %s shows what was seen, and gives a verdict only when it is filled in",
  async (name, content) => {
    const file = save(name, content);
    const draft = await readDraft(file);
    expect(draft).toContain('// record.status: "200" (2 times), "504"');
    expect(draft).toContain('// record["the value"]: "1.1" (2 times), "1.10"');
    const refused = await checkWith(file, draft);
    expect(refused.exitCode).toBe(254);
    expect(refused.stderr).toMatch(/line 3: .*--map.*FILL_IN is not defined/);

    const fill = (outcome: string): string =>
      draft
        .replace("type: FILL_IN", `type: { 200: "ok", 504: "${outcome}" }[record.status]`)
        .replaceAll("FILL_IN", 'record["the value"]');
    expect((await checkWith(file, fill("info"))).exitCode).toBe(0);
    expect((await checkWith(file, fill("ok"))).exitCode).toBe(1);
  },
);

test("the draft for events lists their names, to be replaced", async () => {
  const file = save("history.edn", inTurn("swap 1", "write 2 -> 1", "read nil -> 2"));
  const draft = await readDraft(file);
  expect(draft).toContain('["swap", "swap"],');
  expect((await checkWith(file, draft)).exitCode).toBe(254);
});

longTest("standard input gets a draft too, with nested fields", async () => {
  const { stderr } = await kvtest(
    ["check", "-"],
    repoRoot,
    '{"Input":{"Op":1},"Call":5}\n{"Input":{"Op":0},"Call":7}',
  );
  expect(stderr).toContain("// record.Input.Op: 1, 0");
});

test("no line of a file becomes code of the draft", async () => {
  const file = save("log.txt", "put 12\u2028throw 1\nput 13\u2028throw 1");
  expect((await checkWith(file, await readDraft(file))).stderr).toContain("FILL_IN is not defined");
});

test.each([
  ['a,b\n1,"2\n', "Quote Not Closed"],
  ["a,b\n1,2,3\n", "line 2 has 3 cells, but line 1 has 2"],
])("the damaged table %j is refused", async (text, problem) => {
  expect(await checkWith(save("log.csv", text), "export default () => null")).toMatchObject({
    exitCode: 254,
    stderr: expect.stringContaining(problem),
  });
});

test("--map takes only a module", async () => {
  const { stderr } = await kvtestHere(["check", save("log.csv", TABLE), "--map", "key=path"]);
  expect(lastLine(stderr)).toMatchInlineSnapshot(
    `"invalid value for --map: "key=path" (expected a file such as map.mjs, with a function as its default export)"`,
  );
});

test("a table without a header keeps its first row", async () => {
  const file = save("log.csv", "put,7,1,2\nget,,3,4\nput,8,5,6\nget,8,7,8\n");
  expect(await readDraft(file)).toContain('// record[0]: "put" (2 times), "get" (2 times)');
  const module =
    "export default ([op, value, start, end]) => ({ op, value: value || null, start, end })";
  expect((await checkWith(file, module)).exitCode).toBe(1);
});

test("the module must say whether a first line of words is a row, if its words return", async () => {
  const file = save("log.csv", "invoke,put,a\nok,put,a\ninvoke,get,\nok,get,a\n");
  const module = "export default ([type, f, value]) => ({ process: 0, type, f, value });";
  expect(lastLine((await checkWith(file, module)).stderr)).toMatchInlineSnapshot(
    `"cannot be read: the first line may be a header or a row, because "put" occurs again in its column (expected "export const header = true" or "export const header = false" in the module of --map)"`,
  );
  expect((await checkWith(file, `${module} export const header = false;`)).exitCode).toBe(0);
  expect(
    hideFolders(lastLine((await checkWith(file, `${module} export const header = 0;`)).stderr)),
  ).toMatchInlineSnapshot(
    `"invalid value for --map: "<dir>/map.mjs" (its export "header" is 0, expected true or false)"`,
  );
});

test("a module finishes its last record in end", async () => {
  const module = `
    let held = null;
    export const end = () => held;
    export default (line) => {
      const previous = held;
      const [op, value, start] = line.split(" ");
      held = { op, value, start, end: start };
      return previous;
    };`;
  const file = save("log.txt", "put a 1\nget a 2\nput b 3\nget a 4\n");
  expect((await checkWith(file, module)).exitCode).toBe(1);
});
