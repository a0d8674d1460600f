/** Names in a file or on the command line may be those that every JavaScript object has. */

import { expect, test } from "vitest";
import { readHistory } from "../../../checker/history/reader.js";
import { levelNamed } from "../../../checker/isolation/levels.js";

const WRITE = "{:process 0 :type :invoke :f :write :value 1}\n";

test("a nemesis may have an operation that is called constructor", () => {
  const nemesis = "{:process :nemesis :type :info :f :constructor :value nil}\n";
  expect(readHistory(nemesis + nemesis + WRITE).ok).toBe(true);
});

test("constructor is neither a character of EDN nor an isolation level", () => {
  expect(readHistory(WRITE.replace(":value 1", String.raw`:value \constructor`))).toMatchObject({
    problems: [{ message: expect.stringContaining("is not a character") }],
  });
  expect(levelNamed("constructor")).toEqual({ kind: "unknown" });
});
