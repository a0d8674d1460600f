/** No text of a user becomes a command: to a shell, to a terminal, or to GitHub Actions. */

import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import type { LaunchTemplate } from "../../src/cluster/launch.js";
import { fillLaunchTemplate } from "../../src/cluster/node-definition.js";
import { makeInert } from "../../src/result/diagnosis/inert-text.js";
import { expandDefinition } from "../../src/store/database/node-definitions.js";
import { freshDir, kvtest } from "./kvtest.js";

const AWKWARD = String.raw`/My Store/anna's "$HOME" \ * ; ` + "`id`";

function fill(template: LaunchTemplate): readonly string[] {
  const node = { name: "n1", host: "h", port: 1, index: 0, peers: [], dataDir: AWKWARD };
  return fillLaunchTemplate({ name: "db" }, template, node).args ?? [];
}

const runShell = (args: readonly string[]): string =>
  execFileSync("sh", args, { encoding: "utf8" }).trimEnd();

test.each([
  "printf %s {data}/cache",
  'printf %s "{data}/cache"',
  "printf %s '{data}/cache'",
  'printf %s "$(printf %s {data})/cache"',
  `echo "it's" \\' >/dev/null # isn't it\nprintf %s {data}/cache`,
  "cat <<END\n{data}/cache\nEND",
  "cat <<-'END'\n{data}/cache\nEND",
  "cat >/dev/null <<END\nit's\nEND\nprintf %s {data}/cache",
])("the line %j gets the path as it is", (line) => {
  expect(runShell(fill({ command: "sh", args: ["-ec", line] }))).toBe(`${AWKWARD}/cache`);
});

test("an argument that no shell reads gets no quotes", () => {
  expect(fill({ command: "kv", args: ["-c", "{data}"] })).toEqual(["-c", AWKWARD]);
  expect(fill({ command: "sh", args: ["-c", ":", "{data}"] })).toEqual(["-c", ":", AWKWARD]);
});

test("a setting is one word in a line of shell, and plain text elsewhere", () => {
  const line = "printf %s {label}";
  const written = {
    name: "db",
    start: { command: "sh", args: ["-c", line, "{label}"] },
    actions: { show: line },
  };
  const quoted = "printf %s 'a b'";
  expect(expandDefinition(written, { label: "a b" }, freshDir())).toMatchObject({
    value: { definition: { start: { args: ["-c", quoted, "a b"] }, actions: { show: quoted } } },
  });
});

test("a variable of .env keeps its dollar signs, and is quoted in a line of shell", () => {
  const dir = freshDir();
  writeFileSync(join(dir, ".env"), "\uFEFF  # the login\nLOGIN_OF_STORE=pa$$w;rd$1\n");
  const written = { name: "db", actions: { show: "echo {env.LOGIN_OF_STORE}" } };
  expect(expandDefinition(written, {}, dir)).toMatchObject({
    value: { definition: { actions: { show: "echo 'pa$$w;rd$1'" } } },
  });
});

test.each([
  ["a\n  ::error::b", "a\n  \\u003a:error::b"],
  ["a ##[error]b ##vso[c]", "a #\\u0023[error]b #\\u0023vso[c]"],
  ["a\r\u001B]0;b\u0007", "a\\u000d\\u001b]0;b\\u0007"],
  ["::1 and std::vector ## 2", "::1 and std::vector ## 2"],
])("the text %j is printed as %j", (text, printed) => {
  expect(makeInert(text)).toBe(printed);
});

test("a key gives no command through any output, and JSON keeps it", async () => {
  const key = "a\n::error::b ##[error]c \u001B[2J \u009B";
  const operations = [
    { op: "write", value: 1 },
    { op: "write", value: 2 },
    { op: "read", value: 1 },
  ];
  const dir = freshDir();
  const lines = operations.map((one, at) => JSON.stringify({ ...one, key, start: at, end: at }));
  writeFileSync(join(dir, "h.jsonl"), lines.join("\n"));

  const text = await kvtest(["check", "h.jsonl", "--verbose"], dir);
  const json = await kvtest(["convert", "h.jsonl", "-"], dir);
  expect(text.exitCode).toBe(1);
  // oxlint-disable-next-line no-control-regex
  expect(text.stdout + json.stdout).not.toMatch(/^\s*::|##\[|[\u001B\u009B]/m);
  expect(JSON.parse(json.stdout.split("\n")[0]!)).toMatchObject({ key });
});
