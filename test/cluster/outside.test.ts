/** What kvtest makes of the libraries, runners and errors of other people's programs. */

import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import {
  describeMissingLibrary,
  findLibrary,
  specifyLibrary,
} from "../../src/cluster/client-libraries.js";
import { formatListeners } from "../../src/cluster/explain-not-ready.js";
import { listWorkflowSteps } from "../../src/cluster/packages.js";
import { freshDir } from "../cli/kvtest.js";

test("a node that listens where it should has the error of its ready check quoted", () => {
  const at = { host: "127.0.0.1", port: 7000 };
  expect(formatListeners([at], at, "NOAUTH")).toBe("\n  its ready check: NOAUTH");
  expect(formatListeners([{ ...at, port: 1 }], at, "no connection")).toContain("pass {port}");
});

test("a workflow sets up micromamba before it needs it, and only then", () => {
  expect(listWorkflowSteps(["mongodb"]).join("\n")).toMatch(/setup-micromamba.*micromamba create/s);
  expect(listWorkflowSteps(["redis"]).join("\n")).not.toContain("mamba");
});

test("a library of the project comes before that of kvtest, unless it is too old", () => {
  const install = (name: string, version: string): void => {
    mkdirSync(join(project, "node_modules", name), { recursive: true });
    writeFileSync(join(project, "node_modules", name, "package.json"), JSON.stringify({ version }));
  };
  const project = freshDir();
  install("only-here", "1.0.0");
  install("vitest", "2.1.9");
  mkdirSync(join(project, "store"));

  const home = process.cwd();
  process.chdir(join(project, "store"));
  onTestFinished(() => process.chdir(home));
  expect(findLibrary("only-here")?.version).toBe("1.0.0");
  expect(findLibrary("vitest")?.version).not.toMatch(/^2/);
  expect(describeMissingLibrary("vitest")).toBe("vitest 2.1.9 does not work (expected >=3)");
  expect(["vitest", "protobufjs", "absent"].map(specifyLibrary)).toEqual([
    "vitest@latest",
    "protobufjs@7",
    "absent",
  ]);
});
