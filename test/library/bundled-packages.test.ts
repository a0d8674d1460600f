/** The packages that the bundler has found in its inputs, and those that users install. */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { repoRoot } from "../cli/kvtest.js";

const read = (file: string): string => readFileSync(join(repoRoot, file), "utf8");
const nameOf = (folder: string): string => folder.replace(/^.*node_modules\//, "");

const bundled = (JSON.parse(read("dist/bundled-packages.json")) as string[]).map(nameOf);

test("no package is both bundled and installed, not even as a dependency of another", () => {
  const lock = JSON.parse(read("package-lock.json")) as {
    packages: Record<string, { dev?: true }>;
  };
  const installed = Object.entries(lock.packages)
    .filter(([, { dev }]) => dev !== true)
    .map(([folder]) => nameOf(folder));

  expect(bundled).toContain("zod");
  expect(installed).toContain("jiti");
  expect(installed.filter((name) => bundled.includes(name))).toEqual([]);
});

test("the package has the license of each bundled package", () => {
  const lines = read("dist/THIRD-PARTY-LICENSES.txt").split("\n");
  expect(bundled.filter((name) => !lines.includes(name))).toEqual([]);
});
