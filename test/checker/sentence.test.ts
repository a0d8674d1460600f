import { expect, test } from "vitest";
import { keyPhrase, sentenceText } from "../../checker/sentence.js";

const describeRead = (key: string): string => sentenceText(["read ", keyPhrase(key, " = 1")]);

test.each(["7", "nil", "all", "nothing", "T1", "n2", "k1 and k2"])(
  "the key %s is marked, because it reads as something else",
  (key) => {
    expect(describeRead(key)).toBe(`read key ${key} = 1`);
  },
);

test.each(["x", "k9", "g0-1", "t1r2"])("the key %s stands alone, like a variable", (key) => {
  expect(describeRead(key)).toBe(`read ${key} = 1`);
});
