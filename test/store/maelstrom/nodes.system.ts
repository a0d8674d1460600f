/** Some of the example nodes. The soak tests run all of them. */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import type { RunVerdict } from "../../../checker/judge.js";
import { kvtestHere } from "../../cli/kvtest.js";
import { EXAMPLES, runWithBug, testExamples } from "./examples.js";

const some = (...names: readonly string[]) => EXAMPLES.filter(([name]) => names.includes(name));

testExamples("mjs", some("broadcast", "lin-kv"));
testExamples("py", some("g-set"));

test("kvtest check returns the same verdict as the test", async () => {
  const [, options] = some("g-set")[0]!;
  const { exitCode, dir = "", output } = await runWithBug("g-set.py", options);
  expect(exitCode, output).toBe(1);

  const checked = await kvtestHere(["check", dir, "--json"]);
  expect(checked.exitCode, checked.stderr).toBe(1);
  const { status, because, expectedChecks, verdicts } = JSON.parse(
    readFileSync(join(dir, "verdict.json"), "utf8"),
  ) as RunVerdict;
  expect(JSON.parse(checked.stdout)).toMatchObject({ status, because, expectedChecks, verdicts });
});
