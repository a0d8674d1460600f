import { expect, test } from "vitest";
import { wrap, wrapAfter } from "../../../checker/base/text.js";

test("wrapping keeps apart two keys that differ only in how an accent is encoded", () => {
  expect(wrap("ae\u0301 a\u00e9", 3)).toEqual(["ae\u0301", "a\u00e9"]);
});

test("a number stays with its unit, and further lines begin below the text", () => {
  expect(wrapAfter("1. ", "took 5\u00a0ms", 10)).toEqual(["1. took", "   5\u00a0ms"]);
});
