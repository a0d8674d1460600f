/** The packed package, as a user gets it. */

import { writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { execa } from "execa";
import { beforeAll, expect, test } from "vitest";
import { repoRoot } from "../cli/kvtest.js";
import { createProject, PAGES, pack } from "./pages.js";

const LINTERS = join(repoRoot, ".ci/lint");

let archive: string;
beforeAll(async () => void (archive = await pack()));

test("the package has every page and picture that its pages link to, and no sources or tests", async () => {
  const installed = join(await createProject(archive), "node_modules/kvtest");
  const remark = join(LINTERS, "node_modules/.bin/remark");
  const options = ["--frail", "--no-stdout", "--rc-path", join(LINTERS, "remarkrc.json")];
  const links = await execa(remark, [...options, ...PAGES], { cwd: installed, reject: false });
  expect(links.exitCode, links.stderr).toBe(0);

  const files = (await execa("tar", ["-tf", archive])).stdout.split("\n");
  const needed =
    /^package\/(?:package\.json|README\.md|LICENSE|src\/Dockerfile|src\/docs\/.*|runs\/gallery\/.*\.(?:md|png)|dist\/(?!test).*\.(?:js|css|d\.ts|txt|schema\.json))$/;
  expect(files.filter((file) => !needed.test(file))).toEqual([]);
});

test("the declarations of the package compile without the packages that it bundles", async () => {
  const project = await createProject(archive);
  const lines = [
    'import { reference, runTest } from "kvtest";',
    'import "kvtest/checker";',
    'import "kvtest/nemesis";',
    'import "kvtest/vitest";',
    'import { expect } from "vitest";',
    "expect(await runTest({ database: reference(), nodes: 3 })).toBeValid();",
    "// @ts-expect-error",
    "await runTest({ database: reference(), nodes: true });",
  ];
  writeFileSync(join(project, "use.mts"), lines.join("\n"));

  const options = ["--noEmit", "--strict", "--module", "nodenext", "--skipLibCheck", "false"];
  const nodeTypes = ["--types", "node", "--typeRoots", join(repoRoot, "node_modules/@types")];
  const tsc = join(repoRoot, "node_modules/.bin/tsc");
  const { exitCode, stdout } = await execa(tsc, [...options, ...nodeTypes, "use.mts"], {
    cwd: project,
    reject: false,
  });
  expect(exitCode, stdout).toBe(0);
});

test.each([
  ["publint", "run", "--strict"],
  ["attw", "--profile", "esm-only"],
])("%s finds nothing wrong with the package", async (program, ...options) => {
  const bin = join(LINTERS, "node_modules/.bin", program);
  const { exitCode, all } = await execa(bin, [...options, archive], {
    cwd: dirname(archive),
    reject: false,
    all: true,
  });
  expect(exitCode, all).toBe(0);
});
