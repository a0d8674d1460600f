/** No output of a command replaces one of its inputs. */

import {
  cpSync,
  linkSync,
  mkdirSync,
  readFileSync,
  renameSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { beforeAll, expect, test } from "vitest";
import { listOwnFiles } from "../../nemesis/host/files.js";
import { longTest } from "../support/long-tests.js";
import { dropProgress, freshDir, kvtest, kvtestHere, program } from "./kvtest.js";
import { readResultFiles } from "./suite-results.js";

/** A stale read, so that the refusal has to win over exit code 1. */
const HISTORY = `{"client":0,"op":"write","key":"x","value":3,"start":10,"end":25}
{"client":1,"op":"read","key":"x","value":null,"start":30,"end":35}
`;

const FILES = {
  "h.jsonl": HISTORY,
  "jepsen/history.edn":
    "{:process 0 :type :invoke :f :read}\n{:process 0 :type :ok :f :read :value nil}\n",
  "jepsen/results.edn": "{}",
  "initial.json": "{}",
  "map.mjs": 'export { default } from "./imported.mjs";',
  "imported.mjs": "export default (record) => record;",
  "map.ts": 'export { default } from "./typed.ts";',
  "typed.ts": "export default (record: object) => record;",
  "store.mjs": "process.exit(1);",
  "kvtest.config.yaml": `database:
  name: store
  start: { command: node, args: [store.mjs, "{port}"] }
  http: { read: { path: "/{key}" }, write: { path: "/{key}" } }
tests: [{ name: a }]`,
};

const SIMULATE = "--db reference --simulate --nodes 3 --rate 50 --time-limit 1";
const template = freshDir();

beforeAll(async () => {
  mkdirSync(join(template, "jepsen"));
  for (const [name, text] of Object.entries(FILES)) writeFileSync(join(template, name), text);
  await kvtestHere(`run ${SIMULATE}`.split(" "), template);
  const faults = ["--faults", "at 0.2s pause n2 for 0.2s"];
  await kvtestHere([...`campaign ${SIMULATE} --runs 1 --out all`.split(" "), ...faults], template);
  renameSync(readResultFiles(join(template, "all"))[0]!.dir, join(template, "results"));
});

function createProject(): string {
  const dir = freshDir();
  cpSync(template, dir, { recursive: true, verbatimSymlinks: true });
  symlinkSync("h.jsonl", join(dir, "link.jsonl"));
  symlinkSync(".", join(dir, "here"));
  linkSync(join(dir, "h.jsonl"), join(dir, "hard.jsonl"));
  return dir;
}

const readAll = (dir: string) =>
  listOwnFiles(dir).map((path) => [path, readFileSync(path, "latin1")]);

async function expectRefusal(
  dir: string,
  run: () => PromiseLike<{ exitCode?: number; stdout: string; stderr: string }>,
) {
  const before = readAll(dir);
  const { exitCode, stdout, stderr } = await run();
  expect([exitCode, stdout], stderr).toEqual([254, ""]);
  expect(dropProgress(stderr).replaceAll(/\S*[./]\S*\w/g, "<file>")).toMatchInlineSnapshot(`
    "kvtest: cannot write <file>:
      it would replace <file>, which is an input of this command (expected another file)"
  `);
  expect(readAll(dir)).toEqual(before);
}

test.each([
  "check h.jsonl --html h.jsonl",
  "check h.jsonl --html ./jepsen/../h.jsonl",
  "check h.jsonl --html here/h.jsonl",
  "check h.jsonl --html link.jsonl",
  "check link.jsonl --html h.jsonl",
  "check h.jsonl --html hard.jsonl",
  "check h.jsonl --initial initial.json --html initial.json",
  "check jepsen --html jepsen/history.edn",
  "check jepsen --html jepsen/results.edn",
  "check runs/latest --html runs/latest",
  "check runs/latest --html runs/latest/verdict.json",
  "report h.jsonl --out h.jsonl",
  "report --out runs/latest/history.jsonl",
  "convert h.jsonl h.jsonl",
  "convert runs/latest runs/latest/history.jsonl",
  "ci --junit kvtest.config.yaml",
  "ci --junit kvtest.config.yaml --seed wrong",
  "ci --junit store.mjs",
  "campaign --runs 1 --html kvtest.config.yaml",
  "campaign --merge results --html results/results.jsonl",
  "ci --merge results --junit results/results.jsonl",
])("kvtest %s is refused, and writes nothing", async (line) => {
  const dir = createProject();
  await expectRefusal(dir, () => kvtestHere(line.split(" "), dir));
});

longTest.each([
  ["map.mjs", "map.mjs"],
  ["map.mjs", "imported.mjs"],
  ["map.ts", "typed.ts"],
])("with the module %s, %s is an input", async (module, output) => {
  const dir = createProject();
  await expectRefusal(dir, () =>
    kvtest(["check", "h.jsonl", "--map", module, "--html", output], dir),
  );
});

test("a file on standard input is an input", async () => {
  const dir = createProject();
  const words = ["-c", '"$@" check - --html h.jsonl <h.jsonl', "sh", process.execPath, program];
  await expectRefusal(dir, () => execa("sh", words, { cwd: dir, reject: false }));
});

test("an earlier output is replaced, also in a run directory and if another command has read it", async () => {
  const dir = createProject();
  const lines = [
    "report",
    "report",
    "convert runs/latest runs/latest/h.edn",
    "convert runs/latest/h.edn h.jsonl",
  ];
  for (const line of [...lines, "convert runs/latest runs/latest/h.edn"]) {
    const { exitCode, stderr } = await kvtestHere(line.split(" "), dir);
    expect(exitCode, `${line}: ${stderr}`).toBe(0);
  }
});
