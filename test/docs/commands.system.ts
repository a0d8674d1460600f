/**
 * Runs the commands of each page in their order, in an empty project that has the packed package.
 */

import { rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { execa } from "execa";
import { beforeAll, expect, test } from "vitest";
import { dropProgress, isDecided, listProcesses, repeatUntil, repoRoot } from "../cli/kvtest.js";
import {
  createProject,
  isShown,
  listBlocks,
  listCommands,
  PAGES,
  pack,
  readPage,
} from "./pages.js";

const LINTERS = join(repoRoot, ".ci/lint");

let archive: string;
beforeAll(async () => void (archive = await pack()));

const hasCommands = (page: string): boolean => readPage(page).includes("```console");

test.each(PAGES.filter(hasCommands))("the commands of %s print what it shows", async (page) => {
  const project = await createProject(archive);
  const run = (command: string) =>
    execa("sh", ["-c", command], {
      cwd: project,
      env: {
        HOME: project,
        NO_COLOR: "1",
        GITHUB_ACTIONS: "",
        GITHUB_STEP_SUMMARY: "",
        npm_config_offline: "true",
      },
      stdin: "ignore",
      reject: false,
    });
  for (const { language, note, text } of listBlocks(readPage(page))) {
    if (language === "yaml" && note !== "") writeFileSync(join(project, note), text);
    if (language !== "console") continue;
    for (const { command, shown } of listCommands(text)) {
      const varies = note === "varies";
      // A busy machine can leave a short run without a verdict.
      const { exitCode, stdout, stderr } = varies
        ? await repeatUntil<Awaited<ReturnType<typeof run>>>(isDecided, async () => run(command), 1)
        : await run(command);
      const output = exitCode === 254 ? dropProgress(stderr) : stdout;
      const compared = varies ? `${/^(?:\.\.\.\n)?.*/.exec(shown)![0]}\n...` : shown;
      const message = `${command}\nexit code ${exitCode}\n${stdout}\n${stderr.slice(-1000)}`;
      expect.soft(shown === "" || isShown(output, compared), message).toBe(true);
      expect
        .soft(exitCode !== 0, message)
        .toBe(/INVALID|UNKNOWN|^FAIL|violated: |^kvtest: /.test(shown));
    }
  }
  expect(listProcesses(project)).toEqual([]);
  rmSync(project, { recursive: true });
});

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
