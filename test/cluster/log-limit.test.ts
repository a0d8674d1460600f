import { appendFileSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { limitLog, OMISSION } from "../../src/cluster/log-limit.js";
import { freshDir } from "../cli/kvtest.js";

test("a log that is too long keeps its first and its last lines, also the second time", () => {
  const file = join(freshDir(), "n1.log");
  for (const from of [1000, 2000]) {
    const end = limitLog(file, 400);
    for (let line = from; line < from + 1000; line++) appendFileSync(file, `${line}\n`);
    end();
  }
  const text = readFileSync(file, "utf8");
  expect(text).toMatch(new RegExp(`^1000\n(?:\\d{4}\n)*${OMISSION}(?:\\d{4}\n)*2999\n$`));
  expect(text.length).toBeLessThan(400);
});
