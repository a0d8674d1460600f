/** `kvtest report` and `kvtest check --html`. */

import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { longTest } from "../support/long-tests.js";
import { expectStatus, hideFolders, lastLine } from "../support/wording.js";
import { freshDir, kvtestHere } from "./kvtest.js";

const dir = freshDir();
const titleOf = (page: string): string =>
  /<title>([^<]*)/.exec(readFileSync(page, "utf8"))?.[1] ?? "";

afterAll(() => rmSync(dir, { recursive: true, force: true }));

test("check --html writes the report of the same verdict, and keeps the exit code if it cannot", async () => {
  const file = join(dir, "stale.jsonl");
  writeFileSync(
    file,
    '{"client":0,"op":"write","value":1,"start":0,"end":10}\n{"client":1,"op":"read","value":null,"start":20,"end":30}',
  );
  const page = join(dir, "stale.html");
  const invalid = await kvtestHere(["check", file, "--html", page]);
  expect(invalid.exitCode).toBe(1);
  expect(expectStatus("invalid", titleOf(page))).toMatchInlineSnapshot(
    `"reads returned old values, stale.jsonl (kvtest)"`,
  );
  const causal = await kvtestHere(["check", file, "--expect", "causal", "--html", page]);
  expect(causal.exitCode).toBe(0);
  expect(titleOf(page)).toMatch(/^valid/);
  const unwritable = join(file, "page.html");
  expect((await kvtestHere(["check", file, "--html", unwritable])).exitCode).toBe(1);
  expect(
    (await kvtestHere(["check", file, "--expect", "causal", "--html", unwritable])).exitCode,
  ).toBe(254);
});

test("a missing history exits with 254, and no file is written", async () => {
  const missing = await kvtestHere(["report", join(dir, "missing.jsonl")]);
  expect(missing.exitCode).toBe(254);
  expect(hideFolders(lastLine(missing.stderr))).toMatchInlineSnapshot(
    `"<dir>/missing.jsonl: no such file or directory"`,
  );
  expect(existsSync(join(dir, "missing.jsonl.html"))).toBe(false);
});

longTest("the title of a run's report names its database", async () => {
  await kvtestHere(["run", "--simulate", "--time-limit", "1", "--seed", "1", "--out", dir]);
  expect(titleOf(join(dir, "latest", "report.html"))).toContain("register on reference");
});
