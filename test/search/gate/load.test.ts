import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { loadSuite, type Suite } from "../../../src/config/suite.js";
import { UsageError } from "../../../src/core/usage-error.js";
import { formatBuiltInSuite } from "../../../src/setup/init/files.js";
import type { DefinedDatabase } from "../../../src/store/database/create-database.js";
import { DATABASES } from "../../../src/store/database/known/catalogue.js";
import { freshDir } from "../../cli/kvtest.js";
import { longTest } from "../../support/long-tests.js";
import { shortenLists } from "../../support/wording.js";

async function load(name: string, text: string) {
  const dir = freshDir();
  writeFileSync(join(dir, name), text);
  return loadSuite(dir, 100);
}
/** The lines of the error below its heading. */
const problemsOf = (name: string, text: string): Promise<readonly string[]> =>
  load(name, text).then(
    () => [],
    (error: unknown) => {
      if (!(error instanceof UsageError)) throw error;
      return error.message
        .split("\n")
        .slice(1)
        .map((line) => line.trim());
    },
  );
const chosenOf = ({ tests }: Suite) => (tests[0]!.resolved.database as DefinedDatabase).chosen;

const YAML = `# a suite
run: { nodes: 3, time-limit: 2s }
unknown: retry
tests:
  - { name: calm, run: { nemesis: none } }
  - name: partition
    run:
      nemesis: [partition, kill]
      seed: 7
    expect: [linearizable, p99 < 50ms during partition]
    expected: invalid
`;

test("a suite in YAML is parsed, and its tests override the common flags", async () => {
  const suite = await load("kvtest.config.yaml", YAML);
  expect(suite.tests).toMatchObject([
    {
      name: "calm",
      expected: "valid",
      unknown: "retry",
      retries: 2,
      isSeeded: false,
      resolved: {
        test: {
          database: { name: "reference" },
          seed: 100,
          nodes: ["n1", "n2", "n3"],
          timeLimitMs: 2000,
          expectedChecks: ["linearizable", "converges"],
          nemesis: { faults: [] },
        },
      },
    },
    {
      name: "partition",
      expected: "invalid",
      isSeeded: true,
      resolved: {
        test: {
          seed: 7,
          nemesis: { faults: ["partition", "kill"] },
          expectedChecks: ["linearizable"],
          limits: ["p99 < 50ms during partition"],
        },
      },
      expect: ["linearizable", "p99 < 50ms during partition"],
    },
  ]);
  expect(suite.tests.map(({ line }) => line)).toEqual([5, 6]);
});

test.each([...DATABASES])(
  "the suite that kvtest init --db %s writes is valid",
  async (name, database) => {
    const suite = await load("kvtest.config.yaml", formatBuiltInSuite(name, database));
    expect(new Set(suite.tests.map(({ resolved }) => resolved.test.database.name))).toEqual(
      new Set([name]),
    );
  },
);

test("a wrong placeholder is reported at its line of the definition", async () => {
  const text = `database:
  name: x
  start: { command: ./x }
  http: { read: { path: "/{key}" }, write: { path: "/{key}" } }
  actions: { compact: "xctl compact {hots}" }
run: { nodes: 1 }
`;
  expect(await problemsOf("kvtest.config.yaml", text)).toMatchInlineSnapshot(`
    [
      "line 5: database.actions.compact: unknown placeholder {hots} (expected {name} {index} {number} {host} {port} {data} {isRestart} {peers} {nodes} {n1.host}, a name in "settings", or \\{ for a brace)",
    ]
  `);
});

