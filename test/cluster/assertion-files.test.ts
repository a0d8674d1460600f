/** The lines in which a node reports its assertions, as the SDKs of Antithesis write them, and as people do. */

import { appendFileSync, existsSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { AssertionFiles } from "../../src/cluster/assertion-files.js";
import { parseAssertion } from "../../src/cluster/assertion-text.js";
import { freshDir } from "../cli/kvtest.js";

const location = {
  class: "main",
  function: "step",
  file: "raft.go",
  begin_line: 12,
  begin_column: 0,
};

const format = (fields: object): string =>
  JSON.stringify({ antithesis_assert: { message: "terms grow", ...fields } });

test.each([
  ["Always", "always", true, true, true, "always reached"],
  ["Always", "always", true, true, false, "always broken"],
  ["Always", "always", true, false, false, "always pending"],
  ["AlwaysOrUnreachable", "always", false, true, false, "always broken"],
  ["AlwaysOrUnreachable", "always", false, false, false, null],
  ["Sometimes", "sometimes", true, true, true, "sometimes reached"],
  ["Sometimes", "sometimes", true, true, false, "sometimes pending"],
  ["Sometimes", "sometimes", true, false, true, "sometimes pending"],
  ["Reachable", "reachability", true, true, true, "reachable reached"],
  ["Reachable", "reachability", true, false, true, "reachable pending"],
  ["Unreachable", "reachability", false, true, false, "unreachable broken"],
  ["Unreachable", "reachability", false, false, false, null],
])(
  "%s (%s, must_hit %s) with hit %s and condition %s is %s",
  (display, type, must, hit, condition, state) => {
    const fields = { display_type: display, assert_type: type, must_hit: must, hit, condition };
    const found = parseAssertion(format({ ...fields, id: "terms grow", location, details: null }));
    expect(found && `${found.kind} ${found.state}`).toBe(state);
  },
);

test("a broken assertion has its message, its place and its details", () => {
  expect(parseAssertion(format({ condition: false, location, details: { term: 3 } }))).toEqual({
    kind: "always",
    state: "broken",
    message: "terms grow",
    place: "raft.go:12, in step",
    details: '{"term":3}',
  });
});

test.each([
  ["the version of an SDK", '{"antithesis_sdk":{"sdk_version":"0.4.3"}}'],
  ["an empty line", ""],
  ["an event of an SDK", '{"weather":{"condition":"rain"}}'],
  ["a line of a log", "started {"],
  [
    "what the SDK for Go says about its build",
    format({ message: "Go application under test compiled with CGO enabled", condition: false }),
  ],
])("%s is no assertion", (_, line) => {
  expect(parseAssertion(line)).toBeNull();
});

test.each([
  ["a byte order mark", "\ufeff", ""],
  ["the end of a line on Windows", "", "\r"],
  ["the zeros of a file that another process has emptied", "\0\0\0", ""],
])("a line with %s counts", (_, before, after) => {
  expect(parseAssertion(before + format({ condition: false }) + after)?.state).toBe("broken");
});

function openFiles() {
  const folder = join(freshDir(), "assertions", "n1");
  const files = new AssertionFiles("n1", folder);
  const start = (): string =>
    files.wrapLaunch({ command: "store" }).env!["ANTITHESIS_SDK_LOCAL_OUTPUT"]!;
  return { folder, files, start, read: () => files.readNew().map(({ message }) => message) };
}

const breakWith = (message: string): string => `${format({ message, condition: false })}\n`;

test("each start has its own file, and each line is read once, when it is complete", () => {
  const { folder, files, start, read } = openFiles();
  const first = start();
  writeFileSync(first, breakWith("a") + breakWith("b").slice(0, 9));
  expect(read()).toEqual(["a"]);

  appendFileSync(first, breakWith("b").slice(9));
  const second = start();
  expect(second).not.toBe(first);
  writeFileSync(second, breakWith("c").trim());
  expect(read()).toEqual(["b", "c"]);

  appendFileSync(second, breakWith("d"));
  files.close();
  expect(read()).toEqual(["d"]);
  expect(existsSync(folder)).toBe(false);
});

test("a link in the place of the file is not followed", () => {
  const { start, read } = openFiles();
  const own = start();
  const other = join(freshDir(), "private");
  writeFileSync(other, breakWith("a"));
  rmSync(own);
  symlinkSync(other, own);
  expect(read()).toEqual([]);
});

/** What is known once a node has written this text and has ended. */
function readAll(text: string): readonly string[] {
  const { files, start } = openFiles();
  writeFileSync(start(), text);
  files.close();
  return files.readNew().map(({ state }) => state);
}

const DEEP = "[".repeat(100_000) + "]".repeat(100_000);

test.each<[string, (holds: boolean) => string]>([
  ["0 or 1 for its condition", (holds) => format({ condition: Number(holds) })],
  ["its condition in quotes", (holds) => format({ condition: String(holds) })],
  ["a number as its id", (condition) => format({ condition, message: null, id: 7 })],
  ["null for its type", (condition) => format({ condition, assert_type: null })],
  ["NaN", (condition) => format({ condition, details: [7, "NaN"] }).replace("7", "NaN, -inf")],
  ["deep details", (condition) => format({ condition, details: 7 }).replace("7", DEEP)],
  ["braces in its message", (condition) => format({ message: 'é "}}" {', condition })],
  ["several lines", (condition) => JSON.stringify(JSON.parse(format({ condition })), null, 2)],
  ["an open brace before it", (condition) => `starting {\n${format({ condition })}`],
  ["another object before it", (condition) => `{"started":true}${format({ condition })}`],
])("an assertion with %s is understood", (_, write) => {
  expect([readAll(write(false)), readAll(write(true))]).toEqual([["broken"], ["reached"]]);
});

test("the type unreachable is understood", () => {
  expect(readAll(format({ assert_type: "Unreachable" }))).toEqual(["broken"]);
});

test.each([
  ["an unknown type", format({ assert_type: "never", condition: true })],
  ["no condition", format({ cond: false })],
  ["another word as its condition", format({ condition: "broken" })],
  ["the quotes of Python", "{'antithesis_assert': {'message': 'a', 'condition': False}}"],
  ["a quote in its message", format({ condition: false }).replace("terms", 'te"rms')],
  ["no outer object", '{"message":"terms grow","condition":false}'],
  ["no JSON", "assertion failed: terms grow"],
])("an assertion with %s is unreadable, and hides no later one", (_, line) => {
  expect(readAll(`${line}\n${breakWith("b")}`)).toEqual(["unreadable", "broken"]);
  expect(readAll(line)).toEqual(["unreadable"]);
});

test("an assertion that a kill has cut short counts only if it may have been broken", () => {
  const cut = (condition: boolean) => readAll(format({ condition, details: "long" }).slice(0, -5));
  expect([cut(false), cut(true)]).toEqual([["unreadable"], []]);
});

test("a file that is written anew is read from its beginning", () => {
  const { start, read } = openFiles();
  const path = start();
  writeFileSync(path, breakWith("a"));
  expect(read()).toEqual(["a"]);

  writeFileSync(path, breakWith("longer"));
  expect(read()).toEqual(["longer"]);
});
