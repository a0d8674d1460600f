import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { createDirectory, createFolderOf } from "../../../src/result/directory/create-run.js";
import { freshDir } from "../../cli/kvtest.js";

test.each([
  ["a result", (out: string) => createDirectory(out, "20200101-000000")],
  ["a file of JUnit", (out: string) => createFolderOf(join(out, "junit/kvtest.xml"), out)],
])("a directory of all runs that is created for %s ignores itself", (_, create) => {
  const out = join(freshDir(), "runs");
  create(out);
  expect(readFileSync(join(out, ".gitignore"), "utf8")).toBe("*\n");
});

test("a folder of the user gets no .gitignore", () => {
  const dir = freshDir();
  createDirectory(dir, "20200101-000000");
  createFolderOf(join(dir, "pages/report.html"), join(dir, "runs"));
  expect(
    [".gitignore", "pages/.gitignore", "runs"].filter((path) => existsSync(join(dir, path))),
  ).toEqual([]);
});
