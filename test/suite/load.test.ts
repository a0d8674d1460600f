import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { formatBuiltInSuite } from "../../src/init/files.js";
import { DATABASES } from "../../src/database/catalogue.js";
import { type LoadedSuite, loadSuite } from "../../src/suite/load.js";
import { freshDir } from "../cli/kvtest.js";

async function load(name: string, text: string) {
  const dir = freshDir();
  writeFileSync(join(dir, name), text);
  return loadSuite(dir, 100);
}
const loadValid = async (name: string, text: string): Promise<LoadedSuite> => {
  const found = await load(name, text);
  if (!found.ok) throw new Error(found.problems.join("\n"));
  return found.loaded;
};
const problemsOf = async (name: string, text: string): Promise<readonly string[]> => {
  const found = await load(name, text);
  return found.ok ? [] : found.problems;
};

const YAML = `# a suite
run: { nodes: 3, time-limit: 2s }
unknown: retry
tests:
  - name: calm
  - name: partition
    run:
      nemesis: [partition, kill]
      seed: 7
    expect: [linearizable, p99 < 50ms during partition]
    expected: invalid
`;

test("a suite in YAML is parsed, and its tests override the common flags", async () => {
  const { suite, lineOf } = await loadValid("kvtest.config.yaml", YAML);
  expect(suite.tests).toMatchObject([
    {
      name: "calm",
      code: { database: { name: "the reference store" } },
      expected: "valid",
      unknown: "retry",
      retries: 2,
      isSeeded: false,
      test: {
        seed: 100,
        nodes: ["n1", "n2", "n3"],
        timeLimitMs: 2000,
        claims: ["linearizable", "converges"],
        nemesis: { faults: [] },
      },
    },
    {
      name: "partition",
      expected: "invalid",
      isSeeded: true,
      test: { seed: 7, nemesis: { faults: ["partition", "kill"] } },
      expect: [{ kind: "claim" }, { kind: "limit", during: "partition" }],
    },
  ]);
  expect([lineOf(0), lineOf(1)]).toEqual([5, 6]);
});

test.each(Object.entries(DATABASES))("the suite that kvtest init --db %s writes is valid", async (name, database) => {
  const { suite } = await loadValid("kvtest.config.yaml", formatBuiltInSuite(name, database));
  expect(suite.tests.map(({ code }) => code.database.name)).toEqual(Array(4).fill(name));
});

