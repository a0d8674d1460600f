/** The package exports, in Node and bundled for browsers. */

import { join } from "node:path";
import vm from "node:vm";
import { build } from "esbuild";
import { expect, test } from "vitest";
import { repoRoot } from "../cli/kvtest.js";
import { longTest } from "../support/long-tests.js";

test("the checkers can be bundled for browsers and check a history without Node", async () => {
  const { outputFiles } = await build({
    entryPoints: [join(repoRoot, "dist/checker/index.js")],
    logLevel: "error",
    bundle: true,
    minify: true,
    write: false,
    format: "iife",
    globalName: "kvtest",
    platform: "browser",
    target: "es2023",
  });
  const code = outputFiles[0]?.text ?? "";
  const lines = [
    { process: 0, type: "invoke", f: "write", key: "a", value: 1 },
    { process: 0, type: "ok", f: "write", key: "a", value: 1 },
    { process: 0, type: "invoke", f: "read", key: "a", value: null },
    { process: 0, type: "ok", f: "read", key: "a", value: null },
  ];
  // The checkers need only TextEncoder and TextDecoder, which every browser has.
  const sandbox = vm.createContext({
    TextDecoder,
    TextEncoder,
    Uint8Array,
    text: lines.map((line) => JSON.stringify(line)).join("\n"),
  });
  const verdict: unknown = vm.runInContext(
    `${code}; (() => { const read = kvtest.readHistory(text + "\\n"); return read.ok ? JSON.stringify(kvtest.checkLinearizable(read.history)) : JSON.stringify(read); })()`,
    sandbox,
  );
  expect(JSON.parse(String(verdict))).toMatchObject({ status: "invalid", checker: "linearizable" });
});

longTest("the built package exports the checkers, the nemesis and the harness", async () => {
  const modules = await Promise.all(
    ["checker/index.js", "nemesis/index.js", "src/index.js"].map(
      (file) => import(join(repoRoot, "dist", file)) as Promise<object>,
    ),
  );
  expect(modules.map((module) => Object.keys(module))).toEqual([
    expect.arrayContaining(["checkLinearizable", "checkIsolation", "judgeHistory", "readHistory"]),
    expect.arrayContaining(["createProcessGroupTarget", "drawFaults", "openLinks", "runSchedule"]),
    expect.arrayContaining(["runTest", "defineTest", "gen"]),
  ]);
});
