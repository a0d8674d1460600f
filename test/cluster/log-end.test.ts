import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { dropUsage, readLogEnd } from "../../src/cluster/node.js";
import { freshDir } from "../cli/kvtest.js";

const FLAGS = Array.from(
  { length: 80 },
  (_, i) => `  --flag${i}  what to do after an error: stop or go on`,
);

function quote(lines: readonly string[]): readonly string[] {
  const file = join(freshDir(), "n1.log");
  writeFileSync(file, lines.join("\n"));
  return readLogEnd(file, 0, dropUsage);
}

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