test("all problems are reported with their lines", async () => {
  const text = `unknown: maybe
database: { name: x, start: { command: ./x, arg: [] }, http: { read: { path: kv }, write: { path: /kv } } }
tests:
  - name: one
    expect: linearisable
`;
  expect(await problemsOf("kvtest.config.yaml", text)).toMatchInlineSnapshot(`
    [
      "line 1: unknown: Invalid option: expected one of "fail"|"retry"|"pass"",
      "line 2: database.start: unknown field "arg" (expected one of command, args, env, firstArgs, firstEnv, files, cwd, peer, separator)",
      "line 2: database.http.read.path: expected a path that begins with "/" and has no spaces, such as "/kv/{key}"",
    ]
  `);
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
  expect((await problemsOf("kvtest.config.yaml", values)).map(shortenLists)).toMatchInlineSnapshot(`
    [
      "line 1: run.color: unknown option (expected one of workload, time-limit, operations, …, via)",
      "line 7: tests[0].expect[0]: "linearisable": expected a check (linearizable, consistency, fresh, …, safe), an isolation level such as serializable or snapshot-isolation, or a limit, such as "linearizable", "converges within 5s", "stale reads < 1 %", "p99 < 50ms during partition", "p95 of reads < 20 ms", "availability > 99 % during faults", "throughput > 200/s", "downtime < 2s", "lost writes = 0"",
      "line 8: tests[0].expect[1]: "p99 < 3 parsecs": invalid limit "3parsecs" (expected a time, such as 50ms, 1.5s or 2m)",
      "line 9: tests[1].name: duplicate name "one" (already used by tests[0])",
      "line 10: tests[1].run.json: not supported in a suite (use kvtest ci --json)",
      "line 10: tests[1].run.read-repair: unknown option (expected one of workload, time-limit, operations, …, via)",
      "line 4: tests[0].run: invalid value for --write-quorum: "9" (expected 0..2 follower acknowledgements, "majority" or "all")",
      "line 4: tests[0].run: invalid value for --nemesis: "floods" (expected some of partition, kill, pause, …, new-address or "all" or "none")",
    ]
  `);
  expect(await problemsOf("kvtest.config.yaml", "tests:\n  - name: [\n")).toEqual([
    expect.stringMatching(/^line \d: /),
  ]);
  expect(await problemsOf("kvtest.config.yaml", "")).toEqual([
    expect.stringContaining("expected object"),
  ]);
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
  expect(await problemsOf("kvtest.config.yml", text)).toMatchInlineSnapshot(`
    [
      "line 8: tests[0].run: --mode applies to the reference store only, not to notes (--db reference selects it)",
      "line 9: tests[1].run: --workload bank requires a client with transact, which notes does not have (expected one of register, unique-register)",
    ]
  `);
  const suite = await load("kvtest.config.yml", `${OWN}\ntests: [{ name: four }]\n`);
  expect(suite.tests[0]).toMatchObject({
    resolved: { test: { nodes: ["n1", "n2", "n3"], database: { name: "notes" } } },
  });
});

longTest("a suite in TypeScript needs no build and no installed kvtest", async () => {
  const text = `
import { defineConfig, defineDatabase, DefiniteError, type DatabaseClient } from "kvtest";
const client = (): DatabaseClient => ({
  read: async () => { throw new DefiniteError("unreachable", "no"); },
  write: async (key: string, value) => {},
});
const database = defineDatabase({ name: "in code", start: ({ name, port }) => ({ command: "x", args: [name, String(port)] }), client });
export default defineConfig({ database, tests: [{ name: "typed" as string, expect: "linearizable" }] });
`;
  const suite = await load("kvtest.config.ts", text);
  expect(suite.tests[0]).toMatchObject({
    name: "typed",
    resolved: { test: { database: { name: "in code" } } },
  });
  expect(suite.tests[0]?.line).toBeNull();
  expect(chosenOf(suite).definition.client).toBeTypeOf("function");
});

test("a module that throws or exports no suite is reported without a stack trace", async () => {
  expect(await problemsOf("kvtest.config.ts", "throw new RangeError('too small');")).toEqual([
    expect.stringContaining("RangeError: too small"),
  ]);
  expect(await problemsOf("kvtest.config.mjs", "export default { test: [] };")).toEqual([
    expect.stringContaining('"test"'),
  ]);
});

test("a missing suite is reported", async () => {
  await expect(loadSuite(freshDir(), 100)).rejects.toThrow("no suite found:");
  await expect(loadSuite("nowhere.yaml", 100)).rejects.toThrow(UsageError);
});

test("a database starts in the directory of its definition, wherever the suite is", async () => {
  const dir = freshDir();
  mkdirSync(join(dir, "store"));
  writeFileSync(
    join(dir, "store/db.yaml"),
    "name: notes\nstart: { command: ./notes }\nhttp: { read: { path: / }, write: { path: / } }\n",
  );
  writeFileSync(
    join(dir, "kvtest.config.yaml"),
    "database: store/db.yaml\ntests: [{ name: one }]\n",
  );
  expect(chosenOf(await loadSuite(dir, 100)).cwd).toBe(join(dir, "store"));
});