test("all problems are reported with their lines", async () => {
  const text = `unknown: maybe
database: { name: x, start: { command: ./x, arg: [] }, http: { read: { path: kv }, write: { path: /kv } } }
tests:
  - name: one
    expect: linearisable
`;
  expect(await problemsOf("kvtest.config.yaml", text)).toEqual([
    'line 2: database.start: Unrecognized key: "arg"',
    expect.stringMatching(/^line 2: database\.http\.read\.path: expected a path that begins with/),
    expect.stringMatching(/^line 1: unknown: .*"fail"\|"retry"\|"pass"/),
  ]);
  const values = `run: { nodes: 3, color: red }
tests:
  - name: one
    run: { nemesis: floods, mode: leader,
      write-quorum: 9 }
    expect:
      - linearisable
      - p99 < 3 parsecs
  - name: one
    run: { json: true, read-repair: 1 }
`;
  expect(await problemsOf("kvtest.config.yaml", values)).toEqual([
    expect.stringMatching(/^line 1: run\.color: color: unknown option \(expected one of workload, /),
    expect.stringMatching(/^line 7: tests\[0\]\.expect\[0\]: "linearisable": expected a claim/),
    expect.stringMatching(/^line 8: tests\[0\]\.expect\[1\]: "p99 < 3 parsecs"/),
    expect.stringMatching(/^line 4: tests\[0\]\.run: invalid value for --write-quorum: "9" \(expected 0\.\.2/),
    expect.stringMatching(/^line 4: tests\[0\]\.run: invalid value for --nemesis: "floods"/),
    expect.stringMatching(/^line 10: tests\[1\]\.run\.json: json: not supported in a suite \(use kvtest ci --json\)/),
    expect.stringMatching(/^line 10: tests\[1\]\.run\.read-repair: read-repair: unknown option/),
    expect.stringMatching(/^line 9: tests\[1\]\.name: duplicate name "one" \(already used by tests\[0\]\)/),
  ]);
  expect(await problemsOf("kvtest.config.yaml", "tests:\n  - name: [\n")).toEqual([
    expect.stringMatching(/^line \d: /),
  ]);
  expect(await problemsOf("kvtest.config.yaml", "")).toEqual([expect.stringContaining("expected object")]);
});

const OWN = `
database:
  name: notes
  start: { command: ./notes, args: ["--port", "{port}"] }
  http: { read: { path: "/{key}" }, write: { path: "/{key}" } }
`;

test("an external database has no reference-store flags and no transactions, and converges without a dump", async () => {
  const text = `${OWN}
tests:
  - { name: one, run: { mode: quorum } }
  - { name: two, run: { workload: bank }, expect: bank }
  - { name: three, expect: converges }
  - { name: four }
`;
  expect(await problemsOf("kvtest.config.yml", text)).toEqual([
    expect.stringContaining("tests[0].run: --mode applies to the reference store only, not to notes"),
    expect.stringContaining("tests[1].run: --workload bank requires a client with transact"),
  ]);
  const { suite } = await loadValid("kvtest.config.yml", `${OWN}\ntests: [{ name: four }]\n`);
  expect(suite.tests[0]).toMatchObject({
    code: { database: { name: "notes" } },
    test: { nodes: ["n1", "n2", "n3"], protocol: { mode: "external", database: "notes" } },
  });
});

test("a suite in TypeScript needs no build and no installed kvtest", async () => {
  const text = `
import { defineConfig, defineDatabase, DefiniteError, type DatabaseClient } from "kvtest";
const client = (): DatabaseClient => ({
  read: async () => { throw new DefiniteError("unreachable", "no"); },
  write: async (key: string, value) => {},
});
const database = defineDatabase({ name: "in code", start: ({ name, port }) => ({ command: "x", args: [name, String(port)] }), client });
export default defineConfig({ database, tests: [{ name: "typed" as string, expect: "linearizable" }] });
`;
  const { suite, lineOf } = await loadValid("kvtest.config.ts", text);
  expect(suite.tests[0]).toMatchObject({ name: "typed", code: { database: { name: "in code" } } });
  expect(lineOf(0)).toBeNull();
  expect(suite.tests[0]?.code.database.programs?.definition.client).toBeTypeOf("function");
});

test("a module that throws or exports no suite is reported without a stack trace", async () => {
  expect(await problemsOf("kvtest.config.ts", "throw new RangeError('too small');")).toEqual([
    expect.stringContaining("RangeError: too small"),
  ]);
  expect(await problemsOf("kvtest.config.mjs", "export default { test: [] };")).toEqual([
    expect.stringContaining("tests: "),
    expect.stringContaining('"test"'),
  ]);
});

test("a missing suite is reported", async () => {
  expect(await loadSuite(freshDir(), 100)).toMatchObject({ ok: false, what: "no suite found:" });
  expect(await loadSuite("nowhere.yaml", 100)).toMatchObject({ ok: false });
});

test("a database starts in the directory of its definition, wherever the suite is", async () => {
  const dir = freshDir();
  mkdirSync(join(dir, "store"));
  writeFileSync(
    join(dir, "store/db.yaml"),
    "name: notes\nstart: { command: ./notes }\nhttp: { read: { path: / }, write: { path: / } }\n",
  );
  writeFileSync(join(dir, "kvtest.config.yaml"), "run: { db: store/db.yaml }\ntests: [{ name: one }]\n");
  const found = await loadSuite(dir, 100);
  expect(found).toMatchObject({
    ok: true,
    loaded: { suite: { tests: [{ code: { database: { programs: { cwd: join(dir, "store") } } } }] } },
  });
});
