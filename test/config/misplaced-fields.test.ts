import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { requireDatabase } from "../../src/config/load.js";
import { SUITE_FIELDS, TEST_FIELDS } from "../../src/config/misplaced-fields.js";
import { loadSuite, suiteSchema } from "../../src/config/suite.js";
import { freshDir } from "../cli/kvtest.js";

const STORE = `database:
  name: store
  start: { command: ./store }
  http: { read: { path: "/{key}" }, write: { path: "/{key}" } }
`;

function save(text: string): string {
  const file = join(freshDir(), "kvtest.config.yaml");
  writeFileSync(file, text);
  return file;
}

test.each([
  ["failover: 1500ms", "line 5: failover: misplaced field: it belongs under database"],
  [
    "actions:\n  compact: { path: /c }",
    "line 5: actions: misplaced field: it belongs under database",
  ],
  ["run:\n  survives: [wipe]", "line 6: run.survives: misplaced field: it belongs under database"],
  ["  rate: 100", "line 5: database.rate: misplaced field: it belongs under run"],
  ["  known: []", "line 5: database.known: misplaced field: it belongs at the top of the file"],
  ["  args: [-v]", "line 5: database.args: misplaced field: it belongs under database.start"],
  ["  serviceWithin: 5s", "it belongs under database.promises"],
  [
    "  promises: { failover: 1s }",
    "database.promises.failover: misplaced field: it belongs under database",
  ],
  [
    "tests:\n  - name: a\n    rate: 5",
    "line 7: tests.0.rate: misplaced field: it belongs under run",
  ],
])("%j is refused with its line and its parent, by a gate and by a run", async (added, problem) => {
  const file = save(`${STORE}${added}\n`);
  await expect(loadSuite(file, 1)).rejects.toThrow(problem);
  await expect(requireDatabase(file)).rejects.toThrow(problem);
});

test("the fields that are looked for are those of a suite and of its tests", () => {
  const { tests, ...others } = suiteSchema.shape;
  expect(new Set(SUITE_FIELDS)).toEqual(new Set([...Object.keys(others), "tests"]));
  expect(new Set(TEST_FIELDS)).toEqual(new Set(Object.keys(tests.unwrap().element.shape)));
});

test("a file with only a database and known defects is a suite", async () => {
  const { tests } = await loadSuite(save(`${STORE}known: [{ defect: hang }]`), 1);
  expect(tests[0]!.known).toEqual([{ defect: "hang" }]);
});

test("a field beside a known database is refused with the form that extends it", async () => {
  await expect(loadSuite(save("database: etcd\nsurvives: [wipe]"), 1)).rejects.toThrow(
    "it belongs under database, as in database: { extends: etcd, ... }",
  );
});

test("a known database is extended in YAML, and keeps its settings", async () => {
  const text = "database: { extends: etcd, survives: [wipe] }\nrun: { set: election-timeout=200 }";
  const { tolerance } = (await loadSuite(save(text), 1)).tests[0]!.resolved.database;
  expect(tolerance).toMatchObject({ survives: ["wipe"], failoverMs: 300 });
});

test.each([
  ["extends: etc", "line 2: database.extends: expected one of etcd, redis"],
  ["extends: etcd\n  survives: [rain]", "line 3: database.survives"],
])("%j is refused with its line", async (fields, problem) => {
  await expect(loadSuite(save(`database:\n  ${fields}\n`), 1)).rejects.toThrow(problem);
});
