import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { readExitLog } from "../../src/cluster/node-log.js";
import { freshDir } from "../cli/kvtest.js";

const FLAGS = Array.from(
  { length: 80 },
  (_, i) => `  --flag${i}  what to do after an error: stop or go on`,
);

function writeLog(lines: readonly string[]): string {
  const file = join(freshDir(), "n1.log");
  writeFileSync(file, lines.join("\n"));
  return file;
}

const quote = (lines: readonly string[]): readonly string[] => readExitLog(writeLog(lines), 0).log;

test.each([
  ["flag provided but not defined: -x", "Usage of ./store:"],
  ["Error: cannot open the data directory", "Usage:"],
])("a crash quotes %j, not the usage after it", (error, usage) => {
  expect(quote(["starting", error, usage, ...FLAGS])).toEqual(["starting", error]);
});

test("an error after the usage is quoted too", () => {
  expect(quote(["usage: store [-h]", ...FLAGS, "store: error: no --port"])).toEqual([
    "store: error: no --port",
  ]);
});

test.each([[["usage: store PORT"]], [["started", "usage: 93 % of the disk", "giving up"]]])(
  "%j stays",
  (lines) => {
    expect(quote(lines)).toEqual(lines);
  },
);

test("a crash quotes its failed assertion, however long the report after it is", () => {
  const cause = "Assertion failed: entry.applied == 0 (apply.c:41)";
  const registers = Array.from({ length: 2000 }, (_, i) => `register r${i}: 0x0000000000000000`);
  const { log, cause: found } = readExitLog(
    writeLog(["started", cause, ...registers, "the end"]),
    0,
  );
  expect(found?.lines).toEqual([cause]);
  expect([...log.slice(0, 2), log.at(-1)]).toEqual([cause, "…", "the end"]);
});

test("a panic is found before a megabyte of goroutines", () => {
  const goroutines = Array.from(
    { length: 20_000 },
    (_, i) => `goroutine ${i} [select]:\nmain.serve(0xc000${i})\n\t/app/main.go:12 +0x1d\n`,
  );
  const { cause } = readExitLog(
    writeLog(["fatal error: concurrent map writes", "", ...goroutines]),
    0,
  );
  expect(cause?.lines).toEqual([
    "fatal error: concurrent map writes",
    "main.serve() at /app/main.go:12",
  ]);
});

test("what a healthy process has logged is not new, but what a failed one has is new again", () => {
  const healthy = "loading 3 entries\nsyncing\n";
  const failed = "loading 9 entries\nthe index is broken\nsyncing\n";
  const file = writeLog([healthy + failed + failed]);
  const { cause } = readExitLog(file, (healthy + failed).length, [{ from: 0, to: healthy.length }]);
  expect(cause).toEqual({
    kind: "new",
    why: "the index is broken",
    lines: ["the index is broken"],
  });
});
