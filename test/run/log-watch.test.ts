import { appendFileSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { LogWatch } from "../../src/run/log-watch.js";
import { freshDir } from "../cli/kvtest.js";

function watchLog(text: string) {
  const dir = freshDir();
  onTestFinished(() => rmSync(dir, { recursive: true }));
  mkdirSync(join(dir, "logs"));
  const file = join(dir, "logs/n1.log");
  writeFileSync(file, text);

  const watch = new LogWatch({ dir, nodes: ["n1"], forbidden: ["^BUG \\d+$"] });
  return { file, find: (isLast = false) => watch.findNew({ isLast }) };
}

test.each([
  ["thread 'main' panicked at src/log.rs:7", 1],
  ["fatal error: concurrent map writes", 1],
  ["db: log.c:7: append: Assertion `index > 0' failed.", 1],
  ['TRAP: failed Assert("lsn > 0")', 1],
  ["java.lang.AssertionError: term went back", 1],
  ["some data might be corrupted", 0],
  ["health check failed", 0],
])("the line %s has %d failures", (line, count) => {
  expect(watchLog(`${line}\n`).find()).toHaveLength(count);
});

test("a line is found once, when it is complete or the run has ended", () => {
  const { file, find } = watchLog("BUG 1");
  expect(find()).toEqual([]);

  appendFileSync(file, "2\r\npanic: password=s3cret");
  expect(find()).toEqual([{ node: "n1", text: "BUG 12", isForbidden: true }]);
  expect(find(true)).toEqual([{ node: "n1", text: "panic: password=***", isForbidden: false }]);
});

test("neither many other failures, nor colours, nor a shortened log hide a forbidden line", () => {
  const { file, find } = watchLog(Array.from({ length: 99 }, (_, i) => `panic ${i}\n`).join(""));
  expect(find()).toHaveLength(20);

  writeFileSync(file, "\u001b[31mBUG\u001b[0m 3\n");
  expect(find()).toMatchObject([{ text: "BUG 3" }]);
});
