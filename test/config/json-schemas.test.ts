import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { parse } from "yaml";
import * as z from "zod";
import { formatSchemaLine } from "../../src/setup/init/files.js";
import { freshDir, kvtestHere, repoRoot } from "../cli/kvtest.js";
import { listBlocks, PAGES, readPage } from "../docs/pages.js";
import { longTest } from "../support/long-tests.js";

const readSchema = (file: string) =>
  z.fromJSONSchema(JSON.parse(readFileSync(file, "utf8")) as z.core.JSONSchema.JSONSchema);
const config = readSchema(join(repoRoot, "dist/config.schema.json"));

test("the schema accepts the file of init, which names no folder outside of its project", async () => {
  const dir = freshDir();
  await kvtestHere(["init", "--db", "etcd"], dir);
  const text = readFileSync(join(dir, "kvtest.config.yaml"), "utf8");
  expect(config.safeParse(parse(text)).error).toBeUndefined();
  expect(text).not.toContain("$schema");
});

test("init points editors to the schema if the project has installed kvtest", () => {
  expect(formatSchemaLine("node_modules/kvtest/dist/config.schema.json")).toBe(
    "# yaml-language-server: $schema=node_modules/kvtest/dist/config.schema.json\n",
  );
});

test("the schema accepts the suites and definitions of the manual", () => {
  const texts = [
    ...PAGES.flatMap((page) => listBlocks(readPage(page)))
      // The other blocks are only parts of a definition, which test/docs/yaml.test.ts pastes into one.
      .filter(
        ({ language, text }) =>
          language === "yaml" && /^database:\n  (?:name|extends):/m.test(text),
      )
      .map(({ text }) => text),
    readPage("src/docs/examples/suite.yaml"),
    "{ name: db, nodes: { a: null }, http: { read: { path: / }, write: { path: /, method: PUT } } }",
  ];
  expect(texts.length).toBeGreaterThan(3);
  for (const text of texts) {
    const data = parse(text) as object;
    const suite = "name" in data ? { database: data } : data;
    expect(config.safeParse(suite).error, text).toBeUndefined();
  }
});

test.each([
  "databse: etcd",
  "run: { time-limt: 5 }",
  "tests: [{ name: a, run: { nemsis: kill } }]",
  "database: { name: db, start: { comand: x } }",
  "database: { name: db, nodes: { a: { start: { comand: x } } } }",
  "database: { name: db, client: ./client }",
  "database: { name: db, tls: { insecure: 1 } }",
])("the schema refuses %s", (text) => {
  expect(config.safeParse(parse(text)).success).toBe(false);
});

longTest.each([
  ["valid", "--operations 20"],
  [
    "invalid",
    "--mode quorum --read-quorum 1 --write-quorum 1 --expect linearizable --nemesis partition --time-limit 5 --rate 100",
  ],
])("the schema describes every field of a verdict that is %s", async (status, flags) => {
  const dir = freshDir();
  const { stdout, stderr } = await kvtestHere(`run --simulate --seed 1 ${flags}`.split(" "), dir);
  expect(stdout.toLowerCase(), stderr).toMatch(new RegExp(`^${status} `));

  const verdict = JSON.parse(readFileSync(join(dir, "runs/latest/verdict.json"), "utf8")) as object;
  const schema = readSchema(join(repoRoot, "dist/verdict.schema.json"));
  expect(schema.safeParse(verdict).error).toBeUndefined();
  expect(schema.safeParse({ ...verdict, status: "fine" }).success).toBe(false);

  const takesNonsense = (field: string) => schema.safeParse({ ...verdict, [field]: [7] }).success;
  expect(Object.keys(verdict).filter(takesNonsense)).toEqual([]);
});
