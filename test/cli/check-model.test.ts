/** `kvtest check --model FILE`. */

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { longTest } from "../support/long-tests.js";
import { kvtest } from "./kvtest.js";

const model = (body: string): string => `import { defineModel, INCONSISTENT } from "kvtest/checker";
export default defineModel<Set<unknown>>({ name: "ids", init: new Set(), step(used, op) { ${body} } });`;
const UNIQUE = model("return used.has(op.result) ? INCONSISTENT : new Set(used).add(op.result);");

/** One client generates these ids, one after the other. */
function check(source: string, ids: readonly number[], ...flags: readonly string[]) {
  const dir = mkdtempSync(join(tmpdir(), "kvtest-model-"));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const events = ids.flatMap((id) => [
    { process: 0, type: "invoke", f: "generate", value: null },
    { process: 0, type: "ok", f: "generate", value: id },
  ]);
  writeFileSync(
    join(dir, "history.jsonl"),
    events.map((event) => JSON.stringify(event)).join("\n"),
  );
  writeFileSync(join(dir, "model.ts"), source);
  return kvtest(["check", "history.jsonl", "--model", "./model.ts", ...flags], dir);
}

test("a model from a file decides", async () => {
  const { exitCode, stdout } = await check(UNIQUE, [1, 2], "--json");
  expect(exitCode).toBe(0);
  expect(JSON.parse(stdout).verdicts[0]).toMatchObject({
    checker: "linearizable",
    status: "valid",
  });
});

longTest("a violation is explained with the state of the model", async () => {
  const { exitCode, stdout } = await check(UNIQUE, [1, 1]);
  expect(exitCode).toBe(1);
  expect(stdout).toContain("the state is [1]");
  expect(stdout.split("\n\n")[2]).toMatchInlineSnapshot(`
    "  The longest legal order found, and the state after each step:
         at the start                    []
      1  client 0's generate returned 1  [1]
      ✕  client 0's generate returned 1  the model rejects it in that state"
  `);
});

longTest.each([
  [model("return used.add(op.result);"), "changed a state"],
  [model("throw new Error('oops');"), "the model ids failed in step at generate (#0): oops"],
  ["export const other = 1;", "export default defineModel"],
  ["export default {", "invalid value for --model"],
])("a broken model is the user's mistake: %#", async (source, message) => {
  const { exitCode, stderr } = await check(source, [1, 2]);
  expect(stderr).toContain(message);
  expect(exitCode).toBe(254);
});
