import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { linesWith } from "../support/wording.js";
import { kvtestHere } from "./kvtest.js";
import { askKvtest } from "./resident.js";
import { createQuirkyProject } from "./suite-project.js";

const rest = "tests: [{ name: short, run: { nemesis: none, time-limit: 1s } }]";

test.each([
  ["is reported beside a pass", "failOnLog: [^FATAL]", 0],
  ["fails the run if the definition forbids it", "failOnLog: [index .* range]", 1],
])("a panic in a log %s, in every output", async (_, fields, exitCode) => {
  const dir = createQuirkyProject("panics", { fields, rest });
  const ci = await askKvtest(["ci", "--junit", "junit.xml"], dir);
  const again = await kvtestHere(["check", "runs/latest"], dir);
  expect([ci.exitCode, again.exitCode], ci.stdout + ci.stderr).toEqual([exitCode, exitCode]);

  const files = ["junit.xml", "runs/latest/verdict.json", "runs/latest/report.html"];
  const written = files.map((file) => readFileSync(join(dir, file), "utf8"));
  for (const text of [ci.stdout, again.stdout, ...written]) {
    expect(text).toContain("panic: index out of range");
  }
});

test("a pattern that is no regular expression is refused", async () => {
  const dir = createQuirkyProject("", { fields: 'failOnLog: ["panic ("]', rest });
  const { exitCode, stderr } = await kvtestHere(["ci"], dir);
  expect(exitCode).toBe(254);
  expect(linesWith(stderr, "failOnLog")).toMatchInlineSnapshot(
    `"line 10: database.failOnLog[0]: "panic (": expected a regular expression, such as "panic:""`,
  );
});
